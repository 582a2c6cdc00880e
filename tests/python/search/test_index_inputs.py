# SPDX-License-Identifier: AGPL-3.0-or-later
"""An index takes what services have: lists, other dtypes, hashed ids, reusable filters and sparse matrices."""
import copy
import json
import threading

import numpy as np
import pytest

import spiraltorch as st

VECTORS = np.random.default_rng(7).normal(size=(300, 9)).astype("float32")


def assert_same(found, wanted):
    np.testing.assert_array_equal(found[0], wanted[0])
    np.testing.assert_array_equal(found[1], wanted[1])


@pytest.mark.parametrize("dtype", ["float64", "float32"])
def test_an_index_of_lists(dtype):
    rows = json.loads(json.dumps((VECTORS.astype("float64") / 3).tolist()))
    index = st.Index(rows[:200] if dtype == "float64" else list(np.array(rows[:200], dtype)))
    assert index.add(rows[200]).tolist() == [200] and index.add(tuple(map(tuple, rows[201:]))).dtype == "int64"
    assert index.add([]).tolist() == [] and dtype in repr(index)
    array = np.array(rows, dtype)
    assert_same(index.search(rows[:4], 3), st.nearest(array[:4], array, 3))
    assert_same(index.search(list(array[:4]), 3), st.nearest(array[:4], array, 3))
    found = index.search(rows[5], 1)
    assert isinstance(found.ids, np.ndarray) and found.ids.tolist() == [5] and found.values.tolist() == [0]
    assert st.Index([[1, 2], [3, 4]], ["a", "b"]).search([3, 4], 1).ids.tolist() == ["b"]


def test_lists_keep_the_precision_of_a_wide_index():
    index = st.Index(np.array([[0.1]]))
    index.add([0.1 + 1e-12])
    assert index.search([0.1 + 1e-12], 2).ids.tolist() == [1, 0]


@pytest.mark.parametrize("dtype", ["float16", "float32", "float64"])
def test_vectors_are_rounded_to_the_dtype_of_the_index(dtype):
    halves = np.arange(0x7c00, dtype="uint16").view("float16").astype("float64")
    ties = (halves[1:] + halves[:-1]) / 2
    numbers = np.r_[ties, np.nextafter(ties, 0), -np.nextafter(ties, 1e9), 65519.9, 1e-300, np.inf, np.nan]
    index = st.Index(np.zeros(len(numbers), dtype), metric="cosine")
    index.add(numbers)
    index.add(np.repeat(numbers.astype("float32"), 2)[::2])
    np.testing.assert_array_equal(index[1], numbers.astype(dtype))
    np.testing.assert_array_equal(index[2], numbers.astype("float32").astype(dtype))


@pytest.mark.parametrize("metric", ["l2", "cosine"])
@pytest.mark.parametrize("dtype", ["float16", "float32"])
def test_converted_vectors_are_searched_as_stored(metric, dtype):
    wide = VECTORS.astype("float64") / 3
    index = st.Index(wide[:1].astype(dtype), metric=metric)
    index.add(wide[1:])
    assert_same(index.search(VECTORS[:5], 4), st.nearest(VECTORS[:5], wide.astype(dtype), 4, metric))


@pytest.mark.parametrize(("dtype", "held", "not_held"), [("float16", 65504, 65520), ("float32", -2.0**127, -1e39), ("int8", -128, 128),
                                                         ("uint8", 255, -1), ("int16", 7, 0.5), ("uint32", 2**32 - 1, np.nan)])
def test_a_number_that_the_dtype_cannot_hold(dtype, held, not_held):
    index = st.Index(np.zeros(2, dtype))
    with pytest.raises(ValueError, match=r"vectors\[1, 0\] is .* cannot hold"):
        index.add([[held, 0], [not_held, 0]])
    assert len(index) == 1 and index[index.add([held, 1])[0]].tolist() == [held, 1]


@pytest.mark.parametrize(("vectors", "error", "words"), [
    ([[1, 2], [3]], ValueError, "vector 1 has 1 numbers, and vector 0 has 2"),
    ([[1, 2], 3], TypeError, "vector 1 is not a list of numbers"),
    ([1, None], TypeError, "vector 0 is not a list of numbers"),
    (["12", "34"], TypeError, "not a list of numbers"),
    ([[[1]]], TypeError, "not a list of numbers"),
    ([[]], ValueError, "is empty"),
    ([[0, 1], [0.5, 10**400]], ValueError, "vector 1 is not a list of numbers"),
])
def test_malformed_lists(vectors, error, words):
    with pytest.raises(error, match=words):
        st.Index(vectors)


HASHES = [-2**63, -2, 2**63 - 1, 0, -77, 2**62]


def test_ids_are_any_int64_but_minus_one():
    index = st.Index(VECTORS[:6], HASHES)
    assert index.search(VECTORS[:6], 1).ids[:, 0].tolist() == HASHES
    assert all(id in index for id in HASHES) and -1 not in index and index[-2].tolist() == VECTORS[1].tolist()
    assert index.search(VECTORS[1], 3, search=HASHES[:3], leave_out=[-2**63, -1]).ids.tolist() == [-2, 2**63 - 1, -1]
    assert index.remove([-77, -1, -3]) == 1
    for id in (-2, 2**63 - 1):
        with pytest.raises(ValueError, match="is in the index"):
            index.add(VECTORS[0], [id])
    with pytest.raises(ValueError, match="give explicit ids"):
        index.add(VECTORS[0])
    with pytest.raises(ValueError, match=r'\.view\("int64"\)'):
        index.add(VECTORS[0], np.array([2**63], "uint64"))
    assert st.Index(VECTORS[0], [-5]).add(VECTORS[1]).tolist() == [0]


def test_hashed_ids_are_saved(tmp_path):
    index = st.Index(VECTORS[:3], HASHES[:3])
    index.save(tmp_path / "hashes.index")
    index.add(VECTORS[3:6], HASHES[3:])
    index.remove(-2)
    index.save()
    loaded = st.Index.load(tmp_path / "hashes.index", check=True)
    assert -2 not in loaded and -77 in loaded
    assert_same(loaded.search(VECTORS[:6], 6), index.search(VECTORS[:6], 6))


@pytest.mark.parametrize("name", [int, lambda number: -2 - int(number), str], ids=["ascending", "negative", "text"])
def test_a_filter_follows_its_index(name):
    random = np.random.default_rng(8)
    index = st.Index()
    ids = [name(number) for number in random.integers(0, 120, 60)]
    chosen = index.filter(ids)
    index.add(VECTORS[:40], [name(number) for number in range(40)])
    for turn in range(150):
        some = [name(number) for number in random.permutation(120)[:random.choice([1, 3, 70], p=[0.6, 0.35, 0.05])]]
        if turn % 2:
            index.add(VECTORS[random.integers(0, 300, len(some))], some, replace=True)
        else:
            index.remove(some)
        if turn % 7 != 3:
            assert_same(index.search(VECTORS[0], 120, search=chosen), index.search(VECTORS[0], 120, search=ids))
            assert_same(index.search(VECTORS[0], 120, leave_out=chosen), index.search(VECTORS[0], 120, leave_out=ids))


def test_a_filter_survives_a_rewritten_file(tmp_path):
    vectors = np.tile(VECTORS, 128)  # large enough to be mapped
    st.Index(vectors).save(tmp_path / "a.index")
    index = st.Index.load(tmp_path / "a.index")
    chosen = index.filter([150, 299])
    assert index.search(vectors[150], 2, search=chosen).ids.tolist() == [150, 299]
    index.remove(range(100))
    index.save()
    index.remove(100)
    assert index.search(vectors[150], 2, search=chosen).ids.tolist() == [150, 299]


def test_threads_share_a_filter():
    index = st.Index(VECTORS, [str(i) for i in range(300)])
    chosen, found = index.filter([str(i) for i in range(0, 300, 2)]), set()
    wanted = tuple(index.search(VECTORS[1], 5, search=chosen).ids)
    threads = [threading.Thread(target=lambda: found.update(tuple(index.search(VECTORS[1], 5, search=chosen).ids) for _ in range(200)))
               for _ in range(3)]
    for thread in threads:
        thread.start()
    for _ in range(100):
        index.add(VECTORS, [str(i) for i in range(300)], replace=True)
    for thread in threads:
        thread.join()
    assert found == {wanted}


def test_misused_filters():
    index, empty = st.Index(VECTORS), st.Index()
    assert index.search(VECTORS[0], 1, search=index.filter([])).ids.tolist() == [-1]
    with pytest.raises(ValueError, match="belongs to another index"):
        index.search(VECTORS[0], search=empty.filter([1]))
    early = empty.filter(["a"])
    empty.add(VECTORS)
    with pytest.raises(ValueError, match="the filter has strings as ids"):
        empty.search(VECTORS[0], leave_out=early)
    for call in (lambda: index.filter(["a"]), st.IndexFilter, lambda: copy.copy(early)):
        with pytest.raises(TypeError):
            call()


@pytest.mark.parametrize("count", [1, 5, 60])
@pytest.mark.parametrize("make", ["csr_matrix", "csr_array"])
def test_a_csr_matrix_has_one_list_per_query(count, make):
    make = getattr(pytest.importorskip("scipy.sparse"), make)
    queries, seen = VECTORS[:count], np.random.default_rng(9).random((count, 300)) < 0.4
    seen[-1] = count == 1 and seen[-1]
    for name in ("search", "leave_out"):
        assert_same(st.nearest(queries, VECTORS, 6, "dot", **{name: make(seen)}), st.nearest(queries, VECTORS, 6, "dot", **{name: seen}))
    ids = np.arange(300)[::-1]
    index = st.Index(VECTORS[::-1], ids, metric="dot")
    index.remove(range(20))
    seen[:, :20] = False
    assert_same(index.search(queries, 6, search=make(seen)), st.nearest(queries, VECTORS, 6, "dot", search=seen))
    wanted = st.nearest(queries, VECTORS, 6, "dot", search=range(20, 300), leave_out=seen)
    assert_same(index.search(queries, 6, leave_out=make(seen)), wanted)
    assert_same(index.search(queries, 6, search=index.filter(ids), leave_out=make(seen)), wanted)


@pytest.mark.parametrize("name", ["search", "leave_out"])
@pytest.mark.parametrize("id_of", [str, lambda row: -2 - row], ids=["strings", "integers"])
@pytest.mark.parametrize("rows", [[[0, 7], [], [2, 1, 999]], [[], [], []]], ids=["ragged", "empty"])
def test_one_list_of_ids_per_query(name, id_of, rows):
    index = st.Index(VECTORS, [id_of(row) for row in range(300)])
    wanted = st.nearest(VECTORS[:3], VECTORS, 3, **{name: [[row for row in listed if row < 300] for listed in rows]})
    for collection in (list, set, np.array):
        found = index.search(VECTORS[:3], 3, **{name: [collection([id_of(row) for row in listed]) for listed in rows]})
        np.testing.assert_array_equal(found.values, wanted.values)
        assert found.ids[wanted.indices >= 0].tolist() == [id_of(row) for row in wanted.indices[wanted.indices >= 0]]
    with pytest.raises(ValueError, match=f"{name}: got 3 lists; expected one for each query, of which there are 2"):
        index.search(VECTORS[:2], **{name: [[id_of(row) for row in listed] for listed in rows]})


@pytest.mark.parametrize("ids", [None, list("abcdefg")])
def test_leaving_out_a_result_gives_the_next_page(ids):
    index, queries = st.Index(VECTORS[:7], ids), VECTORS[10:13]
    everything = index.search(queries, 8)
    assert_same(index.search(queries, 4, leave_out=everything.ids[:, :4]), [part[:, 4:] for part in everything])
    assert np.isnan(index.search(queries, 1, leave_out=everything.ids).values).all()


def test_nearest_and_within_take_lists():
    queries = VECTORS[:3].astype("float64") / 3
    wanted = st.nearest(queries, VECTORS, 4)
    for found in (st.nearest(queries.tolist(), VECTORS, 4), st.nearest(list(queries), tuple(VECTORS.tolist()), 4)):
        assert isinstance(found.indices, np.ndarray)
        assert_same(found, wanted)
    assert_same(st.nearest(queries[1].tolist(), VECTORS, 4), (wanted.values[1], wanted.indices[1]))
    assert st.nearest(queries.tolist(), st.tensor(VECTORS), 4).indices.tolist() == wanted.indices.tolist()
    assert st.within([0, 0], [[3, 4], [1, 1]], 2).indices.tolist() == [1]
    assert st.nearest([255], [[0], [127]], 2, "hamming").values.tolist() == [1, 8]
    assert st.nearest([-1], np.array([[0], [127]], "int8"), 2, "hamming").values.tolist() == [1, 8]
    with pytest.raises(ValueError, match="database: vector 1 has 1 numbers"):
        st.nearest([0, 0], [[1, 2], [3]], 1)
