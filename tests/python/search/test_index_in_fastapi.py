# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the guide's FastAPI application, by calling it as an ASGI server does. Each scenario has a process, which a hang cannot outlast."""
import asyncio
import json
import os
import subprocess
import sys
import time

import pytest
from doc_examples import python_blocks
from patience import until
from project_paths import ROOT

import spiraltorch as st

fastapi = pytest.importorskip("fastapi", minversion="0.121", reason="needs FastAPI; tools/get_python_peers.sh installs it")


async def request(app, method, path, vector=None):
    """Return the status. A write must be in the file when its response starts."""
    statuses = []

    async def receive():
        return {"type": "http.request", "body": json.dumps(vector).encode()}

    async def send(message):
        if message["type"] == "http.response.start":
            statuses.append(message["status"])
            if vector is not None:
                assert (path.rpartition("/")[2] in st.Index.load("notes.index")) == (message["status"] == 200)

    await app({"type": "http", "method": method, "path": path, "query_string": b"", "headers": [(b"content-type", b"application/json")]},
              receive, send)
    return statuses[0]


async def write_and_read(app, method, writers, readers):
    async def write(writer):
        for number in range(writer, 100, writers):
            assert await request(app, method, f"/notes/{number}", [1.0, number]) == 200

    async def read():
        for _ in until(writing.done):
            assert await request(app, "GET", "/count") == 200

    writing = asyncio.gather(*map(write, range(writers)))
    await asyncio.gather(writing, *(read() for _ in range(readers)))


async def endpoint(app, index, changing):
    await write_and_read(app, "PUT", writers=100, readers=2)


async def dependency(app, index, changing):
    await write_and_read(app, "POST", writers=4, readers=2)


async def failing_requests(app, index, changing):
    @app.post("/failing/{name}")
    def fail(name: str, transaction=fastapi.Depends(changing, scope="function")):  # noqa: B008
        transaction.add([1.0, 2.0], name)
        raise fastapi.HTTPException(409)

    async def keep_failing():
        for _ in range(25):
            assert await request(app, "POST", "/failing/undone", []) == 409

    await asyncio.gather(keep_failing(), write_and_read(app, "POST", writers=4, readers=0))


async def change_in_the_event_loop(app, index, changing):
    @app.post("/blocking")
    async def block(transaction=fastapi.Depends(changing, scope="function")):  # noqa: B008
        with pytest.raises(st.Error, match="would block the event loop"):
            index.add([1.0, 2.0], "refused")
        transaction.add([[1.0, number] for number in range(100)], list(map(str, range(100))))

    assert await request(app, "POST", "/blocking") == 200


def serve(scenario):
    names = {}
    for block in python_blocks(ROOT / "docs/reference/vector-index.md", "In a web server"):
        exec(block.text, names)

    @names["app"].get("/count")
    def count():
        time.sleep(0.002)  # so that the halves of a dependency get different threads
        return len(names["index"])

    asyncio.run(globals()[scenario](names["app"], names["index"], names["changing"]))


@pytest.mark.parametrize("scenario", ["endpoint", "dependency", "failing_requests", "change_in_the_event_loop"])
def test_every_acknowledged_request_is_saved(tmp_path, scenario):
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
    subprocess.run([sys.executable, __file__, scenario], cwd=tmp_path, env=environment, timeout=50, check=True)
    saved = st.Index.load(tmp_path / "notes.index", check=True)
    assert {name: saved[name].tolist() for name in saved} == {str(number): [1, number] for number in range(100)}


if __name__ == "__main__":
    serve(sys.argv[1])
