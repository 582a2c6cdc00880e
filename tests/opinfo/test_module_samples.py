# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the layers: none is wrong, and those in passing_modules.txt are whole. run_modules.py explains the terms."""
import importlib.util
import json
import subprocess
import sys

import pytest

pytest.importorskip("numpy")
import run_modules  # noqa: E402

WHOLE_COUNT = 114


@pytest.fixture(scope="module")
def checked(tmp_path_factory):
    """Each module's verdict, and the report. They come from another process, because as_torch() cannot be undone."""
    for package in ("spiraltorch", "torch", "expecttest"):
        if importlib.util.find_spec(package) is None:
            pytest.skip(f"{package} is not installed; tools/get_python_peers.sh creates the reference environment")
    path = tmp_path_factory.mktemp("modules") / "verdicts.json"
    done = subprocess.run([sys.executable, run_modules.__file__, "--json", path], capture_output=True, text=True, timeout=900, check=False)
    assert path.exists(), done.stdout + done.stderr
    return json.loads(path.read_text(encoding="utf-8")), done.stdout


def test_no_module_is_wrong(checked):
    verdicts, report = checked
    assert [name for name, verdict in verdicts.items() if verdict == "wrong"] == [], report


def test_the_list_has_exactly_the_whole_modules(checked):
    verdicts, report = checked
    assert {name for name, verdict in verdicts.items() if verdict == "whole"} == run_modules.passing(run_modules.PASSING), report


def test_the_list_only_grows():
    assert len(run_modules.passing(run_modules.PASSING)) == WHOLE_COUNT, "restore what was removed, or raise the count"
