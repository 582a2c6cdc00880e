#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times rolling medians by time and within groups, and rolling ranks, against pandas and polars on one thread. Prints Markdown tables.

The values are normally distributed float64, and arrive at random times. Each library gets its own containers, and each call includes
everything from finding the groups to allocating the result. Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/windows.py [times] [groups] [ranks]
"""
from __future__ import annotations

import argparse
import importlib
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import number, print_summary, print_table, print_versions, progress

st = importlib.import_module("spiraltorch")

SIZES = (10, 100, 1000, 10_000)  # the mean number of rows in a window
GROUPS = 50
Calls = dict[str, Callable[[], Any]]
Columns = dict[str, np.ndarray]


def make_columns(rows: int) -> Columns:
    """One row arrives per second on average."""
    random = np.random.default_rng(0)
    nanoseconds = (random.exponential(1e9, rows).astype("i8") + 1).cumsum()
    return {"x": random.standard_normal(rows), "t": nanoseconds.view("M8[ns]"), "key": random.integers(0, GROUPS, rows)}


def times(columns: Columns, size: int) -> Calls:
    pd, pl = importlib.import_module("pandas"), importlib.import_module("polars")
    window, series, frame = f"{size}s", pd.Series(columns["x"], columns["t"]), pl.DataFrame(columns)
    return {"SpiralTorch": lambda: st.rolling_median(columns["x"], window, times=columns["t"]),
            "pandas": lambda: series.rolling(window).median(),
            "polars": lambda: frame.select(pl.col("x").rolling_median_by("t", window)).to_series()}


def groups(columns: Columns, size: int) -> Calls:
    pd, pl = importlib.import_module("pandas"), importlib.import_module("polars")
    window, table, frame = f"{size * GROUPS}s", pd.DataFrame(columns).set_index("t"), pl.DataFrame(columns)
    return {"SpiralTorch": lambda: st.rolling_median(columns["x"], window, times=columns["t"], by=columns["key"]),
            "pandas": lambda: table.groupby("key")["x"].rolling(window).median(),  # sorted by key, which saves it time
            "polars": lambda: frame.select(pl.col("x").rolling_median_by("t", window).over("key")).to_series()}


def ranks(columns: Columns, size: int) -> Calls:
    series, column = (importlib.import_module(name).Series(columns["x"]) for name in ("pandas", "polars"))
    return {"SpiralTorch": lambda: st.rolling_rank(columns["x"], size), "pandas": lambda: series.rolling(size).rank(),
            "polars": lambda: column.rolling_rank(size)}


def in_row_order(result: Any) -> np.ndarray:
    is_by_key = getattr(getattr(result, "index", None), "nlevels", 1) > 1
    return np.asarray(result.droplevel(0).sort_index() if is_by_key else result)


def measure(calls: Calls, repeats: int) -> dict[str, float]:
    min_times, results = dict.fromkeys(calls, float("inf")), {}
    for _ in range(repeats):
        for name, call in calls.items():
            seconds, results[name] = cores.timed(call)
            min_times[name] = min(min_times[name], seconds)
    for name, result in results.items():
        if not np.allclose(in_row_order(result), results["SpiralTorch"], rtol=0, atol=1e-14, equal_nan=True):
            sys.exit(f"{name} has another result")
    return min_times


def report(part: Callable[[Columns, int], Calls], columns: Columns, repeats: int) -> None:
    rows, speedups = [], {}
    for size in SIZES:
        progress(f"{part.__name__}, {size} rows")
        seconds = measure(part(columns, size), repeats)
        speedups[f"{size:,} rows"] = speedup = min(seconds["pandas"], seconds["polars"]) / seconds["SpiralTorch"]
        rows.append([f"{size:,}", *(f"{number(each * 1e3)} ms" for each in seconds.values()), f"{number(speedup)}x"])
    print_table(["Rows per window", "SpiralTorch", "pandas", "polars", "Speedup"], rows)
    print_summary(speedups)


def main() -> None:
    parts = {part.__name__: part for part in (times, groups, ranks)}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; the default is all")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--repeats", type=int, default=3)
    options = parser.parse_args()
    if not set(options.parts) <= set(parts) or min(options.rows, options.repeats) < 1:
        parser.error(f"the parts are {', '.join(parts)}, and --rows and --repeats must be at least 1")
    st.set_num_threads(1)
    columns = make_columns(options.rows)
    for name in options.parts or parts:
        if len(options.parts) != 1:
            print(f"## {name.capitalize()}\n")
        print_versions("pandas", "polars")
        report(parts[name], columns, options.repeats)


if __name__ == "__main__":
    main()
