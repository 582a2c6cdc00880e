# SPDX-License-Identifier: AGPL-3.0-or-later
"""Private functions of PyTorch that libraries call. ``as_torch()`` installs them under PyTorch's names; see _core/placeholders.py."""
from __future__ import annotations

import os
import sys
import types

from . import accelerator, cuda, mps
from ._core import devices, dtypes
from ._tensor.creation import tensor
from ._tensor.function import Function
from ._tensor.tensor import Tensor


class InplaceFunction(Function):
    """PyTorch's former base class of functions that may change their input."""


def parse_to(*args: object, device: devices.DeviceLike = None, dtype: dtypes.dtype | None = None, non_blocking: bool = False,
             memory_format: devices.memory_format | None = None
             ) -> tuple[devices.device | None, dtypes.dtype | None, bool, devices.memory_format | None]:
    """Return the device, dtype, `non_blocking` and memory format that these arguments of ``Module.to`` mean."""
    for each in args:
        if isinstance(each, Tensor):
            device, dtype = each.device, each.dtype
        elif isinstance(each, dtypes.dtype):
            dtype = each
        elif isinstance(each, bool):
            non_blocking = each
        elif isinstance(each, (str, int)):
            device = each
        elif each is not None:
            raise TypeError(f"to: expected a device, a dtype or a tensor, but got {type(each).__name__}")
    if isinstance(device, int):
        device = devices.device((accelerator.current_accelerator() or devices.device("cuda")).type, device)
    return None if device is None else devices.device(device), dtype, non_blocking, memory_format


def get_accelerator() -> devices.device:
    """Return the default GPU, or else the CPU."""
    return accelerator.current_accelerator() or devices.CPU


def get_device_index(device: devices.DeviceLike, optional: bool = False, allow_cpu: bool = False) -> int:
    """Return the index of a GPU. With `optional`, a device without one is the current device. With `allow_cpu`, the CPU is -1."""
    if isinstance(device, int):
        return device
    named = None if device is None else devices.device(device)
    if named is not None and named.type == "cpu" and allow_cpu:
        return -1
    if named is not None and named.type != "cpu" and named.index is not None:
        return named.index
    if not optional or (named is not None and named.type == "cpu"):
        raise ValueError(f"device: {device!r}; expected a GPU with an index, such as 'cuda:0'")
    return cuda.current_device()


def get_device_module(device: str | None = None) -> types.ModuleType:
    """Return the module for a type of device, by default that of the default GPU. Raises RuntimeError if there is none."""
    kind = (get_accelerator() if device is None else devices.device(device)).type
    if kind not in ("cpu", "cuda", "mps"):
        raise RuntimeError(f"device: there is no module torch.{kind}; use torch.accelerator")
    return cuda if kind == "cuda" else mps if kind == "mps" else sys.modules["torch.cpu"]


def element_size(dtype: dtypes.dtype) -> int:
    """Return the size of an element in bytes."""
    return dtype.itemsize


def shape_as_tensor(x: Tensor) -> Tensor:
    """Return the sizes of the axes."""
    return tensor(list(x.shape), dtype=dtypes.int64, device="cpu")


def is_torchelastic_launched() -> bool:
    """Return whether torchrun started this process."""
    return "TORCHELASTIC_RUN_ID" in os.environ


def sample_dirichlet(concentration: Tensor) -> Tensor:
    """Return a sample of the Dirichlet distribution for each row."""
    from .distributions import Dirichlet  # only now, because few programs need that package

    return Dirichlet(concentration).sample()
