# SPDX-License-Identifier: AGPL-3.0-or-later
"""How the graphs of spiraltorch.dask grow with the partitions, and how many partitions are in memory at once."""
import cProfile
import pstats
import tracemalloc

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402
from dask.callbacks import Callback  # noqa: E402

from spiraltorch._partitioned.dask_spill import read  # noqa: E402

ROWS = 12_000


@pytest.fixture(autouse=True)
def as_if_large():
    with dask.config.set({"scheduler": "sync", "spiraltorch.kept-bytes": 0}):
        yield


def load(number):
    random = np.random.default_rng(number)
    return pd.DataFrame({"host": random.integers(0, 3, ROWS), "ms": random.random(ROWS)})


META = load(0).iloc[:0]


def files(count, start=0):
    return dd.from_map(load, range(start, start + count), meta=META)


def noise(count):
    return da.random.RandomState(0).random_sample((count * ROWS // 4, 4), chunks=(ROWS // 4, 4))


TABLES = {
    "from_map": files,
    "from_delayed": lambda count: dd.from_delayed([dask.delayed(load)(number) for number in range(count)], meta=META),
    "isin": lambda count: (frame := files(count))[frame.host.isin([0, 1])],
    "join": lambda count: files(count).merge(pd.DataFrame({"host": [0, 1, 2], "rack": [7, 8, 9]}), on="host"),
    "concat": lambda count: dd.concat([files(count // 2), files(count // 2, count)]),
    "fewer partitions": lambda count: files(2 * count).repartition(npartitions=count),
    "more partitions": lambda count: files(count // 2).repartition(npartitions=count),
    "shift": lambda count: (frame := files(count)).assign(ms=frame.ms.shift(1).fillna(0)),
}
ARRAYS = {
    "random": noise,
    "weights": lambda count: noise(count) * da.cos(da.linspace(0, 1, 4, chunks=4)),
    "slice": lambda count: noise(count)[5:, :3],
    "rechunk": lambda count: noise(count).rechunk((ROWS // 5, 4)),
    "map_overlap": lambda count: noise(count).map_overlap(lambda block: block + np.roll(block, 1, 0), {0: 1}, "reflect", dtype="f8"),
    "cumsum": lambda count: noise(count).cumsum(0),
    "delayed blocks": lambda count: da.concatenate([da.from_delayed(dask.delayed(lambda number: load(number).to_numpy())(number),
                                                                    (ROWS, 2), "f8") for number in range(count)]),
}
OF_ARRAYS = {
    "topk": lambda lib, x: lib.topk(x, 3, 0).values,
    "median": lambda lib, x: lib.median(x, 0, method="lower"),
    "quantile": lambda lib, x: lib.quantile(x, [0.1, 0.9]),
}
OF_GROUPS = {
    "median by": lambda frame: st.dask.median(frame.ms, by=frame.host, method="lower"),
    "quantile by": lambda frame: st.dask.quantile(frame[["host", "ms"]], [0.1, 0.9], by="host", method="lower"),
    "nlargest": lambda frame: st.dask.nlargest(frame, 2, "ms", "host").ms,
    "nsmallest": lambda frame: st.dask.nsmallest(frame, 2, "ms", "host").ms,
}
IN_PANDAS = {
    "median by": lambda groups: groups.quantile(0.5, interpolation="lower"),
    "quantile by": lambda groups: groups.quantile([0.1, 0.9], interpolation="lower"),
    "nlargest": lambda groups: groups.nlargest(2),
    "nsmallest": lambda groups: groups.nsmallest(2),
}
CASES = [(function, source) for source in TABLES for function in [*OF_ARRAYS, *OF_GROUPS]]
CASES += [(function, source) for source in ARRAYS for function in OF_ARRAYS]


def cases(is_short):
    return [pytest.param(*case, marks=() if is_short(*case) else pytest.mark.long) for case in CASES]


def call(function, source, count):
    given = (TABLES | ARRAYS)[source](count)
    return OF_GROUPS[function](given) if function in OF_GROUPS else OF_ARRAYS[function](st.dask, given.ms if source in TABLES else given)


def test_every_function_is_covered():
    assert {name.split()[0] for name, _ in CASES} == set(st.dask.__all__)


def graph_size(lazy):
    """The tasks and the dependencies of the optimized graph."""
    graph = dask.utils.ensure_dict(np.ravel(lazy.to_delayed())[0].dask)
    return np.array([len(graph), sum(len(dask.core.get_dependencies(graph, key)) for key in graph)])


@pytest.mark.parametrize("function, source", cases(lambda *case: case in [("median by", "isin"), ("median", "random")]))
def test_graphs_grow_linearly(function, source):
    # Each of the two exchanges has a task with two edges for every pair of 16 partitions and a bucket.
    exchanges = 2 * 63 * 63 * np.array([1, 2]) * function.endswith(" by")
    few, many = (graph_size(call(function, source, count)) for count in (100, 1000))
    assert (many <= 10.5 * few + exchanges).all() and many[0] >= 1000


@pytest.mark.parametrize("function", ["median", "median by"])
def test_the_work_of_planning_grows_linearly(function):
    """A graph of linear size can take cubic time to build. Function calls measure that without a clock."""
    def function_calls(count):
        with cProfile.Profile() as profile:
            call(function, "from_map", count)
        return pstats.Stats(profile).total_calls

    call(function, "from_map", 2)  # imports
    assert function_calls(128) < 4.5 * function_calls(32)


def most_held(lazy):
    """The result, and the largest number of partitions that the scheduler holds at one time, in memory or on disk."""
    counts = [0]

    def count(key, result, graph, state, worker):
        held = [read(one) for each in state["cache"].values() for one in (each if isinstance(each, list) else [each])]
        counts.append(len({id(one) for one in held if isinstance(one, (np.ndarray, pd.Series, pd.DataFrame)) and one.size >= ROWS / 3}))

    with Callback(posttask=count):
        return lazy.compute(), max(counts)


def test_a_bucket_gets_one_message_from_each_batch_of_partitions():
    frame = dd.from_map(lambda number: load(number).iloc[:9], range(40), meta=META)
    sent = []
    with Callback(posttask=lambda key, result, *_: sent.extend(result) if dask.utils.key_split(key) == "bucket" else None):
        st.dask.quantile(frame.ms, 0.5, by=frame.host).compute()
    assert len(sent) == 3 * 3


def test_kept_partitions_are_counted():
    with dask.config.set({"spiraltorch.kept-bytes": "1 GB"}):
        assert most_held(call("median", "from_map", 8))[1] >= 8


SHORT = [("median by", "isin"), ("median by", "join"), ("median", "from_delayed"), ("median", "concat"), ("median", "fewer partitions"),
         ("median", "more partitions"), ("median", "weights"), ("median", "map_overlap")]


@pytest.mark.parametrize("function, source", cases(lambda *case: case in SHORT))
def test_few_partitions_are_held(function, source):
    found, held = most_held(call(function, source, 24))
    assert held <= (12 if source in ("shift", "map_overlap", "rechunk") else 4)  # these hold neighbors
    whole = (TABLES | ARRAYS)[source](24).compute()
    if function in OF_GROUPS:
        assert found.to_numpy().ravel().tolist() == IN_PANDAS[function](whole.groupby("host").ms).tolist()
    else:
        assert same_bits(found, OF_ARRAYS[function](st, whole.ms.to_numpy() if source in TABLES else whole))


@pytest.mark.long
@pytest.mark.parametrize("function, source", [("median", "map_overlap"), ("median", "shift"), ("median by", "shift")])
def test_the_neighbors_that_are_held_do_not_grow(function, source):
    assert most_held(call(function, source, 120))[1] <= 14


@pytest.mark.parametrize("days", [2, 250])
def test_short_chunks_take_little_more_than_the_data(days):
    xr = pytest.importorskip("xarray", reason="xarray is not installed")
    numbers = da.random.RandomState(0).random_sample((max(100, 2 * days), 5000), chunks=(days, -1))
    heat = xr.DataArray(numbers.astype("f4"), dims=("time", "cell"))
    st.xarray.median(heat[:2, :2], "time").compute()  # imports
    lazy = st.xarray.median(heat, "time")
    tracemalloc.start()
    try:
        found, peak = lazy.values, tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < 4.5 * heat.nbytes and same_bits(found, st.quantile(heat.values, 0.5, 0))


def test_short_chunks_are_joined_within_the_chunk_size():
    """Dask's 128 MiB would hold 16 of these chunks. Joining them in one step would take quadratically many tasks."""
    def joined(days):
        return st.dask.median(da.zeros((days, 1024, 1024), chunks=(1, -1, -1)), 0, method="lower")

    few, many = joined(100), joined(1000)
    assert np.prod(many.chunksize) * 1000 * 8 <= 2**27 and (graph_size(many) < 25 * graph_size(few)).all()
