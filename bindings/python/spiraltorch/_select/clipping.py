# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sigma clipping along any axes, or by key."""
from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.arrow import Chunk
from .._inputs.arrow_values import joined
from .._inputs.base import Input, with_nan
from .._inputs.columns import Column
from .._inputs.times import offsets, shifted
from . import groups
from .group_operations import Groups, Quantiles, Reduction, Results
from .rows import axes_of, reduced_shape, rows_of


class Outcome(NamedTuple):
    """Which elements were rejected, and the bounds of each slice."""

    mask: Any
    lower: Any
    upper: Any
    iterations: int  # the maximum over all slices
    non_finite: int  # elements of the input


class Rule(NamedTuple):
    """How to clip, in the engine's terms."""

    sigma_lower: float
    sigma_upper: float
    max_iterations: int  # 0: no limit
    uses_mean: bool
    uses_mad: bool
    is_cumulative: bool = False  # the mask has all that was ever rejected, even if the last bounds include it again


def _origins(earliest: Any, medians: Any) -> Any:
    """Times count from their slice's median, so outliers cost no precision. Ties round to an even distance from the earliest time."""
    return np.subtract(medians.view("i8"), (medians.view("i8") ^ earliest.view("i8")) & 1).view(medians.dtype)


def clip(a: Any, axes: tuple[int, ...], rule: Rule) -> Outcome:
    """Clip a NumPy array along ascending axes."""
    if a.dtype.kind in "Mm":
        ends = _engine.quantile(rows_of(a, axes), (0, 0.5), 1, method="lower", nan="omit", device="cpu") if a.size else np.zeros(2, a.dtype)
        origins = np.resize(_origins(*ends), reduced_shape(a.shape, axes))
        found = clip(offsets(a, np.expand_dims(origins, axes)), axes, rule)
        return found._replace(lower=shifted(origins, found.lower), upper=shifted(origins, found.upper))
    if a.ndim <= 8:
        return Outcome(*_engine.clip_axes(np.asarray(a), rule, axes or None))
    found, batch = clip(rows_of(a, axes), (1,), rule), reduced_shape(a.shape, axes)
    mask = np.moveaxis(found.mask.reshape(*batch, *(a.shape[each] for each in axes)), range(len(batch), a.ndim), axes)
    return found._replace(mask=mask, lower=found.lower.reshape(batch), upper=found.upper.reshape(batch))


def clip_input(x: Any, dim: Any, axis: Any, keepdim: bool, rule: Rule, by: object) -> tuple[Any, Any, Any]:
    """Clip any container, and return the mask and the two bounds as the caller gets them."""
    if by is not None:
        return _clip_by_keys(x, dim, axis, keepdim, rule, by)
    data = read(x, "x")
    axes = axes_of(dim, axis, data.ndim)
    data.check_units(axes)
    found, shape = clip(data.numbers(), axes, rule), reduced_shape(data.shape, axes, keepdim)
    mask = data.wrap(found.mask, "plain") if data.mask is None else np.asarray(found.mask)  # it already marks the masked elements
    return mask, data.wrap(found.lower.reshape(shape), "plain"), data.wrap(found.upper.reshape(shape), "plain")


class _GroupBounds(Reduction):
    """Clips each group. The results are the two bounds, and `mask` is filled meanwhile."""

    def __init__(self, rule: Rule) -> None:
        self._rule = rule

    def prepare(self, data: Input, axis: int) -> None:
        slices = np.empty((*reduced_shape(data.shape, (axis,)), data.shape[axis]), bool)
        self.mask, self._unfilled = np.moveaxis(slices, -1, axis), slices.ravel()

    def run(self, column: Column, groups: Groups) -> Results:
        groups = groups.without(column.mask)
        chunks, origins = column.chunks, None
        if column.time_dtype is not None:
            origins = _origins(*np.asarray(Quantiles((0, 0.5), "lower", "omit").run(column, groups)[0]))
            ticks, nulls = joined(chunks)
            floats = offsets(ticks, origins[groups.rows])
            chunks = [Chunk(floats if nulls is None else with_nan(floats, nulls))]
        mask, self._unfilled = np.split(self._unfilled, [column.length])
        bounds = _engine.group_clip(tuple(chunks), groups.rows, groups.count, self._rule, mask)[0]
        return self.masked(bounds if origins is None else shifted(origins, bounds), column, groups), None


def _clip_by_keys(x: Any, dim: Any, axis: Any, keepdim: bool, rule: Rule, by: object) -> tuple[Any, Any, Any]:
    """Like clip_input, with a Grouped for each bound."""
    data, operation = groups.read_column(x), _GroupBounds(rule)
    found = groups.reduce_floats(operation, data, dim, axis, keepdim, by)
    mask, lower, upper = (groups.wrap_floats(data, each, "plain") for each in (operation.mask, *found.values))
    return mask, found._replace(values=lower), found._replace(values=upper)
