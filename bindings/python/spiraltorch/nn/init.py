# SPDX-License-Identifier: AGPL-3.0-or-later
"""Parameter initialization, compatible with ``torch.nn.init``.

Each function whose name ends in an underscore fills its tensor in place, without gradient tracking, and returns it.
"""
from __future__ import annotations

import math
import typing

from .._core.dtypes import float64, numpy
from .._core.grad_mode import no_grad
from .._tensor.ops import _empty
from .._tensor.pcg import drawn
from .._tensor.random import Generator, source_of
from .._tensor.source import of_parts
from .._tensor.tensor import Tensor
from .._tensor.twister import empty_in_order_of
from ..special import ndtri

__all__ = ["calculate_gain", "constant_", "dirac_", "eye_", "kaiming_normal_", "kaiming_uniform_", "normal_", "ones_", "orthogonal_",
           "sparse_", "trunc_normal_", "uniform_", "xavier_normal_", "xavier_uniform_", "zeros_"]

_Generator = typing.Optional[Generator]
_MIN_NORMAL_SHARE = 0.3  # if trunc_normal_ keeps no more of the normal distribution, its candidates are uniform, as in PyTorch
_MIN_ACCEPTANCE = 0.01  # below this, rejection would take too long


def _filled(tensor: Tensor, numbers: typing.Any) -> Tensor:
    if not tensor.is_meta:
        tensor._write(Ellipsis, numbers)
    return tensor


def _has_axes(*arguments: typing.Any) -> bool:
    """Return whether an argument is an array or a sequence, which is broadcast to the tensor's shape."""
    return any(not isinstance(argument, (int, float)) and numpy.ndim(argument) > 0 for argument in arguments)


def constant_(tensor: Tensor, val: float) -> Tensor:
    """Fill `tensor` with `val`, and return it."""
    return _filled(tensor, val.detach() if isinstance(val, Tensor) else val)


def zeros_(tensor: Tensor) -> Tensor:
    """Fill `tensor` with zeros, and return it."""
    return _filled(tensor, 0)


def ones_(tensor: Tensor) -> Tensor:
    """Fill `tensor` with ones, and return it."""
    return _filled(tensor, 1)


def uniform_(tensor: Tensor, a: float = 0.0, b: float = 1.0, generator: _Generator = None) -> Tensor:
    """Fill `tensor` with samples from the uniform distribution between `a` and `b`, and return it."""
    if _has_axes(a, b):
        return tensor if tensor.is_meta else _filled(tensor, source_of(generator).numpy_rng().uniform(a, b, tensor.shape))
    if not 0 <= float(b) - float(a) < math.inf:
        raise ValueError(f"the bounds {a} and {b} must be finite and in ascending order")
    with no_grad():
        return tensor.uniform_(float(a), float(b), generator=generator)


def normal_(tensor: Tensor, mean: float = 0.0, std: float = 1.0, generator: _Generator = None) -> Tensor:
    """Fill `tensor` with samples from a normal distribution, and return it."""
    if _has_axes(mean, std):
        return tensor if tensor.is_meta else _filled(tensor, source_of(generator).numpy_rng().normal(mean, std, tensor.shape))
    if std < 0:
        raise ValueError(f"std: {std}; it must not be negative")
    with no_grad():
        return tensor.normal_(float(mean), float(std), generator=generator)


def _by_rejection(tensor: Tensor, mean: float, std: float, a: float, b: float, share: float, generator: _Generator) -> Tensor | None:
    """Return truncated normal samples, or None if too few candidates would be accepted. `share` is the probability of [a, b].

    As in PyTorch, each round draws a candidate for every element.
    """
    peak = ((min(max(mean, a), b) - mean) / std)**2 / 2
    if share <= _MIN_NORMAL_SHARE and not share * std * math.sqrt(math.tau) > _MIN_ACCEPTANCE * (b - a) * math.exp(-peak):
        return None

    def candidates() -> tuple[Tensor, Tensor]:
        x = empty_in_order_of(tensor, tensor.dtype)
        if share > _MIN_NORMAL_SHARE:
            x.normal_(mean, std, generator=generator)
            return x, (x < x.new_tensor(a)) | (x > x.new_tensor(b))
        x.uniform_(a, b, generator=generator)
        return x, empty_in_order_of(x, x.dtype).uniform_(generator=generator).log() > peak - ((x - mean) / std).square() / 2

    result, is_rejected = candidates()
    while is_rejected.any():
        others, is_rejected_again = candidates()
        result, is_rejected = others.where(is_rejected, result), is_rejected & is_rejected_again
    return result


def trunc_normal_(tensor: Tensor, mean: float = 0.0, std: float = 1.0, a: float = -2.0, b: float = 2.0,
                  generator: _Generator = None) -> Tensor:
    """Fill `tensor` with samples from a normal distribution that is restricted to the values from `a` to `b`, and return it."""
    if not (a <= b and std >= 0):
        raise ValueError(f"a, b, std: are {a}, {b} and {std}; a must not exceed b, and std must not be negative")
    if std == 0 or tensor.is_meta:
        return _filled(tensor, min(max(mean, a), b))
    sign = -1 if a + b > 2 * mean else 1  # the lower tail has the more accurate probabilities
    low, high = sorted(math.erfc(sign * (mean - bound) / (std * math.sqrt(2))) / 2 for bound in (a, b))
    if (samples := _by_rejection(tensor, mean, std, a, b, high - low, generator)) is not None:
        return _filled(tensor, samples.to(tensor.device))

    def draw(count: int) -> typing.Any:
        quantiles = ndtri(_empty((count,), float64).uniform_(low, high, generator=generator)).numpy()
        return numpy.clip(mean + sign * std * quantiles, a, b)

    return _filled(tensor, drawn(tensor._shape, tensor.dtype, of_parts(tensor.dtype, draw)))


def eye_(tensor: Tensor) -> Tensor:
    """Fill a matrix with the identity, and return it."""
    if tensor.ndim != 2:
        raise ValueError(f"tensor: has {tensor.ndim} axes; expected a matrix")
    return _filled(tensor, numpy.eye(*tensor.shape, dtype="float32"))


def dirac_(tensor: Tensor, groups: int = 1) -> Tensor:
    """Fill a convolution's weight so that each group passes on as many of its input channels as possible, and return it."""
    if not 3 <= tensor.ndim <= 5 or tensor.shape[0] % groups:
        raise ValueError(f"tensor: has shape {tuple(tensor.shape)}; expected 3 to 5 axes, the first of them divisible by groups")
    weights = numpy.zeros((groups, tensor.shape[0] // groups, *tensor.shape[1:]), "float32")
    weights[(..., *(size // 2 for size in tensor.shape[2:]))] = numpy.eye(*weights.shape[1:3])
    return _filled(tensor, weights.reshape(tensor.shape))


def sparse_(tensor: Tensor, sparsity: float, std: float = 0.01, generator: _Generator = None) -> Tensor:
    """Fill a matrix with normal samples, except for zeros in the fraction `sparsity` of each column (Martens, 2010). Returns it."""
    if tensor.ndim != 2:
        raise ValueError(f"tensor: has {tensor.ndim} axes; expected a matrix")
    if tensor.is_meta:
        return tensor
    zeros = math.ceil(sparsity * tensor.shape[0])
    weights = normal_(_empty(tensor._shape, tensor.dtype), 0, std, generator)
    for column in weights._stored().T:
        column[source_of(generator).permutation(len(column))[:zeros]] = 0
    return _filled(tensor, weights.to(tensor.device))


def _calculate_fan_in_and_fan_out(tensor: Tensor) -> tuple[int, int]:
    """Return (fan_in, fan_out) of a weight. Scripts call this by PyTorch's private name."""
    if tensor.ndim < 2:
        raise ValueError(f"tensor: has {tensor.ndim} axes; weights have at least 2, outputs x inputs")
    field = math.prod(tensor.shape[2:])
    return tensor.shape[1] * field, tensor.shape[0] * field


def xavier_uniform_(tensor: Tensor, gain: float = 1.0, generator: _Generator = None) -> Tensor:
    """Fill `tensor` uniformly within ``gain * sqrt(6 / (fan_in + fan_out))`` of 0 (Glorot and Bengio, 2010)."""
    spread = gain * math.sqrt(6 / sum(_calculate_fan_in_and_fan_out(tensor)))
    return uniform_(tensor, -spread, spread, generator)


def xavier_normal_(tensor: Tensor, gain: float = 1.0, generator: _Generator = None) -> Tensor:
    """Fill `tensor` with normal samples of standard deviation ``gain * sqrt(2 / (fan_in + fan_out))``."""
    return normal_(tensor, 0, gain * math.sqrt(2 / sum(_calculate_fan_in_and_fan_out(tensor))), generator)


def _calculate_correct_fan(tensor: Tensor, mode: str) -> int:
    """Return fan_in or fan_out, as `mode` says. Scripts call this by PyTorch's private name."""
    if mode.lower() not in ("fan_in", "fan_out"):
        raise ValueError(f'mode: {mode!r}; expected "fan_in" or "fan_out"')
    return _calculate_fan_in_and_fan_out(tensor)[mode.lower() == "fan_out"]


def _kaiming(tensor: Tensor, a: float, mode: str, nonlinearity: str) -> float:
    """Return the standard deviation of He et al. (2015)."""
    return calculate_gain(nonlinearity, a) / math.sqrt(max(_calculate_correct_fan(tensor, mode), 1))


def kaiming_uniform_(tensor: Tensor, a: float = 0, mode: str = "fan_in", nonlinearity: str = "leaky_relu",
                     generator: _Generator = None) -> Tensor:
    """Fill `tensor` uniformly within ``gain * sqrt(3 / fan)`` of 0 (He et al., 2015).

    `mode` selects "fan_in" or "fan_out". The gain is ``calculate_gain(nonlinearity, a)``.
    """
    spread = math.sqrt(3) * _kaiming(tensor, a, mode, nonlinearity)
    return uniform_(tensor, -spread, spread, generator)


def kaiming_normal_(tensor: Tensor, a: float = 0, mode: str = "fan_in", nonlinearity: str = "leaky_relu",
                    generator: _Generator = None) -> Tensor:
    """Fill `tensor` with normal samples of standard deviation ``gain / sqrt(fan)``. See ``kaiming_uniform_``."""
    return normal_(tensor, 0, _kaiming(tensor, a, mode, nonlinearity), generator)


def orthogonal_(tensor: Tensor, gain: float = 1, generator: _Generator = None) -> Tensor:
    """Fill `tensor` with a random orthogonal matrix times `gain` (Saxe et al., 2013).

    All axes after the first are flattened into columns. The rows are orthogonal, or the columns if there are more rows than columns.
    """
    if tensor.ndim < 2:
        raise ValueError(f"tensor: has {tensor.ndim} axes; weights have at least 2, outputs x inputs")
    if tensor.is_meta:
        return tensor
    rows, cols = tensor.shape[0], math.prod(tensor.shape[1:])
    matrix = source_of(generator).normal((rows, cols), tensor.dtype).double().numpy()
    basis, upper = numpy.linalg.qr(matrix if rows >= cols else matrix.T)
    basis = basis * numpy.sign(numpy.diag(upper))  # makes the distribution uniform (Haar measure)
    return _filled(tensor, gain * (basis if rows >= cols else basis.T).reshape(tensor.shape))


def calculate_gain(nonlinearity: str, param: float | None = None) -> float:
    """Return the recommended scale factor for weights that are followed by `nonlinearity`.

    `param` is the negative slope of "leaky_relu", 0.01 by default.
    """
    if nonlinearity == "leaky_relu":
        return math.sqrt(2 / (1 + (0.01 if param is None else param) ** 2))
    gains = {"tanh": 5 / 3, "relu": math.sqrt(2), "selu": 3 / 4,
             **dict.fromkeys("linear sigmoid conv1d conv2d conv3d conv_transpose1d conv_transpose2d conv_transpose3d".split(), 1.0)}
    if nonlinearity not in gains:
        raise ValueError(f"nonlinearity: {nonlinearity!r}; expected one of leaky_relu, {', '.join(gains)}")
    return gains[nonlinearity]


# PyTorch's deprecated names.
constant, dirac, eye, normal, orthogonal, sparse, uniform = constant_, dirac_, eye_, normal_, orthogonal_, sparse_, uniform_
kaiming_normal, kaiming_uniform, xavier_normal, xavier_uniform = kaiming_normal_, kaiming_uniform_, xavier_normal_, xavier_uniform_
