# SPDX-License-Identifier: AGPL-3.0-or-later
"""Layer normalization, RMS normalization and batch normalization."""
from __future__ import annotations

import math
import typing

from .._core import torch_mode
from .._core.dtypes import int64
from .._tensor.creation import ones, zeros
from .._tensor.tensor import Tensor
from ._operators.arguments import Sizes
from ._operators.normalization import OWN_EPSILON, batch_norm, layer_norm, rms_norm, shape_of
from .module import Module
from .parameter import Parameter

__all__ = ["BatchNorm1d", "BatchNorm2d", "LayerNorm", "RMSNorm", "layer_norm", "rms_norm"]


class LayerNorm(Module):
    """Layer normalization over the last axes, with a learned scale and bias by default. See ``functional.layer_norm``."""

    _renamed = {"shape": "normalized_shape"}
    shape: typing.Tuple[int, ...]

    def __init__(self, normalized_shape: Sizes, eps: float = 1e-5, elementwise_affine: bool = True, bias: bool = True,
                 device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.normalized_shape, self.eps = shape_of(normalized_shape), eps
        self.weight = Parameter(ones(self.normalized_shape, dtype=dtype)) if elementwise_affine else None
        self.bias = Parameter(zeros(self.normalized_shape, dtype=dtype)) if elementwise_affine and bias else None
        self._place(device)

    def forward(self, x: Tensor) -> Tensor:
        return layer_norm(x, self.normalized_shape, self.weight, self.bias, self.eps)

    def extra_repr(self) -> str:
        return f"{self.normalized_shape}, eps={self.eps}, elementwise_affine={self.weight is not None}"


class RMSNorm(Module):
    """Root-mean-square normalization over the last axes, with a learned scale by default.

    `eps` defaults to 1e-6. After ``as_torch()``, it defaults to the machine epsilon of the input's dtype, as in PyTorch.
    """

    def __init__(self, normalized_shape: Sizes, eps: typing.Optional[float] = OWN_EPSILON, elementwise_affine: bool = True,
                 device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.normalized_shape = shape_of(normalized_shape)
        self.eps = None if eps is OWN_EPSILON and torch_mode.torch_meaning else eps
        self.weight = Parameter(ones(self.normalized_shape, dtype=dtype)) if elementwise_affine else None
        self._place(device)

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        super().__setstate__({"normalized_shape": tuple(state["weight"].shape) if state["weight"] is not None else (), **state})

    def forward(self, x: Tensor) -> Tensor:
        shape = self.normalized_shape
        if self.weight is not None and self.weight.numel() != math.prod(shape_of(shape)):  # a weight of another size was assigned
            shape = self.weight.shape
        return rms_norm(x, shape, self.weight, self.eps)

    def extra_repr(self) -> str:
        return f"{self.normalized_shape}, eps={self.eps}, elementwise_affine={self.weight is not None}"


class _BatchNorm(Module):
    """The implementation of BatchNorm1d and BatchNorm2d."""

    track_running_stats = True  # False in training: the running statistics are neither used nor updated

    def __init__(self, num_features: int, eps: float = 1e-5, momentum: typing.Optional[float] = 0.1, affine: bool = True,
                 track_running_stats: bool = True, device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.num_features, self.eps, self.momentum, self.track_running_stats = num_features, eps, momentum, track_running_stats
        self.weight = Parameter(ones(num_features, dtype=dtype)) if affine else None
        self.bias = Parameter(zeros(num_features, dtype=dtype)) if affine else None
        self.register_buffer("running_mean", zeros(num_features, dtype=dtype) if track_running_stats else None)
        self.register_buffer("running_var", ones(num_features, dtype=dtype) if track_running_stats else None)
        self.register_buffer("num_batches_tracked", zeros((), dtype=int64) if track_running_stats else None)
        self._place(device)

    running_mean: typing.Optional[Tensor]
    running_var: typing.Optional[Tensor]
    num_batches_tracked: typing.Optional[Tensor]

    def forward(self, x: Tensor) -> Tensor:
        mean, variance, momentum = self.running_mean, self.running_var, self.momentum
        if mean is None or variance is None or (self.training and not self.track_running_stats):
            return batch_norm(x, None, None, self.weight, self.bias, True, 0, self.eps)
        batches = self.num_batches_tracked if self.training else None
        if momentum is None:
            momentum = 0 if batches is None else 1 / (int(batches) + 1)
        result = batch_norm(x, mean, variance, self.weight, self.bias, self.training, momentum, self.eps)
        if batches is not None:
            batches.add_(1)
        return result

    def extra_repr(self) -> str:
        count = self.num_features if "num_features" in vars(self) else len(typing.cast(Tensor, self.running_mean))
        return (f"{count}, eps={self.eps}, momentum={self.momentum}, affine={self.weight is not None}, "
                f"track_running_stats={self.track_running_stats and self.running_mean is not None}")


class BatchNorm1d(_BatchNorm):
    """Batch normalization for inputs of shape (batch, features) or (batch, features, length).

    Training mode uses the statistics of the batch and updates the running statistics. Evaluation mode uses the running statistics. In
    training, an input with only one value per channel gives the bias, or raises ValueError after ``as_torch()``.
    """


class BatchNorm2d(_BatchNorm):
    """Batch normalization for inputs of shape (batch, channels, height, width). See ``BatchNorm1d``."""
