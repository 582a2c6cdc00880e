#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times common tensor operators beside PyTorch on one thread, and prints Markdown tables.

Each operator runs on float32 inputs of 100 and of about a million elements: forward without gradients, and forward plus backward. A cell
is SpiralTorch's time divided by PyTorch's, each the least of interleaved runs. Results and gradients are compared first.

usage: PYTHONPATH=build/release/python python3 bench/operators.py [--rounds N] [OPERATOR ...]
"""
from __future__ import annotations

import argparse
import importlib
import math
import statistics
import time
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import numpy as np

st, torch = importlib.import_module("spiraltorch"), importlib.import_module("torch")

Operator = Callable[[SimpleNamespace], Any]  # takes what `inputs` returns
SIZES = {"100": (10, (1, 4, 5, 5)), "1M": (1000, (16, 16, 64, 64))}  # the side of the matrices, and the shape of the images

NATIVE: dict[str, Operator] = {  # one primitive or fused kernel
    "add": lambda a: a.x + a.y,
    "add a row": lambda a: a.x + a.row,
    "mul": lambda a: a.x * a.y,
    "div": lambda a: a.x / a.positive,
    "pow": lambda a: a.x**2,
    "exp": lambda a: a.x.exp(),
    "log": lambda a: a.positive.log(),
    "sqrt": lambda a: a.positive.sqrt(),
    "tanh": lambda a: a.x.tanh(),
    "sigmoid": lambda a: a.x.sigmoid(),
    "relu": lambda a: a.F.relu(a.x),
    "gelu": lambda a: a.F.gelu(a.x),
    "clamp": lambda a: a.x.clamp(-1, 1),
    "where": lambda a: a.lib.where(a.mask, a.x, a.y),
    "sum": lambda a: a.x.sum(),
    "mean(0)": lambda a: a.x.mean(0),
    "cumsum": lambda a: a.x.cumsum(1),
    "softmax": lambda a: a.x.softmax(1),
    "layer_norm": lambda a: a.F.layer_norm(a.x, a.row.shape, a.row, a.row),
    "cross_entropy": lambda a: a.F.cross_entropy(a.x, a.labels),
    "matmul": lambda a: a.x @ a.y,
    "cat": lambda a: a.lib.cat([a.x, a.y], 1),
    "transposed copy": lambda a: a.x.t().contiguous(),
    "index rows": lambda a: a.x[a.labels],
    "gather": lambda a: a.x.gather(1, a.indices),
    "conv2d": lambda a: a.F.conv2d(a.images, a.filters, padding=1),
    "max_pool2d": lambda a: a.F.max_pool2d(a.images, 2),
}
COMPOSED: dict[str, Operator] = {  # several of them, from Python
    "max(1)": lambda a: a.x.max(1).values,
    "var": lambda a: a.x.var(1),
    "logsumexp": lambda a: a.x.logsumexp(1),
    "tril": lambda a: a.x.tril(),
    "roll": lambda a: a.x.roll(3, 1),
    "einsum": lambda a: a.lib.einsum("ij,j->i", a.x, a.row),
    "normalize": lambda a: a.F.normalize(a.x),
    "cosine_similarity": lambda a: a.F.cosine_similarity(a.x, a.y),
    "smooth_l1_loss": lambda a: a.F.smooth_l1_loss(a.x, a.y),
    "pad": lambda a: a.F.pad(a.images, (1, 1, 1, 1)),
    "avg_pool2d": lambda a: a.F.avg_pool2d(a.images, 2),
    "interpolate": lambda a: a.F.interpolate(a.images, scale_factor=2, mode="bilinear"),
    "group_norm": lambda a: a.F.group_norm(a.images, 2, a.channels, a.channels),
}
ORDERING: dict[str, Operator] = {  # forward only, and not part of the mean
    "sort": lambda a: a.x.flatten().sort().values,
    "sort rows": lambda a: a.x.sort(1).values,
    "argsort": lambda a: a.x.flatten().argsort(stable=True),
    "kthvalue": lambda a: a.x.flatten().kthvalue(30).values,
    "unique": lambda a: a.indices.unique(),
    "quantile": lambda a: a.x.quantile(0.9),
}


def inputs(lib: Any, size: str, requires_grad: bool) -> SimpleNamespace:
    """Return the same operands as tensors of either library."""
    side, images = SIZES[size]
    random, square, channels = np.random.default_rng(0), (side, side), images[1]
    shapes = {"x": square, "y": square, "row": (side,), "images": images, "filters": (channels, channels, 3, 3), "channels": (channels,)}
    floats = {name: random.standard_normal(shape, np.float32) for name, shape in shapes.items()}
    floats["positive"] = random.random(square, np.float32) + np.float32(0.5)
    others = {"mask": random.random(square) < 0.5, "labels": random.integers(0, side, side), "indices": random.integers(0, side, square)}
    leaves = {name: lib.tensor(each, requires_grad=requires_grad) for name, each in floats.items()}
    return SimpleNamespace(lib=lib, F=lib.nn.functional, leaves=list(leaves.values()), **leaves,
                           **{name: lib.tensor(each) for name, each in others.items()})


def call_of(operator: Operator, given: SimpleNamespace) -> Callable[[], list[Any]]:
    """Return a function that runs the operator, and its backward pass if it has one. It returns the result and the gradients."""
    result = operator(given)
    if not result.requires_grad:
        return lambda: [operator(given)]
    seed = given.lib.tensor(np.random.default_rng(1).standard_normal(tuple(result.shape), np.float32))
    result.backward(seed)
    used = [each for each in given.leaves if each.grad is not None]

    def call() -> list[Any]:
        for each in used:
            each.grad = None
        result = operator(given)
        result.backward(seed)
        return [result, *(each.grad for each in used)]

    return call


def seconds(call: Callable[[], Any], repeats: int) -> float:
    start = time.perf_counter()
    for _ in range(repeats):
        call()
    return (time.perf_counter() - start) / repeats


def measure(name: str, operator: Operator, operands: list[SimpleNamespace], rounds: int) -> tuple[float, float]:
    """Return SpiralTorch's and PyTorch's time, after checking that they agree."""
    for given in operands:
        for each in given.leaves:
            each.grad = None
    calls = [call_of(operator, given) for given in operands]
    for ours, theirs in zip(*(call() for call in calls), strict=True):
        expected = theirs.detach().numpy()
        if not np.abs(ours.detach().numpy() - expected).max() <= 1e-3 * np.abs(expected).max():
            raise SystemExit(f"{name}: the result or a gradient differs from PyTorch's")
    repeats = [math.ceil(1e-3 / seconds(call, 1)) for call in calls]
    times = [[seconds(call, count) for call, count in zip(calls, repeats, strict=True)] for _ in range(rounds)]
    return min(each[0] for each in times), min(each[1] for each in times)


def table(title: str, operators: dict[str, Operator], passes: tuple[bool, ...], rounds: int) -> list[float]:
    """Print a table with a row per operator, and return its ratios."""
    if not operators:
        return []
    columns = {f"{size}, {'with backward' if backward else 'forward'}": [inputs(lib, size, backward) for lib in (st, torch)]
               for size in SIZES for backward in passes}
    print(f"\n| {title} | {' | '.join(columns)} |\n|{'---|' * (len(columns) + 1)}")
    ratios = []
    for name, operator in operators.items():
        times = [measure(name, operator, operands, rounds) for operands in columns.values()]
        ratios += [ours / theirs for ours, theirs in times]
        cells = [f"{ours / theirs:.2f} ({f'{ours * 1e6:.3g} µs' if ours < 9e-4 else f'{ours * 1e3:.3g} ms'})" for ours, theirs in times]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)
    return ratios


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("operators", nargs="*", metavar="OPERATOR", help="names as in the tables; the default is all")
    parser.add_argument("--rounds", type=int, default=7, help="interleaved runs per cell")
    options = parser.parse_args()
    if unknown := set(options.operators) - {*NATIVE, *COMPOSED, *ORDERING}:
        parser.error(f"unknown operators: {', '.join(sorted(unknown))}")
    native, composed, ordering = ({name: each for name, each in group.items() if name in (options.operators or group)}
                                  for group in (NATIVE, COMPOSED, ORDERING))
    for lib in (st, torch):
        lib.set_num_threads(1)
    print(f"SpiralTorch {st.__version__}, PyTorch {torch.__version__}. Each cell is the ratio of the times, and SpiralTorch's time.")
    ratios = table("Native", native, (False, True), options.rounds) + table("Composed", composed, (False, True), options.rounds)
    if ratios:
        print(f"\nGeometric mean of {len(ratios)} cells: {statistics.geometric_mean(ratios):.2f}. Worst cell: {max(ratios):.2f}.")
        print("By column:", ", ".join(f"{statistics.geometric_mean(ratios[column::4]):.2f}" for column in range(4)))
    table("Ordering", ordering, (False,), options.rounds)


if __name__ == "__main__":
    main()
