# SPDX-License-Identifier: AGPL-3.0-or-later
"""Columns that come through the Arrow PyCapsule interface: chunks, slices, nulls, strings, dictionaries and lists."""
import datetime
import decimal
import gc
import tracemalloc

import numpy as np
import order_reference as reference
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st

pa = pytest.importorskip("pyarrow", reason="pyarrow is not installed")

LARGE = 2**62


class Stream:
    """An exporter without __array__, as a DuckDB relation is."""

    def __init__(self, source):
        self.source = source

    def __arrow_c_stream__(self, requested_schema=None):
        return self.source.__arrow_c_stream__()


def chunked(items, kind, random):
    """Return the items as slices with offsets, in three chunks."""
    cuts = [0, *sorted(random.integers(0, len(items) + 1, 2)), len(items)]
    return pa.chunked_array([pa.array(items[:3] + items[start:stop], kind)[len(items[:3]):]
                             for start, stop in zip(cuts, cuts[1:], strict=False)], kind)


def with_nulls(items, random):
    return [None if random.random() < 0.2 else item for item in items]


def assert_same(found, expected):
    for ours, theirs in zip(found, expected, strict=True):
        assert ours.dtype == theirs.dtype
        np.testing.assert_array_equal(ours, theirs)


@pytest.mark.parametrize("has_nulls", [False, True])
@pytest.mark.parametrize("dtype", reference.DTYPES)
def test_columns_give_the_results_of_their_numpy_conversion(dtype, has_nulls):
    random = np.random.default_rng(0)
    items = list(random.integers(0, 30, 200).astype(dtype))
    column = chunked(with_nulls(items, random) if has_nulls else items, pa.from_numpy_dtype(np.dtype(dtype)), random)
    x, keys, offsets = np.asarray(column), random.integers(0, 9, 200), [3, 3, 50, 60, 190]
    for source in (column, Stream(column)):
        for nan in ("greatest", "least", "last"):
            assert_same(st.topk(source, 50, nan=nan), st.topk(x, 50, nan=nan))
            assert_same(st.topk(source, 50, largest=False, sorted=False, nan=nan), st.topk(x, 50, largest=False, sorted=False, nan=nan))
            assert_same(st.topk(source, 20, by=keys, nan=nan), st.topk(x, 20, by=keys, nan=nan))
            assert_same(st.rank_window(source, 2, 12, offsets=offsets, nan=nan), st.rank_window(x, 2, 12, offsets=offsets, nan=nan))
        assert_same(st.rank_window(source, 5, 9), st.rank_window(x, 5, 9))
        assert_same(st.band_compact(source, 3, 9), st.band_compact(x, 3, 9))
        for nan in ("omit", "propagate"):
            assert_same([st.quantile(source, [0.3, 1], nan=nan), st.median(source, nan=nan, method="lower")],
                        [st.quantile(x, [0.3, 1], nan=nan), st.median(x, nan=nan, method="lower")])
            assert_same(st.median(source, by=keys, nan=nan, method="lower"), st.median(x, by=keys, nan=nan, method="lower"))
            assert_same([st.quantile(source, 0.3, offsets=offsets, nan=nan)], [st.quantile(x, 0.3, offsets=offsets, nan=nan)])


def test_large_integers_with_nulls_stay_exact():
    column = pa.chunked_array([[LARGE + 1, None], [LARGE + 3, LARGE + 2, 2**63 - 1, -2**63]])
    found = st.topk(column, 3, nan="greatest")
    assert found.values.tolist() == [None, 2**63 - 1, LARGE + 3] and found.indices.tolist() == [1, 4, 2]
    assert st.topk(column, 6, nan="last").indices.tolist() == [4, 2, 3, 0, 5, 1]
    assert st.median(column, nan="omit", method="lower") == LARGE + 2 and np.isnan(st.median(column, method="lower", nan="propagate"))
    assert st.median(column, by=[0, 0, 1, 1, 1, 2], method="lower", nan="propagate").values.tolist() == [None, LARGE + 3, -2**63]
    with pytest.raises(st.Error, match="column 1 is NaN"):
        st.topk(column, 1, nan="error")
    with pytest.raises(ValueError, match="k: 7 is not in 0 to 6"):
        st.topk(column, 7, nan="greatest")
    with pytest.raises(ValueError, match="drop or fill the nulls"):
        st.band_compact(Stream(column), 0, 1)


WORDS = ["", "a", "é", "twelve bytes", "thirteen byte", "sixteen bytes ..", "sixteen bytes .!", "a key that is longer than 32 bytes"]


@pytest.mark.parametrize("kind, distinct", [
    *((kind, WORDS) for kind in (pa.string(), pa.large_string(), pa.string_view(), pa.dictionary(pa.int8(), pa.string()))),
    *((kind, [word.encode() for word in WORDS]) for kind in (pa.binary(), pa.binary_view())),
    (pa.int64(), [LARGE, LARGE + 1, 0]), (pa.uint8(), [0, 255]), (pa.bool_(), [True, False]),
    (pa.dictionary(pa.int32(), pa.int64()), [7, 0]), (pa.binary(3), [b"a\0\0", b"\0\0\0", b"abc"]),
    *((kind, [decimal.Decimal(text) for text in ("-1.25", "0", "9" * 35)]) for kind in (pa.decimal128(38, 2), pa.decimal256(50, 2))),
    (pa.date32(), [datetime.date(2020, 1, 1), datetime.date(1970, 1, 1)]), (pa.timestamp("us"), [datetime.datetime(2020, 1, 1)]),
], ids=lambda value: "" if isinstance(value, list) else str(value))
def test_kinds_of_keys(kind, distinct):
    random = np.random.default_rng(1)
    items, x = with_nulls([distinct[i] for i in random.integers(0, len(distinct), 100)], random), random.random(100)
    for keys in (chunked(items, kind, random), pa.array(items, kind)):
        found, expected = st.topk(x, 4, by=keys), st.topk(x, 4, by=items)
        assert found.keys.tolist() == list(dict.fromkeys(items)) and found.indices.tolist() == expected.indices.tolist()
    assert st.topk(x[:0], 1, by=pa.chunked_array([], kind)).values.shape == (0, 1)


@pytest.mark.parametrize("kind", [pa.time32("s"), pa.time32("ms"), pa.time64("us"), pa.time64("ns")], ids=str)
def test_times_of_day_as_keys(kind):
    noon = datetime.time(12)
    found = st.topk(np.arange(4), 1, by=pa.array([noon, noon, None, datetime.time(0), noon], kind)[1:])
    assert found.keys.astype("m8[h]").astype("i8").tolist()[::2] == [12, 0] and np.isnat(found.keys[1])
    assert found.indices.tolist() == [[3], [1], [2]]


def test_a_table_is_a_compound_key():
    random = np.random.default_rng(2)
    names, numbers = with_nulls(random.choice(WORDS, 200).tolist(), random), with_nulls(random.integers(0, 3, 200).tolist(), random)
    table = pa.table({"name": chunked(names, pa.string(), random), "number": chunked(numbers, pa.int64(), random)})
    x, rows = random.random(200), list(zip(names, numbers, strict=True))
    for by in (table, Stream(table), table.to_struct_array()):
        found = st.topk(x, 2, by=by)
        assert found.keys.tolist() == list(dict.fromkeys(rows)) and found.indices.tolist() == st.topk(x, 2, by=rows).indices.tolist()
    assert st.median(x[:0], by=table[:0]).keys.shape == (0,)
    with pytest.raises(ValueError, match="by: has no columns"):
        st.median(x, by=table.select([]))


def test_dictionaries_with_duplicates_nulls_and_unused_entries():
    keys = pa.DictionaryArray.from_arrays([3, 1, None, 2, 4], ["unused", "a", None, "b", "a"])
    found = st.topk(np.arange(5), 2, by=keys)
    assert found.keys.tolist() == ["b", "a", None] and found.indices.tolist() == [[0, -1], [4, 1], [3, 2]]
    assert st.topk(np.arange(2), 1, by=pa.array([None, None], pa.dictionary(pa.int8(), pa.string()))).keys.tolist() == [None]
    with pytest.raises(ValueError, match="index outside its dictionary"):
        st.topk(np.arange(1), 1, by=pa.DictionaryArray.from_arrays([1], ["a"], safe=False))


@pytest.mark.parametrize("has_nulls", [False, True])
@pytest.mark.parametrize("kind", [pa.list_, pa.large_list])
def test_lists_are_segments(kind, has_nulls):
    random = np.random.default_rng(2)
    lists = [random.random(random.integers(0, 6)).tolist() for _ in range(60)]
    lists = with_nulls([with_nulls(items, random) for items in lists] if has_nulls else lists, random)
    x, offsets = np.array([item for items in lists for item in items or []], "f8"), np.cumsum([0, *(len(items or []) for items in lists)])
    for column in (chunked(lists, kind(pa.float64()), random), pa.array(lists, kind(pa.float64()))):
        assert_same(st.topk(column, 3, nan="greatest"), st.topk(x, 3, offsets=offsets, nan="greatest"))
        assert_same([st.quantile(column, [0.5, 1], nan="omit")], [st.quantile(x, [0.5, 1], nan="omit", offsets=offsets)])
    with pytest.raises(ValueError, match="dim: cannot be combined with a list column"):
        st.topk(column, 1, dim=0, nan="greatest")


def test_the_elements_under_a_null_list_are_skipped():
    column = pa.ListArray.from_arrays([0, 2, 3], [np.nan, 2.0, 3.0], mask=pa.array([True, False]))
    assert st.topk(column, 1, nan="error").indices.tolist() == [[-1], [0]]


def test_tables_and_fixed_size_lists_are_matrices():
    table = pa.table({"a": [1, 5], "b": [3, 2]})
    assert st.topk(table, 1, dim=-1).values.tolist() == [[3], [5]]
    assert st.topk(pa.array([[0, 0], [1, 3], [5, 2]], pa.list_(pa.int8(), 2))[1:], 1, dim=0).values.tolist() == [[5, 3]]
    assert st.topk(Stream(table.select(["a"])), 1, dim=-1).values.tolist() == [5]
    assert st.topk(Stream(table), 1, dim=-1).values.tolist() == [[3], [5]]
    with pytest.raises(TypeError, match="x: has strings"):
        st.topk(pa.array(["a"]), 1, by=[0], dim=-1)


def test_deeply_nested_lists():
    lists = pa.array([3.0, 1.0, 2.0])
    for depth in range(1, 34):
        lists = pa.FixedSizeListArray.from_arrays(lists, len(lists))
        if depth == 6:
            assert st.median(lists, -1).tolist() == [[[[[[2.0]]]]]]
    with pytest.raises(ValueError, match="x: its Arrow type has more than 32 levels"):
        st.median(lists)


def test_columns_are_not_copied_and_are_released():
    before = pa.total_allocated_bytes()
    part = pa.array(np.arange(1_000_000.0), mask=np.arange(1_000_000) % 9 == 0).take(np.arange(1_000_000))
    column = pa.chunked_array([part, part])
    st.topk(column[:9], 1)
    tracemalloc.start()
    assert st.topk(Stream(column), 1, nan="last").values.tolist() == [999_998]
    assert st.quantile(Stream(column), 1, nan="omit") == 999_998
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < column.nbytes / 4
    del part, column
    gc.collect()
    assert pa.total_allocated_bytes() <= before


def test_many_small_chunks():
    assert st.topk(pa.chunked_array([[i, None] for i in range(40)]), 2, nan="last").indices.tolist() == [78, 76]
    assert st.topk(pa.chunked_array([[[i, 5]] for i in range(40)]), 1).indices.ravel().tolist() == [1] * 5 + [0] * 35


def test_a_failing_stream_reports_its_error():
    def batches():
        yield pa.record_batch({"x": [1.0]})
        raise RuntimeError("the disk is gone")

    with pytest.raises(OSError, match="x: its Arrow stream failed.*the disk is gone"):
        st.topk(pa.RecordBatchReader.from_batches(pa.schema({"x": pa.float64()}), batches()), 1)


def test_polars():
    pl = pytest.importorskip("polars", reason="polars is not installed")
    frame = pl.concat([pl.DataFrame({"key": WORDS[i::2] * 2, "x": np.arange(8.0) + i}) for i in (0, 1)], rechunk=False)
    expected = frame.group_by("key", maintain_order=True).agg(pl.col("x").sort(descending=True))
    for keys in (frame["key"], frame["key"].cast(pl.Categorical), frame["key"].cast(pl.Enum(WORDS[::-1]))):
        found = st.topk(frame["x"], 2, by=keys)
        assert found.keys.tolist() == expected["key"].to_list() and found.values.tolist() == expected["x"].to_list()
    assert st.median(expected["x"], method="linear").tolist() == expected["x"].list.median().to_list()
    assert st.topk(pl.Series([[1, 3], [5, 2]], dtype=pl.Array(pl.Int8, 2)), 1, dim=0).values.tolist() == [[5, 3]]
    assert st.topk(pl.Series([1, None], dtype=pl.Int8), 1).values.dtype == np.float32
    with pytest.raises(TypeError, match="x: elements of object"):
        st.topk(pl.Series([object()]), 1)


def test_pandas_columns_that_arrow_backs():
    pd = pytest.importorskip("pandas", reason="pandas is not installed")
    x = pd.Series([LARGE + 1, None, LARGE + 2], dtype="int64[pyarrow]")
    found = st.topk(x, 1, by=pd.Series(["a", None, "a"], dtype="string[pyarrow]"))
    assert found.keys.tolist() == ["a", None] and found.values.tolist() == [[LARGE + 2], [None]]
    floats = pd.Series([1, None], dtype="float[pyarrow]")
    assert st.topk(floats, 1).values.dtype == np.asarray(floats).dtype
    assert st.topk(pd.Series([[1, 4], [3]], dtype=pd.ArrowDtype(pa.list_(pa.int64()))), 1).values.tolist() == [[4], [3]]


def test_duckdb():
    duckdb = pytest.importorskip("duckdb", reason="duckdb is not installed")
    rows = duckdb.connect().sql("select i, 'key ' || i % 2 as key, [i, 7 - i] as pair from range(6) t(i)")
    found = st.topk(rows.select("i"), 2, by=rows.select("key"))
    assert found.keys.tolist() == ["key 0", "key 1"] and found.values.tolist() == [[4, 2], [5, 3]]
    assert st.median(rows.select("i"), method="lower") == 2
    assert st.topk(rows.select("pair"), 1).values.ravel().tolist() == [7, 6, 5, 4, 4, 5]
    assert st.topk(rows.filter("i < 0").select("i"), 1, by=rows.filter("i < 0").select("key")).values.shape == (0, 1)


def test_the_examples_of_the_guide(tmp_path, monkeypatch):
    pytest.importorskip("polars", reason="polars is not installed")
    pytest.importorskip("pandas", reason="pandas is not installed")
    monkeypatch.chdir(tmp_path)
    failed, attempted = run_examples(page_examples("groups"))
    assert failed == 0 and attempted > 0


def ordered(entries, is_ordered=True):
    return pa.DictionaryArray.from_arrays(pa.array([0, 1, 2, 1], pa.int8()), pa.array(entries), ordered=is_ordered)


HOLDERS = {
    "array": lambda column: column,
    "second chunk": lambda column: pa.chunked_array([ordered([10, 20, 30]), column]),
    "stream": lambda column: Stream(pa.table({"a": column})),
    "table": lambda column: pa.table({"a": [10, 10, 10, 10], "b": column}),
    "frames": lambda column: [column, column],
    "fixed-size lists": lambda column: pa.FixedSizeListArray.from_arrays(column, 2),
    "lists": lambda column: pa.ListArray.from_arrays([0, 4], column),
    "runs": lambda column: pa.RunEndEncodedArray.from_arrays([1, 2, 3, 4], column),
    "pandas": lambda column: pytest.importorskip("pandas").arrays.ArrowExtensionArray(column),
    "xarray": lambda column: pytest.importorskip("xarray").DataArray(column.to_pandas().array),
}


@pytest.mark.parametrize("holder", HOLDERS)
def test_an_ordered_dictionary_must_have_the_order_of_its_values(holder):
    for call in (lambda x: st.topk(x, 1, dim=-1).values, lambda x: st.quantile(x, 1.0, None)):
        assert np.max(call(HOLDERS[holder](ordered([10, 20, 30])))) == 30
        with pytest.raises(TypeError, match="^x: is an ordered .* whose order is not that of its values"):
            call(HOLDERS[holder](ordered([30, 10, 20])))


def test_the_order_of_a_dictionary_matters_only_for_ranks():
    column = ordered([30, 10, 20])
    for call in (lambda: st.median(column, by=[0, 0, 1, 1]), lambda: st.rolling_median(column, 2), lambda: st.stream_topk([column], 1)):
        with pytest.raises(TypeError, match="ordered dictionary"):
            call()
    assert st.median([1, 2, 3, 4], by=column).keys.tolist() == [30, 10, 20] and st.median([1, 2, 3, 4], weights=column) == 2
    assert st.topk(ordered([30, 10, 20], False), 1).indices.tolist() == [0]
    for entries in ([10.0, None, 20.0], [10.0, np.nan, 20.0]):
        assert st.topk(ordered(entries), 1, nan="last").indices.tolist() == [2]
    with pytest.raises(TypeError, match="ordered dictionary"):
        st.topk(ordered([20.0, None, 10.0]), 1)


def test_a_polars_enum_is_a_key_but_is_not_ranked():
    pl = pytest.importorskip("polars", reason="polars is not installed")
    sizes = pl.Series(["3", "1", "3"], dtype=pl.Enum(["3", "1"]))
    assert st.median([5, 6, 7], by=sizes, method="lower").values.tolist() == [5, 6]
    with pytest.raises(TypeError, match="^x: has strings"):
        st.topk(sizes, 1)
