# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch check on lavapipe, on drivers that are as inexact as real ones, and on drivers that are wrong."""

import json
import os
import pty
import re
import shlex
import signal
import subprocess

import pytest
from cli_program import PROGRAM, answer, run
from mock_drivers import faulty, inexact, needs_mock_drivers, take_dispatches
from patience import require_in_time, wait_until, with_growing_patience
from project_paths import BUILD, ROOT

pytestmark = needs_mock_drivers

EMULATOR = BUILD / "tests/simt/libsimt.so"
PATIENT = ["--timeout", 1500]

KERNELS = """filter held_row bisection queue_heap bitonic room_bitonic radix room_sort network wide_digits wide_windows
    wide_narrow wide_count wide_collect sort_count sort_scan sort_scatter band_count band_write band_room band_move band_scan
    map reduce product rows scan scatter transform_factors unfold"""


def check(*arguments: object, env: dict[str, str], status: int) -> dict:
    limit = [] if "--timeout" in arguments else PATIENT
    return json.loads(run("check", *arguments, *limit, "--json", env=env, check=status, timeout=1500).out)


def failures(report: dict) -> dict[str, dict]:
    return {case["name"]: case for case in report["cases"] if case["result"] in ("wrong", "error")}


def fallbacks(report: dict) -> list[str]:
    return [case["name"] for case in report["cases"] if case["kernel"] == "fallback"]


def fast_gpu(folder, **settings: str) -> dict[str, str]:
    """Return the variables for a hardware GPU that is known to be faster than the CPU."""
    variables = faulty(folder, hardware="1", **settings)
    gpu = answer("devices", env={**variables, "ST_DEVICE_AUTO_PRIORITIES": "cpu"})[1]
    (folder / "home").mkdir(exist_ok=True)
    costs = f"{10**13} {10**13} 0 100 {10**13} wgpu|{gpu['name']}|{gpu['driver']}"
    (folder / "home/transfer.txt").write_text(f"spiraltorch transfer 2\n{costs}\n", encoding="utf-8")
    return variables


def auto_device(variables: dict[str, str]) -> str:
    return answer("plan", "--kind", "midk", "--rows", 4096, "--cols", 1 << 16, "-k", 8, env=variables)["device"]


def test_auto_uses_a_gpu_only_between_a_whole_pass_and_a_failure(tmp_path) -> None:
    gpu = {**fast_gpu(tmp_path), "ST_SELF_CHECK": "0"}
    assert "Only a whole check" in check("--only", "subnormal", env=gpu, status=0)["auto"]
    assert auto_device(gpu) == "cpu" and "until 'spiraltorch check wgpu:0' passes" in answer("devices", env=gpu)[1]["reason"]
    assert auto_device({**gpu, "ST_DEVICE_AUTO_PRIORITIES": "wgpu,cpu"}) == "wgpu:0"
    assert "may now use it" in check("--quick", env=gpu, status=0)["auto"]
    assert auto_device(gpu) == "wgpu:0" and answer("devices", env=gpu)[1]["reason"] == ""
    updated = {**gpu, "ST_TEST_VERSION": "Mesa 99", "ST_TEST_FAULT": "crash"}
    assert auto_device(updated) == "cpu" and "its driver has changed" in answer("devices", env=updated)[1]["reason"]
    assert "skips it" in check("--only", "subnormal", env={**gpu, "ST_TEST_FAULT": "drop"}, status=1)["auto"]
    assert auto_device(gpu) == "cpu" and "its last check failed" in answer("devices", env=gpu)[1]["reason"]


@pytest.mark.parametrize("verdict", ["failed wgpu {}\n", "passed wgpu {}\tanother driver\n", ""], ids=["failed", "outdated", "unchecked"])
def test_a_gpu_without_approval_is_not_measured(tmp_path, verdict: str) -> None:
    gpu = faulty(tmp_path, hardware="1", fault="crash")
    name = answer("devices", env=gpu)[1]["name"]
    (tmp_path / "home").mkdir(exist_ok=True)
    (tmp_path / "home/gpus.txt").write_text("passed wgpu Another card\n" + verdict.format(name), encoding="utf-8")
    assert auto_device(gpu) == "cpu" and "auto skips it" in answer("devices", env=gpu)[1]["reason"]


def test_the_timeout_replaces_that_of_the_library(tmp_path) -> None:
    impatient = {**faulty(tmp_path), "ST_WGPU_TIMEOUT": "1e-9"}
    assert check("--only", "topk/filter/f32", "--timeout", 1000, env=impatient, status=0)["result"] == "passed"


@pytest.mark.skipif(not EMULATOR.exists(), reason="needs the target simt")
@pytest.mark.parametrize("compiler, status", [(str(EMULATOR), 0), ("none", 1)], ids=["usable", "without_nvrtc"])
def test_each_backend_with_a_device_is_checked(tmp_path, compiler: str, status: int) -> None:
    variables = {**fast_gpu(tmp_path), "ST_CUDA_LIBRARY": str(EMULATOR), "ST_NVRTC_LIBRARY": compiler, "ST_SELF_CHECK": "0"}
    report = check("--only", "subnormal/copy", env=variables, status=status)
    (cuda,) = report["other_devices"]
    assert (report["device"]["id"], cuda["device"]["id"], failures(report)) == ("wgpu:0", "cuda:0", {})
    assert report["result"] == cuda["result"] == ["passed", "failed"][status]
    assert ("ST_NVRTC_LIBRARY" in cuda["cases"][0]["detail"]) == (status == 1)


@pytest.mark.skipif(not EMULATOR.exists(), reason="needs the target simt")
def test_one_row_of_the_check_misleads_the_filter(tmp_path) -> None:
    """Its fallback reads the row at least three more times."""
    variables = {"ST_CUDA_LIBRARY": str(EMULATOR), "ST_NVRTC_LIBRARY": str(EMULATOR), "ST_SELF_CHECK": "0", "ST_SIMT_COUNTS": "1",
                 "SPIRALTORCH_HOME": str(tmp_path)}
    log = run("check", "cuda", "--only", "topk/filter/f32", *PATIENT, env=variables, check=0, timeout=1500).err
    loaded = [int(count) for count in re.findall(r"a block of st_filter: \d+ barriers, (\d+) bytes", log)]
    assert len(loaded) == 8 and sum(count > 3.5 * 5003 * 4 for count in loaded) == 1


def test_the_quick_check_runs_every_kernel_family_and_passes(tmp_path) -> None:
    report = check(env={**faulty(tmp_path), "ST_SELF_CHECK": "0"}, status=0)
    assert report["quick"] and any("a software adapter gets the quick check" in note for note in report["notes"])
    assert not (tmp_path / "home/gpus.txt").exists()  # a software adapter
    assert (report["result"], report["complete"], report["device"]["id"]) == ("passed", True, "wgpu:0")
    assert "Mesa" in report["device"]["driver"] and report["copy_gb_s"] > 0
    others = {case["name"]: case["result"] for case in report["cases"] if case["result"] != "passed"}
    assert others == {"sort/bitonic-long/f32": "skipped"} and fallbacks(report) == list(others)  # lavapipe ends its loops early
    assert set(take_dispatches(tmp_path)) >= set(KERNELS.split())
    cases = {case["name"]: case for case in report["cases"]}
    tiles = {name: case["kernel"] for name, case in cases.items() if name.startswith("matmul/") and "-wg" in name}
    assert len(tiles) == 7 and all(kernel == "wgpu/" + name.replace("/", "-") for name, kernel in tiles.items())
    for name in ("time/topk-8", "time/median-long-row", "time/matmul"):
        assert min(cases[name][key] for key in ("ns", "predicted_ns", "cpu_ns")) > 0


def test_a_named_case_runs_with_quick_even_if_no_default_plan_picks_it(tmp_path) -> None:
    assert [case["name"] for case in check("--quick", "--only", "topk/kway", env=faulty(tmp_path), status=0)["cases"]] == ["topk/kway/f32"]
    check("--quick", "--only", "topk/lanes-bitonic", env=faulty(tmp_path), status=0)
    assert "queue_bitonic" in take_dispatches(tmp_path)


def test_a_compiler_error_names_the_file_and_its_line(tmp_path) -> None:
    variables = {**faulty(tmp_path, fault="typo", typo="MAX_GRID - 1u"), "ST_SELF_CHECK": "0", "ST_GPU_DUMP": str(tmp_path / "dump")}
    (case,) = check("--only", "topk/filter/f32", env=variables, status=1)["cases"]
    number = 1 + (ROOT / "kernels/select/filter/locate.wgsl").read_text(encoding="utf-8").partition("MAX_GRID - 1u")[0].count("\n")
    assert f"locate.wgsl:{number} " in case["detail"] and len(list(tmp_path.glob("dump/filter-*.wgsl"))) == 1


def test_inexact_division_passes(tmp_path) -> None:
    assert len(check("wgpu", "--only", "arithmetic", env=inexact(tmp_path), status=0)["cases"]) == 4


def test_flushed_subnormals_pass_with_a_note(tmp_path) -> None:
    text = run("check", "wgpu", "--only", "subnormal", *PATIENT, env=faulty(tmp_path, fault="flush"), check=0).out
    assert "`subnormal/multiply`: subnormals are flushed to zero" in text and "| subnormal | 2 | 0 | 0 |" in text


def test_kernels_are_immune_to_a_wrong_subgroup_size(tmp_path) -> None:
    text = run("check", "--only", "topk/lanes-heap/f32", *PATIENT, env=faulty(tmp_path, fault="lanes"), check=0).out
    assert "| topk | 0 | 0 | 1 |" in text and "fallback kernels are in use, because the subgroup size varies" in text
    kernels = take_dispatches(tmp_path)
    assert "queue_heap" in kernels and kernels[-1] == "filter"


def test_a_subgroup_size_that_kernels_cannot_see_is_named(tmp_path) -> None:
    found = failures(check("--only", "topk/lanes-heap/f32", env=faulty(tmp_path, fault="hidden_lanes"), status=1))
    assert list(found) == ["self-check", "topk/lanes-heap/f32"] and "warp_heap" in found["self-check"]["detail"]


def test_a_dropped_dispatch_is_named_with_a_command_that_reproduces_it(tmp_path) -> None:
    driver = faulty(tmp_path, fault="drop", kernel="sort_scan")
    report = check("--quick", "--only", "sort", env=driver, status=1)
    found = failures(report)
    assert report["complete"] and len(report["cases"]) == 6
    assert list(found) == ["self-check", "sort/bitonic-long/f32", "sort/radix-wide/f32"]
    assert fallbacks(report) == ["sort/bitonic-long/f32"]  # lavapipe ends its loops early, and the retry uses the dropped kernel
    assert any("a case that failed did not run its own kernel" in note for note in report["notes"])

    wrong = found["sort/radix-wide/f32"]
    text = run(*shlex.split(wrong["reproduce"])[1:], *PATIENT, env=driver, check=1).out
    assert text.startswith("## spiraltorch check wgpu:0: failed") and "expected index" in text and wrong["reproduce"] in text
    assert "ST_WGPU_LIBRARY=none" in report["advice"] and report["advice"] in text


@pytest.mark.parametrize("group", ["subnormal", "time/copy", "attention", "scatter", "fft", "nanmedian"])
def test_results_that_stay_zero_do_not_pass(tmp_path, group: str) -> None:
    report = check("--only", group, env=faulty(tmp_path, fault="drop"), status=1)
    assert len(failures(report)) == len(report["cases"]) > 1 and "copy_gb_s" not in report


@pytest.mark.parametrize(
    "fault, message",
    [("hang", "hung"), ("stall", "did not finish"), ("lose", "lost"), ("crash", "crashed")],
)
@with_growing_patience
def test_a_device_that_stops_ends_with_a_report(tmp_path, fault: str, message: str, patience: int = 1) -> None:
    driver = {**faulty(tmp_path, fault=fault, kernel="team_row"), "ST_WGPU_TIMEOUT": str(2 * patience)}
    options = {"hang": ["--timeout", 5 * patience], "stall": []}.get(fault, PATIENT)
    report = json.loads(run("check", "wgpu:0", *options, "--json", env=driver, check=1).out)
    details = " ".join(case["detail"] for case in report["cases"])
    require_in_time(message in details or not ("hung" in details or "did not finish" in details))  # another step was late
    assert len(report["cases"]) == 1
    last = report["cases"][0]
    assert (report["result"], report["complete"], last["name"]) == ("failed", False, "topk/team-row/f32") and message in last["detail"]


def test_ctrl_c_during_a_hang_gives_a_report(tmp_path) -> None:
    variables, log = {**os.environ, **faulty(tmp_path, fault="hang", kernel="team_row")}, tmp_path / "dispatches"
    command = ["env", "--default-signal=INT", PROGRAM, "check", "--json", "--timeout", "600"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=variables) as process:
        wait_until(lambda: process.poll() is not None or (log.exists() and "team_row" in log.read_text(encoding="utf-8")))
        process.send_signal(signal.SIGINT)
        report = json.loads(process.communicate()[0])
    (last,) = report["cases"]
    assert (report["result"], last["result"]) == ("incomplete", "skipped")
    assert process.returncode == 130 and last["name"] == "topk/team-row/f32" and "interrupted" in last["detail"]


def test_a_terminal_shows_progress(tmp_path) -> None:
    reader, terminal = pty.openpty()
    variables = {**os.environ, **faulty(tmp_path, fault="hang")}
    with subprocess.Popen([PROGRAM, "check"], stdout=subprocess.DEVNULL, stderr=terminal, env=variables) as process:
        os.close(terminal)
        shown = os.read(reader, 4096)
        process.kill()
    os.close(reader)
    assert shown.startswith(b"\rchecking   0% [")


@pytest.mark.parametrize("driver", ["lavapipe", "minimum_limits", "no_subgroups", "inexact", "flush", "lanes"])
def test_whole_checks_pass(tmp_path, driver: str) -> None:
    settings = {"minimum_limits": {"ST_WGPU_LIMITS": "floor"}, "no_subgroups": {"ST_WGPU_SUBGROUPS": "0"}}.get(driver, {})
    variables = inexact(tmp_path) if driver == "inexact" else {**faulty(tmp_path, fault=driver), **settings}
    report = check(*(["wgpu"] if driver == "lavapipe" else ["--quick"]), env=variables, status=0)
    skipped = [case["name"] for case in report["cases"] if case["result"] == "skipped" and case["name"] not in fallbacks(report)]
    need_subgroups = ["topk/lanes-heap/f32", "topk/lanes-heap-2pass/f32"]  # no default plan picks the bitonic queue
    assert skipped == (need_subgroups if driver == "no_subgroups" else [])
