# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the tensor operators: none is wrong, and those in passing.txt are whole. run.py explains the terms."""
import importlib.util
import json
import subprocess
import sys

import pytest

numpy = pytest.importorskip("numpy")
import run  # noqa: E402
from calls import Case, Data, Outcome  # noqa: E402
from rules import difference  # noqa: E402

LEAST_WHOLE = 420


@pytest.fixture(scope="module")
def checked(tmp_path_factory):
    """Each operator's verdict, and the report. They come from another process, because as_torch() cannot be undone."""
    for package in ("spiraltorch", "torch", "expecttest"):
        if importlib.util.find_spec(package) is None:
            pytest.skip(f"{package} is not installed; tools/get_python_peers.sh creates the reference environment")
    path = tmp_path_factory.mktemp("opinfo") / "verdicts.json"
    done = subprocess.run([sys.executable, run.__file__, "--json", path], capture_output=True, text=True, timeout=1500, check=False)
    assert path.exists(), done.stdout + done.stderr
    return json.loads(path.read_text(encoding="utf-8")), done.stdout


def test_no_operator_is_wrong(checked):
    verdicts, report = checked
    assert [label for label, verdict in verdicts.items() if verdict == "wrong"] == [], report


def test_listed_operators_are_whole(checked):
    verdicts, report = checked
    assert sorted(label for label in run.passing() if verdicts.get(label) != "whole") == [], report


def test_the_list_is_long_enough():
    assert len(run.passing()) >= LEAST_WHOLE


def test_the_manual_follows_the_list(checked):
    assert run.PAGE.read_text(encoding="utf-8") == run.page_with(checked[0]), "run tests/opinfo/run.py --update"


def test_differences_are_found():
    def outcome(values=(1.0, 2.0), dtype="float32", gradient=(3.0, 4.0), shares=False, mutates=False):
        return Outcome([Data(numpy.array(values, dtype), dtype, True)], [numpy.array(gradient)], shares, mutates)

    case = Case("function", "float32", None, None, outcome(), False)
    assert difference("cos", case, outcome(values=(1.00001, 2.0)), False) is None
    for changed, kind in [(outcome(values=(1.0, 2.01)), "value"), (outcome(values=(1.0, numpy.nan)), "value"),
                          (outcome(values=[1.0]), "shape"), (outcome(dtype="float64"), "dtype"), (outcome(gradient=(3.0, 0.0)), "gradient"),
                          (outcome(shares=True), "memory"), (outcome(mutates=True), "memory"),
                          (outcome()._replace(values=[numpy.array([1.0, 2.0])]), "type")]:
        assert difference("cos", case, changed, False).startswith(kind)
