# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for pandas' medians, quantiles, ranks and largest values. This file has those of whole columns."""
from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, bypass, require
from .._select.accepted_arrays import NDArray, keeping_subclass
from .._select.quantile_rules import middle_quantiles
from .._select.rankdata import rankdata
from . import pandas_groups, pandas_largest, pandas_samples as samples, pandas_windows  # noqa: F401 - they declare their hooks
from .hooks import hook, install_hooks, require_finite_sums, require_gain
from .pandas_conventions import array_like, is_before, nullable_quantiles, numbers_of, private, rank_options, require_plain

_MIN_NULLABLE_ROWS = 32768  # their median needs a Series of the middle two
_SAFE_TO_DOUBLE = 2**14  # in every floating-point dtype


@functools.cache
def _plain_array_type() -> Any:
    return type(sys.modules["pandas"].Series([0.0]).array)


@functools.cache
def _scalar_option() -> Callable[[], object]:
    """Return a function that tells whether a Series may convert the results of its reductions to Python's types. Its array does not."""
    pandas, is_unknown = sys.modules["pandas"], not is_before(4, 0)
    if is_unknown or not hasattr(getattr(pandas.options, "future", None), "python_scalars"):
        return lambda: is_unknown
    return functools.partial(pandas.get_option, "future.python_scalars")


@hook("pandas", "Series.median", min_size=10000, size=len)
def _series_median(self: Any, *, skipna: Any = True, axis: Any = 0) -> Any:
    require_plain(self)
    require(type(skipna) is bool and axis == 0, "this skipna= or axis= is not supported")
    is_plain = isinstance(self.dtype, np.dtype)
    require(is_plain or not is_before(2, 0), "the dtype is an extension type")  # the type of the result then depends on the nulls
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
        if is_plain and not _scalar_option()():  # making a Series would take longer than the selection
            return _plain_array_type()(few.astype(self.values.dtype, copy=False)).median(skipna=skipna)
        return type(self)(array_like(few, self.dtype)).median(skipna=skipna)


_RANK_OPTIONS = "axis=0, method='average', na_option='keep', ascending=True, pct=False"


@hook("pandas.core.algorithms", "rank", name="pandas.rank", min_size=512,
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


def _nullable_rank_hook(module: str, owner: str, storage: str, since: tuple[int, int]) -> Callable[[Callable[..., Any]], object]:
    return hook(f"pandas.core.arrays.{module}", f"{owner}._rank", name="pandas.rank", min_size=512, size=len, since=since,
                private=private(f"self, *, {_RANK_OPTIONS}", functools.partial(samples.nullable_ranks, storage)))


@_nullable_rank_hook("masked", "BaseMaskedArray", "masked", (3, 0))  # earlier versions call the function above
def _masked_rank(self: Any, **options: Any) -> Any:
    pandas = sys.modules["pandas"]
    return _nullable_ranks(self, pandas.Float64Dtype(), pandas.UInt64Dtype(), **options)


@_nullable_rank_hook("arrow.array", "ArrowExtensionArray", "arrow", (2, 1))
def _arrow_rank(self: Any, **options: Any) -> Any:
    dtype, arrow = sys.modules["pandas"].ArrowDtype, sys.modules["pyarrow"]
    return _nullable_ranks(self, dtype(arrow.float64()), dtype(arrow.uint64()), **options)


@hook("pandas._libs.algos", "nancorr_spearman", name="pandas.DataFrame.corr", min_size=2048,
      private=private("mat, minp=1", samples.correlations))
def _spearman(mat: NDArray, minp: int = 1) -> NDArray:
    """Centered ranks are multiples of 1/2. So up to 300,000 rows, their products add up exactly, in any order."""
    require(mat.dtype == np.float64 and len(mat) >= minp, "there are fewer rows than min_periods")
    require(np.isfinite(mat).all(), "the input has NaN or infinities")  # pandas then ranks each pair of columns again
    ranks = rankdata(keeping_subclass(mat).T, -1)
    ranks -= (len(mat) + 1) / 2
    with np.errstate(all="ignore"):
        products = ranks @ ranks.T
        divisors = np.sqrt(np.outer(products.diagonal(), products.diagonal()))
        return np.where(divisors == 0, np.nan, products / divisors)


def install() -> Callable[[], None]:
    """Install the hooks, and return the function that removes them."""
    pandas_groups.forget_kernels()
    return install_hooks("pandas")
