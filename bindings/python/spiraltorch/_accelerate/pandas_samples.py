# SPDX-License-Identifier: AGPL-3.0-or-later
"""The arguments of the trial calls of pandas' hooks. They need to work only from the newest known version on. See trials.py."""
from __future__ import annotations

import functools
import itertools
import sys
from collections.abc import Iterator
from typing import Any

import numpy as np

from .._select.accepted_arrays import NDArray
from .trials import DTYPES, ROWS, Samples, columns, crossed, scattered

_BOOLEANS = True, False
_INTERPOLATIONS = "linear", "lower", "higher", "nearest", "midpoint"
# method, na_option, ascending and pct
_RANK_OPTIONS = ("average", "min", "max", "dense", "first"), ("keep", "top", "bottom"), _BOOLEANS, _BOOLEANS

# Group 1 has no rows, group 5 has one, and group 6 has two, which are masked. Some rows have no group.
_GROUP_COUNT = 7
_ALL_LABELS = np.append(np.array([0, 2, 3, 4, 4, 4, -1], np.intp)[scattered(ROWS - 3, 7)], [6, 5, 6])
_MASK = (scattered(ROWS, 5) == 0) | (_ALL_LABELS == 6)


def _nullable(storage: str, dtypes: tuple[str, ...] = DTYPES) -> Iterator[Any]:
    """Yield "masked" or "arrow" arrays, with and without nulls."""
    arrays = sys.modules["pandas"].arrays
    for position, values in enumerate(columns(dtypes)):
        masks = [np.isnan(values) | _MASK, np.isnan(values)] if values.dtype.kind == "f" else [_MASK, np.zeros(ROWS, bool)]
        for mask in masks[:1 + (values.dtype.kind != "f" or position % 4 == 2)]:
            if storage == "masked":
                yield (arrays.FloatingArray if values.dtype.kind == "f" else arrays.IntegerArray)(values, mask.copy())
            elif "pyarrow" in sys.modules:  # pandas imports it if it is installed
                yield arrays.ArrowExtensionArray(sys.modules["pyarrow"].array(values, mask=mask))


def _arrays() -> Iterator[Any]:
    return itertools.chain(columns(), _nullable("masked"), _nullable("arrow"))


def _indexes() -> list[Any]:
    pandas, repeated = sys.modules["pandas"], scattered(ROWS, 17)
    return [pandas.RangeIndex(ROWS), pandas.Index(repeated, name="label"), pandas.date_range("2020", periods=ROWS, freq="s"),
            pandas.Index(repeated.astype(str)), pandas.MultiIndex.from_arrays([repeated % 3, repeated], names=["outer", None])]


def _groupings() -> list[dict[str, Any]]:
    """Return arguments of groupby."""
    pandas, keys = sys.modules["pandas"], np.where(_ALL_LABELS < 0, np.nan, _ALL_LABELS)
    categories = pandas.Categorical.from_codes(_ALL_LABELS, list("gfedcba"))
    return [{"by": _ALL_LABELS}, {"by": keys, "sort": False}, {"by": keys, "dropna": False}, {"by": [scattered(ROWS, 2), keys]},
            {"by": [_ALL_LABELS.astype(str), scattered(ROWS, 2)], "sort": False}, {"by": categories, "observed": False},
            {"by": categories, "observed": True, "sort": False}]


def _groups(ndim: int = 1) -> Iterator[Any]:
    """Yield groupby objects: first one for each grouping, then one for each array, with the indexes and groupings in turn."""
    pandas, groupings, first = sys.modules["pandas"], _groupings(), next(columns())
    arrays = itertools.chain([first] * len(groupings), _arrays())
    for array, index, grouping in zip(arrays, itertools.cycle(_indexes()), itertools.cycle(groupings), strict=False):
        table = pandas.Series(array, index, name="x") if ndim == 1 else pandas.DataFrame({"x": array, "y": first}, index)
        table.attrs["unit"] = "ms"
        yield table.set_flags(allows_duplicate_labels=not isinstance(index, pandas.RangeIndex)).groupby(**grouping)


# ---- Quantiles, ranks and correlations ----


def quantiles_of_series() -> Samples:
    series = (sys.modules["pandas"].Series(values[:rows], name="x") for values in columns() for rows in (ROWS, 1, 0))
    for each, *options in crossed(series, (0.29, 1, [0.07, 0.57], np.array([0.5, 0.5, 0])), _INTERPOLATIONS):
        each.attrs["unit"] = "ms"
        yield each, *options


def quantiles_of_rows() -> Samples:
    tables = (values.reshape(8, -1, order=order) for values in columns(("f8", "f4")) if np.isnan(values).any() for order in ("C", "F"))
    for table, q, name in crossed(tables, ([0.29], [0, 0.07, 0.57, 1]), _INTERPOLATIONS):
        yield table, np.array(q), {"na_value": np.nan, "mask": np.isnan(table), "interpolation": name}


def ranks() -> Samples:
    for values, *options in crossed(columns(), *_RANK_OPTIONS, in_full=4):
        yield from ((each, axis, *options) for each, axis in ((values, 0), (values.reshape(8, -1), 0), (values.reshape(8, -1), 1)))


def nullable_ranks(storage: str) -> Samples:
    cases = crossed(_nullable(storage), *_RANK_OPTIONS)
    return ((array, dict(zip(("method", "na_option", "ascending", "pct"), options, strict=True))) for array, *options in cases)


def correlations() -> Samples:
    tables = [values.reshape(rows, -1).astype("f8") for values in columns() for rows in (2, 12)]
    return itertools.product([*tables, *map(np.asfortranarray, tables)], (0, 1, 12))


# ---- Groups ----


def _kernel_inputs(dtypes: tuple[str, ...]) -> Iterator[tuple[NDArray, NDArray | None]]:
    """Yield tables and masks. A wide table takes another path."""
    for values in columns(dtypes):
        yield values[:, None], None
        yield values[:, None], (_MASK | (values != values))[:, None]
        yield np.stack([np.roll(values, shift) for shift in range(4)], 1), None


def group_medians() -> Samples:
    for (values, mask), skipna in itertools.product(_kernel_inputs(("f8",)), _BOOLEANS):
        shape = _GROUP_COUNT, values.shape[1]
        result_mask = None if mask is None else np.zeros(shape, bool)
        yield np.full(shape, np.nan), np.zeros(_GROUP_COUNT, np.int64), values, _ALL_LABELS, -1, mask, result_mask, False, skipna


def group_ranks() -> Samples:
    return ((np.full(values.shape, np.nan), values, _ALL_LABELS, _GROUP_COUNT, False, method, ascending, pct, na_option, mask)
            for (values, mask), method, na_option, ascending, pct in crossed(_kernel_inputs(DTYPES), *_RANK_OPTIONS, in_full=6))


def group_quantiles() -> Samples:
    points = 0.5, [0, 0.125, 0.25, 0.75, 1]
    yield from crossed(_groups(), points, _INTERPOLATIONS)
    yield from crossed(itertools.islice(_groups(2), 0, None, 9), points, ("linear", "higher"), _BOOLEANS, in_full=1)
    table = sys.modules["pandas"].DataFrame({"key": _ALL_LABELS, "x": next(columns()), "text": "a"})
    yield from ((table.groupby("key", as_index=as_index), q, "linear", True) for as_index in _BOOLEANS for q in points)


# ---- nlargest and nsmallest ----

_COUNTS = 1, 3, ROWS - 2, ROWS + 1


def _labeled() -> Iterator[Any]:
    times = (np.where(_MASK, np.iinfo("i8").min, scattered(ROWS, 13)).view(dtype) for dtype in ("M8[s]", "m8[ns]"))
    return map(sys.modules["pandas"].Series, itertools.chain(_arrays(), times), itertools.cycle(_indexes()))


def largest_of_series() -> Samples:
    return crossed(_labeled(), _COUNTS[1:])


def largest_of_frames() -> Samples:
    for position, (series, n) in enumerate(largest_of_series()):
        yield series.to_frame("x").assign(text="a"), n, ["x"] if position % 2 else "x"


def largest_of_groups() -> Samples:
    timed = (series.groupby(_ALL_LABELS) for series in _labeled() if series.dtype.kind in "mM")
    return zip(itertools.chain(_groups(), timed), itertools.cycle(_COUNTS), strict=False)


# ---- Windows ----

_ROLLING_OPTIONS: dict[str, list[tuple[Any, ...]]] = {
    "median": [()],
    "quantile": [(q, name) for q in (0.25, 0.5, 0.875) for name in _INTERPOLATIONS],
    "rank": list(itertools.product(_BOOLEANS, ("average", "min", "max"), _BOOLEANS)),
}


def _windows() -> list[dict[str, Any]]:
    """Return arguments of rolling."""
    return [{"window": 3, "min_periods": 2}, {"window": 4, "center": True, "min_periods": 1}, {"window": 2}, {"window": "3s"},
            *({"window": 5, "closed": closed, "min_periods": 0} for closed in ("left", "both", "neither"))]


def rolled_columns(method: str) -> Samples:
    rows = np.arange(ROWS, dtype=np.int64)
    reaches = (0, 1), (5, 1), (3, 0), (2, 3), (ROWS, 1)
    bounds = [(np.clip(rows - behind, 0, ROWS), np.clip(rows + ahead, 0, ROWS)) for behind, ahead in reaches]
    bounds += [(rows // 7 * 7, rows + 1), (bounds[1][0][::3].copy(), bounds[1][1][::3].copy())]  # groups, and a step
    finite = (np.where(np.isinf(values), np.nan, values) for values in columns(["f8"]))  # as pandas passes them
    return ((values, start, end, minp, *options)
            for values, (start, end), minp, options in itertools.product(finite, bounds, (0, 1, 3), _ROLLING_OPTIONS[method]))


def rolled_frames(method: str) -> Samples:
    pandas, options = sys.modules["pandas"], _ROLLING_OPTIONS[method]
    if method == "rank":
        options = [(name, ascending, pct) for pct, name, ascending in options]
    table = pandas.DataFrame(dict(enumerate([*columns(), _MASK])), _indexes()[2])
    windows = [table.rolling(**each) for each in _windows()]
    windows += [table.expanding(), table.rolling(3, step=2), table.reset_index().rolling("4s", on="index")]
    yield from ((window, *each) for window, each in zip(windows * 2, itertools.cycle(options), strict=False))
    yield table.assign(text="a").rolling(3), *options[0], True


def rolled_groups() -> Samples:
    pandas, kernels = sys.modules["pandas"], sys.modules["pandas._libs.window.aggregations"]
    statistics = itertools.cycle([
        (kernels.roll_median_c, "median"), (functools.partial(kernels.roll_quantile, quantile=0.25, interpolation="higher"), "quantile"),
        (functools.partial(kernels.roll_rank, percentile=False, method="min", ascending=True), "rank")])
    counted = itertools.cycle(each for each in _windows() if each["window"] != "3s")
    for groups in itertools.chain(itertools.islice(_groups(), 14), itertools.islice(_groups(2), 0, None, 11)):
        yield groups.rolling(**next(counted)), *next(statistics)
    table = pandas.DataFrame({"key": _ALL_LABELS, "x": next(columns()), "text": "a"}, _indexes()[2])
    for window, as_index in itertools.product(_windows(), _BOOLEANS):
        yield table.groupby("key", as_index=as_index).rolling(**window), *next(statistics), True
    yield table.reset_index().groupby("key").rolling("9s", on="index"), *next(statistics), True
    yield table.set_index("key").groupby(level=0).x.rolling(2), *next(statistics)
