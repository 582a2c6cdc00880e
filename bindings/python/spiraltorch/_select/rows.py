# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reductions over any axes as reductions of 2-D rows, whose lengths may differ."""
from __future__ import annotations

import math
import operator
from collections.abc import Callable
from typing import Any

import numpy as np

from .._inputs.adapter import read
from .._inputs.base import Input
from .._inputs.labels import check_labels
from .._inputs.plain import tensor_library
from . import datetimes
from .robust import named_dim


def axes_of(dim: Any, axis: Any, ndim: int) -> tuple[int, ...]:
    """Return the reduced axes, non-negative and ascending, from either dim (PyTorch's name) or axis (NumPy's)."""
    return axes_named(*named_dim(dim, axis), ndim)


def axes_named(given: Any, name: str, ndim: int) -> tuple[int, ...]:
    if given is None:
        return tuple(range(ndim))
    try:
        numbers = [operator.index(one) for one in (given if isinstance(given, (tuple, list)) else [given])]
    except TypeError:
        hint = f"; give the axis by number, or x.get_axis_num({given!r}) for xarray" if isinstance(given, str) else ""
        raise TypeError(f"{name}: expected an integer or a tuple of integers, got {given!r}{hint}") from None
    axes = sorted({one % ndim for one in numbers if -ndim <= one < ndim})
    if len(axes) < len(numbers) or not axes:
        raise ValueError(f"{name}: {given}; it names one or more of the axes {-ndim} to {ndim - 1}, each once")
    return tuple(axes)


def rows_of(x: Any, axes: tuple[int, ...]) -> Any:
    """Reshape a NumPy array or a tensor to (rows, reduced elements). Gradients are preserved."""
    order = [*(one for one in range(x.ndim) if one not in axes), *axes]
    moved = x.permute(order) if hasattr(x, "permute") else x.transpose(order)
    return moved.reshape(math.prod(moved.shape[:x.ndim - len(axes)]), math.prod(x.shape[one] for one in axes))


def pooled(a: Any, axes: tuple[int, ...]) -> tuple[Any, Any]:
    """Return an array and a dim for the extension, which takes up to 8 axes, with that of the quantiles. Reshape its result."""
    return (a, axes or None) if a.ndim < 8 else (rows_of(a, axes), 1)


def reduced_shape(shape: tuple[int, ...], axes: tuple[int, ...], keepdim: Any = False) -> tuple[int, ...]:
    return tuple(1 if one in axes else size for one, size in enumerate(shape) if keepdim or one not in axes)


def read_lengths(data: Input, lengths: Any, axes: tuple[int, ...]) -> Any:
    """Return the argument `lengths` as a list or an array, after comparing its labels with those of the axes that are not reduced."""
    if isinstance(lengths, (list, tuple)):
        return lengths
    given = read(lengths, "lengths")
    check_labels(data, given, [axis for axis in range(data.ndim) if axis not in axes])
    return given.complete()


def lengths_of(lengths: Any, shape: tuple[int, ...], axes: tuple[int, ...]) -> Any:
    """Validate the argument `lengths`, and return it as a 1-D array with one entry per row."""
    given, batch = read(lengths, "lengths").complete(), reduced_shape(shape, axes)
    if len(axes) != 1:
        raise ValueError("lengths: requires a single axis; pass it as dim")
    if given.dtype.kind not in "iu" and given.size > 0:
        raise TypeError(f"lengths: expected integers, got {given.dtype}")
    if given.shape != batch and not (batch == () and given.shape == (1,)):
        raise ValueError(f"lengths: has shape {given.shape}; expected {batch}, the shape of x without the reduced axis")
    if given.size > 0 and not 0 <= given.min() <= given.max() <= shape[axes[0]]:
        raise ValueError(f"lengths: must be between 0 and the size of the axis, {shape[axes[0]]}")
    return given.reshape(-1).astype("i8")


def _missing(like: Any, rows: int) -> Any:
    """Return the results of empty rows: NaN, NaT, or 0 for integers."""
    value = "NaT" if datetimes.is_time(like) else 0 if "int" in str(like.dtype) else math.nan
    return np.full((len(like), rows), value, like.dtype) if isinstance(like, np.ndarray) else like.new_full((len(like), rows), value)


def by_length(reduce: Callable[[Any, Any], Any], rows: Any, lengths: Any, weights: Any = None) -> Any:
    """Apply reduce(rows, weights), which returns (results, rows), to the first lengths[i] elements of row i.

    Rows of equal length share one call. weights is None, or has one row per row, or one for all.
    """
    if weights is not None:
        weights = np.broadcast_to(weights, tuple(rows.shape))
    order = np.argsort(lengths.astype(np.min_scalar_type(rows.shape[1])), kind="stable")  # a radix sort for short rows
    empty = int(np.count_nonzero(lengths == 0))
    parts = [_missing(reduce(rows[:0], None if weights is None else weights[:0]), empty)]
    for group in np.split(order[empty:], np.flatnonzero(np.diff(lengths[order[empty:]])) + 1) if empty < len(order) else []:
        length = int(lengths[group[0]])
        chosen = slice(int(group[0]), int(group[-1]) + 1) if group[-1] - group[0] == len(group) - 1 else group  # a slice is no copy
        parts.append(reduce(rows[:, :length][chosen], None if weights is None else weights[chosen, :length]))
    inverse = np.empty_like(order)
    inverse[order] = np.arange(len(order))
    library = tensor_library(rows)
    return (library.cat if library else np.concatenate)(parts, 1)[:, inverse]
