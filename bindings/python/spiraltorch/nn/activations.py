# SPDX-License-Identifier: AGPL-3.0-or-later
"""Activation and dropout modules."""
from __future__ import annotations


from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._tensor.tensor import Tensor
from . import functional as F, init as _init
from ._operators.activations import elu, gelu, leaky_relu, log_softmax, relu, silu, softplus
from ._operators.arguments import check_axes
from ._operators.dropout import dropout, dropout2d
from ._options import WithOptions
from .linear import Identity
from .module import Module, initialize_as
from .multihead import MultiheadAttention
from .parameter import empty

__all__ = [
    "AlphaDropout", "CELU", "Dropout", "Dropout1d", "Dropout2d", "Dropout3d", "ELU", "FeatureAlphaDropout", "GELU", "GLU", "Hardshrink",
    "Hardsigmoid", "Hardswish", "Hardtanh", "Identity", "LeakyReLU", "LogSigmoid", "LogSoftmax", "Mish", "MultiheadAttention", "PReLU",
    "RReLU", "ReLU", "ReLU6", "SELU", "SiLU", "Sigmoid", "Softmax", "Softmax2d", "Softmin", "Softplus", "Softshrink", "Softsign", "Tanh",
    "Tanhshrink", "Threshold", "dropout", "dropout2d", "elu", "gelu", "leaky_relu", "log_softmax", "relu", "silu", "softplus",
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
        return F.relu(x, inplace=self.inplace)


class LeakyReLU(_InPlace):
    """Multiply negative elements by `negative_slope`, and keep the others."""

    def __init__(self, negative_slope: float = 0.01, inplace: bool = False) -> None:
        super().__init__(inplace)
        self.negative_slope = negative_slope

    def forward(self, x: Tensor) -> Tensor:
        return F.leaky_relu(x, self.negative_slope, self.inplace)

    def extra_repr(self) -> str:
        return f"negative_slope={self.negative_slope}{', inplace=True' if self.inplace else ''}"


class GELU(Module):
    """Apply the Gaussian error linear unit. `approximate` is "none" or "tanh"."""

    approximate = "none"

    def __init__(self, approximate: str = "none") -> None:
        super().__init__()
        self.approximate = approximate

    def forward(self, x: Tensor) -> Tensor:
        return F.gelu(x, approximate=self.approximate)

    def extra_repr(self) -> str:
        return f"approximate={self.approximate!r}"


class SiLU(_InPlace):
    """Apply the sigmoid linear unit (swish), ``x * sigmoid(x)``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.silu(x, inplace=self.inplace)


class Sigmoid(Module):
    """Apply ``1 / (1 + exp(-x))`` elementwise."""

    def forward(self, x: Tensor) -> Tensor:
        return x.sigmoid()


class Tanh(Module):
    """Apply the hyperbolic tangent elementwise."""

    def forward(self, x: Tensor) -> Tensor:
        return x.tanh()


class SELU(_InPlace):
    """Apply the scaled exponential linear unit."""

    def forward(self, x: Tensor) -> Tensor:
        return F.selu(x, self.inplace)


class Mish(_InPlace):
    """Apply ``x * tanh(softplus(x))``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.mish(x, inplace=self.inplace)


class Hardsigmoid(_InPlace):
    """Apply ``relu6(x + 3) / 6``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.hardsigmoid(x, self.inplace)


class Hardswish(_InPlace):
    """Apply ``x * relu6(x + 3) / 6``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.hardswish(x, self.inplace)


class LogSigmoid(Module):
    """Apply ``log(sigmoid(x))``, in a numerically stable way."""

    def forward(self, x: Tensor) -> Tensor:
        return F.logsigmoid(x)


class Softsign(Module):
    """Apply ``x / (1 + abs(x))``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.softsign(x)


class Tanhshrink(Module):
    """Apply ``x - tanh(x)``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.tanhshrink(x)


class ELU(WithOptions):
    """Apply the exponential linear unit. See ``functional.elu``."""

    def __init__(self, alpha: float = 1.0, inplace: bool = False) -> None:
        super().__init__()
        self.alpha, self.inplace = alpha, inplace

    def forward(self, x: Tensor) -> Tensor:
        return F.elu(x, self.alpha, self.inplace)


class CELU(WithOptions):
    """Apply the continuously differentiable exponential linear unit. See ``functional.celu``."""

    def __init__(self, alpha: float = 1.0, inplace: bool = False) -> None:
        super().__init__()
        self.alpha, self.inplace = alpha, inplace

    def forward(self, x: Tensor) -> Tensor:
        return F.celu(x, self.alpha, self.inplace)


class Hardtanh(WithOptions):
    """Clamp the elements between `min_val` and `max_val`. See ``functional.hardtanh``."""

    def __init__(self, min_val: float = -1.0, max_val: float = 1.0, inplace: bool = False) -> None:
        super().__init__()
        self.min_val, self.max_val, self.inplace = min_val, max_val, inplace

    def forward(self, x: Tensor) -> Tensor:
        return F.hardtanh(x, self.min_val, self.max_val, self.inplace)


class ReLU6(Hardtanh):
    """Clamp the elements between 0 and 6."""

    def __init__(self, inplace: bool = False) -> None:
        super().__init__(0.0, 6.0, inplace)


class Threshold(WithOptions):
    """Replace the elements that do not exceed `threshold` with `value`. See ``functional.threshold``."""

    def __init__(self, threshold: float, value: float, inplace: bool = False) -> None:
        super().__init__()
        self.threshold, self.value, self.inplace = threshold, value, inplace

    def forward(self, x: Tensor) -> Tensor:
        return F.threshold(x, self.threshold, self.value, self.inplace)


class RReLU(WithOptions):
    """A leaky ReLU whose slope is random in training mode. See ``functional.rrelu``."""

    def __init__(self, lower: float = 0.125, upper: float = 1 / 3, inplace: bool = False) -> None:
        super().__init__()
        self.lower, self.upper, self.inplace = lower, upper, inplace

    def forward(self, x: Tensor) -> Tensor:
        return F.rrelu(x, self.lower, self.upper, self.training, self.inplace)


class Softplus(WithOptions):
    """Apply ``log(1 + exp(beta * x)) / beta``. See ``functional.softplus``."""

    def __init__(self, beta: float = 1.0, threshold: float = 20.0) -> None:
        super().__init__()
        self.beta, self.threshold = beta, threshold

    def forward(self, x: Tensor) -> Tensor:
        return F.softplus(x, self.beta, self.threshold)


class Hardshrink(WithOptions):
    """Zero the elements within `lambd` of 0. See ``functional.hardshrink``."""

    def __init__(self, lambd: float = 0.5) -> None:
        super().__init__()
        self.lambd = lambd

    def forward(self, x: Tensor) -> Tensor:
        return F.hardshrink(x, self.lambd)


class Softshrink(WithOptions):
    """Move the elements toward 0 by `lambd`. See ``functional.softshrink``."""

    def __init__(self, lambd: float = 0.5) -> None:
        super().__init__()
        self.lambd = lambd

    def forward(self, x: Tensor) -> Tensor:
        return F.softshrink(x, self.lambd)


class GLU(WithOptions):
    """Split `dim` into halves a and b, and return ``a * sigmoid(b)``. See ``functional.glu``."""

    def __init__(self, dim: int = -1) -> None:
        super().__init__()
        self.dim = dim

    def forward(self, x: Tensor) -> Tensor:
        return F.glu(x, self.dim)


class PReLU(Module):
    """A leaky ReLU with one learned slope, or with one for each of `num_parameters` channels. The slopes start at `init`."""

    def __init__(self, num_parameters: int = 1, init: float = 0.25, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__()
        self.num_parameters, self.init = num_parameters, init
        self.weight = empty((num_parameters,), device, dtype)
        initialize_as(self, PReLU)

    def reset_parameters(self) -> None:
        """Set the slopes to `init`."""
        _init.constant_(self.weight, self.init)

    def forward(self, x: Tensor) -> Tensor:
        return F.prelu(x, self.weight)

    def extra_repr(self) -> str:
        return f"num_parameters={self.num_parameters}"


class Softmax(WithOptions):
    """Apply the softmax along `dim`. See ``functional.softmax``."""

    def __init__(self, dim: int | None = None) -> None:
        super().__init__()
        self.dim = dim

    def forward(self, x: Tensor) -> Tensor:
        return F.softmax(x, self.dim)


class LogSoftmax(Softmax):
    """Apply the logarithm of the softmax along `dim`. See ``functional.log_softmax``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.log_softmax(x, self.dim)


class Softmin(WithOptions):
    """Apply the softmax of ``-x`` along `dim`. See ``functional.softmin``."""

    def __init__(self, dim: int | None = None) -> None:
        super().__init__()
        self.dim = dim

    def forward(self, x: Tensor) -> Tensor:
        return F.softmin(x, self.dim)


class Softmax2d(Module):
    """Apply the softmax over the channels of each pixel, for inputs of shape (batch, channels, height, width)."""

    def forward(self, x: Tensor) -> Tensor:
        check_axes("x", x, 3, 4)
        return F.softmax(x, -3)


class _DropoutNd(_InPlace):
    def __init__(self, p: float = 0.5, inplace: bool = False) -> None:
        super().__init__(inplace)
        if not 0 <= p <= 1:
            raise ValueError(f"p: {p}; a probability is from 0 to 1")
        self.p = p

    def extra_repr(self) -> str:
        return f"p={self.p}, inplace={self.inplace}"


class Dropout(_DropoutNd):
    """In training mode, zero each element with probability `p` and scale the others by ``1 / (1 - p)``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.dropout(x, self.p, self.training, self.inplace)


class Dropout1d(_DropoutNd):
    """Like ``Dropout``, but zero whole channels. The input has the shape (batch, channels, length)."""

    def forward(self, x: Tensor) -> Tensor:
        return F.dropout1d(x, self.p, self.training, self.inplace)


class Dropout2d(Dropout):
    """Like ``Dropout``, but zero whole channels. The input has the shape (batch, channels, ...)."""

    def forward(self, x: Tensor) -> Tensor:
        return F.dropout2d(x, self.p, self.training, self.inplace)


class Dropout3d(_DropoutNd):
    """Like ``Dropout``, but zero whole channels. The input has the shape (batch, channels, depth, height, width)."""

    def forward(self, x: Tensor) -> Tensor:
        return F.dropout3d(x, self.p, self.training, self.inplace)


class AlphaDropout(_DropoutNd):
    """Dropout that keeps the mean and variance of the outputs of ``SELU``. See ``functional.alpha_dropout``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.alpha_dropout(x, self.p, self.training, self.inplace)


class FeatureAlphaDropout(_DropoutNd):
    """Like ``AlphaDropout``, but for whole channels."""

    def forward(self, x: Tensor) -> Tensor:
        return F.feature_alpha_dropout(x, self.p, self.training, self.inplace)
