# SPDX-License-Identifier: AGPL-3.0-or-later
"""Formats the tables that graphs and plans print."""
from __future__ import annotations

import typing


def milliseconds(seconds: float) -> str:
    return f"{1000 * seconds:.3g}" if abs(seconds) < 0.9995 else f"{1000 * seconds:.0f}"


def table(rows: typing.Sequence[typing.Sequence[str]]) -> str:
    """Align the first and last columns to the left, and the others to the right."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join("  ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:-1], widths[1:]), row[-1]]).rstrip() for row in rows)
