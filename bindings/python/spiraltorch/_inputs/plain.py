# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the engine reads in place, other than NumPy's arrays: tensors, DLPack arrays and buffers. Results are of the same library."""
from __future__ import annotations

import sys
from typing import Any

import numpy as np

from .. import _engine
from .._core import wrappers
from .._core.downloads import warn_of_download
from .._core.placement import downloaded
from . import kinds
from .arrow import Chunk
from .base import Input, NDArray, ResultKind
from .columns import Column
from .numpy_inputs import Array


def tensor_library(x: object) -> Any:
    """Return the module torch or spiraltorch if x is one of its tensors, else None."""
    package = kinds.tensor_package(type(x))
    return package and sys.modules[package]


def _dtype_name(x: Any) -> str:
    return str(getattr(x, "dtype", "")).rpartition(".")[2]


class Plain(Input):
    nulls, is_time = None, False  # known without a conversion

    def __init__(self, source: Any, name: str) -> None:
        self.source, self.name, self._library = source, name, tensor_library(source)
        super().__init__(source, name, tuple(source.shape if hasattr(source, "shape") else self.values.shape))

    def _load(self) -> tuple[NDArray, None]:
        x, library = downloaded("selection", self.source), self._library
        if library is not None and _dtype_name(x) == "bfloat16":
            x = x.float()
        if _dtype_name(x) == "bool" or (isinstance(x, memoryview) and x.format == "?"):
            warn_of_download(x, self.name, "reading booleans")
            return np.asarray(x.cpu() if library is not None else x), None
        values = _engine.as_numpy(memoryview(x) if isinstance(x, bytes) else x, self.name)
        return (np.from_dlpack(x) if values.dtype == object else values), None  # it has DLPack only

    def array(self) -> Any:
        return self.source

    def column(self) -> Column:
        return Column([Chunk(self.source)]) if self.ndim == 1 else super().column()

    def wrap(self, result: Any, kind: ResultKind = "value", missing: NDArray | None = None) -> Any:
        x, library = self.source, self._library
        if library is None:
            result = np.asarray(super().wrap(result, kind))
            return result[()] if result.dtype == bool else _engine.array_like(x, result)
        result = result if isinstance(result, np.ndarray) and result.flags.carray else np.array(result, order="C")
        is_torch = library.__name__ == "torch"  # SpiralTorch's conversions may narrow the dtype
        tensor = library.from_numpy(result) if is_torch else library.as_tensor(result, dtype=getattr(library, result.dtype.name))
        return (tensor.to(x.dtype) if kind != "plain" and _dtype_name(x) == "bfloat16" else tensor).to(x.device)


def read(x: Any, name: str) -> Input:
    if kinds.is_traced(type(x)):
        raise TypeError(f"{name}: is traced by JAX, as only the x of an ungrouped top-k, median or quantile may be; give a concrete array")
    if not any(hasattr(x, protocol) for protocol in ("__dlpack__", "__cuda_array_interface__", "__torch_function__")):
        try:
            memoryview(x).release()
        except TypeError:
            if hasattr(x, "__array_interface__") or hasattr(x, "__array_struct__"):
                return Array(x, name, wrappers.unwrap(x, name))
            raise TypeError(f"{name}: expected an array, a column or a list of numbers, got {type(x).__name__}") from None
    return Plain(x, name)
