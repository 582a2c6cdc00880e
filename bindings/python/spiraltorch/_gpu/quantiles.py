# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.quantile`` and ``median`` for arrays on a CUDA or HIP device. They run asynchronously, and have the CPU's bits."""

from __future__ import annotations

import math
from typing import Any

from .. import _engine
from .array import _SIZES, CudaArray
from .plans import _cached
from .select import (
    _blocks,
    _device_of,
    _is_available,
    _is_cupy,
    _is_tensor,
    _joined,
    _KeepAlive,
    _make,
    _make_scratch,
    _place_of,
    _reject_nan,
    _split_axes,
    _view_along,
)


def _of_empty_rows(x: Any, seen: Any, shape: tuple[int, ...], method: object, nan: object) -> Any:
    """Return NaN if missing values are omitted and the result has floats. Otherwise raise ValueError."""
    dtype = _cached(_engine._gpu_prepare_quantiles, seen.device, seen.dtype, 1, 1, 1, 1, 1, (0.5,), method, "omit")[2]
    if nan != "omit" or "float" not in dtype:
        raise ValueError("x: has no elements to rank")
    if _is_tensor(x) or _is_cupy(x):
        values = _make(x, seen, shape, dtype)
        values[...] = math.nan
        return values
    return CudaArray(seen.device, shape, dtype, seen.stream, b"\xff" * (math.prod(shape) * _SIZES[dtype]))  # a NaN in every float type


def quantile(x: Any, q: Any, dim: Any = None, *, method: object = None, keepdim: object = False, nan: object = None, device: Any = "auto",
             axis: object = ..., keepdims: object = ..., **unused: None) -> Any:
    """The engine has validated all arguments except x and the axis. Returns NotImplemented if the device is not available to it."""
    if not _is_available(_device_of(x)):
        return NotImplemented
    x, seen, dim, name = _view_along(x, dim, axis, device)
    place, (cols, col_stride), others = _split_axes(seen, dim, name)
    q = q.tolist() if hasattr(q, "tolist") else q
    levels, lead = (tuple(map(float, q)), (len(q),)) if hasattr(q, "__len__") else ((float(q),), ())
    batch = [size for size, _ in others]
    total, axes = math.prod(batch), _joined(others)
    if keepdim if keepdims is ... else keepdims:
        batch = [1] * len(seen.shape) if dim is None else [*batch[:place], 1, *batch[place:]]
    if cols == 0 and total * len(levels) > 0:
        return _of_empty_rows(x, seen, (*lead, *batch), method or "linear", nan)
    if nan == "error" and cols > 0:
        _reject_nan(x, seen, (cols, col_stride), others)
    rows, row_stride = axes[-1] if total > 0 else (0, 0)
    layout = rows, cols, row_stride, col_stride if cols > 1 else 1, total
    options = levels, method or "linear", "omit" if nan == "omit" else "propagate"
    plan, scratch_bytes, dtype = _cached(_engine._gpu_prepare_quantiles, seen.device, seen.dtype, *layout, *options)
    values, size = _make(x, seen, (*lead, *batch), dtype), _SIZES[dtype]
    if total * len(levels) == 0:
        return values
    scratch, nothing = _make_scratch(x, seen, scratch_bytes), (0, 0, 0)
    for done, block in _blocks(seen, axes, (cols, col_stride)):
        results = _place_of(values), total * len(levels) * size, done * size
        _engine._gpu_run(plan, seen.stream, block, nothing, results, nothing, (_place_of(scratch), scratch_bytes, 0))
    if isinstance(values, CudaArray):
        values._used = _KeepAlive([values._memory, scratch._memory], [x, seen.holder])
    return values
