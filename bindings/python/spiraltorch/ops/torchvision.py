# SPDX-License-Identifier: AGPL-3.0-or-later
"""The compiled operators behind ``torchvision.ops``, composed of tensor operators. Call them through that package.

Images have the shape (batch, channels, height, width). A row of `rois` is a region of interest: the index of its image, and the corners
x1, y1, x2, y2. Where torchvision's operator also returns bookkeeping for its backward pass, these return None.
"""
from __future__ import annotations

import collections
import functools
import typing

from .._core.dtypes import int64
from .._core.errors import ArgumentError
from .._core.placement import downloaded
from .._tensor import functions as T
from .._tensor.operators.narrow_integers import widened
from .._tensor.operators.primitives import float_dtype
from .._tensor.tensor import Tensor
from ..nn._operators.arguments import check_axes, per_channel, rounds_once
from ..nn._operators.linear import embedding_bag
from ._namespace import Namespace, operator

__all__ = ["deform_conv2d", "nms", "ps_roi_align", "ps_roi_pool", "roi_align", "roi_pool"]
__getattr__ = Namespace("torchvision").__getattr__

_NMS_BLOCK = 128  # the boxes that are compared with all remaining ones at a time
# The pixels that each bin reads along one axis: their indices and their weights, both of shape (regions, bins, pixels).
_Taps = tuple[Tensor, Tensor]


def _cuda_version() -> int:
    """Return -1, which tells torchvision that these operators were not compiled for CUDA."""
    return -1


def _overlaps(boxes: Tensor, others: Tensor) -> Tensor:
    """Return the intersection over union of each box with each other one."""
    (left, top, right, bottom), (x1, y1, x2, y2) = boxes.T.contiguous()[:, :, None], others.T.contiguous()
    shared = (right.minimum(x2) - left.maximum(x1)).relu() * (bottom.minimum(y2) - top.maximum(y1)).relu()
    return shared / ((right - left) * (bottom - top) + (x2 - x1) * (y2 - y1) - shared)


@operator
def nms(dets: Tensor, scores: Tensor, iou_threshold: float) -> Tensor:
    """Return the indices of the boxes that non-maximum suppression keeps, by decreasing score. `dets` has the shape (boxes, 4)."""
    if dets.shape[1:] != (4,) or scores.shape != dets.shape[:1]:
        raise ArgumentError(f"boxes, scores: have the shapes {dets._shape} and {scores._shape}; expected (N, 4) and (N,)")
    boxes = widened(downloaded("nms", dets.detach()))
    remaining = downloaded("nms", scores.detach()).argsort(descending=True, stable=True)
    kept = [remaining[:0]]
    while len(remaining):
        block, rest = remaining[:_NMS_BLOCK], remaining[_NMS_BLOCK:]
        suppresses = _overlaps(boxes[block], boxes[remaining]).double() > iou_threshold
        chosen: list[int] = []
        for box, suppressed_by in enumerate(suppresses[:, :len(block)].T.tolist()):
            if not any(map(suppressed_by.__getitem__, chosen)):
                chosen.append(box)
        kept.append(block[chosen])
        remaining = rest[~suppresses[chosen][:, len(block):].any(0)]
    return T.cat(kept).to(dets.device)


# ---- regions of interest ------------------------------------------------------------------------------------------------


class _Axis(typing.NamedTuple):
    """How regions are divided along one axis."""

    counts: list[int]  # for each region, the number of pixels that a bin reads
    taps: typing.Callable[[Tensor, int], _Taps]  # for the regions with these indices, which all have this count


def _sampled_axis(start: Tensor, length: Tensor, bins: int, size: int, sampling_ratio: int) -> _Axis:
    """A bin is the mean of evenly spaced samples, each interpolated linearly. A sample more than one pixel outside is 0."""
    step = length / bins

    def taps(chosen: Tensor, count: int) -> _Taps:
        samples, steps = count // 2, step[chosen, None, None]
        at = start[chosen, None, None] + T.arange(bins)[:, None] * steps + (T.arange(samples).to(step.dtype) + 0.5) * steps / samples
        weight = ((at >= -1) & (at <= size) & (sampling_ratio > 0 or steps > 0)).to(at.dtype) / samples
        at = at.clamp(0, size - 1)
        low = at.to(int64)
        return T.cat([low, (low + 1).clamp(max=size - 1)], -1), T.cat([(1 - (at - low)) * weight, (at - low) * weight], -1)

    return _Axis([2 * sampling_ratio] * len(step) if sampling_ratio > 0 else (2 * step.ceil().clamp(min=1)).to(int64).tolist(), taps)


def _quantized_axis(start: Tensor, length: Tensor, bins: int, size: int, limit: int) -> _Axis:
    """A bin is the mean of the whole pixels that it touches below `limit`."""
    edges = T.arange(bins + 1) * (length.clamp(min=1) / bins)[:, None]
    first, end = ((each + start[:, None]).clamp(0, limit).to(int64)[..., None] for each in (edges[:, :-1].floor(), edges[:, 1:].ceil()))

    def taps(chosen: Tensor, count: int) -> _Taps:
        at = first[chosen] + T.arange(count)
        return at.clamp(max=size - 1), (at < end[chosen]).to(start.dtype) / (end - first)[chosen].clamp(min=1)

    return _Axis((end - first).amax((1, 2)).clamp(min=1).tolist(), taps)


def _corners(x: Tensor, rois: Tensor, scale: float) -> Tensor:
    """Return the corners in the coordinates of x, on the CPU, with the shape (2, 2, regions): first the axis, rows ahead of columns."""
    check_axes("input", x, 4)
    if rois.shape[1:] != (5,):
        raise ArgumentError(f"boxes: has shape {rois._shape}; expected (K, 5)")
    rois = typing.cast(Tensor, downloaded("RoI pooling", rois.detach()))
    if not (rois.isfinite().all() and ((rois[:, 0] >= 0) & (rois[:, 0] < len(x))).all()):
        raise ArgumentError(f"boxes: each row must have the index of one of the {len(x)} images, and finite coordinates")
    return (rois.to(float_dtype(x)) * scale).T[[2, 4, 1, 3]].unflatten(0, (2, 2))


def _rounded(at: Tensor) -> Tensor:
    """Round halves away from zero."""
    return (at.double() + at.sign() / 2).trunc().to(at.dtype)


def _weighted_sums(pixels: Tensor, at: Tensor, weights: Tensor) -> Tensor:
    return embedding_bag(at, pixels, mode="sum", per_sample_weights=weights)


def _maxima(pixels: Tensor, at: Tensor, weights: Tensor) -> Tensor:
    is_inside = weights[..., None] > 0
    maxima: Tensor = pixels[at].where(is_inside, -float("inf")).max(1).values
    return maxima.where(is_inside.any(1), 0)


def _pooled(x: Tensor, rois: Tensor, axes: list[_Axis], bins: tuple[int, int], is_position_sensitive: bool,
            reduce: typing.Callable[[Tensor, Tensor, Tensor], Tensor] = _weighted_sums) -> Tensor:
    """Reduce the pixels of each bin. If the pooling is position-sensitive, each bin reads channels of its own."""
    (batch, channels, height, width), planes = x._shape, bins[0] * bins[1] if is_position_sensitive else 1
    if channels % planes:
        raise ArgumentError(f"input: has {channels} channels; expected a multiple of the {planes} bins of output_size")
    pixels = x.reshape(batch, channels // planes, planes * height * width).mT.flatten(0, 1)
    images = downloaded("RoI pooling", rois.detach())[:, 0, None, None].to(int64)
    plane = images * planes + T.arange(bins[0] * bins[1]).reshape(bins) % planes
    groups = collections.defaultdict(list)
    for region, counts in enumerate(zip(axes[0].counts, axes[1].counts, strict=True)):
        groups[counts].append(region)
    parts, order = [pixels[:0]], [T.zeros(0, dtype=int64)]
    for counts, regions in groups.items():
        chosen = T.tensor(regions)
        (rows, row_weights), (columns, column_weights) = (axis.taps(chosen, count) for axis, count in zip(axes, counts, strict=True))
        at = (plane[chosen, :, :, None, None] * height + rows[:, :, None, :, None]) * width + columns[:, None, :, None, :]
        weights = row_weights[:, :, None, :, None] * column_weights[:, None, :, None, :]
        parts.append(reduce(pixels, *(each.flatten(3).flatten(0, 2).to(x.device) for each in (at, weights))))
        order.append(chosen)
    pooled = T.cat(parts).reshape(len(rois), *bins, channels // planes)
    return pooled[T.cat(order).argsort().to(x.device)].permute(0, 3, 1, 2).contiguous()


def _aligned(x: Tensor, rois: Tensor, scale: float, bins: tuple[int, int], sampling_ratio: int, is_centered: bool,
             is_position_sensitive: bool) -> Tensor:
    axes = [_sampled_axis(start, end - start if is_centered else (end - start).clamp(min=1), count, size, sampling_ratio)
            for (start, end), count, size in zip(_corners(x, rois, scale) - 0.5 * is_centered, bins, x._shape[2:], strict=True)]
    return _pooled(x, rois, axes, bins, is_position_sensitive)


@operator
@rounds_once
def roi_align(input: Tensor, rois: Tensor, spatial_scale: float, pooled_height: int, pooled_width: int, sampling_ratio: int,
              aligned: bool) -> Tensor:
    """Return the RoIAlign of Mask R-CNN, with the shape (regions, channels, pooled_height, pooled_width)."""
    return _aligned(input, rois, spatial_scale, (pooled_height, pooled_width), sampling_ratio, aligned, False)


@operator
def ps_roi_align(input: Tensor, rois: Tensor, spatial_scale: float, pooled_height: int, pooled_width: int,
                 sampling_ratio: int) -> tuple[Tensor, None]:
    """Return the position-sensitive RoIAlign of Light-Head R-CNN."""
    return rounds_once(_aligned)(input, rois, spatial_scale, (pooled_height, pooled_width), sampling_ratio, True, True), None


@rounds_once
def _quantized(x: Tensor, rois: Tensor, scale: float, bins: tuple[int, int], is_position_sensitive: bool) -> Tensor:
    """Position-sensitive pooling leaves out the far edges of both the region and the image, as in torchvision."""
    edge = int(not is_position_sensitive)
    axes = [_quantized_axis(start, end - start + edge, count, size, size - 1 + edge)
            for (start, end), count, size in zip(_rounded(_corners(x, rois, scale)), bins, x._shape[2:], strict=True)]
    return _pooled(x, rois, axes, bins, is_position_sensitive, _weighted_sums if is_position_sensitive else _maxima)


@operator
def roi_pool(input: Tensor, rois: Tensor, spatial_scale: float, pooled_height: int, pooled_width: int) -> tuple[Tensor, None]:
    """Return the RoI max pooling of Fast R-CNN."""
    return _quantized(input, rois, spatial_scale, (pooled_height, pooled_width), False), None


@operator
def ps_roi_pool(input: Tensor, rois: Tensor, spatial_scale: float, pooled_height: int, pooled_width: int) -> tuple[Tensor, None]:
    """Return the position-sensitive RoI average pooling of R-FCN."""
    return _quantized(input, rois, spatial_scale, (pooled_height, pooled_width), True), None


# ---- deformable convolution ---------------------------------------------------------------------------------------------


def _linear_taps(at: Tensor, size: int) -> list[_Taps]:
    """Return the two pixels beside each coordinate. One outside the image has the weight 0."""
    low = at.detach().floor()
    return [(index.to(int64).clamp(0, size - 1), weight * ((index >= 0) & (index < size)))
            for index, weight in ((low, 1 - (at - low)), (low + 1, at - low))]


@operator
@rounds_once
def deform_conv2d(input: Tensor, weight: Tensor, offset: Tensor, mask: Tensor, bias: Tensor, stride_h: int, stride_w: int, pad_h: int,
                  pad_w: int, dilation_h: int, dilation_w: int, groups: int, offset_groups: int, use_mask: bool) -> Tensor:
    """Return a convolution that reads each pixel at an offset, and with `use_mask` scales it (Deformable ConvNets v2)."""
    check_axes("input", input, 4)
    check_axes("weight", weight, 4)
    (batch, channels, height, width), (outputs, depth, *kernel) = input._shape, weight._shape
    rows = (height + 2 * pad_h - dilation_h * (kernel[0] - 1) - 1) // stride_h + 1
    columns = (width + 2 * pad_w - dilation_w * (kernel[1] - 1) - 1) // stride_w + 1
    taps = kernel[0] * kernel[1]
    if depth * groups != channels or outputs % groups or channels % offset_groups:
        raise ArgumentError(f"weight, offset: the shapes {weight._shape} and {offset._shape} do not divide {channels} channels into groups")
    for name, given, count in [("offset", offset, 2), ("mask", mask, 1)][:1 + use_mask]:
        if given._shape != (expected := (batch, count * offset_groups * taps, rows, columns)):
            raise ArgumentError(f"{name}: has shape {given._shape}; expected {expected}")
    steps = functools.partial(T.arange, dtype=float_dtype(input), device=input.device)
    down, right = offset.reshape(batch, offset_groups, 1, *kernel, 2, rows, columns).unbind(5)
    y = down + (steps(kernel[0])[:, None, None, None] * dilation_h + steps(rows)[:, None] * stride_h - pad_h)
    x = right + (steps(kernel[1])[:, None, None] * dilation_w + steps(columns) * stride_w - pad_w)
    planes = input.reshape(batch, offset_groups, channels // offset_groups, height * width)
    sampled = functools.reduce(T.add, (
        planes.gather(3, (row * width + column).flatten(3).expand(-1, -1, planes.size(2), -1)) * (row_weight * column_weight).flatten(3)
        for row, row_weight in _linear_taps(y, height) for column, column_weight in _linear_taps(x, width)))
    if use_mask:
        sampled = sampled * mask.reshape(batch, offset_groups, 1, taps * rows * columns)
    result = weight.reshape(groups, outputs // groups, depth * taps) @ sampled.reshape(batch, groups, depth * taps, rows * columns)
    result = result.reshape(batch, outputs, rows, columns)
    return result + per_channel(bias, result)
