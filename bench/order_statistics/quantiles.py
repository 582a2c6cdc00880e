#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks st.quantile against numpy.quantile and numpy.sort on one row. Prints the median times of interleaved runs as Markdown.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/quantiles.py [options]
"""
from __future__ import annotations

import argparse
import importlib
import random
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
from report import print_summary, print_table, print_versions

spiraltorch = importlib.import_module("spiraltorch")  # of whichever build PYTHONPATH names

DATA: dict[str, Callable[[numpy.random.Generator, int], numpy.ndarray]] = {
    "uniform": lambda rng, n: rng.random(n),
    "normal": lambda rng, n: rng.normal(size=n),
    "rising": lambda rng, n: numpy.sort(rng.random(n)),
    "few": lambda rng, n: rng.integers(0, 5, size=n).astype("float64"),
    "equal": lambda _, n: numpy.ones(n),
}


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="st.quantile compared with numpy.quantile and numpy.sort, on one row.")
    parser.add_argument("--elements", type=int, default=1_000_000)
    parser.add_argument("--points", type=int, nargs="+", default=[1, 9, 99, 999], help="how many quantiles, evenly spread")
    parser.add_argument("--dtypes", nargs="+", default=["float64", "float32"])
    parser.add_argument("--data", nargs="+", default=["uniform"], choices=list(DATA))
    parser.add_argument("--threads", type=int, default=1, help="spiraltorch's; NumPy has one")
    parser.add_argument("--repeats", type=int, default=9)
    return parser.parse_args()


def medians(calls: dict[str, Callable[[], object]], repeats: int) -> dict[str, float]:
    """Milliseconds of each call; in every repetition they come in another order."""
    samples: dict[str, list[float]] = {name: [] for name in calls}
    for _ in range(repeats):
        for name in random.sample(list(calls), len(calls)):
            start = time.perf_counter()
            calls[name]()
            samples[name].append((time.perf_counter() - start) * 1e3)
    return {name: statistics.median(times) for name, times in samples.items()}


def measure(x: numpy.ndarray, points: int, repeats: int) -> dict[str, float]:
    q = numpy.linspace(0, 1, points + 2)[1:-1]
    ours, theirs = spiraltorch.quantile(x, q), numpy.quantile(x, q)
    if not numpy.allclose(ours, theirs, rtol=1e-6):
        raise SystemExit(f"{points} quantiles of {x.dtype} differ from NumPy's")
    calls = {"ours": lambda: spiraltorch.quantile(x, q), "quantile": lambda: numpy.quantile(x, q), "sort": lambda: numpy.sort(x)}
    return medians(calls, repeats)


def main() -> None:
    given = options()
    spiraltorch.set_num_threads(given.threads)
    print_versions("numpy")
    table, speedups = [], {}
    for data in given.data:
        for dtype in given.dtypes:
            x = DATA[data](numpy.random.default_rng(0), given.elements).astype(dtype)
            for points in given.points:
                times = measure(x, points, given.repeats)
                speedups[f"{data} {dtype}, {points} quantiles"] = speedup = min(times["quantile"], times["sort"]) / times["ours"]
                table.append((data, dtype, points, times["ours"], times["quantile"], times["sort"], speedup))
    print_table(["Data", "dtype", "Quantiles", "SpiralTorch (ms)", "`numpy.quantile` (ms)", "`numpy.sort` (ms)", "Speedup"], table)
    print_summary(speedups)


if __name__ == "__main__":
    main()
