# SPDX-License-Identifier: AGPL-3.0-or-later
"""The engine returns the recorded results on this system, and ST_TEST_SEED seeds the randomized checks."""
import os
import re
import subprocess
from pathlib import Path

import pytest
from project_paths import BUILD

HERE = Path(__file__).resolve().parent
PROGRAMS = BUILD / "tests/property"
RECORDED = (HERE / "rank_hash.txt").read_text(encoding="utf-8").strip()


def run(program, *arguments, seed="7"):
    return subprocess.run([PROGRAMS / program, *arguments], env={**os.environ, "ST_TEST_SEED": seed},
                          capture_output=True, text=True, timeout=900, check=False)


def hash_of(*arguments):
    done = run("rank_check", "--hash", "--configs", "20", *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return re.search(r"^hash ([0-9a-f]{16})$", done.stdout, re.M).group(1)


def test_every_instruction_set_gives_the_recorded_hash():
    done = run("rank_check", "--hash", RECORDED)
    assert done.returncode == 0 and f"hash {RECORDED}\n" in done.stdout, done.stdout + done.stderr


def test_the_hash_depends_on_the_data_and_not_on_the_instruction_set():
    lowest = next(isa for isa in ("portable", "sse42", "neon", "avx2", "avx512")  # a smaller build leaves some out
                  if "has no" not in run("rank_check", "--configs", "1", "--isa", isa).stderr)
    assert hash_of() == hash_of("--isa", lowest) == hash_of("--seed", "1") != hash_of("--seed", "2")


def test_another_hash_fails():
    done = run("rank_check", "--configs", "20", "--hash", RECORDED)
    assert done.returncode == 1 and f"FAILED: the expected hash is {RECORDED}" in done.stdout


@pytest.mark.parametrize("program", ["rank_check", "chooser_check"])
def test_the_default_seed_comes_from_the_environment(program):
    assert run(program, "--configs", "1").stdout.startswith("seed 7,")
    assert run(program, "--configs", "1", "--seed", "8").stdout.startswith("seed 8,")
    for seed in ("-1", "7x", str(2**64)):
        done = run(program, "--configs", "1", seed=seed)
        assert done.returncode == 2 and "ST_TEST_SEED must be" in done.stderr
