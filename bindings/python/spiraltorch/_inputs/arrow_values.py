# SPDX-License-Identifier: AGPL-3.0-or-later
"""Decodes Arrow's types to NumPy's numbers, booleans and times. Any other type raises a TypeError that names it."""
from __future__ import annotations

import json
import math
import sys
from typing import Any

import numpy as np

from .arrow import TIME_UNITS, Array, Chunk, with_nulls

NDArray = np.ndarray[Any, Any]

_RANKABLE = "a float, integer, date, timestamp or duration type"
_TENSOR = "arrow.fixed_shape_tensor"


def joined(chunks: list[Chunk]) -> tuple[NDArray, NDArray | None]:
    """Return the rows of all chunks, and their nulls or None. A single chunk is not copied."""
    values = chunks[0].data if len(chunks) == 1 else np.concatenate([chunk.data for chunk in chunks])
    return values, np.concatenate([chunk.nulls() for chunk in chunks]) if any(chunk.validity is not None for chunk in chunks) else None


def _child(array: Array, number: int = 0) -> Array:
    if number >= len(array.children):
        raise ValueError(f"{array.name}: is an invalid Arrow array, which lacks a child array")
    return array.children[number]


def _decimals(arrays: list[Array]) -> list[Chunk]:
    """Return int64 if the scale is 0 and all values fit, else the nearest float64."""
    _precision, scale, *bits = map(int, arrays[0].format[2:].split(","))
    size = bits[0] // 8 if bits else 16
    if abs(scale) > 200:
        raise arrays[0].unsupported("float64")
    items, nulls = joined([array.items(f"V{size}") for array in arrays])
    nulls = np.zeros(len(items), bool) if nulls is None else nulls
    words = items.view(f"i{min(size, 8)}").reshape(len(items), max(size // 8, 1))[:, ::1 if sys.byteorder == "little" else -1]
    values = np.where(nulls, 0, words[:, 0]).astype("i8", copy=False)
    fits = bool(((words[:, 1:] == values[:, None] >> 63).all(axis=1) | nulls).all())
    if fits and 0 < scale <= 22 and (values.size == 0 or -10**15 < values.min() <= values.max() < 10**15):
        values = values / 10.0**scale  # both are exact, so the quotient is correctly rounded, and distinct for distinct values
    elif not (fits and scale == 0):
        distinct, positions = np.unique(items[~nulls], return_inverse=True)
        floats = np.array([int.from_bytes(item, sys.byteorder, signed=True) * 10**max(-scale, 0) / 10**max(scale, 0)
                           for item in distinct.tolist()], "f8")
        if len(np.unique(floats)) < len(floats):
            raise ValueError(f"{arrays[0].name}: has decimals that differ only beyond the precision of float64; cast them to float64 to "
                             "rank them as equal")
        values = np.zeros(len(items))
        values[~nulls] = floats[positions]
    return [with_nulls(values, nulls)]


def looked_up(values: NDArray, null_entries: NDArray | None, positions: Chunk) -> Chunk:
    """Return the entries at a chunk of the positions that entries_of gives."""
    if len(values) == 0:
        return positions._replace(data=np.zeros(len(positions.data), values.dtype))
    nulls = positions.nulls() if null_entries is None else positions.nulls() | null_entries.take(positions.data, mode="clip")
    return with_nulls(values.take(positions.data, mode="clip"), nulls)


def _runs(array: Array) -> Chunk:
    """Return the number of each row's run."""
    if _child(array).format not in ("s", "i", "l"):
        raise ValueError(f"{array.name}: is an invalid Arrow array, whose run ends are not integers")
    return Chunk(np.searchsorted(_child(array).chunk().data, np.arange(array.offset, array.offset + array.length), "right"))


def entries_of(arrays: list[Array]) -> tuple[list[Array], list[Chunk]]:
    """Return the entries of a dictionary-encoded or run-end-encoded column, and each row's position in their concatenation.

    Consecutive chunks that share their entries list them once. Raises ValueError if an index is outside its dictionary.
    """
    distinct: list[Array] = []
    positions, total = [], 0
    for array in arrays:
        entries, chunk = (_child(array, 1), _runs(array)) if array.dictionary is None else (array.dictionary, array.chunk())
        if not distinct or entries != distinct[-1]:
            distinct.append(entries)
            total += entries.length
        used = chunk.data if chunk.validity is None else chunk.data[~chunk.nulls()]
        if used.size and not 0 <= used.min() <= used.max() < entries.length:
            raise ValueError(f"{array.name}: is an invalid Arrow array, with an index outside its dictionary")
        positions.append(chunk._replace(data=chunk.data.astype("i8") + (total - entries.length)))
    return distinct, positions


def _converted(chunks: list[Chunk], dtype: str) -> list[Chunk]:
    return [chunk._replace(data=chunk.data.astype(dtype)) for chunk in chunks]


def decode(arrays: list[Array]) -> list[Chunk]:
    """Return the chunks of a column of scalars as numbers, booleans or times, without a copy if NumPy has their type."""
    first = arrays[0]
    if first.extension == "arrow.bool8" and first.format == "c":
        return _converted([array.chunk() for array in arrays], "?")
    if first.extension is not None:
        raise first.unsupported(_RANKABLE)
    if first.dictionary is not None or first.format == "+r":
        entries, positions = entries_of(arrays)
        decoded = joined(decode(entries))
        return [looked_up(*decoded, chunk) for chunk in positions]
    if first.fixed_dtype() is not None:
        return [array.chunk() for array in arrays]
    if first.format.startswith("d:"):
        return _decimals(arrays)
    if first.format in ("tts", "ttm", "ttu", "ttn"):  # times of day become durations since midnight
        unit = first.format[2]
        return _converted([array.items("i4" if unit in "sm" else "i8") for array in arrays], f"m8[{TIME_UNITS[unit]}]")
    raise first.unsupported(_RANKABLE)


def has_own_order(arrays: list[Array]) -> bool:
    """Return whether the chunks of a column have, at any level, an ordered dictionary whose entries are not in ascending order."""
    first = arrays[0]
    if first.dictionary is None:
        return any(has_own_order([_child(array, number) for array in arrays]) for number in range(len(first.children)))
    entries = [array.dictionary for array in arrays if array.dictionary is not None]
    distinct = [each for number, each in enumerate(entries) if number == 0 or each != entries[number - 1]]
    if first.is_ordered:
        for chunk in decode(distinct):
            values = chunk.data[~chunk.nulls() & (chunk.data == chunk.data)]  # the NaN policy ranks the others
            if (values[1:] < values[:-1]).any():
                return True
    return has_own_order(distinct)


def _tensor_layout(array: Array) -> tuple[list[int], list[int]]:
    """Return the stored shape of a fixed-shape tensor, and the order of its axes."""
    try:
        metadata = json.loads(array.extension_metadata)
        shape, order = metadata["shape"], metadata.get("permutation") or list(range(len(metadata["shape"])))
        if min(shape, default=0) >= 0 and math.prod(shape) == int(array.format[3:]) and sorted(order) == list(range(len(shape))):
            return shape, order
    except (ValueError, TypeError, KeyError):
        pass
    raise ValueError(f"{array.name}: is an invalid Arrow array, whose tensors do not match their metadata")


def is_nested(array: Array) -> bool:
    """Return whether each row has the same number of items by its type."""
    return array.is_fixed_size_list and array.extension in (None, _TENSOR)


def _items_of_lists(arrays: list[Array]) -> tuple[list[Array], int]:
    """Return the items of variable-length lists, and the one length that they all have."""
    offsets = [array.offsets() for array in arrays]
    lengths = np.concatenate([np.diff(ends) for ends in offsets])
    has_nulls = any(array.with_validity(range(array.length)).validity is not None for array in arrays)
    if has_nulls or (lengths != lengths[:1]).any():
        raise ValueError(f"{arrays[0].name}: has null lists or lists of different lengths, which a matrix cannot hold; drop or pad them")
    return ([_child(array).slice(int(ends[0]), int(ends[-1])) for array, ends in zip(arrays, offsets, strict=True)],
            int(lengths[0]) if len(lengths) else 0)


def values_of(arrays: list[Array]) -> tuple[NDArray, NDArray | None]:
    """Return the values of a column, and its nulls or None. Each level of lists adds an axis, and a null row is a row of nulls."""
    first = arrays[0]
    if is_nested(first):
        width = int(first.format[3:])
        items = [_child(array).slice(array.offset * width, (array.offset + array.length) * width) for array in arrays]
    elif first.is_list and first.extension is None:
        items, width = _items_of_lists(arrays)
    else:
        return joined(decode(arrays))
    values, nulls = values_of(items)
    stored, order = _tensor_layout(first) if first.extension == _TENSOR else ([width], [0])
    shape = (sum(array.length for array in arrays), *stored, *values.shape[1:])
    axes = (0, *(axis + 1 for axis in order), *range(len(stored) + 1, len(shape)))
    nulls = None if nulls is None else nulls.reshape(shape)
    if any(array.null_count != 0 for array in arrays):
        rows = np.concatenate([array.with_validity(range(array.length)).nulls() for array in arrays])
        nulls = np.broadcast_to(rows.reshape(len(rows), *[1] * (len(shape) - 1)), shape) | (False if nulls is None else nulls)
    return values.reshape(shape).transpose(axes), None if nulls is None else nulls.transpose(axes)
