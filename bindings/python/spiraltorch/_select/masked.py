# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selection on masked arrays. Masked elements are omitted, and a result that has no element to come from is masked.

In general, the unmasked elements are moved to the front of each row, which then has a length of its own. Where floats can hold the
elements exactly, statistics take a shortcut: masked elements become NaN or NaT, which is omitted.
In a top-k, they become the worst value.
"""
from __future__ import annotations

import functools
import operator
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.base import with_mask, with_nan
from .._inputs.columns import has_nan
from .robust import interpolates
from .rows import axes_of, by_length, lengths_of, pooled, reduced_shape, rows_of


def _compact(rows: Any, mask: Any, lengths: Any) -> Any:
    """Return rows that start with their unmasked elements, in order. `lengths` counts these."""
    packed = np.zeros(mask.shape, rows.dtype)
    packed[np.arange(mask.shape[1]) < lengths[:, None]] = np.broadcast_to(rows, mask.shape)[~mask]
    return packed


def reject_nan(rows: Any, mask: Any) -> None:
    """Raise the engine's error for the first unmasked NaN or NaT."""
    is_nan = (rows != rows) & ~mask
    if is_nan.any():
        _engine.topk(np.where(is_nan, np.float32("nan"), np.float32(0)), 1, nan="error")


def with_lengths(mask: Any, lengths: Any) -> Any:
    """Also mask the elements beyond each row's length."""
    return mask | (np.arange(mask.shape[1]) >= lengths[:, None])


def complete(found: Any, values: Any, mask: Any, axes: tuple[int, ...], keepdim: Any, nan: str) -> tuple[Any, bool]:
    """Apply a NaN policy, in place, to results that omit NaN. Return which have an all-masked slice, and whether the policy rejects x."""
    is_empty = np.isnan(found)
    if np.count_nonzero(is_empty):
        is_empty &= mask.all(axes, keepdims=keepdim)
    if nan == "omit" or not has_nan(values):
        return is_empty, False
    is_nan = np.isnan(values) > mask  # NaN and not masked, in one pass
    if not np.count_nonzero(is_nan):
        return is_empty, False
    np.copyto(found, np.array("NaT" if found.dtype.kind in "Mm" else np.nan, found.dtype), where=is_nan.any(axes, keepdims=keepdim))
    return is_empty, nan == "error"


def quantiles_by_nan(values: Any, mask: Any, axes: tuple[int, ...], q: Any, keepdim: Any, method: Any, nan: str, device: Any) -> Any:
    """Return the masked quantiles of floats, times, or integers that floats hold."""
    array, dim = pooled(with_nan(values, mask), axes)
    found = np.asarray(_engine.quantile(array, q, dim, method=method, nan="omit", device=device))
    if found.dtype.kind in "Mm" and q.size > 1:  # the released memory order, in which the quantiles of a slice are adjacent
        found = np.asfortranarray(found.reshape(q.size, -1))
    found = found.reshape(q.shape + reduced_shape(values.shape, axes, keepdim))
    is_empty, is_rejected = complete(found, values, mask, axes, keepdim, nan)
    if is_rejected:
        reject_nan(rows_of(values, axes), rows_of(mask, axes))
    if values.dtype.kind in "iu" and not interpolates(method):
        found = np.asarray(np.nan_to_num(found), values.dtype)
    return with_mask(found, is_empty)


def reduce_unmasked(reduce: Callable[[Any, Any], Any], rows: Any, mask: Any, weights: Any = None) -> Any:
    """Like rows.by_length, for the unmasked elements of each row."""
    lengths = np.count_nonzero(~mask, axis=1)
    return by_length(reduce, _compact(rows, mask, lengths), lengths, None if weights is None else _compact(weights, mask, lengths))


def _select_unmasked(run: Callable[..., Any], rows: Any, mask: Any) -> Any:
    counts = np.count_nonzero(~mask, axis=1)
    values, indices = run(_compact(rows, mask, counts), lengths=counts)
    unmasked = (indices + (np.cumsum(counts) - counts)[:, None])[indices >= 0]  # numbered across all rows
    indices[indices >= 0] = np.flatnonzero(~mask)[unmasked] % max(mask.shape[1], 1)
    return values, indices


def _select_best(run: Callable[..., Any], rows: Any, mask: Any, descending: bool) -> Any:
    """A row's top-k is right whatever its masked elements hold, unless it has one of them."""
    limits = (-np.inf, np.inf) if rows.dtype.kind == "f" else (np.iinfo(rows.dtype).min, np.iinfo(rows.dtype).max)
    worst = np.array(limits[0 if descending else 1], rows.dtype).view(f"u{rows.itemsize}").item()
    values, indices = run(_engine.filled(rows, mask, worst))
    wrong = np.flatnonzero(mask[np.arange(len(mask))[:, None], indices].any(axis=1))
    if len(wrong) > 0:
        values[wrong], indices[wrong] = _select_unmasked(run, rows[wrong], mask[wrong])
    return values, indices


def select(run: Callable[..., Any], data: Any, mask: Any, kind: str, descending: bool, required_ndim: int, *, dim: Any = -1,
           lengths: Any = None, out: Any = None, **options: Any) -> Any:
    """Return run(data, **options), a selection of the engine, for the unmasked elements. Missing elements have the index -1."""
    if out is not None:
        raise TypeError("out: is not supported for masked arrays")
    if required_ndim not in (0, data.ndim):
        raise ValueError(f"x: has {data.ndim} axes; this function takes 2, rows and columns")
    axes = axes_of(None if dim is None else operator.index(dim), ..., data.ndim)
    rows, mask = rows_of(data, axes), rows_of(mask, axes)
    if lengths is not None:
        mask = with_lengths(mask, lengths_of(lengths, (data.size,) if dim is None else data.shape, (0,) if dim is None else axes))
    if options.get("nan") == "error":
        reject_nan(rows, mask)
    run, has_worst = functools.partial(run, **options), kind in ("topk", "bottomk") and rows.dtype.kind in "fiu"
    found = _select_best(run, rows, mask, descending) if has_worst else _select_unmasked(run, rows, mask)
    batch = reduced_shape(data.shape, axes)
    values, indices = (np.rollaxis(each.reshape(*batch, each.shape[1]), -1, 0 if dim is None else axes[0]) for each in found)
    return _engine.TopK(np.ma.MaskedArray(values, indices < 0), indices)
