# SPDX-License-Identifier: AGPL-3.0-or-later
"""The extension's reader of values and keys: long inputs, the ownership of Arrow's structs, and reference leaks."""
import contextlib
import gc
import os
import subprocess
import sys
import tracemalloc
from pathlib import Path

import numpy as np
import pytest
from arrow_streams import Stream
from random_columns import FORMATS, ArrowColumn, Node, arrow_column

import spiraltorch as st
from spiraltorch import _engine


def assert_read_as(x, expected):
    found = _engine.read_values(x)
    assert found.dtype == expected.dtype and np.array_equal(found, expected, equal_nan=True)


@pytest.mark.parametrize("dtype", ["f4", "i8", "M8[us]"])
def test_threads_share_a_long_column(dtype):
    random = np.random.default_rng(0)
    values, nulls = random.integers(0, 999, 150_001).astype(dtype), random.random(150_001) < 0.3
    expected = np.where(nulls, np.array("NaT", dtype) if dtype[0] == "M" else np.nan, values)
    assert_read_as(arrow_column(random, values, nulls), expected)
    assert_read_as(values.astype(values.dtype.newbyteorder())[::-1], values[::-1])
    assert_read_as(_engine.filled(values[1:].reshape(3, -1).T, nulls[1:].reshape(3, -1).T.copy()), expected[1:].reshape(3, -1).T)
    column = ArrowColumn([Node(FORMATS[dtype], len(values), 0, 0, [None, values])])
    assert np.shares_memory(_engine.read_values(column), values)


def test_nullable_values_of_two_axes_are_left_to_the_adapter():
    x = np.arange(6.0).reshape(2, 3)
    assert _engine.read_values(pytest.importorskip("pandas").arrays.FloatingArray(x, x == 5)) is None


def test_lists():
    assert_read_as([[1, 2], (3, 4)], np.array([[1, 2], [3, 4]]))
    assert_read_as((1, None, 2.5), np.array([1, np.nan, 2.5]))
    for rare in ([1, 2**63], [0.5, 2**53 + 1], [[1], [2, 3]], [1, True], [1, [2]], ["1"]):
        assert _engine.read_values(rare) is None


def test_a_polars_frame_keeps_its_chunks():
    pl = pytest.importorskip("polars")
    frame = pl.concat([pl.DataFrame({"a": [1.5, 2.5], "b": [7, None]})] * 2, rechunk=False)
    assert st.median(frame, 0, nan="omit", method="lower").tolist() == [1.5, 7] and frame.n_chunks() == 2


def test_a_long_stream_without_numpy():
    code = ("import sys; sys.modules['numpy'] = None; import spiraltorch as st; from arrow_streams import Stream\n"
            "stream = Stream(201); print(st.median(stream), stream.open)")
    folders = os.pathsep.join(map(str, (Path(__file__).parents[1], Path(st.__file__).parents[1])))
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, env={**os.environ, "PYTHONPATH": folders})
    assert done.stdout.split() == ["100.0", "0"], done.stderr


def test_a_failed_stream_is_released_and_keeps_its_error():
    stream = Stream(3, fails=True)
    with pytest.raises(OSError, match="x: its Arrow stream failed"):
        st.median(stream)
    assert stream.open == 0


@pytest.mark.parametrize("groups, is_sorted", [(3, True), (400, True), (400, False), (70_000, True)])
def test_keys_in_runs(groups, is_sorted):
    random = np.random.default_rng(groups)
    x, keys, order = random.random(140_000), np.sort(random.integers(0, groups, 140_000)), random.permutation(140_000)
    if not is_sorted:
        keys[1 << 16] = keys[0]  # where two parts of the check meet
    for call in (st.median, st.mad):
        shuffled = call(x[order], by=keys[order])
        for found in (call(x, by=keys), call(x, by=keys.astype(object))):
            assert np.array_equal(found.keys, np.unique(keys)) and np.array_equal(found.values, shuffled.values[shuffled.keys.argsort()])


def test_unused_categories():
    pd, pa = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    keys = pd.Categorical.from_codes([700, -1, 3, 700, 999], [f"user {i}" for i in range(1000)])
    for by in (keys, pa.array(keys)):
        found = st.median([5, 6, 7, 4, 9], by=by, method="lower")
        assert found.keys.tolist() == ["user 700", None, "user 3", "user 999"] and found.values.tolist() == [4, 6, 7, 9]


@pytest.mark.parametrize("kind", ["interval_range", "period_range"])
def test_unused_categories_do_not_become_objects(kind):
    pd = pytest.importorskip("pandas")
    categories = getattr(pd, kind)(0 if kind == "interval_range" else "2000-01-01", periods=20_000)
    by = pd.Series(pd.Categorical.from_codes([700, -1, 3, 700, 999], categories))
    found = st.median([5, 6, 7, 4, 9], by=by, method="lower")
    assert found.keys.tolist() == [categories[700], None, categories[3], categories[999]] and found.values.tolist() == [4, 6, 7, 9]
    tracemalloc.start()
    try:
        st.median([5, 6, 7, 4, 9], by=by, method="lower")
        assert tracemalloc.get_traced_memory()[1] < 100_000
    finally:
        tracemalloc.stop()
    assert st.median([5, 6], by=pd.Categorical.from_codes([-1, -1], categories[:0]), method="lower").keys.tolist() == [None]


def test_a_key_that_shrinks_its_column():
    class Shrinking:
        def __hash__(self):
            keys.resize(1, refcheck=False)
            return 0

    keys = np.array(["a", Shrinking(), "b"])
    with pytest.raises(ValueError, match="by: changed during the call"):
        st.median([1, 2, 3], by=keys)


def test_a_masked_topk_with_the_worst_values():
    x = np.ma.array([[9, -np.inf, 9, -np.inf], [1, 2, 3, 4], [5, 6, 7, 8]], mask=[[1, 0, 1, 0], [0, 0, 0, 1], [1, 1, 0, 1]])
    assert st.topk(x, 2).indices.tolist() == st.bottomk(-x, 2).indices.tolist() == [[1, 3], [2, 1], [2, -1]]


def test_no_reference_leaks():
    pd, pa = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    x, codes, word = np.arange(6.0), np.arange(6) % 2, "".join(["a ", "key"])
    times, words = codes.view("M8[s]"), [word, None] * 3
    inputs = [x, x.astype(">f8"), times, np.ones((6, 4))[:, :3], x.tolist(), [1, 2**70] * 3, np.ma.array(x, mask=codes), pd.Series(x),
              pd.Series([2**60, None] * 3, dtype="Int64"), np.array(words), [word, {}] * 3]
    calls = [st.median, st.iqr, st.sigma_clip, lambda a: st.mad(a, 7), lambda a: st.median(a, 0, weights=codes),
             lambda a: st.median(a, weights=x[:2]), lambda a: st.quantile(a, 0.3, by=codes), lambda a: st.median(x, by=a),
             lambda a: st.sigma_clip(a, by=codes), lambda a: st.sigma_clip(x, by=a), lambda a: st.rankdata(a, by=codes),
             lambda a: st.rolling_median(x, 2, by=a), lambda a: st.rolling_mad(x, 2, times=a, by=codes), _engine.packed,
             lambda a: st.rolling_median(a, 2, times=np.arange(6)), lambda a: st.rolling_rank(a, "2s", times=times)]
    watched = [*inputs, codes, word, x.dtype, times.dtype, *map(np.dtype, "iO?B"), None, str]
    watched = [each for each in watched if sys.getrefcount(each) < 2**30]  # the counts of immortal objects only grow

    def counts(repeats):
        columns = [*map(pa.array, (x.tolist(), times, [1, None] * 3, words)), pa.array(words).dictionary_encode(),
                   pa.table([x, x], ["a", "b"]), pa.table([words, codes], ["a", "b"]),
                   pd.DataFrame({"a": codes, "b": codes.astype("i4")})]
        for each in (inputs + columns) * repeats:
            for call in calls:
                with contextlib.suppress(TypeError, ValueError):
                    call(each)
        del columns, each
        gc.collect()
        sys._clear_type_cache()
        return np.array([sys.getallocatedblocks(), pa.total_allocated_bytes(), *map(sys.getrefcount, watched)])

    before = counts(10)
    assert np.abs(counts(30) - before).max() < 30


def test_objects_in_polars_are_not_leaked():
    pl, key = pytest.importorskip("polars"), object()
    keys = pl.Series("key", [key] * 3, pl.Object)
    frame = pl.DataFrame([keys, pl.Series("number", [1, 1, 1])])
    before = sys.getrefcount(key)
    for container in (keys, frame):
        assert st.median(np.arange(3.0), by=container).values.tolist() == [1]
        with pytest.raises(TypeError, match="cannot be ranked"):
            st.median(container, None)
    gc.collect()
    assert sys.getrefcount(key) == before


def test_a_ragged_list_allocates_nothing_for_the_shape_of_its_first_item():
    first = [[[0.0] * 100_000] * 100_000] * 100_000
    assert _engine.read_values([first, []]) is None


def test_an_unknown_numpy_is_read_as_any_library_or_named_in_the_error():
    program = """
import sys, numpy, pytest
for name in ("numpy._core._multiarray_umath", "numpy.core._multiarray_umath"):
    vars(sys.modules.get(name, sys)).pop("_ARRAY_API", None)
import spiraltorch as st
x = numpy.array([4.0, 1.0, 3.0])
assert st.median(x) == 3 and st.topk(x, 1).indices.tolist() == [0] and st.rolling_mad(x, 3)[2] == 1
for call in (st.mad, st.sigma_clip, lambda x: st.median(x, by=x), lambda x: st.median(numpy.ma.array(x))):
    with pytest.raises(RuntimeError, match="binary interface.*upgrade spiraltorch"):
        call(x)
"""
    subprocess.run([sys.executable, "-c", program], check=True, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})


def test_masked_results_keep_their_released_memory_order():
    x = np.arange(24.0).reshape(6, 4)
    mask = x % 5 == 0
    assert st.quantile(np.ma.array(x.astype("m8[s]"), mask=mask), [0.1, 0.9], 0).flags.f_contiguous
    assert st.sigma_clip(np.ma.array(np.asfortranarray(x), mask=mask), dim=0).mask.flags.c_contiguous
    assert st.sigma_clip(np.ma.array(x, mask=mask).T, dim=0).mask.flags.f_contiguous


def test_a_rolling_method_is_checked_before_the_axis_of_a_frame():
    frame = pytest.importorskip("pandas").DataFrame(np.ones((3, 2)))
    with pytest.raises(TypeError, match="method: None"):
        st.rolling_median(frame, 2, method=None, by=np.arange(3))


@pytest.mark.parametrize("keyword", ["skipna", "nan_policy", "nan"])
def test_functions_without_a_nan_policy_say_what_they_do(keyword):
    for name, *arguments in [("nanmedian",), ("nanquantile", 0.5), ("sigma_clip",)]:
        if keyword == "nan" and not name.startswith("nan"):  # which they accept
            continue
        with pytest.raises(TypeError, match=f"{name}.*'{keyword}'; it always omits NaN"):
            getattr(st, name)(np.ones(3), *arguments, **{keyword: "omit"})
