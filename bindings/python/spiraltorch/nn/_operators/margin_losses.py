# SPDX-License-Identifier: AGPL-3.0-or-later
"""Losses that ask for a margin between scores or distances. `reduction` is as in losses.py."""
from __future__ import annotations

import typing

from ... import _engine
from ..._core.errors import ArgumentError
from ..._tensor.operators.narrow_integers import difference, widened
from ..._tensor.operators.primitives import MAX
from ..._tensor.tensor import Tensor
from .arguments import OptionalTensor, check_axes, functional, rounds_once
from .distances import pairwise_distance
from .losses import check_labels, check_target, reduced, reduction_of

_Distance = typing.Callable[[Tensor, Tensor], Tensor]


@functional
@rounds_once
def margin_ranking_loss(input1: Tensor, input2: Tensor, target: Tensor, margin: float = 0.0, size_average: bool | None = None,
                        reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return ``max(0, margin - target * (input1 - input2))``. A target of 1 ranks `input1` higher, and -1 `input2`."""
    check_axes("input2", input2, input1.ndim)
    check_axes("target", target, input1.ndim)
    return reduced((-target * difference(input1, input2) + margin).clamp(min=0), reduction, size_average, reduce)


@functional
@rounds_once
def hinge_embedding_loss(x: Tensor, target: Tensor, margin: float = 1.0, size_average: bool | None = None, reduce: bool | None = None,
                         reduction: str = "mean") -> Tensor:
    """Return the distance `x` where `target` is 1, and ``max(0, margin - x)`` where it is -1."""
    reduction = reduction_of(reduction, size_average, reduce)
    if reduction == "mean":  # otherwise PyTorch accepts narrow integers, and wraps around
        x = widened(x)
    return reduced(x.where(target != -1, 0) + (margin - x).clamp(min=0).where(target != 1, 0), reduction)


@functional
@rounds_once
def cosine_embedding_loss(input1: Tensor, input2: Tensor, target: Tensor, margin: float = 0.0, size_average: bool | None = None,
                          reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return ``1 - c`` where `target` is 1, and ``max(0, c - margin)`` where it is -1, for the cosine c between two rows."""
    check_axes("target", target, 0, 1)
    check_axes("input1", input1, target.ndim + 1)
    check_axes("input2", input2, target.ndim + 1)
    cosine = (input1 * input2).sum(-1) / (((input1 * input1).sum(-1) + 1e-12) * ((input2 * input2).sum(-1) + 1e-12)).sqrt()
    each = (1 - cosine).where(target == 1, (cosine - margin).clamp(min=0).where(target == -1, 0))
    return reduced(each, reduction, size_average, reduce)


@functional
def triplet_margin_with_distance_loss(anchor: Tensor, positive: Tensor, negative: Tensor, *, distance_function: _Distance | None = None,
                                      margin: float = 1.0, swap: bool = False, reduction: str = "mean") -> Tensor:
    """Return ``max(0, d(anchor, positive) - d(anchor, negative) + margin)``, where d defaults to ``pairwise_distance``.

    With `swap`, ``d(positive, negative)`` replaces the second distance where it is smaller.
    """
    check_axes("positive", positive, anchor.ndim)
    check_axes("negative", negative, anchor.ndim)
    distance = distance_function or pairwise_distance
    far = distance(anchor, negative).minimum(distance(positive, negative)) if swap else distance(anchor, negative)
    return reduced((margin + distance(anchor, positive) - far).clamp(min=0), reduction)


@functional
@rounds_once
def triplet_margin_loss(anchor: Tensor, positive: Tensor, negative: Tensor, margin: float = 1.0, p: float = 2.0, eps: float = 1e-6,
                        swap: bool = False, size_average: bool | None = None, reduce: bool | None = None,
                        reduction: str = "mean") -> Tensor:
    """Return ``triplet_margin_with_distance_loss`` for the `p`-norm distance."""
    reduction = reduction_of(reduction, size_average, reduce)
    return triplet_margin_with_distance_loss(anchor, positive, negative, distance_function=lambda a, b: pairwise_distance(a, b, p, eps),
                                             margin=margin, swap=swap, reduction=reduction)


@functional
@rounds_once
def multi_margin_loss(x: Tensor, target: Tensor, p: int = 1, margin: float = 1.0, weight: OptionalTensor = None,
                      size_average: bool | None = None, reduce: bool | None = None, reduction: str = "mean") -> Tensor:
    """Return the multiclass hinge loss: the sum of ``max(0, margin - x[target] + x[i])**p`` over the other classes i, divided by all.

    `x` has the shape (batch, classes) or (classes,). `weight` has a factor for each target class.
    """
    check_axes("x", x, 0, 1, 2)
    check_labels(target)
    rows, labels = widened(x if x.ndim == 2 else x.reshape(1, -1)), target.reshape(-1, 1)
    if len(labels) != len(rows) or p not in (1, 2):
        raise ArgumentError(f"target, p: expected {len(rows)} labels and a power of 1 or 2, but got {len(labels)} and {p}")
    each = ((margin - _engine.take_along(rows, 1, labels) + rows).relu()**p).scatter(1, labels, 0.0).mean(1)
    each = each if weight is None else each * weight.reshape(-1)[labels.squeeze(1)]
    return reduced(each.reshape(target._shape), reduction, size_average, reduce)


@functional
@rounds_once
def multilabel_margin_loss(x: Tensor, target: Tensor, size_average: bool | None = None, reduce: bool | None = None,
                           reduction: str = "mean") -> Tensor:
    """Return the sum of ``max(0, 1 - x[j] + x[i])`` over the target classes j and the other classes i, divided by the number of classes.

    `x` has the shape (batch, classes) or (classes,). Each row of `target`, of the same shape, lists classes up to its first -1.
    """
    check_axes("x", x, 0, 1, 2)
    check_labels(target)
    if x.ndim == 2:
        check_target(x, target)
    rows = widened(x if x.ndim == 2 else x.reshape(1, -1))
    labels = target.reshape(rows._shape)
    is_listed = (labels < 0).cumsum(1) == 0
    labels = labels.where(is_listed, 0)
    is_target = _engine.put_along(is_listed.new_zeros(rows._shape), 1, labels, is_listed, MAX, False)
    hinges = (1 - _engine.take_along(rows, 1, labels).unsqueeze(2) + rows.unsqueeze(1)).relu()
    each = hinges.where(is_listed.unsqueeze(2) & ~is_target.unsqueeze(1), 0).sum((1, 2)) / rows._shape[1]
    return reduced(each.reshape(x._shape[:-1]), reduction, size_average, reduce)
