# SPDX-License-Identifier: AGPL-3.0-or-later
"""Weighted quantiles, with the results of numpy.quantile(method="inverted_cdf").

The definition sorts a row, accumulates its weights in that order, and takes the first element whose share of the total is at least q.
Long rows avoid the sort, as in Floyd and Rivest's selection algorithm: a sample gives two bounds around the quantile, one pass sums the
weights below them, and only the elements between them are sorted. That adds the weights in another order, so the answer is accepted only
if rounding cannot have changed it. Otherwise the row is sorted after all.
"""
from __future__ import annotations

import bisect
import functools
import math
from typing import Any, NamedTuple

import numpy as np

from .. import _engine
from .._core import placement

_LONG_ROW = 1 << 14  # shorter rows are sorted
_MAX_QUANTILES = 5  # more of them share one sort
_MAX_ROUNDS = 8
_CHUNK = 1 << 14  # elements whose temporaries stay in the cache


def downloaded(x: Any) -> Any:
    """Return a CPU copy of a SpiralTorch tensor that is on a GPU, which counts as a fallback. Anything else is returned as it is."""
    if not isinstance(x, _engine.Value) or x._device is None:
        return x
    copy = x._to("cpu")
    placement.count_fallback("quantile")
    return copy


def _by_sorting(rows: Any, q: list[float], weights: Any, nan: str, device: Any) -> Any:
    length = rows.shape[1]
    values, order = _engine.topk(rows, length, 1, False, device=device)  # NaN comes last
    is_number = np.asarray(downloaded(values == values))
    sums = np.cumsum(np.take_along_axis(weights, np.asarray(downloaded(order)), 1) * is_number, axis=1)
    is_nan = ~is_number[:, 0 if nan == "omit" else -1]
    if not (is_nan | ((sums[:, -1] > 0) & (sums[:, -1] < np.inf))).all():
        raise ValueError("weights: their sum over a row is 0, or overflows")
    shares = sums / np.where(is_nan, 1, sums[:, -1])[:, None]
    places = np.array([np.count_nonzero((shares < one) | (sums == 0), axis=1) for one in q], "i8").reshape(len(q), len(sums))
    places[:, is_nan] = length - 1
    return values[np.arange(len(sums))[None], places]


class _Band(NamedTuple):
    """Elements of a row with consecutive ranks, in their original order."""

    values: Any
    weights: Any
    columns: Any  # None: the whole row
    below: float  # the weight of the row's smaller elements
    weight: float

    def column(self, position: Any) -> int:
        return int(position if self.columns is None else self.columns[position])

    def part(self, chosen: Any, below: float) -> _Band:
        weights = self.weights[chosen]
        return _Band(self.values[chosen], weights, chosen if self.columns is None else self.columns[chosen], below, float(weights.sum()))


@functools.cache
def _jitter() -> Any:
    """Offsets in [0, 1) that keep a sample from following a period of the data. They affect only the speed."""
    return np.random.default_rng(0).random(1021)


def _bounds(band: _Band, target: float, sigmas: float) -> tuple[Any, Any]:
    """Return two elements that probably enclose the one where the cumulative weight reaches the target."""
    count = int(len(band.values) ** (2 / 3))
    spots = (np.arange(count) + _jitter()[np.arange(count) % len(_jitter())]) / count  # one in each equal part of [0, 1)
    chosen = (spots * (len(band.values) - 1)).astype("i8")
    weights = band.weights[chosen] / band.weight * len(band.values)  # the mean is 1 if the sample is typical
    if not (0.8 < weights.mean() < 1.25 and np.square(weights).mean() < 10):  # few elements dominate: sample in proportion to weight
        sums = np.cumsum(band.weights)
        chosen, weights = np.searchsorted(sums, spots * sums[-1]), np.ones(count)
    values, order = _engine.topk(band.values[chosen], count, largest=False, device="cpu")
    sums = np.cumsum(weights[order])
    middle, margin = (target - band.below) / band.weight * sums[-1], sigmas / 2 * math.sqrt(np.square(weights).sum())
    low, high = values[np.minimum(np.searchsorted(sums, [middle - margin, middle + margin]), count - 1)]
    return low, high


def _narrow(band: _Band, target: float, low: Any, high: Any) -> _Band:
    """Return the elements below, between or above the bounds, whichever contain the target."""
    values, below, inside = band.values, band.below, []
    for start in range(0, len(values), _CHUNK):
        chunk = values[start:start + _CHUNK]
        is_below = chunk < low
        below += float(np.einsum("i,i", band.weights[start:start + _CHUNK], is_below.astype("f8")))
        inside.append(np.flatnonzero((chunk <= high) ^ is_below) + start)
    if below >= target:
        return band.part(np.flatnonzero(values < low), band.below)
    middle = band.part(np.concatenate(inside), below)
    return middle if below + middle.weight >= target else band.part(np.flatnonzero(values > high), below + middle.weight)


def _sums_are_exact(row: _Band) -> bool:
    """Whether all weights are multiples of the total's last bit, like counts. Then they can be added in any order."""
    if row.weight > 1e300:
        return False
    power = 2.0 ** math.frexp(row.weight)[1]
    chunks = (row.weights[start:start + _CHUNK] for start in range(0, len(row.weights), _CHUNK))
    return all(((chunk + power) - power == chunk).all() for chunk in chunks)


def _select_with_equal_weights(row: _Band, q: float) -> int:
    """The cumulative weights do not depend on the order, so they give the rank directly, with their rounding errors."""
    sums = np.cumsum(row.weights)
    rank = bisect.bisect_left(sums, q, key=lambda each: each / sums[-1])
    return row.column(_engine.rank_window(row.values, rank, rank + 1, device="cpu").indices[0])


def _select(row: _Band, q: float) -> int | None:
    """Return the column of an element with the quantile's bits, or None if only a sort can tell. The row has no NaN."""
    if row.weights[0] == row.weights[-1] == row.weights[:_CHUNK].min() and (row.weights == row.weights[0]).all():
        return _select_with_equal_weights(row, q)
    band, target, sigmas = row, q * row.weight, 4.0
    for _ in range(_MAX_ROUNDS):
        if len(band.values) < _LONG_ROW // 2 or band.weight == 0:
            break
        low, high = _bounds(band, target, sigmas)
        narrower = _narrow(band, target, low, high)
        sigmas = 0.0 if len(narrower.values) > 0.75 * len(band.values) else 4.0  # many ties: try a single pivot
        band = narrower
        if low == high and len(band.values) > 0 and band.values[0] == low:
            break
    if len(band.values) == 0:
        return None
    values, order = _engine.topk(band.values, len(band.values), largest=False, device="cpu")
    sums = np.cumsum(np.concatenate([[band.below], band.weights[order]]))  # sums[i] precedes values[i]
    # A sum of n nonnegative terms has a relative error below n * 2**-53. Two sums here and two in the definition are involved.
    error = target * (len(row.values) + 16) * 5 * 2.0**-53
    first, last = np.searchsorted(sums, [target - error, target + error]) - 1
    if first < 0 or last >= len(values) or values[first:last].tobytes() != values[first + 1:last + 1].tobytes():
        first = np.searchsorted(sums / row.weight, q) - 1
        if not (0 <= first < len(values) and _sums_are_exact(row)):
            return None
    return band.column(order[first])


def _select_all(values: Any, weights: Any, q: list[float], nan: str) -> list[int] | None:
    """Return the columns of a row's quantiles, or None if the row must be sorted."""
    row = _Band(values, weights, None, 0.0, float(weights.sum()))
    if values.dtype.kind == "f" and np.isnan(values.min()):
        is_nan = np.isnan(values)
        if nan != "omit" or is_nan.all():
            return [int(np.flatnonzero(is_nan)[-1])] * len(q)
        row = row.part(np.flatnonzero(~is_nan), 0.0)
    if not (1e-250 < row.weight * min(q) and row.weight < 1e300):  # the error bound excludes underflow and overflow
        return None
    columns = [column for column in (_select(row, one) for one in q) if column is not None]
    return columns if len(columns) == len(q) else None


def _as_numbers(rows: Any) -> Any:
    """Return a NumPy view of the rows if NumPy can compare them and no gradient depends on the choice among ties, else None."""
    if not isinstance(rows, np.ndarray):
        if rows.requires_grad or str(rows.device) != "cpu" or "bfloat16" in str(rows.dtype):
            return None
        rows = _engine.as_numpy(rows)
    return rows if rows.dtype.kind in "fiu" else None


def quantiles(rows: Any, q: list[float], weights: Any, nan: str, device: Any) -> Any:
    """Return the quantiles of 2-D rows, with the shape (quantiles, rows). The float64 weights have one row per row, or one for all."""
    is_long = len(rows) > 0 and rows.shape[1] >= _LONG_ROW and device in (None, "auto", "cpu")
    numbers = _as_numbers(rows) if is_long and 0 < len(q) <= _MAX_QUANTILES and max(q) < 1 else None
    if numbers is None:
        return _by_sorting(rows, q, weights, nan, device)
    weights = np.broadcast_to(weights, numbers.shape)
    with np.errstate(over="ignore", under="ignore"):
        columns = [_select_all(np.ascontiguousarray(values), each, q, nan) for values, each in zip(numbers, weights, strict=True)]
    found = rows[np.arange(len(rows))[None], np.array([each or [0] * len(q) for each in columns], "i8").T]
    for row in (row for row, each in enumerate(columns) if each is None):
        found[:, row:row + 1] = _by_sorting(rows[row:row + 1], q, weights[row:row + 1], nan, device)
    return found
