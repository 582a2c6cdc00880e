# SPDX-License-Identifier: AGPL-3.0-or-later
"""The files that the GPU benchmarks write: CSV, after comment lines of the form `# key: value` that describe the run."""

from __future__ import annotations

import contextlib
import csv
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

OURS, PYTORCH, READ = "SpiralTorch", "PyTorch", "pure read"
EXACT, TIES, WRONG = "exact", "ties", "WRONG"  # see Reference.check


@contextlib.contextmanager
def open_results(path: Path, description: Mapping[str, str], columns: Sequence[str]) -> Iterator[Callable[..., None]]:
    """Yield a function that takes the cells of a row, and writes them at once, so that a crash loses no earlier row."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", encoding="utf-8", newline="", buffering=1) as file:
        file.writelines(f"# {key}: {value}\n" for key, value in description.items())
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(columns)
        yield lambda *cells: writer.writerow(f"{cell:.2f}" if isinstance(cell, float) else cell for cell in cells)


def read_results(path: Path) -> tuple[dict[str, str], list[dict[str, str]]]:
    """Return the description and the rows of a file."""
    lines = path.read_text(encoding="utf-8").splitlines()
    description = dict(line.removeprefix("# ").split(": ", 1) for line in lines if line.startswith("# "))
    return description, list(csv.DictReader(line for line in lines if not line.startswith("# ")))
