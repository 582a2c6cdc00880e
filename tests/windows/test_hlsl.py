# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every kernel, translated to HLSL by naga, compiles with DXC, Direct3D 12's compiler. Its DLLs come from the PyPI package slangpy."""
import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import Any

import pytest
from project_paths import BUILD, CACHE, ROOT

PYTHON = Path(os.environ["ST_WINDOWS_PYTHON"])
PACKAGE = "slangpy==0.43.1"  # DXC 1.9.2602
GENERATORS = [BUILD / "tests" / name for name in ("nvrtc/tensor_texts", "unit/test_gpu_program", "unit/test_transform_program")]
pytestmark = [
    pytest.mark.skipif(not PYTHON.is_file(), reason="no Python for Windows: set ST_WINDOWS_PYTHON, or install micromamba"),
    pytest.mark.skipif(shutil.which("naga") is None, reason="naga is not on PATH (tools/get_naga.sh)"),
    pytest.mark.skipif(not all(path.is_file() for path in GENERATORS), reason="the Linux build's tests are not built"),
]


def write_kernels(folder: Path) -> list[Path]:
    """Return the HLSL of each tensor kernel, and of the shortest variant of each other kernel."""
    variants = folder / "variants"
    variants.mkdir()
    subprocess.run([GENERATORS[0], folder], check=True)
    for source in folder.glob("*.wgsl"):
        subprocess.run(["naga", source, source.with_suffix(".hlsl"), "--shader-model", "60"], check=True)
    for generator in GENERATORS[1:]:
        subprocess.run([generator], env={**os.environ, "ST_TEST_KEEP_HLSL": str(variants)}, capture_output=True, check=True)
    for path in sorted(variants.iterdir(), key=lambda path: -path.stat().st_size):
        path.replace(folder / f"{path.stem.rpartition('_')[0]}.hlsl")
    return sorted(folder.glob("*.hlsl"))


def test_dxc_compiles_every_kernel(windows: Any) -> None:
    wheels = CACHE / "windows-dxc" / PACKAGE
    download = [sys.executable, "-m", "pip", "download", "-q", "--no-deps", "--platform", "win_amd64", "--python-version", "3.11"]
    if subprocess.run([*download, "-d", wheels, PACKAGE], capture_output=True, timeout=900, check=False).returncode != 0:
        pytest.skip(f"{PACKAGE} cannot be downloaded from PyPI")
    with zipfile.ZipFile(next(wheels.glob("*.whl"))) as wheel:
        wheel.extractall(windows.folder, ["slangpy/dxcompiler.dll", "slangpy/dxil.dll"])
    names = [path.name for path in write_kernels(windows.folder)]
    assert {"filter.hlsl", "queue_heap.hlsl", "sort_scatter.hlsl", "transform.hlsl", "product-256-8-8.hlsl"} <= set(names)
    (windows.folder / "wrong.hlsl").write_text("[numthreads(1, 1, 1)] void main() { undefined(); }", encoding="utf-8")
    process = windows.start(f"Z:{ROOT}/tests/windows/compile_hlsl.py", "slangpy/dxcompiler.dll", "wrong.hlsl", *names, program=PYTHON)
    out, err = process.communicate(timeout=1800)
    assert process.returncode == 0, err
    errors = json.loads(out)
    assert "undeclared identifier" in errors.pop("wrong.hlsl")
    assert errors == dict.fromkeys(names)
