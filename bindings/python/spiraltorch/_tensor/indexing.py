# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensor indexing: ``x[index]`` and ``x[index] = y``.

Basic indices (integers, slices, None and ``...``) select a region. Advanced indices (tensors, arrays and lists) then take elements from
it. A basic index returns a view, and integers are applied before advanced indices: ``x[0, :, [1, 2]]`` is ``x[0][:, [1, 2]]``.
"""
from __future__ import annotations

import types
import typing

from .. import _engine
from .._core import torch_mode
from .._core.dtypes import float32, int64, numpy, real_array
from .._core.grad_mode import no_grad, tracks_grad
from .._core.masks import unmasked_array
from . import ops, views
from .copying import layout_of
from .fallback import to_device
from .operators.primitives import check_fill_value, check_truncation, lost_part
from .ops import Tensor

_Index = tuple[typing.Any, ...]
_Advanced = dict[int, Tensor]  # integer tensors, by the axis of the region that they index
_ALL = slice(None)
_BASIC = {int, slice, types.NoneType, types.EllipsisType}
_NESTED = (list, tuple, range, numpy.ndarray, Tensor)
_MASKS = ("bool", "uint8")
_COPY, _WHERE, _SET = _engine.ELEMENTWISE["copy"], _engine.ELEMENTWISE["where"], _engine.REDUCTIONS["set"]


# ---- parsing ------------------------------------------------------------------------------------------------------------


def _as_part(part: typing.Any) -> object:
    """Convert a part of an index to an int, a slice, None, Ellipsis, a mask, or a tensor of integers."""
    if part is None or part is Ellipsis or type(part) in (int, slice):
        return part
    if not isinstance(part, Tensor):
        array = unmasked_array(part, "index")
        if array.dtype.kind not in "iub" and (array.size or isinstance(part, numpy.ndarray)):
            raise IndexError(f"index: has {type(part).__name__} of {array.dtype}; expected integers, slices, None, ... or a mask")
        part = ops._wrap(array, None if array.dtype.kind == "b" else int64)
    if part._kind != "int64" and part.dtype._category > 1:
        raise IndexError(f"index: has a tensor of {part.dtype}; expected integers or bools")
    return int(part) if not part._shape and part._kind not in _MASKS else part


def _axes_indexed_by(part: object) -> int:
    return 0 if part is None or part is Ellipsis else len(part._shape) if isinstance(part, Tensor) and part._kind in _MASKS else 1


def _parts_of(index: object) -> _Index:
    """Return the parts of an index. Some lists count as tuples, by PyTorch's deprecated rule, which NumPy has dropped."""
    if type(index) is not list:
        return index if isinstance(index, tuple) else (index,)
    has_basic_part = any(each is None or each is Ellipsis or type(each) is slice for each in index)
    is_tuple = has_basic_part or (len(index) < 32 and any(isinstance(item, _NESTED) for item in index))
    return tuple(index) if is_tuple else (index,)


def _parse(x: Tensor, index: object) -> tuple[_Index, _Advanced]:
    """Split an index into the integers, slices and None that select a region, and the advanced indices into that region."""
    parts = index if type(index) is tuple else _parts_of(index)
    kinds = list(map(type, parts))
    is_basic = _BASIC.issuperset(kinds)
    if is_basic and len(parts) <= len(x._shape) and types.EllipsisType not in kinds:
        return parts, {}
    if not is_basic:
        parts = tuple(map(_as_part, parts))
    ellipses = kinds.count(types.EllipsisType)
    indexed = len(parts) - ellipses - kinds.count(types.NoneType) if is_basic else sum(map(_axes_indexed_by, parts))
    if indexed > len(x._shape):
        raise IndexError(f"{indexed} indices for a tensor of {len(x._shape)} axes")
    if ellipses > 1:
        raise IndexError("an index can have only one ellipsis")
    if ellipses:
        at = kinds.index(types.EllipsisType)
        parts = parts[:at] + (_ALL,) * (len(x._shape) - indexed) + parts[at + 1:]
    if is_basic or _BASIC.issuperset(map(type, parts)):
        return parts, {}
    return _split(x, parts)


def _split(x: Tensor, parts: typing.Iterable[object]) -> tuple[_Index, _Advanced]:
    basic: list[object] = []
    advanced, source_axis, axis = {}, 0, 0
    for part in parts:
        if isinstance(part, Tensor):
            is_mask = part._kind in _MASKS
            count = len(part._shape) if is_mask else 1
            for each in _coordinates(part, x._shape[source_axis:source_axis + count]) if is_mask else (part,):
                basic.append(_ALL if count else None)
                advanced[axis] = each
                axis += 1
        else:
            basic.append(part)
            count = part is not None
            axis += type(part) is not int
        source_axis += count
    return tuple(basic), advanced


def _coordinates(mask: Tensor, sizes: tuple[int, ...]) -> tuple[Tensor, ...]:
    if mask._shape != sizes:
        raise IndexError(f"index: has a mask of shape {mask._shape} for axes of the sizes {sizes}")
    return typing.cast("tuple[Tensor, ...]", mask.nonzero(as_tuple=True))


def _is_mask_of(x: Tensor, index: object) -> bool:
    return isinstance(index, Tensor) and index._kind == "bool" and index._shape == x._shape


def _position(part: int, axis: int, size: int) -> int:
    if not -size <= part < size:
        raise IndexError(f"index {part} is out of bounds for axis {axis} with size {size}")
    return part % size


def _positions(part: slice, size: int) -> range:
    found = range(*part.indices(size))
    if found.step < 0:
        torch_mode.warn_of_extension("a slice with a negative step")
    return found


# ---- regions ------------------------------------------------------------------------------------------------------------


def _basic_index(x: Tensor, parts: _Index) -> Tensor:
    """Apply integers, slices and None. A negative step makes a copy."""
    result, axis, sizes = x, 0, iter(x._shape)
    for part in parts:
        if part is None:
            result = views.view(ops._RESHAPE, result, (*result._shape[:axis], 1, *result._shape[axis:]))
        elif type(part) is int:
            at = _position(part, axis, next(sizes))
            result = views.view(ops._SLICE, result, (axis, at, at + 1, 1))
            continue
        elif part is _ALL or part == _ALL:
            next(sizes)
        elif (found := _positions(part, size := next(sizes))).step == 1:
            result = result if len(found) == size else views.view(ops._SLICE, result, (axis, found.start, found.start + len(found)))
        else:
            first, last = sorted((found[0], found[-1])) if found else (0, -1)
            result = views.view(ops._SLICE, result, (axis, first, last + 1))
            result = result if found.step > 0 else result.flip(axis)
            result = result if abs(found.step) == 1 else views.view(ops._EVERY, result, (axis, abs(found.step)))
        axis += 1
    return views.view(ops._RESHAPE, x, x._shape) if result is x else result


def region(x: Tensor, parts: _Index) -> Tensor:
    """Apply integers, slices and None. The result always shares the memory of x, so that it can be written to."""
    if parts.count(_ALL) == len(parts):
        return x
    sizes, steps, offset = x._shape, x._strides, x._storage_offset
    shape: list[int] = []
    strides, reversed_axes, axis = [], [], 0
    for part in parts:
        size, stride = (1, 1) if part is None else (sizes[axis], steps[axis])
        axis += part is not None
        if type(part) is int:
            offset += _position(part, len(shape), size) * stride
            continue
        if part is not None and part != _ALL:
            found = _positions(part, size)
            if found.step < 0:
                reversed_axes.append(len(shape))
                found = found[::-1]
            size = len(found)
            offset += found.start * stride if size else 0
            stride *= found.step if size > 1 else 1
        shape.append(size)
        strides.append(stride)
    view = x._as_strided((*shape, *sizes[axis:]), (*strides, *steps[axis:]), offset)
    return view._flip(tuple(reversed_axes)) if reversed_axes else view


def _adjacent(x: Tensor, advanced: _Advanced) -> tuple[Tensor, int, tuple[Tensor, ...]]:
    """Return the arguments of take and put. If the indexed axes are not adjacent, they become the first axes of a view."""
    axes, indices = list(advanced), tuple(advanced.values())
    if axes[-1] - axes[0] < len(axes):
        return x, axes[0], indices
    return x.permute(axes + [axis for axis in range(len(x._shape)) if axis not in advanced]), 0, indices


# ---- reading and writing ------------------------------------------------------------------------------------------------


def read(x: Tensor, index: object) -> Tensor:
    """Return ``x[index]``. The backward pass routes gradients to the selected elements."""
    if type(index) is int and x._shape:
        at = _position(index, 0, x._shape[0])
        return views.view(ops._SLICE, x, (0, at, at + 1, 1))
    if type(index) is slice and x._shape:
        return _basic_index(x, (index,))
    if isinstance(index, Tensor):
        if index._kind == "int64" and index._shape and x._shape:
            return _engine.take(x, 0, (index,))
        if _is_mask_of(x, index):
            return _engine.take(x.flatten(), 0, (_engine.nonzero(index.flatten()).flatten(),))

    try:
        basic, advanced = _parse(x, index)
    except TypeError:
        parts: _Index = index if isinstance(index, tuple) else (index,)
        for part in parts:
            if getattr(part, "_is_batched", False):  # inside vmap
                return typing.cast(Tensor, part._look_up(x, parts))
        raise
    if not advanced:
        return _basic_index(x, basic)
    return _engine.take(*_adjacent(x if basic.count(_ALL) == len(basic) else _basic_index(x, basic), advanced))


def _narrowed_for(x: Tensor, value: Tensor) -> Tensor:
    """Convert a CPU tensor of double precision before it is written to a GPU tensor, since a GPU cannot convert it."""
    if x.is_cpu or not value.is_cpu or value._kind not in ("float64", "complex128"):
        return value
    is_half = x._kind in ("float16", "bfloat16")  # the gradient of a broadcast would be summed in that dtype
    narrowed: Tensor = value.to(float32 if is_half else x.dtype)
    return narrowed


def _as_value(x: Tensor, value: object, axes: int) -> Tensor | float:
    """Convert an assigned value to a number, or to a tensor on x's device, with at most `axes` axes if it has leading axes of size 1."""
    if not isinstance(value, Tensor):
        if type(value) is float or type(value) is bool or (type(value) is int and -2**63 <= value < 2**63):
            return value
        value = ops._wrap(real_array(value, x.dtype.is_complex), x.dtype)
    moved: Tensor = to_device(_narrowed_for(x, value), x._device)
    extra = len(moved._shape) - axes
    return moved.reshape(moved._shape[extra:]) if extra > 0 and set(moved._shape[:extra]) == {1} else moved


def _masked_region(x: Tensor, index: object) -> tuple[Tensor, Tensor, int] | None:
    """For an index whose only advanced part is a mask on a GPU, return its region, the mask, and the region's axes after the mask's."""
    parts = index if isinstance(index, tuple) else (index,)
    positions = [at for at, part in enumerate(parts) if type(part) not in _BASIC]
    if len(positions) != 1:
        return None
    before, mask, after = parts[:positions[0]], parts[positions[0]], parts[positions[0] + 1:]
    if not isinstance(mask, Tensor) or mask._kind != "bool" or mask.is_cpu:
        return None

    axes = len(mask._shape)
    target = region(x, _parse(x, before + (_ALL,) * axes + after)[0])
    if Ellipsis in before:
        trailing = sum(type(part) is not int for part in after)
    else:
        trailing = len(target._shape) - axes - sum(type(part) is not int for part in before)
    end = len(target._shape) - trailing
    return (target, mask, trailing) if target._shape[end - axes:end] == mask._shape and not target._overlaps else None


def _set_by_gpu_mask(x: Tensor, index: object, value: object) -> bool:
    """Write without downloading a mask, if all its positions get the same value. Return whether that was possible."""
    found = _masked_region(x, index)
    if found is None:
        return False
    target, mask, trailing = found
    source = _as_value(x, value, trailing)
    if not isinstance(source, Tensor):
        source = _engine.full((), x._code, source)
    elif len(source._shape) <= trailing:
        source = source.expand(target._shape).to(x.dtype)  # in this order, the gradient is summed in the source's dtype
    else:
        return False

    if tracks_grad(x) or tracks_grad(source):
        mask = mask.clone()  # the caller may change it before the backward pass
    _engine.map_into(target, _WHERE, mask.reshape(mask._shape + (1,) * trailing), source, target)
    return True


def _distinct_positions(x: Tensor, advanced: _Advanced) -> _Advanced:
    """For an expanded tensor, return the indices for all axes of ``views.distinct(x)`` that select the elements of ``x[advanced]``."""
    found = {}
    for axis, (size, stride) in enumerate(zip(x._shape, x._strides, strict=True)):
        positions = to_device(ops._wrap(numpy.arange(size if stride else 1)), x._device)
        grid = positions.reshape(-1, *[1] * (len(x._shape) - axis - 1))._expand(x._shape)
        found[axis] = _engine.take(*_adjacent(grid, advanced))
    return found


def put(x: Tensor, index: object, value: object, kind: int) -> None:
    """Combine `value` with ``x[index]`` in place, by the engine's reduction `kind`. Autograd tracks the write."""
    is_fill = kind == _SET and (not isinstance(value, complex) or x.dtype.is_complex)
    if is_fill and isinstance(index, Tensor) and isinstance(value, (int, float, complex)) and _is_mask_of(x, index) \
            and not x._overlaps:
        _engine.map_into(x, _WHERE, index, _engine.full((), x._code, value), x)
        return
    if kind == _SET and not x.is_cpu and _set_by_gpu_mask(x, index, value):
        return
    basic, advanced = _parse(x, index)
    target = region(x, basic)
    if target._overlaps and advanced:
        target, advanced = views.distinct(target), _distinct_positions(target, advanced)
    elif target._overlaps and kind == _SET:
        is_alias = isinstance(value, Tensor) and not tracks_grad(target, value) and layout_of(value) == layout_of(target)
        if is_alias or value is target:  # as when a module loads its own state
            return
        if not getattr(value, "ndim", isinstance(value, (list, tuple, range))):  # one number fills the base
            target = views.distinct(target)
    if advanced:
        axes = len(target._shape) - len(advanced) + max(len(each._shape) for each in advanced.values())
        _engine.put(*_adjacent(target, advanced), _as_value(x, value, axes), kind, True)
    else:
        source = _as_value(x, value, len(target._shape))
        _engine.map_into(target, _COPY, source if kind == _SET else target + source)


def is_masked_fill(parts: typing.Iterable[typing.Any], value: typing.Any) -> bool:
    """Whether one value goes where a mask is true. PyTorch reads it as a number then, whatever its dtype."""
    advanced = [part for part in map(_as_part, parts) if isinstance(part, Tensor)]
    return isinstance(value, Tensor) and value.numel() == 1 and len(advanced) == 1 and advanced[0]._kind in _MASKS


def _check_assigned(x: Tensor, index: object, value: typing.Any) -> None:
    """Raise TypeError if a write to advanced indices would cut fractions or imaginary parts. Other writes convert, like ``copy_``."""
    is_sequence = isinstance(value, (list, tuple))
    if not (is_sequence or lost_part(value, x.dtype)):
        return
    parts = _parts_of(index)
    if is_masked_fill(parts, value):
        check_fill_value(value, x.dtype)
    elif any(isinstance(part, Tensor) and part._shape for part in map(_as_part, parts)):
        check_truncation("value", real_array(value, True) if is_sequence and value else value, x.dtype)


def write(x: Tensor, index: object, value: object) -> None:
    """Implement ``x[index] = value``. Autograd tracks the write."""
    if x.requires_grad and x.is_leaf and _engine.is_recording():
        raise RuntimeError("writing to elements of a tensor that requires a gradient; do it under no_grad()")
    if type(value) is float:
        if "int" in x._kind:
            check_fill_value(value, x.dtype)
    elif type(value) is not int and getattr(value, "_kind", "") != x._kind:
        _check_assigned(x, index, value)
    put(x, index, value, _SET)


def write_untracked(x: Tensor, index: object, value: object) -> None:
    """Write to x's memory without autograd tracking. Raises TypeError if that would drop the gradient of `value`."""
    if tracks_grad(value):
        raise TypeError("the assigned value would lose its gradient; pass x.detach(), or use stack, cat or where")
    if x.requires_grad:
        with no_grad():
            put(x, index, value, _SET)
    else:
        put(x, index, value, _SET)
