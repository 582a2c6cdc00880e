# SPDX-License-Identifier: AGPL-3.0-or-later
"""What SciPy's functions make of their input."""
from __future__ import annotations

import os
from typing import Any

import numpy as np

from .._core.declined import require
from .._select.accepted_arrays import NUMBERS, NDArray, dropping_subclass, keeping_subclass

NAN_USES = {"propagate": "propagate", "omit": "omit", "raise": "error"}  # the engine's names for nan_policy
_USES_ARRAY_API = bool(os.environ.get("SCIPY_ARRAY_API"))  # SciPy reads it on import, too. It then keeps or rejects other types.


def array_of(x: Any, dtypes: str = NUMBERS, *, keeps_subclass: bool = False) -> NDArray:
    """Return the plain array that SciPy would compute on. The filters ignore masks, and most of scipy.stats does not."""
    require(not _USES_ARRAY_API or type(x) is np.ndarray, "SCIPY_ARRAY_API is set, and the input is not a plain array")
    return keeping_subclass(x, dtypes) if keeps_subclass else dropping_subclass(x, dtypes)
