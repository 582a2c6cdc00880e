# SPDX-License-Identifier: AGPL-3.0-or-later
"""Neural network operations as functions, compatible with ``torch.nn.functional``.

The first argument is called `x` in most functions. PyTorch's keyword ``input=`` is an alias of it.
"""
from __future__ import annotations

import typing

from .._core import errors as _errors
from .._core.untracked import untracked_number
from .._hyperbolic.arguments import curvature_of
from .._tensor import ops as _ops
from .._tensor.functions import cat as _cat, hardshrink, log, prelu, sigmoid, tanh
from .._tensor.operators.table import absent as _absent
from .._tensor.ops import _run
from .._tensor.tensor import Tensor
from ._operators import arguments as _arguments, attention as _attention
from ._operators.activations import (
    celu, celu_, elu, elu_, gelu, glu, gumbel_softmax, hardsigmoid, hardswish, hardtanh, hardtanh_, leaky_relu, leaky_relu_, log_softmax,
    logsigmoid, mish, one_hot, relu, relu6, relu_, rrelu, rrelu_, selu, selu_, silu, softmax, softmin, softplus, softshrink, softsign,
    tanhshrink, threshold, threshold_,
)
from ._operators.attention import scaled_dot_product_attention
from ._operators.class_losses import cross_entropy, ctc_loss, linear_cross_entropy, nll_loss
from ._operators.convolution import conv1d, conv2d, conv3d, conv_transpose1d, conv_transpose2d, conv_transpose3d, fold, unfold
from ._operators.distances import cosine_similarity, pairwise_distance, pdist
from ._operators.dropout import alpha_dropout, dropout, dropout1d, dropout2d, dropout3d, feature_alpha_dropout
from ._operators.linear import bilinear, embedding, embedding_bag, expert_linear, grouped_mm, linear
from ._operators.losses import (
    binary_cross_entropy, binary_cross_entropy_with_logits, gaussian_nll_loss, huber_loss, kl_div, l1_loss, mse_loss,
    multilabel_soft_margin_loss, poisson_nll_loss, smooth_l1_loss, soft_margin_loss,
)
from ._operators.margin_losses import (
    cosine_embedding_loss, hinge_embedding_loss, margin_ranking_loss, multi_margin_loss, multilabel_margin_loss, triplet_margin_loss,
    triplet_margin_with_distance_loss,
)
from ._operators.normalization import batch_norm, group_norm, instance_norm, layer_norm, local_response_norm, normalize, rms_norm
from ._operators.padding import channel_shuffle, pad, padded as _padded, pixel_shuffle, pixel_unshuffle
from ._operators.pooling import (
    adaptive_avg_pool1d, adaptive_avg_pool2d, adaptive_avg_pool3d, adaptive_max_pool1d, adaptive_max_pool1d_with_indices,
    adaptive_max_pool2d, adaptive_max_pool2d_with_indices, adaptive_max_pool3d, adaptive_max_pool3d_with_indices, avg_pool1d, avg_pool2d,
    avg_pool3d, fractional_max_pool2d, fractional_max_pool3d, lp_pool1d, lp_pool2d, lp_pool3d, max_pool1d, max_pool1d_with_indices,
    max_pool2d, max_pool2d_with_indices, max_pool3d, max_pool3d_with_indices, max_unpool1d, max_unpool2d, max_unpool3d,
)
from ._operators.resampling import affine_grid, grid_sample, interpolate, upsample, upsample_bilinear, upsample_nearest

__all__ = [
    "adaptive_avg_pool1d", "adaptive_avg_pool2d", "adaptive_avg_pool3d", "adaptive_max_pool1d", "adaptive_max_pool1d_with_indices",
    "adaptive_max_pool2d", "adaptive_max_pool2d_with_indices", "adaptive_max_pool3d", "adaptive_max_pool3d_with_indices", "affine_grid",
    "alpha_dropout", "avg_pool1d", "avg_pool2d", "avg_pool3d", "batch_norm", "bilinear", "binary_cross_entropy",
    "binary_cross_entropy_with_logits", "celu", "celu_", "channel_shuffle", "conv1d", "conv2d", "conv3d", "conv_transpose1d",
    "conv_transpose2d", "conv_transpose3d", "cosine_embedding_loss", "cosine_similarity", "cross_entropy", "ctc_loss", "dropout",
    "dropout1d", "dropout2d", "dropout3d", "elu", "elu_", "embedding", "embedding_bag", "expert_linear", "feature_alpha_dropout", "fold",
    "fractional_max_pool2d", "fractional_max_pool3d", "gaussian_nll_loss", "gelu", "glu", "grid_sample", "group_norm", "grouped_mm",
    "gumbel_softmax", "hardshrink", "hardsigmoid", "hardswish", "hardtanh", "hardtanh_", "hinge_embedding_loss", "huber_loss",
    "instance_norm", "interpolate", "kl_div", "l1_loss", "layer_norm", "leaky_relu", "leaky_relu_", "linear", "linear_cross_entropy",
    "local_response_norm", "log", "log_softmax", "logsigmoid", "lp_pool1d", "lp_pool2d", "lp_pool3d", "margin_ranking_loss", "max_pool1d",
    "max_pool1d_with_indices", "max_pool2d", "max_pool2d_with_indices", "max_pool3d", "max_pool3d_with_indices", "max_unpool1d",
    "max_unpool2d", "max_unpool3d", "mish", "mse_loss", "multi_head_attention_forward", "multi_margin_loss", "multilabel_margin_loss",
    "multilabel_soft_margin_loss", "nll_loss", "normalize", "one_hot", "pad", "pairwise_distance", "pdist", "pixel_shuffle",
    "pixel_unshuffle", "poisson_nll_loss", "prelu", "ranking_loss", "relu", "relu6", "relu_", "rms_norm", "rrelu", "rrelu_",
    "scaled_dot_product_attention", "selu", "selu_", "sigmoid", "silu", "smooth_l1_loss", "soft_margin_loss", "soft_topk", "softmax",
    "softmin", "softplus", "softshrink", "softsign", "tanh", "tanhshrink", "threshold", "threshold_", "triplet_margin_loss",
    "triplet_margin_with_distance_loss", "unfold", "upsample", "upsample_bilinear", "upsample_nearest",
]
__getattr__ = _absent("nn.functional")


# This operator is defined here so that, as in PyTorch, it calls the patched versions of this module's functions.
@_arguments.functional
def multi_head_attention_forward(
        query: Tensor, key: Tensor, value: Tensor, embed_dim_to_check: int, num_heads: int, in_proj_weight: Tensor | None,
        in_proj_bias: Tensor | None, bias_k: Tensor | None, bias_v: Tensor | None, add_zero_attn: bool, dropout_p: float,
        out_proj_weight: Tensor, out_proj_bias: Tensor | None, training: bool = True, key_padding_mask: Tensor | None = None,
        need_weights: bool = True, attn_mask: Tensor | None = None, use_separate_proj_weight: bool = False,
        q_proj_weight: Tensor | None = None, k_proj_weight: Tensor | None = None, v_proj_weight: Tensor | None = None,
        static_k: Tensor | None = None, static_v: Tensor | None = None, average_attn_weights: bool = True,
        is_causal: bool = False) -> tuple[Tensor, Tensor | None]:
    """Apply multi-head attention with the given projections. Returns the output, and the attention weights or None.

    The inputs have the shape (sequence, batch, features), and the batch axis is optional. The masks are those of ``MultiheadAttention``.
    `bias_k` and `bias_v` are appended to the projected keys and values, and so are zeros with `add_zero_attn`. `static_k` and `static_v`,
    of shape (batch * heads, keys, features per head), replace them.
    """
    _arguments.check_axes("query", query, 2, 3)
    if query._shape[-1] != embed_dim_to_check or embed_dim_to_check % num_heads:
        raise _errors.ArgumentError(
            f"query: has {query._shape[-1]} features; expected {embed_dim_to_check}, a multiple of the {num_heads} heads")
    packed = () if in_proj_weight is None else in_proj_weight.chunk(3)
    weights = [each for each in ((q_proj_weight, k_proj_weight, v_proj_weight) if use_separate_proj_weight else packed) if each is not None]
    if len(weights) != 3 or (bias_k is None) != (bias_v is None):
        raise _errors.ArgumentError(
            "in_proj_weight: give it, or all three separate projection weights; give both bias_k and bias_v, or neither")
    inputs = [each.transpose(0, 1) if query.ndim == 3 else each.unsqueeze(0) for each in (query, key, value)]
    q, k, v = map(linear, inputs, weights, (None,) * 3 if in_proj_bias is None else in_proj_bias.chunk(3))
    if bias_k is not None and bias_v is not None:
        k, v = (_cat([each, bias.reshape(1, 1, -1).expand(len(q), 1, -1)], 1) for each, bias in ((k, bias_k), (v, bias_v)))
    q = _attention.split_heads(q, num_heads)
    k, v = (_padded(_attention.split_heads(each, num_heads) if static is None else static.unflatten(0, q._shape[:2]),
                    [(0, int(add_zero_attn)), (0, 0)]) for each, static in ((k, static_k), (v, static_v)))
    if is_causal and attn_mask is None:
        attn_mask = ~_attention.causal_mask(len(query), len(key))
    mask = _attention.score_mask(q, attn_mask, key_padding_mask)
    mask = None if mask is None else _padded(mask, [(0, (bias_k is not None) + add_zero_attn)])
    shares, p = None, dropout_p if training else 0.0
    if need_weights:
        shares = softmax(_attention.masked_scores(q, k, mask), dim=-1)
        shares = dropout(shares, p=p) if p else shares
        found, shares = shares @ v, shares.mean(1) if average_attn_weights else shares
    else:
        found = scaled_dot_product_attention(q, k, v, mask, p, False)
    found = linear(found.permute(2, 0, 1, 3).flatten(2), out_proj_weight, out_proj_bias)
    return (found, shares) if query.ndim == 3 else (found.squeeze(1), None if shares is None else shares.squeeze(0))


def soft_topk(x: Tensor, k: int, temperature: float = 1.0, dim: int = -1) -> Tensor:
    """Return a differentiable relaxation of the top-k mask along `dim`.

    The result y is the Euclidean projection of ``x / temperature`` onto the set with 0 <= y <= 1 and sum(y) = k. At a low temperature, it
    is 1 for the k largest elements and 0 for the others. With k = 1 it is sparsemax.
    """
    if dim not in (-1, x.ndim - 1):
        return soft_topk(x.transpose(dim, -1), k, temperature).transpose(dim, -1)
    return _run(_ops._SOFT_TOPK, x, integers=(k,), numbers=(untracked_number(temperature, "temperature", "to learn it, divide x by it"),))


def ranking_loss(points: Tensor, lists: typing.Iterable[tuple[int, typing.Sequence[int], typing.Sequence[int]]],
                 curvature: float = -1.0) -> Tensor:
    """Return the mean of ``zspace.ranking_loss``, as a differentiable scalar.

    `points` has the shape (rows, dimensions), with one point of the Poincare ball per row. Each entry of `lists` is (anchor row, rows that
    should be near it, rows that should be farther away). Only these rows get a nonzero gradient.
    """
    from ..zspace import flattened

    starts, positives, rows = flattened(lists)
    return _run(_ops._RANKING_LOSS, points, *(_ops._wrap(each) for each in (starts, positives, rows)), integers=(len(positives),),
                numbers=(curvature_of(curvature),))
