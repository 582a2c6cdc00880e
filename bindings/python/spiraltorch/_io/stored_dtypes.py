# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion between stored element types and tensors."""
from __future__ import annotations

import functools
import typing

from .._core.dtypes import DTYPES, complex64, float32, int64, numpy
from .._tensor.ops import _empty
from .._tensor.tensor import Tensor

# The safetensors name of each dtype. C32 and C128 are only in .pt files.
WRITTEN = {DTYPES[name]: kind for name, kind in {
    "float32": "F32", "float64": "F64", "float16": "F16", "bfloat16": "BF16", "bool": "BOOL", "int64": "I64", "int32": "I32",
    "int16": "I16", "int8": "I8", "uint8": "U8", "complex64": "C64", "complex128": "C128"}.items()}
_FLOAT8 = ("F8_E4M3", "F8_E4M3FNUZ", "F8_E5M2", "F8_E5M2FNUZ", "F8_E8M0")

# For each stored type, the NumPy type to read.
KINDS = {"F32": "f4", "F64": "f8", "F16": "f2", "BF16": "u2", "BOOL": "u1", "I64": "i8", "I32": "i4", "I16": "i2", "I8": "i1",
         "U64": "u8", "U32": "u4", "U16": "u2", "U8": "u1", "C32": "u4", "C64": "c8", "C128": "c16", **dict.fromkeys(_FLOAT8, "u1")}

# The dtype that each stored type loads as. Those that tensors lack are widened.
_LOADED = {**{kind: each for each, kind in WRITTEN.items()}, **dict.fromkeys(("U64", "U32", "U16"), int64), "C32": complex64,
           **dict.fromkeys(_FLOAT8, float32)}
_PIECE = 1 << 20  # bytes: readers of archives copy what they are asked for
_MAX_AXES = 8


def size_of(kind: str) -> int:
    """Return the size of one stored element in bytes."""
    return int(KINDS[kind][1:])


def counts(name: str, given: object) -> tuple[int, ...]:
    """Validate a shape or strides from a file. Raises ValueError unless they are at most 8 non-negative integers."""
    if not isinstance(given, (list, tuple)) or not all(type(each) is int and 0 <= each < 2**63 for each in given[:_MAX_AXES]):
        raise ValueError(f"its {name} is not a list of non-negative integers")
    if len(given) > _MAX_AXES:
        raise ValueError(f"has {len(given)} axes; tensors have up to {_MAX_AXES}")
    return tuple(given)


def allocate(kind: str, shape: tuple[int, ...]) -> Tensor:
    """Return an uninitialized tensor. Its pages use no physical memory until they are written."""
    return _empty(shape, _LOADED[kind])


def read_exactly(file: typing.Any, array: typing.Any) -> None:
    """Fill a contiguous array with the next bytes of a file."""
    left = memoryview(array.reshape(-1).view("u1"))
    while len(left):
        count = file.readinto(left[:_PIECE])
        if not count:
            raise ValueError("the file is truncated in its tensor data")
        left = left[count:]


def read_array(file: typing.Any, kind: str, count: int, order: str = "<") -> typing.Any:
    """Read `count` elements in their stored type. `order` is the byte order, "<" or ">"."""
    numbers = numpy.empty(count, order + KINDS[kind])
    read_exactly(file, numbers)
    return numbers


@functools.cache
def _float8_values(kind: str) -> typing.Any:
    """Return the values of the 256 codes (OCP's 8-bit floating point and microscaling formats; Noune et al. 2022 for FNUZ)."""
    codes = numpy.arange(256)
    if kind == "F8_E8M0":
        return numpy.append(2.0 ** (codes[:-1] - 127), numpy.nan).astype("float32")
    bits, has_one_zero = int(kind[6]), kind.endswith("FNUZ")  # of the mantissa
    exponents, mantissas, bias = (codes & 127) >> bits, codes % 2**bits, 2**(6 - bits) - 1 + has_one_zero
    values = numpy.ldexp((exponents > 0) + mantissas / 2**bits, numpy.maximum(exponents, 1) - bias)
    if has_one_zero:
        values[128] = numpy.nan
    elif kind == "F8_E4M3":
        values[codes & 127 == 127] = numpy.nan
    else:
        values[exponents == 31] = numpy.where(mantissas[exponents == 31], numpy.nan, numpy.inf)
    return numpy.where(codes > 127, -values, values).astype("float32")


def convert(numbers: typing.Any, kind: str, to: typing.Any) -> None:
    """Convert stored elements into `to`, an array of the same shape over a tensor's memory."""
    if kind == "U64" and numbers.size > 0 and int(numbers.max()) >= 2**63:
        raise ValueError(f"has {numbers.max()}, which int64 cannot hold")
    if kind in _FLOAT8:
        to[...] = _float8_values(kind)[numbers]
    elif kind == "C32":
        parts = numpy.ascontiguousarray(numbers).view(numbers.dtype.str[0] + "f2").reshape(*numbers.shape, 2)
        to.real, to.imag = parts[..., 0], parts[..., 1]
    else:
        to[...] = numbers != 0 if kind == "BOOL" else numbers


def read_into(file: typing.Any, kind: str, tensor: Tensor, order: str = "<") -> None:
    """Fill a tensor from a file. Elements that need no conversion are read directly into its memory."""
    elements = tensor._stored().reshape(-1)
    if elements.dtype == numpy.dtype(order + KINDS[kind]):
        read_exactly(file, elements)
        return
    for first in range(0, len(elements), _PIECE):
        part = elements[first:first + _PIECE]
        convert(read_array(file, kind, len(part), order), kind, part)


def _pieces(array: typing.Any) -> typing.Iterator[memoryview]:
    if array.nbytes <= _PIECE:
        yield memoryview(numpy.ascontiguousarray(array).reshape(-1).view("u1"))
    elif len(array) == 1:
        yield from _pieces(array[0])
    else:
        rows = max(_PIECE * len(array) // array.nbytes, 1)
        for first in range(0, len(array), rows):
            yield from _pieces(array[first:first + rows])


def bytes_of(tensor: Tensor) -> typing.Iterator[memoryview]:
    """Yield the elements as row-major bytes, in small pieces. These are zero-copy for a contiguous tensor on the CPU."""
    return _pieces(tensor.data.cpu()._stored())
