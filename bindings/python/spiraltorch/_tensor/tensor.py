# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Tensor class: autograd tensors with a PyTorch-compatible API. Requires NumPy.

>>> import spiraltorch as torch
>>> x = torch.tensor([1.0, 2.0, 3.0], requires_grad=True)
>>> (x * x).sum().backward()
>>> x.grad
tensor([2., 4., 6.])
"""
from __future__ import annotations

import math
import operator
import typing

from .. import _engine
from .._core import torch_mode
from .._core.dtypes import bool_ as bool_, dtype as dtype, dtype_of, float16, float32, float64, int64, numpy
from .._core.exports import keep_old_module, set_module
from . import numpy_protocol, views
from .grad_methods import GradMethods
from .ops import (
    _ABS, _ADD, _ALL_AXES, _ARGMAX, _CLAMP, _COS, _DIVIDE, _EQUAL, _EXP, _GATHER, _LESS, _LESS_EQUAL, _LOG, _LOG_SOFTMAX, _MAX, _MAXIMUM,
    _MEAN, _MINIMUM, _MULTIPLY, _PERMUTE, _RELU, _RESHAPE, _SIGMOID, _SIN, _SOFTMAX, _SQRT, _SUBTRACT, _SUM, _TANH, Number, _along_axis,
    _as_float, _binary, _cast, _compare, _numpy_op, _Operand, _other_operand, _power, _reduce, _run, _sizes, _vector_max, _wrap, matmul,
    where,
)


def _rebuild(array: typing.Any, requires_grad: bool, is_parameter: bool) -> "Tensor":
    made = _wrap(array, None, requires_grad)
    made._is_parameter = is_parameter
    return made


class Tensor(GradMethods):
    """A multidimensional array on the CPU, with automatic differentiation and a PyTorch-compatible API.

    A tensor has up to 8 axes and the dtype float32, float64, int64 or bool. Create one with ``tensor``, ``zeros``, ``randn`` or a similar
    function. ``Tensor(...)`` itself works like ``FloatTensor(...)``.

    By default, indexing, ``transpose`` and ``detach`` return copies. After ``as_torch()``, they share memory as in PyTorch. Reductions
    accept NumPy's ``axis`` and ``keepdims`` for `dim` and `keepdim`.
    """

    _is_parameter = False
    _successor: typing.Optional["Tensor"] = None  # the tensor that replaced this one when its module changed dtype

    def __len__(self) -> int:
        if not self._shape:
            raise TypeError("a tensor without axes has no length")
        return self._shape[0]

    def __iter__(self) -> typing.Iterator["Tensor"]:
        return (self[i] for i in range(len(self)))

    @numpy_protocol.reduction
    def all(self, dim: typing.Any = None, keepdim: bool = False) -> "Tensor":
        """Return whether all elements are nonzero, over `dim` or over the whole tensor, as a bool tensor."""
        return _wrap(numpy.asarray(self.numpy().all(axis=dim, keepdims=keepdim)))

    @numpy_protocol.reduction
    def any(self, dim: typing.Any = None, keepdim: bool = False) -> "Tensor":
        """Return whether any element is nonzero, over `dim` or over the whole tensor, as a bool tensor."""
        return _wrap(numpy.asarray(self.numpy().any(axis=dim, keepdims=keepdim)))

    def __reduce__(self) -> typing.Tuple[typing.Any, ...]:
        """Support pickle and copy. A non-leaf tensor raises TypeError, because it would lose its computation graph."""
        if self.requires_grad and not self.is_leaf:
            raise TypeError("a tensor with a computation graph cannot be copied or pickled; use x.detach()")
        return _rebuild, (numpy.array(self.numpy()), self.requires_grad, self._is_parameter)

    def to(self, *given: typing.Any, dtype: typing.Any = None, device: typing.Any = None, non_blocking: typing.Any = False,
           copy: typing.Any = False) -> "Tensor":
        """Convert to a dtype, or to the dtype of another tensor.

        Returns this tensor if the dtype already matches, unless `copy` is True. A device name other than "cpu" raises ValueError.
        `non_blocking` is ignored.
        """
        for each in (*given, device):
            if isinstance(each, str):
                if each.partition(":")[0] != "cpu":
                    raise ValueError(f"device: {each!r}; tensors are always on the CPU")
            elif each is not None and not isinstance(each, (bool, int)):  # others are non_blocking and copy
                dtype = each.dtype if isinstance(each, Tensor) else each
        kind = dtype_of(dtype)
        if kind is None or kind is self.dtype:
            return self.clone() if copy else self
        return _wrap(self.numpy(), kind) if kind in (int64, bool_) else _cast(self, kind)

    def cpu(self) -> "Tensor":
        """Return this tensor, which is always on the CPU."""
        return self

    def float(self) -> "Tensor":
        """Convert to float32."""
        return self.to(float32)

    def double(self) -> "Tensor":
        """Convert to float64."""
        return self.to(float64)

    def half(self) -> "Tensor":
        """Raise TypeError: float16 tensors are not supported."""
        return self.to(float16)

    def long(self) -> "Tensor":
        """Convert to int64, rounding toward zero."""
        return self.to(int64)

    # ---- arithmetic ----

    def __add__(self, other: _Operand) -> "Tensor":
        return _binary(_ADD, self, other)

    def __sub__(self, other: _Operand) -> "Tensor":
        return _binary(_SUBTRACT, self, other)

    def __rsub__(self, other: _Operand) -> "Tensor":
        return _binary(_SUBTRACT, other, self)

    def __mul__(self, other: _Operand) -> "Tensor":
        return _binary(_MULTIPLY, self, other)

    def __truediv__(self, other: _Operand) -> "Tensor":
        return _binary(_DIVIDE, self, other)

    def __rtruediv__(self, other: _Operand) -> "Tensor":
        return _binary(_DIVIDE, other, self)

    __radd__, __rmul__ = __add__, __mul__

    def __neg__(self) -> "Tensor":
        return self * -1

    def __pow__(self, power: _Operand) -> "Tensor":
        return _power(self, power)

    def pow(self, power: typing.Any = None, *, exponent: typing.Any = None) -> "Tensor":
        """Return ``self ** power`` elementwise. `exponent` is PyTorch's name for `power`."""
        return _power(self, exponent if power is None else power)

    def __rpow__(self, base: _Operand) -> "Tensor":
        return _power(base, self)

    def __matmul__(self, other: "Tensor") -> "Tensor":
        return matmul(self, other)

    def __rmatmul__(self, other: typing.Any) -> "Tensor":
        return matmul(_cast(other, self.dtype), self)

    def __iadd__(self, other: _Operand) -> "Tensor":
        return views.assign(self, self + other)

    def __isub__(self, other: _Operand) -> "Tensor":
        return views.assign(self, self - other)

    def __imul__(self, other: _Operand) -> "Tensor":
        return views.assign(self, self * other)

    def __itruediv__(self, other: _Operand) -> "Tensor":
        return views.assign(self, self / other)

    def _or_in_place(self, result: "Tensor") -> "Tensor":
        """Finish ``**=``, ``//=``, ``%=``, ``&=`` or ``|=``: return the new tensor, or write in place after as_torch()."""
        return views.assign(self, result) if torch_mode.torch_meaning else result

    def __ipow__(self, power: _Operand) -> "Tensor":
        return self._or_in_place(self**power)

    def __ifloordiv__(self, other: _Operand) -> "Tensor":
        return self._or_in_place(self // other)

    def __imod__(self, other: _Operand) -> "Tensor":
        return self._or_in_place(self % other)

    def __iand__(self, other: typing.Any) -> "Tensor":
        return self._or_in_place(self & other)

    def __ior__(self, other: typing.Any) -> "Tensor":
        return self._or_in_place(self | other)

    def __array_ufunc__(self, function: typing.Any, method: str, *operands: typing.Any, **words: typing.Any) -> typing.Any:
        return numpy_protocol.array_ufunc(function, method, operands, words)

    # ---- comparisons: no gradient ----

    def __eq__(self, other: object) -> typing.Any:
        return _compare(_EQUAL, numpy.equal, self, other)

    def __ne__(self, other: object) -> typing.Any:
        return _wrap((self == other)._elements() == 0)

    def __lt__(self, other: _Operand) -> "Tensor":
        return _compare(_LESS, numpy.less, self, other)

    def __le__(self, other: _Operand) -> "Tensor":
        return _compare(_LESS_EQUAL, numpy.less_equal, self, other)

    def __gt__(self, other: _Operand) -> "Tensor":
        return _compare(_LESS, numpy.less, other, self)

    def __ge__(self, other: _Operand) -> "Tensor":
        return _compare(_LESS_EQUAL, numpy.less_equal, other, self)

    __hash__ = object.__hash__

    def __and__(self, other: typing.Any) -> "Tensor":
        return _numpy_op(numpy.bitwise_and, self, other)

    def __or__(self, other: typing.Any) -> "Tensor":
        return _numpy_op(numpy.bitwise_or, self, other)

    __rand__, __ror__ = __and__, __or__

    def __floordiv__(self, other: _Operand) -> "Tensor":
        return _numpy_op(numpy.floor_divide, self, other)

    def __rfloordiv__(self, other: _Operand) -> "Tensor":
        return _numpy_op(numpy.floor_divide, other, self)

    def __mod__(self, other: _Operand) -> "Tensor":
        return _numpy_op(numpy.remainder, self, other)

    def __rmod__(self, other: _Operand) -> "Tensor":
        return _numpy_op(numpy.remainder, other, self)

    def __invert__(self) -> "Tensor":
        return _wrap(~self.numpy())

    @numpy_protocol.aliases
    def argmax(self, dim: typing.Optional[int] = None, keepdim: bool = False) -> "Tensor":
        """Return the indices of the maxima along `dim`, or the flat index of the overall maximum. Ties go to the lowest index."""
        place = _ALL_AXES if dim is None or not self.ndim else self._axis(dim)
        found = _run(_ARGMAX, self, integers=(place,))
        if not keepdim:
            return found
        return found.reshape([1 if place in (_ALL_AXES, axis) else size for axis, size in enumerate(self.shape)])

    # ---- one tensor ----

    def abs(self) -> "Tensor":
        """Return the absolute value of each element."""
        return _run(_ABS, self) if self._kind != "int64" else _wrap(numpy.abs(self.numpy()))

    __abs__ = abs

    def clamp(self, min: typing.Optional[_Operand] = None, max: typing.Optional[_Operand] = None) -> "Tensor":
        """Limit the elements to [min, max]. Each bound is a number, a tensor or None, and at least one is required.

        The gradient at a bound is 1, as in PyTorch 1.13. In PyTorch 2.16 it is 0.
        """
        if min is None and max is None:
            raise ValueError("clamp: give min, max or both")
        if isinstance(min, Tensor) or isinstance(max, Tensor):  # at a bound the gradient is the element's, and NaN stays
            raised = self if min is None else where((self >= min) | (self != self), self, min)
            return raised if max is None else where((raised <= max) | (raised != raised), raised, max)
        if self._kind == "int64" and not isinstance(min, float) and not isinstance(max, float):
            return _wrap(numpy.clip(self.numpy(), min, max))
        return _run(_CLAMP, _as_float(self), numbers=(-math.inf if min is None else min, math.inf if max is None else max))

    def sin(self) -> "Tensor":
        """Return the sine of each element, which is an angle in radians."""
        return _run(_SIN, _as_float(self))

    def cos(self) -> "Tensor":
        """Return the cosine of each element, which is an angle in radians."""
        return _run(_COS, _as_float(self))

    def exp(self) -> "Tensor":
        """Return the exponential of each element."""
        return _run(_EXP, _as_float(self))

    def log(self) -> "Tensor":
        """Return the natural logarithm of each element."""
        return _run(_LOG, _as_float(self))

    def sqrt(self) -> "Tensor":
        """Return the square root of each element."""
        return _run(_SQRT, _as_float(self))

    def tanh(self) -> "Tensor":
        """Return the hyperbolic tangent of each element."""
        return _run(_TANH, _as_float(self))

    def sigmoid(self) -> "Tensor":
        """Return ``1 / (1 + exp(-x))`` elementwise."""
        return _run(_SIGMOID, _as_float(self))

    def relu(self) -> "Tensor":
        """Return ``max(x, 0)`` elementwise. Unlike in PyTorch, integers become float32."""
        return _run(_RELU, _as_float(self))

    def softmax(self, dim: int) -> "Tensor":
        """Return ``exp(x) / sum(exp(x))`` along `dim`, which is required."""
        return _along_axis(_SOFTMAX, self, dim)

    def log_softmax(self, dim: int) -> "Tensor":
        """Return the logarithm of the softmax along `dim`, computed in a numerically stable way."""
        return _along_axis(_LOG_SOFTMAX, self, dim)

    @numpy_protocol.reduction
    def sum(self, dim: typing.Any = None, keepdim: bool = False) -> "Tensor":
        """Return the sum over `dim`, which is an axis or a tuple of axes, or over all elements. Bools sum to int64."""
        return _reduce(_SUM, self, numpy_protocol.reduced_axes(dim), keepdim)

    @numpy_protocol.reduction
    def mean(self, dim: typing.Any = None, keepdim: bool = False) -> "Tensor":
        """Return the mean over `dim`, or over all elements. Integers give float32, whereas PyTorch raises an error."""
        return _reduce(_MEAN, self, numpy_protocol.reduced_axes(dim), keepdim)

    @numpy_protocol.reduction
    def max(self, dim: typing.Any = None, keepdim: bool = False, *, other: typing.Optional["Tensor"] = None) -> typing.Any:
        """Return the largest element. With `dim`, return values and indices; with another tensor, the elementwise maximum.

        If the largest element is tied, its gradient goes to the first occurrence. After ``as_torch()``, the tied elements share it. A
        scalar int64 tensor as the first argument is an axis, unless ``as_torch()`` was called.
        """
        if (other := _other_operand(dim, keepdim, other)) is not None:
            return _binary(_MAXIMUM, self, other)
        if self._kind == "int64":
            values = _wrap(numpy.asarray(numpy.max(self.numpy(), axis=dim if self.ndim else None, keepdims=keepdim)))
        elif dim is not None and self.ndim and self._axis(dim) == self.ndim - 1:  # one pass finds both
            places = self.argmax(-1, keepdim=True)
            values = self.gather(-1, places)
            return _engine.TopK(values, places) if keepdim else _engine.TopK(values.squeeze(-1), places.squeeze(-1))
        else:
            values = _vector_max(self.reshape(-1)) if dim is None else _reduce(_MAX, self, dim, keepdim)
        return values if dim is None else _engine.TopK(values, self.argmax(dim, keepdim))

    @numpy_protocol.reduction
    def min(self, dim: typing.Any = None, keepdim: bool = False, *, other: typing.Optional["Tensor"] = None) -> typing.Any:
        """Return the smallest element. With `dim`, return values and indices; with another tensor, the elementwise minimum.

        Ties and scalar int64 arguments are treated as in ``max``.
        """
        if (other := _other_operand(dim, keepdim, other)) is not None:
            return _binary(_MINIMUM, self, other)
        turn = operator.invert if self._kind == "int64" else operator.neg  # ~x reverses the order without overflow
        found = turn(self).max(dim, keepdim)
        return turn(found) if dim is None else _engine.TopK(turn(found.values), found.indices)

    def gather(self, dim: int, index: "Tensor") -> "Tensor":
        """Return the elements at the positions `index` along `dim`. The result has the shape of `index`.

        Along the other axes, `index` must not be larger than this tensor. An index of -1 gives 0, or raises IndexError after
        ``as_torch()``.
        """
        if torch_mode.torch_meaning and (index.numpy() < 0).any():
            raise IndexError(f"index: has {index.numpy().min()}; indices must be non-negative")
        axis, part = self._axis(dim), self
        for other, (own, size) in enumerate(zip(self.shape, index.shape, strict=False)):
            part = part.narrow(other, 0, size) if other != axis and size < own else part
        found = part._gather(dim, index)
        found._is_bool = self._is_bool
        return found

    def _gather(self, dim: int, index: "Tensor") -> "Tensor":
        """Gather without the checks of ``gather``. Selections use this, because their indices may be -1."""
        if not self.ndim:
            return self.reshape(1)._gather(0, index.reshape(1)).reshape(())
        if dim in (-1, self.ndim - 1):
            return _run(_GATHER, self, index)
        return _run(_GATHER, self.transpose(dim, -1), index.transpose(dim, -1)).transpose(dim, -1)

    def topk(self, k: int, dim: int = -1, largest: bool = True, sorted: bool = True) -> "_engine.TopK[Tensor]":
        """Return the values and indices of the `k` largest or smallest elements along `dim`. See ``spiraltorch.topk``."""
        return _engine.topk(self, k, dim, largest, sorted)

    @numpy_protocol.aliases
    def median(self, dim: typing.Optional[int] = None, keepdim: bool = False) -> typing.Any:
        """Return the median, which is the lower middle element for an even count. With `dim`, return values and indices.

        Each index is that of the first element equal to the median.
        """
        values = typing.cast(Tensor, _engine.quantile(self, 0.5, dim, method="lower", keepdim=keepdim and dim is not None))
        return values if dim is None else self._median_pair(values, dim)

    def _median_pair(self, values: "Tensor", dim: int) -> "_engine.TopK[Tensor]":
        """Pair the medians along an axis with the first indices that hold them. The median of a slice with a NaN is NaN."""
        keepdim = values.ndim == self.ndim
        matches = (self == (values if keepdim else values.unsqueeze(dim))) | (self != self)
        return _engine.TopK(values, matches.long().argmax(dim, keepdim))

    # ---- shapes ----

    def reshape(self, *sizes: typing.Any, shape: typing.Any = ()) -> "Tensor":
        """Return a tensor with the same elements and a new shape, in which one size may be -1.

        The result shares this tensor's memory if the strides allow it, and is a copy otherwise. ``view`` is an alias, so it copies where
        PyTorch's ``view`` would raise an error.
        """
        return views.view(_RESHAPE, self, _sizes(sizes or (shape,)))

    view = reshape

    def flatten(self, start_dim: int = 0, end_dim: int = -1) -> "Tensor":
        """Merge the axes from `start_dim` through `end_dim` into one."""
        first, last = self._axis(start_dim), self._axis(end_dim)
        return self.reshape(*self.shape[:first], math.prod(self.shape[first:last + 1]), *self.shape[last + 1:])

    def unsqueeze(self, dim: int) -> "Tensor":
        """Insert an axis of size 1 at position `dim`."""
        at = self._axis(dim, 1)
        return self.reshape(*self.shape[:at], 1, *self.shape[at:])

    @numpy_protocol.reduction
    def squeeze(self, dim: typing.Optional[int] = None) -> "Tensor":
        """Remove all axes of size 1, or only axis `dim` if its size is 1."""
        drop = {self._axis(dim)} if dim is not None else set(range(self.ndim))
        return self.reshape(*[size for axis, size in enumerate(self.shape) if axis not in drop or size != 1])

    def permute(self, *order: typing.Any, dims: typing.Any = ()) -> "Tensor":
        """Reorder the axes. The result is a copy, or a view after ``as_torch()``."""
        return views.view(_PERMUTE, self, _sizes(order or (dims,)))

    def transpose(self, dim0: int, dim1: int) -> "Tensor":
        """Swap two axes. The result is a copy, or a view after ``as_torch()``."""
        order, first, second = list(range(self.ndim)), self._axis(dim0), self._axis(dim1)
        if order:
            order[first], order[second] = second, first
        return self.permute(*order)

    def t(self) -> "Tensor":
        """Return the transpose of a matrix. A vector or scalar keeps its shape, and more than two axes raise RuntimeError."""
        if self.ndim > 2:
            raise RuntimeError(f"t: the tensor has {self.ndim} axes, but at most 2 are allowed; use transpose(dim0, dim1) or permute")
        return self.permute(*range(self.ndim)[::-1])

    @property
    def T(self) -> "Tensor":
        """This tensor with its axes in reverse order: a copy, or a view after ``as_torch()``."""
        return self.permute(*range(self.ndim)[::-1])

    def masked_fill(self, mask: "Tensor", value: Number) -> "Tensor":
        """Return a copy with `value` at the positions where `mask` is true."""
        return where(mask, value, self)


_engine.set_tensor_type(Tensor)
set_module("spiraltorch", Tensor)
keep_old_module("spiraltorch.tensors", _rebuild)
