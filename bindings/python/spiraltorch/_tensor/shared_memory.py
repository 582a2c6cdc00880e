# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors in memory that several processes share. A forked child inherits the mapping, and ``multiprocessing`` sends a handle to it."""
from __future__ import annotations

import ctypes
import typing
import weakref

from .._core.dtypes import DTYPES, uint8
from .operators.table import op
from .ops import Tensor, _empty
from .storage import frombuffer

# The shared segments of this process, by address. Tensors keep them alive.
_segments: weakref.WeakValueDictionary[int, typing.Any] = weakref.WeakValueDictionary()


def has_segments() -> bool:
    """Return whether any tensor of this process is in shared memory."""
    return bool(_segments)


def _segment_of(x: Tensor) -> typing.Any:
    return _segments.get(x._storage_span[0]) if _segments and x.is_cpu and not x.is_meta else None


def _mapped(arena: typing.Any) -> typing.Any:
    """Return the segment of a ``multiprocessing.heap.Arena``, as an array of bytes."""
    from multiprocessing.reduction import ForkingPickler  # only now, because multiprocessing is slow to import

    segment: typing.Any = (ctypes.c_uint8 * arena.size).from_buffer(arena.buffer)
    segment.arena = arena
    classes = [type(_empty((0,), uint8))]
    for cls in classes:
        ForkingPickler.register(cls, _reduce)
        classes += cls.__subclasses__()
    return _segments.setdefault(ctypes.addressof(segment), segment)  # tensors that arrive together may have one arena


def _reduce(x: Tensor) -> typing.Any:
    """Pickle a shared tensor for another process without its elements."""
    segment = _segment_of(x)
    if segment is None or not x.is_leaf:
        return x.__reduce__()
    return _rebuild, (segment.arena, x._kind, (x._shape, x._strides, x._storage_offset), x.requires_grad, x._is_parameter)


def _rebuild(arena: typing.Any, kind: str, geometry: typing.Any, requires_grad: bool, is_parameter: bool) -> Tensor:
    dtype = DTYPES[kind]
    x = frombuffer(_mapped(arena), dtype=dtype, count=arena.size // dtype.itemsize)._as_strided(*geometry).data
    x._is_parameter = is_parameter
    return x.requires_grad_(requires_grad)


@op(function=False)
def is_shared(x: Tensor) -> bool:
    """Return whether the elements are in shared memory. See ``share_memory_``."""
    return _segment_of(x) is not None


@op(function=False)
def share_memory_(x: Tensor) -> Tensor:
    """Move the storage to shared memory, so that child processes and this one see each other's writes. Returns this tensor.

    The whole storage moves, with every tensor on it, so views and tied weights stay tied. An array of another library that shared the
    elements keeps the old memory. Raises RuntimeError for a tensor that is not on the CPU.
    """
    from multiprocessing.heap import Arena

    if not x.is_cpu or x.is_meta:
        raise RuntimeError(f"share_memory_: the tensor is on {x.device}, but processes can share only CPU memory; call cpu() first")
    if (size := x._storage_span[1]) and not is_shared(x):
        x._relocate(_mapped(Arena(size)))
    return x
