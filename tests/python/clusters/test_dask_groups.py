# SPDX-License-Identifier: AGPL-3.0-or-later
"""Groups of a Dask DataFrame give the in-memory results, whether they are shuffled, read twice, or both."""
import datetime
import decimal
import os
import subprocess
import sys

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402

from spiraltorch._partitioned import dask_groupby, partial_groups  # noqa: E402

METHODS = ["linear", "lower", "nearest", "midpoint", "averaged_inverted_cdf", "weibull"]


@pytest.fixture(autouse=True)
def in_small_steps(monkeypatch):
    monkeypatch.setattr(dask_groupby, "_FAN_IN", 2)
    with dask.config.set({"scheduler": "sync", "dataframe.convert-string": False, "spiraltorch.kept-bytes": 0}):
        yield


@pytest.fixture(params=[1, 8, 10**9], ids=["two passes", "both", "shuffle"])
def any_plan(request, monkeypatch):
    monkeypatch.setattr(partial_groups, "MIN_SAMPLED", request.param)


def frame_of(parts):
    return dd.from_map(lambda number: parts[number], range(len(parts)), meta=parts[0].iloc[:0], enforce_metadata=False)


def cut(table, random):
    ends = [0, *sorted(random.integers(0, len(table), 4)), len(table)]
    return frame_of([table.iloc[start:end] for start, end in zip(ends, ends[1:], strict=False)])


def skewed_table(random, rows=600):
    """Key 0 has half of the rows, and key 1 is frequent only at the start."""
    keys = np.where(random.random(rows) < 0.5, 0, random.integers(1, 30, rows))
    keys[:60] = 1
    table = pd.DataFrame({"key": keys, "real": random.normal(size=rows), "zeros": (random.normal(size=rows) / 2).round().astype("f4"),
                          "large": random.integers(0, 50, rows) + 2**60, "time": random.integers(0, 10**6, rows).astype("M8[s]")})
    table.loc[(random.random(rows) < 0.1) & (keys % 2 == 1) | (keys == 7), ["real", "time"]] = np.nan
    table.loc[random.random(rows) < 0.02, "real"] = np.inf
    return table


@pytest.mark.usefixtures("any_plan")
@pytest.mark.parametrize("seed", range(len(METHODS)))
def test_quantiles_of_a_table(seed):
    random = np.random.default_rng(seed)
    table = skewed_table(random)
    frame, q = cut(table, random), [[0.5], [0, 0.37, 1]][seed % 2]
    options = {"method": METHODS[seed], "nan": ["omit", "propagate"][seed // 3]}
    found = st.dask.quantile(frame[list(table.columns[1:])], q, by=frame.key, **options).compute()
    assert found.index.tolist() == [(key, one) for key in sorted(set(table.key)) for one in q]
    for name, column in found.items():
        expected = np.concatenate([st.quantile(group.to_numpy(), q, **options) for _, group in table.groupby("key")[name]])
        assert same_bits(column.to_numpy(), expected), name


KEYS = {
    "strings": ["b", None, "a", "é"],
    "floats": [1.5, np.nan, -0.0, 0.0],
    "booleans": [True, None, False, True],
    "dates": [datetime.date(2026, 2, 1), None, datetime.date(2026, 1, 1), datetime.date(2026, 3, 1)],
    "decimals": [decimal.Decimal("1.0"), None, decimal.Decimal("1.00"), decimal.Decimal("0.5")],
    "nullable": pd.array([3, None, 2**60 + 1, 2**60], "Int64"),
    "categories": pd.Categorical(["x", None, "z", "y"], ["z", "unused", "y", "x"]),
    "zoned": pd.to_datetime(["2026-02-01", None, "2026-01-01", "2026-03-01"]).tz_localize("Asia/Tokyo"),
    "periods": pd.PeriodIndex(["2026-02", None, "2026-01", "2026-03"], freq="M"),
}


@pytest.mark.parametrize("dtype", [float, object])
def test_zeros_of_both_signs_in_different_partitions_are_one_key(dtype):
    frame = frame_of([pd.DataFrame({"key": pd.Series([(-1) ** number * 0.0], dtype=dtype), "v": number}) for number in range(13)])
    assert list(st.dask.median(frame.v, by=frame.key).compute().items()) == [(0, 6)]


def test_numbers_come_before_strings_in_one_column_of_keys():
    table = pd.DataFrame({"key": ["b", 10, "a", None, 1.5, 10, "b"], "v": np.arange(7.0)})
    frame = frame_of([table.iloc[start:start + 2] for start in range(0, 7, 2)])
    assert list(st.dask.quantile(frame.v, 0.5, by=frame.key).compute().items()) == list(table.groupby("key").v.median().items())
    assert st.dask.nlargest(frame, 1, "v", "key").compute().key.tolist() == [1.5, 10, "a", "b"]


def sorted_rows(table, n, column, by, ascending):
    ranked = table.dropna(subset=by).sort_values(column, ascending=ascending, kind="stable")
    return ranked[ranked.groupby(by, observed=True).cumcount() < n].sort_values(by, kind="stable")


@pytest.mark.parametrize("name", KEYS)
def test_types_of_keys_and_of_ranked_columns(name, monkeypatch):
    monkeypatch.setattr(partial_groups, "MIN_SAMPLED", 8)
    random = np.random.default_rng(0)
    table = pd.DataFrame({"key": pd.Series(KEYS[name]).take(random.integers(0, 4, 150)).reset_index(drop=True),
                          "v": random.integers(0, 20, 150) * 1.0, "other": random.integers(0, 2, 150)})
    frame = cut(table, random)
    for by in (["key"], ["other", "key"]):
        found = st.dask.quantile(frame.v, 0.5, by=[frame[each] for each in by]).compute()
        expected = table.groupby(by, observed=True).v.median().sort_index()
        assert list(found.items()) == list(expected.items())
    for column, by in [("v", ["key"]), ("key", ["v"]), (["key", "v"], ["other"])]:
        pd.testing.assert_frame_equal(st.dask.nlargest(frame, 5, column, by).compute(), sorted_rows(table, 5, column, by, False))


@pytest.mark.parametrize("n", [0, 1, 3, 200, 10**12])
def test_top_rows(n):
    random = np.random.default_rng(n)
    table = skewed_table(random)
    frame = cut(table, random)
    for column in ("real", "zeros", "time", ["zeros", "time", "large"]):
        for function, ascending in [(st.dask.nlargest, False), (st.dask.nsmallest, True)]:
            pd.testing.assert_frame_equal(function(frame, n, column, "key").compute(), sorted_rows(table, n, column, ["key"], ascending))


@pytest.mark.usefixtures("any_plan")
def test_the_index_as_the_key_or_the_values():
    table = pd.DataFrame({"key": [1, 1, 1, 2, 2, 3], "ms": [5.0, 1.0, 3.0, 2.0, 4.0, 4.0]}).set_index("key")
    frame = frame_of([table.iloc[:2], table.iloc[2:]])
    pd.testing.assert_series_equal(st.dask.quantile(frame.ms, 0.5, by=frame.index).compute(), table.ms.groupby(table.index).median())
    assert st.dask.quantile(frame.index, 0.5, by=frame.ms).compute().to_dict() == {1: 1, 2: 2, 3: 1, 4: 2.5, 5: 1}


def test_keys_by_name_leave_the_values():
    table = skewed_table(np.random.default_rng(0))[["key", "real", "zeros"]].assign(odd=lambda table: table.index % 2)
    frame = dd.from_pandas(table, npartitions=3)
    for by, in_pandas in [("key", "key"), (["odd", "key"], ["odd", "key"]), (["key", frame.odd > 0], ["key", table.odd > 0])]:
        expected = table.groupby(in_pandas).quantile(0.5, interpolation="lower")
        pd.testing.assert_frame_equal(st.dask.median(frame, by=by, method="lower", nan="omit").compute(), expected, check_dtype=False)
    with pytest.raises(KeyError, match="by: 'kye' is not one of"):
        st.dask.quantile(frame, 0.5, by="kye")
    with pytest.raises(ValueError, match="x: has no columns"):
        st.dask.quantile(frame[["key"]], 0.5, by="key")


def test_top_rows_need_a_key():
    with pytest.raises(ValueError, match="by: is empty"):
        st.dask.nlargest(frame_of([pd.DataFrame({"ms": [1.0]})]), 1, "ms", by=[])


def test_partitions_of_other_dtypes_meet_in_every_bucket():
    parts = [pd.DataFrame({"k": np.arange(20) % 2, "v": np.arange(20)}), pd.DataFrame({"k": [1.0, np.nan, 5.0], "v": [0.5, 1, np.nan]}),
             pd.DataFrame({"k": np.arange(40) % 20, "v": np.arange(40, dtype="f4") / 3})]
    frame, whole = frame_of(parts), pd.concat(parts)
    found = st.dask.quantile(frame.v, 0.3, by=frame.k, nan="omit").compute()
    assert same_bits(found.to_numpy(), np.array([st.quantile(group, 0.3, nan="omit") for _, group in whole.groupby("k").v]))


@pytest.mark.usefixtures("any_plan")
def test_decimals_and_arrow_tables():
    pa = pytest.importorskip("pyarrow", reason="pyarrow is not installed")
    table = pa.table({"k": ["a", "b", None, "a"] * 6, "price": [decimal.Decimal(n * n) / 4 if n != 5 else None for n in range(24)],
                      "id": np.arange(24) + 2**60}).to_pandas(types_mapper=pd.ArrowDtype)
    frame = dd.from_pandas(table, npartitions=3)
    found = st.dask.median(frame[["price", "id"]], by=frame.k, nan="omit").compute()
    for name in ("price", "id"):
        assert same_bits(found[name].to_numpy(), st.median(table[name], by=table.k, nan="omit").values[:2])
        assert same_bits(st.dask.median(frame[name], nan="omit").compute(), st.median(table[name], nan="omit"))
    assert st.dask.nsmallest(frame, 2, "price", "k").compute().index.tolist() == [0, 3, 1, 9]


def test_a_change_that_keeps_the_counts_is_noticed():
    reads = []

    def read(_):
        reads.append(None)
        values = np.arange(2000.0)
        values[-1] += len(reads)  # far from the median
        return pd.DataFrame({"k": 0, "v": values})

    frame = dd.from_delayed([dask.delayed(read)(number) for number in range(2)], meta={"k": "i8", "v": "f8"})
    with pytest.raises(st.Error, match=r"^x: the second pass read different elements.*persist"):
        st.dask.median(frame.v, by=frame.k).compute()


def test_a_million_keys_are_read_once():
    reads = []

    def read(number):
        reads.append(number)
        return pd.DataFrame({"k": np.arange(10**6), "v": np.arange(10**6) + number})

    frame = dd.from_delayed([dask.delayed(read)(number) for number in range(3)], meta={"k": "i8", "v": "i8"})
    found = st.dask.median(frame.v, by=frame.k).compute()
    assert sorted(reads) == [0, 1, 2] and np.array_equal(found.index, np.arange(10**6)) and np.array_equal(found, found.index + 1)


THREADS = """
import concurrent.futures, dask.array as da, spiraltorch as st
from spiraltorch._partitioned import dask_topk

def select(*arguments, select=dask_topk.topk, **options):
    seen.add((st.get_num_threads(), concurrent.futures.ThreadPoolExecutor(1).submit(st.get_num_threads).result()))
    return select(*arguments, **options)

dask_topk.topk, default, seen = select, st.get_num_threads(), set()
st.dask.topk(da.arange(9, chunks=3), 1).values.compute(scheduler="sync")
assert seen == {(1, default)} and st.get_num_threads() == default, seen
st.set_num_threads(3)
seen.clear()
st.dask.topk(da.arange(9, chunks=3), 1).values.compute(scheduler="threads")
assert seen == {(3, 3)}, seen
"""


def test_a_task_has_one_thread_unless_a_number_was_set():
    environment = {name: value for name, value in os.environ.items() if not name.endswith("_NUM_THREADS")}
    subprocess.run([sys.executable, "-c", THREADS], check=True, timeout=900, env=environment)


def test_errors_say_how_to_give_the_keys():
    frame = dd.from_pandas(pd.DataFrame({"host": ["a", "b"], "ms": [1.0, 2.0]}), npartitions=2)
    with pytest.raises(TypeError, match=r"^x: .* column 'host': .* name it in by"):
        st.dask.quantile(frame, 0.5, by=frame.host)
    with pytest.raises(KeyError, match=r"by: a series .* give the name of a column"):
        st.dask.nlargest(frame, 1, "ms", frame.host)
    with pytest.raises(KeyError, match=r"by: None .* own nlargest"):
        st.dask.nlargest(frame, 1, "ms", None)
