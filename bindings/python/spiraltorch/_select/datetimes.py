# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selection on timestamps and durations, which are ranked as int64. NaT acts as NaN. Timezone-aware times come back as naive UTC."""
from __future__ import annotations

import sys
from typing import Any

from .. import _engine
from .._core.masks import unmasked_array


def is_time(x: Any) -> bool:
    """Return whether an array, column or data frame holds datetimes or timedeltas."""
    kind = getattr(getattr(x, "dtype", None), "kind", None)
    if kind is None and hasattr(type(x), "to_numpy") and hasattr(type(x), "__array__") and hasattr(type(x), "__len__"):
        kind = getattr(x, "iloc", x)[:0].__array__().dtype.kind  # polars, Arrow and data frames have no NumPy dtype
    return kind in ("M", "m") and "numpy" in sys.modules


def array_of(x: Any) -> Any:
    """Convert to a NumPy array in native byte order."""
    np = sys.modules["numpy"]
    if np.ma.isMaskedArray(x):
        raise TypeError("x: is a masked array, whose mask would be ignored; give x.filled() with NaT")
    if not hasattr(getattr(x, "dtype", None), "kind"):
        x = np.asarray(x)
    arrow = getattr(x.dtype, "pyarrow_dtype", None)
    x = x.astype(f"datetime64[{arrow.unit}, UTC]") if arrow is not None and getattr(arrow, "tz", None) else x
    found = unmasked_array(x, "x", f"M8[{x.dtype.unit}]" if hasattr(x.dtype, "tz") else None)
    return found if found.dtype.isnative else found.astype(found.dtype.newbyteorder("="))


def _shift(largest: Any, nan: Any) -> int:
    """Return 1 if NaT must rank greatest, else 0. NaT is the smallest int64, so subtracting 1 wraps only NaT around."""
    return int(nan == "greatest" or (nan == "last" and not largest))


def _keys(x: Any, shift: int) -> Any:
    return sys.modules["numpy"].subtract(x.view("i8"), shift) if shift else x.view("i8")


def _selection(found: Any, shift: int, dtype: Any) -> Any:
    values = found.values + shift
    values[found.indices < 0] = 0
    return _engine.TopK(values.view(dtype), found.indices)


def topk(x: Any, k: Any, dim: Any = -1, largest: Any = True, sorted: Any = True, *, nan: Any = "greatest", **words: Any) -> Any:
    """The implementation of spiraltorch.topk for datetime and timedelta arrays."""
    x, shift = array_of(x), _shift(largest, nan)
    if nan == "error":  # the engine names the place
        np = sys.modules["numpy"]
        _engine.topk(np.where(x != x, np.float32("nan"), np.float32(0)), k, dim, nan=nan, **words)
    return _selection(_engine.topk(_keys(x, shift), k, dim, largest, sorted, nan=nan, **words), shift, x.dtype)


def merge(parts: Any, k: int, largest: bool = True, nan: Any = "greatest") -> Any:
    """The implementation of spiraltorch.merge for (times, indices) pairs."""
    shift = _shift(largest, nan)
    return _selection(_engine.merge([(_keys(values, shift), places) for values, places in parts], k, largest=largest), shift,
                      parts[0][0].dtype)


def between(below: Any, above: Any, way: Any) -> Any:
    """Interpolate linearly by the fraction `way`. Like numpy.quantile, start from the nearer end and round toward it."""
    low, high = below.view("u8"), above.view("u8")  # the span of two may be more than int64 holds
    step = ((high - low) * sys.modules["numpy"].minimum(way, 1 - way)).astype("u8")
    return sys.modules["numpy"].where(way < 0.5, low + step, high - step).view(below.dtype)
