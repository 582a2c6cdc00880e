# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares calls with and without accelerate(): their values, types, dtypes, memory order, warnings and errors.

Values must be identical, except for the sign of zero and the payload of NaN. Only the exceptions in the guide have a tolerance.
"""
from __future__ import annotations

import functools
import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np

import spiraltorch as st
from spiraltorch._accelerate.hooks import ignoring_cost

AXES = (None, 0, -1, (0, 2), 3)
SPREAD = 1000


def arrays(*dtypes: str, shape: tuple[int, ...] = (6, 3, 9)) -> Iterator[Any]:
    """Yield arrays with outliers. Floats also come with NaN, with a slice of NaN, and with infinities."""
    rng = np.random.default_rng(5)
    for dtype in dtypes:
        x = (rng.standard_t(2, shape) * SPREAD).clip(-30_000, 30_000).astype("i2" if dtype == "u2" else dtype).astype(dtype)
        yield x
        if x.dtype.kind == "f":
            for value, share in ((np.nan, 0.1), (np.nan, 0.8), (np.inf, 0.1), (-np.inf, 0.6)):
                yield np.where(rng.random(shape) < share, value, x).astype(dtype)


def outcome(call: Callable[[], Any]) -> tuple[Any, set[Any]]:
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        try:
            result = call()
        except Exception as error:
            result = error
    return result, {(each.category, str(each.message), each.filename) for each in caught}


def memory_order(x: Any) -> list[int]:
    return sorted((axis for axis in range(x.ndim) if x.shape[axis] > 1), key=lambda axis: abs(x.strides[axis]))


def assert_same(ours: Any, theirs: Any, rtol: float) -> None:
    assert type(ours) is type(theirs)
    if isinstance(theirs, (tuple, list)):
        for pair in zip(ours, theirs, strict=True):
            assert_same(*pair, rtol)
    elif isinstance(theirs, Exception):
        assert str(ours) == str(theirs)
    elif isinstance(theirs, (np.ndarray, np.number, float)):
        for attribute in ("shape", "dtype", "unit", "baseclass"):
            assert getattr(ours, attribute, None) == getattr(theirs, attribute, None)
        assert np.array_equal(np.ma.getmaskarray(ours), np.ma.getmaskarray(theirs))
        shown = ~np.ma.getmaskarray(theirs)
        ours, theirs = np.asarray(ours), np.asarray(theirs)
        assert memory_order(ours) == memory_order(theirs), f"strides {ours.strides} instead of {theirs.strides}"
        if rtol:
            np.testing.assert_allclose(ours[shown], theirs[shown], rtol, rtol * SPREAD)  # results near 0 are differences
        else:
            np.testing.assert_array_equal(ours[shown], theirs[shown])
    elif hasattr(theirs, "iloc"):
        testing = sys.modules["pandas"].testing
        (testing.assert_frame_equal if theirs.ndim == 2 else testing.assert_series_equal)(ours, theirs, check_exact=True)
        assert all(mine.identical(other) for mine, other in zip(ours.axes, theirs.axes, strict=True))
        assert ours.attrs == theirs.attrs
        for mine, other in zip(getattr(ours.index, "levels", ()), getattr(theirs.index, "levels", ()), strict=True):
            assert mine.identical(other)  # they decide the order of unstack
        assert np.array_equal(getattr(ours.index, "codes", ()), getattr(theirs.index, "codes", ()))
        assert memory_order(ours.to_numpy()) == memory_order(theirs.to_numpy())
    else:
        assert ours is theirs or ours == theirs


def compare(name: str, calls: Iterable[Callable[[], Any]], min_share: float, rtol: float = 0) -> None:
    """Compare the calls with and without the hooks, of which `name` must answer at least min_share. rtol is for float64 input."""
    calls = list(calls)
    expected = list(map(outcome, calls))
    with st.accelerate() as handle, ignoring_cost():
        for call, (theirs, their_warnings) in zip(calls, expected, strict=True):
            ours, our_warnings = outcome(call)
            assert our_warnings == their_warnings, call
            is_float32 = any(isinstance(each, np.ndarray) and each.dtype.char == "f" for each in getattr(call, "args", ()))
            try:
                assert_same(ours, theirs, rtol * (1e8 if is_float32 else 1))
            except AssertionError as error:
                raise AssertionError(repr(call)[-300:]) from error
    assert sum(handle.calls[each].accelerated for each in name.split(" and ")) >= min_share * len(calls), handle.report()


def late(owner: Any, name: str, *args: Any, **kwargs: Any) -> Callable[[], Any]:
    """Return a call that looks its function up when it runs."""
    return functools.partial(lambda *args, **kwargs: getattr(owner, name)(*args, **kwargs), *args, **kwargs)
