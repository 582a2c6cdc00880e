#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks `spiraltorch quantile` against DuckDB on one thread: percentiles of JSON Lines by route or minute, and the median of dates.

usage: python3 bench/text_files/logs.py [--lines N] [--repeats N] [--program PATH]

Runs are interleaved, and the answers are compared. DuckDB is given the columns' types, and its start-up is not timed; SpiralTorch's is.
Prints the median wall times as Markdown.
"""
from __future__ import annotations

import argparse
import datetime
import json
import pathlib
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import duckdb
import numpy
from report import print_summary, print_table, print_versions

LOG_QUERY = """select http.route, quantile_cont(duration_ms, [0.5, 0.95, 0.99])
    from read_json(?, format = 'newline_delimited', columns = {duration_ms: 'DOUBLE', http: 'STRUCT(route VARCHAR)'}) group by 1"""
MINUTE_QUERY = """select time_bucket(interval 1 minute, time), quantile_cont(duration_ms, 0.99)
    from read_json(?, format = 'newline_delimited', columns = {duration_ms: 'DOUBLE', time: 'TIMESTAMP'}) group by 1 order by 1"""
DATE_QUERY = "select median(t) from read_csv(?, auto_detect = false, header = true, columns = {id: 'BIGINT', t: 'TIMESTAMP'})"


def write_log(path: pathlib.Path, lines: int) -> None:
    """Write requests to 50 routes. One in 20 has another shape."""
    rng = numpy.random.default_rng(1)
    with open(path, "w", encoding="ascii") as file:
        for i, (route, ms) in enumerate(zip(rng.integers(0, 50, lines).tolist(), rng.lognormal(3, 1, lines).tolist(), strict=True)):
            error = ',"error":{"message":"upstream said \\"no\\"","retries":[1,2]}' if hash(ms) % 20 == 0 else ""
            file.write(f'{{"time":"2024-03-01T12:{i // 60 % 60:02}:{i % 60:02}.{i % 1000:03}Z","level":"info","msg":"request completed",'
                       f'"http":{{"method":"GET","route":"/api/v1/r{route}","status":200}},"duration_ms":{ms:.3f},'
                       f'"trace":"{i * 2654435761:016x}"{error}}}\n')


def write_log_with_headers(path: pathlib.Path, lines: int) -> None:
    """Write requests whose headers come in changing order, as from a hash table."""
    rng = random.Random(1)
    headers = [(f"X-Example-Header-{i}", ["some text of an ordinary length/" + str(i) * 3 * i]) for i in range(9)]
    records = ({"http": {"route": f"/r{i % 50}", "headers": dict(rng.sample(headers, 6))}, "duration_ms": rng.random(),
                "response_headers": dict(rng.sample(headers, 8))} for i in range(1000))
    path.write_text("".join(json.dumps(record, separators=(",", ":")) + "\n" for record in records) * -(-lines // 1000), encoding="ascii")


def write_dates(path: pathlib.Path, lines: int) -> None:
    times = numpy.random.default_rng(1).integers(1_600_000_000, 1_700_000_000, lines | 1).astype("datetime64[s]").astype(str)
    path.write_text("id,t\n" + "".join(f"{i},{text}\n" for i, text in enumerate(times.tolist())), encoding="ascii")


def measure(command: list[str], query: str, path: pathlib.Path, repeats: int) -> tuple[float, float, str, list[Any]]:
    """Return the median seconds of the command and of the query, and their answers."""
    database = duckdb.connect(config={"threads": 1})
    ours, theirs = [], []
    for _ in range(repeats):
        start = time.perf_counter()
        output = subprocess.run([*command, "--threads", "1", str(path)], capture_output=True, text=True, check=True).stdout
        middle = time.perf_counter()
        rows = database.execute(query, [str(path)]).fetchall()
        ours.append(middle - start)
        theirs.append(time.perf_counter() - middle)
    return statistics.median(ours), statistics.median(theirs), output, rows


def main() -> None:
    parser = argparse.ArgumentParser(description="Percentiles of a JSON Lines log and of dates, compared with DuckDB.")
    parser.add_argument("--lines", type=int, default=1_000_000)
    parser.add_argument("--repeats", type=int, default=7)
    parser.add_argument("--program", default=shutil.which("spiraltorch") or "build/release/spiraltorch")
    given = parser.parse_args()
    times = {}
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "input"
        for case, write, lines in (("with keys in changing order", write_log_with_headers, given.lines // 10),
                                   ("3 percentiles of 50 groups", write_log, given.lines)):
            write(path, lines)
            command = [given.program, "quantile", "-p", "50,95,99", "--column", "duration_ms", "--by", "http.route", "--json"]
            ours, theirs, output, rows = measure(command, LOG_QUERY, path, given.repeats)
            found = json.loads(output)
            numpy.testing.assert_allclose(found["values"], [dict(rows)[route] for route in found["groups"]], rtol=1e-12)
            times[f"JSON Lines, {case}, {path.stat().st_size / 1e6:.0f} MB"] = ours, theirs

        command = [given.program, "quantile", "-p", "99", "--column", "duration_ms", "--by", "time", "--bucket", "1m", "--json"]
        ours, theirs, output, rows = measure(command, MINUTE_QUERY, path, given.repeats)
        found = json.loads(output)
        numpy.testing.assert_equal(found["groups"], [f"{start.isoformat()}Z" for start, _ in rows])
        numpy.testing.assert_allclose(found["values"], [[value] for _, value in rows], rtol=1e-12)
        times[f"JSON Lines, p99 per minute, {path.stat().st_size / 1e6:.0f} MB"] = ours, theirs

        write_dates(path, 3 * given.lines)
        command = [given.program, "quantile", "-p", "50", "--column", "t", "--type", "date"]
        ours, theirs, output, rows = measure(command, DATE_QUERY, path, given.repeats)
        numpy.testing.assert_equal(datetime.datetime.fromisoformat(output.strip().rstrip("Z")), rows[0][0])
        times[f"CSV, median of timestamps, {path.stat().st_size / 1e6:.0f} MB"] = ours, theirs
    print_versions("duckdb")
    print_table(["Case", "SpiralTorch (s)", "DuckDB (s)"], ([case, *pair] for case, pair in times.items()))
    print_summary({case: theirs / ours for case, (ours, theirs) in times.items()})


if __name__ == "__main__":
    main()
