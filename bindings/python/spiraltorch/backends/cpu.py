# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.backends.cpu``: the instruction set that the kernels use."""
from .. import _engine

__all__ = ["get_cpu_capability"]


def get_cpu_capability() -> str:
    """Return "AVX512", "AVX2", or "DEFAULT" for any other instruction set."""
    name = _engine.cpu_name().rpartition("(")[2].rstrip(")").upper()
    return name if name in ("AVX512", "AVX2") else "DEFAULT"
