#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times what a call costs apart from its work, and what its threads cost others. Prints Markdown tables. Needs an idle machine.

small: calls on a few float64 values, with a new row for each call, against NumPy. Times are the best of interleaved runs.
busy: one caller per CPU, each computing the row medians of a 320 x 2048 float32 matrix in a loop, with one thread and with the default.
isolated: the same call from one caller, with 2 ms between calls.

usage: PYTHONPATH=build/release/python python3 bench/selection/small_calls.py [small] [busy] [isolated]
"""
from __future__ import annotations

import argparse
import importlib
import math
import multiprocessing
import sys
import time
from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import Cell, print_table

st = importlib.import_module("spiraltorch")

CPUS = st.get_num_threads()
MATRIX = np.random.default_rng(0).random((320, 2048), dtype=np.float32)
KEYS = np.random.default_rng(1).integers(0, 5, 100)
SMALL_CALLS = (  # SpiralTorch's, the number of values, and NumPy's
    ("st.median(x)", 5, "np.median(x)"),
    ("st.median(x)", 30, "np.median(x)"),
    ("st.quantile(x, 0.9)", 30, "np.quantile(x, 0.9)"),
    ("snp.median(x)", 30, "np.median(x)"),
    ("snp.percentile(x, 90)", 30, "np.percentile(x, 90)"),
    ("st.topk(x, 3)", 30, "np.argsort(x)[:-4:-1]"),
    ("st.median(x, by=keys)", 100, "[np.median(x[keys == key]) for key in np.unique(keys)]"),
)


def loop_of(expression: str) -> Callable[[list[Any]], None]:
    """Compile the expression into a loop, because a function around it would take a tenth of the time."""
    names: dict[str, Any] = {"st": st, "snp": st.numpy, "np": np, "keys": KEYS}
    exec(f"def loop(rows):\n    for x in rows:\n        {expression}", names)
    loop: Callable[[list[Any]], None] = names["loop"]
    return loop


def small(seconds: float) -> None:
    table: list[list[Cell]] = []
    for ours, length, theirs in SMALL_CALLS:
        rows = list(np.random.default_rng(2).random((500, length)))
        loops, best = (loop_of(ours), loop_of(theirs)), [math.inf, math.inf]
        end = time.perf_counter() + seconds / 4
        while best[0] == math.inf or time.perf_counter() < end:
            for index, loop in enumerate(loops):
                start = time.perf_counter()
                loop(rows)
                best[index] = min(best[index], (time.perf_counter() - start) / len(rows) * 1e6)
        table.append([f"`{ours}`", length, *best, best[1] / best[0]])
    print_table(["Call", "Values", "SpiralTorch, µs", "NumPy, µs", "Speedup"], table)


def latencies(seconds: float) -> list[float]:
    found: list[float] = []
    end = time.perf_counter() + seconds
    while (start := time.perf_counter()) < end:
        st.median(MATRIX, dim=1, device="cpu")
        found.append((time.perf_counter() - start) * 1e3)
    return found


def busy(seconds: float) -> None:
    table: list[list[Cell]] = []
    for callers, kind in ((1, "thread"), (CPUS, "threads"), (CPUS, "processes")):
        for threads in (1, CPUS):
            st.set_num_threads(threads)
            executor: Executor = (ThreadPoolExecutor(callers) if kind != "processes" else
                                  ProcessPoolExecutor(callers, multiprocessing.get_context("spawn"), st.set_num_threads, (threads,)))
            with executor:
                list(executor.map(latencies, [seconds / 4] * callers))  # starts them all
                times = np.concatenate(list(executor.map(latencies, [seconds] * callers)))
            table.append([f"{callers} {kind}", threads, *np.percentile(times, (50, 99)).tolist(), round(len(times) / seconds)])
    print_table(["Callers", "Threads per call", "Median, ms", "p99, ms", "Calls per second"], table)


def isolated(seconds: float) -> None:
    table: list[list[Cell]] = []
    for threads in (1, CPUS):
        st.set_num_threads(threads)
        times, cpu = [], time.process_time()
        for _ in range(math.ceil(seconds / 0.004)):
            time.sleep(0.002)
            start = time.perf_counter()
            st.median(MATRIX, dim=1, device="cpu")
            times.append(time.perf_counter() - start)
        table.append([threads, float(np.median(times)) * 1e6, (time.process_time() - cpu) / len(times) * 1e6])
    print_table(["Threads per call", "Median time, µs", "CPU time per call, µs"], table)


def main() -> None:
    parts = {part.__name__: part for part in (small, busy, isolated)}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; the default is all")
    parser.add_argument("--seconds", type=float, default=3, help="the duration of a case with busy callers; the others are shorter")
    options = parser.parse_args()
    if not set(options.parts) <= set(parts) or not options.seconds > 0:
        parser.error(f"the parts are {', '.join(parts)}, and --seconds must be positive")
    for name in options.parts or parts:
        parts[name](options.seconds)


if __name__ == "__main__":
    main()
