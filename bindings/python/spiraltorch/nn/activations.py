# SPDX-License-Identifier: AGPL-3.0-or-later
"""Activation and dropout modules."""
from __future__ import annotations

from .._tensor.tensor import Tensor
from ._operators.activations import elu, gelu, leaky_relu, log_softmax, relu, silu, softplus
from ._operators.dropout import dropout, dropout2d
from .linear import Identity
from .module import Module

__all__ = [
    "Dropout", "Dropout2d", "GELU", "Identity", "LeakyReLU", "LogSoftmax", "ReLU", "SiLU", "Sigmoid", "Softmax", "Tanh", "dropout",
    "dropout2d", "elu", "gelu", "leaky_relu", "log_softmax", "relu", "silu", "softplus",
]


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
