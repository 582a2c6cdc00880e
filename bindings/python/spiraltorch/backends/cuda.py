# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compatibility stub for ``torch.backends.cuda``. The flags of ``matmul`` have no effect."""
import types

from .._tensor import self_check

__all__ = ["is_built", "matmul"]

matmul = types.SimpleNamespace(allow_tf32=False, allow_fp16_reduced_precision_reduction=False, allow_bf16_reduced_precision_reduction=False)


def is_built() -> bool:
    """Return ``cuda.is_available()``: the backend is always built, but loads the driver only at run time."""
    return self_check.usable("cuda") > 0
