# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.hub, with a server that the test starts on the loopback interface."""
import hashlib
import http.server
import io
import threading

import pytest

pytest.importorskip("numpy")
import spiraltorch as torch  # noqa: E402

torch.save({"weight": torch.tensor([1.0, 2.0])}, buffer := io.BytesIO())
CONTENT = buffer.getvalue()
DIGEST = hashlib.sha256(CONTENT).hexdigest()


@pytest.fixture
def server(tmp_path, monkeypatch):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            served.paths.append(self.path)
            self.send_response(404 if "missing" in self.path else 200)
            self.send_header("Content-Length", str(len(CONTENT)))
            self.end_headers()
            self.wfile.write(CONTENT[:20] if "truncated" in self.path else CONTENT)

    monkeypatch.setenv("TORCH_HOME", str(tmp_path))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as served:
        served.url, served.paths = f"http://127.0.0.1:{served.server_port}", []
        threading.Thread(target=served.serve_forever, args=(0.01,)).start()
        yield served
        served.shutdown()


def test_a_file_is_downloaded_once(server, tmp_path):
    name = f"net-a-1-{DIGEST[:8]}.pth"
    for _ in range(2):
        assert torch.hub.load_state_dict_from_url(f"{server.url}/{name}?a=b", check_hash=True)["weight"].tolist() == [1, 2]
    assert len(server.paths) == 1 and [path.name for path in (tmp_path / "hub/checkpoints").iterdir()] == [name]


@pytest.mark.parametrize(("name", "error", "message"), [("net-00000000.pth", RuntimeError, f"starts with 00000000, but .* has {DIGEST}"),
                                                        ("truncated-00000000.pth", OSError, "ended after 20 of"),
                                                        ("missing-00000000.pth", OSError, "404")])
def test_a_failed_download_leaves_no_file(server, tmp_path, name, error, message):
    with pytest.raises(error, match=message):
        torch.hub.load_state_dict_from_url(f"{server.url}/{name}", check_hash=True, progress=False)
    assert list((tmp_path / "hub/checkpoints").iterdir()) == []


def test_a_name_without_a_digest_warns(server, tmp_path):
    from spiraltorch.utils.model_zoo import load_url

    with pytest.warns(UserWarning, match="check_hash: the name 'net.pth' has no digest"):
        load_url(f"{server.url}/file", tmp_path / "own", check_hash=True, file_name="net.pth")
    assert (tmp_path / "own/net.pth").read_bytes() == CONTENT


def test_code_is_not_loaded():
    with pytest.raises(NotImplementedError, match="torch.hub.load"):
        torch.hub.load("owner/repository", "model")
