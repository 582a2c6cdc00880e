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
from .arrow import Array
from .arrow_values import joined
from .base import Input, NDArray
from .lists import objects_of

_TEXT, _BYTES = ("u", "U", "vu"), ("z", "Z", "vz")
_EXACT = {str, bytes, int, type(None)}  # types of keys that need no normalization
_KEY_TYPES = "an integer, string, timestamp or duration type"


class Factors(NamedTuple):
    keys: NDArray  # the entry of the null key is arbitrary
    null_code: int  # -1 if no key is null
    codes: NDArray

    def converted(self, convert: Callable[[Any], object]) -> Factors:
        """Return the same groups with other Python objects as keys. convert must not make two keys equal."""
        keys = [None if code == self.null_code else convert(key) for code, key in enumerate(self.keys.tolist())]
        return self._replace(keys=objects_of(keys))


def _of_vector(values: NDArray, nulls: NDArray | None) -> Factors:
    return Factors(*_engine.encode_keys(values if nulls is None else (values, nulls))[:3])


def merged(keys: NDArray, codes: NDArray, name: str = "by") -> Factors:
    """Make one key of all null objects, and of equal tensors. The rows are read again only if two groups join."""
    objects, null_code, own, _ = _engine.encode_keys(objects_of([_normalized(key, name) for key in keys]))
    return Factors(objects, null_code, codes if len(objects) == len(keys) else own.take(codes))


def _of_categories(positions: NDArray, nulls: NDArray | None, categories: NDArray) -> Factors:
    """Factorize positions in an array of distinct keys."""
    found = _of_vector(positions, nulls)
    return found._replace(keys=categories[found.keys] if len(categories) else np.zeros(len(found.keys), categories.dtype))


def _of_table(parts: Sequence[Factors], name: str) -> Factors:
    """With several columns, the keys are tuples, with None for nulls."""
    if not parts:
        raise ValueError(f"{name}: has no columns")
    if len(parts) == 1:
        return parts[0]
    # A cast would turn some times into integers.
    fields, codes = _engine.combine_keys([part._replace(keys=objects_of(part.keys) if part.keys.dtype.kind in "Mm" else
                                                        part.keys.astype(object)) for part in parts])
    return Factors(_engine.key_tuples(fields), -1, codes)


# ---- Arrow ----


def _of_bytes(arrays: list[Array], size: int, convert: Callable[[bytes], object] = bytes) -> Factors:
    found = _of_vector(*joined([array.items(f"S{size}") for array in arrays]))
    return found._replace(keys=found.keys.view(f"V{size}")).converted(convert)  # a string would lose its trailing zeros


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

    return _of_categories(ends.codes, nulls, ends.keys).converted(lambda key: pandas.Interval(*map(end, key), closed))


def _of_extension(arrays: list[Array]) -> Factors:
    first, pandas = arrays[0], sys.modules.get("pandas")
    storage = [array._replace(extension=None) for array in arrays]
    if first.extension == "arrow.bool8" and first.format == "c":
        return _of_vector(*joined(arrow_values.decode(arrays)))
    if first.extension == "arrow.uuid" and first.format == "w:16":
        return _of_bytes(storage, 16, lambda key: uuid.UUID(bytes=key))
    if first.extension == "arrow.json" and first.format in _TEXT:
        return _of_arrow(storage)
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
    if first.dictionary is not None or (first.format == "+r" and len(first.children) == 2):
        entries, positions = arrow_values.entries_of(arrays)
        distinct, null_code, codes = _of_arrow(entries)
        return _of_categories(*joined([arrow_values.looked_up(codes, codes == null_code, chunk) for chunk in positions]), distinct)
    if found := _engine.encode_keys([(each.format, each.length, each.null_count, each.offset, each.addresses) for each in arrays]):
        return Factors(*found[:3])
    if first.format in _TEXT + _BYTES:
        if any(array.length for array in arrays):
            raise ValueError(f"{first.name}: is an invalid Arrow array, whose strings lack a buffer or have a negative size")
        return _of_vector(np.empty(0, object), None)
    if first.fixed_dtype() is not None or first.format in ("tts", "ttm", "ttu", "ttn"):
        return _of_vector(*joined(arrow_values.decode(arrays)))
    if first.format.startswith("d:"):
        return _of_decimals(arrays)
    if first.format.startswith("w:") and int(first.format[2:]) > 0:
        return _of_bytes(arrays, int(first.format[2:]))
    if first.format in ("_pli128", "_plu128"):  # polars' Int128 and UInt128
        return _of_bytes(arrays, 16, lambda key: int.from_bytes(key, sys.byteorder, signed=first.format == "_pli128"))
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


def by_hash(column: object, name: str) -> Any:
    """Return the Factors of the extension's reader, or None if it declines the column. It takes every vector of objects."""
    try:
        found = _engine.read_keys(column, name)
    except TypeError as error:
        raise TypeError(f"{name}: expected one hashable key per row ({error}); convert lists to tuples, or pass a list of key "
                        "columns") from None
    return found and (merged(found[0], found[2], name) if found[3] else Factors(*found[:3]))


def of_list(items: Sequence[object], name: str) -> Factors:
    """Factorize a list of keys. They stay Python objects unless all are integers: NumPy would turn mixed keys into strings or floats."""
    found: Factors = by_hash(objects_of(items), name)
    are_integers = all(isinstance(key, (int, np.integer)) and not isinstance(key, np.timedelta64) for key in found.keys)
    integers = np.array(found.keys.tolist()) if are_integers else found.keys
    return found._replace(keys=integers) if integers.dtype.kind in "iub" else found


# ---- Inputs ----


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
    (keys,), codes = _engine.combine_keys([of_input(data)])
    return np.asarray(keys[codes])


def of_input(data: Input) -> Factors:
    """Factorize a column, or the rows of a table. Nulls, NaN, NaT and masked elements are one key."""
    if has_columns(data):
        return _of_table([of_input(column) for column in data.columns()], data.name)
    if hashed := by_hash(data.source, data.name):
        return Factors(*hashed)
    if data.arrow is not None:
        return _of_arrow(data.arrow)
    if data.ndim != 1:
        raise ValueError(f"{data.name}: has {data.ndim} axes; expected one key per row, or a list of such columns")
    if data.categorical is not None:  # only the categories that are used are converted
        codes, categories = data.categorical
        found = _of_vector(codes, codes < 0)
        entries = of_input(read(categories.source.take(found.keys), data.name) if categories.shape[0] else categories)
        return found._replace(keys=entries.keys[entries.codes] if categories.shape[0] else np.zeros(len(found.keys), entries.keys.dtype))
    if hasattr(data.source, "factorize") and data.type_name.startswith(("period", "interval")):  # pandas would make an object of each row
        codes, distinct = data.source.factorize()
        return _of_categories(codes, codes < 0, np.asarray(distinct, object))
    values, is_missing = data.values, data.missing
    if values.dtype != object and (encoded := _engine.encode_keys(values if is_missing is None else (values, is_missing))):
        return Factors(*encoded[:3])
    return Factors(*by_hash(objects_of(_with_none_at(values, is_missing).tolist()), data.name))
