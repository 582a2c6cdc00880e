#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times quantiles and top-k of a column with chunks or nulls, against one clean array, polars and PyArrow. Prints Markdown.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/columns.py [options]
"""
from __future__ import annotations

import argparse
import importlib
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores  # first, because it sets the libraries' thread counts
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc
from report import Cell, number, print_table, print_versions

st = importlib.import_module("spiraltorch")  # of whichever build PYTHONPATH names

CHUNK = 122_880  # the rows of a row group that DuckDB writes
K = 1000
CALLS = {"median": [0.5], "quartiles": [0.25, 0.5, 0.75], "p50, p90, p99": [0.5, 0.9, 0.99], "5 quantiles": [0.05, 0.25, 0.5, 0.75, 0.95],
         "99 quantiles": [i / 100 for i in range(1, 100)], "top 1,000": []}
FORMS = ["chunks", "one null", "3% nulls", "3% masked"]


def draw(dtype: str, rows: int) -> Any:
    """Integers are skewed counts with many ties, and floats are normal."""
    normal = np.random.default_rng(0).standard_normal(rows)
    return (normal if dtype.startswith("float") else np.ceil(np.exp(4 + normal)).clip(0, np.iinfo(dtype).max)).astype(dtype)


def in_form(values: Any, form: str) -> tuple[Any, Any]:
    """Return our input, and the same as an Arrow column. A masked one is a nullable array of pandas."""
    is_null = np.random.default_rng(1).random(len(values)) < (0.03 if form.startswith("3%") else 0)
    is_null[len(values) // 2] |= form == "one null"
    step = min(CHUNK, len(values) // 4) if form in ("chunks", "3% nulls") else len(values)
    column = pa.chunked_array([pa.array(values[i:i + step].copy(), mask=is_null[i:i + step]) for i in range(0, len(values), step)])
    if form != "3% masked":
        return column, column
    return pd.Series((pd.arrays.FloatingArray if values.dtype.kind == "f" else pd.arrays.IntegerArray)(values, is_null)), column


def ours(x: Any, q: list[float]) -> Any:
    return st.quantile(x, q, nan="omit") if q else st.topk(x, K, nan="last").values


def peers_of(column: Any, q: list[float]) -> list[Callable[[], Any]]:
    series: Any = pl.from_arrow(column, rechunk=False)
    if not q:
        return [lambda: series.top_k(K).sort(descending=True), lambda: column.take(pc.top_k_unstable(column, K))]
    return [(lambda: [series.median()]) if q == [0.5] else lambda: series.quantile(q, "linear"), lambda: pc.quantile(column, q)]


def best_times(calls: list[Callable[[], Any]], repeats: int) -> list[float]:
    """Return the milliseconds of the best of interleaved runs. Each follows a run of the same call, so that caches are warm."""
    best = [np.inf] * len(calls)
    for _ in range(repeats):
        for i, call in enumerate(calls):
            call()
            best[i] = min(best[i], 1e3 * cores.timed(call)[0])
    return best


def measure(values: Any, columns: dict[str, tuple[Any, Any]], q: list[float], options: argparse.Namespace) -> list[Cell]:
    clean, *times = best_times([partial(ours, x, q) for x in (pa.array(values), *(x for x, _ in columns.values()))], options.repeats)
    speedups = []
    for (x, column), time in zip(columns.values(), times, strict=True):
        for peer in peers_of(column, q) if options.peers and x is column else ():
            runs = [cores.timed(peer) for _ in range(2)]
            if not np.allclose(ours(x, q), np.asarray(runs[0][1], "f8"), rtol=1e-5, atol=1e-6):
                sys.exit(f"a peer has another result for {values.dtype} and the quantiles {q}")
            speedups.append(1e3 * min(seconds for seconds, _ in runs) / time)
    return [clean, *(f"{number(time / clean)}x" for time in times), f"{number(min(speedups))}x" if speedups else None]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0], allow_abbrev=False)
    parser.add_argument("--rows", type=int, nargs="+", default=[1_000_000, 10_000_000])
    parser.add_argument("--dtypes", nargs="+", default=["int32", "float64"])
    parser.add_argument("--calls", nargs="+", default=["median", "quartiles", "p50, p90, p99", "top 1,000"], choices=list(CALLS))
    parser.add_argument("--repeats", type=int, default=9)
    parser.add_argument("--no-peers", dest="peers", action="store_false", help="compare only with the clean array")
    parser.add_argument(cores.OPTION, action="store_true", help="wall time with default thread counts, not CPU time on one thread")
    options = parser.parse_args()
    if not cores.ALL_CORES:
        st.set_num_threads(1)
        pa.set_cpu_count(1)
    table: list[list[Cell]] = []
    for rows in options.rows:
        for dtype in options.dtypes:
            values = draw(dtype, rows)
            columns = {form: in_form(values, form) for form in FORMS}
            table += [[rows, dtype, call, *measure(values, columns, CALLS[call], options)] for call in options.calls]
    print_table(["Rows", "dtype", "Call", "Clean (ms)", *map(str.capitalize, FORMS), "Least speedup over peers"], table)
    print_versions("polars", "pyarrow")


if __name__ == "__main__":
    main()
