# SPDX-License-Identifier: AGPL-3.0-or-later
"""The two quantiles of scipy.stats.iqr, with the rounding of the installed SciPy.

Older versions call numpy.percentile. Newer ones call scipy.stats.quantile, which finds 1-based ranks in the dtype of the result, and
takes a weighted mean of the neighbors.
"""
from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from .._core.declined import bypass, require
from .._select.accepted_arrays import NDArray
from . import neighbors, numpy_quantiles

_ROUNDINGS = {"lower": np.floor, "higher": np.ceil, "nearest": np.rint}


def _locate(q: NDArray, method: str, count: Any) -> tuple[NDArray, NDArray, NDArray]:
    require(np.max(count) <= 2 ** (np.finfo(q.dtype).nmant + 1), "SciPy rounds the number of elements")
    count = q.dtype.type(count)
    if method == "linear":
        upper, weight = np.divmod(q * count + (1 - q), 1)
        return (upper - 1).clip(0, count - 1), upper.clip(0, count - 1), weight * (upper >= 1)
    ranks = q * (count - 1)
    return neighbors.around(ranks if method == "midpoint" else _ROUNDINGS[method](ranks))


def _by_weighted_mean(x: NDArray, q: NDArray, axes: tuple[int, ...], method: str, nan: str, dtype: Any) -> Any:
    lower, upper, weight = neighbors.select(x, axes, nan, functools.partial(_locate, q.astype(dtype), method))
    if method == "linear":
        return (1 - weight) * lower.astype(dtype, copy=False) + weight * upper.astype(dtype, copy=False)
    return (lower + upper) / 2 if method == "midpoint" else lower


def _by_numpy(x: NDArray, q: NDArray, axes: tuple[int, ...], method: str, nan: str, dtype: Any) -> Any:
    return numpy_quantiles.FUNCTIONS["quantile"].quantiles(x, q, axes, method, False, nan, dtype)


@functools.cache
def installed_formula() -> Callable[..., Any] | None:
    """Return the function that agrees with SciPy in a trial call, if any. Both take (x, q, axes, method, nan, dtype of the result)."""
    rows = (np.sqrt(np.arange(2, 162)).reshape(20, 8) * 1000 % 1).astype("f4")
    with bypass:
        expected = sys.modules["scipy.stats"].iqr(rows, 1, (10, 77))
    for formula in (_by_weighted_mean, _by_numpy):
        first, second = formula(rows, np.array([10, 77]) / 100, (1,), "linear", "propagate", expected.dtype)
        if np.array_equal(second - first, expected):
            return formula
    return None
