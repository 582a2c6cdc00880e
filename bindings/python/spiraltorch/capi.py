# SPDX-License-Identifier: AGPL-3.0-or-later
"""The engine's C functions, for Numba, Cython and C extensions.

`capsule` holds the table of spiraltorch_python.h, which is in the folder that `spiraltorch.get_include` returns. Cython can ``cimport`` it
from this module. The most common functions are also here as ctypes functions, which Numba calls in nopython mode:

    topk(context, dtype, input, rows, cols, k, values, indices), and likewise midk and bottomk
    quantile(context, dtype, input, rows, cols, q, values)

dtype is one of F32 to U64. Arrays are addresses of C-contiguous memory, such as ``x.ctypes.data``; their sizes cannot be checked. indices
are int64, and the quantiles of integers are float64. A function returns 0 on success; otherwise ``last_message()`` gives the reason. A
selection takes 0 for an output that you do not need.

>>> import numpy
>>> from spiraltorch import capi
>>> x, values, indices = numpy.array([3.0, 1.0, 4.0]), numpy.empty(2), numpy.empty(2, "int64")
>>> capi.topk(capi.context, capi.F64, x.ctypes.data, 1, 3, 2, values.ctypes.data, indices.ctypes.data)
0
>>> indices.tolist()
[2, 0]
"""
from __future__ import annotations

import ctypes
from typing import Any

from . import _engine

__all__ = ["BF16", "F16", "F32", "F64", "I8", "I16", "I32", "I64", "U8", "U16", "U32", "U64", "bottomk", "capsule", "context",
           "last_message", "midk", "quantile", "topk"]

F32, F64, F16, BF16, I8, U8, I16, U16, I32, U32, I64, U64 = range(1, 13)

_MATRIX = (ctypes.c_void_p, ctypes.c_int32, ctypes.c_void_p, ctypes.c_int64, ctypes.c_int64)
_SELECTION = (*_MATRIX, ctypes.c_int64, ctypes.c_void_p, ctypes.c_void_p)


class _Table(ctypes.Structure):
    """The first members of st_python_api."""

    _fields_ = (("struct_size", ctypes.c_uint32), ("context", ctypes.c_void_p), ("last_message", ctypes.CFUNCTYPE(ctypes.c_char_p)),
                *((name, ctypes.c_void_p) for name in ("topk", "midk", "bottomk", "quantile")))


def _function(name: str, parameters: tuple[Any, ...], docstring: str) -> Any:
    """Return a member of the table as a ctypes function. It pickles by name, because its address differs between processes."""
    base: Any = ctypes.CFUNCTYPE(ctypes.c_int32, *parameters)
    members = {"_flags_": base._flags_, "_argtypes_": parameters, "_restype_": ctypes.c_int32, "__doc__": docstring,
               "__module__": __name__, "__reduce__": lambda self: name}
    return type(base)(name, (base,), members)(getattr(_table, name))


capsule: Any = _engine.function_table()
_get_pointer = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)(("PyCapsule_GetPointer", ctypes.pythonapi))
_table = _Table.from_address(_get_pointer(capsule, b"spiraltorch.capi.capsule"))

context: int = _table.context
topk = _function("topk", _SELECTION, "st_topk: write the k largest elements of each row, and their indices.")
midk = _function("midk", _SELECTION, "st_midk: write the k middle elements of each row, and their indices.")
bottomk = _function("bottomk", _SELECTION, "st_bottomk: write the k smallest elements of each row, and their indices.")
quantile = _function("quantile", (*_MATRIX, ctypes.c_double, ctypes.c_void_p), "st_quantile: write the quantile q of each row.")


def last_message() -> str:
    """Return why the last failing call on this thread failed."""
    return str(_table.last_message(), "utf-8", "replace")
