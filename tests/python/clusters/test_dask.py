# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.dask within one process: random arrays in random chunks, what is refused and when, and how often a chunk is made."""
import doctest
import importlib.util
import math
import re
import subprocess
import sys

import numpy as np
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
da = pytest.importorskip("dask.array")

from chunkings import case, forget_lengths, same_bits  # noqa: E402 - needs Dask

from spiraltorch._partitioned import dask_rechunk  # noqa: E402

CALLS = {"topk": lambda x, **words: st.dask.topk(x, 3, **words)[1], "median": lambda x, **words: st.dask.median(x, **words),
         "quantile": lambda x, **words: st.dask.quantile(x, [0.1, 0.5], **words)}


@pytest.fixture(autouse=True)
def one_thread():
    with dask.config.set({"scheduler": "sync", "spiraltorch.kept-bytes": 0}):
        yield


@pytest.mark.parametrize("first, is_short, settings", [
    (0, False, {}), (50, False, {"spiraltorch.kept-bytes": "1 GB"}), (100, True, {"array.chunk-size": "2 kB"})
], ids=["read twice", "kept", "joined"])
def test_random_chunkings(first, is_short, settings, monkeypatch):
    monkeypatch.setattr(dask_rechunk, "_BYTES_PER_SAMPLE", 10**6 * is_short)
    monkeypatch.setattr(dask_rechunk, "_FAN_IN", 2)
    for number in range(first, first + 50):
        said, call, expected = case(np.random.default_rng([1, number]))
        with dask.config.set(settings):
            lazy = call()
        found, = dask.compute(lazy)
        assert same_bits(found, expected), f"case {number}: {said}"
        for one, answer in zip(lazy, expected, strict=True) if isinstance(lazy, tuple) else [(lazy, expected)]:
            assert one.dtype == np.asarray(answer).dtype and one.ndim == np.ndim(answer)
            assert all(math.isnan(said) or said == length for said, length in zip(one.shape, np.shape(answer), strict=True))


def test_module_examples():
    assert doctest.testmod(st.dask).failed == 0 and "dask" in dir(st)
    for function in (st.dask.topk, st.dask.median, st.dask.quantile):
        assert ">>> " in function.__doc__ and "Returns" in function.__doc__


def test_the_page():
    blocks = page_examples("dask")
    found = run_examples(blocks if importlib.util.find_spec("pandas") else blocks[:1])
    assert found.failed == 0 and found.attempted >= 5


X = np.arange(24.0).reshape(4, 6)


@pytest.mark.parametrize("call, error, match", [
    (lambda x: st.dask.topk(x, 7), ValueError, "^k: 7 is not in 0 to 6, the elements that are ranked$"),
    (lambda x: st.dask.topk(x, -1), ValueError, "^k: -1 is not in 0 to 6, the"),
    (lambda x: st.dask.topk(x, 2.5), TypeError, "^k: expected an integer"),
    (lambda x: st.dask.topk(x, 1, 2), ValueError, "^dim: 2 is not an axis of x"),
    (lambda x: st.dask.topk(x, 1, 0, axis=1), ValueError, "^axis: 1, but dim is 0"),
    (lambda x: st.dask.topk(x, 1, nan="first"), ValueError, "^nan: 'first' is not one of"),
    (lambda x: st.dask.topk(x > 2, 1), TypeError, "^x: elements of bool cannot be ranked"),
    (lambda x: st.dask.topk(X, 1), TypeError, "^x: expected a Dask array or series, got .*ndarray"),
    (lambda x: st.dask.median(da.ma.masked_greater(x, 3)), TypeError, "^x: is a masked array.*filled"),
    (lambda x: st.dask.quantile(x, 50), ValueError, "^q: 50 is not in 0 to 1"),
    (lambda x: st.dask.quantile(x, 0.5, method="best"), ValueError, "^method: 'best'"),
    (lambda x: st.dask.median(x, axis=(0, 2)), ValueError, r"^axis: \(0, 2\); it names"),
    (lambda x: st.dask.median(x[:, :0], 1), ValueError, "^x: has no elements to rank$"),
])
def test_refused_at_once(call, error, match):
    with pytest.raises(error, match=match):
        call(da.from_array(X, chunks=(3, 4)))


def test_refused_when_lengths_are_known():
    x = forget_lengths(da.from_array(X, chunks=(3, 4)))
    few = st.dask.topk(x, 5, 0)
    with pytest.raises(ValueError, match="^k: 5 is not in 0 to 4, the elements that are ranked$"):
        few.indices.compute()
    with pytest.raises(ValueError, match="^x: has no elements to rank$"):
        st.dask.median(x[x[:, 0] > 99]).compute()


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.parametrize("dim", [None, 0, 1])
def test_the_first_nan_is_named(name, dim):
    holes = X.copy()
    holes[3, 1] = holes[1, 5] = holes[1, 4] = np.nan
    expected = {None: "row 0, column 10", 0: "row 1, column 3", 1: "row 1, column 4"}[dim]
    with pytest.raises(st.Error, match=f"^ST_E_NAN: {expected} is NaN, and the NaN policy is error$") as caught:
        CALLS[name](da.from_array(holes, chunks=(2, 2)), dim=dim, nan="error").compute()
    assert caught.value.status == "ST_E_NAN"
    assert same_bits(CALLS[name](da.from_array(X, chunks=(2, 2)), dim=dim, nan="error").compute(),
                     CALLS[name](da.from_array(X, chunks=4), dim=dim).compute())


def test_how_often_a_chunk_is_made():
    made = []

    def numbers(block_info=None):
        place = block_info[None]["chunk-location"][0]
        made.append(place)
        return np.arange(1000.0) + place

    x = da.map_blocks(numbers, chunks=((1000,) * 5,), dtype="f8", meta=np.empty(0))
    st.dask.topk(x, 3)[0].compute()
    assert sorted(made) == [0, 1, 2, 3, 4]
    made.clear()
    st.dask.quantile(x, [0.1, 0.7]).compute()
    assert sorted(made) == sorted([0, 1, 2, 3, 4] * 2)
    kept = x.persist()
    made.clear()
    st.dask.median(kept).compute()
    assert made == []


def test_data_that_changes_between_its_readings():
    random = np.random.default_rng(1)
    x = da.map_blocks(lambda block: block + random.integers(0, 10**9), da.zeros(5000, chunks=1000), dtype="f8", meta=np.empty(0))
    with pytest.raises(st.Error, match=r"^x: .*second pass.*persist\(\)"):
        st.dask.quantile(x, 0.3).compute()


def read_twice(first, second):
    """A chunk that changes, and an empty one. Their lengths are unknown, or they might be joined and read once."""
    versions = iter([first, second])
    return da.map_blocks(lambda block_id=None: first[:0] if block_id[0] else next(versions), dtype=first.dtype, meta=first[:0],
                         chunks=((math.nan,) * 2, *((length,) for length in first.shape[1:])))


@pytest.mark.parametrize("dtype", ["f2", "f4", "f8", "i2", "i8", "u8", "M8[s]", "m8[ps]"])
def test_one_changed_element_is_noticed(dtype):
    x = np.arange(2000).astype(dtype)
    for second in (np.append(x, x[:1]), x[1:], np.append(x[1:], x[-1:])):
        with pytest.raises(st.Error, match="second pass"):
            st.dask.median(read_twice(x, second), method="lower").compute(scheduler="sync")
    assert st.dask.median(read_twice(x, x[::-1]), method="lower").compute(scheduler="sync") == x[999]


@pytest.mark.parametrize("first, second", [
    (np.array([0.0, 1, 2]), np.array([0.0, 1, 2, np.nan])),
    (np.array([0, 1, 2], "M8[s]"), np.array(["NaT", 1, 2], "M8[s]")),
    (np.array([0, 1, 2**62]), np.array([0, 1, 2**62 + 1])),
    (np.array([[0, 1], [4, 5], [8, 9]]), np.array([[1, 0], [4, 5], [8, 9]])),
    (np.ones((3, 2)), np.ones((3, 3))),
], ids=["NaN", "NaT", "beyond float64", "between columns", "more columns"])
def test_subtle_changes_are_noticed(first, second):
    with pytest.raises(st.Error, match="second pass"):
        st.dask.median(read_twice(first, second), 0).compute(scheduler="sync")


def test_chunks_that_are_not_aligned():
    def shifted(block):
        room = np.empty(block.nbytes + 1, "u1")[1:].view(block.dtype)
        room[:] = block
        assert not room.flags.aligned
        return room

    x = np.random.default_rng(2).normal(size=900)
    given = da.from_array(x, chunks=250).map_blocks(shifted, dtype="f8")
    assert same_bits(dask.compute(st.dask.topk(given, 9), st.dask.median(given)), (st.topk(x, 9), st.median(x)))


def test_series_and_tables():
    frames = pytest.importorskip("dask.dataframe", reason="dask.dataframe needs pandas")
    import pandas

    x = np.random.default_rng(3).normal(size=(900, 2))
    table = frames.from_pandas(pandas.DataFrame(x, columns=["a", "b"]), npartitions=4)
    assert same_bits(dask.compute(st.dask.topk(table.a, 9), st.dask.median(table["b"])), (st.topk(x[:, 0].copy(), 9), st.median(x[:, 1])))
    assert same_bits(st.dask.median(table, 0).compute(), st.median(x, 0))
    gaps = frames.from_pandas(pandas.Series([4, None, 1, 3], dtype="Int64"), npartitions=2)
    assert same_bits(st.dask.median(gaps, nan="omit").compute(), 3.0)
    with pytest.raises(ValueError, match=r"^x: its Int64 becomes float64"):
        st.dask.median(gaps + 2**53).compute()


def test_a_single_element():
    assert same_bits(dask.compute(st.dask.topk(da.ones(3).sum(), 1, None), st.dask.median(da.ones(3).sum())),
                     (st.TopK(np.array([3.0]), np.array([0])), 3.0))


def test_a_missing_package_is_named():
    hidden = "import sys; sys.modules['dask'] = None\nimport spiraltorch as st\nst.dask"
    done = subprocess.run([sys.executable, "-c", hidden], capture_output=True, text=True, timeout=900)
    assert re.search(r"ImportError: spiraltorch\.dask needs the package dask: pip install 'dask\[array\]'", done.stderr)
