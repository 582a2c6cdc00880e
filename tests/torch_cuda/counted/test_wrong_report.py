# SPDX-License-Identifier: AGPL-3.0-or-later
"""python -m spiraltorch --gpu-report on a driver that computes nothing."""

import os
import subprocess
import sys

import pytest


@pytest.mark.long
@pytest.mark.parametrize("self_check, result", [("0", "| WRONG on a side stream, eagerly, in a graph |"), ("1", "gave a wrong result")])
def test_it_says_that_the_results_are_wrong(torch, self_check, result):
    command = [sys.executable, "-m", "spiraltorch", "--gpu-report"]
    done = subprocess.run(command, env=os.environ | {"ST_SELF_CHECK": self_check}, capture_output=True, text=True, timeout=900)
    assert done.returncode == 1 and done.stdout.count(result) == 8 and "8 of 8 results are wrong" in done.stdout, done.stdout + done.stderr
