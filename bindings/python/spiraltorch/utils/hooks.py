# SPDX-License-Identifier: AGPL-3.0-or-later
"""The handle that registering a hook returns, compatible with ``torch.utils.hooks``."""
from .._tensor.hooks import RemovableHandle

__all__ = ["RemovableHandle"]
