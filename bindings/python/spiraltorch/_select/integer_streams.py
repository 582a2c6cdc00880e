# SPDX-License-Identifier: AGPL-3.0-or-later
"""Streams that begin with integers. Any chunk may have nulls, and the result is that of the whole column.

The engine's streams have one dtype and no nulls. NaN cannot simply stand for those, because float64 rounds integers from 2**53 on.
"""
from __future__ import annotations

import collections
import contextlib
import itertools
import operator
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np

from .. import _engine
from .._core import units
from .._inputs.base import Input, NDArray, fits, with_nan
from .._inputs.columns import Column, are_below
from .container_streams import Reader, nan_error, read

_FLOAT64 = np.dtype("f8")


class _Abandoned(Exception):
    """Raised by the chunks of an engine's stream to end it without a result."""


def _has_integer_nulls(data: Input) -> bool:
    return data.dtype.kind in "iu" and data.nulls is not None


def _becomes_floats(data: Input) -> bool:
    """Return whether these are integers with nulls, which float64 holds exactly."""
    return _has_integer_nulls(data) and fits(data.values, _FLOAT64, data.missing)


def _read(reader: Reader, chunk: object, number: int) -> Input:
    data = read(chunk, "chunks") if _engine.is_plain(chunk) else reader.input(chunk, number)
    data.check_rankable()
    return data


class _Dtypes:
    """The chunks must have one dtype, either as they are, or after all that have nulls have become floats."""

    def __init__(self, first: Input) -> None:
        self._first = first.dtype
        self._own = {first.dtype}
        self._with_nan = {first.dtype} if first.nulls is None else set()

    def check(self, data: Input, number: int, float_dtype: np.dtype[Any] = _FLOAT64) -> None:
        self._own.add(data.dtype)
        self._with_nan.add(float_dtype if _becomes_floats(data) else data.dtype)
        if len(self._own) > 1 and len(self._with_nan) > 1:
            other = data.dtype if data.dtype != self._first else min(self._own - {self._first}, key=str)
            raise TypeError(f"chunks: one of the first {number + 1} has dtype {other}, and the first has {self._first}; cast all to one "
                            "dtype")

    def common(self) -> np.dtype[Any]:
        dtype: np.dtype[Any] = self._first if len(self._own) == 1 else next(iter(self._with_nan))
        return dtype


# ---- Quantiles ----


def _as_floats(first: Input, chunks: Iterable[Any]) -> Iterator[NDArray]:
    """Yield the chunks of one pass with NaN for nulls. Raises _Abandoned if that would round an integer."""
    reader, dtypes, rest = Reader(), _Dtypes(first), enumerate(chunks)
    for number, chunk in rest:
        data = _read(reader, chunk, number)
        dtypes.check(data, number)
        if data.dtype.kind in "iu" and not fits(data.values, _FLOAT64, data.missing):
            collections.deque(rest, 0)  # if the next pass does not start over, it must find nothing, not the remaining chunks
            raise _Abandoned

        floats = data.values.astype(_FLOAT64, copy=False) if data.nulls is None else with_nan(data.values, data.nulls)
        yield floats if data.mask is None else floats[~data.mask]


def _without_missing(data: Input) -> Any:
    missing = data.missing
    return data.array() if missing is None else data.values[~missing]


def _of_integers(reopen: Callable[[], Iterable[Any]], q: Any, method: Any, nan: Any) -> Any:
    """Rank the integers without their nulls, and apply the NaN policy to those."""
    has_nulls = has_numbers = False

    def integers() -> Iterator[Any]:
        nonlocal has_nulls, has_numbers
        reader = Reader()
        for number, chunk in enumerate(reopen()):
            if not _engine.is_plain(chunk):
                data = _read(reader, chunk, number)
                has_nulls |= _has_integer_nulls(data)
                chunk = _without_missing(data)
            yield chunk

            if has_nulls and nan == "error":
                raise nan_error("chunks: there is a NaN, and nan is 'error'")
            has_numbers = has_numbers or 0 not in read(chunk, "chunks").shape
        if has_nulls and not (nan == "omit" and has_numbers):
            raise _Abandoned

    try:
        found = _engine.plain_stream_quantile(integers, q, method=method, nan=nan)
    except _Abandoned:
        return np.full(np.shape(units.fractions(q)), np.nan)[()]

    if not has_nulls or found.dtype.kind == "f":
        return found
    if are_below(np.asarray(found), 2**53):
        return found.astype(_FLOAT64)
    return np.ma.MaskedArray(found, False) if found.ndim else found


def quantiles(first: Input, reopen: Callable[[], Iterable[Any]], q: Any, method: Any, nan: Any) -> Any:
    """Return stream_quantile of the chunks that reopen gives for each pass. `first` is the first of them."""
    if _becomes_floats(first):  # so floats may follow
        with contextlib.suppress(_Abandoned):
            return _engine.plain_stream_quantile(lambda: _as_floats(first, reopen()), q, method=method, nan=nan)
    return _of_integers(reopen, q, method, nan)


# ---- Top-k ----


class _Candidates:
    """The elements that may be among the best k. They are cut to k when they have doubled.

    Equal ones are in the order of the stream, which breaks ties. For an unsorted result, all are.
    """

    def __init__(self, k: int, largest: bool, nan: Any) -> None:
        self._k, self._largest, self._nan = k, largest, nan
        self._parts: list[tuple[NDArray, NDArray, NDArray]] = []  # values, whether each is null, and positions in the stream
        self._count = 0
        self._bound: Any = None  # the worst of k integers that all rank before the nulls

    def _select(self, values: NDArray, nulls: NDArray | None, is_sorted: bool, nan: Any, like: Input | None = None) -> Any:
        return _engine.column_topk(Column.of_array(values, nulls, None).storage(), self._k, self._largest, is_sorted, nan, like)

    def _best(self, values: NDArray, nulls: NDArray | None) -> NDArray:
        """Return the indices of the best k in ascending order. Omitted nulls stay, to pad the result."""
        if len(values) <= self._k:
            return np.arange(len(values))
        nan = "last" if self._nan == "omit" else self._nan
        indices: NDArray = self._select(values, nulls, False, nan).indices
        return indices

    def _joined(self) -> list[NDArray]:
        return [np.concatenate(arrays) for arrays in zip(*self._parts, strict=True)]

    def add(self, values: NDArray, nulls: NDArray | None, positions: NDArray) -> None:
        """Add elements that come after all others. The arrays are kept."""
        self._parts.append((values, np.zeros(len(values), bool) if nulls is None else nulls, positions))
        self._count += len(values)
        if self._count >= 2 * self._k:
            values, nulls, positions = self._joined()
            best = self._best(values, nulls)
            self._parts, self._count = [(values[best], nulls[best], positions[best])], len(best)
            # The first cut comes after a null, so if none is among the best, nulls rank last.
            if self._k > 0 and values.dtype.kind in "iu" and not nulls[best].any():
                self._bound = values[best].min() if self._largest else values[best].max()

    def add_chunk(self, data: Input, start: int) -> None:
        """Add the elements of a chunk that may be among the best. `start` is its position in the stream."""
        values, nulls = data.values, data.nulls
        if self._bound is None or self._bound.dtype != values.dtype:
            kept = self._best(values, nulls)
        else:  # which is faster than a selection
            kept = np.flatnonzero(values > self._bound if self._largest else values < self._bound)
        if len(kept) > 0 or not self._parts:
            self.add(values[kept], None if nulls is None else nulls[kept], kept + start)

    def result(self, dtype: np.dtype[Any], is_sorted: bool, like: Input) -> Any:
        """Return the TopK of a column that has nulls, and comes from the library of `like`."""
        values, nulls, positions = self._joined()
        values = values.astype(dtype, copy=False)
        if not nulls.any():  # none was good enough, and neither is this one, but it gives the result its dtype
            values, nulls = np.append(values, np.zeros(1, dtype)), np.append(nulls, True)

        found = self._select(values, nulls, is_sorted, self._nan, like)
        return _engine.TopK(found.values, np.where(found.indices < 0, -1, positions[found.indices]))


class _TopK:
    """The engine's stream takes the chunks before the first null, and the candidates take its result and all others."""

    def __init__(self, first: Input, chunks: Iterable[Any], k: Any, largest: bool, nan: Any) -> None:
        self._first, self._k, self._largest, self._nan = first, k, largest, nan
        self._reader, self._chunks = Reader(), enumerate(chunks)
        self._length = 0  # of the chunks so far
        self._early: list[NDArray] = []  # copies of them, while they are too few for the engine to give a result
        self._with_nulls: tuple[int, Input] | None = None  # the first such chunk, and its number

    def _until_nulls(self) -> Iterator[Any]:
        k = operator.index(self._k)  # which the engine has validated by now
        for number, chunk in self._chunks:
            if not _engine.is_plain(chunk):
                data = _read(self._reader, chunk, number)
                if _has_integer_nulls(data):
                    self._with_nulls = number, data
                    break
                chunk = data.unmasked()
            yield chunk

            values = chunk if type(chunk) is np.ndarray else read(chunk, "chunks").values
            self._length += len(values)
            if self._length < k:
                self._early.append(values.copy())
            else:
                self._early.clear()

        if self._with_nulls is not None and self._length < max(k, 1):
            raise _Abandoned

    def _check(self, data: Input, number: int) -> None:
        if data.mask is not None:
            data.unmasked()  # raises if an element is masked
        if data.values.ndim != 1:
            raise ValueError(f"chunks: number {number} has {data.values.ndim} axes, not 1")
        if self._nan == "error" and self._k > 0:
            is_nan = (data.values != data.values) | (False if data.nulls is None else data.nulls)
            if is_nan.any():
                raise nan_error(f"chunks: element {self._length + is_nan.argmax()} is NaN, and the NaN policy is error")

    def _finish(self, candidates: _Candidates, start: int, with_nulls: Input, is_sorted: bool) -> Any:
        dtypes = _Dtypes(self._first)
        later = ((number, _read(self._reader, chunk, number)) for number, chunk in self._chunks)
        for number, data in itertools.chain([(start, with_nulls)], later):
            dtypes.check(data, number, data.for_selection(np.zeros(0)).dtype)
            self._check(data, number)
            candidates.add_chunk(data, self._length)
            self._length += len(data.values)

        if self._k > self._length:
            raise ValueError(f"k: {self._k} is more than the {self._length} elements of all chunks")
        return candidates.result(dtypes.common(), is_sorted, with_nulls)

    def run(self, is_sorted: bool) -> Any:
        found = None
        with contextlib.suppress(_Abandoned):
            found = _engine.plain_stream_topk(self._until_nulls(), self._k, self._largest, is_sorted, nan=self._nan)
        if self._with_nulls is None:
            return found

        self._k = operator.index(self._k)
        candidates = _Candidates(self._k, self._largest, self._nan)
        if found is not None:
            candidates.add(found.values, None, found.indices)
        elif self._early:
            candidates.add(np.concatenate(self._early), None, np.arange(self._length))
        return self._finish(candidates, *self._with_nulls, is_sorted)


def topk(first: Input, chunks: Iterable[Any], k: Any, largest: bool, is_sorted: bool, nan: Any) -> Any:
    """Return stream_topk of the chunks. `first` is the first of them."""
    return _TopK(first, chunks, k, largest, nan).run(is_sorted)
