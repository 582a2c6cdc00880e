# SPDX-License-Identifier: AGPL-3.0-or-later
"""The cases of spiraltorch.quantile that need NumPy: masks, rare containers, labeled weights and lengths."""
from __future__ import annotations

from typing import Any

import numpy as np

from .. import _engine
from .._core import units
from .._inputs import kinds
from .._inputs.adapter import as_vector, read, read_reduced, read_values
from .._inputs.base import Input
from .._inputs.lists import Stack
from . import datetimes, frames, groups, masked, weighted
from .rows import axes_of, by_length, lengths_of, read_lengths, reduced_shape, rows_of


def _weights_of(given: Any, shape: tuple[int, ...], named: Any, axes: tuple[int, ...]) -> Any:
    """Return weights with one row per data row, or one shared row. named has the axes in the caller's order, which weights follow."""
    order = [one % len(shape) for one in named] if isinstance(named, (tuple, list)) else list(axes)
    along = tuple(shape[one] for one in order)
    if given.shape not in (shape, along):
        raise ValueError(f"weights: has shape {given.shape}; give that of x, {shape}, or that of what is ranked, {along}")
    return (rows_of(given, axes) if given.shape == shape else given.transpose(np.argsort(order)).reshape(1, -1)).astype("f8", copy=False)


def _takes_nan(data: Input) -> bool:
    """Return whether NaN or NaT can stand for masked elements without rounding the others."""
    return data.dtype.kind in "fMm" or (data.dtype.kind in "iu" and data.dtype.itemsize <= 4)


def _of_array(x: Any, q: list[float], dim: Any, axis: Any, method: Any, nan: Any, device: Any, weights: Any, lengths: Any) -> Any:
    """Return the quantiles along a first axis. Reshape the others."""
    data = read(x)
    x, mask = data.array(), data.mask
    if not isinstance(x, np.ndarray) and not hasattr(x, "permute"):
        x = data.values
    shape = tuple(x.shape)
    axes = axes_of(dim, axis, len(shape))
    if mask is not None and weights is lengths is None and _takes_nan(data):
        return masked.quantiles_by_nan(x, mask, axes, np.array(q), False, method, nan, device)

    def reduce(some: Any, own_weights: Any) -> Any:
        if own_weights is None:
            return _engine.quantile(some, q, 1, method=method, nan=nan, device=device)
        return weighted.quantiles(some, q, own_weights, nan, device)

    rows = rows_of(x, axes)
    if rows.shape[1] == 0 and rows.shape[0] > 0 and mask is None and nan != "omit":
        raise ValueError("x: has no elements to rank")
    weights = None if weights is None else _weights_of(weights, shape, dim if axis is ... else axis, axes)
    lengths = None if lengths is None else lengths_of(lengths, shape, axes)
    if weights is not None and (mask is not None or lengths is not None or datetimes.is_time(rows)):
        weighted.check_weights(weights)
    if mask is not None:
        mask = rows_of(mask, axes) if lengths is None else masked.with_lengths(rows_of(mask, axes), lengths)
        if nan == "error":
            masked.reject_nan(rows, mask)
        return np.ma.MaskedArray(masked.reduce_unmasked(reduce, rows, mask, weights), np.repeat(mask.all(axis=1)[None], len(q), axis=0))
    if nan == "error" and rows.shape[1] > 0:
        _engine.topk(rows, 1, 1, nan=nan, lengths=lengths)
    if lengths is None or rows.shape[1] == 0:
        return reduce(rows, weights)
    found = by_length(reduce, rows, lengths, weights)
    if "int" in str(found.dtype) and not lengths.all():
        raise ValueError(f"lengths: row {lengths.argmin()} is empty, and integer results cannot be NaN; use method='linear' or a mask")
    return found


def _of_column(data: Input, q: Any, method: Any, nan: Any) -> Any:
    """Return the quantiles of a 1-D input with chunks or nulls, which the engine reads in place, and None for any other."""
    data.check_rankable()
    column = data.column()
    found = _engine.column_quantiles(column.storage(), q, method, nan) if column.has_nulls or len(column.chunks) > 1 else None
    return None if found is None else found[0]


def quantile(x: Any, q: Any, dim: Any = None, *, method: Any = None, keepdim: Any = False, nan: Any = "propagate", device: Any = "auto",
             axis: Any = ..., keepdims: Any = ..., weights: Any = None, lengths: Any = None, offsets: None = None, by: None = None) -> Any:
    """The fallback of spiraltorch.quantile, which has already validated all arguments except x, the axes, weights and lengths."""
    named, keepdim = dim if axis is ... else axis, bool(keepdim if keepdims is ... else keepdims)
    weighted.refuse_gpu_arrays(x, weights)
    if weights is None:
        data, method = read_reduced(x, named is None and lengths is None and not keepdim, dim=named), method or "linear"
    else:
        data, method = read_values(x), method or "inverted_cdf"
        data.check_units(named)
    if weights is not None and named is None and kinds.is_image(type(x)):
        weights = weights if hasattr(weights, "ndim") else read(weights, "weights")
        data = as_vector(data) if weights.ndim == 1 else data
    is_stack, points = isinstance(data, Stack), np.asarray(units.fractions(q), "f8")
    if weights is lengths is None and not is_stack and data.mask is not None and _takes_nan(data):
        axes = axes_of(dim, axis, data.ndim)
        return masked.quantiles_by_nan(data.array(), data.mask, axes, points, keepdim, method, nan, device)
    options = {"keepdim": keepdim, "device": device, "weights": weights, "lengths": lengths}
    if data.is_list:
        return groups.quantile(data, q, named, method=method, nan=nan, **options)
    has_own_times = not is_stack and data.is_time and data.arrow is None  # they have no chunks, and NaT in place of nulls
    if weights is lengths is None and not (is_stack or isinstance(named, (tuple, list)) or data.mask is not None or has_own_times):
        found = _of_column(data, q, method, nan) if data.ndim == 1 and not groups.unsupported_option(named, options) else None
        return found if found is not None else _engine.quantile(data.array(), q, dim, method=method, keepdim=keepdim, nan=nan,
                                                                device=device, axis=axis)
    wanted = points.reshape(-1).tolist()
    axes = axes_of(dim, axis, data.ndim)
    if weights is not None:
        given, weights = weights, weighted.read_weights(data, weights, named, axes)
        if data.is_numbers and type(given) is not np.ndarray and lengths is None:  # only their labels were in the extension's way
            return _engine.quantile(data.values, q, named, method=method, keepdim=keepdim, nan=nan, device=device, weights=weights)
        weighted.check_method(method, wanted)
    lengths = None if lengths is None else read_lengths(data, lengths, axes)
    # Other arguments are shaped like the whole stack, and the error for NaN names a row of it.
    if isinstance(data, Stack) and axes == (0,) and lengths is None and np.ndim(weights) <= 1 and nan != "error":
        found = frames.reduce(data, lambda block: _of_array(block, wanted, 0, ..., method, nan, device, weights, None)
                              .reshape((len(wanted), *block.shape[1:])))
    else:
        found = _of_array(data, wanted, dim, axis, method, nan, device, weights, lengths)
    found = found.reshape((*points.shape, *reduced_shape(data.shape, axes, keepdim)))
    return found[()] if isinstance(found, np.ndarray) else found
