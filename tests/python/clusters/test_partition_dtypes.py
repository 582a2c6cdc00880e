# SPDX-License-Identifier: AGPL-3.0-or-later
"""Partitions whose dtypes are not the declared one give the results of the computed table."""
import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402

NAN, LARGE = np.nan, 2**53 + 1
# The declared dtype, and the dtype and the elements of each partition.
COLUMNS = {
    "nulls in the last": ("i8", ("i8", [10, 20, 30]), ("f8", [50, NAN, NAN])),
    "nulls in the first": ("i8", ("f8", [NAN, 5, 40]), ("i8", [10, 20, 30])),
    "only nulls in one": ("i8", ("i8", [10, 20, 30]), ("f8", [NAN, NAN, NAN]), ("i8", [7, 8])),
    "nulls in all": ("i8", ("f8", [1, NAN, 3]), ("f8", [4, 5, NAN])),
    "fractions": ("i4", ("i4", [3, 0, 2]), ("f8", [2.5, -0.0, 0.5])),
    "wider integers": ("i1", ("i1", [1, 2, 3]), ("i8", [1000, 2000, -3000])),
    "wider floats": ("f4", ("f4", [0.1, 0.7, 0.3]), ("f8", [0.1, 0.7, 0.2])),
    "no floats": ("f8", ("i8", [LARGE, 1, LARGE + 2]), ("i8", [LARGE + 1, 2, LARGE + 4])),
    "empty ones": ("i8", ("f8", []), ("i8", [LARGE, 1, LARGE + 2]), ("O", []), ("i8", [3, 4])),
    "time units": ("M8[s]", ("M8[s]", [1, 5, 3]), ("M8[ms]", [5500, "NaT", 1500])),
}


@pytest.fixture(autouse=True)
def in_this_thread():
    with dask.config.set({"scheduler": "sync", "dataframe.convert-string": False}):
        yield


def table_of(declared, *partitions):
    """The column x, and its keys. The last two rows of a partition are a group of their own."""
    def part(number, dtype, items):
        keys = np.where(np.arange(len(items)) == 0, 0, number + 1)
        return pd.DataFrame({"x": np.array(items, dtype), "key": keys, "ones": np.ones(len(items), dtype)})

    parts = [part(number, *each) for number, each in enumerate(partitions)]
    return dd.from_map(lambda number: parts[number], range(len(parts)), meta=part(0, declared, []), enforce_metadata=False)


@pytest.mark.parametrize("name", COLUMNS)
def test_a_column(name):
    frame = table_of(*COLUMNS[name])
    whole = frame.compute()
    for call in (lambda lib, x: lib.topk(x, 4, nan="last"), lambda lib, x: lib.topk(x, 2, largest=False), lambda lib, x: lib.median(x),
                 lambda lib, x: lib.median(x, nan="omit"), lambda lib, x: lib.quantile(x, [0, 0.3, 1], nan="omit")):
        assert same_bits(dask.compute(call(st.dask, frame.x))[0], call(st, whole.x))


@pytest.mark.parametrize("name", COLUMNS)
def test_groups(name):
    frame = table_of(*COLUMNS[name])
    whole = frame.compute()
    for options in ({"method": "lower", "nan": "omit"}, {"method": "lower"}, {"method": "linear", "nan": "omit"}):
        found = st.dask.median(frame.x, by=frame.key, **options).compute()
        expected = np.array([st.median(whole.x[whole.key == key], **options) for key in sorted(set(whole.key))])
        assert found.dtype == expected.dtype and np.array_equal(found, expected, equal_nan=True)
    expected = whole.sort_values("x", ascending=False, kind="stable").groupby("key").head(1).sort_values("key")
    assert st.dask.nlargest(frame, 1, "x", "key").compute().equals(expected)


@pytest.mark.parametrize("name", COLUMNS)
def test_rows_of_a_table(name):
    """Each partition gives a block of the result, and Dask would cast all blocks to the dtype of the first."""
    frame = table_of(*COLUMNS[name])[["x", "ones"]]
    for call in (lambda lib, x: lib.topk(x, 2, 1), lambda lib, x: lib.median(x, 1), lambda lib, x: lib.quantile(x, 0.3, 1),
                 lambda lib, x: lib.median(x, 0)):
        assert same_bits(dask.compute(call(st.dask, frame))[0], call(st, frame.compute()))


def test_arrays_from_a_table():
    frame = table_of(*COLUMNS["nulls in the last"])[["x", "ones"]]
    x, whole = frame.to_dask_array(lengths=True), frame.compute()
    assert same_bits(dask.compute(st.dask.topk(x, 1, 1), st.dask.median(x, 1)),
                     (st.topk(whole, 1, 1, nan="greatest"), st.median(whole, 1, nan="propagate")))
    xr = pytest.importorskip("xarray", reason="xarray is not installed")
    assert st.xarray.median(xr.DataArray(x), "dim_0").values.tolist() == whole.median().tolist() == [25, 1]


@pytest.mark.parametrize("name", [name for name in COLUMNS if name != "empty ones"])
def test_short_chunks_are_joined_in_their_common_dtype(name):
    declared, *partitions = COLUMNS[name]
    parts = [np.array(items, dtype) for dtype, items in partitions]
    x = da.map_blocks(lambda block_id=None: parts[block_id[0]], chunks=(tuple(map(len, parts)),), dtype=declared,
                      meta=np.empty(0, declared))
    assert same_bits(st.dask.quantile(x, [0, 0.3, 1], nan="omit").compute(), st.quantile(np.concatenate(parts), [0, 0.3, 1], nan="omit"))


def test_the_blocks_of_a_float_array_stay_independent():
    def block(block_id=None):
        assert block_id == (0, 0)
        return np.array([[1, 3, 2]])

    x = da.map_blocks(block, chunks=((1, 1), (3,)), meta=np.empty((0, 0)), dtype="f8")
    assert same_bits(st.dask.topk(x, 1, 1).values[0].compute(), np.array([3.0]))


def test_nan_is_an_error_in_a_column_of_integers():
    frame = table_of(*COLUMNS["nulls in the last"])
    for lazy in (st.dask.topk(frame.x, 1, nan="error"), st.dask.median(frame.x, nan="error")):
        with pytest.raises(st.Error, match="row 0, column 4 is NaN"):
            dask.compute(lazy)
    with pytest.raises(st.Error, match="is NaN"):
        st.dask.median(frame.x, by=frame.key, nan="error").compute()


def test_integers_are_not_rounded_silently():
    frame = table_of("i8", ("i8", [LARGE, LARGE - 1, 1]), ("f8", [NAN, 2, 3]))
    for name, lazy in [("x", st.dask.topk(frame.x, 2)), ("x", st.dask.median(frame.x)), ("x", st.dask.median(frame[["x", "ones"]], 0)),
                       ("x", st.dask.median(frame.x, by=frame.key)), ("by", st.dask.median(frame.ones, by=frame.x))]:
        with pytest.raises(ValueError, match=rf"^{name}: its int64 became float64 beside the other partitions, which rounds"):
            dask.compute(lazy)


def test_keys_with_nulls():
    frame = table_of("i8", ("i8", [1, 2, 2]), ("f8", [NAN, 2, 3]))
    assert st.dask.quantile(frame.key, 1, by=frame.x).compute().to_dict() == {1: 0, 2: 2, 3: 2}
    assert st.dask.median(frame.ones, by=[frame.x, frame.key]).compute().index.tolist() == [(1, 0), (2, 1), (2, 2), (3, 2)]


def test_partitions_are_read_as_in_memory():
    whole = pd.DataFrame({"a": pd.array([4, None, 1, 3], "Int64"), "b": pd.array([0.1, 0.7, None, 0.3], "Float32"),
                          "c": pd.Categorical([1, 2, 2, 1], [2, 1], ordered=True)})
    frame = dd.from_pandas(whole, npartitions=2)
    for columns in ("b", ["a", "b"]):
        assert same_bits(st.dask.quantile(frame[columns], 0.3, 0, nan="omit").compute(), st.quantile(whole[columns], 0.3, 0, nan="omit"))
    for columns in ("c", ["a", "c"]):
        with pytest.raises(TypeError, match="^x: is an ordered categorical"):
            st.dask.median(frame[columns], None)


def test_parquet_and_joins(tmp_path):
    pa, pq = (pytest.importorskip(name, reason="pyarrow is not installed") for name in ("pyarrow", "pyarrow.parquet"))
    pq.write_table(pa.table({"host": [1, 2, 1], "ms": [10, 20, 30]}), tmp_path / "0.parquet")
    pq.write_table(pa.table({"host": [1, 3, 3], "ms": [50, None, None]}), tmp_path / "1.parquet")
    with dask.config.set({"dataframe.parquet.minimum-partition-size": 1}):
        frame = dd.read_parquet(tmp_path).merge(pd.DataFrame({"host": [1, 2], "rack": [7, 9]}), how="left", on="host")
        assert same_bits(st.dask.median(frame.ms, by=frame.host, nan="omit").compute().to_numpy(), np.array([30, 20, NAN]))
        assert same_bits(dask.compute(st.dask.topk(frame.rack, 2, nan="last"))[0], st.TopK(np.array([9.0, 7.0]), np.array([1, 0])))


@pytest.mark.parametrize("name", ["wider integers", "time units"])
def test_no_elements_have_the_declared_dtype(name):
    x = table_of(*COLUMNS[name]).x
    assert st.dask.topk(x, 0).values.compute().dtype == x.dtype
