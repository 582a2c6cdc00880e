# SPDX-License-Identifier: AGPL-3.0-or-later
"""The median absolute deviation and quantile ranges."""
from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .middle import mean_of_middle
from .rows import axes_of, reduced_shape

_MAX_INTERPOLATED = 1 << 50  # float64 holds the quartiles of smaller integers exactly


def _median(a: Any, axis: Any, keepdims: bool, nan: Any) -> Any:
    result = mean_of_middle(a, axis, keepdims, nan)
    if np.isinf(result).any():  # perhaps only by overflow
        return np.where(np.isinf(result), _engine.quantile(a, 0.5, axis, keepdim=keepdims, nan=nan, device="cpu"), result)[()]
    return result


def median_distance(a: Any, axis: Any, keepdims: bool, nan: Any) -> Any:
    """Return the MADs of a non-empty NumPy array, with SciPy's rounding."""
    center = _median(a, axis, True, nan)
    distances = a - center
    result = _median(np.abs(distances, out=distances), axis, keepdims, "omit" if nan == "omit" else "propagate")
    if nan == "omit" and np.isinf(center).any():  # inf - inf is not a missing value
        return np.where(np.isinf(center).reshape(np.shape(result)), np.nan, result).astype(result.dtype)[()]
    return result


def quantile_range(a: Any, axis: Any, keepdims: bool, nan: Any, q: Sequence[float], method: Any) -> Any:
    """Return the differences between two ascending quantiles of a non-empty NumPy array."""
    lower, upper = _engine.quantile(a, q, axis, method=method, keepdim=keepdims, nan=nan, device="cpu")
    if lower.dtype.kind == "f":
        return upper - lower
    return np.subtract(upper, lower, dtype="u8", casting="unsafe").astype("f8")  # exact until the conversion


def _centered(a: Any, axis: Any, q: float, method: Any) -> Any:
    """Return 64-bit integers minus an integer near their slice's quantile q, as float64. The differences are exact until the conversion."""
    center = _engine.quantile(a, q, axis, method=method, keepdim=True, device="cpu")
    if center.dtype.kind == "f":
        center = np.minimum(center, np.nextafter(float(np.iinfo(a.dtype).max), 0)).astype(a.dtype)
    distances = np.subtract(np.maximum(a, center), np.minimum(a, center), dtype="u8", casting="unsafe").astype("f8")
    return np.negative(distances, out=distances, where=a < center)


def spread_of(spread: Callable[..., Any], x: Any, dim: Any, axis: Any, keepdim: bool, nan: str, divisor: float,
              origin: tuple[float, Any] | None = (0.5, "lower")) -> Any:
    """Apply spread(array, axis, keepdims, nan) to any input. Masked elements are omitted, whatever `nan` is.

    Integers that float64 would round are first measured from `origin`, a quantile and its method. Pass None if `spread` is exact for them.
    """
    if nan not in ("propagate", "omit", "error"):
        raise ValueError(f"nan: expected 'propagate', 'omit' or 'error', got {nan!r}")
    data = read(x, "x")
    values, axes = data.numbers(), axes_of(dim, axis, data.ndim)
    if any(values.shape[each] == 0 for each in axes):
        raise ValueError("x: has no elements to rank")
    if values.size == 0:
        return data.wrap(np.empty(reduced_shape(values.shape, axes, keepdim), values.dtype if values.dtype.kind == "f" else "f8"), "spread")
    if data.mask is not None and nan == "error" and (np.isnan(values) & ~data.mask).any():
        raise ValueError("x: has NaN that is not masked; mask it, or use nan='omit'")
    along = None if len(axes) == values.ndim else axes[0] if len(axes) == 1 else axes
    slices = values if values.ndim else values.reshape(1)
    is_wide_integer = slices.dtype.kind in "iu" and slices.itemsize == 8
    if origin is not None and is_wide_integer and max(int(slices.max()), -int(slices.min())) >= _MAX_INTERPOLATED:
        slices = _centered(slices, along, *origin)
    with np.errstate(all="ignore"):
        result = np.asarray(spread(slices, along, False, nan if data.mask is None else "omit"))
        result /= divisor
    result = result.reshape(reduced_shape(values.shape, axes, keepdim))
    if data.mask is None or nan == "omit":
        return data.wrap(result, "spread")
    result[(np.isnan(values) & ~data.mask).any(axes, keepdims=keepdim)] = np.nan
    return data.wrap(result, "spread", np.asarray(data.mask.all(axes, keepdims=keepdim)))
