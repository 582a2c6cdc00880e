# SPDX-License-Identifier: AGPL-3.0-or-later
"""GPU arrays with more axes than the C reader takes. The axes before and after the ranked one are joined for the call."""
from __future__ import annotations

import math
from typing import Any

from .. import _engine
from .array import CudaArray
from .views import _is_cupy, _is_on_gpu, _is_tensor, _joined, _view, _Viewed


def _with_three_axes(x: Any, dim: int | None) -> tuple[Any, tuple[int, ...], tuple[int, ...]]:
    """Return the array, and the shapes of its first and last axes in x."""
    seen = _view(x, "x")
    if dim is not None and not -len(seen.shape) <= dim < len(seen.shape):
        raise ValueError(f"dim: {dim} is not an axis of x, which has {len(seen.shape)}")
    start, end = (0, len(seen.shape)) if dim is None else (dim % len(seen.shape), dim % len(seen.shape) + 1)
    parts = slice(start), slice(start, end), slice(end, None)
    if _is_tensor(x) or _is_cupy(x):
        return x.reshape([math.prod(seen.shape[part]) for part in parts]), seen.shape[:start], seen.shape[end:]
    axes = [axis for part in parts for axis in _joined(list(zip(seen.shape[part], seen.strides[part], strict=True)))]
    if len(axes) > 3:
        raise ValueError(f"x: has {len(seen.shape)} axes whose strides do not let them be joined; give a copy of it")
    shape, strides = zip(*axes, strict=True)
    return _Viewed(seen._replace(shape=shape, strides=strides)), seen.shape[:start], seen.shape[end:]


def _reshaped(array: Any, shape: tuple[int, ...]) -> Any:
    if not isinstance(array, CudaArray):
        return array.reshape(shape)
    array.shape = shape
    return array


def select(x: Any, kind: str, descending: bool, axes: int, *, dim: int | None = -1, **options: Any) -> Any:
    if axes or options.get("out") is not None:
        raise ValueError(f"x: has over 8 axes, which {'this function' if axes else 'out='} does not take; reshape it")
    x, before, after = _with_three_axes(x, dim)
    if kind == "window":
        options["descending"] = descending
    found = getattr(_engine, "rank_window" if kind == "window" else kind)(x, dim=1, **options)
    return _engine.TopK(*(_reshaped(each, (*before, each.shape[1], *after)) for each in found))


def explain(x: Any, kind: str, descending: bool, axes: int, *, k: Any, dim: int | None = -1, **options: Any) -> Any:
    rest = (options[name] for name in ("sorted", "nan", "lengths", "device"))
    return _engine.explain(_with_three_axes(x, dim)[0], k, 1, descending, *rest)


def quantile(x: Any, q: Any, dim: Any = None, *, keepdim: Any = False, axis: Any = ..., keepdims: Any = ..., **options: Any) -> Any:
    dim, ndim = dim if axis is ... else axis, len(_view(x, "x").shape)
    x, before, after = _with_three_axes(x, dim)
    found = _engine.quantile(x, q, 1, **options)
    kept = (1,) * (ndim - len(before) - len(after)) if (keepdim if keepdims is ... else keepdims) else ()
    return _reshaped(found, (*found.shape[:-2], *before, *kept, *after))


def merge(parts: list[Any], k: int, largest: bool | None, is_sorted: bool, nan: Any, offsets: Any) -> Any:
    batch, joined = _view(parts[0][0], "parts[0][0]").shape[:-1], []
    for number, pair in enumerate(parts):
        if not all(_is_on_gpu(each) and _view(each, f"parts[{number}]").shape[:-1] == batch for each in pair):
            raise ValueError(f"parts[{number}]: must be on the device of parts[0][0], and may differ from it only in the last axis")
        arrays = [_with_three_axes(each, -2)[0] for each in pair]
        joined.append(_engine.TopK(*arrays) if isinstance(pair, _engine.TopK) else arrays)
    found = _engine.merge(joined, k, largest, is_sorted, nan=nan, offsets=offsets)
    return _engine.TopK(*(_reshaped(each, (*batch, k)) for each in found))
