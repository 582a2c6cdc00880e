# SPDX-License-Identifier: AGPL-3.0-or-later
"""Helpers for arrays that are split into chunks, as in Dask.

Terms:

- A region is one chunk, or several adjacent chunks. Its rows run along the ranked axes.
- A cell is a one-element object array with the partial result of a region. Dask arranges cells in a grid, as it does chunks.
- A place is a flat C-order index within a region. Places keep their order when regions merge, so no chunk needs its global offset.
"""
from __future__ import annotations

import math
from typing import Any

import numpy as np

from .. import _engine
from .._core.masks import unmasked_array


def cell(content: Any, dims: int) -> Any:
    made = np.empty((1,) * dims, dtype=object)
    made[(0,) * dims] = content
    return made


def check_no_mask(x: Any) -> None:
    if np.ma.isMaskedArray(x):
        raise TypeError("x: is a masked array, whose mask would be ignored; give dask.array.ma.filled(x, ...)")


def in_rows(x: Any, axes: tuple[int, ...]) -> Any:
    """Return a chunk with its ranked axes flattened, in C order, into the last axis."""
    check_no_mask(x)
    moved = np.moveaxis(unmasked_array(x, "x"), axes, range(-len(axes), 0))
    return moved.reshape(*moved.shape[: moved.ndim - len(axes)], math.prod(moved.shape[moved.ndim - len(axes):]))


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
