#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks spiraltorch.dask.quantile against dask.array.percentile on one float64 array. Prints median times and both results.

usage: PYTHONPATH=build/release/python python3 bench/dask_spark/dask_quantile.py [options]
"""
from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import sys
import time
import typing
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import dask.array
import numpy as np
from report import print_slower, print_table, print_versions

import spiraltorch as st

da: typing.Any = dask.array  # its types do not have all that it has


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="spiraltorch.dask.quantile compared with dask.array.percentile.")
    parser.add_argument("--elements", type=int, default=10_000_000)
    parser.add_argument("--chunks", type=int, default=10)
    parser.add_argument("--points", type=float, nargs="+", default=[0.5])
    parser.add_argument("--workers", type=int, default=0, help="processes on this machine that hold the data; 0: the threads of this one")
    parser.add_argument("--repeats", type=int, default=5)
    return parser.parse_args()


@contextlib.contextmanager
def scheduler(workers: int) -> Iterator[None]:
    if workers == 0:
        with dask.config.set(scheduler="threads"):
            yield
        return
    from dask.distributed import Client, LocalCluster

    os.environ.setdefault("ST_NUM_THREADS", "1")
    with LocalCluster(n_workers=workers, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster, Client(cluster):
        yield


def latencies(count: int) -> np.ndarray:
    """Response times, the last twentieth of them slow."""
    found = np.random.default_rng(0).gamma(2, 5, count)
    found[count - count // 20:] += 2000
    return found


def measure(given: argparse.Namespace) -> None:
    data = latencies(given.elements)
    x = da.from_array(data, chunks=-(-given.elements // given.chunks))
    x = x.persist() if given.workers else x
    calls = {"dask.array.percentile": lambda: da.percentile(x, [100 * q for q in given.points]).compute(),
             "spiraltorch.dask.quantile": lambda: st.dask.quantile(x, given.points).compute()}
    seconds: dict[str, list[float]] = {name: [] for name in calls}
    answers = {}
    for _ in range(given.repeats):
        for name, call in calls.items():
            start = time.perf_counter()
            answers[name] = call()
            seconds[name].append(time.perf_counter() - start)
    if not np.array_equal(answers["spiraltorch.dask.quantile"], st.quantile(data, given.points)):
        raise SystemExit("spiraltorch.dask.quantile: another answer than that of one machine")
    ours, theirs = (statistics.median(seconds[name]) for name in ("spiraltorch.dask.quantile", "dask.array.percentile"))
    print_versions("dask")
    print_table(["Function", "Wall time (s)", "Result"],
                ([f"`{name}`", statistics.median(times), " ".join(f"{value:.4g}" for value in answers[name])]
                 for name, times in seconds.items()))
    print_slower({f"{given.workers} worker processes" if given.workers else "threads": theirs / ours})


if __name__ == "__main__":
    arguments = options()
    with scheduler(arguments.workers):
        measure(arguments)
