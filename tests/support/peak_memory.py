# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures a process's peak memory. getrusage cannot: a child's ru_maxrss begins at the size of the test runner, which hides any growth."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

STATUS = Path("/proc/self/status")

needs_memory_use = pytest.mark.skipif("asan" in os.environ.get("LD_PRELOAD", "") or not STATUS.exists(),
                                      reason="a sanitizer distorts memory use, or the system does not report it")


def resident_bytes() -> int:
    return int(re.findall(r"VmRSS:\s*(\d+)", STATUS.read_text(encoding="utf-8"))[0]) * 1024


def peak_growth(setup: str, statements: str, *arguments: str | Path) -> int:
    """Return the bytes by which statements raise the peak memory of a new interpreter that has run setup."""
    peak = f"int(open('{STATUS}').read().partition('VmHWM:')[2].split()[0]) * 1024"
    program = f"{setup}\nbefore = {peak}\n{statements}\nprint({peak} - before)"
    return int(subprocess.check_output([sys.executable, "-c", program, *arguments], timeout=900))
