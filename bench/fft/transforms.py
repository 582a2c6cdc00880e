#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks spiraltorch.fft against scipy.fft (pocketfft) and FFTW's measured plans, in interleaved runs on one thread.

Prints the median time for 28 transforms: large batches, long signals, a prime length, 2-D and 3-D, and a strided axis. SpiralTorch and
SciPy are called from Python and allocate each result; FFTW writes to preallocated arrays. Every result is checked against SciPy's.

FFTW is skipped if it is not installed (Debian: libfftw3-3). Its planning takes a minute or two; --wisdom caches the plans for later runs.

With --from-c, compiles beside_fftw.c and prints its times for short transforms instead. This needs libfftw3-dev and the shared library.
"""
import argparse
import ctypes
import ctypes.util
import math
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import scipy.fft
from report import geometric_mean, number, print_summary, print_table, print_versions

import spiraltorch.fft

ROOT = Path(__file__).resolve().parents[2]
CELLS = [((64, 512), (1,)), ((4, 16384), (1,)), ((1 << 20,), (0,)), ((100003,), (0,)), ((512, 512), (0, 1)),
         ((128, 128, 128), (0, 1, 2)), ((4096, 256), (0,))]


class Dimension(ctypes.Structure):
    """fftw_iodim of FFTW's reference: a length, and the strides of the input and of the output."""
    _fields_ = [("length", ctypes.c_int), ("input", ctypes.c_int), ("output", ctypes.c_int)]


class FFTW:
    """Plans for one precision, forward transforms alone."""

    def __init__(self, is_double: bool, wisdom: str | None) -> None:
        self.prefix, self.wisdom = ("fftw", "fftwf")[not is_double], f"{wisdom}.{('f32', 'f64')[is_double]}".encode() if wisdom else None
        name = ctypes.util.find_library("fftw3" if is_double else "fftw3f")
        self.library = ctypes.CDLL(name) if name else None
        if self.library and self.wisdom:
            self.call("import_wisdom_from_filename")(self.wisdom)

    def version(self) -> list[str]:
        """Return the version with its SIMD extensions, or nothing if FFTW is not installed."""
        if not self.library:
            return []
        return [ctypes.string_at(ctypes.addressof(ctypes.c_char.in_dll(self.library, f"{self.prefix}_version"))).decode()]

    def call(self, name: str, result: Any = ctypes.c_int) -> Any:
        function = getattr(self.library, f"{self.prefix}_{name}")
        function.restype = result
        return function

    def plan(self, from_: Any, to: Any, axes: Sequence[int]) -> Callable[[], None]:
        """A function that transforms from_ into to, which lose their numbers here."""
        sides = [Dimension(length, a // from_.itemsize, b // to.itemsize)
                 for length, a, b in zip(from_.shape, from_.strides, to.strides, strict=True)]
        lines = [side for axis, side in enumerate(sides) if axis not in axes]
        along = [sides[axis] for axis in axes]
        real = from_.dtype.kind == "f"
        arguments = [len(along), (Dimension * len(along))(*along), len(lines), (Dimension * len(lines))(*lines),
                     ctypes.c_void_p(from_.ctypes.data), ctypes.c_void_p(to.ctypes.data)] + ([] if real else [-1])
        plan = self.call("plan_guru_dft_r2c" if real else "plan_guru_dft", ctypes.c_void_p)(*arguments, ctypes.c_uint(0))
        if self.wisdom:
            self.call("export_wisdom_to_filename")(self.wisdom)
        execute = self.call("execute", None)
        return lambda: execute(ctypes.c_void_p(plan))


def time_in_turns(calls: Sequence[Callable[[], Any]], seconds: float) -> list[float]:
    """Median seconds of each call."""
    times: list[list[float]] = [[] for _ in calls]
    end = time.perf_counter() + seconds
    while len(times[0]) < 5 or time.perf_counter() < end:
        for call, taken in zip(calls, times, strict=True):
            start = time.perf_counter()
            call()
            taken.append(time.perf_counter() - start)
    return [statistics.median(taken[1:]) for taken in times]


def measure(name: str, numbers: Any, axes: Sequence[int], fftw: FFTW, seconds: float) -> list[float]:
    """Seconds of ours, SciPy's and FFTW's, not a number where that is not here."""
    function = "rfftn" if numbers.dtype.kind == "f" else "fftn"
    ours, theirs = getattr(spiraltorch.fft, function), getattr(scipy.fft, function)
    calls = [lambda: ours(numbers, axes=axes, workers=1), lambda: theirs(numbers, axes=axes, workers=1)]
    right = calls[1]()
    results = [calls[0]()]
    if fftw.library:
        source, result = numbers.copy(), numpy.empty_like(right)
        calls.append(fftw.plan(source, result, axes))
        source[...] = numbers
        calls[2]()
        results.append(result)
    for result in results:
        if numpy.linalg.norm(result - right) > 50 * numpy.finfo(numbers.dtype).eps * numpy.linalg.norm(right):
            sys.exit(f"{name}: results differ by more than rounding")
    return time_in_turns(calls, seconds) + [math.nan] * (not fftw.library)


def report_from_c() -> None:
    """Print the times of beside_fftw.c for short rows and single short transforms."""
    build = Path(os.environ.get("ST_BUILD", ROOT / "build/release")).resolve()
    with tempfile.TemporaryDirectory() as folder:
        program = Path(folder, "beside_fftw")
        subprocess.run(["cc", "-O2", ROOT / "bench/fft/beside_fftw.c", f"-I{ROOT}/include", build / "libspiraltorch.so",
                        f"-Wl,-rpath,{build}", "-lfftw3", "-lfftw3f", "-lm", "-o", program], check=True)
        output = "".join(subprocess.check_output([program, group], text=True) for group in ("rows", "single"))
    cells: dict[str, dict[str, str]] = {}
    speedups = {}
    for line in output.splitlines():
        if line.startswith(("rows", "single")):
            _, dtype, form, shape, *_, ours, theirs, _ = line.replace(",", "").split()
            speedups[f"{dtype} {form} of shape {shape}"] = speedup = float(theirs) / float(ours)
            cells.setdefault(shape, {})[f"{dtype} {form}"] = f"{number(speedup)}x ({number(float(ours))} µs)"
    print_versions(others=FFTW(True, None).version())
    print_table(["Shape", *next(iter(cells.values()))], ([shape, *values.values()] for shape, values in cells.items()))
    print_summary(speedups)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=1, help="for each transform")
    parser.add_argument("--only", default="", help="those whose line has these letters, such as 'float64' or '512x512'")
    parser.add_argument("--wisdom", help="where FFTW's plans are kept between runs, in two files that begin so")
    parser.add_argument("--from-c", action="store_true", help="time short transforms from C instead")
    arguments = parser.parse_args()
    if arguments.from_c:
        report_from_c()
        return
    random = numpy.random.default_rng(1)
    table = []
    peers = {False: FFTW(False, arguments.wisdom), True: FFTW(True, arguments.wisdom)}
    for dtype in ("f4", "c8", "f8", "c16"):
        peer = peers[dtype in ("f8", "c16")]
        for shape, axes in CELLS:
            name = f"{numpy.dtype(dtype).name} {'x'.join(map(str, shape))}, axes {','.join(map(str, axes))}"
            if arguments.only not in name:
                continue
            numbers = (random.standard_normal(shape) + 1j * random.standard_normal(shape)).astype("c16")
            numbers = (numbers if dtype[0] == "c" else numbers.real).astype(dtype)
            ours, by_scipy, by_fftw = measure(name, numbers, axes, peer, arguments.seconds)
            table.append((name, ours * 1e6, by_scipy * 1e6, by_fftw * 1e6, float(numpy.nanmin([by_scipy, by_fftw])) / ours))
    if not table:
        parser.error(f"--only: no transform has {arguments.only!r} in its name")
    print_versions("scipy", others=peers[True].version())
    print_table(["Transform", "SpiralTorch (µs)", "SciPy (µs)", "FFTW (µs)", "Speedup"], table)
    print(f"Speedup over SciPy: geometric mean {number(geometric_mean(row[2] / row[1] for row in table))}x.")
    print_summary((row[0], row[-1]) for row in table)


if __name__ == "__main__":
    main()
