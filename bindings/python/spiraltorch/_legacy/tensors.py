# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors of earlier releases: parts are copies, indices follow NumPy, and narrow dtypes are widened.

The engine copies slices and transposes by itself. Other copies are marked with ``_as_copy``, and results that replace an in-place write
with ``_instead_of``, so that the engine warns if a write is lost.
"""
from __future__ import annotations

import io
import operator
import pickle
import typing
import weakref

from .. import _engine, statistics
from .._core import dtypes
from .._core.grad_mode import tracks_grad
from .._core.overrides import on_switch, override, override_operator, replace, replace_method
from .._tensor import copying, creation, indexing, subclasses, views
from .._tensor.grad_methods import GradMethods
from .._tensor.operators import binary, comparisons, deviations, primitives, reductions, scatter, syntax, table, unary
from .._tensor.operators.primitives import ARGMAX, ARGMIN, Operand
from .._tensor.tensor import Tensor
from . import gradients  # noqa: F401

# ---- copies instead of views --------------------------------------------------------------------------------------------

replace(views, "part", lambda view: view.clone()._as_copy())


@override(GradMethods)
def _st_detach(self: Tensor) -> Tensor:
    return self._share().clone()._as_copy(self)


replace(Tensor, "__copy__", None)
replace(creation, "_alias", lambda x, device: creation.tensor(x, dtype=x.dtype, device=device)._as_copy(x))


@override_operator(creation.from_numpy)
def from_numpy(array: object) -> Tensor:
    return creation.copy_of_array(array)._as_copy()


@override_operator(creation.from_dlpack)
def from_dlpack(array: object, *, device: str | None = None, copy: bool | None = None) -> Tensor:
    if copy is False:
        return from_dlpack.__wrapped__(array, device=device, copy=False)
    source = array if isinstance(array, Tensor) else from_dlpack.__wrapped__(array).numpy()
    result = creation.tensor(source, device=device)
    return result if copy else result._as_copy()


class _Probe(pickle.Pickler):
    def reducer_override(self, obj: object) -> typing.Any:
        return (tuple, ()) if isinstance(obj, Tensor) and obj.is_leaf else NotImplemented


def _can_pickle(value: object) -> bool:
    try:
        _Probe(io.BytesIO()).dump(value)
    except Exception:  # __reduce__ may raise anything
        return False
    return True


@override(copying)
def attributes_of(x: Tensor) -> dict[str, object]:
    """Attributes that cannot be pickled are left out."""
    return {name: value for name, value in attributes_of.__wrapped__(x).items() if _can_pickle(value)}


@override(indexing)
def _read_parts(x: Tensor, index: object) -> Tensor:
    """Integers and slices that select everything share memory. With None or an ellipsis, they do not."""
    part = _read_parts.__wrapped__(x, index)
    is_view = part._storage_span == x._storage_span
    return views.part(part) if is_view and not {int, slice}.issuperset(map(type, index if type(index) is tuple else (index,))) else part


@override(indexing)
def _permuted(x: Tensor, order: list[int]) -> Tensor:
    """This must be a view, which ``permute`` is not."""
    return x._as_strided(tuple(x._shape[axis] for axis in order), tuple(x._strides[axis] for axis in order), x._storage_offset)


# ---- writes -------------------------------------------------------------------------------------------------------------


@override(views)
def assign(x: Tensor, result: Tensor) -> Tensor:
    """``+=`` and ``inplace=True`` leave x unchanged if the result requires a gradient."""
    if result.requires_grad and not (x.requires_grad and x.is_leaf):
        return result._instead_of(x)
    return views.store(x, result)


def _creating(name: str) -> None:
    function = getattr(operator, f"__{name}__")
    override(Tensor, f"__i{name}__")(lambda x, other: function(x, other)._instead_of(x))


for _name in "pow floordiv mod and or xor lshift rshift".split():
    _creating(_name)


@override(indexing)
def copy_into(x: Tensor, source: object) -> None:
    """``copy_`` bypasses autograd, so it may overwrite a parameter. It is recorded only to keep the gradient of `source`."""
    is_recorded = tracks_grad(source) and not (x.requires_grad and x.is_leaf)
    (indexing.write if is_recorded else indexing.write_untracked)(x, (), source)


# ---- NumPy's rules ------------------------------------------------------------------------------------------------------

replace(indexing, "_NESTED", ())
replace(syntax, "_INCOMPARABLE", ())
replace(primitives, "_EMPTY_DIM", ())
replace(creation, "_unwrap_scalars", lambda data, found: data)
replace(statistics, "_WITH_INDICES", ())
replace(deviations, "_from_numpy_result", lambda array: array)
replace_method(Tensor, "__reversed__", lambda self: (self[i] for i in reversed(range(len(self)))))
replace(reductions, "_dim_and_other", lambda given: (None, given) if given._shape or given._kind != "int64" else (given, None))

_ARRAY_OPERATORS: dict[str, typing.Callable[..., object]] = {
    **{name: getattr(operator, name) for name in "add sub mul neg eq ne lt le gt ge".split()},
    "div": operator.truediv, "mm": operator.matmul, "bmm": operator.matmul, "squeeze": dtypes.numpy.squeeze,
}


@override(table.Form)
def call_with_other_input(self: table.Form, first: object, /, *args: object, **keywords: object) -> object:
    """These functions apply Python's operator to a first argument that is not a tensor, so arrays give arrays."""
    if self.name in _ARRAY_OPERATORS and not keywords and not getattr(first, "is_sparse", False):
        return _ARRAY_OPERATORS[self.name](first, *args)
    return call_with_other_input.__wrapped__(self, first, *args, **keywords)


@override(indexing)
def _split(x: Tensor, parts: tuple[object, ...]) -> object:
    """Beside an advanced index, an integer is one too."""
    return _split.__wrapped__(x, [_engine.full((), dtypes.int64._code, part) if type(part) is int else part for part in parts])


# ---- subclasses: operators return plain tensors, and state methods are ignored -------------------------------------------

replace(copying, "uses_state_methods", lambda cls: False)
# The subclasses that were defined in the legacy mode, in that order, with their bases and the methods that they will intercept.
_postponed: weakref.WeakKeyDictionary[type, tuple[tuple[type, ...], typing.Iterable[str]]] = weakref.WeakKeyDictionary()


@override(subclasses)
def adopt(cls: type, tensor: type, methods: typing.Iterable[str]) -> None:
    _postponed[cls] = cls.__bases__, methods


@on_switch
def _switch_subclasses(is_legacy: bool) -> None:
    for cls, (bases, methods) in list(_postponed.items()):
        if not is_legacy:
            subclasses.adopt(cls, Tensor, methods)
        elif cls in subclasses.CLASSES:
            subclasses.CLASSES.remove(cls)
            cls.__bases__ = bases


# ---- types and gradients ------------------------------------------------------------------------------------------------

replace(Tensor, "shape", property(operator.attrgetter("_shape"), doc=Tensor.shape.__doc__))  # FloatTensor(x.shape) has it as elements
replace(dtypes, "_IMPORTED", {name: kind for name, kind in dtypes.OF_ARRAYS.items() if kind.is_complex or kind in dtypes._WIDE})
replace(binary, "_factor_of_bools", int)
replace(binary, "_POWER_OF_BOOLS", "int64")
replace(creation, "_truncated", lambda number: number)
replace(comparisons, "_dtype_of_distances", lambda *given: kind if (kind := primitives.promoted(*given))._category > 1 else dtypes.float64)
replace(comparisons, "_filler_of_copy", lambda x, value: value)
replace(unary, "_RELU_AS_FLOATS", ("bool", "int64"))
replace(scatter, "_gather_strictly", scatter.gather_or_zero)  # on a GPU, too


@override_operator(comparisons.where)
def where(condition: Tensor, x: Operand | None = None, other: Operand | None = None) -> Tensor:
    if not (isinstance(x, Tensor) or isinstance(other, Tensor) or x is None or other is None):
        x = primitives.as_tensor(x, dtypes.float32)
    return where.__wrapped__(condition, x, other)


@override(reductions)
def _extreme_of_all(largest: bool, x: Tensor, keepdim: bool) -> Tensor:
    """The first of several tied elements gets the gradient."""
    if tracks_grad(x):
        return x.take(_engine.reduce(ARGMAX if largest else ARGMIN, x, None, False))
    return _extreme_of_all.__wrapped__(largest, x, keepdim)
