# SPDX-License-Identifier: AGPL-3.0-or-later
"""The worker tasks of spiraltorch.dask.topk: select from one chunk, and merge partial results. shards.py defines the terms."""
from __future__ import annotations

import dataclasses
import math
from typing import Any

import numpy as np

from .._core import units
from .._core.wrappers import peel
from .._engine import merge, topk
from .shards import cell, check_no_nan, grid_of, in_rows, starts_of, unified, widened


@dataclasses.dataclass
class Best:
    """The top k elements of each row of a region, and their indices within the region."""

    region: tuple[int, ...]
    values: Any
    places: Any
    unit: object = None


def best_of_chunk(x: Any, axis: tuple[int, ...], keepdims: bool, k: int, rule: dict[str, Any]) -> Any:
    rows = in_rows(x, axis)
    values, places = topk(rows, min(k, rows.shape[-1]), **rule)
    return cell(Best(tuple(x.shape[one] for one in axis), values, places, peel(x)[1] if rows.size else None), x.ndim)


def moved(places: Any, region: tuple[int, ...], start: list[int], whole: tuple[int, ...]) -> Any:
    """Convert flat indices within a region to flat indices within the enclosing region. The padding of nan="omit" stays -1."""
    if places.size == 0 or not region:
        return places
    positions = np.unravel_index(np.maximum(places, 0), region)
    return np.where(places < 0, -1, np.ravel_multi_index([at + first for at, first in zip(positions, start, strict=True)], whole))


def best_of_cells(cells: Any, axis: tuple[int, ...], keepdims: bool, k: int, rule: dict[str, Any]) -> Any:
    grid = grid_of(cells, axis)
    starts, whole = starts_of(grid)
    indices = [moved(best.places, best.region, [starts[i][step] for i, step in enumerate(at)], whole) for at, best in np.ndenumerate(grid)]
    parts = list(zip(unified([best.values for best in grid.flat]), indices, strict=True))
    values, places = merge(parts, min(k, math.prod(whole)), **rule)
    unit = units.common((best.unit for best in grid.flat), "x", "chunks")
    return cell(Best(whole, values, places, unit), cells.ndim)


def taken(cells: Any, holes: Any, probe: Any, which: str, k: int, axis: int, ranked: int, is_sorted: bool) -> Any:
    """Return the final values or indices, in the layout that topk returns."""
    best = cells.item()
    check_no_nan(holes, ranked)
    if k > math.prod(best.region):
        raise ValueError(f"k: {k} is not in 0 to {math.prod(best.region)}, the elements that are ranked")
    found = widened(getattr(best, which), probe)
    if not is_sorted:
        found = np.take_along_axis(found, np.argsort(best.places.astype("u8"), axis=-1), axis=-1)  # which puts -1 last
    return np.moveaxis(found, -1, axis)


def is_nan(x: Any) -> Any:
    return (x != x).astype("u1")
