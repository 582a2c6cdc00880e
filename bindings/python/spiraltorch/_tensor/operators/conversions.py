# SPDX-License-Identifier: AGPL-3.0-or-later
"""Dtypes and devices of tensors, copies, and writes to a whole tensor."""
from __future__ import annotations

import math
import typing

from ... import _engine
from ..._core import devices, dtypes, placement
from ..._core.devices import DeviceLike, preserve_format
from ..._core.dtypes import DTYPES, DTypeLike, dtype, dtype_of
from .. import indexing
from ..fallback import to_device
from ..memory_order import copied_in_order, order_for
from ..ops import Tensor
from .primitives import Operand, check_fill_value, promoted
from .table import op

_COPY = _engine.ELEMENTWISE["copy"]
# For each dtype: the method that converts to it, and the name of PyTorch's legacy type.
LEGACY_NAMES = {
    "float32": ("float", "Float"), "float64": ("double", "Double"), "float16": ("half", "Half"), "bfloat16": ("bfloat16", "BFloat16"),
    "int8": ("char", "Char"), "uint8": ("byte", "Byte"), "int16": ("short", "Short"), "int32": ("int", "Int"), "int64": ("long", "Long"),
    "bool": ("bool", "Bool"), "complex64": ("cfloat", "ComplexFloat"), "complex128": ("cdouble", "ComplexDouble")}


def _in_format(x: Tensor, memory_format: object) -> Tensor:
    """Return x if its elements are stored in that order, or else a copy in which they are."""
    if memory_format is None or memory_format is preserve_format or x.is_contiguous(memory_format):
        return x
    return x.clone(memory_format=memory_format)


def _converted(x: Tensor, kind: dtype, place: str | None) -> Tensor:
    """Return a row-major copy with this dtype on this device. A dtype is converted on the CPU if that is at either end."""
    result = x if place is not None else to_device(x, None)
    if kind._code != x._code or place == x._device:
        result = _engine.cast(result, kind._code)
    return typing.cast("Tensor", to_device(result, place))


@op(function=False)
def to(x: Tensor, *given: typing.Any, dtype: DTypeLike = None, device: DeviceLike = None, non_blocking: object = False,
       copy: object = False, memory_format: object = None) -> Tensor:
    """Move to a device, convert to a dtype, or both. Another tensor stands for its device and dtype.

    Returns this tensor if nothing changes, unless `copy` is True. A copy keeps the order of the axes in memory, as ``clone`` does. An
    unknown device raises ValueError. `non_blocking` is ignored: this tensor may be modified as soon as the call returns.
    """
    flags = []
    for number, each in enumerate(given):
        if isinstance(each, dtypes.dtype):
            dtype = each
        elif (isinstance(each, str) and each not in DTYPES) or (type(each) is int and number == 0):
            device = each
        elif isinstance(each, int):
            flags.append(each)
        elif isinstance(each, Tensor):
            device, dtype = each.device, each._kind
        elif each is not None:
            dtype = each
    kind, place = dtype_of(dtype) or x.dtype, x._device if device is None else placement.resolve_for_tensor(device)
    if place == "meta":
        return x if x.is_meta and kind is x.dtype and not (copy or any(flags[1:])) else x._to_meta(kind)
    if kind._code == x._code and place == x._device and not (copy or any(flags[1:])):
        return x if memory_format is None else _in_format(x, memory_format)
    return copied_in_order(x, None if x.is_meta else order_for(x, memory_format), _converted, kind, place)


def _declare_conversion(name: str, kind: dtype) -> None:
    def convert(x: Tensor, *, memory_format: object = None) -> Tensor:
        if x._code == kind._code:
            return x if memory_format is None else _in_format(x, memory_format)
        if memory_format is None and x._order is None:  # the usual case, without further calls
            return x._to_meta(kind) if x.is_meta else _engine.cast(x, kind._code)
        return x.to(kind, memory_format=memory_format)

    detail = (" Nonzero elements become True.", " Fractions are rounded toward zero.", "", "")[kind._category]
    convert.__doc__ = f"Convert to {kind.name}.{detail}"
    op(name, function=False)(convert)


for _kind, (_name, _) in LEGACY_NAMES.items():
    _declare_conversion(_name, DTYPES[_kind])


@op("type", function=False)
def type_(x: Tensor, dtype: typing.Any = None, non_blocking: bool = False) -> typing.Any:
    """Convert to a dtype or a legacy type. Without an argument, return PyTorch's type name, such as "torch.FloatTensor".

    A legacy type also names a device: "torch.FloatTensor" is on the CPU, and "torch.cuda.FloatTensor" on "cuda".
    """
    if dtype is None:
        return f"torch.{'' if x.is_cpu else x.device.type + '.'}{LEGACY_NAMES[x._kind][1]}Tensor"
    kinds = {f"{legacy}Tensor": kind for kind, (_, legacy) in LEGACY_NAMES.items()}
    if isinstance(dtype, str) and dtype.startswith("torch.") and dtype.rpartition(".")[2] in kinds:
        place, _, name = dtype.partition(".")[2].rpartition(".")
        dtype = kinds[name]
    elif isinstance(dtype, type) and issubclass(dtype, Tensor):  # Tensor itself stands for the default type
        place, dtype = None, dtypes.default_float
    elif hasattr(dtype, "of"):
        place, dtype = dtype.device, dtype.of
    else:
        return x.to(dtype)
    return x.to(dtype=dtype, device=x.device if place == x.device.type else place or "cpu")


@op(function=False)
def type_as(x: Tensor, other: Tensor) -> Tensor:
    """Convert to the dtype and device of `other`."""
    return x.to(other if isinstance(other, Tensor) else other.dtype)


@op(function=False)
def cpu(x: Tensor) -> Tensor:
    """Return a copy on the CPU, or this tensor if it is already there."""
    return x if x._device is None else copied_in_order(x, x._order, to_device, None)


@op(function=False)
def pin_memory(x: Tensor) -> Tensor:
    """Return this tensor: uploads go through the driver's own pinned memory."""
    return x


@op(function=False)
def is_inference(x: Tensor) -> bool:
    """Return False: tensors that were created in ``inference_mode`` have no restrictions."""
    return False


@op(function=False)
def is_pinned(x: Tensor) -> bool:
    """Return False: see ``pin_memory``."""
    return False


@op(function=False)
def record_stream(x: Tensor, stream: object) -> None:
    """Do nothing: all streams of a GPU share one queue, so memory is never reused too early."""


@op(function=False)
def cuda(x: Tensor, device: DeviceLike = None, non_blocking: bool = False) -> Tensor:
    """Return a copy on a CUDA device, or this tensor if it is already there. Raises ValueError if there is no such device."""
    return x.to(device="cuda" if device is None else device)


# ---- copies and writes --------------------------------------------------------------------------------------------------


@op()
def clone(x: Tensor, *, memory_format: object = None) -> Tensor:
    """Return a copy without gaps. Gradients flow through it to `x`.

    Its axes lie in memory in the order of those of `x`, unless `memory_format` names another order.
    """
    if memory_format is None and x._order is None:  # the usual case, without further calls
        return _engine.cast(x, x._code)
    return copied_in_order(x, order_for(x, memory_format), _engine.cast, x._code)


@op(function=False)
def contiguous(x: Tensor, memory_format: object = None) -> Tensor:
    """Return this tensor if it is contiguous, or else a contiguous copy."""
    if memory_format is None:
        return x if x._is_dense else _engine.cast(x, x._code)
    return _in_format(x, memory_format)


def _overwrite(x: Tensor, source: Operand) -> bool:
    """Copy into x with one call, and return True. Return False if the general path must adapt `source`, or explain the error."""
    try:
        _engine.map_into(x, _COPY, source)
    except (TypeError, ValueError, OverflowError):
        return False
    return True


@op(function=False, keywords={"src": "source", "other": "source"})
def copy_(x: Tensor, source: object, non_blocking: bool = False) -> Tensor:
    """Copy `source`, from any device, into this tensor, with broadcasting, and return this tensor.

    Autograd tracks the write.
    """
    if isinstance(source, Tensor) and source._device == x._device and not (x.requires_grad or source.requires_grad) \
            and _overwrite(x, source):
        return x
    indexing.write(x, (), source)
    return x


@op(function=False)
def fill_(x: Tensor, value: Operand) -> Tensor:
    """Fill this tensor with `value`, and return it."""
    if type(value) is float and "int" in x._kind:
        check_fill_value(value, x.dtype)
    if type(value) not in (int, float) or not _overwrite(x, value):
        indexing.write(x, (), value)
    return x


@op()
def zero_(x: Tensor) -> Tensor:
    """Fill the tensor with zeros, and return it."""
    return fill_(x, 0)


@op(method=False)
def fill(x: Tensor, value: Operand) -> Tensor:
    """Return a tensor with the shape and dtype of `x`, filled with `value`."""
    return x.masked_fill(x.new_ones((), dtype="bool"), value).to(x.dtype)


# ---- questions ----------------------------------------------------------------------------------------------------------


@op("numel nelement")
def numel(x: Tensor) -> int:
    """Return the number of elements."""
    return math.prod(x._shape)


@op()
def is_floating_point(x: Tensor) -> bool:
    """Return whether the dtype is a real floating-point type."""
    return x.dtype.is_floating_point


@op()
def is_complex(x: Tensor) -> bool:
    """Return whether the dtype is complex."""
    return x.dtype.is_complex


@op()
def is_nonzero(x: Tensor) -> bool:
    """Return whether the only element is not zero."""
    return bool(x)


@op()
def is_same_size(x: Tensor, other: Tensor) -> bool:
    """Return whether both tensors have the same shape."""
    return x._shape == other._shape


@op(method=False, keywords={"obj": "x"})
def is_tensor(x: object) -> bool:
    """Return whether `x` is a SpiralTorch tensor, dense or sparse."""
    return isinstance(x, Tensor) or (type(x).__module__.startswith("spiraltorch") and getattr(x, "is_sparse", False) is True)


@op(method=False)
def result_type(tensor1: Operand, tensor2: Operand) -> dtype:
    """Return the dtype of ``tensor1 + tensor2``."""
    return promoted(tensor1, tensor2)


@op(method=False)
def promote_types(type1: dtype, type2: dtype) -> dtype:
    """Return the dtype of the sum of two tensors with these dtypes."""
    return promoted(*(_engine.full((0,), each._code, 0) for each in (type1, type2)))


@op(method=False)
def can_cast(from_: dtype, to: dtype) -> bool:
    """Return whether a result of one dtype may be stored in a tensor of the other. Floats cannot become integers, for example."""
    return dtypes.can_cast(from_, to)


@op(method=False)
def get_default_dtype() -> dtype:
    """Return the dtype of tensors made from Python floats. It is float32 unless ``set_default_dtype`` changed it."""
    return dtypes.default_float


@op(method=False)
def set_default_dtype(d: dtype) -> None:
    """Set the dtype of tensors made from Python floats, and of quotients of integers, for the whole process."""
    kind = dtype_of(d)
    if kind is None or not kind.is_floating_point:
        raise TypeError(f"d: {d}; the default dtype must be a floating-point type")
    _engine.set_default_float(kind._code)
    dtypes.default_float = kind


@op(method=False)
def set_default_tensor_type(t: typing.Any) -> None:
    """Set the default dtype and device to those of a type such as ``DoubleTensor``, or of its name. Prefer ``set_default_dtype``."""
    example = _engine.full((), dtypes.float32._code, 0).type(t)
    set_default_dtype(example.dtype)
    set_default_device(None if example.is_cpu else example.device)


@op(method=False)
def get_default_device() -> typing.Any:
    """Return the device of new tensors in this thread. It is the CPU unless ``set_default_device`` or ``with device(...)`` changed it."""
    return placement.name_of(placement.resolve(devices.or_default(None)))


@op(method=False)
def set_default_device(device: DeviceLike) -> None:
    """Set the device on which layers and functions such as ``zeros`` and ``tensor`` create tensors in this thread. None restores the CPU.

    ``from_numpy`` and ``load`` are not affected, and ``zeros_like`` follows its input. Raises ValueError for an unknown device.
    """
    found = placement.resolve_for_tensor(device)
    devices.set_default(None if found is None else placement.name_of(found))
