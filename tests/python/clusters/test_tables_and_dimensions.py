# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.dask on groups, times and several axes, beside pandas; spiraltorch.xarray beside xarray's own methods."""
import doctest
import pickle
import warnings

import numpy as np
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pandas = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402


@pytest.fixture(autouse=True)
def in_this_thread():
    with dask.config.set({"scheduler": "sync", "dataframe.convert-string": False}):
        yield


def requests(count, seed=1):
    random = np.random.default_rng(seed)
    table = pandas.DataFrame({"host": random.choice(["a", "b", "c", "rare", None], count, p=[0.6, 0.2, 0.15, 0.01, 0.04]),
                              "port": random.integers(0, 3, count), "ms": random.gamma(2, 5, count).round(1)})
    table.loc[(random.random(count) < 0.05) | ((table.host == "c") & (table.port == 1)), "ms"] = np.nan
    return table


@pytest.mark.parametrize("q, by, method", [(0.99, ["host"], "linear"), ([0, 0.5, 1], ["host", "port"], "linear"),
                                           (0.3, ["port"], "higher")])
def test_the_quantiles_of_pandas(q, by, method):
    table = requests(3000)
    table.loc[400:900, "port"] = -1
    frame = dd.from_pandas(table, npartitions=7)
    frame, table = frame[frame.port >= 0], table[table.port >= 0]  # a partition is empty
    found = st.dask.quantile(frame.ms, q, by=[frame[name] for name in by], method=method, nan="omit")
    pandas.testing.assert_series_equal(found.compute(), table.groupby(by).ms.quantile(q, interpolation=method), rtol=1e-14)


def test_groups_of_other_dtypes():
    table = requests(500)
    table = table.assign(kind=table.host.astype("category"), count=table.ms.round().astype("Int64"),
                         at=pandas.to_datetime(table.ms * 1000, unit="s").dt.tz_localize("UTC").dt.tz_convert("Asia/Tokyo"))
    frame = dd.from_pandas(table, npartitions=4)
    for column, nan in [("port", "propagate"), ("ms", "propagate"), ("count", "omit"), ("at", "omit")]:
        found = st.dask.median(frame[column], by=frame.kind, nan=nan).compute()
        assert list(found.index) == ["a", "b", "c", "rare"]
        assert same_bits(found.to_numpy(), np.array([st.median(table[column][table.host == each], nan=nan) for each in found.index]))
    assert same_bits(st.dask.median(frame["at"], nan="omit").compute(), st.median(table["at"], nan="omit"))
    nobody = frame[frame.port > 5]
    assert len(st.dask.median(nobody.ms, by=nobody.host).compute()) == 0
    with pytest.raises(TypeError, match="by=frame.host"):
        st.dask.median(frame.ms, by="host")


def test_values_that_were_filtered_without_their_keys():
    table = pandas.DataFrame({"k": list("abababab"), "v": np.array([1, 10, 2, 20, 3, 30, 4, 40]) + 2**60})
    frame, twice = (dd.from_pandas(each, npartitions=2) for each in (table, table.set_axis([0, 0, 1, 1, 2, 2, 3, 3])))
    assert st.dask.median(frame.v[frame.v > 2**60 + 2], by=frame.k, method="lower").compute().to_dict() == {"a": 2**60 + 3, "b": 2**60 + 20}
    assert st.dask.median(twice.v, by=twice.k, method="lower").compute().to_dict() == {"a": 2**60 + 2, "b": 2**60 + 20}
    with pytest.raises(ValueError, match="by: has different rows than x"):
        st.dask.median(twice.v[twice.v > 2**60 + 2], by=twice.k, method="lower").compute()


def test_rows_stay_where_they_are_and_are_read_twice(monkeypatch):
    from spiraltorch._partitioned import dask_groupby

    reads, sent = [], []

    def read(number):
        reads.append(number)
        random = np.random.default_rng(number)
        return pandas.DataFrame({"host": random.integers(0, 2, 40_000), "ms": random.gamma(2, 5, 40_000)})

    def watched(step):
        return lambda *arguments, **options: (found := step(*arguments, **options), sent.append(len(pickle.dumps(found))))[0]

    for name in ("_summarize", "_count"):
        monkeypatch.setattr(dask_groupby, name, watched(getattr(dask_groupby, name)))
    frame = dd.from_delayed([dask.delayed(read)(number) for number in range(3)], meta={"host": "i8", "ms": "f8"})
    with dask.config.set({"spiraltorch.kept-bytes": 0}):
        st.dask.quantile(frame.ms, 0.99, by=frame.host).compute()
    assert sorted(reads) == [0, 0, 1, 1, 2, 2] and len(sent) == 6 and sum(sent) < 3 * 40_000 * 16 / 20


@pytest.mark.parametrize("function, ascending", [("nlargest", False), ("nsmallest", True)])
def test_whole_rows_of_each_group(function, ascending):
    table = requests(600).assign(ms=lambda table: table.ms.round(-1))
    found = getattr(st.dask, function)(dd.from_pandas(table, npartitions=20), 4, "ms", by=["host", "port"]).compute()
    wanted = [row for _, group in table.groupby(["host", "port"])
              for row in group.index[st.topk(group.ms, min(4, len(group)), largest=not ascending, nan="last").indices]]
    pandas.testing.assert_frame_equal(found, table.loc[wanted])
    with pytest.raises(KeyError, match="by: "):
        st.dask.nlargest(dd.from_pandas(table, npartitions=2), 1, "ms", by="hots")


def test_times_and_several_axes_of_arrays():
    random = np.random.default_rng(2)
    x = random.integers(0, 500, (30, 8, 5)).astype("M8[s]")
    x[random.random(x.shape) < 0.02] = "NaT"
    for whole in (x, random.normal(size=x.shape).round(1)):
        cut = da.from_array(whole, chunks=(7, 3, 4))
        assert same_bits(dask.compute(*st.dask.topk(cut, 4, 0, nan="last")), st.topk(whole, 4, 0, nan="last"))
        for axes, nan in [(0, "propagate"), ((0, 1), "omit"), ((2, 0), "omit")]:
            assert same_bits(st.dask.quantile(cut, [0.3, 0.5], axis=axes, nan=nan).compute(), st.quantile(whole, [0.3, 0.5], axes, nan=nan))


def test_the_plain_functions_warn_that_they_load_everything():
    for call in (st.median, lambda x: st.topk(x, 1).values[0] - 2):
        with pytest.warns(UserWarning, match="spiraltorch.dask") as caught:
            assert call(da.arange(5, chunks=2)) == 2
        assert len(caught) == 1


@pytest.fixture
def heat():
    xarray = pytest.importorskip("xarray", reason="xarray is not installed")
    random = np.random.default_rng(3)
    numbers = np.where(random.random((4, 30, 3)) < 0.1, np.nan, random.integers(0, 40, (4, 30, 3))).astype("f4")
    numbers[0, :, 0] = np.nan
    coordinates = {"time": pandas.date_range("2026-01-01", periods=30), "y": [5, 6, 7, 8], "height": 2,
                   "sun": (("x", "time"), random.random((3, 30)))}
    return xarray.DataArray(numbers, coordinates, ("y", "time", "x"), "heat", {"units": "C"})


@pytest.mark.parametrize("chunks", [None, {"time": 7, "y": 3}])
def test_the_results_of_xarrays_methods(heat, chunks):
    from xarray import get_options, set_options
    from xarray.testing import assert_allclose, assert_identical

    without_numbagg = {"use_numbagg": False} if "use_numbagg" in get_options() else {}  # it takes seconds to compile
    given = heat if chunks is None else heat.chunk(chunks)
    for name, arguments, words in [("quantile", (0.9, "time"), {}), ("quantile", ([0.1, 0.5], ["x", "time"]), {"keep_attrs": True}),
                                   ("quantile", ([0.5],), {"method": "lower"}), ("median", ("time",), {}), ("median", (), {}),
                                   ("median", ("x",), {"skipna": False})]:
        found = getattr(st.xarray, name)(given, *arguments, **words)
        with warnings.catch_warnings(), set_options(**without_numbagg):
            warnings.simplefilter("ignore")  # of a row that is all NaN
            wanted = getattr(heat, name)(*arguments, **words)
        assert (found.chunks is None) == (chunks is None) and (found.name, found.attrs) == ("heat", wanted.attrs)
        assert found.dtype == ("f8" if name == "quantile" else "f4")
        assert_allclose(found.compute(), wanted, rtol=2e-7)
    for largest in (True, False):
        found = st.xarray.topk(given, 2, "time", largest)
        places = st.topk(heat.values, 2, 1, largest, nan="last").indices
        assert (found.chunks is None) == (found.time.chunks is None) == (chunks is None)
        assert_identical(found.compute(), heat.isel(time=type(heat)(places, dims=("y", "rank", "x"))))
    towns = given.assign_coords(y=pandas.Index(list("abcd"), dtype=object))
    towns.name = None
    assert st.xarray.topk(towns, 1, "y").name is st.xarray.quantile(towns, [0.5], "y").name is None
    hottest = st.topk(heat.values, 1, 0, nan="last").indices
    assert st.xarray.topk(towns, 1, "y").y.values.tolist() == np.array(list("abcd"))[hottest].tolist()
    with pytest.raises(ValueError, match="tiem"):
        st.xarray.median(given, "tiem")


def test_the_pages_example_for_xarray(heat):
    assert run_examples(page_examples("xarray"), {"st": st, "pd": pandas}) == (0, 5) and doctest.testmod(st.xarray) == (0, 3)
