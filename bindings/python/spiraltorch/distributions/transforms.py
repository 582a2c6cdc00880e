# SPDX-License-Identifier: AGPL-3.0-or-later
"""Invertible functions with the log-determinants of their Jacobians, compatible with ``torch.distributions.transforms``."""
from __future__ import annotations

import math
import typing

from .._core.dtypes import finfo
from .._tensor.functions import broadcast_shapes, cat
from .._tensor.tensor import Tensor
from . import constraints
from .parameters import Operand, Shape, _sum_rightmost, broadcast_all, _inside_unit_interval, softplus

__all__ = [
    "AbsTransform", "AffineTransform", "ComposeTransform", "ExpTransform", "IndependentTransform", "LowerCholeskyTransform",
    "PowerTransform", "SigmoidTransform", "SoftmaxTransform", "SoftplusTransform", "StickBreakingTransform", "TanhTransform", "Transform",
    "identity_transform",
]


def _widened(constraint: constraints.Constraint, more: int) -> constraints.Constraint:
    return constraints.independent(constraint, more) if more else constraint


class Transform:
    """The base class of transforms. A subclass defines ``_call``, ``_inverse``, ``log_abs_det_jacobian``, ``domain`` and ``codomain``.

    ``sign`` is 1 for an increasing function and -1 for a decreasing one. With `cache_size` 1, the last argument and result are kept, so
    that inverting that result is exact even where the function saturates.
    """

    bijective = False
    domain: typing.Any = constraints.real
    codomain: typing.Any = constraints.real
    sign: typing.Any = None
    _cache_size = 0
    _cached_x_y: tuple[typing.Any, typing.Any] = (None, None)

    def __init__(self, cache_size: int = 0) -> None:
        if cache_size not in (0, 1):
            raise ValueError(f"cache_size: {cache_size!r}; it must be 0 or 1")
        self._cache_size = cache_size
        super().__init__()  # a subclass may be a Module too

    def __repr__(self) -> str:
        return f"{type(self).__name__}()"

    def __eq__(self, other: object) -> bool:
        """Return whether both are this package's same function. Transforms of other classes equal only themselves."""
        if self is other or type(other) is not type(self) or type(self).__module__ != __name__:
            return self is other
        pairs = [(value, vars(other)[name]) for name, value in vars(self).items() if not name.endswith(("domain", "_x_y", "cache_size"))]
        return all(bool((a == b).all()) if isinstance(a, Tensor) or isinstance(b, Tensor) else a == b for a, b in pairs)

    __hash__ = object.__hash__

    @property
    def event_dim(self) -> int:
        """The number of last axes that the function couples."""
        return int(self.domain.event_dim)

    @property
    def inv(self) -> Transform:
        """The inverse transform."""
        return _InverseTransform(self)

    def with_cache(self, cache_size: int = 1) -> Transform:
        """Return this transform with another `cache_size`."""
        result = object.__new__(type(self))
        vars(result).update(vars(self), _cache_size=cache_size, _cached_x_y=(None, None))
        return result

    def __call__(self, x: Tensor) -> Tensor:
        cached = self._cached_x_y  # another thread may replace it
        y = cached[1] if x is cached[0] else self._call(x)
        if self._cache_size:
            self._cached_x_y = x, y
        return y

    def _inv_call(self, y: Tensor) -> Tensor:
        cached = self._cached_x_y
        x = cached[0] if y is cached[1] else self._inverse(y)
        if self._cache_size:
            self._cached_x_y = x, y
        return x

    def _call(self, x: Tensor) -> Tensor:
        raise NotImplementedError(f"{type(self).__name__} has no _call")

    def _inverse(self, y: Tensor) -> Tensor:
        raise NotImplementedError(f"{type(self).__name__} has no _inverse")

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        """Return log |det dy/dx| for an argument `x` and its result `y`."""
        raise NotImplementedError(f"{type(self).__name__} has no log_abs_det_jacobian")

    def forward_shape(self, shape: Shape) -> Shape:
        """Return the shape of the result for an argument of this shape."""
        return shape

    def inverse_shape(self, shape: Shape) -> Shape:
        """Return the shape of the argument for a result of this shape."""
        return shape


class _InverseTransform(Transform):
    def __init__(self, transform: Transform) -> None:
        self._inv, self.domain, self.codomain = transform, transform.codomain, transform.domain
        self.bijective, self.sign = transform.bijective, transform.sign

    @property
    def inv(self) -> Transform:
        return self._inv

    def _call(self, x: Tensor) -> Tensor:
        return self._inv._inv_call(x)

    def _inverse(self, y: Tensor) -> Tensor:
        return self._inv(y)

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return -self._inv.log_abs_det_jacobian(y, x)

    def forward_shape(self, shape: Shape) -> Shape:
        return self._inv.inverse_shape(shape)

    def inverse_shape(self, shape: Shape) -> Shape:
        return self._inv.forward_shape(shape)


class ComposeTransform(Transform):
    """The transforms in `parts`, applied one after another."""

    def __init__(self, parts: typing.Sequence[Transform], cache_size: int = 0) -> None:
        super().__init__(cache_size)
        self.parts = [part.with_cache(cache_size) if cache_size else part for part in parts]
        self.bijective = all(part.bijective for part in parts)
        self.sign = None if any(part.sign is None for part in parts) else math.prod(part.sign for part in parts)
        first = last = 0  # the numbers of event axes before and after the parts so far
        for part in parts:
            more = max(0, part.domain.event_dim - last)
            first, last = first + more, last + more + part.codomain.event_dim - part.domain.event_dim
        if parts:
            self.domain = _widened(parts[0].domain, first - parts[0].domain.event_dim)
            self.codomain = _widened(parts[-1].codomain, last - parts[-1].codomain.event_dim)

    def _call(self, x: Tensor) -> Tensor:
        for part in self.parts:
            x = part(x)
        return x

    def _inverse(self, y: Tensor) -> Tensor:
        for part in reversed(self.parts):
            y = part.inv(y)
        return y

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        total, axes = x.new_zeros(x.shape[:x.ndim - self.event_dim]), self.event_dim
        for number, part in enumerate(self.parts, 1):
            result = y if number == len(self.parts) else part(x)
            total = total + _sum_rightmost(part.log_abs_det_jacobian(x, result), axes - part.domain.event_dim)
            x, axes = result, axes + part.codomain.event_dim - part.domain.event_dim
        return total

    def forward_shape(self, shape: Shape) -> Shape:
        for part in self.parts:
            shape = part.forward_shape(shape)
        return shape

    def inverse_shape(self, shape: Shape) -> Shape:
        for part in reversed(self.parts):
            shape = part.inverse_shape(shape)
        return shape

    def __reduce_ex__(self, protocol: typing.SupportsIndex) -> str | tuple[object, ...]:
        return "identity_transform" if self is identity_transform else super().__reduce_ex__(protocol)


identity_transform = ComposeTransform([])


class IndependentTransform(ComposeTransform):
    """`base_transform` with `reinterpreted_batch_ndims` more event axes, over which the log-determinant is summed."""

    def __init__(self, base_transform: Transform, reinterpreted_batch_ndims: int, cache_size: int = 0) -> None:
        super().__init__([base_transform], cache_size)
        self.base_transform, self.reinterpreted_batch_ndims = self.parts[0], reinterpreted_batch_ndims
        self.domain, self.codomain = _widened(self.domain, reinterpreted_batch_ndims), _widened(self.codomain, reinterpreted_batch_ndims)


class AffineTransform(Transform):
    """``loc + scale * x``. The log-determinant is summed over the last `event_dim` axes."""

    bijective = True

    def __init__(self, loc: Operand, scale: Operand, event_dim: int = 0, cache_size: int = 0) -> None:
        super().__init__(cache_size)
        self.loc, self.scale, self.sign = loc, scale, scale.sign() if isinstance(scale, Tensor) else math.copysign(1, scale)
        self._event_dim = event_dim
        self.domain = self.codomain = _widened(constraints.real, event_dim)

    def _call(self, x: Tensor) -> Tensor:
        return x * self.scale + self.loc

    def _inverse(self, y: Tensor) -> Tensor:
        return (y - self.loc) / self.scale

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return _sum_rightmost(broadcast_all(x, self.scale)[1].abs().log(), self._event_dim)

    def forward_shape(self, shape: Shape) -> Shape:
        return tuple(broadcast_shapes(tuple(shape), getattr(self.loc, "shape", ()), getattr(self.scale, "shape", ())))

    inverse_shape = forward_shape


class ExpTransform(Transform):
    """``exp(x)``."""

    bijective, sign, codomain = True, 1, constraints.positive

    def _call(self, x: Tensor) -> Tensor:
        return x.exp()

    def _inverse(self, y: Tensor) -> Tensor:
        return y.log()

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return x


class PowerTransform(Transform):
    """``x ** exponent`` for positive x."""

    bijective, domain, codomain = True, constraints.positive, constraints.positive

    def __init__(self, exponent: Operand, cache_size: int = 0) -> None:
        super().__init__(cache_size)
        self.exponent, = broadcast_all(exponent)
        self.sign = self.exponent.sign()

    def _call(self, x: Tensor) -> Tensor:
        return x.pow(self.exponent)

    def _inverse(self, y: Tensor) -> Tensor:
        return y.pow(1 / self.exponent)

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return (self.exponent * y / x).abs().log()

    def forward_shape(self, shape: Shape) -> Shape:
        return tuple(broadcast_shapes(tuple(shape), self.exponent.shape))

    inverse_shape = forward_shape


class SigmoidTransform(Transform):
    """``1 / (1 + exp(-x))``, kept strictly between 0 and 1."""

    bijective, sign, codomain = True, 1, constraints.unit_interval

    def _call(self, x: Tensor) -> Tensor:
        return _inside_unit_interval(x.sigmoid())

    def _inverse(self, y: Tensor) -> Tensor:
        return _inside_unit_interval(y).logit()

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return -softplus(x) - softplus(-x)


class SoftplusTransform(Transform):
    """``log(1 + exp(x))``."""

    bijective, sign, codomain = True, 1, constraints.positive

    def _call(self, x: Tensor) -> Tensor:
        return softplus(x)

    def _inverse(self, y: Tensor) -> Tensor:
        return y + (-(-y).expm1()).log()

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return -softplus(-x)


class TanhTransform(Transform):
    """``tanh(x)``. Results round to 1 or -1, whose inverse is infinite, so use `cache_size` 1."""

    bijective, sign, codomain = True, 1, constraints.interval(-1.0, 1.0)

    def _call(self, x: Tensor) -> Tensor:
        return x.tanh()

    def _inverse(self, y: Tensor) -> Tensor:
        return y.atanh()

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return math.log(4) - softplus(2 * x) - softplus(-2 * x)


class AbsTransform(Transform):
    """``abs(x)``, which is not invertible. ``inv`` returns the non-negative argument."""

    codomain = constraints.positive

    def _call(self, x: Tensor) -> Tensor:
        return x.abs()

    def _inverse(self, y: Tensor) -> Tensor:
        return y


class SoftmaxTransform(Transform):
    """The softmax along the last axis, which is not invertible. ``inv`` returns the logarithms."""

    domain, codomain = constraints.real_vector, constraints.simplex

    def _call(self, x: Tensor) -> Tensor:
        return x.softmax(-1)

    def _inverse(self, y: Tensor) -> Tensor:
        return y.log()


class StickBreakingTransform(Transform):
    """A bijection from n numbers to n + 1 probabilities. Each number decides its share of what is left, and zeros give equal shares."""

    bijective, domain, codomain = True, constraints.real_vector, constraints.simplex

    @staticmethod
    def _offsets(x: Tensor) -> Tensor:
        return x.new_ones(x.shape[-1]).cumsum(0).flip(0).log()

    def _call(self, x: Tensor) -> Tensor:
        shares, one = _inside_unit_interval((x - self._offsets(x)).sigmoid()), x.new_ones((*x.shape[:-1], 1))
        return cat([shares, one], -1) * cat([one, (1 - shares).cumprod(-1)], -1)

    def _inverse(self, y: Tensor) -> Tensor:
        taken = y[..., :-1]
        return taken.log() - (1 - taken.cumsum(-1)).clamp(min=finfo(y.dtype).tiny).log() + self._offsets(taken)

    def log_abs_det_jacobian(self, x: Tensor, y: Tensor) -> Tensor:
        return (y[..., :-1].log() - softplus(x - self._offsets(x))).sum(-1)

    def forward_shape(self, shape: Shape) -> Shape:
        return (*shape[:-1], shape[-1] + 1)

    def inverse_shape(self, shape: Shape) -> Shape:
        return (*shape[:-1], shape[-1] - 1)


class LowerCholeskyTransform(Transform):
    """The lower triangle of a matrix, with the exponential of its diagonal."""

    domain, codomain = constraints.independent(constraints.real, 2), constraints.lower_cholesky

    def _call(self, x: Tensor) -> Tensor:
        return x.tril(-1) + x.diagonal(0, -2, -1).exp().diag_embed()

    def _inverse(self, y: Tensor) -> Tensor:
        return y.tril(-1) + y.diagonal(0, -2, -1).log().diag_embed()
