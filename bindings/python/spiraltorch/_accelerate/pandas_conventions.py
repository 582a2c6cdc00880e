# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the hooks for pandas share: the known versions, the options of ranks, and how to read columns and groups."""
from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .._select.accepted_arrays import NUMBERS, NDArray, keeping_subclass
from .._supported_versions import version_of
from .trials import Private

private = functools.partial(Private, (3, 1))

_METHODS = {"average": "average", "min": "min", "max": "max", "dense": "dense", "first": "ordinal"}
_EXACT_INTEGERS = 2**53  # float64 holds all below


def rank_options(method: str, na_option: str, ascending: bool, pct: bool) -> dict[str, Any]:
    """Translate pandas' options to those of rankdata."""
    require(method in _METHODS and na_option in ("keep", "top", "bottom"), "this method= or na_option= is not supported")
    nan = "greatest" if (na_option == "bottom") == bool(ascending) else "least"
    return {"method": _METHODS[method], "ascending": bool(ascending), "pct": bool(pct), "nan": "omit" if na_option == "keep" else nan}


def require_plain(table: Any) -> None:
    """Decline a subclass of Series or DataFrame."""
    pandas = sys.modules["pandas"]
    require(type(table) is pandas.Series or type(table) is pandas.DataFrame, "the input is a subclass")


@functools.cache
def scalar_option() -> Callable[[], object]:
    """Return a function that tells whether a Series may convert the results of its reductions to Python's types. Its array does not."""
    pandas, is_unknown = sys.modules["pandas"], version_of("pandas") >= (4, 0)
    if is_unknown or not hasattr(getattr(pandas.options, "future", None), "python_scalars"):
        return lambda: is_unknown
    return functools.partial(pandas.get_option, "future.python_scalars")


# ---- Columns ----


def is_nullable(dtype: Any) -> bool:
    """Return whether this is a masked or an Arrow-backed dtype of numbers."""
    plain = getattr(dtype, "numpy_dtype", None)
    if plain is None or plain.char not in NUMBERS:
        return False
    if type(dtype) is sys.modules["pandas"].ArrowDtype:
        return str(dtype.pyarrow_dtype).startswith(("int", "uint", "float", "double"))
    return isinstance(dtype, sys.modules["pandas.core.dtypes.dtypes"].BaseMaskedDtype)


def masked_as_nan(values: NDArray, mask: NDArray | None) -> NDArray:
    """Return numbers in the same order, with NaN for the masked ones and for no others."""
    if mask is None:
        return values
    missing = np.count_nonzero(mask)
    is_float = values.dtype.kind == "f"
    if missing:
        values = values.astype(values.dtype if is_float else "f8")
        np.copyto(values, np.nan, where=mask)
        if not is_float:
            _require_exact(values)
    require(not is_float or np.count_nonzero(np.isnan(values)) == missing, "a nullable column has NaN")
    return values


def _require_exact(floats: NDArray) -> None:
    """Decline if these integers may have been rounded."""
    is_huge = np.fmin.reduce(floats, None) <= -_EXACT_INTEGERS or np.fmax.reduce(floats, None) >= _EXACT_INTEGERS
    require(not is_huge, "float64 does not hold the integers")


def numbers_of(array: Any) -> NDArray:
    """Return the values of a NumPy, masked or Arrow-backed array as a plain array, with NaN for nulls."""
    if isinstance(array, np.ndarray):
        require(array.dtype.isnative, "pandas rejects this byte order")
        return keeping_subclass(array)
    require(is_nullable(array.dtype), "the dtype is a time, or an extension type without numbers")
    if hasattr(array, "_mask"):
        return masked_as_nan(keeping_subclass(array._data), array._mask)
    arrow = array.__arrow_array__()
    values = keeping_subclass(arrow.to_numpy())  # with nulls, these are floats
    require(values.dtype.kind != "f" or np.count_nonzero(np.isnan(values)) == arrow.null_count, "a nullable column has NaN")
    if arrow.null_count and array.dtype.kind != "f":
        _require_exact(values)
    return values


def _storage_of(array: Any) -> tuple[Any, int]:
    """Return what the engine reads in place of a masked or Arrow-backed array, and the number of its nulls."""
    require(is_nullable(array.dtype), "the dtype is a time, or an extension type without numbers")
    if hasattr(array, "_mask"):
        return (keeping_subclass(array._data), array._mask), int(np.count_nonzero(array._mask))
    arrow = array.__arrow_array__()
    return arrow, arrow.null_count


def nullable_quantiles(array: Any, q: Any, method: Any, nan: Any) -> NDArray:
    """Return quantiles of a masked or Arrow-backed array, as those of numbers_of but without a copy."""
    storage, nulls = _storage_of(array)
    found = _engine.column_quantiles(storage, q, method, nan)
    if found is None:  # the reader has declined the storage
        return np.asarray(_engine.quantile(numbers_of(array), q, method=method, nan=nan, device="cpu"))
    require(found[1] == len(array) - nulls, "a nullable column has NaN" if nan == "omit" else "the result is missing")
    require(not np.ma.isMaskedArray(found[0]), "float64 does not hold the integers")
    return np.asarray(found[0])


def nullable_topk(array: Any, k: int, is_largest: bool) -> Any:
    """Return the top-k of a masked or Arrow-backed array, with the nulls last, without a copy."""
    if array.dtype.kind == "f":
        nullable_quantiles(array, [1], "lower", "omit")  # which declines NaN
    found = _engine.column_topk(_storage_of(array)[0], k, is_largest, True, "last", None)
    require(found is None or not np.ma.isMaskedArray(found.values), "float64 does not hold the integers")
    return found or _engine.topk(numbers_of(array), k, largest=is_largest, nan="last", device="cpu")


def array_like(values: NDArray, dtype: Any) -> Any:
    """Convert numbers to an array of a NumPy, masked or Arrow-backed dtype, with nulls for NaN. This may overwrite them."""
    is_missing = np.isnan(values)
    if values.dtype.kind == "f" and dtype.kind != "f":
        _require_exact(values)
    if isinstance(dtype, np.dtype):
        require(dtype.kind == "f" or not is_missing.any(), "an integer result is missing")
        return values.astype(dtype, copy=False)
    if dtype.kind != "f":
        values[is_missing] = 0
    values = values.astype(dtype.numpy_dtype, copy=False)
    if hasattr(dtype, "pyarrow_dtype"):
        return dtype.construct_array_type()(sys.modules["pyarrow"].array(values, mask=is_missing if is_missing.any() else None))
    return dtype.construct_array_type()(values, is_missing)


# ---- Groups ----


class Groups:
    """How a groupby object divides its rows."""

    def __init__(self, grouper: Any) -> None:
        self.grouper = grouper
        self.labels: NDArray = grouper.ids  # the group of each row, or -1
        self.total: int = grouper.ngroups  # some may be empty

    @functools.cached_property
    def codes(self) -> NDArray:
        """The labels in the engine's type."""
        return codes_of(self.labels, self.total)


def codes_of(labels: NDArray, total: int) -> NDArray:
    """Convert the group of each row to the engine's type. It then need not look for the distinct keys."""
    require(0 < total < 2**31, "there are no groups, or too many")
    return labels.astype("i4")


def sizes_of(labels: NDArray, total: int) -> NDArray:
    """Count the rows of each group."""
    return np.bincount(np.add(labels, 1, dtype=np.intp), minlength=total + 1)[1:]


def groups_of(groupby: Any) -> Groups:
    """Return the groups, unless they come from resampling."""
    grouper = groupby._grouper
    require(type(grouper).__name__ == "BaseGrouper", "the groups are time bins")
    require_plain(groupby.obj)
    return Groups(grouper)
