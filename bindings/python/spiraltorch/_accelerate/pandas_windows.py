# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of pandas_patch.py for rolling and expanding windows.

Rolling, Expanding and their grouped forms compute the bounds of the windows, and pass each float64 column to a private kernel. Those
kernels are replaced, and so are the methods that would call them for each column of a frame. For groups, so is the method that computes
the bounds of each group in turn, and the index of the result.
"""
from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, require
from .._select.accepted_arrays import NUMBERS, NDArray
from . import pandas_samples as samples
from .hooks import hook, require_gain
from .pandas_conventions import private, require_plain

_MIN_ROLLED = 500  # rows of a column
_MIN_ROLLED_COLUMNS = 2  # of a frame with fewer rows. pandas has a fixed cost for each column.
_LONG_WINDOW = 32  # from here on, the engine's ranks take as long among NaN as among numbers
_WINDOWS = "pandas.core.window.rolling"
_KERNELS = "pandas._libs.window.aggregations"
_INTERPOLATIONS = ("linear", "lower", "higher", "nearest", "midpoint")

# One place in each 61st of a column. They are jittered, because a fixed stride could meet only periodic gaps, such as weekends.
_SAMPLED_SHARES = (np.arange(61) + np.arange(61) ** 3 * 0.6180339887 % 1) / 61


def _windows(values: NDArray, start: NDArray, end: NDArray, minp: int, statistic: tuple[object, ...]) -> NDArray:
    """Move along axis 0. pandas is faster if few values enter any window: if they lie between short windows, or for ranks among NaN."""
    step = len(start) // 61 + 1
    lengths = (end[::step] - start[::step]).tolist()
    mean_length = sum(lengths) / len(lengths)
    require_gain(mean_length ** 2 * len(start) >= len(values), "most rows lie between the windows")  # a step of up to the window's square

    if statistic[0] == "rank" and mean_length >= _LONG_WINDOW:
        sample = values.take((_SAMPLED_SHARES * len(values)).astype(np.intp), 0)
        require_gain(16 * np.count_nonzero(sample == sample) > sample.size, "most values are NaN")
    if statistic[0] == "rank":  # where no value enters, pandas repeats the previous rank
        require(not np.count_nonzero(end[1:] <= end[:-1]) and (minp >= 1 or (start != end).all()), "the windows are centered or forward")
    require(values.dtype == np.float64 and start.dtype == np.int64 and end.dtype == np.int64, "the bounds are not int64")
    found: NDArray = _engine.moving(values.T, -1, statistic, minp, starts=np.ascontiguousarray(start), ends=np.ascontiguousarray(end))
    return found.T  # contiguous columns, as pandas has them; the rounding of later sums depends on that


def _roll_median(values: NDArray, start: NDArray, end: NDArray, minp: int) -> NDArray:
    return _windows(values, start, end, minp, ("quantiles", 0.5, "midpoint", True))


def _roll_quantile(values: NDArray, start: NDArray, end: NDArray, minp: int, quantile: float, interpolation: str) -> NDArray:
    require(interpolation in _INTERPOLATIONS and 0 < quantile < 1, "this quantile or interpolation= is not supported")
    return _windows(values, start, end, minp, ("quantiles", float(quantile), interpolation, True))


def _roll_rank(values: NDArray, start: NDArray, end: NDArray, minp: int, percentile: bool, method: str, ascending: bool) -> NDArray:
    return _windows(values, start, end, minp, ("rank", method, not ascending, percentile))


def _roll_frame(self: Any, numeric_only: bool, roll: Callable[..., NDArray], *options: Any) -> Any:
    """Do what BaseWindow._apply does for each column, for all of them at once."""
    frame = self._create_data(self._selected_obj, numeric_only)
    require(frame.size, "the frame is empty")
    require_gain(len(frame) >= _MIN_ROLLED or frame.shape[1] >= _MIN_ROLLED_COLUMNS, TOO_SMALL)
    require_plain(frame)
    require(all(isinstance(each, np.dtype) and each.char in NUMBERS + "?" for each in set(frame.dtypes)), "a column is not plain numbers")
    values = frame.to_numpy("f8")
    if np.isinf(values).any():
        values = np.where(np.isinf(values), np.nan, values)
    indexer = self._get_window_indexer()
    minp = indexer.window_size if self.min_periods is None else self.min_periods
    start, end = indexer.get_window_bounds(num_values=len(frame), min_periods=minp, center=self.center, closed=self.closed, step=self.step)
    self._check_window_bounds(start, end, len(frame))
    found = roll(values, start, end, minp, *options)
    result = type(frame)(found, self._slice_axis_for_step(frame.index, found), frame.columns.take(list(range(frame.shape[1]))), copy=False)
    return self._resolve_output(result, frame)


def _frame_median(self: Any, numeric_only: bool = False, engine: str | None = None, engine_kwargs: Any = None) -> Any:
    require(not sys.modules[_WINDOWS].maybe_use_numba(engine), "the engine is Numba")
    return _roll_frame(self, numeric_only, _roll_median)


def _frame_quantile(self: Any, q: Any, interpolation: str = "linear", numeric_only: bool = False) -> Any:
    return _roll_frame(self, numeric_only, _roll_quantile, q, interpolation)


def _frame_rank(self: Any, method: str = "average", ascending: bool = True, pct: bool = False, numeric_only: bool = False) -> Any:
    return _roll_frame(self, numeric_only, _roll_rank, pct, method, ascending)


def _declare(method: str, kernel: str, for_column: Callable[..., NDArray], column_parameters: str, for_frame: Callable[..., Any],
             frame_parameters: str) -> None:
    """Declare both hooks of a method."""
    name = f"pandas.Rolling.{method}"

    def name_if_frame(self: Any, *args: Any, **kwargs: Any) -> str | None:
        is_ungrouped = type(self).__name__ in ("Rolling", "Expanding")
        return name if is_ungrouped and self.method == "single" and self._selected_obj.ndim == 2 else None

    columns, frames = functools.partial(samples.rolled_columns, method), functools.partial(samples.rolled_frames, method)
    hook(_KERNELS, kernel, name=name, min_size=_MIN_ROLLED,
         private=private(f"values, start, end, minp{column_parameters}", columns))(for_column)
    hook(_WINDOWS, f"RollingAndExpandingMixin.{method}", name=name, min_size=0, name_of=name_if_frame,
         private=private(f"self, {frame_parameters}", frames))(for_frame)


_declare("median", "roll_median_c", _roll_median, "", _frame_median, "numeric_only=False, engine=None, engine_kwargs=None")
_declare("quantile", "roll_quantile", _roll_quantile, ", quantile, interpolation", _frame_quantile,
         "q, interpolation='linear', numeric_only=False")
_declare("rank", "roll_rank", _roll_rank, ", percentile, method, ascending", _frame_rank,
         "method='average', ascending=True, pct=False, numeric_only=False")


# ---- Groups ----


def _bounds_in_groups(self: Any, sizes: NDArray, minp: int) -> tuple[NDArray, NDArray]:
    """Return the bounds of all windows, for rows that are sorted by group."""
    rows = int(sizes.sum())
    if not isinstance(self.window, (int, np.integer)):
        start, end = self._get_window_indexer().get_window_bounds(rows, minp, self.center, self.closed, None)
        return start, end
    window = int(self.window)
    require(0 < window < 2**62, "this window= is not supported")
    ahead = (window - 1) // 2 if self.center else 0
    start = np.arange(rows, dtype="i8") + (ahead + 1 - window - (self.closed in ("left", "both")))
    end = np.arange(rows, dtype="i8") + (ahead + 1 - (self.closed in ("left", "neither")))
    limits = sizes.cumsum()
    np.maximum(start, np.repeat(limits - sizes, sizes), out=start)
    if ahead:
        np.minimum(end, np.repeat(limits, sizes), out=end)
    return start, end


def _index_in_groups(grouper: Any, index: Any, order: NDArray) -> Any:
    """Return the keys and the labels of the rows in this order. Increasing labels are their own level, which saves hashing them."""
    pandas = sys.modules["pandas"]
    labels = index.take(order)
    is_evenly_spaced = isinstance(labels, pandas.RangeIndex) or getattr(labels, "freq", None) is not None  # their level stays so
    is_plain = isinstance(index.dtype, np.dtype) and index.dtype.kind in "iuM" and not is_evenly_spaced
    if is_plain and len(order) == len(index) and index.is_monotonic_increasing and index.is_unique:
        levels, codes = [pandas.Index(index.to_numpy())], [order]
    else:
        inner = labels if isinstance(labels, pandas.MultiIndex) else pandas.MultiIndex.from_arrays([labels])
        levels, codes = inner.levels, inner.codes
    return pandas.MultiIndex([*grouper.levels, *levels], [*(each.take(order) for each in grouper.codes), *codes],
                             names=[*grouper.names, *index.names], verify_integrity=False)


def _roll_groups(self: Any, func: Callable[..., NDArray], name: str, numeric_only: bool = False, **options: Any) -> Any:
    """`func` is the kernel, which has its own hook."""
    require(self.method == "single", "this method= is not supported")
    require(isinstance(self.window, (int, np.integer)) or self._win_freq_i8 is not None, "the window is an indexer")
    require_plain(self.obj)
    require(not isinstance(self.on, sys.modules["pandas"].Index), "this on= is not supported")  # pandas may drop one with a key's name
    members = list(self._grouper.indices.values())
    sizes = np.fromiter(map(len, members), "i8", len(members))
    require(len(sizes) and sizes.all(), "a group is empty")
    minp = self.min_periods if self.min_periods is not None else self.window
    bounds = functools.cache(lambda: _bounds_in_groups(self, sizes, minp))  # without a column, pandas has not validated the window
    with np.errstate(all="ignore"):
        result = self._apply_columnwise(lambda values: func(values, *bounds(), minp), name, numeric_only)
    result.index = _index_in_groups(self._grouper, self.obj.index, np.concatenate(members))
    return result if self._as_index else result.reset_index(list(range(len(self._grouper.names))))


def _name_if_selection(self: Any, func: Any, name: str, *args: Any, **kwargs: Any) -> str | None:
    return "pandas.GroupBy.rolling" if name in ("median", "quantile", "rank") and type(self).__name__.startswith("Rolling") else None


_group_hook = functools.partial(
    hook, _WINDOWS, name="pandas.GroupBy.rolling", min_size=0, name_of=_name_if_selection,
    private=private("self, func, name, numeric_only=False, numba_args=(), **kwargs", samples.rolled_groups))
_group_hook("BaseWindowGroupby._apply", before=(3, 1))(_roll_groups)
_group_hook("BaseWindowGroupBy._apply", since=(3, 1))(_roll_groups)
