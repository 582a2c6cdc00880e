# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distances and similarities between vectors."""
from __future__ import annotations

from ..._tensor import functions as T
from ..._tensor.operators.narrow_integers import difference
from ..._tensor.tensor import Tensor
from .arguments import check_axes, functional, rounds_once
from .normalization import normalize


@functional
@rounds_once
def cosine_similarity(x1: Tensor, x2: Tensor, dim: int = 1, eps: float = 1e-8) -> Tensor:
    """Return the cosine of the angle between the vectors along `dim`, with broadcasting. Norms below `eps` count as `eps`."""
    if x1._shape != x2._shape:
        x1, x2 = T.broadcast_tensors(x1, x2)
    return (normalize(x1, 2, dim, eps) * normalize(x2, 2, dim, eps)).sum(dim)


@functional
@rounds_once
def pairwise_distance(x1: Tensor, x2: Tensor, p: float = 2.0, eps: float = 1e-6, keepdim: bool = False) -> Tensor:
    """Return the `p`-norm of ``x1 - x2 + eps`` along the last axis."""
    return (difference(x1, x2) + eps).norm(p, -1, keepdim)


@functional
@rounds_once
def pdist(x: Tensor, p: float = 2.0) -> Tensor:
    """Return the `p`-norm distance between each pair of rows of a matrix, in the order (0, 1), (0, 2), ..., (1, 2), ..."""
    check_axes("x", x, 2)
    first, second = T.triu_indices(len(x), len(x), 1)
    return T.cdist(x, x, p, "donot_use_mm_for_euclid_dist")[first, second]
