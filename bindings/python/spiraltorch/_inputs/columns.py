# SPDX-License-Identifier: AGPL-3.0-or-later
"""One-dimensional values in chunks with nulls, from Arrow, pandas or plain arrays."""
from __future__ import annotations

from typing import Any

import numpy as np

from .. import _engine
from .arrow import Chunk, with_nulls

_FEW = 1 << 12  # elements whose extremes NumPy finds faster than the library


def are_below(integers: Any, limit: int) -> bool:
    """Return whether the magnitudes of all integers are below a limit. The library finds their extremes on all threads."""
    if 0 < integers.size <= _FEW:
        return bool(-limit < integers.item(integers.argmin()) and integers.item(integers.argmax()) < limit)
    flat = integers if integers.ndim <= 8 else integers.ravel()
    return bool(flat.size == 0 or max(map(abs, _engine.quantile(flat, (0, 1), method="lower", device="cpu").tolist())) < limit)


def has_nan(values: Any) -> bool:
    """Return whether an array has NaN or NaT, which its minimum propagates."""
    if values.size == 0 or values.dtype.kind in "iu":
        return False
    least = _engine.quantile(values if values.ndim < 8 else values.ravel(), 0.0, method="lower", device="cpu")
    return bool(least != least)


def with_null_mask(integers: Any, is_null: bytes) -> Any:
    """Return selected integers that float64 would round as a masked array. is_null has a byte for each."""
    return np.ma.MaskedArray(integers, np.frombuffer(is_null, bool).reshape(integers.shape).copy())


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
        if values.dtype.kind in "Mm" and has_nan(values):
            nulls = np.isnat(values) if nulls is None else np.isnat(values) | nulls
        return cls([Chunk(values) if nulls is None else with_nulls(values, nulls)], mask)

    def nulls_at(self, rows: Any) -> Any:
        """Return whether each of these rows is null. Row -1 is not."""
        return np.concatenate([*(chunk.nulls() for chunk in self.chunks), [False]])[rows]

    def fits_floats(self) -> bool:
        """Return whether NaN can replace the nulls without rounding any element."""
        return not self.has_integer_nulls or self.chunks[0].data.itemsize < 8 or all(
            are_below(chunk.data, 2**53) or are_below(chunk.data[~chunk.nulls()], 2**53) for chunk in self.chunks)

    def storage(self) -> list[Chunk]:
        """Return the chunks for the engine's column_quantiles and column_topk. Only unaligned ones are copied."""
        chunks = [chunk if chunk.data.flags.aligned else chunk._replace(data=chunk.data.copy()) for chunk in self.chunks]
        return chunks if self.time_dtype is None else [chunk._replace(data=chunk.data.view(self.time_dtype)) for chunk in chunks]

    def restore(self, values: Any, is_missing: Any) -> Any:
        """Convert integer results, of which some may be missing: to times with NaT, to floats with NaN if exact, or else masked."""
        if self.time_dtype is not None:
            return np.where(is_missing, np.iinfo("i8").min, values).view(self.time_dtype)
        return np.where(is_missing, np.nan, values) if are_below(values, 2**53) else np.ma.MaskedArray(values, is_missing)
