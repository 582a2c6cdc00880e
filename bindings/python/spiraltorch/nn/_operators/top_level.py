# SPDX-License-Identifier: AGPL-3.0-or-later
"""The forms of neural network operators that PyTorch has at its top level, where their arguments differ from ``nn.functional``'s."""
from __future__ import annotations

import typing

from ..._core.errors import ArgumentError
from ..._core.exports import set_module
from ..._tensor.operators.primitives import computing_dtype
from ..._tensor.ops import _as_float
from ..._tensor.tensor import Tensor
from . import normalization, padding, resampling
from .arguments import OptionalTensor, Sizes, check_axes, functional
from .dropout import dropout as _dropout

_Results = tuple[Tensor, Tensor, Tensor]
_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])


def _top_level(implementation: _Function) -> _Function:
    """Declare an operator that the package imports on first use. The table's own functions cannot depend on ``nn``."""
    function = functional(implementation)
    set_module("spiraltorch", function)
    return function


@_top_level
def constant_pad_nd(x: Tensor, pad: typing.Sequence[int], value: float = 0) -> Tensor:
    """Return ``nn.functional.pad`` with the mode "constant"."""
    return padding.pad(x, pad, "constant", value)


@_top_level
def grid_sampler(x: Tensor, grid: Tensor, interpolation_mode: int, padding_mode: int, align_corners: bool) -> Tensor:
    """Return ``nn.functional.grid_sample`` with numbered modes: bilinear, nearest, bicubic, and zeros, border, reflection."""
    if interpolation_mode not in range(3) or padding_mode not in range(3):
        raise ArgumentError(f"interpolation_mode, padding_mode: {interpolation_mode}, {padding_mode}; each must be 0, 1 or 2")
    mode, outside = ("bilinear", "nearest", "bicubic")[interpolation_mode], ("zeros", "border", "reflection")[padding_mode]
    return resampling.grid_sample(x, grid, mode, outside, align_corners)


@_top_level
def grid_sampler_2d(x: Tensor, grid: Tensor, interpolation_mode: int, padding_mode: int, align_corners: bool) -> Tensor:
    """Return ``grid_sampler`` for images."""
    check_axes("x", x, 4)
    return grid_sampler(x, grid, interpolation_mode, padding_mode, align_corners)


@_top_level
def grid_sampler_3d(x: Tensor, grid: Tensor, interpolation_mode: int, padding_mode: int, align_corners: bool) -> Tensor:
    """Return ``grid_sampler`` for volumes."""
    check_axes("x", x, 5)
    return grid_sampler(x, grid, interpolation_mode, padding_mode, align_corners)


def _statistics(x: Tensor, axes: tuple[int, ...], keepdim: bool, eps: float) -> tuple[Tensor, Tensor]:
    """Return the mean and the reciprocal standard deviation."""
    x = _as_float(x)
    wide = x.to(computing_dtype(x.dtype))
    return wide.mean(axes, keepdim).to(x.dtype), (wide.var(axes, False, keepdim) + eps).rsqrt().to(x.dtype)


@_top_level
def native_layer_norm(x: Tensor, normalized_shape: Sizes, weight: OptionalTensor, bias: OptionalTensor, eps: float) -> _Results:
    """Return ``nn.functional.layer_norm``, and the mean and reciprocal standard deviation that it used."""
    axes = tuple(range(-len(normalization.shape_of(normalized_shape)), 0))
    return (normalization.layer_norm(x, normalized_shape, weight, bias, eps), *_statistics(x.detach(), axes, True, eps))


@_top_level
def native_group_norm(x: Tensor, weight: OptionalTensor, bias: OptionalTensor, N: int, C: int, HxW: int, group: int,
                      eps: float) -> _Results:
    """Return ``nn.functional.group_norm`` of N samples with C channels of HxW elements, and the statistics of ``native_layer_norm``."""
    return (normalization.group_norm(x, group, weight, bias, eps), *_statistics(x.reshape(N, group, C // group * HxW), (2,), False, eps))


@_top_level
def native_batch_norm(x: Tensor, weight: OptionalTensor, bias: OptionalTensor, running_mean: OptionalTensor, running_var: OptionalTensor,
                      training: bool, momentum: float, eps: float) -> _Results:
    """Return ``nn.functional.batch_norm``, and the statistics of ``native_layer_norm``, which are empty unless `training` is set."""
    result = normalization.batch_norm(x, running_mean, running_var, weight, bias, training, momentum, eps)
    return (result, *(_statistics(x.detach(), (0, *range(2, x.ndim)), False, eps) if training else (x.new_empty(0), x.new_empty(0))))


@_top_level
def batch_norm(x: Tensor, weight: OptionalTensor, bias: OptionalTensor, running_mean: OptionalTensor, running_var: OptionalTensor,
               training: bool, momentum: float, eps: float, cudnn_enabled: bool) -> Tensor:
    """Return ``nn.functional.batch_norm``. `cudnn_enabled` has no effect."""
    return normalization.batch_norm(x, running_mean, running_var, weight, bias, training, momentum, eps)


@_top_level
def instance_norm(x: Tensor, weight: OptionalTensor, bias: OptionalTensor, running_mean: OptionalTensor, running_var: OptionalTensor,
                  use_input_stats: bool, momentum: float, eps: float, cudnn_enabled: bool) -> Tensor:
    """Return ``nn.functional.instance_norm``. `cudnn_enabled` has no effect."""
    return normalization.instance_norm(x, running_mean, running_var, weight, bias, use_input_stats, momentum, eps)


@_top_level
def dropout(x: Tensor, p: float, train: bool) -> Tensor:
    """Return ``nn.functional.dropout``."""
    return _dropout(x, p, train)
