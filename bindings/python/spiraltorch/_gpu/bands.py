# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.band_compact`` for arrays on a CUDA or HIP device. It waits for the device, since the data decides the results' size."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

from .. import _engine
from .array import _SIZES
from .plans import _wait
from .select import _blocks, _device_of, _DeviceView, _extent, _is_available, _joined, _make, _place_of, _split_axes, _view_along

_MAX_RUN = 1 << 28  # elements in one run of the engine, which counts positions and bytes in 32 bits
_NOTHING = (0, 0, 0)


def _runs(seen: _DeviceView, axes: list[tuple[int, int]], row: tuple[int, int]) -> Iterator[tuple[int, int, tuple[int, int, int]]]:
    """Yield the number of its first row, its rows and its memory range, for each run of the engine."""
    size, (rows, row_stride) = _SIZES[seen.dtype], axes[-1]
    max_rows = max(_MAX_RUN // max(row[0], abs(row_stride), 1), 1)
    for done, (address, _, offset) in _blocks(seen, axes, row):
        for first in range(0, rows, max_rows):
            count = min(max_rows, rows - first)
            memory = _extent(address + offset + first * row_stride * size, size, [(count, row_stride), row])
            yield done + first, count, memory if row[0] > 0 else _NOTHING


def _part(array: object, size: int, first: int, count: int) -> tuple[Any, int, int]:
    """Return the engine's place for some elements of a result."""
    return _place_of(array), (first + count) * size, first * size


def band_compact(x: Any, lower: Any, upper: Any, dim: Any = ..., *, device: Any = "auto", axis: Any = ...) -> Any:
    """Count the elements in the band, then gather them. Returns NotImplemented if the device is not available to the engine."""
    if not _is_available(_device_of(x)):
        return NotImplemented
    is_default = dim is ... and axis is ...
    x, seen, dim, name = _view_along(x, -1 if is_default else dim, axis, device)
    _, (cols, col_stride), others = _split_axes(seen, None if is_default and not seen.shape else dim, name)
    batch, axes, row = tuple(size for size, _ in others), _joined(others), (cols, col_stride if cols > 1 else 1)
    runs = list(_runs(seen, axes, row)) if math.prod(batch) > 0 else [(0, 0, _NOTHING)]  # an empty run validates the bounds

    def run(rows: int, *places: object) -> int:
        return _engine._gpu_band(seen.device, seen.dtype, lower, upper, rows, cols, axes[-1][1], row[1], *places)

    # The engine runs on a stream of its own. Both x and new memory are ready only when the caller's stream has come to them.
    counts = _make(x, seen, batch, "int64")
    _wait(seen.device, seen.stream)
    sizes = [run(rows, memory, _part(counts, 8, first, rows), _NOTHING, _NOTHING, 0) for first, rows, memory in runs]
    values, indices = _make(x, seen, (sum(sizes),), seen.dtype), _make(x, seen, (sum(sizes),), "int64")
    _wait(seen.device, seen.stream)
    taken = 0
    for (_, rows, memory), size in zip(runs, sizes, strict=True):
        if size > 0:
            run(rows, memory, _NOTHING, _part(values, _SIZES[seen.dtype], taken, size), _part(indices, 8, taken, size), size)
        taken += size
    return _engine.Band(values, indices, counts)
