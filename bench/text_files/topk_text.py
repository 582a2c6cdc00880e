#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks `spiraltorch topk` against other tools on a large CSV file and an access log. Prints the best CPU time of interleaved runs.

usage: python3 bench/text_files/topk_text.py FOLDER [options]

The input files are generated in FOLDER once, from a seed. Tools that are not installed are skipped. All results must agree.
"""
from __future__ import annotations

import argparse
import os
import random
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

NAMES = ["ann", "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "judy"]
LINES = 1_000_000  # made at a time
AGENTS = ["curl/7.88.1", "Mozilla/5.0 (X11; Linux x86_64; rv:109.0) Gecko/20100101 Firefox/115.0", "-"]

PYTHON = {
    "duckdb": "import sys, duckdb; path, threads, k = sys.argv[1:]; duckdb.execute(f'set threads = {threads}');"
              "duckdb.execute('set enable_progress_bar = false');"
              "rows = duckdb.execute(f\"select value from read_csv('{path}') order by value desc limit {k}\").fetchall();"
              "print(*(row[0] for row in rows), sep='\\n')",
    "polars": "import sys, polars; path, threads, k = sys.argv[1:];"
              "print(*polars.scan_csv(path).select('value').top_k(int(k), by='value').collect()['value'].sort(descending=True), sep='\\n')",
}


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="spiraltorch topk on a large CSV and an access log, beside other programs.")
    parser.add_argument("folder", type=Path)
    parser.add_argument("--program", default="build/release/spiraltorch")
    parser.add_argument("--before", help="an earlier build of it")
    parser.add_argument("--python", default=sys.executable, help="the one that has duckdb and polars")
    parser.add_argument("--xan", default=shutil.which("xan"))
    parser.add_argument("--megabytes", type=int, default=500, help="of CSV")
    parser.add_argument("--log-megabytes", type=int, default=200)
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("-k", type=int, default=5)
    parser.add_argument("--repeats", type=int, default=7)
    return parser.parse_args()


def csv_lines(rng: random.Random, first: int) -> Iterator[str]:
    return (f"{i},{rng.choice(NAMES)},{int(rng.random() * 1e5)},{rng.gauss(0, 1000):.4f}\n" for i in range(first, first + LINES))


def log_lines(rng: random.Random, first: int) -> Iterator[str]:
    """As web servers write them; the tenth word is the size of the answer."""
    for i in range(first, first + LINES // 10):
        size = "-" if rng.random() < 0.1 else int(rng.expovariate(1e-4))
        yield (f"10.0.{rng.randrange(256)}.{rng.randrange(256)} - - [10/Oct/2000:13:{i // 60 % 60:02}:{i % 60:02} -0700] "
               f"\"GET /{rng.choice(NAMES)}/{i % 997} HTTP/1.1\" {rng.choice([200, 304, 404])} {size} \"-\" \"{rng.choice(AGENTS)}\"\n")


def make_file(path: Path, megabytes: int, header: str, lines: Callable[[random.Random, int], Iterator[str]]) -> None:
    if path.exists():
        return
    rng = random.Random(1)
    part = path.with_suffix(".part")
    with part.open("w", encoding="utf-8", newline="") as file:
        file.write(header)
        first = 0
        while file.tell() < megabytes * 1_000_000:
            file.writelines(lines(rng, first))
            first += LINES
    part.rename(path)


def version(command: list[str]) -> str | None:
    """What a program calls itself; None where it does not run."""
    try:
        result = subprocess.run(command, capture_output=True, text=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return None
    return result.stdout.split("\n")[0]


def our_commands(given: argparse.Namespace, column: str, path: Path) -> dict[str, list[str]]:
    top = ["topk", "-k", str(given.k), "--column", column, str(path)]  # threads as the environment says
    found = {"spiraltorch": [given.program, *top], "with --lines": [given.program, *top, "--lines"]}
    if given.before:
        found["before"] = [given.before, *top]
    return found


def peers(given: argparse.Namespace, path: Path) -> dict[str, list[str]]:
    """Those that are here, each of which prints the numbers as the last word of a line."""
    found = {}
    for name, program in PYTHON.items():
        known = version([given.python, "-c", f"import {name}; print({name}.__version__)"])
        if known:
            found[name] = [given.python, "-c", program, str(path), str(given.threads), str(given.k)]
            print(f"{name}: {known}")
    if given.xan:
        found["xan"] = [given.xan, "top", "value", "-l", str(given.k), str(path)]
        print(f"xan: {version([given.xan, '--version'])}")
    return found


def run(command: list[str], threads: int) -> tuple[float, int, list[str]]:
    """Seconds of processor time, peak memory in KiB, and what was printed."""
    environment = os.environ | {"ST_NUM_THREADS": str(threads), "POLARS_MAX_THREADS": str(threads)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment, text=True) as process:
        assert process.stdout
        lines = process.stdout.read().splitlines()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise SystemExit(f"{command[0]} failed: {process.returncode}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss, lines


def numbers(lines: list[str], place: int) -> list[float]:
    """The last words of lines, or those at another place where whole records were printed; without a header."""
    words = [line.replace(",", "\t").split("\t")[-1].split(" ") for line in lines]
    return [float(line[place if len(line) > 1 else 0]) for line in words if line != ["value"]]


def measure(given: argparse.Namespace, found: dict[str, list[str]], place: int) -> None:
    wanted = numbers(run(found["spiraltorch"], given.threads)[2], place)  # which also brings the file into the page cache
    samples: dict[str, list[float]] = {name: [] for name in found}
    memory: dict[str, int] = {}
    for _ in range(given.repeats):
        for name in random.sample(list(found), len(found)):
            seconds, memory[name], lines = run(found[name], given.threads)
            if numbers(lines, place) != wanted:
                raise SystemExit(f"{name} found {lines}, not {wanted}")
            samples[name].append(seconds)
    ours = min(samples["spiraltorch"])
    print(f"{'':14} {'seconds':>8} {'times ours':>11} {'peak, MB':>9}")
    for name, times in samples.items():
        print(f"{name:14} {min(times):8.3f} {min(times) / ours:11.2f} {memory[name] / 1024:9.0f}")


def main() -> None:
    given = options()
    table, log = given.folder / f"text-{given.megabytes}.csv", given.folder / f"access-{given.log_megabytes}.log"
    make_file(table, given.megabytes, "id,name,count,value\n", csv_lines)
    make_file(log, given.log_megabytes, "", log_lines)
    for name, program in {"spiraltorch": given.program, "before": given.before}.items():
        if program:
            print(f"{name}: {version([program, '--version'])}")
    found = our_commands(given, "value", table) | peers(given, table)
    for path, commands, place in ((table, found, -1), (log, our_commands(given, "10", log), 9)):
        print(f"\n{path.name}, {path.stat().st_size / 1e6:.0f} MB: the largest {given.k} of a column; threads {given.threads}, "
              f"least processor time of {given.repeats}")
        measure(given, commands, place)


if __name__ == "__main__":
    main()
