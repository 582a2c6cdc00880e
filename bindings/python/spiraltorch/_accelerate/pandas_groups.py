# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of pandas_patch.py for medians and ranks of groupby.

They replace private kernels, which get values of the shape (rows, columns) and the group of each row, or -1, and fill `out`.
"""
from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, require
from .._select.accepted_arrays import NDArray, keeping_subclass
from .._select.middle import middle_quantiles
from .._select.presorted import PRESORTED, looks_presorted
from .._select.rankdata import rankdata
from .hooks import Library, require_gain
from .pandas_conventions import RANK_OPTIONS, private, rank_options

library = Library("pandas")

_KERNELS = "pandas._libs.groupby"
_VALUES = np.array([[3, np.nan, -np.inf, 3, 1, 8, np.inf, np.nan, 0.5], [2, 7, 1, 8, 2, 8, 1, 8, 2]]).T
_LABELS = np.array([0, 2, 0, 0, -1, 0, 3, 3, 3], np.intp)


def forget_kernels() -> None:
    """pandas caches the kernels that it has looked up."""
    operation = getattr(sys.modules.get("pandas.core.groupby.ops"), "WrappedCythonOp", None)
    getattr(getattr(operation, "_get_cython_function", None), "cache_clear", lambda: None)()


def _numbers(values: NDArray, mask: Any, is_datetimelike: bool) -> NDArray:
    require(mask is None and not is_datetimelike, "the dtype is a time or an extension type")
    require(values.dtype.isnative, "pandas rejects this byte order")
    return keeping_subclass(values)


def _median_samples() -> Iterator[tuple[Any, ...]]:
    yield np.full((4, 2), np.nan), np.zeros(4, np.int64), np.clip(_VALUES, -9, 9), _LABELS


def _middle_two(values: NDArray, labels: NDArray, sizes: NDArray, nan: Any) -> NDArray:
    """Return an array of the shape (2, columns, groups), with NaN for an empty group. The first group, and size, is that of label -1."""
    found = _engine.quantile(values, middle_quantiles(len(values)), 0, by=labels, method="nearest", nan=nan)
    middle = np.full((2, values.shape[1], len(sizes)), np.nan)
    middle[:, :, found.keys + 1] = found.values.transpose(0, 2, 1)
    return middle


# The first argument is not the input, so these hooks check the size themselves.
@library.hook(_KERNELS, "group_median_float64", name="pandas.GroupBy.median", min_size=0, private=private(_median_samples))
def _group_median(out: NDArray, counts: NDArray, values: NDArray, labels: NDArray, min_count: int = -1, mask: Any = None,
                  result_mask: Any = None, is_datetimelike: bool = False, skipna: bool = True) -> None:
    require_gain(values.size >= 131072, TOO_SMALL)
    require_gain(len(values) >= 64 * len(counts), "there are few rows for each group")
    require_gain(not looks_presorted(values), PRESORTED)
    require(min_count == -1 and result_mask is None, "these arguments are not supported")
    sizes = np.bincount(labels + 1, minlength=len(counts) + 1)
    lower, upper = _middle_two(_numbers(values, mask, is_datetimelike), labels, sizes, "omit" if skipna else "propagate")
    with np.errstate(all="ignore", over="raise"):
        out[...] = ((lower + upper) / 2).T[1:]
    counts[...] = sizes[1:]


def _rank_samples() -> Iterator[tuple[Any, ...]]:
    return ((np.full(_VALUES.shape, np.nan), _VALUES, _LABELS, 4, False, method, ascending, pct, na_option)
            for method, na_option, ascending, pct in RANK_OPTIONS)


@library.hook(_KERNELS, "group_rank", name="pandas.GroupBy.rank", min_size=0, private=private(_rank_samples))
def _group_rank(out: NDArray, values: NDArray, labels: NDArray, ngroups: int, is_datetimelike: bool, ties_method: str = "average",
                ascending: bool = True, pct: bool = False, na_option: str = "keep", mask: Any = None) -> None:
    require_gain(len(values) >= 2048, TOO_SMALL)
    require_gain(not (looks_presorted(values) and looks_presorted(labels)), PRESORTED)
    ranks = rankdata(_numbers(values, mask, is_datetimelike), 0, by=labels, **rank_options(ties_method, na_option, ascending, pct))
    np.copyto(out, ranks, where=(labels >= 0)[:, None])
