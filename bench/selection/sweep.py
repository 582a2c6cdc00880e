#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sweeps medians and top-k on one thread, against the fastest method of NumPy, PyTorch, Bottleneck and reducers in each cell.

A speedup is the best peer's time divided by SpiralTorch's. Times are the least CPU time of interleaved runs. Every result is checked.
Filters combine with "and", and the values of one filter with "or". The whole sweep takes about a minute.

usage: PYTHONPATH=build/release/python python3 bench/selection/sweep.py [options]
"""
from __future__ import annotations

import argparse
import contextlib
import functools
import importlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import cores  # noqa: F401 (it sets the peers' thread counts)
import numpy as np
from report import geometric_mean, print_slower, print_table, print_versions
from selection.sweep_cells import CELLS, CLASSES, DATA, Cell, make_input
from selection.sweep_peers import checker, peer_calls, versions

spiraltorch = importlib.import_module("spiraltorch")  # of whichever build PYTHONPATH names

OURS, BASELINE = "spiraltorch", "baseline"
LIBRARIES = ["numpy", "torch", "bottleneck", "reducers"]
MIN_SAMPLE = 2e-4  # seconds; faster calls are repeated within a sample
HOPELESS = 1.5  # after two runs, a peer this many times slower than the best peer is not run again
Record = dict[str, Any]


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0],
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--classes", nargs="+", choices=list(CLASSES))
    parser.add_argument("--dtypes", nargs="+", choices=sorted({cell.dtype for cell in CELLS}))
    parser.add_argument("--data", nargs="+", choices=DATA)
    parser.add_argument("--lengths", nargs="+", type=int, metavar="N", help="lengths of the selected axis")
    parser.add_argument("--match", type=re.compile, metavar="REGEX", help="for names such as 'topk random 16385x15 axis=0 uint8 k=1'")
    parser.add_argument("--peers", nargs="+", choices=LIBRARIES, default=LIBRARIES)
    parser.add_argument("--avx2", action="store_true", help="turn AVX-512 off in SpiralTorch and the peers")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="DIR", help="also time the build whose Python package is in DIR")
    parser.add_argument("--peer-times", type=pathlib.Path, metavar="FILE",
                        help="reuse the peers' times from an earlier --json; quick, but too noisy for figures to publish")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="write every time, in seconds")
    parser.add_argument("--repeats", type=int, default=5)
    report = parser.add_mutually_exclusive_group()
    report.add_argument("--table", action="store_true", help="print a table of the cells instead of one of the classes")
    report.add_argument("--worst", type=int, default=0, metavar="N", help="how many of each class's worst cells to list")
    parser.add_argument("--verbose", action="store_true", help="print every cell")
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def selected(cell: Cell, given: argparse.Namespace) -> bool:
    filters = ((given.classes, cell.group), (given.dtypes, cell.dtype), (given.data, cell.data), (given.lengths, cell.length))
    return all(not allowed or value in allowed for allowed, value in filters) and bool(not given.match or given.match.search(cell.name))


def rerun_without_avx512() -> int:
    """The libraries read these variables when they are imported, so the sweep needs a new process."""
    found = np.show_config(mode="dicts")["SIMD Extensions"].get("found", [])
    features = " ".join(name for name in found if name.startswith(("AVX512", "X86_V4")))
    limits = {"ST_CPU_DISABLE": "avx512", "ATEN_CPU_CAPABILITY": "avx2", "NPY_DISABLE_CPU_FEATURES": features}
    return subprocess.call([sys.executable, *(word for word in sys.argv if word != "--avx2")], env=os.environ | limits)


def our_call(cell: Cell, x: np.ndarray) -> Callable[[], Any]:
    if cell.operation == "topk":
        return lambda: spiraltorch.topk(x, cell.k, cell.axis)
    if cell.operation == "unsorted":
        return lambda: spiraltorch.topk(x, cell.k, cell.axis, sorted=False)
    if cell.operation == "midk":
        return lambda: spiraltorch.midk2d(x, cell.k)
    nan = "omit" if cell.operation == "nanmedian" else "propagate"
    return lambda: spiraltorch.median(x, cell.axis, method="linear", nan=nan)


def sample(call: Callable[[], Any]) -> float:
    """CPU seconds per call, of all threads: a peer may hand its work to a pool of one thread."""
    calls, total = 0, 0.0
    while total < MIN_SAMPLE:
        batch = max(calls, 1)
        start = time.process_time()
        for _ in range(batch):
            call()
        total += time.process_time() - start
        calls += batch
    return total / calls


def serve() -> None:
    """The other side of baseline_sampler: answers each index into CELLS with one sample."""
    prepared = functools.lru_cache(1)(lambda cell: our_call(cell, make_input(cell)))
    for line in sys.stdin:
        print(sample(prepared(CELLS[int(line)])), flush=True)


@contextlib.contextmanager
def baseline_sampler(folder: pathlib.Path) -> Iterator[Callable[[Cell], float]]:
    """Times another build in a child process, because one process cannot import two."""
    if not (folder / "spiraltorch").is_dir():
        sys.exit(f"--baseline: {folder} has no spiraltorch package; pass a build's python folder")
    with subprocess.Popen([sys.executable, __file__, "--serve"], env=os.environ | {"PYTHONPATH": str(folder)}, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        def ask(cell: Cell) -> float:
            print(CELLS.index(cell), file=child.stdin, flush=True)
            return float((child.stdout and child.stdout.readline()) or sys.exit("--baseline: the other build stopped"))
        yield ask


def best_peer(times: dict[str, float]) -> str | None:
    return min((name for name in times if name not in (OURS, BASELINE)), key=times.__getitem__, default=None)


def measure(cell: Cell, libraries: list[str], baseline: Callable[[Cell], float] | None, repeats: int) -> dict[str, float]:
    x = make_input(cell)
    calls, is_right = {OURS: our_call(cell, x)} | peer_calls(cell, x, libraries), checker(cell, x)
    times: dict[str, float] = {}
    for name, call in calls.items():
        start = time.perf_counter()
        result = call()
        elapsed = time.perf_counter() - start
        if is_right(result):
            times[name] = elapsed
        elif name == OURS:
            sys.exit(f"{cell.name}: wrong result")
        else:
            print(f"{cell.name}: {name} is left out, because its result is wrong", file=sys.stderr)
    for repeat in range(repeats):
        limit = HOPELESS * times[best_peer(times) or OURS] if repeat else float("inf")
        for name in calls:
            if name == OURS or (name in times and times[name] <= limit):
                times[name] = min(times[name], sample(calls[name]))
        if baseline:
            times[BASELINE] = min(times.get(BASELINE, float("inf")), baseline(cell))
    return times


def make_record(cell: Cell, times: dict[str, float]) -> Record:
    peer = best_peer(times)
    return {"name": cell.name, "class": cell.group, "times": times, "peer": peer, "speedup": times[peer] / times[OURS] if peer else None,
            "baseline_speedup": times[BASELINE] / times[OURS] if BASELINE in times else None}


def describe(record: Record) -> str:
    line = f"{record['name']:52} {record['times'][OURS] * 1e3:7.3f} ms"
    if record["baseline_speedup"]:
        line += f" {record['baseline_speedup']:6.2f} x baseline"
    return line + (f" {record['speedup']:6.2f} x {record['peer']}" if record["peer"] else "")


def summarize(records: list[Record], field: str, title: str, worst: int) -> None:
    groups = {label: members for key, label in CLASSES.items()
              if (members := sorted((r for r in records if r["class"] == key and r[field]), key=lambda r: r[field]))}
    if not groups:
        return
    print_table([title, "Cells", "Cells below 1", "Geometric mean", "Worst", "Worst cell"],
                [[label, len(members), sum(r[field] < 1 for r in members), geometric_mean(r[field] for r in members), members[0][field],
                  members[0]["name"]] for label, members in groups.items()])
    if worst:
        print(*(describe(record) for members in groups.values() for record in members[:worst]), "", sep="\n")


def print_cells(records: list[Record], has_baseline: bool) -> None:
    """Print each cell's time beside that of each library's fastest method."""
    def best_ms(record: Record, prefix: str) -> float | None:
        return min((seconds * 1e3 for name, seconds in record["times"].items() if name.startswith(prefix)), default=None)

    titles = {OURS: "SpiralTorch", "np.": "NumPy", "torch": "PyTorch", "bottleneck": "Bottleneck"}
    titles = {prefix: title for prefix, title in titles.items() if any(best_ms(record, prefix) for record in records)}
    speedups = {"speedup": "Speedup"} | ({"baseline_speedup": "Over the baseline"} if has_baseline else {})
    print_table(["Cell", *(f"{title}, ms" for title in titles.values()), *speedups.values()],
                [[record["name"], *(best_ms(record, prefix) for prefix in titles), *map(record.get, speedups)] for record in records])


def load_peer_times(path: pathlib.Path, cells: list[Cell]) -> dict[str, dict[str, float]]:
    try:
        saved = {record["name"]: record["times"] for record in json.loads(path.read_text(encoding="utf-8"))["cells"]}
        return {cell.name: {name: t for name, t in saved[cell.name].items() if name not in (OURS, BASELINE)} for cell in cells}
    except (OSError, ValueError, KeyError, TypeError) as error:
        sys.exit(f"--peer-times: {path} must be the --json output of a run that includes these cells: {error!r}")


def sweep(given: argparse.Namespace) -> None:
    cells = [cell for cell in CELLS if selected(cell, given)]
    if not cells:
        sys.exit("no cell matches all of the filters")
    saved = load_peer_times(given.peer_times, cells) if given.peer_times else {}
    libraries = [] if saved else given.peers
    setup = versions(libraries)
    if "ST_CPU_DISABLE" in os.environ:
        setup["ST_CPU_DISABLE"] = os.environ["ST_CPU_DISABLE"]
    if saved:
        setup["peer times reused from"] = str(given.peer_times)
    records = []
    with baseline_sampler(given.baseline) if given.baseline else contextlib.nullcontext() as baseline:
        for cell in cells:
            records.append(make_record(cell, measure(cell, libraries, baseline, given.repeats) | saved.get(cell.name, {})))
            if given.verbose:
                print(describe(records[-1]), flush=True)
    if given.table:
        print_cells(records, bool(given.baseline))
    else:
        summarize(records, "speedup", "Speedup over the best peer", given.worst)
        summarize(records, "baseline_speedup", "Speedup over the baseline", given.worst)
    print_slower({record["name"]: record["speedup"] for record in records if record["speedup"]})
    print_versions(others=[f"{name} {value}" for name, value in setup.items()])
    if given.json:
        setup[OURS] = spiraltorch.__version__
        given.json.write_text(json.dumps({"setup": setup, "cells": records}, indent=1) + "\n", encoding="utf-8")


def main() -> None:
    given = options()
    if given.repeats < 1:
        sys.exit("--repeats must be at least 1")
    if given.avx2:
        sys.exit(rerun_without_avx512())
    warnings.simplefilter("ignore", RuntimeWarning)  # NumPy warns about rows of NaN or infinities
    spiraltorch.set_num_threads(1)
    np.empty(30 << 20, "uint8")  # after freeing this, glibc keeps smaller blocks, so page faults do not depend on the earlier cells
    if given.serve:
        serve()
    else:
        sweep(given)


if __name__ == "__main__":
    main()
