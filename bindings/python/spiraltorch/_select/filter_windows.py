# SPDX-License-Identifier: AGPL-3.0-or-later
"""The window of a quantile filter, from the arguments that scipy.ndimage has for it."""
from __future__ import annotations

import functools
import math
import numbers
import operator
from collections.abc import Iterable
from typing import Any, NamedTuple

import numpy as np

from .. import _engine

NDArray = np.ndarray[Any, Any]
MODES = {"reflect": 0, "constant": 1, "nearest": 2, "mirror": 3, "wrap": 4, "grid-mirror": 0, "grid-constant": 1, "grid-wrap": 4}
MAX_BOX = 2**26
_MAX_CACHED_FOOTPRINT = 4096  # elements


class Window(NamedTuple):
    axes: tuple[tuple[int, int, int], ...]  # the size, the origin and ST_BORDER_* for every axis of the array
    footprint: bytes | None  # None if it has no holes
    elements: int
    uses_constant: bool

    def apply(self, x: NDArray, q: float, constant: NDArray | None, nan: str, out: NDArray | None = None) -> NDArray:
        """Filter an array of numbers in native byte order. `constant` is one element of its dtype."""
        fill = None if constant is None else constant.tobytes()
        return np.asarray(_engine.filter_windows(x, q, self.axes, self.footprint, fill, nan, out))


def _listed(value: object) -> list[Any] | None:
    is_scalar = isinstance(value, str) or getattr(value, "ndim", None) == 0
    return list(value) if isinstance(value, Iterable) and not is_scalar else None


def _per_axis(value: object, count: int, name: str) -> list[Any]:
    values = _listed(value)
    if values is not None and len(values) != count:
        raise ValueError(f"{name}: has {len(values)} entries for {count} filtered axes; give one for all or one for each, or set axes")
    return [value] * count if values is None else values


def _integers(values: list[Any], name: str) -> list[int]:
    try:
        return [operator.index(value) for value in values]
    except TypeError:
        raise TypeError(f"{name}: must be an integer or a sequence of integers, got {values}") from None


def _axes_of(axes: object, ndim: int) -> list[int]:
    if axes is None:
        return list(range(ndim))
    listed = _listed(axes)
    given = _integers([axes] if listed is None else listed, "axes")
    if not all(-ndim <= axis < ndim for axis in given) or len({axis % ndim for axis in given}) < len(given):
        raise ValueError(f"axes: must be distinct axes of an array with {ndim}, got {axes}")
    return [axis % ndim for axis in given]


def _sizes_of(size: object, footprint: NDArray | None, count: int) -> list[int]:
    if (size is None) == (footprint is None):
        raise TypeError("size and footprint: give exactly one of them")
    width, size = max(getattr(size, "shape", ())[1:], default=0), _listed(size) or size  # an iterator is read once
    if width > 1 or any(len(_listed(row) or ()) > 1 for row in _listed(size) or ()):
        raise ValueError("size: expected the window's length along each axis, got an array of several axes; pass a mask as footprint=")
    if footprint is not None and footprint.ndim != count:
        raise ValueError(f"footprint: has {footprint.ndim} axes for {count} filtered axes; give it as many, or set axes")
    if footprint is not None and not footprint.any():
        raise ValueError("footprint: has no true element; a window needs at least one")
    sizes = _integers(_per_axis(size, count, "size"), "size") if footprint is None else list(footprint.shape)
    if min(sizes, default=1) < 1 or math.prod(sizes) > MAX_BOX:
        raise ValueError(f"size: must be at least 1, and span at most 2**26 elements, got {tuple(sizes)}")
    return sizes


def _check_order(axes: list[int], sizes: list[int], origins: list[int], footprint: NDArray | None) -> None:
    """SciPy documents that these follow the order of `axes`, but applies them in ascending order. Reject calls where that matters."""
    order = sorted(range(len(axes)), key=axes.__getitem__)
    if order == list(range(len(axes))):
        return
    is_same = [(sizes[i], origins[i]) for i in order] == list(zip(sizes, origins, strict=True))
    if not is_same or (footprint is not None and not np.array_equal(footprint.transpose(order), footprint)):
        raise ValueError(f"axes: {tuple(axes)} is ambiguous if size, footprint or origin differs between them; give "
                         f"axes={tuple(sorted(axes))}, and those arguments in the same order")


def _window_of(ndim: int, size: object, flags: NDArray | None, mode: object, origin: object, axes: object) -> Window:
    filtered = _axes_of(axes, ndim)
    sizes = _sizes_of(size, flags, len(filtered))
    origins = _integers(_per_axis(origin, len(filtered), "origin"), "origin")
    _check_order(filtered, sizes, origins, flags)
    every = [(1, 0, MODES["reflect"])] * ndim
    for axis, length, shift, word in zip(filtered, sizes, origins, _per_axis(mode, len(filtered), "mode"), strict=True):
        if not isinstance(word, str) or word not in MODES:
            raise ValueError(f"mode: must be 'reflect', 'constant', 'nearest', 'mirror' or 'wrap', got {word!r}")
        if not 0 <= length // 2 + shift < length:
            raise ValueError(f"origin: must be between {-(length // 2)} and {(length - 1) // 2} for a size of {length}, got {shift}")
        every[axis] = (length, shift, MODES[word])
    uses_constant = any(border == MODES["constant"] for _, _, border in every)
    if flags is None or flags.all():
        return Window(tuple(every), None, math.prod(sizes), uses_constant)
    return Window(tuple(every), flags.tobytes(), int(np.count_nonzero(flags)), uses_constant)


@functools.lru_cache(64)
def _cached_window(ndim: int, size: object, footprint: tuple[tuple[int, ...], bytes] | None, mode: str, origin: object,
                   axes: object) -> Window:
    flags = None if footprint is None else np.ndarray(footprint[0], bool, footprint[1])
    return _window_of(ndim, size, flags, mode, origin, axes)


def _cache_key(value: Any) -> Any:
    """Return None, an integer or a tuple of integers. Anything else gives Ellipsis, since 3.0 would find the cached window of 3."""
    if value is None or isinstance(value, (int, np.integer)):
        return value
    return tuple(value) if type(value) in (list, tuple) and set(map(type, value)) <= {int, bool} else ...


def window_of(ndim: int, size: object, footprint: object, mode: object, origin: object, axes: object) -> Window:
    """Validate the arguments of quantile_filter for an array with ndim axes. That takes longer than filtering a short signal."""
    flags = None if footprint is None else np.asarray(footprint, dtype=bool)
    size_key, origin_key, axes_key = _cache_key(size), _cache_key(origin), _cache_key(axes)
    is_large = flags is not None and flags.size > _MAX_CACHED_FOOTPRINT
    if is_large or type(mode) is not str or size_key is ... or origin_key is ... or axes_key is ...:
        return _window_of(ndim, size, flags, mode, origin, axes)
    return _cached_window(ndim, size_key, None if flags is None else (flags.shape, flags.tobytes()), mode, origin_key, axes_key)


def constant_of(cval: object, dtype: np.dtype[Any]) -> NDArray:
    """Return cval as an element of a numeric or boolean dtype. Floats are rounded; integers must be exact."""
    number = cval.item() if isinstance(cval, (np.generic, np.ndarray)) and cval.ndim == 0 and not hasattr(cval, "unit") else cval
    if not isinstance(number, numbers.Real):
        raise TypeError(f"cval: must be a real number, got {cval!r}")
    value: Any = number
    if dtype.kind == "f":
        with np.errstate(over="ignore"):
            return np.array(value, dtype)
    low, high = (0, 1) if dtype.kind == "b" else (np.iinfo(dtype).min, np.iinfo(dtype).max)
    if not low <= value <= high or value != int(value):
        raise ValueError(f"cval: must be an integer between {low} and {high} for elements of {dtype}, got {cval!r}; or convert x to floats")
    return np.array(int(value), dtype)
