# SPDX-License-Identifier: AGPL-3.0-or-later
"""Evaluates a function at every point of a grid, for ``vmap``.

The function is called once, with `Batched` arguments. Each stands for one tensor per point, and hides the grid's axes. On a grid of 5
queries and 7 keys, ``table[query]`` has the shape of one row, say (3,), and stores (5, 1, 3) values. So ``.any()`` reduces only the row.

Elementwise operators, reductions and lookups by scalar indices have batching rules. Any other operator is called in a loop over the axes
along which its operands vary. A Batched is no Tensor, so code that bypasses all this raises an exception and cannot see the grid. The whole
function is then called in a loop.
"""
from __future__ import annotations

import functools
import math
import sys
import threading
import typing
from collections.abc import Callable, Iterable, Mapping, Sequence

from . import subclasses
from .operators.table import FUNCTIONS, METHODS
from .tensor import Tensor

_Function = Callable[..., typing.Any]
_Keywords = Mapping[str, typing.Any]

_ARITHMETIC = "add sub mul truediv floordiv mod pow and or xor lshift rshift".split()
_OPERATORS = [f"__{name}__" for name in (*_ARITHMETIC, *(f"r{name}" for name in _ARITHMETIC), *"lt le gt ge eq ne neg abs invert".split())]
_CONVERSIONS = frozenset("to type_as bool byte short int long half bfloat16 float double contiguous cpu".split())
_ELEMENTWISE = frozenset((*_OPERATORS, *"""
    abs add bitwise_and bitwise_not bitwise_or bitwise_xor ceil clamp clamp_max clamp_min clip clone cos div eq exp floor floor_divide fmod
    ge greater greater_equal gt le less less_equal log log1p log2 logical_and logical_not logical_or logical_xor lt masked_fill maximum
    minimum mul ne neg not_equal ones_like pow relu remainder round sigmoid sign sin sqrt square sub tanh trunc zeros_like""".split()))
_ELEMENTWISE_BY_ARITY = {"where": 3, "max": 2, "min": 2}
_SEARCHES = frozenset(("isin", "bucketize"))  # elementwise in their first argument
_REDUCTIONS = frozenset("all any sum amax amin".split())
_SAME_AT_ALL_POINTS = frozenset("dtype device is_floating_point new_ones new_zeros new_full new_tensor".split())

_lock = threading.RLock()  # guards the entry of Batched in subclasses.CLASSES


class _NotBatchable(TypeError):
    """The whole function must be called in a loop."""


class Batched:
    """One tensor for each point of a grid. The first `grid_ndim` axes of `values` are the grid's, with size 1 where it does not vary."""

    _is_batched = True

    def __init__(self, values: Tensor, grid_ndim: int, may_have_alias: bool = True) -> None:
        self._values, self._grid_ndim, self._may_have_alias = values, grid_ndim, may_have_alias
        self.shape = values.shape[grid_ndim:]
        self.ndim = len(self.shape)

    @classmethod
    def __torch_function__(cls, func: _Function, types: object, args: Sequence[object], kwargs: _Keywords) -> object:
        return _apply(func, *args, **kwargs)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Make ``isinstance(index, Tensor)`` true in the mapped function. This package's own code must not take it for a Tensor."""
        caller = sys._getframe(1).f_globals.get("__name__", "")
        return Batched if caller.partition(".")[0] == "spiraltorch" else Tensor

    def dim(self) -> int:
        return self.ndim

    def size(self, dim: int | None = None) -> object:
        return self.shape if dim is None else self.shape[dim]

    def numel(self) -> int:
        return math.prod(self.shape)

    def __getattr__(self, name: str) -> typing.Any:
        if name in _SAME_AT_ALL_POINTS:
            return getattr(self._values, name)
        if name.startswith("__") or not hasattr(Tensor, name):
            raise AttributeError(name)
        if name not in METHODS:
            raise _NotBatchable
        return functools.partial(_apply, getattr(Tensor, name), self)

    def __getitem__(self, index: object) -> object:
        if isinstance(index, list):  # which may mean a tuple
            return _loop(Tensor.__getitem__, (self, index), {})
        return self._look_up(self, index if isinstance(index, tuple) else (index,))

    def _refuse(self, *args: object, **keywords: object) -> typing.NoReturn:
        raise _NotBatchable

    __array__ = __bool__ = __iter__ = __hash__ = __repr__ = _refuse

    def _as_right_operand(self, function: _Function, x: Tensor) -> object:
        """Apply an elementwise operator whose left operand is a plain tensor."""
        return _elementwise(function, (x, self), {})

    def _look_up(self, table: Tensor | Batched, parts: tuple[object, ...]) -> object:
        """Return ``table[parts]``. This object is the table or one of the parts."""
        if not all(map(_is_scalar_index, parts)):
            return _loop(Tensor.__getitem__, (table, parts), {})
        indices = [_values_of(part) for part in parts]
        if isinstance(table, Batched):
            table._may_have_alias = True
            table = table._values
            positions = [FUNCTIONS["arange"](size, device=table.device) for size in table.shape[:self._grid_ndim]]
            indices[:0] = [along(each, axis, self._grid_ndim)._values for axis, each in enumerate(positions)]
        return Batched(table[tuple(indices)], self._grid_ndim)

    def _update(self, function: _Function, other: object) -> Batched:
        """Apply an operator such as ``&=``. The values may grow along the grid, so they are replaced, which a view would miss."""
        result = _elementwise(function, (self, other), {})
        if self._may_have_alias or (result.dtype, result.shape) != (self.dtype, self.shape):
            raise _NotBatchable
        self._values = result._values
        return self


def along(values: Tensor, axis: int, grid_ndim: int) -> Batched:
    """Spread the first axis of a tensor along one axis of a grid."""
    grid = [len(values) if each == axis else 1 for each in range(grid_ndim)]
    return Batched(values.reshape(*grid, *values.shape[1:]), grid_ndim)


def _values_of(x: object) -> typing.Any:
    return x._values if isinstance(x, Batched) else x


def _is_scalar_index(part: object) -> bool:
    if isinstance(part, (Tensor, Batched)):
        return part.ndim == 0 and _values_of(part)._kind in ("int32", "int64")
    return type(part) is int


def _batched_in(args: Iterable[typing.Any]) -> list[Batched]:
    found = []
    for each in args:
        if isinstance(each, Batched):
            found.append(each)
        elif type(each) in (list, tuple):
            found += _batched_in(each)
    return found


def _call(function: _Function, args: Sequence[object], keywords: _Keywords, convert: _Function) -> typing.Any:
    return function(*map(convert, args), **{name: convert(each) for name, each in keywords.items()})


# ---- loops --------------------------------------------------------------------------------------------------------------


def _at_point(point: tuple[int, ...], x: typing.Any) -> object:
    if isinstance(x, Batched):
        index = tuple(at if size > 1 else 0 for at, size in zip(point, x._values.shape, strict=False))
        return x._values[index].clone()  # the function may write to it
    return type(x)(_at_point(point, each) for each in x) if type(x) in (list, tuple) else x


def _loop(function: _Function, args: Sequence[object], keywords: _Keywords) -> Batched:
    """Call a function with plain tensors, once for each point at which they may differ."""
    batched = _batched_in((*args, *keywords.values()))
    grid = [max(sizes) if all(sizes) else 0 for sizes in zip(*(each._values.shape[:each._grid_ndim] for each in batched), strict=True)]
    if 0 in grid:
        raise NotImplementedError("torch.vmap: this function needs a loop, which cannot find the result's shape on an empty grid")
    for each in batched:
        each._may_have_alias = True

    def results_from(point: tuple[int, ...]) -> typing.Any:
        if len(point) < len(grid):
            return FUNCTIONS["stack"]([results_from((*point, at)) for at in range(grid[len(point)])])
        result = _call(function, args, keywords, functools.partial(_at_point, point))
        if not isinstance(result, Tensor):
            raise NotImplementedError(f"torch.vmap: the function returned {type(result).__name__}; return one tensor")
        return result

    return Batched(results_from(()), len(grid))


# ---- batching rules -----------------------------------------------------------------------------------------------------


def _elementwise(function: _Function, args: Sequence[object], keywords: _Keywords) -> Batched:
    operands = (*args, *keywords.values())
    tensors = [each for each in operands if isinstance(each, (Tensor, Batched))]
    if not all(each is None or isinstance(each, (Tensor, Batched, int, float, str)) for each in operands):
        return _loop(function, args, keywords)
    first, ndim = _batched_in(tensors)[0], max(each.ndim for each in tensors)
    # In type promotion, a scalar tensor counts less than one with axes. The grid's axes must not change that.
    has_scalar = any(each.ndim == 0 for each in tensors)
    if has_scalar and ndim > 0 and len({_values_of(each)._kind for each in tensors} - {"bool"}) > 1:
        return _loop(function, args, keywords)

    def aligned(x: object) -> object:
        if isinstance(x, Batched):
            return x._values.reshape(*x._values.shape[:x._grid_ndim], *[1] * (ndim - x.ndim), *x.shape)
        return x.to(first.device).reshape(1) if isinstance(x, Tensor) and ndim == 0 else x

    return Batched(_call(function, args, keywords, aligned), first._grid_ndim, may_have_alias=False)


def _reduce(function: _Function, x: Batched, dim: object = None, keepdim: bool = False, **options: object) -> Batched:
    if dim is None and not keepdim and not options:
        return Batched(function(x._values.unsqueeze(-1).flatten(x._grid_ndim), -1), x._grid_ndim, may_have_alias=False)
    if isinstance(dim, int) and -x.ndim <= dim < x.ndim and not options:
        return Batched(function(x._values, x._grid_ndim + dim % x.ndim, keepdim), x._grid_ndim, may_have_alias=False)
    return _loop(function, (x, dim, keepdim), options)


def _apply(function: _Function, /, *args: typing.Any, **keywords: typing.Any) -> Batched:
    name = function.__name__
    if (name.endswith("_") and name not in _OPERATORS) or "out" in keywords or function.__module__ != "spiraltorch":
        raise _NotBatchable  # it may write to an argument, as the functions of nn.functional do with `inplace`
    has_dim = name != "where" and isinstance(args[-1], int)
    if name in _ELEMENTWISE or (len(args) == _ELEMENTWISE_BY_ARITY.get(name) and not has_dim):
        return _elementwise(function, args, keywords)
    if name in _SEARCHES and len(args) == 2 and isinstance(args[0], Batched) and isinstance(args[1], Tensor):
        return Batched(function(args[0]._values, args[1], **keywords), args[0]._grid_ndim, may_have_alias=False)
    if name in _REDUCTIONS:
        return _reduce(function, *args, **keywords)
    if name in _CONVERSIONS and isinstance(x := args[0], Batched):
        values = _call(function, args, keywords, _values_of)
        return x if values is x._values else Batched(values, x._grid_ndim, may_have_alias=False)
    return _loop(function, args, keywords)


def _operator(name: str) -> _Function:
    return lambda *operands: _elementwise(getattr(Tensor, name), operands, {})


def _augmented(name: str) -> _Function:
    return lambda x, other: x._update(getattr(Tensor, name), other)


for _name in _OPERATORS:
    setattr(Batched, _name, _operator(_name))
for _name in _ARITHMETIC:
    setattr(Batched, f"__i{_name}__", _augmented(f"__{_name}__"))


def evaluate(function: _Function, args: Sequence[object], grid: Sequence[int]) -> Tensor:
    """Return the function's results at all points, with the grid's axes first. `args` has one result of `along` for each axis."""
    with _lock:
        if Batched in subclasses.CLASSES:
            raise _NotBatchable  # the outer function loops, so that the axes of two grids never meet
        subclasses.CLASSES.add(Batched)  # only for now, because any entry slows down all functions
        try:
            result = function(*args)
        except Exception:  # the loop raises it again if it is the function's own
            result = None
        finally:
            subclasses.CLASSES.remove(Batched)
    if not isinstance(result, (Tensor, Batched)):
        result = _loop(function, args, {})
    return typing.cast(Tensor, _values_of(result).expand(*grid, *result.shape))
