# SPDX-License-Identifier: AGPL-3.0-or-later
"""topk of SciPy's sparse matrices, and sparse_topk."""
import numpy as np
import pytest
from doc_examples import page_examples, run_docstring, run_examples

import spiraltorch as st

sparse = pytest.importorskip("scipy.sparse")


def random_matrix(rows, cols, density, dtype="f8", seed=0):
    random = np.random.default_rng(seed)
    return sparse.csr_matrix(np.where(random.random((rows, cols)) < density, random.integers(-3, 9, (rows, cols)), 0).astype(dtype))


def expected(dense, is_present, k, largest=True):
    keys = np.where(is_present, dense.astype("f8") * (-1 if largest else 1), np.inf)
    order = np.argsort(keys, 1, kind="stable")[:, :k]
    kept = np.take_along_axis(is_present, order, 1)
    return np.where(kept, np.take_along_axis(dense, order, 1), 0).tolist(), np.where(kept, order, -1).tolist()


def as_lists(found):
    return found.values.tolist(), found.indices.tolist()


@pytest.mark.parametrize("dtype", ["f4", "f8", "i1", "i8", "bool"])
@pytest.mark.parametrize("layout", ["csr", "csc", "coo", "lil"])
def test_only_stored_entries_are_ranked(dtype, layout):
    x = random_matrix(30, 50, 0.1, dtype)
    dense, x = x.toarray(), x.asformat(layout)
    assert st.topk(x, 4).values.dtype == dtype
    assert as_lists(st.topk(x, 4)) == expected(dense, dense != 0, 4)
    assert as_lists(st.topk(x, 4, largest=False)) == as_lists(st.bottomk2d(x, 4)) == expected(dense, dense != 0, 4, False)
    assert tuple(found.T.tolist() for found in st.topk(x, 4, axis=0)) == expected(dense.T, dense.T != 0, 4)


def test_duplicates_add_up_and_the_input_is_unchanged():
    x = sparse.csr_matrix(([1.0, 3.0, 2.0, 0.0], [5, 2, 5, 1], [0, 4]), (1, 6))
    assert as_lists(st.topk(x, 4)) == ([[3, 3, 0, 0]], [[2, 5, 1, -1]])
    assert st.topk(x, 3, sorted=False).indices.tolist() == [[1, 2, 5]] and x.indices.tolist() == [5, 2, 5, 1]


def test_nan_rules():
    x = sparse.csr_matrix([[1.0, np.nan, 0, 2]])
    assert st.topk(x, 2).indices.tolist() == [[1, 3]] and st.topk(x, 2, nan="last").indices.tolist() == [[3, 0]]
    with pytest.raises(st.Error, match="NaN"):
        st.topk(x, 2, nan="error")


@pytest.mark.parametrize(("dtypes", "result"), [("f4 f4", "f4"), ("f4 f8", "f8"), ("i8 i8", "f8"), ("bool f4", "f4")])
@pytest.mark.parametrize("threshold", [None, 0, 10])
def test_product(dtypes, result, threshold):
    a, b = random_matrix(20, 60, 0.05, dtypes.split()[0]), random_matrix(60, 300, 0.05, dtypes.split()[1], seed=1)
    product, is_present = a.toarray() @ b.toarray(), (a.toarray() != 0) @ (b.toarray() != 0)
    found = st.sparse_topk(a, b.tocsc(), 40, threshold)
    assert found.values.dtype == result
    assert as_lists(found) == expected(product, is_present if threshold is None else is_present & (product > threshold), 40)


def test_sums_have_the_bits_of_scipy():
    a, b = (sparse.random(n, m, 0.3, "csr", "f4", seed) for n, m, seed in ((10, 200, 0), (200, 900, 1)))
    assert as_lists(st.sparse_topk(a, b, 7)) == as_lists(st.topk(a @ b, 7))


def test_empty_matrices():
    assert as_lists(st.sparse_topk(sparse.csr_matrix((2, 3)), sparse.csr_matrix((3, 4)), 1)) == ([[0], [0]], [[-1], [-1]])
    assert as_lists(st.topk(sparse.csr_matrix((2, 3)), 1)) == ([[0], [0]], [[-1], [-1]])
    assert st.topk(sparse.csr_matrix((0, 3)), 2).values.shape == (0, 2)


X = random_matrix(3, 5, 0.9)


@pytest.mark.parametrize(("call", "error", "message"), [
    (lambda: st.topk(X, 6), ValueError, "k: 6 is not in 0 to 5"),
    (lambda: st.topk(X, 1, None), ValueError, "x.data"),
    (lambda: st.topk(X, 1, lengths=[1, 1, 1]), TypeError, "lengths: is not supported"),
    (lambda: st.topk(X, 1, device="wgpu"), ValueError, "on the CPU"),
    (lambda: st.topk(X * 1j, 1), TypeError, "complex128"),
    (lambda: st.sparse_topk(X, X, 1), ValueError, r"pass b\.T"),
    (lambda: st.sparse_topk(X, X.T.toarray(), 1), TypeError, "b: expected a SciPy sparse matrix"),
    (lambda: st.sparse_topk(X, X.T, 1.5), TypeError, "k: expected an integer"),
    (lambda: st.sparse_topk(X, X.T, 1, np.nan), ValueError, "threshold: is NaN"),
    (lambda: st.sparse_topk(X, X.T, 1, "0"), TypeError, "threshold: expected a number"),
    (lambda: st.sparse_topk(sparse.csr_matrix(([1.0], [7], [0, 1]), (1, 3)), X, 1), ValueError, r"a\.indices\[0\] is 7"),
])
def test_errors(call, error, message):
    with pytest.raises(error, match=message):
        call()


@pytest.mark.parametrize("call", [st.median, lambda x: st.quantile(x, 0.5, 1), lambda x: st.rank_window(x, 0, 1),
                                  lambda x: st.topk(x, 1, by=[0, 1]), lambda x: st.median(x, offsets=[0, 2])])
def test_other_selections_name_the_alternatives(call):
    with pytest.raises(TypeError, match=r"x: is a sparse matrix.*toarray.*offsets=indptr"):
        call(random_matrix(2, 3, 1))


def test_documentation():
    assert run_docstring(st.sparse_topk).failed == 0
    assert run_examples(page_examples("sparse")).failed == 0
