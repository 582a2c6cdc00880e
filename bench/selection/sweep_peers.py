# SPDX-License-Identifier: AGPL-3.0-or-later
"""The peers of sweep.py: each good way to compute a cell with NumPy, PyTorch, Bottleneck, reducers or Highway, and a check of results."""
from __future__ import annotations

import ctypes
import functools
import importlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from selection.sweep_cells import Cell

Calls = dict[str, Callable[[], Any]]
VQSORT, VQSORT_METHODS, SELECTIONS = 2, 4, {"unsorted": 3, "median": 4}  # as in peers/native.cpp


@functools.cache
def optional(name: str) -> Any:
    """The module, set to one thread, or None if it is not installed."""
    try:
        module = importlib.import_module(name)
    except ImportError:
        return None
    if name == "torch":
        module.set_num_threads(1)
    return module


def versions(names: list[str]) -> dict[str, str]:
    return {name: getattr(optional(name), "__version__", "not installed") for name in names}


def as_tensor(x: np.ndarray) -> Any:
    """A tensor that shares x's memory, or None if PyTorch cannot select from it."""
    if x.dtype.name in ("uint16", "uint32", "uint64") or min(x.strides) < 0 or not optional("torch"):
        return None
    return optional("torch").from_numpy(x)


def last(cell: Cell) -> tuple[slice, ...]:
    """The index of the last k elements along the cell's axis."""
    return (slice(None),) * (cell.axis % len(cell.shape)) + (slice(cell.length - cell.k, None),)


def topk_calls(cell: Cell, x: np.ndarray, libraries: list[str]) -> Calls:
    n, k, axis, tail = cell.length, cell.k, cell.axis, last(cell)

    def gather(indices: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        return np.take_along_axis(x, indices, axis), indices

    def partition() -> tuple[np.ndarray, np.ndarray]:
        values, indices = gather(np.argpartition(x, n - k, axis)[tail])
        order = np.flip(np.argsort(values, axis), axis)
        return np.take_along_axis(values, order, axis), np.take_along_axis(indices, order, axis)

    calls: Calls = {}
    if "numpy" in libraries:
        if hasattr(np, "top_k"):
            calls["np.top_k"] = functools.partial(np.top_k, x, k, axis=axis)
        if k == 1:
            calls["np.argmax"] = lambda: gather(np.argmax(x, axis, keepdims=True))
        if 1 < k < n:
            calls["np.argpartition"] = partition
        if k > 1 and (4 * k >= n or n <= 256):
            calls["np.argsort"] = lambda: gather(np.flip(np.argsort(x, axis)[tail], axis))
        if k > 1 and 4 * k >= n and x.itemsize <= 2 and x.dtype.kind != "f":
            calls["np.argsort(stable)"] = lambda: gather(np.flip(np.argsort(x, axis, kind="stable")[tail], axis))
    if "torch" in libraries and (tensor := as_tensor(x)) is not None:
        calls["torch"] = (lambda: tensor.max(axis, keepdim=True)) if k == 1 else (lambda: tensor.topk(k, axis))
    return calls


def partition_calls(cell: Cell, x: np.ndarray, libraries: list[str]) -> Calls:
    """For unsorted top-k, and for the lower median with its index. Both select along the last axis."""
    n, k, is_median = cell.length, cell.k, cell.operation == "midk"
    first = (n - 1) // 2 if is_median else n - k

    def gather(order: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        indices = order[..., first:first + k]
        return np.take_along_axis(x, indices, -1), indices

    calls: Calls = {}
    if "numpy" in libraries:
        calls["np.argpartition"] = lambda: gather(np.argpartition(x, first))
        if hasattr(np, "top_k") and not is_median:
            calls["np.top_k"] = functools.partial(np.top_k, x, k, sorted=False)
        if n <= 256:
            calls["np.argsort"] = lambda: gather(np.argsort(x))
    if "torch" in libraries and (tensor := as_tensor(x)) is not None:
        calls["torch"] = (lambda: tensor.median(-1, keepdim=True)) if is_median else (lambda: tensor.topk(k, sorted=False))
    return calls


def sorted_nanmedian(x: np.ndarray, axis: int) -> np.ndarray:
    ordered = np.sort(x, axis)
    count = x.shape[axis] - np.isnan(ordered).sum(axis, keepdims=True)
    lower, upper = np.take_along_axis(ordered, (count - 1) // 2, axis), np.take_along_axis(ordered, count // 2, axis)
    return np.asarray((lower + upper) * 0.5).squeeze(axis)


def median_calls(cell: Cell, x: np.ndarray, libraries: list[str]) -> Calls:
    n, axis, omit = cell.length, cell.axis, cell.operation == "nanmedian"

    def sort() -> Any:
        ordered = np.sort(x, axis)
        return ordered.take((n - 1) // 2, axis) * 0.5 + ordered.take(n // 2, axis) * 0.5

    calls: Calls = {}
    if "numpy" in libraries:
        calls["np.sort"] = (lambda: sorted_nanmedian(x, axis)) if omit else sort
        if not omit:
            calls["np.median"] = lambda: np.median(x, axis)
        if not omit and n % 2:
            calls["np.partition"] = lambda: np.partition(x, n // 2, axis).take(n // 2, axis)
    if "bottleneck" in libraries and cell.dtype in ("float32", "float64", "int32", "int64") and optional("bottleneck"):
        calls["bottleneck"] = functools.partial(getattr(optional("bottleneck"), cell.operation), x, axis)
    if "reducers" in libraries and cell.dtype != "float16" and axis % x.ndim in (0, x.ndim - 1) and optional("reducers"):
        calls["reducers"] = functools.partial(getattr(optional("reducers"), cell.operation), x, None if x.size == n else axis)
    if "torch" in libraries and not omit and n % 2 and (tensor := as_tensor(x)) is not None:
        calls["torch"] = lambda: tensor.median(axis).values
    return calls


def peer_calls(cell: Cell, x: np.ndarray, libraries: list[str]) -> Calls:
    makers = {"topk": topk_calls, "unsorted": partition_calls, "midk": partition_calls, "median": median_calls, "nanmedian": median_calls}
    return makers[cell.operation](cell, x, libraries)


def highway_calls(cell: Cell, x: np.ndarray, library: Path, threads: int) -> Calls:
    """The methods of peers/native.cpp for unsorted top-k, or the median of an odd length, along contiguous rows of floats."""
    run = ctypes.CDLL(str(library)).st_peers_run
    run.restype = ctypes.c_double
    run.argtypes = [*[ctypes.c_int32] * 3, ctypes.c_char_p, *[ctypes.c_int64] * 3, ctypes.c_int32, *[ctypes.c_void_p] * 3, ctypes.c_int64]
    k = max(cell.k, 1)

    def call(method: int) -> Any:
        """None if the method does not apply."""
        values, indices = np.empty((len(x), k), x.dtype), np.empty((len(x), k), np.int64)
        if run(VQSORT, method, SELECTIONS[cell.operation], b"f%d" % (8 * x.itemsize), *x.shape, k, threads, x.ctypes.data,
               values.ctypes.data, indices.ctypes.data, 1) < 0:
            return None
        return values[:, 0] if cell.operation == "median" else (values, indices)

    return {f"vqsort/{method}": functools.partial(call, method) for method in range(VQSORT_METHODS) if call(method) is not None}


def checker(cell: Cell, x: np.ndarray) -> Callable[[Any], bool]:
    """A function that tells whether a result is right for the cell. Ties may be in any order."""
    if cell.operation in ("median", "nanmedian"):
        medians = sorted_nanmedian(x.astype("float64"), cell.axis)
        tolerance = 2e-3 if cell.dtype == "float16" else 1e-6
        return lambda result: np.allclose(np.asarray(result), medians, rtol=tolerance, atol=1e-6, equal_nan=True)
    ordered = np.sort(x.astype("float32") if cell.dtype == "float16" else x, cell.axis)
    best = ordered.take([(cell.length - 1) // 2], cell.axis) if cell.operation == "midk" else np.flip(ordered[last(cell)], cell.axis)

    def check(result: Any) -> bool:
        found = [np.asarray(result[0]), np.take_along_axis(x, np.asarray(result[1]), cell.axis)]
        if cell.operation == "unsorted":
            found = [np.flip(np.sort(values, cell.axis), cell.axis) for values in found]
        return all(np.array_equal(values, best, equal_nan=True) for values in found)
    return check
