# SPDX-License-Identifier: AGPL-3.0-or-later
"""A search converts 64-bit integers exactly or raises, and an index warns when float32 is too coarse."""
import array
import pickle
import warnings

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch._search.precision import is_float32_too_coarse

DATES = [[2460000.50], [2460000.55], [2460000.60]]


def assert_same(found, wanted):
    for ours, theirs in zip(found, wanted, strict=True):
        np.testing.assert_array_equal(ours, theirs, strict=True)


@pytest.mark.parametrize("dtype", ["i8", "u8", ">i8"])
@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_64_bit_integers_are_searched_as_float64(dtype, metric):
    points = (np.random.default_rng(0).integers(0, 99, (40, 6)) + 2**40).astype(dtype)
    for database in (points, points.T, points[::-2, 1::2], np.broadcast_to(points[0], (5, 6))):
        exact, index = database.astype("f8"), st.Index(database, metric=metric)
        assert index.dtype == "float64"
        for rows in (slice(3), 2, slice(0)):
            wanted = st.nearest(exact[rows], exact, 4, metric)
            assert_same(st.nearest(database[rows], database, 4, metric), wanted)
            assert_same(st.nearest(exact[rows], database, 4, metric), wanted)
            assert_same(index.search(database[rows], 4), wanted)
            assert_same(st.within(database[rows], database, 900, metric), st.within(exact[rows], exact, 900, metric))
            assert_same(index.within(database[rows], 900), st.within(exact[rows], exact, 900, metric))


def test_other_containers_of_64_bit_integers():
    points = np.argwhere(np.eye(4)) + 2**30
    assert st.nearest(array.array("q", points[2].tolist()), points, 1).indices.tolist() == [2]
    assert st.product_topk(points[0], np.array([[1, 0], [0, 1]]), 1, np.array([0, 1])).indices.tolist() == [1]
    for sign in (1, -1):
        found = st.nearest(st.tensor(sign * points[2]), st.tensor(sign * points), 2)
        assert found.indices.tolist() == [2, 1] and found.values.tolist() == [0, 2] and found.values.dtype == st.float32
    frame = pytest.importorskip("pandas").DataFrame(points, columns=["y", "x"])
    assert st.nearest(frame, frame, 1).indices.ravel().tolist() == [0, 1, 2, 3]


@pytest.mark.parametrize(("x", "weights", "bias", "message"), [
    ("i8", "f4", "f4", "x has dtype int64, and weights float32"), ("f4", "u8", "f4", "x has dtype float32, and weights uint64"),
    ("i4", "i4", "i8", "bias: has dtype int64, and x int32"), ("i8", "i8", "f4", "bias: has dtype float32, and x int64")])
def test_errors_of_a_product_name_the_given_dtypes(x, weights, bias, message):
    with pytest.raises(TypeError, match=message):
        st.product_topk(np.ones(2, x), np.ones((3, 2), weights), 1, np.ones(3, bias))


def test_a_64_bit_bias_with_two_axes_is_refused_for_its_shape():
    with pytest.raises(ValueError, match="bias: expected one axis"):
        st.product_topk(np.ones(2, "i8"), np.ones((3, 2), "i8"), 1, np.ones((3, 1), "i8"))


@pytest.mark.parametrize("container", [list, np.array])
def test_a_float32_tensor_does_not_round_the_other_argument(container):
    dates, query = [[2460000.6], [2460000.55], [2460000.51]], st.tensor([2460000.5], requires_grad=True)
    found = st.nearest(query, container(dates), 2)
    assert found.indices.tolist() == [2, 1] and found.values.dtype == st.float32
    assert found.values.tolist() == pytest.approx([0.01**2, 0.05**2])

    found.values[0].backward()
    assert query.grad.tolist() == pytest.approx([-0.02])
    assert st.nearest(container([2**30 + 65]), st.tensor([[2.0**30], [2.0**30 + 128]]), 2).values.tolist() == [63**2, 65**2]


@pytest.mark.parametrize("requires_grad", [False, True])
@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_a_tensor_finds_the_rows_that_an_array_finds(metric, requires_grad):
    longitudes = np.array([139.7, 35.68]) + 0.001 * np.random.default_rng(0).random((2, 300, 2))
    narrow, wide = longitudes[0].astype("float32"), longitudes[1]
    tensor = st.tensor(narrow, requires_grad=requires_grad)
    for found, expected in ((st.nearest(tensor, wide, 3, metric), st.nearest(narrow, wide, 3, metric)),
                            (st.nearest(wide, tensor, 3, metric), st.nearest(wide, narrow, 3, metric))):
        assert found.indices.tolist() == expected.indices.tolist()
        assert found.values.dtype is st.float32 and found.values.requires_grad == requires_grad
        np.testing.assert_allclose(found.values.tolist(), expected.values, 1e-6)


@pytest.mark.parametrize("dtype", ["bool", "uint8", "int32", "int64", "float16", "bfloat16", "float32", "float64"])
def test_a_database_of_any_dtype_gives_the_query_its_gradient(dtype):
    query = st.tensor([0.25, 1.0], requires_grad=True)
    found = st.nearest(query, st.tensor([[1, 1], [0, 1]], dtype=dtype), 3)
    found.values[0].backward()
    assert found.indices.tolist() == [1, 0, -1] and found.values[:2].tolist() == [0.0625, 0.5625] and found.values[2].isnan()
    assert query.grad.tolist() == [0.5, 0]


def test_an_empty_database_pads_a_query_that_needs_a_gradient():
    for database in np.empty((0, 2)), st.zeros(0, 2, requires_grad=True):
        assert st.nearest(st.ones(2, requires_grad=True), database, 1).values.isnan().tolist() == [True]


def test_the_engine_reads_the_database_in_place(monkeypatch):
    database, given = st.ones(5, 2, requires_grad=True), []
    search = st._engine.nearest
    monkeypatch.setattr(st._engine, "nearest", lambda *args, **keywords: given.append(args[1]) or search(*args, **keywords))
    search(np.ones(2), database, 1)
    assert given[0].dtype == "float32" and np.shares_memory(given[0], database.numpy())


@pytest.mark.parametrize("container", [list, np.array])
def test_a_float32_tensor_does_not_round_the_weights_or_bias_of_a_product(container):
    x = st.tensor([1.0], requires_grad=True)
    found = st.product_topk(x, container([[2**30], [2**30 + 1], [2**30 + 2]]), 2)
    assert found.indices.tolist() == [2, 1] and found.values.dtype == st.float32
    assert st.product_topk(x, st.ones(3, 1), 1, container([2460000.51, 2460000.6, 2460000.55])).indices.tolist() == [1]

    found.values[0].backward()
    assert x.grad.tolist() == [2.0**30]


@pytest.mark.parametrize("container", [list, np.array, np.longdouble])
def test_a_float32_tensor_does_not_make_the_other_argument_infinite(container):
    found = st.nearest(st.tensor([1.0, 0]), container([[1e39, 1e39], [1e39, 0]]), 1, "cosine")
    assert found.indices.tolist() == [1] and found.values.tolist() == [1]

    found = st.product_topk(st.tensor([1e-10]), container([[1e39], [3e39]]), 1)
    assert found.indices.tolist() == [1] and found.values.tolist() == pytest.approx([3e29])


@pytest.mark.parametrize("container", [np.array, st.tensor])
def test_a_batch_of_large_integers_is_not_rounded_in_a_product(container):
    assert st.product_topk(container([[[2**30, 2**30 + 1]]]), st.eye(2), 1).indices.tolist() == [[[1]]]


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_a_tensor_gets_padding_from_an_empty_database(metric):
    found = st.nearest(st.ones(3, 2), np.empty((0, 2), "f4"), 2, metric)
    assert found.indices.tolist() == [[-1, -1]] * 3 and found.values.isnan().all() and found.values.shape == (3, 2)


@pytest.mark.parametrize(("dtype", "number"), [("i8", 2**53 + 1), ("i8", -2**53 - 1), ("i8", 2**63 - 1), ("u8", 2**64 - 1)])
def test_an_integer_that_would_be_rounded_is_an_error(dtype, number):
    exact, rounded = np.array([[2**53], [2**62]], dtype), np.array([[0], [number]], dtype)
    index = st.Index(exact)
    for name, call in (("queries", lambda: st.nearest(rounded, exact, 1)), ("database", lambda: st.within(exact, rounded, 1)),
                       ("vectors", lambda: index.add(rounded)), ("queries", lambda: index.search(rounded))):
        with pytest.raises(ValueError, match=rf"{name}: vector 1 has an integer beyond 2\*\*53"):
            call()
    assert len(index) == 2


def test_hamming_takes_no_64_bit_integers():
    index = st.Index(np.zeros((2, 8), "u1"), metric="hamming")
    for call in (index.add, index.search):
        with pytest.raises(TypeError, match="has dtype int64, but 'hamming' takes bits"):
            call(np.zeros(8, "i8"))


def test_lists_that_float32_moves_warn_at_the_callers_line():
    with pytest.warns(st.PrecisionWarning, match="vectors: .* from a float64 array") as caught:
        assert st.Index(DATES).dtype == "float32"
    assert [each.filename for each in caught] == [__file__]
    assert type(pickle.loads(pickle.dumps(caught[0].message))) is st.PrecisionWarning


@pytest.mark.parametrize("later", [[0, 5123456.3], [[0, 0], [0, -5123456.3]], np.array([[0, 0], [0, 5123456.3]]).T,
                                   *(np.array([0, 2**24 + 1], dtype) for dtype in ("i4", "u4", "i8", "u8"))])
def test_later_vectors_warn_before_they_are_added(later):
    index = st.Index([[1.0, 2.0]])
    with warnings.catch_warnings(action="error"), pytest.raises(st.PrecisionWarning):
        index.add(later)
    assert len(index) == 1


def test_an_index_rejects_an_overflow_without_a_warning():
    index = st.Index([[1.0]])
    with warnings.catch_warnings(action="error"), pytest.raises(ValueError, match="dtype f32 cannot hold"):
        index.add(np.array([[1e39]]))


@pytest.mark.parametrize(("number", "is_too_coarse"), [(1e39, True), (-1e39, True), (2.0**127, False), (np.inf, False), (np.nan, False)])
def test_only_a_finite_number_overflows_float32(number, is_too_coarse):
    assert is_float32_too_coarse(np.array([number])) == is_too_coarse


def test_a_loop_shows_the_warning_once():
    index = st.Index()
    with warnings.catch_warnings(record=True, action="default") as caught:
        for day in range(20):
            index.add([2460000.3 + day])
    assert len(caught) == 1 and len(index) == 20


def test_queries_warn_if_they_are_rounded():
    index = st.Index([[5e6], [5e6 + 1]])
    for call in (index.search, index.within):
        with pytest.warns(st.PrecisionWarning, match="queries: .* pass a float64 array"):
            call([5e6 + 0.6], 1)
    with warnings.catch_warnings(action="error"):
        assert index.search(np.array([5e6 + 0.6]), 1).ids.tolist() == [1]


@pytest.mark.filterwarnings("error")
def test_what_does_not_warn():
    embeddings = 100 * np.random.default_rng(0).normal(size=(50, 64))
    index = st.Index(embeddings.tolist())
    index.add(embeddings)
    index.search(embeddings.tolist())

    st.Index([[1e6, 2**24, 32767.999, np.inf, np.nan]]).add([1e6, 2**30, -32767.999, -np.inf, np.nan])

    dates = st.Index(np.array(DATES))
    dates.add([2460000.65])
    assert dates.search([2460000.64], 2).ids.tolist() == [3, 2]
