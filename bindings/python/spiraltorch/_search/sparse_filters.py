# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads a sparse matrix or tensor as a filter: each row selects the columns of its entries. The matrix is never changed."""
from __future__ import annotations

import typing

import numpy as np

from .._inputs.base import NDArray
from .._inputs.kinds import tensor_package
from .._supported_versions import require_supported

# In these formats, stored zeros fill up blocks or diagonals. The user has not set them.
_PADDED_FORMATS = ("bsr", "dia", "sparse_bsr", "sparse_bsc")


def _scipy_rows(matrix: typing.Any, name: str) -> tuple[NDArray, NDArray, NDArray]:
    rows = matrix.tocsr() if len(matrix.shape) == 2 else matrix.reshape((1, matrix.shape[0])).tocsr()
    starts = np.array(rows.indptr, "int64")
    count = min(len(rows.indices), len(rows.data))
    if len(starts) != rows.shape[0] + 1 or starts[0] != 0 or starts[-1] > count or (starts[1:] < starts[:-1]).any():
        raise ValueError(f"{name}: its indptr does not ascend from 0 within its indices")
    if rows.dtype.kind in "if" and rows.data.min(initial=0) < 0 and not rows.has_canonical_format:  # duplicates may cancel
        rows = rows.copy()
        rows.sum_duplicates()
        starts = np.array(rows.indptr, "int64")
    return starts, rows.indices[:starts[-1]], rows.data[:starts[-1]]


def _tensor_rows(tensor: typing.Any, name: str) -> tuple[NDArray, NDArray, NDArray]:
    if tensor_package(type(tensor)) == "torch":
        require_supported("torch")
    if tensor.dense_dim() > 0:
        raise TypeError(f"{name}: is a sparse tensor with dense axes; pass {name}.to_dense() != 0")
    entries = tensor.detach().cpu()
    entries = (entries if entries.is_sparse else entries.to_sparse_coo()).coalesce()
    coordinates, values = entries.indices().numpy(), entries.values()
    rows = coordinates[0] if len(tensor.shape) == 2 else np.zeros_like(coordinates[0])
    starts = rows.searchsorted(np.arange((tensor.shape[0] if len(tensor.shape) == 2 else 1) + 1))
    is_set = (values != 0).numpy()  # NumPy lacks some of the dtypes
    return starts, coordinates[-1], is_set if str(values.dtype).endswith("bool") else is_set.view("uint8")


def columns_of(matrix: typing.Any, name: str, length: int, is_one_list: bool) -> tuple[NDArray, NDArray | None]:
    """Return the columns that all rows select, and where each row's columns end, or None for a single list.

    A 1-D array is a single list. With is_one_list, so is a matrix, which must then have one row.
    Booleans decide by value. Raises ValueError for a stored number 0, or unless there are `length` columns, which is -1 for any number.
    """
    if len(matrix.shape) not in (1, 2):
        raise ValueError(f"{name}: has {len(matrix.shape)} axes; reshape it to a matrix")
    if length not in (-1, matrix.shape[-1]):
        raise ValueError(f"{name}: the sparse matrix has {matrix.shape[-1]} columns; expected {length}")

    if is_one_list and len(matrix.shape) == 2 and matrix.shape[0] != 1:
        raise TypeError(f"{name}: is a sparse matrix of {matrix.shape[0]} rows, where one row is expected")

    is_scipy = hasattr(matrix, "tocsr")
    starts, columns, values = _scipy_rows(matrix, name) if is_scipy else _tensor_rows(matrix, name)
    if not values.all():
        layout = matrix.format if is_scipy else str(matrix.layout).rpartition(".")[2]
        if values.dtype != bool and layout not in _PADDED_FORMATS:
            of_tensor = "" if is_scipy else " on a SciPy matrix; for a tensor, pass .bool() to drop them, or make its values 1"
            raise ValueError(f"{name}: stores a 0, which may be a deleted entry or a rating of 0; to drop such entries, call "
                             f"eliminate_zeros(), and to keep them, set data[:] = 1{of_tensor}")
        kept = np.flatnonzero(values)
        starts, columns = kept.searchsorted(starts), columns[kept]
    return columns, None if is_one_list or len(matrix.shape) == 1 else starts[1:]
