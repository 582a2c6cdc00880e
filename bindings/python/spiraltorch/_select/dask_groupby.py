# SPDX-License-Identifier: AGPL-3.0-or-later
"""Per-group quantiles and top-n rows of a Dask DataFrame, without a shuffle.

Quantiles use the two passes that two_pass_quantile.py describes. Groups differ in length, so they are concatenated in one-dimensional
arrays, with a parallel array of group numbers.
"""
from __future__ import annotations

import dataclasses
import importlib
import operator
from typing import Any

import numpy as np

from .. import _engine
from . import datetimes
from .shards import numbers_of, unified
from .two_pass_quantile import between, like_bounds, places_of, result_dtype


def plain_series(x: Any) -> Any:
    """Convert a Dask Series to a NumPy dtype. Earlier releases had this name in a public module."""
    def convert(series: Any) -> Any:
        return type(series)(numbers_of(series), series.index, name=series.name)

    return x.map_partitions(convert, meta=convert(x._meta))


def _ends(counts: Any) -> tuple[Any, Any]:
    """Return the start and end offsets of the groups."""
    ends = np.cumsum(counts)
    return ends - counts, ends


def _in_order(values: Any, groups: Any) -> Any:
    """Return the indices that sort by group, then by value. The narrow group dtype lets NumPy use radix sort."""
    order = np.argsort(values)
    return order[np.argsort(groups[order].astype(np.min_scalar_type(groups.max(initial=0))), kind="stable")]


def _with_zero(values: Any) -> Any:
    return np.append(values, np.zeros(1, values.dtype))


def _side_by_side(x: Any, *keys: Any) -> Any:
    """Return a DataFrame of the keys, followed by the values. If x was filtered and a key was not, rows are aligned by label."""
    columns = {}
    for number, each in enumerate([*keys, x]):
        if not each.index.equals(x.index):
            if not each.index.is_unique or not x.index.isin(each.index).all():
                raise ValueError("by: has different rows than x, and cannot be aligned with it; filter the table, then give its columns")
            each = each.loc[x.index]
        columns[str(number)] = each.reset_index(drop=True)
    return importlib.import_module("pandas").DataFrame(columns)


def _elements(part: Any) -> tuple[Any, Any, Any]:
    """Return a partition's distinct keys, and each row's group number and value (the last column). Rows without a key are dropped."""
    pandas, keys = importlib.import_module("pandas"), part.iloc[:, :-1]
    has_key = keys.notna().all(axis=1).to_numpy()
    keys = keys if has_key.all() else keys[has_key]
    if len(keys) == 0:
        return None, None, None
    groups, names = (pandas.MultiIndex.from_frame(keys) if keys.shape[1] > 1 else pandas.Index(keys.iloc[:, 0])).factorize()
    return names, groups, numbers_of(part.iloc[:, -1])[has_key]


@dataclasses.dataclass
class _Sample:
    """The first-pass summary of one partition.

    Per group: the key, the row count (lengths), the non-NaN count (numbers) and the sample size (taken). Per sampled element: its value,
    and the rank gaps to the next sample (more) and from the previous one (surely).
    """

    keys: Any
    lengths: Any
    numbers: Any
    taken: Any
    values: Any
    more: Any
    surely: Any


def _sample(part: Any, quantiles: int, nan: str) -> _Sample | None:
    keys, groups, values = _elements(part)
    if keys is None:
        return None
    if nan == "error":
        _engine.topk(values, 1, nan="error")
    lengths, is_number = np.bincount(groups), values == values
    groups, values = groups[is_number], values[is_number]
    numbers = np.bincount(groups, minlength=len(keys))
    taken = np.minimum(numbers, np.ceil(np.sqrt(numbers * quantiles)).astype("i8") + 1)
    group = np.repeat(np.arange(len(keys)), taken)
    step = np.arange(len(group)) - _ends(taken)[0][group]
    places = _ends(numbers)[0][group] + step * (numbers[group] - 1) // np.maximum(taken[group] - 1, 1)
    # The last of a group is taken, and so is the first of the next: differences hold across groups.
    return _Sample(keys, lengths, numbers, taken, values[_in_order(values, groups)[places]], np.diff(places, append=len(values)),
                   np.diff(places, prepend=-1))


@dataclasses.dataclass
class _Bounds:
    """The sorted keys, and the fields of two_pass_quantile.Bounds with shape (quantiles, groups)."""

    keys: Any
    lengths: Any
    numbers: Any
    below: Any
    above: Any
    way: Any
    least: Any
    most: Any


def _check_keys(indexes: list[Any]) -> None:
    """Raise ValueError if distinct integer keys could become one group, because other partitions have floats."""
    for level in range(indexes[0].nlevels):
        columns = [each.get_level_values(level) for each in indexes]
        if all(isinstance(each.dtype, np.dtype) and each.dtype.kind in "iuf" for each in columns):
            unified([each.to_numpy() for each in columns], "by")


def _bounds(samples: list[_Sample | None], q: list[float], method: str) -> _Bounds | None:
    filled = [each for each in samples if each is not None]
    if not filled:
        return None
    _check_keys([each.keys for each in filled])
    every = filled[0].keys.append([each.keys for each in filled[1:]])
    keys = every.unique().sort_values()
    group = keys.get_indexer(every)
    lengths, numbers, taken, more, surely = (np.concatenate([getattr(each, name) for each in filled])
                                             for name in ("lengths", "numbers", "taken", "more", "surely"))
    # The zero makes the dtype count for a partition that has only NaN, and so no samples.
    values = np.concatenate([each[:-1] for each in unified([_with_zero(each.values) for each in filled])])
    lengths, numbers = (np.bincount(group, each).astype("i8") for each in (lengths, numbers))
    order = _in_order(values, np.repeat(group, taken))
    values, more, surely = _with_zero(values[order]), more[order], surely[order]  # a last one for empty groups
    below, above, way = places_of(q, method, numbers)
    before = _ends(numbers)[0]  # both sums have come so far where a group begins
    first = np.searchsorted(np.cumsum(more) - more, before + below, "right") - 1
    last = np.searchsorted(np.cumsum(surely), before + above, "right")
    return _Bounds(keys, lengths, numbers, below, above, way, values[first], values[last])


def _count(part: Any, bounds: _Bounds | None) -> Any:
    """Run the second pass on one partition. Returns its group numbers and one entry per quantile.

    An entry has the counts below the lower bound, equal to it and up to the upper bound, then the groups and values of the elements
    strictly between the bounds.
    """
    keys, groups, values = _elements(part)
    if keys is None:
        return None
    known = None if bounds is None else bounds.keys.get_indexer(keys)
    if bounds is None or known is None or (known < 0).any():
        raise _engine.Error("x: the second pass read different groups than the first; call persist() on the table first")
    values, found = like_bounds(values, bounds.least), []
    for least, most in zip(bounds.least[:, known], bounds.most[:, known], strict=True):
        low, high = least[groups], most[groups]
        counts = [np.bincount(groups[each], minlength=len(keys)) for each in (values < low, values == low, values <= high)]
        is_inside = (values > low) & (values < high)
        found.append((np.array(counts), known[groups[is_inside]], values[is_inside]))
    return known, found


def _quantile_of(bounds: _Bounds, i: int, counts: list[Any], result: Any) -> Any:
    under, equal, upto = sums = np.zeros((3, len(bounds.keys)), "i8")
    for known, found in counts:
        sums[:, known] += found[i][0]
    groups, values = (np.concatenate([found[i][which] for _, found in counts]) for which in (1, 2))
    inside, ordered = np.bincount(groups, minlength=len(bounds.keys)), values[_in_order(values, groups)]
    if (((bounds.below[i] < under) | (bounds.above[i] >= upto)) & (bounds.numbers > 0)).any():
        raise _engine.Error("x: the second pass read different elements than the first; call persist() on the table first")
    both = []
    for ranks in (bounds.below[i], bounds.above[i]):
        at = ranks - under - equal
        elements, is_inside = np.where(at < 0, bounds.least[i], bounds.most[i]), (at >= 0) & (at < inside)
        elements[is_inside] = ordered[(_ends(inside)[0] + at)[is_inside]]
        both.append(elements)
    return between(both[0], both[1], bounds.way[i], result)


class _Holder:
    """Keeps a DataFrame alive in the client without pickling it. A cluster frees persisted data once the client drops it."""

    def __init__(self, table: Any = None) -> None:
        self.table = table

    def __reduce__(self) -> tuple[Any, ...]:
        return _Holder, ()


def _finish(bounds: _Bounds | None, counts: list[Any], q: Any, method: str, nan: str, like: Any, holder: _Holder) -> Any:
    """Assemble the result. like is an empty Series with its names."""
    if bounds is None:
        return like
    pandas, filled = importlib.import_module("pandas"), [each for each in counts if each is not None]
    result = result_dtype(bounds.least.dtype, method)
    found = np.array([_quantile_of(bounds, i, filled, result) for i in range(np.size(q))], result).reshape(-1, len(bounds.keys))
    if found.dtype.kind not in "iu":
        found[:, bounds.numbers < (1 if nan == "omit" else bounds.lengths)] = "NaT" if datetimes.is_time(found) else np.nan
    index = bounds.keys
    if np.ndim(q):
        levels = [index.get_level_values(level).repeat(len(q)) for level in range(index.nlevels)]
        index = pandas.MultiIndex.from_arrays([*levels, np.tile(q, len(index))])
    return pandas.Series(found.T.reshape(-1), index.set_names(like.index.names), name=like.name)


def quantile(x: Any, q: Any, by: Any, method: Any, nan: Any) -> Any:
    dask, frames, pandas = (importlib.import_module(name) for name in ("dask", "dask.dataframe", "pandas"))
    keys = list(by) if isinstance(by, (list, tuple)) else [by]
    if not keys or not all(isinstance(each, frames.Series) for each in (x, *keys)):
        raise TypeError("by: requires a dask.dataframe series, as in quantile(frame.ms, 0.99, by=frame.host)")
    result = _engine.quantile(np.zeros(1, numbers_of(x._meta).dtype), q, method=method, nan=nan).dtype
    points = np.asarray(q, "f8")
    if any(each.divisions != x.divisions for each in keys):
        raise ValueError("by: is partitioned differently from x; give columns of one table")
    table = x.map_partitions(_side_by_side, *keys, meta=_side_by_side(*(each._meta for each in (x, *keys))), align_dataframes=False)
    parts, wanted = table.to_delayed(), points.reshape(-1).tolist()
    bounds = dask.delayed(_bounds)([dask.delayed(_sample)(part, len(wanted), nan) for part in parts], wanted, method)
    counts = _second_reading(parts, bounds)
    levels = [each._meta for each in keys] + [pandas.Series(dtype="f8")] * points.ndim
    index = pandas.MultiIndex.from_arrays(levels) if len(levels) > 1 else pandas.Index(levels[0])
    like = pandas.Series(np.empty(0, result), index, name=x.name)
    found = dask.delayed(_finish)(bounds, counts, points.tolist(), method, nan, like, _Holder(table))
    return frames.from_delayed([found], meta=like, verify_meta=False)


class _Recipe:
    """The task graph of one partition, hidden from Dask, which would otherwise keep the partition in memory between the passes."""

    def __init__(self, graph: dict[Any, Any], key: Any) -> None:
        self.graph, self.key = graph, key


def _count_anew(recipe: _Recipe, bounds: _Bounds | None) -> Any:
    return _count(importlib.import_module("dask").get(recipe.graph, recipe.key), bounds)


def _second_reading(parts: list[Any], bounds: Any) -> list[Any]:
    """Schedule the second pass. Partitions are recomputed, so that they need not all fit in memory.

    They are reused instead if they are already in memory, or if they share tasks, as after a shuffle.
    """
    dask, graph = importlib.import_module("dask"), dict(parts[0].dask)
    is_kept = len(parts) == 1 or any(type(each).__name__ in ("DataFrame", "Series", "Future", "DataNode") for each in graph.values())
    recipes: list[_Recipe] = []
    seen: set[Any] = set()
    while not is_kept and len(recipes) < len(parts):
        key = parts[len(recipes)].key
        own, needs = dask.optimization.cull(graph, [key])
        is_kept = any(needs[each] for each in own if each in seen)
        seen.update(own)
        recipes.append(_Recipe(own, key))
    return [dask.delayed(_count if is_kept else _count_anew)(each, bounds) for each in (parts if is_kept else recipes)]


def _first_of_each(part: Any, n: int, column: Any, by: list[Any], ascending: bool) -> Any:
    # By places, since the index may have a column's name, and groups without a key are dropped in another way by each release.
    ranked = part.reset_index(drop=True).dropna(subset=by).sort_values(column, ascending=ascending, kind="stable", na_position="last")
    first = ranked[ranked.groupby(by, sort=False, observed=True).cumcount() < n]
    return part.iloc[first.sort_values(by, kind="stable").index]


def first_rows(frame: Any, n: Any, column: Any, by: Any, ascending: bool) -> Any:
    if not isinstance(frame, importlib.import_module("dask.dataframe").DataFrame):
        raise TypeError(f"frame: expected a Dask DataFrame, got {type(frame)}")
    if operator.index(n) < 0:
        raise ValueError(f"n: {n}; it is at least 0")
    columns, names = (each if isinstance(each, list) else [each] for each in (column, by))
    for argument, name in [*(("column", each) for each in columns), *(("by", each) for each in names)]:
        if hasattr(name, "dask") or name not in frame.columns:
            raise KeyError(f"{argument}: {'a series' if hasattr(name, 'dask') else repr(name)} is not one of {list(frame.columns)}")
    while True:
        frame = frame.map_partitions(_first_of_each, operator.index(n), columns, names, ascending, meta=frame._meta).clear_divisions()
        if frame.npartitions == 1:
            return frame
        frame = frame.repartition(npartitions=-(-frame.npartitions // 16))
