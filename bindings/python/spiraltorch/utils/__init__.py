# SPDX-License-Identifier: AGPL-3.0-or-later
"""Training utilities, compatible with ``torch.utils``."""
from . import checkpoint as checkpoint, data as data, hooks as hooks

__all__ = ["checkpoint", "data", "hooks"]
