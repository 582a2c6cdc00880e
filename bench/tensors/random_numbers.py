# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random tensors and weight initialization, compared with PyTorch on one thread.

    python bench/tensors/random_numbers.py

Prints nanoseconds per element: the best of several interleaved repetitions.
"""
from __future__ import annotations

import functools
import sys
import timeit
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report
import torch

import spiraltorch

SIDE, REPETITIONS = 2000, 5
CALLS: typing.Dict[str, typing.Callable[[typing.Any, typing.Any], object]] = {
    "randn": lambda library, x: library.randn(SIDE, SIDE),
    "rand": lambda library, x: library.rand(SIDE, SIDE),
    "normal_": lambda library, x: x.normal_(0, 0.02),
    "nn.Linear": lambda library, x: library.nn.Linear(SIDE, SIDE),
    "nn.Embedding": lambda library, x: library.nn.Embedding(SIDE, SIDE),
}


def main() -> None:
    torch.set_num_threads(1)
    spiraltorch.set_num_threads(1)
    rows = []
    for name, call in CALLS.items():
        calls = [functools.partial(call, library, library.zeros(SIDE, SIDE)) for library in (spiraltorch, torch)]
        rounds = [[timeit.timeit(function, number=1) for function in calls] for _ in range(REPETITIONS)]
        ours, theirs = (min(times) * 1e9 / SIDE**2 for times in zip(*rounds, strict=True))
        rows.append((name, ours, theirs, theirs / ours))
    report.print_versions("torch")
    report.print_table(["Call", "SpiralTorch (ns per element)", "PyTorch (ns per element)", "Speedup"], rows)
    report.print_slower({row[0]: row[-1] for row in rows})


if __name__ == "__main__":
    main()
