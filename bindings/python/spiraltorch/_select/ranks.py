# SPDX-License-Identifier: AGPL-3.0-or-later
"""topk, rank_window, their other spellings, and merge, for containers."""
from __future__ import annotations

import functools
from collections.abc import Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._inputs.adapter import read, read_reduced
from .._inputs.base import Input
from .._inputs.labels import Alike, check_labels
from . import datetimes, groups, masked, sparse
from .rows import axes_of, read_lengths


def _of_array(array: Any, kind: str, descending: bool, required_ndim: int, **options: Any) -> Any:
    if required_ndim:
        return getattr(_engine, f"{kind}2d")(array, **options)
    if kind == "window":
        return _engine.rank_window(array, descending=descending, **options)
    return _engine.midk(array, **options) if kind == "midk" else _engine.topk(array, largest=descending, **options)


def _of_column(data: Input, kind: str, descending: bool, options: dict[str, Any]) -> Any:
    """Select from a 1-D input with chunks or nulls without converting all of it. Return None if that is not needed or not possible."""
    column = data.column()
    end = options["hi" if kind == "window" else "k"]
    if not isinstance(end, (int, np.integer)) or (len(column.chunks) == 1 and not column.has_nulls):
        return None
    if not 0 <= end <= column.length:
        raise ValueError(f"{'hi' if kind == 'window' else 'k'}: {end} is not in 0 to {column.length}, the elements that are ranked")
    if kind == "midk":
        first = (column.length - int(end)) // 2
        kind, options = "window", {**{name: each for name, each in options.items() if name != "k"}, "lo": first, "hi": first + int(end)}
    if kind != "window":
        is_sorted, nan = options.get("sorted", True), options.get("nan", "greatest")
        return _engine.column_topk(column.storage(), int(end), descending, is_sorted, nan, data)
    if column.fits_floats():
        return None
    return _engine.TopK(*(part[0] for part in groups.select(data, kind, descending, **options, offsets=[0, column.length])))


def select(x: Any, kind: str, descending: bool, required_ndim: int, **options: Any) -> Any:
    """Run a selection. kind is "topk", "bottomk", "midk" or "window", and options are the arguments that the caller has given."""
    if kind in ("topk", "bottomk") and sparse.is_sparse(x):
        return sparse.select(x, descending, required_ndim, **options)
    dim = options.get("axis", options.get("dim", -1))
    data = read_reduced(x, dim is None, dim=dim)
    if data.is_list and not required_ndim:
        return groups.select(data, kind, descending, **options)
    if options.get("lengths") is not None:
        options["lengths"] = read_lengths(data, options["lengths"], axes_of(dim, ..., data.ndim))
    run = functools.partial(_of_array, kind=kind, descending=descending, required_ndim=required_ndim)
    if data.mask is not None:
        options.pop("axis", None)
        return masked.select(run, data.array(), data.mask, kind, descending, required_ndim, **{**options, "dim": dim})
    is_column = data.ndim == 1 and not required_ndim and not groups.unsupported_option(dim, options)
    if is_column and (not data.is_time or (kind in ("topk", "bottomk") and data.arrow is not None)):
        data.check_rankable()
        if (found := _of_column(data, kind, descending, options)) is not None:
            return found
    if data.is_time:
        return datetimes.select(run, data.array(), descending, **options)
    return run(data.for_selection(data.array()), **options)


def _read_part(number: int, pair: Any) -> tuple[Input, Input]:
    if not isinstance(pair, (tuple, list)) or len(pair) != 2:
        raise TypeError(f"parts: item {number} ({type(pair)!r}) is not a (values, indices) pair")
    values, indices = (read(array, f"parts[{number}][{which}]") for which, array in enumerate(pair))
    check_labels(values, indices, (0,) if values.is_table else range(values.ndim))
    return values, indices


def merge(parts: Sequence[Any], k: int, largest: Any, is_sorted: bool, nan: Any, offsets: Any) -> Any:
    """Merge selections. Their units, and the labels of all axes but the last, must agree. Masked values are skipped."""
    inputs = [_read_part(number, pair) for number, pair in enumerate(parts)]
    alike, pairs = Alike("parts", range(inputs[0][0].ndim - 1)), []
    for pair, (values, indices) in zip(parts, inputs, strict=True):
        alike.check(values)
        positions = indices.unmasked()
        if values.mask is not None and values.shape == indices.shape:
            positions = np.where(values.mask, -1, indices.values)
        pairs.append(datetimes.with_values(pair, values.for_selection(values.array()), positions))
    merge_pairs = datetimes.merge if any(values.is_time for values, _ in inputs) else _engine.merge
    found = merge_pairs(pairs, k, largest, sorted=is_sorted, nan=nan, offsets=offsets)
    if all(values.mask is None for values, _ in inputs):
        return found
    return _engine.TopK(np.ma.MaskedArray(found.values, found.indices < 0), found.indices)
