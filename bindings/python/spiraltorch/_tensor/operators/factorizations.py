# SPDX-License-Identifier: AGPL-3.0-or-later
"""The factorizations and determinants of ``spiraltorch.linalg``, and their older names at the top level."""
from __future__ import annotations

import math
import typing

from ..._core.dtypes import int32, numpy
from ..._core.errors import ArgumentError
from ..ops import Tensor
from . import lapack
from .complex_numbers import complex_
from .lapack import LinAlgError, check_matrices
from .table import op, result_type

_CholeskyEx = result_type("linalg_cholesky_ex", "L info")
_Qr = result_type("linalg_qr", "Q R")
_Eig = result_type("linalg_eig", "eigenvalues eigenvectors")
_Eigh = result_type("linalg_eigh", "eigenvalues eigenvectors")
_Svd = result_type("linalg_svd", "U S Vh")
_SvdWithV = result_type("svd", "U S V")
_Slogdet = result_type("linalg_slogdet", "sign logabsdet")

linalg_op = op(module="linalg", keywords={"A": "x"})


@linalg_op
def cholesky(x: Tensor, *, upper: bool = False) -> Tensor:
    """Return the lower triangular L with ``L @ L.mT == x``, or its transpose if `upper`. Only that triangle of `x` is read.

    Raises LinAlgError if a matrix is not positive definite.
    """
    check_matrices("cholesky", x, square=True)
    return typing.cast("Tensor", lapack.Cholesky.apply(x.mT).mT if upper else lapack.Cholesky.apply(x))


@op("cholesky")
def _cholesky(x: Tensor, upper: bool = False) -> Tensor:
    """Return the Cholesky factor, as ``linalg.cholesky`` does."""
    return cholesky(x, upper=upper)


def _first_bad_minor(matrix: Tensor, upper: bool) -> int:
    """Return the size of the smallest leading block that is not positive definite, or 0 if there is none."""
    good, bad, size = 0, len(matrix) + 1, len(matrix)
    while good < size < bad:
        try:
            cholesky(matrix[:size, :size], upper=upper)
            good = size
        except LinAlgError:
            bad = size
        size = (good + bad) // 2
    return 0 if bad > len(matrix) else bad


@linalg_op
def cholesky_ex(x: Tensor, *, upper: bool = False, check_errors: bool = False) -> typing.Any:
    """Return the Cholesky factor ``L`` and an int32 tensor ``info``, without raising LinAlgError unless `check_errors`.

    ``info`` is 0 for a positive definite matrix. Otherwise it is the size of the smallest leading block that is not, and ``L`` is NaN.
    """
    try:
        return _CholeskyEx(cholesky(x, upper=upper), x.new_zeros(x._shape[:-2], dtype=int32))
    except LinAlgError:
        if check_errors:
            raise
    info = x.new_tensor([_first_bad_minor(each, upper) for each in x.detach().reshape(-1, *x._shape[-2:])], dtype=int32)
    has_failed = info.reshape(*x._shape[:-2], 1, 1) != 0
    factor = cholesky(lapack.identity_like(x).where(has_failed, x), upper=upper)
    return _CholeskyEx(factor.masked_fill(has_failed, math.nan), info.reshape(x._shape[:-2]))


@linalg_op
def qr(x: Tensor, mode: str = "reduced") -> typing.Any:
    """Return ``Q`` with orthonormal columns and an upper triangular ``R``, whose product is `x`.

    For m by n matrices, ``Q`` has min(m, n) columns in the `mode` "reduced", m in "complete", and is empty in "r".
    """
    if mode not in ("reduced", "complete", "r"):
        raise ArgumentError(f'mode: {mode!r}; expected "reduced", "complete" or "r"')
    q, r = lapack.Qr.apply(check_matrices("qr", x), "complete" if mode == "complete" else "reduced")
    return _Qr(x.new_zeros(0) if mode == "r" else q, r)


@op("qr")
def _qr(x: Tensor, some: bool = True) -> typing.Any:
    """Return ``linalg.qr`` in the mode "reduced", or "complete" if `some` is False."""
    return qr(x, "reduced" if some else "complete")


def _triangle(name: str) -> str:
    if name not in ("L", "U", "l", "u"):
        raise ArgumentError(f'UPLO: {name!r}; expected "L" or "U"')
    return name.upper()


@linalg_op
def eig(x: Tensor) -> typing.Any:
    """Return the complex ``eigenvalues`` of each real matrix, in no particular order, and the ``eigenvectors`` as columns of norm 1.

    There are only first-order gradients. They assume that the loss does not depend on the phase of an eigenvector, which is arbitrary.
    """
    values_real, values_imag, vectors_real, vectors_imag = lapack.Eig.apply(check_matrices("eig", x, square=True))
    return _Eig(complex_(values_real, values_imag), complex_(vectors_real, vectors_imag))


@linalg_op
def eigvals(x: Tensor) -> Tensor:
    """Return the complex eigenvalues of each real matrix. See ``eig``."""
    return typing.cast("Tensor", eig(x).eigenvalues)


@linalg_op
def eigh(x: Tensor, UPLO: str = "L") -> typing.Any:
    """Return the ascending ``eigenvalues`` of symmetric matrices, and their ``eigenvectors`` as columns.

    Only the lower ("L") or upper ("U") triangle is read. The sign of each eigenvector is arbitrary. Their gradient is not finite where
    eigenvalues are repeated.
    """
    return _Eigh(*lapack.Eigh.apply(check_matrices("eigh", x, square=True), _triangle(UPLO)))


@linalg_op
def eigvalsh(x: Tensor, UPLO: str = "L") -> Tensor:
    """Return the ascending eigenvalues of symmetric matrices, from their lower ("L") or upper ("U") triangle."""
    if check_matrices("eigvalsh", x, square=True).requires_grad:
        return typing.cast("Tensor", eigh(x, UPLO).eigenvalues)
    problem = "eigvalsh: no convergence; is the matrix finite?"
    return typing.cast("Tensor", lapack.call(numpy.linalg.eigvalsh, problem, x, UPLO=_triangle(UPLO)))


def _check_no_driver(driver: str | None) -> None:
    if driver is not None:
        raise ArgumentError(f"driver: {driver!r} selects a method of cuSOLVER, which is not used here; pass None")


@linalg_op
def svd(x: Tensor, full_matrices: bool = True, *, driver: str | None = None) -> typing.Any:
    """Return ``U``, the descending singular values ``S``, and ``Vh``, with ``U @ diag(S) @ Vh == x``.

    ``U`` and ``Vh`` are square if `full_matrices`. Otherwise they have one vector per singular value. The sign of each pair of vectors is
    arbitrary. Raises LinAlgError if `x` is not finite. `driver` must be None, as on PyTorch's CPU.
    """
    _check_no_driver(driver)
    return _Svd(*lapack.Svd.apply(check_matrices("svd", x), bool(full_matrices)))


@linalg_op
def svdvals(x: Tensor, *, driver: str | None = None) -> Tensor:
    """Return the singular values in descending order. `driver` must be None."""
    _check_no_driver(driver)
    return lapack.singular_values(check_matrices("svdvals", x))


@op("svd")
def _svd(x: Tensor, some: bool = True, compute_uv: bool = True) -> typing.Any:
    """Return ``U``, ``S`` and ``V``, the transpose of ``linalg.svd``'s ``Vh``. Without `compute_uv`, ``U`` and ``V`` are zeros."""
    if not compute_uv:
        values = svdvals(x)
        u, v = (x.new_zeros(*x._shape[:-2], size, size) for size in x._shape[-2:])
        return _SvdWithV(u, values, v)
    u, s, vh = svd(x, not some)
    return _SvdWithV(u, s, vh.mT)


@op("det")
def _det(x: Tensor) -> Tensor:
    """Return the determinant of each square matrix."""
    return typing.cast("Tensor", lapack.Determinant.apply(check_matrices("det", x, square=True)))


@op("slogdet")
def _slogdet(x: Tensor) -> typing.Any:
    """Return the ``sign`` of each determinant, and ``logabsdet``, the logarithm of its magnitude. These do not overflow."""
    return _Slogdet(*lapack.LogDeterminant.apply(check_matrices("slogdet", x, square=True)))


@op()
def logdet(x: Tensor) -> Tensor:
    """Return the logarithm of each determinant, or NaN where it is negative."""
    sign, logarithm = _slogdet(x)
    return typing.cast("Tensor", logarithm + sign.new_zeros(()).where(sign >= 0, math.nan))


@linalg_op
def det(x: Tensor) -> Tensor:
    """Return the determinant of each square matrix."""
    return _det(x)


@linalg_op
def slogdet(x: Tensor) -> typing.Any:
    """Return the ``sign`` of each determinant, and ``logabsdet``, the logarithm of its magnitude. These do not overflow."""
    return _slogdet(x)
