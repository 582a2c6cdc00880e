# SPDX-License-Identifier: AGPL-3.0-or-later
"""The C examples of tuning, stacking, an executor, the ND indexer and the causal graph print what they should."""
import os
import subprocess
from pathlib import Path

import pytest
from project_paths import BUILD

EMULATOR = BUILD / "tests/simt/libsimt.so"
SEGMENTS = [f"segment {column}: elements {8 + column} {4 + column} {column}" for column in range(4)]


def run(name: str, *arguments: str, cwd: Path | None = None, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BUILD / "examples" / name, *arguments], capture_output=True, text=True, timeout=900, check=False,
                          cwd=cwd, env={**os.environ, **variables})


def lines_of(name: str, *arguments: str, cwd: Path | None = None, **variables: str) -> list[str]:
    done = run(name, *arguments, cwd=cwd, **variables)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


def test_a_top_k_is_tuned_once_and_falls_back_to_the_cpu(tmp_path: Path) -> None:
    column = max(range(4096), key=lambda i: i * 7919 % 10007)
    stored = []
    for _ in range(2):
        for_gpu, for_cpu, ran, largest = lines_of("tuned_topk", ST_WGPU_LIBRARY="none", SPIRALTORCH_HOME=str(tmp_path))
        assert for_gpu.startswith("planned for wgpu:0: ") and for_cpu.startswith("planned for cpu: ") and ran.startswith("ran on cpu: ")
        assert largest == f"largest: {column * 7919 % 10007} in column {column}"
        stored.append((tmp_path / "tuner.findings").read_bytes())
    assert stored[0] == stored[1]


def test_a_service_repairs_its_bad_rule(tmp_path: Path) -> None:
    done = run("self_rewrite", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    (warning,) = done.stderr.splitlines()
    assert warning.startswith("spiraltorch: warning: slow rule: ./heur.kdsl:1 makes calls at least 3 times as slow")

    before, after, rule = done.stdout.splitlines()
    assert before.startswith("before: ") and after.startswith("after ") and "# learned" in rule
    (rules,) = tmp_path.glob("self_rewrite-*/heur.kdsl")
    assert rules.read_text(encoding="utf-8").splitlines() == ["soft(mk, bitonic, 8, topk)", rule]


def test_the_service_says_why_it_learns_nothing(tmp_path: Path) -> None:
    done = run("self_rewrite", cwd=tmp_path, SPIRAL_HEUR_SOFT="0")
    assert done.returncode == 1 and "no learning: SPIRAL_HEUR_SOFT" in done.stderr
    done = run("self_rewrite", "abacus:0", cwd=tmp_path)
    assert done.returncode == 1 and "abacus:0" in done.stderr


def test_stacking_removes_a_hot_pixel() -> None:
    assert lines_of("stack_frames") == ["first pixel: 4", "last pixel: 204, not 65535"]


def test_an_executor_agrees_with_the_cpu_and_rejects_other_requests() -> None:
    own, cpu, rejection = lines_of("own_executor")
    assert (own, cpu) == ("argmax: 9 at 1, nan at 2", "cpu: 9 at 1, nan at 2")
    assert rejection.startswith("k = 2: argmax finds only the top 1")


def test_the_indexer_turns_a_matrix() -> None:
    assert lines_of("strided_indexer") == SEGMENTS
    done = run("strided_indexer", "abacus:0")
    assert done.returncode == 1 and "abacus:0" in done.stderr


@pytest.mark.skipif(not EMULATOR.is_file(), reason="the GPU emulator was not built")
def test_the_indexer_on_a_gpu() -> None:
    assert lines_of("strided_indexer", "hip:0", ST_HIP_LIBRARY=str(EMULATOR)) == SEGMENTS


def test_the_causal_graph_skips_by_influence_and_by_time() -> None:
    minimum = "minimum: skipped, too little influence"
    assert lines_of("causal_graph") == ["median: 15", "tail: 40", minimum, "-- after observing that the tail takes an hour --",
                                        "median: 15", "tail: skipped, no time", minimum]
