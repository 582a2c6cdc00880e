#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks spiraltorch.dask.quantile: along a chunked time axis against rechunk plus dask.array.quantile, and by group against pandas.

usage: PYTHONPATH=build/release/python python3 bench/dask_spark/dask_axes.py [--workers]
Needs: pip install 'dask[dataframe,distributed]>=2024.11'

Prints the best CPU time of 3 interleaved runs on one thread. With --workers, it instead runs the first case on two workers of 450 MB.
"""
from __future__ import annotations

import importlib
import sys
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_slower, print_table, print_versions

import spiraltorch as st

dask, da, dd, pandas = (importlib.import_module(name) for name in ("dask", "dask.array", "dask.dataframe", "pandas"))
SHAPE, CHUNK = (3650, 120, 120), (365, 120, 120)


def compare(ours: typing.Callable[[], typing.Any], theirs: typing.Callable[[], typing.Any]) -> tuple[float, float, float]:
    """Return our seconds, the peer's seconds, and the speedup."""
    seconds, answers = [np.inf, np.inf], {}
    for _ in range(3):
        for side, call in enumerate((ours, theirs)):
            start = time.process_time()
            answers[side] = np.asarray(call())
            seconds[side] = min(seconds[side], time.process_time() - start)
    np.testing.assert_allclose(answers[0], answers[1], rtol=1e-6)
    return seconds[0], seconds[1], seconds[1] / seconds[0]


def main() -> None:
    print_versions("dask", "pandas", "numpy")
    x = da.random.default_rng(0).standard_normal(SHAPE, chunks=CHUNK, dtype="float32")
    if "--workers" in sys.argv:
        distributed = importlib.import_module("distributed")
        with distributed.Client(n_workers=2, threads_per_worker=1, memory_limit="450MB", host="127.0.0.1", dashboard_address=None):
            print("on two workers of 450 MB, the mean of the quantiles:", st.dask.quantile(x, 0.9, 0).compute().mean())
        return
    st.set_num_threads(1)
    dask.config.set(scheduler="sync")
    x = x.persist()
    axis = compare(lambda: st.dask.quantile(x, 0.9, 0).compute(),
                   lambda: da.quantile(x.rechunk({0: -1, 1: "auto", 2: "auto"}), 0.9, 0).compute())
    random = np.random.default_rng(0)
    table = pandas.DataFrame({"host": random.integers(0, 50, 10**7), "ms": random.gamma(2, 5, 10**7)})
    frame = dd.from_pandas(table, npartitions=10)
    groups = compare(lambda: st.dask.quantile(frame.ms, 0.99, by=frame.host).compute(), lambda: table.groupby("host").ms.quantile(0.99))
    rows = [("first axis of 3650 x 120 x 120 float32", "rechunk and `dask.array.quantile`", *axis),
            ("10 million rows in 50 groups", "pandas, with all rows in memory", *groups)]
    print_table(["Workload", "Peer", "SpiralTorch (s)", "Peer (s)", "Speedup"], rows)
    print_slower((row[0], row[-1]) for row in rows)


if __name__ == "__main__":
    main()
