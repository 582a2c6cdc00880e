# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks that inputs which are combined by position have the same labels and units. An input without any matches all others."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from .._core import units
from .base import Input


def _same(ours: Any, theirs: Any) -> bool:
    if hasattr(ours, "equals") and hasattr(theirs, "equals"):
        return bool(ours.equals(theirs))
    return list(ours) == list(theirs)


def _compare(data: Input, other: Input, pairs: Sequence[tuple[int, int]]) -> None:
    """Compare pairs of axes."""
    if data.dims is not None and other.dims is not None and any(data.dims[ours] != other.dims[theirs] for ours, theirs in pairs):
        raise ValueError(f"{other.name}: has the dimensions {other.dims}, but must have {tuple(data.dims[ours] for ours, _ in pairs)} "
                         f"of {data.name}, in the same order; transpose or rename it")
    for ours, theirs in pairs:
        if (labels := other.labels[theirs]) is None or (wanted := data.labels[ours]) is None or _same(labels, wanted):
            continue
        problem = f"has other labels than {data.name}, or another order of them; reorder it, for example with {other.name}.reindex(...)"
        for meant, own in enumerate(data.labels):
            if own is not None and _same(labels, own):
                problem = f"has the labels of axis {meant} of {data.name}, but runs along axis {ours}; check dim and the order of the axes"
        raise ValueError(f"{other.name}: {problem}, or pass {other.name}.to_numpy() to match by position")


class _Companion(NamedTuple):
    argument: Input
    axes: dict[int, int]  # its axis for each axis of the data that it runs along


def check_labels(data: Input, other: Input, axes: Sequence[int | None]) -> None:
    """Raise ValueError unless axis i of `other` has the name and the labels of axis axes[i] of `data`. None skips an axis.

    `data` may have no labels, so `other` is also compared with the arguments that were checked against `data` before. Axes that one of the
    two lacks are skipped: shapes are for the caller to check.
    """
    if data.image_shape and other.image_shape not in (None, data.image_shape):
        raise ValueError(f"{other.name}: is an image of shape {other.image_shape}, but {data.name} has {data.image_shape}; rotate or "
                         "resize it to match")
    if type(other.source) is np.ndarray:
        return
    own = {ours % data.ndim: theirs for theirs, ours in enumerate(axes[:other.ndim]) if ours is not None and -data.ndim <= ours < data.ndim}
    if type(data.source) is not np.ndarray:
        _compare(data, other, list(own.items()))
    for earlier in data.companions:
        _compare(earlier.argument, other, [(earlier.axes[axis], theirs) for axis, theirs in own.items() if axis in earlier.axes])
    data.companions += (_Companion(other, own),)


class Alike:
    """Compares each of several inputs with the first one that had a unit, names of axes, or labels.

    name: the argument that holds them. axes: those whose names and labels must agree; None means all.
    columns_only: ignore the labels of 1-D inputs, whose index names rows.
    item: what error messages call one input.
    """

    def __init__(self, name: str, axes: Sequence[int] | None = (), columns_only: bool = False, *, item: str = "number") -> None:
        self._name, self._axes, self._columns_only, self._item = name, axes, columns_only, item
        self._first: dict[object, tuple[Any, str]] = {}
        self._count = 0

    def _error(self, who: str, problem: str) -> ValueError:
        return ValueError(f"{self._name}: {who} {problem}" if who.startswith(f"{self._item} ") else f"{who}: {problem}")

    def _check_unit(self, key: object, given: Any, who: str) -> None:
        unit, whose = self._first.setdefault(key, (given, who))
        if not units.are_same(unit, given):
            raise self._error(who, f"has unit {units.name_of(given)}, but {whose} has {units.name_of(unit)}; convert them to one unit")

    def check(self, data: Input, number: int | None = None) -> None:
        """Raise ValueError if an input differs from earlier ones. number is its position, if some inputs are not checked."""
        who = f"{self._item} {self._count if number is None else number}" if data.name == self._name else data.name
        self._count += 1
        if data.unit is not None:
            self._check_unit("unit", data.unit, who)
            for position, column in enumerate(data.columns() if data.is_table else ()):
                if column.unit is not None:
                    self._check_unit(("unit", position), column.unit, who)
        if self._axes == () or (self._columns_only and data.ndim < 2):
            return
        axes = range(data.ndim) if self._axes is None else [axis for axis in self._axes if -data.ndim <= axis < data.ndim]
        if data.dims and (dims := tuple(data.dims[axis] for axis in axes)):
            first, whose = self._first.setdefault("dims", (dims, who))
            if first != dims:
                raise self._error(who, f"has dims {dims}, but {whose} has {first}; transpose or rename them")
        for axis in axes:
            if (labels := data.labels[axis]) is not None:
                first, whose = self._first.setdefault(axis, (labels, who))
                if first is not labels and not _same(labels, first):
                    raise self._error(who, f"has other labels than {whose}; align them first, for example with reindex_like, or select "
                                           "the same columns")
