# SPDX-License-Identifier: AGPL-3.0-or-later
"""Numbered messages between a loader and its workers, over a socket.

A message is a pickle, followed by the elements of its large arrays and tensors. Those go from the sender's memory straight into the
receiver's. No shared memory is used, so the size of /dev/shm does not matter, and nothing outlives a killed process.
"""
from __future__ import annotations

import io
import os
import pickle
import socket
import struct
import typing
import weakref
from multiprocessing.reduction import ForkingPickler

from ...._core.dtypes import bfloat16, numpy
from ...._tensor.creation import from_numpy
from ...._tensor.tensor import Tensor

Parts = list[memoryview]  # a pickle and its buffers
_HEADER = struct.Struct("qq")  # the message's number, and its count of parts. Their sizes follow
_MIN_SEPARATE_BYTES = 1 << 16  # smaller arrays stay in the pickle, which saves system calls
_SOCKET_BYTES = 1 << 22  # a wish; the system may allow less

_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


def _close_inherited() -> None:
    """Each side learns of the other's death from the end of its socket, so no other process may keep a copy open."""
    for each in list(_sockets):
        each.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)


def adopt(end: socket.socket) -> None:
    """Prepare one end of a socket pair for use by this process alone."""
    end.setblocking(True)  # whatever socket.setdefaulttimeout says
    end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SOCKET_BYTES)
    if end.family in (socket.AF_INET, socket.AF_INET6):  # Windows has no other socket pairs
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
    _sockets.add(end)


def _tensor_of(array: object) -> Tensor:
    return from_numpy(array)


class _Pickler(ForkingPickler):
    def reducer_override(self, x: typing.Any) -> typing.Any:
        """Pickle a plain tensor as an array that shares its memory. Its own method would copy it twice.

        A read-only array is sent as a writable copy, because pickle's protocol 5 would keep that flag.
        """
        if type(x) is numpy.ndarray and not x.flags.writeable:
            return x.copy("A").__reduce_ex__(5)
        if type(x) is not Tensor or not x.is_cpu or x.requires_grad or x.dtype is bfloat16 or vars(x) or x.is_shared():
            return NotImplemented
        return _tensor_of, (x.contiguous().numpy(),)


def encode(value: object, *, copy: bool = False) -> Parts:
    """Pickle `value`. Without `copy`, the parts refer to the memory of its arrays, which must not change until they are sent."""
    file, buffers = io.BytesIO(), []

    def is_inline(buffer: pickle.PickleBuffer) -> bool:
        if copy or buffer.raw().nbytes < _MIN_SEPARATE_BYTES:
            return True
        buffers.append(buffer.raw())
        return False

    _Pickler(file, 5, True, is_inline).dump(value)
    return [memoryview(file.getvalue()), *buffers]  # Python 3.14 reports an error if it collects a BytesIO that has a view


def decode(parts: Parts) -> typing.Any:
    """Return the value of a message. Its arrays take over the parts' memory."""
    return pickle.loads(parts[0], buffers=parts[1:])


def send(end: socket.socket, number: int, parts: Parts) -> None:
    """Send a message. Raises OSError if the other side is gone."""
    header = memoryview(_HEADER.pack(number, len(parts)) + struct.pack(f"{len(parts)}q", *map(len, parts)))
    for part in (header, *parts):
        end.sendall(part, getattr(socket, "MSG_NOSIGNAL", 0))


def _read(end: socket.socket, size: int) -> memoryview:
    data = rest = memoryview(numpy.empty(size, "uint8"))
    while rest:
        if not (count := end.recv_into(rest, 0, getattr(socket, "MSG_WAITALL", 0))):
            raise ConnectionError("the other process has closed the connection")
        rest = rest[count:]
    return data


def receive(end: socket.socket) -> tuple[int, Parts]:
    """Wait for a whole message, and return its number and parts. Raises OSError if the other side is gone."""
    number, count = _HEADER.unpack(_read(end, _HEADER.size))
    return number, [_read(end, size) for size in struct.unpack(f"{count}q", _read(end, 8 * count))]
