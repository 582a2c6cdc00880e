# SPDX-License-Identifier: AGPL-3.0-or-later
"""nearest and product_topk give what sums in double precision and a stable sort give."""
import numpy as np
import pytest

import spiraltorch as st


def reference(queries, database, metric):
    queries, database = np.asarray(queries, float)[:, None], np.asarray(database, float)[None]
    if metric == "l2":
        return ((queries - database) ** 2).sum(-1)
    products = (queries * database).sum(-1)
    if metric == "dot":
        return -products
    with np.errstate(invalid="ignore"):
        cosines = products / np.sqrt((queries**2).sum(-1) * (database**2).sum(-1))
    return -np.nan_to_num(cosines)


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
@pytest.mark.parametrize("dtype", ["float32", "float16"])
def test_the_same_as_a_stable_sort(metric, dtype):
    random = np.random.default_rng(1)
    for cols in (1, 3, 16, 100):
        # whole numbers have exact sums, and many ties
        queries, database = (random.integers(-3, 4, (rows, cols)).astype(dtype) for rows in (9, 700))
        wanted = reference(queries, database, metric)
        values, indices = st.nearest(queries, database, 12, metric)
        assert values.shape == indices.shape == (9, 12)
        keys = values if metric == "l2" else -values
        order = np.argsort(wanted, axis=1, kind="stable")[:, :12]
        np.testing.assert_allclose(keys, np.take_along_axis(wanted, order, 1), rtol=1e-12, atol=1e-12)
        if metric != "cosine":
            assert (indices == order).all()


def test_layouts_and_lists():
    random = np.random.default_rng(2)
    database = random.normal(size=(20, 300)).astype("float32")
    whole = st.nearest(database.T[5].copy(), np.ascontiguousarray(database.T), 4)
    strided = st.nearest(database.T[5], database.T, 4)
    assert strided.indices.tolist() == whole.indices.tolist() and whole.indices.shape == (4,) and whole.indices[0] == 5
    assert st.nearest(database.T[5], database.T, 3, leave_out=[5]).indices.tolist() == whole.indices.tolist()[1:]
    among = st.nearest(database.T[5], database.T, 3, search=np.array([9, 5], "int32"))
    assert among.indices.tolist() == [5, 9, -1] and np.isnan(among.values[2])


def test_booleans_are_a_mask():
    database = np.random.default_rng(4).normal(size=(50, 6)).astype("float32")
    mask = np.arange(50) % 3 == 0
    among = st.nearest(database[0], database, 5, search=np.nonzero(mask)[0]).indices
    for given in (mask, mask.tolist(), tuple(mask)):
        assert st.nearest(database[0], database, 5, search=given).indices.tolist() == among.tolist()
        assert not mask[st.nearest(database, database, 5, leave_out=given).indices].any()
    for word in ("search", "leave_out"):
        with pytest.raises(ValueError, match=f"{word}: got 49 booleans; expected one for each of 50"):
            st.nearest(database, database, 1, **{word: mask[1:]})


def test_products():
    random = np.random.default_rng(3)
    x, weights, bias = (random.integers(-5, 6, shape).astype("float32") for shape in ((4, 8), (50, 8), (50,)))
    wanted = st.topk((x @ weights.T + bias).astype(float), 7)
    values, indices = st.product_topk(x, weights, 7, bias)
    assert values.tolist() == wanted.values.tolist() and indices.tolist() == wanted.indices.tolist()
    assert st.product_topk(x, weights, 1).values.tolist() == st.nearest(x, weights, 1, "dot").values.tolist()


TYPES = ("float64", "float32", "float16", "int8", "uint8", "int16", "uint16", "int32", "uint32")


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_all_types_and_mixtures(metric):
    random = np.random.default_rng(5)
    for case in range(60):
        theirs, ours = random.choice(TYPES, 2)
        rows, cols, queries = int(random.integers(1, 900)), int(random.choice([1, 5, 16, 70])), int(random.choice([1, 2, 8, 40]))
        database, asked = random.integers(0, 100, (rows, cols)).astype(theirs), random.integers(0, 100, (queries, cols)).astype(ours)
        if case % 3 == 0:
            database = np.asfortranarray(database)
        k = int(random.integers(1, 30))
        values, indices = st.nearest(asked, database, k, metric)
        wanted = reference(asked, database, metric)
        order = np.argsort(wanted, axis=1, kind="stable")[:, :k]
        found = min(k, rows)
        assert values.shape == (queries, k) and (indices[:, found:] == -1).all() and np.isnan(values[:, found:]).all()
        keys = values[:, :found] if metric == "l2" else -values[:, :found]
        np.testing.assert_allclose(keys, np.take_along_axis(wanted, order, 1), rtol=1e-12, atol=1e-12)
        if metric != "cosine":
            assert (indices[:, :found] == order).all()


def test_doubles_keep_all_their_digits():
    far = np.array([[100000001.0], [100000000.0], [99999999.0]])
    assert st.nearest(np.array([100000000.0]), far, 3).indices.tolist() == [1, 0, 2]
    random = np.random.default_rng(6)
    for scale, offset in ((1, 1e9), (1e-9, 1), (1e-200, 0), (1e-160, 0), (1e100, 0), (1e160, 0), (1e-30, 1e-20)):
        database = offset + scale * random.normal(size=(1000, 12))
        for queries in (database[:1] + scale / 9, database[:40]):
            for metric in ("l2", "dot", "cosine"):
                with np.errstate(all="ignore"):
                    # in the order in which the sums are defined
                    terms = {"l2": lambda q, x: (q - x) ** 2, "dot": np.multiply, "cosine": np.multiply}[metric]
                    factor = 2.0 ** -np.frexp(database.max())[1] if metric == "cosine" else 1  # a power of two changes no cosine's bits
                    first, second = queries * factor, database * factor
                    parts = [sum(terms(first[:, None, c], second[None, :, c]) for c in range(lane, 12, 8)) for lane in range(8)]
                    sums = ((parts[0] + parts[4]) + (parts[2] + parts[6])) + ((parts[1] + parts[5]) + (parts[3] + parts[7]))
                    if metric == "cosine":
                        squares = [[sum(x[:, c] ** 2 for c in range(lane, 12, 8)) for lane in range(8)] for x in (first, second)]
                        ours, theirs = (((p[0] + p[4]) + (p[2] + p[6])) + ((p[1] + p[5]) + (p[3] + p[7])) for p in squares)
                        product = ours[:, None] * theirs[None]
                        sums = np.where((ours[:, None] == 0) | (theirs[None] == 0), 0, sums / np.sqrt(product))
                order = np.argsort(sums if metric == "l2" else -sums, axis=1, kind="stable")[:, :7]
                values, indices = st.nearest(queries, database, 7, metric)
                expected = np.take_along_axis(sums, order, 1)
                assert (indices == np.where(np.isnan(expected), -1, order)).all(), (scale, offset, metric, len(queries))
                np.testing.assert_array_equal(values, expected)


def test_lists_for_each_query():
    random = np.random.default_rng(7)
    for case in range(60):
        rows, queries, k = int(random.integers(1, 2000)), int(random.choice([1, 2, 5, 50])), int(random.integers(1, 20))
        database = random.integers(-3, 4, (rows, 6)).astype(random.choice(["float32", "float64", "int8"]))
        asked = database[random.integers(0, rows, queries)]
        allowed = random.random((queries, rows)) < random.choice([0.01, 0.5, 0.95])
        lists = [np.flatnonzero(mask) for mask in allowed]
        wanted = np.where(allowed, reference(asked, database, "l2"), np.inf)
        order = np.argsort(wanted, axis=1, kind="stable")[:, :k]
        order = np.where(np.take_along_axis(allowed, order, 1), order, -1)
        order = np.pad(order, ((0, 0), (0, k - order.shape[1])), constant_values=-1)
        for words in ({"search": allowed}, {"search": lists}, {"leave_out": ~allowed}, {"search": allowed, "leave_out": ~allowed}):
            assert (st.nearest(asked, database, k, **words).indices == order).all(), (case, words)
    assert (st.nearest(database, database, 1, leave_out=np.arange(rows)[:, None]).indices[:, 0] != np.arange(rows)).all()
    with pytest.raises(ValueError, match="leave_out: got 2 lists; expected one for each query, of which there are 3"):
        st.nearest(np.zeros((3, 6)), database, 1, leave_out=[[1], [2]])


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_all_within_a_radius(metric):
    random = np.random.default_rng(8)
    for queries, rows in ((1, 5000), (3, 40), (60, 3000)):
        for dtype in ("float32", "float64", "uint8"):
            database, asked = (random.integers(0, 9, (count, 9)).astype(dtype) for count in (rows, queries))
            near = reference(asked, database, metric)
            radius = np.sort(near.ravel())[near.size // 7] * (1 if metric == "l2" else -1)
            is_near = near <= radius if metric == "l2" else -near >= radius
            if metric == "cosine":  # whose last bit is rounded in another order here
                radius, is_near = 0.7123456, -near >= 0.7123456
            found = st.within(asked, database, radius, metric)
            assert found.counts.tolist() == is_near.sum(1).tolist()
            assert found.indices.tolist() == np.nonzero(is_near)[1].tolist()
            np.testing.assert_allclose(found.values, np.abs(near[is_near]), rtol=1e-12)
    assert st.within(asked[0], database, -np.inf if metric == "l2" else np.inf, metric).counts == 0
    assert st.within(asked[0], database, np.inf if metric == "l2" else -np.inf, metric, leave_out=[3]).counts == rows - 1
    with pytest.raises(ValueError, match="radius is NaN"):
        st.within(asked, database, np.nan)


@pytest.mark.parametrize(("arguments", "error", "words"), [
    ((np.zeros((2, 3), "i8"), np.zeros((4, 3)), 1, "hamming"), TypeError, "queries: has dtype int64.*packbits"),
    ((np.zeros((2, 3), "f4"), np.zeros((4, 2), "f4"), 1), ValueError, "rows of 3 elements, and database of 2"),
    ((np.zeros((2, 3), "f4"), np.zeros(3, "f4"), 1), ValueError, "database: has 1 axes"),
    ((np.zeros((2, 3), "f4"), np.zeros((4, 3), "f4"), -1), ValueError, "k: -1"),
    ((np.zeros((2, 3), "f4"), np.zeros((4, 3), "f4"), 1, "l3"), ValueError, "metric"),
])
def test_refusals(arguments, error, words):
    with pytest.raises(error, match=words):
        st.nearest(*arguments)


def test_filters_of_uint64():
    rows, some = np.arange(8.0).reshape(4, 2), np.array([3, 1, 2], "uint64")
    assert st.nearest(rows[0], rows, 2, search=some, leave_out=some[1:2]).indices.tolist() == [2, 3]
    assert st.nearest(rows[:3], rows, 1, search=some[:, None]).indices.tolist() == [[3], [1], [2]]
    with pytest.raises(ValueError, match="leave_out: 18446744073709551615 is above"):
        st.nearest(rows[0], rows, 1, leave_out=np.array([2**64 - 1], "uint64"))


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_shards_merge_to_the_whole(metric):
    rows = np.random.default_rng(1).normal(size=(6, 3))
    rows[1] = np.nan
    shards = [st.nearest(rows[2], shard, 4, metric) for shard in (rows[:2], rows[2:])]
    merged = st.merge(shards, 4, largest=metric != "l2", nan="last", offsets=[0, 2])
    assert merged.indices.tolist() == st.nearest(rows[2], rows, 4, metric).indices.tolist()


@pytest.mark.parametrize("count", [1, 5, 300])
def test_cosines_are_right_at_any_scale(count):
    random = np.random.default_rng(9)
    queries, rows = random.normal(size=(count, 32)), random.normal(size=(3000, 32))
    rows[::50] = 0
    wanted = st.nearest(queries, rows, 3, "cosine")
    for exponents in ([0, -1000], [-600, -530, -270, 0, 270, 520, 1000]):
        first, second = (np.ldexp(x, random.choice(exponents, (len(x), 1))) for x in (queries, rows))
        for found in (st.nearest(first, second, 3, "cosine"), st.Index(second, metric="cosine").search(first, 3),
                      st.Index(second, metric="cosine").search(queries, 3), st.nearest(queries, second, 3, "cosine")):
            np.testing.assert_array_equal(found[1], wanted.indices)
            np.testing.assert_array_equal(found[0], wanted.values)


def test_a_cosine_with_a_gradient_is_right_at_any_scale():
    for dtype, scale in (("float64", 1e200), ("float64", 1e-200), ("float32", 1e30), ("float32", 1e-30)):
        rows = st.tensor(np.array([[0, scale], [3 * scale, 4 * scale]], dtype), requires_grad=True)
        assert st.nearest(st.tensor(np.array([scale, 0], dtype)), rows, 2, "cosine").values.tolist() == pytest.approx([0.6, 0])


def test_the_cosine_of_nan_with_zeros_is_nan():
    found = st.nearest([[np.nan, 1.0], [0.0, 0.0]], [[0.0, 0.0], [np.nan, 0.0]], 2, "cosine")
    assert found.indices.tolist() == [[-1, -1], [0, -1]]


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
@pytest.mark.parametrize(("count", "rows"), [(1, 9000), (3, 9000), (40, 9000), (300, 30)])
def test_queries_of_zeros_or_nan(metric, count, rows):
    random = np.random.default_rng(10)
    database = random.integers(1, 9, (rows, 32)).astype("float32")
    database[[0, 3], 5], database[4, 0] = np.nan, np.inf
    for kinds in ([0], [np.nan], [0, 1, np.nan]):
        queries = database[-1] * np.resize(kinds, (count, 1)).astype("float32")
        with np.errstate(invalid="ignore"):
            keys = reference(queries, database, "l2" if metric == "l2" else "dot")
            if metric == "cosine":
                keys = np.where(queries.any(1)[:, None], keys / np.sqrt((database.astype(float) ** 2).sum(1)), keys)
        keys[:, 2] = np.nan
        order = np.argsort(keys, axis=1, kind="stable")[:, :4]
        wanted = np.where(np.isnan(np.take_along_axis(keys, order, 1)), -1, order)
        index = st.Index(database[:20], metric=metric)
        index.add(database[20:])
        np.testing.assert_array_equal(st.nearest(queries, database, 4, metric, leave_out=[2]).indices, wanted)
        np.testing.assert_array_equal(index.search(queries, 4, leave_out=[2]).ids, wanted)
        np.testing.assert_array_equal(index.search(queries, 1, leave_out=[2]).ids, wanted[:, :1])


def test_zeros_within_a_radius():
    database = np.array([[1.0, 0], [np.nan, 0], [0, 0]])
    for metric in ("dot", "cosine"):
        assert st.within([0, 0], database, 0, metric).indices.tolist() == [0, 2]
        assert st.within([[0, 0], [np.nan, 0]], database, 1e-9, metric).counts.tolist() == [0, 0]


@pytest.mark.parametrize(("count", "rows"), [(1, 5000), (40, 5000), (300, 30)])
def test_a_product_keeps_nan_and_ranks_zeros_by_its_bias(count, rows):
    weights = np.ones((rows, 8))
    weights[1] = np.nan
    found = st.product_topk(np.full((count, 8), np.nan), weights, 2, leave_out=[0])
    assert (found.indices == [1, 2]).all() and np.isnan(found.values).all()
    assert (st.product_topk(np.zeros((count, 8)), weights, 2).indices == [0, 2]).all()
    assert (st.product_topk(np.zeros((count, 8)), weights, rows).indices[:, -1] == 1).all()
    assert (st.product_topk(np.zeros((count, 8)), weights, 1, np.arange(float(rows))).indices == rows - 1).all()


def test_a_point_with_nan_spoils_no_other_gradient():
    queries, database = (st.tensor([[np.nan], [value]], requires_grad=True) for value in (1.0, 3.0))
    found = st.nearest(queries, database, 2)
    found.values[1, 0].backward()
    assert found.indices.tolist() == [[-1, -1], [1, -1]]
    assert queries.grad.tolist() == [[0], [-4]] and database.grad.tolist() == [[0], [4]]
