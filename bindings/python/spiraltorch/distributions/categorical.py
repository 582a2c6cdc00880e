# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions over classes."""
from __future__ import annotations

import math
import typing

from .. import _engine
from .._core.dtypes import finfo, int64
from .._tensor.base import Size
from .._tensor.functions import arange, as_tensor, broadcast_shapes, eye, multinomial
from .._tensor.tensor import Tensor
from . import constraints
from .continuous import open_uniform
from .distribution import Constraints, Distribution, Validate
from .parameters import Operand, Shape, _known_parameter, lazy_property, probs_to_logits

__all__ = ["Categorical", "Multinomial", "OneHotCategorical", "OneHotCategoricalStraightThrough", "RelaxedOneHotCategorical"]

_Optional = typing.Optional[Tensor]


def _fingerprint(x: Tensor) -> int | None:
    """Return a number that changes when `x` is written to or replaced, or None if it has no elements to watch."""
    return None if x.is_meta else _engine.fingerprint([x], False)


class _Classes(Distribution):
    """A distribution with the probabilities of n classes, given by either `probs` or `logits` along the last axis."""

    arg_constraints: Constraints = {"probs": constraints.dependent(event_dim=1), "logits": constraints.dependent(event_dim=1)}
    _st_normalized: int | None = None  # the fingerprint of ``logits`` as the constructor normalized them

    def __init__(self, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        given, name = probs if probs is not None else logits, type(self).__name__
        if given is None or (probs is not None and logits is not None):
            raise ValueError(f"{name}: give either probs or logits")
        if not isinstance(given, Tensor) or given.ndim < 1:
            raise ValueError(f"{name}: probs or logits must be a tensor with at least one axis, for the classes")
        super().__init__(given.shape[:-1], () if isinstance(self, Categorical) else given.shape[-1:], validate_args)

        vars(self).pop("probs" if probs is None else "logits", None)  # subclasses call the constructor again to apply a mask
        if probs is None:
            if self._validate_args and given.isnan().any():
                raise ValueError("logits: has NaN")
            self.logits = given.log_softmax(-1)
            self._st_normalized = _fingerprint(self.logits)
        else:
            if self._validate_args and not ((probs >= 0).all() and probs.any(-1).all()):
                raise ValueError("probs: has NaN or numbers below 0, or a row of zeros")
            self.probs = probs / probs.sum(-1, keepdim=True)

    @lazy_property
    def probs(self) -> Tensor:
        """The probability of each class."""
        # Normalizing twice would change the last bits, and with them some of the draws for a seed.
        return self.logits.exp() if self._st_has_normalized_logits() else self.logits.softmax(-1)

    @lazy_property
    def logits(self) -> Tensor:
        """The logarithm of ``probs``."""
        return probs_to_logits(self.probs)

    def _st_has_normalized_logits(self) -> bool:
        return "logits" in vars(self) and self._st_normalized == _fingerprint(self.logits)

    def _st_expanded(self, batch_shape: tuple[int, ...]) -> dict[str, typing.Any]:
        expanded = super()._st_expanded(batch_shape)
        if "logits" in expanded and self._st_has_normalized_logits():
            expanded["_st_normalized"] = _fingerprint(expanded["logits"])
        return expanded

    @property
    def batch_shape(self) -> Size:
        """The shape of ``probs`` without its last axis."""
        return Size(self.param_shape[:-1])

    @property
    def param_shape(self) -> Shape:
        """The shape of ``probs``."""
        return _known_parameter(self).shape

    @property
    def _num_events(self) -> int:
        return int(self.param_shape[-1])

    def _st_draw_classes(self, sample_shape: Shape) -> Tensor:
        shape = self._extended_shape(sample_shape)[:len(sample_shape) + len(self.batch_shape)]
        drawn = multinomial(self.probs.detach().reshape(-1, self._num_events), math.prod(sample_shape), replacement=True)
        return drawn.t().reshape(shape)

    def _st_log_prob_of_classes(self, classes: Tensor) -> Tensor:
        shape = tuple(broadcast_shapes(classes.shape, self.batch_shape))
        logits = self.logits if shape == self.batch_shape else self.logits.expand(*shape, self._num_events)
        return logits.gather(-1, classes.to(int64).expand(shape).unsqueeze(-1)).squeeze(-1)

    def _st_entropy_of_classes(self) -> Tensor:
        return -(self.logits.clamp(min=finfo(self.logits.dtype).min) * self.probs).sum(-1)


class Categorical(_Classes):
    """A distribution over the classes 0 to n - 1, given by `probs` or `logits` along the last axis. Neither needs to be normalized."""

    has_enumerate_support = True

    @property
    def support(self) -> typing.Any:
        """The integers from 0 to n - 1."""
        return constraints.integer_interval(0, self._num_events - 1)

    @property
    def mean(self) -> Tensor:
        return self.probs.new_full(self.batch_shape, math.nan)

    @property
    def mode(self) -> Tensor:
        return self.probs.argmax(-1)

    @property
    def variance(self) -> Tensor:
        return self.mean

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return self._st_draw_classes(sample_shape)

    def log_prob(self, value: Tensor) -> Tensor:
        value = as_tensor(value)
        if self._validate_args and not self.support.check(value).all():
            raise ValueError(f"value: has an invalid class; expected integers from 0 to {self._num_events - 1}")
        return self._st_log_prob_of_classes(value)

    def enumerate_support(self, expand: bool = True) -> Tensor:
        return self._st_enumerated(arange(self._num_events, device=_known_parameter(self).device), expand)

    def entropy(self) -> Tensor:
        return self._st_entropy_of_classes()


class OneHotCategorical(_Classes):
    """Like ``Categorical``, but a value is a one-hot vector."""

    support, has_enumerate_support = constraints.one_hot, True

    def _one_hot(self, classes: Tensor) -> Tensor:
        return (classes.unsqueeze(-1) == arange(self._num_events, device=classes.device)).to(self.probs.dtype)

    @property
    def mean(self) -> Tensor:
        return self.probs

    @property
    def mode(self) -> Tensor:
        return self._one_hot(self.probs.argmax(-1))

    @property
    def variance(self) -> Tensor:
        return self.probs * (1 - self.probs)

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return self._one_hot(self._st_draw_classes(sample_shape))

    def log_prob(self, value: Tensor) -> Tensor:
        return self._st_log_prob_of_classes(self._st_checked(value).argmax(-1))

    def enumerate_support(self, expand: bool = True) -> Tensor:
        return self._st_enumerated(eye(self._num_events).to(_known_parameter(self)), expand)

    def entropy(self) -> Tensor:
        return self._st_entropy_of_classes()


class OneHotCategoricalStraightThrough(OneHotCategorical):
    """A ``OneHotCategorical`` whose ``rsample`` passes the gradient on to the probabilities (Bengio and others, 2013)."""

    has_rsample = True

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.sample(sample_shape) + (self.probs - self.probs.detach())


class Multinomial(_Classes):
    """The number of times that each class occurs in `total_count` draws. ``log_prob`` also takes counts with a smaller sum."""

    def __init__(self, total_count: int = 1, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        super().__init__(probs, logits, validate_args)
        self.total_count, self.support = total_count, constraints.multinomial(total_count)

    @property
    def mean(self) -> Tensor:
        return self.total_count * self.probs

    @property
    def variance(self) -> Tensor:
        return self.mean * (1 - self.probs)

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        counts = self.probs.new_zeros(self._extended_shape(sample_shape), dtype=int64)
        classes = self._st_draw_classes((self.total_count, *sample_shape)).movedim(0, -1)
        return counts.scatter_add(-1, classes, classes.new_ones(classes.shape)).to(self.probs.dtype)

    def log_prob(self, value: Tensor) -> Tensor:
        value = self._st_checked(value).to(self.logits.dtype)
        orders = (value.sum(-1) + 1).lgamma() - (value + 1).lgamma().sum(-1)
        return orders + (value * self.logits.where((value != 0) | self.logits.isfinite(), 0)).sum(-1)


class RelaxedOneHotCategorical(_Classes):
    """The Concrete or Gumbel-softmax distribution (Maddison and others, 2017). Samples approach one-hot as `temperature` goes to 0."""

    support, has_rsample = constraints.simplex, True

    def __init__(self, temperature: Operand, probs: _Optional = None, logits: _Optional = None, validate_args: Validate = None) -> None:
        super().__init__(probs, logits, validate_args)
        self.temperature = temperature if isinstance(temperature, Tensor) else _known_parameter(self).new_tensor(temperature)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        noise = -(-open_uniform(self._extended_shape(sample_shape), self.logits).log()).log()
        return ((self.logits + noise) / self.temperature).softmax(-1).clamp(min=finfo(noise.dtype).tiny)

    def log_prob(self, value: Tensor) -> Tensor:
        count, logarithm = self._num_events, self._st_checked(value).log()
        scores = (self.logits - self.temperature * logarithm).log_softmax(-1)
        return (scores - logarithm).sum(-1) + (count - 1) * self.temperature.log() + math.lgamma(count)
