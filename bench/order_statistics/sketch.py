#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks QuantileSketch against numpy.quantile on one thread: CPU nanoseconds per element, size in bytes, and worst error.

Requires spiraltorch on PYTHONPATH.
"""
import argparse
import sys
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_slower, print_table, print_versions
from selection.sampling import least

import spiraltorch as st

Q = [0.0001, 0.01, 0.25, 0.75, 0.99, 0.9999]


def sketch_of(x: Any) -> st.QuantileSketch:
    sketch = st.QuantileSketch()
    sketch.add(x)
    return sketch


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--elements", type=int, default=10_000_000)
    count = parser.parse_args().elements
    random = np.random.default_rng(0)
    times = random.lognormal(3, 1, count)
    data = {"lognormal, float64": times, "lognormal, float32": times.astype("f4"), "lognormal, float16": times.astype("f2"),
            "lognormal, int32": times.astype("i4"), "normal, float64": random.normal(size=count)}
    print_versions("numpy")
    table = []
    for name, x in data.items():
        sketch, exact = sketch_of(x), np.quantile(x.astype("f8"), Q)
        error = np.max(np.abs(sketch.quantile(Q) - exact) / np.maximum(np.abs(exact), 1e-300))
        ours, theirs = least(partial(sketch_of, x), 7), least(partial(np.quantile, x, Q), 2)
        table.append((name, ours * 1e6 / count, theirs * 1e6 / count, len(sketch.bytes()), error))
    print_table(["Data", "`add` (ns)", "`numpy.quantile` (ns)", "Serialized bytes", "Relative error"], table)
    print_slower((name, theirs / ours) for name, ours, theirs, *_ in table)


if __name__ == "__main__":
    main()
