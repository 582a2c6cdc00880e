# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.cuda``: the GPUs of NVIDIA or AMD, or the one that ``as_torch(cuda=...)`` names. See docs/ml/gpu.md."""
from __future__ import annotations

import typing

from .. import _engine, accelerator
from .._core import placement
from .._tensor import legacy_types, self_check
from . import amp as amp

__all__ = [
    "BoolTensor", "ByteTensor", "CharTensor", "DoubleTensor", "FloatTensor", "HalfTensor", "IntTensor", "LongTensor", "ShortTensor",
    "amp", "current_device", "device_count", "empty_cache", "get_device_name", "is_available", "is_bf16_supported", "manual_seed",
    "manual_seed_all", "max_memory_allocated", "memory_allocated", "memory_reserved", "set_device", "synchronize",
]

BoolTensor = legacy_types.on_cuda(legacy_types.BoolTensor)
ByteTensor = legacy_types.on_cuda(legacy_types.ByteTensor)
CharTensor = legacy_types.on_cuda(legacy_types.CharTensor)
DoubleTensor = legacy_types.on_cuda(legacy_types.DoubleTensor)
FloatTensor = legacy_types.on_cuda(legacy_types.FloatTensor)
HalfTensor = legacy_types.on_cuda(legacy_types.HalfTensor)
IntTensor = legacy_types.on_cuda(legacy_types.IntTensor)
LongTensor = legacy_types.on_cuda(legacy_types.LongTensor)
ShortTensor = legacy_types.on_cuda(legacy_types.ShortTensor)


def is_available() -> bool:
    """Return whether a PyTorch script should use "cuda". This needs ``as_torch()``, and a GPU that passes a short self-check."""
    return device_count() > 0


def is_bf16_supported(including_emulation: bool = True) -> bool:
    """Return False: GPUs store bfloat16 in 32 bits, so it saves neither time nor memory."""
    return False


def device_count() -> int:
    """Return the number of GPUs that a PyTorch script can use as "cuda"."""
    return self_check.usable("cuda")


def current_device() -> int:
    """Return the index of the GPU that "cuda" stands for."""
    return placement.default_index.get("cuda", 0)


def set_device(device: typing.Any) -> None:
    """Make "cuda" stand for the GPU with this index or name, in all threads. Raises RuntimeError if there is no such GPU."""
    try:
        found = placement.resolve(device)
    except ValueError as error:
        raise RuntimeError(str(error)) from None
    if found is None or placement.opened[found].type != "cuda":
        raise RuntimeError(f"device: {device!r} is not a CUDA device")
    placement.default_index["cuda"] = placement.opened[found].index or 0


def get_device_name(device: typing.Any = None) -> str:
    """Return the name that the driver gives a GPU. Raises ValueError if there is no such GPU."""
    found = placement.resolve("cuda" if device is None else device) or "cpu"
    return str(next(each["name"] for each in _engine.devices() if each["id"] == found))


def manual_seed(seed: int) -> None:
    """Do nothing: GPU tensors draw from the CPU's generator, which ``spiraltorch.manual_seed`` seeds. ``manual_seed_all`` is an alias."""


manual_seed_all = manual_seed


def synchronize(device: typing.Any = None) -> None:
    """Wait for the work that is queued on a GPU, or by default on all GPUs in use."""
    accelerator.synchronize(device if placement.opened else None)


def empty_cache() -> None:
    """Return the GPU memory that no tensor uses to the drivers."""
    accelerator.empty_cache()


def memory_allocated(device: typing.Any = None) -> int:
    """Return the bytes of GPU memory that tensors use."""
    return accelerator.counts(device).used_bytes


def max_memory_allocated(device: typing.Any = None) -> int:
    """Return the most bytes of GPU memory that tensors have used at once."""
    return accelerator.counts(device).peak_bytes


def memory_reserved(device: typing.Any = None) -> int:
    """Return the bytes of GPU memory that tensors use, or that are cached for them."""
    return accelerator.counts(device).reserved_bytes
