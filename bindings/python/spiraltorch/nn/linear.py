# SPDX-License-Identifier: AGPL-3.0-or-later
"""Linear layers, embeddings and mixture-of-experts layers."""
from __future__ import annotations

import math
import typing

from .._core.dtypes import numpy
from .._tensor import ops as _ops
from .._tensor.creation import ones_like
from .._tensor.functions import maximum, where
from .._tensor.ops import _run, _wrap
from .._tensor.tensor import Tensor
from .module import Module
from .parameter import normal, uniform

__all__ = ["Embedding", "Experts", "Linear", "embedding", "embedding_bag", "expert_linear", "linear"]


def linear(x: Tensor, weight: Tensor, bias: typing.Optional[Tensor] = None) -> Tensor:
    """Return ``x @ weight.T + bias``. `x` has the shape (..., in_features), and `weight` (out_features, in_features)."""
    return _run(_ops._LINEAR, x, weight, bias)


def embedding(indices: Tensor, weight: Tensor, padding_idx: typing.Optional[int] = None) -> Tensor:
    """Return the rows of `weight` at `indices`, with the shape ``(*indices.shape, embedding_dim)``.

    Row `padding_idx` gets no gradient. PyTorch's other options, such as ``max_norm``, are not supported.
    """
    found = _run(_ops._ROWS, weight, indices)
    if padding_idx is None or not found.requires_grad:
        return found
    return where(indices.unsqueeze(-1) == padding_idx % len(weight), found.detach(), found)


def embedding_bag(indices: Tensor, weight: Tensor, *, mode: str = "mean", per_sample_weights: typing.Optional[Tensor] = None) -> Tensor:
    """Return the sum or mean of the rows of `weight` for each bag, which is a slice of `indices` along its last axis.

    `mode` is "sum" or "mean". `per_sample_weights` has the shape of `indices`, and requires "sum". An index of -1 is padding, and is
    skipped. Unlike in PyTorch, there is no ``offsets`` argument.
    """
    if mode not in ("sum", "mean") or (mode == "mean" and per_sample_weights is not None):
        raise ValueError(f'mode: {mode!r}; expected "sum", or "mean" without per_sample_weights')
    result = _run(_ops._WEIGHTED_ROWS, weight, indices, per_sample_weights)
    if mode == "sum":
        return result
    counts = (indices >= 0).to(weight.dtype).sum(-1, keepdim=True)
    return result / maximum(counts, ones_like(counts))


def expert_linear(x: Tensor, weight: Tensor, bias: typing.Optional[Tensor], experts: Tensor) -> Tensor:
    """Apply the selected experts to each row of `x`: ``x @ weight[e].T + bias[e]`` for each index e in `experts`.

    `weight` has the shape (num_experts, out_features, in_features). `bias` is (num_experts, out_features) or None. `experts` has one or
    more indices for each row of `x`. The result has the shape ``(*experts.shape, out_features)``.
    """
    return _run(_ops._EXPERT_LINEAR, x, weight, bias, experts)


class Linear(Module):
    """A fully connected layer, ``x @ weight.T + bias``. It maps (..., in_features) to (..., out_features)."""

    def __init__(self, in_features: int, out_features: int, bias: bool = True, device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.in_features, self.out_features = in_features, out_features
        spread = 1 / math.sqrt(max(in_features, 1))
        self.weight = uniform((out_features, in_features), spread, dtype)
        self.bias = uniform((out_features,), spread, dtype) if bias else None
        self.to(device)

    def forward(self, x: Tensor) -> Tensor:
        return linear(x, self.weight, self.bias)

    def extra_repr(self) -> str:
        return f"in_features={self.weight.shape[1]}, out_features={self.weight.shape[0]}, bias={self.bias is not None}"


class Embedding(Module):
    """A lookup table that maps int64 indices to vectors of size `embedding_dim`.

    Row `padding_idx` starts as zeros and gets no gradient. `max_norm` and `scale_grad_by_freq` are not supported, and raise ValueError.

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
        if max_norm is not None or scale_grad_by_freq:
            raise ValueError(f"{'scale_grad_by_freq' if max_norm is None else 'max_norm'}: is not supported here")
        self.num_embeddings, self.embedding_dim, self.norm_type = num_embeddings, embedding_dim, norm_type
        self.weight = normal((num_embeddings, embedding_dim), dtype)
        if padding_idx is not None:
            if not -num_embeddings <= padding_idx < num_embeddings:
                raise ValueError(f"padding_idx: {padding_idx}; there are {num_embeddings} rows")
            self.padding_idx = padding_idx % num_embeddings
            self.weight._write(self.padding_idx, _wrap(0.0))
        self.to(device)

    def forward(self, indices: Tensor) -> Tensor:
        rows = embedding(indices, self.weight, self.padding_idx)
        # These options can only have been assigned after construction. They are rejected where they would change a result.
        if self.max_norm is not None and (rows.detach().norm(self.norm_type, -1) > self.max_norm).any():
            raise ValueError("max_norm: is not supported here; set it to None, and rescale the weight under no_grad()")
        if self.scale_grad_by_freq and rows.requires_grad and len(numpy.unique(indices.numpy())) < indices.numel():
            raise ValueError("scale_grad_by_freq: is not supported here; set it to False")
        return rows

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

    def forward(self, x: Tensor, experts: Tensor) -> Tensor:
        """Apply the experts whose indices `experts` has for each row of `x`. Returns the shape ``(*experts.shape, out_features)``."""
        return expert_linear(x, self.weight, self.bias, experts)
