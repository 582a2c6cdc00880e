# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hint about --cuda wgpu. tests/wgpu/renaming_driver.c presents the software adapter as a discrete GPU."""
import os
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD

from spiraltorch._core import gpu_presence

DRIVER = BUILD / "tests/librenaming_driver.so"
# Keep auto from benchmarking the device, which takes many seconds on lavapipe.
DISCRETE_GPU = {"ST_WGPU_LIBRARY": str(DRIVER), "ST_TEST_DISCRETE_GPU": "1", "ST_DEVICE_AUTO_PRIORITIES": "cpu"}
pytestmark = pytest.mark.skipif(os.environ.get("ST_TEST_WGPU") != "llvmpipe" or not DRIVER.is_file(), reason="needs lavapipe")


def ask_twice(folder: Path, environment: dict[str, str], *options: str, module: str = "torch") -> tuple[str, str]:
    """Return the output and the warnings of a script that calls is_available twice."""
    script = folder / "main.py"
    question = f"print({module}.cuda.is_available())\n"
    script.write_text(f"import {module}\n{question * 2}{module}.ones(1)\n", encoding="utf-8")  # without a tensor, it gets another hint
    launcher = ["-m", "spiraltorch", *options] if module == "torch" else []
    done = subprocess.run([sys.executable, "-W", "always", *launcher, script], capture_output=True, text=True, timeout=900, check=True,
                          env={**os.environ, "ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none", **environment})
    return " ".join(done.stdout.split()), done.stderr


def test_a_script_gets_one_hint_at_its_own_line(tmp_path: Path) -> None:
    output, warnings = ask_twice(tmp_path, DISCRETE_GPU)
    assert output == "False False" and warnings.count("python -m spiraltorch --cuda wgpu FILE.py") == 1
    assert warnings.startswith(f"{tmp_path}/main.py:2: UserWarning: There is no CUDA device, but llvmpipe")


def test_following_the_hint_silences_it(tmp_path: Path) -> None:
    assert ask_twice(tmp_path, DISCRETE_GPU, "--cuda", "wgpu") == ("True True", "")


def test_a_software_adapter_is_not_suggested(tmp_path: Path) -> None:
    assert ask_twice(tmp_path, {}) == ("False False", "")


def test_only_pytorch_scripts_get_the_hint(tmp_path: Path) -> None:
    assert ask_twice(tmp_path, DISCRETE_GPU, module="spiraltorch") == ("False False", "")


def run_as_torch(source: str, environment: dict[str, str]) -> str:
    done = subprocess.run([sys.executable, "-c", f"import spiraltorch\nspiraltorch.as_torch()\nimport torch\n{source}"], text=True,
                          capture_output=True, check=True, env={**os.environ, **environment})
    assert done.stderr == ""
    return done.stdout


@pytest.mark.skipif(gpu_presence.has_gpu_node(Path("/")), reason="this machine has a GPU")
def test_without_a_gpu_no_question_loads_a_driver() -> None:
    source = """
assert not any(each.is_available() for each in (torch.cuda, torch.backends.mps, torch.mps, torch.accelerator))
assert torch.cuda.device_count() == 0 and not torch.backends.cuda.is_built() and not torch.cuda.is_initialized()
torch.cuda.manual_seed_all(0), torch.cuda.empty_cache(), torch.cuda.get_rng_state_all()
print(open("/proc/self/maps").read())
"""
    libraries = run_as_torch(source, {"ST_WGPU_LIBRARY": ""})
    assert "libwgpu_native" not in libraries and "libvulkan" not in libraries


@pytest.mark.parametrize("node, driver, expected", [
    ("dri/renderD128", "amdgpu", True), ("dri/renderD128", None, True), ("nvidia0", None, True), ("dxg", None, True),
    ("dri/renderD128", "vmwgfx", False), ("dri/card0", "ast", False), ("null", None, False)])
def test_device_files_show_a_gpu(tmp_path: Path, node: str, driver: str, expected: bool) -> None:
    (tmp_path / "dev/dri").mkdir(parents=True)
    (tmp_path / "dev" / node).touch()
    if driver:
        device = tmp_path / "sys/class/drm" / Path(node).name / "device"
        device.mkdir(parents=True)
        (device / "driver").symlink_to(f"../drivers/{driver}")
    assert gpu_presence.has_gpu_node(tmp_path) == expected


def test_a_gpu_that_failed_its_check_is_not_offered(tmp_path: Path) -> None:
    environment = {**DISCRETE_GPU, "ST_DEVICE_AUTO_PRIORITIES": "", "SPIRALTORCH_HOME": str(tmp_path)}
    (tmp_path / "gpus.txt").write_text("failed wgpu " + run_as_torch("print(spiraltorch.devices()[1].name)", environment), encoding="utf-8")
    assert run_as_torch("print(torch.accelerator.is_available())", environment) == "False\n"
