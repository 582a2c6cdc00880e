# SPDX-License-Identifier: AGPL-3.0-or-later
"""Markdown output shared by the benchmark scripts. Every function that prints ends its output with a blank line.

A speedup is the best peer's time divided by SpiralTorch's, so a value below 1 means that the peer is faster.
"""
from __future__ import annotations

import importlib.metadata
import math
import platform
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from statistics import geometric_mean

__all__ = ["ROOT", "Cell", "describe_processor", "geometric_mean", "number", "print_slower", "print_summary", "print_table",
           "print_versions", "progress", "project_version"]

ROOT = Path(__file__).resolve().parent.parent
Cell = str | float | None
Speedups = Mapping[str, float] | Iterable[tuple[str, float]]  # by the name of the case
MISSING = "-"


def number(value: float | None) -> str:
    """Format a measurement: 0.012, 0.98, 1.23, 12.3, 123, 1,235. None and NaN give a dash."""
    if value is None or not math.isfinite(value):
        return MISSING
    if value == 0:
        return "0"
    digits = 3 if abs(value) >= 0.995 else 2
    exponent = int(f"{value:.{digits - 1}e}".partition("e")[2])
    return f"{value:,.{max(digits - 1 - exponent, 0)}f}"


def format_cell(cell: Cell) -> str:
    if isinstance(cell, str):
        return cell.replace("|", "\\|")
    return f"{cell:,}" if isinstance(cell, int) else number(cell)


def print_table(header: Sequence[str], rows: Iterable[Sequence[Cell]]) -> None:
    """Print a table. Floats go through `number`, and ints are exact. Columns without text are aligned to the right."""
    table = [list(row) for row in rows]
    if any(len(row) != len(header) for row in table):
        raise ValueError(f"every row needs {len(header)} cells: {', '.join(header)}")
    rule = ["---" if any(isinstance(row[column], str) for row in table) else "--:" for column in range(len(header))]
    lines = [f"| {' | '.join(map(format_cell, row))} |" for row in [header, *table]]
    print(lines[0], f"|{'|'.join(rule)}|", *lines[1:], "", sep="\n", flush=True)


def as_pairs(cases: Speedups) -> list[tuple[str, float]]:
    return list(cases.items() if isinstance(cases, Mapping) else cases)


def print_slower(cases: Speedups, limit: int = 8) -> None:
    """Name the cases whose speedup is below 1, worst first, and count those beyond `limit`."""
    slower = sorted(((name, speedup) for name, speedup in as_pairs(cases) if speedup < 1), key=lambda case: case[1])
    names = [f"{name} ({number(min(speedup, 0.99))}x)" for name, speedup in slower[:limit]]
    if len(slower) > limit:
        names.append(f"and {len(slower) - limit} more")
    print(f"A peer is faster in: {'; '.join(names)}.\n" if slower else "No peer is faster in these cases.\n", flush=True)


def print_summary(cases: Speedups) -> None:
    """Print the geometric mean and the range of the speedups, followed by `print_slower`."""
    pairs = as_pairs(cases)
    speedups = [speedup for _, speedup in pairs]
    print(f"Speedup over the best peer: geometric mean {number(geometric_mean(speedups))}x, "
          f"from {number(min(speedups))}x to {number(max(speedups))}x.")
    print_slower(pairs)


def print_versions(*distributions: str, others: Iterable[str] = ()) -> None:
    """Print the versions of PyPI distributions, and `others` such as "FFTW 3.3.10". Exit if a distribution is missing."""
    try:
        versions = [f"{name} {importlib.metadata.version(name)}" for name in distributions]
    except importlib.metadata.PackageNotFoundError:
        sys.exit(f"a peer is missing: pip install {' '.join(distributions)}")
    print(f"Peers: {', '.join([*versions, *others])}.\n", flush=True)


def progress(text: str) -> None:
    """Print a line that is not part of the results."""
    print(text, file=sys.stderr, flush=True)


def project_version() -> str:
    return str(re.findall(r"^project\(spiraltorch VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8"), re.M)[0])


def describe_processor() -> str:
    """Return the CPU model, with its widest SIMD extension on x86-64."""
    path = Path("/proc/cpuinfo")
    cpuinfo = path.read_text(encoding="utf-8") if path.exists() else ""
    model = re.search(r"^model name\s*: (.+)$", cpuinfo, re.M)
    simd = next((f" ({name})" for flag, name in (("avx512bw", "AVX-512"), ("avx2", "AVX2")) if flag in cpuinfo.split()), "")
    return (model[1].strip() if model else platform.machine()) + simd
