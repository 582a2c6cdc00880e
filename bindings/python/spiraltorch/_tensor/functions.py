# SPDX-License-Identifier: AGPL-3.0-or-later
"""The top-level functions that the operator table declares. tools/write_stubs.py writes functions.pyi."""
from __future__ import annotations

from . import tensor as _tensor  # noqa: F401 - declares the operators
from .operators.table import FUNCTIONS as _FUNCTIONS

globals().update(_FUNCTIONS)
