# SPDX-License-Identifier: AGPL-3.0-or-later
"""Matrix factorizations and solvers. LAPACK computes them, through NumPy, and their gradients are composed of tensor operators.

All of them take stacks of real matrices. Since the gradients are themselves differentiable, so are the results, to any order.
"""
from __future__ import annotations

import typing

from ..._core.dtypes import numpy
from ..._core.errors import ArgumentError, DtypeError
from ..._core.exports import set_module
from .. import ops
from ..fallback import on_host
from ..function import Function, once_differentiable
from ..ops import Tensor
from .joining import cat
from .table import not_a_tensor

_Gradient = typing.Optional["Tensor"]


class LinAlgError(RuntimeError):
    """A matrix is singular or not positive definite, or a factorization did not converge."""


set_module("spiraltorch.linalg", LinAlgError)


def check_matrices(name: str, x: Tensor, square: bool = False) -> Tensor:
    """Return x, or raise an error unless it is a stack of float32 or float64 matrices."""
    if not isinstance(x, Tensor):
        raise not_a_tensor(name, x)
    if x._kind not in ("float32", "float64"):
        raise DtypeError(f"{name}: needs float32 or float64, not {x.dtype}")
    if x.ndim < 2 or (square and x._shape[-2] != x._shape[-1]):
        raise ArgumentError(f"{name}: needs {'square ' * square}matrices in the last two axes, but the shape is {x._shape}")
    return x


def call(function: typing.Callable[..., typing.Any], problem: str, *tensors: Tensor, **options: typing.Any) -> typing.Any:
    """Apply a NumPy function to the elements of tensors, and return tensors like the first. `problem` is the message if LAPACK fails."""
    try:
        with numpy.errstate(all="ignore"):
            result = function(*(on_host(function.__name__, each).numpy() for each in tensors), **options)
    except numpy.linalg.LinAlgError:
        raise LinAlgError(problem) from None
    results = tuple(ops._wrap(numpy.asarray(each), tensors[0].dtype).to(tensors[0].device)
                    for each in (result if isinstance(result, tuple) else (result,)))
    return results if isinstance(result, tuple) else results[0]


def identity_like(x: Tensor) -> Tensor:
    """Return one identity matrix with as many columns as x."""
    return x.new_ones(x._shape[-1]).diag_embed()


def _off_diagonal_quotient(numerators: Tensor, values: Tensor) -> Tensor:
    """Divide element (i, j) by values[j] - values[i]. The diagonal of `numerators` must be zero."""
    return numerators / (values.unsqueeze(-2) - values.unsqueeze(-1) + identity_like(values))


# ---- linear systems -----------------------------------------------------------------------------------------------------


class Solve(Function):
    """The X of A X = B, for equal batch shapes."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, b: Tensor) -> Tensor:
        x: Tensor = call(numpy.linalg.solve, "the matrix is singular; use linalg.lstsq or linalg.pinv", a, b)
        ctx.save_for_backward(a, x)
        return x

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> tuple[_Gradient, Tensor]:
        a, x = ctx.saved_tensors
        of_b = Solve.apply(a.mT, gradient)
        return -of_b @ x.mT if ctx.needs_input_grad[0] else None, of_b


def solve_triangle(a: Tensor, b: Tensor, upper: bool) -> Tensor:
    """Solve A X = B for triangular matrices, whose other triangle is zero.

    NumPy has no triangular solver. Its LU solver exchanges no rows of an upper triangle, so it does plain back substitution there.
    """
    return typing.cast("Tensor", Solve.apply(a, b) if upper else Solve.apply(a.flip(-2, -1), b.flip(-2)).flip(-2))


def inverse(a: Tensor) -> Tensor:
    """Return the inverse of each matrix."""
    return typing.cast("Tensor", Solve.apply(a, identity_like(a)._expand(a._shape)))


class PseudoInverse(Function):
    """The Moore-Penrose inverse, with singular values up to `cutoff(values)` taken as zero. The gradient assumes a constant rank."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, cutoff: typing.Callable[[Tensor], Tensor], is_symmetric: bool) -> Tensor:
        u, s, vh = Svd.apply(a.tril() + a.tril(-1).mT if is_symmetric else a, False)
        result: Tensor = (vh.mT * s.reciprocal().masked_fill(s <= cutoff(s), 0).unsqueeze(-2)) @ u.mT
        ctx.save_for_backward(a, result)
        return result

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> tuple[Tensor, None, None]:
        a, p = ctx.saved_tensors
        left, right = gradient.mT @ (p @ p.mT), p.mT @ (p @ gradient.mT)
        return left - a @ (p @ left) + right - (right @ p) @ a - p.mT @ (gradient @ p.mT), None, None


# ---- determinants -------------------------------------------------------------------------------------------------------


def _cofactors(a: Tensor) -> Tensor:
    """Return the matrices of cofactors from the SVD, which also exists for singular matrices."""
    u, s, vh = Svd.apply(a, False)
    others = s.unsqueeze(-2).where(identity_like(s) == 0, 1).prod(-1)
    sign = Determinant.apply((u @ vh).detach()).sign()
    return typing.cast("Tensor", (u * (sign.unsqueeze(-1) * others).unsqueeze(-2)) @ vh)


class Determinant(Function):
    """The determinant."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor) -> Tensor:
        result: Tensor = call(numpy.linalg.det, "the determinant cannot be computed", a)
        ctx.save_for_backward(a, result)
        return result

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> Tensor:
        a, result = ctx.saved_tensors
        cofactors = _cofactors(a) if (result == 0).any() else result[..., None, None] * inverse(a).mT
        return gradient[..., None, None] * cofactors


class LogDeterminant(Function):
    """The sign of the determinant, and the logarithm of its magnitude."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor) -> tuple[Tensor, Tensor]:
        sign, logarithm = call(numpy.linalg.slogdet, "the determinant cannot be computed", a)
        ctx.mark_non_differentiable(sign)
        ctx.save_for_backward(a, sign)
        return sign, logarithm

    @staticmethod
    def backward(ctx: typing.Any, _: Tensor, gradient: Tensor) -> Tensor:
        a, sign = ctx.saved_tensors
        is_singular = (sign == 0)[..., None, None]  # these have no derivative, but must not keep the others from theirs
        return gradient[..., None, None] * inverse(identity_like(a).where(is_singular, a)).mT.masked_fill(is_singular, float("nan"))


# ---- factorizations -----------------------------------------------------------------------------------------------------


class Cholesky(Function):
    """The lower triangle L with L L^T = A. It reads the lower triangle of A, and its gradient is symmetric."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor) -> Tensor:
        problem = "cholesky: the matrix is not positive definite; add a small multiple of the identity if rounding is the cause"
        lower: Tensor = call(numpy.linalg.cholesky, problem, a)
        if lower.isnan().any():
            raise LinAlgError("cholesky: the matrix contains NaN or infinity")
        ctx.save_for_backward(lower)
        return lower

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> Tensor:
        (lower,) = ctx.saved_tensors
        inner = (lower.mT @ gradient).tril()
        half = solve_triangle(lower.mT, (inner + inner.tril(-1).mT) / 2, upper=True)
        return solve_triangle(lower.mT, half.mT, upper=True)


class Qr(Function):
    """The factors of A = Q R, in NumPy's mode "reduced" or "complete"."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, mode: str) -> tuple[Tensor, Tensor]:
        q, r = call(numpy.linalg.qr, "qr: the factorization failed", a, mode=mode)
        ctx.save_for_backward(q, r)
        return q, r

    @staticmethod
    def backward(ctx: typing.Any, of_q: Tensor, of_r: Tensor) -> tuple[Tensor, None]:
        q, r = ctx.saved_tensors
        rows, columns = r._shape[-2:]
        if rows > columns:
            raise RuntimeError('qr: mode "complete" has no gradient for more rows than columns; use mode "reduced"')
        square, of_square, rest, of_rest = r[..., :rows], of_r[..., :rows], r[..., rows:], of_r[..., rows:]
        of_q = of_q + q @ (rest @ of_rest.mT)
        inner = (square @ of_square.mT - of_q.mT @ q).tril()
        return cat([solve_triangle(square, (of_q + q @ (inner + inner.tril(-1).mT)).mT, upper=True).mT, q @ of_rest], -1), None


def _eig(a: typing.Any) -> tuple[typing.Any, ...]:
    values, vectors = numpy.linalg.eig(a)
    return values.real, values.imag, vectors.real, vectors.imag


def _eig_gradient(*parts: typing.Any) -> typing.Any:
    """Take the real and imaginary parts of the eigenvalues, of the eigenvectors, and of their gradients."""
    values, vectors, of_values, of_vectors = (real + 1j * imag for real, imag in zip(parts[::2], parts[1::2], strict=True))
    adjoint, identity = vectors.conj().swapaxes(-2, -1), numpy.eye(values.shape[-1])
    inner = identity * of_values[..., None]
    if of_vectors.any():  # eigenvalues have a gradient even where they are repeated
        turn = adjoint @ of_vectors
        turn = turn - adjoint @ (vectors * turn.diagonal(0, -2, -1).real[..., None, :])  # the vectors keep their norms
        inner = inner + (1 - identity) * turn / ((values[..., None, :] - values[..., None]).conj() + identity)
    return numpy.linalg.solve(adjoint, inner @ adjoint).real


class Eig(Function):
    """The real and imaginary parts of the eigenvalues of general matrices, followed by those of the eigenvectors."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor) -> tuple[Tensor, ...]:
        parts: tuple[Tensor, ...] = call(_eig, "eig: no convergence; is the matrix finite?", a)
        ctx.save_for_backward(*parts)
        return parts

    @staticmethod
    @once_differentiable
    def backward(ctx: typing.Any, *gradients: Tensor) -> Tensor:
        return typing.cast("Tensor", call(_eig_gradient, "eig: a defective matrix has no gradient", *ctx.saved_tensors, *gradients))


class Eigh(Function):
    """The ascending eigenvalues and the eigenvectors of symmetric matrices, from the triangle "L" or "U"."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, triangle: str) -> tuple[Tensor, Tensor]:
        values, vectors = call(numpy.linalg.eigh, "eigh: no convergence; is the matrix finite?", a, UPLO=triangle)
        ctx.set_materialize_grads(False)  # eigenvalues have a gradient even where they are repeated
        ctx.save_for_backward(values, vectors)
        return values, vectors

    @staticmethod
    def backward(ctx: typing.Any, of_values: _Gradient, of_vectors: _Gradient) -> tuple[Tensor, None]:
        values, vectors = ctx.saved_tensors
        inner = (values.new_zeros(values._shape) if of_values is None else of_values).diag_embed()
        if of_vectors is not None:
            turn = vectors.mT @ of_vectors
            inner = inner + _off_diagonal_quotient((turn - turn.mT) / 2, values)
        return vectors @ inner @ vectors.mT, None


class Svd(Function):
    """The factors of A = U diag(S) Vh. Gradients of the additional vectors of full matrices are ignored, as in PyTorch."""

    @staticmethod
    def forward(ctx: typing.Any, a: Tensor, full_matrices: bool) -> tuple[Tensor, Tensor, Tensor]:
        if not a.isfinite().all():  # LAPACK may not return
            raise LinAlgError("svd: the matrix contains NaN or infinity")
        u, s, vh = call(numpy.linalg.svd, "svd: no convergence", a, full_matrices=full_matrices)
        ctx.set_materialize_grads(False)  # singular values have a gradient even where they are repeated
        ctx.save_for_backward(u, s, vh)
        return u, s, vh

    @staticmethod
    def backward(ctx: typing.Any, of_u: _Gradient, of_s: _Gradient, of_vh: _Gradient) -> tuple[Tensor, None]:
        u, s, vh = ctx.saved_tensors
        count = s._shape[-1]
        u, v = u[..., :count], vh[..., :count, :].mT
        result = (u * (0 if of_s is None else of_s.unsqueeze(-2))) @ v.mT
        if of_u is not None:
            result = result + _through_left_vectors(u, s, v, of_u[..., :count])
        if of_vh is not None:
            result = result + _through_left_vectors(v, s, u, of_vh[..., :count, :].mT).mT
        return result, None


def _through_left_vectors(u: Tensor, s: Tensor, v: Tensor, of_u: Tensor) -> Tensor:
    """Return the gradient of U diag(S) V^T that comes from the gradient of U."""
    turn = u.mT @ of_u
    result = u @ (_off_diagonal_quotient(turn - turn.mT, s.square()) * s.unsqueeze(-2))
    if u._shape[-2] > u._shape[-1]:  # U can also move out of its span
        result = result + (of_u - u @ turn) / s.unsqueeze(-2)
    return result @ v.mT


def singular_values(a: Tensor) -> Tensor:
    """Return the descending singular values. The vectors are computed only if a gradient needs them."""
    if a.requires_grad or not a.isfinite().all():
        return typing.cast("Tensor", Svd.apply(a, False)[1])
    return typing.cast("Tensor", call(numpy.linalg.svd, "svd: no convergence", a, compute_uv=False))
