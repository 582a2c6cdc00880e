# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random values, keys and nulls in the containers that the extension reads. The Arrow arrays are built here, so they need no PyArrow."""
import ctypes
import itertools
from typing import Any, NamedTuple

import numpy as np
from arrow_streams import Stream

# On both sides of a byte, a word and a block of nulls, and of the limit for copying a column.
LENGTHS = [1, 2, 7, 8, 9, 63, 64, 65, 130, 257, 1023, 1025, 2049, 3000, 16383, 16385]
FORMATS = {"i1": "c", "u1": "C", "i2": "s", "u2": "S", "i4": "i", "u4": "I", "i8": "l", "u8": "L", "f2": "e", "f4": "f", "f8": "g",
           "M8[us]": "tsu:", "m8[s]": "tDs", "M8[D]": "tdD", "b1": "b"}
NUMBERS = list(FORMATS)[:11]


def pick(random, items):
    return items[random.integers(len(items))]


def nulls_of(random, length):
    """No null, a leading run, a single one, the last row, few, many or all."""
    rows, chances, place = np.arange(length), random.random(length), random.integers(length)
    return pick(random, [rows < 0, rows < 0, rows < place, rows == place, rows == place, rows == length - 1, chances < 0.02, chances < 0.6,
                         rows >= 0])


def numbers_of(random, dtype, length):
    """Small numbers with ties. Some 64-bit integers reach 2**53 in one row, and some exceed it in all."""
    values = (random.integers(0, 100, length) - 40 * (dtype[0] != "u")).astype(dtype)
    if dtype in ("i8", "u8") and (kind := random.integers(6)) < 3:
        if kind == 0:
            return values + np.array(2**60, dtype)
        values[random.integers(length)] = (2**53 - 2 + kind) * (-1 if dtype == "i8" and random.integers(2) else 1)
    return values


# ---- Arrow ----


class Node(NamedTuple):
    """One chunk, with its type."""

    format: str
    length: int
    null_count: int
    offset: int
    buffers: list[Any]
    children: Any = ()
    dictionary: Any = None


class ArrowColumn(Stream):
    """Can be exported repeatedly. The extension reads only the columns of libraries that are known to keep them in memory."""

    __module__, n_children = "nanoarrow", 0

    def __init__(self, nodes):
        super().__init__(len(nodes))
        self.nodes = nodes

    def __len__(self):
        return sum(node.length for node in self.nodes)

    def words(self, words):
        return self.address((ctypes.c_int64 * len(words))(*words))

    def links(self, describe, node):
        """The parent releases these structs, so their own callbacks need only be nonzero."""
        children = self.words([self.words([*describe(child), 1, 0]) for child in node.children])
        return children, 0 if node.dictionary is None else self.words([*describe(node.dictionary), 1, 0])

    def schema(self, node):
        return self.address(ctypes.c_char_p(node.format.encode())), 0, 0, 0, len(node.children), *self.links(self.schema, node)

    def array(self, node):
        buffers = self.words([0 if each is None else each.ctypes.data for each in node.buffers])
        return *node[1:4], len(node.buffers), len(node.children), buffers, *self.links(self.array, node)

    def get_schema(self, _stream, schema):
        self.sent = 0
        return self.export(schema, *self.schema(self.nodes[0]))

    def get_next(self, stream, array):
        if self.sent == self.chunks:
            return super().get_next(stream, array)
        self.sent += 1
        return self.export(array, *self.array(self.nodes[self.sent - 1]))


class ArrowTable(ArrowColumn):
    __module__, n_children = "nanoarrow", 0

    @property
    def columns(self):
        return [None] * len(self.nodes[0].children)


def _bitmap(flags):
    return np.packbits(flags, bitorder="little")


def _string_buffers(strings, form):
    encoded = [each.encode() for each in strings]
    ends, text = np.cumsum([0, *map(len, encoded)]), np.frombuffer(b"".join(encoded), "u1")
    if form != "vu":
        return [ends.astype("i4" if form == "u" else "i8"), text if len(text) else None]
    views = [np.int32(len(each)).tobytes() + (each.ljust(12, b"\0") if len(each) <= 12 else each[:4] + np.int32([0, start]).tobytes())
             for each, start in zip(encoded, ends, strict=False)]
    return [np.frombuffer(b"".join(views), "u1"), text, np.array([len(text)], "i8")]


def node_of(random, values, nulls, form):
    """Return a slice of a longer array, whose other rows have other values and nulls. Its nulls may not have been counted."""
    offset = pick(random, [0, 0, 3, 8, 13]) if len(values) else 0
    stored = np.concatenate([np.resize(values[::-1], offset), values, values[:1]])
    validity = _bitmap(~np.concatenate([random.random(offset) < 0.5, nulls, [True]]))
    if form in ("u", "U", "vu"):
        buffers = _string_buffers(stored, form)
    else:
        buffers = [_bitmap(stored) if form == "b" else stored.astype("i4") if form == "tdD" else stored]
    has_bitmap = nulls.any() or random.integers(2)
    return Node(form, len(values), pick(random, [int(nulls.sum()), -1]), offset, [validity if has_bitmap else None, *buffers])


def slices_of(random, length):
    """One to four consecutive slices, which may be empty."""
    return [slice(*ends) for ends in itertools.pairwise([0, *sorted(random.integers(0, length + 1, pick(random, [0, 0, 1, 3]))), length])]


def arrow_column(random, values, nulls, form=None):
    """The chunks have buffers of their own, or are adjacent in one."""
    form, parts = form or FORMATS[values.dtype.str[1:]], slices_of(random, len(values))
    if random.integers(3):
        return ArrowColumn([node_of(random, values[rows], nulls[rows], form) for rows in parts])
    whole = node_of(random, values, nulls, form)
    return ArrowColumn([whole._replace(length=rows.stop - rows.start, offset=whole.offset + rows.start, null_count=-1) for rows in parts])


def arrow_dictionary(random, entries, positions, nulls, form):
    """The last entry is null. The chunks share their dictionary, have different slices of one buffer, or have their own."""
    nodes, index, twice = [], pick(random, ["i2", "u2", "i4", "i8", *["i1", "u1"] * (len(entries) < 128)]), None
    for rows in slices_of(random, len(positions)):
        if twice is None or random.integers(3) == 0:
            stored = np.tile(random.permutation(len(entries)), 2)
            twice = node_of(random, entries[stored], stored == len(entries) - 1, form)
        first = random.integers(2)
        order = stored[first:first + len(entries)]
        dictionary = twice._replace(length=len(entries), null_count=1, offset=twice.offset + first)
        indices = np.argsort(order)[positions[rows]].astype(index)
        nodes.append(node_of(random, indices, nulls[rows], FORMATS[index])._replace(dictionary=dictionary))
    return ArrowColumn(nodes)


def arrow_table(random, columns):
    """columns has pairs of values and nulls. The structs have offsets, and so have their fields."""
    nodes = []
    for rows in slices_of(random, len(columns[0][0])):
        skipped = random.integers(rows.start + 1) % 11
        longer = slice(rows.start - skipped, rows.stop)
        fields = [node_of(random, values[longer], nulls[longer], FORMATS[values.dtype.str[1:]]) for values, nulls in columns]
        nodes.append(Node("+s", rows.stop - rows.start, 0, skipped, [None], fields))
    return ArrowTable(nodes)


# ---- NumPy and pandas ----


def strided(random, values):
    """Return equal values that are contiguous, reversed in memory, spaced out, or a field of packed records."""
    records = np.empty(len(values), [("value", values.dtype), ("flag", "u1")])
    records["value"] = values
    return pick(random, [values, values, values[::-1].copy()[::-1], values.repeat(2)[::2], records["value"]])


def pandas_column(random, pd, values, nulls):
    """A nullable column hides other values behind its nulls. pandas has none of float16, so NaN stands for those nulls."""
    if values.dtype == "f2":
        return pd.Series(np.where(nulls, np.float16("nan"), values))
    if not nulls.any() and random.integers(2):
        return pd.Series(strided(random, values), copy=False)
    array = {"f": pd.arrays.FloatingArray, "b": pd.arrays.BooleanArray}.get(values.dtype.kind, pd.arrays.IntegerArray)
    return pd.Series(array(strided(random, values), strided(random, nulls)), copy=False)
