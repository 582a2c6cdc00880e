# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exact quantiles per group of partitioned data: the steps that Dask and Spark share. Data without keys is one group.

A group with few rows in a partition is sent whole, as in a shuffle. For one with many, the two passes of two_pass_quantile.py send far
less. The choice is made for each group in each partition, so skewed keys need no special case:

    summarize   each partition   all elements of its small groups, and a regular sample of each large one
    bound       each bucket      bounds around the quantiles of the groups that were sampled anywhere
    count       each partition   for these groups, the number of elements up to the lower bound, and the elements between the bounds
    finish      each bucket      their quantiles, after checking that both passes saw the same elements

Groups that were never sampled need only `complete`. Messages (group_messages.py) have these tables for each value column:

    values          group, element
    values sampled  group, element, rank distance to the next sample, and from the previous one
    values inside   group, element; once, even if it is between the bounds of several quantiles
    totals          group, elements, elements that are not NaN, checksum
    bounds          group, lower bounds, upper bounds, elements, elements that are not NaN, checksum
    counts          group, elements up to each lower bound
    negative zeros  group; present if a sampled group has -0.0
"""
from __future__ import annotations

import dataclasses
import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._inputs.base import NDArray
from .._inputs.columns import Column
from .checksums import row_checksums
from .group_messages import KeyColumns, Message, Table, kept_rows, merge, mixed, of_groups, renumber
from .._select.group_operations import Groups, Quantiles
from .partial_topk import sort_order
from .sorted_runs import MANY_QUANTILES, joined_ranges, search_runs, sorted_groups
from .two_pass_quantile import between, like_bounds, places_of, result_dtype

MIN_SAMPLED = 512  # rows of a group in one partition, per quantile. From here on, two passes send less than a quarter of the bytes
_FULL_QUANTILES = 8  # at most this many quantiles need MIN_SAMPLED rows each. With more, a huge group would pass for a small one
_MIN_SHARE = 1 / 8  # of MIN_SAMPLED, for any number of quantiles. Two passes then send at most about half of the rows


class Partition(NamedTuple):
    """Distinct keys, and for each value column the group and the element of every row that counts."""

    keys: KeyColumns
    columns: list[Table]


class Result(NamedTuple):
    """Distinct keys, and for each value column the quantiles, with shape (quantiles, groups), and whether each group has elements."""

    keys: KeyColumns
    values: list[NDArray]
    is_filled: list[NDArray]


def _sums(groups: NDArray, terms: NDArray, count: int) -> NDArray:
    """Add integers by group. They may wrap around."""
    sums = np.zeros((count, *terms.shape[1:]), terms.dtype)
    if count == 1:
        sums[0] = terms.sum(axis=0)
    else:
        np.add.at(sums, groups, terms)
    return sums


def _sizes(groups: NDArray, count: int) -> NDArray:
    return np.array([len(groups)]) if count == 1 else np.bincount(groups, minlength=count)


def _checksums(groups: NDArray, values: NDArray, count: int) -> NDArray:
    """Return a checksum of each group's elements that does not depend on their order."""
    sums = np.zeros(count, "u8")
    step = max(1 << 15, count)  # so that the temporary arrays stay in the cache
    for start in range(0, len(values), step):
        sums += _sums(groups[start:start + step], row_checksums(values[start:start + step, None]), count)
    return sums


def _totals(groups: NDArray, values: NDArray, count: int) -> tuple[Table, Table]:
    """Return the table "totals" with a row for every group, and the elements that are not NaN."""
    numbers = kept_rows((groups, values), values == values)
    lengths = _sizes(groups, count)
    counts = lengths if len(numbers[0]) == len(groups) else _sizes(numbers[0], count)
    return (np.arange(count, dtype="i4"), lengths, counts, _checksums(numbers[0], numbers[1], count)), numbers


def _summed_totals(message: Message, column: int, whole: Table) -> tuple[list[NDArray], Table]:
    """Return the totals per group of a merged message and of the given elements, and those of them that are not NaN."""
    (_, *totals), numbers = _totals(whole[0], whole[1], len(message.keys))
    if (sent := message.tables.get((column, "totals"))) is not None:
        totals = [own + _sums(sent[0], terms, len(own)) for own, terms in zip(totals, sent[1:], strict=True)]
    return totals, numbers


def fingerprint(message: Message) -> int:
    """Return a checksum of all keys and elements that a merged message stands for, whether they were sent, sampled or counted."""
    hashes = message.keys.hashes()
    for column in range(len(message.probes)):
        for total in _summed_totals(message, column, message.tables[column, "values"])[0]:
            hashes = mixed(hashes + total.astype("u8"))
    return int(hashes.sum())


def _probes(partition: Partition) -> list[NDArray]:
    return [np.zeros(1, values.dtype) for _, values in partition.columns]


def _has_negative_zero(values: NDArray) -> bool:
    return values.dtype.kind == "f" and bool(np.signbit(values[values == 0]).any())


def _count_by_scans(groups: NDArray, values: NDArray, lower: NDArray, upper: NDArray) -> tuple[NDArray, Table]:
    """Return the number of elements up to each lower bound, and the table "values inside". The bounds have shape (groups, quantiles)."""
    count = len(lower)
    groups = groups if count == 1 else groups.astype(np.intp)  # or NumPy would convert them for each lookup

    counts, is_inside = np.empty(lower.shape, "i8"), np.zeros(len(values), bool)
    for number in range(lower.shape[1]):
        if count == 1:  # a single group needs no lookup of each element's bounds
            is_low = values <= lower[0, number]
            counts[0, number], is_under = np.count_nonzero(is_low), values < upper[0, number]
        else:
            is_low = values <= lower[:, number].take(groups)
            counts[:, number], is_under = np.bincount(groups, is_low, count), values < upper[:, number].take(groups)
        is_inside |= is_under > is_low  # under the upper bound, and not at or below the lower one

    rows = np.flatnonzero(is_inside)
    return counts, (groups[rows].astype("i4"), values[rows])


def _between_bounds(runs: NDArray, sizes: NDArray, lower: NDArray, upper: NDArray) -> tuple[NDArray, NDArray]:
    """Return where the elements strictly between each pair of bounds start and end in the groups' runs. All are (groups, quantiles)."""
    starts = search_runs(runs, sizes, lower.T, "right").T
    return starts, np.maximum(search_runs(runs, sizes, upper.T, "left").T, starts)


def _count_by_sorting(groups: NDArray, values: NDArray, sizes: NDArray, lower: NDArray, upper: NDArray) -> tuple[NDArray, Table]:
    """Return what _count_by_scans does, except for the order of unequal elements. sizes has the number of elements in each group."""
    runs = sorted_groups(groups, values, sizes)
    starts, ends = _between_bounds(runs, sizes, lower, upper)

    # The ranges may overlap. Ordered by their starts, each one adds only what lies beyond all earlier ones.
    order = np.argsort(starts, axis=None)
    reached = np.maximum.accumulate(ends.take(order))
    firsts = np.maximum(starts.take(order), np.append(0, reached[:-1]))
    inside = np.repeat((order // lower.shape[1]).astype("i4"), reached - firsts), runs.take(joined_ranges(firsts, reached - firsts))
    return starts - (np.cumsum(sizes) - sizes)[:, None], inside


def _engine_quantiles(groups: NDArray, values: NDArray, count: int, q: Any, method: Any, nan: Any) -> NDArray:
    if count == 1 and len(values) > 0:
        return np.asarray(_engine.quantile(values, q, method=method, nan=nan))[:, None]
    column = Column.of_array(values, None, None)
    return np.asarray(Quantiles(q, method, nan).run(column, Groups(groups.astype("i4", copy=False), count))[0])


@dataclasses.dataclass(frozen=True)
class GroupQuantiles:
    """The steps for one request. nan is as for quantile, or "greatest" to rank NaN above infinity."""

    q: list[float]
    method: str
    nan: str
    min_sampled: int = dataclasses.field(default_factory=lambda: MIN_SAMPLED)

    # ---- The first pass ----

    @property
    def large_rows(self) -> int:
        """The rows from which a group of a partition is sampled."""
        points = max(len(self.q), 1)
        return math.ceil(self.min_sampled * max(min(points, _FULL_QUANTILES), points * _MIN_SHARE))

    @property
    def very_large_rows(self) -> int:
        """The rows from which two passes save so much that they are worth reading an input again, or bounds on a driver."""
        return self.min_sampled * max(len(self.q), 1)

    def summarize(self, partition: Partition, min_rows: int) -> Message:
        """min_rows: the rows from which a group is sampled."""
        count = len(partition.keys)
        is_large = np.zeros(count, bool)
        for groups, values in partition.columns:
            if self.nan == "error" and len(values) > 0:
                _engine.topk(values, 1, nan="error")  # raises the engine's error if there is a NaN
            is_large |= _sizes(groups, count) >= min_rows

        # Send the elements of small groups, and only the totals and a sample of large ones.
        message = Message(partition.keys, {}, _probes(partition))
        for column, table in enumerate(partition.columns):
            message.tables[column, "values"] = of_groups(table, ~is_large)
            if is_large.any():
                groups, values = of_groups(table, is_large)
                totals, (groups, values) = _totals(groups, values, count)
                message.tables[column, "totals"] = of_groups(totals, is_large)
                message.tables[column, "values sampled"] = self._sample(groups, values, totals[2])
                if _has_negative_zero(values):
                    message.tables[column, "negative zeros"] = (np.flatnonzero(is_large),)
        return message

    def _sample(self, groups: NDArray, values: NDArray, sizes: NDArray) -> Table:
        """Select elements at evenly spaced ranks of each group, including the first and the last."""
        # A larger group needs more samples, or its bounds would enclose most of it. Sizes within a factor of 4 share one call.
        tables: list[Table] = []
        is_left = sizes > 0
        while is_left.any() or not tables:
            is_alike = is_left & (4 * sizes > sizes.max(initial=0, where=is_left))
            own = (groups, values) if np.array_equal(is_alike, sizes > 0) else of_groups((groups, values), is_alike)
            tables.append(self._sample_alike(renumber(own[0], is_alike), own[1], np.flatnonzero(is_alike), sizes[is_alike]))
            is_left &= ~is_alike
        return tuple(map(np.concatenate, zip(*tables, strict=True)))

    def _sample_alike(self, groups: NDArray, values: NDArray, present: NDArray, sizes: NDArray) -> Table:
        """Select equally many elements of each group. present has the groups' numbers in the partition."""
        shares = np.linspace(0, 1, math.ceil(math.sqrt(int(sizes.max(initial=0)) * len(self.q)) / 2) + 2)
        samples = _engine_quantiles(groups, values, len(sizes), shares, "lower", "propagate")
        ranks = np.floor(shares[:, None] * (sizes - 1)).astype("i8")  # as the method defines it

        to_next, from_previous = np.diff(ranks, axis=0, append=sizes[None]), np.diff(ranks, axis=0, prepend=-1)
        return np.tile(present, len(shares)), samples.ravel(), to_next.ravel(), from_previous.ravel()

    def _ranks(self, lengths: NDArray, numbers: NDArray) -> tuple[NDArray, NDArray, NDArray, NDArray]:
        """Return the ranks around each quantile, the interpolation fraction, and whether it is NaN. All have shape (quantiles, groups)."""
        below, above, way = places_of(self.q, self.method, lengths if self.nan == "greatest" else numbers)
        is_nan = (above >= numbers) | ((numbers < lengths) & (self.nan == "propagate"))
        return np.minimum(below, numbers - 1), np.minimum(above, numbers - 1), way, is_nan

    def _is_sampled(self, summary: Message) -> NDArray:
        is_sampled = np.zeros(len(summary.keys), bool)
        if (0, "totals") in summary.tables:
            is_sampled[summary.tables[0, "totals"][0]] = True
        return is_sampled

    def bound(self, summary: Message, limit: int | None = None) -> Message | None:
        """Return the bounds of the sampled groups of a merged summary, or None if there are none.

        limit: keep only very large groups, and only so many of the largest. The second pass must then send the others.
        """
        is_sampled = self._is_sampled(summary)
        if limit is not None and is_sampled.any():
            sent = [summary.tables[column, "totals"] for column in range(len(summary.probes))]
            sizes = np.array([_sums(each[0], each[1], len(is_sampled)) for each in sent])
            is_sampled = sizes.max(axis=0) >= self.very_large_rows
            if np.count_nonzero(is_sampled) > limit:
                is_sampled = np.isin(np.arange(len(is_sampled)), _engine.topk(sizes.sum(axis=0) * is_sampled, limit).indices)

        sampled = np.flatnonzero(is_sampled)
        if len(sampled) == 0:
            return None

        bounds = Message(summary.keys.take(sampled), {}, summary.probes)
        for column in range(len(summary.probes)):
            totals, (groups, values) = _summed_totals(summary, column, of_groups(summary.tables[column, "values"], is_sampled))
            lengths, numbers, checksums = (total[sampled] for total in totals)
            ones = np.ones(len(values), "i8")  # an element that was sent is its own sample
            samples = of_groups(summary.tables[column, "values sampled"], is_sampled)
            samples = tuple(map(np.concatenate, zip(samples, (groups, values, ones, ones), strict=True)))

            lower, upper = self._bounds_of(samples, lengths, numbers)
            if (column, "negative zeros") in summary.tables or _has_negative_zero(values):
                # -0.0 equals 0.0, so their order decides which one has a rank. Zeros must then be sent instead of counted.
                tiny = np.finfo(lower.dtype).tiny
                lower[lower == 0], upper[upper == 0] = -tiny, tiny

            bounds.tables[column, "bounds"] = np.arange(len(sampled)), lower.T, upper.T, lengths, numbers, checksums
        return bounds

    def _bounds_of(self, samples: Table, lengths: NDArray, numbers: NDArray) -> tuple[NDArray, NDArray]:
        order = sort_order(samples[:2])
        values, to_next, from_previous = (column.take(order) for column in samples[1:])
        values = np.append(values, np.zeros(1, values.dtype))  # for groups that have only NaN

        # As in bounds_of_cells of two_pass_quantile.py, with one running sum over all groups.
        below, above, _, _ = self._ranks(lengths, numbers)
        start = np.cumsum(numbers) - numbers  # what both kinds of distances sum to, before each group
        first = np.searchsorted(np.cumsum(to_next) - to_next, start + below, "right") - 1
        last = np.searchsorted(np.cumsum(from_previous), start + above, "right")
        return values[np.where(numbers > 0, first, -1)], values[np.where(numbers > 0, last, -1)]

    def complete(self, message: Message) -> Result:
        """Return the quantiles of those groups of a merged message whose elements were all sent."""
        is_whole = ~self._is_sampled(message)
        result = Result(message.keys.take(np.flatnonzero(is_whole)), [], [])
        count = len(result.keys)

        for column in range(len(message.probes)):
            groups, values = of_groups(message.tables[column, "values"], is_whole)
            groups = renumber(groups, is_whole)
            if self.nan != "greatest":
                result.values.append(_engine_quantiles(groups, values, count, self.q, self.method, self.nan))
                result.is_filled.append(np.ones(count, bool))
                continue

            # For nan="greatest", rank NaN as infinity, and then restore NaN in the quantiles whose rank falls on one.
            lengths, is_nan = _sizes(groups, count), values != values
            has_nan = is_nan.any()
            found = _engine_quantiles(groups, np.where(is_nan, np.inf, values) if has_nan else values, count, self.q, self.method, "omit")
            if has_nan:
                found[self._ranks(lengths, lengths - _sizes(groups[is_nan], count))[3]] = np.nan
            result.values.append(found)
            result.is_filled.append(lengths > 0)
        return result

    # ---- The second pass ----

    def count(self, partition: Partition, bounds: Message | None, sends_others: bool = False) -> Message:
        """bounds: those of all buckets, merged. sends_others: whether to send the groups without bounds again."""
        count = len(partition.keys)

        if bounds is None:
            position, is_bounded = np.zeros(count, "i4"), np.zeros(count, bool)
        else:
            # Keys are numbered in order of first appearance, so a key that has bounds gets its position in `bounds`.
            position = bounds.keys.concatenate([partition.keys]).encode()[1][len(bounds.keys):]
            is_bounded = position < len(bounds.keys)

        bounded = np.flatnonzero(is_bounded)
        message = Message(partition.keys if sends_others else partition.keys.take(bounded), {}, _probes(partition))

        for column, table in enumerate(partition.columns):
            if sends_others:
                message.tables[column, "values"] = of_groups(table, ~is_bounded)
            if bounds is None or len(bounded) == 0:
                continue

            groups, values = of_groups(table, is_bounded)
            groups = renumber(groups, is_bounded)
            lower, upper = (each[position[bounded]] for each in bounds.tables[column, "bounds"][1:3])
            message.probes[column] = bounds.probes[column]
            for name, (own, *rest) in self._count_column(groups, like_bounds(values, bounds.probes[column]), lower, upper).items():
                message.tables[column, name] = (bounded.take(own) if sends_others else own, *rest)
        return message

    def _count_column(self, groups: NDArray, values: NDArray, lower: NDArray, upper: NDArray) -> dict[str, Table]:
        totals, (groups, values) = _totals(groups, values, len(lower))
        if len(self.q) >= MANY_QUANTILES:
            counts, inside = _count_by_sorting(groups, values, totals[2], lower, upper)
        else:
            counts, inside = _count_by_scans(groups, values, lower, upper)
        return {"totals": totals, "counts": (totals[0], counts), "values inside": inside}

    def finish(self, bounds: Message, counts: Sequence[Message]) -> Result | None:
        """Return the quantiles of the groups with bounds, or None if the passes saw different elements. The arguments are of one bucket."""
        message, count = merge([bounds, *counts]), len(bounds.keys)
        result = Result(bounds.keys, [], [])
        for column, probe in enumerate(bounds.probes):
            # The second pass must reproduce the first pass's element counts and checksums.
            _, lower, upper, *totals = bounds.tables[column, "bounds"]
            seen = _summed_totals(message, column, (np.empty(0, "i4"), probe[:0]))[0]
            if (column, "counts") not in message.tables or not all(map(np.array_equal, totals, (each[:count] for each in seen))):
                return None

            # Sort each group's elements, and find those between the bounds of each quantile.
            groups, terms = message.tables[column, "counts"]
            up_to_lower = _sums(groups, terms, count)
            groups, values = message.tables[column, "values inside"]
            sizes = _sizes(groups, count)
            ordered = sorted_groups(groups, values, sizes)
            starts, ends = _between_bounds(ordered, sizes, lower, upper)

            # A rank is either among these elements, or falls on the lower or the upper bound.
            below, above, way, is_nan = self._ranks(totals[0], totals[1])
            neighbors = []
            for ranks in (below.T - up_to_lower, above.T - up_to_lower):
                elements, is_inside = np.where(ranks < 0, lower, upper), (ranks >= 0) & (starts + ranks < ends)
                elements[is_inside] = ordered[(starts + ranks)[is_inside]]
                neighbors.append(elements.T)

            found = between(neighbors[0], neighbors[1], way, result_dtype(probe.dtype, self.method))
            if found.dtype.kind not in "iu":
                found[is_nan] = "NaT" if found.dtype.kind in "Mm" else np.nan
            result.values.append(found)
            result.is_filled.append(totals[0] > 0)
        return result
