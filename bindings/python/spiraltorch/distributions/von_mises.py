# SPDX-License-Identifier: AGPL-3.0-or-later
"""The von Mises distribution of angles."""
from __future__ import annotations

import math

from .._core.dtypes import float64
from .._core.placement import downloaded
from .._tensor.functions import arange
from .._tensor.random import source_of
from .._tensor.tensor import Tensor
from . import constraints
from .distribution import Constraints, Distribution, Validate
from .parameters import Operand, Shape

__all__ = ["VonMises"]

_NODES = 32


def _scaled_bessel(order: int, x: Tensor) -> Tensor:
    """Return ``exp(-x) I_order(x)`` in float64, by the midpoint rule on its integral over [0, pi].

    For large x, the integrand is a narrow peak at 0, so the range ends where it has fallen below the rounding error.
    """
    x = x.double().unsqueeze(-1)
    end = (14 / x.data.sqrt()).clamp(max=math.pi)
    angles = (arange(_NODES, dtype=float64, device=x.device) + 0.5) / _NODES * end
    return ((-2 * x * (angles / 2).sin().square()).exp() * (order * angles).cos() * end).mean(-1) / math.pi


class VonMises(Distribution):
    """The distribution of angles in [-pi, pi) with a density proportional to ``exp(concentration * cos(value - loc))``."""

    arg_constraints: Constraints = {"loc": constraints.real, "concentration": constraints.positive}
    support = constraints.real
    loc: Tensor
    concentration: Tensor

    def __init__(self, loc: Operand, concentration: Operand, validate_args: Validate = None) -> None:
        self._st_set_parameters(validate_args, loc=loc, concentration=concentration)

    @property
    def mean(self) -> Tensor:
        return self.loc

    @property
    def mode(self) -> Tensor:
        return self.loc

    @property
    def variance(self) -> Tensor:
        """The circular variance, which is between 0 and 1."""
        return (1 - _scaled_bessel(1, self.concentration) / _scaled_bessel(0, self.concentration)).to(self.loc.dtype)

    def sample(self, sample_shape: Shape = ()) -> Tensor:
        parameters = (downloaded("VonMises", x).numpy() for x in (self.loc, self.concentration))
        return self.loc.new_tensor(source_of().numpy_rng().vonmises(*parameters, tuple(self._extended_shape(sample_shape))))

    def log_prob(self, value: Tensor) -> Tensor:
        normalizer = (math.tau * _scaled_bessel(0, self.concentration)).log().to(self.loc.dtype)
        return -2 * self.concentration * ((self._st_checked(value) - self.loc) / 2).sin().square() - normalizer
