# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/linear_regression finds the line. ST_BUILD names the build."""
import os
import subprocess
from pathlib import Path

EXAMPLES = Path(os.environ.get("ST_BUILD", str(Path(__file__).resolve().parents[2] / "build/release"))) / "examples"


def test_the_line_is_found():
    done = subprocess.run([EXAMPLES / "linear_regression"], capture_output=True, text=True, timeout=900)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout == "y = 2.0000 x + 1.0000\nFinal MSE: 0.000000\n"
