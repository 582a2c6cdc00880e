# SPDX-License-Identifier: AGPL-3.0-or-later
"""Dense linear algebra on tensors, with the API of ``torch.linalg``. Requires NumPy, whose LAPACK does the factorizations.

The functions take stacks of float32 or float64 matrices in the last two axes, and have gradients of any order.

>>> import spiraltorch as torch
>>> torch.linalg.solve(torch.tensor([[2.0, 0.0], [1.0, 4.0]]), torch.tensor([2.0, 9.0]))
tensor([1., 2.])
"""
from ._tensor import tensor as _class  # noqa: F401 - the engine needs it to return tensors
from ._tensor.functions import matmul
from ._tensor.operators.factorizations import cholesky, cholesky_ex, det, eig, eigh, eigvals, eigvalsh, qr, slogdet, svd, svdvals
from ._tensor.operators.lapack import LinAlgError
from ._tensor.operators.linear_systems import inv, lstsq, matrix_rank, pinv, solve, solve_triangular, tensorinv, tensorsolve
from ._tensor.operators.lu import lu, lu_factor, lu_factor_ex, lu_solve
from ._tensor.operators.matrix_functions import (
    cond, cross, diagonal, matrix_exp, matrix_norm, matrix_power, multi_dot, norm, vander, vecdot, vector_norm,
)
from ._tensor.operators.table import absent

__all__ = [
    "LinAlgError", "cholesky", "cholesky_ex", "cond", "cross", "det", "diagonal", "eig", "eigh", "eigvals", "eigvalsh", "inv", "lstsq",
    "lu", "lu_factor", "lu_factor_ex", "lu_solve", "matmul", "matrix_exp", "matrix_norm", "matrix_power", "matrix_rank", "multi_dot",
    "norm", "pinv", "qr", "slogdet", "solve", "solve_triangular", "svd", "svdvals", "tensorinv", "tensorsolve", "vander", "vecdot",
    "vector_norm",
]
__getattr__ = absent("linalg")
