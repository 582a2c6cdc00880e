# SPDX-License-Identifier: AGPL-3.0-or-later
"""The GPUs that tensors are on, like ``torch.accelerator``, with counters and a switch for fallbacks to the CPU. See docs/ml/gpu.md."""
from __future__ import annotations

import typing

from . import _engine
from ._core import placement
from ._core.devices import DeviceLike, device as _device
from ._core.placement import DownloadWarning as DownloadWarning, FallbackWarning as FallbackWarning
from ._tensor import self_check
from ._tensor.replay import Replay as Replay

__all__ = [
    "Counts", "DownloadWarning", "FallbackWarning", "Replay", "allow_fallback", "counts", "current_accelerator", "device_count",
    "empty_cache", "is_available", "synchronize",
]


class Counts(typing.NamedTuple):
    """What a GPU has done since it was opened. Subtract an earlier reading to measure a part of a program.

    `dispatches` are kernel launches, `submissions` batches of them, and `waits` the times that the CPU waited for the GPU. `kernels` were
    compiled, and `buffers` allocated from the driver. `used_bytes` and `peak_bytes` are in use by tensors, now and at most, and
    `reserved_bytes` include the cache of unused buffers. `fallbacks` are operations that ran on the CPU instead, from any GPU.
    """

    dispatches: int
    submissions: int
    waits: int
    kernels: int
    buffers: int
    uploaded_bytes: int
    downloaded_bytes: int
    used_bytes: int
    peak_bytes: int
    reserved_bytes: int
    fallbacks: int

    def __sub__(self, earlier: Counts) -> Counts:
        return Counts(*(now - then for now, then in zip(self, earlier, strict=True)))


def _ids(device: DeviceLike) -> list[str]:
    return list(placement.opened) if device is None else [found] if (found := placement.resolve(device)) else []


def counts(device: DeviceLike = None) -> Counts:
    """Return the counters of a GPU, or by default their sums over all GPUs in use. Raises ValueError for an unknown device."""
    return _counts_of(_ids(device) or ["cpu"])


def _counts_of(ids: list[str]) -> Counts:
    rows = [list(_engine.device_counts(each)) for each in ids]
    for row, each in zip(rows, ids, strict=True):
        for position, count in enumerate(self_check.own_counts.get(each, ())):
            row[position] -= count
    return Counts(*(sum(column) for column in list(zip(*rows, strict=True))[:-1]), rows[0][-1] + placement.fallbacks)  # type: ignore


def synchronize(device: DeviceLike = None) -> None:
    """Wait for the work that is queued on a GPU, or by default on all GPUs in use. Raises Error if an index was out of range there."""
    for each in _ids(device):
        _engine.finish_device(each)


def empty_cache() -> None:
    """Return the cached memory that no tensor uses: that of GPUs to their drivers, and that of the CPU to the system."""
    for each in (*_ids(None), "cpu"):
        _engine.trim_device(each)


class allow_fallback:
    """Set whether an operation that has no GPU kernel runs on the CPU, which is the default, or raises Error.

    The setting applies to the whole process, at once. As a context manager, it restores the previous setting afterward.
    """

    def __init__(self, allowed: bool) -> None:
        self._before, placement.allows_fallback = placement.allows_fallback, bool(allowed)
        _engine.forbid_fallback(not allowed)

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        allow_fallback(self._before)


def current_accelerator(check_available: bool = False) -> _device | None:
    """Return the type of the GPUs that a PyTorch script should use: "cuda", "mps" or "wgpu". Returns None if there are none.

    This needs ``as_torch()``. Software adapters do not count, nor does hardware that fails a short self-check against the CPU.
    """
    return next((_device(type) for type in ("cuda", "mps", "wgpu") if self_check.usable(type)), None)


def device_count() -> int:
    """Return the number of GPUs of the type that ``current_accelerator`` gives."""
    found = current_accelerator()
    return 0 if found is None else self_check.usable(found)


def is_available() -> bool:
    """Return whether ``current_accelerator`` finds a GPU."""
    return current_accelerator() is not None
