#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the time to open a saved index, and to run its first and second search, in milliseconds of CPU time on one thread.

Prints medians over several rounds, with the file in the page cache. Requires spiraltorch on PYTHONPATH, and disk space for the file.
"""
import argparse
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table

import spiraltorch as st

COLS, BLOCK = 384, 50_000


def write(path: Path, blocks: int, metric: Any) -> None:
    vectors = np.random.default_rng(0).standard_normal((BLOCK, COLS), dtype=np.float32)
    index = st.Index(metric=metric)
    for block in range(blocks):
        index.add(np.roll(vectors, block, axis=1))
    index.save(path)


def open_and_search(path: Path) -> list[float]:
    query = np.random.default_rng(1).standard_normal(COLS, dtype=np.float32)
    times = [time.process_time()]
    index = st.Index.load(path)
    times.append(time.process_time())
    for _ in range(2):
        index.search(query)
        times.append(time.process_time())
    return list(np.diff(times) * 1e3)


def measure(path: Path, rounds: int) -> list[float]:
    """Return the file's gigabytes, and the milliseconds to load it and to search it twice."""
    return [path.stat().st_size / 1e9, *map(statistics.median, zip(*(open_and_search(path) for _ in range(rounds)), strict=True))]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--blocks", type=int, default=13, help=f"of {BLOCK} vectors with {COLS} columns")
    parser.add_argument("--metric", default="cosine")
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    st.set_num_threads(1)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "vectors.index"
        write(path, options.blocks, options.metric)
        saved_once = measure(path, options.rounds)
        index = st.Index.load(path)
        index.remove(np.arange(0, len(index), 100))
        index.save()
        print_table(["File", "Size (GB)", "`load` (ms)", "First search (ms)", "Second search (ms)"],
                    [("saved once", *saved_once), ("1% removed", *measure(path, options.rounds))])


if __name__ == "__main__":
    main()
