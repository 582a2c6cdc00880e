# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch check on the CPU, and without a usable device. tests/wgpu/test_check_command.py has the GPUs."""

import json
import re

import pytest
from cli_program import answer, error, run

STATISTICS = {"quantile", "rank", "group", "rolling", "filter", "robust", "clip"}


def cpu_instruction_set(disabled: str) -> str:
    plan = answer("plan", "--kind", "topk", "--rows", 1, "--cols", 1000, "-k", 10, env={"ST_CPU_DISABLE": disabled})
    return plan["kernel"].split("/")[1]


def test_every_instruction_set_is_checked() -> None:
    variables = {"ST_CPU_DISABLE": "", "ST_WARNINGS": "stderr", "SPIRAL_HEUR_K": "mk: bitonic"}
    done = run("check", "cpu", "--quick", "--json", env=variables, timeout=600, check=0)
    assert "slow rule" not in done.err
    report = json.loads(done.out)
    assert (report["result"], report["complete"], report["device"]["id"]) == ("passed", True, "cpu")
    assert {case["result"] for case in report["cases"]} == {"passed"}
    expected = {cpu_instruction_set(disabled) for disabled in ("", "avx512", "avx2", "avx2,neon")}
    assert {case["name"].split("/")[0] for case in report["cases"]} == expected | {"time"}
    for name in expected:
        cases = [case for case in report["cases"] if case["name"].startswith(name + "/")]
        assert {case["kernel"].split("/")[1] for case in cases if case["kernel"]} == {name}
        assert {case["name"].split("/")[1] for case in cases} >= {"topk", "median", "sort", "matmul", "arithmetic", "reduce", "nan"}
        assert {case["name"].split("/")[1] for case in cases} >= STATISTICS
    assert {case["kernel"] for case in report["cases"] if case["name"].startswith("time/median")} == {"st_quantiles"}
    assert all(case["ns"] > 0 for case in report["cases"] if case["name"].startswith("time/")) and report["copy_gb_s"] > 0


@pytest.mark.parametrize("group", sorted(STATISTICS))
def test_statistics_pass_in_every_dtype(group: str) -> None:
    cases = answer("check", "cpu", "--only", f"{cpu_instruction_set('')}/{group}", env={"ST_CPU_DISABLE": ""})["cases"]
    assert {case["result"] for case in cases} == {"passed"}
    assert {case["name"].split("/")[-1] for case in cases} == {"f32", "f64", "i16", "u8", "i64"}


def test_only_runs_a_case_or_a_group() -> None:
    names = [case["name"] for case in answer("check", "cpu", "--only", "portable/topk/radix")["cases"]]
    assert names == [f"portable/topk/radix/{dtype}" for dtype in ("f32", "f64", "bf16", "u8", "i64")]
    names = [case["name"] for case in answer("check", "cpu", "--only", "nan/log")["cases"]]
    assert "portable/nan/log" in names and all(name.endswith("/nan/log") for name in names)
    assert "--only portable/top: cpu has no such case" in error("check", "cpu", "--only", "portable/top", status=2)


def test_the_markdown_report() -> None:
    done = run("check", "cpu", "--quick", "--only", "time/topk-8", check=0)
    assert done.err == "" and done.out.startswith("## spiraltorch check cpu: passed\n")
    assert f"spiraltorch {answer('version')['version']}" in done.out and "| time | 1 | 0 | 0 |" in done.out
    assert re.search(r"^\| topk-8 \| \d+ x 16384 \| cpu/\S+ \| [\d.]+ \| [\d.]+ \| \| [\d.]+ GB/s \|", done.out, re.M)


@pytest.mark.parametrize("arguments, status", [(["wgpu"], 1), (["--only", "portable/nan/log"], 0)], ids=["named", "default"])
@pytest.mark.parametrize("file", ["libwgpu_native.so", ""], ids=["file", "folder"])
def test_a_missing_gpu_is_explained_without_paths(tmp_path, file: str, arguments: list[str], status: int) -> None:
    library = tmp_path / "Ada King Lovelace" / file
    missing = {"ST_WGPU_LIBRARY": str(library), "ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none"}
    reason = next(device["reason"] for device in answer("devices", env=missing) if device["id"] == "wgpu:0")
    for form in ([], ["--json"]):
        text = run("check", *arguments, *form, env=missing, check=status).out
        assert "wgpu:0" in text and reason.split()[0] in text and ("no hardware GPU was found" in text) == (status == 0)
        assert not any(part in text for part in ("Ada", "King", "Lovelace", str(tmp_path), tmp_path.name))


def test_the_report_and_explanations_say_how_auto_gets_a_gpu(tmp_path) -> None:
    assert run("check", "cpu", "--only", "portable/nan/log", check=0).out.endswith("uses a GPU only after it has passed this check.\n")
    plan = ["plan", "--kind", "topk", "--rows", 1, "--cols", 1000, "-k", 10, "--explain"]
    for priorities in ("", "cpu"):
        text = run(*plan, env={"SPIRALTORCH_HOME": str(tmp_path), "ST_DEVICE_AUTO_PRIORITIES": priorities}, check=0).out
        assert ("  auto       considers no GPU until 'spiraltorch check' passes" in text) == (priorities == "")


def test_an_invalid_self_check_setting_is_an_error() -> None:
    assert 'ST_SELF_CHECK is "maybe"' in error("devices", env={"ST_SELF_CHECK": "maybe"}, status=2)
