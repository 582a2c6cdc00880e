# SPDX-License-Identifier: AGPL-3.0-or-later
"""The JAX example, and the benchmark's quick run, with whoever is here."""
import json
import os
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]


def test_the_jax_example():
    pytest.importorskip("jax")
    done = subprocess.run([sys.executable, str(ROOT / "examples/python/jax_topk.py")], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "JAX_PLATFORMS": "cpu"})
    assert done.returncode == 0, done.stderr
    assert "as jax.lax.top_k, also under jit, vmap and grad" in done.stdout


@pytest.mark.long
def test_the_benchmark_runs(tmp_path):
    done = subprocess.run([sys.executable, str(ROOT / "bench/python_compare.py"), "--quick", "--out", str(tmp_path)],
                          capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stderr
    found = json.loads((tmp_path / "python.json").read_text(encoding="utf-8"))
    libraries = {record["library"] for record in found["cells"]}
    assert {"spiraltorch", "numpy"} <= libraries and not found["left_out"], done.stdout
    assert all(record["ns"] > 0 for record in found["cells"]) and found["overhead_ns"]
    assert "geometric mean of the gain over numpy, best" in (tmp_path / "python.txt").read_text(encoding="utf-8")


@pytest.mark.parametrize("arguments", [["--against", "scipy"], ["--threads", "0"], ["--out", "/no/such/folder"]])
def test_the_benchmark_refuses(arguments):
    done = subprocess.run([sys.executable, str(ROOT / "bench/python_compare.py"), *arguments], capture_output=True, text=True,
                          timeout=900)
    assert done.returncode == 2 and arguments[0] in done.stderr
