# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the trials of each library, with our kernels as late as CUDA allows, and as early."""

import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.parametrize("early", ["0", "1"], ids=["late", "early"])
@pytest.mark.parametrize("trials", ["jax_trials.py", "numba_trials.py", "cupy_trials.py"])
def test_trials(environment, trials, early):
    # The project's conftest.py would clear the environment.
    command = [sys.executable, "-m", "pytest", "--noconftest", "-q", Path(__file__).with_name(trials)]
    done = subprocess.run(command, env=environment | {"ST_SIMT_EARLY": early}, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
