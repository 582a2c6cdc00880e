# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tuning files with `mkd` 7, `portable`, which version 0.13.0 added, still open, with the same meaning. Tests that write work on copies.

The tuner and Self-Rewrite measured the top 8 of 2 x 300 float32 on the emulator of tests/simt, whose clock favored the portable radix
kernels. `kdsl fmt` wrote portable.kdsl. tests/web/tuner_page.test.mjs opens the results of the tuner page.
"""
import json
import shutil
import subprocess

import pytest

from library import PROGRAM, RELEASED, Library, answer, own_environment
from stored_files import renewed

STORED = RELEASED.parent / "14/stored"
DEVICE = "cuda SIMT software GPU software 1, CUDA 12.9 5f3a917c20d46e00"
CALL = "--kind", "topk", "--rows", 2, "--cols", 300, "-k", 8, "--threads", 1
BUCKET = {"kind": "topk", "element_bytes": 4, "threads": 1, "rows_min": 2, "rows_max": 2, "cols_min": 257, "cols_max": 512,
          "k_min": 5, "k_max": 8, "device": DEVICE}
RADIX, PORTABLE = 3, 7

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


def strategy(choice):
    return choice["mk"], choice["mkd"]


def planned(state):
    """Return the source and the strategy of the call's plan, on a GPU that is only described."""
    plan = answer(state, "plan", *CALL, "--caps", f"cuda:32,sg,1024,identity={DEVICE}")
    return plan["source"], strategy(plan["choice"])


def test_a_rule_names_the_portable_kernels(tmp_path):
    shutil.copyfile(STORED / "portable.kdsl", tmp_path / "heur.kdsl")
    assert planned(tmp_path) == ("dsl", (RADIX, PORTABLE))


# ---- the tuner -------------------------------------------------------------------------------------------------------

@needs_json
def test_an_entry_selects_the_portable_kernels(tmp_path):
    report = answer(tmp_path, "table", STORED / "tuner.json", "--install", "--trust")
    assert (report["entries"], report["unknown_fields"]) == (1, 0)
    assert planned(tmp_path) == ("table", (RADIX, PORTABLE))


@needs_json
def test_tuning_the_cpu_keeps_the_results_of_the_gpu(tmp_path):
    for name in ("tuner.json", "tuner.findings"):
        shutil.copyfile(STORED / name, tmp_path / name)
    subprocess.run([PROGRAM, *"tune --install --shapes 2x500 -k 2 --kinds topk --dtypes f32 --budget 2 --out other.json".split()],
                   cwd=tmp_path, env=own_environment(tmp_path), capture_output=True, check=True, timeout=120)

    def results(folder):
        """The lines between the first and the last, without their checksums."""
        return {line.partition(" ")[2] for line in (folder / "tuner.findings").read_text(encoding="utf-8").splitlines()[1:-1]}

    assert results(STORED) < results(tmp_path)
    entries = json.loads((tmp_path / "tuner.json").read_bytes())
    assert [strategy(entry) for entry in entries if entry["backend"] == "cuda"] == [(RADIX, PORTABLE)]


# ---- Self-Rewrite ----------------------------------------------------------------------------------------------------

@needs_json
def test_the_learned_rule_is_recognized(tmp_path):
    text = shutil.copyfile(STORED / "heur.kdsl", tmp_path / "heur.kdsl").read_text(encoding="utf-8")
    rule, = answer(tmp_path, "rewrite")["rules"]
    assert (BUCKET | {"rule": text.strip(), "pairs": 13, "gain": 0.77}).items() <= rule.items()


def test_the_learned_rule_selects_the_portable_kernels(tmp_path):
    (tmp_path / "heur.kdsl").write_text(renewed((STORED / "heur.kdsl").read_text(encoding="utf-8")), encoding="utf-8")
    assert planned(tmp_path) == ("softlogic", (RADIX, PORTABLE))


@needs_json
def test_observations_tell_portable_from_handwritten_kernels(tmp_path):
    report = answer(tmp_path, "rewrite", "--dry-run", STORED / "observations.ndjson")
    assert report["broken_lines"] == 0 and all(BUCKET.items() <= trial.items() for trial in report["trials"])
    trials = {strategy(trial["challenger"]): (trial["pairs"], trial["wins"], trial["outcome"]) for trial in report["trials"]}
    assert (len(trials), trials[RADIX, 0], trials[RADIX, PORTABLE]) == (7, (2, 0, "open"), (13, 13, "won"))
