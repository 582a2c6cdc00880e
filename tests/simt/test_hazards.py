# SPDX-License-Identifier: AGPL-3.0-or-later
"""The kernels on the emulator, under a compiler like Metal's (metal_model.py) and under the order checker (order.c)."""

import json
import os
import re
import shutil
import sys
from pathlib import Path

import numpy as np
import pytest
from cli_program import run
from gpu_kernels import declared_kernels
from project_paths import BUILD, ROOT

EMULATOR = str(BUILD / "tests/simt/libsimt.so")
# The model starts once for each kernel, and a version manager's `python3` would take longer than a cached compilation.
METAL = {"ST_SIMT_COMPILER": str(ROOT / "tests/simt/metal_model.py"),
         "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
needs_clang = pytest.mark.skipif(shutil.which("clang-22") is None, reason="needs Clang (Debian: clang-22)")
HAZARDS = [pytest.param(METAL, id="metal", marks=needs_clang), pytest.param({"ST_SIMT_ORDER": "1"}, id="order")]

# Only rules pick the first three. The others search for a NaN, or serve rows beyond a binding, views and shards.
NOT_IN_THE_QUICK_CHECK = {"heap", "kway", "queue_bitonic", "nan_row", "nan_column", "pick", "view", "merge", "interpolate", "strided_copy",
                          "radix", "wide_digits"}  # CUDA runs the last two only on strided rows


def check(folder: Path, *arguments: str, status: int = 0, backend: str = "cuda", **variables: str) -> tuple[dict, str]:
    """Return the report, and the emulator's log."""
    settings = {"ST_CUDA_LIBRARY": EMULATOR, "ST_NVRTC_LIBRARY": EMULATOR, "ST_KERNEL_CACHE": "0", "ST_SELF_CHECK": "0",
                "SPIRALTORCH_HOME": str(folder / "home"), "ST_GPU_DUMP": str(folder / "dump"), **variables}
    done = run("check", backend, *arguments, "--timeout", 1500, "--json", env=settings, check=status, timeout=3000)
    return json.loads(done.out), done.err


def launched(folder: Path) -> list[str]:
    return [line.split()[0] for line in (folder / "dump/launches.txt").read_text(encoding="utf-8").splitlines()]


@pytest.mark.parametrize("hazard", HAZARDS)
def test_the_quick_check_passes_and_runs_each_default_kernel(tmp_path, hazard: dict[str, str]) -> None:
    report, _ = check(tmp_path, "--quick", **hazard)
    assert report["complete"] and {case["result"] for case in report["cases"]} == {"passed"}
    kernels = set(declared_kernels())
    ran = {name.rpartition("-")[0] for name in launched(tmp_path)}
    assert kernels - ran == NOT_IN_THE_QUICK_CHECK and {"rows", "attention", "decoding_attention"} <= ran

    named = tmp_path / "named"
    named.mkdir()
    report, _ = check(named, "--quick", "--only", "topk/lanes-bitonic", **hazard)
    assert {case["result"] for case in report["cases"]} == {"passed"} and any("queue_bitonic" in name for name in launched(named))


@pytest.mark.parametrize("hazard", HAZARDS)
def test_the_whole_check_passes(tmp_path, hazard: dict[str, str]) -> None:
    for group in "topk", "median", "sort", "compact":
        report, _ = check(tmp_path, "--only", group, **hazard)
        assert {case["result"] for case in report["cases"]} == {"passed"}


@needs_clang
@pytest.mark.parametrize("case, name", [("softmax/short", "softmax"), ("norm/layer", "a norm"), ("loss", "cross entropy")])
def test_the_self_check_refuses_row_kernels_without_atomics(tmp_path, case: str, name: str) -> None:
    report, _ = check(tmp_path, "--only", case, status=1, ST_SELF_CHECK="1", ST_SIMT_PLAIN_LOADS="1", **METAL)
    refusal, result = report["cases"]
    assert f"the rows kernel of tensors for {name} gave a wrong result" in refusal["detail"] and result["result"] == "wrong"


@pytest.mark.parametrize("case", ["topk/filter-2pass/f32", "topk/held-row", "median/bisection", "nanmedian/long", "softmax/log-long"])
def test_the_self_check_runs_the_very_kernels_once(tmp_path, case: str) -> None:
    def launches(**variables: str) -> list[str]:
        shutil.rmtree(tmp_path / "dump", ignore_errors=True)
        check(tmp_path, "--only", case, **variables)
        return [name for name in launched(tmp_path) if not name.startswith(("map", "gather"))]  # their probes have one variant

    own, with_probes = launches(), launches(ST_SELF_CHECK="1")
    assert own and sorted(with_probes) == sorted(2 * own) and launches(ST_SELF_CHECK="1") == own


@pytest.mark.parametrize("backend, variables", [("cuda", ["ST_CUDA_LIBRARY", "ST_NVRTC_LIBRARY"]), ("hip", ["ST_HIP_LIBRARY"])])
def test_the_self_check_runs_again_after_only_the_compiler_changes(tmp_path, backend: str, variables: list[str]) -> None:
    """The emulator takes its compiler's version from the name under which it is loaded."""

    def launches_and_driver(version: int) -> tuple[int, str]:
        library = tmp_path / f"libnvrtc.so.{version}"
        library.unlink(missing_ok=True)
        library.symlink_to(EMULATOR)
        shutil.rmtree(tmp_path / "dump", ignore_errors=True)

        # Only one backend may load the emulator, or the other's name for it would decide the version.
        settings = {"ST_SELF_CHECK": "1", "ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none"} | dict.fromkeys(variables, str(library))
        report, _ = check(tmp_path, "--only", "topk/held-row", backend=backend, **settings)
        assert re.fullmatch(rf"(NVRTC {version}\.\d+ for sm_\d+|HIPRTC {version}\.\d+ for gfx\S+)", report["compiler"])
        return len(launched(tmp_path)), report["device"]["driver"]

    (first, driver), (again, _), (upgraded, same_driver) = map(launches_and_driver, (12, 12, 13))
    assert first == upgraded == 2 * again > 0 and driver == same_driver


def test_the_report_says_if_the_compiler_does_not_know_the_architecture(tmp_path) -> None:
    newer, _ = check(tmp_path, "--only", "subnormal/copy", ST_SIMT_ARCHITECTURE="130")
    assert newer["compiler"].endswith(" for sm_130, through PTX for compute_120")

    older, _ = check(tmp_path, "--quick", status=1, ST_SIMT_ARCHITECTURE="60")
    (failure,) = older["cases"]
    assert failure["name"] == "open" and "has no code for" in failure["detail"]


def test_the_check_has_rows_on_both_sides_of_the_limits_of_the_list(tmp_path) -> None:
    """Two rows have a candidate too few and one has one too many, so that the fallback reads them again. If not, update LIMIT_DRAWS."""
    _, log = check(tmp_path, "--only", "topk/filter-limits", ST_SIMT_COUNTS="1")
    loaded = [int(count) for count in re.findall(r"a block of st_filter: \d+ barriers, (\d+) bytes", log)]
    assert len(loaded) == 6 and sum(count > 3 * 9001 * 4 for count in loaded) == 3


def test_a_dump_has_the_texts_and_the_parameters(tmp_path) -> None:
    check(tmp_path, "--only", "topk/filter/f32")
    (line,) = (tmp_path / "dump/launches.txt").read_text(encoding="utf-8").splitlines()
    found = re.fullmatch(r"(filter-\w{8}) workgroups 8x1 threads (\d+) parameters 8 0 8 1 0 1 5003( \d+)+", line)
    text = (tmp_path / f"dump/{found[1]}.cu").read_text(encoding="utf-8")
    assert f"WG = {found[2]}u" in text and not re.search(r"__restrict__ (scratch|values|indices|state)\b", text)


def test_a_dump_needs_a_writable_folder(tmp_path) -> None:
    settings = {"ST_CUDA_LIBRARY": EMULATOR, "ST_NVRTC_LIBRARY": EMULATOR, "ST_KERNEL_CACHE": "0", "ST_GPU_DUMP": os.devnull}
    refused = run("check", "cuda", env=settings, check=2)
    assert "ST_GPU_DUMP: cannot write" in refused.err and not refused.out
    np.save(tmp_path / "x.npy", np.ones((2, 100), "f4"))
    assert "ST_GPU_DUMP: cannot write" in run("topk", "-k", 1, "--device", "cuda", tmp_path / "x.npy", env=settings, check=1).err


def edit_before_compiling(folder: Path, old: str, new: str) -> str:
    """Return a compiler that first replaces a part of each kernel's text."""
    compiler = folder / "compiler"
    compiler.write_text(f'#!/bin/sh\nfor word; do case $word in *.cpp) sed -i "s/{old}/{new}/" "$word";; esac; done\n'
                        f'exec "{ROOT}/tests/simt/cached_compiler.sh" "$@"\n', encoding="utf-8")
    compiler.chmod(0o755)
    return str(compiler)


def test_an_index_just_beyond_an_array_is_reported(tmp_path) -> None:
    compiler = edit_before_compiling(tmp_path, "j < SUMS;", "j <= SUMS;")
    _, log = check(tmp_path, "--only", "norm/rms", status=1, ST_SIMT_COMPILER=compiler)
    assert "beyond an array's end (rows.wgsl:" in log


@pytest.mark.parametrize("case, file, word", [("topk/filter/f32", "select/filter/locate.wgsl", "return live;"),
                                              ("norm/rms", "tensor/rows.wgsl", "return total;")])
def test_a_compiler_error_names_the_file_and_its_line(tmp_path, case: str, file: str, word: str) -> None:
    """The first line follows templates in its function."""
    compiler = edit_before_compiling(tmp_path, word, "return typo;")
    lines = (ROOT / "kernels" / file).read_text(encoding="utf-8").splitlines()
    number = 1 + [line.strip() for line in lines].index(word)
    report, _ = check(tmp_path, "--only", case, status=1, ST_SIMT_COMPILER=compiler)
    assert f"{Path(file).name}:{number}:" in report["cases"][0]["detail"]
