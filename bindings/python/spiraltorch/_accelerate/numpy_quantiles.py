# SPDX-License-Identifier: AGPL-3.0-or-later
"""The medians and quantiles of numpy_patch.py. They extend those of `spiraltorch.numpy` by NumPy's memory order, overflows and warnings."""
from __future__ import annotations

import math
from typing import Any

import numpy as np

from .._core.declined import require
from .._select.accepted_arrays import NDArray, keeping_subclass
from .._select.numpy_functions import Function, check_options, plain_axis, visible_repeats
from .._select.quantile_rules import ORIGINALS, medians_of
from .._select.rows import axes_of, reduced_shape
from . import layout, nan_warnings

_LONG_SLICE = 600  # from this length on, nanmedian has another implementation


class _Accelerated(Function):
    def warn(self, a: NDArray, axis: Any, slices: int) -> None:
        axes, repeats = axes_of(axis, ..., a.ndim), visible_repeats(slices)
        length = _LONG_SLICE if self.is_median and _has_long_slices(a, axes) else 1
        # For short slices, nanmedian builds masked arrays, which is slow. Its warning for a vector names the same line.
        is_vector = len(axes) == a.ndim or (self.is_median and length == repeats == 1)
        shape = (length,) if is_vector else (repeats, length)
        q = () if self.is_median else (0.5,)
        nan_warnings.warn(nan_warnings.calling_frame(), ORIGINALS[self.name], shape, *q, -1)


FUNCTIONS = {name: _Accelerated(name, marks_overflow=True) for name in ORIGINALS}


def _has_long_slices(a: NDArray, axes: tuple[int, ...]) -> bool:
    return math.prod(a.shape[axis] for axis in axes) >= _LONG_SLICE


def median(name: str, a: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, keepdims: Any = False) -> Any:
    """Return the result of numpy.median or numpy.nanmedian."""
    result = FUNCTIONS[name].answer(a, 0.5, axis, out, "midpoint", keepdims, overwrite_input)
    if axis is None or out is not None or not layout.has_order(result):
        return result
    axis = plain_axis(axis, keepdims)
    if name == "nanmedian" and _has_long_slices(a, axes_of(axis, ..., a.ndim)):
        return np.ascontiguousarray(result)
    return layout.like_original(result, ORIGINALS[name], a, axis=axis, overwrite_input=bool(overwrite_input), keepdims=keepdims)


def _original_quantiles(x: NDArray, name: str, q_shape: tuple[int, ...], is_integer: bool, is_weighted: bool, **options: Any) -> Any:
    if is_weighted:
        options["weights"] = np.ones(x.shape)
    return ORIGINALS[name](x, np.zeros(q_shape, int if is_integer else float), **options)


def quantile(name: str, a: Any, q: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, method: Any = "linear",
             keepdims: Any = False, *, weights: Any = None) -> Any:
    """Return the result of numpy.quantile, numpy.percentile, or a variant that omits NaN."""
    result = FUNCTIONS[name].answer(a, q, axis, out, method, keepdims, overwrite_input, weights=weights)
    if axis is None or out is not None or not layout.has_order(result):
        return result
    axis, points = plain_axis(axis, keepdims), np.asarray(q)
    if weights is not None and points.ndim and name.startswith("nan"):  # here even the strides of axes with one element matter
        ordered = np.empty_like(np.moveaxis(a, axis, -1), result.dtype, shape=(points.size, *np.delete(a.shape, axis)))
        ordered[...] = result.reshape(ordered.shape)
        return ordered.reshape(result.shape)
    return layout.like_original(result, _original_quantiles, a, name=name, q_shape=(min(points.size, 2),) * points.ndim,
                                is_integer=points.dtype.kind == "i", is_weighted=weights is not None, axis=axis,
                                overwrite_input=bool(overwrite_input), method=method, keepdims=keepdims)


def _has_greatest_middle(a: Any, values: Any) -> bool:
    """Return whether a middle element is the greatest integer of its dtype. NumPy may then take a masked element for it."""
    greatest = np.count_nonzero(values == np.iinfo(a.dtype).max) if a.dtype.kind in "iu" and a.mask is not np.ma.nomask else 0
    return bool(greatest > 0 and 2 * greatest >= a.count())


def _original_masked_median(x: NDArray, mask_order: tuple[int, ...], **options: Any) -> Any:
    mask = layout.in_order(np.zeros(x.shape, bool), mask_order) if mask_order else np.ma.nomask
    return np.ma.median(np.ma.MaskedArray(x, mask), **options)


def masked_median(a: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, keepdims: Any = False) -> Any:
    """Return the result of numpy.ma.median."""
    axis = tuple(axis) if type(axis) is list else axis
    check_options(axis, keepdims, out)
    require(type(a) is np.ma.MaskedArray, f"the input's type is {type(a).__name__}")
    require(not a.hardmask, "the mask is hard")
    data = keeping_subclass(a.data)
    require(data.dtype.kind != "f" or not (np.isnan(data) & ~a.mask).any(), "the input has NaN that is not masked")
    values = data if a.mask is np.ma.nomask else np.where(a.mask, np.nan if data.dtype.kind == "f" else np.array([np.nan]), data)
    result = medians_of(values, axis, omits_nan=True)
    if result.ndim == 0:
        require(not _has_greatest_middle(a, values), "the median is the greatest integer of its dtype")
        require(not np.isnan(result) and keepdims is not True, "the only result is masked, or keeps its axes")
        return result
    result = layout.like_original(result, _original_masked_median, data, axis=axis, overwrite_input=bool(overwrite_input),
                                  mask_order=tuple(layout.order_of(a.mask.strides)))
    is_missing = np.isnan(result)
    result[is_missing] = 0
    if a.mask is np.ma.nomask and data.dtype.kind != "f":  # only this result of NumPy keeps the fill value
        result = a.__array_wrap__(result)
    else:
        result = np.ma.MaskedArray(result, np.ma.nomask if a.mask is np.ma.nomask else is_missing)
    return result.reshape(reduced_shape(a.shape, axes_of(axis, ..., a.ndim), True)) if keepdims is True else result
