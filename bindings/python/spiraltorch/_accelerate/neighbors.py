# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selects the two elements around each quantile. A hook interpolates between them by its library's formula, and so has its rounding."""
from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._select.accepted_arrays import NDArray
from .._select.rows import reduced_shape, rows_of

_FEW_SLICES = 16  # NumPy sums slowly along the columns of a narrower table


class Neighbors(NamedTuple):
    """Arrays with one axis for the quantiles, and then the axes that are not reduced. A slice without a result has NaN."""

    lower: NDArray
    upper: NDArray
    weight: NDArray  # of the upper one; it broadcasts to the others


# Gets the number of elements, or a column of such numbers. Returns the 0-based ranks of the lower and the upper neighbors, and the weights.
Locate = Callable[[Any], tuple[NDArray, NDArray, NDArray]]


def around(ranks: NDArray) -> tuple[NDArray, NDArray, NDArray]:
    """Locate fractional ranks."""
    lower = np.floor(ranks)
    return lower, np.ceil(ranks), ranks - lower


def count_ranked(a: NDArray, nan: str) -> int:
    """Return how many elements of the whole array are ranked."""
    return a.size - int(np.count_nonzero(np.isnan(a))) if nan == "omit" and a.dtype.kind == "f" else a.size


def _counts(a: NDArray, axes: tuple[int, ...], nan: str) -> Any:
    """Return how many elements of each slice are ranked: an int if that is the same for all, or else an array."""
    length = math.prod(a.shape[axis] for axis in axes)
    if length == a.size:
        return count_ranked(a, nan)
    if nan != "omit" or a.dtype.kind != "f" or not (is_nan := np.isnan(a)).any():
        return length
    if a.size // length <= _FEW_SLICES:
        return np.array([length - np.count_nonzero(row) for row in rows_of(is_nan, axes)]).reshape(reduced_shape(a.shape, axes))
    return length - is_nan.view("u1").sum(axes, np.min_scalar_type(length)).astype(np.intp)


def _of_equal_counts(a: NDArray, axes: tuple[int, ...], nan: Any, locate: Locate, count: int) -> Neighbors:
    lower, upper, weight = locate(max(count, 1))
    points = np.array((lower, upper), "f8").ravel("F") / max(count - 1, 1)  # in pairs, which the engine finds in one search
    found = _engine.quantile(a, points, axes, method="nearest", nan=nan, device="cpu")
    return Neighbors(found[::2], found[1::2], weight.reshape(-1, *[1] * (found.ndim - 1)))


def select(a: NDArray, axes: tuple[int, ...], nan: str, locate: Locate) -> Neighbors:
    """Return the neighbors along the axes. Slices with equally many NaNs have the same ranks, and share a call of the engine."""
    counts = _counts(a, axes, nan)
    if isinstance(counts, int):
        return _of_equal_counts(a, axes, nan, locate, counts)
    rows, distinct = rows_of(a, axes), np.unique(counts)
    lower, upper, weight = locate(np.maximum(distinct[:, None], 1))
    points = np.dstack((lower, upper)) / np.maximum(distinct - 1, 1)[:, None, None]
    found = np.empty((points[0].size, len(rows)), a.dtype.char)
    for count, pairs in zip(distinct, points, strict=True):
        members = np.flatnonzero(counts == count)
        found[:, members] = _engine.quantile(rows[members], pairs.ravel(), 1, method="nearest", nan="omit", device="cpu")
    found = found.reshape(-1, *counts.shape)
    return Neighbors(found[::2], found[1::2], weight.T.take(distinct.searchsorted(counts), 1))


def select_linear(a: NDArray, axes: tuple[int, ...], nan: Any, q: NDArray) -> Neighbors:
    """Like `select` for the float64 ranks q * (count - 1). The engine knows those, so that slices with NaN need no copy."""
    counts = _counts(a, axes, nan)
    if isinstance(counts, int):
        return _of_equal_counts(a, axes, nan, lambda count: around(q * (count - 1)), counts)
    lower = _engine.quantile(a, q, axes, method="lower", nan=nan, device="cpu")
    upper = _engine.quantile(a, q, axes, method="higher", nan=nan, device="cpu")
    ranks = q.reshape(-1, *[1] * (lower.ndim - 1)) * (counts - 1)
    return Neighbors(lower, upper, ranks - np.floor(ranks))
