#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks spiraltorch.dask on tables with thousands of partitions: the time to plan, and a run on two worker processes.

usage: PYTHONPATH=build/release/python python3 bench/dask_spark/dask_partitions.py planning|workers
Needs: pip install 'dask[dataframe,distributed]'
"""
from __future__ import annotations

import argparse
import gc
import importlib
import resource
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import Cell, print_slower, print_table, print_versions

import spiraltorch as st

dask, dd, pandas = (importlib.import_module(name) for name in ("dask", "dask.dataframe", "pandas"))
HOSTS, CHOSEN, PEER = 11, list(range(10)), "Dask's `groupby.median`"
CALLS: dict[str, Callable[[Any], Any]] = {
    PEER: lambda frame: frame.groupby("host").ms.median(),
    "`median` by group": lambda frame: st.dask.median(frame.ms, by=frame.host, method="linear"),
    "`quantile` by group": lambda frame: st.dask.quantile(frame.ms, [0.5, 0.99], by=frame.host),
    "`median`": lambda frame: st.dask.median(frame.ms, method="linear"),
    "`quantile`": lambda frame: st.dask.quantile(frame.ms, [0.5, 0.99]),
    "`topk`": lambda frame: st.dask.topk(frame.ms, 10).values,
    "`nlargest`": lambda frame: st.dask.nlargest(frame, 3, "ms", "host"),
    "`nsmallest`": lambda frame: st.dask.nsmallest(frame, 3, "ms", "host"),
}


def load(number: int, rows: int) -> Any:
    random = np.random.default_rng(number)
    return pandas.DataFrame({"host": random.integers(0, HOSTS, rows), "ms": random.random(rows)})


def table(partitions: int, rows: int, folder: str | None = None) -> Any:
    """With a folder, the table is written there as Parquet files, and read from them."""
    frame = dd.from_map(load, range(partitions), rows=rows, meta=load(0, 0))
    if folder is not None:
        frame.to_parquet(folder, write_index=False)
        frame = dd.read_parquet(folder)
    return frame[frame.host.isin(CHOSEN)]


def seconds_to_plan(call: Callable[[Any], Any], partitions: int, rows: int) -> float:
    """Return the CPU time from the call until Dask hands the optimized graph to a scheduler."""
    def scheduler(graph: Any, *_: Any, **__: Any) -> None:
        dask.utils.ensure_dict(graph.__dask_graph__() if hasattr(graph, "__dask_graph__") else graph)
        raise InterruptedError(time.process_time())

    frame = table(partitions, rows)
    gc.collect()
    start = time.process_time()
    try:
        call(frame).compute(scheduler=scheduler)
    except InterruptedError as end:
        return float(end.args[0]) - start
    raise AssertionError("the scheduler was not called")


def planning() -> None:
    rows: list[list[Cell]] = []
    for number, (name, call) in enumerate(CALLS.items()):
        seconds_to_plan(call, 20, 1)  # imports
        # Each table has another number of rows, since Dask caches what it has planned.
        best = min(seconds_to_plan(call, 1000, 10 * number + repeat) for repeat in range(2))
        rows.append([name, best, seconds_to_plan(call, 10_000, number)])
    print_table(["Function", "1,000 partitions (s)", "10,000 partitions (s)"], rows)


def spilled_bytes(dask_worker: Any) -> int:
    """Return what a worker has ever written to disk."""
    return int(sum(value for key, value in dask_worker.digests_total.items() if key[-2:] == ("disk-write", "bytes")))


def on_workers(name: str, partitions: int, rows: int) -> tuple[list[Any], Any]:
    """Return the CPU time of all processes, the larger worker's peak megabytes and the spilled megabytes, and the result."""
    distributed = importlib.import_module("distributed")
    with (distributed.Client(n_workers=2, threads_per_worker=1, memory_limit="1GB", host="127.0.0.1", dashboard_address=None) as client,
          tempfile.TemporaryDirectory() as folder):
        def cpu_seconds() -> float:
            return float(time.process_time() + sum(client.run(time.process_time).values()))

        CALLS[name](table(4, rows)).compute()  # imports
        frame = table(partitions, rows, folder)
        start = cpu_seconds()
        result = CALLS[name](frame).compute().sort_index()
        peak = max(client.run(lambda: resource.getrusage(resource.RUSAGE_SELF).ru_maxrss).values())  # KiB on Linux
        return [cpu_seconds() - start, peak * 1024 // 10**6, sum(client.run(spilled_bytes).values()) // 10**6], result


def workers(partitions: int, rows: int, with_peer: bool) -> None:
    ours, result = on_workers("`median` by group", partitions, rows)
    lines = [["`st.dask.median`", *ours]]
    assert result.index.tolist() == CHOSEN and np.allclose(result, 0.5, atol=3 * (partitions * rows / HOSTS) ** -0.5)
    if with_peer:
        theirs, expected = on_workers(PEER, partitions, rows)
        np.testing.assert_allclose(result, expected, rtol=1e-15)
        lines.append([PEER, *theirs])
    print_table(["Function", "CPU time (s)", "Peak of a worker (MB)", "Spilled (MB)"], lines)
    if with_peer:
        print_slower({"CPU time on two workers": theirs[0] / ours[0]})


def main() -> None:
    parser = argparse.ArgumentParser(description="spiraltorch.dask on tables with thousands of partitions.")
    parser.add_argument("table", choices=["planning", "workers"])
    parser.add_argument("--partitions", type=int, default=1000, help="for workers")
    parser.add_argument("--rows", type=int, default=20_000, help="of each partition, at 16 bytes each; for workers")
    parser.add_argument("--no-peer", action="store_true", help="for tables whose shuffle would not fit the workers")
    given = parser.parse_args()
    print_versions("dask", "pandas")
    if given.table == "planning":
        planning()
    else:
        workers(given.partitions, given.rows, not given.no_peer)


if __name__ == "__main__":
    main()
