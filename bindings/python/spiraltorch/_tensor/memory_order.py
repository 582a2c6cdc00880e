# SPDX-License-Identifier: AGPL-3.0-or-later
"""New tensors whose axes are stored in the order of another tensor's, or in that of a ``memory_format``.

The engine's results are row-major. So the operand's axes are permuted into the order in which they are to be stored, and the result's are
permuted back. A tensor of shape (3, 4, 5) with the strides (1, 15, 3) has the order (1, 2, 0), and is copied as one of shape (4, 5, 3).
"""
from __future__ import annotations

import typing
from collections.abc import Callable

from .. import _engine
from .._core.devices import channels_last, check_memory_format, contiguous_format, preserve_format
from .._core.errors import ArgumentError
from . import ops, views

if typing.TYPE_CHECKING:
    from .tensor import Tensor

Order = tuple[int, ...] | None  # the axes from the outermost in memory to the innermost; None for row-major


def order_for(x: Tensor, memory_format: object = None) -> Order:
    """Return the order of a copy of x. By default, it is that of x, which may also be an array or a sparse tensor."""
    if memory_format is None or memory_format is preserve_format:
        return getattr(x, "_order", None)
    check_memory_format(memory_format)
    if memory_format is contiguous_format:
        return None
    if x.ndim != (4 if memory_format is channels_last else 5):
        raise ArgumentError(f"memory_format: {memory_format} does not apply to a tensor with {x.ndim} axes")
    return (0, *range(2, x.ndim), 1)


def copied_in_order(x: Tensor, order: Order, copy: Callable[..., Tensor], *arguments: object) -> Tensor:
    """Return ``copy(x, *arguments)``, stored in this order. That function must return a new row-major tensor."""
    if order is None:
        return copy(x, *arguments)
    return copy(views.view(ops._PERMUTE, x, order), *arguments)._unpermuted(order)


def made_in_order(shape: tuple[int, ...], order: Order, make: Callable[[tuple[int, ...]], Tensor]) -> Tensor:
    """Return a tensor of this shape and order. `make` returns a new row-major tensor of the shape that it is given."""
    if order is None:
        return make(shape)
    made = make(tuple(shape[axis] for axis in order))
    return make(shape) if made.is_meta else made._unpermuted(order)  # a meta tensor is always row-major


def row_major_copy(x: Tensor) -> Tensor:
    """Return a contiguous copy, whatever the order of x."""
    return x.clone() if x.is_meta else _engine.cast(x, x._code)
