# SPDX-License-Identifier: AGPL-3.0-or-later
"""What Dask and Spark tasks send each other about groups: their distinct keys, and tables whose rows refer to those keys by position.

A message is split into buckets by the hash of its keys, and each reducer merges the messages of one bucket. So a shuffle moves a few
arrays per task, and each key once.
"""
from __future__ import annotations

import dataclasses
import datetime
import numbers
import zlib
from collections.abc import Sequence
from typing import Any

import numpy as np

from .._inputs.base import NDArray
from .._select.keys import Keys
from .shards import unified

Table = tuple[NDArray, ...]  # columns of one length; the first has each row's group
TableName = tuple[int, str]  # the number of the value column, and what the table holds

_EPOCH = datetime.datetime(1970, 1, 1)


class KeyColumns:
    """Columns of group keys, which keep their library's types. A subclass implements __len__, columns, take and concatenate."""

    def __len__(self) -> int:
        raise NotImplementedError

    def columns(self) -> list[Any]:
        raise NotImplementedError

    def take(self, rows: NDArray) -> KeyColumns:
        raise NotImplementedError

    def concatenate(self, others: Sequence[Any]) -> KeyColumns:
        raise NotImplementedError

    def encode(self) -> tuple[int, NDArray]:
        """Return the number of groups, and each row's group. Groups are numbered in order of first appearance."""
        columns = self.columns()
        if not columns:
            return min(len(self), 1), np.zeros(len(self), "i4")
        distinct, codes = Keys(columns if len(columns) > 1 else columns[0]).factorize()
        return len(distinct[0] if len(columns) > 1 else distinct), codes

    def distinct(self) -> tuple[KeyColumns, NDArray]:
        """Return the first row of each group, and each row's group."""
        count, codes = self.encode()
        first, seen, start, step = np.empty(count, "i8"), 0, 0, 4 * count
        while seen < count:  # which mostly ends long before the last row
            highest = np.maximum(np.maximum.accumulate(codes[start:start + step]), seen - 1)
            new = np.flatnonzero(np.diff(highest, prepend=seen - 1))
            first[seen:seen + len(new)] = new + start
            seen, start, step = seen + len(new), start + step, 2 * step
        return self.take(first), codes

    def hashes(self) -> NDArray:
        """Return a uint64 for each row. Equal keys have equal hashes in all processes, even if their dtypes differ."""
        combined = np.zeros(len(self), "u8")
        for column in self.columns():
            distinct, codes = Keys(column).factorize()
            combined = mixed(combined + _as_floats(distinct).view("u8")[codes])
        return combined


def renumber(groups: NDArray, is_kept: NDArray) -> NDArray:
    """Number groups from 0 again, after the others and their rows have been dropped."""
    return groups if is_kept.all() else (np.cumsum(is_kept, dtype="i4") - np.int32(1)).take(groups)


def mixed(bits: NDArray) -> NDArray:
    """Return a bijective hash of each uint64, in which every input bit affects all output bits. The constants are SplitMix64's."""
    bits = bits + np.uint64(0x9E3779B97F4A7C15)
    for multiplier in (0xBF58476D1CE4E5B9, 0x94D049BB133111EB):
        bits ^= bits >> np.uint64(30)
        bits *= np.uint64(multiplier)
    bits ^= bits >> np.uint64(31)
    return bits


def _as_float(key: object) -> float:
    if isinstance(key, str):
        key = key.encode(errors="surrogatepass")
    if isinstance(key, bytes):
        return zlib.crc32(key)  # Python's own hash of strings differs between processes
    if isinstance(key, tuple):
        return sum(_as_float(part) * position for position, part in enumerate(key, 1))
    if isinstance(key, datetime.datetime):
        key = key.replace(tzinfo=None) - _EPOCH - (key.utcoffset() or datetime.timedelta())
    elif isinstance(key, datetime.date):
        key = key - _EPOCH.date()
    if isinstance(key, datetime.timedelta):
        return key // datetime.timedelta(milliseconds=1)
    if isinstance(key, (numbers.Number, np.bool_)) and not isinstance(key, np.timedelta64):
        return complex(key).real  # type: ignore[arg-type] # every number converts
    return 0


def _as_floats(keys: NDArray) -> NDArray:
    """Return a float64 that depends only on the value of each key. It is 0 for nulls, and for objects without a portable hash."""
    if keys.dtype.kind in "Mm":
        floats = np.where(np.isnat(keys), 0, keys.astype(f"{keys.dtype.kind}8[ms]").view("i8")).astype("f8")
    elif keys.dtype.kind in "biuf":
        floats = keys.astype("f8")
    else:
        floats = np.fromiter(map(_as_float, keys.tolist()), "f8", len(keys))
    return np.where(np.isnan(floats), 0, floats + 0.0)


@dataclasses.dataclass
class Message:
    """Distinct keys, and tables about their groups. A table whose name starts with "value" has elements of the data as its second column.

    probes has a zero for each value column, in its dtype. So every bucket learns of every partition's dtype, even if it gets no rows.
    """

    keys: KeyColumns
    tables: dict[TableName, Table]
    probes: list[NDArray]

    def __sizeof__(self) -> int:
        """Dask spills to disk by this size."""
        return 16 * len(self.keys) + sum(column.nbytes for table in self.tables.values() for column in table)


def kept_rows(table: Table, is_kept: NDArray) -> Table:
    """Return the rows for which is_kept is true, without a copy if that is all of them."""
    if is_kept.all():
        return table
    rows = np.flatnonzero(is_kept)
    return tuple(column.take(rows, 0) for column in table)


def of_groups(table: Table, is_kept: NDArray) -> Table:
    """Return the rows of some groups, which keep their numbers."""
    if is_kept.all():
        return table
    return kept_rows(table, is_kept.take(table[0])) if is_kept.any() else tuple(column[:0].copy() for column in table)


def select(message: Message, is_kept: NDArray) -> Message:
    """Return a message with only some of the groups."""
    tables = {}
    for name, table in message.tables.items():
        groups, *columns = of_groups(table, is_kept)
        tables[name] = (renumber(groups, is_kept), *columns)
    return Message(message.keys.take(np.flatnonzero(is_kept)), tables, message.probes)


def _bucket_order(buckets: NDArray, count: int) -> tuple[NDArray, NDArray]:
    """Return the rows in stable order of their buckets, and the offset of each bucket. NumPy sorts narrow integers by counting."""
    order = np.argsort(buckets, kind="stable")
    return order, np.append(np.searchsorted(buckets[order], np.arange(count, dtype=buckets.dtype)), len(order))


def split(message: Message, count: int, keep_empty: bool = True) -> dict[int, Message]:
    """Split a message into `count` buckets by the hash of the keys. Rows keep their order."""
    if count == 1:
        return {0: message}
    buckets = (message.keys.hashes() % np.uint64(count)).astype(np.min_scalar_type(count))
    groups, starts = _bucket_order(buckets, count)
    renumbered = np.empty(len(groups), np.min_scalar_type(np.diff(starts).max()))
    renumbered[groups] = np.arange(len(groups)) - starts[buckets[groups]]
    parts = {bucket: Message(message.keys.take(groups[starts[bucket]:starts[bucket + 1]]), {}, message.probes)
             for bucket in range(count) if keep_empty or starts[bucket] < starts[bucket + 1]}
    for name, (codes, *columns) in message.tables.items():
        order, offsets = _bucket_order(buckets.take(codes), count)
        for bucket, part in parts.items():
            rows = order[offsets[bucket]:offsets[bucket + 1]]
            part.tables[name] = (renumbered.take(codes.take(rows)), *(column.take(rows, 0) for column in columns))
    return parts


def merge(messages: Sequence[Message]) -> Message:
    """Concatenate one or more messages in order. The groups of the first one keep their numbers.

    Raises the errors of shards.unified.
    """
    keys, codes = messages[0].keys.concatenate([each.keys for each in messages[1:]]).distinct()
    renumberings = np.split(codes, np.cumsum([len(each.keys) for each in messages[:-1]], dtype="i8"))
    probes = [unified(list(column))[0] for column in zip(*(each.probes for each in messages), strict=True)]
    tables = {}
    for name in dict.fromkeys(name for each in messages for name in each.tables):
        parts = [(new.take(each.tables[name][0]), *each.tables[name][1:])
                 for each, new in zip(messages, renumberings, strict=True) if name in each.tables]
        columns = [list(column) for column in zip(*parts, strict=True)]
        if name[1].startswith("value"):
            columns[1] = unified([*columns[1], probes[name[0]]])[:-1]
        tables[name] = tuple(map(np.concatenate, columns))
    return Message(keys, tables, probes)
