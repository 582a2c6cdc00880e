# SPDX-License-Identifier: AGPL-3.0-or-later
"""Output layers for many classes, which compute their loss themselves."""
from __future__ import annotations

import dataclasses
import itertools
import math
import typing

from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._core.errors import ArgumentError
from .._tensor.functions import cat
from .._tensor.tensor import Tensor
from . import functional as F
from ._operators.arguments import OptionalTensor, check_axes
from .containers import ModuleList, Sequential
from .linear import Linear
from .losses import _WeightedLoss
from .module import Module

__all__ = ["AdaptiveLogSoftmaxWithLoss", "LinearCrossEntropyLoss", "LinearCrossEntropyOptions"]


@dataclasses.dataclass(frozen=True)
class LinearCrossEntropyOptions:
    """How PyTorch splits ``LinearCrossEntropyLoss`` into chunks to save memory. They have no effect here: all logits are stored."""

    allow_retain_graph: bool = False
    batch_chunk_size: int | None = None
    chunking_method: str | None = "auto"
    acc_policy: str = "auto"
    acc_dtype: typing.Any = None


class LinearCrossEntropyLoss(_WeightedLoss):
    """A linear layer and the cross-entropy loss of its logits. See ``functional.linear_cross_entropy``.

    Each sample has one label, or labels of the shape `out_features`. `options` have no effect.
    """

    def __init__(self, in_features: int, num_classes: int, *, out_features: typing.Sequence[int] = (), bias: bool = False,
                 device: DeviceLike = None, dtype: DTypeLike = None, reduction: str = "mean", weight: OptionalTensor = None,
                 ignore_index: int | None = None, label_smoothing: float = 0.0, options: LinearCrossEntropyOptions | None = None) -> None:
        super().__init__(weight, reduction=reduction)
        self.num_classes, self.out_features, self.options = num_classes, out_features, options
        self.ignore_index, self.label_smoothing = ignore_index, label_smoothing
        self.linear = Linear(in_features, num_classes * math.prod(out_features), bias, device, dtype)

    def forward(self, x: Tensor, target: Tensor) -> Tensor:
        return F.linear_cross_entropy(x, self.linear.weight.unflatten(0, (self.num_classes, *self.out_features)), target,
                                      linear_bias=self.linear.bias, weight=self.weight, reduction=self.reduction,
                                      ignore_index=self.ignore_index, label_smoothing=self.label_smoothing)


class _ASMoutput(typing.NamedTuple):
    output: Tensor
    loss: Tensor


class AdaptiveLogSoftmaxWithLoss(Module):
    """The adaptive softmax (Grave et al., 2017), for classes that are numbered from the most to the least frequent.

    The head predicts the classes below ``cutoffs[0]``, and one entry for each cluster of classes between later cutoffs. Each cluster has a
    hidden layer that is `div_value` times narrower than the previous one, and runs only for the samples whose label is in it.
    """

    def __init__(self, in_features: int, n_classes: int, cutoffs: typing.Sequence[int], div_value: float = 4.0, head_bias: bool = False,
                 device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__()
        if not len(cutoffs) or any(low >= high for low, high in itertools.pairwise([0, *cutoffs, n_classes])):
            raise ArgumentError(f"cutoffs: {list(cutoffs)}; expected increasing integers from 1 to {n_classes - 1}")
        self.in_features, self.n_classes, self.div_value, self.head_bias = in_features, n_classes, div_value, head_bias
        self.cutoffs, self.shortlist_size, self.n_clusters = [*cutoffs, n_classes], cutoffs[0], len(cutoffs)
        self.head_size = self.shortlist_size + self.n_clusters
        self.head, self.tail = Linear(in_features, self.head_size, head_bias, device, dtype), ModuleList()
        for number, (low, high) in enumerate(itertools.pairwise(self.cutoffs), 1):
            width = int(in_features // div_value**number)
            self.tail.append(Sequential(Linear(in_features, width, False, device, dtype), Linear(width, high - low, False, device, dtype)))

    def reset_parameters(self) -> None:
        """Draw new initial values of the parameters."""
        for layer in self.head, *itertools.chain.from_iterable(self.tail):
            layer.reset_parameters()

    def forward(self, input_: Tensor, target_: Tensor) -> _ASMoutput:
        """Return ``output``, the log-probability of each label, and ``loss``, the negative of its mean. The batch axis is optional."""
        check_axes("input_", input_, 1, 2)
        if input_.shape[:-1] != target_.shape or ((target_ < 0) | (target_ >= self.n_classes)).any():
            raise ArgumentError(f"target_: expected labels from 0 to {self.n_classes - 1}, in the shape {tuple(input_.shape[:-1])}")
        x, labels = input_.reshape(-1, self.in_features), target_.reshape(-1)
        entries, logs = labels, x.new_zeros(len(x))
        for number, (low, high) in enumerate(itertools.pairwise(self.cutoffs)):
            is_member = (labels >= low) & (labels < high)
            entries, rows = entries.masked_fill(is_member, self.shortlist_size + number), is_member.nonzero().squeeze(1)
            if len(rows):
                within = F.log_softmax(self.tail[number](x[rows]), dim=1).gather(1, labels[rows].unsqueeze(1) - low)
                logs = logs.index_add(0, rows, within.squeeze(1))
        logs = logs + F.log_softmax(self.head(x), dim=1).gather(1, entries.unsqueeze(1)).squeeze(1)
        return _ASMoutput(logs.reshape(target_.shape), -logs.mean())

    def log_prob(self, input: Tensor) -> Tensor:
        """Return the log-probabilities of all classes."""
        frequent, *clusters = F.log_softmax(self.head(input), dim=-1).split([self.shortlist_size] + [1] * self.n_clusters, -1)
        rare = [cluster + F.log_softmax(tail(input), dim=-1) for cluster, tail in zip(clusters, self.tail, strict=True)]
        return cat([frequent, *rare], -1)

    def predict(self, input: Tensor) -> Tensor:
        """Return the most probable class of each sample."""
        return self.log_prob(input).argmax(-1)
