# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of pandas_patch.py for medians, ranks and quantiles of groupby.

The first two replace private kernels, which get values of the shape (rows, columns) and the group of each row, or -1, and fill `out`.
Nullable and Arrow-backed columns reach them with a mask. Quantiles replace the method, because it sorts the rows before its kernel runs.
"""
from __future__ import annotations

import functools
import sys
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, bypass, require
from .._select.accepted_arrays import NDArray
from .._select.presorted import PRESORTED, looks_presorted
from .._select.quantile_rules import middle_quantiles
from .._select.slabs import require_memory
from . import pandas_samples as samples
from .hooks import hook, require_gain
from .pandas_conventions import (
    Groups,
    array_like,
    codes_of,
    groups_of,
    masked_as_nan,
    numbers_of,
    private,
    rank_options,
    sizes_of,
)

_MIN_QUANTILE_ROWS = 16384
_FEW_ROWS = "there are few rows for each group"
_KERNELS = "pandas._libs.groupby"


def forget_kernels() -> None:
    """pandas caches the kernels that it has looked up."""
    operation = getattr(sys.modules.get("pandas.core.groupby.ops"), "WrappedCythonOp", None)
    getattr(getattr(operation, "_get_cython_function", None), "cache_clear", lambda: None)()


def _inputs(values: NDArray, mask: Any, labels: NDArray, total: int, omits_masked: bool) -> tuple[NDArray, NDArray]:
    """Return the numbers and the group of each row. The masked rows of a single column leave their groups, which saves a copy."""
    codes, mask = codes_of(labels, total), None if mask is None else mask.view(bool)
    if mask is not None and mask.shape[1] == 1 and omits_masked:
        np.copyto(codes, -1, where=mask[:, 0])
        require(values.dtype.kind != "f" or not (np.isnan(values) > mask).any(), "a nullable column has NaN")
        mask = None
    return masked_as_nan(numbers_of(values), mask), codes


def _middle_two(values: NDArray, codes: NDArray, total: int, nan: Any) -> NDArray:
    """Return an array of the shape (2, columns, groups), with NaN for an empty group."""
    q, middle = middle_quantiles(len(values)), np.full((2, values.shape[1], total + 1), np.nan)
    if values.shape[1] == 1:
        middle[:, 0, 1:] = _engine.group_elements(values[:, 0], codes, total, q, ("nearest",), nan)[0]
    else:
        found = _engine.quantile(values, q, 0, by=codes, method="nearest", nan=nan)
        middle[:, :, found.keys + 1] = found.values.transpose(0, 2, 1)
    return middle[..., 1:]  # without the group of label -1


# The first argument is not the input, so these hooks check the size themselves.
@hook(_KERNELS, "group_median_float64", name="pandas.GroupBy.median", min_size=0, private=private(
    "out, counts, values, labels, min_count=-1, mask=None, result_mask=None, is_datetimelike=False, skipna=True", samples.group_medians))
def _group_median(out: NDArray, counts: NDArray, values: NDArray, labels: NDArray, min_count: int = -1, mask: Any = None,
                  result_mask: Any = None, is_datetimelike: bool = False, skipna: bool = True) -> None:
    require_gain(values.size >= 32768, TOO_SMALL)
    require_gain(len(values) >= 64 * len(counts), _FEW_ROWS)
    require_gain(not looks_presorted(values), PRESORTED)
    require(min_count == -1 and (mask is None) == (result_mask is None), "these arguments are not supported")
    require(not is_datetimelike, "the dtype is a time")
    require_memory(0 if skipna or mask is None or not mask.any() else values.nbytes, values)
    sizes = sizes_of(labels, len(counts))
    lower, upper = _middle_two(*_inputs(values, mask, labels, len(counts), skipna), len(counts), "omit" if skipna else "propagate")
    with np.errstate(all="ignore", over="raise"):
        out[...] = ((lower + upper) / 2).T
    if result_mask is not None:
        result_mask[...] = np.isnan(lower).T
    counts[...] = sizes


@hook(_KERNELS, "group_rank", name="pandas.GroupBy.rank", min_size=0, private=private(
    "out, values, labels, ngroups, is_datetimelike, ties_method='average', ascending=True, pct=False, na_option='keep', mask=None",
    samples.group_ranks))
def _group_rank(out: NDArray, values: NDArray, labels: NDArray, ngroups: int, is_datetimelike: bool, ties_method: str = "average",
                ascending: bool = True, pct: bool = False, na_option: str = "keep", mask: Any = None) -> None:
    require_gain(values.size >= 2048, TOO_SMALL)
    require_gain(not (looks_presorted(values) and looks_presorted(labels)), PRESORTED)
    require(not is_datetimelike, "the dtype is a time")
    rule, has_group = rank_options(ties_method, na_option, ascending, pct), (labels >= 0)[:, None] if labels.min() < 0 else True
    numbers, codes = _inputs(values, mask, labels, ngroups, na_option == "keep")  # rows without a group get NaN
    ranks = _engine.rank_elements(numbers.T, -1, "axis", rule["method"], not ascending, rule["pct"], rule["nan"], codes, ngroups)
    np.copyto(out, ranks.T, where=has_group)


# ---- Quantiles ----


@functools.lru_cache(256)
def _quantile_dtype(dtype: Any, interpolation: str) -> Any:
    with bypass:
        return sys.modules["pandas"].Series([1, 2], dtype=dtype).groupby(np.zeros(2, int)).quantile(0.5, interpolation).dtype


def _quantiles(values: NDArray, groups: Groups, sizes: NDArray, q: NDArray, interpolation: str, is_nullable: bool) -> Any:
    """Return float64 of the shape (quantiles, groups). The engine selects the neighbors, and this interpolates with pandas' rounding."""
    methods = ("lower", "higher") if interpolation in ("linear", "midpoint") else (interpolation,)
    found: NDArray = _engine.group_elements(values, groups.codes, groups.total, q, methods, "omit").astype("f8", copy=False)
    found[..., sizes == 0] = np.nan
    if len(methods) == 1:
        return found[0]
    lower, upper = found
    counts = sizes - sizes_of(groups.codes[np.isnan(values)], groups.total) if values.dtype.kind == "f" else sizes
    ranks = q[:, None] * (counts - 1)
    fraction = ranks - np.floor(ranks)
    with np.errstate(all="ignore"):
        between = lower + (upper - lower) * fraction if interpolation == "linear" else (lower + upper) / 2
    result = np.where(fraction == 0, lower, between)  # pandas then reads one element, so infinities and overflows stay out
    require(not is_nullable or np.array_equal(np.isnan(result), np.isnan(lower)), "a nullable result is NaN")
    return result


@hook("pandas.core.groupby.groupby", "GroupBy.quantile", name="pandas.GroupBy.quantile", min_size=_MIN_QUANTILE_ROWS,
      size=lambda groupby: len(groupby.obj),
      private=private("self, q=0.5, interpolation='linear', numeric_only=False", samples.group_quantiles))
def _group_quantile(self: Any, q: Any = 0.5, interpolation: Any = "linear", numeric_only: Any = False) -> Any:
    require(interpolation in ("linear", "lower", "higher", "midpoint", "nearest"), "this interpolation= is not supported")
    points = np.asarray(q)
    is_valid = points.dtype.kind in "iuf" and points.ndim == (not np.isscalar(q)) and points.size
    require(is_valid and all(0 <= each <= 1 for each in points.ravel().tolist()), "this q= is not supported")
    points, groups, table = points.astype("f8").ravel(), groups_of(self), self._obj_with_exclusions
    require_gain(len(table) >= 16 * groups.total, _FEW_ROWS)
    if table.ndim == 2 and numeric_only:
        table = table._get_numeric_data()
    columns = [table._values] if table.ndim == 1 else [column._values for _, column in table.items()]
    require(columns, "there are no columns")
    numbers = list(map(numbers_of, columns))
    sample = groups.labels[::len(table) // 61 | 1]  # keys that repeat in cycles have runs too, but pandas is slow for them
    require_gain(not ((sample[:-1] <= sample[1:]).all() and all(map(looks_presorted, numbers))), PRESORTED)
    sizes, found = sizes_of(groups.labels, groups.total), []
    for values, column in zip(numbers, columns, strict=True):
        quantiles = _quantiles(values, groups, sizes, points, interpolation, not isinstance(column, np.ndarray))
        found.append(array_like(quantiles.ravel("F"), _quantile_dtype(column.dtype, interpolation)))
    if table.ndim == 1:
        result = type(table)(found[0], name=table.name)
    else:
        result = type(table)(dict(enumerate(found))).set_axis(table.columns, axis=1)
    return self._wrap_aggregated_output(result, qs=None if np.isscalar(q) else points)
