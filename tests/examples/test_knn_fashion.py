# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/knn_fashion draws pictures beside their neighbours. ST_BUILD names the build."""
import gzip
import subprocess
from pathlib import Path

import numpy as np
import pytest
from project_paths import BUILD

EXAMPLES = BUILD / "examples"
PICTURES = Path("/usr/share/datasets/fashion-mnist")


def test_the_picture(tmp_path):
    if not PICTURES.is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    path = tmp_path / "neighbours.png"
    done = subprocess.run([EXAMPLES / "knn_fashion", PICTURES, "20", path], capture_output=True, text=True, timeout=900)
    if "libpng" in done.stderr:
        pytest.skip(done.stderr)
    assert (done.returncode, done.stderr) == (0, "")
    assert f"picture:    {path}" in done.stdout
    png = path.read_bytes()
    assert png[:8] == b"\x89PNG\r\n\x1a\n" and (int.from_bytes(png[16:20], "big"), int.from_bytes(png[20:24], "big")) == (770, 700)


def test_the_saved_distances(tmp_path):
    if not PICTURES.is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    subprocess.run([EXAMPLES / "knn_fashion", "--distances", tmp_path / "d.npy", PICTURES, "2"], capture_output=True, check=True)
    with gzip.open(PICTURES / "t10k-images-idx3-ubyte.gz") as tests, gzip.open(PICTURES / "train-images-idx3-ubyte.gz") as training:
        a, b = (np.frombuffer(file.read(16 + 2 * 784)[16:], "u1").reshape(2, 784) / 255 for file in (tests, training))
    np.testing.assert_allclose(np.load(tmp_path / "d.npy")[:, :2], ((a[:, None] - b) ** 2).sum(2), rtol=1e-5)


def test_a_folder_without_them():
    done = subprocess.run([EXAMPLES / "knn_fashion", "/nowhere", "20"], capture_output=True, text=True, timeout=900)
    assert done.returncode == 1 and "/nowhere/" in done.stderr
