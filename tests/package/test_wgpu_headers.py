# SPDX-License-Identifier: AGPL-3.0-or-later
"""wgpu-native's headers, fetched by a build that asks for them: a network that is not there, or never answers, costs a bounded
time, and the build goes on. Whether they come is seen by tests/wgpu, which need them."""
import os
import shutil
import socket
import subprocess
import threading

import pytest
from project_paths import ROOT

NOWHERE = "http://127.0.0.1:9/simple"


def run(command, folder, **environment):
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("PIP_", "ST_WGPU"))}
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, cwd=folder, check=False,
                          env={**variables, "PIP_NO_CACHE_DIR": "1", **environment})


@pytest.fixture
def silent():
    """The address of a server that takes calls and never answers."""
    kept = []
    with socket.create_server(("127.0.0.1", 0)) as server:
        def take():
            while True:
                try:
                    kept.append(server.accept()[0])
                except OSError:
                    return
        threading.Thread(target=take, daemon=True).start()
        yield f"http://127.0.0.1:{server.getsockname()[1]}/simple"
        server.shutdown(socket.SHUT_RDWR)
    for connection in kept:
        connection.close()


def test_a_network_that_hangs(silent, tmp_path):
    done = run(["sh", ROOT / "tools/get_wgpu.sh", tmp_path, 2], ROOT, PIP_INDEX_URL=silent)
    if "has pip" in done.stderr:
        pytest.skip("no python3 here has pip")
    assert done.returncode == 1 and "pip did not finish within 2 seconds" in done.stderr
    assert os.listdir(tmp_path) == []


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """The tree without what earlier builds left in it."""
    folder = tmp_path_factory.mktemp("source") / "tree"
    for name in ("cli", "cmake", "docs/man", "include", "kernels", "mpi", "src", "tools"):
        shutil.copytree(ROOT / name, folder / name)
    for name in ("CMakeLists.txt", "LICENSE"):
        shutil.copy(ROOT / name, folder)
    return folder


def configure(source, build, *options, **environment):
    done = run(["cmake", "-G", "Ninja", "-S", source, "-B", build, "-DST_BUILD_TESTS=OFF", *options], source, **environment)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_build_goes_on_without_them(source, tmp_path):
    said = configure(source, tmp_path, "-DST_FETCH_WGPU=ON", PIP_INDEX_URL=NOWHERE)
    assert "Fetching wgpu-native's headers" in said and "building without them: " in said and "has no wgpu backend" in said
    # CMake runs again where a list of files changes: that does not wait for the network once more.
    assert "Fetching" not in configure(source, tmp_path, PIP_INDEX_URL=NOWHERE)


def test_an_ordinary_build_does_not_ask_for_them(source, tmp_path):
    said = configure(source, tmp_path, PIP_INDEX_URL=NOWHERE)
    assert "Fetching" not in said and "-DST_FETCH_WGPU=ON" in said
    assert not (tmp_path / "wgpu").exists()
