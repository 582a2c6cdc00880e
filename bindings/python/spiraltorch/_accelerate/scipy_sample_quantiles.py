# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hook of scipy_patch.py for scipy.stats.quantile, with the nine methods of Hyndman and Fan (1996)."""
from __future__ import annotations

import sys
from typing import Any

import numpy as np

from .._core.declined import require
from .._select.accepted_arrays import NDArray
from . import layout
from .hooks import hook
from .scipy_inputs import NAN_USES, array_of
from .scipy_quantiles import by_weighted_mean
from .trials import Private, Samples, columns, crossed

_METHODS = ("linear", "inverted_cdf", "averaged_inverted_cdf", "closest_observation", "interpolated_inverted_cdf", "hazen", "weibull",
            "median_unbiased", "normal_unbiased")


def _probabilities(p: Any, x: NDArray) -> NDArray:
    """Return p in the dtype of the result."""
    require(type(p) in (float, list, tuple, np.ndarray, np.float64, np.float32), "this p= is not supported")
    given = np.asarray(p)
    require(given.dtype.char in "fd" and given.size and given.ndim <= x.ndim, "this p= is not supported")
    require(given.min() >= 0 and given.max() <= 1, "p is not between 0 and 1")
    dtype = x.dtype.newbyteorder("=") if type(p) is float and x.dtype.kind == "f" else np.promote_types(x.dtype, given.dtype)
    require(dtype == "f8" or x.dtype.kind == "f", "this p= is not supported")
    return given.astype(dtype, copy=False)


def _original(x: NDArray, p_shape: tuple[int, ...], has_nan: bool, **options: Any) -> Any:
    if has_nan:
        x[(0,) * x.ndim] = np.nan
    return sys.modules["scipy.stats"].quantile(x, np.full(p_shape, 0.5, x.dtype if x.dtype.kind == "f" else "f8"), **options)


def _samples() -> Samples:
    shapes = [(0.3, 0, None), (np.array([[0.0], [0.25], [0.77], [1.0]]), 0, None), (np.array([0.5, 0.01], "f4"), -1, True),
              (0.5, None, True), ([0.1, 0.77], 1, None)]
    for x, method, (p, axis, keepdims), policy in crossed(columns(), _METHODS, shapes, ("omit", "propagate"), in_full=1):
        yield x.reshape(8, -1), p, {"method": method, "axis": axis, "nan_policy": policy, "keepdims": keepdims}


# The function is public, but its rounding has changed between versions.
@hook("scipy.stats", "quantile", min_size=1, private=Private(
    (1, 18), "x, p, *, method='linear', axis=0, nan_policy='propagate', keepdims=None, weights=None", _samples))
def _quantile(x: Any, p: Any, *, method: Any = "linear", axis: Any = 0, nan_policy: Any = "propagate", keepdims: Any = None) -> Any:
    require(method in _METHODS and nan_policy in NAN_USES, "this method= or nan_policy= is not supported")
    require(axis is None or type(axis) is int, "this axis= is not supported")
    x = array_of(x, keeps_subclass=True)
    p = _probabilities(p, x)
    if axis is not None:
        require(-x.ndim <= axis < x.ndim, "this axis= is not supported")
        require(((1,) * (x.ndim - p.ndim) + p.shape)[axis] == p.size, "p differs between the slices")
    require(keepdims is None or keepdims is True or (keepdims is False and p.size == 1), "this keepdims= is not supported")
    axes = tuple(range(x.ndim)) if axis is None else (axis % x.ndim,)
    found = by_weighted_mean(x, p.ravel().astype("f8"), axes, method, NAN_USES[nan_policy], p.dtype)
    require(nan_policy != "raise" or not np.isnan(found).any(), "the input has NaN")
    if p.size == 1 and not keepdims:
        result = found[0]
    else:
        result = found.reshape(*(1,) * (x.ndim - 1), -1) if axis is None else np.moveaxis(found, 0, axis)
    if not layout.has_order(result):
        return result
    return layout.like_original(result, _original, x, p_shape=tuple(min(length, 2) for length in p.shape), axis=axis, keepdims=keepdims,
                                nan_policy=nan_policy, has_nan=x.dtype.kind == "f" and bool(np.isnan(x.min())))
