# SPDX-License-Identifier: AGPL-3.0-or-later
"""Keeps narrow integers from wrapping around on the way to a wide result. In uint8, the 10 - 12 of a distance would count as 254.

They become int64, because float32 would round large ones. This is only for calls that PyTorch rejects. If it answers, its result is kept,
even a wrapped one. A result that is itself narrow wraps around too.
"""
from __future__ import annotations

import functools
import typing

from ..ops import Tensor
from .primitives import NARROW_RANGES, Operand, promoted

_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])
_Argument = typing.TypeVar("_Argument")
_NARROW = frozenset(("bool", *NARROW_RANGES))
_INTEGERS = _NARROW | {"int64"}


def has_integers(x: object) -> bool:
    """Return whether x is a tensor of integers or bools."""
    return getattr(x, "_kind", "") in _INTEGERS


def widened(x: _Argument) -> _Argument:
    """Return a tensor of bools or narrow integers as int64, and anything else as it is."""
    if getattr(x, "_kind", "") not in _NARROW:
        return x
    return typing.cast(_Argument, typing.cast(Tensor, x).long())


def difference(x: Tensor, other: Operand) -> Tensor:
    """Return ``x - other``, as int64 for two bools. PyTorch subtracts the other narrow dtypes, so they wrap around as there."""
    are_bools = getattr(x, "_kind", "") == getattr(other, "_kind", "") == "bool"
    return x.long() - other if are_bools else x - other


def _has_narrow_result(*given: typing.Any) -> bool:
    """Whether arithmetic on these operands gives a narrow dtype. They may be sparse, and those that are None do not count."""
    dense = [each._values() if getattr(each, "is_sparse", False) else each for each in given if each is not None]
    return promoted(*dense).name in _NARROW


def widened_factor(x: Tensor, other: Operand, *later: Tensor | None) -> Tensor:
    """Return x as int64 if its product with `other` would be narrow, but one of the `later` operands makes the result wide."""
    if getattr(x, "_kind", "") not in _NARROW or not _has_narrow_result(x, other):
        return x
    return x if _has_narrow_result(x, other, *later) else x.long()


def never_wraps(function: _Function) -> _Function:
    """Make a composed operator get int64 in place of each narrow argument."""
    @functools.wraps(function)
    def call(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        for each in (*args, *keywords.values()) if keywords else args:
            if getattr(each, "_kind", "") in _NARROW:
                return function(*map(widened, args), **{name: widened(value) for name, value in keywords.items()})
        return function(*args, **keywords)

    return typing.cast(_Function, call)
