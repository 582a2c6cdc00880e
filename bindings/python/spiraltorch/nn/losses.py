# SPDX-License-Identifier: AGPL-3.0-or-later
"""Loss functions and modules, with PyTorch's names, arguments and defaults.

`reduction` is "mean", "sum" or "none". PyTorch's deprecated `size_average` and `reduce` raise ValueError.
"""
from __future__ import annotations

import math
import typing
import warnings

from .._core import torch_mode
from .._core.dtypes import numpy
from .._tensor import ops as _ops
from .._tensor.functions import where
from .._tensor.ops import _run, _wrap
from .._tensor.tensor import Tensor
from .module import Module

__all__ = [
    "BCELoss", "BCEWithLogitsLoss", "CrossEntropyLoss", "L1Loss", "MSELoss", "NLLLoss", "SmoothL1Loss", "binary_cross_entropy",
    "binary_cross_entropy_with_logits", "cross_entropy", "l1_loss", "mse_loss", "nll_loss", "smooth_l1_loss",
]

_PROBABILITIES = 92  # by the numbers of bindings/python/src/tensor/values.c
_Weight = typing.Optional[Tensor]


def _check(reduction: str, size_average: typing.Any, reduce: typing.Any) -> None:
    if reduction not in ("mean", "sum", "none"):
        raise ValueError(f'reduction: {reduction!r}; expected "mean", "sum" or "none"')
    if size_average is not None or reduce is not None:
        raise ValueError(f"{'reduce' if size_average is None else 'size_average'}: is not supported here; give reduction")


def _reduced(each: Tensor, reduction: str) -> Tensor:
    return each if reduction == "none" else each.sum() if reduction == "sum" else each.mean()


# ---- classes ------------------------------------------------------------------------------------------------------------


def _labels(target: Tensor, ignore_index: int) -> Tensor:
    """Return labels in which ignored rows are negative. After as_torch(), negative labels other than `ignore_index` raise."""
    if ignore_index < 0 and not torch_mode.torch_meaning:
        return target
    labels = target.numpy()
    if ignore_index < 0 and (labels.size == 0 or labels.min() >= 0):
        return target
    ignored = labels == ignore_index
    if torch_mode.torch_meaning and ((labels < 0) & ~ignored).any():
        raise IndexError(f"target: has {labels[~ignored].min()}; labels must be non-negative or equal to ignore_index, {ignore_index}")
    return _wrap(numpy.where(ignored, -1, labels))


def _classes_last(x: Tensor) -> Tensor:
    return x.permute(0, *range(2, x.ndim), 1) if x.ndim > 2 else x if x.ndim > 1 else x.unsqueeze(0)


def _of_labels(logs: Tensor, target: Tensor, weight: _Weight, reduction: str, smoothing: float = 0.0) -> Tensor:
    """Return the negative log-likelihood for log-probabilities of shape (..., classes). Negative labels are ignored."""
    classes = logs.shape[-1]
    rows, labels = logs.reshape(-1, classes), target.reshape(-1, 1)
    counted = labels >= 0
    each = -_run(_ops._GATHER, rows, labels)  # 0 for -1
    by_class = None if weight is None else _run(_ops._GATHER, weight.reshape(1, -1) * (rows.detach() * 0 + 1), labels)
    if by_class is not None:
        each = each * by_class
    if smoothing > 0:
        spread = (rows if weight is None else rows * weight).sum(1, keepdim=True) * (-smoothing / classes)
        each = each * (1 - smoothing) + where(counted, spread, 0.0)
    if reduction == "none":
        return each.reshape(*target.shape)
    if reduction == "sum":
        return each.sum()
    count = float(counted.numpy().sum()) if by_class is None else by_class.detach().sum().item()
    return each.sum() / (count or math.nan)


def nll_loss(x: Tensor, target: Tensor, weight: _Weight = None, size_average: typing.Any = None, ignore_index: int = -100,
             reduce: typing.Any = None, reduction: str = "mean") -> Tensor:
    """Return the negative log-likelihood loss. `x` has log-probabilities, with the classes along axis 1.

    `target` has class indices, and `weight` has one factor per class. Labels are ignored as in ``cross_entropy``.
    """
    _check(reduction, size_average, reduce)
    return _of_labels(_classes_last(x), _labels(target, ignore_index), weight, reduction)


def cross_entropy(x: Tensor, target: Tensor, weight: _Weight = None, size_average: typing.Any = None, ignore_index: int = -100,
                  reduce: typing.Any = None, reduction: str = "mean", label_smoothing: float = 0.0) -> Tensor:
    """Return the cross-entropy loss, ``-log(softmax(x)[target])``. `x` has logits, with the classes along axis 1.

    `target` has class indices, or class probabilities in the shape of `x`. `weight` has one factor per class.

    Labels equal to `ignore_index` are ignored. Other negative labels are ignored too, or raise IndexError after ``as_torch()``.
    """
    _check(reduction, size_average, reduce)
    rows = _classes_last(x)
    if target.dtype.is_floating_point:
        logs, shares = rows.log_softmax(-1), _classes_last(target)
        if label_smoothing > 0:
            shares = shares * (1 - label_smoothing) + label_smoothing / rows.shape[-1]
        each = -(logs * (shares if weight is None else shares * weight)).sum(-1)
        return _reduced(each if x.ndim > 1 else each.squeeze(0), reduction)
    labels = _labels(target, ignore_index)
    if reduction == "mean" and weight is None and label_smoothing == 0:
        return _run(_ops._CROSS_ENTROPY, rows, labels)
    return _of_labels(rows.log_softmax(-1), labels, weight, reduction, label_smoothing)


# ---- numbers ------------------------------------------------------------------------------------------------------------


def _is_alike(x: Tensor, target: Tensor) -> bool:
    """Return whether the shapes match. A mismatch raises ValueError, or only warns after as_torch(), which broadcasts."""
    if x.shape == target.shape:
        return True
    if torch_mode.torch_meaning:
        warnings.warn(f"target: has shape {tuple(target.shape)}, and x {tuple(x.shape)}; they are broadcast, which is usually a mistake",
                      stacklevel=3)
        return False
    raise ValueError(f"target: has shape {tuple(target.shape)}, but x has {tuple(x.shape)}")


def mse_loss(x: Tensor, target: Tensor, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean") -> Tensor:
    """Return the squared error ``(x - target)**2``, averaged by default.

    Different shapes raise ValueError. After ``as_torch()``, they are broadcast with a warning, as in PyTorch.
    """
    _check(reduction, size_average, reduce)
    if _is_alike(x, target) and reduction == "mean":
        return _run(_ops._MEAN_SQUARED_ERROR, x, target)
    off = x - target
    return _reduced(off * off, reduction)


def l1_loss(x: Tensor, target: Tensor, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean") -> Tensor:
    """Return the absolute error ``abs(x - target)``, averaged by default. Shapes must match as in ``mse_loss``."""
    _check(reduction, size_average, reduce)
    _is_alike(x, target)
    return _reduced((x - target).abs(), reduction)


def smooth_l1_loss(x: Tensor, target: Tensor, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean",
                   beta: float = 1.0) -> Tensor:
    """Return the smooth L1 loss, averaged by default. Shapes must match as in ``mse_loss``.

    With ``d = abs(x - target)``, the loss is ``d**2 / (2 * beta)`` if d < beta, and ``d - beta / 2`` otherwise.
    """
    _check(reduction, size_average, reduce)
    if beta < 0:
        raise ValueError(f"beta: {beta}; it must be at least 0")
    _is_alike(x, target)
    signed = x - target  # squared without abs, whose zero gradient at 0 would lose the second derivative
    off = signed.abs()
    return _reduced(off if beta == 0 else where(off < beta, 0.5 * signed * signed / beta, off - 0.5 * beta), reduction)


def binary_cross_entropy(x: Tensor, target: Tensor, weight: _Weight = None, size_average: typing.Any = None, reduce: typing.Any = None,
                         reduction: str = "mean") -> Tensor:
    """Return ``-(target * log(x) + (1 - target) * log(1 - x))`` for probabilities `x`, averaged by default.

    As in PyTorch, the logarithms are clamped to at least -100. Raises ValueError if `x` or `target` has a value outside [0, 1].
    """
    _check(reduction, size_average, reduce)
    if x.shape != target.shape:
        raise ValueError(f"target: has shape {tuple(target.shape)}, but x has {tuple(x.shape)}")
    for name, each in (("x", x.numpy()), ("target", target.numpy())):
        if each.size > 0 and not (each.min() >= 0 and each.max() <= 1):
            raise ValueError(f"{name}: has NaN or numbers outside of 0 to 1; give probabilities" +
                             ", or use binary_cross_entropy_with_logits" * (name == "x"))
    if weight is None and reduction != "none" and x.numel() > 0:
        found = _run(_PROBABILITIES, x, target)
        return found if reduction == "mean" else found * x.numel()
    # 1 in place of 0, whose logarithm has no gradient.
    logs = [where(part > 0, where(part > 0, part, 1.0).log().clamp(min=-100), -100.0) for part in (x, 1 - x)]
    each = (target - 1) * logs[1] - target * logs[0]
    return _reduced(each if weight is None else each * weight, reduction)


def binary_cross_entropy_with_logits(x: Tensor, target: Tensor, weight: _Weight = None, size_average: typing.Any = None,
                                     reduce: typing.Any = None, reduction: str = "mean", pos_weight: _Weight = None) -> Tensor:
    """Return the binary cross-entropy of ``sigmoid(x)``, computed in a numerically stable way.

    `pos_weight` multiplies the term of the positive class.
    """
    _check(reduction, size_average, reduce)
    if weight is None and pos_weight is None and reduction == "mean":
        return _run(_ops._BINARY_CROSS_ENTROPY, x, target)
    if x.shape != target.shape:
        raise ValueError(f"target: has shape {tuple(target.shape)}, but x has {tuple(x.shape)}")
    # -log sigmoid(x). Both terms treat 0 as negative, because abs and relu would give a zero gradient there.
    is_above = x > 0
    log_share = (where(is_above, -x, x).exp() + 1).log() - where(is_above, 0.0, x)
    each = (1 - target) * x + (log_share if pos_weight is None else log_share * ((pos_weight - 1) * target + 1))
    return _reduced(each if weight is None else each * weight, reduction)


# ---- modules ------------------------------------------------------------------------------------------------------------


class _Loss(Module):
    reduction = "mean"

    def __init__(self, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean") -> None:
        super().__init__()
        _check(reduction, size_average, reduce)
        self.reduction = reduction


class _WeightedLoss(_Loss):
    weight: _Weight = None

    def __init__(self, weight: _Weight = None, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean") -> None:
        super().__init__(size_average, reduce, reduction)
        self.register_buffer("weight", weight)


class NLLLoss(_WeightedLoss):
    """The negative log-likelihood loss for log-probabilities. See ``functional.nll_loss``."""

    ignore_index = -100

    def __init__(self, weight: _Weight = None, size_average: typing.Any = None, ignore_index: int = -100, reduce: typing.Any = None,
                 reduction: str = "mean") -> None:
        super().__init__(weight, size_average, reduce, reduction)
        self.ignore_index = ignore_index

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return nll_loss(x, target, self.weight, None, self.ignore_index, None, self.reduction)


class CrossEntropyLoss(NLLLoss):
    """The cross-entropy loss for logits. See ``functional.cross_entropy``."""

    label_smoothing = 0.0

    def __init__(self, weight: _Weight = None, size_average: typing.Any = None, ignore_index: int = -100, reduce: typing.Any = None,
                 reduction: str = "mean", label_smoothing: float = 0.0) -> None:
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

    pos_weight: _Weight = None

    def __init__(self, weight: _Weight = None, size_average: typing.Any = None, reduce: typing.Any = None, reduction: str = "mean",
                 pos_weight: _Weight = None) -> None:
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
