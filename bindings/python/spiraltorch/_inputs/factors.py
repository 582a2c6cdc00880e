# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads inputs as keys: the distinct keys in order of first appearance, and each row's position among them as an int32 code.

A key needs only equality, so this takes more types than can be ranked. Any other type raises a TypeError that names it.
"""
from __future__ import annotations

import decimal
import json
import sys
import uuid
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from . import arrow, arrow_values
from .adapter import read
from .arrow import Array, Chunk
from .base import Input, NDArray
from .lists import objects_of

_FIXED, _OFFSETS, _VIEWS = range(3)  # ST_KEYS_*
_TEXT, _BYTES = ("u", "U", "vu"), ("z", "Z", "vz")
_EXACT = {str, bytes, int, type(None)}  # types of keys that need no normalization
_KEY_TYPES = "an integer, string, timestamp or duration type"


class Factors(NamedTuple):
    keys: NDArray  # the entry of the null key is arbitrary
    null_code: int  # -1 if no key is null
    codes: NDArray

    def keys_with_null(self) -> NDArray:
        """Return the keys. The null key is NaN or NaT if the dtype has one, and otherwise None in an object array."""
        if self.null_code < 0:
            return self.keys
        keys = self.keys.astype(self.keys.dtype if self.keys.dtype.kind in "fMm" else object)
        keys[self.null_code] = None
        return keys

    def converted(self, convert: Callable[[Any], object]) -> Factors:
        """Return the same groups with other Python objects as keys. convert must not make two keys equal."""
        keys = [None if code == self.null_code else convert(key) for code, key in enumerate(self.keys.tolist())]
        return self._replace(keys=objects_of(keys))


def of_fixed(chunks: list[Chunk]) -> Factors:
    """Factorize NumPy arrays of one dtype."""
    pieces = [(_FIXED, len(data), np.ascontiguousarray(data).view("u1"), data.itemsize, (), *nulls) for data, *nulls in chunks]
    return Factors(*_engine.factorize(tuple(pieces), chunks[0].data)[:3])


def merged(keys: NDArray, codes: NDArray, name: str = "by") -> Factors:
    """Make one key of all null objects, and of equal tensors. The rows are read again only if two groups join."""
    objects, null_code, own, _ = _read_keys(objects_of([_normalized(key, name) for key in keys]), name)
    return Factors(objects, null_code, codes if len(objects) == len(keys) else own.take(codes))


def _of_categories(chunks: list[Chunk], categories: NDArray) -> Factors:
    """Factorize positions in an array of distinct keys."""
    found = of_fixed(chunks)
    return found._replace(keys=categories[found.keys] if len(categories) else np.zeros(len(found.keys), categories.dtype))


def _of_table(parts: Sequence[Factors], name: str) -> Factors:
    """With several columns, the keys are tuples, with None for nulls."""
    if not parts:
        raise ValueError(f"{name}: has no columns")
    if len(parts) == 1:
        return parts[0]
    starts = np.cumsum([0, *(len(part.keys) for part in parts)])
    fields, codes = _engine.combine_keys([(np.arange(*starts[i:i + 2], dtype="i4"), part.codes) for i, part in enumerate(parts)])
    keys, tuples = np.empty(starts[-1], object), np.empty(len(fields[0]), object)
    for start, part in zip(starts, parts, strict=False):
        is_time = part.keys.dtype.kind in "Mm"  # a cast would turn some times into integers
        keys[start:start + len(part.keys)] = objects_of(part.keys) if is_time else part.keys
        if part.null_code >= 0:
            keys[start + part.null_code] = None
    _engine.key_tuples(keys, np.stack(fields, 1), len(parts), tuples)
    return Factors(tuples, -1, codes)


# ---- Arrow ----


def _string_piece(array: Array) -> tuple[object, ...]:
    _, validity, first_bit = array.with_validity(range(array.length))
    if array.format[0] != "v":
        offsets = array.offsets()
        return _OFFSETS, array.length, offsets, offsets.itemsize, (array.buffer(2, "u1", 0, int(offsets[-1])),), validity, first_bit
    sizes = array.buffer(len(array.addresses) - 1, "i8", 0, len(array.addresses) - 3 if array.length else 0)
    buffers = tuple(array.buffer(2 + i, "u1", 0, size) for i, size in enumerate(sizes.tolist()))
    return _VIEWS, array.length, array.buffer(1, "u1", 16 * array.offset, 16 * array.length), 16, buffers, validity, first_bit


def _of_strings(arrays: list[Array]) -> Factors:
    return Factors(*_engine.factorize(tuple(map(_string_piece, arrays)), str if arrays[0].format in _TEXT else bytes)[:3])


def _of_entries(entries: list[Array], positions: list[Chunk]) -> Factors:
    """Factorize entries[i] at positions[i], for each chunk i. The entries may differ by chunk, and have duplicates and nulls."""
    distinct, starts = arrow_values.distinct_entries(entries, positions)
    found = _of_arrow(distinct)
    chunks = []
    for chunk, array, start in zip(positions, entries, starts, strict=True):
        codes = found.codes[start:start + array.length].take(chunk.data, mode="clip") if array.length else np.zeros_like(chunk.data, "i4")
        chunks.append(arrow.with_nulls(codes, chunk.nulls() | (codes == found.null_code)))
    return _of_categories(chunks, found.keys)


def _of_bytes(arrays: list[Array], size: int, convert: Callable[[bytes], object] = bytes) -> Factors:
    return of_fixed([array.items(f"V{size}") for array in arrays]).converted(convert)


def _of_decimals(arrays: list[Array]) -> Factors:
    _precision, scale, *bits = map(int, arrays[0].format[2:].split(","))
    return _of_bytes(arrays, bits[0] // 8 if bits else 16,
                     lambda key: decimal.Decimal(f"{int.from_bytes(key, sys.byteorder, signed=True)}e{-scale}"))


def _of_intervals(arrays: list[Array], pandas: Any, closed: str) -> Factors:
    """pandas stores both ends in a struct. Those of a null interval are arbitrary."""
    nulls = np.concatenate([array.with_validity(range(array.length)).nulls() for array in arrays])
    ends = _of_table([_of_arrow(column) for column in arrow.columns_of([array._replace(null_count=0) for array in arrays])], "")
    zone = arrays[0].children[0].format[4:] or None if arrays[0].children[0].format.startswith("ts") else None

    def end(value: object) -> object:
        if isinstance(value, np.datetime64):
            return pandas.Timestamp(value) if zone is None else pandas.Timestamp(value, tz="UTC").tz_convert(zone)
        return pandas.Timedelta(value) if isinstance(value, np.timedelta64) else value

    found = _of_categories([arrow.with_nulls(ends.codes, nulls)], ends.keys)
    return found.converted(lambda key: pandas.Interval(*map(end, key), closed))


def _of_extension(arrays: list[Array]) -> Factors:
    first, pandas = arrays[0], sys.modules.get("pandas")
    storage = [array._replace(extension=None) for array in arrays]
    if first.extension == "arrow.bool8" and first.format == "c":
        return of_fixed(arrow_values.decode(arrays))
    if first.extension == "arrow.uuid" and first.format == "w:16":
        return _of_bytes(storage, 16, lambda key: uuid.UUID(bytes=key))
    if first.extension == "arrow.json" and first.format in _TEXT:
        return _of_strings(storage)
    if first.extension == "pandas.period" and first.format == "l" and pandas is not None:
        frequency = json.loads(first.extension_metadata)["freq"]
        return _of_arrow(storage).converted(lambda key: pandas.Period(ordinal=key, freq=frequency))
    if first.extension == "pandas.interval" and first.format == "+s" and len(first.children) == 2 and pandas is not None:
        return _of_intervals(storage, pandas, json.loads(first.extension_metadata)["closed"])
    raise first.unsupported(_KEY_TYPES)


def _of_arrow(arrays: list[Array]) -> Factors:
    first = arrays[0]
    if first.extension is not None:
        return _of_extension(arrays)
    if first.dictionary is not None:
        return _of_entries([array.dictionary for array in arrays if array.dictionary is not None], [array.chunk() for array in arrays])
    if first.format in _TEXT + _BYTES:
        return _of_strings(arrays)
    if first.fixed_dtype() is not None or first.format in ("tts", "ttm", "ttu", "ttn"):
        return of_fixed(arrow_values.decode(arrays))
    if first.format.startswith("d:"):
        return _of_decimals(arrays)
    if first.format.startswith("w:") and int(first.format[2:]) > 0:
        return _of_bytes(arrays, int(first.format[2:]))
    if first.format in ("_pli128", "_plu128"):  # polars' Int128 and UInt128
        return _of_bytes(arrays, 16, lambda key: int.from_bytes(key, sys.byteorder, signed=first.format == "_pli128"))
    if first.format == "+r" and len(first.children) == 2:
        return _of_entries([array.children[1] for array in arrays], [arrow_values.runs(array) for array in arrays])
    if first.format == "+s":
        return _of_table([_of_arrow(column) for column in arrow.columns_of(arrays)], first.name)
    raise first.unsupported(_KEY_TYPES)


def _is_text(array: Array) -> bool:
    entries = array.dictionary or (array.children[1] if array.format == "+r" and len(array.children) == 2 else None)
    return array.format in _TEXT if entries is None else _is_text(entries)


# ---- Python objects ----


def _with_none(key: object) -> object:
    """Replace every kind of null by None, in tuples too. NaN does not equal itself, so each one would be a group."""
    if isinstance(key, tuple):
        parts = tuple(map(_with_none, key))
        return parts if any(part is not old for part, old in zip(parts, key, strict=True)) else key
    return None if type(key).__name__ == "NAType" or key != key else key


def _normalized(key: Any, name: str) -> object:
    """Tensors are hashed by their address. NumPy's types, and subclasses such as quantities, are hashed by value if at all."""
    if type(key) in _EXACT:
        return key
    is_tensor = hasattr(key, "ndim") and hasattr(type(key), "item") and not isinstance(key, (np.generic, np.ndarray))
    if is_tensor and key.ndim > 0:
        raise TypeError(f"{name}: has arrays as keys; convert them to tuples, or pass a list of key columns")
    return _with_none(key.item() if is_tensor else key)


def _read_keys(column: object, name: str) -> Any:
    try:
        return _engine.read_keys(column, name)
    except TypeError as error:
        raise TypeError(f"{name}: expected one hashable key per row ({error}); convert lists to tuples, or pass a list of key "
                        "columns") from None


def by_hash(column: object, name: str) -> Any:
    """Return the Factors of the extension's reader, or None if it declines the column. It takes every vector of objects."""
    found = _read_keys(column, name)
    return found and (merged(found[0], found[2], name) if found[3] else Factors(*found[:3]))


def of_list(items: Sequence[object], name: str) -> Factors:
    """Factorize a list of keys. They stay Python objects unless all are integers: NumPy would turn mixed keys into strings or floats."""
    found: Factors = by_hash(objects_of(items), name)
    are_integers = all(isinstance(key, (int, np.integer)) and not isinstance(key, np.timedelta64) for key in found.keys)
    integers = np.array(found.keys.tolist()) if are_integers else found.keys
    return found._replace(keys=integers) if integers.dtype.kind in "iub" else found


# ---- Inputs ----


def _of_categorical(codes: NDArray, categories: Input) -> Factors:
    """Only the categories that are used are converted."""
    found = of_fixed([arrow.with_nulls(codes, codes < 0)])
    entries = of_input(read(categories.source.take(found.keys), categories.name) if categories.shape[0] else categories)
    return found._replace(keys=entries.keys[entries.codes] if len(entries.codes) else np.zeros(len(found.keys), entries.keys.dtype))


def has_columns(data: Input) -> bool:
    """Return whether an input is a table whose columns can be read one by one. One that only NumPy can view is a matrix."""
    return data.is_table and data.columns() != [data]


def _with_none_at(values: NDArray, is_missing: NDArray | None) -> NDArray:
    if is_missing is None:
        return values
    objects = values.astype(object)
    objects[is_missing] = None
    return objects


def elements_of(data: Input) -> NDArray:
    """Return the values of an input, whose strings are decoded too. If any is missing, they are Python objects with None for those."""
    if has_columns(data) and data.shape[1] > 0:
        return np.stack([elements_of(column).astype(object) for column in data.columns()], 1)
    if data.categorical is None and (data.arrow is None or not _is_text(data.arrow[0])):
        return _with_none_at(data.values, data.missing)
    found = of_input(data)
    return found.keys_with_null()[found.codes]


def of_input(data: Input) -> Factors:
    """Factorize a column, or the rows of a table. Nulls, NaN, NaT and masked elements are one key."""
    if has_columns(data):
        return _of_table([of_input(column) for column in data.columns()], data.name)
    found: Factors = by_hash(data.source, data.name)
    if found is not None:
        return found
    if data.arrow is not None:
        return _of_arrow(data.arrow)
    if data.ndim != 1:
        raise ValueError(f"{data.name}: has {data.ndim} axes; expected one key per row, or a list of such columns")
    if (categorical := data.categorical) is not None:
        return _of_categorical(*categorical)
    if hasattr(data.source, "factorize") and data.type_name.startswith(("period", "interval")):  # pandas would make an object of each row
        codes, distinct = data.source.factorize()
        return _of_categories([arrow.with_nulls(codes, codes < 0)], np.asarray(distinct, object))
    values, is_missing = data.values, data.missing
    if values.dtype.kind in "iubfMmSU" and 0 < values.itemsize and values.dtype.type is not np.longdouble:
        return of_fixed([Chunk(values) if is_missing is None else arrow.with_nulls(values, is_missing)])
    found = by_hash(objects_of(_with_none_at(values, is_missing).tolist()), data.name)
    return found
