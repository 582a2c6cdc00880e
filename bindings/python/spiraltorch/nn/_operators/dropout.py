# SPDX-License-Identifier: AGPL-3.0-or-later
"""Dropout of elements and of channels."""
from __future__ import annotations

from ..._core.errors import ArgumentError
from ..._core.untracked import untracked_number
from ..._tensor import ops
from ..._tensor.operators.primitives import COMPLEX
from ..._tensor.random import next_dropout_seed, source_of
from ..._tensor.tensor import Tensor
from .activations import SELU_ALPHA, SELU_SCALE, placed
from .arguments import Shape, check_axes, functional


def _is_active(p: float, training: bool) -> bool:
    if training and p > 1:
        raise ArgumentError(f"p: {p}; a probability is from 0 to 1")
    return training and p > 0


def _dropped(x: Tensor, p: float) -> Tensor:
    p = untracked_number(p, "p")
    if (factors := source_of().dropout_factors(x, p)) is not None:
        return x * factors
    return ops._run(ops._DROPOUT, x, integers=(next_dropout_seed(),), numbers=(p,), training=True)


def _noise(x: Tensor, shape: Shape, p: float) -> Tensor:
    """Return factors for x that are 0 with probability `p`, and ``1 / (1 - p)`` otherwise."""
    return _dropped(x.real.new_ones(shape), p)


def _channels(x: Tensor, leading: int = 2) -> Shape:
    return x._shape[:leading] + (1,) * (x.ndim - leading)


@functional
def dropout(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """If `training` is True, zero each element with probability `p` and scale the others by ``1 / (1 - p)``."""
    if not _is_active(p, training):
        return x
    return placed(x, x * _noise(x, x._shape, p) if x._kind in COMPLEX else _dropped(x, p), inplace)


@functional
def dropout1d(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """Like ``dropout``, but zero whole channels. `x` has the shape (batch, channels, length), and the batch axis is optional."""
    check_axes("x", x, 2, 3)
    return placed(x, x * _noise(x, _channels(x, x.ndim - 1), p), inplace) if _is_active(p, training) else x


@functional
def dropout2d(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """Like ``dropout``, but zero whole channels. `x` has the shape (batch, channels, ...)."""
    return placed(x, x * _noise(x, _channels(x), p), inplace) if _is_active(p, training) else x


@functional
def dropout3d(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """Like ``dropout``, but zero whole channels. `x` has the shape (batch, channels, depth, height, width), or no batch axis."""
    return placed(x, x * _noise(x, _channels(x, 2 if x.ndim == 5 else 1), p), inplace) if _is_active(p, training) else x


def _saturated(x: Tensor, shape: Shape, p: float) -> Tensor:
    """Set elements to SELU's lower limit with probability `p`, and restore mean 0 and variance 1."""
    limit = -SELU_ALPHA * SELU_SCALE
    scale = ((1 - p) * (1 + p * limit**2))**-0.5 if p < 1 else 0.0
    return (x.masked_fill(_noise(x, shape, p) == 0, limit) - p * limit) * scale


@functional
def alpha_dropout(x: Tensor, p: float = 0.5, training: bool = False, inplace: bool = False) -> Tensor:
    """Apply the dropout for networks with ``selu``, which keeps mean 0 and variance 1 (Klambauer et al., 2017)."""
    return placed(x, _saturated(x, x._shape, p), inplace) if _is_active(p, training) else x


@functional
def feature_alpha_dropout(x: Tensor, p: float = 0.5, training: bool = False, inplace: bool = False) -> Tensor:
    """Like ``alpha_dropout``, but drop whole channels. `x` has the shape (batch, channels, ...)."""
    return placed(x, _saturated(x, _channels(x), p), inplace) if _is_active(p, training) else x
