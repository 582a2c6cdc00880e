# SPDX-License-Identifier: AGPL-3.0-or-later
"""The functions of ``spiraltorch.special`` that are not in the elementwise list, and the relatives of the gamma function."""
from __future__ import annotations

import math
import typing

from ..._core.errors import ArgumentError
from ..ops import Tensor
from .primitives import Operand, elementwise, float_dtype, in_floats, real_only
from .table import op

_ASYMPTOTIC = 25  # from here on, erfcx comes from its asymptotic series; erfc underflows at 27

special_op = op(module="special")


def _in_float64(name: str, function: typing.Callable[[Tensor], Tensor], x: Tensor) -> Tensor:
    return function(real_only(name, x).double()).to(float_dtype(x))


@special_op
def entr(x: Tensor) -> Tensor:
    """Return ``-x * log(x)`` elementwise: 0 for 0, and ``-inf`` for negative numbers."""
    return in_floats(lambda y: (-y.xlogy(y)).masked_fill(y < 0, -math.inf), x)


@special_op
def xlog1py(x: Operand, other: Operand) -> Tensor:
    """Return ``x * log1p(other)``, and 0 where `x` is 0 unless `other` is NaN."""
    return in_floats(lambda a, b: a * b.where((a != 0) | (b > -1) & b.isfinite() | b.isnan(), 0).log1p(), x, other)


def _erfcx(x: Tensor) -> Tensor:
    small, large = x.clamp(max=_ASYMPTOTIC), x.clamp(min=_ASYMPTOTIC)
    series, ratio = x.new_ones(()), -0.5 / large.square()
    for odd in range(15, 0, -2):
        series = 1 + odd * ratio * series
    return (series / (large * math.sqrt(math.pi))).where(x > _ASYMPTOTIC, small.square().exp() * small.erfc())


@special_op
def erfcx(x: Tensor) -> Tensor:
    """Return ``exp(x**2) * erfc(x)`` elementwise, without underflow for large x."""
    return _in_float64("erfcx", _erfcx, x)


@special_op
def ndtr(x: Tensor) -> Tensor:
    """Return the cumulative distribution function of the standard normal distribution at each element."""
    return elementwise("ndtr", x)


def _log_ndtr(x: Tensor) -> Tensor:
    left, right = x.clamp(max=-1), x.clamp(min=-1)
    return ((_erfcx(-left / math.sqrt(2)) / 2).log() - left.square() / 2).where(x < -1, (-ndtr(-right)).log1p())


@special_op
def log_ndtr(x: Tensor) -> Tensor:
    """Return ``log(ndtr(x))`` elementwise. The result is accurate in both tails."""
    return _in_float64("log_ndtr", _log_ndtr, x)


def _ndtri(p: Tensor) -> Tensor:
    """Use erfinv in the middle. In the left tail, 2 p - 1 loses the digits of p, so Newton's method solves log_ndtr(x) = log(p)."""
    is_tail = (p > 0) & (p < 1e-3)
    result = (2 * p.masked_fill(is_tail, 0.5) - 1).erfinv() * math.sqrt(2)
    if not is_tail.any():
        return result
    target = p.where(is_tail, 1e-3).log()
    tail = -(-2 * target).sqrt()
    for _ in range(6):
        tail = tail - (_log_ndtr(tail) - target) * _erfcx(-tail / math.sqrt(2)) * math.sqrt(math.pi / 2)
    return tail.where(is_tail, result)


@special_op
def ndtri(x: Tensor) -> Tensor:
    """Return the inverse of ``ndtr``: the quantile of the standard normal distribution for each probability."""
    return _in_float64("ndtri", _ndtri, x)


@op("polygamma", function=False, inplace=True)
def _polygamma_method(x: Tensor, n: int) -> Tensor:
    """Return the n-th derivative of ``digamma`` at each element."""
    if n < 0:
        raise ArgumentError(f"n: {n}; the order of a derivative is at least 0")
    return elementwise("polygamma", x, n) if n else x.digamma()


@op(method=False)
def polygamma(n: int, x: Tensor) -> Tensor:
    """Return the n-th derivative of ``digamma`` at each element."""
    return x.polygamma(n)


@op(inplace=True)
def mvlgamma(x: Tensor, p: int) -> Tensor:
    """Return the logarithm of the multivariate gamma function of dimension `p`. Each element must be greater than (p - 1) / 2."""
    if p < 1:
        raise ArgumentError(f"p: {p}; the dimension is at least 1")
    return in_floats(lambda y: sum(((y - i / 2).lgamma() for i in range(1, p)), y.lgamma()) + p * (p - 1) / 4 * math.log(math.pi), x)
