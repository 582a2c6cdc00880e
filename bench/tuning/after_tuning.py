# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tunes on one kind of data, and then times top-k on every kind against the untuned default, on one thread.

The ways of tuning are a sweep, `tune` on an array, and Self-Rewrite. The requests are the tuned one and its neighbors: other shapes, a
dtype of the same width, and column-major input. Only those whose plan has changed are timed, by the best CPU time of interleaved rounds.
Self-Rewrite is off during the timing, so a slow rule cannot be withdrawn.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from numpy.typing import NDArray
from report import Cell, geometric_mean, print_table, progress
from tuning.kinds_of_data import KINDS, generate

import spiraltorch as st

LIMIT = 1.5
MIN_ROUNDS, MAX_ROUNDS, SUSPICIOUS = 3, 15, 1.25  # a suspicious slowdown gets more rounds, to rule out noise
SHAPES = [(256, 100, 25), (64, 4096, 1), (32, 4096, 256), (8, 65536, 10), (1, 1 << 19, 8)]  # rows, columns, k
DTYPES = ["float32", "float64", "int64"]
TUNING_KINDS = ["normal", "ascending", "descending", "four-values", "zeros", "nan", "constant"]
SAME_WIDTH = {"float32": "int32", "float64": "int64", "int64": "float64"}
TABLE_DTYPES = {"f32": "float32", "f64": "float64", "i64": "int64"}
MAX_ELEMENTS, SWEEP_ENTRIES, SAMPLE_SECONDS = 1 << 20, 12, 2e-4
Array = NDArray[np.generic]


@dataclass(frozen=True)
class Request:
    rows: int
    cols: int
    k: int
    dtype: str
    column_major: bool = False

    def __str__(self) -> str:
        return f"{self.dtype} {self.rows}x{self.cols}, k = {self.k}" + ", column-major" * self.column_major

    def data(self, kind: str) -> Array:
        values = generate(kind, (self.rows, self.cols), self.dtype)
        return np.asfortranarray(values) if self.column_major else values

    def neighbors(self) -> Iterator[Request]:
        yield self
        yield replace(self, dtype=SAME_WIDTH[self.dtype])
        if self.rows > 1:
            yield replace(self, column_major=True)
        for rows, cols, k in ((1.3, 0.8, 1.25), (0.8, 1.2, 0.8), (4, 1, 1), (1, 1, 0.3)):
            columns = round(self.cols * cols)
            yield Request(round(self.rows * rows), columns, min(max(round(self.k * k), 1), columns), self.dtype)


@dataclass(frozen=True)
class Timing:
    slowdown: float  # the tuned time divided by the default's
    request: Request
    kind: str


def use_home(home: Path, self_rewrite: bool = False) -> None:
    os.environ.update(SPIRALTORCH_HOME=str(home), ST_SELF_REWRITE=str(int(self_rewrite)))
    st.reload()


def best_seconds(values: Array, k: int) -> float:
    def sample(calls: int) -> float:
        start = time.thread_time()
        for _ in range(calls):
            st.topk(values, k)
        return (time.thread_time() - start) / calls

    calls = 1 + int(SAMPLE_SECONDS / max(sample(1), 1e-6))
    return min(sample(calls) for _ in range(3))


def compare(request: Request, homes: Sequence[Path]) -> list[Timing]:
    """Time a request on every kind of data, if it has different plans in the tuned and the untuned home."""
    choices = []
    for home in homes:
        use_home(home)
        choices.append(
            st.explain(np.zeros((request.rows, request.cols), request.dtype, "F" if request.column_major else "C"), request.k).choice
        )
    if choices[0] == choices[1]:
        return []
    arrays = {kind: request.data(kind) for kind in KINDS}
    best = np.full((len(homes), len(arrays)), np.inf)
    for rounds in range(1, MAX_ROUNDS + 1):
        for side, home in enumerate(homes):
            use_home(home)
            best[side] = np.minimum(best[side], [best_seconds(values, request.k) for values in arrays.values()])
        if rounds >= MIN_ROUNDS and max(best[0] / best[1]) < SUSPICIOUS:
            break
    return [Timing(float(slowdown), request, kind) for kind, slowdown in zip(arrays, best[0] / best[1], strict=True)]


def sweep(home: Path, seconds: float) -> list[Request]:
    """Install a sweep. Return a request for each of the entries with the largest gains."""
    use_home(home)
    table = home / "sweep.json"
    st.tune(kinds=["topk"], dtypes=DTYPES, threads=[1], budget=seconds, out=table, install=True, verbose=False, progress=False)
    requests = []
    for entry in sorted(json.loads(table.read_text(encoding="utf-8")), key=lambda entry: -entry.get("gain", 0)):
        cols = round(geometric_mean([entry["cols_min"], entry["cols_max"]]))
        k = min(round(geometric_mean([entry["k_min"], entry["k_max"]])), cols)
        if entry.get("gain", 0) > 0 and entry["rows"] * cols <= MAX_ELEMENTS:
            requests.append(Request(entry["rows"], cols, k, TABLE_DTYPES[entry["dtype"]]))
    return requests[:SWEEP_ENTRIES]


def tune_array(home: Path, request: Request, kind: str) -> None:
    use_home(home)
    st.tune(data=request.data(kind), k=[request.k], budget=0.5, out=home / "array.json", install=True, verbose=False, progress=False)


def self_rewrite(home: Path, request: Request, kind: str, seconds: float) -> None:
    values = request.data(kind)
    use_home(home, self_rewrite=True)
    end = time.process_time() + seconds
    while time.process_time() < end and not (home / "heur.kdsl").exists():
        for _ in range(20):
            st.topk(values, request.k)
    use_home(home)


def summary(way: str, runs: list[list[Timing]]) -> list[Cell]:
    timings = [timing for run in runs for timing in run]
    counts: list[Cell] = [way, len(runs), sum(map(bool, runs)), len(timings), sum(timing.slowdown > LIMIT for timing in timings)]
    if not timings:
        return [*counts, None, None, "-"]
    worst = max(timings, key=lambda timing: timing.slowdown)
    return [*counts, geometric_mean(timing.slowdown for timing in timings), worst.slowdown, f"{worst.request}, {worst.kind}"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--all", action="store_true", help="tune every dtype for each shape and kind, instead of taking turns")
    parser.add_argument("--sweep-seconds", type=float, default=30)
    parser.add_argument("--rewrite-seconds", type=float, default=1, help="CPU time that Self-Rewrite gets for each array")
    arguments = parser.parse_args()
    st.set_num_threads(1)
    runs: dict[str, list[list[Timing]]] = {"Sweep": [], "`tune` on an array": [], "Self-Rewrite": []}
    with tempfile.TemporaryDirectory() as folder:

        def new_home() -> Path:
            return Path(tempfile.mkdtemp(dir=folder))

        def record(way: str, home: Path, tuned: Request) -> None:
            timings = [timing for request in set(tuned.neighbors()) for timing in compare(request, [home, untuned])]
            runs[way].append(timings)
            if timings:
                worst = max(timings, key=lambda timing: timing.slowdown)
                progress(f"{way}: {tuned}: at worst {worst.slowdown:.2f} times the default, for {worst.request}, {worst.kind}")

        untuned, home = new_home(), new_home()
        for request in sweep(home, arguments.sweep_seconds):
            record("Sweep", home, request)
        for turn, (kind, shape) in enumerate(itertools.product(TUNING_KINDS, SHAPES)):
            for dtype in DTYPES if arguments.all else [DTYPES[turn % len(DTYPES)]]:
                request = Request(*shape, dtype)
                progress(f"Tuning on {kind}, {request}")
                tune_array(home := new_home(), request, kind)
                record("`tune` on an array", home, request)
                self_rewrite(home := new_home(), request, kind, arguments.rewrite_seconds)
                record("Self-Rewrite", home, request)
    header = ["Tuned by", "Requests", "With a new plan", "Timings", f"Over {LIMIT}x", "Mean time / default", "Worst", "Worst case"]
    print_table(header, [summary(way, found) for way, found in runs.items()])


if __name__ == "__main__":
    main()
