# SPDX-License-Identifier: AGPL-3.0-or-later
"""GCC 14, the oldest that the source bundle supports, because R on Windows has it."""
import shutil
import subprocess

import pytest
from project_paths import ROOT


def oldest_gcc():
    """Return its path, after installing it if need be. Skips the test if that is not possible."""
    if found := shutil.which("gcc-14"):
        return found
    if not shutil.which("micromamba"):
        pytest.skip("needs gcc-14, or micromamba to install it")
    done = subprocess.run(["sh", ROOT / "tools/get_gcc.sh", "14"], stdout=subprocess.PIPE, text=True, check=True)
    return f"{done.stdout.strip()}/gcc"
