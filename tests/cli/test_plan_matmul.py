# SPDX-License-Identifier: AGPL-3.0-or-later
"""Plans for matrix products, on a GPU that is only described."""

import json

import pytest
from cli_program import answer, error, run

GPU = ["--caps", "wgpu:32,sg,256"]


@pytest.fixture(autouse=True)
def state_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path / "home"))


def request(rows=64, cols=64, k=4000, kind="matmul"):
    return ["plan", "--kind", kind, "--rows", rows, "--cols", cols, "-k", k]


def tile(*arguments, rules=""):
    choice = answer(*arguments, *GPU, env={"SPIRAL_HEUR_K": rules})["choice"]
    return choice["wg"], choice["kl"], choice["ctile"]


@pytest.mark.parametrize(
    ("arguments", "kernel"),
    [
        (request(2048, 2048, 64), "128x128x8-wg256"),
        (request(512, 512, 64), "64x64x16-wg256"),  # 64 threads would be too few warps
        (request(64, 64, 64), "32x32x16-wg64"),
        ([*request(64, 64, 64), "--batch", 96], "64x64x16-wg256"),
        ([*request(64, 64, 64), "--batch", 960], "64x64x8-wg64"),
        (request(64, 64, 1 << 16), "64x64x8-wg64"),  # the pieces of long sums fill the device
        (request(1, 4096, 4096), "thin"),
        (request(0, 0, 0), "thin"),
    ],
)
def test_the_default_tile_fills_the_device(arguments, kernel):
    assert answer(*arguments, *GPU)["kernel"] == "wgpu/matmul-" + kernel


def test_candidates_and_explanation():
    assert len({found["kernel"] for found in answer(*request(), *GPU, "--candidates")}) == 7
    text = run(*request(), *GPU, "--explain", check=0).out
    assert text.startswith("matmul of 64 x 64 f32, k 4000, batch 1\n") and "a tile of 32 x 32 results" in text


def test_rules_set_the_tile():
    assert tile(*request(), rules="wg: sel(matmul, 256, keep)") == (256, 4, 16)
    assert tile(*request(), rules="wg: sel(matmul, 999, keep); kl: sel(matmul, 7, keep)") == (256, 8, 8)
    assert tile(*request(), rules="soft(kl, 8, 5, matmul && k > 1000)") == (64, 8, 16)
    assert tile(*request(), rules="soft(kl, 8, 5, matmul && k < 1000)") == (64, 4, 16)
    assert tile(*request(), rules="penalty_if(matmul && ctile == 16, 5)") == (64, 4, 8)


def test_statements_that_do_not_mention_matmul_are_skipped():
    rules = "wg: 256; soft(kl, 8, 5, k > 1)\nctile: sel(matmul, 8, keep)"
    assert tile(*request(), rules=rules) == (64, 4, 8)
    assert tile(*request(k=8, kind="topk"), rules=rules)[0] == 256
    text = run(*request(), *GPU, "--explain", check=0, env={"SPIRAL_HEUR_K": rules}).out
    assert "SPIRAL_HEUR_K:1 does not mention matmul, so it is skipped (2 skipped in all)" in text


def install(tmp_path, **fields):
    entry = {"rows": 64, "cols_min": 1, "cols_max": 999, "k_max": 9999, "sg": True, "mk": 1, "wg": 256, "kl": 8, "ctile": 8, **fields}
    (tmp_path / "table.json").write_text(json.dumps([entry]))
    run("table", tmp_path / "table.json", "--install", "--trust", check=0)


def test_an_entry_reaches_single_products_of_similar_rows(tmp_path):
    install(tmp_path, kind="matmul")
    sources = {rows: answer(*request(rows), *GPU)["source"] for rows in (15, 16, 256, 257)}
    assert sources == {15: "fallback", 16: "table", 256: "table", 257: "fallback"}
    assert tile(*request()) == (256, 8, 8)
    assert answer(*request(), *GPU, "--batch", 2)["source"] == "fallback"
    assert answer(*request(k=8, kind="topk"), *GPU)["source"] == "fallback"


def test_an_entry_of_no_kind_is_not_for_products(tmp_path):
    install(tmp_path)
    assert answer(*request(k=8, kind="topk"), *GPU)["source"] == "table"
    assert answer(*request(k=8), *GPU)["source"] == "fallback"


def test_errors(tmp_path):
    tune = ["tune", "--kinds", "matmul", "--device", "cpu", "--out", tmp_path / "tuner.json"]
    assert "only for GPUs, not for cpu" in run(*request(), "--device", "cpu").err
    assert "planned for f32" in run(*request(), *GPU, "--dtype", "f64").err
    assert "--wgsl: cannot be combined with --kind matmul" in error(*request(), *GPU, "--wgsl", status=2)
    assert "--batch: requires --kind matmul" in error(*request(k=8, kind="topk"), "--batch", 2, status=2)
    assert "--device: matmul is tuned only for GPUs" in error(*tune, status=1)
    assert "--dtypes: matmul is tuned for f32 only" in error(*tune, "--dtypes", "f16", status=2)
    assert "takes more than 256 MiB" in error(*tune, "--shapes", "64x64", "-k", 1 << 20, status=2)
    assert list(tmp_path.glob("tuner*")) == []
