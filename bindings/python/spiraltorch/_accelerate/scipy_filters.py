# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of scipy_patch.py for the filters of scipy.ndimage and scipy.signal."""
from __future__ import annotations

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


def _written(found: NDArray, output: NDArray | None) -> NDArray:
    if output is None:
        return found
    output[...] = found
    return np.asarray(output)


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
    return _written(window.apply(x, (rank + 0.5) / window.elements, constant, "error"), output)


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


def _numpy_medians(values: NDArray, window: Window, constant: NDArray, nan: str) -> NDArray:
    """Return the mean of the middle two elements of each window."""
    upper = window.apply(values, 0.5, constant, nan)
    is_complete = nan == "propagate" or not (np.isnan(values).any() or (window.uses_constant and np.isnan(constant)))
    if is_complete and window.elements % 2 == 1:
        return upper
    with np.errstate(all="ignore", over="raise", invalid="raise"):
        result: NDArray = (window.apply(values, 0.5 - 0.25 / window.elements, constant, nan) + upper) / 2
    return result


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
    require(output is None or not np.may_share_memory(x, output), "output= overlaps the input")  # SciPy would read its own results
    found = _numpy_medians(x.astype("f8", copy=False), window, constant, "omit" if omits_nan else "propagate")
    if x.dtype.kind != "f":
        limits = np.iinfo(x.dtype)
        require(max(limits.min, -2**53) <= found.min() and found.max() <= min(limits.max, 2**53), "a result does not fit the dtype")
    with np.errstate(all="ignore"):
        result = found.astype(x.dtype.name, copy=False)
    for _ in range(visible_repeats(int(np.count_nonzero(np.isnan(found)))) if omits_nan else 0):
        nan_warnings.warn(nan_warnings.hooked_frame(), function, (1,))
    return _written(result, output)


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
