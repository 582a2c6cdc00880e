# SPDX-License-Identifier: AGPL-3.0-or-later
"""The verdict of a trial, which version 0.9.0 began to store, keeps its meaning. Its name ties it to the release that wrote it.

The file is from a made-up scikit-image 0.99, whose median was right for images and wrong for volumes.
"""
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from library import RELEASED, own_environment

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

VERDICT = RELEASED.parent / "10/stored/trial-0.9.0-skimage-0.99.0.json"
# They write nothing, so an output of 1 comes from a hook.
KERNELS = """
def _median(image, footprint, mask, out, shift_x, shift_y, n_bins): pass
def _median_3D(image, footprint, mask, out, shift_x, shift_y, shift_z, n_bins): pass
"""
PROGRAM = """
import sys, numpy as np, spiraltorch
from skimage.filters.rank import generic_cy
sys.frozen = True  # so that no new trial starts
image, volume = np.zeros((32, 32, 1), "u1"), np.zeros((32, 32, 32, 1), "u1")
with spiraltorch.accelerate():
    generic_cy._median(np.ones((32, 32), "u1"), np.ones((3, 3), "u1"), None, image, 0, 0, 256)
    generic_cy._median_3D(np.ones((32, 32, 32), "u1"), np.ones((3, 3, 3), "u1"), None, volume, 0, 0, 0, 256)
print(image.max(), volume.max())
"""


@pytest.mark.parametrize(("writer", "outputs"), [(st.__version__, "1 0"), ("0.0.1", "0 0")], ids=["this release", "another"])
def test_a_verdict_admits_the_hooks_that_passed_in_its_release(writer: str, outputs: str, tmp_path: Path) -> None:
    (tmp_path / "skimage/filters/rank").mkdir(parents=True)
    (tmp_path / "skimage/__init__.py").write_text("__version__ = '0.99.0'", encoding="utf-8")
    (tmp_path / "skimage/filters/rank/generic_cy.py").write_text(KERNELS, encoding="utf-8")
    shutil.copyfile(VERDICT, tmp_path / VERDICT.name.replace("0.9.0", writer))
    done = subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, env=own_environment(tmp_path), capture_output=True, text=True,
                          check=False, timeout=600)
    assert done.stdout.strip() == outputs, done.stderr
