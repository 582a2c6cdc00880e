# SPDX-License-Identifier: AGPL-3.0-or-later
"""Zero-copy NumPy views of the buffers of Arrow arrays, which are imported through the Arrow PyCapsule interface.

Format strings and buffer layouts are those of the Arrow C data interface. PyArrow is not needed.
"""
from __future__ import annotations

import re
from typing import Any, NamedTuple

import numpy as np

from .. import _engine

_NUMBERS = {"c": "i1", "C": "u1", "s": "i2", "S": "u2", "i": "i4", "I": "u4", "l": "i8", "L": "u8", "e": "f2", "f": "f4", "g": "f8"}
TIME_UNITS = {"s": "s", "m": "ms", "u": "us", "n": "ns"}
_PARAMETERS = {"d": r"\d+,-?\d+(,(32|64|128|256))?", "w": r"\d+", "+w": r"\d+"}  # what follows the colon of a format
_DESCRIPTIONS = {"b": "booleans", "u": "strings", "U": "strings", "vu": "strings", "d:": "decimals", "+l": "lists", "+L": "lists",
                 "+w": "lists", "+v": "list views", "+s": "structs", "+m": "maps", "+u": "unions", "tt": "times of day",
                 "ti": "calendar intervals", "_p": "128-bit integers", **dict.fromkeys(("z", "Z", "vz", "w:"), "bytes")}


class Chunk(NamedTuple):
    """Consecutive rows of a column. Row i is null if bit first_bit + i of the validity bitmap is 0; None means that no row is."""

    data: Any
    validity: Any = None
    first_bit: int = 0

    def nulls(self) -> Any:
        """Return a boolean array that is True for null rows."""
        return np.zeros(len(self.data), bool) if self.validity is None else ~_bits(self.validity, self.first_bit, len(self.data))

    def slice(self, start: int, stop: int) -> Chunk:
        byte, bit = divmod(self.first_bit + start, 8)
        return Chunk(self.data[start:stop], None if self.validity is None else self.validity[byte:], bit)


def with_nulls(data: Any, nulls: Any) -> Chunk:
    """Return a chunk whose null rows are those of a boolean array."""
    return Chunk(data, np.packbits(~nulls, bitorder="little") if nulls.any() else None)


def _bits(bitmap: Any, first: int, count: int) -> Any:
    return np.unpackbits(bitmap, count=first + count, bitorder="little")[first:].view(bool)


class Array(NamedTuple):
    """One Arrow array. name is that of the argument, for error messages."""

    name: str
    owner: object
    format: str
    length: int
    null_count: int  # -1: unknown
    offset: int
    addresses: list[int]
    children: list[Array]
    dictionary: Array | None
    field: str | None  # the name of a table's column
    extension: str | None  # the name of an extension type, whose storage the other members describe
    extension_metadata: bytes
    is_ordered: bool  # whether the order of the dictionary's entries is that of the elements

    @property
    def is_list(self) -> bool:
        return self.format in ("+l", "+L")

    @property
    def is_fixed_size_list(self) -> bool:
        return self.format.startswith("+w:")

    def slice(self, start: int, stop: int) -> Array:
        if not 0 <= start <= stop <= self.length:
            raise ValueError(f"{self.name}: is an invalid Arrow array, with rows {start} to {stop} in a child of {self.length} rows")
        null_count = self.null_count if self.null_count == 0 or stop - start == self.length else -1
        return self._replace(offset=self.offset + start, length=stop - start, null_count=null_count)

    def buffer(self, number: int, dtype: Any, start: int, count: int) -> Any:
        """Return elements [start, start + count) of a buffer."""
        dtype = np.dtype(dtype)
        if count == 0:
            return np.empty(0, dtype)
        if count < 0 or not 0 <= number < len(self.addresses) or self.addresses[number] == 0:
            raise ValueError(f"{self.name}: is an invalid Arrow array, whose buffer {number} is missing or has a negative size")
        return _engine.arrow_bytes(self.owner, self.addresses[number] + start * dtype.itemsize, count * dtype.itemsize).view(dtype)

    def _bitmap(self, number: int) -> Any:
        return self.buffer(number, "u1", self.offset // 8, (self.offset % 8 + self.length + 7) // 8)

    def with_validity(self, data: Any) -> Chunk:
        """Return a chunk of data, which has one item per row, with this array's nulls."""
        if self.null_count == 0 or self.length == 0 or not any(self.addresses[:1]):
            return Chunk(data)
        chunk = Chunk(data, self._bitmap(0), self.offset % 8)
        return chunk if self.null_count > 0 or chunk.nulls().any() else Chunk(data)

    def offsets(self) -> Any:
        """Return the length + 1 offsets of lists."""
        dtype = "i4" if self.format == "+l" else "i8"
        return self.buffer(1, dtype, self.offset, self.length + 1) if self.length else np.zeros(1, dtype)

    def fixed_dtype(self) -> Any:
        """Return the NumPy dtype of numbers, booleans, dates, timestamps or durations, and None for other types."""
        kind, unit = self.format[:2], TIME_UNITS.get(self.format[2:3])
        if kind in ("ts", "tD") and unit:
            return np.dtype(f"{'M' if kind == 'ts' else 'm'}8[{unit}]")
        name = {**_NUMBERS, "b": "?", "n": "f8", "tdD": "M8[D]", "tdm": "M8[ms]"}.get(self.format)
        return None if name is None else np.dtype(name)

    def chunk(self) -> Chunk:
        """Return the rows of an array that has a fixed_dtype. Only booleans and 32-bit dates are converted."""
        if self.format == "n":
            return with_nulls(np.zeros(self.length), np.ones(self.length, bool))
        if self.format == "b":
            return self.with_validity(_bits(self._bitmap(1), self.offset % 8, self.length) if self.length else np.empty(0, bool))
        chunk = self.items("i4" if self.format == "tdD" else self.fixed_dtype())
        return chunk._replace(data=chunk.data.astype("M8[D]")) if self.format == "tdD" else chunk

    def items(self, dtype: Any) -> Chunk:
        """Return the rows of an array of any fixed-width type, viewed as dtype."""
        return self.with_validity(self.buffer(1, dtype, self.offset, self.length))

    def unsupported(self, expected: str) -> TypeError:
        """Return the error for a type that cannot be used."""
        if self.extension is not None:
            return TypeError(f"{self.name}: has elements of the Arrow extension type {self.extension!r}, whose meaning is unknown here; "
                             f"cast it to {expected}, or pass its storage if that has the same order and equality")
        found = "categories" if self.dictionary else _DESCRIPTIONS.get(self.format[:2], "elements")
        return TypeError(f"{self.name}: has {found} of Arrow format {self.format!r}; cast it to {expected}")


def _array(name: str, owner: object, fields: tuple[Any, ...]) -> Array:
    form, length, null_count, offset, addresses, children, dictionary, field, extension, metadata, is_ordered = fields
    kind, _, parameters = form.partition(":")
    if kind in _PARAMETERS and not re.fullmatch(_PARAMETERS[kind], parameters):
        raise ValueError(f"{name}: is an invalid Arrow array, with the format {form!r:.40}")
    if kind in ("+l", "+L", "+w") and len(children) != 1:
        raise ValueError(f"{name}: is an invalid Arrow array, whose lists have {len(children)} child arrays")
    if dictionary is not None and _NUMBERS.get(form, "f")[0] == "f":
        raise ValueError(f"{name}: is an invalid Arrow array, whose dictionary has indices of format {form!r:.40}")
    return Array(name, owner, form, length, null_count, offset, addresses, [_array(name, owner, child) for child in children],
                 None if dictionary is None else _array(name, owner, dictionary), field, extension, metadata, bool(is_ordered))


def _columns(table: Array) -> list[Array]:
    if table.with_validity(range(table.length)).validity is not None:
        raise TypeError(f"{table.name}: has null structs; select their field")
    return [child.slice(table.offset, table.offset + table.length) for child in table.children]


def columns_of(structs: list[Array]) -> list[list[Array]]:
    """Return the chunks of each column of a table or struct array."""
    return [list(column) for column in zip(*map(_columns, structs), strict=True)]


def import_chunks(x: object, name: str) -> list[Array]:
    """Return the chunks, at least one, of an Arrow array or stream. Those of a table are structs."""
    owner, chunks = _engine.arrow_import(x, name)
    return [_array(name, owner, fields) for fields in chunks]
