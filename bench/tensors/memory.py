#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the resident memory of tensors that are freed, in SpiralTorch and in PyTorch. Each case runs in a new process. Linux only.

usage: PYTHONPATH=build/release/python "$(sh tools/get_python_peers.sh)/bin/python" bench/tensors/memory.py
"""
from __future__ import annotations

import functools
import gc
import importlib
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable
from types import ModuleType

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import report

FLOATS_PER_MIB = 1 << 18


def delete_large(torch: ModuleType) -> None:
    [torch.ones(25_000_000) for _ in range(6)]


def delete_small(torch: ModuleType) -> None:
    [torch.ones(250_000) for _ in range(600)]


def grow(torch: ModuleType) -> None:
    for size in range(50, 301, 10):
        torch.ones(size * FLOATS_PER_MIB)


def convert(layers: int, width: int, torch: ModuleType) -> object:
    return torch.nn.Sequential(*(torch.nn.Linear(width, width) for _ in range(layers))).bfloat16()


CASES: dict[str, Callable[[ModuleType], object]] = {
    "Delete 6 tensors, 572 MiB in all": delete_large,
    "Delete 600 tensors, 572 MiB in all": delete_small,
    "One tensor at a time, from 50 to 300 MiB": grow,
    "`bfloat16()` of 12 layers, 300 MiB in all": functools.partial(convert, 12, 2560),
    "`bfloat16()` of 75 layers, 300 MiB in all": functools.partial(convert, 75, 1024),
}


def mebibytes(field: str) -> int:
    return int(re.findall(rf"{field}:\s*(\d+)", pathlib.Path("/proc/self/status").read_text(encoding="utf-8"))[0]) >> 10


def work(library: str, case: str) -> None:
    """Print the peak and the final memory, beyond that of the imports."""
    torch = importlib.import_module(library)
    torch.set_num_threads(1)
    torch.nn.Linear(2, 2).bfloat16()
    before = mebibytes("VmRSS")
    kept = CASES[case](torch)
    gc.collect()
    print(mebibytes("VmHWM") - before, mebibytes("VmRSS") - before)
    del kept


def measure(library: str, case: str) -> list[int]:
    return list(map(int, subprocess.run([sys.executable, __file__, library, case], stdout=subprocess.PIPE, check=True).stdout.split()))


def main() -> None:
    report.print_versions("torch")
    rows = []
    for case in CASES:
        (peak, final), (their_peak, their_final) = measure("spiraltorch", case), measure("torch", case)
        rows.append((case, peak, their_peak, final, their_final))
    report.print_table(["Case", "Peak (MiB)", "PyTorch's peak", "Final (MiB)", "PyTorch's final"], rows)


if __name__ == "__main__":
    work(*sys.argv[1:]) if len(sys.argv) == 3 else main()
