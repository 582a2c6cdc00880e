# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of accelerate() for pandas' nlargest, quantiles and windows of groups, and nullable columns."""
from __future__ import annotations

import importlib.util
import itertools
import platform
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest
from hook_checks import compare, late

import spiraltorch as st

pd = pytest.importorskip("pandas", reason="pandas is not installed")

VERSION = tuple(map(int, pd.__version__.split(".")[:2]))
RANDOM = np.random.default_rng(3)
ROWS = 120
STEP = 7 if platform.machine() in ("x86_64", "AMD64") else 4  # elsewhere, pandas may have been compiled with fused multiply-add
TIES = RANDOM.integers(-20, 20, ROWS)
KEYS = RANDOM.choice([5, 1, 2, 7], ROWS)
IS_MISSING = RANDOM.random(ROWS) < 0.15
FLOATS = np.where(IS_MISSING, np.nan, TIES / STEP)
TIMES = pd.DatetimeIndex(np.datetime64("2026-01-01", "ns") + RANDOM.integers(0, 3, ROWS).cumsum().astype("m8[s]"))
INDEXES = [pd.RangeIndex(ROWS), pd.RangeIndex(ROWS, 0, -1), pd.Index(RANDOM.integers(0, 30, ROWS), name="label"), TIMES,
           pd.date_range("2026", periods=ROWS, tz="UTC"), pd.Index([f"row {each}" for each in RANDOM.permutation(ROWS)]),
           pd.MultiIndex.from_arrays([TIES % 3, TIES], names=["outer", None]), pd.Index(FLOATS), pd.CategoricalIndex(TIES % 4)]


def nullable() -> list[Any]:
    """Masked and Arrow-backed arrays, with and without nulls."""
    arrays = [pd.arrays.FloatingArray((TIES / STEP).astype(dtype), IS_MISSING) for dtype in ("f8", "f4")]
    arrays += [pd.arrays.IntegerArray(TIES.astype(dtype), IS_MISSING) for dtype in ("i8", "u1")] + [pd.array(TIES, "Int32")]
    if importlib.util.find_spec("pyarrow"):
        arrow = importlib.import_module("pyarrow")
        whole = [arrow.array(values, mask=IS_MISSING) for values in (TIES / STEP, TIES.astype("f4"), TIES)]
        whole.append(arrow.array(TIES.astype("i2")))
        arrays += [pd.arrays.ArrowExtensionArray(arrow.chunked_array([each[:50], each[50:]])) for each in whole]
    return arrays


def awkward() -> list[Any]:
    """Arrays that the hooks may pass on."""
    arrays = [TIES > 0, pd.array(TIES > 0), TIES.astype("f2"), pd.Categorical(TIES, ordered=True), TIES + 0j, np.full(ROWS, np.nan),
              pd.arrays.FloatingArray(FLOATS, TIES % 13 == 3), pd.arrays.IntegerArray(TIES + 2**60, IS_MISSING),
              pd.array([None] * ROWS, "Int8"), pd.arrays.SparseArray(TIES), TIES + (2**62 - 30), TIMES.tz_localize("UTC").array,
              TIES * 8e306]
    if importlib.util.find_spec("pyarrow"):
        arrow = importlib.import_module("pyarrow")
        arrays += [pd.arrays.ArrowExtensionArray(arrow.array(values, mask=TIES % 13 == 3)) for values in (FLOATS, TIES + 2**60, TIES > 0)]
    return arrays


PLAIN = [FLOATS, FLOATS.astype("f4"), TIES, TIES.astype("u2"), np.where(TIES % 5, FLOATS, np.copysign(0.0, TIES)),
         np.where(abs(TIES) > 17, np.copysign(np.inf, TIES), FLOATS)]


def groupings() -> list[dict[str, Any]]:
    some, unused = np.where(TIES % 13 == 0, np.nan, KEYS), pd.Categorical(KEYS, [7, 0, 5, 2, 1])
    keys = [KEYS, some, KEYS.astype(str), [KEYS, TIES % 2], [some, TIES % 2], np.where(TIES > 17, TIES, KEYS), np.zeros(ROWS)]
    plain = [{"by": by, "sort": sort, "dropna": dropna} for by in keys
             for sort, dropna in itertools.product((True, False), repeat=2)]
    return plain + [{"by": by, "observed": observed, "sort": sort} for by in (unused, [unused, TIES % 2]) for observed in (True, False)
                    for sort in (True, False)]


def series_groups(arrays: list[Any]) -> Iterator[Any]:
    yield from (pd.Series(array, name="x").groupby(KEYS) for array in arrays)
    yield from (pd.Series(FLOATS, index).groupby(KEYS) for index in INDEXES)
    evenly_spaced = INDEXES[0], pd.date_range("2026", periods=ROWS)
    yield from (pd.Series(FLOATS, index).groupby(np.sort(KEYS)) for index in evenly_spaced)
    yield from (pd.Series(FLOATS, name="x").groupby(**grouping) for grouping in groupings())
    yield pd.Series(FLOATS, INDEXES[6]).groupby(level="outer")
    described = pd.Series(FLOATS).set_flags(allows_duplicate_labels=False)
    described.attrs["unit"] = "ms"
    yield described.groupby(KEYS)


def table() -> Any:
    return pd.DataFrame({"key": KEYS, "x": FLOATS, "n": TIES, "small": FLOATS.astype("f4"), "time": TIMES, "text": "a"})


@pytest.mark.parametrize("method", ["nlargest", "nsmallest"])
def test_largest_of_a_series(method: str) -> None:
    name, times = f"pandas.Series.{method}", TIMES.where(~IS_MISSING).to_numpy()
    columns = [pd.Series(array, name="x") for array in (*PLAIN, *nullable(), times, times - times[~IS_MISSING][9])]
    columns += [pd.Series(FLOATS, index) for index in INDEXES]
    compare(name, (late(each, method, n) for each in columns for n in (1, 2, np.int8(30))), 1)
    compare(name, (late(each, method, n) for each in columns for n in (ROWS - 1, ROWS, 10**30)), 1)
    others = [pd.Series(array) for array in (*awkward(), FLOATS[:0], TIES.astype(">i8"), TIES.astype(str))]
    compare(name, [late(each, method) for each in others], 0)
    compare(name, [late(columns[0], method, n, keep) for n in (0, -1, 2.5, True, 9) for keep in ("first", "last", "all", "no")], 0)


@pytest.mark.parametrize("method", ["nlargest", "nsmallest"])
def test_largest_of_a_frame(method: str) -> None:
    name, frame = f"pandas.DataFrame.{method}", table().assign(nullable=nullable()[2])
    frame.attrs["unit"] = "ms"
    calls = [late(frame.set_axis(index), method, 9, column) for index in INDEXES for column in ("x", ["n"], "time", "nullable")]
    compare(name, calls, 1)
    twice, levels = frame.rename(columns={"n": "x"}), pd.concat({"a": frame}, axis=1)
    compare(name, [late(each, method, 4, column) for each in (frame, twice, levels)
                   for column in ("x", "text", "absent", ["key", "x"], [], "a", ("a", "x"), None)], 0.05)


@pytest.mark.parametrize("method", ["nlargest", "nsmallest"])
def test_largest_of_groups(method: str) -> None:
    name, groups = f"pandas.GroupBy.{method}", list(series_groups([*PLAIN, *nullable(), TIMES.to_numpy()]))
    compare(name, (late(each, method, 3) for each in groups), 0.6)
    compare(name, (late(each, method, 28) for each in groups[::3]), 0.6)
    compare(name, [late(pd.Series(np.arange(6), pd.date_range("2026", periods=6)).groupby([0, 0, 1, 1, 2, 2]), method, 1)], 0)
    repeated = pd.Series([1, 2, 3] * 2, list("abc") * 2).groupby([0, 0, 0, 1, 1, 1])
    others = [table().groupby("key", **options).x for options in ({"as_index": False}, {"group_keys": False})]
    others += [pd.Series(FLOATS, TIMES.where(TIES % 13 != 0)).groupby(pd.Grouper(freq="20s"))]
    others += [pd.Series([9, 0, 8, 7, 6, 5], pd.MultiIndex.from_arrays([range(6)])).groupby([0, 0, 0, 1, 1, 1])]
    others += [repeated, table().groupby(pd.Grouper(key="time", freq="20s")).x, table()[:0].groupby("key").x]
    compare(name, [late(each, method, 2) for each in (*others, *(pd.Series(array).groupby(KEYS) for array in awkward()))], 0)


def test_a_large_n_for_many_small_groups_is_passed_on() -> None:
    groups = pd.Series(np.arange(100)).groupby(np.arange(100) // 2)
    with st.accelerate(report=True) as handle:
        assert len(groups.nlargest(99)) == 100
    assert "n is much larger than most groups" in handle.report()


@pytest.mark.parametrize("interpolation", ["linear", "lower", "higher", "midpoint", "nearest"])
def test_quantiles_of_groups(interpolation: str) -> None:
    name, share = "pandas.GroupBy.quantile", 0.7
    points = (0.5, [0, 0.3 if STEP == 7 else 0.25, 0.75, 1])
    compare(name, (late(each, "quantile", q, interpolation) for each in series_groups([*PLAIN, *nullable()]) for q in points), share)
    compare(name, (late(pd.Series(array).groupby(KEYS), "quantile", 0.5, interpolation) for array in awkward()), 0)
    numbers = table().drop(columns=["time", "text"])
    frames = [each.groupby("key", as_index=as_index) for as_index in (True, False)
              for each in (numbers, numbers.assign(nullable=nullable()[2]), numbers[["key", "x"]], numbers.rename(columns={"n": "x"}))]
    frames += [numbers.groupby("key")[["n", "x"]], numbers.groupby("key", as_index=False).x, table().drop(columns="time").groupby("key")]
    compare(name, (late(each, "quantile", q, interpolation, numeric_only=True) for each in frames for q in points), share)


@pytest.mark.parametrize("interpolation", ["linear", "midpoint"])
def test_infinite_quantiles_of_groups(interpolation: str) -> None:
    values = np.array([1, 2, np.inf, -np.inf, 0, np.inf, np.inf, np.inf, 1e308, 1.5e308, -1e308, 1e308, 1.5e308, np.nan])
    keys, points = np.repeat(np.arange(7), [3, 3, 2, 2, 2, 1, 1]), [0, 0.25, 0.5, 1]
    compare("pandas.GroupBy.quantile", [late(pd.Series(values).groupby(keys), "quantile", points, interpolation)], 1)


def test_pandas_keeps_the_quantiles_of_tiny_or_sorted_groups() -> None:
    rows = np.arange(65536)
    for values, keys, is_taken in ((rows, rows % 4096, True), (rows, rows % 4097, False), (rows, rows // 16, False),
                                   (rows * 5 % 16, rows // 16, True)):
        groups = pd.Series(values).groupby(keys)
        with st.accelerate() as handle:
            assert (groups.quantile(1) == groups.max()).all()
        assert handle.calls["pandas.GroupBy.quantile"].accelerated == is_taken


def test_pandas_keeps_the_medians_of_short_nullable_columns() -> None:
    with st.accelerate() as handle:
        assert [pd.Series(np.arange(rows), dtype="Float64").median() for rows in (32767, 32768)] == [16383, 16383.5]
    assert handle.calls["pandas.Series.median"] == (1, 1)


def test_other_ways_to_quantiles_of_groups() -> None:
    name, groups = "pandas.GroupBy.quantile", table().groupby("key").x
    compare(name, [late(groups, "transform", "quantile", 0.25), late(groups, "agg", ["quantile", "max"]), late(groups, "quantile", 1)], 1)
    calls = [late(groups, "quantile", q) for q in (1.5, -1, [], np.nan, "0.5", [[0.5]], np.array(0.5), np.float32(0.25), (0.5, 0.5), True)]
    calls += [late(groups, "quantile", interpolation="hazen"), late(table().groupby("key"), "quantile")]
    calls += [late(pd.Series(FLOATS, times).resample("20s"), "quantile", 0.25) for times in (TIMES, TIMES.where(TIES % 13 != 0))]
    calls += [late(pd.Series(TIES).groupby(pd.Categorical(KEYS, range(8)), observed=False), "quantile", 0.5, "lower")]
    compare(name, calls, 0)


@pytest.mark.parametrize(("method", "arguments"), [("median", ()), ("quantile", (0.25,)), ("quantile", (1,)), ("rank", ("max", False))])
def test_windows_of_groups(method: str, arguments: tuple[Any, ...]) -> None:
    name = "pandas.GroupBy.rolling"
    compare(name, (late(each.rolling(4, 2), method, *arguments) for each in series_groups([*PLAIN[:3], *nullable()[:3]])), 0.85)
    groups = table().drop(columns="text").set_index("time").groupby("key")
    windows = [groups.rolling(size, 1, center, closed=closed) for size in (1, 4, 5, 500, "9s") for center in (False, True)
               for closed in (None, "left", "both", "neither")]
    windows += [table().drop(columns="text").groupby("key", as_index=as_index).rolling("9s", on="time") for as_index in (True, False)]
    mixed = table()[["key", "x", "n"]].set_index("key", append=True).groupby(["key", "n"])
    compare(name, (late(each, method, *arguments) for each in (*windows, mixed.rolling(2))), 1)
    others = [groups.rolling(0, center=True, closed="both"), groups.rolling(2**63 - 1, 1, True),
              mixed.rolling(2, on=pd.Index(TIES, name="n")),
              groups.rolling(pd.api.indexers.FixedForwardWindowIndexer(window_size=3)), groups.expanding(),
              table().groupby("key").rolling(3), mixed[["n", "x"]].rolling(2), groups.rolling(0, closed="neither"),
              table()[["key", "x"]][:0].groupby("key").rolling(2), table().groupby("key").rolling(3)["x"],
              table().set_index("time").x.groupby(pd.Grouper(freq="20s")).rolling(3)]
    compare(name, (late(each, method, *arguments) for each in others), 0)


def test_means_of_windows_are_not_counted() -> None:
    with st.accelerate() as handle:
        table().groupby("key").x.rolling(3).mean()
    assert "pandas" not in handle.report()


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("method", ["average", "min", "max", "dense", "first"])
def test_ranks_of_nullable_columns(method: str) -> None:
    options = [{"method": method, "na_option": missing, "ascending": ascends, "pct": pct}
               for missing, ascends, pct in itertools.product(("keep", "top", "bottom"), (True, False), (False, True))]
    for arrays, share in ((nullable(), 1), (awkward(), 0)):
        columns, cases = list(map(pd.Series, arrays)), options if share else options[::5]
        groups = [each.groupby(keys) for each in columns for keys in (KEYS, np.where(TIES % 13 == 0, np.nan, KEYS))]
        compare("pandas.GroupBy.rank", (late(each, "rank", **case) for each in groups for case in cases), share)
        if VERSION >= (3, 1):  # before, pandas ignores the mask, or uses a deprecated option of Arrow
            compare("pandas.rank", (late(each, "rank", **case) for each in columns for case in cases), share)


def test_medians_of_nullable_columns() -> None:
    for arrays, share in ((nullable(), 1), (awkward(), 0)):
        columns = [pd.Series(array)[:rows] for array in arrays for rows in (ROWS, ROWS - 1, ROWS - 2)]
        compare("pandas.Series.median", (late(each, "median") for each in columns), share)
        compare("pandas.Series.median", (late(each, "median", skipna=False) for each in columns), 0)
        groups = [pd.Series(array).groupby(keys) for array in arrays for keys in (KEYS, np.where(IS_MISSING, 0, KEYS))]
        compare("pandas.GroupBy.median", (late(each, "median") for each in groups), share)
        compare("pandas.GroupBy.median", (late(each, "median", skipna=False) for each in groups), share)


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("option", ["future.python_scalars", "future.distinguish_nan_and_na"])
def test_options_of_pandas(option: str) -> None:
    column = pd.Series(np.where(TIES > 5, np.inf, TIES / STEP))
    calls = [late(column, "median", skipna=skipna) for skipna in (True, False)]
    calls += [late(column.to_frame("x"), "nlargest", 3, "x"), late(column.groupby(KEYS), "quantile", 0.25)]
    calls += [late(column.astype("Float64").groupby(KEYS), "quantile", 0.99)]  # NaN, between two infinities
    calls += [late(each, "nlargest", 3) for each in (column, column.groupby(KEYS))]
    with pd.option_context(option, True):
        compare("pandas.Series.median", calls, 0)


def test_medians_of_plain_columns_near_the_limits() -> None:
    columns = [pd.Series(np.array([1, 0.75, 0.875, 0.5] * 3) * sign * np.finfo(dtype).max).astype(dtype)[:rows]
               for dtype in ("f2", "f4", "f8") for sign in (1, -1) for rows in (11, 12)]
    compare("pandas.Series.median", (late(each, "median", skipna=skipna) for each in columns for skipna in (True, False)), 0)


def test_the_engine_checks_the_arguments_for_elements_of_groups() -> None:
    x, codes = np.array([4, 1, 9, 3, 7])[::-1], np.array([0, 0, -1, 2, 0], "i4")
    assert st._engine.group_elements(x, codes, 3, [0.25, 1], ("lower", "higher"), "omit").tolist() == [[[3, 0, 1], [7, 0, 1]],
                                                                                                      [[4, 0, 1], [7, 0, 1]]]
    for given, groups, methods in ((codes[1:], 3, ("lower",)), (codes, -1, ("lower",)), (codes, 2, ("lower",)), (codes, 3, ()),
                                   (codes, 3, ("linear",)), (codes, 3, ("lower",) * 3)):
        with pytest.raises(ValueError, match="code|methods"):
            st._engine.group_elements(x, given, groups, [0.5], methods, "omit")


def test_a_subclass_is_passed_on() -> None:
    class Column(pd.Series):  # type: ignore[name-defined, misc]
        _constructor = property(type)

    with st.accelerate() as handle:
        assert type(Column(FLOATS).nlargest()) is type(Column(FLOATS).groupby(KEYS).nlargest()) is Column
    assert not any(calls.accelerated for calls in handle.calls.values())
