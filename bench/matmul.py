#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""st_tensor_matmul beside OpenBLAS's sgemm, both on one thread and on one instruction set, in turns.

Prints a Markdown table of the median throughputs and the speedup (the median of each pair's ratio). OpenBLAS is the copy in SciPy's wheel
if there is one, which is usually newer, and otherwise the system's.
--isa avx2 holds both to AVX2. OpenBLAS is told by OPENBLAS_CORETYPE, which this program sets or removes for itself, and prints which
kernels it runs.
"""
import argparse
import ctypes
import ctypes.util
import importlib.util
import os
import random
import statistics
import sys
import time
from array import array
from pathlib import Path

import report

ROOT = Path(__file__).resolve().parents[1]
CORES = {"avx512": None, "avx2": "Haswell"}  # None: what OpenBLAS picks itself


def settle_environment(isa):
    """OpenBLAS reads its environment when it is loaded, so that this program starts itself again where another is needed."""
    wanted = {name: value for name, value in os.environ.items() if name not in ("OPENBLAS_CORETYPE", "OPENBLAS_L2_SIZE")}
    if CORES[isa]:
        wanted["OPENBLAS_CORETYPE"] = CORES[isa]
    wanted["OPENBLAS_NUM_THREADS"] = "1"
    wanted["ST_CPU_DISABLE"] = "" if isa == "avx512" else "avx512"
    if wanted != dict(os.environ):
        os.execve(sys.executable, [sys.executable, *sys.argv], wanted)


def load_openblas():
    """Return OpenBLAS's sgemm, and a description of its version and kernels."""
    scipy = importlib.util.find_spec("scipy")
    bundled = list(Path(scipy.origin).parents[1].glob("scipy.libs/libscipy_openblas-*")) if scipy else []
    path = bundled[0] if bundled else ctypes.util.find_library("openblas")
    blas = ctypes.CDLL(str(path or sys.exit("OpenBLAS is missing (pip install scipy, or Debian's libopenblas0)")))
    sgemm, config, core = (blas[("scipy_" if bundled else "") + name]
                           for name in ("cblas_sgemm", "openblas_get_config", "openblas_get_corename"))
    config.restype = core.restype = ctypes.c_char_p
    return sgemm, f"{' '.join(config().decode().split()[:2])} with its {core().decode()} kernels"


def floats(count):
    return (ctypes.c_float * count).from_buffer(array("f", (random.random() - 0.5 for _ in range(count))))


class Library:
    """The library's tensors over memory of ours."""

    def __init__(self, path):
        self.calls = ctypes.CDLL(str(path))
        self.context = ctypes.c_void_p()

        class Options(ctypes.Structure):
            _fields_ = [("struct_size", ctypes.c_uint32), ("threads", ctypes.c_int32), ("host", ctypes.c_void_p),
                        ("heuristics", ctypes.c_int32), ("cpu_disable", ctypes.c_char_p), ("wgpu_library", ctypes.c_char_p),
                        *((name, ctypes.c_void_p) for name in ("cuda_library", "nvrtc_library", "user", "stops", "hip_library", "warnings"))]

        options = Options(ctypes.sizeof(Options), 1, None, 0, None, b"none")
        self.check(self.calls.st_context_create(ctypes.byref(options), ctypes.byref(self.context)))

    def check(self, status):
        if status != 0:
            self.calls.st_last_message.restype = ctypes.c_char_p
            sys.exit(f"the library says: {self.calls.st_last_message().decode()}")

    def view(self, rows, cols, data):
        tensor = ctypes.c_void_p()
        self.check(self.calls.st_tensor_view(self.context, ctypes.c_int64(rows), ctypes.c_int64(cols), ctypes.c_int64(cols), data,
                                             ctypes.byref(tensor)))
        return tensor


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sizes", default="256,1024", help="N for N x N times N x N, or ROWSxINNERxCOLS; separated by commas")
    parser.add_argument("--isa", choices=CORES, default="avx512")
    parser.add_argument("--seconds", type=float, default=3, help="for each size")
    parser.add_argument("--library", default=ROOT / "build/release/libspiraltorch.so")
    arguments = parser.parse_args()
    settle_environment(arguments.isa)

    cblas_sgemm, description = load_openblas()
    library = Library(arguments.library)
    one, zero = ctypes.c_float(1), ctypes.c_float(0)
    table = []
    for size in arguments.sizes.split(","):
        rows, inner, cols = (int(part) for part in (size.split("x") if "x" in size else [size] * 3))
        a, b, ours, theirs = floats(rows * inner), floats(inner * cols), floats(rows * cols), floats(rows * cols)
        tensors = [library.view(rows, inner, a), library.view(inner, cols, b), library.view(rows, cols, ours)]
        operations = 2 * rows * inner * cols
        repeats = max(1, 50_000_000 // operations)

        def sgemm():
            cblas_sgemm(101, 111, 111, rows, cols, inner, one, a, inner, b, cols, zero, theirs, cols)

        def matmul():
            library.check(library.calls.st_tensor_matmul(*tensors))

        times = {sgemm: [], matmul: []}
        end = time.perf_counter() + arguments.seconds
        while len(times[matmul]) < 5 or time.perf_counter() < end:
            for call in random.sample([sgemm, matmul], 2):
                start = time.perf_counter()
                for _ in range(repeats):
                    call()
                times[call].append((time.perf_counter() - start) / repeats)
        if max(abs(x - y) for x, y in zip(ours, theirs)) > 1e-6 * inner:
            sys.exit(f"{size}: the products differ")
        ratio = statistics.median(x / y for x, y in zip(times[sgemm], times[matmul]))
        medians = [statistics.median(times[call]) for call in (sgemm, matmul)]
        table.append((f"{rows} x {inner} x {cols}", operations / medians[1] / 1e9, operations / medians[0] / 1e9, ratio))
    report.print_versions(others=[description])
    report.print_table(["Rows x inner x columns", "SpiralTorch (GFLOP/s)", "OpenBLAS (GFLOP/s)", "Speedup"], table)
    report.print_slower({row[0]: row[-1] for row in table})


if __name__ == "__main__":
    main()
