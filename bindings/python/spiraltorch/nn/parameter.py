# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors that modules count among their parameters."""
from __future__ import annotations

import typing

from .. import drawing as _drawing, meaning
from ..elements import dtype_of, float32
from ..tensors import Tensor, _wrap

__all__ = ["Parameter"]


class _IsParameter(type):
    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, Tensor) and getattr(instance, "_is_parameter", False)


class Parameter(metaclass=_IsParameter):
    """A tensor that a module counts among its parameters."""

    def __new__(cls, data: Tensor, requires_grad: bool = True) -> typing.Any:
        """A copy of data; with PyTorch's meaning both share their memory."""
        if meaning.torch_meaning:
            return _marked(data.detach().requires_grad_(requires_grad))
        return _marked(_wrap(data.numpy(), data.dtype, requires_grad))


def _marked(tensor: Tensor) -> typing.Any:
    tensor._is_parameter = True
    return tensor


def uniform(shape: typing.Sequence[int], spread: float, dtype: typing.Any = None) -> typing.Any:
    """A parameter of numbers from -spread to spread."""
    return _marked(_wrap(_drawing._numbers_of().uniform(-spread, spread, shape), dtype_of(dtype) or float32, True))
