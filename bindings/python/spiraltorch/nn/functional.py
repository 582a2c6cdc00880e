# SPDX-License-Identifier: AGPL-3.0-or-later
"""Neural network operations as functions, compatible with ``torch.nn.functional``.

The first argument is called `x` in most functions, so PyTorch's keyword ``input=`` is not accepted.
"""
from __future__ import annotations

import typing

from .._tensor import ops as _ops
from .._tensor.ops import _run
from .._tensor.functions import log, sigmoid, softmax, tanh
from .._tensor.tensor import Tensor
from .activations import dropout, dropout2d, elu, gelu, leaky_relu, log_softmax, relu, silu, softplus
from .attention import scaled_dot_product_attention
from .conv import adaptive_avg_pool2d, conv2d, conv_transpose2d, max_pool2d, pixel_shuffle
from .linear import embedding, embedding_bag, expert_linear, linear
from .losses import binary_cross_entropy, binary_cross_entropy_with_logits, cross_entropy, l1_loss, mse_loss, nll_loss, smooth_l1_loss
from .normalization import layer_norm, rms_norm

__all__ = [
    "adaptive_avg_pool2d", "elu", "softplus",
    "binary_cross_entropy", "binary_cross_entropy_with_logits", "conv2d", "conv_transpose2d", "cross_entropy", "dropout", "dropout2d",
    "embedding", "embedding_bag", "expert_linear", "gelu", "l1_loss", "layer_norm", "leaky_relu", "linear", "log", "log_softmax",
    "max_pool2d", "mse_loss", "nll_loss", "pixel_shuffle", "ranking_loss", "relu", "rms_norm", "scaled_dot_product_attention", "sigmoid",
    "silu", "smooth_l1_loss", "soft_topk", "softmax", "tanh",
]


def soft_topk(x: Tensor, k: int, temperature: float = 1.0, dim: int = -1) -> Tensor:
    """Return a differentiable relaxation of the top-k mask along `dim`.

    The result y is the Euclidean projection of ``x / temperature`` onto the set with 0 <= y <= 1 and sum(y) = k. At a low temperature, it
    is 1 for the k largest elements and 0 for the others. With k = 1 it is sparsemax.
    """
    if dim not in (-1, x.ndim - 1):
        return soft_topk(x.transpose(dim, -1), k, temperature).transpose(dim, -1)
    return _run(_ops._SOFT_TOPK, x, integers=(k,), numbers=(temperature,))


def ranking_loss(points: Tensor, lists: typing.Iterable[typing.Tuple[int, typing.Sequence[int], typing.Sequence[int]]],
                 curvature: float = -1.0) -> Tensor:
    """Return the mean of ``zspace.ranking_loss``, as a differentiable scalar.

    `points` has the shape (rows, dimensions), with one point of the Poincare ball per row. Each entry of `lists` is (anchor row, rows that
    should be near it, rows that should be farther away). Only these rows get a nonzero gradient.
    """
    from ..zspace import flattened

    starts, positives, rows = flattened(lists)
    return _run(_ops._RANKING_LOSS, points, *(_ops._wrap(each) for each in (starts, positives, rows)), integers=(len(positives),),
                numbers=(curvature,))
