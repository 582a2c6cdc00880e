# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random top-k selections, sorts and ranks."""
from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import bottleneck as bn
import cores
import numpy as np
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc
import scipy.sparse
import scipy.stats

from random_workloads.case import Call, Case, NDArray, to_floats
from random_workloads.inputs import Input, along, draw_container, draw_slices, draw_values, optional_peer, st, widened

sparse_dot_topn = optional_peer("sparse_dot_topn")

DATA_WITH_RUNS = ("ascending", "descending", "nearly sorted", "steps", "mostly zeros")  # a stable sort is fast on these
MAX_CHECKED_TIES = 100_000  # elements
THREADS = cores.COUNT if cores.ALL_CORES else 1


def take(values: NDArray, indices: NDArray, axis: int) -> Any:
    return values[indices] if values.ndim == 1 else np.take_along_axis(values, indices, axis)


def has_right_indices(values: NDArray, axis: int, largest: bool, is_sorted: bool, result: Any) -> bool:
    """The indices must point to the result's values. In smaller inputs, they are also compared with those of a stable sort."""
    indices = np.asarray(result[1])
    if not np.array_equal(take(values, indices, axis), np.asarray(result[0]), equal_nan=True):
        return False
    if values.size > MAX_CHECKED_TIES:
        return True
    keys = np.nan_to_num(values.astype("float64"), nan=np.inf)
    order = np.argsort(-keys if largest else keys, axis, kind="stable")
    expected = order[along(axis, slice(indices.shape[axis]))]
    return np.array_equal(indices, expected if is_sorted else np.sort(expected, axis))


def add_selection_peers(case: Case, data: Input, axis: int, k: int, largest: bool, is_sorted: bool) -> None:
    length = data.length
    best = along(axis, slice(-1, -k - 1, -1) if largest else slice(k))  # of an ascending order

    def read(result: Any) -> NDArray:
        values = to_floats(result[0])
        return values if is_sorted else np.sort(values, axis)

    def add(name: str, find_indices: Callable[[NDArray], NDArray], needs_sort: bool = False) -> None:
        def select(convert: Call) -> tuple[NDArray, NDArray]:
            array = convert()
            indices = find_indices(array)
            values = take(array, indices, axis)
            if not needs_sort:
                return values, indices
            order = values.argsort(axis)[best]
            return take(values, order, axis), take(indices, order, axis)

        for prefix, convert in data.numpy_forms().items():
            case.add_peer(prefix + name, partial(select, convert), read)

    case.read, case.tolerance = read, 0
    case.is_valid = partial(has_right_indices, data.values, axis, largest, is_sorted)
    if k == 1 and largest:
        add("np.argmax*", lambda array: array.argmax(axis, keepdims=True))
    elif k == 1 and not data.has_nan:
        add("np.argmin*", lambda array: array.argmin(axis, keepdims=True))
    if k < length:
        boundary = length - k if largest else k - 1
        add("np.argpartition*", lambda array: array.argpartition(boundary, axis)[best], needs_sort=is_sorted)
    if hasattr(np, "top_k") and not (largest and data.has_nan):  # it puts NaN last in either mode
        top_k, mode = np.top_k, "largest" if largest else "smallest"
        case.add_peer("np.top_k", lambda: top_k(data.to_numpy(), k, axis=axis, mode=mode, sorted=is_sorted), read)
    if length < 500 or 4 * k > length:
        add("np.argsort*", lambda array: array.argsort(axis)[best])
    if length < 20 or data.values.itemsize < 4 or case.traits["data"] in DATA_WITH_RUNS:
        add("stable np.argsort*", lambda array: array.argsort(axis, kind="stable")[best])
    if k == case.elements and data.is_columns:
        add("polars*", lambda array: pl.Series(array).arg_sort().to_numpy()[best])
    if data.suits_torch and k < length:
        case.add_peer("PyTorch", lambda: data.to_torch().topk(k, axis, largest, is_sorted), read)
    elif data.suits_torch:
        case.add_peer("PyTorch", lambda: data.to_torch().sort(axis, largest), read)


def topk(case: Case) -> None:
    data, axis = draw_slices(case, nan_chance=0.08)
    k = case.choose([1, 3, 5, 10, 10, 50, 100, 1000, data.length // 10])
    k = case.record("k", max(1, min(k, data.length // 2)))
    largest, is_sorted = case.record("largest", case.chance(0.75)), case.record("sorted", case.chance(0.8))
    function = st.Tensor.topk if isinstance(data.x, st.Tensor) else partial(st.topk, nan="greatest")
    case.ours = lambda: function(data.x, k, axis, largest, is_sorted)
    add_selection_peers(case, data, axis, k, largest, is_sorted)


def column_topk(case: Case) -> None:
    """The nulls rank last, as in the data frame libraries. polars gets away with the values alone."""
    data = draw_container(case, draw_values(case, [case.elements]), 0)
    k, largest = case.record("k", min(case.choose([1, 10, 10, 100, 1000]), data.length // 4)), case.record("largest", case.chance(0.75))

    def by_argpartition() -> Any:
        array = data.to_numpy()
        keys = np.negative(array, dtype="float64" if array.dtype.kind == "u" else None) if largest else array  # NaN stays last
        rows = keys.argpartition(k - 1)[:k]
        return array[rows[keys[rows].argsort()]]

    case.ours, case.read, case.tolerance = lambda: st.topk(data.x, k, 0, largest, nan="last"), lambda result: to_floats(result.values), 0
    case.is_valid = lambda result: np.array_equal(data.values[result.indices], result.values)
    case.add_peer("np.argpartition*", by_argpartition)
    if hasattr(np, "top_k"):
        top_k, mode = np.top_k, "largest" if largest else "smallest"
        case.add_peer("np.top_k", lambda: top_k(data.to_numpy(), k, mode=mode)[0])
    case.add_peer("polars", lambda: (pl.Series.top_k if largest else pl.Series.bottom_k)(data.to_polars(), k).sort(descending=largest))
    if isinstance(data.x, pa.ChunkedArray):
        case.add_peer("PyArrow", lambda: data.x.take((pc.top_k_unstable if largest else pc.bottom_k_unstable)(data.x, k)))


def sort(case: Case) -> None:
    data, axis = draw_slices(case, nan_chance=0.08)
    is_plain_array = isinstance(data.x, np.ndarray) and data.x.dtype.isnative
    if isinstance(data.x, st.Tensor) or (is_plain_array and case.chance(0.5)):
        case.record("function", "sort")
        case.ours = lambda: st.sort(data.x, axis)
    else:
        case.record("function", "topk")
        case.ours = lambda: st.topk(data.x, data.length, axis, False)
    add_selection_peers(case, data, axis, data.length, largest=False, is_sorted=True)


def rankdata(case: Case) -> None:
    data, axis = draw_slices(case)
    method: Any = case.choose_trait("method", {"average": 6, "min": 1, "max": 1, "dense": 1, "ordinal": 1})
    case.ours = lambda: st.rankdata(data.x, axis, method=method, nan=data.nan)
    case.tolerance = 0
    is_narrow = data.values.itemsize < 4
    if method == "average":
        rank = bn.nanrankdata if data.has_nan else bn.rankdata
        case.add_peer("Bottleneck", lambda: rank(widened(data.to_numpy()), axis))
    if data.is_columns and data.slices == 1:
        case.add_peer("polars", lambda: data.to_polars().rank(method))
    elif data.is_columns:
        case.add_peer("polars", lambda: data.to_polars().select(pl.all().rank(method)))
    tries_slow_peers = case.elements < 200_000 or not case.peers
    if tries_slow_peers or is_narrow:
        convert = data.numpy_forms()["float32 "] if data.values.dtype == "float16" else data.to_numpy  # SciPy would round the ranks
        case.add_peer("SciPy", lambda: scipy.stats.rankdata(convert(), method, axis=axis, nan_policy=data.nan))
    if tries_slow_peers and data.values.ndim < 3 and data.values.dtype != "float16":
        case.add_peer("pandas", lambda: data.to_pandas().rank(axis=axis, method=method.replace("ordinal", "first")))


def sparse_topk_by_rows(matrix: Any, k: int) -> tuple[NDArray, NDArray]:
    parts, offsets = [], matrix.indptr.tolist()
    for start, end in zip(offsets, offsets[1:], strict=False):
        row = matrix.data[start:end]
        order = row.argsort() if len(row) < 200 else row.argpartition(-k)
        parts.append(start + order[-k:])
    entries = np.concatenate(parts)
    return matrix.data[entries], matrix.indices[entries]


def sparse_topk_by_lexsort(matrix: Any, k: int) -> tuple[NDArray, NDArray]:
    rows = np.repeat(np.arange(matrix.shape[0]), np.diff(matrix.indptr))
    ranks = np.arange(matrix.nnz) - matrix.indptr[rows]
    entries = np.lexsort((-matrix.data, rows))[ranks < k]
    return matrix.data[entries], matrix.indices[entries]


def draw_sparse_matrix(case: Case, is_product: bool) -> Any:
    """Return a CSR matrix with positive entries and rows of uneven length. A factor of a product is smaller."""
    if is_product:
        count, per_row = max(case.elements // 30, 100), case.log_uniform(3, 30)
        width, dtypes = max(count // 20, 60), {"float64": 1, "float32": 1}
    else:
        count, per_row = case.elements, case.log_uniform(3, min(2000, case.elements // 4))
        width, dtypes = 50 * per_row, {"float64": 3, "float32": 3, "int64": 1}
    entries = np.abs(draw_values(case, [count], dtypes=dtypes, nan_chance=0)) + 1
    height = case.record("rows", max(count // per_row, 50))
    rows = (height * case.rng.random(count) ** 1.5).astype("int32")
    columns = case.rng.integers(0, width, count, "int32")
    return scipy.sparse.csr_matrix((entries, (rows, columns)), (height, width))  # sparse_dot_topn rejects a csr_array


def sparse_topk(case: Case) -> None:
    is_product, k = case.record("product", case.chance(1 / 3)), case.choose_trait("k", [1, 5, 10, 50])
    matrix = draw_sparse_matrix(case, is_product).asformat(case.choose_trait("format", {"csr": 5, "csc": 1}))
    if is_product:
        transposed = matrix.T.tocsr()
        case.ours, case.tolerance = lambda: st.sparse_topk(matrix, transposed, k), 1e-5
    else:
        case.ours, case.tolerance = lambda: st.topk(matrix, k), 0

    def scores() -> Any:
        return matrix.tocsr() @ transposed if is_product else matrix.tocsr()

    def read(result: Any) -> Any:
        values, indices = result
        return np.log(np.sort(to_floats(values[indices >= 0])))  # the logarithm makes the tolerance relative

    case.read = read
    height = matrix.shape[0]
    if height < 50_000:
        case.add_peer("np.argpartition*", lambda: sparse_topk_by_rows(scores(), k), read)
    has_short_rows = case.elements < 3000 if is_product else case.elements < 50 * height
    if has_short_rows or not case.peers:
        case.add_peer("np.lexsort*", lambda: sparse_topk_by_lexsort(scores(), k), read)
    if is_product and sparse_dot_topn:
        case.add_peer("sparse_dot_topn", lambda: sparse_dot_topn.sp_matmul_topn(matrix.tocsr(), transposed, k, n_threads=THREADS),
                      lambda result: read((result.data, result.indices)))
