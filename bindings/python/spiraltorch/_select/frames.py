# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reductions over a list of equally shaped arrays ("frames"), which are stacked only one cache-sized block at a time."""
from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._core.masks import has_mask, split_mask
from . import datetimes
from .rows import tensor_library

_BLOCK_BYTES = 1 << 21
_MIN_ELEMENTS = 1 << 11  # per frame and block, so that the copies outweigh Python's overhead


def are_frames(x: Any) -> bool:
    return isinstance(x, (list, tuple)) and len(x) > 0 and all(len(getattr(frame, "shape", ())) > 0 for frame in x)


def _data_and_mask(frame: Any) -> tuple[Any, Any]:
    if has_mask(frame):
        return split_mask(frame, native=False)
    if isinstance(frame, np.ndarray):
        return np.asarray(frame), None
    return datetimes.array_of(frame) if datetimes.is_time(frame) else _engine.as_numpy(frame), None


def _labels(frame: Any) -> list[Any]:
    """Return the indexes of a pandas or xarray object."""
    if hasattr(frame, "iloc"):
        return list(frame.axes)
    return [frame.get_index(dim) for dim in frame.dims] if hasattr(frame, "get_index") else []


def _check_alike(first: Any, frame: Any, number: int) -> None:
    """Frames are combined by position and as plain numbers, so their labels and units must agree."""
    for name in ("shape", "dims", "unit"):
        ours, theirs = (getattr(each, name) if hasattr(type(each), name) or name == "shape" else None for each in (frame, first))
        if ours is not None and theirs is not None and ours != theirs:
            raise ValueError(f"x: frame {number} has {name} {ours}, but frame 0 has {theirs}")
    if not all(ours.equals(theirs) for ours, theirs in zip(_labels(frame), _labels(first), strict=False)):
        raise ValueError(f"x: frame {number} has other labels than frame 0; align the frames first, for example with reindex_like")


class Frames:
    """A validated list of frames. Results are tensors if all frames are tensors of one library, and NumPy arrays otherwise."""

    def __init__(self, frames: Sequence[Any]) -> None:
        self.shape = tuple(frames[0].shape)
        for i, frame in enumerate(frames):
            _check_alike(frames[0], frame, i)
        libraries = {tensor_library(frame) for frame in frames}
        self.library: Any = libraries.pop() if len(libraries) == 1 else None
        self.parts = [(frame, None) if self.library else _data_and_mask(frame) for frame in frames]
        self.is_masked = any(mask is not None for _, mask in self.parts)

    def _stack(self, parts: list[tuple[Any, Any]], index: slice) -> Any:
        if self.library:
            return self.library.stack([data[index] for data, _ in parts])
        shape = (len(parts), *parts[0][0][index].shape)
        block = np.concatenate([data[index] for data, _ in parts]).reshape(shape)
        if not self.is_masked:
            return block
        masks = [np.zeros(shape[1:], bool) if mask is None else mask[index] for _, mask in parts]
        return np.ma.MaskedArray(block, np.concatenate(masks).reshape(shape))

    def stack(self) -> Any:
        return self._stack(self.parts, slice(None))

    def reduce(self, function: Callable[[Any], Any]) -> Any:
        """Return function(self.stack()), for a function that maps (frames, *shape) to (results, *shape) element by element."""
        parts = self.parts
        if self.library or math.prod(self.shape) == 0:
            return function(self.stack())
        if all(array.flags.c_contiguous for part in parts for array in part if array is not None):
            parts = [(data.reshape(-1), None if mask is None else mask.reshape(-1)) for data, mask in parts]
        first = parts[0][0]
        step = max(max(_BLOCK_BYTES // (len(parts) * first.itemsize), _MIN_ELEMENTS) // math.prod(first.shape[1:]), 1)
        found: Any = None
        for start in range(0, len(first), step):
            block = function(self._stack(parts, slice(start, start + step)))
            if found is None:
                found = (np.ma.zeros if self.is_masked else np.empty)((len(block), *first.shape), block.dtype)
            found[:, start:start + step] = block
        return found.reshape(len(found), *self.shape)
