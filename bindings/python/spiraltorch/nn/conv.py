# SPDX-License-Identifier: AGPL-3.0-or-later
"""Two-dimensional convolution, pooling and reshaping layers. A size argument is one integer, or a (height, width) pair."""
from __future__ import annotations

import math
import typing

from .._core.dtypes import numpy
from .._tensor import ops as _ops
from .._tensor.functions import cat
from .._tensor.ops import _run, _wrap
from .._tensor.tensor import Tensor
from .module import Module
from .parameter import uniform

__all__ = [
    "AdaptiveAvgPool2d", "Conv2d", "ConvTranspose2d", "Flatten", "MaxPool2d", "PixelShuffle", "adaptive_avg_pool2d", "conv2d",
    "conv_transpose2d", "max_pool2d", "pixel_shuffle",
]

_Sizes = typing.Union[int, typing.Sequence[int]]


def _pair(name: str, given: _Sizes) -> typing.Tuple[int, int]:
    sizes = (int(given),) * 2 if isinstance(given, (int, numpy.integer)) else tuple(int(each) for each in given)
    if len(sizes) != 2:
        raise ValueError(f"{name}: {given!r}; expected an integer or a (height, width) pair")
    return sizes


def _constant(shape: typing.Sequence[int], x: Tensor, number: float) -> Tensor:
    return _wrap(numpy.full(tuple(shape), number), x.dtype)


def _padded(x: Tensor, axis: int, before: int, behind: int) -> Tensor:
    """Pad x with zeros at both ends of an axis."""
    shape = list(x.shape)
    parts = []
    for count in (before, behind):
        shape[axis] = count
        parts.append([_constant(shape, x, 0)] if count > 0 else [])
    return cat([*parts[0], x, *parts[1]], axis) if before > 0 or behind > 0 else x


def _spread(weight: Tensor, dilation: typing.Tuple[int, int]) -> Tensor:
    """Dilate the last two axes by inserting zeros between the elements."""
    outputs, channels, rows, cols = weight.shape
    apart = _padded(_padded(weight.reshape(outputs, channels, rows, 1, cols, 1), 3, 0, dilation[0] - 1), 5, 0, dilation[1] - 1)
    return apart.reshape(outputs, channels, rows * dilation[0], cols * dilation[1])[
        :, :, :(rows - 1) * dilation[0] + 1, :(cols - 1) * dilation[1] + 1]


def _padding_of(padding: typing.Any, weight: Tensor, dilation: typing.Tuple[int, int]) -> typing.List[typing.Tuple[int, int]]:
    """Return [(top, bottom), (left, right)]. "same" keeps the image size at stride 1, and puts any odd pixel at the end."""
    if padding == "valid":
        return [(0, 0), (0, 0)]
    if padding == "same":
        return [(apart * (size - 1) // 2, apart * (size - 1) - apart * (size - 1) // 2)
                for size, apart in zip(weight.shape[2:], dilation, strict=True)]
    return [(each, each) for each in _pair("padding", padding)]


def conv2d(x: Tensor, weight: Tensor, bias: typing.Optional[Tensor] = None, stride: _Sizes = 1, padding: typing.Any = 0,
           dilation: _Sizes = 1, groups: int = 1) -> Tensor:
    """Apply a 2-D convolution (cross-correlation) to `x`, of shape (batch, channels, height, width). The batch axis is optional.

    `weight` has the shape (out_channels, channels / groups, kernel height, kernel width). `padding` is an integer, a pair, "valid" or
    "same".
    """
    if type(stride) is int and type(padding) is int and dilation == 1 and groups == 1 and x.ndim == 4:
        return _run(_ops._CONV2D, x, weight, bias, integers=(stride, padding))
    if x.ndim == 3:
        return conv2d(x.unsqueeze(0), weight, bias, stride, padding, dilation, groups).squeeze(0)
    if groups != 1:
        width, outputs = weight.shape[1], len(weight) // groups
        return cat([conv2d(x[:, i * width:(i + 1) * width], weight[i * outputs:(i + 1) * outputs],
                           None if bias is None else bias[i * outputs:(i + 1) * outputs], stride, padding, dilation)
                    for i in range(groups)], 1)
    steps, apart = _pair("stride", stride), _pair("dilation", dilation)
    around = _padding_of(padding, weight, apart)
    if apart != (1, 1):
        weight = _spread(weight, apart)
    if len({*around[0], *around[1]}) > 1:
        x, around = _padded(_padded(x, 2, *around[0]), 3, *around[1]), [(0, 0)]
    step = math.gcd(*steps)
    found = _run(_ops._CONV2D, x, weight, bias, integers=(step, around[0][0]))
    return found if steps == (step, step) else found[:, :, ::steps[0] // step, ::steps[1] // step]


def conv_transpose2d(x: Tensor, weight: Tensor, bias: typing.Optional[Tensor] = None, stride: _Sizes = 1, padding: _Sizes = 0,
                     output_padding: _Sizes = 0, groups: int = 1, dilation: _Sizes = 1) -> Tensor:
    """Apply a transposed 2-D convolution, which upsamples `x` by `stride`.

    `x` has the shape (batch, channels, height, width), and the batch axis is optional. `weight` has the shape (channels, out_channels,
    kernel height, kernel width). Unlike in PyTorch, `groups` must be 1.
    """
    if groups != 1:
        raise ValueError(f"groups: {groups}; a transposed convolution supports only 1")
    if x.ndim == 3:
        return conv_transpose2d(x.unsqueeze(0), weight, bias, stride, padding, output_padding, groups, dilation).squeeze(0)
    steps, around, more = _pair("stride", stride), _pair("padding", padding), _pair("output_padding", output_padding)
    apart = _pair("dilation", dilation)
    weight = weight if apart == (1, 1) else _spread(weight, apart)
    if all(pair[0] == pair[1] for pair in (steps, around, more)):
        return _run(_CONV_TRANSPOSE2D, x, weight, bias, integers=(steps[0], around[0], more[0]))
    if min(steps) < 1 or min(*around, *more) < 0:
        raise ValueError(f"stride {steps}, padding {around}, output_padding {more}: stride must be at least 1, and the others at least 0")
    # The kernel has one stride for both axes. Emulate two by inserting zeros between the pixels, and crop the padding afterward.
    spread = _padded(_padded(_spread(x, steps), 2, 0, more[0]), 3, 0, more[1])
    whole = _run(_CONV_TRANSPOSE2D, spread, weight, bias, integers=(1, 0, 0))
    return whole.narrow(2, around[0], whole.shape[2] - 2 * around[0]).narrow(3, around[1], whole.shape[3] - 2 * around[1])


_CONV_TRANSPOSE2D = 91  # by the numbers of bindings/python/src/tensor/values.c


def max_pool2d(x: Tensor, kernel_size: _Sizes, stride: typing.Optional[_Sizes] = None, padding: _Sizes = 0, dilation: _Sizes = 1,
               ceil_mode: bool = False, return_indices: bool = False) -> Tensor:
    """Return the maximum of each window over the last two axes.

    `stride` defaults to `kernel_size`. With `ceil_mode`, the last window may extend past the image. `return_indices` is not supported, and
    raises ValueError.
    """
    if return_indices:
        raise ValueError("return_indices: is not supported here")
    if type(kernel_size) is int and (stride is None or type(stride) is int) and padding == 0 and dilation == 1 and not ceil_mode:
        return _run(_ops._MAX_POOL2D, x, integers=(kernel_size, stride or kernel_size))
    size = _pair("kernel_size", kernel_size)
    steps = size if stride is None else _pair("stride", stride)
    around, apart = _pair("padding", padding), _pair("dilation", dilation)
    if any(2 * each > whole for each, whole in zip(around, size, strict=True)):
        raise ValueError(f"padding: {around}; it must be at most half of the window, {size}")
    if size[0] == size[1] and steps[0] == steps[1] and around[0] == around[1] and apart == (1, 1) and not ceil_mode:
        return _run(_ops._MAX_POOL2D, x, integers=(size[0], steps[0], around[0]))
    return _largest_by_places(x, [_places(*each, ceil_mode) for each in zip(x.shape[-2:], size, steps, around, apart, strict=True)])


def _places(length: int, size: int, step: int, around: int, apart: int, ceil_mode: bool) -> typing.Any:
    """Return the input indices of each window along one axis, with shape (windows, size). Padding has out-of-range indices."""
    room = length + 2 * around - apart * (size - 1) - 1
    count = (-(-room // step) if ceil_mode else room // step) + 1
    if ceil_mode and (count - 1) * step >= length + around:  # a window begins within the image or before it
        count -= 1
    if room < 0 or count < 1:
        raise ValueError(f"kernel_size: {size}; the window does not fit the padded image, whose size is {length + 2 * around}")
    return numpy.arange(count)[:, None] * step + numpy.arange(size) * apart - around


def _largest_by_places(x: Tensor, places: typing.Sequence[typing.Any]) -> Tensor:
    """Pool by gathering from a table with a row per pixel and a column per plane. An extra row of -inf is the padding."""
    height, width = x.shape[-2:]
    lines, cols = places[0][:, None, :, None], places[1][None, :, None, :]
    is_inside = (lines >= 0) & (lines < height) & (cols >= 0) & (cols < width)
    at = numpy.where(is_inside, lines * width + cols, height * width).reshape(len(places[0]) * len(places[1]), -1)
    planes = x.reshape(-1, height * width).transpose(0, 1)
    table = cat([planes, _constant((1, planes.shape[1]), x, -math.inf)], 0)
    found = _run(_ops._MAX, _run(_ops._ROWS, table, _wrap(at)), integers=(1,))
    return found.transpose(0, 1).reshape(*x.shape[:-2], len(places[0]), len(places[1]))


def adaptive_avg_pool2d(x: Tensor, output_size: typing.Any) -> Tensor:
    """Average-pool the last two axes to `output_size`, which is an integer or a pair. None in a pair keeps that axis.

    For an axis of length n and output size m, window i covers the indices in [floor(i n / m), ceil((i + 1) n / m)).
    """
    wanted = (output_size, output_size) if isinstance(output_size, int) else tuple(output_size)
    if x.ndim < 3 or len(wanted) != 2 or 0 in x.shape[-2:] or any(each is not None and each < 1 for each in wanted):
        raise ValueError(f"output_size: {output_size!r}, for x of shape {x.shape}; expected 1 or 2 positive sizes, and non-empty images")
    if wanted == (1, 1):
        return x.flatten(-2).mean(-1).reshape(*x.shape[:-2], 1, 1)
    for axis, count in zip((-2, -1), wanted, strict=True):
        if count is not None:
            length = x.shape[axis]
            bounds = [(i * length // count, -(-(i + 1) * length // count)) for i in range(count)]
            x = cat([x.narrow(axis, first, end - first).mean(axis, keepdim=True) for first, end in bounds], axis)
    return x


def pixel_shuffle(x: Tensor, upscale_factor: int) -> Tensor:
    """Rearrange (..., channels * r * r, height, width) into (..., channels, height * r, width * r), for r = `upscale_factor`."""
    *lead, channels, height, width = x.shape
    r, first = upscale_factor, len(lead)
    parts = x.reshape(*lead, channels // (r * r), r, r, height, width)
    order = [*range(first), first, first + 3, first + 1, first + 4, first + 2]
    return parts.permute(*order).reshape(*lead, channels // (r * r), height * r, width * r)


class _Convolution(Module):
    dilation: _Sizes = 1
    groups = 1
    output_padding: _Sizes = 0
    padding_mode = "zeros"

    def _open(self, in_channels: int, out_channels: int, kernel_size: _Sizes, stride: _Sizes, padding: typing.Any, dilation: _Sizes,
              groups: int, bias: bool, padding_mode: str, weight_shape: typing.Sequence[int], dtype: typing.Any) -> None:
        _check_padding_mode(padding_mode)
        if groups < 1 or in_channels % groups or out_channels % groups:
            raise ValueError(f"groups: {groups}; it must divide both {in_channels} and {out_channels} channels")
        self.in_channels, self.out_channels, self.kernel_size = in_channels, out_channels, _pair("kernel_size", kernel_size)
        self.stride, self.padding, self.dilation, self.groups = _alike(stride), _alike(padding), _alike(dilation), groups
        # 1 / sqrt(fan_in). As in PyTorch, a transposed convolution uses axis 1 of its weight too.
        spread = 1 / math.sqrt(max(weight_shape[1] * self.kernel_size[0] * self.kernel_size[1], 1))
        self.weight = uniform((*weight_shape, *self.kernel_size), spread, dtype)
        self.bias = uniform((out_channels,), spread, dtype) if bias else None

    def extra_repr(self) -> str:
        channels = self.weight.shape[:2]
        is_turned = isinstance(self, ConvTranspose2d)
        inputs, outputs = (channels[0], channels[1] * self.groups) if is_turned else (channels[1] * self.groups, channels[0])
        shown = [f"{inputs}, {outputs}, kernel_size={tuple(self.weight.shape[2:])}, stride={_pair('stride', self.stride)}"]
        for name, usual in (("padding", 0), ("dilation", 1), ("output_padding", 0)):
            given = getattr(self, name)
            if given != usual:
                shown.append(f"{name}={given if isinstance(given, str) else _pair(name, given)}")
        return ", ".join([*shown, *([f"groups={self.groups}"] if self.groups != 1 else []), *(["bias=False"] if self.bias is None else [])])


def _check_padding_mode(padding_mode: str) -> None:
    if padding_mode != "zeros":
        raise ValueError(f'padding_mode: {padding_mode!r} is not supported; give "zeros"')


def _alike(sizes: typing.Any) -> typing.Any:
    """Reduce a pair of equal sizes to one integer, which takes the fast path."""
    if isinstance(sizes, (int, str)):
        return sizes
    pair = _pair("size", sizes)
    return pair[0] if pair[0] == pair[1] else pair


class Conv2d(_Convolution):
    """A 2-D convolution over inputs of shape (batch, in_channels, height, width). See ``functional.conv2d``.

    Unlike in PyTorch, `padding_mode` must be "zeros". For backward compatibility, a bool or 0 in the position of `dilation` means `bias`.
    """

    def __init__(self, in_channels: int, out_channels: int, kernel_size: _Sizes, stride: _Sizes = 1, padding: typing.Any = 0,
                 dilation: _Sizes = 1, groups: int = 1, bias: bool = True, padding_mode: str = "zeros", device: typing.Any = None,
                 dtype: typing.Any = None) -> None:
        super().__init__()
        if isinstance(dilation, bool) or dilation == 0:
            dilation, bias = 1, bool(dilation)
        self._open(in_channels, out_channels, kernel_size, stride, padding, dilation, groups, bias, padding_mode,
                   (out_channels, in_channels // max(groups, 1)), dtype)
        self.to(device)

    def forward(self, x: Tensor) -> Tensor:
        if self.padding_mode != "zeros" and any(map(any, _padding_of(self.padding, self.weight, _pair("dilation", self.dilation)))):
            _check_padding_mode(self.padding_mode)
        return conv2d(x, self.weight, self.bias, self.stride, self.padding, self.dilation, self.groups)


class ConvTranspose2d(_Convolution):
    """A transposed 2-D convolution over inputs of shape (batch, in_channels, height, width).

    Unlike in PyTorch, `groups` must be 1, and the forward pass has no ``output_size`` argument. See ``functional.conv_transpose2d``.
    """

    def __init__(self, in_channels: int, out_channels: int, kernel_size: _Sizes, stride: _Sizes = 1, padding: _Sizes = 0,
                 output_padding: _Sizes = 0, groups: int = 1, bias: bool = True, dilation: _Sizes = 1, padding_mode: str = "zeros",
                 device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self._open(in_channels, out_channels, kernel_size, stride, padding, dilation, groups, bias, padding_mode,
                   (in_channels, out_channels // max(groups, 1)), dtype)
        self.output_padding = _alike(output_padding)
        self.to(device)

    def forward(self, x: Tensor) -> Tensor:
        _check_padding_mode(self.padding_mode)
        return conv_transpose2d(x, self.weight, self.bias, self.stride, self.padding, self.output_padding, self.groups, self.dilation)


class MaxPool2d(Module):
    """2-D max pooling. `return_indices` is not supported, and raises ValueError. See ``functional.max_pool2d``."""

    _renamed = {"size": "kernel_size"}
    size: typing.Any
    padding: _Sizes = 0
    dilation: _Sizes = 1
    ceil_mode = return_indices = False
    _is_stride_assigned = False

    def __init__(self, kernel_size: _Sizes, stride: typing.Optional[_Sizes] = None, padding: _Sizes = 0, dilation: _Sizes = 1,
                 return_indices: bool = False, ceil_mode: bool = False) -> None:
        super().__init__()
        if return_indices:
            raise ValueError("return_indices: is not supported here")
        self.kernel_size, self.stride, self.padding, self.dilation, self.ceil_mode = kernel_size, stride, padding, dilation, ceil_mode
        self._is_stride_assigned = False

    def __setattr__(self, name: str, value: typing.Any) -> None:
        """As in PyTorch, the default stride stays when ``kernel_size`` is assigned. It still follows the former name, ``size``."""
        if name == "kernel_size" and getattr(self, "stride", 0) is None and not self._is_stride_assigned:
            self.stride = self.kernel_size
        elif name == "stride":
            self._is_stride_assigned = True
        super().__setattr__(name, value)

    def forward(self, x: Tensor) -> Tensor:
        return max_pool2d(x, self.kernel_size, self.stride, self.padding, self.dilation, self.ceil_mode, self.return_indices)

    def extra_repr(self) -> str:
        return (f"kernel_size={self.kernel_size}, stride={self.stride or self.kernel_size}, padding={self.padding}, "
                f"dilation={self.dilation}, ceil_mode={self.ceil_mode}")


class AdaptiveAvgPool2d(Module):
    """Average-pool the last two axes to `output_size`. See ``functional.adaptive_avg_pool2d``."""

    def __init__(self, output_size: typing.Any) -> None:
        super().__init__()
        self.output_size = output_size

    def forward(self, x: Tensor) -> Tensor:
        return adaptive_avg_pool2d(x, self.output_size)

    def extra_repr(self) -> str:
        return f"output_size={self.output_size}"


class PixelShuffle(Module):
    """Rearrange channels into blocks of pixels, to upscale an image. See ``functional.pixel_shuffle``."""

    def __init__(self, upscale_factor: int) -> None:
        super().__init__()
        self.upscale_factor = upscale_factor

    def forward(self, x: Tensor) -> Tensor:
        return pixel_shuffle(x, self.upscale_factor)

    def extra_repr(self) -> str:
        return f"upscale_factor={self.upscale_factor}"


class Flatten(Module):
    """Merge the axes from `start_dim` through `end_dim` into one. By default, only the batch axis is kept separate."""

    _renamed = {"first": "start_dim", "last": "end_dim"}
    first: int
    last: int

    def __init__(self, start_dim: int = 1, end_dim: int = -1) -> None:
        super().__init__()
        self.start_dim, self.end_dim = start_dim, end_dim

    def forward(self, x: Tensor) -> Tensor:
        return x.flatten(self.start_dim, self.end_dim)

    def extra_repr(self) -> str:
        return f"start_dim={self.start_dim}, end_dim={self.end_dim}"
