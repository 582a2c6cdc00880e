# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.cuda``: the GPUs of NVIDIA or AMD, or the one that ``as_torch(cuda=...)`` names. See docs/ml/gpu.md."""
from __future__ import annotations

import contextlib
import functools
import typing
import warnings

from .. import _engine, accelerator
from .._core import gpu_presence, placement, torch_mode
from .._core.devices import DeviceLike
from .._tensor import legacy_types, random as _random, self_check
from .._tensor.tensor import Tensor
from . import amp as amp
from .memory import (
    empty_cache as empty_cache, max_memory_allocated as max_memory_allocated, max_memory_reserved as max_memory_reserved,
    mem_get_info as mem_get_info, memory_allocated as memory_allocated, memory_reserved as memory_reserved, memory_stats as memory_stats,
    memory_summary as memory_summary, reset_max_memory_allocated as reset_max_memory_allocated,
    reset_max_memory_cached as reset_max_memory_cached, reset_peak_memory_stats as reset_peak_memory_stats,
)
from .streams import Event as Event, Stream as Stream, current_stream as current_stream, default_stream as default_stream, stream as stream

__all__ = [
    "BoolTensor", "ByteTensor", "CharTensor", "DoubleTensor", "Event", "FloatTensor", "HalfTensor", "IntTensor", "LongTensor",
    "OutOfMemoryError", "ShortTensor", "Stream", "amp", "current_device", "current_stream", "default_stream", "device", "device_count",
    "empty_cache", "get_device_capability", "get_device_name", "get_device_properties", "get_rng_state", "get_rng_state_all", "init",
    "initial_seed", "ipc_collect", "is_available", "is_bf16_supported", "is_initialized", "manual_seed", "manual_seed_all",
    "max_memory_allocated", "max_memory_reserved", "mem_get_info", "memory_allocated", "memory_reserved", "memory_stats",
    "memory_summary", "reset_max_memory_allocated", "reset_max_memory_cached", "reset_peak_memory_stats", "seed", "seed_all",
    "set_device", "set_rng_state", "set_rng_state_all", "stream", "synchronize",
]

OutOfMemoryError = MemoryError

BoolTensor = legacy_types.on_cuda(legacy_types.BoolTensor)
ByteTensor = legacy_types.on_cuda(legacy_types.ByteTensor)
CharTensor = legacy_types.on_cuda(legacy_types.CharTensor)
DoubleTensor = legacy_types.on_cuda(legacy_types.DoubleTensor)
FloatTensor = legacy_types.on_cuda(legacy_types.FloatTensor)
HalfTensor = legacy_types.on_cuda(legacy_types.HalfTensor)
IntTensor = legacy_types.on_cuda(legacy_types.IntTensor)
LongTensor = legacy_types.on_cuda(legacy_types.LongTensor)
ShortTensor = legacy_types.on_cuda(legacy_types.ShortTensor)


@functools.cache
def _suggest_webgpu_once() -> None:
    gpu = next((each for each in placement.find("wgpu") if not each["software"]), None)
    if gpu is not None and not placement.find("cuda"):
        name = gpu["id"].removesuffix(":0")
        warnings.warn(f'There is no CUDA device, but {gpu["name"]} supports WebGPU. To use it as "cuda", run python -m spiraltorch '
                      f'--cuda {name} FILE.py, or call spiraltorch.as_torch(cuda="{name}")', stacklevel=3)


def is_available() -> bool:
    """Return whether a PyTorch script should use "cuda". This needs ``as_torch()``, and a GPU that passes a short self-check.

    If the machine's only GPUs are WebGPU devices, the first call warns and explains how to use one as "cuda".
    """
    if device_count() > 0:
        return True
    if torch_mode.has_torch_name and not torch_mode.has_cuda_alias and gpu_presence.may_have_gpu():
        _suggest_webgpu_once()
    return False


def is_bf16_supported(including_emulation: bool = True) -> bool:
    """Return False: GPUs store bfloat16 in 32 bits, so it saves neither time nor memory."""
    return False


def device_count() -> int:
    """Return the number of GPUs that a PyTorch script can use as "cuda"."""
    return self_check.usable("cuda")


def current_device() -> int:
    """Return the index of the GPU that "cuda" stands for."""
    return placement.default_index.get("cuda", 0)


def set_device(device: DeviceLike) -> None:
    """Make "cuda" stand for the GPU with this index or name, in all threads. Raises RuntimeError if there is no such GPU."""
    try:
        found = placement.resolve(device)
    except ValueError as error:
        raise RuntimeError(str(error)) from None
    if found is None or placement.name_of(found).type != "cuda":
        raise RuntimeError(f"device: {device!r} is not a CUDA device")
    placement.default_index["cuda"] = placement.opened[found].index or 0


@contextlib.contextmanager
def device(device: DeviceLike) -> typing.Iterator[None]:
    """Return a context manager that calls ``set_device``, and restores the previous GPU afterward. None and -1 change nothing."""
    before = current_device()
    if device not in (None, -1):
        set_device(device)
    try:
        yield
    finally:
        placement.default_index["cuda"] = before


def init() -> None:
    """Open the GPU that "cuda" stands for, as its first use would. Raises ValueError if there is none."""
    placement.resolve("cuda")


def is_initialized() -> bool:
    """Return whether a GPU is in use as "cuda"."""
    return any(each.type == "cuda" for each in placement.opened.values())


def ipc_collect() -> None:
    """Do nothing: GPU memory is never shared between processes."""


class _DeviceProperties:
    """The result of ``get_device_properties``."""

    major = minor = 0

    def __init__(self, description: typing.Mapping[str, typing.Any]) -> None:
        self.name, caps = str(description["name"]), description["caps"]
        self.multi_processor_count, self.warp_size, self.L2_cache_size = caps["compute_units"], caps["lanes"], caps["l2_cache"]

    @property
    def total_memory(self) -> int:
        """0, with a RuntimeWarning."""
        warnings.warn("total_memory: the memory of GPUs is unknown, and reported as 0", RuntimeWarning, stacklevel=2)
        return 0

    def __repr__(self) -> str:
        return f"DeviceProperties({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"


def get_device_properties(device: DeviceLike = None) -> _DeviceProperties:
    """Return a GPU's ``name``, and its ``multi_processor_count``, ``warp_size`` and ``L2_cache_size`` as in ``Device.caps``.

    0 means unknown, as ``major``, ``minor`` and ``total_memory`` always are. Raises ValueError if there is no such GPU.
    """
    found = placement.resolve("cuda" if device is None else device) or "cpu"
    return _DeviceProperties(next(each for each in _engine.devices() if each["id"] == found))


def get_device_name(device: DeviceLike = None) -> str:
    """Return the name that the driver gives a GPU. Raises ValueError if there is no such GPU."""
    return get_device_properties(device).name


def get_device_capability(device: DeviceLike = None) -> tuple[int, int]:
    """Return (0, 0): the kernels use no feature that scripts test the compute capability for, such as TF32 or tensor cores."""
    properties = get_device_properties(device)
    return properties.major, properties.minor


def manual_seed(seed: int) -> None:
    """Do nothing: GPU tensors draw from the CPU's generator, which ``spiraltorch.manual_seed`` seeds. ``manual_seed_all`` is an alias."""


def seed() -> None:
    """Do nothing, like ``manual_seed``. ``seed_all`` is an alias."""


manual_seed_all, seed_all = manual_seed, seed


def initial_seed() -> int:
    """Return the seed of the CPU's generator, from which GPU tensors draw."""
    return _random.initial_seed()


def get_rng_state(device: DeviceLike = "cuda") -> Tensor:
    """Return the state of the CPU's generator, from which all GPUs draw."""
    return _random.get_rng_state()


def set_rng_state(new_state: Tensor, device: DeviceLike = "cuda") -> None:
    """Restore the CPU's generator, from which all GPUs draw. Raises ValueError for the state of one of PyTorch's GPU generators."""
    _random.set_rng_state(new_state.cpu())


def get_rng_state_all() -> list[Tensor]:
    """Return ``get_rng_state`` for each GPU."""
    return [get_rng_state(index) for index in range(device_count())]


def set_rng_state_all(new_states: typing.Iterable[Tensor]) -> None:
    """Call ``set_rng_state`` with each state."""
    for index, each in enumerate(new_states):
        set_rng_state(each, index)


def synchronize(device: DeviceLike = None) -> None:
    """Wait for the work that is queued on a GPU, or by default on all GPUs in use."""
    accelerator.synchronize(device if placement.opened else None)
