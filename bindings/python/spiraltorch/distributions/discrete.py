# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions over counts, and the continuous relaxation of a coin flip. Samples have the floating-point type of the parameters."""
from __future__ import annotations

import typing

from .._core.grad_mode import no_grad
from .._tensor.functions import arange
from .._tensor.tensor import Tensor
from . import constraints
from .continuous import Gamma, open_uniform
from .distribution import Constraints, Distribution, Validate
from .parameters import Operand, Shape, draw, _inside_unit_interval, _known_parameter, lazy_property, probs_to_logits, softplus

__all__ = ["Bernoulli", "Binomial", "Geometric", "NegativeBinomial", "Poisson", "RelaxedBernoulli"]

_Optional = typing.Optional[Operand]


def _times(count: Tensor, logarithm: Tensor) -> Tensor:
    """Return the product, where 0 times minus infinity is 0."""
    return count * logarithm.where((count != 0) | logarithm.isfinite(), 0)


class _Trials(Distribution):
    """A distribution with a probability of success, which is given as either `probs` or the log-odds `logits`."""

    arg_constraints: Constraints = {"probs": constraints.unit_interval, "logits": constraints.real}
    support: typing.Any = constraints.nonnegative_integer

    def __init__(self, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        self._set_trials(probs, logits, validate_args)

    def _set_trials(self, probs: Operand | None, logits: Operand | None, validate_args: Validate, **others: Operand) -> None:
        if (probs is None) == (logits is None):
            raise ValueError(f"{type(self).__name__}: give either probs or logits")
        self._st_set_parameters(validate_args, **{"logits": logits} if probs is None else {"probs": probs}, **others)

    @lazy_property
    def probs(self) -> Tensor:
        """The probability of success."""
        return self.logits.sigmoid()

    @lazy_property
    def logits(self) -> Tensor:
        """The log-odds of success."""
        return probs_to_logits(self.probs, is_binary=True)

    @property
    def param_shape(self) -> Shape:
        """The shape of ``probs``."""
        return self.batch_shape

    def _log_sequence(self, successes: Tensor, failures: Tensor) -> Tensor:
        """Return the log-probability of one order of these outcomes."""
        return _times(successes, -softplus(-self.logits)) + _times(failures, -softplus(self.logits))


class Bernoulli(_Trials):
    """1 with the probability `probs`, or with the log-odds `logits`, and otherwise 0."""

    support, has_enumerate_support = constraints.boolean, True

    @property
    def mean(self) -> Tensor:
        return self.probs

    @property
    def mode(self) -> Tensor:
        return (self.probs >= 0.5).to(self.probs.dtype).masked_fill(self.probs == 0.5, float("nan"))

    @property
    def variance(self) -> Tensor:
        return self.probs * (1 - self.probs)

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return self.probs.data.expand(self._extended_shape(sample_shape)).bernoulli()

    def log_prob(self, value: Tensor) -> Tensor:
        value = self._st_checked(value).to(self.logits.dtype)
        return self._log_sequence(value, 1 - value)

    def enumerate_support(self, expand: bool = True) -> Tensor:
        return self._st_enumerated(_known_parameter(self).new_tensor([0, 1]), expand)

    def entropy(self) -> Tensor:
        return -self._log_sequence(self.probs, 1 - self.probs)


class Binomial(_Trials):
    """The number of successes in `total_count` trials."""

    arg_constraints: Constraints = {"total_count": constraints.nonnegative_integer, **_Trials.arg_constraints}
    has_enumerate_support = True
    total_count: Tensor

    def __init__(self, total_count: Operand = 1, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        self._set_trials(probs, logits, validate_args, total_count=total_count)
        self.total_count = self.total_count.to(_known_parameter(self).dtype)

    @property
    def support(self) -> constraints.Constraint:
        """The integers from 0 to ``total_count``."""
        return constraints.integer_interval(0, self.total_count)

    @property
    def mean(self) -> Tensor:
        return self.total_count * self.probs

    @property
    def mode(self) -> Tensor:
        return ((self.total_count + 1) * self.probs).floor().minimum(self.total_count)

    @property
    def variance(self) -> Tensor:
        return self.mean * (1 - self.probs)

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        shape = self._extended_shape(sample_shape)
        return draw("binomial", self.probs, self.total_count.long().expand(shape), self.probs.expand(shape))

    def log_prob(self, value: Tensor) -> Tensor:
        failures = self.total_count - self._st_checked(value)
        return (self.total_count + 1).lgamma() - (value + 1).lgamma() - (failures + 1).lgamma() + self._log_sequence(value, failures)

    def enumerate_support(self, expand: bool = True) -> Tensor:
        if self.total_count.min() != self.total_count.max():
            raise NotImplementedError("total_count: must be the same throughout the batch to enumerate the support")
        return self._st_enumerated(arange(int(self.total_count.max()) + 1).to(_known_parameter(self)), expand)

    def entropy(self) -> Tensor:
        log_probs = self.log_prob(self.enumerate_support(False))
        return -(log_probs.exp() * log_probs).sum(0)


class Geometric(_Trials):
    """The number of failures before the first success."""

    _st_has_given_probs = False

    def __init__(self, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        super().__init__(probs, logits, validate_args)
        self._st_has_given_probs = probs is not None
        if self._validate_args and probs is not None and not (self.probs > 0).all():
            raise ValueError(f"probs: Geometric requires positive numbers, but got {self.probs}")

    def _log_sequence(self, successes: Tensor, failures: Tensor) -> Tensor:
        if not self._st_has_given_probs:
            return super()._log_sequence(successes, failures)

        # Derived logits are clamped, which would lose small probabilities. The mask avoids 0 times infinity, also in the gradient.
        probs = self.probs.where((self.probs != 1) | (failures != 0), 0)
        return successes * self.probs.log() + failures * (-probs).log1p()

    @property
    def mean(self) -> Tensor:
        return 1 / self.probs - 1

    @property
    def mode(self) -> Tensor:
        return self.probs.new_zeros(self.batch_shape)

    @property
    def variance(self) -> Tensor:
        return self.mean / self.probs

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return (open_uniform(self._extended_shape(sample_shape), self.probs).log() / (-self.probs.data).log1p()).floor()

    def log_prob(self, value: Tensor) -> Tensor:
        return self._log_sequence(_known_parameter(self).new_ones(()), self._st_checked(value))

    def entropy(self) -> Tensor:
        return -self._log_sequence(self.probs, 1 - self.probs) / self.probs


class NegativeBinomial(_Trials):
    """The number of successes before `total_count` failures. `total_count` need not be an integer."""

    arg_constraints: Constraints = {"total_count": constraints.nonnegative, "probs": constraints.half_open_interval(0, 1),
                                    "logits": constraints.real}
    total_count: Tensor

    def __init__(self, total_count: Operand, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        self._set_trials(probs, logits, validate_args, total_count=total_count)
        self.total_count = self.total_count.to(_known_parameter(self).dtype)

    @property
    def mean(self) -> Tensor:
        return self.total_count * self.logits.exp()

    @property
    def mode(self) -> Tensor:
        return ((self.total_count - 1) * self.logits.exp()).floor().clamp(min=0)

    @property
    def variance(self) -> Tensor:
        return self.mean / (-self.logits).sigmoid()

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        with no_grad():
            rate = Gamma(self.total_count, (-self.logits).exp(), validate_args=False).sample(sample_shape)
        return draw("poisson", rate, rate)

    def log_prob(self, value: Tensor) -> Tensor:
        count, value = self.total_count, self._st_checked(value)
        orders = (count + value).lgamma() - (value + 1).lgamma() - count.lgamma()
        return orders.masked_fill(count + value == 0, 0) + self._log_sequence(value, count)


class Poisson(Distribution):
    """The Poisson distribution with the mean `rate`."""

    arg_constraints: Constraints = {"rate": constraints.nonnegative}
    support = constraints.nonnegative_integer
    rate: Tensor

    def __init__(self, rate: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, rate=rate)

    @property
    def mean(self) -> Tensor:
        return self.rate

    @property
    def mode(self) -> Tensor:
        return self.rate.floor()

    @property
    def variance(self) -> Tensor:
        return self.rate

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return draw("poisson", self.rate, self.rate.expand(self._extended_shape(sample_shape)))

    def log_prob(self, value: Tensor) -> Tensor:
        return self._st_checked(value).xlogy(self.rate) - self.rate - (value + 1).lgamma()


class RelaxedBernoulli(_Trials):
    """The binary Concrete distribution on (0, 1) (Maddison and others, 2017). It approaches ``Bernoulli`` as `temperature` goes to 0."""

    support, has_rsample = constraints.unit_interval, True

    def __init__(self, temperature: Operand, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        super().__init__(probs, logits, validate_args)
        self.temperature = temperature if isinstance(temperature, Tensor) else _known_parameter(self).new_tensor(temperature)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        noise = open_uniform(self._extended_shape(sample_shape), self.logits).logit()
        return _inside_unit_interval(((self.logits + noise) / self.temperature).sigmoid())

    def log_prob(self, value: Tensor) -> Tensor:
        value = _inside_unit_interval(self._st_checked(value))
        noise = self.temperature * value.logit() - self.logits
        return self.temperature.log() - softplus(noise) - softplus(-noise) - value.log() - (-value).log1p()
