# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions over real numbers. All have ``rsample``."""
from __future__ import annotations

import math

from .._core.dtypes import finfo
from .._core.placement import downloaded
from .._tensor.functions import rand, stack
from .._tensor.tensor import Tensor
from . import constraints
from .distribution import Constraints, Distribution, Validate
from .multivariate import sample_dirichlet
from .parameters import Operand, Shape, _standard_normal, broadcast_all, gamma_tail, standard_gamma

__all__ = ["Beta", "Cauchy", "Chi2", "Exponential", "Gamma", "Gumbel", "Laplace", "Normal", "StudentT", "Uniform"]

EULER_GAMMA = 0.5772156649015329
_LOG_ROOT_TAU = math.log(math.tau) / 2


def open_uniform(shape: Shape, like: Tensor) -> Tensor:
    """Return uniform samples in (0, 1), whose quantiles are finite, with the dtype and device of `like`."""
    return rand(tuple(shape), dtype=like.dtype, device=like.device).clamp(min=finfo(like.dtype).eps / 2)


def log_beta(a: Tensor, b: Tensor) -> Tensor:
    """Return the logarithm of the beta function."""
    return a.lgamma() + b.lgamma() - (a + b).lgamma()


class _LocationScale(Distribution):
    """The distribution of ``loc + scale * z``. By default, z is drawn by inverting its distribution function."""

    arg_constraints: Constraints = {"loc": constraints.real, "scale": constraints.positive}
    support, has_rsample = constraints.real, True
    loc: Tensor
    scale: Tensor

    def __init__(self, loc: Operand, scale: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, loc=loc, scale=scale)

    def _standardized(self, value: Tensor) -> Tensor:
        return (self._st_checked(value) - self.loc) / self.scale

    @property
    def mean(self) -> Tensor:
        return self.loc

    @property
    def mode(self) -> Tensor:
        return self.loc

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.icdf(open_uniform(self._extended_shape(sample_shape), self.loc))


class Normal(_LocationScale):
    """The normal distribution with the mean `loc` and the standard deviation `scale`."""

    @property
    def variance(self) -> Tensor:
        return self.scale.square()

    @property
    def stddev(self) -> Tensor:
        return self.scale

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.loc + self.scale * _standard_normal(self._extended_shape(sample_shape), self.loc.dtype, self.loc.device)

    def log_prob(self, value: Tensor) -> Tensor:
        return -0.5 * self._standardized(value).square() - self.scale.log() - _LOG_ROOT_TAU

    def cdf(self, value: Tensor) -> Tensor:
        return 0.5 * (-math.sqrt(0.5) * self._standardized(value)).erfc()

    def icdf(self, value: Tensor) -> Tensor:
        return self.loc + self.scale * math.sqrt(2) * (2 * value - 1).erfinv()

    def entropy(self) -> Tensor:
        return self.scale.log() + (0.5 + _LOG_ROOT_TAU)


class Laplace(_LocationScale):
    """The Laplace distribution with the mean `loc` and the mean absolute deviation `scale`."""

    @property
    def variance(self) -> Tensor:
        return 2 * self.scale.square()

    def log_prob(self, value: Tensor) -> Tensor:
        return -self._standardized(value).abs() - (2 * self.scale).log()

    def cdf(self, value: Tensor) -> Tensor:
        z = self._standardized(value)
        return 0.5 - 0.5 * z.sign() * (-z.abs()).expm1()

    def icdf(self, value: Tensor) -> Tensor:
        return self.loc - self.scale * (value - 0.5).sign() * (-2 * (value - 0.5).abs()).log1p()

    def entropy(self) -> Tensor:
        return 1 + (2 * self.scale).log()


class Cauchy(_LocationScale):
    """The Cauchy distribution with the median `loc` and the half width at half maximum `scale`."""

    @property
    def mean(self) -> Tensor:
        return self.loc.new_full(self.batch_shape, math.nan)

    @property
    def variance(self) -> Tensor:
        return self.loc.new_full(self.batch_shape, math.inf)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.loc + self.scale * self.loc.new_empty(self._extended_shape(sample_shape)).cauchy_()

    def log_prob(self, value: Tensor) -> Tensor:
        return -self._standardized(value).square().log1p() - (math.pi * self.scale).log()

    def cdf(self, value: Tensor) -> Tensor:
        return 0.5 + self._standardized(value).atan() / math.pi

    def icdf(self, value: Tensor) -> Tensor:
        return self.loc + self.scale * (math.pi * (value - 0.5)).tan()

    def entropy(self) -> Tensor:
        return (4 * math.pi * self.scale).log()


class Gumbel(_LocationScale):
    """The Gumbel distribution of maxima, with the mode `loc`."""

    @property
    def mean(self) -> Tensor:
        return self.loc + EULER_GAMMA * self.scale

    @property
    def variance(self) -> Tensor:
        return math.pi**2 / 6 * self.scale.square()

    def log_prob(self, value: Tensor) -> Tensor:
        z = self._standardized(value)
        return -z - (-z).exp() - self.scale.log()

    def cdf(self, value: Tensor) -> Tensor:
        return (-(-self._standardized(value)).exp()).exp()

    def icdf(self, value: Tensor) -> Tensor:
        return self.loc - self.scale * (-value.log()).log()

    def entropy(self) -> Tensor:
        return self.scale.log() + (1 + EULER_GAMMA)


class StudentT(_LocationScale):
    """Student's t distribution with `df` degrees of freedom, shifted by `loc` and scaled by `scale`."""

    arg_constraints: Constraints = {"df": constraints.positive, **_LocationScale.arg_constraints}
    df: Tensor

    def __init__(self, df: Operand, loc: Operand = 0.0, scale: Operand = 1.0, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, df=df, loc=loc, scale=scale)

    def _log_normalizer(self) -> Tensor:
        return self.scale.log() + self.df.log() / 2 + log_beta(self.df / 2, self.df.new_full((), 0.5))

    @property
    def mean(self) -> Tensor:
        return self.loc.masked_fill(self.df <= 1, math.nan)

    @property
    def variance(self) -> Tensor:
        finite = self.scale.square() * self.df / (self.df - 2).masked_fill(self.df <= 2, 1)
        return finite.masked_fill(self.df <= 2, math.inf).masked_fill(self.df <= 1, math.nan)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        noise = _standard_normal(self._extended_shape(sample_shape), self.df.dtype, self.df.device)
        deviation = self.scale * Gamma(self.df / 2, self.df / 2, validate_args=False).rsample(sample_shape).rsqrt()
        return deviation * noise + self.loc

    def log_prob(self, value: Tensor) -> Tensor:
        return -(self.df + 1) / 2 * (self._standardized(value).square() / self.df).log1p() - self._log_normalizer()

    def entropy(self) -> Tensor:
        return (self.df + 1) / 2 * (((self.df + 1) / 2).digamma() - (self.df / 2).digamma()) + self._log_normalizer()


class Uniform(Distribution):
    """The uniform distribution on [low, high)."""

    arg_constraints: Constraints = {"low": constraints.dependent, "high": constraints.dependent}
    has_rsample = True
    low: Tensor
    high: Tensor

    def __init__(self, low: Operand, high: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, low=low, high=high)
        if self._validate_args and not (self.low < self.high).all():
            raise ValueError(f"low: must be less than high, but got {self.low} and {self.high}")

    @property
    def support(self) -> constraints.Constraint:
        """The interval from ``low`` to ``high``."""
        return constraints.interval(self.low, self.high)

    @property
    def mean(self) -> Tensor:
        return (self.low + self.high) / 2

    @property
    def mode(self) -> Tensor:
        return self.high * math.nan

    @property
    def variance(self) -> Tensor:
        return (self.high - self.low).square() / 12

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.icdf(rand(self._extended_shape(sample_shape), dtype=self.low.dtype, device=self.low.device))

    def log_prob(self, value: Tensor) -> Tensor:
        return ((self._st_checked(value) >= self.low) & (value < self.high)).to(self.low.dtype).log() - self.entropy()

    def cdf(self, value: Tensor) -> Tensor:
        return ((self._st_checked(value) - self.low) / (self.high - self.low)).clamp(0, 1)

    def icdf(self, value: Tensor) -> Tensor:
        return self.low + value * (self.high - self.low)

    def entropy(self) -> Tensor:
        return (self.high - self.low).log()


class Exponential(Distribution):
    """The exponential distribution with the mean 1 / `rate`."""

    arg_constraints: Constraints = {"rate": constraints.positive}
    support, has_rsample = constraints.nonnegative, True
    rate: Tensor

    def __init__(self, rate: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, rate=rate)

    @property
    def mean(self) -> Tensor:
        return 1 / self.rate

    @property
    def mode(self) -> Tensor:
        return self.rate.new_zeros(self.batch_shape)

    @property
    def variance(self) -> Tensor:
        return self.mean.square()

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.rate.new_empty(self._extended_shape(sample_shape)).exponential_() / self.rate

    def log_prob(self, value: Tensor) -> Tensor:
        return self.rate.log() - self.rate * self._st_checked(value)

    def cdf(self, value: Tensor) -> Tensor:
        return -(-self.rate * self._st_checked(value)).expm1()

    def icdf(self, value: Tensor) -> Tensor:
        return -(-value).log1p() / self.rate

    def entropy(self) -> Tensor:
        return 1 - self.rate.log()


class Gamma(Distribution):
    """The gamma distribution with the shape parameter `concentration` and the inverse scale `rate`. Samples are drawn on the CPU."""

    arg_constraints: Constraints = {"concentration": constraints.positive, "rate": constraints.positive}
    support, has_rsample = constraints.nonnegative, True
    concentration: Tensor
    rate: Tensor

    def __init__(self, concentration: Operand, rate: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, concentration=concentration, rate=rate)

    @property
    def mean(self) -> Tensor:
        return self.concentration / self.rate

    @property
    def mode(self) -> Tensor:
        return (self.concentration - 1).clamp(min=0) / self.rate

    @property
    def variance(self) -> Tensor:
        return self.mean / self.rate

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        standard = standard_gamma(self.concentration.expand(self._extended_shape(sample_shape))).to(self.rate)
        return (standard / self.rate).clamp(min=finfo(self.rate.dtype).tiny)

    def log_prob(self, value: Tensor) -> Tensor:
        a, value = self.concentration, self._st_checked(value)
        return a.xlogy(self.rate) + (a - 1).xlogy(value) - self.rate * value - a.lgamma()

    def cdf(self, value: Tensor) -> Tensor:
        a, x = (downloaded("Gamma.cdf", each).double() for each in (self.concentration, self.rate * self._st_checked(value)))
        tail = gamma_tail(a, x.clamp(finfo(x.dtype).tiny, 1e300), x < a + 1)
        return tail.where(x < a + 1, 1 - tail).masked_fill(x <= 0, 0).to(self.rate)

    def entropy(self) -> Tensor:
        a = self.concentration
        return a + a.lgamma() + (1 - a) * a.digamma() - self.rate.log()


class Chi2(Gamma):
    """The chi-squared distribution with `df` degrees of freedom."""

    def __init__(self, df: Operand, validate_args: Validate = None) -> None:
        super().__init__(df / 2, 0.5, validate_args)

    @property
    def df(self) -> Tensor:
        """The degrees of freedom."""
        return 2 * self.concentration


class Beta(Distribution):
    """The beta distribution, whose density is proportional to ``x ** (concentration1 - 1) * (1 - x) ** (concentration0 - 1)``."""

    arg_constraints: Constraints = {"concentration1": constraints.positive, "concentration0": constraints.positive}
    support, has_rsample = constraints.unit_interval, True
    concentration1: Tensor
    concentration0: Tensor

    def __init__(self, concentration1: Operand, concentration0: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, concentration1=concentration1, concentration0=concentration0)

    @property
    def mean(self) -> Tensor:
        return self.concentration1 / (self.concentration1 + self.concentration0)

    @property
    def mode(self) -> Tensor:
        a, b = (self.concentration1 - 1).clamp(min=0), (self.concentration0 - 1).clamp(min=0)
        return a / (a + b)

    @property
    def variance(self) -> Tensor:
        return self.mean * (1 - self.mean) / (self.concentration1 + self.concentration0 + 1)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        both = stack([self.concentration1, self.concentration0], -1)
        return sample_dirichlet(both.expand(*self._extended_shape(sample_shape), 2))[..., 0]

    def log_prob(self, value: Tensor) -> Tensor:
        a, b, value = broadcast_all(self.concentration1, self.concentration0, self._st_checked(value))
        return (a - 1).xlogy(value) + (b - 1).xlogy(1 - value) - log_beta(self.concentration1, self.concentration0)

    def entropy(self) -> Tensor:
        a, b = self.concentration1, self.concentration0
        return log_beta(a, b) - (a - 1) * a.digamma() - (b - 1) * b.digamma() + (a + b - 2) * (a + b).digamma()
