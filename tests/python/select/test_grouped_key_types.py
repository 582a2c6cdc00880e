# SPDX-License-Identifier: AGPL-3.0-or-later
"""For each type of key, a converted result equals that of the library's own grouping, and joins back to its frame."""
import datetime as dt
import decimal
import pickle
import uuid

import numpy as np
import pytest

import spiraltorch as st

pd = pytest.importorskip("pandas")
pl = pytest.importorskip("polars")
pa = pytest.importorskip("pyarrow")
assert_polars_equal = pytest.importorskip("polars.testing").assert_frame_equal

ROWS, X = [1, 0, 2, 1, 0, 2, 1, 0], [5.0, 2, None, 4, 7, None, 1, None]  # the key number 2 is null in half of the tests
OTHER = [0, 0, 0, 0, 1, 1, 1, 0]
TIMES = [dt.datetime(2026, 3, day) for day in (28, 29, 30)]
TEXT, INTEGERS, DECIMALS = ["b", "a", ""], [2**60, 2**60 + 1, -1], [decimal.Decimal(text) for text in ("1.50", "-2.25", "0.00")]
UUIDS, CLOCK = [uuid.UUID(int=number) for number in range(3)], [dt.time(hour, 30) for hour in range(3)]
DATES, DURATIONS, BYTES = [time.date() for time in TIMES], [dt.timedelta(days) for days in range(3)], [b"ab", b"a\0", b"\0\0"]
STRUCTS = [{"t": time, "n": number} for time, number in zip(TIMES, [1, None, 3], strict=True)]
BERLIN = "Europe/Berlin"

ARROW = [
    (INTEGERS, pa.int64()), ([1, 2, 3], pa.uint8()), ([True, False, True], pa.bool_()), ([0.5, 1, 2], pa.float32()), (TEXT, pa.string()),
    (TEXT, pa.large_string()), (TEXT, pa.string_view()), (BYTES, pa.binary()), (BYTES, pa.binary(2)), (DATES, pa.date32()),
    (DATES, pa.date64()), (TIMES, pa.timestamp("s")), (TIMES, pa.timestamp("ns", BERLIN)), (DURATIONS, pa.duration("s")),
    (CLOCK, pa.time32("s")), (CLOCK, pa.time64("ns")), (DECIMALS, pa.decimal128(5, 2)), (TEXT, pa.dictionary(pa.int8(), pa.string())),
    (["1", "[]", "{}"], pa.json_()), ([each.bytes for each in UUIDS], pa.uuid()), ([1, 0, 1], pa.bool8()),
    (TEXT, pa.run_end_encoded(pa.int32(), pa.string())), (STRUCTS, pa.struct({"t": pa.timestamp("us", BERLIN), "n": pa.int16()})),
]
PANDAS = [
    ([1, 2, 3], "int8"), (INTEGERS, "Int64"), ([1, 2, 3], "UInt8"), ([True, False, True], "bool"), ([True, False, True], "boolean"),
    ([0.5, 1, 2], "float32"), ([0.5, 1, 2], "Float64"), (TEXT, object), (TEXT, "str"), (TEXT, "string[python]"), (TEXT, "string[pyarrow]"),
    (TIMES, "datetime64[s]"), (TIMES, f"datetime64[ns, {BERLIN}]"), (TIMES, "datetime64[ms, UTC+05:30]"), (DURATIONS, "timedelta64[us]"),
    (DATES, object), (CLOCK, object), (BYTES, object), (DECIMALS, object), (UUIDS, object), ([1, 2, 3], object),
    ([(1, "a"), (1, "b"), (2, "a")], object), ([frozenset([number]) for number in range(3)], object),
    (TEXT, pd.CategoricalDtype(["unused", *TEXT], ordered=True)), (INTEGERS, pd.CategoricalDtype(INTEGERS)),
    *((list(index), dtype) for index in (pd.period_range("2026-01", periods=3, freq="M"), pd.interval_range(0.0, 3.0),
                                         pd.DatetimeIndex(TIMES, tz=BERLIN)) for dtype in (index.dtype, pd.CategoricalDtype(index))),
    *((keys, pd.ArrowDtype(dtype)) for keys, dtype in ARROW[:18] if dtype != pa.string_view()),
]
POLARS = [
    (INTEGERS, pl.Int64), ([1, 2, 3], pl.UInt8), ([2**100, 1, -1], pl.Int128), ([True, False, True], pl.Boolean), ([0.5, 1, 2], pl.Float32),
    ([0.5, 1, np.nan], pl.Float64), (TEXT, pl.String), (BYTES, pl.Binary), (DATES, pl.Date), (TIMES, pl.Datetime("ms")),
    (TIMES, pl.Datetime("ns", BERLIN)), (DURATIONS, pl.Duration("us")), (CLOCK, pl.Time), (DECIMALS, pl.Decimal(5, 2)),
    (TEXT, pl.Categorical), (TEXT, pl.Enum(["unused", *TEXT])), (STRUCTS, pl.Struct({"t": pl.Datetime("us", BERLIN), "n": pl.Int16})),
    ([{"n": 1}, {"n": 2}, {"n": None}], pl.Struct({"n": pl.Int16})),
]


def cases(types):
    def holds_nulls(dtype):
        return str(dtype) not in ("int8", "bool") or not isinstance(dtype, str)

    return [pytest.param([None if row == 2 and has_null else keys[row] for row in ROWS], dtype, id=f"{dtype}-{has_null}"[:60])
            for keys, dtype in types for has_null in (False, True)
            if not has_null or (holds_nulls(dtype) and not isinstance(keys[0], dict))]


def medians(x, by):
    return pickle.loads(pickle.dumps(st.median(x, by=by, method="linear", nan="omit")))


def ways(frame):
    return [(["k"], frame["k"]), (["k", "other"], [frame["k"], frame["other"]]), (["k", "other"], frame[["k", "other"]])]


@pytest.mark.parametrize(("keys", "dtype"), cases(PANDAS))
def test_pandas(keys, dtype):
    frame = pd.DataFrame({"k": pd.Series(keys, dtype=dtype), "other": OTHER, "x": pd.Series(X, dtype=float)})
    for names, by in ways(frame):
        found, groups = medians(frame.x, by).to_pandas(), frame.groupby(names, sort=False, dropna=False, observed=True).x
        expected = groups.median().reset_index()
        expected["k"] = frame.k[groups.head(1).index].reset_index(drop=True)  # groupby infers another dtype for objects
        if frame.k.dtype == object:
            pd.testing.assert_frame_equal(*(each.astype({"k": object}).fillna({"k": "null"}) for each in (found.reset_index(), expected)))
        else:
            pd.testing.assert_frame_equal(found.reset_index(), expected)
            pd.testing.assert_series_equal(found, groups.median(), check_freq=False)
        joined = frame.merge(found.rename("median").reset_index(), on=names, how="left")
        np.testing.assert_array_equal(joined["median"], groups.transform("median"))


def check_polars(found, frame, names):
    assert_polars_equal(found, frame.group_by(names, maintain_order=True).agg(pl.col("x").median()))
    joined = frame.join(found, on=names, nulls_equal=True, maintain_order="left")
    assert joined["x_right"].to_list() == frame.select(pl.col("x").median().over(names))["x"].to_list()


@pytest.mark.parametrize(("keys", "dtype"), cases(POLARS))
def test_polars(keys, dtype):
    frame = pl.DataFrame({"k": pl.Series(keys, dtype=dtype), "other": OTHER, "x": X})
    for names, by in ways(frame):
        check_polars(medians(frame["x"], by).to_polars(), frame, names)


@pytest.mark.parametrize(("keys", "dtype"), cases(ARROW))
def test_arrow(keys, dtype):
    column = dtype.wrap_array(pa.array(keys, dtype.storage_type)) if hasattr(dtype, "storage_type") else pa.array(keys, dtype)
    table = pa.table({"k": column, "other": OTHER, "x": X})
    decoded = table.set_column(0, "k", pa.array(keys)) if pa.types.is_run_end_encoded(dtype) else table
    for names, by in [(["k"], table["k"]), (["k", "other"], table.select(["k", "other"]))]:
        check_polars(medians(table["x"], by).to_polars(), pl.from_arrow(decoded), names)
    found = medians(table["x"], table["k"]).to_pandas()
    first = sorted(map(keys.index, keys))
    expected = decoded["k"].to_pandas()[list(dict.fromkeys(first))]
    if keys[0] in INTEGERS and None in keys:  # which PyArrow rounds
        expected = pd.Series([keys[0], keys[1], None], dtype="Int64")
    assert (found.name, found.index.name) == ("x", "k")
    assert found.index.dropna().tolist() == expected.dropna().tolist() and found.index.isna().tolist() == expected.isna().tolist()


TYPES_OF_PANDAS = [pd.period_range("2026-01", periods=3, freq="M"), pd.IntervalIndex.from_breaks(np.arange(4) + 2**60),
                   pd.IntervalIndex.from_breaks(np.arange(4, dtype="f4") / 10, closed="left"),
                   pd.interval_range(pd.Timestamp("2026-03-28 00:00:00.000000001", tz=BERLIN), periods=3, freq="24h")]


@pytest.mark.parametrize("keys", TYPES_OF_PANDAS, ids=lambda keys: str(keys.dtype))
def test_types_of_pandas_in_arrow(keys):
    assert medians(np.ones(3), pa.array(keys.array)).to_pandas().index.equals(keys)
    column = pa.array(keys.array).take([1, None, 0])
    found = medians(np.ones(3), column)
    assert found.to_polars()["key"].to_list() == pl.from_arrow(column).to_list()
    index = found.to_pandas().index
    assert index.isna().tolist() == [False, True, False] and index[[0, 2]].tolist() == [keys[1], keys[0]]
    assert index.dtype == (object if keys.dtype == "interval[int64, right]" else keys.dtype)


def test_an_extension_type_of_string_views():
    storage = pa.array(["1", None, "[]"], pa.string_view())
    found = medians(np.ones(3), pa.json_(storage.type).wrap_array(storage))
    assert found.to_polars()["key"].to_list() == storage.to_pylist()


@pytest.mark.skipif(not hasattr(pl, "Extension"), reason="needs a later polars, with extension types")
@pytest.mark.parametrize("rows", [ROWS, [None, 0, 1, None, 0, 1, 1, 0], [None] * 8, []], ids=["valid", "some null", "all null", "empty"])
@pytest.mark.parametrize("keys", [*(pa.array(each.array) for each in TYPES_OF_PANDAS),
                                  *(dtype.wrap_array(pa.array(keys, dtype.storage_type)) for keys, dtype in ARROW[18:21])],
                         ids=lambda keys: str(keys.type)[:50])
def test_extension_types_in_polars(keys, rows):
    frame = pl.from_arrow(pa.table({"k": keys, "other": OTHER[:3]}))[pl.Series(rows, dtype=pl.UInt32)]
    frame = frame.with_columns(x=pl.Series(X[:len(rows)], dtype=pl.Float64))
    for names, by in ways(frame):
        found, expected = medians(frame["x"], by), frame.group_by(names, maintain_order=True).agg(pl.col("x").median())
        assert found.to_polars().schema == expected.schema and found.to_polars().rows() == expected.rows()
        assert frame.join(found.to_polars(), on=names, nulls_equal=True).height == frame.height
    if keys.type.extension_name.startswith("pandas.") and rows:
        index, originals = medians(frame["x"], frame["k"]).to_pandas().index, keys.to_pandas()
        assert [None if pd.isna(key) else key for key in index] == [row if row is None else originals[row] for row in dict.fromkeys(rows)]


@pytest.mark.parametrize("keys", [
    np.array(TEXT), np.array([b"a", b"b", b"c"]), np.array([0.5, 1, 2], "f2"), np.array(TIMES, "M8[s]"), np.array(TIMES, "M8[D]"),
    np.array(DURATIONS, "m8[D]"), np.array([1, 2, 3], ">i4"), np.ma.masked_array(INTEGERS, [0, 0, 1]), [2**70, None, 1], DATES, TEXT,
    [1, "a", 2.5], UUIDS, [time.replace(tzinfo=dt.UTC) for time in TIMES], range(3), np.array([], "U1"), []],
    ids=lambda keys: str(keys)[:30])
def test_arrays_and_lists(keys):
    found, expected = medians(np.arange(len(keys)), keys), keys.tolist() if isinstance(keys, np.ndarray) else list(keys)
    assert found.to_polars().to_dict(as_series=False) == {"key": expected, "value": list(range(len(keys)))}
    index = found.to_pandas().index
    assert [None if key is pd.NA else key for key in (index.date if getattr(keys, "dtype", "O") == "M8[D]" else index)] == expected


def test_null_and_sparse_columns():
    assert medians(np.ones(2), pa.nulls(2)).to_polars().rows() == [(None, 1)]
    assert medians(np.ones(2), pd.Series([0, 3], dtype="Sparse[int]")).to_polars().rows() == [(0, 1), (3, 1)]


def test_between_the_libraries():
    frame = pl.DataFrame({"day": pl.Series(TIMES).dt.replace_time_zone(BERLIN), "kind": pl.Series(TEXT, dtype=pl.Categorical), "x": X[:3]})
    theirs = frame.to_pandas()
    assert_polars_equal(medians(theirs.x, [theirs.day, theirs.kind]).to_polars(), frame)
    assert_polars_equal(medians(theirs.x.to_numpy(), pd.MultiIndex.from_frame(theirs[["day", "kind"]])).to_polars(x=theirs.x), frame)
    pd.testing.assert_frame_equal(medians(frame["x"], frame["day", "kind"]).to_pandas().reset_index(), theirs)


@pytest.mark.parametrize(("values", "dtype"), [POLARS[number] for number in (0, 1, 4, 8, 10, 11, 12)], ids=str)
def test_selected_values_keep_their_type(values, dtype):
    frame = pl.DataFrame({"k": [1, 2, 3, 4], "x": pl.Series([*values, None], dtype=dtype)})
    assert_polars_equal(st.topk(frame["x"], 2, by=frame["k"]).to_polars(), frame.with_columns(position=pl.int_range(4)))
    assert_polars_equal(st.median(frame["x"], by=frame["k"], method="lower").to_polars(), frame)


def test_names_in_polars():
    frame = pl.DataFrame({"k": [1, 1, 2], "x": [1.0, 3, 5]})
    found = st.quantile(frame, [0.5, 0.99], by=frame["k"]).to_polars()
    assert found.columns == ["k", "k_0.5", "k_0.99", "x_0.5", "x_0.99"] and found.row(0) == (1, 1, 1, 2, 2.98)
    assert st.median(frame, by=frame["k"]).to_polars().columns == ["k", "k_", "x"]
    assert st.topk(np.ones(1), 1, by=[[1], [2]]).to_polars().columns == ["key_0", "key_1", "value", "position"]


def test_a_zone_that_is_not_known_is_not_guessed():
    duckdb = pytest.importorskip("duckdb")
    table = pa.table({"day": pa.array(TIMES, pa.timestamp("us", BERLIN))})
    found = st.median(np.ones(3), by=duckdb.from_arrow(table))
    with pytest.raises(ValueError, match="time zone of day is unknown"):
        found.to_pandas()
    assert found.to_pandas(by=table).index.tolist() == table["day"].to_pylist()
    assert st.median(np.ones(3), by=table.to_reader()).to_pandas().index.tolist() == table["day"].to_pylist()
