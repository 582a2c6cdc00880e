# SPDX-License-Identifier: AGPL-3.0-or-later
"""``multinomial`` for weights on a GPU, with the indices that the CPU would draw from the same random numbers.

The GPU sums blocks of weights. The CPU finds the block of each random number among these sums, downloads that block, and finds the index
within it. The sums are rounded to float32, so a number very close to the edge of an index is undecided. Its row is downloaded whole.
"""

from __future__ import annotations

import typing

from .._core.dtypes import numpy
from .._core.errors import ArgumentError
from .fallback import on_host, to_device
from .operators.joining import cat
from .ops import Tensor, _wrap

Array = typing.Any

INVALID_WEIGHTS = "weights: has a row with NaN, infinite or negative weights, or with no positive weight"
_BLOCK = 32
_SUM_ERROR = _BLOCK * 2.0**-24  # relative, for any order of the additions
_MIN_TOTAL = 2.0**-70  # of a row; below that, subnormal weights matter, which a GPU may flush to zero
_MIN_ROW_FOR_ROUNDS = 1 << 16  # without replacement, each row waits for the GPU; shorter rows are downloaded sooner


def is_short(weights: Tensor, count: int) -> bool:
    """Whether a row is not much longer than the blocks of `count` draws. Downloading it is then the fastest way, and no fallback."""
    return not weights.ndim or weights._shape[-1] < 4 * _BLOCK * count


def downloaded(weights: Tensor, count: int) -> Tensor:
    """Return the weights on the CPU. That counts as a fallback unless the rows are short."""
    return to_device(weights, None) if is_short(weights, count) else typing.cast(Tensor, on_host("multinomial", weights))


def has_block_sums(weights: Tensor, count: int, is_independent: bool) -> bool:
    """Whether to draw `count` indices per row by the sums of blocks."""
    if weights._device is None or weights._kind not in ("float32", "float16", "bfloat16") or is_short(weights, count):
        return False
    return count > 0 and weights.numel() > 0 and (is_independent or weights._shape[-1] >= _MIN_ROW_FOR_ROUNDS)


def block_sums(rows: Tensor) -> Array | None:
    """Return the sums of the blocks of each row in float64, or None if a row is invalid or beyond the range of float32."""
    count, length = rows._shape
    whole = length // _BLOCK * _BLOCK
    parts = [rows.amin(1, True), rows[:, :whole].reshape(count, whole // _BLOCK, _BLOCK).sum(-1)]
    packed = cat([*parts, rows[:, whole:].sum(1, True)] if whole < length else parts, 1).numpy(force=True).astype("float64")
    minimums, sums = packed[:, 0], packed[:, 1:]
    return sums if (minimums >= 0).all() and numpy.isfinite(sums).all() and (sums.sum(1) >= _MIN_TOTAL).all() else None


def locate(rows: Tensor, sums: Array, uniforms: Array) -> tuple[Array, Array]:
    """Return the index at which each row's cumulative share first exceeds each of its random numbers, and which rows are undecided."""
    count, length = rows._shape
    ends = sums.cumsum(1)
    targets = uniforms * ends[:, -1:]
    blocks = numpy.array([row.searchsorted(each, "right") for row, each in zip(ends, targets, strict=True)]).clip(max=sums.shape[1] - 1)
    columns = blocks[..., None] * _BLOCK + numpy.arange(_BLOCK)
    weights = rows.gather(1, _wrap(columns.clip(max=length - 1).reshape(count, -1))).numpy(force=True).reshape(columns.shape)
    starts = numpy.take_along_axis(ends - sums, blocks, 1)[..., None]
    edges = numpy.concatenate([starts, numpy.where(columns < length, weights, 0)], -1).cumsum(-1)
    # An error in the sums before a target moves it by that error times 1 - u, and one in the later sums by that error times u. The second
    # term covers the block itself, and the last the rounding of the CPU's own float64 sums.
    margins = _SUM_ERROR * (2 * targets * (1 - uniforms) + numpy.take_along_axis(sums, blocks, 1)) + length * 2.0**-50 * ends[:, -1:]
    low, high = ((edges <= (targets + sign * margins)[..., None]).sum(-1) for sign in (-1, 1))
    is_decided = (low == high) & (low > 0) & (low <= _BLOCK)
    return blocks * _BLOCK + low - 1, numpy.flatnonzero(~is_decided.all(1))


def probabilities_of(weights: Tensor) -> Array:
    """Return the rows of weights on the CPU in float64, divided by their sums."""
    rows = numpy.atleast_2d(to_device(weights, None).numpy().astype(float))
    sums = rows.sum(1, keepdims=True)
    if not ((rows >= 0).all() and (sums > 0).all() and (sums < numpy.inf).all()):
        raise ArgumentError(INVALID_WEIGHTS)
    rows /= sums
    return rows


def invert(probabilities: Array, uniforms: Array) -> list[Array]:
    """Return the index at which each row's cumulative probability first exceeds each of its random numbers."""
    return search(probabilities.cumsum(1), uniforms)


def search(sums: Array, uniforms: Array) -> list[Array]:
    """Like ``invert``, for cumulative weights."""
    shares = sums / sums[:, -1:]  # the last is 1, which is never drawn
    return [row.searchsorted(each, "right") for row, each in zip(shares, uniforms, strict=True)]


def draw(rows: Tensor, sums: Array, uniforms: Array) -> Array:
    """Return what ``invert`` returns for these rows, whose block sums are `sums`."""
    drawn, undecided = locate(rows, sums, uniforms)
    if len(undecided) > 0:
        drawn[undecided] = invert(probabilities_of(rows[_wrap(undecided)]), uniforms[undecided])
    return drawn
