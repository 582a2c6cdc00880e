# SPDX-License-Identifier: AGPL-3.0-or-later
"""The oldest supported versions of other libraries. docs/reference/builds.md has the same table."""
from __future__ import annotations

import functools
import re
import sys

Version = tuple[int, ...]

# By the name of the module.
MINIMUMS: dict[str, Version] = {
    "numpy": (2, 4),
    "pandas": (3, 0),
    "scipy": (1, 17),
    "torch": (2, 11),
    "astropy": (7, 2),
    "bottleneck": (1, 6),
    "dask": (2026, 1),
    "jax": (0, 9),
    "numbagg": (0, 9),
    "polars": (1, 37),
    "pyarrow": (23, 0),
    "pyspark": (4, 0),
    "skimage": (0, 26),
    "tokenizers": (0, 22),
    "xarray": (2026, 1),
}


@functools.cache
def _parse_version(text: str) -> Version:
    if text.startswith(("0+", "0.1.dev")):  # what versioneer and setuptools-scm give a checkout without tags
        return ()
    return tuple(map(int, re.findall(r"\d+", text)[:2]))


def version_text(library: str) -> str:
    """Return the whole version of an imported package."""
    return str(getattr(sys.modules.get(library), "__version__", "unknown"))


def version_of(library: str) -> Version:
    """Return the major and minor version of an imported package, or () if it has none."""
    return _parse_version(version_text(library))


def objection_to_age(library: str) -> str | None:
    """Return why an imported package is too old, or None. One without a version, as from a checkout, counts as current."""
    if not () < version_of(library) < MINIMUMS[library]:
        return None
    minimum = ".".join(map(str, MINIMUMS[library]))
    return f"{library} {version_text(library)} is installed, and SpiralTorch needs {minimum} or later"


def require_supported(library: str) -> None:
    """Raise ImportError if an imported package is too old."""
    if objection := objection_to_age(library):
        raise ImportError(f"{objection}; upgrade it", name=library)
