# SPDX-License-Identifier: AGPL-3.0-or-later
"""One grouping for the columns of a table or the slices of an array, in the cases that src/select/table_groups.c declines.

A slab of w short slices is treated as one column, in which group g of slice j has the code j * groups + g. That column fits the cache.
"""
from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.base import Input, NDArray
from .._inputs.columns import Column
from .._inputs.tables import Table, common_dtype
from .group_operations import Groups, Operation, Quantiles, Results

_SLAB = 1 << 16  # elements
_MIN_BAND = 16  # slices that are transposed together, so that whole cache lines are read

_Matrices = Sequence[NDArray | None]  # the values, nulls and mask of slices, with one column for each


def _join(parts: Sequence[NDArray]) -> NDArray:
    """Concatenate results, whose dtypes may differ. Raises the errors of common_dtype."""
    if len({part.dtype for part in parts}) > 1:
        common_dtype([read(np.ma.compressed(part)) for part in parts], "x", "columns")
    joined: NDArray = np.ma.concatenate(parts) if any(np.ma.isMaskedArray(part) for part in parts) else np.concatenate(parts)
    return joined


def _by_slice(result: NDArray, group_axis: int, width: int, groups: int) -> NDArray:
    """Reshape the result of a slab to (slices, *the shape of one slice's result)."""
    if group_axis == 0:
        return result.reshape(width, groups, *result.shape[1:])
    return np.moveaxis(result.reshape(*result.shape[:-1], width, groups), -2, 0)


def _transposed(matrix: NDArray) -> Any:
    """Return the transpose in C order. NumPy's copy would read a tall matrix from memory once for each column."""
    return matrix.T if matrix.flags.f_contiguous else _engine.packed(matrix.T.view(f"u{matrix.itemsize}")).view(matrix.dtype)


def _slabs(matrices: _Matrices, slices: int, width: int) -> Iterator[tuple[Column, int]]:
    """Yield each slab, and its number of slices. There is at least one."""
    band_width = width * math.ceil(_MIN_BAND / width)
    for first in range(0, max(slices, 1), band_width):
        band = [None if matrix is None else _transposed(matrix[:, first:first + band_width]) for matrix in matrices]
        count = min(band_width, slices - first)
        for start in range(0, max(count, 1), width):
            flat = [None if rows is None else rows[start:start + width].ravel() for rows in band]
            yield Column.of_array(*flat), min(width, count - start)


def _of_slices(operation: Operation, data: Input, axis: int, groups: Groups) -> Iterator[Results]:
    data.check_rankable()
    length, slices = data.shape[axis], math.prod(data.shape[:axis] + data.shape[axis + 1:])
    values, nulls, mask = (None if array is None else np.moveaxis(array, axis, 0).reshape(length, slices)
                           for array in (data.values, data.nulls, data.mask))
    width, shared, shared_width = _SLAB // max(length, 1) or 1, groups, -1
    if operation.nan == "error" and np.any((values != values) | (False if nulls is None else nulls), where=True if mask is None else ~mask):
        width = 1  # so that the error names a row of its slice, and not one of a slab
    for column, count in _slabs((values, nulls, mask), slices, width):
        if count != shared_width:
            codes = (np.arange(count, dtype="i4")[:, None] * np.int32(groups.count) + groups.rows).ravel()
            shared, shared_width = Groups(codes, count * groups.count), count
        found, rows = (part if part is None else _by_slice(part, operation.group_axis, count, groups.count)
                       for part in operation.run(column, shared))
        if rows is not None:
            rows = np.maximum(rows - (np.arange(count) * length).reshape(count, *[1] * (rows.ndim - 1)), -1)
        yield found, rows


def _of_table(operation: Operation, data: Input, groups: Groups) -> Iterator[Results]:
    is_short = data.shape[1] > 1 and 0 < data.shape[0] < _SLAB // 16  # a call for each column would be slower
    is_uniform = is_short and len(set(getattr(data.source, "dtypes", ()))) == 1
    if is_uniform and (matrix := _engine.read_values(data.source, True)) is not None and matrix.dtype.kind in "iuf":
        for values, indices in _of_slices(operation, read(matrix), 0, groups):
            yield values.copy(), None if indices is None else indices.copy()  # in C order, as below
        return
    for label, column in zip(data.labels[1], data.columns(), strict=True):
        try:
            column.check_rankable()
        except TypeError as error:
            raise TypeError(f"{error}; or leave out the column {label!r}") from None
    for column in data.columns():
        values, indices = operation.run(column.column(), groups)
        yield values[None], None if indices is None else indices[None]


def _in_place_of_axis(result: NDArray, shape: tuple[int, ...], axis: int, group_axis: int) -> NDArray:
    """Reshape (slices, *one slice's result) to the shape of x, with the groups and the ranks in place of the axis. Quantiles come first."""
    result = result.reshape(*shape[:axis], *shape[axis + 1:], *result.shape[1:])
    if group_axis == 0:
        return np.moveaxis(result, (-2, -1), (axis, axis + 1))
    return np.moveaxis(result, -1, axis) if result.ndim == len(shape) else np.moveaxis(result, (-2, -1), (0, axis + 1))


def run(operation: Operation, data: Input, axis: int, groups: Groups) -> Results:
    """Run an operation on each slice along a non-negative axis. The codes have no -1. Indices are positions along that axis."""
    by_column = axis == 0 and isinstance(data, Table) and data.shape[1] > 0
    if type(operation) is Quantiles and (by_column or data.missing is None):
        found = _engine.table_quantiles(data.source if by_column else data.values, axis, *groups, *operation.options)
        if found is not None:
            return found if by_column else (data.wrap(found[0], "element"), None if found[1] is None else data.wrap(found[1], "plain"))
    parts = list(_of_table(operation, data, groups) if by_column else _of_slices(operation, data, axis, groups))
    values, indices = (None if arrays[0] is None else _in_place_of_axis(_join(arrays), data.shape, axis, operation.group_axis)
                       for arrays in zip(*parts, strict=True))
    if not np.ma.isMaskedArray(values) and not by_column:
        return data.wrap(values, "element"), None if indices is None else data.wrap(indices, "plain")
    return values, indices
