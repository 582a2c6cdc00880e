# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts containers for the library's MAD, IQR and trimmed mean."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.base import Input, NDArray
from .._inputs.columns import Column
from .._inputs.times import durations
from . import groups, masked
from .group_operations import Groups, Reduction, Results, as_numbers
from .rows import axes_of, pooled, reduced_shape, rows_of


class Statistic(NamedTuple):
    """The options of st_robust_request."""

    name: str
    nan: str
    method: str = "linear"
    q: Sequence[float] = (0.25, 0.75)
    rounds_integers: bool = False
    proportion: float = 0.0

    def for_values(self, *arrays: Any) -> Statistic:
        """Give the IQR of int64 the rounding of SciPy as long as float64 holds the quartiles exactly."""
        is_wide = self.name == "iqr" and all(each.dtype.kind in "iu" and each.itemsize == 8 for each in arrays)
        is_small = is_wide and all(max(int(each.max(initial=0)), -int(each.min(initial=0))) < 1 << 50 for each in arrays)
        return self._replace(rounds_integers=is_small)


def of_array(statistic: Statistic, a: Any, axis: Any, keepdims: bool) -> Any:
    """Return the statistic of a NumPy array along None, one axis or several. Only several may need a copy."""
    axes = axes_of(axis, ..., a.ndim)
    found = _engine.robust_statistic(*pooled(a, axes), statistic)
    return np.asarray(found).reshape(reduced_shape(a.shape, axes, keepdims))


class _OfGroups(Reduction):
    def __init__(self, statistic: Statistic, divisor: float) -> None:
        self._statistic, self._divisor, self.nan = statistic, divisor, statistic.nan

    def run(self, column: Column, groups: Groups) -> Results:
        groups = groups.without(column.mask)
        is_spread = self._statistic.name != "trimmed_mean"
        numbers, ticks = (column, None) if is_spread else as_numbers(column, groups)
        statistic = self._statistic.for_values(*(chunk.data for chunk in numbers.chunks))
        values = _engine.group_robust_statistic(tuple(numbers.chunks), groups.rows, groups.count, statistic)[0]
        with np.errstate(all="ignore"):
            values /= self._divisor
        if column.time_dtype is not None:
            values = durations(values, column.time_dtype) if ticks is None else ticks.times(values)
        return self.masked(values, column, groups), None


def _by_keys(statistic: Statistic, x: Any, dim: Any, axis: Any, keepdim: Any, by: object, divisor: float = 1.0, device: Any = None) -> Any:
    data = read(x, "x")
    found = groups.reduce_floats(_OfGroups(statistic, divisor), data, dim, axis, keepdim, by, device)
    return found._replace(values=groups.wrap_floats(data, found.values, "value"))


def _has_wide_times(data: Input) -> bool:
    """Return whether the elements are times that span too many ticks for float64."""
    if not data.is_time or data.is_list:
        return False
    is_present = ~np.isnat(data.values) if data.missing is None else ~(np.isnat(data.values) | data.missing)
    ticks, limits = data.values.view("i8"), np.iinfo("i8")
    return int(ticks.max(initial=limits.min, where=is_present)) - int(ticks.min(initial=limits.max, where=is_present)) >= 2**53


def _of_times(statistic: Statistic, times: NDArray, mask: NDArray | None, axes: tuple[int, ...], keepdim: bool) -> Any:
    """Like of_array, in ticks. Integers have no NaN, so NaT and masked elements are left out of each row."""
    is_nat = np.isnat(times)
    omitted = is_nat if mask is None else is_nat | mask
    if not omitted.any():
        return of_array(statistic, times.view("i8"), axes, keepdim)
    rows, omitted = rows_of(times, axes), rows_of(omitted, axes)
    if statistic.nan == "error":
        masked.reject_nan(rows, np.False_)
    found = masked.reduce_unmasked(lambda some, _: of_array(statistic, some, 1, False)[None], rows.view("i8"), omitted)[0]
    if statistic.nan == "propagate":
        found[omitted.any(axis=1)] = np.nan
    return found.reshape(reduced_shape(times.shape, axes, keepdim))


def spread_of(statistic: Statistic, x: Any, dim: Any, axis: Any, keepdim: bool, divisor: float, by: object) -> Any:
    """Return a statistic of any input, divided by `divisor`. Masked elements are omitted, whatever statistic.nan is."""
    nan = statistic.nan
    if nan not in ("propagate", "omit", "error"):
        raise ValueError(f"nan: expected 'propagate', 'omit' or 'error', got {nan!r}")
    if by is not None:
        return _by_keys(statistic, x, dim, axis, keepdim, by, divisor)
    data = read(x, "x")
    is_wide = _has_wide_times(data)
    values, axes = data.array() if is_wide else data.numbers(), axes_of(dim, axis, data.ndim)
    if any(values.shape[each] == 0 for each in axes):
        raise ValueError("x: has no elements to rank")
    if data.mask is not None and nan == "error" and (np.isnan(values) & ~data.mask).any():
        raise ValueError("x: has NaN that is not masked; mask it, or use nan='omit'")
    statistic = statistic.for_values(values)._replace(nan=nan if data.mask is None else "omit")
    result = _of_times(statistic, values, data.mask, axes, keepdim) if is_wide else of_array(statistic, values, axes or None, keepdim)
    if divisor != 1:
        with np.errstate(all="ignore"):
            result /= divisor
    if data.mask is None or nan == "omit":
        return data.wrap(result, "spread")
    result[(np.isnan(values) & ~data.mask).any(axes, keepdims=keepdim)] = np.nan
    return data.wrap(result, "spread", np.asarray(data.mask.all(axes, keepdims=keepdim)))


def trimmed_mean(x: Any, proportiontocut: float, dim: Any = None, *, keepdim: Any = False, nan: Any = "propagate", device: Any = "auto",
                 axis: Any = ..., keepdims: Any = ..., by: object = None) -> Any:
    if by is not None:
        statistic = Statistic("trimmed_mean", nan, proportion=proportiontocut)
        return _by_keys(statistic, x, dim, axis, keepdim if keepdims is ... else keepdims, by, device=device)
    data = read(x)
    if data.is_list:
        raise TypeError("x: is a list column, but trimmed_mean has no groups; cast it to fixed-size lists, which are a matrix")
    array = data.numbers() if data.is_time else data.array()
    if data.mask is None:
        found = _engine.trimmed_mean(array, proportiontocut, dim, keepdim=keepdim, nan=nan, device=device, axis=axis, keepdims=keepdims)
        return data.wrap(found) if data.is_time else found
    axes = axes_of(dim if axis is ... else axis, ..., data.ndim)
    rows, mask = rows_of(array, axes), rows_of(data.mask, axes)
    if nan == "error":
        masked.reject_nan(rows, mask)
    found = masked.reduce_unmasked(lambda some, _: _engine.trimmed_mean(some, proportiontocut, 1, nan=nan, device=device)[None], rows, mask)
    shape = reduced_shape(data.shape, axes, keepdim if keepdims is ... else keepdims)
    return data.wrap(found.reshape(shape), missing=mask.all(axis=1).reshape(shape))
