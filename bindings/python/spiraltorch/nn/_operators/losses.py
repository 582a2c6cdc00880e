# SPDX-License-Identifier: AGPL-3.0-or-later
"""Losses of elementwise predictions: regression, binary classification and likelihoods.

`reduction` is "mean", "sum" or "none". PyTorch's deprecated `size_average` and `reduce` override it: False means "sum" and "none".
"""
from __future__ import annotations

import math
from itertools import zip_longest

from ..._core.errors import ArgumentError, warn_caller
from ..._core.untracked import untracked_number
from ..._tensor import ops
from ..._tensor.operators.joining import stack
from ..._tensor.operators.narrow_integers import difference, has_integers, never_wraps, widened
from ..._tensor.operators.primitives import elementwise, operands
from ..._tensor.tensor import Tensor
from .activations import logsigmoid
from .arguments import OptionalTensor, functional, one_of, rounds_once, with_gradient_of


def reduction_of(reduction: str, size_average: bool | None = None, reduce: bool | None = None, *others: str) -> str:
    """Return the reduction that the three arguments select. Raises ValueError unless it is a common one, or one of `others`."""
    one_of("reduction", reduction, "mean", "sum", "none", *others)
    if size_average is None and reduce is None:
        return reduction
    for name, flag in ("size_average", size_average), ("reduce", reduce):
        if isinstance(flag, str):
            raise ArgumentError(f"{name}: {flag!r}; expected a bool; did you mean reduction={flag!r}?")
    return "none" if reduce is not None and not reduce else "sum" if size_average is not None and not size_average else "mean"


def reduced(each: Tensor, reduction: str, size_average: bool | None = None, reduce: bool | None = None) -> Tensor:
    """Reduce the losses of single elements or samples."""
    reduction = reduction_of(reduction, size_average, reduce)
    return each if reduction == "none" else each.sum() if reduction == "sum" else each.mean()


def _weighted(losses: Tensor, weight: OptionalTensor, reduction: str) -> Tensor:
    if weight is None:
        return reduced(losses, reduction)
    if weight._shape != losses._shape:
        raise ArgumentError(f"weight: has shape {weight._shape}, but x has {losses._shape}")
    return (losses * weight).sum() / weight.sum() if reduction == "mean" else reduced(losses * weight, reduction)


def check_target(x: Tensor, target: Tensor) -> None:
    """Raise ValueError unless the shapes match."""
    if x._shape != target._shape:
        raise ArgumentError(f"target: has shape {target._shape}, but x has {x._shape}")


def check_labels(target: Tensor) -> None:
    """Raise TypeError unless the class indices are a tensor, and ValueError if they have a floating-point dtype."""
    if not isinstance(target, Tensor):
        raise TypeError(f"target: expected a tensor, but got {type(target).__name__}")
    if target.dtype.is_floating_point:
        raise ArgumentError(f"target: has {target.dtype}, but class indices must be integers; pass target.long()")


def _check_broadcasts(x: Tensor, **factors: OptionalTensor) -> None:
    """Raise ValueError if broadcasting would repeat the elements of x, as a column does with a vector."""
    for name, factor in factors.items():
        if isinstance(factor, Tensor) and any(size not in (1, own) for size, own in zip_longest(factor._shape[::-1], x._shape[::-1],
                                                                                                fillvalue=1)):
            raise ArgumentError(f"{name}: has shape {factor._shape}, which cannot be broadcast to the shape of x, {x._shape}")


def _mixes_floats(x: Tensor, target: Tensor) -> bool:
    """Whether one is float32 and the other float64, as labels from NumPy are. The fused operations do not promote."""
    return (getattr(x, "_kind", ""), getattr(target, "_kind", "")) in (("float32", "float64"), ("float64", "float32"))


def _check_probabilities(x: Tensor, target: Tensor) -> None:
    """Raise ValueError unless all elements are from 0 to 1. A GPU is waited for once."""
    extremes = [x.amin(), x.amax(), target.amin(), target.amax()]
    numbers = [each.item() for each in extremes] if x.is_cpu else stack([each.to(x.device) for each in extremes]).tolist()
    for name, (least, largest) in (("x", numbers[:2]), ("target", numbers[2:])):
        if not (least >= 0 and largest <= 1):
            raise ArgumentError(f"{name}: has NaN or numbers outside of 0 to 1; give probabilities" +
                                ", or use binary_cross_entropy_with_logits" * (name == "x"))


def _errors(x: Tensor, target: Tensor) -> Tensor:
    """Return ``x - target``. Different shapes are broadcast, with a warning."""
    target = target if isinstance(target, Tensor) else operands((x, target))[1]
    if x._shape != target._shape:
        warn_caller(f"target: has shape {target._shape}, and x {x._shape}; they are broadcast, which is usually a mistake")
    return difference(x, target)


@functional
@rounds_once
def mse_loss(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None, reduction: str = "mean",
             weight: OptionalTensor = None) -> Tensor:
    """Return the squared error ``(x - target)**2``, averaged by default. `weight` has a factor for each element, and weights that mean.

    Different shapes are broadcast, with a warning.
    """
    reduction = reduction_of(reduction, size_average, reduce)
    if reduction == "mean" and weight is None and (has_integers(x) or has_integers(target)):
        return ops._as_float(_errors(widened(x), widened(target))).square().mean()  # as floats, the squares cannot wrap around
    if reduction == "mean" and weight is None and x._shape == target._shape and x.numel() and not _mixes_floats(x, target):
        return ops._run(ops._MEAN_SQUARED_ERROR, x, target)
    if weight is None:  # with a weight, PyTorch accepts narrow integers, and wraps around
        x, target = widened(x), widened(target)
    return _weighted(_errors(x, target).square(), weight, reduction)


@functional
@rounds_once
def l1_loss(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None, reduction: str = "mean",
            weight: OptionalTensor = None) -> Tensor:
    """Return the absolute error ``abs(x - target)``, averaged by default. Shapes and `weight` are as in ``mse_loss``."""
    reduction = reduction_of(reduction, size_average, reduce)
    if reduction == "mean" and weight is None:  # otherwise PyTorch accepts narrow integers, and wraps around
        x, target = widened(x), widened(target)
    return _weighted(_errors(x, target).abs(), weight, reduction)


@functional
@rounds_once
def smooth_l1_loss(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None, reduction: str = "mean",
                   beta: float = 1.0) -> Tensor:
    """Return the smooth L1 loss, averaged by default. Shapes are as in ``mse_loss``.

    With ``d = abs(x - target)``, the loss is ``d**2 / (2 * beta)`` if d < beta, and ``d - beta / 2`` otherwise.
    """
    if beta < 0:
        raise ArgumentError(f"beta: {beta}; it must be at least 0")
    if beta == 0:
        return l1_loss(x, target, size_average, reduce, reduction)
    loss = reduced(elementwise("huber", _errors(widened(x), widened(target)), beta), reduction, size_average, reduce)
    return loss if beta == 1 else loss / beta


@functional
@rounds_once
def huber_loss(x: Tensor, target: Tensor, reduction: str = "mean", delta: float = 1.0) -> Tensor:
    """Return the Huber loss, which is `delta` times ``smooth_l1_loss`` with ``beta=delta``."""
    if delta <= 0:
        raise ArgumentError(f"delta: {delta}; it must be positive")
    return reduced(elementwise("huber", _errors(widened(x), widened(target)), delta), reduction)


@functional
@never_wraps
@rounds_once
def binary_cross_entropy(x: Tensor, target: Tensor, weight: OptionalTensor = None, size_average: bool | None = None,
                         reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return ``-(target * log(x) + (1 - target) * log(1 - x))`` for probabilities `x`, averaged by default.

    As in PyTorch, the logarithms are clamped to at least -100. Raises ValueError if `x` or `target` has a value outside [0, 1].
    """
    reduction = reduction_of(reduction, size_average, reduce)
    check_target(x, target)
    _check_broadcasts(x, weight=weight)
    if x.numel():
        _check_probabilities(x.data, target.data)
    if weight is None and reduction != "none" and x.numel():
        mean = ops._run(ops._PROBABILITY_CROSS_ENTROPY, x, target)
        return mean if reduction == "mean" else mean * x.numel()
    # Like the kernel and PyTorch, this divides the gradient by at least 1e-12, so that a saturated prediction gets a finite one.
    fixed = x.detach()
    is_saturated = fixed * (1 - fixed) < 1e-12
    saturated_term = (x - fixed) * (fixed - target).where(is_saturated, 0) * 1e12
    x = fixed.where(is_saturated, x)
    # 1 in place of 0, whose logarithm has no gradient.
    logs = [part.where(part > 0, 1.0).log().clamp(min=-100).where(part > 0, -100.0) for part in (x, 1 - x)]
    each = (target - 1) * logs[1] - target * logs[0] + saturated_term
    return reduced(each if weight is None else each * weight, reduction)


@functional
@rounds_once
def binary_cross_entropy_with_logits(x: Tensor, target: Tensor, weight: OptionalTensor = None, size_average: bool | None = None,
                                     reduce: bool | None = None, reduction: str = "mean", pos_weight: OptionalTensor = None) -> Tensor:
    """Return the binary cross-entropy of ``sigmoid(x)``, computed in a numerically stable way.

    `pos_weight` multiplies the term of the positive class.
    """
    reduction = reduction_of(reduction, size_average, reduce)
    any_integers = has_integers(x) or has_integers(target)  # the fused operation takes only floats
    if weight is None and pos_weight is None and reduction == "mean" and x.numel() and not (any_integers or _mixes_floats(x, target)):
        return ops._run(ops._BINARY_CROSS_ENTROPY, x, target)
    check_target(x, target)
    _check_broadcasts(x, weight=weight, pos_weight=pos_weight)
    if any_integers:  # PyTorch accepts integers only as weights
        x, target, pos_weight = widened(x), widened(target), widened(pos_weight)
    each = (1 - target) * x - (logsigmoid(x) if pos_weight is None else logsigmoid(x) * ((pos_weight - 1) * target + 1))
    return reduced(each if weight is None else each * weight, reduction)


@functional
@never_wraps
@rounds_once
def soft_margin_loss(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None,
                     reduction: str = "mean") -> Tensor:
    """Return the logistic loss ``log(1 + exp(-target * x))`` for targets of 1 and -1."""
    _check_broadcasts(x, target=target)
    return reduced(-logsigmoid(target * x), reduction, size_average, reduce)


@functional
@never_wraps
@rounds_once
def multilabel_soft_margin_loss(x: Tensor, target: Tensor, weight: OptionalTensor = None, size_average: bool | None = None,
                                reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return the binary cross-entropy with logits, averaged over the classes along the last axis of each sample."""
    each = (1 - target) * x - logsigmoid(x)
    return reduced((each if weight is None else each * weight).mean(-1), reduction, size_average, reduce)


@functional
@never_wraps
@rounds_once
def kl_div(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None, reduction: str = "mean",
           log_target: bool = False) -> Tensor:
    """Return the terms ``target * (log(target) - x)`` of the Kullback-Leibler divergence, for log-probabilities `x`.

    `target` has probabilities, or their logarithms with `log_target`. The reduction "batchmean" divides the sum by the size of axis 0,
    which gives the mean divergence of the samples.
    """
    each = target.exp() * (target - x) if log_target else target.xlogy(target) - target * x
    reduction = reduction_of(reduction, size_average, reduce, "batchmean")
    return each.sum() / (len(x) if x.ndim else 1) if reduction == "batchmean" else reduced(each, reduction)


@functional
@rounds_once
def poisson_nll_loss(x: Tensor, target: Tensor, log_input: bool = True, full: bool = False, size_average: bool | None = None,
                     eps: float = 1e-8, reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return the negative log-likelihood of counts `target` under Poisson rates ``exp(x)``, or ``x + eps`` without `log_input`.

    `full` adds Stirling's approximation of ``log(target!)``.
    """
    each = x.exp() - target * x if log_input else x - target * (x + eps).log()
    if full:
        counts = target.where(target > 1, 1)
        each = each + (counts * counts.log() - counts + 0.5 * (2 * math.pi * counts).log()).where(target > 1, 0)
    return reduced(each, reduction, size_average, reduce)


@functional
@rounds_once
def gaussian_nll_loss(x: Tensor, target: Tensor, var: Tensor | float, full: bool = False, eps: float = 1e-6,
                      reduction: str = "mean") -> Tensor:
    """Return the negative log-likelihood of `target` under normal distributions with the means `x` and the variances `var`.

    `var` broadcasts to `x`, or lacks its last axis. Variances below `eps` count as `eps`. `full` adds the constant ``log(2 pi) / 2``.
    """
    if isinstance(var, int) or (isinstance(var, Tensor) and var.dtype._category < 2):
        x, target = widened(x), widened(target)  # beside floating-point variances, PyTorch accepts narrow integers, and wraps around
    variance = widened(var) if isinstance(var, Tensor) else ops._as_float(x).new_full((), var)
    eps = untracked_number(eps, "eps")
    if (variance < 0).any():
        raise ArgumentError("var: has a negative element; give variances")
    if variance._shape == x._shape[:-1] != x._shape:
        variance = variance.unsqueeze(-1)
    variance = variance.where(variance >= eps, with_gradient_of(variance.clamp(min=eps), variance))
    each = 0.5 * (variance.log() + difference(x, target).square() / variance)
    return reduced(each + 0.5 * math.log(2 * math.pi) if full else each, reduction)
