# SPDX-License-Identifier: AGPL-3.0-or-later
"""NumPy's six median and quantile functions on the engine. A call that the engine might answer differently is left to NumPy."""
from __future__ import annotations

import functools
import inspect
import warnings
from typing import Any

import numpy as np

from .. import _engine

ORIGINALS: dict[str, Any] = {name: getattr(np, name)
                             for name in ("median", "nanmedian", "quantile", "nanquantile", "percentile", "nanpercentile")}
DEFAULT: Any = inspect.signature(np.nanmedian).parameters["keepdims"].default

_IS_OLD = np.lib.NumpyVersion(np.__version__) < "2.1.0"  # its closest_observation rounds to the other rank
_MAX_DIMS = 7  # of the engine's 8, one may go to q
_CALLER = 6  # the stack level of the user's code: two calls lead from there to try_engine


def _as_array(a: Any) -> Any:
    """Return `a` as a plain array that the engine can rank, or None."""
    if type(a) is not np.ndarray:
        if hasattr(type(a), "__array_function__"):
            return None
        a = np.asanyarray(a)
    return a if type(a) is np.ndarray and a.dtype.char in "bBhHiIlLqQefd" and a.size > 0 and 0 < a.ndim <= _MAX_DIMS else None


def _is_plain(axis: Any, keepdims: Any) -> bool:
    """Return whether the engine reads these two arguments as NumPy does."""
    axes = axis if type(axis) is tuple and axis else () if axis is None else (axis,)
    return (keepdims is DEFAULT or type(keepdims) is bool) and all(type(one) is int or isinstance(one, np.integer) for one in axes)


def _check_result(result: Any, a: Any, axis: Any, omits_nan: bool, per_slice: int) -> Any:
    """Warn about all-NaN slices as NumPy does. Return None if infinities took part, because NumPy has its own results and warnings then."""
    if a.dtype.kind != "f" or np.isfinite(result).all():
        return result
    nan_slices = np.count_nonzero((np.all if omits_nan else np.any)(np.isnan(a), axis))
    if nan_slices * per_slice != np.count_nonzero(~np.isfinite(result)):
        return None
    for _ in range(nan_slices if omits_nan else 0):
        warnings.warn("All-NaN slice encountered", RuntimeWarning, stacklevel=_CALLER)
    return result


def _median(name: str, a: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, keepdims: Any = False) -> Any:
    if out is not None or not _is_plain(axis, keepdims) or (a := _as_array(a)) is None:
        return None
    omits_nan, keepdims = name == "nanmedian", keepdims is True
    nan: Any = "omit" if omits_nan else "propagate"
    if a.itemsize < 8:  # the midpoint is exact in float64
        result = _engine.quantile(a, 0.5, axis, keepdim=keepdims, nan=nan, device="cpu")
    else:  # NumPy's mean rounds differently from its interpolation. These quantiles are the middle two of any number of elements.
        step = 0.25 / a.size
        lower, upper = _engine.quantile(a, (0.5 - step, 0.5 + step), axis, method="nearest", keepdim=keepdims, nan=nan, device="cpu")
        with np.errstate(all="ignore"):
            result = np.add(lower, upper, dtype="f8")
            result /= 2
    return _check_result(result, a, axis, omits_nan, 1)


@functools.lru_cache(256)
def _result_dtype(name: str, dtype: Any, ndim: int, reduced: int, is_python_q: bool, q_dtype: Any, q_ndim: int, method: str) -> Any:
    """Return the dtype that NumPy gives a tiny call of the same kind. Its rules differ between versions."""
    q: Any = np.zeros((1,) * q_ndim, q_dtype)
    return ORIGINALS[name](np.ones((1,) * ndim, dtype), q.item() if is_python_q else q, tuple(range(reduced)), method=method).dtype


def _quantile(name: str, a: Any, q: Any, axis: Any = None, out: Any = None, overwrite_input: Any = False, method: Any = "linear",
              keepdims: Any = False, *, weights: Any = None) -> Any:
    if out is not None or weights is not None or not _is_plain(axis, keepdims) or (_IS_OLD and method == "closest_observation"):
        return None
    if (type(q) is not np.ndarray and hasattr(type(q), "__array_function__")) or (a := _as_array(a)) is None:
        return None
    points = np.asarray(q)
    if points.dtype.char not in "ilqd" or points.ndim > 1 or points.size == 0:  # NumPy finds ranks in the precision of q
        return None
    reduced = a.ndim if axis is None else len(axis) if type(axis) is tuple else 1
    dtype = _result_dtype(name, a.dtype, a.ndim, reduced, type(q) in (int, float), points.dtype, points.ndim, method)
    if name.endswith("percentile"):
        points = points / 100
    elif dtype.kind != "f" and points.dtype.kind == "i":  # the minimum or the maximum, which stay integers
        method = "lower"
    omits_nan, is_widened = name.startswith("nan"), a.dtype.kind == "f" and dtype.itemsize > a.itemsize
    result = _engine.quantile(a.astype(dtype) if is_widened else a, points, axis, method=method, keepdim=keepdims is True,
                              nan="omit" if omits_nan else "propagate", device="cpu")
    if is_widened and np.isnan(result).all():  # NumPy may then keep the input's dtype
        return None
    return _check_result(result if result.dtype == dtype else result.astype(dtype), a, axis, omits_nan, points.size)


def try_engine(name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """Return the result of NumPy's function `name`, or None if NumPy has to compute it. That includes calls with invalid arguments."""
    try:
        return (_median if name.endswith("median") else _quantile)(name, *args, **kwargs)
    except (TypeError, ValueError, IndexError):
        return None


def call(name: str, *args: Any, **kwargs: Any) -> Any:
    """Return the result of NumPy's function `name`, from the engine where possible."""
    result = try_engine(name, args, kwargs)
    return ORIGINALS[name](*args, **kwargs) if result is None else result
