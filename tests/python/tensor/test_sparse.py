# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sparse COO tensors agree with the dense tensors that they stand for, in values and gradients."""
import copy
import doctest

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn

CALLS = {
    "mm": lambda a, x: st.mm(a, x), "spmm": lambda a, x: st.spmm(a, x), "sparse.mm": lambda a, x: st.sparse.mm(a, x),
    "vector": lambda a, x: a @ x[:, 0], "batch": lambda a, x: st.matmul(a, st.stack([x, 2 * x])), "transposed": lambda a, x: x.T @ a.t(),
    "sparse product": lambda a, x: a @ a.T, "addmm": lambda a, x: st.sparse.addmm(x[0], a, x, beta=2, alpha=3),
    "arithmetic": lambda a, x: (2 * a - a / 4 + (-a)) * x[:, 0], "dense operand": lambda a, x: a.to_dense() + a + a.to_dense() * a,
    "row sums": lambda a, x: a.sum(1), "total": lambda a, x: st.sum(a), "square": lambda a, x: a.pow(2),
    "linear": lambda a, x: nn.functional.linear(a, x.T, x[0]),
}


def random_matrix(seed, count):
    """Rows have very different numbers of entries, including none, and some coordinates repeat."""
    rng = numpy.random.default_rng(seed)
    indices = numpy.stack([rng.geometric(0.3, count).clip(max=11), rng.integers(0, 9, count)])
    values, x = (st.tensor(rng.standard_normal(shape), requires_grad=True) for shape in (count, (9, 4)))
    return indices, values, x


@pytest.mark.parametrize("count", [1, 70])
@pytest.mark.parametrize("name", CALLS)
def test_results_and_gradients(name, count):
    indices, values, x = random_matrix(count, count)
    results = []
    for a in (st.sparse_coo_tensor(indices, values, (12, 9)),
              st.zeros(12, 9, dtype=st.float64).index_put(tuple(st.tensor(indices)), values, accumulate=True)):
        y = CALLS[name](a, x).to_dense()
        results.append([y, *st.autograd.grad(y.sin().sum() + 0 * x.sum(), (values, x))])
    st.testing.assert_close(*results)


def test_coalescing_and_conversion():
    a = st.sparse.FloatTensor(st.tensor([[1, 0, 1], [2, 1, 2]]), st.tensor([1.0, 2.0, 3.0]))
    assert (a.shape, a._nnz(), a.layout, a.is_coalesced()) == ((2, 3), 3, st.sparse_coo, False)
    with pytest.raises(RuntimeError, match="coalesce"):
        a.indices()
    for b in (a.coalesce(), a.to_dense().to_sparse(), copy.deepcopy(a).double().coalesce()):
        assert (b.indices().tolist(), b.values().tolist()) == ([[0, 1], [1, 2]], [2, 4])
    rows = st.tensor([[0, 0], [5, 0]]).to_sparse(1)
    assert rows.values().tolist() == [[5, 0]] and rows.to_dense().tolist() == [[0, 0], [5, 0]]
    huge = st.sparse_coo_tensor([[2**40, 0, 2**40], [2**40, 2**40, 2**40]], [1, 2, 3])
    assert huge.coalesce().values().tolist() == [2, 4]


def test_the_example():
    assert doctest.testmod(st.sparse) == (0, 3)


def test_empty_and_integer_products():
    assert (st.zeros(2, 3).to_sparse() @ st.ones(3, 1)).tolist() == [[0], [0]]
    assert (st.tensor([[0, 2]]).to_sparse() @ st.tensor([[3], [4]])).tolist() == [[8]]
    assert (st.tensor([[0, 0], [float("nan"), 1]]).to_sparse() @ st.ones(2, 1))[0].item() == 0  # padding does not leak other entries


def test_softmax_ignores_missing_elements():
    a = st.tensor([[0, 1000, 1001], [0, 0, 0], [-5, 0, 0]], dtype=st.float32)
    st.testing.assert_close(st.sparse.softmax(a.to_sparse(), 1).to_dense(), a.masked_fill(a == 0, -st.inf).softmax(1).nan_to_num())


def test_a_leaf_has_a_sparse_gradient():
    a = st.sparse_coo_tensor([[0], [1]], [2.0], (1, 2), requires_grad=True)
    (a @ st.tensor([3.0, 4.0])).sum().backward()
    assert a.grad.to_dense().tolist() == [[0, 4]]


def test_a_module_converts_a_sparse_buffer():
    module = nn.Linear(1, 1)
    module.register_buffer("adjacency", st.eye(2).to_sparse())
    assert module.double().adjacency.dtype is st.float64 and list(module.state_dict()) == ["weight", "bias"]


@pytest.mark.parametrize("error, message, call", [
    (ValueError, "outside", lambda: st.sparse_coo_tensor([[2]], [1.0], (2,))),
    (ValueError, "negative", lambda: st.sparse_coo_tensor([[-1]], [1.0], (2,))),
    (ValueError, "indices", lambda: st.sparse_coo_tensor([[0, 1]], [1.0])),
    (ValueError, "size", lambda: st.sparse_coo_tensor([[0]], [1.0], (2, 2))),
    (ValueError, "shapes", lambda: st.eye(2).to_sparse() @ st.ones(3, 1)),
    (AttributeError, "to_dense", lambda: st.exp(st.eye(2).to_sparse())),
    (AttributeError, "SpiralTorch", lambda: st.eye(2).to_sparse().to_sparse_csr()),
    (TypeError, "SpiralTorch.*to_dense", lambda: st.eye(2).to_sparse()[0]),
    (TypeError, "SpiralTorch.*convert_to_sparse_tensor=False", lambda: [].extend(st.eye(2).to_sparse())),
    (ValueError, "exponent", lambda: st.eye(2).to_sparse().pow(-1)),
    (TypeError, "to_dense", lambda: st.ones(2, 2) / st.eye(2).to_sparse())])
def test_errors(error, message, call):
    with pytest.raises(error, match=message):
        call()


@pytest.mark.parametrize("alias", [lambda x: x, lambda x: x.data, lambda x: x.numpy()], ids=["itself", "data", "array"])
def test_a_product_follows_writes_to_the_indices(alias):
    a = st.sparse_coo_tensor([[0, 1], [0, 1]], [1.0, 2.0])
    assert (a @ st.eye(2)).tolist() == [[1, 0], [0, 2]]
    alias(a._indices())[0, 0] = 1
    assert (a @ st.eye(2)).tolist() == [[0, 0], [1, 2]]
