# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of scipy_patch.py for the filters of scipy.ndimage and scipy.signal."""
from __future__ import annotations

import functools
import operator
import sys
from typing import Any

import numpy as np

from .._core.declined import Declined, bypass, require
from .._inputs.base import native
from .._select.accepted_arrays import PLAIN_TYPES, NDArray
from .._select.filter_windows import Window, constant_of, window_of
from .._select.numpy_functions import visible_repeats
from .._select.quantile_rules import ORIGINALS
from .._select.slabs import filter_in_slabs, filter_into, overlaps
from . import nan_warnings
from .hooks import hook, require_gain
from .scipy_inputs import array_of

_MIN_FILTERED = 1000


def _window(x: NDArray, size: object, footprint: object, mode: object, origin: object, axes: object) -> Window:
    require(isinstance(mode, str), "mode is a sequence")
    require(not (isinstance(axes, (int, np.integer)) and axes < 0), "axes is a negative number")  # SciPy accepts that only in a sequence
    window = window_of(x.ndim, size, footprint, mode, origin, axes)
    fits = all(length <= extent for (length, _, _), extent in zip(window.axes, x.shape, strict=True))
    require(fits, "the window is larger than the array")  # SciPy's borders then depend on its version
    return window


def _check_output(output: Any, x: NDArray) -> None:
    is_like_input = type(output) in PLAIN_TYPES and output.shape == x.shape and output.dtype.char == x.dtype.char and output.flags.writeable
    require(output is None or is_like_input, "output= is not an array of the input's shape and dtype")


def _filtered(x: NDArray, rank: int, window: Window, cval: object, output: NDArray | None) -> NDArray:
    """Return SciPy's result for a 0-based rank. SciPy's own handling of unusual input is left to it."""
    _check_output(output, x)
    require(x.ndim > 1 or not window.footprint, "a 1-D footprint has holes")  # versions differ
    require(0 <= rank < window.elements, "this rank= is not supported")
    require_gain(0 < rank < window.elements - 1, "SciPy has separable filters for minima and maxima")
    x = native(x)
    constant = constant_of(cval, x.dtype)  # SciPy converts it in every mode, and may fail or warn
    require(not np.isinf(constant) or constant.item() == cval, "this cval= is not supported")
    if x.dtype.kind in "iu" and x.itemsize == 8:  # SciPy may round them, or read them as signed
        require(max(int(x.max()), -int(x.min()), abs(constant.item())) <= 2**53, "integers exceed 2**53")
    return filter_into(output, window, x, (rank + 0.5) / window.elements, constant, "error")


@hook("scipy.ndimage", "rank_filter", min_size=_MIN_FILTERED)
def _rank_filter(input: Any, rank: int, size: object = None, footprint: object = None, output: NDArray | None = None,
                 mode: object = "reflect", cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    x, rank = array_of(input), operator.index(rank)
    window = _window(x, size, footprint, mode, origin, axes)
    return _filtered(x, rank + window.elements * (rank < 0), window, cval, output)


@hook("scipy.ndimage", "percentile_filter", min_size=_MIN_FILTERED)
def _percentile_filter(input: Any, percentile: float, size: object = None, footprint: object = None, output: NDArray | None = None,
                       mode: object = "reflect", cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    require(isinstance(percentile, (int, float)) and abs(percentile) <= 100, "this percentile= is not supported")
    x = array_of(input)
    window = _window(x, size, footprint, mode, origin, axes)
    rank = int(window.elements * (percentile + 100.0 * (percentile < 0)) / 100)
    return _filtered(x, min(rank, window.elements - 1), window, cval, output)


@hook("scipy.ndimage", "median_filter", min_size=_MIN_FILTERED)
def _median_filter(input: Any, size: object = None, footprint: object = None, output: NDArray | None = None, mode: object = "reflect",
                   cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    return _percentile_filter(input, 50, size, footprint, output, mode, cval, origin, axes=axes)


def _has_one_middle(x: NDArray, window: Window, constant: NDArray, nan: str) -> bool:
    return window.elements % 2 == 1 and (nan == "propagate" or not (np.isnan(x.min()) or (window.uses_constant and np.isnan(constant))))


def _numpy_medians(constant: NDArray, nan: str, window: Window, x: NDArray) -> NDArray:
    """Return the mean of the middle two elements of each window, as float64."""
    values = x.astype("f8", copy=False)
    found = window.apply(values, 0.5, constant, nan)
    if not _has_one_middle(values, window, constant, nan):
        with np.errstate(over="raise", invalid="raise"):
            found += window.apply(values, 0.5 - 0.25 / window.elements, constant, nan)
            found /= 2
    if x.dtype.kind != "f":
        limits = np.iinfo(x.dtype)
        require(max(limits.min, -2**53) <= found.min() and found.max() <= min(limits.max, 2**53), "a result does not fit the dtype")
    return found


@hook("scipy.ndimage", "generic_filter", min_size=64)
def _generic_filter(input: Any, function: Any, size: object = None, footprint: object = None, output: NDArray | None = None,
                    mode: object = "reflect", cval: object = 0.0, origin: object = 0, extra_arguments: Any = (), extra_keywords: Any = None,
                    *, axes: object = None) -> NDArray:
    """SciPy calls the function with float64, and casts its result to the input's dtype."""
    omits_nan = function == ORIGINALS["nanmedian"]
    if not (omits_nan or function == ORIGINALS["median"]) or extra_arguments != () or extra_keywords:
        raise Declined("the function is neither numpy.median nor numpy.nanmedian itself")
    x = array_of(input)
    window, constant = _window(x, size, footprint, mode, origin, axes), constant_of(cval, np.dtype("f8"))
    _check_output(output, x)
    require(output is None or not overlaps(x, output), "output= overlaps the input")  # SciPy would read its own results
    nan = "omit" if omits_nan else "propagate"
    if x.dtype == "f8" and _has_one_middle(x, window, constant, nan):
        return filter_into(output, window, x, 0.5, constant, nan)
    result = np.empty(x.shape, x.dtype.char) if output is None else np.asarray(output)
    with np.errstate(all="ignore"):
        filter_in_slabs(functools.partial(_numpy_medians, constant, nan), window, (x,), result, element_bytes=24)
    has_empty_windows = omits_nan and np.isnan(result.min())
    for _ in range(visible_repeats(int(np.count_nonzero(np.isnan(result)))) if has_empty_windows else 0):
        nan_warnings.warn(nan_warnings.hooked_frame(), function, (1,))
    return result


def _zero_padded_medians(name: str, x: NDArray, kernel_size: object) -> NDArray:
    dtype = x.dtype
    if not dtype.isnative:  # some versions reject it
        with bypass:
            dtype = getattr(sys.modules["scipy.signal"], name)(np.zeros((1, 1), dtype), 1).dtype
    window = _window(x, 3 if kernel_size is None else kernel_size, None, "constant", 0, None)
    require(window.elements % 2 == 1, "kernel_size is even")
    return _filtered(x, window.elements // 2, window, 0, None).astype(dtype, copy=False)


@hook("scipy.signal", "medfilt", min_size=_MIN_FILTERED)
def _medfilt(volume: Any, kernel_size: object = None) -> NDArray:
    return _zero_padded_medians("medfilt", array_of(volume), kernel_size)


@hook("scipy.signal", "medfilt2d", min_size=_MIN_FILTERED)
def _medfilt2d(input: Any, kernel_size: object = 3) -> NDArray:
    x = array_of(input)
    require(x.ndim == 2, "the input does not have two axes")
    return _zero_padded_medians("medfilt2d", x, kernel_size)
