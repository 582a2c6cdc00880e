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
from tolerance_exceptions import EXCEPTIONS, GPU_EXCEPTIONS  # noqa: E402
from tolerances import DEFAULTS, MARGIN, Tolerances  # noqa: E402

WHOLE_COUNT = 594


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


def test_the_list_has_exactly_the_whole_operators(checked):
    verdicts, report = checked
    assert {label for label, verdict in verdicts.items() if verdict == "whole"} == run.passing(), report


def test_the_list_only_grows():
    assert len(run.passing()) == WHOLE_COUNT, "restore what was removed, or raise the count"


def test_the_manual_follows_the_list(checked):
    assert run.PAGE.read_text(encoding="utf-8") == run.page_with(checked[0]), "run tests/opinfo/run.py --update"


def test_differences_are_found():
    def outcome(values=(1.0, 2.0), dtype="float32", gradient=(3.0, 4.0), shares=False, mutates=False):
        return Outcome([Data(numpy.array(values, dtype), dtype, True)], [numpy.array(gradient, dtype)], shares, mutates)

    case = Case("function", "float32", None, None, outcome(), False)
    assert difference("cos", case, outcome(values=(1.00001, 2.0)), False, Tolerances("cos")) is None
    for changed, kind in [(outcome(values=(1.0, 2.00002)), "value"), (outcome(values=(1.0, numpy.nan)), "value"),
                          (outcome(values=[1.0]), "shape"), (outcome(dtype="float64"), "dtype"), (outcome(gradient=(3.0, 0.0)), "gradient"),
                          (outcome(shares=True), "memory"), (outcome(mutates=True), "memory"),
                          (outcome()._replace(values=[numpy.array([1.0, 2.0])]), "type")]:
        assert difference("cos", case, changed, False, Tolerances("cos")).startswith(kind)


@pytest.mark.parametrize(("dtype", "small", "large"), [
    ("float64", 1e-7, 3e-7), ("float32", 1e-5, 2e-5), ("complex64", 1e-5j, 2e-5j), ("float16", 2**-10, 2**-9), ("bfloat16", 2**-6, 2**-5),
])
def test_each_dtype_has_its_own_tolerance(dtype, small, large):
    """A large element does not loosen the tolerance of the others."""
    def outcome(value_error=0, gradient_error=0):
        value, gradient = (numpy.array([1 + error, 1000], dtype.replace("bfloat16", "float32")) for error in (value_error, gradient_error))
        return Outcome([Data(value, dtype, True)], [gradient] * (dtype != "bfloat16"), False, False)

    case = Case("function", dtype, None, None, outcome(), False)
    assert difference("new", case, outcome(small, small), False, Tolerances("new")) is None
    assert difference("new", case, outcome(large), False, Tolerances("new")).startswith("value")
    assert dtype == "bfloat16" or difference("new", case, outcome(0, large), False, Tolerances("new")).startswith("gradient")


def test_overrides_and_exceptions_apply_only_where_they_are_listed(monkeypatch):
    def accepts(label, error, dtype="float32", device="cpu"):
        overrides = [["a", None, "float32", 0, 1e-4], ["b", "cuda", "float32", 0, 1e-4], ["loose", None, "float32", 1, 1]]
        return Tolerances(label, overrides, device).are_close(numpy.array(error), numpy.array(0.0), dtype)

    monkeypatch.setitem(EXCEPTIONS, "a reason", {"c": {"float32": 3}})
    assert accepts("a", 9e-5) and accepts("b", 9e-5, device="cuda") and accepts("c", 2.9e-5 * MARGIN)
    assert not (accepts("a", 9e-5, "float64") or accepts("b", 9e-5) or accepts("c", 3.1e-5 * MARGIN) or accepts("loose", 2e-4))


def test_the_default_tolerances_are_those_of_pytorch(checked):
    recorded = run.recorded_tolerances()["defaults"]
    assert {dtype: tuple(recorded[dtype]) for dtype in DEFAULTS} == DEFAULTS


def test_exceptions_name_listed_operators_and_exceed_the_tolerance():
    listed = set().union(*map(run.passing, run.HERE.glob("passing*.txt")))
    for errors in (*EXCEPTIONS.values(), *GPU_EXCEPTIONS.values()):
        assert set(errors) <= listed
        assert all(dtype in DEFAULTS and error >= 1 for by_dtype in errors.values() for dtype, error in by_dtype.items())


@pytest.mark.parametrize(("verdicts", "failed"), [
    ({"a": "whole", "b": "partial"}, []), ({}, ["a"]), ({"a": "untested"}, ["a"]), ({"a": "host"}, ["a"]),
    ({"a": "whole", "b": "whole"}, ["b"]), ({"a": "whole", "b": "wrong"}, ["b"]),
])
def test_verdicts_must_agree_with_the_list(verdicts, failed):
    assert list(run.failures(verdicts, {"a"})) == failed
