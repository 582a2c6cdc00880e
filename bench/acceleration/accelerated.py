#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times unchanged NumPy, scikit-learn and PyTorch code with and without accelerate(), on one thread, and prints a Markdown table.

Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/acceleration/accelerated.py
"""
from __future__ import annotations

import argparse
import functools
import importlib
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_slower, print_table, print_versions
from selection.sweep import sample

st = importlib.import_module("spiraltorch")


def workloads() -> dict[str, Callable[[], Any]]:
    """Return the calls to time, which look their functions up each time."""
    torch, preprocessing = importlib.import_module("torch"), importlib.import_module("sklearn.preprocessing")
    prune = importlib.import_module("torch.nn.utils.prune")
    torch.set_num_threads(1)
    torch.manual_seed(0)
    table, vector, weights = np.random.default_rng(0).standard_normal((100_000, 20)), torch.randn(1_000_000), torch.randn(1000, 1000)
    return {
        "`np.median`, 2,000,000": lambda: np.median(table),
        "`np.median`, 11": lambda: np.median(table[0, :11]),
        "`np.nanpercentile`, 10,000 rows of 20": lambda: np.nanpercentile(table[:10_000], 90, axis=1),
        "`QuantileTransformer(subsample=None).fit`, 100,000 x 20":
            lambda: preprocessing.QuantileTransformer(subsample=None).fit(table).quantiles_,
        "`QuantileTransformer().fit`, 100,000 x 20": lambda: preprocessing.QuantileTransformer(random_state=0).fit(table).quantiles_,
        "`RobustScaler().fit`, 100,000 x 20": lambda: preprocessing.RobustScaler().fit(table).scale_,
        "`torch.quantile`, 1,000,000": lambda: torch.quantile(vector, 0.99),
        "`torch.median`, 1,000,000": lambda: torch.median(vector),
        "`torch.kthvalue`, 1,000,000": lambda: torch.kthvalue(vector, 300_000),
        "`torch.sort`, stable, 256 x 1,683": functools.partial(torch.sort, torch.randn(256, 1683), stable=True),
        "`torch.sort`, 256 x 1,683": functools.partial(torch.sort, torch.randn(256, 1683)),
        "`torch.sort`, 256 x 1,683, all rows with ties": functools.partial(torch.sort, torch.randn(256, 1683).relu()),
        "`torch.sort`, 8": functools.partial(torch.sort, torch.randn(8)),
        "L1 pruning of 1,000 x 1,000 weights": lambda: prune.L1Unstructured(0.3).compute_mask(weights, torch.ones_like(weights)),
        **{f"`torch.topk`, {k} of {rows:,} x {cols:,}": functools.partial(torch.topk, torch.randn(rows, cols), k)
           for rows, cols, k in ((4096, 8, 2), (4096, 256, 8), (1, 50_257, 50), (1, 1000, 5), (1, 8, 2))},
    }


def values_of(result: Any) -> np.ndarray:
    """Return the values of a result, without PyTorch's indices."""
    return np.asarray(result[0] if isinstance(result, tuple) else result)


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("--repeats", type=int, default=3)
    repeats = max(parser.parse_args().repeats, 1)
    print_versions("numpy", "scikit-learn", "torch")
    st.set_num_threads(1)
    table = []
    for name, call in workloads().items():
        expected = values_of(call())
        with st.accelerate():
            if not np.allclose(values_of(call()), expected):
                sys.exit(f"{name}: accelerate() changes the result")
        original = accelerated = np.inf
        for _ in range(repeats):
            original = min(original, sample(call), sample(call))  # the first call after a switch can fill a sample
            with st.accelerate():
                accelerated = min(accelerated, sample(call), sample(call))
        table.append((name, original * 1e6, accelerated * 1e6, original / accelerated))
    print_table(["Call", "Original (µs)", "Accelerated (µs)", "Speedup"], table)
    print_slower((row[0], row[-1]) for row in table)


if __name__ == "__main__":
    main()
