# SPDX-License-Identifier: AGPL-3.0-or-later
"""NumPy's top_k, which it has had since version 2.6."""
from __future__ import annotations

import operator
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .accepted_arrays import NUMBERS_AND_FLOAT16, keeping_subclass

_HAS_NARROW_INDICES = np.dtype(np.intp).itemsize < 8


def by_engine(a: Any, k: Any, /, *, axis: Any = -1, mode: Any = "largest", sorted: Any = True) -> tuple[Any, Any]:
    """Return the values and the indices. If NumPy has to compute them, or to reject the call, raise one of DECLINING_ERRORS."""
    require(mode in ("largest", "smallest"), "this mode= is not supported")
    x = keeping_subclass(a, NUMBERS_AND_FLOAT16)
    x, axis = (x.ravel(), 0) if axis is None else (x, operator.index(axis))
    values, indices = _engine.topk(x, operator.index(k), axis, mode == "largest", bool(sorted), nan="last", device="cpu")
    if _HAS_NARROW_INDICES or not x.dtype.isnative:
        values, indices = values.astype(x.dtype), indices.astype(np.intp, copy=False)
    return values, indices


def by_sorting(a: Any, k: Any, /, *, axis: Any = -1, mode: Any = "largest", sorted: Any = True) -> tuple[Any, Any]:
    """The same for every input that NumPy can sort, where it has no top_k of its own."""
    if k < 0:
        raise ValueError(f"k: {k} is negative")
    if mode not in ("largest", "smallest"):
        raise ValueError(f'mode: {mode!r} is neither "largest" nor "smallest"')
    x = np.asanyarray(a)
    x, axis = (x.ravel(), -1) if axis is None else (x, axis)  # a matrix becomes one row
    x = np.moveaxis(x, operator.index(axis), -1)
    if operator.index(k) > x.shape[-1]:
        raise ValueError(f"k: {k} exceeds the length of the axis, {x.shape[-1]}")
    order = np.argsort(x, kind="stable") if mode == "smallest" else x.shape[-1] - 1 - np.argsort(x[..., ::-1], kind="stable")[..., ::-1]
    is_nan = np.take_along_axis(np.ma.filled(x != x, True), order, -1)  # NaN, NaT and masked elements come last
    indices = np.take_along_axis(np.asarray(order), np.argsort(np.asarray(is_nan), kind="stable")[..., :k], -1)
    return np.moveaxis(np.take_along_axis(x, indices, -1), -1, axis), np.moveaxis(indices, -1, axis)
