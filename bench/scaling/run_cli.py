#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Models the speedup of the CLI on a CSV file on 16 and 64 cores, as run.py does for the library. The speedups are upper bounds.

Needs NumPy, and the CLI's object files in ST_BUILD (default: build/release).
"""
import argparse
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import ROOT, Cell, print_table
from scaling.run import compile_model

PERCENTILES = ["quantile", "-p", "50,95,99", "--column", "ms"]
TOP = ["topk", "-k", "3", "--column", "ms", "--by", "host"]

# The command, the number of keys, and the share of the rows that has the first key.
CASES = {
    "3 percentiles": (PERCENTILES, 1000, 0.0),
    "3 percentiles by 1,000 keys": ([*PERCENTILES, "--by", "host"], 1000, 0.0),
    "top 3 by 1,000 keys": (TOP, 1000, 0.0),
    "3 percentiles by 200,000 keys": ([*PERCENTILES, "--by", "host"], 200_000, 0.0),
    "top 3 by 200,000 keys": (TOP, 200_000, 0.0),
    "3 percentiles by a million keys": ([*PERCENTILES, "--by", "host"], 1_000_000, 0.0),
    "3 percentiles by key, one with half the rows": ([*PERCENTILES, "--by", "host"], 200_000, 0.5),
}


def write_table(path: Path, rows: int, keys: int, heavy_share: float) -> None:
    """Write lines such as host000123,456.789."""
    random = np.random.default_rng(0)
    hosts = random.integers(0, keys, rows, "i4") * (random.random(rows) >= heavy_share)
    lines = np.tile(np.frombuffer(b"host000000,000.000\n", "u1"), (rows, 1))
    for numbers, columns in ((hosts, range(9, 3, -1)), (random.integers(100_000, 1_000_000, rows, "i4"), (17, 16, 15, 13, 12, 11))):
        for power, column in enumerate(columns):
            lines[:, column] += (numbers // 10**power % 10).astype("u1")
    with path.open("wb") as file:
        file.write(b"host,ms\n")
        lines.tofile(file)


def link_model(build: Path, program: Path) -> Path:
    objects = [build / f"CMakeFiles/spiraltorch.dir/{source.relative_to(ROOT)}.o" for source in sorted(ROOT.glob("cli/**/*.c"))]
    sources = [ROOT / "bench/scaling/cli/cli_model.c", ROOT / "bench/scaling/pool_model.c"]
    return compile_model(build, program, [f"-I{ROOT}/bench", "-Wl,--wrap=main", *sources, *filter(Path.exists, objects)])


def modeled(model: Path, threads: int, command: list[str]) -> tuple[float, float]:
    """Return the modeled elapsed time and the total CPU time, in seconds."""
    done = subprocess.run([model, str(threads), "-", *command], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=True)
    total, serial, busiest = map(int, done.stderr.splitlines()[-1].split())
    return (serial + busiest) / 1e9, total / 1e9


def cpu_time(program: Path, command: list[str]) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([program, *command], stdout=subprocess.DEVNULL, env=os.environ | {"ST_NUM_THREADS": "1"}, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help="run only these cases; a part of a name selects all that contain it")
    parser.add_argument("--baseline", type=Path, metavar="BUILD", help="another build folder, whose one thread the speedups refer to")
    parser.add_argument("--rows", type=int, default=10_000_000)
    parser.add_argument("--repeats", type=int, default=2)
    arguments = parser.parse_args()
    repeats = range(arguments.repeats)
    rows: list[list[Cell]] = []
    with tempfile.TemporaryDirectory() as folder:
        model = link_model(Path(os.environ.get("ST_BUILD", ROOT / "build/release")), Path(folder, "cli_model"))
        path, written = Path(folder, "table.csv"), None
        for name, (options, *table) in CASES.items():
            if arguments.names and not any(part in name for part in arguments.names):
                continue
            if table != written:
                write_table(path, arguments.rows, int(table[0]), table[1])
                written = table
            command = [*options, str(path)]
            one, some, many = (min(modeled(model, threads, command) for _ in repeats) for threads in (1, 16, 64))
            reference = min(cpu_time(arguments.baseline / "spiraltorch", command) for _ in repeats) if arguments.baseline else one[1]
            against_baseline = [reference / one[1]] if arguments.baseline else []
            speedups, totals = [reference / some[0], reference / many[0]], [some[1] / one[1], many[1] / one[1]]
            rows.append([name, one[1] * 1e3, *against_baseline, *speedups, *totals])
    print_table(["Command", "1 thread (ms)", *["Speedup, 1 thread"] * bool(arguments.baseline), "Upper bound of speedup, 16 cores",
                 "64 cores", "Total CPU time over 1 thread's, 16 threads", "64 threads"], rows)


if __name__ == "__main__":
    main()
