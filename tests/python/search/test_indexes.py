# SPDX-License-Identifier: AGPL-3.0-or-later
"""An index finds what nearest finds among the vectors that are there, by ids of either kind."""
import copy
import threading

import numpy as np
import pytest
from doc_examples import run_docstring

import spiraltorch as st

VECTORS = np.arange(60, dtype="float32").reshape(20, 3)


def test_the_example_holds():
    found = run_docstring(st.Index)
    assert found.attempted > 0 and found.failed == 0


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine"])
@pytest.mark.parametrize("dtype", ["float32", "float16", "float64"])
def test_the_same_as_nearest(metric, dtype):
    random = np.random.default_rng(1)
    database, queries = (random.normal(size=(rows, 17)).astype(dtype) for rows in (500, 9))
    index = st.Index(database[:300], metric=metric)
    assert index.add(database[300:]).tolist() == list(range(300, 500))
    gone = random.permutation(500)[:100]
    assert index.remove(gone) == 100 and len(index) == 400
    wanted = st.nearest(queries, database, 5, metric, leave_out=gone)
    found = index.search(queries, 5)
    assert found.ids.tolist() == wanted.indices.tolist() and found.values.tolist() == wanted.values.tolist()
    wanted = st.nearest(queries, database, 5, metric, search=np.arange(0, 500, 7), leave_out=np.r_[gone, 7, 14])
    assert index.search(queries, 5, search=range(0, 500, 7), leave_out=[7, 14, 999]).ids.tolist() == wanted.indices.tolist()
    assert index.search(queries.astype("float64"), 5).ids.tolist() == found.ids.tolist()


@pytest.mark.parametrize("kind", [int, str])
def test_listing_and_looking_up_ids(kind):
    index = st.Index(metric="dot")
    assert (index.dim, index.dtype, index.metric, list(index), index.contains([kind(1)]).tolist()) == (None, None, "dot", [], [False])
    index.add(VECTORS[:4], [kind(number) for number in (7, -3, 9, 5)])
    index.remove(kind(9))
    index.add(VECTORS[4], kind(7), replace=True)
    assert (index.dim, index.dtype) == (3, "float32")
    assert index.ids().tolist() == list(index) == [kind(-3), kind(5), kind(7)]
    assert index.vectors(index.ids()[[2, 0, 2]]).tolist() == VECTORS[[4, 1, 4]].tolist() and index.vectors([]).shape == (0, 3)
    assert index.contains([kind(9), kind(5), kind(-1)]).tolist() == [False, True, False]
    with pytest.raises(KeyError) as caught:
        index.vectors([kind(5), kind(9)])
    assert caught.value.args == (kind(9),)


def test_a_subclass_may_have_attributes_of_the_same_names():
    class Notes(st.Index):
        def __init__(self):
            self.dim, self.metric, self.dtype, self.ids = 1, 2, 3, 4
            super().__init__(VECTORS[:2])

    notes = Notes()
    assert (notes.dim, notes.metric, notes.dtype, notes.ids, list(notes)) == (1, 2, 3, 4, [0, 1])


@pytest.mark.parametrize("metric", ["l2", "dot", "cosine", "hamming"])
@pytest.mark.parametrize("count", [1, 3, 40])
def test_radius_search_equals_within(metric, count):
    random = np.random.default_rng(2)
    database = random.normal(size=(6000, 40)).astype("float32")
    database[2000:2600] = database[0] + 1e-4 * database[2000:2600]  # too many candidates for the first pass
    database[7, 3], database[8, 3], database[9] = np.nan, np.inf, 0
    if metric == "hamming":
        database = np.packbits(database > 0, axis=1)
    queries, gone = database[:count], np.arange(5, 6000, 11)
    index = st.Index(database, 10 - 3 * np.arange(6000), metric)
    index.remove(10 - 3 * gone)
    own = random.integers(6000, size=(count, 900))
    attained = st.nearest(queries[-1], database, 700, metric, leave_out=gone).values[[0, 30, 650, 699]].tolist()
    for radius in (*attained, 0, -1, np.inf, -np.inf, 1e300):
        for found, wanted in [
            (index.within(queries, radius), st.within(queries, database, radius, metric, leave_out=gone)),
            (index.within(queries, radius, search=index.filter(10 - 3 * own[0])),
             st.within(queries, database, radius, metric, search=own[0], leave_out=gone)),
            (index.within(queries, radius, leave_out=10 - 3 * own),
             st.within(queries, database, radius, metric, leave_out=np.c_[own, np.tile(gone, (count, 1))])),
        ]:
            assert np.array_equal(found.counts, wanted.counts) and np.array_equal(found.ids, 10 - 3 * wanted.indices)
            assert found.values.tobytes() == wanted.values.tobytes()


def test_radius_search_with_names_and_without_rows():
    index = st.Index()
    assert index.within([[0, 0], [1, 1]], 9).counts.tolist() == [0, 0]
    index.add([[0, 0], [3, 4], [1, 1]], ["a", "b", "c"])
    values, ids, count = index.within([1, 1], 2)
    assert (values.tolist(), ids.tolist(), int(count)) == ([2, 0], ["a", "c"], 2)
    assert index.within([[1, 1], [3, 4]], 13, search=[["b"], ["a", "c"]]).ids.tolist() == ["b", "c"]
    assert index.within(np.empty((0, 2), "float32"), 1, leave_out=["a"]).ids.tolist() == []


def test_numbers():
    index = st.Index(VECTORS[:3], ids=np.array([5, 90, 7], "uint8"))
    assert index.add(VECTORS[3]).tolist() == [91]
    assert 90 in index and 6 not in index and "90" not in index and None not in index and -1 not in index and 2**70 not in index
    assert index[7].tolist() == VECTORS[2].tolist()
    with pytest.raises(KeyError):
        index[6]
    index.add(VECTORS[9:11], [7, 8], replace=True)
    assert index.search(VECTORS[9], 1).ids.tolist() == [7] and len(index) == 5
    assert index.search(VECTORS[9], 7).ids.tolist() == [7, 8, 91, 90, 5, -1, -1]
    assert index.remove(7) == 1 and index.remove(7) == 0


def test_unsigned_ids_and_sets():
    ids = np.array([3, 2**63 - 2, 2**53 + 1], "uint64")
    index = st.Index(VECTORS[:3], ids)
    assert index.search(VECTORS[0], 2, search=ids, leave_out=ids[:1]).ids.tolist() == ids[1:].tolist()
    assert index.search(VECTORS[0], 2, search={3, 4}).ids.tolist() == [3, -1]
    assert index.remove(ids[1:]) == 2 and index.remove({3}) == 1


@pytest.mark.parametrize("ids", [[5, 6, 7], ["a", "b", "c"]])
def test_an_answer_with_missing_places_is_a_filter(ids):
    index = st.Index(VECTORS[:3], ids)
    seen = index.search(VECTORS[0], 3, search=ids[:1]).ids
    assert index.search(VECTORS[0], 2, leave_out=seen).ids.tolist() == ids[1:]
    assert index.remove(seen[1:]) == 0 and index.remove(seen) == 1


def test_texts():
    index = st.Index(VECTORS[:3], ids=["a", "\u00e4", ""])
    assert index.add(VECTORS[3:5], np.array(["b", "c"])) == ["b", "c"]
    assert "\u00e4" in index and "d" not in index and 0 not in index and index["c"].tolist() == VECTORS[4].tolist()
    found = index.search(VECTORS[[0, 4]], 3, search=["a", "c", "nobody"])
    assert found.ids.tolist() == [["a", "c", None], ["c", "a", None]]
    assert index.search(VECTORS[0], 2, leave_out="a").ids.tolist() == ["\u00e4", ""]
    assert index.remove(["a", "b", "a"]) == 2 and "a" not in index


@pytest.mark.torch
def test_texts_are_found_by_tensors():
    torch = pytest.importorskip("torch")
    found = st.Index(torch.tensor(VECTORS[:2]), ["a", "b"]).search(torch.tensor(VECTORS[[1, 0]]), 3)
    assert found.ids.tolist() == [["b", "a", None], ["a", "b", None]] and isinstance(found.values, torch.Tensor)


@pytest.mark.parametrize(("call", "error", "words"), [
    (lambda index: index.add(VECTORS[0], 3), ValueError, "3 is in the index; remove it first, or replace it"),
    (lambda index: index.add(VECTORS[:2], [30, 30]), ValueError, "are both 30"),
    (lambda index: index.add(VECTORS[:2], [30]), ValueError, "ids: there are 1, and 2 vectors"),
    (lambda index: index.add(VECTORS[0], "a"), ValueError, "numbers as ids"),
    (lambda index: index.add(VECTORS[0], [True]), TypeError, "True is not an id"),
    (lambda index: index.add(VECTORS[0], [1.5]), TypeError, "1.5 is not an id"),
    (lambda index: index.add(VECTORS[0], [2**80]), ValueError, "outside int64"),
    (lambda index: index.add(VECTORS[0], np.array([2**63], "uint64")), ValueError, "outside int64"),
    (lambda index: index.add(VECTORS[:2], {30, 31}), TypeError, "a set has no order"),
    (lambda index: index.add(VECTORS[:2], b"ab"), TypeError, "bytes are not ids"),
    (lambda index: index.remove(bytearray([1, 2])), TypeError, "bytes are not ids"),
    (lambda index: index.remove(np.ma.array([1, 2], mask=[0, 1])), TypeError, "masked array"),
    (lambda index: index.search(VECTORS[:2], leave_out=[[1], 2]), TypeError, "one flat list"),
    (lambda index: st.Index(VECTORS[:3], ["a", "b", None]), TypeError, "None is not a string, but 'a' is"),
    (lambda index: index.add(VECTORS[0], -1), ValueError, "marks a missing result"),
    (lambda index: index.add(VECTORS[:, :2]), ValueError, "vectors of 3 numbers"),
    (lambda index: index.add("123"), TypeError, "vectors"),
    (lambda index: index.search(VECTORS[0, :2]), ValueError, "vectors of 3 numbers"),
    (lambda index: index.search(VECTORS[0], -1), ValueError, "k: -1"),
    (lambda index: index.search(VECTORS[0], search=np.ones(20, bool)), TypeError, "is not an id"),
    (lambda index: index.remove("a"), TypeError, "the ids of this index are numbers"),
    (lambda index: st.Index(VECTORS[:2], ["a", "b\0"]), ValueError, "NUL"),
    (lambda index: st.Index(metric="l3"), ValueError, "metric"),
    (lambda index: st.Index(VECTORS, "cosine"), ValueError, "^ids: .*; pass metric='cosine'$"),
    (lambda index: st.Index(VECTORS.tolist(), "dot"), ValueError, "^ids: .*; pass metric='dot'$"),
    (lambda index: st.Index(VECTORS[:2], "a"), ValueError, "^ids: there are 1, and 2 vectors$"),
    (lambda index: st.Index(np.ones((1, 1, 2)), "dot"), ValueError, "^vectors: (?!.*metric)"),
    (lambda index: st.Index(VECTORS[0], "a").add(VECTORS[1]), ValueError, "strings as ids; give one"),
    (lambda index: index.add(VECTORS.astype("f8") * 1e39), ValueError, "dtype f32 cannot hold"),
    (lambda index: index.within(VECTORS[0], float("nan")), ValueError, "radius is NaN"),
    (lambda index: index.within(VECTORS[0], "1"), TypeError, "radius"),
    (lambda index: index.within(VECTORS[0, :2], 1), ValueError, "vectors of 3 numbers"),
    (lambda index: index.vectors([3, 20, 21]), KeyError, "^20$"),
    (lambda index: index.contains(["a"]), TypeError, "the ids of this index are numbers"),
    (lambda index: st.Index(VECTORS[0], "a").vectors(["a", None]), TypeError, "None is not a string"),
    (copy.copy, TypeError, "save it"),
    (lambda index: st.Index(ids=[1]), ValueError, "no vectors"),
])
def test_refusals(call, error, words):
    index = st.Index(VECTORS)
    with pytest.raises(error, match=words):
        call(index)
    assert len(index) == 20


def test_threads_search_while_it_changes():
    index = st.Index(VECTORS, ids=[f"stays {i}" for i in range(20)])
    mistakes, done = [], threading.Event()

    def search():
        while not done.is_set():
            found = index.search(VECTORS, 1).ids[:, 0].tolist()
            if found != [f"stays {i}" for i in range(20)]:
                mistakes.append(found)

    threads = [threading.Thread(target=search) for _ in range(2)]
    for thread in threads:
        thread.start()
    for turn in range(200):
        ids = index.add(VECTORS + 0.25, [f"{turn} {i}" for i in range(20)])
        assert index.remove(ids) == 20
    done.set()
    for thread in threads:
        thread.join()
    assert mistakes == [] and len(index) == 20


@pytest.mark.parametrize(("rows", "kind"), [(1, str), (300, int), (400, int)])
def test_a_mapped_file_that_is_written_over(tmp_path, rows, kind):
    path, other, ones = tmp_path / "live.index", tmp_path / "new.index", np.ones((400, 1024), "float32")
    ids = [kind(i) for i in range(300)]
    st.Index(ones[:300], ids).save(path)
    kept = st.Index.load(path)
    st.Index(ones[:300] * 2, ids).save(path)
    index = st.Index.load(path)
    st.Index(ones[:rows] * 5).save(other)
    path.write_bytes(other.read_bytes())
    for call in (lambda: index.search(ones[0]), lambda: index[ids[9]], lambda: index.remove(ids), lambda: index.add(ones[0], kind(999)),
                 lambda: index.save(other)):
        with pytest.raises(st.Error, match="live.index: was truncated or overwritten"):
            call()
    assert kept.search(ones[0], 1).values.tolist() == [0]  # its file was replaced by a rename


def flip_bit(path, at):
    content = bytearray(path.read_bytes())
    content[at] ^= 0x40
    path.write_bytes(content)
    return bytes(content)


@pytest.mark.parametrize("at", [128 + 200 * 4096 + 3, -200], ids=["vector", "id"])
@pytest.mark.parametrize("target", ["same.index", "other.index"])
def test_damage_gets_no_new_checksum(tmp_path, target, at):
    path = tmp_path / "same.index"
    st.Index(np.ones((304, 1024), "float32")).save(path)  # large enough to be mapped without a check
    damaged = flip_bit(path, at)
    index = st.Index.load(path)
    index.remove(range(100))
    with pytest.raises(st.Error, match="same.index: is damaged between bytes 64 and") as caught:
        index.save(tmp_path / target)
    assert caught.value.status == "ST_E_FORMAT"
    assert list(tmp_path.iterdir()) == [path] and path.read_bytes() == damaged


def test_a_large_part_of_removals_is_verified_when_it_is_loaded(tmp_path):
    path, index = tmp_path / "a.index", st.Index(np.ones((600_000, 1), "int8"))
    index.save(path)
    index.remove(np.arange(140_000))
    index.save()
    assert len(st.Index.load(path)) == 460_000
    flip_bit(path, -1024)
    with pytest.raises(st.Error, match="a.index: is damaged between bytes"):
        st.Index.load(path)


def test_files(tmp_path):
    path = tmp_path / "notes.index"
    index = st.Index(VECTORS[:4], ids=["a", "b", "c", "d"], metric="cosine")
    index.save(path)
    index.add(VECTORS[4], "e")
    index.remove("a")
    index.save()
    loaded = st.Index.load(path, check=True)
    assert len(loaded) == 4 and "a" not in loaded and loaded["e"].tolist() == VECTORS[4].tolist()
    assert loaded.search(VECTORS, 4).ids.tolist() == index.search(VECTORS, 4).ids.tolist()
    loaded.add(VECTORS[5], "f")
    loaded.save()
    index.save()
    assert "f" in index
    path.write_bytes(path.read_bytes()[:-9])
    assert "f" not in st.Index.load(str(path)) and "e" in st.Index.load(path)
    with pytest.raises(st.Error, match="is not an index"):
        st.Index.load(__file__)
    with pytest.raises(st.Error, match="no such file"):
        st.Index.load(tmp_path / "other")
    with pytest.raises(ValueError, match="name one"):
        st.Index().save()
