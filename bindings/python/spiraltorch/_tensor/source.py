# SPDX-License-Identifier: AGPL-3.0-or-later
"""What a ``Generator`` draws from: twister.py has PyTorch's numbers, and pcg.py those of stored PCG64 states.

A stored state selects its own source. The operators in random.py check the arguments.
"""
from __future__ import annotations

import math
import typing

from .._core import dtypes
from .._core.dtypes import dtype
from .._core.untracked import untracked_number
from .operators.primitives import Number, Operand
from .ops import Tensor

Array = typing.Any
Shape = tuple[int, ...]
Draw = typing.Callable[[int], Array]  # returns that many numbers

LEARN_BY_RSAMPLE = "to learn it, use rsample() of spiraltorch.distributions"
_BLOCK = 1 << 16  # numbers that are drawn at a time: they may be float64, and must not double the memory of a large tensor


def fill_in_blocks(x: Tensor, draw: Draw) -> Tensor:
    """Fill a new, contiguous tensor with the numbers of ``draw(count)``, and return it."""
    count, is_bfloat16 = math.prod(x._shape), x.dtype is dtypes.bfloat16
    flat = x.reshape(-1) if is_bfloat16 else x._elements().reshape(-1)
    for first in range(0, count, _BLOCK):
        flat[first:first + _BLOCK] = draw(min(_BLOCK, count - first))
    return x


def untracked_parameters(**given: typing.Any) -> list[typing.Any]:
    """Return the numbers that parametrize a draw. Raises TypeError if one needs a gradient."""
    return [untracked_number(each, name, LEARN_BY_RSAMPLE) for name, each in given.items()]


def of_parts(kind: dtype, draw: Draw, scale: float = 1) -> Draw:
    """Return `draw`, or for a complex dtype a function that draws both parts."""
    return (lambda count: draw(2 * count).view("complex128") * scale) if kind.is_complex else draw


class Source(typing.Protocol):
    """A stream of random numbers. New tensors are on the CPU. The methods that fill `x` take any tensor, and return it."""

    seed: int

    def state(self) -> Tensor:
        """Return the result of ``Generator.get_state``."""

    def numpy_rng(self) -> typing.Any:
        """Return a NumPy generator for one call that has no counterpart in PyTorch."""

    def dropout_seed(self) -> int:
        """Return a seed for the fused dropout kernel."""

    def is_dropout_fused(self, x: Tensor) -> bool:
        """Return whether the fused kernels draw the dropout masks for x, from ``dropout_seed``."""

    def dropout_factors(self, x: Tensor, p: float) -> Tensor | None:
        """Return the factors for x, 0 with the probability `p` and ``1 / (1 - p)`` otherwise, or None if ``is_dropout_fused``."""

    def uniform(self, shape: Shape, kind: dtype) -> Tensor: ...
    def normal(self, shape: Shape, kind: dtype) -> Tensor: ...
    def integers(self, shape: Shape, kind: dtype, low: int, high: int) -> Tensor: ...
    def permutation(self, count: int) -> Array: ...
    def multinomial(self, weights: Tensor, count: int, replacement: bool) -> Tensor: ...

    def sample(self, name: str, *parameters: Array) -> Array:
        """Return a number of the distribution "standard_gamma", "poisson" or "binomial" for each element of the parameters."""

    def sampler_seed(self) -> int | None:
        """Return the seed for one pass of a ``RandomSampler`` that has no generator, or None if it draws from the default generator."""

    def sampler_pieces(self, count: int, wanted: int, replacement: bool) -> typing.Iterator[int]:
        """Yield how many of the `wanted` indices below `count` a ``RandomSampler`` takes from each of its draws."""

    def fill_uniform(self, x: Tensor, low: Number, high: Number) -> Tensor: ...
    def fill_normal(self, x: Tensor, mean: Number, std: Number) -> Tensor: ...
    def fill_integers(self, x: Tensor, low: int, high: int, has_bounds: bool) -> Tensor: ...
    def fill_bernoulli(self, x: Tensor, p: Operand) -> Tensor: ...
    def fill_exponential(self, x: Tensor, rate: Number) -> Tensor: ...
    def fill_geometric(self, x: Tensor, p: float) -> Tensor: ...
    def fill_log_normal(self, x: Tensor, mean: Number, std: Number) -> Tensor: ...
    def fill_cauchy(self, x: Tensor, median: Number, sigma: Number) -> Tensor: ...
