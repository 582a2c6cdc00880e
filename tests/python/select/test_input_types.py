# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the input adapter makes of each element type, of labels and of units, and which containers it returns."""
import array
import collections
import datetime
import decimal
import pickle
import subprocess
import sys
import types

import numpy as np
import pytest
from doc_examples import page_examples, run_examples
from matrix_containers import CONTAINERS

import spiraltorch as st
from spiraltorch._inputs.adapter import read

DAYS = np.array(["2026-03-05", "2026-03-01", "NaT", "2026-03-09", "2026-03-02"], "M8[D]")


def need(name, **options):
    return pytest.importorskip(name, reason=f"{name} is not installed", **options)


@pytest.mark.parametrize("name", [name for name in CONTAINERS if name != "torch"])
def test_the_type_of_results(name):
    packages, forms = CONTAINERS[name]
    for package in packages:
        need(package)
    for feature, x, _ in forms(np.arange(8.0)):
        expected = st.Tensor if name == "tensor" else np.ma.MaskedArray if "mask" in feature else np.ndarray
        assert type(st.topk(x, 2).values) is type(st.quantile(x, [0.5])) is type(st.rolling_median(x, 2)) is expected, feature


def test_results_are_wrapped_in_the_library_of_a_plain_input():
    for x, expected in ((array.array("f", [1, 2]), st.Array), (st.tensor([1, 2], dtype=st.bfloat16), st.Tensor)):
        data = read(x)
        found = data.wrap(data.numbers() * 2)
        assert type(found) is expected and found.tolist() == [2, 4] and (expected is st.Array or found.dtype == st.bfloat16)


def test_numpy_is_not_needed_for_lists_and_arrow():
    need("nanoarrow")
    code = ("import sys; sys.modules['numpy'] = None\n"
            "import nanoarrow as na, spiraltorch as st\n"
            "column = na.Array([3.0, None, 1.0, 2.0], na.float64())\n"
            "sketch = st.QuantileSketch(); sketch.add(column); assert sketch.count == 3\n"
            "print(st.median([3, 1, 2]), st.topk((1, 2.5), 1).values.tolist(), st.median(column),\n"
            "      st.stream_topk([column], 1).indices.tolist())")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900)
    assert done.stdout.strip() == "2.0 [2.5] 2.0 [0]", done.stderr


# ---- Lists and masks ----


def test_lists():
    assert st.median(range(5)) == 2 and st.topk([2**63 + 1, 2**63 + 2, 0], 1).values.tolist() == [2**63 + 2]
    assert st.topk([2**62 + 1, None, 2**62 + 2], 1, nan="last").values.tolist() == [2**62 + 2]
    assert st.median([datetime.date(2026, 3, day) for day in (9, 1, 5)]) == DAYS[0]
    assert st.median([1.0, np.ma.masked, 5.0, 7.0]) == 5
    with pytest.raises(ValueError, match="x: has integers that float64 would round"):
        st.topk([2**62 + 1, 0.5], 1)
    with pytest.raises(ValueError, match=r"x: frame 1 has shape \(1,\)"):
        st.topk([[1, 2], [3]], 1)
    with pytest.raises(TypeError, match="x: elements of bool"):
        st.median([True, False])


def test_masked_arrays_without_axes():
    assert st.median(np.ma.array(3.0)) == st.trimmed_mean(np.ma.array(3.0), 0.1) == 3
    assert st.median(np.ma.array(3, mask=True)) is np.ma.masked
    assert st.topk(np.ma.array(3.0), 1, None).values.tolist() == st.band_compact(np.ma.array(3.0), 0, 5).values.tolist() == [3]


def test_masked_elements_are_in_no_band_stream_or_merge():
    x = np.ma.masked_equal([[1, 9, 3], [9, 9, 2]], 9)
    assert [part.tolist() for part in st.band_compact(x, 2, 9)] == [[3, 2], [2, 2], [1, 1]]
    assert [part.tolist() for part in st.band_compact(x, 2, 9, 0)] == [[3, 2], [0, 1], [0, 0, 2]]
    assert [part.tolist() for part in st.stream_topk(x, 4)] == [[3, 2, 1, None], [2, 5, 0, -1]]
    assert st.stream_quantile(list(x), 1) == 3
    assert st.merge([(x[0], np.arange(3))], 3).values.tolist() == [3, 1, None]
    with pytest.raises(TypeError, match="chunks: is or wraps a masked array"):
        st.stream_topk([np.arange(3), x[0]], 1)


# ---- Times ----


@pytest.mark.parametrize("nan", ["greatest", "least", "last"])
@pytest.mark.parametrize("descending", [False, True])
def test_times_are_ranked_like_floats(nan, descending):
    floats = (DAYS - DAYS[0]) / np.timedelta64(1, "D")
    for call in (lambda x: st.rank_window(x, 0, 3, descending=descending, nan=nan), lambda x: st.midk2d(x[None], 3, nan=nan),
                 lambda x: st.stream_topk([x[:1], x[1:]], 3, descending, nan=nan),
                 lambda x: st.merge([(x[:2], [0, 1]), (x[2:], [2, 3, 4])], 3, descending, nan=nan)):
        found = call(DAYS)
        assert found.indices.tolist() == call(floats).indices.tolist() and found.values.tolist() == DAYS[found.indices].tolist()


def test_statistics_of_times():
    assert st.trimmed_mean(DAYS, 0, nan="omit") == np.datetime64("2026-03-04") and np.isnat(st.trimmed_mean(DAYS, 0))
    for options in ({}, {"nan": "omit"}, {"nan": "omit", "method": "higher"}):
        found = st.stream_quantile([DAYS[:2], DAYS[2:]], [0, 0.4, 1], **options)
        assert found.tolist() == st.quantile(DAYS, [0, 0.4, 1], **options).tolist()
    years = np.array([-2**62 + 1, 2**62 + 3, 12345, 2**61 + 7], "M8[ns]")
    assert st.rolling_median(years, 3)[2:].tolist() == years[2:].tolist()
    assert st.rolling_median(np.array([0, 2**62, 2**62 + 1], "M8[ns]"), 3).tolist() == [None, None, 2**62]
    for call in (lambda: st.stream_topk([DAYS], 1, nan="error"), lambda: st.stream_quantile(DAYS, 1, nan="error"),
                 lambda: st.merge([(DAYS, np.arange(5))], 1, nan="error")):
        with pytest.raises(st.Error) as caught:
            call()
        assert caught.value.status == "ST_E_NAN"
    for call in (lambda parts: st.stream_topk(parts, 1), lambda parts: st.stream_quantile(parts, 1),
                 lambda parts: st.merge([(part, np.arange(5)) for part in parts], 1)):
        for parts in ([DAYS, DAYS.astype("M8[s]")], [DAYS, DAYS.view("i8")], [DAYS.view("i8"), DAYS]):
            with pytest.raises(TypeError):
                call(parts)


def test_times_as_bounds():
    tokyo = datetime.timezone(datetime.timedelta(hours=9))
    for lower, upper, expected in (("2026-03-01T00:00:01", "2026-03-05T23", [0, 4]), (-np.inf, datetime.date(2026, 3, 2), [1, 4]),
                                   (datetime.datetime(2026, 3, 5, 9, tzinfo=tokyo), np.datetime64("9999"), [0, 3]), ("1000", "1001", [])):
        for x in (DAYS, DAYS.astype("M8[ns]")):
            assert st.band_compact(x, lower, upper).indices.tolist() == expected
    with pytest.raises(TypeError, match="lower: expected a datetime"):
        st.band_compact(DAYS, 0, np.inf)
    with pytest.raises(ValueError, match="upper: is NaT"):
        st.band_compact(DAYS, DAYS[0], DAYS[2])


@pytest.mark.parametrize("dtype", ["M8[Y]", "M8[D]", "M8[s]", "M8[us]", "M8[ns]", "m8[D]", "m8[us]"])
def test_extreme_times_as_bounds(dtype):
    earliest, latest = np.array([1 - 2**63, 2**63 - 1], f"{dtype[:2]}[ns]")  # the min and max of pandas' Timestamp and Timedelta
    x = np.array([-2, 0, 3], dtype)
    assert st.band_compact(x, earliest, latest).indices.tolist() == [0, 1, 2]
    assert st.band_compact(x, np.float32("-inf"), earliest).indices.tolist() == st.band_compact(x, latest, np.inf).indices.tolist() == []


def test_bounds_between_months():
    months = np.array(["2026-01", "2026-02", "2026-03"], "M8[M]")
    assert st.band_compact(months, "2026-01-02", "2026-03-01").indices.tolist() == [1, 2]
    assert st.band_compact(months, "2026-01-01", "2026-02-28").indices.tolist() == [0, 1]


def test_durations_that_numpy_would_wrap_are_rejected():
    with pytest.raises(ValueError, match="upper: .* does not fit"):
        st.band_compact(np.array([1], "m8[D]"), -np.inf, datetime.timedelta.max)
    with pytest.raises(ValueError, match="x: .* does not fit"):
        st.topk([datetime.timedelta(1), datetime.timedelta.min], 1)


# ---- The types of each library ----


def test_arrow_types_that_are_decoded():
    pa = need("pyarrow")
    prices = [decimal.Decimal("0.10"), None, decimal.Decimal("-7.25")]
    for kind in (pa.decimal32(5, 2), pa.decimal64(12, 2), pa.decimal128(38, 2), pa.decimal128(38, 30), pa.decimal256(60, 40)):
        assert st.topk(pa.array(prices, kind), 2, nan="last").values.tolist() == [0.1, -7.25]
    assert st.topk(pa.array([2**62, 2**62 + 1], pa.decimal128(38, 0)), 1).values.tolist() == [2**62 + 1]
    with pytest.raises(ValueError, match="x: has decimals that differ only beyond"):
        st.topk(pa.array([decimal.Decimal(10**30), decimal.Decimal(10**30 + 1)], pa.decimal128(38, 0)), 1)
    assert st.median(pa.array([datetime.time(12)], pa.time32("s"))) == np.timedelta64(12, "h")
    runs = pa.RunEndEncodedArray.from_arrays([2, 3, 6], [5.0, None, 7.0])[1:5]
    assert st.topk(runs, 4, nan="last").indices.tolist() == [2, 3, 0, 1]
    assert st.median(pa.DictionaryArray.from_arrays([0, 1, None, 2], [3.0, None, 9.0]), nan="omit", method="linear") == 6
    cube = np.arange(24.0).reshape(2, 3, 4).transpose(0, 2, 1)
    assert st.median(pa.FixedShapeTensorArray.from_numpy_ndarray(cube), 1).tolist() == st.median(cube, 1).tolist()
    flags = pa.ExtensionArray.from_storage(pa.bool8(), pa.array([0, 5, 1, 1], "int8"))
    assert st.median(np.arange(4), weights=flags) == 2
    assert np.isnan(st.median(pa.array([[1, 2], None], pa.list_(pa.int64(), 2)), 1)).tolist() == [False, True]


def test_arrow_types_that_are_rejected():
    pa = need("pyarrow")
    columns = {"'arrow.opaque'": pa.ExtensionArray.from_storage(pa.opaque(pa.int64(), "money", "vendor"), pa.array([1])),
               "'arrow.uuid'": pa.array([bytes(16)], pa.uuid()), "strings": pa.array(["a"]), "bytes": pa.array([b"a"]),
               "bool": pa.array([True]), "elements of bool": pa.array([1], pa.bool8()),
               "calendar intervals": pa.array([pa.MonthDayNano([1, 0, 0])]),
               "maps": pa.array([[(1, 2)]], pa.map_(pa.int8(), pa.int8())), "list views": pa.array([[1]], pa.list_view(pa.int8()))}
    for text, column in columns.items():
        for x in (column, pa.table({"a": column})):
            for call in (st.median, lambda x: st.topk(x, 1, dim=-1), lambda x: st.rolling_median(x, 1, 0), st.QuantileSketch().add):
                with pytest.raises(TypeError, match=f"^x: .*{text}.*cast"):
                    call(x)
    records = pa.table({"a": [1.0], "b": [2.0]}, metadata={"ARROW:extension:name": "money"})
    for options in ({"dim": 0}, {"by": np.array([0])}):
        with pytest.raises(TypeError, match=r"^x: .*'money'.*cast"):
            st.median(records, **options)


@pytest.mark.parametrize("rows", [100, 20_000], ids=["copied in C", "read in place"])
def test_short_and_long_arrow_columns_agree(rows):
    pa = need("pyarrow")
    for dtype in ("i1", "u2", "i4", "u4", "i8", "u8", "f4", "f8"):
        x = np.random.default_rng(0).integers(-100, 100, rows).astype("i4").astype(dtype if dtype != "u8" else "u4").astype(dtype)
        is_null = np.arange(rows) % 5 == 0
        expected = np.where(is_null, np.nan, x.astype("f4" if dtype == "f4" else "f8"))[11:]
        found = st.rank_window(pa.array(x, mask=is_null)[11:], 0, rows - 11).values
        assert found.dtype == expected.dtype and np.array_equal(found, np.sort(expected), equal_nan=True)


@pytest.mark.filterwarnings("error:.*values returning")  # pandas 3.1 deprecates it for its own dtypes
def test_pandas_types():
    pd = need("pandas")
    for x, text in ((pd.Series(pd.period_range("2026", periods=2, freq="D")), r"period\[D\].*to_timestamp"), (pd.Series(["a"]), "cast"),
                    (pd.Series(pd.interval_range(0, 2)), "interval.*mid"), (pd.Series([True], dtype="boolean"), "boolean.*astype"),
                    (pd.Series(pd.Categorical([1, 2], [2, 1], ordered=True)), "ordered categorical.*codes"),
                    ([pd.Categorical([1, 2], [2, 1], ordered=True)] * 2, "ordered categorical.*codes"),
                    (pd.DataFrame({"a": [1.0], "b": pd.to_timedelta([1])}), "columns of float64 and timedelta64")):
        with pytest.raises(TypeError, match=f"^x: .*{text}"):
            st.median(x, None)
    assert st.median(pd.Series(pd.arrays.SparseArray([0, 0, 3]))) == 0
    assert st.topk(pd.Series([1, None], dtype="Float32"), 1).values.dtype == np.float32
    zoned = pd.Series(DAYS.astype("M8[ns]")).dt.tz_localize("Asia/Tokyo")
    assert st.band_compact(zoned, zoned[4], zoned[0]).indices.tolist() == [0, 4]


def test_polars_and_duckdb_types():
    pl, duckdb = need("polars"), need("duckdb")
    for x, text in ((pl.Series([1], dtype=pl.Int128), "128-bit integers"), (pl.Series(["a"], dtype=pl.Categorical), "strings")):
        with pytest.raises(TypeError, match=f"^x: has {text}.*cast"):
            st.median(x)
    database = duckdb.connect()
    assert st.topk(database.sql("select sum(i) from range(6) t(i) group by i % 2"), 2).values.tolist() == [9, 6]
    with pytest.raises(TypeError, match="^x: has calendar intervals"):
        st.median(database.sql("select interval 1 month"))


# ---- Labels and units ----

COMBINING = {
    "list": lambda parts: st.median(parts, 0),
    "list in topk": lambda parts: st.topk(parts, 1),
    "stream_quantile": lambda parts: st.stream_quantile(parts, 0.5),
    "merge": lambda parts: st.merge([(part, np.zeros(part.shape, int)) for part in parts], 1, offsets=range(len(parts))),
}


def sketch_of(parts):
    whole = st.QuantileSketch()
    for part in parts:
        sketch = st.QuantileSketch()
        sketch.add(part)
        whole.merge(pickle.loads(pickle.dumps(sketch)))


def test_units_must_agree_even_after_a_plain_array():
    units, table = need("astropy.units"), need("astropy.table")
    x, steps = np.arange(3.0), st.PartialQuantile(0.5)
    for call in (*COMBINING.values(), lambda parts: st.stream_topk(iter(parts), 1), sketch_of,
                 lambda parts: steps.bounds(map(steps.sample, parts)),
                 lambda parts: st.median([part[0] if part is x else units.Quantity(part)[0] for part in parts])):
        call([x, x * units.m, x * units.m])
        for other in (x * units.km, table.Column(x, unit="km")):
            with pytest.raises(ValueError, match="has unit km, but .* has m"):
                call([x, x * units.m, other])
    assert st.band_compact(x * units.km, 500 * units.m, 1.5).indices.tolist() == [1]
    with pytest.raises(ValueError, match="lower: has the unit s"):
        st.band_compact(x * units.km, 0 * units.s, 1)


@pytest.mark.parametrize("name", COMBINING)
def test_labels_must_agree_even_after_a_plain_array(name):
    frame = need("pandas").DataFrame(np.eye(2), ["p", "q"], ["a", "b"])
    frame = frame[["a"]] if name == "stream_quantile" else frame
    COMBINING[name]([np.eye(2), frame, frame])
    with pytest.raises(ValueError, match="has other labels"):
        COMBINING[name]([np.eye(2), frame, frame[::-1] if name == "merge" else frame.rename(columns={"a": "c"})])


def test_the_error_names_the_axis_whose_labels_weights_or_lengths_have():
    pd = need("pandas")
    frame = pd.DataFrame([[1.0, 2.0], [3.0, 4.0]], list("xy"), list("ab"))
    per_column = pd.Series([1, 2], frame.columns)
    with pytest.raises(ValueError, match="^weights: has the labels of axis 1 of x, but runs along axis 0; check dim"):
        st.median(frame, 0, weights=per_column)
    with pytest.raises(ValueError, match="^weights: has the labels of axis 1 of x, but runs along axis 0"):
        st.median(frame, 0, weights=frame.T)
    with pytest.raises(ValueError, match="^lengths: has the labels of axis 1 of x, but runs along axis 0"):
        st.topk(frame, 1, 1, lengths=per_column)


def test_weights_and_lengths_that_share_no_label_are_an_error():
    pd, xr = need("pandas"), need("xarray")
    days, weights = pd.date_range("2024-01-01", periods=3), pd.Series([1, 1, 5])
    prices = pd.Series([1.0, 2.0, 3.0], days)
    frame = pd.DataFrame({"a": prices, "b": prices})
    for x, given in [(prices, weights), (frame, weights), (frame, pd.DataFrame({"a": weights, "b": weights})),
                     (prices.set_axis(pd.MultiIndex.from_arrays([days, [0, 1, 2]])), weights),
                     (xr.DataArray(prices.values, {"t": days}), xr.DataArray(weights.values, {"t": [0, 1, 2]}))]:
        with pytest.raises(ValueError, match=r"^weights: has other labels than x.* weights.to_numpy\(\) to match by position"):
            st.median(x, 0, weights=given)
        assert np.all(st.median(x, 0, weights=given.to_numpy()) == 3)
    with pytest.raises(ValueError, match="^lengths: has other labels"):
        st.topk(frame, 1, 0, lengths=pd.Series([1, 2]))
    for x, given in [(prices.set_axis([2, 3, 4]), weights), (prices, weights[:2]), (frame, pd.DataFrame({"b": weights, "a": weights}))]:
        with pytest.raises(ValueError, match="^weights: has other labels"):
            st.median(x, 0, weights=given)


def test_the_row_labels_of_chunks_may_differ():
    frame = need("pandas").DataFrame({"a": [1.0, 5.0], "b": [2.0, 3.0]})
    assert st.stream_topk([frame["a"][:1], frame["a"][1:]], 1).values.tolist() == [5]
    assert st.stream_quantile([frame[:1][["a"]], frame[1:][["a"]]], 1) == 5


def test_weights_must_run_along_the_reduced_dimension():
    xr = need("xarray")
    x = xr.DataArray(np.arange(4.0).reshape(2, 2), dims=("y", "x"))
    assert st.median(x, 0, weights=xr.DataArray([0, 1], dims="y")).tolist() == [2, 3]
    for weights in (xr.DataArray([0, 1], dims="x"), x.T):
        with pytest.raises(ValueError, match="^weights: has the dimensions"):
            st.median(x, 0, weights=weights)


def test_the_examples_of_the_guide():
    need("pandas")
    failed, attempted = run_examples(page_examples("inputs"))
    assert failed == 0 and attempted > 0


@pytest.mark.parametrize("call", [st.mad, st.iqr, st.sigma_clip, lambda x: st.rolling_median(x, 2), lambda x: st.median_filter(x, 3)])
def test_functions_without_groups_reject_a_column_of_lists(call):
    with pytest.raises(TypeError, match="^x: is a column of lists"):
        call(need("pyarrow").array([[1.0, 2.0, 4.0], [2.0, 30.0, 50.0]]))


def test_astropy_tables_are_matrices():
    table, units = need("astropy.table"), need("astropy.units")
    assert st.median(table.Table({"a": [1.0, 5, 2], "b": [7, 8, 9]}), dim=0).tolist() == [2, 8]
    assert st.median(table.Table({"a": np.ma.array([1.0, 5, 2], mask=[1, 0, 1]), "b": [7, 8, 9]}), dim=0).tolist() == [5, 8]
    assert st.topk(table.QTable({"a": [1, 5] * units.m, "b": [3, 4] * units.m}), 1, dim=-1).values.tolist() == [[3], [5]]
    with pytest.raises(ValueError, match="^x: has columns in m and km"):
        st.median(table.QTable({"a": [1, 5] * units.m, "b": [3, 4] * units.km}), None)


def test_q_may_be_a_ratio_of_astropy():
    percent = need("astropy.units").percent
    assert st.quantile(np.arange(5.0), 50 * percent) == 2
    assert st.quantile(np.arange(5.0), [25, 100] * percent).tolist() == [1, 4]


def test_errors_suggest_a_conversion_that_works():
    with pytest.raises(TypeError, match=r"pandas\.to_datetime\(x\)"):
        st.median(need("pandas").Series([datetime.date(2026, 3, 5)]))
    for function in (st.median, st.mad):
        with pytest.raises(TypeError, match=r"get_axis_num\('time'\)"):
            function(np.arange(5.0), "time")


def test_companions_may_be_anything_that_numpy_converts():
    x, numbers = np.array([4.0, 1, 2]), np.array([9, 1, 1])
    for given in collections.deque([9, 1, 1]), types.SimpleNamespace(__array_interface__=numbers.__array_interface__):
        assert st.median(x, weights=given) == 4 and st.median(x, by=given, method="lower").keys.tolist() == [9, 1]
    assert st.median(x, offsets=collections.deque([0, 1, 3]), method="lower").tolist() == [4, 1]
    assert st.median(x, weights=st.tensor([9.0, 1, 1], requires_grad=True)) == 4
    with pytest.raises(TypeError, match="weights: expected an array"):
        st.median(x, weights={0: 9, 1: 1, 2: 1})


def test_times_that_overflow_their_common_unit_are_rejected():
    far, near, fine = np.array(["9999-12-31"], "M8[s]"), np.array(["2030-01-01"], "M8[s]"), np.array(["2026-03-05"], "M8[ns]")
    assert st.topk([near, fine], 1, 0).indices.tolist() == [[0]]
    for call in lambda: st.topk([far, fine], 1, 0), lambda: st.median([far, fine], 0), lambda: st.topk([far[0], fine[0]], 1):
        with pytest.raises(ValueError, match="outside the range of datetime64.ns."):
            call()
    with pytest.raises(ValueError, match="outside the range"):
        st.topk(need("pyarrow").table({"end": far, "start": fine}), 1, 1)
