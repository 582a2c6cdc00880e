# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's legacy typed constructors, as in ``FloatTensor([1, 2])`` and ``isinstance(x, LongTensor)``."""
from __future__ import annotations

import typing

from .._core.dtypes import bool_, dtype, float16, float32, float64, int8, int16, int32, int64, uint8
from .._core.exports import set_module
from .creation import of_sizes_or_data
from .ops import Tensor


class _OfDtype(type):
    def __instancecheck__(cls, instance: object) -> bool:
        legacy: typing.Any = cls
        return isinstance(instance, Tensor) and instance.dtype is legacy.of and legacy.device in (None, instance.device.type)


class FloatTensor(metaclass=_OfDtype):
    """Create a float32 tensor from nested lists or an array. Integer arguments or a ``Size`` give zeros of that shape.

    ``isinstance(x, FloatTensor)`` is True for any float32 tensor.
    """

    of: dtype = float32
    device: str | None = None

    def __new__(cls, *data: typing.Any, size: typing.Any = None, device: typing.Any = None) -> typing.Any:
        return of_sizes_or_data(cls.of, data, cls.device if device is None else device, size)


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


def on_cuda(legacy: type[FloatTensor]) -> typing.Any:
    """Return the counterpart of a type in ``spiraltorch.cuda``."""
    summary = f'Like ``spiraltorch.{legacy.__name__}``, on the device "cuda".'
    return _OfDtype(legacy.__name__, (legacy,), {"device": "cuda", "__module__": "spiraltorch.cuda", "__doc__": summary})


set_module("spiraltorch", FloatTensor, *FloatTensor.__subclasses__())
