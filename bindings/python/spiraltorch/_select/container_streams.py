# SPDX-License-Identifier: AGPL-3.0-or-later
"""The parts of streams.py that need NumPy: chunks that are containers, and streams of times and masked arrays."""
from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np

from .. import _engine
from .._core import units
from .._inputs.adapter import as_vector, read_reduced
from .._inputs.base import Input
from .._inputs.labels import Alike
from .._inputs.table_defaults import check_one_column
from . import datetimes
from .robust import integer_of


def read(chunk: object, name: str) -> Input:
    """A stream has no axes, so the arrangement of a chunk's elements does not matter."""
    data = read_reduced(chunk, True, name)
    check_one_column(data)
    return data


class Reader:
    """Reads the chunks of one pass, whose units and column names must agree."""

    def __init__(self, omits_masked: bool = True) -> None:
        self._omits_masked = omits_masked
        self._units, self._columns = Alike("chunks"), Alike("chunks", (1,))

    def input(self, chunk: object, number: int) -> Input:
        data = as_vector(read(chunk, "chunks"))
        self._units.check(data, number)
        if data.is_table:
            self._columns.check(data, number)
        return data

    def array(self, chunk: object, number: int) -> Any:
        data = self.input(chunk, number)
        if not self._omits_masked:  # as for a top-k
            return data.for_selection(data.unmasked())
        return data.array() if data.mask is None else data.array()[~data.mask]

    def numpy_array(self, chunk: object, number: int) -> Any:
        """Return a chunk as NumPy's array, with its mask. The override of array() would leave buffers and tensors as they are."""
        data = self.input(chunk, number)
        array = Input.array(data)
        return array if data.mask is None else np.ma.MaskedArray(array, data.mask)


def nan_error(message: str) -> Exception:
    error = _engine.Error(message)
    error.status, error.message = "ST_E_NAN", message
    return error


def topk_by_merging(chunks: Iterable[Any], k: Any, largest: bool, is_sorted: bool, nan: Any) -> Any:
    """Select from each chunk, and merge that with the best so far. Both steps understand times and masks."""
    k = integer_of(k, "k")
    reader, length = Reader(), 0
    best: list[Any] = []  # one selection, from the second chunk on
    for number, chunk in enumerate(chunks):
        array = reader.numpy_array(chunk, number)
        if array.ndim != 1:
            raise ValueError(f"chunks: number {number} has {array.ndim} axes, not 1")
        if best and array.dtype != best[0].values.dtype:
            raise TypeError(f"chunks: number {number} has dtype {array.dtype}, and the first has {best[0].values.dtype}; cast all to "
                            "one dtype")
        if nan == "error" and k > 0 and (is_nan := np.ma.filled(array != array, False)).any():
            raise nan_error(f"chunks: element {length + is_nan.argmax()} is NaN, and the NaN policy is error")
        part = _engine.topk(array, min(k, len(array)), largest=largest, nan=nan)
        offsets, length = [0] * len(best) + [length], length + len(array)
        best = [_engine.merge([*best, part], min(k, length), largest, is_sorted, nan, offsets=offsets)]
    if k > length:
        raise ValueError(f"k: {k} is more than the {length} elements of all chunks")
    return best[0]


def time_quantiles(reopen: Callable[[], Iterable[Any]], q: Any, method: Any, nan: Any) -> Any:
    """Select the ticks on both sides of each quantile, and interpolate between them as times."""
    _engine.quantile(np.zeros(1), q, method=method, nan=nan)  # validates the arguments
    points = np.asarray(units.fractions(q), "f8")
    dtypes: list[np.dtype[Any]] = []  # of the first chunk and the latest one
    count = missing = 0  # of the latest pass

    def ticks() -> Iterator[Any]:
        nonlocal count, missing
        reader, count, missing = Reader(), 0, 0
        for number, chunk in enumerate(reopen()):
            array = np.ma.compressed(reader.numpy_array(chunk, number))
            dtypes[1:] = [array.dtype]
            if array.dtype != dtypes[0]:
                raise TypeError(f"chunks: one has dtype {array.dtype}, and the first has {dtypes[0]}; cast all to one dtype")
            times = array[array == array]
            count, missing = count + times.size, missing + array.size - times.size
            yield times.view("i8")

    pairs = np.frombuffer(_engine.stream_neighbors(ticks, q, method=method), "i8").view(dtypes[0]).reshape(-1, 2)
    if count + missing == 0 and nan != "omit":
        raise ValueError("chunks: have no elements to rank")
    if missing > 0 and nan == "error":
        raise nan_error("chunks: there is a NaT, and nan is 'error'")
    if count == 0 or points.size == 0 or (missing > 0 and nan == "propagate"):
        return np.full(points.shape, "NaT", dtypes[0])[()]
    way = np.array(_engine.quantile_places(points.reshape(-1).tolist(), method, count))[:, 2]
    return datetimes.between(pairs[:, 0], pairs[:, 1], way).reshape(points.shape)[()]
