#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the median of 100 values in each container, beside that of the container's own library, and prints a Markdown table.

Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/selection/containers.py [--repeats N]
"""
from __future__ import annotations

import argparse
import functools
import importlib
import os
import statistics
import sys
import time
import timeit
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table, print_versions

os.environ["POLARS_MAX_THREADS"] = "1"
PEERS = ["pandas", "polars", "pyarrow", "xarray"]
try:
    pd, pl, pa, xr, pc = map(importlib.import_module, [*PEERS, "pyarrow.compute"])
    xr.set_options(use_numbagg=False)  # so that the times do not depend on whether it is installed
except ModuleNotFoundError:
    sys.exit(f"a peer is missing: pip install {' '.join(PEERS)}")
st = importlib.import_module("spiraltorch")

CALLS = 50  # per sample


def containers() -> dict[str, tuple[Any, Callable[[Any], Any]]]:
    """Return each container with its library's median."""
    x = np.random.default_rng(0).standard_normal(100)
    gaps = [None if i % 10 == 0 else value for i, value in enumerate(x.tolist())]

    def of_arrow(column: Any) -> Any:
        return pc.quantile(column, 0.5)[0].as_py()

    return {"NumPy": (x, np.median),
            "list": (x.tolist(), statistics.median),
            "pandas": (pd.Series(x), pd.Series.median),
            "pandas, Float64 with nulls": (pd.Series(gaps, dtype="Float64"), pd.Series.median),
            "pandas, backed by Arrow": (pd.Series(x, dtype="double[pyarrow]"), pd.Series.median),
            "polars": (pl.Series(x), pl.Series.median),
            "polars, with nulls": (pl.Series(gaps), pl.Series.median),
            "PyArrow": (pa.array(x), of_arrow),
            "PyArrow, two chunks with nulls": (pa.chunked_array([gaps[:50], gaps[50:]]), of_arrow),
            "xarray": (xr.DataArray(x, {"time": np.arange(100)}), xr.DataArray.median)}


def main() -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("--repeats", type=int, default=40)
    repeats = parser.parse_args().repeats
    if repeats < 1:
        parser.error("--repeats must be at least 1")
    st.set_num_threads(1)
    calls = {name: (functools.partial(st.median, x, method="linear", nan="omit"), functools.partial(theirs, x))
             for name, (x, theirs) in containers().items()}
    for name, (ours, theirs) in calls.items():
        if not np.isclose(float(ours()), float(theirs())):
            sys.exit(f"{name}: the medians differ")
    samples = [[[timeit.timeit(call, timer=time.process_time, number=CALLS) for call in pair] for pair in calls.values()]
               for _ in range(repeats)]
    print_versions("numpy", *PEERS)
    print_table(["Container", "SpiralTorch (µs)", "Its own median (µs)"],
                ([name, *times] for name, times in zip(calls, (np.min(samples, axis=0) / CALLS * 1e6).tolist(), strict=True)))


if __name__ == "__main__":
    main()
