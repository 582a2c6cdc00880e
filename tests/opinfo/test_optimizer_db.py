# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the optimizers: none is wrong, and passing_optimizers.txt lists exactly the whole ones."""
import importlib.util
import json
import subprocess
import sys

import pytest

numpy = pytest.importorskip("numpy")
import run_optimizers  # noqa: E402

WHOLE_COUNT = 15


def test_listed_optimizers_are_whole_and_none_is_wrong(tmp_path):
    for package in ("spiraltorch", "torch", "expecttest"):
        if importlib.util.find_spec(package) is None:
            pytest.skip(f"{package} is not installed; tools/get_python_peers.sh creates the reference environment")
    path = tmp_path / "verdicts.json"
    done = subprocess.run([sys.executable, run_optimizers.__file__, "--json", path], capture_output=True, text=True, timeout=600,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    whole = {name for name, verdict in json.loads(path.read_text(encoding="utf-8")).items() if verdict == "whole"}
    assert run_optimizers.passing(run_optimizers.PASSING) == whole


def test_the_list_only_grows():
    assert len(run_optimizers.passing(run_optimizers.PASSING)) == WHOLE_COUNT, "restore what was removed, or raise the count"


def test_differences_are_found():
    state = {"step": 2.0, "history": [numpy.float32([1, 2])]}
    tolerances = run_optimizers.tolerances_of("SGD", "cpu")
    assert run_optimizers.difference({**state, "step": numpy.float32(2)}, state, "float32", tolerances, "state") is None
    for changed in ({"step": 3.0}, {"more": 0}, {"history": []}, {"history": [numpy.float32([1, numpy.nan])]},
                    {"history": [numpy.float64([1, 2])]}, {"history": [numpy.float32([[1, 2]])]},
                    {"history": [numpy.float32([1.00002, 2])]}):
        assert run_optimizers.difference({**state, **changed}, state, "float32", tolerances, "state") is not None
