# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for pandas' medians, quantiles, ranks and largest values. This file has those of whole columns."""
from __future__ import annotations

import functools
import itertools
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, bypass, require
from .._select.accepted_arrays import NDArray, keeping_subclass
from .._select.quantile_rules import middle_quantiles
from .._select.rankdata import rankdata
from .._select.slabs import require_memory
from . import pandas_groups, pandas_largest, pandas_quantiles, pandas_samples as samples, pandas_windows  # noqa: F401 - they declare their hooks
from .hooks import hook, install_hooks, require_finite_sums, require_gain
from .pandas_conventions import array_like, nullable_quantiles, numbers_of, private, rank_options, require_plain, scalar_option

_MIN_NULLABLE_ROWS = 32768  # their median needs a Series of the middle two
_MIN_RANKED = 512
_SAFE_TO_DOUBLE = 2**14  # in every floating-point dtype
_MAX_EXACT_ROWS = 300_000  # centered ranks are multiples of 1/2, so this many of their products add up exactly, in any order
_MIN_COMMON_VALUES = 600  # for each set of columns. With fewer, pandas is faster.


@functools.cache
def _plain_array_type() -> Any:
    return type(sys.modules["pandas"].Series([0.0]).array)


@hook("pandas", "Series.median", min_size=10000, size=len)
def _series_median(self: Any, *, skipna: Any = True, axis: Any = 0) -> Any:
    require_plain(self)
    require(type(skipna) is bool and axis == 0, "this skipna= or axis= is not supported")
    is_plain = isinstance(self.dtype, np.dtype)
    require_gain(is_plain or len(self) >= _MIN_NULLABLE_ROWS, TOO_SMALL)
    q = middle_quantiles(len(self))
    nan: Any = "omit" if skipna else "propagate"
    if is_plain:
        middle = _engine.quantile(keeping_subclass(self.values), q, method="nearest", nan=nan, device="cpu")
    else:
        middle = nullable_quantiles(self.array, q, "nearest", nan)
    lower, upper = middle.tolist()
    require(lower == lower or (is_plain and not skipna), "the result is missing")  # there may be a warning
    if max(-lower, upper) > _SAFE_TO_DOUBLE:
        require_finite_sums(middle, 2)
    few = middle[:1] if lower == upper else middle
    with bypass:  # the type and the rounding of the result depend on the version, on options, and on whether Bottleneck is installed
        if is_plain and not scalar_option()():  # making a Series would take longer than the selection
            return _plain_array_type()(few.astype(self.values.dtype, copy=False)).median(skipna=skipna)
        return type(self)(array_like(few, self.dtype)).median(skipna=skipna)


_RANK_OPTIONS = "axis=0, method='average', na_option='keep', ascending=True, pct=False"


@hook("pandas.core.algorithms", "rank", name="pandas.rank", min_size=_MIN_RANKED,
      private=private(f"values, {_RANK_OPTIONS}, mask=None", samples.ranks))
def _rank(values: Any, axis: int = 0, method: str = "average", na_option: str = "keep", ascending: bool = True, pct: bool = False,
          mask: Any = None) -> NDArray:
    """Series.rank and DataFrame.rank call this."""
    require(isinstance(values, np.ndarray) and mask is None, "the dtype is an extension type")
    numbers = keeping_subclass(values)
    require(numbers.dtype.isnative and numbers.ndim <= 2, "pandas rejects this byte order or shape")
    ranks: NDArray = rankdata(numbers.swapaxes(axis, -1), -1, **rank_options(method, na_option, ascending, pct))
    return ranks.swapaxes(axis, -1)  # pandas' layout


def _nullable_ranks(array: Any, float_dtype: Any, integer_dtype: Any, *, axis: int = 0, method: str = "average", na_option: str = "keep",
                    ascending: bool = True, pct: bool = False) -> Any:
    require(axis == 0 and array.ndim == 1, "this axis= is not supported")
    ranks = rankdata(numbers_of(array), 0, **rank_options(method, na_option, ascending, pct))
    return array_like(ranks, float_dtype if method == "average" or pct else integer_dtype)


def _nullable_rank_hook(module: str, owner: str, storage: str, min_size: int) -> Callable[[Callable[..., Any]], object]:
    return hook(f"pandas.core.arrays.{module}", f"{owner}._rank", name="pandas.rank", min_size=min_size, size=len,
                private=private(f"self, *, {_RANK_OPTIONS}", functools.partial(samples.nullable_ranks, storage)))


@_nullable_rank_hook("masked", "BaseMaskedArray", "masked", _MIN_RANKED)
def _masked_rank(self: Any, **options: Any) -> Any:
    pandas = sys.modules["pandas"]
    return _nullable_ranks(self, pandas.Float64Dtype(), pandas.UInt64Dtype(), **options)


@_nullable_rank_hook("arrow.array", "ArrowExtensionArray", "arrow", 0)  # Arrow's fixed cost is above the engine's
def _arrow_rank(self: Any, **options: Any) -> Any:
    dtype, arrow = sys.modules["pandas"].ArrowDtype, sys.modules["pyarrow"]
    return _nullable_ranks(self, dtype(arrow.float64()), dtype(arrow.uint64()), **options)


def _coefficients(products: NDArray, left_squares: Any, right_squares: Any) -> NDArray:
    divisors = np.sqrt(np.outer(left_squares, right_squares))
    return np.where(divisors == 0, np.nan, products / divisors)


def _spearman_of_sets(mat: NDArray, left: list[int], right: list[int], rows: NDArray, count: int) -> NDArray:
    """Correlate two sets of columns in the `count` rows that they share."""
    ranks = np.empty((len(left) + len(right) * (left is not right), count))
    for target, column in zip(ranks, left + right, strict=False):  # one at a time, since a copy of all would double the memory
        np.subtract(rankdata(mat[:, column][rows]), (count + 1) / 2, out=target)
    x, y = ranks[:len(left)], ranks[-len(right):]

    if count <= _MAX_EXACT_ROWS:
        products, squares = x @ y.T, np.einsum("ij,ij->i", ranks, ranks)
    else:  # cumsum adds in the order of the rows, as pandas does
        products, squares = np.array([[np.cumsum(a * b)[-1] for b in y] for a in x]), [np.cumsum(a * a)[-1] for a in ranks]
    return _coefficients(products, squares[:len(left)], squares[-len(right):])


def _spearman_with_nan(mat: NDArray, minp: int) -> NDArray:
    """pandas ranks each pair of columns again, in their common rows. Here, the columns that lack the same rows do that as a set."""
    is_present = np.isfinite(mat, order="F")
    common_values = int(np.count_nonzero(is_present)) ** 2 / mat.size  # if values are missing at random
    max_sets = common_values // _MIN_COMMON_VALUES - 1  # preparing the sets costs about as much as one more
    sets: dict[bytes, list[int]] = {}
    for column, rows in enumerate(is_present.T):
        sets.setdefault(np.packbits(rows).tobytes(), []).append(column)
        require_gain(len(sets) <= max_sets, "the columns have few rows in common")
    require(not np.isinf(mat).any(), "the input has infinities")  # pandas ranks them, but leaves them out of its sums
    require_memory(4 * mat.itemsize * max(map(len, sets.values())) ** 2, mat)  # the temporaries of _coefficients

    result = np.full((mat.shape[1], mat.shape[1]), np.nan)
    for left, right in itertools.combinations_with_replacement(sets.values(), 2):
        rows = is_present[:, left[0]] & is_present[:, right[0]]
        if (count := int(np.count_nonzero(rows))) >= max(minp, 1):
            block = np.ix_(left, right)
            result[block] = result.T[block] = _spearman_of_sets(mat, left, right, rows, count)
    return result


@hook("pandas._libs.algos", "nancorr_spearman", name="pandas.DataFrame.corr", min_size=0,
      private=private("mat, minp=1", samples.correlations))
def _spearman(mat: NDArray, minp: int = 1) -> NDArray:
    require(mat.dtype == np.float64 and len(mat) >= minp, "there are fewer rows than min_periods")
    with np.errstate(all="ignore"):
        if not np.isfinite(mat).all():
            return _spearman_with_nan(mat, minp)

        ranks = rankdata(keeping_subclass(mat).T, -1)
        ranks -= (len(mat) + 1) / 2
        products = ranks @ ranks.T
        return _coefficients(products, products.diagonal(), products.diagonal())


def install() -> Callable[[], None]:
    """Install the hooks, and return the function that removes them."""
    pandas_groups.forget_kernels()
    return install_hooks("pandas")
