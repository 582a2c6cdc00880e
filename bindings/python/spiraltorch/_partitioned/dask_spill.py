# SPDX-License-Identifier: AGPL-3.0-or-later
"""Holds the values that wait for later Dask tasks: in memory up to the limit of their call, and beyond it in a temporary file.

Dask's local schedulers cannot spill. Tasks call `hold` as they run, since a graph may be built first and then sent to a cluster.
"""
from __future__ import annotations

import collections
import contextlib
import functools
import importlib
import io
import math
import pickle
import shutil
import sys
import tempfile
import threading
import weakref
from collections.abc import Callable
from typing import Any

import numpy as np

_MIN_BYTES = 4096  # a smaller value is not worth a write
_MAX_SPAN = 4  # the memory that a written view may span, in multiples of its elements
_SAFE_TO_PICKLE = {*sys.stdlib_module_names, "dateutil", "numpy", "pandas", "pyarrow", "pytz", "scipy", "spiraltorch", "xarray"}
_NANS = {id(each): each for each in (np.nan, math.nan)}  # programs test `x is np.nan`, which a copy would fail
_in_memory: collections.Counter[str] = collections.Counter()  # the bytes of each call
_files: weakref.WeakValueDictionary[str, _File] = weakref.WeakValueDictionary()  # a call's file lives as long as a value in it
_lock = threading.RLock()  # the garbage collector may release a value while its thread has the lock


class _Held:
    def __init__(self, load: Callable[[], Any]) -> None:
        self.load = load

    def __reduce__(self) -> tuple[Any, ...]:
        return read, (self.load(),)  # another process cannot open the file


class _Unpickler(pickle.Unpickler):
    def persistent_load(self, key: int) -> float:
        return _NANS[key]


def _as_subclass(array: Any, cls: type, attributes: dict[str, Any]) -> Any:
    found = array.view(cls)
    vars(found).update(attributes)
    return found


def _reduce_array(array: Any) -> Any:
    """Keep the strides, since a sum would round differently in another layout."""
    if type(array) is not np.ndarray:  # NumPy's own pickle turns nomask into a mask, with which a float32 mean becomes float64
        return _as_subclass, (np.asarray(array), type(array), vars(array))
    if array.flags.forc or array.dtype.hasobject:
        return NotImplemented

    extents = np.subtract(array.shape, 1) * array.strides
    span = abs(extents).sum() + array.itemsize
    if span > _MAX_SPAN * array.nbytes:
        raise pickle.PicklingError("each view of this array would write most of it again")

    lowest = array[tuple(slice(-1, None) if stride < 0 else slice(1) for stride in array.strides)]
    memory = np.lib.stride_tricks.as_strided(lowest.reshape(1).view("u1"), (span,), (1,))
    return np.ndarray, (array.shape, array.dtype, memory, -extents[extents < 0].sum(), array.strides)


def _reduce_arrow_column(column: Any) -> Any:
    """Keep the chunks, since Arrow adds up each one separately. pandas' own pickle joins them."""
    arrow, chunked = sys.modules["pyarrow"], column.__arrow_array__()
    copies = [arrow.concat_arrays([each]) for each in chunked.chunks]  # a slice would write all of its buffer
    return type(column), (arrow.chunked_array(copies, chunked.type),)


@functools.cache
def _usual_attributes(cls: Any) -> set[str]:
    """Return the names of the attributes that pandas itself gives to a Series or DataFrame."""
    return {*dir(cls), *vars(cls(dtype="f8")), *cls._internal_names_set}


class _Pickler(pickle.Pickler):
    def persistent_id(self, item: Any) -> int | None:
        return id(item) if id(item) in _NANS else None

    def reducer_override(self, item: Any) -> Any:
        """Both passes must see the same value. Raises PicklingError if they might not."""
        package = (getattr(item, "__module__", None) or "builtins").partition(".")[0]
        if item is object or package not in _SAFE_TO_PICKLE:
            raise pickle.PicklingError("a copy may differ, as that of a sentinel does, or of a unit with its own registry")
        if isinstance(item, np.ndarray) and item.ndim > 0:  # np.ma.masked has no axes, and its own pickle keeps its identity
            return _reduce_array(item)

        if package == "pandas":
            pandas = sys.modules["pandas"]
            if type(item) is pandas.arrays.ArrowExtensionArray:
                return _reduce_arrow_column(item)
            if type(item) in (pandas.Series, pandas.DataFrame) and not vars(item).keys() <= _usual_attributes(item.__class__):
                raise pickle.PicklingError("a copy would lack the attributes that the program has set")
        return NotImplemented


class _File:
    """An unnamed file, which is private, and is gone however the process ends."""

    def __init__(self, folder: str) -> None:
        self.raw = tempfile.TemporaryFile(buffering=0, dir=folder)  # noqa: SIM115 - closed with its last value
        self.end = 0
        weakref.finalize(self, self.raw.close)

    def stream(self, offset: int, mode: str) -> Any:
        """Each access has its own buffer, so that a failed write leaves nothing to flush later."""
        self.raw.seek(offset)
        return open(self.raw.fileno(), mode, closefd=False)

    def load(self, offset: int, lengths: list[int]) -> Any:
        parts = [np.empty(length, "u1") for length in lengths]
        with _lock, self.stream(offset, "rb") as stream:
            for part in parts:
                stream.readinto(part)
        return _Unpickler(io.BytesIO(parts[0].data), buffers=parts[1:]).load()


def _write(call: str, value: Any) -> Any:
    """Append a value to the call's file, unless this process's files would then take over half of the free space."""
    head = io.BytesIO()
    buffers: list[pickle.PickleBuffer] = []
    _Pickler(head, 5, buffer_callback=buffers.append).dump(value)
    _Unpickler(io.BytesIO(head.getvalue()), buffers=buffers).load()  # some objects fail only here, and must stay in memory
    parts = [head.getbuffer(), *(each.raw() for each in buffers)]
    lengths = [part.nbytes for part in parts]

    folder = importlib.import_module("dask").config.get("temporary-directory", None) or tempfile.gettempdir()
    with _lock:
        if sum(file.end for file in _files.values()) + 2 * sum(lengths) > shutil.disk_usage(folder).free:
            return value
        file = _files[call] = _files.get(call) or _File(folder)
        with file.stream(file.end, "wb") as stream:
            stream.writelines(parts)
        offset, file.end = file.end, file.end + sum(lengths)
    return _Held(lambda: file.load(offset, lengths))


def _charge(call: str, size: int, limit: float) -> bool:
    """Add to the bytes that a call has in memory, if they stay within the limit."""
    with _lock:
        if _in_memory[call] + size > limit:
            return False
        _in_memory[call] += size
        if _in_memory[call] == 0:
            del _in_memory[call]
        return True


def cluster_worker() -> Any:
    """Return the worker of a cluster that runs this task, or None."""
    with contextlib.suppress(KeyError, ValueError):
        return sys.modules["distributed"].get_worker()
    return None


def estimated_bytes(value: Any) -> int:
    """Return Dask's estimate of a value's size, or 0 if that fails, as it does for a list that contains itself."""
    with contextlib.suppress(Exception):
        return int(importlib.import_module("dask.sizeof").sizeof(value))
    return 0


def hold(call: str, limit: float, value: Any) -> Any:
    """Return what `read` turns into the value again. It stays as it is on a worker, which can spill, or if it cannot be written."""
    if cluster_worker() is not None or isinstance(value, np.memmap) and value.filename:
        return value
    if (size := estimated_bytes(value)) < _MIN_BYTES:
        return value

    if _charge(call, size, limit):
        held = _Held(lambda: value)
        weakref.finalize(held, _charge, call, -size, limit)
        return held
    with contextlib.suppress(Exception):  # pickling runs the code of any class
        return _write(call, value)
    return value


def read(value: Any) -> Any:
    return value.load() if isinstance(value, _Held) else value
