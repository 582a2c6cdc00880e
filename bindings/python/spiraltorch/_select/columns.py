# SPDX-License-Identifier: AGPL-3.0-or-later
"""One-dimensional values in chunks with nulls, from Arrow, pandas or plain arrays."""
from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np

from .._core.masks import has_mask, split_mask, unmasked_array
from . import arrow, datetimes
from .arrow import Chunk
from .sparse import is_sparse

_BLOCK = 1 << 16  # rows that are converted at a time
_MIN_CHUNK = 1 << 13


def is_pandas(x: Any) -> bool:
    return type(x).__module__.partition(".")[0] == "pandas" or hasattr(type(x), "iloc")


def arrow_source(x: Any) -> Any:
    """Return the object that exports x's memory to Arrow, or None. pandas would copy a column that Arrow does not back."""
    if is_pandas(x):
        storage = getattr(x, "array", x) if x.ndim == 1 and not hasattr(type(x), "levels") else None  # not a MultiIndex
        x = storage.__arrow_array__() if storage is not None and type(storage).__name__.startswith("Arrow") else None
    return x if arrow.is_exported_by(x) else None


def without_tiny_chunks(source: Any) -> Any:
    """Let PyArrow or polars merge many small chunks, which is faster than visiting them in Python."""
    if hasattr(type(source), "num_chunks"):
        chunks, merge = source.num_chunks, source.combine_chunks
    elif hasattr(type(source), "n_chunks"):
        chunks, merge = source.n_chunks(), source.rechunk
    else:
        return source
    return merge() if chunks > 16 and len(source) < chunks * _MIN_CHUNK else source


def nullable_chunk(x: Any) -> Chunk | None:
    """Return the rows of a pandas column with a nullable numeric or boolean dtype, and None for any other object."""
    dtype: Any = getattr(x.dtype, "numpy_dtype", None) if is_pandas(x) and x.ndim == 1 else None
    if dtype is None or dtype.kind not in "iufb":
        return None
    return arrow.with_nulls(x.to_numpy(dtype=dtype, na_value=dtype.type(0)), np.asarray(x.isna()))


def is_exact_as_float(integers: Any) -> bool:
    return integers.size == 0 or (int(integers.min()) > -2**53 and int(integers.max()) < 2**53)


class Column:
    """Chunks of one dtype. Times are held as int64, with NaT as null, and time_dtype is their dtype. mask marks rows to omit."""

    def __init__(self, chunks: list[Chunk], mask: Any = None) -> None:
        dtype = getattr(chunks[0].data, "dtype", None)
        self.time_dtype: Any = dtype if isinstance(dtype, np.dtype) and dtype.kind in "Mm" else None
        self.chunks = [chunk._replace(data=chunk.data.view("i8")) for chunk in chunks] if self.time_dtype is not None else chunks
        self.mask = mask
        self.length = sum(len(chunk.data) for chunk in chunks)
        self.has_nulls = any(chunk.validity is not None for chunk in chunks)
        self.has_integer_nulls = self.has_nulls and self.chunks[0].data.dtype.kind in "iu"

    def nulls_at(self, rows: Any) -> Any:
        """Return whether each of these rows is null. Row -1 is not."""
        return np.concatenate([*(chunk.nulls() for chunk in self.chunks), [False]])[rows]

    def fits_floats(self) -> bool:
        """Return whether NaN can replace the nulls without rounding any element."""
        return not self.has_integer_nulls or self.chunks[0].data.itemsize < 8 or all(
            is_exact_as_float(chunk.data) or is_exact_as_float(chunk.data[~chunk.nulls()]) for chunk in self.chunks)

    def blocks(self) -> Iterator[Any]:
        """Yield the numbers in order. If there are nulls, they become NaN and integers become float64, one block at a time."""
        for chunk in self.chunks:
            if chunk.validity is None and not self.has_integer_nulls:
                yield chunk.data
                continue
            for start in range(0, len(chunk.data), _BLOCK):
                block = chunk.slice(start, start + _BLOCK)
                floats = block.data.astype("f8" if self.has_integer_nulls else block.data.dtype)
                floats[np.flatnonzero(block.nulls())] = np.nan
                yield floats

    def to_numpy(self, name: str) -> Any:
        """Return one array, with NaN or NaT for nulls. It is a view if there is a single chunk without nulls."""
        if self.time_dtype is not None:
            return self.restore(np.concatenate([chunk.data for chunk in self.chunks]), self.nulls_at(slice(-1)))
        if not self.fits_floats():
            raise ValueError(f"{name}: has nulls and integers of 2**53 or more, which this function would round; drop or fill the nulls")
        if len(self.chunks) == 1 and not self.has_nulls:
            return self.chunks[0].data
        array, start = np.empty(self.length, "f8" if self.has_integer_nulls else self.chunks[0].data.dtype), 0
        for block in self.blocks():
            array[start:start + len(block)] = block
            start += len(block)
        return array

    def restore(self, values: Any, is_missing: Any) -> Any:
        """Convert integer results, of which some may be missing: to times with NaT, to floats with NaN if exact, or else masked."""
        if self.time_dtype is not None:
            return np.where(is_missing, np.iinfo("i8").min, values).view(self.time_dtype)
        return np.where(is_missing, np.nan, values) if is_exact_as_float(values) else np.ma.MaskedArray(values, is_missing)


def of_arrow(arrays: list[arrow.Array]) -> Column:
    dtype = arrays[0].fixed_dtype()
    if dtype is None or dtype.kind == "b" or arrays[0].dictionary is not None:
        raise arrays[0].unsupported("a float, integer, date, timestamp or duration type")
    return Column([array.chunk() for array in arrays])


def of_array(x: Any) -> Column:
    """Return the column of an object that is not read through Arrow. Arrays stay in their library, which the results then have."""
    if (nullable := nullable_chunk(x)) is not None:
        return Column([nullable])
    x, mask = split_mask(x) if has_mask(x) else (x, None)
    if datetimes.is_time(x):
        x = datetimes.array_of(x)
    elif not hasattr(x, "shape") and (hasattr(x, "__array__") or hasattr(x, "__array_interface__")):
        x = unmasked_array(x, "x")
    try:
        axes = len(x.shape) if hasattr(x, "shape") else memoryview(x).ndim
    except TypeError:
        raise TypeError(f"x: expected an array or a column, got {type(x).__name__}; pass numpy.array(x)") from None
    if is_sparse(x):
        raise TypeError("x: is a sparse matrix, which cannot be combined with by or offsets; pass the dense column x.toarray().ravel(), or "
                        "the data and offsets=indptr of its CSR form to select from the stored entries of each row")
    if axes != 1:
        raise ValueError(f"x: has {axes} axes; groups require 1-D values")
    return Column([arrow.with_nulls(x, np.isnat(x)) if datetimes.is_time(x) else Chunk(x)], mask)


def _matrix(lists: arrow.Array) -> Any:
    width = int(lists.format[3:])
    items = to_numpy([lists.children[0].slice(lists.offset * width, (lists.offset + lists.length) * width)])
    rows = lists.with_validity(items.reshape(lists.length, width, *items.shape[1:]))
    if rows.validity is not None:
        raise ValueError(f"{lists.name}: has null rows, which a matrix cannot hold; drop or fill them")
    return rows.data


def to_numpy(arrays: list[arrow.Array]) -> Any:
    """Convert the chunks of an Arrow column to one array. Fixed-size lists give a matrix."""
    if not arrays[0].is_fixed_size_list:
        return of_arrow(arrays).to_numpy(arrays[0].name)
    return _matrix(arrays[0]) if len(arrays) == 1 else np.concatenate([_matrix(array) for array in arrays])


def import_array(x: Any, name: str) -> Any:
    """Convert an Arrow object without __array__, such as a DuckDB relation. The extension calls this for any array argument."""
    return to_numpy(arrow.import_column(x, name))
