# SPDX-License-Identifier: AGPL-3.0-or-later
"""search_by_deadline.py and deadline_service.py. ST_BUILD names the build."""
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD, ROOT

PACKAGE = BUILD / "python"


@pytest.mark.skipif(not Path("/usr/share/datasets/fashion-mnist").is_dir() or not PACKAGE.is_dir(), reason="needs Fashion-MNIST and Python")
def test_with_time_enough_a_single_caller_gets_the_reranked_answer():
    said = subprocess.run([sys.executable, ROOT / "examples/python/search_by_deadline.py", "5000", "0.2"], capture_output=True, text=True,
                          timeout=900, check=True, env=dict(os.environ, PYTHONPATH=str(PACKAGE))).stdout.splitlines()
    assert "the graph" in said[2] and float(said[2].split()[-2]) > 0.9 and 0.4 < float(said[-2].split()[1]) < 0.9


@pytest.mark.skipif(not PACKAGE.is_dir(), reason="it needs the Python package")
def test_the_search_service_answers_its_load_generator(tmp_path):
    def summary(*options):
        command = [sys.executable, ROOT / "examples/python/deadline_service.py", "--requests", "20", "--rate", "100", *options]
        said = subprocess.run(command, capture_output=True, text=True, timeout=900, check=True,
                              env=dict(os.environ, PYTHONPATH=str(PACKAGE)))
        assert not said.stderr
        return {name: float(value) for name, value in (line.split(": ") for line in said.stdout.split("\n\n")[0].splitlines())}

    full, minimal = summary("--ceiling-ms", "60000", "--trace", tmp_path / "trace.json"), summary("--ceiling-ms", "0")
    assert full["requests"] == full["on time"] == full["with all stages"] == 20 and full["right first hit"] >= 18
    assert minimal["on time"] == minimal["with all stages"] == 0 and minimal["right first hit"] < full["right first hit"]
    spans = [event["name"] for event in json.loads((tmp_path / "trace.json").read_text())["traceEvents"] if event["ph"] == "X"]
    assert spans == ["run", "exact", "fuzzy", "merged", "reranked", "hits"]
