# SPDX-License-Identifier: AGPL-3.0-or-later
"""What spiraltorch.spark runs on the executors: functions from Arrow batches to Arrow batches, for DataFrame.mapInArrow.

They wrap the steps of partial_groups.py, partial_topk.py and value_counts.py. Messages are shuffled as rows of (bucket, pickle).
"""
from __future__ import annotations

import dataclasses
import importlib
import itertools
import pickle
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.base import NDArray
from .checksums import CHANGED
from .group_messages import KeyColumns, Message, Table, merge, split
from .partial_groups import GroupQuantiles, Partition, Result, fingerprint
from .partial_topk import candidates
from .shards import run_task
from .value_counts import quantiles_of_counts

pa: Any = importlib.import_module("pyarrow")

MESSAGES = "bucket long, data binary"  # their schema
CHANGED_FRAME = (f"frame: {CHANGED}. Each pass evaluates current_timestamp(), now() and current_date() again, so use a fixed time, "
                 "such as lit(datetime.now()). If the rows are random or their source changes, write them to a table or call checkpoint()")

_SLAB_ROWS, _SLAB_BYTES = 1 << 21, 1 << 26  # a task holds this much of its partition at a time, plus one batch
_MAX_BOUNDED = 1 << 14  # groups whose bounds pass through the driver. The smaller ones beyond that are shuffled

# The result types that do not follow from the dtype: NumPy has no time zones, and stacked integers share the widest type.
_ARROW_TYPES = {"timestamp": pa.timestamp("us", "UTC"), "tinyint": pa.int8(), "smallint": pa.int16(), "int": pa.int32()}

Step = Callable[[Iterable[Any]], Iterator[Any]]


def as_task(step: Step) -> Step:
    """Return a function for mapInArrow that runs a step as shards.run_task does."""
    def run(batches: Iterable[Any]) -> Iterator[Any]:
        results = step(batches)
        while (batch := run_task(next, results, None)) is not None:
            yield batch

    return run


def _slabs(batches: Iterable[Any]) -> Iterator[Any]:
    """Join batches into tables with contiguous columns. None is empty."""
    held, rows, size = [], 0, 0
    for batch in itertools.chain(batches, [None]):
        if batch is not None:
            held.append(batch)
            rows, size = rows + batch.num_rows, size + batch.nbytes
        if rows > 0 and (batch is None or rows >= _SLAB_ROWS or size >= _SLAB_BYTES):
            table = pa.Table.from_batches(held).combine_chunks()
            held, rows, size = [], 0, 0
            yield table


def _normalized(column: Any, sql_type: str) -> Any:
    """Give times an Arrow type that does not depend on the session. Their microseconds stay the same."""
    if sql_type == "timestamp":  # labeled with the session's time zone, which may change between the passes
        return column.cast(_ARROW_TYPES[sql_type])
    return column


class _Keys(KeyColumns):
    """Arrow columns. There may be none, so the number of rows is stored."""

    def __init__(self, arrays: Sequence[Any], length: int) -> None:
        self.arrays, self._length = list(arrays), length

    def __len__(self) -> int:
        return self._length

    def columns(self) -> list[Any]:
        """The adapter treats NaN as null, but they are different keys in Spark. So a float column comes with its validity."""
        return [*self.arrays, *(each.is_valid() for each in self.arrays if pa.types.is_floating(each.type))]

    def take(self, rows: NDArray) -> _Keys:
        return _Keys([each.take(rows) for each in self.arrays], len(rows))

    def concatenate(self, others: Sequence[Any]) -> _Keys:
        parts = [self, *others]
        columns = zip(*(each.arrays for each in parts), strict=True)
        return _Keys([pa.chunked_array([chunk for each in column for chunk in each.chunks], column[0].type) for column in columns],
                     sum(map(len, parts)))


def top_candidates(batches: Iterable[Any], n: int, column: int, by: list[int], largest: bool) -> Iterator[Any]:
    """Drop rows that n others of their group surely precede. Doubts keep a row, so Spark alone decides the order."""
    for table in _slabs(batches):
        count, codes = _Keys([table.column(each) for each in by], table.num_rows).encode()
        values = table.column(column)
        if pa.types.is_decimal(values.type):
            values = _coarse_decimals(values)
        data = read(values, "column")
        if data.dtype.kind == "f" and np.isnan(data.values).any():  # NaN is above infinity, and ties with it here
            data = read(pa.array(np.where(np.isnan(data.values), np.inf, data.values), mask=data.nulls), "column")
        yield from table.take(candidates(data, codes, count, n, largest)).to_batches()


def _coarse_decimals(values: Any) -> Any:
    """Return integers that never contradict the order of 128-bit decimals: their unscaled values, without the bits beyond 64."""
    array = values.combine_chunks()
    nulls = np.asarray(array.is_null())
    words = np.frombuffer(array.buffers()[1], "<i8", 2 * len(array), 16 * array.offset).reshape(-1, 2)
    low, high = np.where(nulls, 0, words[:, 0]), np.where(nulls, 0, words[:, 1])
    if not np.array_equal(high, low >> 63):
        shift = int(np.maximum(high, ~high).max()).bit_length() + 1
        low = high if shift == 64 else (high << (64 - shift)) | (low.view("u8") >> np.uint64(shift)).view("i8")
    return pa.array(low, mask=nulls)


def _sent(contents: Mapping[int, object]) -> Any:
    data = [pickle.dumps(each, pickle.HIGHEST_PROTOCOL) for each in contents.values()]
    return pa.record_batch([pa.array(list(contents), pa.int64()), pa.array(data, pa.binary())], ["bucket", "data"])


def _received(batches: Iterable[Any]) -> Iterator[tuple[int, list[Any]]]:
    """Yield each bucket and its messages, from rows that are sorted by bucket. A null only announces a bucket."""
    rows = (row for batch in batches for row in zip(batch.column(0).to_pylist(), batch.column(1), strict=True))
    for bucket, own in itertools.groupby(rows, lambda row: row[0]):
        yield bucket, [pickle.loads(data.as_buffer()) for _, data in own if data.is_valid]


@dataclasses.dataclass(frozen=True)
class QuantileJob:
    """The four stages of two passes, and the one that follows counting. The input has key_count columns of keys, and then values."""

    steps: GroupQuantiles
    key_count: int
    buckets: int
    is_list: bool  # whether the result has an array of quantiles per column
    types: list[str]  # the SQL types of the keys, and then of each value column's quantiles

    def _partitions(self, batches: Iterable[Any]) -> Iterator[Partition]:
        for table in _slabs(batches):
            arrays = list(map(_normalized, table.columns, self.types))
            keys, codes = _Keys(arrays[:self.key_count], table.num_rows).distinct()
            columns: list[Table] = []
            for column in arrays[self.key_count:]:
                data = read(column, "column")
                groups, values = (codes, data.values) if data.nulls is None else (codes[~data.nulls], data.values[~data.nulls])
                # Spark's rows have no order that could decide between -0.0 and 0.0.
                columns.append((groups, values + 0.0 if values.dtype.kind == "f" else values))
            yield Partition(keys, columns)

    def summarize(self, batches: Iterable[Any]) -> Iterator[Any]:
        for partition in self._partitions(batches):
            yield _sent(split(self.steps.summarize(partition, self.steps.large_rows), self.buckets, keep_empty=False))

    def bound(self, batches: Iterable[Any]) -> Iterator[Any]:
        """Yield the fingerprint and the bounds of each bucket, for the driver."""
        for bucket, messages in _received(batches):
            summary = merge(messages)
            yield _sent({bucket: (fingerprint(summary), self.steps.bound(summary, max(_MAX_BOUNDED // self.buckets, 1)))})

    def count(self, bounds: Message | None, batches: Iterable[Any]) -> Iterator[Any]:
        for partition in self._partitions(batches):
            yield _sent(split(self.steps.count(partition, bounds, sends_others=True), self.buckets, keep_empty=False))

    def finish(self, first_pass: dict[int, bytes], batches: Iterable[Any]) -> Iterator[Any]:
        """first_pass: what `bound` gave for each bucket."""
        for bucket, messages in _received(batches):
            expected, bounds = pickle.loads(first_pass[bucket]) if bucket in first_pass else (None, None)
            counts = merge(messages) if messages else None
            if expected != (None if counts is None else fingerprint(counts)):
                raise _engine.Error(CHANGED_FRAME)
            if counts is None:
                continue
            for result in [self.steps.complete(counts), *([] if bounds is None else [self.steps.finish(bounds, messages)])]:
                if result is None:
                    raise _engine.Error(CHANGED_FRAME)
                if len(result.keys) > 0:
                    yield from self._table_of(result).to_batches()

    def finish_counted(self, batches: Iterable[Any]) -> Iterator[Any]:
        """Each row is a group: its keys, and a sorted list of (number of the value column, end, value), as in value_counts.py."""
        for table in _slabs(batches):
            lists = table.column(self.key_count).combine_chunks()
            groups = np.asarray(lists.value_parent_indices())
            columns, ends, values = map(np.asarray, lists.flatten().flatten())
            keys = list(map(_normalized, table.columns[:self.key_count], self.types))
            result = Result(_Keys(keys, table.num_rows), [], [])
            for column in range(len(self.types) - self.key_count):
                counts = tuple(each[columns == column] for each in (groups, values, ends))
                found, is_filled = quantiles_of_counts(counts, table.num_rows, self.steps.q, self.steps.method)
                result.values.append(found)
                result.is_filled.append(is_filled)
            yield from self._table_of(result).to_batches()

    def _table_of(self, result: Result) -> Any:
        columns = result.keys.columns()[:self.key_count]
        for values, is_filled, kind in zip(result.values, result.is_filled, self.types[self.key_count:], strict=True):
            items = pa.array(values.T.ravel(), _ARROW_TYPES.get(kind), None if self.is_list else ~is_filled)
            if self.is_list:
                offsets = np.arange(len(is_filled) + 1, dtype="i4") * np.int32(len(values))
                items = pa.ListArray.from_arrays(offsets, items, mask=pa.array(~is_filled))
            columns.append(items)
        return pa.table(columns, [f"_{number}" for number in range(len(columns))])
