# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors beside PyTorch's, by random_calls.py: in a process of its own, as the switch holds for the whole process."""
import importlib.util
import pathlib
import re
import subprocess
import sys

import pytest


@pytest.mark.torch
def test_random_calls_give_what_pytorch_gives():
    if importlib.util.find_spec("torch") is None:
        pytest.skip("PyTorch is not installed")
    script = pathlib.Path(__file__).with_name("random_calls.py")
    ran = subprocess.run([sys.executable, "-W", "ignore", script, "2400"], capture_output=True, text=True, timeout=600, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    calls, *refused = map(int, re.findall(r"(\d+) (?:calls|refused)", ran.stdout))
    assert calls - sum(refused) >= 1800
