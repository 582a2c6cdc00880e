# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.backends.mps``: Apple's GPUs, which SpiralTorch reaches through WebGPU."""
import sys

from .._tensor import self_check

__all__ = ["is_available", "is_built"]


def is_available() -> bool:
    """Return whether a PyTorch script should use "mps". This needs ``as_torch()``, and a GPU that passes a short self-check."""
    return self_check.usable("mps") > 0


def is_built() -> bool:
    """Return whether this system can have an "mps" device, which means macOS."""
    return sys.platform == "darwin"
