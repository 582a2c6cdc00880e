# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exact quantiles from the counts of distinct values, which Spark computes faster than it can send the rows to Python.

Example: the values 2, 5 and 9 occur 3, 4 and 1 times. Their cumulative counts, or ends, are 3, 7 and 8. The element of rank 3, counting
from 0, is the first whose end exceeds 3, which is 5. So only the values at the wanted ranks are needed, and the last one for the total.
"""
from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence

import numpy as np

from .._inputs.base import NDArray
from .group_messages import Table
from .two_pass_quantile import between, places_of, result_dtype

RANK_MARGIN = 3  # every method reads ranks from q * n - 2 to q * n + 1. One more allows for rounding


def estimate_distinct(head: Sequence[Hashable]) -> float:
    """Estimate the number of distinct items of a long sequence from its start, by capture and recapture.

    If n items are drawn from d equally likely ones, about (n / 2)**2 / d occur in both halves. Frequent items say nothing about the rare
    ones, so a recaptured item counts only if it occurs once in each. Comparing halves keeps runs of equal items from passing as repeats.
    """
    middle = len(head) // 2
    first, second = Counter(head[:middle]), Counter(head[middle:])
    in_one_half = len(first.keys() ^ second.keys())
    recaptured = sum(count == second[item] == 1 for item, count in first.items())
    return len(first.keys() | second.keys()) + (in_one_half / 2)**2 / (recaptured + 1)


def quantiles_of_counts(counts: Table, group_count: int, q: Sequence[float], method: str) -> tuple[NDArray, NDArray]:
    """Return the quantiles, with shape (quantiles, groups), and whether each group has elements. -0.0 becomes 0.0.

    counts: group, value, and its end within the group. Sorted by group and value, with NaN last.
    """
    groups, values, ends = counts
    sizes = np.zeros(group_count, "i8")
    np.maximum.at(sizes, groups, ends)
    is_filled, starts = sizes > 0, np.cumsum(sizes) - sizes
    overall_ends = starts[groups] + ends
    rank_below, rank_above, fraction = places_of(q, method, sizes[is_filled])
    below, above = (values[np.searchsorted(overall_ends, starts[is_filled] + rank, "right")] for rank in (rank_below, rank_above))
    found = np.zeros((len(q), group_count), result_dtype(values.dtype, method))
    if values.dtype.kind == "f":
        found[:, is_filled] = np.where(np.isnan(above), np.nan, between(below + 0.0, above + 0.0, fraction, found.dtype))
    else:
        found[:, is_filled] = between(below, above, fraction, found.dtype)
    return found, is_filled
