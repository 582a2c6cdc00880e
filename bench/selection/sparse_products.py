#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the top 10 of each row of a sparse product on one thread, compared with sparse_dot_topn, and prints a Markdown table.

A speedup is the peer's time divided by SpiralTorch's. Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/selection/sparse_products.py
"""
from __future__ import annotations

import argparse
import importlib
import sys
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_summary, print_table, print_versions
from selection.sweep import sample

st = importlib.import_module("spiraltorch")
sparse = importlib.import_module("scipy.sparse")

K, COLUMNS, TERMS = 10, 50_000, 20_000
# The fraction of the product that is nonzero, the rows of a, and the entries in each of them.
CASES = [(0.25, 1_000, 50), (0.01, 10_000, 20), (0.0005, 50_000, 5)]


def random_matrix(rows: int, cols: int, per_row: float, dtype: str, seed: int) -> Any:
    """Return a CSR matrix with uniform positions and positive values."""
    random, count = np.random.default_rng(seed), round(rows * per_row)
    positions = tuple(random.integers(0, size, count, dtype="i4") for size in (rows, cols))
    return sparse.csr_matrix((random.random(count).astype(dtype) + 0.01, positions), (rows, cols))


def measure(a: Any, b: Any, repeats: int) -> tuple[float, float]:
    """Return the seconds of SpiralTorch and of the peer. The peer need not sort its rows."""
    peer = importlib.import_module("sparse_dot_topn").sp_matmul_topn
    calls = [lambda: st.sparse_topk(a, b, K), lambda: peer(a, b, K)]
    if not np.allclose(calls[0]().values, st.topk(calls[1](), K).values, rtol=1e-5):
        sys.exit("sparse_dot_topn has another result")
    ours, theirs = np.min([[sample(call) for call in calls] for _ in range(repeats)], axis=0)
    return ours, theirs


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("--repeats", type=int, default=4)
    repeats = max(parser.parse_args().repeats, 1)
    print_versions("sparse_dot_topn")
    st.set_num_threads(1)
    table, speedups = [], {}
    for dtype in ("float32", "float64"):
        for density, rows, per_row in CASES:
            a = random_matrix(rows, TERMS, per_row, dtype, 0)
            b = random_matrix(TERMS, COLUMNS, -np.log1p(-density) * COLUMNS / per_row, dtype, 1)
            ours, theirs = measure(a, b, repeats)
            speedups[f"{100 * density:g}% nonzero, {dtype}"] = theirs / ours
            table.append((f"{100 * density:g}%", rows, dtype, ours * 1e3, theirs * 1e3, theirs / ours))
    print_table(["Nonzero", "Rows", "dtype", "SpiralTorch (ms)", "sparse_dot_topn (ms)", "Speedup"], table)
    print_summary(speedups)


if __name__ == "__main__":
    main()
