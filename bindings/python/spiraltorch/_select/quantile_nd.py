# SPDX-License-Identifier: AGPL-3.0-or-later
"""The cases of spiraltorch.quantile that need NumPy: containers, several axes, weights and lengths."""
from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.base import Input
from .._inputs.lists import Stack
from . import datetimes, frames, groups, masked, weighted
from .rows import axes_of, by_length, is_simple, lengths_of, read_lengths, reduced_shape, rows_of
from .two_pass_quantile import places_of

_MAX_COPIED = 1 << 23  # rows; a longer column takes several passes over its chunks, which is slower but needs no copy


def _of_times(rows: Any, q: Any, method: str, nan: Any, device: Any) -> Any:
    """Return datetime quantiles of shape (quantiles, rows). NaT sorts last, and rows with equal non-NaT counts share one call."""
    numbers, length = np.count_nonzero(rows == rows, axis=1), rows.shape[1]
    below, above, way = places_of(q, method, numbers)
    keys, found = rows.view("i8") - 1, np.empty((2, *below.shape), "i8")
    for count in np.unique(numbers):
        some = np.flatnonzero(numbers == count)
        ranks = np.concatenate([below[:, some[0]], above[:, some[0]]])
        those = keys if len(some) == len(keys) else keys[some]
        at = _engine.quantile(those, (ranks + 0.5) / length, 1, method="inverted_cdf", device=device)
        found[:, :, some] = at.reshape(2, len(q), len(some))
    earlier, later = (found + 1).view(rows.dtype)
    made = datetimes.between(earlier, later, way)
    made[:, numbers < (1 if nan == "omit" else length)] = "NaT"
    return made


def _weights_of(given: Any, shape: tuple[int, ...], named: Any, axes: tuple[int, ...]) -> Any:
    """Return weights with one row per data row, or one shared row. named has the axes in the caller's order, which weights follow."""
    order = [one % len(shape) for one in named] if isinstance(named, (tuple, list)) else list(axes)
    along = tuple(shape[one] for one in order)
    if given.shape not in (shape, along):
        raise ValueError(f"weights: has shape {given.shape}; give that of x, {shape}, or that of what is ranked, {along}")
    return (rows_of(given, axes) if given.shape == shape else given.transpose(np.argsort(order)).reshape(1, -1)).astype("f8", copy=False)


def _reducer(q: list[float], method: Any, is_weighted: bool, nan: Any, device: Any) -> Callable[[Any, Any], Any]:
    """Return a function of 2-D rows and their weights, whose result has the shape (quantiles, rows)."""
    if is_weighted:
        weighted.check_method(method, q)

    def reduce(rows: Any, weights: Any) -> Any:
        if is_weighted:
            return weighted.quantiles(rows, q, weights, nan, device)
        if datetimes.is_time(rows):
            return _of_times(rows, q, method or "linear", nan, device)
        return _engine.quantile(rows, q, 1, method=method or "linear", nan=nan, device=device)

    return reduce


def _of_array(x: Any, q: list[float], dim: Any, axis: Any, method: Any, nan: Any, device: Any, weights: Any, lengths: Any) -> Any:
    """Return quantiles with the shape (quantiles, rows)."""
    data = read(x)
    x, mask = data.array(), data.mask
    if not isinstance(x, np.ndarray) and not hasattr(x, "permute"):
        x = data.values
    shape = tuple(x.shape)
    axes = axes_of(dim, axis, len(shape))
    rows, reduce = rows_of(x, axes), _reducer(q, method, weights is not None, nan, device)
    if rows.shape[1] == 0 and rows.shape[0] > 0:
        raise ValueError("x: has no elements to rank")
    weights = None if weights is None else _weights_of(weights, shape, dim if axis is ... else axis, axes)
    lengths = None if lengths is None else lengths_of(lengths, shape, axes)
    if weights is not None and (mask is not None or lengths is not None or datetimes.is_time(rows)):
        weighted.check_weights(weights)
    if mask is not None:
        mask = rows_of(mask, axes) if lengths is None else masked.with_lengths(rows_of(mask, axes), lengths)
        if nan == "error":
            masked.reject_nan(rows, mask)
        if weights is None and masked.fits_floats(rows.dtype):
            return masked.mask_empty_rows(masked.quantiles_by_nan(rows, mask, q, method or "linear", nan, device), mask)
        return masked.mask_empty_rows(masked.reduce_unmasked(reduce, rows, mask, weights), mask)
    if nan == "error" and rows.shape[1] > 0:
        _engine.topk(rows, 1, 1, nan=nan, lengths=lengths)
    if lengths is None:
        return reduce(rows, weights)
    found = by_length(reduce, rows, lengths, weights)
    if "int" in str(found.dtype) and not lengths.all():
        raise ValueError(f"lengths: row {lengths.argmin()} is empty, and integer results cannot be NaN; use method='linear' or a mask")
    return found


def _of_column(data: Input, q: Any, method: Any, nan: Any) -> Any:
    """Return the quantiles of a 1-D input that should not be converted to one array of floats, and None for any other."""
    data.check_rankable()
    column = data.column()
    if not column.fits_floats():
        return groups.quantile(data, q, method=method, nan=nan, by=np.zeros(column.length, "i1")).values[..., 0][()]
    if column.length > _MAX_COPIED and nan != "error" and (column.has_nulls or len(column.chunks) > 1) and data.dtype.itemsize >= 4:
        return _engine.plain_stream_quantile(column.blocks, q, method=method, nan=nan)
    return None


def quantile(x: Any, q: Any, dim: Any = None, *, method: Any = None, keepdim: Any = False, nan: Any = "propagate", device: Any = "auto",
             axis: Any = ..., keepdims: Any = ..., weights: Any = None, lengths: Any = None, offsets: None = None, by: None = None) -> Any:
    """The fallback of spiraltorch.quantile, which has already validated all arguments except x, the axes, weights and lengths."""
    data, named, keepdim = read(x), dim if axis is ... else axis, keepdim if keepdims is ... else keepdims
    options = {"keepdim": keepdim, "device": device, "weights": weights, "lengths": lengths}
    if data.is_list:
        return groups.quantile(data, q, named, method=method or "linear", nan=nan, **options)
    is_stack = isinstance(data, Stack)
    if weights is lengths is None and not (is_stack or isinstance(named, (tuple, list)) or data.mask is not None or data.is_time):
        found = _of_column(data, q, method or "linear", nan) if data.ndim == 1 and is_simple(named, options) else None
        return found if found is not None else _engine.quantile(data.array(), q, dim, method=method or "linear", keepdim=keepdim, nan=nan,
                                                                device=device, axis=axis)
    points = np.asarray(q, "f8")
    wanted = points.reshape(-1).tolist()
    axes = axes_of(dim, axis, data.ndim)
    weights = None if weights is None else weighted.read_weights(data, weights, named, axes)
    lengths = None if lengths is None else read_lengths(data, lengths, axes)
    # Other arguments are shaped like the whole stack, and the error for NaN names a row of it.
    if isinstance(data, Stack) and axes == (0,) and lengths is None and np.ndim(weights) <= 1 and nan != "error":
        found = frames.reduce(data, lambda block: _of_array(block, wanted, 0, ..., method, nan, device, weights, None)
                              .reshape((len(wanted), *block.shape[1:])))
    else:
        found = _of_array(data, wanted, dim, axis, method, nan, device, weights, lengths)
    found = found.reshape((*points.shape, *reduced_shape(data.shape, axes, keepdim)))
    return found[()] if isinstance(found, np.ndarray) else found
