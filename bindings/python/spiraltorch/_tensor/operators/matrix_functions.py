# SPDX-License-Identifier: AGPL-3.0-or-later
"""The norms, powers and products of ``spiraltorch.linalg``."""
from __future__ import annotations

import functools
import math
import typing

from ..._core.errors import ArgumentError
from ..fallback import on_host
from ..ops import Tensor
from . import lapack
from .factorizations import linalg_op
from .joining import cat
from .lapack import LinAlgError, check_matrices
from .narrow_integers import widened, widened_factor
from .primitives import Dims, Number, integers
from .table import op

_Order = typing.Union[Number, str]
_TAYLOR_TERMS = 14  # of the exponential of a matrix whose norm is at most 1/2: the remainder is below 2**-53


# ---- norms --------------------------------------------------------------------------------------------------------------


@linalg_op
def vector_norm(x: Tensor, ord: Number = 2, dim: Dims = None, keepdim: bool = False, *, dtype: typing.Any = None) -> Tensor:
    """Return ``sum(abs(x)**ord)**(1 / ord)`` over `dim`, or over all elements. `ord` may also be ``inf``, ``-inf``, or 0 to count."""
    return x.norm(ord, dim, keepdim, dtype=dtype)


@linalg_op
def matrix_norm(x: Tensor, ord: _Order = "fro", dim: typing.Sequence[int] = (-2, -1), keepdim: bool = False, *,
                dtype: typing.Any = None) -> Tensor:
    """Return the norm of the matrices in the two axes `dim`.

    `ord` is "fro", "nuc" (the sum of the singular values), 2 (the largest of them), 1 (the largest column sum of magnitudes) or ``inf``
    (the largest row sum). With -2, -1 and ``-inf``, the smallest is taken.
    """
    axes = tuple(x._axis(each) for each in integers(dim))
    if len(axes) != 2 or axes[0] == axes[1]:
        raise ArgumentError(f"dim: {dim}; a matrix norm needs two different axes")
    matrices = (x if dtype is None else x.to(dtype)).movedim(axes, (-2, -1))
    if ord == "fro":
        result = matrices.norm(2, (-2, -1))
    elif ord == "nuc":
        result = lapack.singular_values(check_matrices("matrix_norm", matrices)).sum(-1)
    elif isinstance(ord, str) or abs(ord) not in (1, 2, math.inf):
        raise ArgumentError(f'ord: {ord!r}; a matrix norm is "fro", "nuc", 1, -1, 2, -2, inf or -inf')
    else:
        values = (lapack.singular_values(check_matrices("matrix_norm", matrices)) if abs(ord) == 2
                  else matrices.abs().sum(-2 if abs(ord) == 1 else -1))
        result = values.amin(-1) if ord < 0 else values.amax(-1) if values._shape[-1] else values.sum(-1)
    return result.reshape([1 if axis in axes else size for axis, size in enumerate(x._shape)]) if keepdim else result


@op(function=False)
def _nuclear_norm(x: Tensor, dim: Dims, keepdim: bool) -> Tensor:
    """Return ``x.norm("nuc", dim, keepdim)``."""
    return matrix_norm(x, "nuc", range(x.ndim) if dim is None else integers(dim), keepdim)


@linalg_op
def norm(x: Tensor, ord: _Order | None = None, dim: Dims = None, keepdim: bool = False, *, dtype: typing.Any = None) -> Tensor:
    """Return ``vector_norm`` over one axis, or ``matrix_norm`` over two. Without `ord`, it is the Euclidean norm over any axes."""
    axes = tuple(range(x.ndim)) if dim is None else integers(dim)
    if ord is None or (len(axes) == 1 and not isinstance(ord, str)):
        return vector_norm(x, 2 if ord is None else ord, dim, keepdim, dtype=dtype)
    return matrix_norm(x, ord, axes, keepdim, dtype=dtype)


@linalg_op
def cond(x: Tensor, p: _Order | None = None) -> Tensor:
    """Return the condition number in the matrix norm `p`, by default 2. It is infinite for a singular matrix."""
    if p in (None, 2, -2):
        values = lapack.singular_values(check_matrices("cond", x))
        if not values._shape[-1]:
            return values.sum(-1)
        return values[..., -1] / values[..., 0] if p == -2 else values[..., 0] / values[..., -1]
    check_matrices("cond", x, square=True)
    try:
        return matrix_norm(x, p) * matrix_norm(lapack.inverse(x), p)
    except LinAlgError:
        is_singular = x.slogdet().sign == 0
        if not is_singular.any():
            raise
    return cond(lapack.identity_like(x).where(is_singular[..., None, None], x), p).masked_fill(is_singular, math.inf)


# ---- powers -------------------------------------------------------------------------------------------------------------


@linalg_op
def matrix_power(x: Tensor, n: int) -> Tensor:
    """Return the n-th power of each square matrix, by repeated squaring. A negative `n` gives a power of the inverse."""
    if x.ndim < 2 or x._shape[-2] != x._shape[-1]:
        raise ArgumentError(f"matrix_power: needs square matrices in the last two axes, but the shape is {x._shape}")
    if n < 0:
        return matrix_power(x.inverse(), -n)
    if n < 2:
        return x.clone() if n else x.where(x.new_zeros(()).bool(), lapack.identity_like(x))  # stays in the graph, with a zero gradient
    result = matrix_power(x @ x, n // 2)
    return result @ x if n % 2 else result


@linalg_op
def matrix_exp(x: Tensor) -> Tensor:
    """Return the exponential of each square matrix, by scaling and squaring in float64."""
    wide = on_host("matrix_exp", check_matrices("matrix_exp", x, square=True)).double()
    squarings = (matrix_norm(wide.detach(), 1, keepdim=True) * 2).log2().ceil().nan_to_num(0, 0, 0).clamp_min(0)
    scaled = wide * (-squarings).exp2()
    result = identity = lapack.identity_like(wide)
    for term in range(_TAYLOR_TERMS, 0, -1):
        result = identity + scaled @ result / term
    for step in range(int(squarings.max()) if squarings.numel() else 0):
        result = (result @ result.masked_fill(squarings <= step, 0)).where(squarings > step, result)
    return result.to(x.dtype).to(x.device)


@op("matrix_power")
def _matrix_power(x: Tensor, n: int) -> Tensor:
    """Return the n-th power of each square matrix, as ``linalg.matrix_power`` does."""
    return matrix_power(x, n)


@op("matrix_exp")
def _matrix_exp(x: Tensor) -> Tensor:
    """Return the exponential of each square matrix, as ``linalg.matrix_exp`` does."""
    return matrix_exp(x)


@op(module="linalg")
def vander(x: Tensor, N: int | None = None) -> Tensor:
    """Return the powers 0 to N - 1 of each vector as the columns of a matrix, which is square by default."""
    x = x if x.ndim else x.reshape(1)
    count = x._shape[-1] if N is None else N
    if count < 1:
        raise ArgumentError(f"N: {count}; expected at least 1")
    return cat([x.new_ones(*x._shape, 1), x.unsqueeze(-1)._expand((*x._shape, count - 1))], -1).cumprod(-1)


# ---- products -----------------------------------------------------------------------------------------------------------


@op(module="linalg")
def multi_dot(tensors: typing.Sequence[Tensor]) -> Tensor:
    """Multiply two or more matrices in the order that needs the fewest operations. The first and the last may be vectors."""
    if len(tensors) < 2 or any(each.ndim != 2 for each in tensors[1:-1]) or not {tensors[0].ndim, tensors[-1].ndim} <= {1, 2}:
        raise ArgumentError(f"tensors: expected two or more matrices, but the shapes are {[each._shape for each in tensors]}")
    sizes = [math.prod(tensors[0]._shape[:-1]), *(each._shape[0] for each in tensors[1:]), math.prod(tensors[-1]._shape[1:])]
    factors = [widened_factor(each, each, *tensors) for each in tensors]

    @functools.cache
    def best(first: int, end: int) -> tuple[int, int]:
        """Return the least cost of a run of factors, and where to split it."""
        return min(((best(first, at)[0] + best(at, end)[0] + sizes[first] * sizes[at] * sizes[end], at) for at in range(first + 1, end)),
                   default=(0, first))

    def product(first: int, end: int) -> Tensor:
        at = best(first, end)[1]
        return factors[first] if at == first else product(first, at) @ product(at, end)

    return product(0, len(tensors))


@op(module="linalg")
def vecdot(x: Tensor, y: Tensor, *, dim: int = -1) -> Tensor:
    """Return the dot products of the vectors along `dim`, with `x` conjugated. The other axes broadcast."""
    return (widened(x).conj() * widened(y)).sum(dim)


@op(module="linalg")
def cross(x: Tensor, other: Tensor, *, dim: int = -1) -> Tensor:
    """Return the cross products of the vectors of 3 elements along `dim`. The other axes broadcast."""
    return x.cross(other, dim)


@linalg_op
def diagonal(x: Tensor, *, offset: int = 0, dim1: int = -2, dim2: int = -1) -> Tensor:
    """Return a diagonal of each matrix. Unlike ``Tensor.diagonal``, this uses the last two axes by default."""
    return x.diagonal(offset, dim1, dim2)
