# SPDX-License-Identifier: AGPL-3.0-or-later
"""Products and mixtures of other distributions."""
from __future__ import annotations

import copy
import typing

from .._tensor.tensor import Tensor
from . import constraints
from .categorical import Categorical
from .distribution import Distribution, Validate
from .parameters import Shape, _sum_rightmost

__all__ = ["Independent", "MixtureSameFamily"]


class Independent(Distribution):
    """`base_distribution` with its last `reinterpreted_batch_ndims` batch axes as part of the event: ``log_prob`` sums over them."""

    def __init__(self, base_distribution: Distribution, reinterpreted_batch_ndims: int, validate_args: Validate = None) -> None:
        batch, support = base_distribution.batch_shape, base_distribution.support
        if not 0 <= reinterpreted_batch_ndims <= len(batch):
            raise ValueError(f"reinterpreted_batch_ndims: {reinterpreted_batch_ndims}, but the batch shape is {batch}")
        self.base_dist, self.reinterpreted_batch_ndims = base_distribution, reinterpreted_batch_ndims
        self.has_rsample, kept = base_distribution.has_rsample, len(batch) - reinterpreted_batch_ndims
        self.support = None if support is None else constraints.independent(support, reinterpreted_batch_ndims)
        super().__init__(batch[:kept], (*batch[kept:], *base_distribution.event_shape), validate_args)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.base_dist}, {self.reinterpreted_batch_ndims})"

    def _st_expanded(self, batch_shape: tuple[int, ...]) -> dict[str, typing.Any]:
        return {"base_dist": self.base_dist.expand(batch_shape + self.event_shape[:self.reinterpreted_batch_ndims])}

    @property
    def mean(self) -> Tensor:
        return self.base_dist.mean

    @property
    def mode(self) -> Tensor:
        return self.base_dist.mode

    @property
    def variance(self) -> Tensor:
        return self.base_dist.variance

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        return self.base_dist.sample(sample_shape)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return self.base_dist.rsample(sample_shape)

    def log_prob(self, value: Tensor) -> Tensor:
        return _sum_rightmost(self.base_dist.log_prob(value), self.reinterpreted_batch_ndims)

    def entropy(self) -> Tensor:
        return _sum_rightmost(self.base_dist.entropy(), self.reinterpreted_batch_ndims)


class MixtureSameFamily(Distribution):
    """A mixture of the distributions along the last batch axis of `component_distribution`, with the weights of a ``Categorical``."""

    def __init__(self, mixture_distribution: Categorical, component_distribution: Distribution, validate_args: Validate = None) -> None:
        if not isinstance(mixture_distribution, Categorical):
            raise ValueError(f"mixture_distribution: expected a Categorical, but got {type(mixture_distribution).__name__}")
        if component_distribution.batch_shape[-1:] != mixture_distribution.param_shape[-1:]:
            raise ValueError(f"component_distribution: has the batch shape {component_distribution.batch_shape}, but the weights have the "
                             f"shape {mixture_distribution.param_shape}; the last sizes must be equal")
        self.mixture_distribution, self.component_distribution = mixture_distribution, component_distribution
        super().__init__(component_distribution.batch_shape[:-1], component_distribution.event_shape, validate_args)
        self._axis = -1 - len(self.event_shape)  # of the components

    def _st_expanded(self, batch_shape: tuple[int, ...]) -> dict[str, typing.Any]:
        components = self.component_distribution
        return {"mixture_distribution": self.mixture_distribution.expand(batch_shape),
                "component_distribution": components.expand(batch_shape + components.batch_shape[-1:])}

    def _average(self, values: Tensor) -> Tensor:
        probs = self.mixture_distribution.probs
        return (probs.reshape(*probs.shape, *[1] * len(self.event_shape)) * values).sum(self._axis)

    @property
    def mean(self) -> Tensor:
        return self._average(self.component_distribution.mean)

    @property
    def variance(self) -> Tensor:
        components = self.component_distribution
        return self._average(components.variance + (components.mean - self.mean.unsqueeze(self._axis)).square())

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        chosen = self.mixture_distribution.expand(self.batch_shape).sample(sample_shape)
        values = self.component_distribution.sample(sample_shape)
        return values.take_along_dim(chosen.reshape(*chosen.shape, *[1] * -self._axis), self._axis).squeeze(self._axis)

    def log_prob(self, value: Tensor) -> Tensor:
        components, value = copy.copy(self.component_distribution), self._st_checked(value).unsqueeze(self._axis)
        if self._validate_args and components.support is not None and not components.support.check(value).any(-1).all():
            raise ValueError(f"value: is outside the support of all components, which is {components.support!r}")
        components._validate_args = False  # the value may be outside the support of some
        return (components.log_prob(value) + self.mixture_distribution.logits.log_softmax(-1)).logsumexp(-1)

    def cdf(self, value: Tensor) -> Tensor:
        return self._average(self.component_distribution.cdf(value.unsqueeze(self._axis)))
