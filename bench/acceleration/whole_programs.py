#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the programs of pipelines.py with and without `python -m spiraltorch --accelerate`, on one thread.

Two processes, one with the flag, run each program in turns. A time is the least CPU time of a whole run, so it excludes imports and
numbagg's compilation. The results must be equal, apart from rounding errors of float64.

usage: PYTHONPATH=build/release/python python3 bench/acceleration/whole_programs.py [NAME...]
"""
from __future__ import annotations

import argparse
import importlib.metadata
import os
import pickle
import subprocess
import sys
import tempfile
import time
import warnings
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from acceleration.pipelines import DISTRIBUTIONS, PIPELINES
from report import print_table, print_versions, progress

FLAG = ("-m", "spiraltorch", "--accelerate")
ONE_THREAD = {f"{name}_NUM_THREADS": "1" for name in ("ST", "OMP", "OPENBLAS", "MKL", "NUMBA")}
# Whether glibc returns freed memory to the system depends on chance in the heap's layout, and changes some programs' time by a third.
KEPT_HEAP = {"MALLOC_TRIM_THRESHOLD_": str(1 << 30), "MALLOC_MMAP_THRESHOLD_": str(32 << 20)}
# bench/setup.sh installs numbagg here, with the older NumPy that Numba needs. Only the programs that name numbagg see this folder.
NUMBAGG_FOLDER = str(Path(sys.prefix, "numbagg"))


def serve() -> None:
    """Run the program that each line of standard input names, and write its time and results."""
    warnings.simplefilter("ignore")
    current, program = "", None
    with tempfile.TemporaryDirectory() as folder:
        for name in map(str.strip, sys.stdin):
            if program is None or name != current:
                current, program = name, PIPELINES[name][1](np.random.default_rng(0), Path(folder))
            start = time.process_time()
            results = program()
            pickle.dump((time.process_time() - start, [np.asarray(each) for each in results]), sys.stdout.buffer)
            sys.stdout.flush()


def start(folders: list[str], *options: str) -> subprocess.Popen[bytes]:
    path = os.pathsep.join(filter(None, [*folders, os.environ.get("PYTHONPATH")]))
    return subprocess.Popen([sys.executable, *options, __file__, "--serve"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            env=os.environ | ONE_THREAD | KEPT_HEAP | {"PYTHONPATH": path})


def run(process: subprocess.Popen[bytes], name: str) -> Any:
    assert process.stdin is not None and process.stdout is not None
    process.stdin.write(f"{name}\n".encode())
    process.stdin.flush()
    return pickle.load(process.stdout)


def is_same(ours: np.ndarray, theirs: np.ndarray) -> bool:
    return (ours.dtype, ours.shape) == (theirs.dtype, theirs.shape) and np.allclose(ours, theirs, rtol=1e-11, atol=1e-11, equal_nan=True)


def compare(processes: list[subprocess.Popen[bytes]], name: str, budget: float) -> list[float]:
    """Return the least seconds without and with the flag. Exit if the results differ."""
    rounds: list[list[float]] = []
    while len(rounds) < 2 or np.sum(rounds) < budget:
        (before, expected), (after, found) = (run(process, name) for process in processes)
        if len(found) != len(expected) or not all(map(is_same, found, expected)):
            sys.exit(f"{name}: --accelerate changes the result")
        rounds.append([before, after])
    return list(np.min(rounds, 0))


def describe_numbagg() -> str:
    path = [NUMBAGG_FOLDER, *sys.path]
    numbagg, numpy = (next(iter(importlib.metadata.distributions(name=name, path=path)), None) for name in ("numbagg", "numpy"))
    if not numbagg or not numpy:
        sys.exit("a peer is missing: pip install numbagg")
    return f"numbagg {numbagg.version} with numpy {numpy.version}"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"the default is all: {', '.join(PIPELINES)}")
    parser.add_argument("--budget", type=float, default=1.5, metavar="SECONDS", help="repeat each program for this long")
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        serve()
        return
    if unknown := set(options.names) - set(PIPELINES):
        parser.error(f"no program is named {', '.join(sorted(unknown))}")
    table = []
    for folders in ([], [NUMBAGG_FOLDER]):
        with start(folders) as plain, start(folders, *FLAG) as accelerated:
            for name in options.names or PIPELINES:
                label = PIPELINES[name][0]
                if ("numbagg" in label) == bool(folders):
                    progress(name)
                    before, after = compare([plain, accelerated], name, options.budget)
                    table.append((label, before * 1e3, after * 1e3, before / after))
    print_table(["Unchanged program", "Without the flag (ms)", "With it (ms)", "Speedup"], sorted(table, key=lambda row: -row[3]))
    print_versions(*DISTRIBUTIONS, others=[describe_numbagg()])


if __name__ == "__main__":
    main()
