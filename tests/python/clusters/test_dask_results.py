# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each kind of result of spiraltorch.dask is an ordinary collection: it can be the input of our functions, and of Dask's."""
import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402

RANDOM = np.random.default_rng(0)
TABLE = pd.DataFrame({"host": RANDOM.integers(0, 7, 200), "rack": RANDOM.integers(0, 2, 200), "ms": RANDOM.random(200)})

TABLES = {
    "series": lambda frame: st.dask.quantile(frame.ms, 0.5, by=frame.host),
    "frame": lambda frame: st.dask.median(frame, by="host", method="lower"),
    "several q": lambda frame: st.dask.quantile(frame.ms, [0.1, 0.9], by=frame.host),
    "two keys": lambda frame: st.dask.quantile(frame, 0.5, by=["host", "rack"]),
    "nlargest": lambda frame: st.dask.nlargest(frame, 2, "ms", "host"),
    "nsmallest": lambda frame: st.dask.nsmallest(frame, 2, "ms", "host"),
}
ARRAYS = {
    "values": lambda frame: st.dask.topk(frame.ms, 9).values,
    "indices": lambda frame: st.dask.topk(frame.ms, 9).indices,
    "quantiles": lambda frame: st.dask.quantile(frame.ms, [0.1, 0.5, 0.9]),
    "one quantile": lambda frame: st.dask.quantile(frame.ms, 0.5),
}


@pytest.fixture
def frame():
    with dask.config.set(scheduler="sync"):
        yield dd.from_pandas(TABLE, npartitions=3)


@pytest.fixture(params=TABLES)
def results(request, frame):
    """A lazy result, and the same in pandas."""
    lazy = TABLES[request.param](frame)
    return lazy, lazy.compute()


def ms_of(result):
    return result if result.ndim == 1 else result.ms


def check_rankings(lazy, known):
    assert same_bits(dask.compute(*st.dask.topk(lazy, 1, None)), st.topk(known.ravel(), 1))
    assert same_bits(st.dask.quantile(lazy, [0.2, 0.9]).compute(), st.quantile(known.ravel(), [0.2, 0.9]))
    assert same_bits(st.dask.median(lazy, method="lower").compute(), st.median(known.ravel(), method="lower"))


@pytest.mark.parametrize("name", ARRAYS)
def test_arrays_can_be_ranked_again(name, frame):
    lazy = ARRAYS[name](frame)
    check_rankings(lazy, np.asarray(lazy.compute()))


@pytest.mark.parametrize("name", ["values", "indices", "quantiles"])
def test_arrays_can_be_filtered_and_joined(name, frame):
    lazy = ARRAYS[name](frame)
    known, table = lazy.compute(), dd.from_dask_array(lazy, columns="found").to_frame()
    assert same_bits(lazy[lazy > 0.4].compute(), known[known > 0.4])
    assert same_bits(frame.join(table, how="inner").found.compute().to_numpy(), known)


def test_tables_can_be_ranked_again(results):
    lazy, known = results
    assert same_bits(lazy.values.compute(), known.values)
    check_rankings(ms_of(lazy), ms_of(known).to_numpy())


def test_tables_can_be_grouped_again(results):
    lazy, known = (each.reset_index() for each in results)
    found = st.dask.quantile(lazy.ms, 0.5, by=lazy.host % 2, method="lower").compute()
    pd.testing.assert_series_equal(found, known.ms.groupby(known.host % 2).quantile(0.5, interpolation="lower"))
    assert st.dask.nlargest(lazy, 1, "ms", "host").ms.compute().tolist() == known.groupby("host").ms.max().tolist()
    assert st.dask.nsmallest(lazy, 1, "ms", "host").ms.compute().tolist() == known.groupby("host").ms.min().tolist()


def test_tables_can_be_filtered(results):
    lazy, known = results
    assert lazy[ms_of(lazy) > 0.5].compute().equals(known[ms_of(known) > 0.5])


def test_tables_can_be_joined_to_their_input(results, frame):
    lazy, known = (each.reset_index()[["host", "ms"]] for each in results)
    found, expected = frame.merge(lazy, on="host"), TABLE.merge(known, on="host")
    assert sorted(found.compute().values.tolist()) == sorted(expected.values.tolist())

    deviations = st.dask.quantile(found.ms_x - found.ms_y, 0.5, by=found.host, method="lower").compute()
    assert deviations.tolist() == (expected.ms_x - expected.ms_y).groupby(expected.host).quantile(0.5, interpolation="lower").tolist()


def test_a_series_can_be_joined_by_its_index(frame):
    found = frame.join(TABLES["series"](frame).to_frame("median"), on="host").compute()
    assert np.allclose(found["median"].sort_index(), TABLE.groupby("host").ms.transform("median"))


def test_tables_can_be_written_to_parquet(results, tmp_path):
    pytest.importorskip("pyarrow", reason="pyarrow is not installed")
    lazy, known = (each.to_frame() if each.ndim == 1 else each for each in results)
    lazy.to_parquet(tmp_path)
    assert pd.read_parquet(tmp_path).to_numpy().tolist() == known.to_numpy().tolist()
