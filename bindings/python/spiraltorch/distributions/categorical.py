# SPDX-License-Identifier: AGPL-3.0-or-later
"""The categorical distribution."""
from __future__ import annotations

import typing

from .._core.dtypes import finfo, int64, numpy
from .._tensor.random import multinomial
from .._tensor.tensor import Tensor

__all__ = ["Categorical"]


class Categorical:
    """A distribution over the classes 0 to n - 1, given by either `probs` or `logits` along the last axis.

    Neither needs to be normalized. The arguments are always validated, and `validate_args` is ignored.
    """

    def __init__(self, probs: typing.Optional[Tensor] = None, logits: typing.Optional[Tensor] = None,
                 validate_args: typing.Any = None) -> None:
        given = probs if probs is not None else logits
        if given is None or (probs is not None and logits is not None):
            raise ValueError("Categorical: give either probs or logits")
        if given.ndim < 1:
            raise ValueError("Categorical: probs or logits must have at least one axis, for the classes")
        if probs is not None and not ((probs.numpy() >= 0).all() and probs.numpy().any(-1).all()):
            raise ValueError("probs: has NaN or numbers below 0, or a row of zeros")
        if logits is not None and numpy.isnan(logits.detach().numpy()).any():
            raise ValueError("logits: has NaN")
        if probs is not None:
            self.probs = probs / probs.sum(-1, keepdim=True)
            # A weight of 0 would have no logarithm, and its gradient be infinite.
            least = finfo(probs.dtype).eps
            self.logits = self.probs.clamp(least, 1 - least).log()
        else:
            self.logits = typing.cast(Tensor, logits).log_softmax(-1)
            self.probs = self.logits.exp()

    @property
    def batch_shape(self) -> typing.Tuple[int, ...]:
        """The shape of ``probs`` without its last axis."""
        return self.probs.shape[:-1]

    def sample(self, sample_shape: typing.Sequence[int] = ()) -> Tensor:
        """Return random class indices, with the shape ``(*sample_shape, *batch_shape)``."""
        shape = tuple(sample_shape)
        count = int(numpy.prod(shape))
        drawn = multinomial(self.probs.detach().reshape(-1, self.probs.shape[-1]), count, replacement=True)
        return drawn.t().reshape(*shape, *self.batch_shape)

    def log_prob(self, value: Tensor) -> Tensor:
        """Return the log-probability of each class index in `value`, which is broadcast against ``batch_shape``."""
        classes = self.probs.shape[-1]
        places = value.numpy()
        if not ((places >= 0) & (places < classes) & (places == numpy.floor(places))).all():
            raise ValueError(f"value: has an invalid class; expected integers from 0 to {classes - 1}")
        shape = numpy.broadcast_shapes(value.shape, self.batch_shape)
        logits = self.logits if shape == self.batch_shape else self.logits.expand(*shape, classes)
        return logits.gather(-1, value.to(int64).expand(shape).unsqueeze(-1)).squeeze(-1)

    def entropy(self) -> Tensor:
        """Return the entropy in nats, with the shape ``batch_shape``."""
        least = finfo(self.logits.dtype).min
        return -(self.logits.clamp(min=least) * self.probs).sum(-1)
