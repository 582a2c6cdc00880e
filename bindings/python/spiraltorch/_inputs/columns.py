# SPDX-License-Identifier: AGPL-3.0-or-later
"""One-dimensional values in chunks with nulls, from Arrow, pandas or plain arrays."""
from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np

from .arrow import Chunk, with_nulls

_BLOCK = 1 << 16  # rows that are converted at a time


def rounding_error(name: str, type_name: str) -> ValueError:
    return ValueError(f"{name}: its {type_name} became float64 because of nulls, which rounds integers from 2**53 on; drop or fill the "
                      f"nulls ({name}.dropna() in pandas, {name}.drop_nulls() in polars)")


def is_exact_as_float(integers: Any) -> bool:
    return integers.size == 0 or (int(integers.min()) > -2**53 and int(integers.max()) < 2**53)


class Column:
    """Chunks of one dtype. Times are held as int64, with NaT as null, and time_dtype is their dtype. mask marks rows to omit."""

    def __init__(self, chunks: list[Chunk], mask: Any = None) -> None:
        dtype = getattr(chunks[0].data, "dtype", None)
        self.time_dtype: Any = dtype if isinstance(dtype, np.dtype) and dtype.kind in "Mm" else None
        self.chunks = [chunk._replace(data=chunk.data.view("i8")) for chunk in chunks] if self.time_dtype is not None else chunks
        self.mask = mask
        self.length, self.has_nulls = 0, False
        for chunk in chunks:
            self.length += len(chunk.data)
            self.has_nulls |= chunk.validity is not None
        self.has_integer_nulls = self.has_nulls and self.chunks[0].data.dtype.kind in "iu"

    @classmethod
    def of_array(cls, values: Any, nulls: Any, mask: Any) -> Column:
        """Return the column of a 1-D NumPy array. nulls and mask are boolean arrays or None."""
        if values.dtype.kind in "Mm":
            nulls = np.isnat(values) if nulls is None else np.isnat(values) | nulls
        return cls([Chunk(values) if nulls is None else with_nulls(values, nulls)], mask)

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
            if len(self.chunks) == 1 and not self.has_nulls:
                return self.chunks[0].data.view(self.time_dtype)
            return self.restore(np.concatenate([chunk.data for chunk in self.chunks]), self.nulls_at(slice(-1)))
        if not self.fits_floats():
            raise rounding_error(name, self.chunks[0].data.dtype.name)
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
