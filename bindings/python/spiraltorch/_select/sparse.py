# SPDX-License-Identifier: AGPL-3.0-or-later
"""Top-k of SciPy's sparse matrices and of their products. Importing this module imports neither SciPy nor NumPy."""
from __future__ import annotations

import math
import numbers
import operator
from typing import Any

from .. import _engine
from .._core.exports import set_module
from .._search.vectors import read_row_filters
from .robust import integer_of


def is_sparse(x: Any) -> bool:
    """Return whether x is a sparse matrix or array with SciPy's interface."""
    return hasattr(x, "tocsr") and hasattr(x, "nnz")


def _as_matrix(x: Any, name: str) -> Any:
    """Return x with two axes; a 1-D array becomes one row."""
    if not is_sparse(x):
        raise TypeError(f"{name}: expected a SciPy sparse matrix, got {type(x).__name__}; convert it with scipy.sparse.csr_array, or use "
                        "product_topk if both factors are dense")
    if len(x.shape) > 2:
        raise ValueError(f"{name}: has {len(x.shape)} axes; reshape it to a matrix")
    if x.dtype.kind not in "biuf" or x.dtype.itemsize > 8:
        raise TypeError(f"{name}: has the dtype {x.dtype}, which cannot be ranked; convert it, as in {name}.real.astype('float64')")
    return x if len(x.shape) == 2 else x.reshape((1, x.shape[0]))


def _read_k(k: Any, columns: int) -> int:
    count = integer_of(k, "k", -2**63)
    if not 0 <= count <= columns:
        raise ValueError(f"k: {count} is not in 0 to {columns}, the elements that are ranked")
    return count


def _arrays(matrix: Any, dtype: Any) -> tuple[Any, ...]:
    """Return a CSR matrix as the engine takes it, without copying arrays that already have the right dtype."""
    import numpy as np

    index = "int32" if matrix.indptr.dtype == matrix.indices.dtype == np.int32 else "int64"
    arrays = (matrix.indptr[:matrix.shape[0] + 1], index), (matrix.indices, index), (matrix.data, dtype)
    return (dtype.name, index, matrix.shape[1], *(np.require(array, wanted, ("C", "A")) for array, wanted in arrays))


def select(x: Any, largest: bool, required_ndim: int, *, k: Any, dim: Any = -1, sorted: Any = True, nan: Any = "greatest", axis: Any = ...,
           device: Any = None, **others: Any) -> Any:
    """The implementation of topk for sparse matrices."""
    import numpy as np

    for name, value in others.items():
        if value is not None:
            raise TypeError(f"{name}: is not supported for sparse matrices")
    if device not in (None, "auto", "cpu"):
        raise ValueError(f"device: {device!r}; sparse matrices are ranked on the CPU")
    matrix, ndim, dim = _as_matrix(x, "x"), len(x.shape), dim if axis is ... else axis
    if required_ndim not in (0, ndim):
        raise ValueError(f"x: has {ndim} axes; this function takes 2, rows and columns")
    if dim is None or not -ndim <= operator.index(dim) < ndim:
        raise ValueError(f"dim: {dim} is not an axis of x; give {-ndim} to {ndim - 1}, or rank x.data for the largest entries overall")
    is_transposed = ndim == 2 and dim % 2 == 0
    matrix = (matrix.T if is_transposed else matrix).tocsr()
    if not matrix.has_canonical_format:
        matrix = matrix.copy()
        matrix.sum_duplicates()
    dtype, k = np.dtype("uint8" if matrix.dtype == bool else matrix.dtype.name), _read_k(k, matrix.shape[1])
    values, columns = np.empty((matrix.shape[0], k), dtype), np.empty((matrix.shape[0], k), "int64")
    _engine.sparse_rank(_arrays(matrix, dtype), k, largest, sorted, "last" if nan == "omit" else nan, values, columns)
    if nan == "omit":
        _engine.omit_nan((values, columns), 1)
    values = values.view(matrix.dtype.name)
    return _engine.TopK(*(found[0] if ndim == 1 else found.T if is_transposed else found for found in (values, columns)))


def sparse_topk(a: Any, b: Any, k: int, threshold: float | None = None, *, search: Any = None, leave_out: Any = None) -> _engine.TopK[Any]:
    """Return the k largest entries in each row of ``a @ b``, largest first, without forming the product.

    a, b: SciPy sparse matrices or arrays of shapes (m, n) and (n, p). CSR is read in place, and other formats are converted first. To
        compare the rows of two matrices, pass ``b.T``; convert it once with ``b.T.tocsr()`` if you make several calls.
    k: at most p.
    threshold: leave out entries that do not exceed this number.
    search, leave_out: the only columns that compete, and those that do not, in any form that nearest takes: for all rows, or for each
        row of a. To recommend unseen items, pass ``leave_out=a``.

    An entry competes if a pair of stored entries contributes to it, even if it is zero or negative. Equal values come lowest column first,
    and NaN is the largest value. Sums run in stored order, so results do not depend on the number of threads.

    Returns TopK(values, indices), two NumPy arrays of shape (m, k), or (k,) for a 1-D a. Short rows are padded with the index -1 and the
    value 0. Values are float32 if NumPy promotes the two dtypes to that, and otherwise float64, for integers too.
    Raises TypeError for dense or complex input, and ValueError for mismatched shapes, an invalid k or a corrupt matrix.

    >>> import scipy.sparse, spiraltorch
    >>> a = scipy.sparse.csr_array([[1.0, 2.0], [0.0, -1.0]])
    >>> b = scipy.sparse.csr_array([[3.0, 0.0, 1.0], [0.0, 0.0, 4.0]])
    >>> values, indices = spiraltorch.sparse_topk(a, b, 2)
    >>> values.tolist(), indices.tolist()
    ([[9.0, 3.0], [-4.0, 0.0]], [[2, 0], [2, -1]])
    """
    import numpy as np

    left, right = _as_matrix(a, "a"), _as_matrix(b, "b")
    if len(b.shape) != 2 or left.shape[1] != right.shape[0]:
        hint = "; pass b.T to compare rows with rows" if len(b.shape) == 2 and left.shape[1] == right.shape[1] else ""
        raise ValueError(f"b: has the shape {b.shape}, but must be a matrix with {left.shape[1]} rows, one per column of a{hint}")
    if threshold is not None and not isinstance(threshold, numbers.Real):
        raise TypeError(f"threshold: expected a number or None, got {type(threshold).__name__}")
    if threshold is not None and math.isnan(threshold):
        raise ValueError("threshold: is NaN; use None to leave out nothing")
    k = _read_k(k, right.shape[1])
    dtype = np.dtype("float32" if np.result_type(a.dtype, b.dtype) == np.float32 else "float64")
    values, columns = np.empty((left.shape[0], k), dtype), np.empty((left.shape[0], k), "int64")
    bound = -math.inf if threshold is None else threshold
    search, leave_out = read_row_filters(search, leave_out)
    _engine.sparse_product_topk(_arrays(left.tocsr(), dtype), _arrays(right.tocsr(), dtype), k, bound, search, leave_out, values, columns)
    return _engine.TopK(values, columns) if len(a.shape) == 2 else _engine.TopK(values[0], columns[0])


set_module("spiraltorch", sparse_topk)
