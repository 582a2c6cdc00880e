# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.merge for parts on one GPU. It runs asynchronously, on the current stream of the first part's library."""
from __future__ import annotations

import math
import operator
from typing import Any, NamedTuple

from .. import _engine
from . import pool
from .array import _SIZES
from .views import _device_of, _DeviceView, _is_available, _is_contiguous, _is_on_gpu, _is_tensor, _joined, _make, _place_of, _retain, _view


class _Blocks(NamedTuple):
    """Values or indices of all parts in all-gather layout. size is in bytes, and step is the distance between blocks in elements."""

    memory: Any
    size: int
    step: int
    row_stride: int = 0


def _row_stride(seen: _DeviceView) -> int | None:
    """Return the row stride in elements: 0 for contiguous rows, or None if no single stride describes them."""
    if _is_contiguous(seen):
        return 0
    rows = _joined(list(zip(seen.shape[:-1], seen.strides[:-1], strict=True)))
    return rows[0][1] if len(rows) == 1 and rows[0][1] >= seen.shape[-1] and (seen.shape[-1] == 1 or seen.strides[-1] == 1) else None


def _bytes_of(seen: _DeviceView) -> int:
    """Return the number of bytes from the first element through the last."""
    reach = sum((count - 1) * stride for count, stride in zip(seen.shape, seen.strides, strict=True))
    return 0 if 0 in seen.shape else _SIZES[seen.dtype] * (reach + 1)


def _read(parts: list[Any], offsets: Any, device: str) -> tuple[list[tuple[_DeviceView, _DeviceView]], tuple[int, ...]]:
    seen = []
    for number, pair in enumerate(parts):
        if not isinstance(pair, (tuple, list)) or len(pair) != 2:
            raise TypeError(f"parts: item {number} ({type(pair)}) is not a (values, indices) pair")
        for which, each in enumerate(pair):
            if not _is_on_gpu(each) or _device_of(each, device) != device:
                raise ValueError(f"parts[{number}][{which}]: is not on the device of parts[0][0], {device}; move all to one device")
        values, indices = (each.contiguous() if _is_tensor(each) else each for each in pair)
        seen.append((_view(values, f"parts[{number}][0]"), _view(indices, f"parts[{number}][1]")))
        one, other, first = *seen[-1], seen[0][0]
        if not one.shape:
            raise ValueError(f"parts[{number}]: is a single element; parts are merged along the last axis")
        if one.shape != other.shape or one.shape[:-1] != first.shape[:-1]:
            raise ValueError(f"parts[{number}]: values and indices must have the same shape, and parts may differ only in the last axis")
        if one.dtype != first.dtype or other.dtype not in ("int32", "int64"):
            raise TypeError(f"parts[{number}]: has {one.dtype} and {other.dtype}; give {first.dtype}, and int64 or int32")
        if _row_stride(one) is None or _row_stride(one) != _row_stride(other):
            raise ValueError(f"parts[{number}]: on a GPU, values and indices must be C-contiguous or sliced alike; give copies")
    try:
        firsts = (0,) * len(parts) if offsets is None else tuple(map(operator.index, offsets))
    except TypeError as error:
        raise TypeError(f"offsets: {error}") from None
    if len(firsts) != len(parts) or not all(0 <= first < 2**62 for first in firsts):
        raise ValueError(f"offsets: give one for each of {len(parts)} parts, from 0 to 2**62 - 1")
    return seen, firsts


def _as_gathered(seen: list[_DeviceView]) -> _Blocks | None:
    """Describe equally spaced views of one array as blocks that can be merged in place. Returns None for any other layout."""
    size, last = _SIZES[seen[0].dtype], seen[-1].address + _bytes_of(seen[-1])
    if len(seen) == 1:
        return _Blocks(_place_of(seen[0]), last - seen[0].address, 0, _row_stride(seen[0]) or 0)
    bases = [getattr(each.array, "_base", getattr(each.array, "base", None)) for each in seen]
    distance = seen[1].address - seen[0].address
    fits = all(base is not None and base is bases[0] for base in bases) and distance % size == 0 and all(
        each.address == seen[0].address + number * distance and each.dtype == seen[0].dtype and 0 < _bytes_of(each) <= distance
        and _is_contiguous(each) for number, each in enumerate(seen))
    return _Blocks(seen[0].address, last - seen[0].address, distance // size) if fits else None


def _merge(parts: list[Any], k: int, largest: bool | None, is_sorted: bool, nan: object, offsets: object) -> Any:
    """Merge on the GPU. Returns NotImplemented if the device is not available to the engine."""
    if not _is_on_gpu(parts[0][0]):
        raise ValueError("parts: some are on a GPU, and parts[0][0] is not; move all to one device")
    device = _device_of(parts[0][0])
    if not _is_available(device):
        return NotImplemented
    if not is_sorted:
        raise ValueError("sorted: on a GPU the result is sorted, whatever the parts are; leave it out")
    seen, firsts = _read(parts, offsets, device)
    first, widths, used = seen[0][0], tuple(values.shape[-1] for values, _ in seen), [each for pair in seen for each in pair]
    if largest is None and k > 0 and max(widths) == 1 < sum(widths) and not any(hasattr(pair, "_ascends") for pair in parts):
        raise ValueError("largest: is required, because plain pairs of one element do not show their order; pass largest=False for the "
                         "smallest, as for nearest and bottomk, or largest=True")
    largest = largest is not False
    rows, size = math.prod(first.shape[:-1]), _SIZES[first.dtype]
    for stream in {each.stream for each in used}:
        if not pool.follow(first.device, first.stream, stream):
            pool.wait(first.device, stream)
    if nan == "error":
        for (values, _), width in zip(seen, widths, strict=True):
            _engine.topk(values.array, min(width, 1), nan=nan)
    nan = "greatest" if nan in (None, "error") else nan

    def make(count: int, width: int) -> tuple[_DeviceView, _DeviceView]:
        used.extend(_make(first, (*(count,) * (count > 1), *first.shape[:-1], width), dtype) for dtype in (first.dtype, "int64"))
        return used[-2], used[-1]

    def launch(blocks: list[Any], index_dtype: str, of: tuple[tuple[int, ...], ...], to: tuple[Any, Any], width: int, at: int) -> None:
        asked = (first.device, largest, first.dtype, index_dtype, nan, rows, width, blocks[0].row_stride,
                 blocks[0].step, blocks[1].step, *of)
        cache = _engine._gpu_cache()
        merge = cache.get(asked) or cache.setdefault(asked, _engine._gpu_prepare_merge(*asked))
        before, after = at * rows * width, (at + 1) * rows * width
        values, indices = ((each.memory, each.size, 0) for each in blocks)
        _engine._gpu_run_merge(merge, first.device, first.stream, values, indices, (_place_of(to[0]), after * size, before * size),
                               (_place_of(to[1]), after * 8, before * 8))

    result, index_dtype = make(1, k), seen[0][1].dtype
    blocks = [_as_gathered([pair[which] for pair in seen]) for which in (0, 1)]
    if None in blocks and rows * k > 0:  # merging a single part copies it into its block, with global indices
        width = max(min(k, max(widths)), 1)
        gathered = make(len(parts), width)
        for number, pair in enumerate(seen):
            launch([_as_gathered([each]) for each in pair], pair[1].dtype, (widths[number:number + 1], firsts[number:number + 1]), gathered,
                   width, number)
        blocks = [_Blocks(_place_of(each), len(parts) * rows * width * one, 0) for each, one in zip(gathered, (size, 8), strict=True)]
        index_dtype, widths, firsts = "int64", (width,) * len(parts), (0,) * len(parts)
    if rows * k > 0:
        launch(blocks, index_dtype, (widths, firsts), result, k, 0)
    _retain(first, *used)
    return _engine.TopK(result[0].array, result[1].array)
