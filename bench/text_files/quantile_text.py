#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks `spiraltorch quantile` against the installed alternatives, in interleaved runs: p50, p95 and p99 of one table column.

usage: python3 bench/text_files/quantile_text.py [--lines N] [--groups N] [--repeats N] [--against NAME...] [--program PATH] [--table PATH]
       python3 bench/text_files/quantile_text.py --styles [--lines N] [--repeats N] [--program PATH] [--table PATH]

Each tool reads the file in its own process, and the results are compared. DuckDB, polars and NumPy are imported by the interpreter
that runs this. Prints the median wall times as Markdown.

--styles instead times the median of the same table with quotes, with 17 digits, and compressed. It prints the best CPU time on one thread,
against polars without its startup.
"""
from __future__ import annotations

import argparse
import gzip
import importlib.util
import os
import pathlib
import random
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import numpy
from report import print_summary, print_table, print_versions

PERCENTS = (50, 95, 99)
PROGRAMS = {"datamash": "datamash", "miller": "mlr"}  # the other peers are Python packages

PLAIN = "h{},{:.3f}\n"
STYLES = {  # the end of the file's name, and the format of a line
    "Three decimals, no quotes": (".csv", PLAIN),
    "Text column in quotes": (".text.csv", '"h{}",{:.3f}\n'),  # as R's write.csv has it
    "Every cell in quotes": (".quoted.csv", '"h{}","{:.3f}"\n'),
    "Up to 17 digits": (".digits.csv", "h{},{!r}\n"),  # as pandas and polars write them
    "Three decimals, gzip": (".csv.gz", PLAIN),
}

DUCKDB = """
import duckdb, sys
by, path = sys.argv[1:]
duckdb.sql("set enable_progress_bar = false")
columns = "host, " if by else ""
rows = duckdb.sql(f"select {columns} unnest(quantile_cont(ms, [0.5, 0.95, 0.99])) from read_csv('{path}') {'group by host' if by else ''}")
print("\\n".join(" ".join(map(str, row)) for row in rows.fetchall()))
"""
POLARS = """
import polars, sys
by, path = sys.argv[1:]
ms, points, table = polars.col("ms"), [0.5, 0.95, 0.99], polars.scan_csv(path)
if by:  # group_by does not accept a list of quantiles
    query = table.group_by("host").agg(ms.quantile(q, "linear").alias(str(q)) for q in points)
else:
    query = table.select(ms.quantile(points, "linear")).explode("ms")
print(query.collect().write_csv(include_header=False))
"""
NUMPY = """
import numpy, sys
by, path = sys.argv[1:]
hosts, ms = numpy.loadtxt(path, delimiter=",", skiprows=1, usecols=(0, 1), dtype="U12,f8", unpack=True) if by else (
    None, numpy.loadtxt(path, delimiter=",", skiprows=1, usecols=1))
if not by:
    print(*numpy.percentile(ms, [50, 95, 99]))
else:
    order = numpy.argsort(hosts, kind="stable")
    names, starts = numpy.unique(hosts[order], return_index=True)
    for name, part in zip(names, numpy.split(ms[order], starts[1:])):
        print(name, *numpy.percentile(part, [50, 95, 99]))
"""


def commands(program: str, path: str, by: bool) -> dict[str, list[str]]:
    """Return the command line of every installed tool."""
    found = {"spiraltorch": [program, "quantile", "-p", ",".join(map(str, PERCENTS)), "--column", "ms", path]}
    if by:
        found["spiraltorch"] += ["--by", "host"]
    if shutil.which("datamash"):
        wanted = [word for percent in PERCENTS for word in (f"perc:{percent}", "2")]
        found["datamash"] = ["datamash", "-t,", "--header-in", *(["-s", "-g", "1"] if by else []), *wanted, "-i"]
    if shutil.which("mlr"):
        found["miller"] = ["mlr", "--icsv", "--onidx", "stats1", "-i", "-a", ",".join(f"p{percent}" for percent in PERCENTS), "-f", "ms",
                           *(["-g", "host"] if by else []), path]
    for name, text in (("duckdb", DUCKDB), ("polars", POLARS), ("numpy", NUMPY)):
        if importlib.util.find_spec(name):
            found[name] = [sys.executable, "-c", text, "by" if by else "", path]
    return found


def run(name: str, command: list[str], path: str) -> tuple[float, list[float]]:
    """Seconds, and all numbers of the answer in ascending order, which needs no order of groups."""
    start = time.perf_counter()
    with open(path, "rb") as file:  # datamash reads standard input alone
        arguments = command[:-1] if name == "datamash" else command
        given = file if name == "datamash" else subprocess.DEVNULL
        done = subprocess.run(arguments, stdin=given, capture_output=True, text=True, check=True, env={**os.environ, "LC_ALL": "C"})
    seconds = time.perf_counter() - start
    words = done.stdout.replace(",", " ").split()
    return seconds, sorted(float(word) for word in words if word[0].isdigit())


def write_table(path: pathlib.Path, lines: int, groups: int, line: str = PLAIN) -> None:
    rng = numpy.random.default_rng(1)
    with gzip.open(path, "wb", compresslevel=6) if path.suffix == ".gz" else open(path, "wb") as file:
        file.write(b"host,ms\n")
        for start in range(0, lines, 1_000_000):
            count = min(1_000_000, lines - start)
            hosts, ms = rng.integers(0, groups, count), rng.lognormal(3, 1, count)
            file.write("".join(map(line.format, hosts.tolist(), ms.tolist())).encode())


def measure(contenders: dict[str, list[str]], path: str, repeats: int) -> dict[str, float]:
    """Return the median seconds of every tool, and exit if their results differ."""
    seconds: dict[str, list[float]] = {name: [] for name in contenders}
    answers: dict[str, list[float]] = {}
    for _ in range(repeats):
        for name in random.sample(list(contenders), len(contenders)):
            taken, answers[name] = run(name, contenders[name], path)
            seconds[name].append(taken)
    for name, answer in answers.items():
        if len(answer) != len(answers["spiraltorch"]) or not numpy.allclose(answer, answers["spiraltorch"], rtol=1e-3):
            sys.exit(f"{name} has another result")
    return {name: statistics.median(times) for name, times in seconds.items()}


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure_median(program: str, path: pathlib.Path, repeats: int) -> tuple[float, float]:
    """Return the best CPU seconds of the CLI and of polars on one thread, and exit if their medians differ."""
    os.environ["POLARS_MAX_THREADS"] = "1"  # polars reads it on import
    import polars

    command = [program, "quantile", "-p", "50", "--column", "ms", "--threads", "1", str(path)]
    ours, theirs = [], []
    for _ in range(repeats):
        start = children_seconds()
        median = float(subprocess.run(command, capture_output=True, text=True, check=True).stdout)
        ours.append(children_seconds() - start)
        start = time.process_time()
        wanted = polars.scan_csv(path).select(polars.col("ms").median()).collect().item()
        theirs.append(time.process_time() - start)
        if not numpy.isclose(median, wanted, rtol=1e-12):
            sys.exit(f"polars has another median of {path.name}")
    return min(ours), min(theirs)


def compare_styles(given: argparse.Namespace) -> None:
    print_versions("polars")
    rows, speedups = [], {}
    for style, (suffix, line) in STYLES.items():
        with tempfile.TemporaryDirectory() as folder:
            path = (given.table or pathlib.Path(folder) / "table.csv").with_suffix(suffix)
            if not path.exists():
                write_table(path, given.lines, given.groups, line)
            ours, theirs = measure_median(given.program, path, given.repeats)
            speedups[style] = theirs / ours
            rows.append([style, round(path.stat().st_size / 1e6), ours, theirs, speedups[style]])
    print_table(["File", "MB", "SpiralTorch (s)", "polars (s)", "Speedup"], rows)
    print_summary(speedups)


def program_version(name: str) -> str:
    output = subprocess.run([PROGRAMS[name], "--version"], capture_output=True, text=True, check=True).stdout
    return f"{name} {output.splitlines()[0].split()[-1]}"


def main() -> None:
    parser = argparse.ArgumentParser(description="Percentiles of a column of text, compared with other programs.")
    parser.add_argument("--lines", type=int, default=10_000_000)
    parser.add_argument("--groups", type=int, default=1000)
    parser.add_argument("--repeats", type=int, default=3)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--against", nargs="*", help="only these")
    choice.add_argument("--styles", action="store_true", help="files with quotes, 17 digits or gzip, against polars")
    parser.add_argument("--table", type=pathlib.Path, help="keep the table there, and take the one that is there")
    parser.add_argument("--program", default=shutil.which("spiraltorch") or "build/release/spiraltorch")
    given = parser.parse_args()
    if given.styles:
        compare_styles(given)
        return
    with tempfile.TemporaryDirectory() as folder:
        path = given.table or pathlib.Path(folder) / "table.csv"
        if not path.exists():
            write_table(path, given.lines, given.groups)
        cases = {}
        for case, by in (("ungrouped", False), (f"{given.groups:,} groups", True)):
            contenders = commands(given.program, str(path), by)
            if given.against is not None:
                if missing := set(given.against) - set(contenders):
                    parser.error(f"--against: not installed: {', '.join(sorted(missing))}")
                contenders = {name: command for name, command in contenders.items() if name in ("spiraltorch", *given.against)}
            cases[case] = measure(contenders, str(path), given.repeats)
        megabytes = path.stat().st_size / 1e6
    peers = list(contenders)[1:]
    if peers:
        print_versions(*(name for name in peers if name not in PROGRAMS),
                       others=[program_version(name) for name in peers if name in PROGRAMS])
    print_table([f"File of {megabytes:.0f} MB", *(f"{case.capitalize()} (s)" for case in cases)],
                ([name, *(times[name] for times in cases.values())] for name in contenders))
    if peers:
        print_summary({case: min(times[name] for name in peers) / times["spiraltorch"] for case, times in cases.items()})


if __name__ == "__main__":
    main()
