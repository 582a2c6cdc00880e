# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensor indexing: ``x[index]`` and ``x[index] = y``.

Basic indices (integers, slices, None and ``...``) select a region. Advanced indices (tensors, arrays and lists) gather elements. By
default, NumPy's rules apply and the result is a copy. After as_torch(), a basic index returns a view, and integers are applied before
advanced indices, as in PyTorch: ``x[0, :, [1, 2]]`` is ``x[0][:, [1, 2]]``.
"""
from __future__ import annotations

import typing

from .._core import torch_mode
from .._core.dtypes import int64, numpy, real_array
from .._core.grad_mode import is_grad_enabled, tracks_grad
from .._core.masks import unmasked_array
from . import ops, views

if typing.TYPE_CHECKING:
    from .tensor import Tensor
else:
    from .base import TensorBase as Tensor

_Index = typing.Tuple[typing.Any, ...]
_EVERY = 80  # by the numbers of bindings/python/src/tensor/values.c
_ALL = slice(None)


def _is_integer(part: typing.Any) -> bool:
    return isinstance(part, (int, numpy.integer)) and not isinstance(part, bool)


def _as_part(part: typing.Any) -> typing.Any:
    """Convert a tensor in an index to an integer or an array, which NumPy accepts."""
    if not isinstance(part, Tensor):
        return part
    return int(part) if part.ndim == 0 and part.dtype is int64 else part.numpy()


def _is_part(part: typing.Any) -> bool:
    """Return whether this is an int or a slice with step 1, which the engine handles in both modes."""
    return type(part) is int or (type(part) is slice and part.step in (None, 1))


def _split(x: "Tensor", index: typing.Any) -> typing.Tuple[_Index, typing.Optional[_Index]]:
    """Split an index into the basic index to apply first, and the NumPy index to apply to that result (None if there is none)."""
    given = index if type(index) is tuple else (index,)
    if all(map(_is_part, given)) and len(given) <= x.ndim:
        return given, None
    parts = tuple(map(_as_part, given))
    if not torch_mode.torch_meaning or any(isinstance(part, bool) for part in parts):
        return (), parts
    if all(part is None or part is Ellipsis or isinstance(part, slice) or _is_integer(part) for part in parts):
        return parts, None
    return _integers_first(parts) if any(map(_is_integer, parts)) else ((), parts)


def _integers_first(parts: _Index) -> typing.Tuple[_Index, _Index]:
    """Split an index that mixes integers and advanced indices, so that the integers are applied first."""
    cut: typing.List[typing.Any] = []
    places: typing.List[typing.Any] = []
    for part in parts:
        if _is_integer(part):
            cut.append(part)
        elif part is None or part is Ellipsis or isinstance(part, slice):
            cut.append(part)
            places.append(part if part is Ellipsis else _ALL)
        else:
            places.append(unmasked_array(part, "index"))
            cut += [_ALL] * (places[-1].ndim if places[-1].dtype == bool else 1)
    return tuple(cut), tuple(places)


def _basic_index(x: "Tensor", parts: _Index) -> "Tensor":
    """Apply an index of integers, slices, None and an ellipsis."""
    sizes, new = x.shape, parts.count(None)
    if Ellipsis in parts:
        at = parts.index(Ellipsis)
        parts = parts[:at] + (_ALL,) * (len(sizes) + new + 1 - len(parts)) + parts[at + 1:]
    if len(parts) - new > len(sizes):
        raise IndexError(f"{len(parts) - new} indices for a tensor of {len(sizes)} axes")
    result, axis = x, 0
    for size, part in zip(sizes, [part for part in parts if part is not None] if new else parts):  # noqa: B905 - others are whole
        if isinstance(part, slice):
            first, last, step = part.indices(size)
            if step < 1:
                raise ValueError(f"a step of {step}; as in PyTorch, it must be at least 1: use x.flip(...) to reverse")
            if first > 0 or last < size:
                result = views.view(ops._SLICE, result, (axis, first, max(first, last)))
            if step > 1:
                result = views.view(_EVERY, result, (axis, step))
            axis += 1
        elif -size <= part < size:
            result = views.view(ops._SLICE, result, (axis, part % size, part % size + 1, 1))
        else:
            raise IndexError(f"index {part} is out of bounds for axis {axis} with size {size}")
    if new:
        return _with_new_axes(result, parts)
    return views.view(ops._RESHAPE, x, sizes) if result is x else result


def _with_new_axes(x: "Tensor", parts: _Index) -> "Tensor":
    """Insert an axis of size 1 for each None. The axes that integers indexed have already been removed."""
    sizes = iter(x.shape)
    shape = [1 if part is None else next(sizes) for part in parts if part is None or isinstance(part, slice)]
    return views.view(ops._RESHAPE, x, (*shape, *sizes))


def read(x: "Tensor", index: typing.Any) -> "Tensor":
    """Return ``x[index]``. The backward pass routes gradients to the selected elements."""
    cut, places = _split(x, index)
    part = x if not cut and places is not None else _basic_index(x, cut)
    if places is None:
        return part
    if not part.requires_grad:
        return ops._wrap(part.numpy()[places], part.dtype)
    numbers = numpy.arange(part.numel()).reshape(part.shape)[places]
    return ops._run(ops._ROWS, part.reshape(-1, 1), ops._wrap(numpy.asarray(numbers))).reshape(*numbers.shape)


def write(x: "Tensor", index: typing.Any, value: typing.Any) -> None:
    """Implement ``x[index] = value``. After as_torch(), autograd records the write if it must."""
    if torch_mode.torch_meaning and x._kind == "int64" and isinstance(value, Tensor):
        value = value.data  # integers have no gradient, and PyTorch drops it silently
    recorded = is_grad_enabled() and (x.requires_grad or (isinstance(value, Tensor) and value.requires_grad))
    if recorded and x.requires_grad and (x.is_leaf or not torch_mode.torch_meaning):
        raise RuntimeError("writing to elements of a tensor that requires a gradient; do it under no_grad()")
    if recorded and torch_mode.torch_meaning:
        _write_tracked(x, *_split(x, index), value)
    else:
        write_untracked(x, index, value)


def write_untracked(x: "Tensor", index: typing.Any, value: typing.Any) -> None:
    """Write to x's memory without autograd tracking. Raises TypeError if that would drop the gradient of `value`."""
    if tracks_grad(value):
        raise TypeError("the assigned value would lose its gradient; pass x.detach(), or use stack, cat or where")
    numbers = value.numpy() if isinstance(value, Tensor) else real_array(value)
    _put(x._elements(), *_split(x, index), numbers != 0 if x._is_bool else numbers)
    x._changed()


def _put(array: typing.Any, cut: _Index, places: typing.Optional[_Index], numbers: typing.Any) -> None:
    if places is None:
        array[cut] = numbers
    else:
        (array[cut if Ellipsis in cut else (*cut, Ellipsis)] if cut else array)[places] = numbers  # with an ellipsis always a view


def _write_tracked(x: "Tensor", cut: _Index, places: typing.Optional[_Index], value: typing.Any) -> None:
    """Write `value` to the indexed positions of x, and record the write."""
    target = _basic_index(x, cut) if cut else x
    numbers = None if places is None else ops._wrap(numpy.asarray(numpy.arange(target.numel()).reshape(target.shape)[places]))
    views.write(target, ops._cast(value, x.dtype), numbers)
