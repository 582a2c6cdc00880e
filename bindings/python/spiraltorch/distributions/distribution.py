# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of probability distributions."""
from __future__ import annotations

import copy
import functools
import typing

from .._core.grad_mode import no_grad
from .._tensor.base import Size
from .._tensor.functions import as_tensor, broadcast_shapes
from .._tensor.operators.primitives import float_dtype
from .._tensor.tensor import Tensor
from . import constraints
from .parameters import Operand, Shape, broadcast_all

__all__ = ["Distribution"]

Constraints = typing.Mapping[str, constraints.Constraint]
Validate = typing.Optional[bool]


class Distribution:
    """The base class of probability distributions.

    An instance is a batch of distributions with the shape ``batch_shape``, each over values with the shape ``event_shape``. Samples have
    the shape ``(*sample_shape, *batch_shape, *event_shape)``. Unless `validate_args` is False, parameters outside ``arg_constraints`` and
    values outside ``support`` raise ValueError. A statistic that a distribution does not define raises NotImplementedError.

    Of `probs` and `logits`, the one that was not given is derived at its first use, and then cached. An edit of the given one before
    that, such as masking ``logits``, therefore applies to both.
    """

    arg_constraints: Constraints = {}
    support: typing.Any = None
    has_rsample = False
    has_enumerate_support = False
    _validate_args = True
    _batch_shape = _event_shape = Size()

    def __init__(self, batch_shape: Shape = (), event_shape: Shape = (), validate_args: Validate = None) -> None:
        self._batch_shape, self._event_shape = Size(batch_shape), Size(event_shape)
        if validate_args is not None:
            self._validate_args = validate_args
        for name, constraint in self.arg_constraints.items() if self._validate_args else ():
            is_lazy = name not in vars(self) and isinstance(getattr(type(self), name, None), functools.cached_property)
            if not (is_lazy or constraints.is_dependent(constraint) or constraint.check(as_tensor(getattr(self, name))).all()):
                raise ValueError(f"{name}: {type(self).__name__} requires {constraint!r}, but got {getattr(self, name)}")

    def _st_set_parameters(self, validate_args: Validate, **parameters: Operand) -> None:
        """Initialize a distribution over scalars, whose parameters broadcast to the batch shape."""
        values = [x.to(float_dtype(x)) for x in broadcast_all(*parameters.values())]
        vars(self).update(zip(parameters, values, strict=True))
        Distribution.__init__(self, values[0].shape, (), validate_args)

    @staticmethod
    def set_default_validate_args(value: bool) -> None:
        """Set whether distributions validate their arguments by default. On a GPU, each validation waits for the device."""
        Distribution._validate_args = bool(value)

    def __repr__(self) -> str:
        given = {name: vars(self)[name] for name in self.arg_constraints if name in vars(self)}
        return f"{type(self).__name__}({', '.join(f'{name}: {x if x.numel() == 1 else x.shape}' for name, x in given.items())})"

    def _st_undefined(self, name: str) -> NotImplementedError:
        return NotImplementedError(f"{type(self).__name__} has no {name}")

    @property
    def batch_shape(self) -> Size:
        """The shape of the batch of distributions."""
        return self._batch_shape

    @property
    def event_shape(self) -> Size:
        """The shape of one value."""
        return self._event_shape

    @property
    def mean(self) -> Tensor:
        """The expected value."""
        raise self._st_undefined("mean")

    @property
    def mode(self) -> Tensor:
        """The most probable value."""
        raise self._st_undefined("mode")

    @property
    def variance(self) -> Tensor:
        """The variance of each element."""
        raise self._st_undefined("variance")

    @property
    def stddev(self) -> Tensor:
        """The standard deviation of each element."""
        return self.variance.sqrt()

    def expand(self, batch_shape: Shape, _instance: Distribution | None = None) -> typing.Any:
        """Return this distribution with its parameters broadcast to `batch_shape`."""
        result = copy.copy(self) if _instance is None else _instance
        vars(result).update({**vars(self), **vars(result), **self._st_expanded(tuple(batch_shape)), "_batch_shape": Size(batch_shape)})
        return result

    def _st_expanded(self, batch_shape: tuple[int, ...]) -> dict[str, typing.Any]:
        """Return the attributes that ``expand`` changes."""
        return {name: x.expand(batch_shape + x.shape[x.ndim - constraint.event_dim:])
                for name, constraint in self.arg_constraints.items() if (x := vars(self).get(name)) is not None}

    def _get_checked_instance(self, cls: type, _instance: Distribution | None = None) -> typing.Any:
        """Return the object that a subclass's own ``expand`` fills."""
        return self.__new__(type(self)) if _instance is None else _instance

    def _extended_shape(self, sample_shape: Shape = ()) -> Size:
        if not hasattr(sample_shape, "__iter__"):
            raise TypeError(f"sample_shape: {sample_shape!r}; expected a shape, such as ({sample_shape!r},)")
        return Size((*sample_shape, *self.batch_shape, *self.event_shape))

    def _validate_sample(self, value: Tensor) -> None:
        if not isinstance(value, Tensor):
            raise ValueError(f"value: expected a tensor, but got {type(value).__name__}; use tensor(...)")
        if value.shape[value.ndim - len(self.event_shape):] != self.event_shape:
            raise ValueError(f"value: has shape {value.shape}, which does not end with the event shape {self.event_shape}")
        broadcast_shapes(value.shape, self._extended_shape())
        if self.support is not None and not self.support.check(value).all():
            raise ValueError(f"value: {type(self).__name__} has the support {self.support!r}, but got {value}")

    def _st_checked(self, value: Tensor) -> Tensor:
        if self._validate_args:
            self._validate_sample(value)
        return value

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        """Return random values, without a gradient."""
        with no_grad():
            return self.rsample(sample_shape)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        """Return random values that are differentiable with respect to the parameters. ``has_rsample`` says whether this exists."""
        raise self._st_undefined("rsample")

    def sample_n(self, n: int) -> Tensor:
        """Return ``sample((n,))``."""
        return self.sample((n,))

    def log_prob(self, value: Tensor) -> Tensor:
        """Return the logarithm of the density or probability of `value`, which is broadcast against ``batch_shape``."""
        raise self._st_undefined("log_prob")

    def cdf(self, value: Tensor) -> Tensor:
        """Return the probability of values up to `value`."""
        raise self._st_undefined("cdf")

    def icdf(self, value: Tensor) -> Tensor:
        """Return the quantile for the probability `value`."""
        raise self._st_undefined("icdf")

    def enumerate_support(self, expand: bool = True) -> Tensor:
        """Return all possible values along a new first axis. Without `expand`, the batch axes have size 1."""
        raise self._st_undefined("enumerate_support")

    def _st_enumerated(self, values: Tensor, expand: bool) -> Tensor:
        values = values.reshape(-1, *[1] * len(self.batch_shape), *self.event_shape)
        return values.expand(self._extended_shape([len(values)])) if expand else values

    def entropy(self) -> Tensor:
        """Return the entropy in nats, with the shape ``batch_shape``."""
        raise self._st_undefined("entropy")

    def perplexity(self) -> Tensor:
        """Return the exponential of the entropy."""
        return self.entropy().exp()
