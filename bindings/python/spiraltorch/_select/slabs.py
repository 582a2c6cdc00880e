# SPDX-License-Identifier: AGPL-3.0-or-later
"""Divides work into slabs, so that the substitutes for other libraries' functions need no converted copy of a whole input."""
from __future__ import annotations

import itertools
import math
import os
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .filter_windows import MODES, NDArray, Window, window_of
from .quantile_rules import middle_quantiles, native
from .rows import axes_of, reduced_shape

SPARE_BYTES = 1 << 22  # what a call may always take, since smaller slabs would be slow
MAX_EXCESS_BYTES = 1 << 26  # of a call that cannot be divided. It keeps float32 images of 4,096 x 4,096 accelerated.
_INPUT_SHARE = 5  # a slab takes a fifth of the input, which leaves room for the engine within a quarter
_LINE_COST = 32  # starting a line takes about as long as this many more elements would
_MIN_WINDOWS = 2  # along a divided axis of a slab, so that its margins at most add half
_MIN_WINDOWS_FOR_RIMS = 32  # along each axis. With fewer, the rims are too large a part of the input.
_SHORT_RUN_BYTES = 1024
_FEW_COLUMNS = 32
_WINDOW_BYTES = 100  # that each thread of a rolling median takes for an element of the window


def _budget_for(x: NDArray) -> int:
    """Return the bytes that a call on this input may take beyond those of the original."""
    return max(SPARE_BYTES, math.ceil(x.nbytes / _INPUT_SHARE))


def require_memory(extra_bytes: int, x: NDArray) -> None:
    """Decline a call that cannot be divided, if it would take this much more than the original."""
    require(extra_bytes <= max(MAX_EXCESS_BYTES, x.nbytes // 4), "the original needs less memory for so large an input")


def require_window_memory(size: int, x: NDArray) -> None:
    """Decline a rolling median whose threads would together need too much memory for so long a window."""
    if size * _WINDOW_BYTES > SPARE_BYTES:
        busy_threads = min(_engine.get_num_threads(), x.size / (2 * size))  # each has a block of several windows
        require_memory(int(busy_threads * size * _WINDOW_BYTES), x)


def _mapped_file(x: Any) -> tuple[Any, str | None]:
    """Return the array that owns the memory of x, and its file if it is a memory map."""
    while isinstance(x.base, np.ndarray):
        x = x.base
    return x, x.filename if isinstance(x, np.memmap) else None


def overlaps(x: NDArray, out: NDArray) -> bool:
    """Return whether writing to `out` may change x. Two maps of one file have different addresses, so NumPy cannot tell."""
    (source, source_file), (target, target_file) = _mapped_file(x), _mapped_file(out)
    if source is target or not (source_file and target_file):
        return np.may_share_memory(x, out)
    shares_offsets = source.offset < target.offset + target.nbytes and target.offset < source.offset + source.nbytes
    return bool(shares_offsets) and os.path.realpath(source_file) == os.path.realpath(target_file)


def _even_slices(length: int, count: int) -> list[slice]:
    """Divide an axis into at most `count` parts, none of which is empty."""
    count = min(count, length)
    return [slice(length * part // count, length * (part + 1) // count) for part in range(count)]


def _with_rims(parts: list[slice], size: int, origin: int) -> list[slice]:
    """Divide an axis further, so that the elements whose windows reach beyond its ends are parts of their own."""
    before, length = size // 2 + origin, parts[-1].stop
    cuts = sorted({0, before, length - (size - 1 - before), *(part.stop for part in parts)})
    return [slice(*pair) for pair in itertools.pairwise(cuts)]


def _slab_counts(shape: tuple[int, ...], sizes: list[int], max_elements: int) -> list[int]:
    """Return the number of slabs along each axis. Each step divides the axis on which the windows' margins add the least."""
    counts, margins = [1] * len(shape), [size - 1 for size in sizes]
    margins[-1] += _LINE_COST
    while math.prod(min(length, length // count + size) for length, count, size in zip(shape, counts, sizes, strict=True)) > max_elements:
        divisible = [axis for axis, size in enumerate(sizes) if shape[axis] // (counts[axis] + 1) > _MIN_WINDOWS * (size - 1)]
        if not divisible:
            break
        counts[min(divisible, key=lambda axis: margins[axis] * counts[axis] / shape[axis])] += 1
    return counts


def _read(x: NDArray, box: tuple[slice, ...]) -> NDArray:
    """Return x[box], where a slice that reaches beyond one end of its axis continues at the other."""
    for axis, (part, length) in enumerate(zip(box, x.shape, strict=True)):
        if part.start < 0 or part.stop > length:
            pieces = slice(part.start % length, length), slice(0, part.stop % length)
            return np.concatenate([_read(x, (*box[:axis], piece, *box[axis + 1:])) for piece in pieces], axis)
    return x[box]


def _with_margins(part: slice, length: int, size: int, origin: int, mode: int) -> tuple[slice, slice, tuple[int, int, int]]:
    """Along one axis, return what the windows of a slab read, where the slab lies in that, and the window to use there."""
    before = size // 2 + origin
    start, stop = part.start - before, part.stop + size - 1 - before
    if start >= 0 and stop <= length:
        mode = MODES["nearest"]  # only discarded results meet the border, and a constant NaN would be slow
    elif mode != MODES["wrap"] or part == slice(0, length):
        start, stop = max(start, 0), min(stop, length)
    return slice(start, stop), slice(part.start - start, part.stop - start), (size, origin, mode)


def filter_in_slabs(compute: Callable[..., Any], window: Window, inputs: tuple[NDArray, ...], out: NDArray, element_bytes: int,
                    has_slow_rims: bool = False) -> None:
    """Set `out` to compute(window, *inputs), a filter that takes `element_bytes` for each element. `out` must overlap no input.

    has_slow_rims: the border is constant, and `compute` is much faster for a slab whose windows do not reach it.
    """
    max_elements = _budget_for(inputs[0]) // element_bytes
    if out.size <= max_elements:
        out[...] = compute(window, *inputs)
        return
    counts = _slab_counts(out.shape, [size for size, _, _ in window.axes], max_elements)
    parts = list(map(_even_slices, out.shape, counts))
    if has_slow_rims and all(length >= _MIN_WINDOWS_FOR_RIMS * axis[0] for length, axis in zip(out.shape, window.axes, strict=True)):
        parts = [_with_rims(each, size, origin) for each, (size, origin, _) in zip(parts, window.axes, strict=True)]
    for slab in itertools.product(*parts):
        margins = (_with_margins(part, length, *axis) for part, length, axis in zip(slab, out.shape, window.axes, strict=True))
        source, inner, axes = zip(*margins, strict=True)
        own_window = window._replace(axes=axes, uses_constant=any(mode == MODES["constant"] for _, _, mode in axes))
        out[slab] = compute(own_window, *(_read(each, source) for each in inputs))[inner]


def filter_into(out: NDArray, window: Window, x: NDArray, q: float, constant: NDArray, nan: str) -> NDArray:
    """Do what Window.apply does, for an `out` of the right shape and any dtype. A large temporary is made only where SciPy has one."""
    if not (out.dtype.isnative and out.flags.aligned) or overlaps(x, out):
        out[...] = window.apply(x, q, constant, nan)
    elif min(out.strides) < 0 or out.dtype != x.dtype:  # which the engine does not write
        filter_in_slabs(lambda own_window, slab: own_window.apply(slab, q, constant, nan), window, (x,), out, 2 * x.itemsize)
    else:
        window.apply(x, q, constant, nan, out)
    return out


def moving_medians_in_slabs(a: NDArray, size: int, min_count: int | None, axis: int) -> NDArray:
    """Return half the float64 sum of the middle two elements of each trailing window. Raise FloatingPointError if a sum overflows."""
    def compute(_: Window | None, slab: NDArray) -> NDArray:
        values = slab.astype("f8", copy=False)
        lower, upper = _engine.rolling_quantile(values, middle_quantiles(size), size, axis, min_count=min_count, method="nearest")
        with np.errstate(all="ignore", over="raise"):
            lower += upper
            return np.asarray(lower * 0.5)

    element_bytes = 32
    if a.size * element_bytes <= SPARE_BYTES:  # describing the window would slow a small call down
        return compute(None, a)
    result = np.empty(a.shape)
    filter_in_slabs(compute, window_of(a.ndim, size, None, "constant", (size - 1) // 2, axis), (a,), result, element_bytes)
    return result


def _native_slab(slab: NDArray, divided: int, ranked: tuple[int, ...]) -> Any:
    """Return a copy in native byte order. A few columns of a table become contiguous, because short runs are slow to copy and to rank."""
    order = sorted(range(slab.ndim), key=lambda axis: -abs(slab.strides[axis]))
    if slab.shape[divided] * abs(slab.strides[divided]) <= _SHORT_RUN_BYTES:
        order.sort(key=lambda axis: axis in ranked)
    return _engine.packed(slab.transpose(order)).transpose([order.index(axis) for axis in range(slab.ndim)])


def quantiles_in_slabs(rules: Any, a: Any, q: Any, axis: Any, method: str, keepdims: bool) -> Any:
    """Return what `_engine.library_quantile` does, for an array in the other byte order, as from a FITS file."""
    if a.nbytes <= _budget_for(a) or len(axes := axes_of(axis, ..., a.ndim)) == a.ndim:
        return _engine.library_quantile(rules, native(a), q, axis, method, keepdims)
    count = math.ceil(a.nbytes / _budget_for(a))
    # The outermost axis that is long enough gives the longest contiguous runs.
    divided = max(set(range(a.ndim)) - set(axes), key=lambda each: (min(a.shape[each], 4 * count), abs(a.strides[each])))
    result: Any = None
    marks = []
    if len(axes) == a.ndim - 1 and a.strides[divided] == a.itemsize and a.shape[divided] <= _FEW_COLUMNS:
        count = min(count, 4)  # each slab reads the whole table. NumPy copies one column, which allows for rounding a quarter up.
    width = math.ceil(a.shape[divided] / count)
    for start in range(0, a.shape[divided], width):
        slab = ..., slice(start, start + width), *[slice(None)] * (a.ndim - divided - 1)
        found = _engine.library_quantile(rules, _native_slab(a[slab], divided, axes), q, axis, method, True)
        if found is None:
            return None
        if type(found) is tuple:
            found, has_marks = found
            marks.append(has_marks)
        if result is None:
            result = np.empty(np.shape(q) + reduced_shape(a.shape, axes, True), found.dtype)
        result[slab] = found
    result = result.reshape(np.shape(q) + reduced_shape(a.shape, axes, keepdims))
    return (result, any(marks)) if marks else result
