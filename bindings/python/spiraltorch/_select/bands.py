# SPDX-License-Identifier: AGPL-3.0-or-later
"""band_compact for containers."""
from __future__ import annotations

import math
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read
from .._inputs.base import Input
from .._inputs.table_defaults import SELECTION
from .._inputs.times import NAT, in_unit_of
from .rows import axes_of, rows_of


def _tick(data: Input, bound: Any, name: str) -> float:
    """Return the nearest tick of the input's dtype that is within a bound. It may exceed int64."""
    if isinstance(bound, (float, np.floating)) and math.isinf(bound):
        return float(bound)
    time = data.scalar(bound, name)
    if np.isnat(time):
        raise ValueError(f"{name}: is NaT, which is not a valid bound; use -inf or inf for an open end")
    ticks = in_unit_of(time, data.dtype)
    return math.ceil(ticks) if name == "lower" else math.floor(ticks)


def _without_masked(band: Any, mask: Any) -> Any:
    """mask has a row for each count."""
    rows = np.repeat(np.arange(len(mask)), np.ravel(band.counts))
    is_kept = ~mask[rows, band.indices]
    counts = np.bincount(rows[is_kept], minlength=len(mask)).astype("i8").reshape(np.shape(band.counts))
    return _engine.Band(band.values[is_kept], band.indices[is_kept], counts[()])


def band_compact(x: Any, lower: Any, upper: Any, *dim: Any, **options: Any) -> Any:
    """Nulls, NaT and masked elements are in no band."""
    along, axis = dim[0] if dim else options.get("dim", ...), options.get("axis", ...)
    data = read(_engine.apply_defaults(x, SELECTION, along is axis is ..., None)[0])
    if data.is_time:
        ticks = data.array().view("i8")
        band = _engine.band_compact(ticks, max(_tick(data, lower, "lower"), NAT + 1), _tick(data, upper, "upper"), *dim, **options)
        band = band._replace(values=band.values.view(data.dtype))
    else:
        array = data.for_selection(data.array())
        band = _engine.band_compact(array, data.scalar(lower, "lower"), data.scalar(upper, "upper"), *dim, **options)
    if data.mask is None:
        return band
    if along is ...:
        along = -1 if data.ndim else None
    return _without_masked(band, rows_of(data.mask, axes_of(along if axis is ... else axis, ..., data.ndim)))
