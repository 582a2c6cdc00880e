# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures how Self-Rewrite repairs a simulated service, and what it costs one that needs no repair. Prints a Markdown table.

Each mix of service.c runs three times in a round, each time in an empty configuration directory: untuned, with Self-Rewrite, and with
Self-Rewrite and a bad rule. Times are the CPU times of the calls, planning and trials included. That of the process adds the tuner's
thread. A ratio is the median over the rounds.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import print_table, progress

BAD_RULE = "soft(mk, bitonic, 8, 1)\n"

# The name, what varies, the calls and the threads.
MIXES = [
    ("fixed", "Nothing: 8 x 4,096, k = 16", 4_000, 1),
    ("width", "3,000 to 4,000 columns", 4_000, 1),
    ("width", "The same, from 8 threads", 4_000, 8),
    ("batch", "1 to 16 rows, four k", 4_000, 1),
    ("late", "One shape after 400 others", 4_000, 1),
    ("lengths", "Long and short rows in turn", 4_000, 1),
    ("slices", "24 requests, their widths, and 20% slices", 20_000, 1),
    ("mixed", "270 buckets", 20_000, 1),
    ("many", "1,600 buckets", 100_000, 1),
]
HEADER = ["Mix", "What varies", "Calls", "Untuned, µs", "Bad rule, first half", "Second half", "No rule, mean", "p99", "p99.9", "Process"]

Times = dict[str, dict[str, float]]  # by half or "process", and then by statistic


def serve(command: list[str], *, rules: str = "", is_tuned: bool = False) -> Times:
    with tempfile.TemporaryDirectory() as home:
        Path(home, "heur.kdsl").write_text(rules, encoding="utf-8")
        environment = os.environ | {"SPIRALTORCH_HOME": home, "ST_SELF_REWRITE": str(int(is_tuned)), "ST_REDIS_URL": "none"}
        times: Times = json.loads(subprocess.check_output(command, env=environment))
    return times


def measure_round(command: list[str]) -> list[float]:
    """Return the numbers of a row of the table."""
    untuned, tuned, repaired = serve(command), serve(command, is_tuned=True), serve(command, rules=BAD_RULE, is_tuned=True)
    usual = untuned["second half"]

    repair = [repaired[half]["mean"] / untuned[half]["mean"] for half in ("first half", "second half")]
    overhead = [tuned["second half"][statistic] / usual[statistic] for statistic in ("mean", "p99", "p99.9")]
    return [usual["mean"], *repair, *overhead, tuned["process"]["total"] / untuned["process"]["total"]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="service", help="the built service.c; default: on the PATH")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--mixes", nargs="+", choices=sorted({mix[0] for mix in MIXES}), help="default: all")
    arguments = parser.parse_args()

    rows: list[list[str | float]] = []
    for name, varies, calls, threads in MIXES:
        if arguments.mixes is not None and name not in arguments.mixes:
            continue
        progress(f"{name}: {varies}")
        rounds = [measure_round([arguments.program, name, str(calls), str(threads)]) for _ in range(arguments.rounds)]
        rows.append([f"`{name}`", varies, f"{calls:,}", *map(statistics.median, zip(*rounds, strict=True))])
    print_table(HEADER, rows)


if __name__ == "__main__":
    main()
