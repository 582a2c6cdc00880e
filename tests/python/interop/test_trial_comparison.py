# SPDX-License-Identifier: AGPL-3.0-or-later
"""The trial of accelerate() rejects a hook that differs from the original in any one property."""
import warnings

import numpy as np
import pytest

from spiraltorch._accelerate import trials
from spiraltorch._core.declined import Declined

pd = pytest.importorskip("pandas")


def objection(monkeypatch, original, hook):
    monkeypatch.setattr(pd, "tried_function", original, raising=False)
    private = trials.Private((3, 1), "values", lambda: [(np.zeros(2),)])
    return trials.objection_from_trial(private, "pandas", "tried_function", hook)


def series(values=(1.0, 2.0), attrs=None, allows_duplicates=True, **words):
    made = pd.Series(values, **words).set_flags(allows_duplicate_labels=allows_duplicates)
    made.attrs = attrs or {}
    return made


def with_level(level):
    return series(index=pd.MultiIndex(levels=[level], codes=[[0, 1]]))


DIFFERENCES = {
    "type": (np.float64(1), np.array(1.0)),
    "dtype": (np.ones(2, "f4"), np.ones(2, "f8")),
    "byte order": (np.ones(2, "<f8"), np.ones(2, ">f8")),
    "shape": (np.ones(2), np.ones((1, 2))),
    "memory order": (np.ones((2, 3)), np.ones((2, 3), order="F")),
    "memory order of three axes": (np.ones((2, 2, 2)).transpose(1, 0, 2), np.ones((2, 2, 2)).transpose(0, 2, 1)),
    "memory order of a frame": (pd.DataFrame(np.ones((2, 3)), copy=False), pd.DataFrame(np.ones((2, 3), order="F"), copy=False)),
    "values": (np.array([1, 2]), np.array([2, 1])),
    "NaN": (np.array([np.nan, 1]), np.array([1, np.nan])),
    "mask": (np.ma.array([1, 2], mask=[0, 1]), np.ma.array([1, 2], mask=[1, 0])),
    "length of a tuple": ((1,), (1, 1)),
    "item of a tuple": ((1, np.ones(2, "i4")), (1, np.ones(2, "i8"))),
    "values of a series": (series(), series([1.0, 3.0])),
    "dtype of a series": (series(), series(dtype="f4")),
    "dtype of an extension array": (pd.array([1, None], "Int32"), pd.array([1, None], "Int64")),
    "name": (series(), series(name="x")),
    "attrs": (series(), series(attrs={"unit": "m"})),
    "flags": (series(), series(allows_duplicates=False)),
    "index": (series(), series(index=[1, 0])),
    "name of the index": (series(index=pd.Index([3, 1])), series(index=pd.Index([3, 1], name="x"))),
    "dtype of the index": (series(index=[3, 1]), series(index=[3.0, 1.0])),
    "name of the columns": (pd.DataFrame({"a": [1]}), pd.DataFrame({"a": [1]}).rename_axis(columns="x")),
    "unused values of a level": (with_level([1, 2]), with_level([1, 2, 3])),
    "dtype of a level": (with_level([1, 2]), with_level([1.0, 2.0])),
}


@pytest.mark.parametrize("difference", DIFFERENCES)
def test_results(monkeypatch, difference):
    first, second = DIFFERENCES[difference]
    for theirs in (first, second):
        for ours in (first, second):
            found = objection(monkeypatch, lambda x, result=theirs: result, lambda x, result=ours: result)
            assert found == (None if ours is theirs else "a trial call of tried_function gave another result than the original")


@pytest.mark.parametrize("result", [np.ones((1, 3), order="F"), np.ones((3, 1), order="F"), np.ones((2, 6))[::-1, ::2]])
def test_strides_may_differ_if_the_order_is_the_same(monkeypatch, result):
    assert objection(monkeypatch, lambda x: result, lambda x: result.copy("C")) is None


def nothing(x):
    pass


def writes(x):
    x[0] = 1


def warns(x):
    warnings.warn("text", FutureWarning, stacklevel=1)


def divides_by_zero(x):
    np.divide(1, x)


def declines(x):
    raise Declined


def raises(x):
    raise KeyError("x")


@pytest.mark.parametrize(("original", "hook", "ending"), [
    (nothing, writes, "another result than the original"), (writes, nothing, "another result than the original"),
    (nothing, warns, "other warnings than the original"), (warns, nothing, "other warnings than the original"),
    (warns, divides_by_zero, "other warnings than the original"), (divides_by_zero, nothing, "other warnings than the original"),
    (nothing, declines, "was declined"), (nothing, raises, "raised KeyError: 'x'")])
def test_effects(monkeypatch, original, hook, ending):
    assert objection(monkeypatch, original, original) is None
    assert objection(monkeypatch, original, hook).endswith(ending)
