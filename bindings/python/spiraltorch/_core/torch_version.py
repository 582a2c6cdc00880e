# SPDX-License-Identifier: AGPL-3.0-or-later
"""What libraries find when they look for PyTorch after ``as_torch()``: its version and its package metadata."""
from __future__ import annotations

import importlib.metadata
import operator
import pathlib
import re
import typing

from .. import _engine

_API_VERSION = "2.16.0"  # the release of PyTorch whose behavior the tests compare with


def _release(version: object) -> tuple[int, ...]:
    """Return the major, minor and patch numbers of a version string or tuple."""
    found = re.match(r"v?(\d+)(?:\.(\d+))?(?:\.(\d+))?", ".".join(map(str, version)) if isinstance(version, tuple) else str(version))
    return tuple(int(number or 0) for number in found.groups()) if found else ()


def _by_release(compare: typing.Callable[[typing.Any, typing.Any], bool]) -> typing.Callable[[str, typing.Any], bool]:
    return lambda version, other: compare(_release(version), _release(other))


class TorchVersion(str):
    """A version string that is ordered by its numbers, so ``version >= "2.9"`` and ``version >= (2, 9)`` hold for 2.16."""

    __lt__, __le__, __gt__, __ge__ = map(_by_release, (operator.lt, operator.le, operator.gt, operator.ge))


VERSION = TorchVersion(f"{_API_VERSION}+spiraltorch.{_engine.__version__}")


class _Distribution(importlib.metadata.Distribution):
    _FILES = {"METADATA": f"Metadata-Version: 2.1\nName: torch\nVersion: {VERSION}\n", "top_level.txt": "torch\n"}

    def read_text(self, filename: str) -> str | None:
        return self._FILES.get(filename)

    def locate_file(self, path: typing.Any) -> typing.Any:
        return pathlib.Path(__file__).parents[2] / path


def find_distributions(name: str | None) -> list[importlib.metadata.Distribution]:
    """Return the metadata of "torch" for that name, or for None, which asks for all distributions."""
    return [_Distribution()] if name is None or name.lower() == "torch" else []
