# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.mps``: Apple's GPUs. The functions share their implementation with ``spiraltorch.cuda``. See docs/ml/gpu.md."""
from __future__ import annotations

from ._tensor import self_check
from .backends.mps import is_available as is_available
from .cuda import (
    Event as Event, empty_cache as empty_cache, get_rng_state as get_rng_state, manual_seed as manual_seed, memory_allocated,
    memory_reserved, seed as seed, set_rng_state as set_rng_state, synchronize as synchronize,
)

__all__ = [
    "Event", "current_allocated_memory", "device_count", "driver_allocated_memory", "empty_cache", "get_rng_state", "is_available",
    "manual_seed", "seed", "set_rng_state", "synchronize",
]


def device_count() -> int:
    """Return the number of GPUs that a PyTorch script can use as "mps"."""
    return self_check.usable("mps")


def current_allocated_memory() -> int:
    """Return the bytes of GPU memory that tensors use."""
    return memory_allocated()


def driver_allocated_memory() -> int:
    """Return the bytes of GPU memory that tensors use, or that are cached for them."""
    return memory_reserved()
