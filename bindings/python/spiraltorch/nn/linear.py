# SPDX-License-Identifier: AGPL-3.0-or-later
"""Linear layers, embeddings and mixture-of-experts layers."""
from __future__ import annotations

import math
import typing

from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._tensor.tensor import Tensor
from . import functional as F, init
from ._operators.arguments import OptionalTensor
from ._operators.linear import embedding, embedding_bag, expert_linear, linear
from .module import Module, initialize_as
from .parameter import Parameter, empty

__all__ = ["Bilinear", "Embedding", "EmbeddingBag", "Experts", "Identity", "Linear", "embedding", "embedding_bag", "expert_linear",
           "linear"]


class Identity(Module):
    """Return the input unchanged. Constructor arguments are ignored."""

    def __init__(self, *_: typing.Any, **words: typing.Any) -> None:
        super().__init__()

    def forward(self, x: typing.Any) -> typing.Any:
        return x


class Affine(Module):
    """The base class of layers with a weight and an optional bias, which both start uniform within ``1 / sqrt(fan_in)`` of 0."""

    weight: Tensor
    bias: OptionalTensor

    def _st_create_weight_and_bias(self, weight_shape: typing.Sequence[int], bias_shape: typing.Sequence[int] | None,
                                   device: DeviceLike, dtype: DTypeLike) -> None:
        self.weight = empty(weight_shape, device, dtype)
        self.register_parameter("bias", None if bias_shape is None else empty(bias_shape, device, dtype))
        initialize_as(self, Affine)

    def _st_fan_in(self) -> int:
        return math.prod(self.weight.shape[1:])

    def reset_parameters(self) -> None:
        """Draw new initial values of the parameters."""
        bound = 1 / math.sqrt(max(self._st_fan_in(), 1))
        for parameter in self.weight, self.bias:
            if parameter is not None:
                init.uniform_(parameter, -bound, bound)


class Linear(Affine):
    """A fully connected layer, ``x @ weight.T + bias``. It maps (..., in_features) to (..., out_features)."""

    def __init__(self, in_features: int, out_features: int, bias: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__()
        self.in_features, self.out_features = in_features, out_features
        self._st_create_weight_and_bias((out_features, in_features), (out_features,) if bias else None, device, dtype)

    def forward(self, x: Tensor) -> Tensor:
        return F.linear(x, self.weight, self.bias)

    def extra_repr(self) -> str:
        outputs, inputs = (self.out_features, self.in_features) if "in_features" in vars(self) else self.weight.shape
        return f"in_features={inputs}, out_features={outputs}, bias={self.bias is not None}"


NonDynamicallyQuantizableLinear = Linear  # the class of MultiheadAttention.out_proj in PyTorch's pickles


class Bilinear(Affine):
    """A bilinear layer: output k is ``input1 @ weight[k] @ input2 + bias[k]``."""

    def __init__(self, in1_features: int, in2_features: int, out_features: int, bias: bool = True, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__()
        self.in1_features, self.in2_features, self.out_features = in1_features, in2_features, out_features
        self._st_create_weight_and_bias((out_features, in1_features, in2_features), (out_features,) if bias else None, device, dtype)

    def _st_fan_in(self) -> int:
        return self.weight._shape[1]

    def forward(self, input1: Tensor, input2: Tensor) -> Tensor:
        return F.bilinear(input1, input2, self.weight, self.bias)

    def extra_repr(self) -> str:
        return (f"in1_features={self.in1_features}, in2_features={self.in2_features}, out_features={self.out_features}, "
                f"bias={self.bias is not None}")


class _Table(Module):
    """The implementation of Embedding and EmbeddingBag."""

    weight: Tensor
    padding_idx: int | None = None
    max_norm: float | None = None
    norm_type, scale_grad_by_freq, sparse = 2.0, False, False

    def _st_create_weight_and_bias(self, rows: int, columns: int, padding_idx: int | None, weight: OptionalTensor,
                                   device: DeviceLike, dtype: DTypeLike) -> None:
        if padding_idx is not None and not -rows <= padding_idx < rows:
            raise ValueError(f"padding_idx: {padding_idx}; there are {rows} rows")
        if weight is not None and tuple(weight.shape) != (rows, columns):
            raise ValueError(f"_weight: has shape {tuple(weight.shape)}; expected {(rows, columns)}")
        self.num_embeddings, self.embedding_dim, self.padding_idx = rows, columns, None if padding_idx is None else padding_idx % rows
        self.weight = empty((rows, columns), device, dtype) if weight is None else Parameter(weight)
        if weight is None:
            initialize_as(self, _Table)

    def reset_parameters(self) -> None:
        """Draw the rows from the standard normal distribution. Row `padding_idx` becomes zeros."""
        init.normal_(self.weight)
        self._fill_padding_idx_with_zero()

    def _fill_padding_idx_with_zero(self) -> None:
        if self.padding_idx is not None and not self.weight.is_meta:
            self.weight._write(self.padding_idx, 0.0)

    def _st_shown(self, *others: str) -> str:
        changed = [f"{name}={getattr(self, name)}" for name in ("padding_idx", "max_norm", "norm_type", "scale_grad_by_freq", "sparse")
                   if getattr(self, name) != getattr(_Table, name)]
        return ", ".join([*map(str, self.weight.shape), *others, *changed])


def _shape_of_table(embeddings: Tensor) -> tuple[int, int]:
    if embeddings.ndim != 2:
        raise ValueError(f"embeddings: has {embeddings.ndim} axes; expected a matrix with one row per index")
    return embeddings.shape[0], embeddings.shape[1]


class Embedding(_Table):
    """A lookup table that maps int64 indices to vectors of size `embedding_dim`.

    Row `padding_idx` starts as zeros and gets no gradient. See ``functional.embedding`` for the other options.

    `sparse` is ignored. With ``SparseAdam``, or ``SGD`` without momentum or weight decay, a step always updates only the rows that were
    used.
    """

    def __init__(self, num_embeddings: int, embedding_dim: int, padding_idx: int | None = None,
                 max_norm: float | None = None, norm_type: float = 2.0, scale_grad_by_freq: bool = False, sparse: bool = False,
                 device: DeviceLike = None, dtype: DTypeLike = None, _weight: OptionalTensor = None, _freeze: bool = False) -> None:
        super().__init__()
        if isinstance(device, Tensor):  # PyTorch has _weight and _freeze in these positions
            _weight, _freeze, device, dtype = device, bool(dtype or _freeze), None, None
        self.max_norm, self.norm_type, self.scale_grad_by_freq, self.sparse = max_norm, norm_type, scale_grad_by_freq, sparse
        self._st_create_weight_and_bias(num_embeddings, embedding_dim, padding_idx, _weight, device, dtype)
        self.weight.requires_grad_(not _freeze)

    @classmethod
    def from_pretrained(cls, embeddings: Tensor, freeze: bool = True, padding_idx: int | None = None, max_norm: float | None = None,
                        norm_type: float = 2.0, scale_grad_by_freq: bool = False, sparse: bool = False) -> Embedding:
        """Return a table with the rows of the matrix `embeddings`. With `freeze`, they are not trained."""
        return cls(*_shape_of_table(embeddings), padding_idx, max_norm, norm_type, scale_grad_by_freq, sparse, _weight=embeddings,
                   _freeze=freeze)

    def forward(self, indices: Tensor) -> Tensor:
        return F.embedding(indices, self.weight, self.padding_idx, self.max_norm, self.norm_type, self.scale_grad_by_freq, self.sparse)

    def extra_repr(self) -> str:
        return self._st_shown()


class EmbeddingBag(_Table):
    """A lookup table that reduces each bag of indices to the "sum", "mean" or "max" of its rows. See ``functional.embedding_bag``."""

    def __init__(self, num_embeddings: int, embedding_dim: int, max_norm: float | None = None, norm_type: float = 2.0,
                 scale_grad_by_freq: bool = False, mode: str = "mean", sparse: bool = False, _weight: OptionalTensor = None,
                 include_last_offset: bool = False, padding_idx: int | None = None, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__()
        self.max_norm, self.norm_type, self.scale_grad_by_freq, self.sparse = max_norm, norm_type, scale_grad_by_freq, sparse
        self.mode, self.include_last_offset = mode, include_last_offset
        self._st_create_weight_and_bias(num_embeddings, embedding_dim, padding_idx, _weight, device, dtype)

    @classmethod
    def from_pretrained(cls, embeddings: Tensor, freeze: bool = True, max_norm: float | None = None, norm_type: float = 2.0,
                        scale_grad_by_freq: bool = False, mode: str = "mean", sparse: bool = False, include_last_offset: bool = False,
                        padding_idx: int | None = None) -> EmbeddingBag:
        """Return a table with the rows of the matrix `embeddings`. With `freeze`, they are not trained."""
        return cls(*_shape_of_table(embeddings), max_norm, norm_type, scale_grad_by_freq, mode, sparse, embeddings, include_last_offset,
                   padding_idx).requires_grad_(not freeze)

    def forward(self, indices: Tensor, offsets: OptionalTensor = None, per_sample_weights: OptionalTensor = None) -> Tensor:
        return F.embedding_bag(indices, self.weight, offsets, self.max_norm, self.norm_type, self.scale_grad_by_freq, self.mode,
                               self.sparse, per_sample_weights, self.include_last_offset, self.padding_idx)

    def extra_repr(self) -> str:
        return self._st_shown(f"mode={self.mode!r}")


class Experts(Affine):
    """The `num_experts` linear layers of a mixture of experts. Each input row goes only through the experts selected for it.

    PyTorch has no equivalent. See ``functional.expert_linear``.
    """

    def __init__(self, num_experts: int, in_features: int, out_features: int, bias: bool = True, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__()
        bias_shape = (num_experts, out_features) if bias else None
        self._st_create_weight_and_bias((num_experts, out_features, in_features), bias_shape, device, dtype)

    def _st_fan_in(self) -> int:
        return self.weight._shape[2]

    def forward(self, x: Tensor, experts: Tensor) -> Tensor:
        """Apply the experts whose indices `experts` has for each row of `x`. Returns the shape ``(*experts.shape, out_features)``."""
        return F.expert_linear(x, self.weight, self.bias, experts)
