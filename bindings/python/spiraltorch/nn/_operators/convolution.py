# SPDX-License-Identifier: AGPL-3.0-or-later
"""Convolutions with one to three spatial axes, and sliding windows.

The fused kernel takes 2-D convolutions with no dilation and one stride. Most others in one or two dimensions are reduced to it.
The rest are a matrix product with the windows of the input as columns (im2col). A transposed convolution is the reverse: a matrix product
gives the windows, which are added up (col2im).
"""
from __future__ import annotations

import math
import typing

from ... import _engine
from ..._core.errors import ArgumentError
from ..._core.grad_mode import tracks_grad
from ..._tensor import ops
from ..._tensor.operators.narrow_integers import widened_factor
from ..._tensor.operators.primitives import SUM, positions
from ..._tensor.tensor import Tensor
from .arguments import FUSED, OptionalTensor, Shape, Sizes, check_axes, functional, one_of, per_axis, per_channel, rounds_once
from .padding import Margins, padded


def _spans(kernel: Shape, dilation: Shape) -> Shape:
    return tuple((size - 1) * apart + 1 for size, apart in zip(kernel, dilation, strict=True))


def _check_fit(x: Tensor, kernel: Shape, dilation: Shape) -> None:
    sizes = x._shape[-len(kernel):]
    if any(span > size for span, size in zip(_spans(kernel, dilation), sizes, strict=True)):
        raise ArgumentError(f"kernel_size: {kernel} with dilation {dilation} does not fit the padded input, whose size is {sizes}")


def _windows(x: Tensor, kernel: Shape, stride: Shape, dilation: Shape) -> Tensor:
    """Return a view in which the spatial axes are replaced by (*kernel, *window positions)."""
    dims, first = len(kernel), x.ndim - len(kernel)
    _check_fit(x, kernel, dilation)
    for axis, (span, step, apart) in enumerate(zip(_spans(kernel, dilation), stride, dilation, strict=True), first):
        x = x._unfold(axis, span, step)
        x = x if apart == 1 else x[..., ::apart]
    return x.permute(*range(first), *range(first + dims, first + 2 * dims), *range(first, first + dims))


def _overlap_added(columns: Tensor, shape: Shape, kernel: Shape, stride: Shape, dilation: Shape) -> Tensor:
    """Add up windows in a tensor of `shape`, which is (batch, channels, *spatial). This is the transpose of ``_windows``."""
    count = math.prod(shape[2:])
    at = _windows(positions(count).reshape(shape[2:]), kernel, stride, dilation).reshape(-1)
    total = columns.new_zeros((*shape[:2], count))
    return _engine.put(total, 2, (at,), columns.reshape(*shape[:2], len(at)), SUM, False).reshape(shape)


def margins_of(padding: typing.Any, kernel: Shape, dilation: Shape) -> Margins:
    """Return the padding before and after each spatial axis. "same" keeps the size at stride 1, and puts any odd element at the end."""
    if not isinstance(padding, str):
        return [(each, each) for each in per_axis("padding", padding, len(kernel))]
    one_of("padding", padding, "valid", "same")
    return [((span - 1) // 2, span // 2) if padding == "same" else (0, 0) for span in _spans(kernel, dilation)]


def _check_channels(x: Tensor, weight: Tensor, bias: OptionalTensor, groups: int, inputs: int, outputs: int) -> None:
    if groups < 1 or len(weight) % groups:
        raise ArgumentError(f"groups: {groups}; it must divide axis 0 of weight, which has shape {weight._shape}")
    if x._shape[1] != inputs:
        raise ArgumentError(f"x: has {x._shape[1]} channels, but a weight of shape {weight._shape} with groups={groups} needs {inputs}")
    if bias is not None and bias.numel() != outputs:
        raise ArgumentError(f"bias: has shape {bias._shape}; expected one element for each of the {outputs} output channels")


def _fused(x: Tensor, weight: Tensor, bias: OptionalTensor, stride: Shape, margins: Margins, dilation: Shape, groups: int) -> Tensor:
    """Reduce a 2-D convolution to a call of the fused kernel. A stride that it cannot take discards some of its outputs."""
    step = math.gcd(*stride) if dilation == (1, 1) else 1
    if stride != (step, step):
        return _fused(x, weight, bias, (step, step), margins, dilation, groups)[:, :, ::stride[0] // step, ::stride[1] // step].contiguous()
    if dilation != (1, 1):
        return _dilated(padded(x, margins), weight, bias, dilation, groups)
    common = min(map(min, margins))
    x = padded(x, [(before - common, after - common) for before, after in margins])
    return ops._run(ops._CONV2D, x, weight, bias, integers=(step, common, groups))


def _dilated(x: Tensor, weight: Tensor, bias: OptionalTensor, dilation: Shape, groups: int) -> Tensor:
    """Convolve the interleaved grids of pixels that a dilated kernel connects as separate images (space-to-batch)."""
    (batch, channels, height, width), (rows, cols) = x._shape, dilation
    _check_fit(x, weight._shape[2:], dilation)
    spans = _spans(weight._shape[2:], dilation)
    x = padded(x, [(0, -height % rows), (0, -width % cols)])
    grids = x.reshape(batch, channels, -1, rows, x._shape[3] // cols, cols).permute(0, 3, 5, 1, 2, 4).flatten(0, 2)
    found = _fused(grids, weight, bias, (1, 1), [(0, 0)] * 2, (1, 1), groups).unflatten(0, (batch, rows, cols))
    return found.permute(0, 3, 4, 1, 5, 2).flatten(4).flatten(2, 3)[:, :, :height - spans[0] + 1, :width - spans[1] + 1].contiguous()


def _may_spread_nan(x: Tensor, weight: Tensor) -> bool:
    """Whether discarded outputs, whose gradient is 0, could carry a pixel that no window reads into the weight's gradient as 0 * NaN.

    It does not look at a GPU tensor, which would mean waiting for the GPU.
    """
    return tracks_grad(weight) and x._device is None and not math.isfinite(x.detach().sum().item())


@rounds_once
def _convolution(x: Tensor, weight: Tensor, bias: OptionalTensor, stride: Sizes, padding: typing.Any, dilation: Sizes, groups: int,
                 dims: int) -> Tensor:
    check_axes("x", x, dims + 1, dims + 2)
    check_axes("weight", weight, dims + 2)
    if x.ndim == dims + 1:
        return _convolution(x.unsqueeze(0), weight, bias, stride, padding, dilation, groups, dims).squeeze(0)
    outputs, kernel = len(weight), weight._shape[2:]
    _check_channels(x, weight, bias, groups, weight._shape[1] * groups, outputs)
    steps, apart = per_axis("stride", stride, dims, 1), per_axis("dilation", dilation, dims, 1)
    margins = margins_of(padding, kernel, apart)
    step = math.gcd(*steps) if max(apart) == 1 else 1
    is_fused = dims < 3 and x._kind in FUSED and x.numel() and math.prod(steps) <= 4 * step**dims
    discards_outputs = max(steps) > step or max(apart) > 1
    if is_fused and not (discards_outputs and _may_spread_nan(x, weight)):
        if dims == 1:
            return _fused(x.unsqueeze(2), weight.unsqueeze(2), bias, (step, *steps), [(0, 0), *margins], (1, *apart), groups).squeeze(2)
        return _fused(x, weight, bias, steps, margins, apart, groups)
    windows = _windows(padded(widened_factor(x, weight, bias), margins), kernel, steps, apart)
    sizes, depth = windows._shape[-dims:], math.prod(weight._shape[1:])
    columns = windows.reshape(len(x), groups, depth, math.prod(sizes))
    result = (weight.reshape(groups, outputs // groups, depth) @ columns).reshape(len(x), outputs, *sizes)
    return result if bias is None else result + per_channel(bias, result)


@functional
def conv1d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: typing.Any = 0, dilation: Sizes = 1,
           groups: int = 1) -> Tensor:
    """Apply a 1-D convolution to `x`, of shape (batch, channels, length). See ``conv2d``."""
    return _convolution(x, weight, bias, stride, padding, dilation, groups, 1)


@functional
def conv2d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: typing.Any = 0, dilation: Sizes = 1,
           groups: int = 1) -> Tensor:
    """Apply a 2-D convolution (cross-correlation) to `x`, of shape (batch, channels, height, width). The batch axis is optional.

    `weight` has the shape (out_channels, channels / groups, kernel height, kernel width). `padding` is an integer, a pair, "valid" or
    "same".
    """
    if type(stride) is int and type(padding) is int and dilation == 1 and groups == 1 and x.ndim == 4 and x._kind in FUSED:
        return ops._run(ops._CONV2D, x, weight, bias, integers=(stride, padding))
    return _convolution(x, weight, bias, stride, padding, dilation, groups, 2)


@functional
def conv3d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: typing.Any = 0, dilation: Sizes = 1,
           groups: int = 1) -> Tensor:
    """Apply a 3-D convolution to `x`, of shape (batch, channels, depth, height, width). See ``conv2d``."""
    return _convolution(x, weight, bias, stride, padding, dilation, groups, 3)


@rounds_once
def _transposed(x: Tensor, weight: Tensor, bias: OptionalTensor, stride: Sizes, padding: Sizes, output_padding: Sizes, groups: int,
                dilation: Sizes, dims: int) -> Tensor:
    check_axes("x", x, dims + 1, dims + 2)
    check_axes("weight", weight, dims + 2)
    if x.ndim == dims + 1:
        return _transposed(x.unsqueeze(0), weight, bias, stride, padding, output_padding, groups, dilation, dims).squeeze(0)
    inputs, outputs, kernel = len(weight), weight._shape[1] * groups, weight._shape[2:]
    _check_channels(x, weight, bias, groups, inputs, outputs)
    steps, apart = per_axis("stride", stride, dims, 1), per_axis("dilation", dilation, dims, 1)
    around, more = per_axis("padding", padding, dims), per_axis("output_padding", output_padding, dims)
    is_uniform = dims == 2 and apart == (1, 1) and all(a == b for a, b in (steps, around, more))
    if is_uniform and x._kind in FUSED and (groups == 1 or (x.numel() and more[0] < steps[0])):
        return ops._run(ops._CONV_TRANSPOSE2D, x, weight, bias, integers=(steps[0], around[0], more[0], groups))
    rows = widened_factor(x, weight, bias).reshape(len(x), groups, inputs // groups, math.prod(x._shape[2:]))
    columns = weight.reshape(groups, inputs // groups, math.prod(weight._shape[1:])).mT @ rows
    sizes = [(size - 1) * step + span for size, step, span in zip(x._shape[2:], steps, _spans(kernel, apart), strict=True)]
    whole = _overlap_added(columns, (len(x), outputs, *sizes), kernel, steps, apart)
    result = padded(padded(whole, [(0, each) for each in more]), [(-each, -each) for each in around])
    return result.contiguous() if bias is None else result + per_channel(bias, result)


@functional
def conv_transpose1d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: Sizes = 0,
                     output_padding: Sizes = 0, groups: int = 1, dilation: Sizes = 1) -> Tensor:
    """Apply a transposed 1-D convolution to `x`, of shape (batch, channels, length). See ``conv_transpose2d``."""
    return _transposed(x, weight, bias, stride, padding, output_padding, groups, dilation, 1)


@functional
def conv_transpose2d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: Sizes = 0,
                     output_padding: Sizes = 0, groups: int = 1, dilation: Sizes = 1) -> Tensor:
    """Apply a transposed 2-D convolution, which upsamples `x` by `stride`.

    `x` has the shape (batch, channels, height, width), and the batch axis is optional. `weight` has the shape (channels, out_channels /
    groups, kernel height, kernel width).
    """
    return _transposed(x, weight, bias, stride, padding, output_padding, groups, dilation, 2)


@functional
def conv_transpose3d(x: Tensor, weight: Tensor, bias: OptionalTensor = None, stride: Sizes = 1, padding: Sizes = 0,
                     output_padding: Sizes = 0, groups: int = 1, dilation: Sizes = 1) -> Tensor:
    """Apply a transposed 3-D convolution to `x`, of shape (batch, channels, depth, height, width). See ``conv_transpose2d``."""
    return _transposed(x, weight, bias, stride, padding, output_padding, groups, dilation, 3)


def _window_options(kernel_size: Sizes, stride: Sizes, dilation: Sizes) -> tuple[Shape, Shape, Shape]:
    return per_axis("kernel_size", kernel_size, 2, 1), per_axis("stride", stride, 2, 1), per_axis("dilation", dilation, 2, 1)


@functional
def unfold(x: Tensor, kernel_size: Sizes, dilation: Sizes = 1, padding: Sizes = 0, stride: Sizes = 1) -> Tensor:
    """Copy the sliding windows of images into columns (im2col).

    `x` has the shape (batch, channels, height, width), and the batch axis is optional. The result has the shape (batch, channels * kernel
    height * kernel width, windows).
    """
    check_axes("x", x, 3, 4)
    margins = [(each, each) for each in per_axis("padding", padding, 2)]
    windows = _windows(padded(x, margins), *_window_options(kernel_size, stride, dilation))
    return _engine.cast(windows, x._code).flatten(-2).flatten(-4, -2)


@functional
@rounds_once
def fold(x: Tensor, output_size: Sizes, kernel_size: Sizes, dilation: Sizes = 1, padding: Sizes = 0, stride: Sizes = 1) -> Tensor:
    """Add up the columns that ``unfold`` returns in images of `output_size` (col2im). Overlapping windows are summed."""
    check_axes("x", x, 2, 3)
    if x.ndim == 2:
        return fold(x.unsqueeze(0), output_size, kernel_size, dilation, padding, stride).squeeze(0)
    kernel, steps, apart = _window_options(kernel_size, stride, dilation)
    around = per_axis("padding", padding, 2)
    sizes = [size + 2 * each for size, each in zip(per_axis("output_size", output_size, 2, 1), around, strict=True)]
    count = math.prod((size - span) // step + 1 for size, span, step in zip(sizes, _spans(kernel, apart), steps, strict=True))
    channels, rest = divmod(x._shape[1], math.prod(kernel))
    if rest or x._shape[2] != count:
        raise ArgumentError(f"x: has shape {x._shape}; expected (batch, channels * {math.prod(kernel)}, {count}) for these windows")
    whole = _overlap_added(x, (len(x), channels, *sizes), kernel, steps, apart)
    return padded(whole, [(-each, -each) for each in around]).contiguous()
