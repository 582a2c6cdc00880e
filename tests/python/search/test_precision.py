# SPDX-License-Identifier: AGPL-3.0-or-later
"""A search converts 64-bit integers exactly or raises, and an index rounds only to a dtype that its user chose."""
import array

import numpy as np
import pytest

import spiraltorch as st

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
    ("i4", "i4", "i8", "bias: has dtype int64, and x int32; give both the same"),
    ("i8", "i8", "f4", "bias: has dtype float32, and x int64; give both the same")])
def test_errors_of_a_product_name_the_given_dtypes(x, weights, bias, message):
    with pytest.raises(TypeError, match=message):
        st.product_topk(np.ones(2, x), np.ones((3, 2), weights), 1, np.ones(3, bias))


@pytest.mark.parametrize("lists", [{"bias"}, {"x"}, {"weights"}, {"x", "bias"}, {"weights", "bias"}])
def test_lists_take_the_dtype_of_a_float32_product(lists):
    random = np.random.default_rng(0)
    doubles = {"x": random.normal(size=(3, 5)), "weights": random.normal(size=(40, 5)), "bias": random.normal(size=40)}
    floats = {name: each.astype("f4") for name, each in doubles.items()}
    assert_same(st.product_topk(k=4, **floats | {name: doubles[name].tolist() for name in lists}), st.product_topk(k=4, **floats))


def test_a_list_is_the_bias_of_float32_buffers():
    weights = memoryview(array.array("f", [1, 2, 3])).cast("B").cast("f", (3, 1))
    assert st.product_topk(array.array("f", [1]), weights, 1, (9, 0, -np.inf)).values.tolist() == [10]


def test_a_list_that_float32_would_spoil_is_not_rounded_for_a_product():
    x, weights, bias = np.ones(2, "f4"), np.ones((3, 2), "f4"), [date for date, in DATES]
    with pytest.raises(TypeError, match="bias: has dtype float64, and x float32; give both the same"):
        st.product_topk(x, weights, 1, bias)
    assert st.product_topk(st.tensor(x), st.tensor(weights), 1, bias).indices.tolist() == [2]
    assert st.product_topk(x.tolist(), weights.tolist(), 1, [0.1, 0, 0]).values.tolist() == [2.1]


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


@pytest.mark.parametrize("container", [list, lambda rows: [np.array(row) for row in rows], st.tensor],
                         ids=["list", "list of arrays", "tensor"])
def test_an_integer_that_would_be_rounded_is_an_error_in_any_container(container):
    exact, rounded, ones = container([[2**53], [-2**62]]), container([[0], [-2**53 - 1]]), st.ones(2, 1, dtype=st.float64)
    index = st.Index(exact)
    calls = [("queries", lambda x: st.nearest(x, exact, 1)), ("database", lambda x: st.nearest(ones, x, 1)), ("vectors", index.add),
             ("queries", index.search), ("weights", lambda x: st.product_topk(ones, x, 1)), ("x", lambda x: st.product_topk(x, ones, 1))]
    for name, call in calls:
        call(exact)
        with pytest.raises(ValueError, match=rf"^{name}: vector 1 has an integer beyond 2\*\*53"):
            call(rounded)
    assert st.nearest([1e300], [[1e300]], 1).indices.tolist() == [0]


def test_only_arrays_choose_float32():
    narrow = np.ones(2, "float32")
    assert st.Index([[35.5, 139.75]]).dtype == st.Index([narrow, [1.0, 2.0]]).dtype == st.Index([narrow, np.ones(2)]).dtype == "float64"
    assert st.Index([narrow, narrow]).dtype == st.Index([st.ones(2)]).dtype == "float32"
    dates = st.Index(DATES)
    dates.add([2460000.65])
    assert dates.search([2460000.64], 2).ids.tolist() == [3, 2]


@pytest.mark.parametrize("later", [[0, 139.767125], [[0, 0], [0, -139.767125]], np.array([[0, 0], [0, 32 + 1.1e-6]]).T,
                                   *(np.array([0, 2**24 + 1], dtype) for dtype in ("i4", "u4", "i8", "u8"))])
def test_a_float32_index_keeps_six_decimals_for_l2(later):
    index = st.Index(np.ones(2, "float32"))
    with pytest.raises(ValueError, match=r"asarray\(vectors, 'float32'\), or else rebuild .* float64"):
        index.add(later)
    assert len(index) == 1
    index.add([[32 + 0.9e-6, 2**30], [np.inf, np.nan]])
    for metric in ("dot", "cosine"):
        other = st.Index(np.ones(2, "float32"), metric=metric)
        np.testing.assert_array_equal(other.vectors(other.add(later)), np.array(later, "float32", ndmin=2))


def test_an_index_rejects_an_overflow():
    with pytest.raises(ValueError, match="dtype f32 cannot hold"):
        st.Index(np.ones(1, "float32")).add([1e39])


def test_a_float32_index_rounds_each_list_query_unless_that_moves_it_too_far():
    index = st.Index(np.array([[0.1], [5e6], [5e6 + 0.5]], "float32"))
    found = index.search([[0.1], [5e6 + 0.4], [1e39]], 1)
    assert found.ids[:2].tolist() == [[0], [2]] and found.values.tolist() == [[0], [(5e6 + 0.4 - 5000000.5) ** 2], [1e39**2]]
    assert index.within([0.1], 0).ids.tolist() == [0] and index.search(np.array([0.1]), 1).values[0] > 0
    assert st.Index(np.eye(2, dtype="float32"), metric="cosine").search([0, 1e-60], 1).ids.tolist() == [1]


@pytest.mark.parametrize("dtype", ["float16", "int8", "float64"])
def test_other_indexes_round_no_query(dtype):
    assert st.Index(np.zeros(1, dtype)).search([0.1], 1).values.tolist() == [0.1**2]


@pytest.mark.parametrize("first_pass", [False, True])
def test_a_saved_norm_of_zero_hides_no_tiny_vector(tmp_path, first_pass):
    vectors, row = np.random.default_rng(0).normal(size=(5000, 32)), 4000
    queries = vectors[row] + 0.01 * vectors[:100]
    tiny = vectors[row] * 1e-200
    vectors[[7, row]] = 0
    path = tmp_path / "tiny.index"
    st.Index(vectors, metric="cosine", first_pass=first_pass).save(path)

    # The row keeps the norm and the code of zeros. Loading does not verify so large a segment.
    saved = path.read_bytes()
    at = saved.index(vectors[row - 1].tobytes()) + tiny.nbytes
    path.write_bytes(saved[:at] + tiny.tobytes() + saved[at + tiny.nbytes:])
    vectors[row] = tiny

    index = st.Index.load(path, first_pass=first_pass)
    wanted = st.nearest(queries, vectors, 2, "cosine")
    assert (wanted.indices[:, 0] == row).all()
    assert_same(index.search(queries, 2), wanted)
    assert index.search(queries[0], 1).ids.tolist() == [row]
    assert index.within(queries, 0.99, leave_out=[0]).ids.tolist() == [row] * len(queries)
