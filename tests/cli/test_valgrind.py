# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every command runs once under Valgrind, which finds the reads of uninitialized memory that the sanitizers do not."""
import os
import re
import shutil
import subprocess
import wave

import numpy as np
import pytest
from cli_program import PROGRAM, SANITIZER, run

CASES = [
    "topk -k 2 -c x --by site --each sum log.csv",
    "bottomk -k 2 --axis 0 rows.npy -o best",
    "midk -k 1 -c x --by site --lines log.csv",
    "window --lo 1 --hi 3 --json rows.npy",
    "quantile -p 50,95 -c x --by site log.csv",
    "nearest -k 2 rows.npy rows.npy",
    "compact --lower 0.5 -c x --show site log.csv",
    "fft -c x --time t --peaks 1 log.csv",
    "fft --density tone.wav",
    "embed --epochs 2 -o places.tsv pairs.txt",
    "devices",
    "check cpu --quick --only portable/compact",
    "plan --kind topk --rows 8 --cols 4096 -k 8 --explain",
    "kdsl eval --rows 8 --cols 65536 -k 64 rules.kdsl",
    "bench --shapes 1x256 -k 4 --threads 1 --reps 1 --against none",
    "tune --shapes 1x256 -k 4 --kinds topk --dtypes f32 --threads 1 --budget 1 --out tuned.json",
    "table --installed",
    "rewrite",
    "completion bash",
    "version",
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("valgrind")
    rows = (f"202401{1 + i // 24:02}{i % 24:02},s{i % 3},{np.sin(i):.3f}\n" for i in range(60))
    (path / "log.csv").write_text("t,site,x\n" + "".join(rows))
    (path / "pairs.txt").write_text("a b\nb c\nc d\nd e\n")
    (path / "rules.kdsl").write_text("u2: c > 32768\n")
    np.save(path / "rows.npy", np.random.default_rng(0).normal(size=(6, 8)).astype("f4"))
    with wave.open(str(path / "tone.wav"), "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes((9000 * np.sin(np.arange(300))).astype("<i2").tobytes())
    return path


def test_every_command_has_a_case():
    listed = re.findall(r"(?m)^  ([a-z]+)  +\S", run("--help", check=0).out)
    assert set(listed) == {case.split()[0] for case in CASES}


@pytest.mark.skipif(shutil.which("valgrind") is None, reason="valgrind is not installed")
@pytest.mark.skipif(SANITIZER is not None, reason="valgrind cannot run a program that is built with a sanitizer")
@pytest.mark.parametrize("case", CASES, ids=lambda case: case.split()[0])
def test_no_memory_errors(case, folder):
    # Valgrind cannot decode AVX-512, and GPU drivers are not under test.
    environment = {**os.environ, "ST_CPU_DISABLE": "avx512", "SPIRALTORCH_HOME": str(folder / "state"),
                   "ST_WGPU_LIBRARY": "none", "ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none"}
    command = ["valgrind", "--quiet", "--error-exitcode=99", "--leak-check=no", "--read-inline-info=no", PROGRAM, *case.split()]
    done = subprocess.run(command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900,
                          check=False)
    assert done.returncode == 0, done.stderr
