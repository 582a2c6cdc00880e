# SPDX-License-Identifier: AGPL-3.0-or-later
"""Linear maps and embedding lookups."""
from __future__ import annotations

import itertools
import math
import typing

from ... import _engine
from ..._core.dtypes import can_cast, iinfo
from ..._core.errors import ArgumentBoundsError, ArgumentError
from ..._core.grad_mode import no_grad, tracks_grad
from ..._tensor import functions as T, ops
from ..._tensor.operators.narrow_integers import widened_factor
from ..._tensor.operators.primitives import MAX, SUM, positions
from ..._tensor.operators.table import op
from ..._tensor.tensor import Tensor
from .arguments import FUSED, OptionalTensor, check_axes, functional, one_of, rounds_once, with_gradient_of

_lookup = op(module="nn.functional", keywords={"input": "indices"})


@functional
def linear(x: Tensor, weight: Tensor, bias: OptionalTensor = None) -> Tensor:
    """Return ``x @ weight.T + bias``. `x` has the shape (..., in_features), and `weight` (out_features, in_features)."""
    if getattr(x, "_kind", "float32") in FUSED and weight.ndim == 2:
        return ops._run(ops._LINEAR, x, weight, bias)
    check_axes("weight", weight, 1, 2)
    return x @ weight.t() if bias is None else widened_factor(x, weight, bias) @ weight.t() + bias


@functional
@rounds_once
def bilinear(input1: Tensor, input2: Tensor, weight: Tensor, bias: OptionalTensor = None) -> Tensor:
    """Return ``input1 @ weight[i] @ input2 + bias[i]`` for each output i. `weight` has the shape (outputs, features 1, features 2)."""
    check_axes("weight", weight, 3)
    if input1._shape[:-1] != input2._shape[:-1] or weight._shape[1:] != input1._shape[-1:] + input2._shape[-1:]:
        raise ArgumentError(f"weight: has shape {weight._shape}, which does not fit inputs of shapes {input1._shape} and {input2._shape}")

    maps = linear(widened_factor(input2, weight, input1, bias), weight.flatten(0, 1)).unflatten(-1, weight._shape[:2])
    terms = maps * input1.unsqueeze(-2)
    result = terms.sum(-1, dtype=maps.dtype if can_cast(terms.dtype, maps.dtype) else terms.dtype)
    return result if bias is None else result + bias


@op(module="nn.functional")
def grouped_mm(mat_a: Tensor, mat_b: Tensor, *, offs: OptionalTensor = None, bias: None = None, out_dtype: typing.Any = None) -> Tensor:
    """Multiply groups of different sizes, each by its own matrix, as a mixture of experts does.

    An operand with 3 axes has a matrix for each group. One with 2 axes is split at `offs`, the ends of the groups: `mat_a` into rows and
    `mat_b` into columns, or, if both have 2 axes, along the axis that is summed over. Results beyond the last end are 0.
    """
    check_axes("mat_a", mat_a, 2, 3)
    check_axes("mat_b", mat_b, 2, 3)
    if bias is not None or out_dtype not in (None, mat_a.dtype):
        raise ArgumentError("bias and out_dtype: are not supported, as in PyTorch; add the bias to the result, or convert it")
    if (offs is None) != (mat_a.ndim == mat_b.ndim == 3):
        raise ArgumentError("offs: is needed if an operand has 2 axes, and only then")

    if offs is None:
        return mat_a @ mat_b

    # `length` is the size of the axis that is split. The last of `sizes` is the remainder beyond the last end.
    length, groups = (mat_a._shape[0], len(mat_b)) if mat_b.ndim == 3 else (mat_b._shape[1], len(mat_a)) if mat_a.ndim == 3 else \
        (mat_a._shape[1], len(offs))
    sizes = [end - start for start, end in itertools.pairwise([0, *offs.tolist(), length])]
    if len(sizes) != groups + 1 or min(sizes) < 0:
        raise ArgumentError(f"offs: must be {groups} ascending ends from 0 to {length}")

    if mat_a.ndim == mat_b.ndim:
        return T.stack([a @ b for a, b in zip(mat_a.split(sizes, 1)[:-1], mat_b.split(sizes)[:-1], strict=True)])
    if mat_a.ndim == 3:  # transposing turns groups of columns into groups of rows
        return grouped_mm(mat_b.T, mat_a.mT, offs=offs).T

    *parts, rest = mat_a.split(sizes)
    products = [rows @ matrix for rows, matrix in zip(parts, mat_b.unbind(), strict=True) if len(rows)]
    return T.cat([*products, rest.new_zeros(len(rest), mat_b._shape[2])])


@functional
def expert_linear(x: Tensor, weight: Tensor, bias: OptionalTensor, experts: Tensor) -> Tensor:
    """Apply the selected experts to each row of `x`: ``x @ weight[e].T + bias[e]`` for each index e in `experts`.

    `weight` has the shape (num_experts, out_features, in_features). `bias` is (num_experts, out_features) or None. `experts` has one or
    more indices for each row of `x`. The result has the shape ``(*experts.shape, out_features)``.
    """
    return ops._run(ops._EXPERT_LINEAR, x, weight, bias, experts)


def _rows(weight: Tensor, indices: Tensor) -> Tensor:
    """Look up rows. Where no gradient must be summed in float32, a table of halves is not widened."""
    if isinstance(weight, Tensor) and weight.ndim == 2 and not weight.dtype.is_floating_point:  # the fused operation takes only floats
        if not bool(((indices >= 0) & (indices < len(weight))).all()):
            raise ArgumentBoundsError(f"indices: range from {int(indices.min())} to {int(indices.max())}; the table has {len(weight)} rows")
        return T.index_select(weight, 0, indices.flatten()).reshape(*indices._shape, weight._shape[1])

    if getattr(weight, "_kind", "") in ops._HALVES and weight.ndim == 2 and not tracks_grad(weight) and \
            getattr(indices, "_kind", "") in ("int64", "int32"):
        if weight._device is not None:
            return typing.cast(Tensor, _engine.operate(ops._ROWS, (weight, indices.long()), (), (), False))
        if bool(((indices >= 0) & (indices < len(weight))).all()):
            return _engine.take(weight, 0, (indices.long(),))

    return ops._run(ops._ROWS, weight, indices)


def _limit_norms(weight: Tensor, indices: Tensor, max_norm: float, norm_type: float) -> None:
    with no_grad():
        rows = ops._run(ops._ROWS, weight, indices)
        norms = rows.norm(norm_type, -1, True)
        weight[indices.long()] = (rows * (max_norm / (norms + 1e-7))).where(norms > max_norm, rows)


def _padding_row(padding_idx: int, weight: Tensor) -> int:
    if not -len(weight) <= padding_idx < len(weight):
        raise ArgumentError(f"padding_idx: {padding_idx}; there are {len(weight)} rows")
    return padding_idx % len(weight)


def _scaled_by_frequency(rows: Tensor, indices: Tensor, is_counted: Tensor | int, size: int) -> Tensor:
    """Return `rows`, with each gradient divided by the number of occurrences of its index."""
    if not rows.requires_grad:
        return rows
    counts = _engine.put(indices.long().new_zeros(size), 0, (indices,), is_counted, SUM, False).clamp(min=1)
    return with_gradient_of(rows, rows / _engine.take(counts, 0, (indices,)).unsqueeze(-1))


@_lookup
def embedding(indices: Tensor, weight: Tensor, padding_idx: int | None = None, max_norm: float | None = None,
              norm_type: float = 2.0, scale_grad_by_freq: bool = False, sparse: bool = False) -> Tensor:
    """Return the rows of `weight` at `indices`, with the shape ``(*indices.shape, embedding_dim)``.

    Row `padding_idx` gets no gradient. Selected rows whose `norm_type`-norm exceeds `max_norm` are first scaled down in place.
    `scale_grad_by_freq` divides the gradient of each row by the number of its occurrences. `sparse` makes no difference: the backward pass
    always visits only the selected rows.
    """
    if max_norm is not None:
        _limit_norms(weight, indices, max_norm, norm_type)

    rows = _rows(weight, indices)
    if scale_grad_by_freq:
        rows = _scaled_by_frequency(rows, indices, 1, len(weight))

    if padding_idx is None or not rows.requires_grad:
        return rows
    return rows.where(indices.unsqueeze(-1) != padding_idx % len(weight), rows.detach())  # the padding row gets no gradient


def _bags_of(indices: Tensor, offsets: OptionalTensor, include_last_offset: bool) -> tuple[Tensor, tuple[int, ...]]:
    """Return the bag of each index, and the shape of the bags. Indices after the last bag belong to one more."""
    if offsets is None:
        return positions(indices.numel()) // max(indices._shape[-1], 1), indices._shape[:-1]

    check_axes("indices", indices, 1)
    check_axes("offsets", offsets, 1)
    if (len(offsets) or include_last_offset) and not (
            len(offsets) and (offsets[0] == 0) & (offsets[-1] <= len(indices)) & (offsets[1:] >= offsets[:-1]).all()):
        raise ArgumentError(f"offsets: must start at 0, and ascend to at most the number of indices, {len(indices)}")

    # Count the bags that start at each index. Their running sum then numbers the bags.
    starts = _engine.put(offsets.new_zeros(len(indices) + 1, dtype="int64"), 0, (offsets.long(),), 1, SUM, False)
    return (starts[:-1].cumsum(0) - 1).clamp(min=0), (len(offsets) - include_last_offset,)


def _masked_rows(weight: Tensor, indices: Tensor, is_used: Tensor, factors: OptionalTensor, scale_grad_by_freq: bool) -> Tensor:
    """Return the rows at `indices` times their factors, and zeros for unused ones. Dropping those would wait for a GPU."""
    indices = indices.where(is_used, 0)
    rows = _rows(weight, indices).where(is_used.unsqueeze(-1), 0)
    rows = rows.float() if rows._kind in ops._HALVES else rows
    if scale_grad_by_freq:
        rows = _scaled_by_frequency(rows, indices, is_used, len(weight))
    return rows if factors is None else rows * factors.where(is_used, 0).unsqueeze(-1)


@_lookup
def embedding_bag(indices: Tensor, weight: Tensor, offsets: OptionalTensor = None, max_norm: float | None = None, norm_type: float = 2.0,
                  scale_grad_by_freq: bool = False, mode: str = "mean", sparse: bool = False, per_sample_weights: OptionalTensor = None,
                  include_last_offset: bool = False, padding_idx: int | None = None) -> Tensor:
    """Return the sum, mean or maximum of the rows of `weight` for each bag of indices. An empty bag gives zeros.

    A bag is a slice of `indices` along its last axis. With `offsets`, `indices` is a vector, and each offset starts a bag. With
    `include_last_offset`, the last offset only ends the last bag. The indices -1 and `padding_idx` are skipped.

    `mode` is "sum", "mean" or "max". `per_sample_weights` has the shape of `indices`, and requires "sum". See ``embedding`` for the rest.
    """
    one_of("mode", mode, "sum", *(("mean", "max") if per_sample_weights is None else ()))
    if max_norm is not None:
        _limit_norms(weight, indices[indices != -1], max_norm, norm_type)
    if padding_idx is not None:
        indices = indices.long().masked_fill(indices == _padding_row(padding_idx, weight), -1)

    # Sums and means of bags of one length need no scatter. The CPU has a fused operation for them.
    is_on_gpu = getattr(weight, "_device", None) is not None and weight.ndim == 2 and len(weight) > 0 and indices.ndim > 0
    is_plain_sum = offsets is None and mode != "max" and not scale_grad_by_freq
    if is_plain_sum and not is_on_gpu:
        total = ops._run(ops._WEIGHTED_ROWS, weight, indices, per_sample_weights)
        return total if mode == "sum" else total / (indices >= 0).sum(-1, True).clamp(min=1)

    if per_sample_weights is not None and per_sample_weights._shape != indices._shape:
        raise ArgumentError(f"per_sample_weights: has shape {per_sample_weights._shape}, but indices has {indices._shape}")
    if is_plain_sum:
        total = _masked_rows(weight, indices, indices != -1, per_sample_weights, False).sum(-2)
        return (total if mode == "sum" else total / (indices >= 0).sum(-1, True).clamp(min=1)).to(weight.dtype)

    # The general case: look up the rows, and scatter them into their bags.
    bags, shape = _bags_of(indices, offsets, include_last_offset)
    count, indices = math.prod(shape), indices.reshape(-1)
    factors = None if per_sample_weights is None else per_sample_weights.reshape(-1)
    is_used = (indices != -1) & (bags < count)

    if is_on_gpu:  # the unused rows go to one more bag
        rows, bags = _masked_rows(weight, indices, is_used, factors, scale_grad_by_freq), bags.where(is_used, count)
    else:
        used = is_used.nonzero().squeeze(1)
        rows, bags = embedding(indices[used], weight, scale_grad_by_freq=scale_grad_by_freq), bags[used]
        rows = rows if factors is None else rows * factors[used].unsqueeze(1)

    rows = rows.long() if rows._kind == "bool" else rows
    lowest = iinfo(rows.dtype).min if rows.dtype._category == 1 else -math.inf
    start = rows.new_full((count + is_on_gpu, weight._shape[1]), lowest if mode == "max" else 0)
    result = _engine.put(start, 0, (bags,), rows, MAX if mode == "max" else SUM, False)

    # An empty bag gives zeros, instead of minus infinity or a division by zero.
    if mode != "sum":
        sizes = _engine.put(bags.new_zeros((len(start), 1)), 0, (bags,), 1, SUM, False)
        result = result.where(sizes > 0, 0) if mode == "max" else result / sizes.clamp(min=1)

    result = result[:count].to(weight.dtype, copy=True) if is_on_gpu else result
    return result.reshape(*shape, weight._shape[1])
