# SPDX-License-Identifier: AGPL-3.0-or-later
"""Parameters: the trainable tensors of a module."""
from __future__ import annotations

import contextlib
import contextvars
import typing

from .._core import torch_mode
from .._core.dtypes import dtype_of, float32
from .._tensor import random as _random
from .._tensor.ops import _empty, _wrap
from .._tensor.tensor import Tensor

__all__ = ["Parameter"]

_are_unset = contextvars.ContextVar("parameters are not drawn", default=False)


class _IsParameter(type):
    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, Tensor) and getattr(instance, "_is_parameter", False)


class Parameter(metaclass=_IsParameter):
    """Mark a tensor as trainable, so that a module registers it when it is assigned to an attribute.

    The result is a copy of `data`, or shares its memory after ``as_torch()``. Unlike in PyTorch, its type is ``Tensor``, although
    ``isinstance(x, Parameter)`` is True.
    """

    def __new__(cls, data: Tensor, requires_grad: bool = True) -> typing.Any:
        if torch_mode.torch_meaning:
            return _marked(data.detach().requires_grad_(requires_grad))
        return _marked(data.data.clone().requires_grad_(requires_grad))


def _marked(tensor: Tensor) -> typing.Any:
    tensor._is_parameter = True
    return tensor


@contextlib.contextmanager
def unset_parameters() -> typing.Iterator[None]:
    """Skip the random initialization of layers that this thread creates, for a caller that will assign every parameter."""
    before = _are_unset.set(True)
    try:
        yield
    finally:
        _are_unset.reset(before)


def _drawn(shape: typing.Sequence[int], dtype: typing.Any, draw: typing.Callable[[], Tensor]) -> typing.Any:
    return _marked((_empty(tuple(shape), dtype_of(dtype) or float32) if _are_unset.get() else draw()).requires_grad_())


def normal(shape: typing.Sequence[int], dtype: typing.Any = None) -> typing.Any:
    """Return a parameter with samples from the standard normal distribution."""
    return _drawn(shape, dtype, lambda: _random.randn(*shape, dtype=dtype))


def uniform(shape: typing.Sequence[int], spread: float, dtype: typing.Any = None) -> typing.Any:
    """Return a parameter with uniform samples between -spread and spread."""
    return _drawn(shape, dtype, lambda: _wrap(_random._numpy_rng().uniform(-spread, spread, shape), dtype_of(dtype) or float32))
