#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times calls on NumPy arrays on the CPU, on the GPU with their copies, and on the device "auto", which should take the faster one."""

from __future__ import annotations

import functools
import os
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import progress

import spiraltorch as st
from gpu import preparation
from gpu.result_files import open_results

# The rows, columns and k, or 0 for the median. Only a large k leaves the CPU enough work to pay for the copies.
SHAPES = [(64, 151936, 50), (1, 1 << 26, 100), (1 << 18, 256, 8), (1024, 65536, 2048), (8, 1 << 17, 2048), (1024, 4096, 1024),
          (64, 1 << 17, 1 << 14), (64, 1 << 17, 1 << 16), (1, 1 << 21, 1 << 21), (1, 1 << 24, 1 << 20), (1, 1 << 26, 0), (16384, 4096, 0)]
COLUMNS = ["rows", "cols", "k", "threads", "auto_device", "cpu_us", "gpu_us", "auto_us"]


def select(x: np.ndarray, k: int, device: str) -> np.ndarray:
    return np.asarray((st.topk(x, k, device=device) if k else st.midk(x, 1, device=device)).indices)


def wall_us(call: Callable[[], object]) -> float:
    start = time.perf_counter()
    call()
    return (time.perf_counter() - start) * 1e6


def run_once(shape: tuple[int, int, int]) -> None:
    select(np.zeros(shape[:2], np.float32), shape[2], preparation.our_device())


def main() -> int:
    by_name = {"{}x{}/k{}".format(*shape): shape for shape in SHAPES}
    options, names = preparation.read_options(preparation.make_parser(__doc__), by_name)
    gpu = preparation.our_device()
    os.environ["ST_DEVICE_AUTO_PRIORITIES"] = f"{gpu.partition(':')[0]},cpu"  # as after `spiraltorch check` has approved the GPU
    st.reload()
    description = preparation.start_gpu(options)
    shapes = [by_name[name] for name in names]
    preparation.compile_in_parallel(run_once, shapes)
    pool, wrong = np.random.default_rng(1).standard_normal(1 << 26, np.float32), 0
    with open_results(options.out, description, COLUMNS) as write_row:
        for rows, cols, k in shapes:
            progress(f"{rows}x{cols}/k{k}")
            calls = [functools.partial(select, pool[: rows * cols].reshape(rows, cols), k, device) for device in ("cpu", gpu, "auto")]
            for threads in (1, len(os.sched_getaffinity(0))):
                st.set_num_threads(threads)
                expected, *others = (call() for call in calls)
                wrong += sum(not np.array_equal(expected, other) for other in others)
                rounds = [[wall_us(call) for call in calls] for _ in range(3)]
                chosen = st.plan(rows, cols, k or 1, kind="topk" if k else "midk").device
                write_row(rows, cols, k, threads, chosen, *map(statistics.median, zip(*rounds, strict=True)))
    if wrong:
        progress(f"{wrong} answers of the GPU are WRONG")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
