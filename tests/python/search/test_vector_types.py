# SPDX-License-Identifier: AGPL-3.0-or-later
"""Narrow rows and few queries give the bits of a float64 search, and packed bits give their Hamming distances."""
import numpy as np
import pytest

import spiraltorch as st


def assert_same(found, wanted):
    np.testing.assert_array_equal(found[1], wanted[1])
    assert np.asarray(found[0]).tobytes() == np.asarray(wanted[0]).tobytes()


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
@pytest.mark.parametrize("dtype", ["float32", "float16", "int8", "uint8"])
def test_every_form_of_query(metric, dtype):
    random = np.random.default_rng(3)
    low = 0 if dtype == "uint8" else -128
    for cols in (15, 32, 47, 300):
        database = random.integers(low, low + 256, (700, cols)).astype(dtype)
        queries = random.integers(-255, 256, (30, cols)).astype("float64")
        queries[1::4] += 0.5  # floats
        queries[2::8] += 1e-9  # not even float32
        queries[3], queries[7, 0], queries[11, 0] = 0, 256, np.nan
        for kind in ("float32", "float64"):
            wanted = st.nearest(queries.astype(kind), database.astype("float64"), 5, metric)
            for count in (1, 2, 3, 5, 12, 24):
                assert_same(st.nearest(queries[:count].astype(kind), database, 5, metric), [part[:count] for part in wanted])


@pytest.mark.parametrize("cols", [2**14, 2**17])
def test_integer_sums_do_not_overflow(cols):
    database = np.full((40, cols), 255, "uint8")
    database[np.arange(40), np.arange(40)] = np.arange(40)[::-1]
    found = st.nearest(np.full(cols, -255, "int16"), database, 2)
    assert found.indices.tolist() == [39, 38] and found.values[0] == (cols - 1) * 510**2 + 255**2


def test_few_queries_among_many_copies():
    database = np.tile(np.random.default_rng(4).normal(size=(3, 40)).astype("float32"), (3000, 1))
    found = st.nearest(database[:6], database, 3, leave_out=[[0], [], [2, 5, 8], [], [], []])
    assert found.indices.tolist() == [[3, 6, 9], [1, 4, 7], [11, 14, 17], [0, 3, 6], [1, 4, 7], [2, 5, 8]]


@pytest.mark.parametrize(("row_scale", "query_scale"), [(1e-22, 3e-23), (1e-30, 1e-16), (1e-3, 1e-44), (1e-44, 1e-3)])
def test_dot_products_that_underflow_in_float32(row_scale, query_scale):
    random = np.random.default_rng(5)
    database = (random.random((6400, 128)) * row_scale).astype("float32")
    database[::100] = -0.9  # these rows and the first query keep the others from being scaled up
    queries = np.array([np.full(128, 0.9), random.random(128) * query_scale], "float32")
    wanted = np.argsort(-database.astype("float64") @ queries[1].astype("float64"))[:10]
    assert st.nearest(queries, database, 10, "dot").indices[1].tolist() == wanted.tolist()


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_few_queries_with_outliers_in_some_rows_and_queries(metric):
    random = np.random.default_rng(6)
    database = (random.normal(size=(5003, 130)) * 10.0 ** random.choice([0, -20, 14, 30], (5003, 1), p=[0.97, 0.01, 0.01, 0.01]))
    database[random.integers(5003, size=100), 3] = np.nan
    database = database.astype("float32")
    queries = database[np.argsort(np.abs(database[:, 0]))[np.r_[0:5003:250, -1, -70, 5]]]
    wanted = st.nearest(np.tile(queries, (2, 1)), database, 70, metric)  # enough queries for panels
    for count in (1, 5, 24):
        assert_same(st.nearest(queries[-count:], database, 70, metric), [part[-count:] for part in wanted])


def distances_of(queries, database):
    return np.unpackbits(queries[:, None] ^ database, axis=-1).sum(-1).astype("float64")


def lowest(distances, k):
    order = distances.argsort(axis=1, kind="stable")[:, :k]
    return np.take_along_axis(distances, order, 1), order


@pytest.mark.parametrize("size", [1, 4, 7, 8, 16, 32, 45, 48, 64, 96, 128, 131])
def test_hamming(size):
    random = np.random.default_rng(size)
    database, queries = (random.integers(0, 256, (rows, size), dtype="uint8") for rows in (4500, 5))
    distances = distances_of(queries, database)
    wanted = lowest(distances, 7)
    assert_same(st.nearest(queries, database, 7, "hamming"), wanted)
    assert_same(st.nearest(queries.view("int8"), database.view("int8"), 7, "hamming"), wanted)
    assert_same(st.nearest(np.asfortranarray(queries), np.asfortranarray(database), 7, "hamming"), wanted)
    assert_same(st.nearest(queries, database[::-1], 7, "hamming"), lowest(distances[:, ::-1], 7))


@pytest.mark.parametrize("count", [3, 1100])
def test_hamming_with_filters_and_a_radius(count):
    random = np.random.default_rng(5)
    database, queries = (random.integers(0, 256, (rows, 2), dtype="uint8") for rows in (500, count))
    distances = distances_of(queries, database)
    for share in (0.08, 0.7):
        allowed = random.random(distances.shape) < share
        wanted = lowest(np.where(allowed, distances, np.inf), 4)
        assert_same(st.nearest(queries, database, 4, "hamming", search=allowed), wanted)
        assert_same(st.nearest(queries, database, 4, "hamming", leave_out=~allowed), wanted)
    for radius in (-1, 0, 4, 4.5, np.inf):
        found, near = st.within(queries, database, radius, "hamming"), distances <= radius
        assert_same(found, (distances[near], near.nonzero()[1]))


def test_an_index_of_bits(tmp_path):
    database = np.random.default_rng(6).integers(0, 256, (200, 6), dtype="uint8")
    index = st.Index(database[:150], metric="hamming")
    index.add(database[150:].tolist())
    index.remove(0)
    index.save(tmp_path / "bits.index")
    wanted = st.nearest(database[:3], database, 4, "hamming", leave_out=[0])
    assert_same(st.Index.load(tmp_path / "bits.index", check=True).search(database[:3].tolist(), 4), wanted)
    tensor = st.tensor(database, dtype=st.uint8)
    assert st.nearest(tensor[:3], tensor, 4, "hamming", leave_out=[0]).values.tolist() == wanted.values.tolist()


@pytest.mark.parametrize("switch", ["+", "-"])
def test_panels_of_bits_in_an_index_of_many_saves(tmp_path, monkeypatch, switch):
    """Loading leaves the rows of small saves scattered over the file, if they are more than a megabyte together."""
    random = np.random.default_rng(7)
    database, queries = (random.integers(0, 256, (rows, 500), dtype="uint8") for rows in (2400, 6))
    index = st.Index(database[:100], metric="hamming")
    for first in range(100, len(database), 100):
        index.save(tmp_path / "bits.index")
        index.add(database[first:first + 100])
    index.remove(1111)
    index.save(tmp_path / "bits.index")
    distances = distances_of(queries, database)
    distances[:, 1111] = np.inf

    def check(index):
        assert_same(index.search(queries, 9), lowest(distances, 9))
        assert_same(index.search(queries, 9, leave_out=np.arange(600)), lowest(np.where(np.arange(2400) < 600, np.inf, distances), 9))
        assert_same(index.within(queries, 1950), (distances[distances <= 1950], (distances <= 1950).nonzero()[1]))

    monkeypatch.setenv("ST_METHODS", f"{switch}nearest/bit_panels")
    has_panels = switch == "+" and "avx" in st.explain(np.zeros(1000), 10, device="cpu").kernel
    for searched in (index, st.Index.load(tmp_path / "bits.index")):
        assert ("nearest/bit_panels" in st._engine.trace(lambda searched=searched: check(searched))["paths"]) == has_panels


BITS = np.zeros((2, 4), "uint8")


@pytest.mark.parametrize(("call", "words"), [
    (lambda: st.nearest(BITS, BITS.astype("float32"), 1, "hamming"), "vectors have dtype f32; pack their bits"),
    (lambda: st.nearest(BITS.view("int8"), BITS, 1, "hamming"), "queries have dtype i8"),
    (lambda: st.Index(BITS.astype("int32"), metric="hamming"), "pack their bits"),
    (lambda: st.Index(BITS, metric="hamming").add(BITS.view("int8")), "dtype is i8"),
    (lambda: st.Index([[1, 256]], metric="hamming"), "integers from 0 to 255"),
])
def test_hamming_needs_packed_bits(call, words):
    with pytest.raises(ValueError, match=words):
        call()


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
def test_one_query_on_a_database_that_is_read_as_several_streams(metric):
    """Copies of the nearest rows are in different streams, so they are not read in the order of their numbers."""
    random = np.random.default_rng(5)
    database = random.standard_normal((45_001, 96), "float32")
    query = 3 * database[-1]
    database[random.integers(0, len(database), 300)] = query
    database[random.integers(0, len(database), 30), 0] = np.nan
    wanted = st.nearest(query, database.astype("float64"), 20, metric)
    assert_same(st.nearest(query, database, 20, metric), wanted)
    assert_same(st.Index(database, metric=metric).search(query, 20), wanted)


@pytest.mark.parametrize("dtype", ["float16", "uint8"])
def test_a_query_that_float32_would_move_toward_other_rows(dtype):
    rows, query = np.zeros((500, 64), dtype), np.zeros(64)
    rows[:, :3], rows[-1, :3] = 200, 201
    query[:3] = 200.5 + np.array([0.49, 0.49, -0.51]) * 2.0**-16  # the spacing of float32 there
    assert (query - 200.5)[:3].sum() > 0 > (query.astype("float32") - 200.5)[:3].sum()
    assert st.nearest(query, rows, 1).indices.tolist() == [499]
