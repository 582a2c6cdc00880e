# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selection on arrays that are resident on a CUDA or HIP device. It runs asynchronously, on the current stream of the array's library.

spiraltorch.topk and related functions dispatch here automatically. An input is a PyTorch tensor, or any array with
``__cuda_array_interface__`` (CuPy, Numba, JAX) or ``__dlpack__``. Results stay on the same device, as PyTorch tensors, CuPy arrays, or a
`CudaArray`, which all of these libraries can view.
"""
from __future__ import annotations

import itertools
import math
import operator
import os
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

from .. import _engine
from ..planning import devices
from .array import _DLPACK_TYPES, _DTYPES, _SIZES, CudaArray
from .plans import _KINDS, _cached

_BACKENDS = {number: name for name, number in _DLPACK_TYPES.items()}

_available: set[tuple[int, int, str]] = set()


class _KeepAlive:
    """Owns the buffers that running kernels use. Every result references it, so dropping one result early is safe."""

    def __init__(self, made: list[Any], given: list[Any]) -> None:
        self.made, self.given = made, given

    def __del__(self) -> None:
        self.made.clear()  # the engine frees its memory behind the kernels, so that what the caller gave is free only then


class _DeviceView(NamedTuple):
    """The address and layout of a device array. Strides are in elements."""

    address: int
    device: str
    stream: int
    dtype: str
    shape: tuple[int, ...]
    strides: tuple[int, ...]
    holder: Any = None  # of the memory


def _is_tensor(x: object) -> bool:
    torch = sys.modules.get("torch")
    return torch is not None and isinstance(x, getattr(torch, "Tensor", ()))


def _is_cupy(x: object) -> bool:
    return type(x).__module__.partition(".")[0] == "cupy"


def _is_on_gpu(x: Any) -> bool:
    if _is_tensor(x):
        return bool(x.is_cuda)
    return hasattr(x, "__cuda_array_interface__") or (hasattr(x, "__dlpack_device__") and int(x.__dlpack_device__()[0]) in _BACKENDS)


def _device_of(x: Any) -> str:
    """Return the device id, such as "cuda:0". PyTorch's ROCm build also calls its devices cuda; they become "hip:0"."""
    if _is_tensor(x):
        return f"{'hip' if getattr(sys.modules['torch'].version, 'hip', None) else 'cuda'}:{x.device.index}"
    kind, number = x.__dlpack_device__() if hasattr(x, "__dlpack_device__") else (2, 0)
    return f"{_BACKENDS.get(int(kind), 'cuda')}:{int(number)}"


def _cupy_stream(x: Any) -> Any:
    with x.device:
        return sys.modules["cupy"].cuda.get_current_stream()


def _view_tensor(x: Any, name: str) -> _DeviceView:
    if x.is_neg():
        raise ValueError(f"{name}: is a view that negates its memory; give {name}.resolve_neg()")
    stream = sys.modules["torch"].cuda.current_stream(x.device).cuda_stream
    dtype = str(x.dtype).rpartition(".")[2]
    return _DeviceView(x.data_ptr(), _device_of(x), stream, dtype, tuple(x.shape), tuple(x.stride()))


def _dense_strides(shape: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(math.prod(shape[axis + 1:]) for axis in range(len(shape)))


def _is_contiguous(seen: _DeviceView) -> bool:
    steps = zip(seen.shape, seen.strides, _dense_strides(seen.shape), strict=True)
    return 0 in seen.shape or all(count == 1 or stride == packed for count, stride, packed in steps)


def _handle(stream: int | None) -> int:
    """Convert a stream of the CUDA Array Interface to a driver handle. 1 (default stream) and None (data is ready) become 0."""
    return 0 if stream in (None, 1) else int(stream)


def _view_interface(x: Any, name: str) -> _DeviceView:
    """Read https://numba.readthedocs.io/en/stable/cuda/cuda_array_interface.html. It names no device, so that comes from DLPack."""
    interface = x.__cuda_array_interface__
    code, shape = interface["typestr"], tuple(interface["shape"])
    dtype = _DTYPES.get(code[1:])
    if dtype is None or code[0] == ">":
        raise TypeError(f"{name}: elements of {code} cannot be ranked; give float16, float32, float64, or an integer of 8 to 64 bits")
    size, steps = _SIZES[dtype], interface.get("strides")
    if interface.get("mask") is not None:
        raise ValueError(f"{name}: has a mask, which is not supported; fill the masked elements first")
    if steps is not None and any(step % size for step in steps):
        raise ValueError(f"{name}: has strides that are not a multiple of the element size; give a copy of it")
    strides = _dense_strides(shape) if steps is None else tuple(step // size for step in steps)
    return _DeviceView(interface["data"][0], _device_of(x), _handle(interface.get("stream")), dtype, shape, strides)


def _view_dlpack(x: object, name: str) -> _DeviceView:
    """Read an array through DLPack, the only interface of CuPy on ROCm. The default stream is 1 on CUDA and 0 on ROCm."""
    device, stream = _device_of(x), _cupy_stream(x).ptr if _is_cupy(x) else 0
    address, dtype, shape, strides, holder = _engine._gpu_dlpack(x, stream or int(device.startswith("cuda")), name)
    return _DeviceView(address, device, stream, dtype, shape, strides, holder)


def _view(x: object, name: str) -> _DeviceView:
    if _is_tensor(x):
        seen = _view_tensor(x, name)
    elif isinstance(x, CudaArray):
        seen = _DeviceView(x._address, x.device, x._stream, x.dtype, x.shape, _dense_strides(x.shape))
    elif hasattr(x, "__cuda_array_interface__"):
        seen = _view_interface(x, name)
    else:
        seen = _view_dlpack(x, name)
    if seen.dtype not in _SIZES:
        raise TypeError(f"{name}: elements of {seen.dtype} cannot be ranked; give float16, bfloat16, float32, float64, or an integer")
    return seen


def _make(x: Any, seen: _DeviceView, shape: tuple[int, ...], dtype: str) -> Any:
    """Allocate a C-contiguous array with the library and device of x. Reuse of its memory is ordered by the stream."""
    if _is_tensor(x):
        return x.new_empty(shape, dtype=getattr(sys.modules["torch"], dtype))
    if _is_cupy(x):
        with x.device:
            return sys.modules["cupy"].empty(shape, dtype)
    return CudaArray(seen.device, shape, dtype, seen.stream)


def _make_scratch(x: object, seen: _DeviceView, size: int) -> Any:
    """Allocate scratch memory. During CuPy graph capture it comes from the engine, because the graph would not keep CuPy's alive."""
    if _is_cupy(x) and seen.device.startswith("cuda") and _cupy_stream(x).is_capturing():  # on ROCm CuPy captures nothing
        return CudaArray(seen.device, (size,), "uint8", seen.stream)
    return _make(x, seen, (size,), "uint8")


def _place_of(array: object) -> Any:
    """Return the engine's memory handle for a CudaArray, or else the device address."""
    return array._memory if isinstance(array, CudaArray) else 0 if array is None else _view(array, "out").address


def _lengths_of(x: Any, seen: _DeviceView, lengths: Any, batch: tuple[int, ...]) -> Any:
    """Return lengths as a contiguous 32-bit device array. Values that are already on the device are not validated."""
    if _is_tensor(x):
        torch = sys.modules["torch"]
        made = torch.as_tensor(lengths, device=x.device).to(torch.int32).contiguous()
    elif _is_on_gpu(lengths):
        made = lengths
        there = _view(made, "lengths")
        if there.dtype not in ("int32", "uint32") or not _is_contiguous(there):
            raise TypeError("lengths: on a device they are int32 or uint32, in C order")
    else:
        numbers = list(itertools.chain.from_iterable(row if hasattr(row, "__iter__") else [row] for row in lengths))
        wrong = [number for number in numbers if not 0 <= operator.index(number) <= max(seen.shape)]
        if wrong:
            raise ValueError(f"lengths: {wrong[0]} is not in 0 to the elements of a row")
        data = b"".join(operator.index(number).to_bytes(4, sys.byteorder) for number in numbers)
        made = CudaArray(seen.device, batch if math.prod(batch) == len(numbers) else (len(numbers),), "uint32", seen.stream, data or None)
    if math.prod(_view(made, "lengths").shape) != math.prod(batch):
        raise ValueError(f"lengths: expected one for each row, {math.prod(batch)} in all")
    return made


def _joined(axes: list[tuple[int, int]]) -> list[tuple[int, int]]:
    """Coalesce adjacent (size, stride) axes that one stride can describe. Returns at least one axis."""
    joined: list[tuple[int, int]] = []
    for count, stride in axes:
        if count == 1:
            continue
        if joined and joined[-1][1] == count * stride:
            joined[-1] = (joined[-1][0] * count, stride)
        else:
            joined.append((count, stride))
    return joined or [(1, 0)]


def _extent(address: int, size: int, axes: list[tuple[int, int]]) -> tuple[int, int, int]:
    """Return the memory range that the elements span: its address, its size in bytes, and the offset of the first element."""
    reach = [(count - 1) * stride for count, stride in axes]
    low, high = sum(min(step, 0) for step in reach), sum(max(step, 0) for step in reach)
    return address + low * size, (high - low + 1) * size, -low * size


def _blocks(seen: _DeviceView, axes: list[tuple[int, int]], row: tuple[int, int]) -> Iterator[tuple[int, tuple[int, int, int]]]:
    """Yield the number of its first row, and its memory range, for each matrix of the last batch axis and the ranked axis."""
    size, outer = _SIZES[seen.dtype], axes[:-1]
    for step, at in enumerate(itertools.product(*(range(count) for count, _ in outer))):
        first = seen.address + size * sum(number * stride for number, (_, stride) in zip(at, outer, strict=True))
        yield step * axes[-1][0], _extent(first, size, [axes[-1], row])


def _is_available(device: str) -> bool:
    """Return whether the engine can use the device. A positive answer is cached."""
    key = (os.getpid(), _engine._generation(), device)
    if key not in _available and any(found.id == device and found.available for found in devices()):
        _available.add(key)
    return key in _available


def _rank(asked: tuple[Any, ...], x: object, seen: _DeviceView, axes: list[tuple[int, int]], row: tuple[int, int], width: int,
          lengths: object) -> tuple[Any, Any]:
    """Return contiguous values and indices. The engine is called once per index of the outer batch axes."""
    kind, *ranks = asked
    size, (cols, col_stride), (rows, row_stride), outer = _SIZES[seen.dtype], row, axes[-1], axes[:-1]
    col_stride = col_stride if cols > 1 else 1
    total = rows * math.prod(count for count, _ in outer)
    values, indices = _make(x, seen, (total, width), seen.dtype), _make(x, seen, (total, width), "int64")
    if total * width == 0:
        return values, indices
    plan, scratch_bytes = _cached(_engine._gpu_prepare, seen.device, kind, seen.dtype, rows, cols, row_stride, col_stride, *ranks)
    scratch = _make_scratch(x, seen, scratch_bytes) if scratch_bytes else None
    arrays = [lengths, values, indices, scratch]
    made = [array._memory for array in arrays if isinstance(array, CudaArray)]
    places = [_place_of(array) for array in arrays]
    for done, block in _blocks(seen, axes, row):
        after = done + rows
        _engine._gpu_run(plan, seen.stream, block,
                          (places[0], after * 4 if lengths is not None else 0, done * 4),
                          (places[1], after * width * size, done * width * size),
                          (places[2], after * width * 8, done * width * 8), (places[3], scratch_bytes, 0))
    if isinstance(values, CudaArray):
        values._used = indices._used = _KeepAlive(made, [x, seen.holder, lengths])
    return values, indices


def _shaped(array: Any, batch: tuple[int, ...], width: int, dim: int) -> Any:
    """Reshape contiguous result rows to the batch shape, and move the ranked axis back to dim."""
    if isinstance(array, CudaArray):
        if dim != len(batch):
            raise ValueError("dim: results for this array's library have their ranks along the last axis; move that of x there")
        array.shape = (*batch, width)
        return array
    array = array.reshape(*batch, width)
    return array.movedim(-1, dim) if _is_tensor(array) else sys.modules["cupy"].moveaxis(array, -1, dim)


def _read_ranks(kind: str, cols: int, k: Any, lo: Any, hi: Any) -> tuple[int, int, int, int]:
    """Validate k, lo and hi against the row length. Returns them and the number of results per row."""
    k, lo, hi = operator.index(k), operator.index(lo), operator.index(hi)
    for name, number in (("lo", lo), ("hi", hi)) if kind == "window" else (("k", k),):
        if not 0 <= number <= cols:
            raise ValueError(f"{name}: {number} is not in 0 to {cols}, the elements that are ranked")
    if kind == "window" and hi < lo:
        raise ValueError(f"hi: {hi} is less than lo, {lo}")
    return k, lo, hi, hi - lo if kind == "window" else k


def _check_device(device: str | None, seen: _DeviceView) -> None:
    if device not in (None, "auto", seen.device, seen.device.removesuffix(":0")):
        raise ValueError(f"device: x is on {seen.device}, and is ranked there; leave it out")


def _split_axes(seen: _DeviceView, dim: int | None, name: str = "dim") -> tuple[int, tuple[int, int], list[tuple[int, int]]]:
    """Return the position of the ranked axis, its (size, stride), and those of the other axes. None joins all axes."""
    every = list(zip(seen.shape, seen.strides, strict=True))
    if dim is None:
        joined = _joined(every)
        if len(joined) > 1 and 0 not in seen.shape:
            raise ValueError("dim: None takes all elements as one row, but x cannot be flattened without a copy; give a copy of it")
        return 0, (math.prod(seen.shape), joined[0][1]), []
    if not -len(every) <= dim < len(every):
        raise ValueError(f"{name}: {dim} is not an axis of x, which has {len(every)}")
    place = dim % len(every)
    return place, every[place], every[:place] + every[place + 1:]


def _view_along(x: Any, dim: Any, axis: Any, device: str | None) -> tuple[Any, _DeviceView, int | None, str]:
    """Return x, or a copy if it must be flattened and cannot be; its view; the axis; and the name of the argument that gave it."""
    name, dim = ("dim", dim) if axis is ... else ("axis", axis)
    if dim is not None and not hasattr(dim, "__index__"):
        raise TypeError(f"{name}: expected an integer or None, got {type(dim).__name__}")
    seen = _view(x, "x")
    _check_device(device, seen)
    if dim is None and not _is_contiguous(seen) and (_is_tensor(x) or _is_cupy(x)):
        x = x.reshape(-1).reshape(seen.shape)  # a copy, unless one stride reaches all elements
        seen = _view(x, "x")
    return x, seen, None if dim is None else operator.index(dim), name


def _reject_nan(x: object, seen: _DeviceView, row: tuple[int, int], others: list[tuple[int, int]]) -> None:
    """Wait for the device, and raise the error of ``nan="error"`` if x has a NaN."""
    _rank((_KINDS["topk"], 1, 0, 0, True, True, "error"), x, seen, _joined(others), row, 1, None)


def _select(x: object, kind: str, descending: bool, axes: int, *, k: object = 0, lo: object = 0, hi: object = 0, dim: int | None = -1,
            sorted: bool = True, nan: str = "greatest", lengths: object = None, device: str | None = None, out: object = None,
            explains: bool = False) -> Any:
    """Run a selection on a GPU array. Returns NotImplemented if the device is not available to the engine."""
    if not _is_available(_device_of(x)):
        return NotImplemented
    seen = _view(x, "x")
    dims = len(seen.shape)
    _check_device(device, seen)
    if out is not None:
        raise ValueError("out: results on a device are new arrays; use the return value")
    if axes and dims != axes:
        raise ValueError(f"x: has {dims} axes; this function takes {axes}, rows and columns")
    place, row, others = _split_axes(seen, dim)
    batch = tuple(count for count, _ in others)
    k, lo, hi, width = _read_ranks(kind, row[0], k, lo, hi)
    lengths = None if lengths is None else _lengths_of(x, seen, lengths, batch)
    asked = (_KINDS[kind], k, lo, hi, bool(descending), bool(sorted), nan)
    joined = _joined(others)
    if explains:
        plan = (seen.device, asked[0], seen.dtype, joined[-1][0], row[0], joined[-1][1], row[1] if row[0] > 1 else 1, *asked[1:])
        return _engine._gpu_explain(plan, math.prod(count for count, _ in joined))
    values, indices = _rank(asked, x, seen, joined, row, width, lengths)
    return _engine.TopK(_shaped(values, batch, width, place), _shaped(indices, batch, width, place))


def _explain(*given: Any, **words: Any) -> Any:
    """Return the facts that spiraltorch.explain reports for a GPU array."""
    return _select(*given, explains=True, **words)
