#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times common tensor operators and PyTorch's on one thread, and prints Markdown tables.

Each operator runs on inputs of 100 and of about a million elements: forward without gradients, and forward plus backward. A speedup is
PyTorch's time divided by SpiralTorch's, each the best of interleaved runs. Results and gradients are compared first.

usage: PYTHONPATH=build/release/python python3 bench/tensors/operators.py [--rounds N] [OPERATOR ...]
"""
from __future__ import annotations

import argparse
import importlib
import math
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
import report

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
    "grid_sample": lambda a: a.F.grid_sample(a.images, a.grid, align_corners=False),
    "complex mul": lambda a: a.z * a.w,
    "nn.Linear of a vector": lambda a: a.linear(a.row),
    "nn.Conv1d": lambda a: a.conv1d(a.signals),
}
ORDERING: dict[str, Operator] = {  # forward only, and not part of the means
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
    floats["signals"] = floats["images"].reshape(*images[:2], -1)
    floats["grid"] = random.uniform(-1, 1, (images[0], *images[2:], 2)).astype(np.float32)
    floats |= {"z": floats["x"] + 1j * floats["y"], "w": floats["positive"] - 1j * floats["x"]}
    others = {"mask": random.random(square) < 0.5, "labels": random.integers(0, side, side), "indices": random.integers(0, side, square)}
    leaves = {name: lib.tensor(array, dtype=getattr(lib, array.dtype.name), requires_grad=requires_grad) for name, array in floats.items()}
    modules = {"linear": lib.nn.Linear(side, side), "conv1d": lib.nn.Conv1d(channels, channels, 3)}
    for module in modules.values():
        module.requires_grad_(requires_grad)
        module.load_state_dict({name: lib.tensor(random.standard_normal(tuple(weight.shape), np.float32))
                                for name, weight in module.named_parameters()})
    parameters = [parameter for module in modules.values() for parameter in module.parameters()]
    return SimpleNamespace(lib=lib, F=lib.nn.functional, leaves=[*leaves.values(), *parameters], **leaves, **modules,
                           **{name: lib.tensor(array) for name, array in others.items()})


def call_of(operator: Operator, given: SimpleNamespace) -> Callable[[], list[Any]]:
    """Return a function that runs the operator, and its backward pass if it has one. It returns the result and the gradients."""
    result = operator(given)
    if not result.requires_grad:
        return lambda: [operator(given)]
    seed = given.lib.tensor(np.random.default_rng(1).standard_normal(tuple(result.shape), np.float32)).to(result.dtype)
    result.backward(seed)
    used = [leaf for leaf in given.leaves if leaf.grad is not None]

    def call() -> list[Any]:
        for leaf in used:
            leaf.grad = None
        result = operator(given)
        result.backward(seed)
        return [result, *(leaf.grad for leaf in used)]

    return call


def seconds(call: Callable[[], Any], repeats: int) -> float:
    start = time.perf_counter()
    for _ in range(repeats):
        call()
    return (time.perf_counter() - start) / repeats


def measure(name: str, operator: Operator, operands: list[SimpleNamespace], rounds: int) -> tuple[float, float]:
    """Return SpiralTorch's and PyTorch's time, after checking that they agree."""
    for given in operands:
        for leaf in given.leaves:
            leaf.grad = None
    calls = [call_of(operator, given) for given in operands]
    for ours, theirs in zip(*(call() for call in calls), strict=True):
        expected = theirs.detach().numpy()
        if not np.abs(ours.detach().numpy() - expected).max() <= 1e-3 * np.abs(expected).max():
            raise SystemExit(f"{name}: the result or a gradient differs from PyTorch's")
    repeats = [math.ceil(1e-3 / seconds(call, 1)) for call in calls]
    times = [[seconds(call, count) for call, count in zip(calls, repeats, strict=True)] for _ in range(rounds)]
    return min(pair[0] for pair in times), min(pair[1] for pair in times)


def table(title: str, operators: dict[str, Operator], passes: tuple[bool, ...], rounds: int) -> dict[str, list[float]]:
    """Print a table with a row per operator, and return the speedups by column."""
    if not operators:
        return {}
    columns = {f"{size}, {'with backward' if backward else 'forward'}": [inputs(lib, size, backward) for lib in (st, torch)]
               for size in SIZES for backward in passes}
    times = {name: {column: measure(name, operator, operands, rounds) for column, operands in columns.items()}
             for name, operator in operators.items()}
    print(f"### {title}\n")
    report.print_table(["Operator", *columns], [[name, *(format_times(*pair) for pair in row.values())] for name, row in times.items()])
    worst = (min((theirs / ours, f"{name} at {column}") for column, (ours, theirs) in row.items()) for name, row in times.items())
    report.print_slower([(name, speedup) for speedup, name in worst])
    return {column: [row[column][1] / row[column][0] for row in times.values()] for column in columns}


def format_times(ours: float, theirs: float) -> str:
    duration = f"{report.number(ours * 1e6)} µs" if ours < 1e-3 else f"{report.number(ours * 1e3)} ms"
    return f"{report.number(theirs / ours)}x ({duration})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("operators", nargs="*", metavar="OPERATOR", help="names as in the tables; the default is all")
    parser.add_argument("--rounds", type=int, default=7, help="interleaved runs per cell")
    options = parser.parse_args()
    if unknown := set(options.operators) - {*NATIVE, *COMPOSED, *ORDERING}:
        parser.error(f"unknown operators: {', '.join(sorted(unknown))}")
    native, composed, ordering = ({name: call for name, call in group.items() if name in (options.operators or group)}
                                  for group in (NATIVE, COMPOSED, ORDERING))
    for lib in (st, torch):
        lib.set_num_threads(1)
    report.print_versions("torch")
    groups = {"Primitives and fused kernels": native, "Composed operators": composed}
    speedups = [table(title, group, (False, True), options.rounds) for title, group in groups.items() if group]
    if speedups:
        columns = {column: [speedup for group in speedups for speedup in group[column]] for column in speedups[0]}
        print(f"### Summary of these {len(native) + len(composed)} operators\n")
        report.print_table(["Speedup", *columns], [["Geometric mean", *map(report.geometric_mean, columns.values())],
                                                   ["Lowest", *map(min, columns.values())], ["Highest", *map(max, columns.values())]])
    table("Sorting and order statistics", ordering, (False,), options.rounds)


if __name__ == "__main__":
    main()
