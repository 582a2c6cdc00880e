# SPDX-License-Identifier: AGPL-3.0-or-later
"""The solvers and inverses of ``spiraltorch.linalg``, and their older names at the top level."""
from __future__ import annotations

import math
import typing

from ..._core.dtypes import int64, numpy
from ..._core.errors import ArgumentError
from ..ops import Tensor
from . import lapack
from .factorizations import eigvalsh, linalg_op
from .lapack import check_matrices
from .primitives import integers, promoted
from .shapes import broadcast_shapes
from .table import op, result_type

_Tolerance = typing.Union["Tensor", float, None]
_Lstsq = result_type("linalg_lstsq", "solution residuals rank singular_values")
_TriangularSolve = result_type("triangular_solve", "solution cloned_coefficient")


def _are_vectors(a: Tensor, b: Tensor) -> bool:
    """Whether the right-hand sides are vectors, by PyTorch's rule."""
    return b.ndim == 1 or b._shape == a._shape[:-1]


def _system(name: str, a: Tensor, b: Tensor) -> tuple[Tensor, Tensor]:
    """Return the matrices of A X = B with the same dtype and batch shape."""
    if check_matrices(name, b)._shape[-2] != a._shape[-2]:
        raise ArgumentError(f"{name}: the matrix has {a._shape[-2]} equations, but the right-hand side has {b._shape[-2]}")
    batch, kind = broadcast_shapes(a._shape[:-2], b._shape[:-2]), promoted(a, b)
    return a.to(kind)._expand((*batch, *a._shape[-2:])), b.to(kind)._expand((*batch, *b._shape[-2:]))


@op(module="linalg")
def solve(A: Tensor, B: Tensor, *, left: bool = True) -> Tensor:
    """Return the X with ``A @ X == B``, or with ``X @ A == B`` if `left` is False. Batch axes broadcast.

    `B` may also be one vector, or one for each matrix. Raises LinAlgError if a matrix is singular.
    """
    if _are_vectors(check_matrices("solve", A, square=True), B):
        return solve(A if left else A.mT, B.unsqueeze(-1)._expand((*A._shape[:-2], B._shape[-1], 1))).squeeze(-1)
    result: Tensor = lapack.Solve.apply(*(_system("solve", A, B) if left else _system("solve", A.mT, B.mT)))
    return result if left else result.mT


@op(module="linalg")
def solve_triangular(A: Tensor, B: Tensor, *, upper: bool, left: bool = True, unitriangular: bool = False) -> Tensor:
    """Solve as ``solve`` does, reading only the `upper` or lower triangle of `A`. With `unitriangular`, the diagonal counts as ones."""
    if not left:
        return solve_triangular(A.mT, B.mT, upper=not upper, unitriangular=unitriangular).mT
    check_matrices("solve_triangular", A, square=True)
    triangle = A.triu(int(unitriangular)) if upper else A.tril(-int(unitriangular))
    return lapack.solve_triangle(*_system("solve_triangular", triangle + lapack.identity_like(A) if unitriangular else triangle, B), upper)


@op()
def triangular_solve(x: Tensor, A: Tensor, upper: bool = True, transpose: bool = False, unitriangular: bool = False) -> typing.Any:
    """Return the ``solution`` of ``A @ X == x``, or of ``A.mT @ X == x``, and a copy of `A`. Prefer ``linalg.solve_triangular``."""
    solution = solve_triangular(A.mT if transpose else A, x, upper=upper != transpose, unitriangular=unitriangular)
    return _TriangularSolve(solution, A._expand((*solution._shape[:-2], *A._shape[-2:])).clone())


@op(keywords={"input2": "factor"})
def cholesky_solve(x: Tensor, factor: Tensor, upper: bool = False) -> Tensor:
    """Return the X with ``A @ X == x``, given the lower or `upper` Cholesky factor of A."""
    lower = factor.mT if upper else factor
    return solve_triangular(lower.mT, solve_triangular(lower, x, upper=False), upper=True)


@op()
def cholesky_inverse(x: Tensor, upper: bool = False) -> Tensor:
    """Return the inverse of a positive definite matrix, given its lower or `upper` Cholesky factor."""
    check_matrices("cholesky_inverse", x, square=True)
    factor = x if upper else x.mT
    ignored = factor.tril(-1).nan_to_num(0, 0, 0)  # as in PyTorch, these elements are not read, but have a gradient
    inverted = lapack.inverse(factor.triu() + (ignored - ignored.detach()))
    return inverted @ inverted.mT


@linalg_op
def inv(x: Tensor) -> Tensor:
    """Return the inverse of each matrix. Raises LinAlgError if one is singular. ``solve`` is faster and more accurate for products."""
    return lapack.inverse(check_matrices("inv", x, square=True))


@op()
def inverse(x: Tensor) -> Tensor:
    """Return the inverse of each matrix, as ``linalg.inv`` does."""
    return inv(x)


@linalg_op
def tensorinv(x: Tensor, ind: int = 2) -> Tensor:
    """Return the inverse under ``tensordot(..., ind)``. The first `ind` axes must have as many elements as the others."""
    rows, columns = x._shape[:ind], x._shape[ind:]
    if ind < 1 or math.prod(rows) != math.prod(columns):
        raise ArgumentError(f"ind: {ind} does not split the shape {x._shape} into two parts with the same number of elements")
    return inv(x.reshape(math.prod(rows), math.prod(rows))).reshape(columns + rows)


@op(module="linalg")
def tensorsolve(A: Tensor, B: Tensor, dims: typing.Sequence[int] | None = None) -> Tensor:
    """Return the X with ``tensordot(A, X, X.ndim) == B``, after moving the axes `dims` of `A` to the end."""
    A = A if dims is None else A.movedim(integers(dims), tuple(range(-len(dims), 0)))
    if A.numel() != B.numel()**2:
        raise ArgumentError(f"tensorsolve: the shapes {A._shape} and {B._shape} do not make a square system")
    return solve(A.reshape(B.numel(), B.numel()), B.reshape(B.numel())).reshape(A._shape[B.ndim:])


# ---- rank and least squares ---------------------------------------------------------------------------------------------


def _cutoff(x: Tensor, atol: _Tolerance, rtol: _Tolerance) -> typing.Callable[[Tensor], Tensor]:
    """Return a function of the singular values of x that gives the largest value to be taken as zero."""
    absolute = x.new_tensor(0 if atol is None else atol).unsqueeze(-1)
    rounding = x.new_tensor(float(numpy.finfo(x._kind).eps) * max(x._shape[-2:])).where(absolute <= 0, 0)
    relative = rounding if rtol is None else x.new_tensor(rtol).unsqueeze(-1)
    return lambda values: absolute.maximum(relative * values.amax(-1, True)) if values._shape[-1] else values


@linalg_op
def pinv(x: Tensor, rcond: _Tolerance = None, hermitian: bool = False, *, atol: _Tolerance = None, rtol: _Tolerance = None) -> Tensor:
    """Return the Moore-Penrose inverse. Singular values up to ``max(atol, rtol * largest)`` are taken as zero.

    By default, `rtol` is the dtype's epsilon times the larger size, or 0 if `atol` is positive. `rcond` is its older name. With
    `hermitian`, only the lower triangle is read.
    """
    check_matrices("pinv", x, square=hermitian)
    return typing.cast("Tensor", lapack.PseudoInverse.apply(x, _cutoff(x, atol, rcond if rtol is None else rtol), hermitian))


@op()
def pinverse(x: Tensor, rcond: float = 1e-15) -> Tensor:
    """Return the Moore-Penrose inverse, as ``linalg.pinv`` does."""
    return pinv(x, rcond)


@linalg_op
def matrix_rank(x: Tensor, tol: _Tolerance = None, hermitian: bool = False, *, atol: _Tolerance = None, rtol: _Tolerance = None) -> Tensor:
    """Return the number of singular values above ``max(atol, rtol * largest)``, with the defaults of ``pinv``. `tol` is `atol` alone."""
    x = check_matrices("matrix_rank", x, square=hermitian).detach()
    values = eigvalsh(x).abs() if hermitian else lapack.singular_values(x)
    return (values > (_cutoff(x, atol, rtol) if tol is None else _cutoff(x, tol, 0))(values)).sum(-1)


@op(module="linalg")
def lstsq(A: Tensor, B: Tensor, rcond: float | None = None, *, driver: str | None = None) -> typing.Any:
    """Return the ``solution`` X of least norm that minimizes the norm of ``A @ X - B``. `rcond` is the `rtol` of ``pinv``.

    The solution always comes from the SVD. As in PyTorch, `driver` decides which other results are not empty: "gelsy", the default, gives
    the ``rank``; "gels" the squared ``residuals`` of overdetermined systems; "gelsd" and "gelss" give both, and the ``singular_values``.
    """
    if driver not in (None, "gelsy", "gels", "gelsd", "gelss"):
        raise ArgumentError(f'driver: {driver!r}; expected "gelsy", "gels", "gelsd" or "gelss"')
    are_vectors = _are_vectors(check_matrices("lstsq", A), B)
    a, b = _system("lstsq", A, B.unsqueeze(-1) if are_vectors else B)
    solution = pinv(a, rcond) @ b
    values = lapack.singular_values(a.detach())
    rank, (rows, columns) = (values > _cutoff(a, None, rcond)(values)).sum(-1), a._shape[-2:]
    has_residuals = rows > columns and (driver == "gels" or (driver in ("gelsd", "gelss") and (rank == columns).all()))
    return _Lstsq(solution.squeeze(-1) if are_vectors else solution,
                  (a @ solution - b).square().sum(-2) if has_residuals else a.new_zeros(0),
                  a.new_zeros(0, dtype=int64) if driver == "gels" else rank,
                  values if driver in ("gelsd", "gelss") else a.new_zeros(0))
