# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors in memory that several processes share. A forked child inherits the mapping, and ``multiprocessing`` sends a handle to it."""
from __future__ import annotations

import ctypes
import typing
import weakref

from .._core.dtypes import DTYPES
from .operators.table import op
from .ops import Tensor
from .storage import frombuffer

# The shared segments of this process, by address. Tensors keep them alive.
_segments: weakref.WeakValueDictionary[int, typing.Any] = weakref.WeakValueDictionary()


def has_segments() -> bool:
    """Return whether any tensor of this process is in shared memory."""
    return bool(_segments)


def _segment_of(x: Tensor) -> typing.Any:
    return _segments.get(x.untyped_storage().data_ptr()) if _segments and x.is_cpu and not x.is_meta else None


def _mapped(arena: typing.Any, kind: str) -> Tensor:
    """Return the memory of a ``multiprocessing.heap.Arena`` as a vector."""
    from multiprocessing.reduction import ForkingPickler  # only now, because multiprocessing is slow to import

    segment: typing.Any = (ctypes.c_uint8 * arena.size).from_buffer(arena.buffer)
    segment.arena = arena
    _segments[ctypes.addressof(segment)] = segment
    vector = frombuffer(segment, dtype=DTYPES[kind])
    classes = [type(vector)]
    for cls in classes:
        ForkingPickler.register(cls, _reduce)
        classes += cls.__subclasses__()
    return vector


def _reduce(x: Tensor) -> typing.Any:
    """Pickle a shared tensor for another process without its elements."""
    segment = _segment_of(x)
    if segment is None or not x.is_leaf:
        return x.__reduce__()
    return _rebuild, (segment.arena, x._kind, (x._shape, x._strides, x._storage_offset), x.requires_grad, x._is_parameter)


def _rebuild(arena: typing.Any, kind: str, geometry: typing.Any, requires_grad: bool, is_parameter: bool) -> Tensor:
    x = _mapped(arena, kind)._as_strided(*geometry).data
    x._is_parameter = is_parameter
    return x.requires_grad_(requires_grad)


@op(function=False)
def is_shared(x: Tensor) -> bool:
    """Return whether the elements are in shared memory. See ``share_memory_``."""
    return _segment_of(x) is not None


@op(function=False)
def share_memory_(x: Tensor) -> Tensor:
    """Move the elements to shared memory, so that child processes and this one see each other's writes. Returns this tensor.

    Unlike in PyTorch, views that were created earlier keep the old memory. Raises RuntimeError for a tensor that is not on the CPU.
    """
    from multiprocessing.heap import Arena

    if not x.is_cpu or x.is_meta:
        raise RuntimeError(f"share_memory_: the tensor is on {x.device}, but processes can share only CPU memory; call cpu() first")
    if x.numel() and not is_shared(x):
        x.data = _mapped(Arena(x.nbytes), x._kind).view(x._shape).data.copy_(x.data)
    return x
