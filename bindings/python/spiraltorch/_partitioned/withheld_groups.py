# SPDX-License-Identifier: AGPL-3.0-or-later
"""Keeps a huge group away from a single Dask task, although no partition has enough of its rows to be read twice for it.

Dask reads the partitions again only if one of them has sampled a group. Their code may be costly or random, so they sample only very large
groups, and pass on the rows of all others. A task merges these rows for a batch of partitions. It *withholds* the groups that have many
rows there: it sends a sample, and holds the rows for the second pass. The steps are those of partial_groups.py.

So a group with bounds is counted in one of two ways:

    sampled by some partition   every partition is read again, and counts its rows
    sampled only by batches     each batch counts the rows that it withheld, and the group's bucket counts those that it was sent

In one batch, a group's rows are either all withheld or all sent. So the counts can be merged in the order of the rows, on which the sign of
a zero depends. The table "withheld" of a summary has a row for each group and batch that withheld it.
"""
from __future__ import annotations

import numpy as np

from .._inputs.base import NDArray
from .group_messages import Message, merge, select
from .partial_groups import GroupQuantiles, Partition


def _rows_per_group(message: Message, column: int, name: str) -> NDArray:
    groups = message.tables[column, name][0] if (column, name) in message.tables else np.empty(0, "i4")
    return np.bincount(groups, minlength=len(message.keys))


def _as_partition(message: Message) -> Partition:
    return Partition(message.keys, [message.tables[column, "values"] for column in range(len(message.probes))])


def withhold(summary: Message, steps: GroupQuantiles, min_rows: int) -> tuple[Message, Message | None]:
    """Replace the rows of groups that have at least min_rows by samples. Returns the new summary, and those rows or None."""
    columns = range(len(summary.probes))
    is_withheld = np.max([_rows_per_group(summary, column, "values") for column in columns], axis=0) >= min_rows
    if not is_withheld.any():
        return summary, None

    rows = Message(summary.keys, {(column, "values"): summary.tables[column, "values"] for column in columns}, summary.probes)
    withheld = select(rows, is_withheld)
    samples = steps.summarize(_as_partition(withheld), min_rows)
    samples.tables[0, "withheld"] = (np.arange(len(withheld.keys)),)

    earlier_samples = Message(summary.keys, {name: table for name, table in summary.tables.items() if name[1] != "values"}, summary.probes)
    return merge([earlier_samples, select(rows, ~is_withheld), samples]), withheld


def split_bounds(bounds: Message | None, summary: Message) -> tuple[Message | None, Message | None]:
    """Return the bounds of the groups that some partition has sampled, and of those that only batches have. Either may be None."""
    if bounds is None or (0, "withheld") not in summary.tables:
        return bounds, None

    samplings = _rows_per_group(summary, 0, "totals")
    is_read_again = (samplings > _rows_per_group(summary, 0, "withheld"))[samplings > 0]
    read_again, withheld = (select(bounds, is_kept) if is_kept.any() else None for is_kept in (is_read_again, ~is_read_again))
    return read_again, withheld


def count_rows(rows: Message | None, bounds: Message | None, steps: GroupQuantiles) -> Message | None:
    """Run the second pass over the rows that a batch has withheld or sent. Returns None if there are no rows or no bounds."""
    return None if rows is None or bounds is None else steps.count(_as_partition(rows), bounds)
