# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantile ranks that are computed in the dtype of the data, as some versions of PyTorch do. The engine uses float64.

In float32, 2000 * (99.9 / 100) is 1998 exactly, and in float64 it is slightly more, so method "higher" picks different elements.
"""
from __future__ import annotations

from typing import Any

import numpy as np

_METHODS = ("linear", "lower", "higher", "midpoint", "nearest")
_ROUNDINGS = {"lower": np.floor, "higher": np.ceil, "nearest": np.rint}


def neighbors(q: Any, count: int, method: str) -> tuple[Any, Any]:
    """Locate the quantiles q of `count` elements, in the dtype of the 1-D array q.

    Returns float64 quantiles for the engine's method "nearest", and interpolation weights. If `method` picks an element, the weights are
    None. Otherwise there are twice as many quantiles: all lower neighbors, then all upper ones. Raises ValueError if that is impossible.
    """
    max_count = 2 ** (np.finfo(q.dtype).nmant + (method != "midpoint"))  # a midpoint adds two ranks
    if method not in _METHODS or count > max_count or not (q.min() >= 0 and q.max() <= 1):
        raise ValueError(f"the ranks of method {method!r} among {count} elements cannot be computed in {q.dtype}")

    ranks = (q * q.dtype.type(count - 1)).astype("f8")
    last = max(count - 1, 1)
    if method in _ROUNDINGS:
        return _ROUNDINGS[method](ranks) / last, None

    lower, upper = np.floor(ranks), np.ceil(ranks)
    weights = ranks - lower if method == "linear" else (upper - lower) / 2
    return np.concatenate([lower, upper]) / last, weights.astype(q.dtype)
