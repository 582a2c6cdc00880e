# SPDX-License-Identifier: AGPL-3.0-or-later
"""Joins the chunks of a Dask array along the ranked axes, where they are too short for samples to be smaller than they are.

Dask's own rechunk cannot join them: it casts all chunks to the dtype of the first, but the dtypes may differ (see shards.py).
"""
from __future__ import annotations

import functools
import importlib
import math
from typing import Any

import numpy as np

from .._core import units
from .._core.masks import unmasked_array
from .._core.wrappers import peel
from .dask_passes import with_layer
from .shards import check_no_mask, unified
from .two_pass_quantile import sample_shares

_FAN_IN = 16  # chunks that one task joins. Joining in stages keeps the graph from growing quadratically
# The peak memory of two passes, per sample and row: its value, and the int64 ranks, order and sums that bounds_of_cells makes of it.
_BYTES_PER_SAMPLE = 64


def has_short_chunks(x: Any, axes: tuple[int, ...], q: list[float]) -> bool:
    """Return whether two passes would need more memory than the array itself. Chunks of unknown size never count as short."""
    if math.isnan(x.size) or x.size == 0:
        return False
    length = math.prod(x.shape[axis] for axis in axes) // math.prod(x.numblocks[axis] for axis in axes)
    return bool(len(sample_shares(length, q)) * _BYTES_PER_SAMPLE >= length * x.dtype.itemsize)


def _concatenate(axis: int, *chunks: Any) -> Any:
    for chunk in chunks:
        check_no_mask(chunk)
    unit = units.common((peel(chunk)[1] for chunk in chunks if chunk.size > 0), "x", "chunks")
    return units.with_unit(np.concatenate(unified([unmasked_array(chunk, "x") for chunk in chunks]), axis), unit)


def _split(x: Any, axes: tuple[int, ...], pieces: int) -> Any:
    """Split every chunk into about so many pieces along the axes that are not ranked, as far as their lengths allow."""
    chunks = list(x.chunks)
    for axis in range(x.ndim):
        if axis not in axes and pieces > 1:
            longest = max(chunks[axis])
            step = math.ceil(longest / pieces)
            chunks[axis] = tuple(min(step, length - start) for length in chunks[axis] for start in range(0, length, step))
            pieces = math.ceil(pieces / longest)
    return x.rechunk(tuple(chunks))


def joined(x: Any, axes: tuple[int, ...]) -> Any:
    """Return the array with one chunk along the axes. Its chunks are split along the others to stay within Dask's array.chunk-size."""
    dask, arrays = importlib.import_module("dask"), importlib.import_module("dask.array")
    limit = dask.utils.parse_bytes(dask.config.get("array.chunk-size"))
    for axis in axes:
        while x.numblocks[axis] > 1:
            lengths = tuple(sum(x.chunks[axis][start:start + _FAN_IN]) for start in range(0, x.numblocks[axis], _FAN_IN))
            largest = math.prod(x.chunksize) // x.chunksize[axis] * max(lengths) * x.dtype.itemsize
            x = _split(x, axes, math.ceil(largest / limit))
            name, chunks = f"join-{dask.base.tokenize(x.name, axis)}", (*x.chunks[:axis], lengths, *x.chunks[axis + 1:])
            tasks = {}
            for at in np.ndindex(*map(len, chunks)):
                steps = range(x.numblocks[axis])[at[axis] * _FAN_IN:][:_FAN_IN]
                tasks[(name, *at)] = (functools.partial(_concatenate, axis), *((x.name, *at[:axis], one, *at[axis + 1:]) for one in steps))
            x = arrays.Array(with_layer(x.dask, name, tasks, x.__dask_layers__()), name, chunks, meta=np.empty((0,) * x.ndim, x.dtype))
    return x
