# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's legacy typed constructors, as in ``FloatTensor([1, 2])`` and ``isinstance(x, LongTensor)``."""
from __future__ import annotations

import typing

from .._core.dtypes import bool_, dtype, float16, float32, float64, int8, int16, int32, int64, uint8
from .._core.exports import set_module
from .creation import of_sizes_or_data

if typing.TYPE_CHECKING:
    from .tensor import Tensor
else:
    from .base import TensorBase as Tensor


class _OfDtype(type):
    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, Tensor) and instance.dtype is typing.cast(typing.Any, cls).of


class FloatTensor(metaclass=_OfDtype):
    """Create a float32 tensor from nested lists or an array. Integer arguments or a ``Size`` give zeros of that shape.

    ``isinstance(x, FloatTensor)`` is True for any float32 tensor.
    """

    of: dtype = float32

    def __new__(cls, *data: typing.Any) -> typing.Any:
        return of_sizes_or_data(cls.of, data)


class DoubleTensor(FloatTensor):
    """Like ``FloatTensor``, for float64."""

    of = float64


class LongTensor(FloatTensor):
    """Like ``FloatTensor``, for int64."""

    of = int64


class HalfTensor(FloatTensor):
    """Like ``FloatTensor``, for float16."""

    of = float16


class IntTensor(FloatTensor):
    """Like ``FloatTensor``, for int32."""

    of = int32


class ShortTensor(FloatTensor):
    """Like ``FloatTensor``, for int16."""

    of = int16


class CharTensor(FloatTensor):
    """Like ``FloatTensor``, for int8."""

    of = int8


class ByteTensor(FloatTensor):
    """Like ``FloatTensor``, for uint8."""

    of = uint8


class BoolTensor(FloatTensor):
    """Like ``FloatTensor``, for bool."""

    of = bool_


set_module("spiraltorch", FloatTensor, *FloatTensor.__subclasses__())
