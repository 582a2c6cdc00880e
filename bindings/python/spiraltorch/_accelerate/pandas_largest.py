# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of pandas_patch.py for nlargest and nsmallest.

With keep="first", pandas has the engine's order: equal values by position, and then the missing ones.
"""
from __future__ import annotations

import functools
import sys
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .._inputs.columns import Column
from .._select.accepted_arrays import NDArray
from .._select.group_operations import Groups as EngineGroups, Rank
from . import pandas_samples as samples
from .hooks import hook
from .pandas_conventions import Groups, groups_of, nullable_topk, numbers_of, private, require_plain

_MAX_PADDING = 16  # the engine's result has n places for each group: at most this many for each row


def _require_supported(column: Any, n: Any, keep: Any) -> None:
    require(isinstance(keep, str) and keep == "first", "this keep= is not supported")
    require((type(n) is int or isinstance(n, np.integer)) and n > 0, "this n= is not supported")
    require(column.ndim == 1, "several columns have this name")


def _ranked(column: Any) -> NDArray:
    if isinstance(column.dtype, np.dtype) and column.dtype.kind in "mM" and len(column):
        return np.asarray(column)
    return numbers_of(column._values)


def _best_rows(is_largest: bool, column: Any, n: Any, keep: Any) -> Any:
    _require_supported(column, n, keep)
    k = min(int(n), len(column))
    if isinstance(column.dtype, np.dtype):
        return _engine.topk(_ranked(column), k, largest=is_largest, nan="last", device="cpu")[1]
    return nullable_topk(column._values, k, is_largest)[1]


def _require_no_frequency(labels: Any) -> None:
    require(labels.dtype.kind not in "mM" or getattr(labels, "freq", None) is None, "the labels are evenly spaced times")


def _of_series(is_largest: bool, self: Any, n: Any = 5, keep: Any = "first") -> Any:
    require_plain(self)
    return self.take(_best_rows(is_largest, self, n, keep))


def _of_frame(is_largest: bool, self: Any, n: Any, columns: Any, keep: Any = "first") -> Any:
    require_plain(self)
    labels = columns if type(columns) is list else [columns]
    require(len(labels) == 1 and isinstance(labels[0], (str, int, tuple)) and labels[0] in self.columns, "this columns= is not supported")
    return self.take(_best_rows(is_largest, self[labels[0]], n, keep))


def _best_in_groups(is_largest: bool, values: NDArray, groups: Groups, n: int) -> NDArray:
    """Return positions of the shape (groups, n), padded with -1."""
    require(groups.total * n <= _MAX_PADDING * len(values), "n is much larger than most groups")
    select = Rank(0, n, is_largest, True, "last")
    rows: NDArray = select.run(Column.of_array(values, None, None), EngineGroups(groups.codes, groups.total))[1]
    return rows


def _index_of_groups(groups: Groups, sizes: NDArray, labels: Any) -> Any:
    """Return the index that concatenating the results of the groups gives: their keys, and then the labels of their rows."""
    multi_index, keys, levels = sys.modules["pandas"].MultiIndex, groups.grouper.result_index, groups.grouper.levels
    inner = labels if isinstance(labels, multi_index) else multi_index.from_arrays([labels])
    if (sizes == sizes[0]).all():  # pandas does not sort the level if it repeats one piece
        pieces = np.reshape(inner.codes, (inner.nlevels, len(sizes), -1))
        require((pieces != pieces[:, :1]).any(), "all groups give the same labels")
    codes = [np.arange(len(keys))] if len(levels) == 1 else keys.codes
    return multi_index([*levels, *inner.levels], [*(np.repeat(each, sizes) for each in codes), *inner.codes],
                       names=[*groups.grouper.names, *labels.names], verify_integrity=False)


def _of_groups(is_largest: bool, self: Any, n: Any = 5, keep: Any = "first") -> Any:
    require(self.as_index and self.group_keys, "this as_index= or group_keys= is not supported")
    column = self._obj_with_exclusions
    _require_supported(column, n, keep)
    values, groups = _ranked(column), groups_of(self)
    rows = _best_in_groups(is_largest, values, groups, min(int(n), len(values)))
    is_taken = rows >= 0
    result = column.take(rows[is_taken])
    _require_no_frequency(result.index)  # whether their level keeps the frequency depends on the groups
    result.index = _index_of_groups(groups, is_taken.sum(1), result.index)
    return result


def _declare(method: str) -> None:
    """The methods are public, but the order of their rows and the type of their index have changed between versions."""
    for module, owner, name, function, parameters, inputs in (
            ("pandas", "Series", "Series", _of_series, "n=5", samples.largest_of_series),
            ("pandas", "DataFrame", "DataFrame", _of_frame, "n, columns", samples.largest_of_frames),
            ("pandas.core.groupby.generic", "SeriesGroupBy", "GroupBy", _of_groups, "n=5", samples.largest_of_groups)):
        conditions = private(f"self, {parameters}, keep='first'", inputs)
        hook(module, f"{owner}.{method}", name=f"pandas.{name}.{method}", min_size=0,
             private=conditions)(functools.partial(function, method == "nlargest"))


_declare("nlargest")
_declare("nsmallest")
