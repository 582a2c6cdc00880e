#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Searches for kinds of data on which quantiles, groups and rolling windows are slow, on one thread, and prints Markdown tables.

Each workload runs on every kind of kinds_of_data.py, and on some random mixtures. A slowdown is the time on a kind divided by the time
on normal data. A speedup is the best peer's time divided by SpiralTorch's. Times are the least CPU time of interleaved runs. Every
result is checked. NaN is omitted from quantiles, and is the greatest value in top-k.

usage: PYTHONPATH=build/release/python python3 bench/tuning/worst_cases.py [quantiles] [groups] [rolling] [options]
"""
from __future__ import annotations

import argparse
import functools
import importlib
import os
import re
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import Cell, print_summary, print_table, print_versions
from selection.sweep import HOPELESS, OURS
from tuning.kinds_of_data import KINDS, describe, generate

os.environ["POLARS_MAX_THREADS"] = "1"
st = importlib.import_module("spiraltorch")

PEERS = {"quantiles": ["numpy", "bottleneck"], "groups": ["polars"], "rolling": ["bottleneck", "pandas", "polars"]}
ELEMENTS = 1 << 18
Calls = dict[str, Callable[[], Any]]


class Workload(NamedTuple):
    name: str
    shape: tuple[int, int]
    dtype: str
    calls: Callable[[np.ndarray], Calls]  # of SpiralTorch and the peers, on one array
    numbers: Callable[[Any], Any] = np.asarray  # makes their results comparable


class Timing(NamedTuple):
    kind: str
    slowdown: float
    speedup: float
    seconds: float


def sorted_quantiles(x: np.ndarray, q: np.ndarray) -> np.ndarray:
    """Quantiles of each row by NumPy's SIMD sort, which is faster than numpy.nanquantile."""
    ordered = np.sort(x, 1)
    ranks = np.maximum(x.shape[1] - 1 - np.isnan(ordered).sum(1, keepdims=True), 0) * q
    lower, upper = (np.take_along_axis(ordered, rounded(ranks).astype(int), 1) for rounded in (np.floor, np.ceil))
    return np.asarray(lower + (upper - lower) * (ranks % 1)).T


def quantile_calls(q: np.ndarray, x: np.ndarray) -> Calls:
    calls: Calls = {OURS: lambda: st.quantile(x, q, 1, nan="omit"), "numpy": lambda: sorted_quantiles(x, q)}
    if len(q) == 1:
        calls["bottleneck"] = functools.partial(importlib.import_module("bottleneck").nanmedian, x, 1)
    return calls


def quantiles() -> Iterator[Workload]:
    shapes = {"median": (25, 365, 1000, 2000, ELEMENTS), "quartiles": (365, 2000), "deciles": (2000,)}
    points = {"median": np.array([0.5]), "quartiles": np.arange(1, 4) / 4, "deciles": np.arange(1, 10) / 10}
    for name, lengths in shapes.items():
        for cols in lengths:
            for dtype in ("float32", "float64"):
                yield Workload(f"{name} of rows of {cols:,}, {dtype}", (ELEMENTS // cols, cols), dtype,
                               functools.partial(quantile_calls, points[name]))


def group_calls(groups: int, k: int | None, rows: np.ndarray) -> Calls:
    """Top-k by key, or the median if k is None."""
    polars, x = importlib.import_module("polars"), rows[0]
    keys = np.random.default_rng(0).integers(0, groups, len(x))
    frame = polars.DataFrame({"key": keys, "x": polars.Series(x, nan_to_null=k is None)})
    query = polars.col("x").median() if k is None else polars.col("x").top_k(k)
    return {OURS: lambda: st.quantile(x, 0.5, by=keys, nan="omit") if k is None else st.topk(x, k, by=keys),
            "polars": lambda: frame.group_by("key").agg(query)["x"]}


def group_numbers(result: Any) -> np.ndarray:
    """The values of all groups, sorted, because polars returns the groups in any order."""
    if hasattr(result, "explode"):
        values: np.ndarray = (result.explode() if result.dtype.is_nested() else result).to_numpy()
    else:
        values = result.values if result.indices is None else result.values[result.indices >= 0]
    return np.sort(values)


def groups() -> Iterator[Workload]:
    for count, k, dtype in ((10, 1, "float64"), (10, 100, "int64"), (10, 100, "float32"), (1000, 3, "float64"), (1000, 10, "int64"),
                            (100, 1000, "float64"), (10, None, "float64"), (1000, None, "float32"), (50_000, None, "float64")):
        yield Workload(f"{'median' if k is None else f'top {k:,}'}, {count:,} keys, {dtype}", (1, 4 * ELEMENTS), dtype,
                       functools.partial(group_calls, count, k), group_numbers)


def rolling_calls(window: int, q: float, rows: np.ndarray) -> Calls:
    x = rows[0]
    windows = importlib.import_module("pandas").Series(x).rolling(window, min_periods=1)
    series = importlib.import_module("polars").Series(x, nan_to_null=True)
    if q != 0.5:
        return {OURS: lambda: st.rolling_quantile(x, q, window, min_count=1), "pandas": lambda: windows.quantile(q),
                "polars": lambda: series.rolling_quantile(q, "linear", window, min_samples=1)}
    return {OURS: lambda: st.rolling_median(x, window, min_count=1), "pandas": windows.median,
            "bottleneck": functools.partial(importlib.import_module("bottleneck").move_median, x, window, 1),
            "polars": lambda: series.rolling_median(window, min_samples=1)}


def rolling() -> Iterator[Workload]:
    for window, q in ((5, 0.5), (19, 0.5), (31, 0.5), (101, 0.5), (1001, 0.5), (10001, 0.5), (101, 0.9)):
        for dtype in ("float32", "float64"):
            yield Workload(f"{'median' if q == 0.5 else f'quantile {q}'}, window {window:,}, {dtype}", (1, ELEMENTS // 2), dtype,
                           functools.partial(rolling_calls, window, q))


def sample(call: Callable[[], Any]) -> float:
    """CPU seconds of the whole process, because polars computes on a thread of its own."""
    start = time.process_time()
    call()
    return time.process_time() - start


def measure(workload: Workload, kind: str, on_normal: Callable[[], Any], repeats: int) -> Timing:
    calls = workload.calls(generate(kind, workload.shape, workload.dtype))
    ours = workload.numbers(calls[OURS]())
    for name, call in calls.items():
        if not np.allclose(workload.numbers(call()), ours, rtol=1e-5, atol=1e-4, equal_nan=True):
            sys.exit(f"{workload.name}, {kind}: {name} has another result")
    peers = {name: sample(call) for name, call in calls.items() if name != OURS}
    seconds = normal = float("inf")
    for _ in range(repeats):
        seconds, normal = min(seconds, sample(calls[OURS])), min(normal, sample(on_normal))
        limit = HOPELESS * min(peers.values())
        peers |= {name: min(best, sample(calls[name])) for name, best in peers.items() if best <= limit}
    return Timing(kind, seconds / normal, min(peers.values()) / seconds, seconds)


def report(workloads: list[Workload], kinds: list[str], options: argparse.Namespace) -> None:
    rows: list[list[Cell]] = []
    speedups: dict[str, float] = {}
    for workload in workloads:
        on_normal = workload.calls(generate("normal", workload.shape, workload.dtype))[OURS]
        timings = [measure(workload, kind, on_normal, options.repeats) for kind in kinds]
        speedups |= {f"{workload.name}, {timing.kind}": timing.speedup for timing in timings}
        slowest, closest = max(timings, key=lambda timing: timing.slowdown), min(timings, key=lambda timing: timing.speedup)
        rows.append([workload.name, slowest.slowdown, slowest.kind, closest.speedup, closest.kind])
        if options.all:
            print_table([workload.name, "Slowdown", "Speedup", "Time (ms)"],
                        ([timing.kind, timing.slowdown, timing.speedup, timing.seconds * 1e3] for timing in timings))
    print_table(["Workload", "Largest slowdown", "on", "Smallest speedup", "on"], rows)
    print_summary(speedups)
    for kind in kinds:
        if kind not in KINDS and any(kind in row for row in rows):
            print(f"{kind} is {describe(kind)}.\n")


def main() -> None:
    parts = {part.__name__: part for part in (quantiles, groups, rolling)}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; the default is all")
    parser.add_argument("--match", default="", metavar="REGEX", help="run only the workloads whose names match")
    parser.add_argument("--kinds", nargs="+", choices=list(KINDS), default=list(KINDS))
    parser.add_argument("--mixtures", type=int, default=6, metavar="N", help="also run the mixtures 0 to N - 1; the default is 6")
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--all", action="store_true", help="print the figures of every kind")
    options = parser.parse_args()
    if not set(options.parts) <= set(parts) or options.repeats < 1 or options.mixtures < 0:
        parser.error(f"the parts are {', '.join(parts)}, --repeats must be at least 1, and --mixtures at least 0")
    chosen = {name: [workload for workload in parts[name]() if re.search(options.match, workload.name)] for name in options.parts or parts}
    if not any(chosen.values()):
        parser.error(f"--match: no workload matches {options.match!r}")
    warnings.simplefilter("ignore")  # the peers warn about NaN
    st.set_num_threads(1)
    for name in filter(chosen.get, chosen):
        if len(chosen) != 1:
            print(f"## {name.capitalize()}\n")
        print_versions(*PEERS[name])
        report(chosen[name], [*options.kinds, *(f"mix-{number}" for number in range(options.mixtures))], options)


if __name__ == "__main__":
    main()
