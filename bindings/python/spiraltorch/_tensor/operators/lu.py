# SPDX-License-Identifier: AGPL-3.0-or-later
"""LU factorization with row pivoting. NumPy does not expose LAPACK's, so the elimination takes one array operation per column."""
from __future__ import annotations

import typing

from ..._core.dtypes import int32, numpy
from ..._core.errors import ArgumentError
from .. import ops
from ..function import Function
from ..ops import Tensor
from . import lapack
from .factorizations import linalg_op
from .joining import cat
from .lapack import LinAlgError, check_matrices
from .linear_systems import solve_triangular
from .table import op, result_type

_Lu = result_type("linalg_lu", "P L U")
_LuFactor = result_type("linalg_lu_factor", "LU pivots")
_LuFactorEx = result_type("linalg_lu_factor_ex", "LU pivots info")
_LuUnpack = result_type("lu_unpack", "P L U")


def _eliminate(matrices: typing.Any, pivot: bool) -> tuple[typing.Any, typing.Any]:
    """Return the packed factors and the 1-based row exchanges, as LAPACK's getrf does."""
    *batch, rows, columns = matrices.shape
    work = matrices.reshape(int(numpy.prod(batch)), rows, columns).copy()
    pivots, every = numpy.empty((len(work), min(rows, columns))), numpy.arange(len(work))
    for k in range(min(rows, columns)):
        best = k + abs(work[:, k:, k]).argmax(1) * pivot
        pivots[:, k] = best + 1
        work[every, k], work[every, best] = work[every, best], work[every, k]
        work[:, k + 1:, k] /= numpy.where(work[:, k, k] == 0, 1, work[:, k, k])[:, None]
        work[:, k + 1:, k + 1:] -= work[:, k + 1:, k, None] * work[:, k, None, k + 1:]
    return work.reshape(matrices.shape), pivots.reshape(*batch, min(rows, columns))


def _permutation(pivots: Tensor, packed: Tensor) -> Tensor:
    """Return the matrices P that undo the row exchanges."""
    rows, exchanges = packed._shape[-2], pivots.numpy(force=True) - 1
    if pivots._shape[-1:] != (min(packed._shape[-2:]),) or ((exchanges < 0) | (exchanges >= rows)).any():
        raise ArgumentError(f"pivots: expected {min(packed._shape[-2:])} row numbers from 1 to {rows} per matrix, as lu_factor returns")
    order = numpy.tile(numpy.arange(rows), (*pivots._shape[:-1], 1))
    for k in range(exchanges.shape[-1]):
        other, own = exchanges[..., k, None], order[..., k, None].copy()
        order[..., k, None] = numpy.take_along_axis(order, other, -1)
        numpy.put_along_axis(order, other, own, -1)
    return ops._wrap(order[..., None, :] == numpy.arange(rows)[:, None]).to(packed.device, packed.dtype)


def _factors(packed: Tensor) -> tuple[Tensor, Tensor]:
    size = min(packed._shape[-2:])
    lower = packed[..., :size].tril(-1)
    return lower + lower.new_ones(lower._shape[-2:]).tril().triu(), packed[..., :size, :].triu()


class _Factor(Function):
    """The packed factors of A = P L U, and the row exchanges."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, pivot: bool) -> tuple[Tensor, Tensor]:
        packed, pivots = lapack.call(_eliminate, "lu: the factorization failed", a, pivot=pivot)
        pivots = pivots.to(int32)
        ctx.mark_non_differentiable(pivots)
        ctx.save_for_backward(packed, pivots)
        return packed, pivots

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor, _: Tensor) -> tuple[Tensor, None]:
        packed, pivots = ctx.saved_tensors
        size = min(packed._shape[-2:])
        lower, upper = _factors(packed[..., :size, :size])
        # The rows below the square block are A21 U^-1, and the columns beside it are L^-1 A12. At most one of the two is not empty.
        below = solve_triangular(upper.mT, gradient[..., size:, :size], upper=False, left=False)
        beside = solve_triangular(lower.mT, gradient[..., :size, size:], upper=True)
        of_lower = (gradient[..., :size, :size] - beside @ packed[..., :size, size:].mT).tril(-1)
        of_upper = (gradient[..., :size, :size] - packed[..., size:, :size].mT @ below).triu()
        inner = (lower.mT @ of_lower).tril(-1) + (of_upper @ upper.mT).triu()
        square = solve_triangular(upper.mT, solve_triangular(lower.mT, inner, upper=True), upper=False, left=False)
        return _permutation(pivots, packed) @ (cat([square, below], -2) if below._shape[-2] else cat([square, beside], -1)), None


@linalg_op
def lu_factor_ex(x: Tensor, *, pivot: bool = True, check_errors: bool = False) -> typing.Any:
    """Return the results of ``lu_factor``, and ``info``: 0, or the 1-based position of the first zero on the diagonal of U.

    With `check_errors`, such a zero raises LinAlgError.
    """
    packed, pivots = _Factor.apply(check_matrices("lu_factor", x), pivot)
    is_zero = packed.data.diagonal(0, -2, -1) == 0
    if check_errors and is_zero.any():
        raise LinAlgError("lu_factor: the matrix is singular; linalg.lu and linalg.lu_factor_ex accept that")
    return _LuFactorEx(packed, pivots, (((is_zero.cumsum(-1) == 0).sum(-1) + 1) * is_zero.any(-1)).to(int32))


@linalg_op
def lu_factor(x: Tensor, *, pivot: bool = True) -> typing.Any:
    """Return the factors of ``x = P @ L @ U`` packed in one matrix ``LU``, and LAPACK's 1-based row exchanges ``pivots``.

    Raises LinAlgError if a matrix is singular.
    """
    return _LuFactor(*lu_factor_ex(x, pivot=pivot, check_errors=True)[:2])


@op(method=False)
def lu_unpack(LU_data: Tensor, LU_pivots: Tensor, unpack_data: bool = True, unpack_pivots: bool = True) -> typing.Any:
    """Return the matrices ``P``, ``L`` and ``U`` for the results of ``linalg.lu_factor``. Those that are not requested are empty."""
    empty = check_matrices("lu_unpack", LU_data).new_zeros(0)
    return _LuUnpack(_permutation(LU_pivots, LU_data) if unpack_pivots else empty, *(_factors(LU_data) if unpack_data else (empty, empty)))


@linalg_op
def lu(x: Tensor, *, pivot: bool = True) -> typing.Any:
    """Return a permutation ``P``, a unit lower triangle ``L`` and an upper triangle ``U`` whose product is `x`.

    Without `pivot`, no rows are exchanged, and P is empty.
    """
    packed, pivots, _ = lu_factor_ex(x, pivot=pivot)
    return _Lu(*lu_unpack(packed, pivots, unpack_pivots=pivot))


@op(module="linalg")
def lu_solve(LU: Tensor, pivots: Tensor, B: Tensor, *, left: bool = True, adjoint: bool = False) -> Tensor:
    """Solve as ``solve`` does, given the results of ``lu_factor`` for A. With `adjoint`, the system's matrix is the transpose of A."""
    if not left:
        return lu_solve(LU, pivots, B.mT, adjoint=not adjoint).mT
    permutation, lower, upper = lu_unpack(check_matrices("lu_solve", LU, square=True), pivots)
    if adjoint:
        return typing.cast("Tensor", permutation @ solve_triangular(lower.mT, solve_triangular(upper.mT, B, upper=False), upper=True))
    return solve_triangular(upper, solve_triangular(lower, permutation.mT @ B, upper=False), upper=True)


@op("lu", keywords={"A": "x"})
def _lu(x: Tensor, pivot: bool = True, get_infos: bool = False) -> typing.Any:
    """Return the results of ``linalg.lu_factor_ex``, without ``info`` unless `get_infos` is True."""
    return tuple(lu_factor_ex(x, pivot=pivot))[:2 + get_infos]


@op("lu_solve")
def _lu_solve(x: Tensor, LU_data: Tensor, LU_pivots: Tensor) -> Tensor:
    """Return the X with ``A @ X == x``, given the results of ``linalg.lu_factor`` for A."""
    return lu_solve(LU_data, LU_pivots, x)
