# SPDX-License-Identifier: AGPL-3.0-or-later
"""Where the tests find the repository, the build under test (ST_BUILD), its CLI (SPIRALTORCH), its compiler and the cache directory."""
import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("ST_BUILD") or ROOT / "build/release").resolve()
PROGRAM = Path(os.environ.get("SPIRALTORCH") or BUILD / "spiraltorch")
CC = os.environ.get("ST_TEST_CC") or "cc"  # for the library's own sources, which the system's compiler may be too old for
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch"
