# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checksums that show whether two passes over partitioned data read the same elements.

A checksum is the sum of the elements' hashes modulo 2**64, so it depends neither on their order nor on the partitions. Equal numbers have
equal hashes in any dtype, which may differ by partition.
"""
from __future__ import annotations

import numpy as np

from .. import _engine
from .._inputs.base import NDArray

CHANGED = "the second pass read different elements than the first"
KEEP_IN_DASK = "call persist() first, or raise the Dask setting spiraltorch.kept-bytes"

_BLOCK = 1 << 16  # elements that are converted at a time, so that the copies stay in the cache


def _hashable(values: NDArray) -> NDArray:
    """Convert elements to a dtype that the engine hashes."""
    if values.dtype.kind in "Mm":
        nanoseconds = np.ones(1, values.dtype.str.replace("M", "m")).astype("m8[ns]").view("i8")  # per tick
        return np.where(np.isnat(values), np.iinfo("i8").min, values.astype("i8") * np.maximum(nanoseconds, 1))
    return values.astype(f"{values.dtype.kind}8" if values.dtype.kind in "iu" else "f8")


def row_checksums(rows: NDArray) -> NDArray:
    """Return a uint64 for each row of a matrix."""
    sums = np.zeros(len(rows), "u8")
    if rows.dtype in ("f4", "f8", "i8", "u8"):
        _engine._add_checksums(rows, rows.dtype.kind, sums)
        return sums
    step = max(_BLOCK // max(len(rows), 1), 64)
    for start in range(0, rows.shape[1], step):
        sums += row_checksums(_hashable(rows[:, start:start + step]))
    return sums
