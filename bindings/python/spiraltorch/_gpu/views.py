# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the C reader asks about GPU arrays other than plain PyTorch tensors; see src/arrays/gpu_arrays.h.

An input is a PyTorch tensor, or any array with ``__cuda_array_interface__`` (CuPy, Numba, JAX) or ``__dlpack__``. Results stay on the same
device, as PyTorch tensors, CuPy arrays, or a `CudaArray`, which all of these libraries can view. What a library says about its array is
trusted, and the driver is asked only for a device that it does not name.
"""
from __future__ import annotations

import math
import sys
from typing import Any, NamedTuple

from .. import _engine
from . import pool
from .array import _DLPACK_TYPES, _DTYPES, _SIZES, CudaArray, _handle

_BACKENDS = {number: name for name, number in _DLPACK_TYPES.items()}


class _DeviceView(NamedTuple):
    """The address and layout of a device array. Strides are in elements. C reads the fields up to `memory`."""

    array: Any
    address: int
    device: str
    stream: int
    dtype: str
    shape: tuple[int, ...]
    strides: tuple[int, ...]
    memory: Any = None  # the engine's handle, if it owns the memory
    holder: Any = None  # of DLPack
    is_read_only: bool = False


class _Viewed:
    """Presents a view to the C reader as a GPU array."""

    __cuda_array_interface__ = None

    def __init__(self, seen: _DeviceView) -> None:
        self.seen = seen


def _is_tensor(x: object) -> bool:
    torch = sys.modules.get("torch")
    return torch is not None and isinstance(x, getattr(torch, "Tensor", ()))


def _is_cupy(x: object) -> bool:
    return type(x).__module__.partition(".")[0] == "cupy"


def _is_on_gpu(x: Any) -> bool:
    if _is_tensor(x):
        return bool(x.is_cuda)
    return hasattr(x, "__cuda_array_interface__") or (hasattr(x, "__dlpack_device__") and int(x.__dlpack_device__()[0]) in _BACKENDS)


def _device_of(x: Any, if_empty: str = "cuda:0") -> str:
    """Return the device id, such as "cuda:0". PyTorch's ROCm build also calls its devices cuda; they become "hip:0"."""
    if _is_tensor(x):
        return f"{'hip' if getattr(sys.modules['torch'].version, 'hip', None) else 'cuda'}:{x.device.index}"
    if isinstance(x, _Viewed):
        return x.seen.device
    if hasattr(x, "__dlpack_device__"):
        kind, number = x.__dlpack_device__()
        return f"{_BACKENDS.get(int(kind), 'cuda')}:{int(number)}"
    interface = x.__cuda_array_interface__  # as Numba's, which leaves the device to the driver
    return if_empty if 0 in interface["shape"] else _engine._gpu_owner(interface["data"][0]) or "cuda:0"


def _cupy_stream(x: Any) -> Any:
    with x.device:
        return sys.modules["cupy"].cuda.get_current_stream()


def _stream_owner(x: Any) -> object:
    """Return what keeps an array's stream alive, if anything must. CuPy and Numba destroy a stream with its last reference."""
    if isinstance(x, CudaArray):
        return x._kept
    return _cupy_stream(x) if _is_cupy(x) else getattr(x, "stream", None)


def _view_tensor(x: Any, name: str) -> _DeviceView:
    if x.is_neg():
        raise ValueError(f"{name}: is a view that negates its memory; give {name}.resolve_neg()")
    stream = sys.modules["torch"].cuda.current_stream(x.device).cuda_stream
    dtype = str(x.dtype).rpartition(".")[2]
    return _DeviceView(x, x.data_ptr(), _device_of(x), stream, dtype, tuple(x.shape), tuple(x.stride()))


def _dense_strides(shape: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(math.prod(shape[axis + 1:]) for axis in range(len(shape)))


def _is_contiguous(seen: _DeviceView) -> bool:
    steps = zip(seen.shape, seen.strides, _dense_strides(seen.shape), strict=True)
    return 0 in seen.shape or all(count == 1 or stride == packed for count, stride, packed in steps)


def _view_foreign(x: Any, name: str) -> _DeviceView:
    """Read an array through the CUDA Array Interface if that names its stream and dtype, and otherwise through DLPack."""
    interface = getattr(x, "__cuda_array_interface__", None)
    if interface is None:  # JAX has none for bfloat16 or on ROCm, and its capsules do not say that they are read-only
        return _view_dlpack(x, name, is_read_only=isinstance(x, getattr(sys.modules.get("jax"), "Array", ())))
    if interface.get("mask") is not None:
        raise ValueError(f"{name}: has a mask, which is not supported; fill the masked elements first")
    # JAX's interface names no stream and does not wait. CuPy's describes bfloat16 as two opaque bytes.
    if ("stream" in interface and interface["typestr"][1] in "biufc") or not hasattr(x, "__dlpack__"):
        return _view_interface(x, interface, name)
    return _view_dlpack(x, name, is_read_only=interface["data"][1])


def _view_interface(x: object, interface: dict[str, Any], name: str) -> _DeviceView:
    """Read https://numba.readthedocs.io/en/stable/cuda/cuda_array_interface.html."""
    code, shape = interface["typestr"], tuple(interface["shape"])
    dtype = _DTYPES.get(code[1:])
    if dtype is None or code[0] == ">":
        raise TypeError(f"{name}: elements of {code} cannot be ranked; give float16, float32, float64, or an integer of 8 to 64 bits")
    size, steps = _SIZES[dtype], interface.get("strides")
    if steps is not None and any(step % size for step in steps):
        raise ValueError(f"{name}: has strides that are not a multiple of the element size; give a copy of it")
    strides = _dense_strides(shape) if steps is None else tuple(step // size for step in steps)
    address, is_read_only = interface["data"]
    return _DeviceView(x, address, _device_of(x), _handle(interface.get("stream")), dtype, shape, strides, is_read_only=is_read_only)


def _view_dlpack(x: object, name: str, is_read_only: bool) -> _DeviceView:
    """Read an array through DLPack, whose owner makes our stream wait for it. The default stream is 1 on CUDA and 0 on ROCm."""
    device, stream = _device_of(x), _cupy_stream(x).ptr if _is_cupy(x) else 0
    address, dtype, shape, strides, holder = _engine._gpu_dlpack(x, stream or int(device.startswith("cuda")), name)
    return _DeviceView(x, address, device, stream, dtype, shape, strides or _dense_strides(shape), None, holder, is_read_only)


def _view(x: object, name: str) -> _DeviceView:
    if isinstance(x, (_DeviceView, _Viewed)):
        return x.seen if isinstance(x, _Viewed) else x
    if _is_tensor(x):
        seen = _view_tensor(x, name)
    elif isinstance(x, CudaArray):
        memory = x._block.memory if x._block.generation == _engine._generation() else None
        seen = _DeviceView(x, x._address, x.device, x._stream, x.dtype, tuple(x.shape), _dense_strides(x.shape), memory)
    else:
        seen = _view_foreign(x, name)
    if seen.dtype not in _SIZES:
        raise TypeError(f"{name}: elements of {seen.dtype} cannot be ranked; give float16, bfloat16, float32, float64, or an integer")
    return seen


def _download(x: object, name: str) -> tuple[Any, _DeviceView]:
    """Wait for a device array, and return a NumPy copy and the array's view. The copy of a bfloat16 array is uint16."""
    import numpy

    seen = _view(x, name)
    dtype = numpy.dtype(seen.dtype.replace("bfloat16", "uint16"))
    if 0 in seen.shape:
        return numpy.empty(seen.shape, dtype), seen
    fence = _engine._gpu_fence(seen.device, seen.stream)
    if fence is None:
        raise ValueError(f"{name}: cannot be read while its stream captures a graph; tune before the capture")
    _engine._gpu_wait(fence, True)
    strides = [stride * dtype.itemsize for stride in seen.strides]
    reaches = [(count - 1) * stride for count, stride in zip(seen.shape, strides, strict=True)]
    below = -sum(min(reach, 0) for reach in reaches)
    copy = _engine._gpu_download(seen.device, (seen.address - below, sum(map(abs, reaches)) + dtype.itemsize, 0))
    return numpy.ndarray(seen.shape, dtype, copy, below, strides), seen


def _is_available(device: str) -> bool:
    try:
        _engine._gpu_state(device)
    except (ValueError, _engine.Error):
        return False
    return True


def _read_input(x: object, name: str) -> Any:
    """Return the view of x, or NotImplemented if the engine cannot use its device."""
    return _view(x, name) if _is_available(_device_of(x)) else NotImplemented


def _read_beside(like: object, given: Any, name: str) -> _DeviceView:
    """Read another argument of the call on `like`, whose stream then follows that argument's."""
    first = _view(like, "x")
    if not _is_on_gpu(given) or _device_of(given, first.device) != first.device:
        raise ValueError(f"{name}: is not on the device of x, {first.device}; move it there")
    seen = _view(given, name)
    pool.follow(first.device, first.stream, seen.stream)
    return seen


def _read_part(like: object, given: Any, name: str) -> _DeviceView:
    """Read a further array of a merge. If the first array's stream cannot follow its stream, as in a capture, the host waits."""
    first = _view(like, "x")
    if not _is_on_gpu(given) or _device_of(given, first.device) != first.device:
        raise ValueError(f"{name}: is not on the device of parts[0][0], {first.device}; move all to one device")
    seen = _view(given, name)
    if not pool.follow(first.device, first.stream, seen.stream):
        pool.wait(first.device, seen.stream)
    return seen


def _read_output(like: object, given: Any, name: str) -> _DeviceView:
    seen = _read_beside(like, given, name)
    if seen.is_read_only:
        raise ValueError(f"{name}: is read-only; omit out= and use the returned arrays")
    if _is_tensor(given):
        if given.requires_grad and sys.modules["torch"].is_grad_enabled():
            raise ValueError(f"{name}: requires a gradient, which this function does not propagate; give {name}.detach()")
        given.copy_(given)  # tells autograd of the write
    return seen


def _flatten(numbers: Any) -> list[Any]:
    numbers = numbers.tolist() if hasattr(numbers, "tolist") else numbers
    if isinstance(numbers, str) or not hasattr(numbers, "__iter__"):
        return [numbers]
    return [number for each in numbers for number in ([each] if type(each) is int else _flatten(each))]


def _read_lengths(like: object, lengths: Any) -> _DeviceView | list[Any]:
    """Return a flat list of lengths that are on the host, which C checks and uploads."""
    if not _is_on_gpu(lengths):
        return _flatten(lengths)
    x = _view(like, "x").array
    if _is_tensor(x) and _is_tensor(lengths):
        lengths = lengths.to(x.device, lengths.dtype if str(lengths.dtype) == "torch.int64" else sys.modules["torch"].int32)
    seen = _read_beside(like, lengths, "lengths")
    shape, strides = zip(*_joined(list(zip(seen.shape, seen.strides, strict=True))), strict=True)  # C takes at most 8 axes
    return seen._replace(shape=shape, strides=strides)


def _make(like: object, shape: tuple[int, ...], dtype: str, data: bytes | None = None, is_result: bool = True) -> _DeviceView:
    """Allocate a C-contiguous array with the library and device of `like`. Reuse of its memory is ordered by the stream."""
    seen = _view(like, "x")
    x = seen.array
    if _is_tensor(x):
        torch = sys.modules["torch"]
        made = x.new_empty(shape, dtype=getattr(torch, dtype))
        if data:
            made.copy_(torch.frombuffer(bytearray(data), dtype=made.dtype).view(shape))
    elif _is_cupy(x) and (is_result or not (seen.device.startswith("cuda") and _cupy_stream(x).is_capturing())):
        with x.device:  # a graph would not keep CuPy's scratch alive; on ROCm CuPy captures nothing
            cupy = sys.modules["cupy"]
            made = cupy.asarray(sys.modules["numpy"].frombuffer(data, dtype).reshape(shape)) if data else cupy.empty(shape, dtype)
    else:
        made = CudaArray(seen.device, shape, dtype, seen.stream, data)
        made._kept = _stream_owner(x)
    return _view(made, "out")


def _retain(like: object, *used: _DeviceView) -> None:
    """Keep the memory of arrays from being reused before the work that is now on the stream of `like` has ended."""
    first = _view(like, "x")
    fence = _engine._gpu_fence(first.device, first.stream)
    held = [seen for seen in used if seen.memory is None and not _is_tensor(seen.array) and not _is_cupy(seen.array)]
    for seen in used:
        if fence is not None and seen.stream != first.stream:
            _engine._gpu_await(fence, seen.stream)
        if isinstance(seen.array, CudaArray):
            seen.array._block.fences[first.stream] = fence
            if fence is None:  # a graph is captured
                seen.array._block.idle, seen.array._kept = None, (seen.array._kept, held)
    if fence is not None:  # a later call queries the fence, for which HIP reads its stream
        pool.hold(first.device, first.stream, fence, [*held, _stream_owner(first.array)] if held else [])


def _place_of(seen: _DeviceView) -> Any:
    """Return the engine's handle of an array's memory, or else its address."""
    return seen.address if seen.memory is None else seen.memory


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
