# SPDX-License-Identifier: AGPL-3.0-or-later
"""Support for NumPy functions on tensors: the ``__array_ufunc__`` protocol, and the keywords that NumPy passes to reductions."""
from __future__ import annotations

import functools
import operator
import typing

from .. import _engine
from .._core.dtypes import numpy
from .._core.grad_mode import tracks_grad

# For each ufunc that implements an operator: the Tensor method to call if the tensor is the right operand.
_REFLECTED = {
    "add": "__radd__", "subtract": "__rsub__", "multiply": "__rmul__", "divide": "__rtruediv__", "true_divide": "__rtruediv__",
    "power": "__rpow__", "matmul": "__rmatmul__", "floor_divide": "__rfloordiv__", "remainder": "__rmod__", "bitwise_and": "__rand__",
    "bitwise_or": "__ror__", "equal": "__eq__", "not_equal": "__ne__", "less": "__gt__", "less_equal": "__ge__", "greater": "__lt__",
    "greater_equal": "__le__",
}
# These NumPy functions would call a method or read an attribute of the same name, which follows PyTorch's rules instead of theirs.
_NEED_ARRAYS = {numpy.imag, numpy.nonzero, numpy.prod, numpy.real, numpy.swapaxes}
_ALIASES = {"axis": "dim", "keepdims": "keepdim"}

_Method = typing.TypeVar("_Method", bound=typing.Callable[..., typing.Any])


def with_torch_keywords(words: typing.Mapping[str, typing.Any]) -> dict[str, typing.Any]:
    """Return keyword arguments with NumPy's names replaced by PyTorch's. Raises TypeError if an argument is given under both."""
    for alias, name in _ALIASES.items():
        if alias in words and name in words:
            raise TypeError(f"{alias}: is an alias of {name}; give only one of them")
    return {_ALIASES.get(word, word): value for word, value in words.items()}


def reduction(method: _Method) -> _Method:
    """Let ``numpy.sum`` and similar functions call a method.

    They pass ``axis`` and ``keepdims``, and also ``dtype`` and ``out``, which must then be None.
    """
    @functools.wraps(method)
    def call(self: typing.Any, *given: typing.Any, **words: typing.Any) -> typing.Any:
        if not words:
            return method(self, *given)
        is_numpys = "out" in words
        for word in ("dtype", "out") if is_numpys else ():
            if words.pop(word, None) is not None:
                raise TypeError(f"{word}: Tensor.{method.__name__} does not support it; use x.detach().numpy()")
        words = with_torch_keywords(words)
        dim = words.get("dim")
        if isinstance(dim, _engine.Value):  # by keyword it is an axis, never the second operand of max or min
            words["dim"] = operator.index(typing.cast(typing.SupportsIndex, dim))
        elif is_numpys and isinstance(dim, tuple) and not dim:  # NumPy reduces over no axis
            self, words = self.unsqueeze(0), {"dim": 0}
        found = method(self, *given, **words)
        # Along an axis, Tensor.max and Tensor.min return (values, indices), but numpy.max and numpy.min expect only the values.
        return found.values if is_numpys and isinstance(found, _engine.TopK) else found

    return typing.cast(_Method, call)


def array_ufunc(function: typing.Any, method: str, operands: tuple[typing.Any, ...], words: dict[str, typing.Any]) -> typing.Any:
    """Implement ``Tensor.__array_ufunc__``.

    An operator with an array or NumPy scalar on the left returns a tensor. Any other ufunc returns NumPy's result, or raises TypeError if
    that would drop a gradient.
    """
    if method == "__call__" and not words and function.__name__ in _REFLECTED and not isinstance(operands[0], _engine.Value):
        return getattr(operands[1], _REFLECTED[function.__name__])(operands[0])
    if any(isinstance(each, _engine.Value) for each in words.get("out", ())):
        return NotImplemented
    if isinstance(words.get("where"), _engine.Value):  # NumPy would call this function again
        words = {**words, "where": numpy.asarray(words["where"])}
    found = getattr(function, method)(*(numpy.asarray(each) if isinstance(each, _engine.Value) else each for each in operands), **words)
    if numpy.asarray(found).dtype.kind == "f" and tracks_grad(*operands):
        raise TypeError(f"numpy.{function.__name__} would lose the gradient; give x.detach()")
    return found


def array_function(function: typing.Any, types: typing.Iterable[typing.Any], args: tuple[typing.Any, ...],
                   kwargs: dict[str, typing.Any]) -> typing.Any:
    """Implement ``Tensor.__array_function__``: run NumPy's own implementation, unless another library's array takes part."""
    if not all(issubclass(each, _engine.Value) or each.__array_function__ is numpy.ndarray.__array_function__ for each in types):
        return NotImplemented
    if function in _NEED_ARRAYS:
        args = tuple(numpy.asarray(each) if isinstance(each, _engine.Value) else each for each in args)
    return numpy.empty(0).__array_function__(function, (numpy.ndarray,), args, kwargs)
