# SPDX-License-Identifier: AGPL-3.0-or-later
"""The cells of examples/gpu_report.ipynb, on the CUDA emulator, with fewer cases and smaller arrays, and its command without a GPU."""

import json
import os
import re
import subprocess
import sys

import pytest
from patience import wait_until
from project_paths import BUILD, ROOT

EMULATOR = BUILD / "tests/simt/libsimt.so"


@pytest.mark.skipif(not EMULATOR.exists(), reason="needs the target simt")
def test_the_cells_report_on_a_cuda_device(tmp_path) -> None:
    pytest.importorskip("spiraltorch")
    cells = json.loads((ROOT / "examples/gpu_report.ipynb").read_text(encoding="utf-8"))["cells"]
    code = "\n".join("".join(cell["source"]) for cell in cells)
    changes = {
        "SOURCE = ''": "SOURCE = 'built'",  # as the documentation workflow does
        r"assert run\('pip'.*\n.*\n.*\nassert install\(.*": "",  # the build is on the path
        "'--gpu-report'": "'version'",  # tests/torch_cuda has its tests, since it needs PyTorch's runtime
        r"OPTIONS = .*": "OPTIONS = ['--only', 'subnormal/copy']",
        r"SHAPES = .*": "SHAPES = [(300, 9)]",
    }
    for pattern, replacement in changes.items():
        code, count = re.subn(pattern, replacement, code)
        assert count == 1, pattern
    drivers = {"ST_CUDA_LIBRARY": str(EMULATOR), "ST_NVRTC_LIBRARY": str(EMULATOR), "ST_WGPU_LIBRARY": "none", "ST_HIP_LIBRARY": "none"}
    variables = {**os.environ, **drivers, "SPIRALTORCH_HOME": str(tmp_path), "PATH": f"{BUILD}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run([sys.executable, "-c", code], env=variables, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0 and len(cells) == 3, done.stderr
    assert re.search(r"^- Compiler: NVRTC 12\.\d+ for sm_\d+$", done.stdout, re.M), done.stdout
    assert "## spiraltorch check cuda:0: passed" in done.stdout and done.stdout.count("| right |") == 2, done.stdout


def test_the_first_cell_shows_that_it_is_still_building(monkeypatch) -> None:
    cells = json.loads((ROOT / "examples/gpu_report.ipynb").read_text(encoding="utf-8"))["cells"]
    definitions = "".join(cells[0]["source"]).partition("assert run('pip'")[0]
    printed = []
    names = {"input": str, "print": lambda text, **_: printed.append(text)}
    exec(definitions, names)

    def slow_pip(*arguments):
        wait_until(lambda: any("Still building" in line for line in printed))
        return 0

    monkeypatch.setitem(names, "run", slow_pip)
    assert names["install"]("package", interval=0.01) == 0 and "11 CPU minutes" in printed[0]


LAUNCH = """
import sys, types, spiraltorch.__main__ as launcher
without_gpu = types.SimpleNamespace(cuda=types.SimpleNamespace(is_available=lambda: False))
class Tensor:
    device = types.SimpleNamespace(index=0)
with_gpu = types.SimpleNamespace(
    cuda=types.SimpleNamespace(is_available=lambda: True, get_device_name=lambda: "Mock"),
    version=types.SimpleNamespace(hip=None), Tensor=Tensor, empty=lambda *_, **__: Tensor())
sys.modules["torch"] = {}
launcher._run_program = lambda: print(*sys.argv[1:])
launcher.main()
"""


@pytest.mark.parametrize(
    "module, options, printed, message",
    [
        ("None", [], "check --quick\n", "PyTorch cannot be imported"),
        ("without_gpu", [], "check --quick\n", "no PyTorch that finds"),
        ("sys.modules['spiraltorch']", [], "check --quick\n", "no PyTorch that finds"),
        ("with_gpu", [], "check --quick\n", "PyTorch's GPU, Mock, cannot be used ("),
        ("None", ["cuda:1"], "", "takes no arguments"),
    ],
)
def test_without_gpu_tensors_of_pytorch_the_command_runs_the_quick_check(module, options, printed, message) -> None:
    pytest.importorskip("spiraltorch")
    command = [sys.executable, "-c", LAUNCH.format(module), "--gpu-report", *options]
    done = subprocess.run(command, env=os.environ | {"ST_CUDA_LIBRARY": "none"}, capture_output=True, text=True, timeout=600, check=False)
    assert done.stdout == printed and done.stderr.count(message) == 1, done.stderr
