# SPDX-License-Identifier: AGPL-3.0-or-later
"""Folding a batch norm into the layer before it, for inference."""
from __future__ import annotations

import copy

from ..._core.grad_mode import no_grad
from ..._tensor.tensor import Tensor
from ..module import Module, _Layer
from ..parameter import Parameter

__all__ = ["fuse_conv_bn_eval", "fuse_conv_bn_weights", "fuse_linear_bn_eval"]


def fuse_conv_bn_weights(conv_w: Tensor, conv_b: Tensor | None, bn_rm: Tensor, bn_rv: Tensor, bn_eps: float, bn_w: Tensor | None,
                         bn_b: Tensor | None, transpose: bool = False) -> tuple[Parameter, Parameter]:
    """Return the weight and bias of a convolution that also applies a batch norm with the running mean `bn_rm` and variance `bn_rv`."""
    groups = len(bn_rm) // conv_w.shape[1] if transpose else 1
    with no_grad():
        scale = (bn_rv + bn_eps).rsqrt() * (1 if bn_w is None else bn_w)
        bias = (-bn_rm if conv_b is None else conv_b - bn_rm) * scale + (0 if bn_b is None else bn_b)
        grouped = conv_w.unflatten(0, (groups, -1)) if transpose else conv_w  # then the outputs are along axes 0 and 2
        scaled = grouped * scale.reshape(*((groups, 1, -1) if transpose else (-1, 1)), *[1] * (conv_w.ndim - 2))
    return (Parameter(scaled.reshape(conv_w.shape).to(conv_w.dtype), conv_w.requires_grad),
            Parameter(bias.to(conv_w.dtype), conv_w.requires_grad))


def fuse_conv_bn_eval(conv: _Layer, bn: Module, transpose: bool = False) -> _Layer:
    """Return a copy of `conv` that also applies `bn`. Both must be in evaluation mode. Set `transpose` for a transposed convolution."""
    if conv.training or bn.training or bn.running_mean is None:
        raise ValueError("conv, bn: must be in evaluation mode, and bn must have running statistics")
    fused = copy.deepcopy(conv)
    fused.weight, fused.bias = fuse_conv_bn_weights(conv.weight, conv.bias, bn.running_mean, bn.running_var, bn.eps, bn.weight, bn.bias,
                                                    transpose)
    return fused


def fuse_linear_bn_eval(linear: _Layer, bn: Module) -> _Layer:
    """Return a copy of `linear` that also applies `bn`. Both must be in evaluation mode."""
    return fuse_conv_bn_eval(linear, bn)
