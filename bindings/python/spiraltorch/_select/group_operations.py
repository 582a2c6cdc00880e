# SPDX-License-Identifier: AGPL-3.0-or-later
"""What a call computes for each group of one column: a window of ranks, or a statistic."""
from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._inputs.base import Input, NDArray
from .._inputs.columns import Column

Results = tuple[Any, Any]  # values, and indices or None


class Groups(NamedTuple):
    """int32 codes and their number, or else int64 offsets."""

    rows: NDArray
    count: int = -1  # type: ignore[assignment] # hides tuple.count

    def without(self, mask: NDArray | None) -> Groups:
        """Return codes that skip the masked rows."""
        return self if mask is None or not mask.any() else Groups(np.where(mask, np.int32(-1), self.rows), self.count)


class Rank:
    """Selects a window of ranks from each group. Results have the shape (groups, ranks)."""

    group_axis = 0

    def __init__(self, lo: int, hi: int, descending: bool, is_sorted: bool, nan: str) -> None:
        self._options = lo, hi, descending, is_sorted, nan
        self.nan = nan

    def run(self, column: Column, groups: Groups) -> Results:
        values, indices = _engine.group_rank(tuple(column.chunks), groups.without(column.mask).rows, groups.count, *self._options)
        if column.has_integer_nulls or column.time_dtype is not None:
            values = column.restore(values, column.has_nulls and column.nulls_at(indices))
        return (values if column.mask is None else np.ma.MaskedArray(values, indices < 0)), indices

    def padded(self, values: Any, indices: Any, axis: int) -> Results:
        """Pad with NaN or NaT. Complete nan="omit" for what the engine has ranked as integers, but is now times, floats or masked."""
        if not isinstance(values, np.ndarray) or values.size == 0:
            return values, indices
        if values.ndim > 8:  # more than the extension takes
            moved = [np.moveaxis(each, axis, -1) for each in (values, indices)]
            rows = self.padded(moved[0].reshape(-1, moved[0].shape[-1]), moved[1].reshape(-1, moved[0].shape[-1]), 1)
            return np.moveaxis(rows[0].reshape(moved[0].shape), -1, axis), np.moveaxis(rows[1].reshape(moved[0].shape), -1, axis)
        if not isinstance(values, np.ma.MaskedArray):
            return _engine.omit_nan((values, indices), axis, self.nan == "omit")
        if self.nan != "omit":
            _engine.omit_nan((values.data, indices), axis, False)
            return values, indices
        indices[np.ma.getmaskarray(values)] = -1
        values, indices = _engine.omit_nan((values.data, indices), axis)
        return np.ma.MaskedArray(values, indices < 0), indices

    def of_segments(self, values: Any, indices: Any, lengths: NDArray) -> Any:
        return _engine.TopK(*self.padded(values, indices, 1))


class Reduction:
    """Computes a statistic of each group. Results have the shape (groups,), or (numbers, groups) if it has several numbers."""

    group_axis = -1
    nan: Any = "propagate"

    def prepare(self, data: Input, axis: int) -> None:
        """Look at the whole input of a call with by=, before its columns are run in order."""

    def run(self, column: Column, groups: Groups) -> Results:
        raise NotImplementedError

    def masked(self, values: Any, column: Column, groups: Groups) -> Any:
        """Mask the results of a masked column's empty groups."""
        if column.mask is None:
            return values
        is_empty = np.bincount(groups.rows + 1, minlength=groups.count + 1)[1:] == 0
        return np.ma.MaskedArray(values, np.broadcast_to(is_empty, values.shape).copy())

    def of_segments(self, values: Any, indices: Any, lengths: NDArray) -> Any:
        return values


class Quantiles(Reduction):
    """Computes quantiles of each group. A scalar q has no axis."""

    def __init__(self, q: Any, method: Any, nan: Any) -> None:
        self.options, self.nan = (q, method, nan), nan

    def _select(self, column: Column, groups: Groups) -> Results:
        return _engine.group_quantiles(tuple(column.chunks), *groups, *self.options, None, column.time_dtype is not None)

    def run(self, column: Column, groups: Groups) -> Results:
        groups = groups.without(column.mask)
        values, indices = self._select(column, groups)
        if column.time_dtype is not None and indices is None:
            values = values.view(column.time_dtype)
        if indices is not None and (column.has_integer_nulls or column.time_dtype is not None):
            values = column.restore(values, indices < 0)
        return self.masked(values, column, groups), indices

    def of_segments(self, values: Any, indices: Any, lengths: NDArray) -> Any:
        if not lengths.all() and "int" in str(values.dtype) and not np.ma.isMaskedArray(values):
            raise ValueError(f"x: group {lengths.argmin()} is empty, and integer results cannot be NaN; use method='linear'")
        return values


Operation = Rank | Reduction
