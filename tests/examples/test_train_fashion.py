# SPDX-License-Identifier: AGPL-3.0-or-later
"""train_fashion, in C and in Python, and train_autoencoder learn from some thousand pictures. ST_BUILD names the build."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD, ROOT

EXAMPLES = BUILD / "examples"
PICTURES = Path("/usr/share/datasets/fashion-mnist")


@pytest.mark.parametrize(("kind", "pictures", "least"), [("mlp", 12000, 78), ("cnn", 4000, 68), ("experts", 12000, 76)])
def test_it_learns(kind, pictures, least, tmp_path):
    if not PICTURES.is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    path = tmp_path / "network.safetensors"
    done = subprocess.run([EXAMPLES / "train_fashion", kind, "1", path], capture_output=True, text=True, timeout=900,
                          env=dict(os.environ, FASHION_PICTURES=str(pictures)))
    assert (done.returncode, done.stderr) == (0, "")
    assert float(re.search(r"epoch 1: ([0-9.]+) %", done.stdout).group(1)) >= least
    assert path.read_bytes()[8:9] == b"{"


@pytest.mark.parametrize(("name", "arguments", "least"), [("train_fashion.py", ["mlp", "1"], 72), ("train_experts.py", ["1"], 60)])
def test_it_learns_in_python(name, arguments, least):
    if not PICTURES.is_dir() or not (EXAMPLES.parent / "python/spiraltorch").is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed, or this build has no Python package")
    example = ROOT / f"examples/python/{name}"
    done = subprocess.run([sys.executable, example, *arguments], capture_output=True, text=True, timeout=900,
                          env=dict(os.environ, FASHION_PICTURES="5120", PYTHONPATH=str(EXAMPLES.parent / "python")))
    assert (done.returncode, done.stderr) == (0, "")
    assert float(re.search(r"epoch 1: .*?([0-9.]+) %", done.stdout).group(1)) >= least


def test_a_wrong_word_is_refused():
    done = subprocess.run([EXAMPLES / "train_fashion", "rnn"], capture_output=True, text=True, timeout=900)
    assert (done.returncode, done.stderr) == (2, "usage: train_fashion [--device ID] [mlp|cnn|experts] [EPOCHS] [FILE.safetensors]\n")


def test_a_sparse_dictionary_is_learned():
    if not PICTURES.is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    done = subprocess.run([EXAMPLES / "train_autoencoder", "1"], capture_output=True, text=True, timeout=900,
                          env=dict(os.environ, FASHION_PICTURES="2560"))
    assert (done.returncode, done.stderr) == (0, "")
    assert float(re.search(r"epoch 1: .* explain ([0-9.]+) %", done.stdout).group(1)) > 8, done.stdout
