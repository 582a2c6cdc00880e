# SPDX-License-Identifier: AGPL-3.0-or-later
"""learn_penalty and clean_labels, in C and in Python. ST_BUILD names the build."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD, ROOT


def run(language, name, *arguments):
    command = [BUILD / "examples" / name] if language == "c" else [sys.executable, ROOT / f"examples/python/{name}.py"]
    if not (command[0] if language == "c" else BUILD / "python/spiraltorch").exists():
        pytest.skip("this build does not have it")
    if name == "clean_labels" and not Path("/usr/share/datasets/fashion-mnist").is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    done = subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=900,
                          env=dict(os.environ, PYTHONPATH=str(BUILD / "python")))
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("language", ["c", "python"])
def test_a_penalty_is_learnt(language):
    rows = [[float(word) for word in line.split()] for line in run(language, "learn_penalty").splitlines()[1:]]
    assert len(rows) == 5 and all(abs(row[3] - row[4]) <= 2e-8 for row in rows)
    assert rows[-1][2] < 0.8 * rows[0][2] and abs(rows[-1][3]) < 0.01 * abs(rows[0][3])


def test_labels_are_cleaned(tmp_path):
    said = run("c", "clean_labels", "1", tmp_path / "a.png", "small")
    alone, everything, known, learnt = map(float, re.findall(r"([0-9.]+) %", said))
    assert learnt > alone and learnt - everything >= 0.9 * (known - everything) and float(said.split()[-1]) >= 0.9
    assert (tmp_path / "a.png").read_bytes()[1:4] == b"PNG"


@pytest.mark.long
def test_labels_are_cleaned_in_python(tmp_path):
    pytest.importorskip("matplotlib")
    said = run("python", "clean_labels", "1", tmp_path / "a.png", "small")
    shares = [float(each) for each in re.findall(r"([0-9.]+) %", said)]
    assert shares[0] < 50 and shares[-1] > 72 and float(said.split()[-1]) >= 0.88 and (tmp_path / "a.png").stat().st_size > 10000
