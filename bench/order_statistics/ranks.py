#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times st.rankdata against SciPy, pandas, polars and Bottleneck on one thread, and prints Markdown tables.

Each library gets its own containers and returns average ranks. Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/ranks.py [shapes] [data] [groups]
"""
from __future__ import annotations

import argparse
import importlib
import math
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import number, print_summary, print_table, print_versions, progress

st = importlib.import_module("spiraltorch")

OURS = "SpiralTorch"
PEERS = {"SciPy": "scipy", "pandas": "pandas", "polars": "polars", "Bottleneck": "bottleneck"}
MAX_POLARS_COLUMNS = 1000  # more rows than this go to polars as a column of lists
Calls = dict[str, Callable[[], Any]]
Cases = Iterator[tuple[str, Calls]]


def along_rows(x: np.ndarray) -> Calls:
    stats, pd, pl, bn = map(importlib.import_module, ("scipy.stats", "pandas", "polars", "bottleneck"))
    has_nan, table = bool(np.isnan(x).any()), pd.DataFrame(x.T)
    if len(x) <= MAX_POLARS_COLUMNS:
        frame, ranks = pl.DataFrame(x.T, nan_to_null=True), pl.all().rank()
    else:
        frame, ranks = pl.DataFrame({"x": x}).select(pl.col("x").arr.to_list()), pl.col("x").list.eval(pl.element().rank())
    return {OURS: lambda: st.rankdata(x, 1, nan="omit"),
            "SciPy": lambda: stats.rankdata(x, axis=1, nan_policy="omit" if has_nan else "propagate"),
            "pandas": table.rank, "polars": lambda: frame.select(ranks),
            "Bottleneck": lambda: (bn.nanrankdata if has_nan else bn.rankdata)(x, 1)}


def shapes(size: int) -> Cases:
    values = np.random.default_rng(0).standard_normal(size)
    for length in (size, math.isqrt(size), 50, 10, 4):
        yield f"{size // length:,} x {length:,}", along_rows(values[:size // length * length].reshape(-1, length))


def data(size: int) -> Cases:
    random = np.random.default_rng(0)
    normal, chance = random.standard_normal(size), random.random(size)
    ordered = np.sort(normal)
    kinds = {"float32": normal.astype("f4"), "sorted": ordered, "reversed": ordered[::-1].copy(),
             "sorted, 1% replaced": np.where(chance < 0.01, normal, ordered), "constant": np.ones(size),
             "2 distinct values": np.sign(normal), "3 distinct values": np.sign(normal.round()), "90 distinct values": normal.round(1),
             "60,000 distinct values": normal.round(4), "each value about twice": normal[random.integers(0, size // 2, size)],
             "90% zeros": np.where(chance < 0.9, 0, normal), "5% NaN": np.where(chance < 0.05, np.nan, normal),
             "90% NaN": np.where(chance < 0.9, np.nan, normal), "uint8": random.integers(0, 256, size, "u1"),
             "int32 below 1,000": random.integers(0, 1000, size, "i4"), "int64 permutation": random.permutation(size)}
    for name, x in kinds.items():
        yield name, along_rows(x[None])


def by_key(x: np.ndarray, keys: np.ndarray) -> Calls:
    table, pl = importlib.import_module("pandas").DataFrame({"x": x, "key": keys}), importlib.import_module("polars")
    frame = pl.DataFrame({"x": x, "key": keys})
    return {OURS: lambda: st.rankdata(x, by=keys), "pandas": lambda: table.groupby("key", sort=False)["x"].rank(),
            "polars": lambda: frame.select(pl.col("x").rank().over("key"))}


def groups(size: int) -> Cases:
    random = np.random.default_rng(0)
    for count in (10, 1000, 100_000):
        yield f"{count:,} keys", by_key(random.standard_normal(size), random.integers(0, count, size))


def in_row_order(name: str, result: Any) -> np.ndarray:
    if name == "polars" and result.dtypes[0].is_nested():
        return np.asarray(result.to_series().explode())
    return np.asarray(result).ravel("F" if name in ("pandas", "polars") else "C")


def measure(calls: Calls, repeats: int) -> dict[str, float]:
    seconds, expected = dict.fromkeys(calls, math.inf), calls[OURS]().ravel()
    for repeat in range(repeats):
        for name, call in calls.items():
            elapsed, result = cores.timed(call)
            seconds[name] = min(seconds[name], elapsed)
            if repeat == 0 and not np.array_equal(in_row_order(name, result), expected, equal_nan=True):
                sys.exit(f"{name} has another result")
    return seconds


def report(cases: Cases, repeats: int) -> None:
    rows, speedups, seconds = [], {}, dict[str, float]()
    for name, calls in cases:
        progress(name)
        seconds = measure(calls, repeats)
        speedups[name] = min(each for peer, each in seconds.items() if peer != OURS) / seconds[OURS]
        rows.append([name, *(f"{number(each * 1e3)} ms" for each in seconds.values()), f"{number(speedups[name])}x"])
    print_versions(*(PEERS[name] for name in seconds if name != OURS))
    print_table(["Input", *seconds, "Speedup"], rows)
    print_summary(speedups)


def main() -> None:
    parts = {"shapes": shapes, "data": data, "groups": groups}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)} (default: all)")
    parser.add_argument("--size", type=int, default=1_000_000, help="the number of elements")
    parser.add_argument("--repeats", type=int, default=3)
    options = parser.parse_args()
    if set(options.parts) - set(parts) or options.size < 100 or options.repeats < 1:
        parser.error(f"the parts are {', '.join(parts)}; --size must be at least 100, and --repeats at least 1")
    st.set_num_threads(1)
    for name in options.parts or parts:
        report(parts[name](options.size), options.repeats)


if __name__ == "__main__":
    main()
