# SPDX-License-Identifier: AGPL-3.0-or-later
"""Products of matrices and vectors."""
from __future__ import annotations

import functools
import typing

from ... import _engine
from ..._core.dtypes import OF_ARRAYS, dtype, dtype_of, float64, numpy, real_array
from ..._core.errors import ArgumentError
from ..._core.grad_mode import tracks_grad
from .. import ops
from ..ops import Tensor
from .complex_numbers import complex_
from .einsum import tensordot
from .joining import stack
from .narrow_integers import difference, widened, widened_factor
from .primitives import COMPLEX, HALVES, Number, check_integral, computing_dtype, elementwise, is_constant, promoted
from .shapes import broadcast_shapes, broadcast_tensors
from .table import op

_FUSED = ("float32", "float64")
_FLOATS = (*_FUSED, "float16", "bfloat16")
_MOST_PRODUCTS = 1 << 20  # that an integer matrix product holds in memory at a time

_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])


def _is_transposed(x: Tensor) -> bool:
    """Whether x is a view of column-major matrices, such as ``weight.T``."""
    return not x._is_dense and x._strides[-2:] == (1, x._shape[-2])


def _matrix_product(a: Tensor, b: Tensor) -> Tensor:
    """Multiply matrices, or stacks of them whose batch axes are equal or absent."""
    if a._kind in _FUSED and b._kind in _FUSED and b._is_dense:
        return _engine.operate(ops._MATMUL, (a, b), (0, 0), (), False)  # type: ignore[return-value] # a Tensor
    if a._shape[-1] != b._shape[-2]:
        raise ArgumentError(f"matmul: the shapes {a._shape} and {b._shape} do not match")
    if a._kind in _FLOATS and b._kind in _FLOATS:
        transposes = _is_transposed(b) and not tracks_grad(a, b)
        return ops._run(ops._MATMUL, a, b.transpose(-2, -1) if transposes else b, integers=(0, transposes))
    kind = promoted(a, b)
    a, b = a.to(computing_dtype(kind)), b.to(computing_dtype(kind))
    if a._kind in COMPLEX:
        return complex_(a.real @ b.real - a.imag @ b.imag, a.real @ b.imag + a.imag @ b.real)
    if a._kind in _FUSED:
        return _matrix_product(a, b).to(kind)
    step = max(_MOST_PRODUCTS * a._shape[-1] // max(a.numel() * b._shape[-1], b.numel() * a._shape[-2], 1), 1)
    blocks = ((left.unsqueeze(-1) * right.unsqueeze(-3)).sum(-2) for left, right in zip(a.split(step, -1), b.split(step, -2), strict=True))
    return sum(blocks, next(blocks)).to(kind)


def as_factor(other: typing.Any, x: Tensor) -> Tensor:
    """Return an array or a list as a tensor for a product with x. It takes the dtype of x, but floats beside integers follow NumPy."""
    kind = typing.cast(dtype, dtype_of(x.dtype))  # x is an array too in Tensor.__rmatmul__(array, array)
    if isinstance(other, Tensor) and other.dtype._category > max(kind._category, 1):
        return other
    if isinstance(other, Tensor) or kind._category >= 2:
        return ops._cast(other, kind)

    array = real_array(other)
    if array.dtype.kind != "f":
        return ops._wrap(array, kind)
    return ops._wrap(array, OF_ARRAYS.get(numpy.result_type(kind.name, array.dtype), float64))


@op()
def matmul(x: Tensor, other: Tensor) -> Tensor:
    """Return the matrix product over the last two axes, broadcasting the batch axes.

    A vector counts as a row if it is the first argument, and as a column if it is the second.
    An array or a list takes the dtype of the tensor, but a product of an integer tensor and floats has NumPy's dtype.
    """
    if not isinstance(other, Tensor):
        if getattr(other, "is_sparse", False):
            return other.__rmatmul__(x)
        other = as_factor(other, x)
    left, right = x._shape, other._shape
    if not left or not right:
        raise ArgumentError("matmul: a scalar has no axis to multiply along; use *")
    if len(left) == 1 or len(right) == 1:
        result = matmul(x.unsqueeze(0) if len(left) == 1 else x, other.unsqueeze(1) if len(right) == 1 else other)
        return result.reshape(result._shape[:-2] + left[-2:-1] + (right[-1:] if len(right) > 1 else ()))
    if len(left) > 2 and len(right) > 2 and left[:-2] != right[:-2]:
        batch = broadcast_shapes(left[:-2], right[:-2])
        x, other = x._expand(batch + left[-2:]), other._expand(batch + right[-2:])
    return _matrix_product(x, other)


@op("mm bmm", keywords={"mat2": "other"})
def mm(x: Tensor, other: Tensor) -> Tensor:
    """Return the matrix product ``x @ other``. Unlike in PyTorch, ``mm`` and ``bmm`` accept whatever ``matmul`` accepts."""
    return matmul(x, other)


def _check_axes(name: str, *tensors: tuple[Tensor, int]) -> None:
    if any(each.ndim != axes for each, axes in tensors):
        raise ArgumentError(f"{name}: needs tensors with {' and '.join(str(axes) for _, axes in tensors)} axes, "
                            f"but their shapes are {' and '.join(str(each._shape) for each, _ in tensors)}")


@op()
def mv(x: Tensor, vec: Tensor) -> Tensor:
    """Return the product of a matrix and a vector."""
    vec = as_factor(vec, x) if isinstance(vec, (list, tuple)) else vec
    _check_axes("mv", (x, 2), (vec, 1))
    return matmul(x, vec)


@op(keywords={"other": "tensor"})
def dot(x: Tensor, tensor: Tensor) -> Tensor:
    """Return the dot product of two vectors."""
    tensor = as_factor(tensor, x) if isinstance(tensor, (list, tuple)) else tensor
    _check_axes("dot", (x, 1), (tensor, 1))
    return matmul(x, tensor)


@op()
def vdot(x: Tensor, other: Tensor) -> Tensor:
    """Return the dot product of two vectors, with the first one conjugated."""
    return x.conj().dot(other)


@op("outer ger")
def outer(x: Tensor, vec2: Tensor) -> Tensor:
    """Return the matrix of all products of an element of `x` and an element of `vec2`."""
    _check_axes("outer", (x, 1), (vec2, 1))
    return x.unsqueeze(1) * vec2


@op()
def inner(x: Tensor, other: Tensor) -> Tensor:
    """Return the sums of products over the last axes of both tensors. With a scalar, this is the plain product."""
    return tensordot(x, other, ([-1], [-1])) if x._shape and other._shape else x * other


def _accumulated(x: Tensor, multiply: typing.Callable[[Tensor, Tensor], Tensor], a: Tensor, b: Tensor, beta: Number,
                 alpha: Number) -> Tensor:
    """Return ``beta * x + alpha * multiply(a, b)``. If `beta` is 0, not even a NaN in x has an effect."""
    if a._kind in HALVES and b._kind == a._kind:  # round only once: the product may overflow 16 bits, or nearly cancel x
        result = _accumulated(x.to(computing_dtype(x.dtype)), multiply, a.float(), b, beta, alpha)
        return result.to(a.dtype if is_constant(beta, 0) else promoted(x, a))
    product = multiply(a if is_constant(beta, 0) else widened_factor(a, b, x), b)
    if broadcast_shapes(x._shape, product._shape) != product._shape:
        raise ArgumentError(f"input: has shape {x._shape}, which does not broadcast to the product's shape {product._shape}")
    category = promoted(x, product)._category
    if category < 2:
        beta, alpha = (bool(beta), bool(alpha)) if category == 0 else (int(beta), int(alpha))
    if is_constant(beta, 0):
        return product * alpha
    if not is_constant(beta, 1):
        x = widened_factor(x, beta, product) * beta
    return elementwise("add_scaled", x, product, alpha)


def _with_leading_factors(function: _Function) -> _Function:
    """Also accept PyTorch's deprecated ``x.addmm(beta, mat1, mat2)`` and ``x.addmm(beta, alpha, mat1, mat2)``."""
    @functools.wraps(function)
    def call(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        if len(args) in (4, 5):
            return function(args[0], *args[-2:], **dict(zip(("beta", "alpha"), args[1:-2], strict=False)), **keywords)
        return function(*args, **keywords)

    return typing.cast(_Function, call)


@op(inplace=True)
@_with_leading_factors
def addmm(x: Tensor, mat1: Tensor, mat2: Tensor, *, beta: Number = 1, alpha: Number = 1) -> Tensor:
    """Return ``beta * x + alpha * (mat1 @ mat2)``."""
    _check_axes("addmm", (mat1, 2), (mat2, 2))
    return _accumulated(x, _matrix_product, mat1, mat2, beta, alpha)


@op(inplace=True)
def addmv(x: Tensor, mat: Tensor, vec: Tensor, *, beta: Number = 1, alpha: Number = 1) -> Tensor:
    """Return ``beta * x + alpha * (mat @ vec)``."""
    return _accumulated(x, lambda a, b: a.mv(b), mat, vec, beta, alpha)


@op(inplace=True)
def addr(x: Tensor, vec1: Tensor, vec2: Tensor, *, beta: Number = 1, alpha: Number = 1) -> Tensor:
    """Return ``beta * x + alpha * outer(vec1, vec2)``. For integer tensors, the factors must have no fractions."""
    check_integral(promoted(x, vec1, vec2), beta=beta, alpha=alpha)
    return _accumulated(x, lambda a, b: a.outer(b), vec1, vec2, beta, alpha)


@op(inplace=True)
def baddbmm(x: Tensor, batch1: Tensor, batch2: Tensor, *, beta: Number = 1, alpha: Number = 1) -> Tensor:
    """Return ``beta * x + alpha * (batch1 @ batch2)`` for stacks of matrices."""
    _check_axes("baddbmm", (batch1, 3), (batch2, 3))
    return _accumulated(x, matmul, batch1, batch2, beta, alpha)


@op(inplace=True)
def addbmm(x: Tensor, batch1: Tensor, batch2: Tensor, *, beta: Number = 1, alpha: Number = 1) -> Tensor:
    """Return ``beta * x + alpha * (batch1 @ batch2).sum(0)`` for stacks of matrices."""
    _check_axes("addbmm", (batch1, 3), (batch2, 3))
    return _accumulated(x, lambda a, b: tensordot(a, b, ([0, 2], [0, 1])), batch1, batch2, beta, alpha)


@op()
def trace(x: Tensor) -> Tensor:
    """Return the sum of the main diagonal of a matrix."""
    _check_axes("trace", (x, 2))
    return x._diagonal(0, 0, 1).sum()


@op()
def kron(x: Tensor, other: Tensor) -> Tensor:
    """Return the Kronecker product: a block ``x[i, j] * other`` for each element of `x`."""
    axes = max(x.ndim, other.ndim)
    left, right = (each.reshape((1,) * (axes - each.ndim) + each._shape) for each in (x, other))
    blocks, sizes = left._shape, right._shape
    for axis in range(axes):  # one axis at a time, because tensors have at most 8
        left = left if sizes[axis] == 1 else left.repeat_interleave(sizes[axis], axis)
    return left * right.repeat(blocks)


@op()
def cross(x: Tensor, other: Tensor, dim: int | None = None) -> Tensor:
    """Return the cross products of vectors of 3 elements along `dim`, by default the first axis of that size."""
    shapes = x._shape, other._shape
    x, other = broadcast_tensors(x, other)
    if 3 not in x._shape or (dim is not None and x._shape[x._axis(dim)] != 3):
        raise ArgumentError(f"cross: needs an axis of size 3, but the shape is {x._shape} and dim is {dim}")
    axis = x._shape.index(3) if dim is None else x._axis(dim)
    if any(len(shape) < x.ndim - axis or shape[axis - x.ndim] != 3 for shape in shapes):
        raise ArgumentError(f"cross: both operands need 3 elements along axis {axis}, but the shapes are {shapes[0]} and {shapes[1]}")
    a, b = x.unbind(axis), other.unbind(axis)
    return stack([difference(a[i - 2] * b[i - 1], a[i - 1] * b[i - 2]) for i in range(3)], axis)


@op(method=False)
def cdist(x1: Tensor, x2: Tensor, p: Number = 2.0, compute_mode: str = "use_mm_for_euclid_dist_if_necessary") -> Tensor:
    """Return the p-norm distance between each row of `x1` and each row of `x2`, with broadcasting of batch axes.

    As in PyTorch, Euclidean distances of more than 25 rows come from a matrix product, which is faster but loses digits of small distances.
    `compute_mode` "use_mm_for_euclid_dist" or "donot_use_mm_for_euclid_dist" forces the choice.
    """
    modes = {"use_mm_for_euclid_dist": True, "donot_use_mm_for_euclid_dist": False}
    if x1.ndim < 2 or x2.ndim < 2 or x1._shape[-1] != x2._shape[-1] or p < 0:
        raise ArgumentError(f"cdist: needs matrices with equally long rows and p >= 0, but got shapes {x1._shape}, {x2._shape} and p={p}")
    modes["use_mm_for_euclid_dist_if_necessary"] = max(x1._shape[-2], x2._shape[-2]) > 25
    if compute_mode not in modes:
        raise ArgumentError(f"compute_mode: {compute_mode!r}; expected one of {', '.join(modes)}")

    x1, x2 = widened(x1), widened(x2)
    if p == 2 and modes[compute_mode]:
        squares = x1.square().sum(-1, True) + x2.square().sum(-1).unsqueeze(-2) - 2 * (x1 @ x2.mT)
        is_zero = squares <= 0
        return squares.masked_fill(is_zero, 1).sqrt().masked_fill(is_zero, 0)
    rows = max(_MOST_PRODUCTS // max(x2.numel(), 1), 1)
    return _engine.concatenate(tuple((part.unsqueeze(-2) - x2.unsqueeze(-3)).norm(p, -1) for part in x1.split(rows, -2)), -2)
