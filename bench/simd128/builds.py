# SPDX-License-Identifier: AGPL-3.0-or-later
"""Builds what the 128-bit SIMD benchmark runs: the library, the benchmark program, and the QEMU plugin."""
from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path

from report import ROOT, progress

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch"
ON_ARM = platform.machine() in {"aarch64", "arm64"}
CROSS_PREFIX = "aarch64-linux-gnu-"
PACKAGES = {f"{CROSS_PREFIX}gcc": "gcc-aarch64-linux-gnu", f"{CROSS_PREFIX}g++": "g++-aarch64-linux-gnu", "qemu-aarch64": "qemu-user",
            "cc": "gcc", "c++": "g++", "cmake": "cmake"}


def execute(*command: str | Path, stdin: str = "") -> str:
    """Return a command's standard output. If it fails, exit with its messages."""
    program = str(command[0])
    if not shutil.which(program):
        sys.exit(f"{program} is missing" + (f"; Debian has it in {PACKAGES[program]}" if program in PACKAGES else ""))
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}\nfailed with status {done.returncode}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


def install_highway(cross: bool) -> Path:
    """Return the prefix of conda-forge's Highway, for AArch64 Linux or for this machine. bench/setup.sh shares the x86-64 one."""
    version = "1.3.0" if cross or ON_ARM else "1.4.0"
    prefix = CACHE / (f"libhwy-{version}-linux-aarch64" if cross else f"libhwy-{version}")
    if not (prefix / "include/hwy").is_dir():
        if not shutil.which("micromamba"):
            sys.exit("Highway is installed with micromamba, which is missing. Give --highway PREFIX (1.2 or later), or --highway none.")
        target = ["--platform", "linux-aarch64"] if cross else []
        execute("micromamba", "create", "-q", "-y", "-p", prefix, *target, "-c", "conda-forge", f"libhwy={version}")
    return prefix


def build_library(name: str, target: str, *options: str) -> Path:
    """Build a library without optional components in build/simd128/NAME, and return that folder."""
    folder = Path(ROOT, "build/simd128", name)
    progress(f"Building the library in {folder}")
    execute("cmake", "-S", ROOT, "-B", folder, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release", "-DST_COMPONENTS=none", "-DST_BUILD_TESTS=OFF",
            "-DST_JANSSON=OFF", "-DST_LIBURING=OFF", "-DST_MPI=OFF", "-DST_PICTURE=OFF", "-DST_UNPACK=OFF", *options)
    execute("cmake", "--build", folder, "--target", target)
    return folder


def build_native_library() -> Path:
    folder = build_library("native", "spiraltorch_shared", f"-DST_ISAS={'portable,neon' if ON_ARM else 'sse42,avx2'}")
    return folder / ("libspiraltorch.dylib" if sys.platform == "darwin" else "libspiraltorch.so")


def build_aarch64_library(compiler: str) -> Path:
    """Cross-build the static library with Debian's "clang", or with "zig" as tools/build_wheels.sh does."""
    options = [f"-DCMAKE_TOOLCHAIN_FILE={ROOT}/cmake/aarch64.cmake"]
    if compiler == "zig":
        zig = execute("sh", ROOT / "tools/get_zig.sh").splitlines()[-1]
        options = [f"-DCMAKE_TOOLCHAIN_FILE={ROOT}/cmake/zig.cmake", f"-DST_ZIG={zig}", "-DST_ZIG_TARGET=aarch64-linux-gnu.2.17"]
    return build_library(compiler, "spiraltorch_static", "-DST_ISAS=neon", *options) / "libspiraltorch.a"


def build_program(folder: Path, *, cross: bool = False, static_library: Path | None = None, highway: Path | None = None) -> Path:
    """Compile workloads.c into `folder`. Without a static library, the program loads shared ones."""
    c_compiler, cxx_compiler = (f"{CROSS_PREFIX}gcc", f"{CROSS_PREFIX}g++") if cross else ("cc", "c++")
    defines: list[str] = []
    inputs: list[str | Path] = [folder / "workloads.o"]
    if static_library:
        defines.append("-DLINKED")
        inputs += [static_library, "-lm", "-pthread"]
    if highway:
        defines.append("-DWITH_HIGHWAY")
        target = [] if cross or ON_ARM else ["-msse4.2", "-maes", "-mpclmul"]  # what Highway calls SSE4
        execute(cxx_compiler, "-std=c++17", "-O3", *target, "-DHWY_SHARED_DEFINE", f"-I{highway}/include", "-c", HERE / "highway.cpp",
                "-o", folder / "highway.o")
        inputs += [folder / "highway.o", f"-L{highway}/lib", f"-Wl,-rpath,{highway}/lib", "-lhwy_contrib", "-lhwy"]
    execute(c_compiler, "-std=gnu2x", "-O2", *defines, f"-I{ROOT}/include", "-c", HERE / "workloads.c", "-o", folder / "workloads.o")
    static = ["-static"] if cross and not highway else []  # QEMU names only the functions of the program itself
    execute(cxx_compiler if highway else c_compiler, *static, *inputs, "-ldl", "-o", folder / "workloads")
    return folder / "workloads"


def build_plugin(folder: Path) -> Path:
    execute("cc", "-O2", "-fPIC", "-shared", HERE / "qemu_plugin.c", "-o", folder / "plugin.so")
    return folder / "plugin.so"
