# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random tensors and weight initialization, compared with PyTorch on one thread.

    python bench/random_numbers.py

Prints nanoseconds per element: the best of several interleaved repetitions.
"""
from __future__ import annotations

import functools
import timeit
import typing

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
    print(f"{'':14}SpiralTorch {spiraltorch.__version__}  PyTorch {torch.__version__}  ratio")
    for name, call in CALLS.items():
        calls = [functools.partial(call, library, library.zeros(SIDE, SIDE)) for library in (spiraltorch, torch)]
        rounds = [[timeit.timeit(function, number=1) for function in calls] for _ in range(REPETITIONS)]
        ours, theirs = (min(times) * 1e9 / SIDE**2 for times in zip(*rounds, strict=True))
        print(f"{name:14}{ours:17.2f}{theirs:16.2f}{ours / theirs:7.2f}")


if __name__ == "__main__":
    main()
