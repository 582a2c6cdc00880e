# SPDX-License-Identifier: AGPL-3.0-or-later
"""The median as NumPy and the libraries on top of it round it: the mean of the middle two, not an interpolation between them."""
from __future__ import annotations

from typing import Any

import numpy as np

from .. import _engine


def middle_quantiles(max_count: int) -> tuple[float, float]:
    """Return the quantiles whose nearest elements are the middle two, for any number of elements up to `max_count`."""
    return 0.5 - 0.25 / max_count, 0.5 + 0.25 / max_count


def middle_two(a: Any, axis: Any, keepdims: bool, nan: Any) -> Any:
    """Return the two middle elements of a non-empty array along a new first axis. They are the same one if the count is odd."""
    return _engine.quantile(a, middle_quantiles(a.size), axis, method="nearest", keepdim=keepdims, nan=nan, device="cpu")


def mean_of_middle(a: Any, axis: Any, keepdims: bool, nan: Any) -> Any:
    """Return the medians of a non-empty array; float64 for integers. A float64 median is infinite if doubling it overflows."""
    if a.itemsize < 8:  # the midpoint is exact in float64
        return _engine.quantile(a, 0.5, axis, keepdim=keepdims, nan=nan, device="cpu")
    lower, upper = middle_two(a, axis, keepdims, nan)
    with np.errstate(all="ignore"):
        result = np.add(lower, upper, dtype="f8")
        result /= 2
    return result
