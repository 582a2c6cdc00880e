# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of accelerate() for pandas' quantiles of columns and rows, and for Spearman's correlation with missing values."""
from __future__ import annotations

import inspect
import pickle
from typing import Any

import numpy as np
import pytest
from hook_checks import compare, late

import spiraltorch as st
from spiraltorch._accelerate import counts
from spiraltorch._select import slabs

pd = pytest.importorskip("pandas", reason="pandas is not installed")

SERIES, FRAME, CORR = "pandas.Series.quantile", "pandas.DataFrame.quantile", "pandas.DataFrame.corr"
INTERPOLATIONS = "linear", "lower", "higher", "nearest", "midpoint"
VALUES = np.random.default_rng(0).normal(size=101) * 50
WITH_NAN = np.where(np.arange(101) % 7, VALUES, np.nan)
TIMES = np.array([[3, "NaT"], [8, 2], [4, 7]], "m8[ns]")


def table(rows: int, columns: int, missing: float) -> Any:
    """Return correlated columns with ties, and with NaN for about this share of the values."""
    rng = np.random.default_rng(1)
    values = (rng.normal(size=(rows, columns)) + rng.normal(size=(rows, 1))).round(2)
    return np.where(rng.random(values.shape) < missing, np.nan, values)


def is_taken(name: str, call: Any) -> bool:
    """Return whether the hook answers a call when it considers the cost."""
    with st.accelerate() as handle:
        call()
    assert sum(handle.calls[name]) == 1
    return bool(handle.calls[name].accelerated)


# ---- Series.quantile ----


@pytest.mark.parametrize("interpolation", INTERPOLATIONS)
def test_quantiles_of_a_series(interpolation: str) -> None:
    arrays = [VALUES, WITH_NAN, VALUES.astype("f4"), WITH_NAN.astype("f4"), VALUES.astype("i2"), abs(VALUES).astype("u8"), WITH_NAN[:1],
              VALUES[:0], VALUES[:0].astype("i8"), np.where(VALUES > 0, np.inf, WITH_NAN)]
    columns = [pd.Series(each, name=("a", 1)) for each in arrays]
    for each in columns:
        each.attrs["unit"] = "ms"
    points = 0.29, 1, np.float64(0.57), [0.07, 0.57], (0.5, 0.5), np.linspace(0, 1, 4), []
    compare(SERIES, (late(each, "quantile", q, interpolation) for each in columns for q in points), 0.95)


def test_pandas_keeps_other_quantiles_of_a_series() -> None:
    class Column(pd.Series):  # type: ignore[name-defined, misc]
        _constructor = property(type)

    others = [pd.Series(each) for each in (VALUES > 0, VALUES.astype("f2"), VALUES.astype(">f8"), VALUES.astype(object), pd.array(VALUES),
                                           VALUES.astype("i8").astype("m8[ns]"))]
    others += [Column(VALUES), pd.Series(VALUES).set_flags(allows_duplicate_labels=False)]
    assert not any(is_taken(SERIES, each.quantile) for each in others[1:])  # the first one raises

    calls = [late(each, "quantile", q) for each in others for q in (0.29, [0.5, 0.5])]
    points = 1.5, [0.5, -1], np.nan, "0.5", None, True, [[0.5]], np.array(0.5), np.float32(0.3), pd.Index([0.3], name="level")
    calls += [late(pd.Series(each), "quantile", q) for each in (VALUES, WITH_NAN[:1]) for q in points]
    calls += [late(pd.Series(VALUES), "quantile", 0.5, "no such")]
    compare(SERIES, calls, 0)


def test_describe_and_qcut_use_the_quantiles_of_a_series() -> None:
    column = pd.Series(WITH_NAN, name="x")
    compare(SERIES, [column.describe], 1)
    compare(SERIES, [late(pd, "qcut", column, 7), late(pd, "qcut", column, [0, 0.29, 1])], 1)


def test_series_quantile_keeps_its_identity() -> None:
    method, pickled = pd.Series.quantile, pickle.dumps(pd.Series.quantile)
    with st.accelerate():
        assert pd.Series.quantile is method and inspect.isfunction(method) and pickle.dumps(method) == pickled


# ---- DataFrame.quantile ----


@pytest.mark.parametrize("interpolation", INTERPOLATIONS)
@pytest.mark.parametrize("dtype", ["f8", "f4"])
def test_quantiles_of_a_frame_with_nan(dtype: str, interpolation: str) -> None:
    """The comparison includes the warnings and the order in memory."""
    plain = table(9, 6, 0.2).astype(dtype)
    empty_ends, infinite, huge = plain.copy(), np.where(plain > 0.5, np.inf, plain), np.sign(plain) * np.finfo(dtype).max
    empty_ends[0] = empty_ends[:, -1] = infinite[0] = np.nan
    frames = [pd.DataFrame(each.astype(dtype, order), copy=False) for each in (plain, empty_ends, infinite, huge, plain * np.nan)
              for order in ("C", "F")]
    compare(FRAME, (late(each, "quantile", q, axis, interpolation=interpolation)
                    for each in frames for axis in (0, 1) for q in (0.29, [0, 0.07, 0.57, 1])), 1)


def test_quantiles_of_a_frame_with_several_dtypes() -> None:
    frame = pd.DataFrame(table(9, 4, 0.3), columns=list("abcd"))
    mixed = frame.astype({"c": "f4", "d": "f4"}).assign(n=range(9)).copy()  # which joins the columns of a dtype in a block
    compare(FRAME, (late(mixed, "quantile", [0.3, 0.6], axis) for axis in (0, 1)), 1.5)  # two blocks, and one of the transpose

    others = [frame.astype(dtype) for dtype in ("f2", "Float64", object)] + [pd.DataFrame(TIMES)]
    calls = [late(each, "quantile", 0.3, axis, False) for each in others for axis in (0, 1)]
    compare(FRAME, [*calls, late(frame, "quantile", []), late(frame, "quantile", interpolation="no such"), frame.quantile], 0)


def test_only_calls_that_would_loop_are_counted() -> None:
    frame = pd.DataFrame(table(9, 4, 0.3))
    with st.accelerate() as handle:
        for each in (frame, frame.fillna(0), frame[[0]], pd.DataFrame(TIMES)):
            each.quantile(0.3, numeric_only=False)
    assert handle.calls[FRAME] == (1, 1)


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("option", ["future.python_scalars"])
def test_options_of_pandas(option: str) -> None:
    frame = pd.DataFrame({"x": np.where(VALUES > 0, np.inf, WITH_NAN), "y": VALUES})
    with pd.option_context(option, True):
        compare(SERIES, [late(frame.x, "quantile", 0.25)], 0)
        compare(FRAME, [late(frame, "quantile", 0.25)], 0)


# ---- Spearman's correlation ----


def test_spearman_with_nan() -> None:
    scattered, in_sets = table(40, 6, 0.2), table(40, 9, 0)
    in_sets[:20, [0, 5]] = in_sets[20:, [1, 3]] = in_sets[1:, 7] = in_sets[:, 8] = np.nan  # no common rows, one value, and none
    in_sets[:, 4] = 3
    frames = [pd.DataFrame(each.copy(order), copy=False) for each in (scattered, in_sets, scattered * np.nan) for order in ("C", "F")]
    compare(CORR, (late(each, "corr", "spearman", least) for each in frames for least in (0, 1, 20, 21, 40)), 1)


def test_pandas_keeps_spearman_with_infinities() -> None:
    """For columns that lack the same rows, pandas keeps the ranks that count the infinities."""
    values = table(40, 4, 0)
    values[:5], values[5] = -np.inf, np.nan
    compare(CORR, (late(pd.DataFrame(each), "corr", "spearman") for each in (values, np.delete(values, 5, 0))), 0)


def test_spearman_adds_inexact_sums_in_the_order_of_the_rows() -> None:
    values = table(450_000, 2, 0)
    values[0] = np.nan
    compare(CORR, [late(pd.DataFrame(values), "corr", "spearman")], 1)


def test_pandas_keeps_spearman_with_few_common_rows() -> None:
    same_rows = table(1000, 8, 0)
    same_rows[0] = np.nan
    for values, expected in ((table(5000, 3, 0.05), True), (table(500, 8, 0.05), False), (table(5000, 3, 0.7), False), (same_rows, True)):
        assert is_taken(CORR, late(pd.DataFrame(values), "corr", "spearman")) == expected


def test_pandas_keeps_spearman_of_very_many_columns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(slabs, "MAX_EXCESS_BYTES", 100_000)
    for columns, expected in ((50, True), (60, False)):
        assert is_taken(CORR, late(pd.DataFrame(table(200, columns, 0)).shift(), "corr", "spearman")) == expected


# ---- Windows ----


@pytest.mark.parametrize(("rows", "expected"), [(499, False), (500, True)])
def test_windows_are_taken_from_500_rows(rows: int, expected: bool) -> None:
    assert is_taken("pandas.Rolling.median", pd.Series(table(rows, 1, 0)[:, 0]).rolling(21).median) == expected


@pytest.mark.parametrize(("rows", "columns", "expected"), [(499, 1, False), (500, 1, True), (9, 2, True)])
def test_frames_are_taken_from_two_columns(rows: int, columns: int, expected: bool) -> None:
    with st.accelerate() as handle:
        pd.DataFrame(table(rows, columns, 0)).rolling(3).median()
    assert handle.calls["pandas.Rolling.median"].accelerated == expected


@pytest.mark.parametrize(("method", "window", "step", "missing", "expected"), [
    ("median", 9, 60, 0, True), ("median", 9, 100, 0, False), ("median", 100, None, 0.99, True), ("rank", 100, None, 0.99, False),
    ("rank", 100, None, 0.8, True), ("rank", 9, None, 0.99, True)])
def test_windows_that_few_values_enter(method: str, window: int, step: int | None, missing: float, expected: bool) -> None:
    windows = pd.Series(table(5000, 1, missing)[:, 0]).rolling(window, min_periods=1, step=step)
    assert is_taken(f"pandas.Rolling.{method}", getattr(windows, method)) == expected


@pytest.mark.parametrize(("rows", "period", "gap"), [(3000, 25, 1), (2950, 7, 2), (1631, 7, 2)])
def test_periodic_gaps_are_not_taken_for_a_sparse_column(rows: int, period: int, gap: int) -> None:
    column = pd.Series(table(rows, 1, 0)[:, 0]).mask(np.arange(rows) % period < gap)
    assert is_taken("pandas.Rolling.rank", column.expanding().rank)


def test_a_long_stretch_of_values_is_not_taken_for_a_sparse_column() -> None:
    column, rows = pd.Series(table(10000, 1, 0)[:, 0]), np.arange(10000)
    for first in range(0, 8500, 100):
        assert is_taken("pandas.Rolling.rank", column.where((rows >= first) & (rows < first + 1500)).expanding().rank)


def test_ranks_of_a_sparse_column_are_declined_before_all_bounds_are_read() -> None:
    """pandas is so fast on such a column that each further check shows in the time."""
    windows, before = pd.Series(table(500, 1, 0.99)[:, 0]).rolling(41, center=True), counts.since({})
    assert not is_taken("pandas.Rolling.rank", windows.rank)
    assert list(counts.since(before)) == [("pandas.Rolling.rank", "most values are NaN")]
