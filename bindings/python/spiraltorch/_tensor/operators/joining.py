# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operators that join tensors, or copy the elements of one into a new arrangement."""
from __future__ import annotations

import functools
import math
import operator
import typing

from ... import _engine
from ..._core.dtypes import bool_
from ..._core.errors import ArgumentError
from .. import views
from ..memory_order import row_major_copy
from ..ops import Tensor, _sizes
from .primitives import Dims, Tensors, elementwise, integers, positions
from .shapes import atleast_1d, atleast_2d, atleast_3d, meshgrid
from .table import op


@op("cat concat concatenate", method=False)
def cat(tensors: typing.Sequence[Tensor], dim: int = 0) -> Tensor:
    """Concatenate tensors along axis `dim`, promoting them to a common dtype. Tensors of shape (0,) are skipped."""
    given = tuple(tensors)
    parts = tuple([each for each in given if getattr(each, "_shape", None) != (0,)])
    if len(parts) == len(given):
        return _engine.concatenate(parts, dim)
    if not parts:
        return _engine.concatenate(given, 0)
    return _engine.concatenate(parts, dim).to(_engine.concatenate(tuple(each.new_zeros(0) for each in given), 0).dtype)


@op(method=False)
def stack(tensors: typing.Sequence[Tensor], dim: int = 0) -> Tensor:
    """Join tensors of the same shape along a new axis `dim`."""
    given = tuple(tensors)
    shapes = {each._shape if isinstance(each, Tensor) else None for each in given}
    if len(shapes) != 1 or None in shapes:
        if None in shapes:
            raise TypeError("tensors: expected only tensors; convert other elements with tensor(...)")
        raise ArgumentError(f"tensors: have the shapes {sorted(map(str, shapes))}; stack needs at least one tensor, and equal shapes")
    shape, axis = given[0]._shape, given[0]._axis(dim, 1)
    if axis < len(shape):  # avoids one view for each tensor
        return _engine.concatenate(given, axis).reshape(*shape[:axis], len(given), *shape[axis:])
    return _engine.concatenate(tuple([each.reshape(*shape, 1) for each in given]), axis)


@op(method=False)
def hstack(tensors: typing.Sequence[Tensor]) -> Tensor:
    """Concatenate vectors end to end, and other tensors along their second axis."""
    parts = atleast_1d(list(tensors))
    return cat(parts, int(bool(parts) and parts[0].ndim > 1))


@op("vstack row_stack", method=False)
def vstack(tensors: typing.Sequence[Tensor]) -> Tensor:
    """Concatenate tensors along their first axis. Vectors count as rows."""
    return cat(atleast_2d(list(tensors)))


@op(method=False)
def dstack(tensors: typing.Sequence[Tensor]) -> Tensor:
    """Concatenate tensors along their third axis, after ``atleast_3d``."""
    return cat(atleast_3d(list(tensors)), 2)


@op(method=False)
def column_stack(tensors: typing.Sequence[Tensor]) -> Tensor:
    """Concatenate tensors along their second axis. Vectors count as columns."""
    return cat([each if each.ndim > 1 else each.reshape(each.numel(), 1) for each in tensors], 1)


@op(method=False)
def block_diag(*tensors: Tensor) -> Tensor:
    """Return a matrix with the given matrices along its diagonal, and zeros elsewhere."""
    blocks, rows, left = atleast_2d(list(tensors)), [], 0
    if not blocks or any(each.ndim > 2 for each in blocks):
        raise ArgumentError("block_diag: needs at least one tensor, and none with more than 2 axes")
    width = sum(each._shape[1] for each in blocks)
    for block in blocks:
        height, right = block._shape[0], left + block._shape[1]
        rows.append(cat([block.new_zeros(height, left), block, block.new_zeros(height, width - right)], 1))
        left = right
    return cat(rows)


@op(method=False)
def cartesian_prod(*tensors: Tensor) -> Tensor:
    """Return a row for each way to pick one element from each vector, like ``itertools.product``. One vector is returned as it is."""
    return tensors[0] if len(tensors) == 1 else stack([grid.flatten() for grid in meshgrid(*tensors)], 1)


@op(method=False)
def combinations(x: Tensor, r: int = 2, with_replacement: bool = False) -> Tensor:
    """Return a row for each combination of `r` elements of a vector, like ``itertools.combinations``."""
    if x.ndim != 1 or r < 0:
        raise ArgumentError(f"combinations: needs a vector and r >= 0, but got {x.ndim} axes and r={r}")
    if r == 0:
        return x.new_zeros(0)
    candidates = positions(len(x))
    chosen = candidates.unsqueeze(1)
    for _ in range(r - 1):
        last = chosen[:, -1:]
        rows, following = (candidates >= last if with_replacement else candidates > last).nonzero(as_tuple=True)
        chosen = cat([chosen[rows], following.unsqueeze(1)], 1)
    return x[chosen]


# ---- repetitions --------------------------------------------------------------------------------------------------------


def _repeat_axis(x: Tensor, axis: int, times: int, each_element: bool) -> Tensor:
    shape, cut = x._shape, axis + each_element
    outer, inner = math.prod(shape[:cut]), math.prod(shape[cut:])
    repeated = row_major_copy(x.reshape(outer, 1, inner)._expand((outer, times, inner)))
    return repeated.reshape(*shape[:axis], shape[axis] * times, *shape[axis + 1:])


@op(function=False)
def repeat(x: Tensor, *sizes: typing.Any, repeats: typing.Any = ()) -> Tensor:
    """Tile this tensor the given number of times along each axis, like ``numpy.tile``. Extra counts add leading axes."""
    times = integers(_sizes(sizes or (repeats,)))
    if len(times) < x.ndim or min(times, default=0) < 0:
        raise ArgumentError(f"repeat: {times} for a tensor that has {x.ndim} axes; pass a non-negative count for each")
    result = padded = x.reshape((1,) * (len(times) - x.ndim) + x._shape)
    for axis in reversed(range(len(times))):
        result = result if times[axis] == 1 else _repeat_axis(result, axis, times[axis], False)
    return row_major_copy(result) if result is padded else result


@op()
def tile(x: Tensor, *sizes: typing.Any, dims: typing.Any = ()) -> Tensor:
    """Tile a tensor the given number of times along its last axes. See ``Tensor.repeat``."""
    times = _sizes(sizes or (dims,))
    return repeat(x, (1,) * (x.ndim - len(times)) + times)


@op()
def repeat_interleave(x: Tensor, repeats: typing.Any = None, dim: int | None = None, *, output_size: int | None = None) -> Tensor:
    """Repeat each element along `dim`, or each element of the flattened tensor. `repeats` is one count, or a count for each position.

    With a vector of counts alone, return each index repeated by its count.
    """
    x, repeats = (positions(x.numel()), x) if repeats is None else (x, repeats)
    x, axis = (x.flatten(), 0) if dim is None else (x, x._axis(dim))
    is_uniform = not isinstance(repeats, Tensor) or repeats.numel() == 1
    if (repeats < 0).any() if isinstance(repeats, Tensor) else repeats < 0:
        raise ArgumentError("repeats: has a negative count")
    if is_uniform:
        result = _repeat_axis(x, axis, int(repeats) if isinstance(repeats, Tensor) else operator.index(repeats), True)
    elif repeats._shape != x._shape[axis:axis + 1]:
        raise ArgumentError(f"repeats: has shape {repeats._shape}, but the axis has {x._shape[axis]} elements")
    else:
        result = x.index_select(axis, _engine.searchsorted(repeats.cumsum(0), positions(int(repeats.sum())), True))
    if output_size not in (None, result._shape[axis]):
        raise ArgumentError(f"output_size: {output_size}, but the counts add up to {result._shape[axis]}")
    return result


# ---- other orders -------------------------------------------------------------------------------------------------------


@op()
def flip(x: Tensor, *given: typing.Any, dims: typing.Any = ()) -> Tensor:
    """Return a copy with the order of elements reversed along the given axes."""
    axes = tuple([x._axis(dim) for dim in _sizes(given or (dims,))])
    if len(set(axes)) < len(axes):
        raise ArgumentError(f"dims: {axes} names an axis twice")
    return (x._flip(axes) if x._shape else x).clone()


@op()
def fliplr(x: Tensor) -> Tensor:
    """Return a copy with the columns in reverse order."""
    return x.flip(1)


@op()
def flipud(x: Tensor) -> Tensor:
    """Return a copy with the rows in reverse order."""
    return x.flip(0)


@op()
def roll(x: Tensor, shifts: typing.Any, dims: Dims = None) -> Tensor:
    """Shift the elements cyclically along the given axes, or along the flattened tensor."""
    steps, axes = integers(shifts), () if dims is None else integers(dims)
    if len(steps) != max(len(axes), 1):
        raise ArgumentError(f"shifts: has {len(steps)} entries for {len(axes)} axes")
    if not x.numel():
        return x.clone()
    if not axes:
        return x.flatten().roll(steps, 0).reshape(x._shape)
    for step, axis in zip(steps, axes, strict=True):
        size = x._shape[x._axis(axis)]
        x = cat((x.narrow(axis, size - step % size, step % size), x.narrow(axis, 0, size - step % size)), axis)
    return x


@op()
def rot90(x: Tensor, k: int = 1, dims: typing.Sequence[int] = (0, 1)) -> Tensor:
    """Rotate `k` times by 90 degrees, from the first of the two axes toward the second."""
    if len(dims) != 2 or x._axis(dims[0]) == x._axis(dims[1]):
        raise ArgumentError(f"dims: {dims}; expected two different axes")
    return x.flip(dims[k % 4 == 1]).transpose(*dims) if k % 2 else x.flip(dims if k % 4 else ())


# ---- diagonals and triangles --------------------------------------------------------------------------------------------


@op()
def diag_embed(x: Tensor, offset: int = 0, dim1: int = -2, dim2: int = -1) -> Tensor:
    """Return matrices that have the last axis of `x` on a diagonal, and zeros elsewhere. `dim1` and `dim2` are their axes."""
    size = x._shape[-1] + abs(offset)
    result = x.new_zeros(*x._shape[:-1], size, size).diagonal_scatter(x, offset, -2, -1)
    return result if (dim1, dim2) == (-2, -1) else result.movedim((-2, -1), (dim1, dim2))


@op()
def diag(x: Tensor, diagonal: int = 0) -> Tensor:
    """Return a copy of a diagonal of a matrix. For a vector, return the square matrix that has it on that diagonal."""
    if x.ndim not in (1, 2):
        raise ArgumentError(f"diag: the tensor has {x.ndim} axes, but must have 1 or 2")
    return x._diagonal(diagonal, 0, 1).clone() if x.ndim == 2 else x.diag_embed(diagonal)


@op()
def diagflat(x: Tensor, offset: int = 0) -> Tensor:
    """Return the square matrix that has the flattened tensor on a diagonal."""
    return x.flatten().diag_embed(offset)


def _lower_triangle(shape: tuple[int, ...], diagonal: int) -> Tensor:
    """Return a mask of the last two axes. A vector counts as the row of a square matrix, as in NumPy."""
    if not shape:
        raise ArgumentError("the tensor is a scalar, but a triangle needs two axes")
    return _triangle_mask(int(shape[-2:][0]), int(shape[-1]), int(diagonal))


@functools.lru_cache(maxsize=16)
def _triangle_mask(rows: int, columns: int, diagonal: int) -> Tensor:
    if not rows or not columns:
        return _engine.full((rows, columns), bool_._code, False)
    ramp = positions(rows + columns - 1) < rows + diagonal  # each row of the mask is a window of it
    return ramp._unfold(0, columns, 1)._flip((0,))


def _zeroing(function: typing.Callable[..., Tensor]) -> typing.Callable[..., Tensor]:
    """Declare an operator that sets some elements to 0. Its in-place form also takes an expanded tensor."""
    def in_place(x: Tensor, /, *args: object, **keywords: object) -> Tensor:
        if x._overlaps:
            return views.fill_expanded(x, ~function(x.new_ones(x._shape[-2:], dtype=bool_), *args, **keywords), 0)
        return x._assign(function(x, *args, **keywords))

    in_place.__wrapped__ = function  # type: ignore[attr-defined]
    return op(inplace=in_place)(function)


@_zeroing
def tril(x: Tensor, diagonal: int = 0) -> Tensor:
    """Return the lower triangle of the last two axes: elements above `diagonal` become 0."""
    return elementwise("where", _lower_triangle(x._shape, diagonal), x, False)


@_zeroing
def triu(x: Tensor, diagonal: int = 0) -> Tensor:
    """Return the upper triangle of the last two axes: elements below `diagonal` become 0."""
    return elementwise("where", _lower_triangle(x._shape, diagonal - 1), False, x)


@op(method=False)
def tril_indices(row: int, col: int, offset: int = 0, *, dtype: typing.Any = None, device: typing.Any = None) -> Tensor:
    """Return the row indices and the column indices of a matrix's lower triangle, as two rows."""
    return _engine.nonzero(_lower_triangle((row, col), offset)).t().contiguous().to(dtype=dtype, device=device)


@op(method=False)
def triu_indices(row: int, col: int, offset: int = 0, *, dtype: typing.Any = None, device: typing.Any = None) -> Tensor:
    """Return the row indices and the column indices of a matrix's upper triangle, as two rows."""
    return _engine.nonzero(~_lower_triangle((row, col), offset - 1)).t().contiguous().to(dtype=dtype, device=device)


@op(method=False)
def unravel_index(indices: Tensor, shape: typing.Any) -> Tensors:
    """Convert flat indices into a tensor of the given shape to one tensor of coordinates for each axis."""
    sizes = integers(shape)
    return tuple(indices.long() // math.prod(sizes[axis + 1:]) % size for axis, size in enumerate(sizes))
