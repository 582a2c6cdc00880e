# SPDX-License-Identifier: AGPL-3.0-or-later
"""The top rows per group of one partition: the step that Dask and Spark share. NaN and nulls rank last."""
from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from .. import _engine
from .._inputs.base import Input, NDArray
from .._select.group_operations import Groups, Rank

_MAX_PADDING = 4  # entries of the engine's result per row. It pads every group to n entries


def sort_order(columns: Sequence[NDArray]) -> NDArray:
    """Return the rows in stable ascending order of the first column, then of the second, and so on."""
    order = np.arange(len(columns[0]))
    for column in reversed(columns):
        order = order.take(_engine.topk(column.take(order), len(order), largest=False).indices)
    return order


def _ranked(column: Input, codes: NDArray, count: int, n: int, largest: bool) -> NDArray:
    """Return the first n rows of each group, with shape (count, n), padded with -1."""
    rows: NDArray = Rank(0, n, largest, True, "last").run(column.column(), Groups(codes, count))[1]
    return rows


def candidates(column: Input, codes: NDArray, count: int, n: int, largest: bool) -> NDArray:
    """Return, in their own order, the rows that rank among the first n of their group or tie with the n-th. n is at least 1.

    codes: each row's group, as int32 below count.
    """
    is_cut = np.bincount(codes, minlength=count) > n  # only these groups go to the engine, so nothing is padded
    if not is_cut.any():
        return np.arange(len(codes))
    renumbered = np.where(is_cut, np.cumsum(is_cut) - 1, -1).astype("i4")
    last = np.zeros(count, "i8")
    last[is_cut] = _ranked(column, codes if is_cut.all() else renumbered.take(codes), int(is_cut.sum()), n, largest)[:, -1]
    values, nulls = column.values, column.nulls
    is_missing = values != values if nulls is None else (values != values) | nulls
    limits = values.take(last).take(codes)
    reaches = (values >= limits if largest else values <= limits) & ~is_missing
    keeps_all = ~is_cut | is_missing.take(last)
    return np.flatnonzero(reaches | keeps_all.take(codes) if keeps_all.any() else reaches)


def top_rows(columns: Sequence[Input], codes: NDArray, count: int, n: int, largest: bool) -> NDArray:
    """Return the first n rows of each group, ordered by group and rank. Ties are broken by the further columns, and then by position.

    codes: each row's group, as int32 below count.
    """
    n = min(n, len(codes))
    if n == 0:
        return np.empty(0, "i8")
    if len(columns) == 1 and count * n <= _MAX_PADDING * len(codes):
        rows = _ranked(columns[0], codes, count, n, largest).ravel()
        return rows[rows >= 0]
    rows = candidates(columns[0], codes, count, n, largest) if columns else np.arange(len(codes))
    keys = [codes.take(rows)]
    for column in columns:
        values = column.values.take(rows)
        is_missing = values != values if column.nulls is None else (values != values) | column.nulls.take(rows)
        values = values.view("i8") if column.is_time else values
        if largest:
            values = ~values if values.dtype.kind in "iu" else -values
        keys += [is_missing.view("u1"), np.where(is_missing, values.dtype.type(0), values)]
    order = sort_order(keys)
    sizes = np.bincount(keys[0], minlength=count)
    kept: NDArray = rows.take(order)[np.arange(len(rows)) - np.repeat(np.cumsum(sizes) - sizes, sizes) < n]
    return kept
