# SPDX-License-Identifier: AGPL-3.0-or-later
"""The real JAX, Numba and CuPy on two emulated GPUs. Allocations, copies, streams, events and both array protocols are their own.

ST_TEST_GPU_LIBRARIES names the environment of `sh tools/get_clusters.sh gpu-libraries`. The shims must be loaded before anything else, so
test_libraries.py runs each file of trials in a process of its own.
"""

import os
import re
import subprocess
import sysconfig
from pathlib import Path

import pytest
from cuda_without_gpu import DRIVERS
from project_paths import CC, ROOT

HEADERS = Path(sysconfig.get_path("purelib"), "nvidia/cu13/include")
SOURCES = [ROOT / "tests" / name for name in ("gpu_libraries/driver_shim.c", "torch_cuda/runtime_shim.c", "support/deadline.c")]


def other_functions():
    """Return C source with a weak definition of every function of CUDA's driver and runtime."""
    driver, runtime = ((HEADERS / name).read_text(encoding="utf-8") for name in ("cuda.h", "cuda_runtime_api.h"))
    names = {*re.findall(r"CUDA(?:RT)?API\s+(cu\w+)\s*\(", driver + runtime), *re.findall(r"\b(cu\w+_v\d)\b", driver)}
    words = "abcdefghijk"  # cuLaunchKernel has the most arguments
    parameters, arguments = ", ".join(f"long {each}" for each in words), ", ".join(words)
    return f"int (*emulated_or_ignored(const char *name))({parameters});\n" + "".join(
        f'__attribute__((weak)) int {name}({parameters}) {{ return emulated_or_ignored("{name}")({arguments}); }}\n'
        for name in sorted(names | {"cuGraphInstantiateWithFlags"})
    )


@pytest.fixture(scope="session")
def environment(tmp_path_factory):
    """The variables of a process whose CUDA is the emulator."""
    packages = list(Path(os.environ.get("ST_TEST_GPU_LIBRARIES", "/nowhere")).glob("lib/python*/site-packages"))
    if not (packages and (HEADERS / "cuda.h").exists() and DRIVERS["emulator"].exists()):
        pytest.skip("needs the target simt, tests/requirements.txt, and ST_TEST_GPU_LIBRARIES=$(sh tools/get_clusters.sh gpu-libraries)")
    folder = tmp_path_factory.mktemp("cuda")
    library, others = folder / "libcudart.so.13", folder / "others.c"
    others.write_text(other_functions(), encoding="utf-8")
    options = ["-shared", "-fPIC", "-pthread", f"-Wl,-Bsymbolic,-soname,{library.name}", f"-I{ROOT}/src/backends", f"-I{ROOT}/src/core"]
    subprocess.run([CC, "-std=gnu23", *options, *SOURCES, others, "-o", library, "-ldl"], check=True, timeout=900)
    for name in ("libcuda.so.1", "libnvidia-ml.so.1"):
        (folder / name).symlink_to(library)
    return os.environ | {
        "PYTHONPATH": os.pathsep.join([str(packages[0]), os.environ["PYTHONPATH"]]),
        "LD_PRELOAD": str(library),
        "LD_LIBRARY_PATH": str(folder),
        "ST_CUDA_LIBRARY": str(DRIVERS["emulator"]),
        "ST_NVRTC_LIBRARY": str(DRIVERS["emulator"]),
        "ST_SIMT_DEVICES": "2",
        "JAX_PLATFORMS": "cuda,cpu",
        "JAX_CUDA_VISIBLE_DEVICES": "0",
        "JAX_ENABLE_X64": "1",  # converting the indices would need a kernel of JAX
        "JAX_SKIP_CUDA_CONSTRAINTS_CHECK": "1",
        "XLA_PYTHON_CLIENT_PREALLOCATE": "false",
    }
