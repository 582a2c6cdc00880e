#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times PyTorch's GPU selections with and without --accelerate-gpu, on both sides of the flag's thresholds, which it lifts.

The thresholds in _accelerate/torch_gpu_patch.py are set from these times, so that the flag takes no call that it would slow down.
The column `check` says whether the flag took the call and gave PyTorch's values. The exit status is 1 unless it did so in every case.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import torch
from report import progress

import spiraltorch as st
from gpu import preparation
from gpu.reference import Answer
from gpu.result_files import EXACT, WRONG, open_results
from gpu.timing import Captured, Clock, count_inputs
from spiraltorch._accelerate import torch_gpu_patch

MAX_ELEMENTS = 1 << 25


class Case(NamedTuple):
    operator: str
    dtype: str
    rows: int
    cols: int
    k: int = 0
    dim: int = 1  # 0: the rows run along the first axis

    @property
    def name(self) -> str:
        return f"{self.operator}/{self.dtype}/{self.rows}x{self.cols}/k{self.k}/dim{self.dim}"

    def make_inputs(self) -> list[torch.Tensor]:
        shape, dtype = (self.rows, self.cols) if self.dim else (self.cols, self.rows), getattr(torch, self.dtype)
        torch.manual_seed(1)
        return [torch.randn(shape, dtype=dtype, device="cuda") for _ in range(count_inputs(self.rows * self.cols * dtype.itemsize))]

    def call(self, x: torch.Tensor) -> Answer:
        match self.operator:
            case "topk":
                return x.topk(self.k, self.dim)
            case "kthvalue":
                return x.kthvalue(self.k, self.dim)
            case "median.dim":
                return x.median(self.dim)
            case "median":
                return x.median(), None
        return x.quantile(0.9, self.dim), None


def all_cases() -> Iterator[Case]:
    for cols in (1 << power for power in (10, 11, 12, 13, 14, 15, 16, 17, 18, 20, 22, 24)):
        yield from (Case("median", dtype, 1, cols) for dtype in ("float32", "bfloat16", "float64"))
        for dtype, rows, dim in [("float32", 1, 1), ("float32", 32, 1), ("float32", 1024, 1), ("float32", 64, 0), ("bfloat16", 1, 1),
                                 ("float64", 8, 1)]:
            if rows * cols <= MAX_ELEMENTS:
                yield from (Case("topk", dtype, rows, cols, k, dim) for k in (1, 50, 2048, 4096, 16384) if k <= cols)
                yield Case("kthvalue", dtype, rows, cols, cols // 4, dim)
                yield Case("median.dim", dtype, rows, cols, 0, dim)
                if dtype != "bfloat16" and rows * cols <= 1 << 24:  # the limits of torch.quantile
                    yield Case("quantile", dtype, rows, cols, 0, dim)


class Measurement(NamedTuple):
    values: torch.Tensor
    kernel_us: float
    eager_us: float


def flag_without_thresholds() -> st.Acceleration:
    torch_gpu_patch.MIN_LENGTH, torch_gpu_patch.MAX_K = 1, sys.maxsize
    return st.accelerate(gpu=True)


def count_passed_on(handle: st.Acceleration) -> int:
    return sum(calls.passed_on for name, calls in handle.calls.items() if name.endswith("(GPU)"))


def run_once(cases: list[Case]) -> None:
    with flag_without_thresholds():
        for case in cases:
            case.call(case.make_inputs()[0])


def measure(case: Case, clock: Clock) -> Measurement:
    graph = Captured(case.call, case.make_inputs())
    values = graph.answer()[0]
    assert values is not None
    return Measurement(values.clone(), clock.kernel_us([graph])[0], clock.eager_us([graph])[0])


def main() -> int:
    options, names = preparation.read_options(preparation.make_parser(__doc__), (case.name for case in all_cases()))
    cases = [case for case in all_cases() if case.name in names]
    description = preparation.start_gpu(options)
    groups = [cases[start : start + 8] for start in range(0, len(cases), 8)]  # installing the flag takes longer than a measurement
    preparation.compile_in_parallel(run_once, groups)
    clock, failures = Clock(), 0
    columns = [*Case._fields, "check", "kernel_us", "eager_us", "flag_kernel_us", "flag_eager_us"]
    with open_results(options.out, description, columns) as write_row:
        for count, group in enumerate(groups, 1):
            progress(f"[{count}/{len(groups)}] {group[0].name}")
            without_flag = [measure(case, clock) for case in group]
            with flag_without_thresholds() as handle:
                for case, plain in zip(group, without_flag, strict=True):
                    passed_on = count_passed_on(handle)
                    flagged = measure(case, clock)
                    check = EXACT if torch.equal(plain.values, flagged.values) else WRONG
                    if count_passed_on(handle) > passed_on:
                        check = "passed on"
                    failures += check != EXACT
                    write_row(*case, check, plain.kernel_us, plain.eager_us, flagged.kernel_us, flagged.eager_us)
            torch.cuda.empty_cache()
    if failures:
        progress(f"In {failures} cases, the flag gave other values or left the call to PyTorch; see the column check")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
