# SPDX-License-Identifier: AGPL-3.0-or-later
"""Text jobs whose results a release records: every position and name of a table, in each of the forms that tools print."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from library import PROGRAM, own_environment

ROWS = [("web", 2021, 87, 1.5), ("db", 2024, 19, 7.25), ("api", 2022, 41, 3.5), ("db", 2023, 30, 9.75)]


def printed(header: str, row: str, footer: str = "") -> str:
    return header + "".join(row.format(*cells, n=n) + "\n" for n, cells in enumerate(ROWS, 1)) + footer


BORDER = "+------+------+----+------+\n"
TABLES = {
    "csv": printed("host,year,ms,load\n", "{},{},{},{}"),
    "words": printed("", "{} {} {} {}"),
    "pandas": printed("  host  year  ms  load\n", "{n} {:>4}  {}  {}  {:4}"),
    "timestamps": printed("time                 year  ms  load\n", "2026-03-0{n} 08:15:10  {1}  {2}  {3:4}"),
    "data.table": printed("          day year ms load\n", "{n}: 2024-05-06 {1} {2} {3:4}"),
    "markdown": printed("| host | year | ms | load |\n|------|------|----|------|\n", "| {:4} | {} | {} | {:4} |"),
    "psql": printed(" host | year | ms | load\n------+------+----+------\n", " {:4} | {} | {} | {:4}"),
    "mysql": printed(BORDER + "| host | year | ms | load |\n" + BORDER, "| {:4} | {} | {} | {:4} |", BORDER),
    "ruled": printed("host  year  ms  load\n----  ----  --  ----\n", "{:4}  {}  {}  {}"),
    "box": printed(
        "┌──────┬──────┬────┬──────┐\n│ host │ year │ ms │ load │\n├──────┼──────┼────┼──────┤\n",
        "│ {:4} │ {} │ {} │ {:4} │",
        "└──────┴──────┴────┴──────┘\n",
    ),
}
POSITIONS = [1, 2, 3, 4, 5, 6, -1, -2, -3, -4]
JOBS = [
    *(f"-c {column}{more}" for column in ["ms", *POSITIONS] for more in ("", " --missing any")),
    *(f"-c ms {option} {position}" for option in ("--by", "--show") for position in (1, 2, 3, -2)),
]


def result(text: str, job: str, state: Path) -> str:
    """The index or label and the value of the two largest records of each group. It is empty after an error."""
    command = [str(PROGRAM), "topk", "-k", "2", *job.split()]
    done = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", env=own_environment(state), timeout=60, check=False)
    return " ".join(done.stdout.split())


def record_lines(state: Path) -> Iterator[str]:
    """A line of JSON for each table, with the jobs that give numbers."""
    for name, text in TABLES.items():
        results = {job: found for job in JOBS if (found := result(text, job, state))}
        yield json.dumps({"name": name, "text": text, "results": results}, ensure_ascii=False)
