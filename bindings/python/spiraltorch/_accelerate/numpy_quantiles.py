# SPDX-License-Identifier: AGPL-3.0-or-later
"""The medians and quantiles of numpy_patch.py. They extend those of `spiraltorch.numpy` by NumPy's rounding, memory order and warnings."""
from __future__ import annotations

import functools
import math
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .._select.accepted_arrays import NDArray, keeping_subclass
from .._select.middle import mean_of_middle
from .._select.numpy_functions import ORIGINALS, Function, check_options, median_of, quantile_of
from .._select.rows import axes_of, reduced_shape
from . import layout, nan_warnings, neighbors
from .hooks import require_finite_sums

_LONG_SLICE = 600  # from this length on, nanmedian has another implementation
_FEW_QUANTILES = 12  # up to here, a loop over scalars is faster than operations on small arrays

# Alpha and beta of Hyndman and Fan (1996).
_PLOTTING_POSITIONS = {"interpolated_inverted_cdf": (0, 1), "hazen": (0.5, 0.5), "weibull": (0, 0), "median_unbiased": (1 / 3, 1 / 3),
                       "normal_unbiased": (3 / 8, 3 / 8)}
_INTERPOLATING = {"linear", "midpoint", "averaged_inverted_cdf", *_PLOTTING_POSITIONS}


def _rank(q: Any, method: str, count: Any) -> Any:
    """Return NumPy's fractional rank for a number or an array. It may lie outside the slice."""
    if method in _PLOTTING_POSITIONS:
        alpha, beta = _PLOTTING_POSITIONS[method]
        return count * q + (alpha + q * (1 - alpha - beta)) - 1
    if method == "averaged_inverted_cdf":
        rank = count * q - 1
        return np.ceil(rank) + 0.5 * (rank % 1 == 0)
    return q * (count - 1)


def _locate(q: NDArray, method: str, count: Any) -> tuple[NDArray, NDArray, NDArray]:
    return neighbors.around(np.minimum(np.maximum(_rank(q, method, count), 0), count - 1))


def _interpolate(a: NDArray, q: NDArray, axes: tuple[int, ...], method: str, nan: str, dtype: Any) -> NDArray:
    """NumPy subtracts the neighbors in their own dtype, and goes on from the nearer one in that of the result."""
    if method in ("linear", "midpoint"):
        lower, upper, weight = neighbors.select_linear(a, axes, nan, q)
    else:
        lower, upper, weight = neighbors.select(a, axes, nan, functools.partial(_locate, q, method))
    if method == "midpoint":
        weight = np.ceil(weight) / 2
    is_upper_nearer = weight >= 0.5
    with np.errstate(all="ignore"):
        span = upper - lower if a.dtype.kind == "f" else (upper - lower).view("u8")
        result: NDArray = span.astype(dtype, copy=False)
        result *= (weight - is_upper_nearer).astype(dtype)
        result += np.where(is_upper_nearer, upper, lower)
    return result


def _interpolate_few(a: NDArray, q: list[float], method: str, nan: Any, dtype: Any) -> NDArray:
    """The same for a few quantiles of all elements."""
    count = max(neighbors.count_ranked(a, nan), 1)
    ranks = [min(max(_rank(each, method, count), 0), count - 1) for each in q]
    points = [rounding(rank) / max(count - 1, 1) for rank in ranks for rounding in (math.floor, math.ceil)]
    found = _engine.quantile(a, points, method="nearest", nan=nan, device="cpu")
    result = np.empty(len(q), dtype)
    with np.errstate(all="ignore"):
        for i, rank in enumerate(ranks):
            lower, upper = found[2 * i], found[2 * i + 1]
            weight = 0.5 if method == "midpoint" else rank % 1
            nearer, step = (upper, weight - 1) if weight >= 0.5 else (lower, weight)
            span = upper - lower if a.dtype.kind == "f" else float(int(upper) - int(lower))
            result[i] = dtype.type(nearer) + dtype.type(span) * dtype.type(step)
    return result


def _rounds_alike(a: NDArray) -> bool:
    """The engine has NumPy's formula, in float64. That suffices for float64, and for integers whose differences it holds exactly."""
    if a.dtype.kind == "f":
        return a.itemsize == 8
    limit = 2**52
    return bool(a.itemsize < 8 or (a.item(0) < limit and a.max() < limit and a.min() > -limit))  # the first element may save both passes


class _Accelerated(Function):
    def quantiles(self, a: Any, q: Any, axis: Any, method: str, keepdims: bool, nan: str, dtype: Any) -> Any:
        if method not in _INTERPOLATING or _rounds_alike(a):
            return super().quantiles(a, q, axis, method, keepdims, nan, dtype)
        if axis is None and not keepdims and type(q) is float and 0 <= q <= 1:  # the most common call needs no reshaping
            return _interpolate_few(a, [q], method, nan, dtype)[0]
        points, axes = np.asarray(q, "f8"), axes_of(axis, ..., a.ndim)
        levels, shape = points.ravel().tolist(), reduced_shape(a.shape, axes, keepdims)
        is_few = len(levels) <= _FEW_QUANTILES
        is_valid = all(0 <= level <= 1 for level in levels) if is_few else points.min() >= 0 and points.max() <= 1
        require(is_valid, "this q= is not supported")
        if is_few and math.prod(shape) == 1:
            result = _interpolate_few(a, levels, method, nan, dtype)
        else:
            result = _interpolate(a, points.ravel(), axes, method, nan, dtype)
        return result.reshape((*points.shape, *shape))[()]

    def warn(self, a: Any, axis: Any, slices: int) -> None:
        axes, is_median = axes_of(axis, ..., a.ndim), self.name == "nanmedian"
        length = _LONG_SLICE if is_median and _has_long_slices(a, axes) else 1
        shape = (length,) if len(axes) == a.ndim else (nan_warnings.visible_repeats(slices), length)
        q = () if is_median else (0.5,)
        nan_warnings.warn(nan_warnings.calling_frame(), ORIGINALS[self.name], shape, *q, -1)


FUNCTIONS = {name: _Accelerated(name) for name in ORIGINALS}


def _has_long_slices(a: NDArray, axes: tuple[int, ...]) -> bool:
    return math.prod(a.shape[axis] for axis in axes) >= _LONG_SLICE


def median(name: str, a: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, keepdims: Any = False) -> Any:
    """Return the result of numpy.median or numpy.nanmedian."""
    axis = tuple(axis) if type(axis) is list else axis  # as Dask passes them
    result = median_of(FUNCTIONS[name], a, axis, out, overwrite_input, keepdims)
    if result.itemsize < 8:  # float64 has been checked
        require_finite_sums(result, 2)
    if axis is None or not layout.has_order(result):
        return result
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
    axis = tuple(axis) if type(axis) is list else axis
    result = quantile_of(FUNCTIONS[name], a, q, axis, out, overwrite_input, method, keepdims, weights=weights)
    if axis is None or not layout.has_order(result):
        return result
    points = np.asarray(q)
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
    result = mean_of_middle(values, axis, False, "omit")
    is_missing = np.isnan(result)
    is_finite = not np.isinf(result).any() and (not is_missing.any() or np.array_equal(is_missing, np.ma.getmaskarray(a).all(axis)))
    require(is_finite, "a result is infinite")
    if result.ndim == 0:
        require(not _has_greatest_middle(a, values), "the median is the greatest integer of its dtype")
        require(not is_missing and keepdims is not True, "the only result is masked, or keeps its axes")
        # Before version 2, halving a float32 scalar widens it, so that the dtype depends on the count.
        require(type(result / 2.0) is type(result), "this version of NumPy widens a float32 median")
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
