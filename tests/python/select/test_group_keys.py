# SPDX-License-Identifier: AGPL-3.0-or-later
"""by= as a list of columns, its labels, and the key types of each library: read as that library reads them, or rejected by name."""
import collections
import datetime
import decimal
import gc
import sys
import uuid

import numpy as np
import pytest

import spiraltorch as st

X = np.array([5.0, 2, 9, 4, 7])
ROWS = [0, 1, 0, 2, 1]  # of three distinct keys
UUIDS = [uuid.UUID(int=1), uuid.UUID(int=2**127), None]
DAY = datetime.datetime(2026, 3, 5)


def check(by, distinct=None):
    found = st.topk(X, 1, by=by)
    assert found.indices.tolist() == [[2], [4], [3]]
    assert distinct is None or found.keys.tolist() == distinct


def rows_of(distinct):
    return [distinct[row] for row in ROWS]


@pytest.mark.parametrize("counts", [(5,), (7, 3), (400, 300), (2, 900, 4)])
def test_a_list_of_columns(counts):
    random = np.random.default_rng(0)
    x, columns = random.normal(size=2000), [random.integers(0, count, 1000).repeat(2)[random.permutation(2000)] for count in counts]
    rows = list(zip(*(column.tolist() for column in columns), strict=True))
    expected = st.topk(x, 2, by=rows)
    for by in (columns, tuple(columns), [column.tolist() for column in columns]):
        found = st.topk(x, 2, by=by)
        assert type(found.keys) is tuple and list(zip(*found.keys, strict=True)) == expected.keys.tolist() == list(dict.fromkeys(rows))
        assert found.indices.tolist() == expected.indices.tolist()


def test_each_column_of_a_list_keeps_its_dtype_and_nulls():
    days = np.array(["2020", "NaT", "2020", "NaT", "NaT"], "M8[D]")
    found = st.median(X, by=[days, np.array(list("ababb")), [1, 1, 1, None, 1], st.tensor([3, 3, 3, 3, 3])], method="lower")
    assert [keys.dtype.kind for keys in found.keys] == list("MUOi") and found.values.tolist() == [5, 2, 4]
    assert [keys.tolist() for keys in found.keys] == [[datetime.date(2020, 1, 1), None, None], list("abb"), [1, 1, None], [3, 3, 3]]
    assert [keys.shape for keys in st.median(X[:0], by=[days[:0], days[:0]], method="lower").keys] == [(0,), (0,)]


def test_scalars_in_a_list_are_keys():
    check(list(st.tensor(ROWS)), [0, 1, 2])
    check(rows_of([np.timedelta64(each, "ns") for each in (1, 2, 3)]))
    check(collections.deque(ROWS), [0, 1, 2])
    check(st.tensor(ROWS).float().requires_grad_(), [0, 1, 2])
    assert st.topk(X, 1, by=range(5)).keys.tolist() == list(range(5))


@pytest.mark.parametrize("by, error, message", [
    ([np.arange(5), np.arange(4)], ValueError, r"by\[1\]: has 4 keys, but by\[0\] has 5"),
    ([np.arange(5), "month"], TypeError, r"by\[1\]: .* pass table\['month'\]"),
    ([np.arange(5), np.zeros((5, 2))], ValueError, r"by\[1\]: has 2 axes"),
    ([[row, row] for row in ROWS], ValueError, "by: has 2 keys, but x has 5 elements; .*tuples"),
    (["store", "month"], ValueError, "by: has 2 keys, but x has 5 elements; .*not their names"),
    ([{row} for row in ROWS], TypeError, "by: expected one hashable key per row"),
])
def test_invalid_lists(by, error, message):
    with pytest.raises(error, match=message):
        st.median(X, by=by)


def test_labels():
    pd = pytest.importorskip("pandas")
    frame = pd.DataFrame({"x": X, "a": ROWS, "b": 0}, list("vwxyz"))
    for by in ([frame["a"], frame["b"]], [frame["a"].to_numpy(), frame["b"]], frame[["a", "b"]], pd.Index(ROWS)):
        assert st.median(frame["x"], by=by, method="lower").values.tolist() == [5, 2, 4]
    for x, by in ((frame["x"], [frame["a"], frame["b"][::-1]]), (X, [frame["a"], frame["b"][::-1]]), (frame["x"], frame[["a", "b"]][::-1])):
        with pytest.raises(ValueError, match="has other labels"):
            st.median(x, by=by, method="lower")


def test_pandas_types():
    pd = pytest.importorskip("pandas")
    periods, intervals = [pd.Period("2026-03"), pd.Period("2026-01"), None], [pd.Interval(0.0, 1.0), pd.Interval(0.0, 2.0), None]
    for distinct, dtype in ((periods, "period[M]"), (intervals, "interval"), ([True, False, None], "boolean"), (UUIDS, object),
                            ([2**64 - 1, 2**64 - 2, None], "UInt64"), (["a", "", None], "string"), ([1j, 1, 2j], complex),
                            ([0, 7, 3], "Sparse[int64]")):
        keys = pd.Series(rows_of(distinct), dtype=dtype)
        for by in (keys, keys.array, *([] if dtype in (complex, "UInt64", "Sparse[int64]") else [keys.astype("category")])):
            check(by, distinct)
    check(pd.Series(rows_of([DAY, DAY.replace(hour=9), None])).dt.tz_localize("Asia/Tokyo").astype("category"))
    check(pd.cut(pd.Series([1, 3, 2, 9, 4]), [0, 2, 4]), [pd.Interval(0, 2), pd.Interval(2, 4), None])
    with pytest.raises(TypeError, match="by: expected one hashable key per row"):
        check(pd.Series([[row] for row in ROWS]))


def test_pandas_types_in_arrow():
    pd, pa = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    noon = pd.Timestamp(DAY, tz="Asia/Tokyo")
    for distinct, dtype in (([pd.Period("2026-03"), pd.Period("2026-01"), None], "period[M]"),
                            ([pd.Interval(0.0, 1.0, "left"), pd.Interval(0.0, 2.0, "left"), None], "interval"),
                            ([pd.Interval(noon, noon + pd.Timedelta(days=days)) for days in (1, 2, 3)], "interval")):
        check(pa.array(pd.Series(rows_of(distinct), dtype=dtype)), distinct)


def test_arrow_types():
    pa = pytest.importorskip("pyarrow")
    compute = pytest.importorskip("pyarrow.compute")
    check(pa.ExtensionArray.from_storage(pa.bool8(), pa.array([1, 0, 7, None, 0], "int8")), [True, False, None])
    check(pa.array(rows_of([each and each.bytes for each in UUIDS]), pa.uuid()), UUIDS)
    check(pa.array(rows_of(["{}", "[]", None]), pa.json_()), ["{}", "[]", None])
    check(compute.run_end_encode(pa.array(["z", "a", *rows_of(["a", "b", None])]))[2:], ["a", "b", None])
    check(pa.array(rows_of([decimal.Decimal("1.5"), decimal.Decimal(-2), None]), pa.decimal32(5, 1)), [1.5, -2, None])
    check(pa.table({"a": [0] * 5, "b": [{"c": row, "d": "e"} for row in ROWS]}), [(0, (row, "e")) for row in range(3)])
    opaque = pa.ExtensionArray.from_storage(pa.opaque(pa.int64(), "address", "vendor"), pa.array(ROWS))
    for by, name in ((opaque, "arrow.opaque"), (pa.DictionaryArray.from_arrays(ROWS, opaque), "arrow.opaque"),
                     (pa.table({"a": ROWS, "b": opaque}), "arrow.opaque"),
                     (pa.FixedShapeTensorArray.from_numpy_ndarray(np.zeros((5, 2))), "arrow.fixed_shape_tensor"),
                     (pa.array([[1]] * 5), "lists"), (pa.array([[1]] * 5, pa.list_(pa.int8(), 1)), "lists"),
                     (pa.array([[1]] * 5, pa.list_view(pa.int8())), "list views"),
                     (pa.array([[(1, 2)]] * 5, pa.map_(pa.int8(), pa.int8())), "maps"),
                     (pa.UnionArray.from_sparse(pa.array([0] * 5, "int8"), [pa.array(ROWS)]), "unions"),
                     (pa.array([(1, 2, 3)] * 5, pa.month_day_nano_interval()), "intervals")):
        with pytest.raises(TypeError, match=f"by: .*{name}.*cast it to"):
            check(by)


def test_polars_types():
    pl = pytest.importorskip("polars")
    for distinct, dtype in ((UUIDS, pl.Object), ([-2**100, 2**100, None], pl.Int128), ([2**127, 1, None], pl.UInt128),
                            ([b"a", b"", None], pl.Binary), ([decimal.Decimal("1.5"), decimal.Decimal(2), None], pl.Decimal(9, 1)),
                            ([DAY.date(), datetime.date.min, None], pl.Date), (["b", "a", None], pl.Enum(["a", "b"]))):
        keys = pl.Series(rows_of(distinct), dtype=dtype)
        check(keys, distinct)
        check(pl.DataFrame({"a": keys, "b": "b"}))
    for by in (pl.Series([[row] for row in ROWS]), pl.Series([[row] for row in ROWS], dtype=pl.Array(pl.Int8, 1))):
        with pytest.raises(TypeError, match="by: has lists.*cast it to"):
            check(by)


def test_duckdb_types():
    database = pytest.importorskip("duckdb").connect()

    def keys(expression):
        return database.sql(f"select {expression} from (values (0), (1), (0), (null), (1)) t(i)")

    for expression in ("i::hugeint", "i::uhugeint", "i::boolean", "i::decimal(4, 1)", "i::varchar::blob", "i::varchar::enum('0', '1')",
                       "md5(i::varchar)::uuid", "date '2026-03-05' + i", "time '12:00' + to_hours(i)", "to_timestamp(i)",
                       "{'a': i, 'b': 1}", "i::varchar::json", "i::bit", "i, i + 1"):
        check(keys(expression))
    for expression in ("to_days(i)", "[i]", "map {1: i}", "union_value(a := i)"):
        with pytest.raises(TypeError, match="by: has .*cast it to"):
            check(keys(expression))


@pytest.mark.parametrize(("dtype", "minimum"), [("i1", -128), ("u1", 0), ("i2", -50), ("i8", -2**63), ("u8", 2**64 - 256), (">i4", 7)])
def test_integer_columns_with_small_ranges(dtype, minimum):
    """These are not hashed. Most numbers of the first range are no key."""
    random = np.random.default_rng(0)
    x, months = random.normal(size=5000), random.integers(1, 13, 5000)
    stores = np.array([minimum + 255, minimum, minimum + 130], dtype)[random.integers(0, 3, 5000)]
    expected = st.median(x, by=list(zip(stores.tolist(), months.tolist(), strict=True)))
    found = st.median(x, by=[stores, months])
    assert found.keys[0].dtype == np.dtype(dtype).newbyteorder("=") and found.values.tolist() == expected.values.tolist()
    assert list(zip(*(keys.tolist() for keys in found.keys), strict=True)) == expected.keys.tolist()
    masked = st.median(x, by=[np.ma.array(stores, mask=stores == minimum), months])
    assert masked.keys[0].tolist() == [None if key == minimum else key for key in found.keys[0].tolist()]


@pytest.mark.parametrize(("package", "table"), [("pandas", "DataFrame"), ("polars", "DataFrame"), ("pyarrow", "table")])
def test_a_table_with_many_groups_gives_untracked_tuples(package, table):
    table = getattr(pytest.importorskip(package, reason=f"{package} is not installed"), table)
    random = np.random.default_rng(0)
    x, columns = random.normal(size=5000), {"store": random.integers(1000, 1700, 5000), "month": random.integers(1, 13, 5000)}
    expected = st.median(x, by=list(zip(*(column.tolist() for column in columns.values()), strict=True)))
    found = st.median(x, by=table(columns))
    assert found.keys.tolist() == expected.keys.tolist() and found.values.tolist() == expected.values.tolist()
    assert not any(map(gc.is_tracked, found.keys)) and {type(key) for row in found.keys for key in row} == {int}
    store = found.keys[0][0]
    references = sys.getrefcount(store) - sum(row[0] is store for row in found.keys)
    del found
    assert sys.getrefcount(store) == references == 2


def test_a_list_of_quantities():
    units = pytest.importorskip("astropy.units", reason="astropy is not installed")
    check(list(np.array(ROWS) * units.m))


@pytest.mark.parametrize("kind, exponent", [("integers", 1.1), ("hashes", 1.1), ("strings", 1.5), ("drifting", 1.5)])
def test_zipf_keys_on_any_number_of_threads(kind, exponent):
    random = np.random.default_rng(0)
    ids, x = random.zipf(exponent, 300_000) % 100_000, random.integers(0, 1000, 300_000)
    if kind == "drifting":  # the first rows lack the keys that are frequent later
        ids[40_000:] += 100_000
    keys = ids.astype("S6") if kind == "strings" else ids * (1 if kind == "integers" else 2**40 + 1)
    _, first_rows, counts = np.unique(ids, return_index=True, return_counts=True)
    order, descending = np.argsort(first_rows), np.lexsort((-x, ids))
    starts, counts = (counts.cumsum() - counts)[order], counts[order]
    previous = st.get_num_threads()
    try:
        for threads in (1, 2, 4):
            st.set_num_threads(threads)
            top = st.topk(x, 1, by=keys)
            assert np.array_equal(top.keys, keys[first_rows[order]])
            assert np.array_equal(top.indices[:, 0], descending[starts])
            assert np.array_equal(st.quantile(x, 0.5, by=keys, method="lower").values, x[descending[starts + counts // 2]])
    finally:
        st.set_num_threads(previous)
