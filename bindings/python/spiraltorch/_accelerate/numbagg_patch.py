# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for numbagg's medians and quantiles, which xarray prefers to NumPy's. They take small arrays too, and so save the compilation."""
from __future__ import annotations

import functools
from typing import Any

import numpy as np

from .._core.declined import require
from .._select.accepted_arrays import NUMBERS_AND_FLOAT16, NDArray, keeping_subclass
from .._select.numpy_functions import plain_axis
from .._select.quantile_rules import Arithmetic, Rule, quantiles_by
from .._select.rows import axes_of
from . import layout
from .hooks import hook, install_hooks

install = functools.partial(install_hooks, "numbagg")

_RULE = Rule(Arithmetic.FROM_LOWER, "linear", omits_nan=True)


def _values_and_axes(a: Any, axis: Any) -> tuple[NDArray, tuple[int, ...]]:
    require(isinstance(a, np.ndarray), f"the input's type is {type(a).__name__}")
    return keeping_subclass(a, NUMBERS_AND_FLOAT16), axes_of(plain_axis(axis, False), ..., a.ndim)


def _model(x: NDArray, axis: Any, has_quantile_axis: bool) -> NDArray:
    """Return an array in the memory order of numbagg's result, which is that of a ufunc. A trial call would start the compiler."""
    axes = np.atleast_1d(axis).tolist()
    rows = np.moveaxis(x, axes, range(-len(axes), 0))
    result: NDArray = np.isnan(rows.reshape(*rows.shape[:-len(axes)], -1)[..., 0])
    return np.broadcast_to(result, (2, *result.shape)) if has_quantile_axis else result  # the stride 0 makes it the innermost


def _in_original_order(result: NDArray, x: NDArray, axis: Any, has_quantile_axis: bool) -> Any:
    return layout.like_original(result, _model, x, axis=tuple(axis) if type(axis) is list else axis, has_quantile_axis=has_quantile_axis)


@hook("numbagg", "nanmedian", min_size=1)
def _nanmedian(a: Any, *, axis: Any = None) -> Any:
    x, axes = _values_and_axes(a, axis)
    return _in_original_order(quantiles_by(_RULE, x, [0.5], axes)[0, ...], x, axis, False)


@hook("numbagg", "nanquantile", min_size=1)
def _nanquantile(a: Any, quantiles: Any, axis: Any = None) -> Any:
    points = np.asarray(quantiles)
    require(points.dtype.kind in "fiu" and points.ndim <= 1 and 0 <= points.min() <= points.max() <= 1, "this quantiles= is not supported")
    x, axes = _values_and_axes(a, axis)
    result = quantiles_by(_RULE, x, points.astype("f8").ravel(), axes)
    return _in_original_order(result if points.ndim else result[0, ...], x, axis, points.ndim == 1)
