# SPDX-License-Identifier: AGPL-3.0-or-later
"""The scripts of bench/gpu on a driver that computes nothing: they reach their end, and notice that the answers are wrong."""

import csv
import subprocess
import sys

import pytest
from project_paths import ROOT


def run(script, tmp_path, *options):
    path = tmp_path / "new folder" / "times.csv"
    done = subprocess.run([sys.executable, ROOT / "bench/gpu" / script, path, *options], capture_output=True, text=True, timeout=900)
    assert "Traceback" not in done.stderr, done.stderr
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return done, list(csv.DictReader(line for line in lines if not line.startswith("#")))


def test_a_wrong_answer_fails_the_run_and_gives_no_table(torch, tmp_path):
    done, rows = run("run.py", tmp_path, "--only", "routing/16x64/")
    assert done.returncode == 1 and "WRONG for: routing/16x64/k6/" in done.stderr and not done.stdout
    assert [(row["library"], row["check"]) for row in rows[:2]] == [("SpiralTorch", "WRONG"), ("PyTorch", "WRONG")]


@pytest.mark.long
def test_a_pattern_that_matches_nothing_is_an_error(torch, tmp_path):
    done, rows = run("run.py", tmp_path, "--only", "samplng")
    assert done.returncode == 2 and "--only: no case matches samplng" in done.stderr and not rows


@pytest.mark.long
def test_the_rules_force_different_plans(torch, tmp_path):
    _, rows = run("plans.py", tmp_path, "--only", "routing/4096x256/")
    assert [row["default"] for row in rows] == ["1"] + ["0"] * (len(rows) - 1)
    assert {"1", "2"} <= {row["mk"] for row in rows}


@pytest.mark.long
def test_the_flag_is_timed_below_its_thresholds(torch, tmp_path):
    done, rows = run("flag.py", tmp_path, "--only", "topk/float32/1x1024/")
    assert done.returncode == 1 and [(row["k"], row["check"]) for row in rows] == [("1", "WRONG"), ("50", "WRONG")]


@pytest.mark.long
def test_calls_that_the_flag_passes_on_are_marked(set_verdict, tmp_path):
    set_verdict("failed")
    done, rows = run("flag.py", tmp_path, "--only", "topk/float32/1x1024/k1/")
    assert done.returncode == 1 and [row["check"] for row in rows] == ["passed on"]


@pytest.mark.long
def test_host_arrays_are_compared_with_the_cpu(torch, tmp_path):
    done, rows = run("host_arrays.py", tmp_path, "--only", "^8x")
    assert done.returncode == 1 and "WRONG" in done.stderr and rows[0]["threads"] == "1"
