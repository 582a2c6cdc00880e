# SPDX-License-Identifier: AGPL-3.0-or-later
"""The declaration of ``nn.functional``'s operators, and the handling of arguments that they share."""
from __future__ import annotations

import functools
import operator
import typing

from ..._core.errors import ArgumentError
from ..._tensor.operators.primitives import HALVES as HALVES
from ..._tensor.operators.table import op
from ..._tensor.tensor import Tensor

Sizes = typing.Union[int, typing.Sequence[int]]
Shape = tuple[int, ...]
OptionalTensor = typing.Optional[Tensor]
_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])

FUSED = ("float32", "float64", *HALVES)  # the dtypes that the fused kernels accept

functional = op(module="nn.functional")


def rounds_once(function: _Function) -> _Function:
    """Make a composed operator compute in float32 if its first argument has 16 bits, and round only its result."""
    def widened(each: typing.Any) -> typing.Any:
        return each.float() if getattr(each, "_kind", "") in HALVES else each

    @functools.wraps(function)
    def call(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        if not args or getattr(args[0], "_kind", "") not in HALVES:
            return function(*args, **keywords)
        kinds = {each._kind for each in (*args, *keywords.values()) if isinstance(each, Tensor) and each.is_floating_point()}
        result = function(*map(widened, args), **{name: widened(each) for name, each in keywords.items()})
        return result.to(args[0].dtype) if len(kinds) == 1 else result

    return typing.cast(_Function, call)


def per_axis(name: str, given: typing.Any, dims: int, minimum: int = 0) -> Shape:
    """Return one integer for each of `dims` axes. A single integer applies to all of them."""
    if type(given) is int and given >= minimum:
        return (given,) * dims
    sizes = tuple(map(int, given)) if hasattr(given, "__iter__") and getattr(given, "ndim", None) != 0 else (operator.index(given),)
    if len(sizes) not in (1, dims) or min(sizes) < minimum:
        raise ArgumentError(f"{name}: {given!r}; expected one integer, or one for each of the {dims} spatial axes, of at least {minimum}")
    return sizes * dims if len(sizes) == 1 else sizes


def one_of(name: str, given: typing.Any, *choices: str) -> None:
    """Raise ValueError unless an option has one of the given values."""
    if given not in choices:
        raise ArgumentError(f"{name}: {given!r}; expected one of {', '.join(map(repr, choices))}")


def check_axes(name: str, x: Tensor, *counts: int) -> None:
    """Raise ValueError unless a tensor has one of the given numbers of axes."""
    if x.ndim not in counts:
        raise ArgumentError(f"{name}: has shape {x._shape}; expected {' or '.join(map(str, counts))} axes")


def per_channel(values: Tensor, x: Tensor) -> Tensor:
    """Reshape a vector so that it broadcasts along axis 1 of x."""
    return values.reshape(values.numel(), *[1] * (x.ndim - 2))


def with_gradient_of(value: Tensor, surrogate: Tensor) -> Tensor:
    """Return `value`, with the gradient of a finite `surrogate` in place of its own."""
    return value.detach() + (surrogate - surrogate.detach())
