# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs gradient_checkpointing.py, which needs no download."""
import subprocess
import sys
from pathlib import Path


def test_checkpointing_changes_no_gradient(site_packages):
    program = Path(__file__).with_name("gradient_checkpointing.py")
    done = subprocess.run([sys.executable, "-m", "spiraltorch", program], capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count("gradients agree") == 24
