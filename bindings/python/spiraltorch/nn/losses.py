# SPDX-License-Identifier: AGPL-3.0-or-later
"""Loss modules, with PyTorch's names, arguments and defaults.

`reduction` is "mean", "sum" or "none". PyTorch's deprecated `size_average` and `reduce` raise ValueError.
"""
from __future__ import annotations

import typing

from .._tensor.tensor import Tensor
from ._operators.arguments import OptionalTensor
from ._operators.class_losses import cross_entropy, nll_loss
from ._operators.losses import binary_cross_entropy, binary_cross_entropy_with_logits, check_reduction, l1_loss, mse_loss, smooth_l1_loss
from ._registry import member
from .module import Module

__all__ = [
    "BCELoss", "BCEWithLogitsLoss", "CrossEntropyLoss", "L1Loss", "MSELoss", "NLLLoss", "SmoothL1Loss", "binary_cross_entropy",
    "binary_cross_entropy_with_logits", "cross_entropy", "l1_loss", "mse_loss", "nll_loss", "smooth_l1_loss",
]


class _Loss(Module):
    reduction = "mean"

    def __init__(self, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean") -> None:
        super().__init__()
        check_reduction(reduction, size_average, reduce)
        self.reduction = reduction


class _WeightedLoss(_Loss):
    weight: OptionalTensor = member(None)

    def __init__(self, weight: OptionalTensor = None, size_average: typing.Any = None, reduce: typing.Any = None,
                 reduction: str = "mean") -> None:
        super().__init__(size_average, reduce, reduction)
        self.register_buffer("weight", weight)


class NLLLoss(_WeightedLoss):
    """The negative log-likelihood loss for log-probabilities. See ``functional.nll_loss``."""

    ignore_index = -100

    def __init__(self, weight: OptionalTensor = None, size_average: typing.Any = None, ignore_index: int = -100,
                 reduce: typing.Any = None, reduction: str = "mean") -> None:
        super().__init__(weight, size_average, reduce, reduction)
        self.ignore_index = ignore_index

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return nll_loss(x, target, self.weight, None, self.ignore_index, None, self.reduction)


class CrossEntropyLoss(NLLLoss):
    """The cross-entropy loss for logits. See ``functional.cross_entropy``."""

    label_smoothing = 0.0

    def __init__(self, weight: OptionalTensor = None, size_average: typing.Any = None, ignore_index: int = -100,
                 reduce: typing.Any = None, reduction: str = "mean", label_smoothing: float = 0.0) -> None:
        super().__init__(weight, size_average, ignore_index, reduce, reduction)
        self.label_smoothing = label_smoothing

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return cross_entropy(x, target, self.weight, None, self.ignore_index, None, self.reduction, self.label_smoothing)


class BCELoss(_WeightedLoss):
    """The binary cross-entropy loss for probabilities. See ``functional.binary_cross_entropy``."""

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return binary_cross_entropy(x, target, self.weight, None, None, self.reduction)


class BCEWithLogitsLoss(_WeightedLoss):
    """The binary cross-entropy loss for logits. See ``functional.binary_cross_entropy_with_logits``."""

    pos_weight: OptionalTensor = member(None)

    def __init__(self, weight: OptionalTensor = None, size_average: typing.Any = None, reduce: typing.Any = None,
                 reduction: str = "mean", pos_weight: OptionalTensor = None) -> None:
        super().__init__(weight, size_average, reduce, reduction)
        self.register_buffer("pos_weight", pos_weight)

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return binary_cross_entropy_with_logits(x, target, self.weight, None, None, self.reduction, self.pos_weight)


class MSELoss(_Loss):
    """The mean squared error. See ``functional.mse_loss``."""

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return mse_loss(x, target, None, None, self.reduction)


class L1Loss(_Loss):
    """The mean absolute error. See ``functional.l1_loss``."""

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return l1_loss(x, target, None, None, self.reduction)


class SmoothL1Loss(_Loss):
    """A loss that is quadratic for errors below `beta`, and linear above. See ``functional.smooth_l1_loss``."""

    def __init__(self, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean", beta: float = 1.0) -> None:
        super().__init__(size_average, reduce, reduction)
        self.beta = beta

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return smooth_l1_loss(x, target, None, None, self.reduction, self.beta)
