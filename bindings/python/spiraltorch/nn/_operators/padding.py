# SPDX-License-Identifier: AGPL-3.0-or-later
"""Padding, and the rearrangement of pixels and channels."""
from __future__ import annotations

import operator
import typing

from ... import _engine
from ..._core.errors import ArgumentError
from ..._core.untracked import untracked_number
from ..._tensor import ops
from ..._tensor.function import Function
from ..._tensor.operators.primitives import positions
from ..._tensor.tensor import Tensor
from .arguments import functional, one_of

Margins = typing.Sequence[tuple[int, int]]  # the padding before and after each of the last axes; a negative amount crops
_LEAST_FOR_BORDERS = 1 << 16  # elements; for fewer, the additional calls take longer than they save


def _cropped(x: Tensor, margins: Margins) -> Tensor:
    for axis, (before, after) in enumerate(margins, x.ndim - len(margins)):
        if before < 0 or after < 0:
            length = x._shape[axis] + min(before, 0) + min(after, 0)
            if length < 0:
                raise ArgumentError(f"pad: ({before}, {after}) removes more than the {x._shape[axis]} elements of axis {axis}")
            x = x.narrow(axis, max(-before, 0), length)
    return x


def padded(x: Tensor, margins: Margins, value: complex = 0) -> Tensor:
    """Pad the last axes with a constant. If nothing is added, the result is x or a view of it."""
    x = _cropped(x, margins)
    if all(max(pair) <= 0 for pair in margins):
        return x
    added = [(0, 0)] * (x.ndim - len(margins)) + [(max(before, 0), max(after, 0)) for before, after in margins]
    result = x.new_full([size + before + after for size, (before, after) in zip(x._shape, added, strict=True)], value)
    strides = result.stride()
    if x.numel():
        start = sum(before * stride for (before, _), stride in zip(added, strides, strict=True))
        result._as_strided(x._shape, strides, start)._store(x, None)
    return result


def _sources(mode: str, size: int, before: int, after: int, start: int, length: int) -> Tensor:
    """Return the input index of `length` elements from `start` on along a padded axis."""
    most = {"reflect": size - 1, "circular": size}.get(mode, max(before, after))
    if max(before, after) > most or size + before + after < 0 or size == 0:
        raise ArgumentError(f"pad: ({before}, {after}) does not fit an axis of {size} elements in mode {mode!r}")
    at = positions(length) + (start - before)
    if mode == "reflect":
        return size - 1 - (size - 1 - at.abs()).abs()
    return at.clamp(0, size - 1) if mode == "replicate" else at % size


def _borders(mode: str, size: int, before: int, after: int) -> typing.Iterator[tuple[int, int, Tensor]]:
    """Yield the start and length of the padding at both ends of an axis, and the input index of each of its elements."""
    for start, length in (0, before), (before + size, after):
        if length:
            yield start, length, _sources(mode, size, before, after, start, length)


class _BorderPadding(Function):
    """Padding that copies the interior as a block, and gathers only the borders. That is faster than gathering every element."""

    @staticmethod
    def forward(ctx: typing.Any, x: Tensor, margins: Margins, mode: str) -> Tensor:
        axes = list(enumerate(margins, x.ndim - len(margins)))
        ctx.axes = [(axis, before, x._shape[axis], list(_borders(mode, x._shape[axis], before, after))) for axis, (before, after) in axes]
        result = ops._empty((*x._shape[:x.ndim - len(margins)], *(x._shape[axis] + sum(pair) for axis, pair in axes)), x.dtype)
        views = [result]  # each without the padding of one more axis
        for axis, before, size, _ in ctx.axes:
            views.append(views[-1].narrow(axis, before, size))
        views[-1]._store(x, None)
        for (axis, _, _, borders), outer, inner in list(zip(ctx.axes, views, views[1:], strict=False))[::-1]:
            for start, length, sources in borders:
                outer.narrow(axis, start, length)._store(_engine.take(inner, axis, (sources,)), None)
        return result

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> typing.Any:
        for axis, before, size, borders in ctx.axes:
            outer, gradient = gradient, gradient.narrow(axis, before, size).clone()
            for start, length, sources in borders:
                part = outer.narrow(axis, start, length)
                gradient = gradient.index_add(axis, sources, part) if part.requires_grad else gradient.index_add_(axis, sources, part)
        return gradient, None, None


@functional
def pad(x: Tensor, pad: typing.Sequence[int], mode: str = "constant", value: float | None = None) -> Tensor:
    """Pad the last axes. `pad` has the amounts before and after each of them, starting with the last axis. Negative amounts crop.

    `mode` is "constant", which fills with `value` or 0, "reflect", "replicate" or "circular".
    """
    one_of("mode", mode, "constant", "reflect", "replicate", "circular")
    amounts = [operator.index(each) for each in pad]
    if len(amounts) % 2 or len(amounts) > 2 * x.ndim:
        raise ArgumentError(f"pad: {tuple(amounts)}; expected two integers per padded axis, and x has {x.ndim} axes")
    margins = list(zip(amounts[::2], amounts[1::2], strict=True))[::-1]
    if mode == "constant":
        result = padded(x, margins, 0 if value is None else untracked_number(value, "value"))
        return result if max(amounts, default=0) > 0 else result.clone()
    if value:
        raise ArgumentError(f"value: {value}; only the mode 'constant' takes one")
    if mode == "circular":
        x, margins = _cropped(x, margins), [(max(before, 0), max(after, 0)) for before, after in margins]
    if x.numel() >= _LEAST_FOR_BORDERS and x.is_cpu and min(amounts, default=-1) >= 0:
        return typing.cast(Tensor, _BorderPadding.apply(x, margins, mode))
    for axis, (before, after) in reversed(list(enumerate(margins, x.ndim - len(margins)))):
        x = _engine.take(x, axis, (_sources(mode, x._shape[axis], before, after, 0, x._shape[axis] + before + after),))
    return x if margins else x.clone()


def _rearranged(x: Tensor, parts: typing.Sequence[int], order: typing.Sequence[int], shape: typing.Sequence[int]) -> Tensor:
    """Split the last axes into `parts`, permute these, and merge them into `shape`. The result is a copy."""
    leading = x._shape[:x.ndim - len(shape)]
    split = x.reshape(-1 if x.numel() else 0, *parts).permute(0, *(each + 1 for each in order))
    return _engine.cast(split, x._code).reshape(*leading, *shape)


@functional
def pixel_shuffle(x: Tensor, upscale_factor: int) -> Tensor:
    """Rearrange (..., channels * r * r, height, width) into (..., channels, height * r, width * r), for r = `upscale_factor`."""
    r = upscale_factor
    if x.ndim < 3 or r < 1 or x._shape[-3] % (r * r):
        raise ArgumentError(f"upscale_factor: {r}; its square must divide the channels of x, which has shape {x._shape}")
    channels, height, width = x._shape[-3] // (r * r), *x._shape[-2:]
    return _rearranged(x, (channels, r, r, height, width), (0, 3, 1, 4, 2), (channels, height * r, width * r))


@functional
def pixel_unshuffle(x: Tensor, downscale_factor: int) -> Tensor:
    """Rearrange (..., channels, height * r, width * r) into (..., channels * r * r, height, width), for r = `downscale_factor`."""
    r = downscale_factor
    if x.ndim < 3 or r < 1 or x._shape[-2] % r or x._shape[-1] % r:
        raise ArgumentError(f"downscale_factor: {r}; it must divide the height and width of x, which has shape {x._shape}")
    channels, height, width = x._shape[-3], x._shape[-2] // r, x._shape[-1] // r
    return _rearranged(x, (channels, height, r, width, r), (0, 2, 4, 1, 3), (channels * r * r, height, width))


@functional
def channel_shuffle(x: Tensor, groups: int) -> Tensor:
    """Divide axis 1 into `groups` groups, and interleave their channels, as in ShuffleNet."""
    if x.ndim < 3 or groups < 1 or x._shape[1] % groups:
        raise ArgumentError(f"groups: {groups}; it must divide the channels of x, which has shape {x._shape}")
    return _rearranged(x, (groups, x._shape[1] // groups, *x._shape[2:]), (1, 0, *range(2, x.ndim)), x._shape[1:])
