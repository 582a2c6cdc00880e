# SPDX-License-Identifier: AGPL-3.0-or-later
"""The result type for GPU inputs from libraries other than PyTorch and CuPy."""
from __future__ import annotations

import importlib
import math
import sys
from typing import Any

from .. import _engine
from .._core.exports import set_module
from . import pool

_DTYPES = {"f2": "float16", "f4": "float32", "f8": "float64", "i1": "int8", "u1": "uint8", "i2": "int16", "u2": "uint16", "i4": "int32",
           "u4": "uint32", "i8": "int64", "u8": "uint64"}
_SIZES = {**{name: int(code[1]) for code, name in _DTYPES.items()}, "bfloat16": 2}
_CODES = {name: "<" + code for code, name in _DTYPES.items()}
_DLPACK_TYPES = {"cuda": 2, "hip": 10}


def _handle(stream: int | None) -> int:
    """Convert a stream of DLPack or the CUDA Array Interface to a driver handle. 1 (the default stream) and None become 0."""
    return 0 if stream in (None, 1) else int(stream)


class CudaArray:
    """A C-contiguous array that spiraltorch allocated on a CUDA or HIP device.

    Convert it without a copy by any from_dlpack function, or jax.numpy.asarray, or on CUDA by cupy.asarray or numba.cuda.as_cuda_array.
    Its attributes are device (such as "cuda:0"), shape and dtype (such as "float32"). Neither == nor bool() reads its values.
    """

    def __init__(self, device: str, shape: tuple[int, ...], dtype: str, stream: int, data: bytes | None = None) -> None:
        self.device, self.shape, self.dtype = device, shape, dtype
        self._block = pool.Block(device, stream, math.prod(shape) * _SIZES[dtype], data)
        self._address, self._stream = self._block.address, stream
        self._kept: object = None  # the owner of its stream, or the inputs of a graph

    @property
    def __cuda_array_interface__(self) -> dict[str, Any]:
        if self.dtype not in _CODES or not self.device.startswith("cuda"):
            raise AttributeError(f"__cuda_array_interface__ does not support {self.dtype} on {self.device}; use from_dlpack")
        self._block.consumers[0] = None  # the consumer does not name its stream, but the default stream waits for all blocking ones
        return {"shape": self.shape, "typestr": _CODES[self.dtype], "data": (self._address, False), "strides": None, "version": 3,
                "stream": self._stream or 1}

    def __dlpack_device__(self) -> tuple[int, int]:
        backend, _, number = self.device.partition(":")
        return _DLPACK_TYPES[backend], int(number)

    def __dlpack__(self, *, stream: int | None = None, max_version: tuple[int, int] | None = None, dl_device: tuple[int, int] | None = None,
                   copy: bool | None = None) -> Any:
        """Return a zero-copy DLPack capsule. Raises BufferError if a copy or another device is requested.

        The consumer's stream waits for the producing one, unless stream is -1. It must exist until the array is dropped.
        """
        if copy or (dl_device is not None and tuple(dl_device) != self.__dlpack_device__()):
            raise BufferError(f"a CudaArray can only be viewed on {self.device}, and is not copied")
        if stream != -1 and not pool.follow(self.device, _handle(stream), self._stream):
            raise BufferError("stream: a CudaArray cannot pass to another stream while a graph is captured; give its own stream")
        consumer = 0 if stream in (-1, 2) else _handle(stream)  # 2 is each thread's own stream, for which the default stream waits
        cupy = sys.modules.get("cupy")  # destroys its streams, unlike PyTorch and JAX
        self._block.consumers[consumer] = self._block.consumers.get(consumer) or (cupy and cupy.cuda.get_current_stream())
        return _engine._gpu_export(self, self._address, self.__dlpack_device__(), self.dtype, self.shape)

    def __jax_array__(self) -> Any:
        """Return it as an array of JAX, which through __cuda_array_interface__ would neither wait for it nor keep its memory."""
        return importlib.import_module("jax.dlpack").from_dlpack(self)

    def __array__(self, dtype: object = None, copy: object = None) -> Any:
        """Let NumPy wrap it in an array of objects only on request, as for a pandas column of results."""
        if getattr(dtype, "kind", None) != "O":
            raise TypeError("a CudaArray is on the GPU; convert it first, with jax.numpy.asarray, numba.cuda.as_cuda_array or from_dlpack")
        return sys.modules["numpy"].fromiter([self], object).reshape(())

    def __repr__(self) -> str:
        return f"CudaArray(device={self.device!r}, shape={self.shape}, dtype={self.dtype!r})"


set_module("spiraltorch.on_cuda", CudaArray)
