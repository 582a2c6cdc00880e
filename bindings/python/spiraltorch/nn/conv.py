# SPDX-License-Identifier: AGPL-3.0-or-later
"""Two-dimensional convolution, pooling and reshaping layers. A size argument is one integer, or a (height, width) pair."""
from __future__ import annotations

import math
import typing

from .._tensor.tensor import Tensor
from ._operators.arguments import Sizes, per_axis
from ._operators.convolution import conv2d, conv_transpose2d, margins_of
from ._operators.padding import pixel_shuffle
from ._operators.pooling import adaptive_avg_pool2d, max_pool2d
from .module import Module
from .parameter import uniform

__all__ = [
    "AdaptiveAvgPool2d", "Conv2d", "ConvTranspose2d", "Flatten", "MaxPool2d", "PixelShuffle", "adaptive_avg_pool2d", "conv2d",
    "conv_transpose2d", "max_pool2d", "pixel_shuffle",
]


class _Convolution(Module):
    dilation: Sizes = 1
    groups = 1
    output_padding: Sizes = 0
    padding_mode = "zeros"

    def _open(self, in_channels: int, out_channels: int, kernel_size: Sizes, stride: Sizes, padding: typing.Any, dilation: Sizes,
              groups: int, bias: bool, padding_mode: str, weight_shape: typing.Sequence[int], dtype: typing.Any) -> None:
        _check_padding_mode(padding_mode)
        if groups < 1 or in_channels % groups or out_channels % groups:
            raise ValueError(f"groups: {groups}; it must divide both {in_channels} and {out_channels} channels")
        self.in_channels, self.out_channels, self.kernel_size = in_channels, out_channels, per_axis("kernel_size", kernel_size, 2)
        self.stride, self.padding, self.dilation, self.groups = _alike(stride), _alike(padding), _alike(dilation), groups
        # 1 / sqrt(fan_in). As in PyTorch, a transposed convolution uses axis 1 of its weight too.
        spread = 1 / math.sqrt(max(weight_shape[1] * self.kernel_size[0] * self.kernel_size[1], 1))
        self.weight = uniform((*weight_shape, *self.kernel_size), spread, dtype)
        self.bias = uniform((out_channels,), spread, dtype) if bias else None

    def extra_repr(self) -> str:
        channels = self.weight.shape[:2]
        is_turned = isinstance(self, ConvTranspose2d)
        inputs, outputs = (channels[0], channels[1] * self.groups) if is_turned else (channels[1] * self.groups, channels[0])
        shown = [f"{inputs}, {outputs}, kernel_size={tuple(self.weight.shape[2:])}, stride={per_axis('stride', self.stride, 2)}"]
        for name, usual in (("padding", 0), ("dilation", 1), ("output_padding", 0)):
            given = getattr(self, name)
            if given != usual:
                shown.append(f"{name}={given if isinstance(given, str) else per_axis(name, given, 2)}")
        return ", ".join([*shown, *([f"groups={self.groups}"] if self.groups != 1 else []), *(["bias=False"] if self.bias is None else [])])


def _check_padding_mode(padding_mode: str) -> None:
    if padding_mode != "zeros":
        raise ValueError(f'padding_mode: {padding_mode!r} is not supported; give "zeros"')


def _alike(sizes: typing.Any) -> typing.Any:
    """Reduce a pair of equal sizes to one integer, which takes the fast path."""
    if isinstance(sizes, (int, str)):
        return sizes
    pair = per_axis("size", sizes, 2)
    return pair[0] if pair[0] == pair[1] else pair


class Conv2d(_Convolution):
    """A 2-D convolution over inputs of shape (batch, in_channels, height, width). See ``functional.conv2d``.

    Unlike in PyTorch, `padding_mode` must be "zeros". For backward compatibility, a bool or 0 in the position of `dilation` means `bias`.
    """

    def __init__(self, in_channels: int, out_channels: int, kernel_size: Sizes, stride: Sizes = 1, padding: typing.Any = 0,
                 dilation: Sizes = 1, groups: int = 1, bias: bool = True, padding_mode: str = "zeros", device: typing.Any = None,
                 dtype: typing.Any = None) -> None:
        super().__init__()
        if isinstance(dilation, bool) or dilation == 0:
            dilation, bias = 1, bool(dilation)
        self._open(in_channels, out_channels, kernel_size, stride, padding, dilation, groups, bias, padding_mode,
                   (out_channels, in_channels // max(groups, 1)), dtype)
        self._place(device)

    def forward(self, x: Tensor) -> Tensor:
        if self.padding_mode != "zeros" and \
                any(map(any, margins_of(self.padding, self.weight.shape[2:], per_axis("dilation", self.dilation, 2)))):
            _check_padding_mode(self.padding_mode)
        return conv2d(x, self.weight, self.bias, self.stride, self.padding, self.dilation, self.groups)


class ConvTranspose2d(_Convolution):
    """A transposed 2-D convolution over inputs of shape (batch, in_channels, height, width).

    Unlike in PyTorch, the forward pass has no ``output_size`` argument. See ``functional.conv_transpose2d``.
    """

    def __init__(self, in_channels: int, out_channels: int, kernel_size: Sizes, stride: Sizes = 1, padding: Sizes = 0,
                 output_padding: Sizes = 0, groups: int = 1, bias: bool = True, dilation: Sizes = 1, padding_mode: str = "zeros",
                 device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self._open(in_channels, out_channels, kernel_size, stride, padding, dilation, groups, bias, padding_mode,
                   (in_channels, out_channels // max(groups, 1)), dtype)
        self.output_padding = _alike(output_padding)
        self._place(device)

    def forward(self, x: Tensor) -> Tensor:
        _check_padding_mode(self.padding_mode)
        return conv_transpose2d(x, self.weight, self.bias, self.stride, self.padding, self.output_padding, self.groups, self.dilation)


class MaxPool2d(Module):
    """2-D max pooling. See ``functional.max_pool2d``."""

    _renamed = {"size": "kernel_size"}
    size: typing.Any
    padding: Sizes = 0
    dilation: Sizes = 1
    ceil_mode = return_indices = False
    _is_stride_assigned = False

    def __init__(self, kernel_size: Sizes, stride: typing.Optional[Sizes] = None, padding: Sizes = 0, dilation: Sizes = 1,
                 return_indices: bool = False, ceil_mode: bool = False) -> None:
        super().__init__()
        self.kernel_size, self.stride, self.padding, self.dilation, self.ceil_mode = kernel_size, stride, padding, dilation, ceil_mode
        self.return_indices, self._is_stride_assigned = return_indices, False

    def __setattr__(self, name: str, value: typing.Any) -> None:
        """As in PyTorch, the default stride stays when ``kernel_size`` is assigned. It still follows the former name, ``size``."""
        if name == "kernel_size" and getattr(self, "stride", 0) is None and not self._is_stride_assigned:
            self.stride = self.kernel_size
        elif name == "stride":
            self._is_stride_assigned = True
        super().__setattr__(name, value)

    def forward(self, x: Tensor) -> typing.Any:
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
