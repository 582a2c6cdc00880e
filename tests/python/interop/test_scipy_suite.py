# SPDX-License-Identifier: AGPL-3.0-or-later
"""SciPy's own tests of its transforms, with spiraltorch.fft as their backend."""
import importlib.util
import re
import subprocess
import sys

import pytest

pytest.importorskip("scipy.fft")

# test_multiprocess compares the last digits with those of a process that has no backend.
PROGRAM = """
import sys, pytest, scipy.fft, spiraltorch
scipy.fft.set_global_backend(spiraltorch.fft)
sys.exit(pytest.main(["-q", "-p", "no:cacheprovider", "--pyargs", *sys.argv[1:], "-k", "not test_multiprocess"]))
"""


def test_the_tests_of_scipy_pass(tmp_path):
    names = [name for name in ("scipy.fft.tests.test_basic", "scipy.fft.tests.test_numpy") if importlib.util.find_spec(name)]
    if not names:
        pytest.skip("SciPy is installed without its tests")
    kernels = "_pocketfft" if importlib.util.find_spec("scipy.fft._pocketfft") else "_duccfft"  # from SciPy 1.18
    names.append(f"scipy.fft.{kernels}.tests.test_basic")
    done = subprocess.run([sys.executable, "-c", PROGRAM, *names], capture_output=True, text=True, timeout=600, cwd=tmp_path)
    assert done.returncode == 0 and int(re.findall(r"(\d+) passed", done.stdout)[-1]) > 100, done.stdout[-4000:]
