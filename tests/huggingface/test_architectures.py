# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the architectures of transformers: none is wrong, and each has the verdict that the manual lists."""
import importlib.util
import json
import subprocess
import sys

import pytest

pytest.importorskip("numpy")
import architectures  # noqa: E402

MATCHING_COUNT = 347


def test_every_architecture_has_its_listed_verdict(site_packages, tmp_path):
    if importlib.util.find_spec("torch") is None:
        pytest.skip("torch is not installed; tools/get_python_peers.sh creates the reference environment")
    path = tmp_path / "verdicts.json"
    done = subprocess.run([sys.executable, architectures.__file__, "--json", path], check=False)
    assert architectures.failures(json.loads(path.read_text(encoding="utf-8"))) == {}
    assert done.returncode == 0


def test_the_list_only_grows():
    assert len(architectures.listed()[0]) == MATCHING_COUNT, "restore what was removed, or raise the count"


@pytest.mark.parametrize(("name", "verdict"), [
    ("bert", None), ("bert", architectures.ENDED), ("bert", "TypeError"), ("afmoe", None), ("afmoe", architectures.MATCHES),
    ("afmoe", "wrong: logits"), ("unlisted", "wrong: logits"),
])
def test_a_missing_or_changed_verdict_is_a_failure(name, verdict):
    matching, others = architectures.listed()
    verdicts = {**dict.fromkeys(matching, architectures.MATCHES), **dict.fromkeys(others, "TypeError")}
    assert architectures.failures(verdicts) == {}
    changed = {key: value for key, value in {**verdicts, name: verdict}.items() if value is not None}
    assert list(architectures.failures(changed)) == [name]
