# SPDX-License-Identifier: AGPL-3.0-or-later
"""The named tuples that operators with several results return, as in ``torch.return_types``. Values with indices are a ``TopK``."""
from __future__ import annotations

from ._tensor import tensor as _tensor  # noqa: F401 - declares the operators
from ._tensor.operators.table import RESULT_TYPES as _RESULT_TYPES

globals().update(_RESULT_TYPES)
__all__ = sorted(_RESULT_TYPES)
