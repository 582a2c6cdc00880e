# SPDX-License-Identifier: AGPL-3.0-or-later
"""Training utilities, compatible with ``torch.utils``."""
from .._tensor.operators.table import absent as _absent
from .._tensor.swapping import swap_tensors
from . import checkpoint as checkpoint, data as data, dlpack as dlpack, hooks as hooks

__all__ = ["checkpoint", "data", "dlpack", "hooks", "swap_tensors"]
__getattr__ = _absent("utils")
