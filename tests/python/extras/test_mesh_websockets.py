# SPDX-License-Identifier: AGPL-3.0-or-later
"""The mesh's WebSocket listener on the loopback: origins, tokens, TLS and invalid frames. tests/web/mesh.test.mjs uses real browsers."""
import contextlib
import random
import shutil
import ssl
import subprocess
import sys
import time

import numpy
import pytest

from spiraltorch.mesh import Agent, make_key, make_token

pytest.importorskip("zmq")
client = pytest.importorskip("websockets.sync.client", reason="websockets is not installed")
errors = pytest.importorskip("websockets.exceptions")
ANY, SITE = "ws://127.0.0.1:*", "https://site.example"
pytestmark = pytest.mark.filterwarnings("ignore:agent 5. a .*(rejected|refuse)")


@pytest.fixture
def listen():
    with contextlib.ExitStack() as stack:
        yield lambda address=ANY, values=None, **options: stack.enter_context(
            Agent({"w": numpy.ones(3) if values is None else values}, 5, address, origins=[SITE + ":443"],
                  key=None if "tokens" in options else False, **options))


def dial(agent, suffix="", **options):
    direct = {"proxy": None} if "proxy" in client.connect.__annotations__ else {}
    return client.connect(agent.addresses[-1] + suffix, **{"origin": SITE, "open_timeout": 120, **direct, **options})


def reply(agent, socket):
    for _ in range(12000):
        agent.step()
        with contextlib.suppress(TimeoutError):
            return socket.recv(0.01)
    raise AssertionError("no reply")


def greet(agent, socket, first="token "):
    socket.send(first)
    socket.send(b"")
    return reply(agent, socket)[:10] == b"id" + (5).to_bytes(8, "little")


def test_it_listens_beside_zeromq_and_frees_its_port(listen):
    agent = listen([ANY, "tcp://127.0.0.1:*"])
    assert [each[:3] for each in agent.addresses] == ["tcp", "ws:"] and agent.address == agent.addresses[0]
    with pytest.raises(OSError, match="listen: ws://"):
        listen(agent.addresses[1])
    with dial(agent) as socket:
        assert greet(agent, socket)
        agent.close()
    assert listen(agent.addresses[1]).address == agent.addresses[1]


@pytest.mark.parametrize("origin", ["https://other.example", "http://site.example", SITE + ".other.example", SITE + ":444", "null"])
def test_other_origins_are_rejected_on_the_loopback_too(listen, origin):
    agent = listen()
    with pytest.raises(errors.InvalidStatus, match="403"):
        dial(agent, origin=origin)
    with pytest.warns(RuntimeWarning, match=f"a page of '{origin}' was rejected"):
        agent.step()


@pytest.mark.parametrize("listed", [SITE.upper(), "https://Site.Example:443"])
def test_an_origin_may_be_listed_in_any_case(listed):
    with Agent({"w": numpy.ones(3)}, 5, ANY, origins=[listed], key=False) as agent, dial(agent) as socket:
        assert greet(agent, socket)


def test_only_a_token_in_the_first_frame_counts(listen, tmp_path):
    token = make_token(tmp_path / "tokens", "a tab")
    agent, digest = listen(tokens=tmp_path / "tokens"), (tmp_path / "tokens").read_text().split()[0]
    for suffix, first in [("", "token "), ("", f"token {digest}"), ("", token), ("", f"token {token}".encode()), (f"/?token={token}", b"")]:
        with dial(agent, suffix) as socket, pytest.raises(errors.ConnectionClosed, match="1008.*missing or not valid"):
            greet(agent, socket, first)
    with dial(agent) as socket:
        assert greet(agent, socket, f"token {token}") and token not in (tmp_path / "tokens").read_text()


def test_deleting_a_token_closes_only_its_connection(listen, tmp_path):
    path, command = tmp_path / "tokens", [sys.executable, "-m", "spiraltorch.mesh", "token"]
    revoked = make_token(path)
    agent = listen(tokens=path)
    kept = subprocess.run([*command, path, "added later"], capture_output=True, text=True, check=True).stdout.strip()
    with dial(agent) as first, dial(agent) as second:
        assert greet(agent, first, f"token {revoked}") and greet(agent, second, f"token {kept}")
        (tmp_path / "new").write_text(path.read_text().splitlines()[1])
        (tmp_path / "new").replace(path)
        with pytest.raises(errors.ConnectionClosed, match="1008.*revoked"):
            first.recv(120)
        second.send(b"")
        assert reply(agent, second).startswith(b"id")


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is not installed")
def test_tls(listen, tmp_path):
    files = tmp_path / "chain.pem", tmp_path / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=test",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-out", files[0], "-keyout", files[1]], check=True, capture_output=True)
    agent = listen("wss://127.0.0.1:*", certificate=files)
    with dial(agent, ssl=ssl.create_default_context(cafile=files[0])) as socket:
        assert greet(agent, socket)


def test_random_frames_change_nothing(listen):
    values, generator = numpy.ones(3), random.Random(0)
    agent = listen(values=values)
    with dial(agent) as socket:
        assert greet(agent, socket)
        for count in range(1, 101):
            start = generator.choice([b"x", b"STgm\x01", b"STgm\x03\x04", b"STgm\x03\x05"])
            frame = start + generator.randbytes(generator.choice([0, 20, 98, 170, 194, 300]))
            socket.send(frame if count % 10 else frame.decode("latin-1"))
            assert reply(agent, socket).startswith(b"no") and agent.refused == count
        socket.send(bytes(10_000))
        with pytest.raises(errors.ConnectionClosed, match="1009"):
            socket.recv(120)
    assert values.tolist() == [1, 1, 1] and not agent.neighbours


def test_a_tab_that_closes_is_dropped_at_once(listen):
    agent = listen(patience=1e6)
    hello = b"STgm\x01\x00\x21\x00" + numpy.array([9, 5, 0, 1, 1, 0, 0, 1, 3, 0, 0, 0], "<u8").tobytes()  # from agent 9, of 3 values
    with dial(agent) as socket:
        assert greet(agent, socket)
        socket.send(hello)
        assert reply(agent, socket).startswith(b"STgm\x03\x04") and [each.id for each in agent.neighbours] == [9]
    end = time.monotonic() + 900
    while agent.neighbours and time.monotonic() < end:
        agent.step()
    assert not agent.neighbours


def test_unsafe_or_useless_settings_are_rejected(tmp_path):
    make_token(tmp_path / "tokens")
    keys = {"key": tmp_path / "key", "allowed": make_key(tmp_path / "key")}
    for address, options, text in [
        (ANY, {"origins": None}, "origins: is missing"), (ANY, {"origins": "*"}, "origins: '\\*'"),
        (ANY, {"origins": SITE + "/"}, "origins"),
        ("ws://mesh.invalid:1", {"tokens": tmp_path / "tokens"}, "needs wss://"), ("wss://mesh.invalid:1", {}, "and `tokens`"),
        ("wss://127.0.0.1:*", {}, "certificate: is required"), ("wss://127.0.0.1:*", {"certificate": tmp_path / "key"}, "not a PEM"),
        (ANY, keys, "tokens: is missing"), (ANY, {"key": None}, "tokens: is missing.*key=False"),
        (ANY, {"tokens": tmp_path / "key"}, "tokens: line 1"), (ANY, {"tokens": "x"}, "not a file"),
        ("tcp://127.0.0.1:*", {}, "origins: applies to WebSockets"), ([ANY, ANY], {}, "at most one"), (ANY, {"part": 0.5}, "part: 0.5"),
        ("ws://127.0.0.1", {}, "is not an address"),
    ]:
        with pytest.raises(ValueError, match=text):
            Agent([numpy.zeros(9)], 1, address, **{"origins": SITE, "key": False, **options})
    with pytest.raises(ValueError, match="tokens: line 1"):
        make_token(tmp_path / "key")
