# SPDX-License-Identifier: AGPL-3.0-or-later
"""Settings for all tests of the Python package, and for the programs that they start."""
import os

# PyTorch's OpenMP threads spin between operators. On a busy machine that makes a training loop of seconds take minutes.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")
