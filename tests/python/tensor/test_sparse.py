# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sparse COO tensors agree with the dense tensors that they stand for, in values and gradients."""
import copy
import doctest
import io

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


class Graph(nn.Linear):
    def __init__(self, adjacency, persistent=True):
        super().__init__(2, 2)
        self.register_buffer("adjacency", adjacency.to_sparse(), persistent)

    def forward(self, x):
        return self.adjacency @ super().forward(x)


def saved(value, save=st.save):
    file = io.BytesIO()
    save(value, file)
    file.seek(0)
    return file


def test_a_module_converts_a_sparse_buffer():
    module = Graph(st.eye(2)).double().share_memory()
    assert module.adjacency.dtype is st.float64 and list(module.state_dict()) == ["weight", "bias", "adjacency"]
    assert list(Graph(st.eye(2), persistent=False).state_dict()) == ["weight", "bias"]


@pytest.mark.parametrize("assign", [False, True])
@pytest.mark.parametrize("weights_only", [None, False])
def test_a_sparse_buffer_survives_save_and_load(assign, weights_only):
    source, target, x = Graph(st.tensor([[0.0, 2], [3, 4]])), Graph(st.eye(2)), st.randn(2, 2)
    target(x)  # which plans the product for the old coordinates
    earlier = target.state_dict()
    target.load_state_dict(st.load(saved(source.state_dict()), weights_only=weights_only), assign=assign)
    assert target(x).equal(source(x)) and target.adjacency.is_coalesced() and earlier["adjacency"].to_dense().equal(st.eye(2))
    assert st.load(saved(source), weights_only=False)(x).equal(source(x))


def test_the_size_of_a_state_with_a_sparse_buffer():
    entries = Graph(st.eye(2)).state_dict().values()
    assert sum(each.nelement() * each.element_size() for each in entries) == 40
    assert sorted((each.ndimension(), each.itemsize) for each in entries) == [(1, 4), (2, 4), (2, 4)]


def test_a_state_may_lack_a_sparse_buffer_but_not_change_its_kind():
    module, state = Graph(st.eye(2)), nn.Linear(2, 2).state_dict()
    assert module.load_state_dict(state) == ([], []) and module.adjacency.to_dense().equal(st.eye(2))
    for name, entry, words in (("adjacency", st.eye(2), "to_sparse"), ("weight", st.eye(2).to_sparse(), "to_dense"),
                               ("adjacency", st.eye(3).to_sparse(), "shape")):
        with pytest.raises(ValueError, match=f"{name}: .*{words}"):
            module.load_state_dict({**state, name: entry})


@pytest.mark.parametrize("name", ["model.safetensors", "model.npz"])
def test_other_formats_refuse_a_sparse_buffer(name, tmp_path):
    with pytest.raises(TypeError, match="'adjacency' is sparse.*persistent=False"):
        st.save(Graph(st.eye(2)).state_dict(), tmp_path / name)
    assert not list(tmp_path.iterdir())


@pytest.mark.torch
@pytest.mark.filterwarnings("ignore:.*[Ss]parse")
def test_pytorch_exchanges_sparse_tensors():
    torch = pytest.importorskip("torch")
    for arguments in ([[1, 0, 1], [0, 1, 0]], [1.0, 2, 3], (2, 3)), ([[2, 0]], [[1, 2], [3, 4]], (3, 2)), ([[], []], [], (2, 2)):
        ours, theirs = st.sparse_coo_tensor(*arguments), torch.sparse_coo_tensor(*arguments, check_invariants=True)
        assert torch.load(saved(ours)).to_dense().tolist() == theirs.to_dense().tolist()
        for is_zip in True, False:
            found = st.load(saved(theirs, lambda x, file, is_zip=is_zip: torch.save(x, file, _use_new_zipfile_serialization=is_zip)))
            assert found.to_dense().tolist() == theirs.to_dense().tolist() and found.shape == theirs.shape
    with pytest.raises(ValueError, match="to_sparse_coo"):
        st.load(saved(torch.eye(2).to_sparse_csr(), torch.save))


@pytest.mark.parametrize(("indices", "count", "is_coalesced", "words"), [
    (st.tensor([[0, 2]]), 2, False, "outside"), (st.tensor([[0, -1]]), 2, False, "negative"), (st.tensor([[0, 1]]), 1, False, "shape"),
    (st.tensor([[1, 1]]), 2, True, "coalesced"), (st.tensor([[0.0, 1]]), 2, False, "int64"),
])
def test_a_damaged_sparse_tensor_is_not_loaded(indices, count, is_coalesced, words):
    with pytest.raises(ValueError, match=words):
        st.load(saved(st.sparse.SparseTensor(indices, st.ones(count), (2,), is_coalesced)))


def test_functional_call_takes_a_state_with_a_sparse_buffer():
    module, other, x = Graph(st.eye(2)), Graph(st.ones(2, 2)), st.randn(2, 2)
    before = module(x)
    assert st.func.functional_call(module, other.state_dict(), x, strict=True).equal(other(x)) and module(x).equal(before)


@pytest.mark.parametrize("use_buffers", [False, True])
def test_an_averaged_model_copies_a_sparse_buffer(use_buffers):
    module = Graph(st.eye(2))
    module.register_buffer("level", st.zeros(1))
    average = st.optim.swa_utils.AveragedModel(module, use_buffers=use_buffers)
    average.update_parameters(module)
    module.adjacency, module.level = st.ones(2, 2).to_sparse(), st.ones(1)
    average.update_parameters(module)
    assert average.module.adjacency.to_dense().sum() == 4 and average.module.level == (0.5 if use_buffers else 1)


def test_bilevel_takes_a_module_with_a_sparse_buffer():
    from spiraltorch.bilevel import _nested

    assert _nested.buffers(Graph(st.eye(2))) == ()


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
