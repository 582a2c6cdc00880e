# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls without options: a table gets pandas' results, a frame needs dim, and arrays and tensors keep their own conventions."""
import inspect
import pickle

import pytest

import spiraltorch as st

np = pytest.importorskip("numpy")
pd = pytest.importorskip("pandas")
pytestmark = pytest.mark.filterwarnings("ignore:.*is a Dask collection")

need = pytest.importorskip
WHOLE = pd.Series([7.0, 1, 30, 4, 12, 9, 2, 25, 4, 16, 3, 5])
WITH_NULLS = WHOLE.mask(WHOLE.index.isin([0, 5]))
KEYS = np.arange(12) % 2


class Stream:
    """Has nothing but an Arrow stream, which can be read once."""

    def __init__(self, frame):
        self._reader = need("pyarrow").Table.from_pandas(frame).to_reader()

    def __arrow_c_stream__(self, requested_schema=None):
        return self._reader.__arrow_c_stream__()


def chunked(s):
    array = need("pyarrow").array(s, from_pandas=True)
    return need("pyarrow").chunked_array([array[:3], array[3:]])


def relation(frame):
    return need("duckdb").from_arrow(need("pyarrow").Table.from_pandas(frame))


def partitioned(x):
    return need("dask.dataframe").from_pandas(x, npartitions=2)


COLUMNS = {
    "pandas": lambda s: s,
    "pandas Int64": lambda s: s.astype("Int64"),
    "pandas on Arrow": lambda s: s.astype(pd.ArrowDtype(need("pyarrow").float64())),
    "pandas Index": pd.Index,
    "polars": lambda s: need("polars").Series(s.to_numpy(), nan_to_null=True),
    "polars with NaN": lambda s: need("polars").Series(s.to_numpy()),
    "polars Int32": lambda s: need("polars").Series(s.to_numpy(), nan_to_null=True).cast(need("polars").Int32),
    "pyarrow": lambda s: need("pyarrow").array(s, from_pandas=True),
    "pyarrow chunks": chunked,
    "nanoarrow": lambda s: need("nanoarrow").Array(chunked(s)),
    "duckdb": lambda s: relation(s.to_frame("x")),
    "dask": partitioned,
    "xarray": lambda s: need("xarray").DataArray(s.to_numpy()),
}
FRAMES = {
    "pandas": lambda frame: frame,
    "polars": lambda frame: need("polars").DataFrame({name: frame[name].to_numpy() for name in frame}, nan_to_null=True),
    "pyarrow": lambda frame: need("pyarrow").Table.from_pandas(frame),
    "batch": lambda frame: need("pyarrow").RecordBatch.from_pandas(frame),
    "reader": lambda frame: need("pyarrow").Table.from_pandas(frame).to_reader(),
    "structs": lambda frame: need("pyarrow").RecordBatch.from_pandas(frame).to_struct_array(),
    "chunks of structs": lambda frame: need("pyarrow").chunked_array([FRAMES["structs"](frame)]),
    "polars structs": lambda frame: FRAMES["polars"](frame).to_struct(),
    "nanoarrow": lambda frame: need("nanoarrow").Array(need("pyarrow").Table.from_pandas(frame)),
    "stream": Stream,
    "duckdb": relation,
    "dask": partitioned,
    "astropy": lambda frame: need("astropy.table").Table.from_pandas(frame),
}


def sketched(x):
    sketch = st.QuantileSketch(error=0.00001)
    sketch.add(x)
    return round(sketch.quantile(0.5), 3), sketch.count


def in_two_passes(*parts):
    steps = pickle.loads(pickle.dumps(st.PartialQuantile(0.5)))
    bounds = pickle.loads(pickle.dumps(steps.bounds([steps.sample(part) for part in parts])))
    return steps.finish(bounds, [steps.count(part, bounds) for part in parts])


def trimmed(s):
    ordered = s.dropna().sort_values()
    return ordered.iloc[len(ordered) // 4:len(ordered) - len(ordered) // 4].mean()


def in_order(s, ascending):
    return s.sort_values(ascending=ascending, kind="stable").index


# Our call, and pandas'. Ours takes further keywords if it has an axis.
STATISTICS = {
    "median": (st.median, lambda s: s.median()),
    "quantile": (lambda x, **options: st.quantile(x, 0.3, **options), lambda s: s.quantile(0.3)),
    "trimmed_mean": (lambda x, **options: st.trimmed_mean(x, 0.25, **options), trimmed),
    "mad": (st.mad, lambda s: (s - s.median()).abs().median()),
    "iqr": (st.iqr, lambda s: s.quantile(0.75) - s.quantile(0.25)),
    "rankdata": (st.rankdata, lambda s: s.rank()),
    "sigma_clip": (lambda x, **options: st.sigma_clip(x, **options).upper, lambda s: s.median() + 3 * s.std(ddof=0)),
    "nanmedian": (lambda x, **options: st.nanmedian(x, **options), lambda s: s.median()),
    "nanquantile": (lambda x, **options: st.nanquantile(x, 0.3, **options), lambda s: s.quantile(0.3)),
}
SELECTIONS = {
    "topk": (lambda x, **options: st.topk(x, 11, **options).indices, lambda s: in_order(s, False)[:11]),
    "top_k": (lambda x, dim=...: st.top_k(x, 3, axis=dim).indices, lambda s: s.nlargest(3).index),
    "bottomk": (lambda x, **options: st.bottomk(x, 3, **options).indices, lambda s: s.nsmallest(3).index),
    "rank_window": (lambda x, **options: st.rank_window(x, 1, 4, descending=True, **options).indices, lambda s: in_order(s, False)[1:4]),
}
WITHOUT_AXIS = {
    "band_compact": (lambda x: st.band_compact(x, 4, 12).indices, lambda s: s.index[s.between(4, 12)]),
    "stream_topk": (lambda x: st.stream_topk([x], 11).indices, lambda s: in_order(s, False)[:11]),
    "stream_quantile": (lambda x: st.stream_quantile([x], 0.3), lambda s: s.quantile(0.3)),
    "QuantileSketch": (sketched, lambda s: (s.median(), s.count())),
    "PartialQuantile": (in_two_passes, lambda s: s.median()),
}
CALLS = STATISTICS | SELECTIONS | WITHOUT_AXIS
TESTED_BELOW = {"midk", "topk2d", "bottomk2d", "midk2d", "merge", "explain"}
EXCEPTIONS = {
    "have the defaults of pandas' windows": "rolling_median rolling_quantile rolling_mad rolling_rank",
    "take a frame as an image": "median_filter quantile_filter",
    "take a frame as a matrix of vectors or logits": "nearest within product_topk Index sample candidates logprobs",
    "take no table": "sparse_topk plan devices tune accelerate embed load_embedding get_include get_num_threads set_num_threads reload",
    "are results": "Acceleration Array Band Candidates Clipped Device Embedding Grouped IndexFilter Matches Neighbours Plan Sample TopK "
                   "Tuning",
}


def test_every_public_function_is_tested_or_an_exception():
    def is_function(each):
        return callable(each) and not (inspect.isclass(each) and issubclass(each, BaseException))

    public = {name for name in st.__all__ if is_function(getattr(st, name))}
    listed = {*CALLS, *TESTED_BELOW, *" ".join(EXCEPTIONS.values()).split()}
    assert public - listed == set()
    need("dask")
    assert set(need("spiraltorch.dask").__all__) == {"median", "quantile", "topk", "nlargest", "nsmallest"}


@pytest.mark.parametrize("kind", COLUMNS)
def test_a_column_gives_the_results_of_pandas(kind):
    for s in (WHOLE, WITH_NULLS):
        for name, (ours, theirs) in CALLS.items():
            np.testing.assert_allclose(ours(COLUMNS[kind](s)), theirs(s), rtol=1e-12, err_msg=name)


@pytest.mark.parametrize("kind", COLUMNS)
def test_groups_give_the_results_of_pandas(kind):
    for s in (WHOLE, WITH_NULLS):
        x, groups = COLUMNS[kind](s), s.groupby(KEYS)
        for name in ("median", "quantile", "trimmed_mean", "mad", "iqr"):
            ours, theirs = STATISTICS[name]
            np.testing.assert_allclose(ours(x, by=KEYS).values, groups.apply(theirs), rtol=1e-12, err_msg=name)
        np.testing.assert_array_equal(st.rankdata(x, by=KEYS), groups.rank())
        np.testing.assert_array_equal(st.topk(x, 2, by=KEYS).values.ravel(), groups.nlargest(2))
        np.testing.assert_array_equal(st.rank_window(x, 0, 2, descending=True, by=KEYS).values.ravel(), groups.nlargest(2))
        np.testing.assert_array_equal(st.median(x, offsets=[0, 5, 12]), [s[:5].median(), s[5:].median()])
        np.testing.assert_array_equal(st.topk(x, 1, offsets=[0, 5, 12]).values.ravel(), [s[:5].max(), s[5:].max()])


@pytest.mark.parametrize("kind", FRAMES)
def test_a_frame_gives_the_results_of_pandas_along_its_dim(kind):
    frames = [pd.DataFrame({"a": s, "b": 2 * s[::-1].to_numpy()}) for s in (WHOLE, WITH_NULLS)]
    for frame in frames[:1] if kind == "astropy" else frames:  # which masks its missing values
        for name, (ours, theirs) in (STATISTICS | SELECTIONS).items():
            expected = np.stack([theirs(frame[column]) for column in frame], -1)
            np.testing.assert_allclose(ours(FRAMES[kind](frame), dim=0), expected, rtol=1e-12, err_msg=name)
        assert st.median(FRAMES[kind](frame), dim=None) == st.median(FRAMES[kind](frame), axis=None) == np.nanmedian(frame)
        assert st.rankdata(FRAMES[kind](frame), dim=None).shape == frame.shape
        np.testing.assert_array_equal(st.median(FRAMES[kind](frame), by=KEYS).values, frame.groupby(KEYS).median())
        np.testing.assert_array_equal(st.topk2d(FRAMES[kind](frame), 1).values[:, 0], frame.max(axis=1))
        np.testing.assert_array_equal(st.bottomk2d(FRAMES[kind](frame), 1).values[:, 0], frame.min(axis=1))


@pytest.mark.parametrize("kind", FRAMES)
def test_a_frame_needs_dim(kind):
    frame = pd.DataFrame({"a": WHOLE, "b": WHOLE})
    others = [lambda x: st.midk(x, 1), lambda x: st.explain(x, 1), WITHOUT_AXIS["band_compact"][0]]
    for call in [ours for ours, _ in (STATISTICS | SELECTIONS).values()] + others:
        with pytest.raises(ValueError, match=r"dim=0 .* dim=1 .* dim=None"):
            call(FRAMES[kind](frame))
    for name in ("stream_topk", "stream_quantile", "QuantileSketch"):
        with pytest.raises(ValueError, match=r"one column.*to_numpy"):
            WITHOUT_AXIS[name][0](FRAMES[kind](frame))
    with pytest.raises(ValueError, match="one column"):
        st.stream_quantile([WHOLE, FRAMES[kind](frame)], 0.5)


@pytest.mark.parametrize("kind", FRAMES)
def test_a_frame_of_one_column_needs_dim_only_to_select(kind):
    frame = WHOLE.to_frame("a")
    assert st.median(FRAMES[kind](frame)) == st.stream_quantile(lambda: [FRAMES[kind](frame)], 0.5) == WHOLE.median()
    if kind in ("reader", "stream", "duckdb", "nanoarrow"):  # a query's result is that column
        assert st.topk(FRAMES[kind](frame), 1).values.tolist() == [30]
    else:
        with pytest.raises(ValueError, match="dim=0"):
            st.topk(FRAMES[kind](frame), 1)


def test_the_error_leaves_a_reader_unread():
    reader = FRAMES["reader"](pd.DataFrame({"a": WHOLE, "b": WHOLE}))
    with pytest.raises(ValueError, match="dim=0"):
        st.median(reader)
    assert st.median(reader, dim=0).tolist() == [6, 6]


def test_what_is_no_frame_needs_no_dim():
    matrix = WITH_NULLS.to_numpy().reshape(3, 4)
    lists = need("pyarrow").FixedSizeListArray.from_arrays(need("pyarrow").array(WITH_NULLS, from_pandas=True), 4)
    for x in (need("xarray").DataArray(matrix), lists):
        assert st.median(x) == WITH_NULLS.median()
        assert st.topk(x, 1).values.tolist() == [[30], [25], [16]]


@pytest.mark.parametrize("kind", COLUMNS)
def test_midk_refuses_missing_values(kind):
    assert st.midk(COLUMNS[kind](WHOLE), 2).values.tolist() == [5, 7]
    assert st.midk(COLUMNS[kind](WITH_NULLS), 2, nan="last").values.tolist() == [5, 12]
    with pytest.raises(ValueError, match=r"missing values.*drop.*nan='last'"):
        st.midk(COLUMNS[kind](WITH_NULLS), 2)


def test_midk_refuses_missing_times_and_cells_and_keeps_other_errors():
    for call in (lambda: st.midk(pd.to_datetime(WITH_NULLS), 1), lambda: st.midk2d(WITH_NULLS.to_frame(), 1)):
        with pytest.raises(ValueError, match="missing values"):
            call()
    with pytest.raises(st.Error, match="NaN policy is error"):
        st.midk(WITH_NULLS, 1, nan="error")
    with pytest.raises(ValueError, match="k: 13"):
        st.midk(WITH_NULLS, 13)


def test_times_interpolate_and_skip_nat():
    s = pd.to_datetime(WITH_NULLS, unit="D")
    assert st.median(s) == st.stream_quantile([s[:4], s[4:]], 0.5) == s.median()
    assert st.topk(s, 12).indices.tolist() == st.stream_topk([s[:4], s[4:]], 12).indices.tolist() == in_order(s, False).tolist()
    assert st.median(np.array([0, 10], "m8[s]")) == np.timedelta64(5, "s") and np.isnat(st.median(s.to_numpy()))


@pytest.mark.parametrize("s", [WHOLE, WITH_NULLS], ids=["whole", "with nulls"])
def test_dask_gives_the_results_of_pandas(s):
    frame = pd.DataFrame({"a": s, "b": -s, "key": KEYS})
    table, labeled = partitioned(frame), need("xarray").DataArray(s.to_numpy()).chunk(5)
    for x in (table.a, labeled):
        assert st.dask.median(x).compute() == s.median() and st.dask.quantile(x, 0.25).compute() == s.quantile(0.25)
        assert st.dask.topk(x, 11).indices.compute().tolist() == in_order(s, False)[:11].tolist()
    assert st.dask.median(table, by="key").compute().equals(frame.groupby("key").median())
    assert st.dask.median(table, dim=0).compute().tolist() == frame.median().tolist()
    assert st.dask.topk(table, 1, axis=0).values.compute().tolist() == [frame.max().tolist()]
    assert st.dask.median(table[["a"]]).compute() == s.median()
    for call in (st.dask.median, lambda x: st.dask.quantile(x, 0.5), lambda x: st.dask.topk(x[["a"]], 1)):
        with pytest.raises(ValueError, match="dim=0"):
            call(table)
    array = need("dask.array").from_array(s.to_numpy(), 5)
    np.testing.assert_array_equal(st.dask.median(array).compute(), np.median(s))


@pytest.mark.parametrize("kind", ["pandas", "polars", "pyarrow", "xarray"])
def test_a_list_of_columns_has_their_rule_for_missing_values(kind):
    convert = {"pandas": pd.Series, "polars": lambda s: need("polars").Series(s.to_numpy(), nan_to_null=True),
               "pyarrow": lambda s: need("pyarrow").array(s), "xarray": lambda s: need("xarray").DataArray(s.to_numpy())}[kind]
    frame = pd.DataFrame({"a": WHOLE[::-1].to_numpy(), "b": WITH_NULLS, "c": WHOLE + 1})
    columns = [convert(frame[name]) for name in frame]
    assert st.topk(columns, 1, dim=0).values[0].tolist() == frame.max(axis=1).tolist()
    assert st.median(tuple(columns), dim=0).tolist() == st.median([columns], dim=1)[0].tolist() == frame.median(axis=1).tolist()
    assert st.mad(columns, dim=0).tolist() == st.mad(frame, dim=1).tolist()
    assert np.isnan(st.median(columns, dim=0, nan="propagate")[0])


def test_a_list_with_other_items_has_the_rule_of_arrays():
    for items in ([WITH_NULLS, WHOLE.to_numpy()], [WHOLE.tolist(), WITH_NULLS]):
        assert np.isnan(st.median(items, dim=0)[0])
    assert np.isnat(st.median([pd.Timestamp("2020"), pd.NaT, pd.Timestamp("2021")]))


def test_arrays_and_lists_keep_their_nan():
    for x in (WITH_NULLS.to_numpy(), WITH_NULLS.tolist()):
        assert np.isnan([st.median(x), st.mad(x), st.stream_quantile([x], 0.5), sketched(x)[0], in_two_passes(x), *st.rankdata(x)]).all()
        assert st.topk(x, 2).indices.tolist() == st.stream_topk([x], 2).indices.tolist() == [0, 5]
        assert st.midk(x, 2).values.tolist() == [5, 12]


@pytest.mark.parametrize("repeats", [1, 20_000])
def test_a_sketch_skips_only_the_nan_of_tables(repeats):
    s, found, expected = pd.Series(np.tile(WITH_NULLS, repeats)), st.QuantileSketch(), st.QuantileSketch()
    for x in ([np.nan], s, s.astype("f4"), s[:1]):
        found.add(x)
    expected.add(np.concatenate([[np.nan], s.dropna(), s.dropna()]))
    assert found.bytes() == expected.bytes()


def test_each_part_of_a_partial_quantile_has_its_own_default():
    assert in_two_passes(WITH_NULLS[:6], WITH_NULLS[6:].to_numpy()) == WITH_NULLS.median()
    assert np.isnan(in_two_passes(WITH_NULLS, WITH_NULLS.to_numpy())) and np.isnan(in_two_passes(WITH_NULLS[:1], WITH_NULLS[:0]))


def test_explicit_keywords_win():
    assert np.isnan([st.median(WITH_NULLS, nan="propagate"), st.trimmed_mean(WITH_NULLS, 0.1, nan="propagate"),
                     st.mad(WITH_NULLS, nan="propagate"), st.stream_quantile([WITH_NULLS], 0.5, nan="propagate")]).all()
    assert st.topk(WITH_NULLS, 2, nan="greatest").indices.tolist() == [0, 5] and st.topk(WITH_NULLS, 12, nan="omit").indices[-1] == -1
    assert st.median(WHOLE, method="lower") == 5


def test_none_and_ellipsis_leave_an_argument_out():
    for x in (WITH_NULLS, WHOLE.to_numpy(), st.tensor(WHOLE.to_numpy())):
        assert st.quantile(x, 0.5, ..., nan=None) == st.quantile(x, 0.5)
        assert st.trimmed_mean(x, 0.1, ..., nan=None) == st.trimmed_mean(x, 0.1)
        assert st.topk(x, 2, ..., nan=None).indices.tolist() == st.topk(x, 2).indices.tolist()


def test_only_tensors_and_weights_give_the_lower_median():
    class Tensor:
        permute = None

        def __array__(self, dtype=None, copy=None):
            return np.array([1.0, 2, 3, 4])

    numbers, torch = [1.0, 2, 3, 4], need("torch")
    for x in (numbers, range(1, 5), np.array([1, 2, 3, 4], "u1"), np.ma.array(numbers), Tensor(),
              [torch.tensor([1.0, 2]), np.array([3.0, 4])]):
        assert st.median(x) == st.nanmedian(x) == 2.5
    for make in (torch.tensor, st.tensor):
        for x in (make(numbers), [make([1.0, 2]), make([3.0, 4])]):
            assert st.median(x) == st.nanmedian(x) == 2 and st.median(x, method="linear") == 2.5
    assert st.median(torch.nn.Parameter(torch.tensor(numbers), requires_grad=False)) == 2
    assert st.median(numbers, weights=[1, 1, 1, 1]) == st.median(pd.Series([*numbers, None]), weights=np.ones(5)) == 2
    assert st.median(numbers, by=[0, 0, 1, 1]).indices is None


def test_a_list_that_contains_itself_is_an_error():
    x = []
    x.append(x)
    with pytest.raises((TypeError, ValueError)):
        st.median(x)


def test_nanmedian_and_nanquantile_of_an_array_are_those_of_numpy():
    x = WITH_NULLS.to_numpy().reshape(3, 4)
    for ours, theirs in ((st.nanmedian(x, 1), np.nanmedian(x, 1)), (st.nanmedian(x), np.nanmedian(x)),
                         (st.nanquantile(x, [0.25, 0.5], 0), np.nanquantile(x, [0.25, 0.5], 0)),
                         (st.nanmedian(x, axis=0), np.nanmedian(x, 0))):
        assert type(ours) is type(theirs)
        np.testing.assert_array_equal(ours, theirs)


SHORT_GROUP = np.array([0, 0, 1])


@pytest.mark.parametrize("is_sorted", [True, False])
@pytest.mark.parametrize("dtype", ["f2", "f4", "f8", "M8[ns]"])
def test_numpy_results_pad_with_nan(dtype, is_sorted):
    x = np.array([-1, -2, -3]).astype(dtype)
    results = [st.topk(x, 2, sorted=is_sorted, by=SHORT_GROUP), st.bottomk(x, 2, sorted=is_sorted, offsets=[0, 2, 3]),
               st.rank_window(x, 1, 3, sorted=is_sorted, by=["a", "a", "b"]), st.topk(np.stack([x, x]), 2, 1, by=SHORT_GROUP),
               st.topk(pd.DataFrame({"a": x, "b": x}), 2, by=SHORT_GROUP), st.merge([st.topk(x, 2)], 3, sorted=is_sorted)]
    for found in results:
        assert found.values.dtype == dtype and (found.indices < 0).any()
        np.testing.assert_array_equal(np.isnan(found.values), found.indices < 0)


def test_integers_that_become_floats_pad_with_nan():
    mixed = pd.DataFrame({"a": [1, 2, 3], "b": [1.0, 2, 3]})
    lists = need("pyarrow").array([[1.0, 2], [3]])
    for found in (st.topk(pd.Series([1, None, 3], dtype="Int64"), 2, by=SHORT_GROUP), st.topk(mixed, 2, by=SHORT_GROUP),
                  st.rank_window(mixed, 0, 2, by=SHORT_GROUP), st.topk(lists, 2)):
        assert (found.indices < 0).any() and np.isnan(found.values[found.indices < 0]).all()


def test_other_padding_is_zero():
    tensor = need("torch").tensor([-1.0, -2, -3])
    for found in (st.topk(np.array([-1, -2, -3]), 2, by=SHORT_GROUP), st.topk(np.array([[-1.0, -2]]), 2, lengths=[1]),
                  st.topk(tensor, 2, offsets=[0, 2, 3]), st.merge([st.topk(tensor, 1)], 2)):
        assert found.values[found.indices < 0].tolist() == [0]


# ---- merge ----


@pytest.mark.parametrize("convert", [lambda s: s, lambda s: s.astype("f4"), pd.to_datetime], ids=["f8", "f4", "times"])
@pytest.mark.parametrize("shard", [[1.0, None], [None, 1.0], [1.0, None, 2.0]])
def test_merge_refuses_to_put_the_nulls_of_columns_first(shard, convert):
    parts = [st.topk(convert(pd.Series(each)), len(each)) for each in (shard, [5.0, 4, 3])]
    with pytest.raises(ValueError, match="nan='last'"):
        st.merge(parts, 2, offsets=[0, 10])
    with pytest.raises(ValueError, match="nan='last'"):
        st.merge(parts, 2, True, offsets=[0, 10])
    assert st.merge(parts, 2, nan="last", offsets=[0, 10]).indices.tolist() == [10, 11]
    assert st.merge(parts, 1, nan="greatest", offsets=[0, 10]).indices.tolist() == [shard.index(None)]


def test_merge_takes_every_default_top_k_of_arrays():
    random = np.random.default_rng(0)
    for _ in range(400):
        x, k, is_sorted = random.choice([1.0, 2, 3, 4, np.nan], 8), int(random.integers(1, 5)), bool(random.integers(2))
        parts = [st.topk(half, k, sorted=is_sorted) for half in (x[:4], x[4:])]
        assert st.merge(parts, k, sorted=is_sorted, offsets=[0, 4]).indices.tolist() == st.topk(x, k, sorted=is_sorted).indices.tolist()


def test_merge_sorts_parts_that_are_visibly_unsorted():
    for other in ([4.0, 5], [np.nan, 4]):
        parts = [st.topk(np.array(each), 2, sorted=False) for each in ([1.0, np.nan], other)]
        assert st.merge(parts, 1, offsets=[0, 2]).indices.tolist() == [1]


@pytest.mark.parametrize("dtype", ["f8", "f2", "i4", "u1", "m8[s]"])
def test_merge_refuses_ascending_parts_without_largest(dtype):
    parts = [st.bottomk(np.array(rows, dtype), 2) for rows in ([[2, 1, 9], [3, 3, 8]], [[3, 7], [1, 2]])]
    for nan in (None, "omit"):
        with pytest.raises(ValueError, match="largest=False"):
            st.merge(parts, 2, nan=nan, offsets=[0, 3])
    assert st.merge(parts, 2, largest=False, offsets=[0, 3]).indices.tolist() == [[1, 0], [3, 4]]
    assert st.merge(parts, 1, largest=True, offsets=[0, 3]).indices.tolist() == [[4], [0]]


def ascending_selections(x, k):
    """Return the k smallest of a vector of small integers, by each function that finds them."""
    points = x.reshape(-1, 1)
    return [st.bottomk(x, k), st.topk(x, k, largest=False, sorted=False), st.top_k(x, k, mode="smallest"), st.rank_window(x, 0, k),
            st.bottomk(pd.Series(x), k), st.bottomk(x.astype("m8[s]"), k), st.bottomk(st.tensor(x), k),
            st.bottomk(x, k, offsets=[0, len(x)]), st.stream_topk([x], k, False), st.stream_topk([pd.Series(x, dtype="Int64")], k, False),
            st.stream_topk([x.astype("m8[s]")], k, False), st.merge([(x, np.arange(len(x)))], k, False), st.nearest([0.0], points, k),
            st.nearest(st.zeros(1), st.tensor(points), k), st.nearest([0], (2**points - 1).astype("u1"), k, "hamming"),
            st.Index(points).search([0.0], k), st.Index((2**points - 1).astype("u1"), metric="hamming").search([0], k)]


@pytest.mark.parametrize("k", [1, 2])
def test_merge_refuses_the_smallest_even_if_their_order_does_not_show(k):
    for parts in zip(ascending_selections(np.array([1.0, 2, 3]), k), ascending_selections(np.array([4.0, 5]), k), strict=True):
        for given in (parts, pickle.loads(pickle.dumps(parts))):
            with pytest.raises(ValueError, match="largest=False"):
                st.merge(given, k, offsets=[0, 3])
        assert st.merge(parts, k, largest=False, offsets=[0, 3]).indices.reshape(-1).tolist() == [0, 1][:k]
        assert st.merge(parts, 1, largest=True, offsets=[0, 3]).indices.reshape(-1).tolist() == [2 + k]


@pytest.mark.parametrize("convert", [np.asarray, pd.DataFrame, np.ma.masked_array, lambda x: x.astype("m8[s]")])
@pytest.mark.parametrize("dim", [0, -2, np.int8(0)])
@pytest.mark.parametrize("largest", [True, False])
def test_merge_refuses_the_ranks_of_columns_until_they_are_transposed(convert, dim, largest):
    x = np.random.default_rng(0).permutation(12).reshape(6, 2)
    parts = [st.topk(convert(half), 2, dim, largest) for half in (x[:3], x[3:])]
    for given in (parts, pickle.loads(pickle.dumps(parts)), [part._replace(indices=part.indices + 1) for part in parts]):
        with pytest.raises(ValueError, match="another axis than the last"):
            st.merge(given, 2, largest, offsets=[0, 3])

    transposed = [part._replace(values=part.values.T, indices=part.indices.T) for part in parts]
    assert st.merge(transposed, 2, largest, offsets=[0, 3]).indices.T.tolist() == st.topk(x, 2, 0, largest).indices.tolist()


def test_results_of_methods_and_buffers_remember_their_axis_and_order():
    x = np.arange(6.0).reshape(3, 2)
    for part in (st.tensor(x).topk(2, 0), st.topk(memoryview(x), 2, 0)):
        with pytest.raises(ValueError, match="another axis than the last"):
            st.merge([part, part], 2)
    with pytest.raises(ValueError, match="largest=False"):
        st.merge([st.tensor(x).topk(1, largest=False)] * 2, 1)


@pytest.mark.parametrize("shape, dim", [((4,), 0), ((1, 4), 1), ((1, 4), -1), ((4, 1), None), ((1, 1, 4), 2)])
def test_merge_takes_the_last_axis_by_any_name(shape, dim):
    parts = [st.topk(np.reshape(half, shape), 1, dim) for half in ([1, 5, 2, 3], [4, 0, 7, 6])]
    assert st.merge(parts, 2, offsets=[0, 4]).indices.ravel().tolist() == [6, 1]


def test_merge_takes_single_similarities_medians_and_negated_distances():
    shards = np.array([[[1.0], [2.0]], [[4.0], [3.0]]])
    for select in (lambda rows: st.nearest([1.0], rows, 1, "dot"), lambda rows: st.Index(rows, metric="dot").search([1.0], 1),
                   lambda rows: st.product_topk([1.0], rows, 1), lambda rows: st.topk(pd.Series(rows[:, 0]), 1)):
        assert st.merge(map(select, shards), 1, offsets=[0, 2]).indices.tolist() == [2]
    assert st.merge([st.midk(rows[:, 0], 1) for rows in shards], 1, offsets=[0, 2]).indices.tolist() == [3]
    parts = [st.nearest([0.0], rows, 1) for rows in shards]
    assert st.merge([part._replace(values=-part.values) for part in parts], 1, largest=True, offsets=[0, 2]).indices.tolist() == [0]


@pytest.mark.parametrize("change", [np.sqrt, np.negative])
@pytest.mark.parametrize("k", [1, 2])
def test_merge_needs_the_order_of_distances_that_were_replaced(change, k):
    parts = [st.nearest([0.0], rows, k) for rows in ([[1.0], [2.0]], [[4.0], [3.0]])]
    with pytest.raises(ValueError, match="largest=False"):
        st.merge([part._replace(values=change(part.values[:1]), indices=part.indices[:1]) for part in parts], 1, offsets=[0, 2])


@pytest.mark.parametrize("convert", [lambda s: s, lambda s: s.astype("Int64"), lambda s: pd.Series(s.to_numpy().astype("m8[s]"))],
                         ids=["f8", "Int64", "times"])
@pytest.mark.parametrize("select", [st.topk, lambda x, k: st.stream_topk([x], k), lambda x, k: st.topk(x, k, nan="least"),
                                    lambda x, k: st.merge([st.topk(x, k)], k, nan="last")], ids=["topk", "stream", "least", "merge"])
@pytest.mark.parametrize("k", [1, 2])
def test_merge_refuses_to_put_a_shard_of_nulls_first(k, select, convert):
    parts = [select(convert(pd.Series(each)), k) for each in ([np.nan, np.nan], [4.0, 5, np.nan])]
    for given in (parts, pickle.loads(pickle.dumps(parts))):
        with pytest.raises(ValueError, match="nan='last'"):
            st.merge(given, k, offsets=[0, 2])
    assert st.merge(parts, k, nan="last", offsets=[0, 2]).indices.tolist() == [3, 2][:k]


def test_merge_ignores_padding_when_it_looks_at_the_order():
    with pytest.raises(ValueError, match="largest=False"):
        st.merge([st.nearest([0.0], [[2.0], [1.0], [9.0]], 3, leave_out=[2])], 2)
    with pytest.raises(ValueError, match="largest=False"):
        st.merge([st.topk(np.array([[2, 1, 9]]), 3, largest=False, lengths=[2])], 2)
    assert st.merge([st.topk(np.array([1.0, np.nan, 2]), 3, nan="omit")], 2).indices.tolist() == [2, 0]


def test_merge_takes_ties_and_rows_that_do_not_all_ascend():
    assert st.merge([(np.array([1.0, 1]), np.array([5, 2]))], 1).indices.tolist() == [2]
    assert st.merge([(np.array([[1.0, 2], [2, 1]]), np.array([[5, 2], [5, 2]]))], 1).indices.tolist() == [[2], [5]]


def test_the_advice_for_a_column_of_objects_works_with_nulls():
    column = pd.Series([1, pd.NA, 3])
    with pytest.raises(TypeError, match=r"as in pandas\.to_numeric\(x\)"):
        st.median(column)
    assert st.median(pd.to_numeric(column)) == 2
