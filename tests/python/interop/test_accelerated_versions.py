# SPDX-License-Identifier: AGPL-3.0-or-later
"""The private hooks of accelerate() in versions of their libraries that do not exist yet."""
from __future__ import annotations

import functools
import importlib
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import pytest

from spiraltorch._accelerate import trials

FILES = {"pandas": ["pandas_patch", "pandas_groups", "pandas_largest", "pandas_windows"], "astropy": ["astropy_patch"],
         "scipy": ["scipy_stats", "scipy_sample_quantiles"], "skimage": ["skimage_patch"]}

PROGRAM = """
import sys, numpy, pandas, spiraltorch
pandas.__version__ = sys.argv[1]
with spiraltorch.accelerate() as handle:
    values = pandas.Series(numpy.arange(1_000_000) * 7919 % 1000)
    assert values[:5000].rank().max() == 4998 and values[:5000].nlargest(1).item() == 999  # too small to repay a trial
    assert values.rank().max() == 999_500.5 and values.rolling(3).median()[2] == 838
print(handle.report())
"""


@pytest.mark.parametrize("library", FILES)
def test_the_newest_known_version_passes_as_a_later_one(library: str) -> None:
    """Otherwise the next release would turn a hook off, although nothing has changed."""
    pytest.importorskip(library)
    version = trials.version_of(library)
    hooks = [hook for file in FILES[library] for hook in importlib.import_module(f"spiraltorch._accelerate.{file}").library._hooks]
    tried = [(hook, hook._private) for hook in hooks if hook._private and version >= hook._private.newest and hook._versions[1] is None]
    if not tried:
        pytest.skip(f"this {library} is older than the newest known one")
    for hook, private in tried:
        if "Arrow" not in hook._attribute or "pyarrow" in sys.modules:
            original = functools.reduce(getattr, hook._attribute.split("."), importlib.import_module(hook._module))
            assert trials.parameters_of(original) == private.parameters  # type: ignore[arg-type]
            assert trials.objection_from_trial(private, True, hook._attribute, hook._function, original) is None  # type: ignore[arg-type]


@pytest.mark.parametrize("version", ["3.99.0", "4.0.0"])
def test_pandas_with_another_number(version: str) -> None:
    pytest.importorskip("pandas", "3.1")
    done = subprocess.run([sys.executable, "-W", "error::UserWarning", "-c", PROGRAM, version], capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stderr
    if version == "3.99.0":
        counts = {"Rolling.median": "1 of 1", "Series.nlargest": "0 of 1", "rank": "1 of 2"}
        assert done.stdout == "".join(f"pandas.{name}: {count} calls accelerated\n" for name, count in counts.items()) and not done.stderr
    else:
        assert done.stdout.startswith("no calls") and done.stderr.count("\n") == 1 and "pandas 4.0.0 is not among" in done.stderr


def test_the_size_of_a_call_is_that_of_its_table() -> None:
    frame = pytest.importorskip("pandas").DataFrame({"obj": range(7), "size": 1})
    for argument in frame, frame.groupby("size"), frame.rolling(2), frame.groupby("size").rolling(2), frame.to_numpy():
        assert trials.largest_input(None, frame["obj"][:2], argument, "linear") in (7, 14)
    assert trials.largest_input(frame) == 14


def test_a_first_call_with_infinities_as_missing_leaves_the_hook_on() -> None:
    if pytest.importorskip("pandas").__version__ >= "3":
        pytest.skip("this pandas lacks the option")
    program = """
import pandas, spiraltorch
with spiraltorch.accelerate() as handle:
    with pandas.option_context("mode.use_inf_as_na", True):
        assert pandas.Series([1, float("inf"), 2]).nlargest(1).item() == 2
    assert pandas.Series([1, float("inf"), 2]).nlargest(1).item() > 2
print(handle.report())
"""
    assert "nlargest: 1 of 2 calls accelerated" in subprocess.check_output([sys.executable, "-c", program], text=True, timeout=900)


@pytest.mark.parametrize("change", [lambda series: series.attrs.update(unit="ms"),
                                    lambda series: setattr(series.flags, "allows_duplicate_labels", False)], ids=["attrs", "flags"])
def test_a_trial_compares_metadata(change: Callable[[Any], None]) -> None:
    pandas = pytest.importorskip("pandas")

    def original(values: list[int]) -> Any:
        change(result := pandas.Series(values))
        return result

    private = trials.Private((1, 5), (3, 1), "values", lambda: [([1, 2],)], list, trials.Costs(0, 0))
    assert trials.objection_from_trial(private, False, "f", original, original) is None
    assert "another result" in str(trials.objection_from_trial(private, False, "f", pandas.Series, original))


def test_a_full_trial_has_every_value_of_every_option_for_each_input() -> None:
    options = "abcde", "xyz", (True, False)
    cases = list(trials.crossed(range(9), *options))
    assert len({case for case in cases if case[0] < 2}) == 2 * 5 * 3 * 2
    for each in range(9):
        assert [set(values) for values in zip(*(case[1:] for case in cases if case[0] == each), strict=True)] == list(map(set, options))
