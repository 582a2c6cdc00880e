# SPDX-License-Identifier: AGPL-3.0-or-later
"""Activation functions and dropout, as functions and as modules."""
from __future__ import annotations

import typing

from .._tensor import ops as _ops, views as _views
from .._tensor.creation import ones
from .._tensor.functions import where
from .._tensor.ops import _run
from .._tensor.random import next_dropout_seed
from .._tensor.tensor import Tensor
from .module import Module

__all__ = [
    "Dropout", "Dropout2d", "GELU", "Identity", "LeakyReLU", "LogSoftmax", "ReLU", "SiLU", "Sigmoid", "Softmax", "Tanh", "dropout",
    "dropout2d", "elu", "gelu", "leaky_relu", "log_softmax", "relu", "silu", "softplus",
]


def _placed(x: Tensor, result: Tensor, inplace: bool) -> Tensor:
    """Return `result`, after storing it in x if `inplace` is set. This follows the rules of ``x += y``."""
    return _views.assign(x, result) if inplace else result


def relu(x: Tensor, inplace: bool = False) -> Tensor:
    """Return ``max(x, 0)`` elementwise.

    `inplace` follows the rules of ``x += y``: if the result requires a gradient, `x` changes only after ``as_torch()``. This applies to the
    other activations and to dropout too.
    """
    return _placed(x, x.relu(), inplace)


def leaky_relu(x: Tensor, negative_slope: float = 0.01, inplace: bool = False) -> Tensor:
    """Return `x` for positive elements, and ``negative_slope * x`` for the others."""
    return _placed(x, where(x > 0, x, x * negative_slope), inplace)


def elu(x: Tensor, alpha: float = 1.0, inplace: bool = False) -> Tensor:
    """Return `x` for positive elements, and ``alpha * (exp(x) - 1)`` for the others."""
    return _placed(x, where(x > 0, x, (where(x > 0, 0.0, x).exp() - 1) * alpha), inplace)


def softplus(x: Tensor, beta: float = 1.0, threshold: float = 20.0) -> Tensor:
    """Return ``log(1 + exp(beta * x)) / beta``, a smooth ReLU. Elements with ``beta * x > threshold`` are returned unchanged."""
    is_linear = x * beta > threshold
    return where(is_linear, x, where(is_linear, 0.0, x * beta).exp().log1p() / beta)


def gelu(x: Tensor, approximate: str = "none") -> Tensor:
    """Return the Gaussian error linear unit, `x` times the standard normal CDF of `x`. `approximate` is "none" or "tanh"."""
    if approximate not in ("none", "tanh"):
        raise ValueError(f'approximate: {approximate!r}; expected "none" or "tanh"')
    return _run(_ops._GELU, x, integers=(approximate == "tanh",))


def silu(x: Tensor, inplace: bool = False) -> Tensor:
    """Return the sigmoid linear unit (swish), ``x * sigmoid(x)``."""
    return _placed(x, _run(_ops._SILU, x), inplace)


def log_softmax(x: Tensor, dim: int) -> Tensor:
    """Return the logarithm of the softmax along `dim`, which is required."""
    return x.log_softmax(dim)


def _dropped(x: Tensor, p: float) -> Tensor:
    return _run(_ops._DROPOUT, x, integers=(next_dropout_seed(),), numbers=(p,), training=True)


def dropout(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """If `training` is True, zero each element with probability `p` and scale the others by ``1 / (1 - p)``."""
    return _placed(x, _dropped(x, p), inplace) if training and p > 0 else x


def dropout2d(x: Tensor, p: float = 0.5, training: bool = True, inplace: bool = False) -> Tensor:
    """Like ``dropout``, but zero whole channels. `x` has the shape (batch, channels, ...)."""
    if not training or p == 0:
        return x
    kept = _dropped(ones(x.shape[:2] + (1,) * (x.ndim - 2), dtype=x.dtype), p)
    return _placed(x, x * kept, inplace)


class Identity(Module):
    """Return the input unchanged. Constructor arguments are ignored."""

    def __init__(self, *_: typing.Any, **words: typing.Any) -> None:
        super().__init__()

    def forward(self, x: typing.Any) -> typing.Any:
        return x


class _InPlace(Module):
    inplace = False

    def __init__(self, inplace: bool = False) -> None:
        super().__init__()
        self.inplace = inplace

    def extra_repr(self) -> str:
        return "inplace=True" if self.inplace else ""


class ReLU(_InPlace):
    """Apply ``max(x, 0)`` elementwise. See ``functional.relu``."""

    def forward(self, x: Tensor) -> Tensor:
        return relu(x, self.inplace)


class LeakyReLU(_InPlace):
    """Multiply negative elements by `negative_slope`, and keep the others."""

    def __init__(self, negative_slope: float = 0.01, inplace: bool = False) -> None:
        super().__init__(inplace)
        self.negative_slope = negative_slope

    def forward(self, x: Tensor) -> Tensor:
        return leaky_relu(x, self.negative_slope, self.inplace)

    def extra_repr(self) -> str:
        return f"negative_slope={self.negative_slope}{', inplace=True' if self.inplace else ''}"


class GELU(Module):
    """Apply the Gaussian error linear unit. `approximate` is "none" or "tanh"."""

    approximate = "none"

    def __init__(self, approximate: str = "none") -> None:
        super().__init__()
        self.approximate = approximate

    def forward(self, x: Tensor) -> Tensor:
        return gelu(x, self.approximate)

    def extra_repr(self) -> str:
        return f"approximate={self.approximate!r}"


class SiLU(_InPlace):
    """Apply the sigmoid linear unit (swish), ``x * sigmoid(x)``."""

    def forward(self, x: Tensor) -> Tensor:
        return silu(x, self.inplace)


class Sigmoid(Module):
    """Apply ``1 / (1 + exp(-x))`` elementwise."""

    def forward(self, x: Tensor) -> Tensor:
        return x.sigmoid()


class Tanh(Module):
    """Apply the hyperbolic tangent elementwise."""

    def forward(self, x: Tensor) -> Tensor:
        return x.tanh()


class Softmax(Module):
    """Apply the softmax along `dim`. Unlike in PyTorch, `dim` is required."""

    def __init__(self, dim: int) -> None:
        super().__init__()
        self.dim = dim

    def forward(self, x: Tensor) -> Tensor:
        return x.softmax(self.dim)

    def extra_repr(self) -> str:
        return f"dim={self.dim}"


class LogSoftmax(Softmax):
    """Apply the logarithm of the softmax along `dim`. Unlike in PyTorch, `dim` is required."""

    def forward(self, x: Tensor) -> Tensor:
        return x.log_softmax(self.dim)


class Dropout(_InPlace):
    """In training mode, zero each element with probability `p` and scale the others by ``1 / (1 - p)``."""

    def __init__(self, p: float = 0.5, inplace: bool = False) -> None:
        super().__init__(inplace)
        if not 0 <= p <= 1:
            raise ValueError(f"p: {p}; a probability is from 0 to 1")
        self.p = p

    def forward(self, x: Tensor) -> Tensor:
        return dropout(x, self.p, self.training, self.inplace)

    def extra_repr(self) -> str:
        return f"p={self.p}, inplace={self.inplace}"


class Dropout2d(Dropout):
    """Like ``Dropout``, but zero whole channels. The input has the shape (batch, channels, ...)."""

    def forward(self, x: Tensor) -> Tensor:
        return dropout2d(x, self.p, self.training, self.inplace)
