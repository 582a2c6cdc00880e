# SPDX-License-Identifier: AGPL-3.0-or-later
"""Training utilities, compatible with ``torch.utils``."""
from .._tensor.operators.table import absent as _absent
from . import checkpoint as checkpoint, data as data, dlpack as dlpack, hooks as hooks

__all__ = ["checkpoint", "data", "dlpack", "hooks"]
__getattr__ = _absent("utils")
