# SPDX-License-Identifier: AGPL-3.0-or-later
"""Helpers for arrays that are split into chunks, as in Dask.

Terms:

- A region is one chunk, or several adjacent chunks. Its rows run along the ranked axes.
- A cell is a one-element object array with the partial result of a region. Dask arranges cells in a grid, as it does chunks.
- A place is a flat C-order index within a region. Places keep their order when regions merge, so no chunk needs its global offset.

The dtype that Dask declares may not be that of the chunks: a partition of an integer column is float64 if it has a null. So tasks use the
dtypes that they find, and combine partial results with `unified`.
"""
from __future__ import annotations

import functools
import math
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.masks import unmasked_array
from .._inputs.adapter import read
from .._inputs.tables import common_dtype


def run_task(function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
    """Call a function with the engine limited to the calling thread, unless the user has set a thread count."""
    before = _engine._set_in_task(True)
    try:
        return function(*arguments, **options)
    finally:
        _engine._set_in_task(before)


def task(function: Callable[..., Any], /, **options: Any) -> Callable[..., Any]:
    """Return a function that calls run_task, and can be pickled."""
    return functools.partial(run_task, function, **options)


def cell(content: Any, dims: int) -> Any:
    made = np.empty((1,) * dims, dtype=object)
    made[(0,) * dims] = content
    return made


def cells_of(shape: tuple[int, ...], parts: list[Any]) -> Any:
    """Arrange the cells of several arrays in one grid, in C order."""
    return np.concatenate([each.reshape(-1) for each in parts]).reshape(shape)


def check_no_mask(x: Any) -> None:
    if np.ma.isMaskedArray(x):
        raise TypeError("x: is a masked array, whose mask would be ignored; give dask.array.ma.filled(x, ...)")


def in_rows(x: Any, axes: tuple[int, ...]) -> Any:
    """Return a chunk with its ranked axes flattened, in C order, into the last axis."""
    check_no_mask(x)
    moved = np.moveaxis(unmasked_array(x, "x"), axes, range(-len(axes), 0))
    return moved.reshape(*moved.shape[: moved.ndim - len(axes)], math.prod(moved.shape[moved.ndim - len(axes):]))


def numbers_of(partition: Any, declared: Any = None) -> Any:
    """Return a pandas object as the array that is ranked in memory, except that a Series of pandas' Int64 or a similar dtype is float64.

    declared: the dtype of the result if the partition is empty, as its own may then be anything.
    """
    if declared is not None and len(partition) == 0:
        return np.empty(partition.shape, declared)
    dtype = partition.dtype if partition.ndim == 1 else None
    if dtype is None or isinstance(dtype, np.dtype) or dtype.kind not in "iu" or hasattr(dtype, "pyarrow_dtype"):
        return read(partition, "x").array()
    numbers = partition.to_numpy("float64", na_value=np.nan)
    if (abs(numbers) >= 2.0**53).any():
        raise ValueError(f"x: its {dtype} becomes float64, because it is nullable, which rounds integers from 2**53 on; give "
                         "x.dropna().astype('int64')")
    return numbers


def unified(arrays: list[Any], name: str = "x") -> list[Any]:
    """Cast arrays from several chunks to the dtype that the chunks have when they are concatenated. Empty ones do not count, as in Dask.

    Raises ValueError if that would round an integer or overflow a time, and TypeError if there is no such dtype.
    """
    if len({each.dtype for each in arrays}) == 1:
        return arrays
    filled = [each for each in arrays if each.size > 0]
    dtype = common_dtype([read(each, name) for each in filled], name, "partitions") if filled else arrays[0].dtype
    return [each.astype(dtype, copy=False) if each.size > 0 else np.empty(each.shape, dtype) for each in arrays]


def probe_of_cell(cells: Any, field: str) -> Any:
    """Return a cell with a probe of one field of a partial result: a zero of its dtype, or no element if the field has none."""
    array = getattr(cells.item(), field)
    return cell(np.zeros(min(array.size, 1), array.dtype), cells.ndim)


def common_probe(probes: Any) -> Any:
    return cell(np.concatenate(unified(list(probes.flat)))[:1], 0)


def widened(values: Any, probe: Any) -> Any:
    """Cast the values of one block of rows to the dtype that all blocks share. probe is None, or a cell with a probe."""
    return values if probe is None else unified([values, probe.item()])[0]


def counted(conditions: Any) -> Any:
    """Count the true values along the last axis. A narrow accumulator is faster than NumPy's 64-bit one."""
    if conditions.size == conditions.shape[-1]:
        return np.full(conditions.shape[:-1], np.count_nonzero(conditions))
    return conditions.view("u1").sum(axis=-1, dtype=np.min_scalar_type(conditions.shape[-1])).astype("i8")


def grid_of(cells: Any, axes: tuple[int, ...]) -> Any:
    """Reshape cells to only the ranked axes."""
    return cells.reshape([cells.shape[axis] for axis in axes])


def starts_of(grid: Any) -> tuple[list[list[int]], tuple[int, ...]]:
    """Return the start offsets of the cells along each axis of a grid, and the shape of the combined region."""
    starts, whole = [], []
    for axis, steps in enumerate(grid.shape):
        at = [0]
        for step in range(steps):
            at.append(at[-1] + grid[tuple(step if other == axis else 0 for other in range(grid.ndim))].region[axis])
        starts.append(at[:-1])
        whole.append(at[-1])
    return starts, tuple(whole)


def check_no_nan(holes: Any, ranked: int) -> None:
    """Raise the engine's error for the first NaN of the whole array, if there is one.

    holes is the cell with the top element of is_nan(x), or None. ranked is the number of trailing axes that are ranked.
    """
    if holes is None:
        return
    first = holes.item()
    if first.values.size == 0 or first.values[0] == 0:
        return
    row, column = divmod(int(first.places[0]), math.prod(first.region[-ranked:]))
    error = _engine.Error(f"ST_E_NAN: row {row}, column {column} is NaN, and the NaN policy is error")
    error.status, error.message = str(error).split(": ", 1)
    raise error
