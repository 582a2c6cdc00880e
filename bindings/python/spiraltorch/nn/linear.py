# SPDX-License-Identifier: AGPL-3.0-or-later
"""Linear layers, embeddings and mixture-of-experts layers."""
from __future__ import annotations

import math
import typing

from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ._operators.linear import embedding, embedding_bag, expert_linear, linear
from .module import Module
from .parameter import normal, uniform

__all__ = ["Embedding", "Experts", "Linear", "embedding", "embedding_bag", "expert_linear", "linear"]


class Linear(Module):
    """A fully connected layer, ``x @ weight.T + bias``. It maps (..., in_features) to (..., out_features)."""

    def __init__(self, in_features: int, out_features: int, bias: bool = True, device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.in_features, self.out_features = in_features, out_features
        spread = 1 / math.sqrt(max(in_features, 1))
        self.weight = uniform((out_features, in_features), spread, dtype)
        self.bias = uniform((out_features,), spread, dtype) if bias else None
        self._place(device)

    def forward(self, x: Tensor) -> Tensor:
        return linear(x, self.weight, self.bias)

    def extra_repr(self) -> str:
        return f"in_features={self.weight.shape[1]}, out_features={self.weight.shape[0]}, bias={self.bias is not None}"


class Embedding(Module):
    """A lookup table that maps int64 indices to vectors of size `embedding_dim`.

    Row `padding_idx` starts as zeros and gets no gradient. See ``functional.embedding`` for the other options.

    `sparse` is ignored. With ``SparseAdam``, or ``SGD`` without momentum or weight decay, a step always updates only the rows that were
    used.
    """

    padding_idx: typing.Optional[int] = None
    max_norm: typing.Optional[float] = None
    norm_type, scale_grad_by_freq = 2.0, False

    def __init__(self, num_embeddings: int, embedding_dim: int, padding_idx: typing.Optional[int] = None,
                 max_norm: typing.Optional[float] = None, norm_type: float = 2.0, scale_grad_by_freq: bool = False, sparse: bool = False,
                 device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.max_norm, self.scale_grad_by_freq = max_norm, scale_grad_by_freq
        self.num_embeddings, self.embedding_dim, self.norm_type = num_embeddings, embedding_dim, norm_type
        self.weight = normal((num_embeddings, embedding_dim), dtype)
        if padding_idx is not None:
            if not -num_embeddings <= padding_idx < num_embeddings:
                raise ValueError(f"padding_idx: {padding_idx}; there are {num_embeddings} rows")
            self.padding_idx = padding_idx % num_embeddings
            self.weight._write(self.padding_idx, _wrap(0.0))
        self._place(device)

    def forward(self, indices: Tensor) -> Tensor:
        return embedding(indices, self.weight, self.padding_idx, self.max_norm, self.norm_type, self.scale_grad_by_freq)

    def extra_repr(self) -> str:
        return f"{self.weight.shape[0]}, {self.weight.shape[1]}{'' if self.padding_idx is None else f', padding_idx={self.padding_idx}'}"


class Experts(Module):
    """The `num_experts` linear layers of a mixture of experts. Each input row goes only through the experts selected for it.

    PyTorch has no equivalent. See ``functional.expert_linear``.
    """

    def __init__(self, num_experts: int, in_features: int, out_features: int, bias: bool = True) -> None:
        super().__init__()
        spread = 1 / math.sqrt(max(in_features, 1))
        self.weight = uniform((num_experts, out_features, in_features), spread)
        self.bias = uniform((num_experts, out_features), spread) if bias else None
        self._place(None)

    def forward(self, x: Tensor, experts: Tensor) -> Tensor:
        """Apply the experts whose indices `experts` has for each row of `x`. Returns the shape ``(*experts.shape, out_features)``."""
        return expert_linear(x, self.weight, self.bias, experts)
