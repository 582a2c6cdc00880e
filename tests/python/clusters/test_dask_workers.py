# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.dask on two worker processes, on loopback: the bits of one machine, also when a worker is killed meanwhile."""
import gc
import os
import signal

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch._partitioned.dask_spill import hold

pytest.importorskip("dask.array", reason="Dask is not installed")
distributed = pytest.importorskip("distributed", reason="Dask has no workers")

from chunkings import case, same_bits  # noqa: E402 - needs Dask

CASES = int(os.environ.get("ST_TEST_DASK_CASES", "30"))  # 300 take some minutes


@pytest.fixture(scope="module")
def client():
    """By default, the cluster gives up a worker that is absent 15 s after it was killed, even if it was killed again meanwhile."""
    import dask
    with dask.config.set({"distributed.deploy.lost-worker-timeout": "1h", "spiraltorch.kept-bytes": 0}):
        with distributed.LocalCluster(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster:
            with distributed.Client(cluster) as found:
                yield found


def cases(seed, count):
    return [case(np.random.default_rng([seed, number])) for number in range(count)]


def submit(client, made):
    """One future per array. Client.compute of distributed 2026.11 returns a list that mixes arrays and tuples in the wrong order."""
    results = [call() for _, call, _ in made]
    return client.compute([array for result in results for array in (result if isinstance(result, tuple) else [result])])


def check(made, arrays):
    remaining = iter(arrays)
    found = [[next(remaining) for _ in expected] if isinstance(expected, tuple) else next(remaining) for _, _, expected in made]
    wrong = [said for (said, _, expected), one in zip(made, found, strict=True) if not same_bits(one, expected)]
    assert wrong == []


def test_random_chunkings(client):
    made = cases(2, CASES)
    for first in range(0, len(made), 50):
        some = made[first:first + 50]
        check(some, client.gather(submit(client, some)))


def test_groups_of_a_table_that_was_shuffled_or_persisted(client, tmp_path):
    frames = pytest.importorskip("dask.dataframe", reason="pandas is not installed")
    for number, rows in enumerate(["a,1\nb,10\na,2\nb,20\n", "a,3\nb,30\na,4\nb,40\n"]):
        (tmp_path / f"{number}.csv").write_text("k,v\n" + rows)

    def lazy(change):
        frame = change(frames.read_csv(tmp_path / "*.csv"))
        return st.dask.median(frame.v, by=frame.k, method="lower"), st.dask.nlargest(frame, 1, "v", by="k")

    for change in (lambda frame: frame, lambda frame: frame.shuffle("k"), lambda frame: frame.persist()):
        medians, rows = lazy(change)
        gc.collect()
        client.run(os.getpid)  # the scheduler has heard by then what this process let go
        assert medians.compute().to_dict() == {"a": 2, "b": 20} and rows.compute().v.tolist() == [4, 40]


@pytest.mark.parametrize("kept_bytes", [0, None])
def test_futures_and_shuffles_are_dependencies_of_the_second_pass(client, kept_bytes):
    frames = pytest.importorskip("dask.dataframe", reason="pandas is not installed")
    import dask
    import pandas

    def read(number):
        return pandas.DataFrame({"k": np.arange(3000) % 2, "v": np.arange(3000.0) + 3000 * number})

    files, zero = frames.from_map(read, range(3), meta=read(0).iloc[:0]), client.scatter(0.0, hash=False)
    for make in (lambda: frames.from_delayed(client.map(read, range(3), pure=False), meta=files._meta),
                 lambda: files.map_partitions(lambda part, more: part.assign(v=part.v + more), zero, meta=files._meta),
                 lambda: files.persist().repartition(npartitions=6), lambda: files.shuffle("k", npartitions=12)):
        frame = make()
        with dask.config.set({"spiraltorch.kept-bytes": kept_bytes}):
            groups, column = st.dask.quantile(frame.v, 0.5, by=frame.k), st.dask.quantile(frame.v, 0.5)
        assert groups.compute().tolist() == [4499, 4500] and column.compute() == 4499.5


def test_a_killed_worker_changes_nothing(client):
    made = cases(3, CASES // 2)
    futures = submit(client, made)
    for number, _ in enumerate(distributed.as_completed(list(distributed.client.futures_of(futures)))):
        if number == len(futures) // 2:
            break
    pids = client.run(os.getpid)
    os.kill(next(iter(pids.values())), signal.SIGKILL)
    check(made, client.gather(futures))
    assert len(client.scheduler_info()["workers"]) >= 1


@pytest.mark.parametrize("reading, function", [(1, "quantile"), (2, "quantile"), (1, "nlargest")])
def test_a_worker_dies_in_a_pass_over_groups(client, tmp_path, reading, function):
    frames = pytest.importorskip("dask.dataframe", reason="pandas is not installed")
    import dask
    import pandas

    def table_of(rows):
        return pandas.DataFrame({"k": np.where(rows % 2 == 0, 0, rows % 100), "v": np.sin(rows)})  # key 0 has half of the rows

    def read(number):
        if number == 17:
            count = len(list(tmp_path.iterdir())) + 1
            (tmp_path / str(count)).touch()
            if count == reading:
                os.kill(os.getpid(), signal.SIGKILL)
        return table_of(np.arange(2000 * number, 2000 * (number + 1)))

    table = table_of(np.arange(36_000))
    client.wait_for_workers(2, timeout=900)
    frame = frames.from_delayed([dask.delayed(read)(number) for number in range(18)], meta=table.iloc[:0])
    if function == "quantile":
        expected = table.groupby("k").v.quantile(0.9, interpolation="lower")
        assert st.dask.quantile(frame.v, 0.9, by=frame.k, method="lower").compute().equals(expected)
    else:
        assert st.dask.nlargest(frame, 2, "v", "k").compute().v.tolist() == table.groupby("k").v.nlargest(2).tolist()
    assert len(list(tmp_path.iterdir())) > reading


def test_the_reserve_of_a_worker_is_within_its_memory(client):
    def fits(share):
        from spiraltorch._partitioned.dask_passes import _reserve
        return _reserve((str(share), 0), share * distributed.get_worker().memory_manager.memory_limit, float("inf"))

    assert client.gather(client.map(fits, [0.1, 0.15])) == [True, False]


def test_a_worker_holds_plain_values_which_it_can_spill(client):
    assert client.submit(lambda: type(hold("call", 0, np.ones(10_000)))).result() is np.ndarray
