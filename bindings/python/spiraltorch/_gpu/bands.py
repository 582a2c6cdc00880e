# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.band_compact`` for arrays on a CUDA or HIP device. It waits for the device, since the data decides the results' size."""

from __future__ import annotations

import itertools
import math
import operator
from collections.abc import Iterator
from typing import Any

from .. import _engine
from .array import _SIZES
from .pool import wait
from .views import _device_of, _DeviceView, _is_available, _is_contiguous, _is_cupy, _is_tensor, _joined, _make, _place_of, _view

_MAX_RUN = 1 << 28  # elements in one run of the engine, which counts positions and bytes in 32 bits
_NOTHING = (0, 0, 0)


def _runs(seen: _DeviceView, axes: list[tuple[int, int]], row: tuple[int, int]) -> Iterator[tuple[int, int, tuple[int, int, int]]]:
    """Yield the number of its first row, its rows and its memory, for each run of the engine.

    The memory is an address, its size in bytes, and the offset of the first element.
    """
    size, (rows, row_stride) = _SIZES[seen.dtype], axes[-1]
    max_rows = max(_MAX_RUN // max(row[0], abs(row_stride), 1), 1)
    for step, outer in enumerate(itertools.product(*([i * stride for i in range(count)] for count, stride in axes[:-1]))):
        for first in range(0, rows, max_rows):
            count = min(max_rows, rows - first)
            reach = (count - 1) * row_stride, (row[0] - 1) * row[1]
            low, span = sum(min(each, 0) for each in reach), sum(map(abs, reach)) + 1
            memory = seen.address + (sum(outer) + first * row_stride + low) * size, span * size, -low * size
            yield step * rows + first, count, memory if row[0] > 0 else _NOTHING


def _part(seen: _DeviceView, first: int, count: int) -> tuple[Any, int, int]:
    """Return the engine's place for some elements of a result."""
    return _place_of(seen), (first + count) * _SIZES[seen.dtype], first * _SIZES[seen.dtype]


def _split_axes(seen: _DeviceView, dim: Any, name: str) -> tuple[tuple[int, int], list[tuple[int, int]]]:
    """Return the (size, stride) of the rows' axis, and those of the other axes. None joins all axes."""
    every = list(zip(seen.shape, seen.strides, strict=True))
    if dim is None:
        joined = _joined(every)
        if len(joined) > 1 and 0 not in seen.shape:
            raise ValueError("dim: None takes all elements as one row, but x cannot be flattened without a copy; give a copy of it")
        return (math.prod(seen.shape), joined[0][1]), []
    if not hasattr(dim, "__index__"):
        raise TypeError(f"{name}: expected an integer or None, got {type(dim).__name__}")
    if not -len(every) <= operator.index(dim) < len(every):
        raise ValueError(f"{name}: {dim} is not an axis of x, which has {len(every)}")
    return every.pop(dim), every


def band_compact(x: Any, lower: Any, upper: Any, dim: Any = ..., *, device: Any = "auto", axis: Any = ...) -> Any:
    """Count the elements in the band, then gather them. Returns NotImplemented if the device is not available to the engine."""
    if not _is_available(_device_of(x)):
        return NotImplemented
    seen = _view(x, "x")
    if device not in (None, "auto", seen.device, seen.device.removesuffix(":0")):
        raise ValueError(f"device: x is on {seen.device}, and is ranked there; leave it out")
    name, dim = ("dim", dim) if axis is ... else ("axis", axis)
    if dim is ...:
        dim = -1 if seen.shape else None
    if dim is None and not _is_contiguous(seen) and (_is_tensor(x) or _is_cupy(x)):
        seen = _view(x.reshape(-1), "x")  # a copy, unless one stride reaches all elements
    (cols, col_stride), others = _split_axes(seen, dim, name)
    batch, axes, row = tuple(size for size, _ in others), _joined(others), (cols, col_stride if cols > 1 else 1)
    runs = list(_runs(seen, axes, row)) if math.prod(batch) > 0 else [(0, 0, _NOTHING)]  # an empty run validates the bounds

    starts = _make(seen, (max(rows for _, rows, _ in runs) + 1,), "int32")

    def run(rows: int, *places: object) -> int:
        scratch = _part(starts, 0, rows + 1)
        return _engine._gpu_band(seen.device, seen.dtype, lower, upper, rows, cols, axes[-1][1], row[1], scratch, *places)

    # The engine runs on a stream of its own. Both x and new memory are ready only when the caller's stream has come to them.
    counts = _make(seen, batch, "int64")
    wait(seen.device, seen.stream)
    sizes = [run(rows, memory, _part(counts, first, rows), _NOTHING, _NOTHING, 0) for first, rows, memory in runs]
    values, indices = _make(seen, (sum(sizes),), seen.dtype), _make(seen, (sum(sizes),), "int64")
    wait(seen.device, seen.stream)
    taken = 0
    for (_, rows, memory), size in zip(runs, sizes, strict=True):
        if size > 0:
            run(rows, memory, _NOTHING, _part(values, taken, size), _part(indices, taken, size), size)
        taken += size
    return _engine.Band(values.array, indices.array, counts.array)
