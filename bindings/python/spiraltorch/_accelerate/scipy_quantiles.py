# SPDX-License-Identifier: AGPL-3.0-or-later
"""The two quantiles of scipy.stats.iqr, with the rounding of the installed SciPy.

It calls scipy.stats.quantile, which finds 1-based ranks in the dtype of the result, and takes a weighted mean of the neighbors.
"""
from __future__ import annotations

import functools
import sys
from typing import Any

import numpy as np

from .._core.declined import bypass
from .._select.accepted_arrays import NDArray
from .._select.quantile_rules import Arithmetic, Rule, quantiles_by


def by_weighted_mean(x: NDArray, q: NDArray, axes: tuple[int, ...], method: str, nan: str, dtype: Any) -> Any:
    """It has the nine methods of Hyndman and Fan, and NumPy's four others."""
    arithmetic = Arithmetic.MEAN if method in ("lower", "higher", "nearest", "midpoint") else Arithmetic.WEIGHTED_MEAN
    is_widened = dtype == "f8"
    rule = Rule(arithmetic, method, is_widened, has_narrow_ranks=not is_widened, omits_nan=nan == "omit")
    return quantiles_by(rule, x, q, axes).astype(dtype, copy=False)


@functools.cache
def has_known_formula() -> bool:
    """Return whether by_weighted_mean agrees with the installed SciPy in a trial call."""
    rows = (np.sqrt(np.arange(2, 162)).reshape(20, 8) * 1000 % 1).astype("f4")
    with bypass:
        expected = sys.modules["scipy.stats"].iqr(rows, 1, (10, 77))
    first, second = by_weighted_mean(rows, np.array([10, 77]) / 100, (1,), "linear", "propagate", expected.dtype)
    return bool(np.array_equal(second - first, expected))
