# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the architectures of transformers: enough of them match PyTorch, none is wrong, and the manual lists them."""
import importlib.util
import json
import subprocess
import sys

import pytest

pytest.importorskip("numpy")
import architectures  # noqa: E402


@pytest.fixture(scope="module")
def verdicts(site_packages, tmp_path_factory):
    if importlib.util.find_spec("torch") is None:
        pytest.skip("torch is not installed; tools/get_python_peers.sh creates the reference environment")
    path = tmp_path_factory.mktemp("architectures") / "verdicts.json"
    subprocess.run([sys.executable, architectures.__file__, "--json", path], check=True)
    return json.loads(path.read_text(encoding="utf-8"))


def test_most_match(verdicts):
    assert list(verdicts.values()).count(architectures.MATCHES) >= max(150, 0.75 * len(verdicts))


def test_none_is_wrong(verdicts):
    assert {name: verdict for name, verdict in verdicts.items() if verdict.startswith("wrong")} == {}


def test_those_in_the_manual_match(verdicts):
    """Which architectures PyTorch can record within the limits of time may depend on the machine."""
    listed = architectures.PAGE.read_text(encoding="utf-8").partition("## Matching")[2].partition("## Not matching")[0].split("`")[1::2]
    assert len(listed) >= 150
    assert {name: verdicts[name] for name in listed if verdicts.get(name, architectures.MATCHES) != architectures.MATCHES} == {}
