# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the untuned top-k on one thread against every candidate plan, on each kind of data of kinds_of_data.py.

The regret of a cell is the default's time over that of the fastest candidate, which is forced to keep its kernel throughout. The fastest
is picked in one run and timed again beside the default, so that luck does not count. The slowdown of a plan is its time, when it may
switch kernels, over the default's. Times are the best of interleaved rounds.
"""

from __future__ import annotations

import argparse
import ctypes
import itertools
import os
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from numpy.typing import NDArray
from report import ROOT, geometric_mean, print_table, progress
from tuning.kinds_of_data import KINDS, describe, generate

SHAPES = "2x200,1x4096,2048x100,256x1000,64x4096,8x65536,1x1048576"
DTYPES = {"float32": 1, "float64": 2, "int64": 11}  # st_dtype
TOPK, SAMPLE_NS, HOPELESS = 1, 30_000, 1.6
Choice = ctypes.c_int32 * 13
Timer = Callable[[], float]  # nanoseconds per call


class Request(ctypes.Structure):
    _fields_ = [
        *((name, ctypes.c_int32) for name in ("struct_size", "kind", "dtype", "index_dtype", "nan_rule", "order", "outputs")),
        ("descending", ctypes.c_int32),
        ("threads", ctypes.c_int32),
        ("sizes", ctypes.c_int64 * 7),
    ]


class Plan(ctypes.Structure):
    _fields_ = (("struct_size", ctypes.c_uint32), ("source", ctypes.c_int32), ("request", Request), ("choice", Choice),
                ("caps", ctypes.c_int64 * 7), ("device", ctypes.c_char * 32), ("kernel", ctypes.c_char * 64),
                ("predicted_ns", ctypes.c_double), ("automatic", ctypes.c_int32))

    def __str__(self) -> str:
        return f"{self.kernel.decode().rpartition('/')[2]}, ctile {self.choice[7]}"


class Trace(ctypes.Structure):
    _fields_ = (("struct_size", ctypes.c_uint32), ("keeps_kernel", ctypes.c_int32), ("counts", ctypes.c_int64 * 2),
                ("texts", ctypes.c_char * 256), ("paths", ctypes.c_char * 1024))


class Engine:
    """One build of the shared library, with a context that has no rules or tables."""

    def __init__(self, path: Path) -> None:
        self.library = ctypes.CDLL(str(path))
        self.library.st_last_message.restype = ctypes.c_char_p
        self.context, self.trial = ctypes.c_void_p(), ctypes.c_void_p()
        self.request = Request()
        self.call("st_context_create", None, ctypes.byref(self.context))

    def call(self, name: str, *arguments: object) -> None:
        if getattr(self.library, name)(*arguments) != 0:
            raise RuntimeError(f"{name}: {self.library.st_last_message().decode()}")

    def open(self, data: NDArray[np.generic], k: int) -> Plan:
        """Makes `data` the input of the timers, and returns the default plan."""
        self.library.st_rank_request_init(ctypes.byref(self.request), TOPK, *map(ctypes.c_int64, (*data.shape, k)))
        self.request.dtype, self.request.threads = DTYPES[data.dtype.name], 1
        plan = Plan(ctypes.sizeof(Plan))
        self.call("st_plan_request", self.context, ctypes.byref(self.request), b"cpu", None, ctypes.byref(plan))
        self.library.st_trial_close(self.trial)
        self.call("st_trial_open", self.context, ctypes.byref(plan), ctypes.c_void_p(data.ctypes.data), ctypes.byref(self.trial))
        return plan

    def candidates(self) -> Iterator[Plan]:
        choices, count = (Choice * 64)(), ctypes.c_int32()
        self.call("st_rank_candidates", self.context, ctypes.byref(self.request), b"cpu", choices, len(choices), ctypes.byref(count))
        for choice in choices[: count.value]:
            plan = Plan(ctypes.sizeof(Plan))
            self.call("st_plan_with_choice", self.context, ctypes.byref(self.request), b"cpu", choice, ctypes.byref(plan))
            yield plan

    def timer(self, plan: Plan, *, keeps_kernel: bool = False) -> Timer:
        repetitions, ns = 1, ctypes.c_double()
        trace = Trace(ctypes.sizeof(Trace), 1)

        def run() -> float:
            nonlocal repetitions
            if keeps_kernel:
                self.call("st_trace_begin", ctypes.byref(trace))
            start = time.thread_time_ns()
            self.call("st_trial_run", self.trial, ctypes.byref(plan), ctypes.c_int64(repetitions), ctypes.byref(ns))
            each = min(ns.value, (time.thread_time_ns() - start) or ns.value) / repetitions  # without the time that other processes took
            if keeps_kernel:
                self.library.st_trace_end()
            repetitions = max(repetitions, int(SAMPLE_NS / each))
            return each

        return run


def best_times(timers: Sequence[Timer], rounds: int, *, drops: bool = False) -> list[float]:
    """The best time of each. With `drops`, those that are far behind are not run again."""
    best = [float("inf")] * len(timers)
    for done in range(rounds):
        for index, timer in enumerate(timers):
            if not drops or done == 0 or best[index] < HOPELESS * min(best) * (2 if done == 1 else 1):
                best[index] = min(best[index], timer())
    return best


@dataclass
class Cell:
    name: str
    kind: str
    default: str
    default_ns: float
    rival: str  # the fastest forced plan, the slowest plan, or the baseline's default
    ratio: float


def measure(
    engine: Engine, baseline: Engine | None, what: str, data: NDArray[np.generic], k: int, rounds: int
) -> tuple[str, float, str, float]:
    default = engine.open(data, k)
    if baseline is not None:
        rival = baseline.open(data, k)
        timer = baseline.timer(rival)
    else:
        plans = [plan for plan in engine.candidates() if what == "regret" or plan.choice[0] in (1, 2)]
        timers = [engine.timer(plan, keeps_kernel=what == "regret") for plan in plans]
        times = best_times(timers, 4, drops=what == "regret")
        index = times.index(min(times) if what == "regret" else max(times))
        rival, timer = plans[index], timers[index]
    ours, theirs = best_times([engine.timer(default), timer], rounds)
    return str(default), ours, str(rival), theirs / ours if what == "slowdown" else ours / theirs


def report(cells: list[Cell], worst: int) -> None:
    by_kind = defaultdict(list)
    for cell in cells:
        by_kind["mixtures" if cell.kind.startswith("mix-") else cell.kind].append(cell.ratio)
    by_kind["all"] = [cell.ratio for cell in cells]
    print_table(["data", "cells", "geometric mean", "% within 1.25", "worst"],
                [[kind, len(ratios), geometric_mean(ratios), 100 * sum(ratio <= 1.25 for ratio in ratios) / len(ratios), max(ratios)]
                 for kind, ratios in by_kind.items()])
    if worst:
        print_table(["cell", "data", "default", "us", "compared with", "ratio"],
                    [[cell.name, describe(cell.kind), cell.default, cell.default_ns / 1000, cell.rival, cell.ratio]
                     for cell in sorted(cells, key=lambda cell: -cell.ratio)[:worst]])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="?", choices=("regret", "slowdown"), default="regret",
                        help="slowdown: the slowest filter, heap or lanes plan in place of the fastest plan")
    parser.add_argument("--library", type=Path, default=ROOT / "build/release/libspiraltorch.so")
    parser.add_argument("--baseline", type=Path, help="compare with the default of this other build of the library instead")
    parser.add_argument("--shapes", default=SHAPES, help="default: %(default)s")
    parser.add_argument("-k", default="1,8,64,n/32,n/4", help="default: %(default)s")
    parser.add_argument("--dtypes", default=",".join(DTYPES), help="default: %(default)s")
    parser.add_argument("--kinds", default=",".join(KINDS), help="default: %(default)s")
    parser.add_argument("--mixtures", type=int, default=0, help="also this many random mixtures")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--worst", type=int, default=0, help="list this many of the worst cells")
    options = parser.parse_args()
    kinds = [*filter(None, options.kinds.split(",")), *(f"mix-{number}" for number in range(options.mixtures))]
    cells = []
    with tempfile.TemporaryDirectory() as home:
        os.environ["SPIRALTORCH_HOME"] = home
        engine, baseline = Engine(options.library), options.baseline and Engine(options.baseline)
        for shape, dtype in itertools.product(options.shapes.split(","), options.dtypes.split(",")):
            progress(f"{shape} {dtype}")
            rows, columns = map(int, shape.split("x"))
            ks = {columns // int(k[2:]) if k.startswith("n/") else int(k) for k in options.k.split(",")}
            for kind in kinds:
                data = generate(kind, (rows, columns), dtype)
                for k in sorted(k for k in ks if 0 < k <= columns // 4):
                    found = measure(engine, baseline, options.what, data, k, options.rounds)
                    cells.append(Cell(f"{shape} {dtype} k={k}", kind, *found))
    report(cells, options.worst)


if __name__ == "__main__":
    main()
