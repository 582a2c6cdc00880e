# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch-compatible Tensor methods that are composed of other methods."""
# mypy: disable-error-code="misc, no-any-return"
from __future__ import annotations

import typing

from .._core import torch_mode
from .._core.dtypes import bool_, int64, numpy
from . import deviations, numpy_protocol, views
from .base import TensorBase
from .creation import full, tensor
from .legacy_types import FloatTensor
from .operators import table
from .ops import _MAX, _ROWS, _reduce, _run, _sizes, _wrap, where
from .random import rand, randn

if typing.TYPE_CHECKING:
    from .tensor import Tensor

# In the class `bool` is a method, and self a Tensor, which this class is a part of: mypy calls that "misc".
_Flag = bool
_Number = typing.Union[int, float]
_Operand = typing.Union["Tensor", int, float]


class TensorMethods(TensorBase):
    """The methods of Tensor that are composed of other methods."""

    def __new__(cls, *data: typing.Any) -> typing.Any:
        """Create a float32 tensor, as ``FloatTensor`` does. Prefer ``tensor`` or ``zeros``, whose arguments are unambiguous."""
        return FloatTensor(*data)

    # ---- operators by name ----

    def eq(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self == other`` elementwise, as a bool tensor."""
        return self == other

    def ne(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self != other`` elementwise, as a bool tensor."""
        return self != other

    def lt(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self < other`` elementwise, as a bool tensor."""
        return self < other

    def le(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self <= other`` elementwise, as a bool tensor."""
        return self <= other

    def gt(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self > other`` elementwise, as a bool tensor."""
        return self > other

    def ge(self: "Tensor", other: _Operand) -> "Tensor":
        """Return ``self >= other`` elementwise, as a bool tensor."""
        return self >= other

    def add(self: "Tensor", other: _Operand, *, alpha: _Number = 1) -> "Tensor":
        """Return ``self + alpha * other``, with broadcasting."""
        return self + (other if alpha == 1 else other * alpha)

    def sub(self: "Tensor", other: _Operand, *, alpha: _Number = 1) -> "Tensor":
        """Return ``self - alpha * other``, with broadcasting."""
        return self - (other if alpha == 1 else other * alpha)

    def mul(self: "Tensor", other: _Operand) -> "Tensor":
        """Return the elementwise product ``self * other``, with broadcasting."""
        return self * other

    def div(self: "Tensor", other: _Operand) -> "Tensor":
        """Return the true quotient ``self / other``, with broadcasting. PyTorch's ``rounding_mode`` is not supported."""
        return self / other

    def neg(self: "Tensor") -> "Tensor":
        """Return ``-self``."""
        return -self

    def mm(self: "Tensor", other: "Tensor") -> "Tensor":
        """Return the matrix product ``self @ other``.

        The methods ``mm``, ``bmm`` and ``matmul`` are the same. Unlike in PyTorch, all three accept vectors and broadcast batch axes.
        """
        return self @ other

    matmul = bmm = mm

    def equal(self: "Tensor", other: "Tensor") -> _Flag:
        """Return whether both tensors have the same shape and equal elements."""
        return self.shape == other.shape and bool((self == other).all())

    def allclose(self: "Tensor", other: "Tensor", rtol: _Number = 1e-5, atol: _Number = 1e-8, equal_nan: _Flag = False) -> _Flag:
        """Return whether ``abs(self - other) <= atol + rtol * abs(other)`` for all elements."""
        return bool(numpy.allclose(self.numpy(), other.numpy(), rtol, atol, equal_nan))

    # ---- in place ----

    def _assign(self: "Tensor", result: "Tensor") -> "Tensor":
        """Store `result` in this tensor. Without as_torch(), raise RuntimeError if that would drop its computation graph."""
        if not torch_mode.torch_meaning and result.requires_grad and not (self.requires_grad and self.is_leaf):
            raise RuntimeError("an in-place write would lose the computation graph; write x = x + y instead of x.add_(y)")
        return views.assign(self, result)

    def add_(self: "Tensor", other: _Operand, *, alpha: _Number = 1) -> "Tensor":
        """Add ``alpha * other`` in place, and return this tensor.

        Raises RuntimeError if the result requires a gradient. After ``as_torch()``, autograd tracks the write instead, unless this tensor
        is a leaf that requires a gradient. The other in-place arithmetic methods follow the same rule.
        """
        return self._assign(self.add(other, alpha=alpha))

    def sub_(self: "Tensor", other: _Operand, *, alpha: _Number = 1) -> "Tensor":
        """Subtract ``alpha * other`` in place, and return this tensor. See ``add_`` for the autograd rules."""
        return self._assign(self.sub(other, alpha=alpha))

    def mul_(self: "Tensor", other: _Operand) -> "Tensor":
        """Multiply by `other` in place, and return this tensor. See ``add_`` for the autograd rules."""
        return self._assign(self * other)

    def div_(self: "Tensor", other: _Operand) -> "Tensor":
        """Divide by `other` in place, and return this tensor. See ``add_`` for the autograd rules."""
        return self._assign(self / other)

    def clamp_(self: "Tensor", min: typing.Optional[_Operand] = None, max: typing.Optional[_Operand] = None) -> "Tensor":
        """Clamp to [min, max] in place, and return this tensor. See ``add_`` for the autograd rules."""
        return self._assign(self.clamp(min, max))

    def fill_(self: "Tensor", value: _Operand) -> "Tensor":
        """Fill this tensor with `value`, and return it."""
        self[...] = value
        return self

    def zero_(self: "Tensor") -> "Tensor":
        """Fill this tensor with zeros, and return it."""
        return self.fill_(0)

    def normal_(self: "Tensor", mean: _Number = 0, std: _Number = 1, *, generator: typing.Any = None) -> "Tensor":
        """Fill this tensor with samples from a normal distribution, and return it."""
        return self.fill_(randn(*self.shape, dtype=self.dtype, generator=generator) * std + mean)

    def uniform_(self: "Tensor", a: _Number = 0, b: _Number = 1, *, generator: typing.Any = None) -> "Tensor":
        """Fill this tensor with samples from the uniform distribution between `a` and `b`, and return it."""
        return self.fill_(rand(*self.shape, dtype=self.dtype, generator=generator) * (b - a) + a)

    # ---- dtypes, devices and constructors ----

    def type(self: "Tensor", dtype: typing.Any = None) -> typing.Any:
        """Convert to `dtype`. Without an argument, return PyTorch's type name, such as "torch.FloatTensor"."""
        if dtype is not None:
            return self.to(getattr(dtype, "of", dtype))
        return {"float32": "torch.FloatTensor", "float64": "torch.DoubleTensor", "int64": "torch.LongTensor",
                "bool": "torch.BoolTensor"}[self.dtype.name]

    def type_as(self: "Tensor", other: "Tensor") -> "Tensor":
        """Convert to the dtype of `other`."""
        return self.to(other.dtype)

    def bool(self: "Tensor") -> "Tensor":
        """Convert to bool. Nonzero elements become True."""
        return self.to(bool_)

    @property
    def is_cuda(self) -> _Flag:
        """Always False: tensors are stored on the CPU."""
        return False

    def pin_memory(self: "Tensor") -> "Tensor":
        """Return this tensor. This is a no-op compatibility stub."""
        return self

    def new_tensor(self: "Tensor", data: typing.Any, *, dtype: typing.Any = None, device: typing.Any = None,
                   requires_grad: _Flag = False) -> "Tensor":
        """Return a tensor with a copy of `data`, by default with this tensor's dtype."""
        return tensor(data, dtype=dtype or self.dtype, device=device, requires_grad=requires_grad)

    def new_full(self: "Tensor", size: typing.Any, fill_value: _Number, *, dtype: typing.Any = None, device: typing.Any = None,
                 requires_grad: _Flag = False) -> "Tensor":
        """Return a tensor of shape `size` filled with `fill_value`, by default with this tensor's dtype."""
        return full(size, fill_value, dtype=dtype or self.dtype, device=device, requires_grad=requires_grad)

    def new_zeros(self: "Tensor", *sizes: typing.Any, size: typing.Any = (), **options: typing.Any) -> "Tensor":
        """Return zeros of the given shape, by default with this tensor's dtype. ``new_empty`` is an alias."""
        return self.new_full(_sizes(sizes or (size,)), 0, **options)

    def new_ones(self: "Tensor", *sizes: typing.Any, size: typing.Any = (), **options: typing.Any) -> "Tensor":
        """Return ones of the given shape, by default with this tensor's dtype."""
        return self.new_full(_sizes(sizes or (size,)), 1, **options)

    new_empty = new_zeros

    # ---- shapes ----

    def is_floating_point(self) -> _Flag:
        """Return whether the dtype is float32 or float64."""
        return self.dtype.is_floating_point

    def nelement(self) -> int:
        """Return the number of elements, like ``numel``."""
        return self.numel()

    def view_as(self: "Tensor", other: "Tensor") -> "Tensor":
        """Return ``self.view(other.shape)``."""
        return self.view(other.shape)

    def reshape_as(self: "Tensor", other: "Tensor") -> "Tensor":
        """Return ``self.reshape(other.shape)``."""
        return self.reshape(other.shape)

    def narrow(self: "Tensor", dim: int, start: typing.Any, length: int) -> "Tensor":
        """Return `length` elements of axis `dim`, beginning at `start`. The result is a copy, or a view after ``as_torch()``."""
        axis, first = self._axis(dim), int(start)
        first += self.shape[axis] if first < 0 else 0
        if not 0 <= first <= first + length <= self.shape[axis]:
            raise IndexError(f"narrow: length {length} at start {int(start)} is out of range for an axis of size {self.shape[axis]}")
        return self[(slice(None),) * axis + (slice(first, first + length),)]

    def split(self: "Tensor", split_size: typing.Any, dim: int = 0) -> typing.Tuple["Tensor", ...]:
        """Split along `dim` into parts of size `split_size`, or of the sizes in a list.

        With a single size, the last part may be smaller. The parts are copies, or views after ``as_torch()``.
        """
        size = self.shape[self._axis(dim)]
        if isinstance(split_size, (tuple, list)):
            sizes = list(split_size)
            if sum(sizes) != size:
                raise ValueError(f"split_size: {sizes} add up to {sum(sizes)}; the axis has {size}")
        elif split_size < 1 and size > 0:
            raise ValueError(f"split_size: {split_size}; it must be at least 1")
        else:
            sizes = [min(split_size, size - first) for first in range(0, size, split_size)] if size > 0 else [0]
        return tuple(self.narrow(dim, sum(sizes[:i]), each) for i, each in enumerate(sizes))

    def chunk(self: "Tensor", chunks: int, dim: int = 0) -> typing.Tuple["Tensor", ...]:
        """Split along `dim` into at most `chunks` parts of equal size. The last part may be smaller. See ``split``."""
        if chunks < 1:
            raise ValueError(f"chunks: {chunks}; it must be at least 1")
        size = self.shape[self._axis(dim)]
        return self.split(-(-size // chunks) if size > 0 else [0] * chunks, dim)

    def expand(self: "Tensor", *sizes: typing.Any) -> "Tensor":
        """Broadcast to the given shape, in which -1 keeps the size of an axis.

        Unlike in PyTorch, the result is a copy if the shape changes.
        """
        wanted = _sizes(sizes)
        own = (1,) * (len(wanted) - self.ndim) + self.shape
        wanted = tuple(size if each == -1 else each for each, size in zip(wanted, own, strict=False))
        if len(wanted) != len(own) or any(size not in (1, each) for each, size in zip(wanted, own, strict=True)):
            raise ValueError(f"expand: a tensor of shape {self.shape} cannot get shape {wanted}; only axes of size 1 can be expanded")
        if wanted == self.shape:
            return self.reshape(wanted)
        if self._kind == "int64":
            return _wrap(numpy.broadcast_to(self.numpy(), wanted))
        return self * _wrap(numpy.ones(wanted, self._kind))  # times 1, as -0 + 0 is 0

    def expand_as(self: "Tensor", other: "Tensor") -> "Tensor":
        """Broadcast to the shape of `other`. See ``expand``."""
        return self.expand(other.shape)

    def repeat(self: "Tensor", *sizes: typing.Any) -> "Tensor":
        """Tile this tensor the given number of times along each axis, like ``numpy.tile``. Extra counts add leading axes."""
        times = _sizes(sizes)
        if len(times) < self.ndim or min(times, default=0) < 0:
            raise ValueError(f"repeat: {times} for a tensor that has {self.ndim} axes; pass a non-negative count for each")
        return _take(self, lambda elements: numpy.tile(elements, times))

    def flip(self: "Tensor", *given: typing.Any, dims: typing.Any = ()) -> "Tensor":
        """Return a copy with the order of elements reversed along the given axes."""
        axes = tuple(self._axis(dim) for dim in _sizes(given or (dims,))) if self.ndim else ()
        return _take(self, lambda elements: numpy.flip(elements, axes))

    def diag(self: "Tensor", diagonal: int = 0) -> "Tensor":
        """Return a copy of a diagonal of a matrix. For a vector, return the square matrix that has it on that diagonal."""
        if self.ndim == 2:
            return _take(self, lambda elements: numpy.diagonal(elements, diagonal))
        count, size = self.shape[0], self.shape[0] + abs(diagonal)
        if count == 0:
            return self.new_zeros(size, size)
        rows = self[numpy.clip(numpy.arange(size) + min(diagonal, 0), 0, count - 1)]
        return where(_wrap(numpy.eye(size, k=diagonal), bool_), rows.unsqueeze(1), False)

    def tril(self: "Tensor", diagonal: int = 0) -> "Tensor":
        """Return the lower triangle of the last two axes: elements above `diagonal` become 0."""
        return where(_wrap(numpy.tri(*self.shape[-2:], diagonal), bool_), self, False)

    def triu(self: "Tensor", diagonal: int = 0) -> "Tensor":
        """Return the upper triangle of the last two axes: elements below `diagonal` become 0."""
        return where(_wrap(numpy.tri(*self.shape[-2:], diagonal - 1), bool_), False, self)

    # ---- over axes ----

    def log1p(self: "Tensor") -> "Tensor":
        """Return ``log(1 + x)`` elementwise. The result is accurate for small x too."""
        rough = (self + 1).log()  # carries the gradient; a constant corrects its rounding error below
        found = rough.detach().numpy()
        with numpy.errstate(all="ignore"):
            exact = numpy.log1p(self.numpy(), dtype=rough._kind)
            return rough + _wrap(numpy.where(numpy.isfinite(found), exact - found, 0), rough.dtype)

    @numpy_protocol.aliases
    def var(self: "Tensor", dim: typing.Any = None, unbiased: _Flag = True, keepdim: _Flag = False, *,
            correction: typing.Optional[_Number] = None, **numpy_kwargs: typing.Any) -> "Tensor":
        """Return the variance over `dim`: the sum of squared deviations, accumulated in float64, divided by n - `correction`.

        `correction` defaults to 1, or to 0 if `unbiased` is False. ``axis``, ``keepdims`` and ``ddof`` are aliases of `dim`, `keepdim` and
        `correction`. With ``dtype``, ``out``, ``where`` or ``mean``, as ``numpy.var(x)`` passes them, the result is NumPy's: an array,
        with a default correction of 0. Any other keyword raises TypeError.
        """
        return deviations.deviation("var", self, dim, unbiased, keepdim, correction, numpy_kwargs)

    @numpy_protocol.aliases
    def std(self: "Tensor", dim: typing.Any = None, unbiased: _Flag = True, keepdim: _Flag = False, *,
            correction: typing.Optional[_Number] = None, **numpy_kwargs: typing.Any) -> "Tensor":
        """Return the standard deviation, the square root of ``var`` with the same arguments."""
        return deviations.deviation("std", self, dim, unbiased, keepdim, correction, numpy_kwargs)

    def square(self: "Tensor") -> "Tensor":
        """Return the square of each element."""
        return self * self

    def rsqrt(self: "Tensor") -> "Tensor":
        """Return ``1 / sqrt(x)`` elementwise."""
        return 1 / self.sqrt()

    @numpy_protocol.aliases
    def norm(self: "Tensor", p: typing.Any = "fro", dim: typing.Any = None, keepdim: _Flag = False) -> "Tensor":
        """Return the vector norm ``sum(abs(x)**p)**(1 / p)`` over `dim`, or over all elements.

        `p` is a number, ``inf``, ``-inf`` or "fro", which means 2. With p = 0, the nonzero elements are counted. PyTorch's nuclear norm is
        not supported.
        """
        dim = numpy_protocol.reduced_axes(dim)
        if p in ("fro", 2, None):
            return deviations.vector_norm(self, 2, dim, keepdim)
        if p in (numpy.inf, -numpy.inf):
            sign = 1 if p > 0 else -1
            found = _reduce(_MAX, self.abs() * sign, dim, keepdim) if dim is not None else (self.abs() * sign).max()
            return (found.reshape((1,) * self.ndim) if keepdim and dim is None else found) * sign
        if not isinstance(p, (int, float)):
            raise ValueError(f'p: {p!r}; expected a number, inf or "fro"')
        if p == 0:
            return (self != 0).sum(dim, keepdim).to(self.dtype)
        return deviations.vector_norm(self, p, dim, keepdim)


def _take(x: "Tensor", pick: typing.Callable[[typing.Any], typing.Any]) -> "Tensor":
    """Select the elements that the NumPy function `pick` selects from an array, with gradient tracking."""
    if not x.requires_grad:
        return _wrap(pick(x.numpy()), x.dtype)
    places = pick(numpy.arange(x.numel()).reshape(x.shape))
    return _run(_ROWS, x.reshape(-1, 1), _wrap(places, int64)).reshape(places.shape)


for _name, _method in table.METHODS.items():
    setattr(TensorMethods, _name, _method)
