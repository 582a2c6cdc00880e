# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every function with `search` or `leave_out` reads them alike, and gives the result of masking all scores."""
import types

import numpy as np
import pytest

import spiraltorch as st

RANDOM = np.random.default_rng(0)
USERS, ITEMS = (RANDOM.integers(1, 99, (rows, 6)).astype("float32") for rows in (4, 40))
SEEN = RANDOM.random((4, 40)) < 0.3


def sparse_module():
    return pytest.importorskip("scipy.sparse")


def best(scores, allowed, k):
    order = np.argsort(np.where(allowed, -scores, np.inf), kind="stable")[:, :k]
    return np.where(np.take_along_axis(np.broadcast_to(allowed, scores.shape), order, 1), order, -1)


def sorted_rows(indices, counts):
    return [sorted(row) for row in np.split(indices, counts.cumsum()[:-1])]


def of_sparse_product(**filters):
    return st.sparse_topk(sparse_module().csr_array(USERS), sparse_module().csr_array(ITEMS.T), 40, **filters).indices


TOP = {
    "nearest": lambda **filters: st.nearest(USERS, ITEMS, 40, "dot", **filters).indices,
    "index": lambda **filters: st.Index(ITEMS, metric="dot").search(USERS, 40, **filters).ids,
    "product": lambda **filters: st.product_topk(USERS, ITEMS, 40, **filters).indices,
    "tensors": lambda **filters: st.product_topk(st.tensor(USERS), st.tensor(ITEMS), 40, **filters).indices.numpy(),
    "sparse product": of_sparse_product,
}


def remaining(function, leave_out):
    """Return the sorted rows that each query has left."""
    if function == "within":
        return sorted_rows(*st.within(USERS, ITEMS, 0, "dot", leave_out=leave_out)[1:])
    if function == "candidates":
        found = st.candidates(np.zeros((4, 40)), leave_out=leave_out)
        return sorted_rows(found.tokens, found.counts)
    return [sorted(row[row >= 0]) for row in TOP[function](leave_out=leave_out)]


def assert_leaves_out(function, given, mask=SEEN):
    assert remaining(function, given) == [np.flatnonzero(~row).tolist() for row in np.broadcast_to(mask, SEEN.shape)]


each_function = pytest.mark.parametrize("function", [*TOP, "within", "candidates"])


@each_function
def test_every_scipy_format(function):
    sparse = sparse_module()
    for matrix in (sparse.csr_array(SEEN), sparse.csr_matrix(SEEN * -2.5)):
        for layout in ("csr", "csc", "coo", "lil", "dok", "dia"):
            assert_leaves_out(function, matrix.asformat(layout))
        assert_leaves_out(function, matrix.tobsr((2, 2)))
        assert_leaves_out(function, [matrix[[row]] for row in range(4)])
    assert_leaves_out(function, sparse.coo_array(SEEN[1]), SEEN[1])
    assert_leaves_out(function, sparse.csr_array(SEEN.shape), False)


@each_function
@pytest.mark.parametrize("library", ["torch", "spiraltorch"])
@pytest.mark.filterwarnings("ignore:Sparse .* tensor support is in beta")
def test_sparse_tensors(function, library):
    torch = pytest.importorskip(library)
    for dense in (torch.tensor(SEEN), torch.tensor(SEEN * 2.0, requires_grad=True)):
        assert_leaves_out(function, dense.to_sparse())
        assert_leaves_out(function, dense[2].to_sparse(), SEEN[2])
        for other in (dense.to_sparse_csr(), dense.to_sparse_csc()) if library == "torch" else ():
            assert_leaves_out(function, other)
        if library == "torch":
            assert_leaves_out(function, dense.to_sparse_bsr((2, 2)))
    held_out = torch.sparse_coo_tensor([[0, 1], [5, 6]], [1.0, 0.0], SEEN.shape)
    with pytest.raises(ValueError, match="leave_out: stores a 0.*for a tensor"):
        remaining(function, held_out)
    assert_leaves_out(function, held_out.to(torch.bool), np.arange(160).reshape(4, 40) == 5)


@each_function
def test_stored_booleans_decide_and_stored_zeros_raise(function):
    everything = sparse_module().csr_array(np.ones(SEEN.shape, bool))
    everything.data[:] = SEEN.ravel()
    assert_leaves_out(function, everything)
    ratings = everything.astype("float32")
    canceling = sparse_module().csr_array(([2, -2], [7, 7], [0, 2, 2, 2, 2]), SEEN.shape)
    for matrix in (ratings, canceling):
        with pytest.raises(ValueError, match=r"leave_out: stores a 0.*eliminate_zeros\(\).*data\[:\] = 1"):
            remaining(function, matrix)
    assert everything.nnz == ratings.nnz == SEEN.size and canceling.nnz == 2


@each_function
def test_padding_in_an_array_is_ignored(function):
    padded = TOP["nearest"](search=SEEN)
    for given in (padded, padded.astype("int8"), list(padded), st.tensor(padded)):
        assert_leaves_out(function, given)
    assert_leaves_out(function, np.array([-1]), False)
    for given in ([-1], [[0], [], [3, -1], []]) if function != "index" else ():
        with pytest.raises(ValueError, match="leave_out: a list has -1; give 39 for the last one"):
            remaining(function, given)


@each_function
def test_integers_that_look_like_a_mask_raise(function):
    barely = np.r_[[0] * 21, 2:21]
    for given in (SEEN.astype("uint8"), SEEN * 5, SEEN.astype(int).tolist(), SEEN[0].astype(int), barely):
        with pytest.raises(ValueError, match=r"leave_out: looks like a mask.*astype\(bool\).*numpy.unique"):
            remaining(function, given)
    for rows in (np.r_[[0] * 20, 2:22], barely[:39], RANDOM.integers(0, 39, 40)):
        assert_leaves_out(function, rows, np.isin(np.arange(40), rows))


def test_short_lists_are_no_masks():
    assert st.nearest([0.0], [[1.0], [2.0]], 2, search=[1, 1]).indices.tolist() == [1, -1]
    assert st.nearest([[0.0]] * 2, [[1.0], [2.0], [3.0]], 1, search=[[1, 0, 2], [0, 1, 2]]).indices.tolist() == [[0], [0]]
    assert st.nearest([[0.0]] * 2, [[1.0], [2.0], [3.0]], 1, search=[[1, 1], [0, 0, 0, 0]]).indices.tolist() == [[1], [0]]


def test_an_index_takes_no_mask_as_ids():
    index, mask = st.Index(ITEMS), SEEN[0].astype(int)
    index.remove([39])  # a mask by id is now longer than the index
    for call in (index.remove, index.filter):
        with pytest.raises(ValueError, match="ids: looks like a mask"):
            call(mask)
    assert len(index) == 39
    assert st.Index(ITEMS[:3], list("abc")).search(USERS[0], 1, search=["b"] * 3).ids.tolist() == ["b"]


def test_a_reusable_filter_of_one_sparse_row():
    index, seen = st.Index(ITEMS, metric="dot"), sparse_module().csr_matrix(SEEN)
    np.testing.assert_array_equal(index.search(USERS, 40, search=index.filter(seen[1])).ids, TOP["nearest"](search=SEEN[1]))
    with pytest.raises(TypeError, match="ids: is a sparse matrix of 4 rows"):
        index.filter(seen)
    with pytest.raises(TypeError, match="ids of this index are text"):
        st.Index(USERS, list("abcd")).search(USERS, leave_out=seen)


@pytest.mark.parametrize(("rows", "changes", "words"), [
    (np.s_[:1], {}, "got 1 lists; expected one for each query"),
    (np.s_[:, :7], {}, "has 7 columns; expected 40"),
    (np.s_[:], {"indptr": [0, 2, 1, 3, 4]}, "indptr"),
    (np.s_[:], {"indptr": [0, 1, 2, 3, 5]}, "indptr"),
    (np.s_[:], {"indices": [0, 1, 2, 40]}, "is 40"),
])
def test_malformed_sparse_matrices(rows, changes, words):
    matrix = sparse_module().csr_array(np.eye(4, 40)[rows])
    for name, numbers in changes.items():
        setattr(matrix, name, np.array(numbers))
    with pytest.raises(ValueError, match=words):
        st.nearest(USERS, ITEMS, 1, leave_out=matrix)


@pytest.mark.parametrize("function", [name for name in TOP if name != "index"])
def test_both_filters_in_every_dense_form(function):
    allowed = RANDOM.random(SEEN.shape) < 0.7

    def forms(mask):
        lists = [np.flatnonzero(row) for row in mask]
        return [(None, None), (mask, mask), (np.asfortranarray(mask), mask), (lists, mask), (mask[0], mask[0]),
                (lists[0], mask[0]), ([], False)]

    for search, searched in forms(allowed):
        for leave_out, left_out in forms(SEEN):
            passes = np.logical_and(True if search is None else searched, np.logical_not(left_out))
            np.testing.assert_array_equal(TOP[function](search=search, leave_out=leave_out), best(USERS @ ITEMS.T, passes, 40))


@pytest.mark.parametrize("form", [np.asarray, lambda mask: [np.flatnonzero(row) for row in mask]], ids=["masks", "lists"])
def test_each_batch_of_queries_has_its_own_filters(form):
    random, rows = np.random.default_rng(2), 2048  # a batch has at most 2**20 results, so here 512 queries
    queries, database = (random.integers(1, 99, (count, 3)).astype("float32") for count in (520, rows))
    search, leave_out = random.random((2, len(queries), rows)) < 0.2
    found = st.nearest(queries, database, rows, "dot", search=form(search), leave_out=form(leave_out))
    np.testing.assert_array_equal(found.indices, best(queries @ database.T, search & ~leave_out, rows))


@pytest.mark.parametrize(("columns", "density"), [(3000, 0.002), (3000, 0.2), (5_000_000, 2e-6)], ids=["listed", "scanned", "renumbered"])
@pytest.mark.parametrize("dtype", ["float32", "float64"])
def test_filters_of_a_sparse_product(columns, density, dtype):
    sparse, random = sparse_module(), np.random.default_rng(1)
    count = round(20 * columns * density)
    a = sparse.csr_array(random.integers(0, 3, (6, 20)).astype(dtype))
    b = sparse.csr_array((random.integers(1, 9, count).astype(dtype), (random.integers(0, 20, count), random.integers(0, columns, count))),
                         (20, columns))
    used = np.unique(np.r_[b.indices, 0, columns - 1])
    scores = (a @ b[:, used]).toarray()
    chosen = random.random(scores.shape) < 0.5
    mask = np.zeros((6, columns), bool)
    mask[:, used] = chosen
    for given, rows in ((mask, chosen), (mask[0], chosen[0]), ([used[row] for row in chosen], chosen), (used[chosen[0]], chosen[0])):
        for name, allowed in (("search", rows), ("leave_out", ~rows)):
            wanted = best(scores, allowed & (scores > 0), 7)
            np.testing.assert_array_equal(st.sparse_topk(a, b, 7, **{name: given}).indices, np.where(wanted < 0, -1, used[wanted]))
    dropped = random.random(scores.shape) < 0.3
    search, leave_out = ([used[row] for row in each] for each in (chosen, dropped))
    wanted = best(scores, chosen & ~dropped & (scores > 0), 7)
    found = st.sparse_topk(a, b, 7, search=search, leave_out=leave_out)
    np.testing.assert_array_equal(found.indices, np.where(wanted < 0, -1, used[wanted]))
    with pytest.raises(ValueError, match=rf"search\[0\] is {columns}"):
        st.sparse_topk(a, b, 7, search=[columns])


def test_a_filtered_product_of_tensors_has_the_gradient_of_its_results():
    x, weights, bias = (st.tensor(each, requires_grad=True) for each in (USERS.reshape(2, 2, 6), ITEMS, ITEMS[:, 0].copy()))
    allowed = SEEN.reshape(2, 2, 40)
    values, indices = st.product_topk(x, weights, 40, bias, search=allowed)
    whole = x @ weights.T + bias
    np.testing.assert_array_equal(indices.numpy().reshape(4, 40), best(whole.detach().numpy().reshape(4, 40), SEEN, 40))
    assert values.dtype is st.float32 and values.isnan().tolist() == (indices < 0).tolist()
    ours, theirs = (st.autograd.grad(each.square().sum(), (x, weights, bias)) for each in (values[indices >= 0], whole[st.tensor(allowed)]))
    for found, wanted in zip(ours, theirs, strict=True):
        np.testing.assert_allclose(found.numpy(), wanted.numpy(), 1e-5)


@pytest.mark.parametrize("mapping", [dict, types.MappingProxyType])
def test_a_dict_is_no_filter_and_no_list_of_ids(mapping):
    index, flags = st.Index(ITEMS), mapping({0: False, 1: True})
    calls = [lambda: index.search(USERS, 1, search=flags), lambda: index.search(USERS, 1, leave_out=[flags] * 4),
             lambda: index.within(USERS, 1, leave_out=flags), lambda: index.filter(flags), lambda: index.remove(flags),
             lambda: index.contains(flags), lambda: index.add(USERS[:2], flags, replace=True), lambda: st.Index(USERS[:2], ids=flags)]
    for call in calls:
        with pytest.raises(TypeError, match="is a dict"):
            call()
    with pytest.raises(TypeError):
        st.nearest(USERS, ITEMS, 1, search=flags)
    assert len(index) == 40 and sorted(index.search(USERS[0], 2, search=flags.keys()).ids) == [0, 1]
