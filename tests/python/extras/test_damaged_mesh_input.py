# SPDX-License-Identifier: AGPL-3.0-or-later
"""Randomly damaged token files, control frames and envelopes. tests/fuzz covers the messages that the C library parses."""
import numpy as np
import pytest
from damage import damaged_bytes, generators

from spiraltorch.mesh import Agent, keys, make_token
from spiraltorch.mesh._carrier import Route
from spiraltorch.mesh._layout import Layout


def test_token_files(tmp_path):
    path, other, accepted = tmp_path / "tokens", keys.token_digest("other"), 0
    digests = {keys.token_digest(make_token(path, label)) for label in ("first tab", "größe")}
    text = "# a comment\n" + path.read_text(encoding="utf-8")
    for generator in generators(200):
        path.write_bytes(damaged_bytes(text.encode(generator.choice(["utf-8", "utf-16"])), generator, [b"\n", b" ", b"#", b"\0"]))
        try:
            found = keys.token_digests(path)
        except ValueError as error:
            assert str(error).startswith("tokens: line ")
        else:
            assert not found & {other, keys.token_digest(""), "", "#"}
            accepted += found == digests
    assert accepted > 0


def message(kind, numbers, count):
    """A version 1 message from agent 9 to agent 5, sparse if count < numbers."""
    header = b"STgm\x01" + bytes([kind, 0, 0]) + np.array([9, 5, 0, 1, 1, 0, 0, 1, numbers, count, 0, 0], "<u8").tobytes()
    return header + np.arange(count, dtype="<i8").tobytes() + np.arange(count * (count < numbers), dtype="<u4").tobytes()


@pytest.mark.filterwarnings("ignore:agent 5")
def test_frames_and_envelopes(monkeypatch):
    """Both agents have the same tensors in different orders, so that messages are permuted before the library sees them."""
    pytest.importorskip("zmq", reason="pyzmq is not installed")
    greeting, layout = b"id" + (9).to_bytes(8, "little"), Layout({"b": (3,), "a": (2,)})
    answer = greeting + bytes(8), greeting + b"names" + layout.digests
    valid = [answer, (b"", layout.tag), (b"nothing fits", b""), *((message(*sizes), b"") for sizes in [(0, 5, 0), (2, 5, 5), (3, 5, 2)])]
    with Agent(np.zeros(1), 1, "tcp://127.0.0.1:*") as silent:
        with Agent({"a": np.ones(2), "b": np.ones(3)}, 5, "tcp://127.0.0.1:*", [silent.address]) as agent:
            inbox, routes = [], [Route(silent.address), Route(None, b"caller")]
            monkeypatch.setattr(agent._links.carrier, "receive_with_envelopes", lambda: inbox)
            for generator in generators(400):
                parts = list(generator.choice(valid))
                part = int(parts[1] != b"" and generator.random() < 0.5)
                parts[part] = damaged_bytes(parts[part], generator)
                inbox[:] = [(routes[0], memoryview(answer[0]), answer[1]), (generator.choice(routes), memoryview(parts[0]), parts[1])]
                agent.step()
            assert agent.refused > 100 and agent._links._permutations


def test_a_failed_write_leaves_nothing_that_blocks_the_next(tmp_path):
    resource, tokens = pytest.importorskip("resource"), tmp_path / "tokens"
    pytest.importorskip("zmq")
    first, limits = make_token(tokens), resource.getrlimit(resource.RLIMIT_FSIZE)
    for size, write in ((80, lambda: make_token(tokens)), (10, lambda: keys.make_key(tmp_path / "key"))):
        resource.setrlimit(resource.RLIMIT_FSIZE, (size, limits[1]))
        try:
            with pytest.raises(OSError, match="too large"):
                write()
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    second = make_token(tokens)
    assert keys.token_digests(tokens) == {keys.token_digest(first), keys.token_digest(second)}
    assert keys.public_keys(keys.make_key(tmp_path / "key"), "key") == keys.public_keys(tmp_path / "key.pub", "key")
