# SPDX-License-Identifier: AGPL-3.0-or-later
"""Folding a batch norm into the layer before it, for inference."""
from __future__ import annotations

import copy
import typing

from ..._core.grad_mode import no_grad
from ..module import Module
from ..parameter import Parameter

__all__ = ["fuse_conv_bn_eval", "fuse_linear_bn_eval"]

_Layer = typing.TypeVar("_Layer", bound=Module)


def fuse_conv_bn_eval(conv: _Layer, bn: Module, transpose: bool = False) -> _Layer:
    """Return a copy of `conv` that also applies `bn`. Both must be in evaluation mode. Set `transpose` for a transposed convolution."""
    if conv.training or bn.training or bn.running_mean is None:
        raise ValueError("conv, bn: must be in evaluation mode, and bn must have running statistics")
    fused, weight = copy.deepcopy(conv), conv.weight
    with no_grad():
        scale = (bn.running_var + bn.eps).rsqrt() * (1 if bn.weight is None else bn.weight)
        bias = ((0 if conv.bias is None else conv.bias) - bn.running_mean) * scale + (0 if bn.bias is None else bn.bias)
        grouped = weight.unflatten(0, (conv.groups, -1)) if transpose else weight  # then the outputs are along axes 0 and 2
        scaled = grouped * scale.reshape(*((conv.groups, 1, -1) if transpose else (-1, 1)), *[1] * (weight.ndim - 2))
    fused.weight = Parameter(scaled.reshape(weight.shape).to(weight.dtype), weight.requires_grad)
    fused.bias = Parameter(bias.to(weight.dtype), weight.requires_grad)
    return fused


def fuse_linear_bn_eval(linear: _Layer, bn: Module) -> _Layer:
    """Return a copy of `linear` that also applies `bn`. Both must be in evaluation mode."""
    return fuse_conv_bn_eval(linear, bn)
