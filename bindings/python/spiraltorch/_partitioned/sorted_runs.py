# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sorts and searches many rows or groups at once, so that a second pass for many quantiles costs one sort instead of a scan for each.

A run is the ascending elements of one row or group, with NaN last. The runs follow each other in one flat array.

Example: the runs 1 3 5 and 2 4 are the array 1 3 5 2 4 with the sizes 3 2. Searching both for 4 gives the positions 2 and 4.
"""
from __future__ import annotations

import numpy as np

from .. import _engine
from .._inputs.base import NDArray

# From this many quantiles on, a sort is cheaper than a scan for each. Measured by timing both on 4 million doubles, on AMD EPYC (AVX2).
MANY_QUANTILES = 8


def sorted_rows(rows: NDArray) -> NDArray:
    """Sort along the last axis. The sort is stable, so -0.0 and 0.0 keep their order."""
    ordered: NDArray = _engine.topk(rows, rows.shape[-1], largest=False).values if rows.size > 0 else rows
    return ordered


def sorted_groups(groups: NDArray, values: NDArray, sizes: NDArray) -> NDArray:
    """Return a run for each group, sorted as by sorted_rows. sizes has the number of elements in each group."""
    if len(sizes) == 1:
        return sorted_rows(values)

    runs = values.take(np.argsort(groups.astype(np.min_scalar_type(len(sizes))), kind="stable"))  # NumPy sorts narrow integers by counting
    ends = np.cumsum(sizes)
    for group in np.flatnonzero(sizes > 1):
        run = runs[ends[group] - sizes[group]:ends[group]]
        run[:] = sorted_rows(run)
    return runs


def search_runs(runs: NDArray, sizes: NDArray, wanted: NDArray, side: str) -> NDArray:
    """Do numpy.searchsorted in every run. wanted has shape (any, runs), and so has the result, whose positions refer to the flat array.

    side: "left" for the position before the equal elements, or "right" for the one after them. NaN gives the start of its run.
    """
    precedes = np.less if side == "left" else np.less_equal
    ends = np.cumsum(sizes)
    positions = np.broadcast_to(ends - sizes, wanted.shape).copy()

    # A binary search of all runs at once: each step skips a power of two of elements, if the last of them precedes the wanted value.
    for bit in reversed(range(int(sizes.max(initial=0)).bit_length())):
        last = positions + ((1 << bit) - 1)
        positions += ((last < ends) & precedes(runs.take(last, mode="clip"), wanted)) * (1 << bit)
    return positions


def joined_ranges(starts: NDArray, sizes: NDArray) -> NDArray:
    """Return range(start, start + size) for each pair, concatenated."""
    positions: NDArray = np.arange(sizes.sum()) + np.repeat(starts - (np.cumsum(sizes) - sizes), sizes)
    return positions
