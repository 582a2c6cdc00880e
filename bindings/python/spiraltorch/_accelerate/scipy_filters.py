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
from .._select.accepted_arrays import NUMBERS, PLAIN_TYPES, NDArray
from .._select.filter_windows import MODES, Window, constant_of, window_of
from .._select.numpy_functions import visible_repeats
from .._select.quantile_rules import ORIGINALS
from .._select.slabs import filter_in_slabs, filter_into, overlaps
from . import nan_warnings
from .hooks import hook, require_gain
from .scipy_inputs import array_of

_MIN_MEDFILT2D = 128  # SciPy's other filters have a fixed cost above the engine's
_NUMBERS_AND_MASKS = NUMBERS + "?"
_MAX_REFLECTIONS = 4  # SciPy's "reflect" reads outside the array from this many lengths on


def _fits(window: Window, x: NDArray) -> bool:
    return all(axis[0] <= extent for axis, extent in zip(window.axes, x.shape, strict=True))


def _has_faulty_borders(window: Window, x: NDArray) -> bool:
    """Return whether SciPy departs from its border modes, for a window that is longer than an axis."""
    if x.ndim == 1:  # its loop for signals differs between versions
        return True
    for (length, origin, border), extent in zip(window.axes, x.shape, strict=True):
        reach = max(length // 2 + origin, (length - 1) // 2 - origin)
        if border == MODES["reflect"] and extent > 1 and reach >= _MAX_REFLECTIONS * extent:
            return True
    return False


def _window(x: NDArray, size: object, footprint: object, mode: object, origin: object, axes: object) -> Window:
    require(isinstance(mode, str), "mode is a sequence")
    require(not (isinstance(axes, (int, np.integer)) and axes < 0), "axes is a negative number")  # SciPy accepts that only in a sequence
    require(any(x.strides), "the input is one broadcast element")  # SciPy mistakes some of its neighbors for the border
    window = window_of(x.ndim, size, footprint, mode, origin, axes)
    require(_fits(window, x) or not _has_faulty_borders(window, x), "the window is larger than the array")
    return window


def _as_numbers(a: NDArray) -> NDArray:
    """SciPy filters the bytes of a mask. True is 255 in one from Pillow."""
    return a.view("u1") if a.dtype.kind == "b" else a


def _output_for(output: Any, x: NDArray) -> NDArray:
    """Return the array to fill. `output` is an array, a dtype or None."""
    if output is None:
        result = np.empty(x.shape, x.dtype.char)
    elif isinstance(output, (type, str, np.dtype)):
        result = np.empty(x.shape, output)
        # Versions differ in the byte order, and newer ones reject "bool" as a string.
        require(result.dtype.isnative and not (isinstance(output, str) and result.dtype.kind == "b"), "this output= is not supported")
    else:
        require(type(output) in PLAIN_TYPES and output.flags.writeable, "this output= is not supported")
        result = np.asarray(output)

    if output is not None:
        require(result.shape == x.shape and result.dtype.char in _NUMBERS_AND_MASKS, "this output= is not supported")
        require(np.can_cast(x.dtype, result.dtype), "output= cannot hold every value of the input's dtype")
    if x.dtype.kind == "b" and (x.ndim == 1 or result.dtype == "i1"):  # some versions turn a signal's 255 into 1, and int8 cannot hold it
        require(_as_numbers(x).max() <= 1, "the mask has bytes other than 0 and 1")
    return result


def _filtered(x: NDArray, rank: int, window: Window, cval: object, output: object) -> NDArray:
    """Return SciPy's result for a 0-based rank. SciPy's own handling of unusual input is left to it."""
    require(x.ndim > 1 or not window.footprint, "a 1-D footprint has holes")  # versions differ
    require(0 <= rank < window.elements, "this rank= is not supported")
    require_gain(0 < rank < window.elements - 1, "SciPy has separable filters for minima and maxima")
    result = _output_for(output, x)
    is_widened = (result.dtype.kind, result.itemsize) != (x.dtype.kind, x.itemsize)
    has_own_loop = x.ndim == 1 and x.dtype in ("f4", "i8")  # in newer versions, it writes the input's dtype into any output
    require(not (is_widened and has_own_loop), "SciPy may misread this output= of a signal")

    x = native(x)
    constant = constant_of(cval, x.dtype)  # SciPy converts it in every mode, and may fail or warn
    if constant.item() != cval:  # SciPy rounds it to the output's dtype
        require(not np.isinf(constant) and not (is_widened and window.uses_constant), "this cval= is not supported")
    if x.dtype.kind in "iu" and x.itemsize == 8:  # SciPy may round them, or read them as signed
        require(max(int(x.max()), -int(x.min()), abs(constant.item())) <= 2**53, "integers exceed 2**53")

    q = (rank + 0.5) / window.elements
    if output is None:  # a new array needs none of the checks of filter_into
        window.apply(_as_numbers(x), q, constant, "error", _as_numbers(result))
    else:
        filter_into(_as_numbers(result), window, _as_numbers(x), q, constant, "error")
    return result


def _rank_at(percentile: Any, elements: int) -> int:
    """Compute in the type of `percentile`, as SciPy does, because float32 can round to another rank."""
    is_number = isinstance(percentile, (int, float, np.integer, np.floating))
    require(is_number and -100 <= percentile <= 100, "this percentile= is not supported")
    with np.errstate(all="raise"):  # float16 can overflow
        if percentile < 0:
            percentile += 100.0
        return elements - 1 if percentile == 100 else int(float(elements) * percentile / 100.0)


@hook("scipy.ndimage", "rank_filter", min_size=0)
def _rank_filter(input: Any, rank: int, size: object = None, footprint: object = None, output: object = None,
                 mode: object = "reflect", cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    x, rank = array_of(input, _NUMBERS_AND_MASKS), operator.index(rank)
    window = _window(x, size, footprint, mode, origin, axes)
    return _filtered(x, rank + window.elements * (rank < 0), window, cval, output)


@hook("scipy.ndimage", "percentile_filter", min_size=0)
def _percentile_filter(input: Any, percentile: float, size: object = None, footprint: object = None, output: object = None,
                       mode: object = "reflect", cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    x = array_of(input, _NUMBERS_AND_MASKS)
    window = _window(x, size, footprint, mode, origin, axes)
    return _filtered(x, _rank_at(percentile, window.elements), window, cval, output)


@hook("scipy.ndimage", "median_filter", min_size=0)
def _median_filter(input: Any, size: object = None, footprint: object = None, output: object = None, mode: object = "reflect",
                   cval: object = 0.0, origin: object = 0, *, axes: object = None) -> NDArray:
    x = array_of(input, _NUMBERS_AND_MASKS)
    window = _window(x, size, footprint, mode, origin, axes)
    return _filtered(x, window.elements // 2, window, cval, output)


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


@hook("scipy.ndimage", "generic_filter", min_size=0)
def _generic_filter(input: Any, function: Any, size: object = None, footprint: object = None, output: object = None,
                    mode: object = "reflect", cval: object = 0.0, origin: object = 0, extra_arguments: Any = (), extra_keywords: Any = None,
                    *, axes: object = None) -> NDArray:
    """SciPy calls the function with float64, and casts its result to the output's dtype."""
    omits_nan = function == ORIGINALS["nanmedian"]
    if not (omits_nan or function == ORIGINALS["median"]) or extra_arguments != () or extra_keywords:
        raise Declined("the function is neither numpy.median nor numpy.nanmedian itself")
    x = array_of(input, _NUMBERS_AND_MASKS)
    window, constant = _window(x, size, footprint, mode, origin, axes), constant_of(cval, np.dtype("f8"))
    require(x.dtype.kind != "b" or constant in (0, 1), "this cval= is not supported")
    result = _output_for(output, x)
    require(not overlaps(x, result), "output= overlaps the input")  # SciPy would read its own results

    nan = "omit" if omits_nan else "propagate"
    if x.dtype == "f8" and _has_one_middle(x, window, constant, nan):
        return filter_into(result, window, x, 0.5, constant, nan)
    with np.errstate(all="ignore"):
        filter_in_slabs(functools.partial(_numpy_medians, constant, nan), window, (_as_numbers(x),), _as_numbers(result), element_bytes=24)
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
    require(_fits(window, x), "the window is larger than the array")  # SciPy warns of that
    return _filtered(x, window.elements // 2, window, 0, None).astype(dtype, copy=False)


@hook("scipy.signal", "medfilt", min_size=0)
def _medfilt(volume: Any, kernel_size: object = None) -> NDArray:
    return _zero_padded_medians("medfilt", array_of(volume), kernel_size)


@hook("scipy.signal", "medfilt2d", min_size=_MIN_MEDFILT2D)
def _medfilt2d(input: Any, kernel_size: object = 3) -> NDArray:
    x = array_of(input)
    require(x.ndim == 2, "the input does not have two axes")
    return _zero_padded_medians("medfilt2d", x, kernel_size)
