#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times top-k along any axis of arrays in any layout, as a multiple of the same call on contiguous rows. The cases are random."""
import argparse
import math
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import numpy
import spiraltorch as st
from numpy.typing import NDArray

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
from report import geometric_mean, print_table, progress

DTYPES = ("float32", "float32", "float64", "float64", "int64", "int32", "int16", "uint8", "float16")
LAYOUTS = ("axis 0", "axis 0, under 16 columns", "middle axis", "Fortran order", "reversed", "tensor, dim 0", "tensor, middle dim")
LIMIT = 2.5


def draw_size(rng: numpy.random.Generator, low: float, high: float) -> int:
    """Draw evenly on a log scale. A quarter of the sizes are powers of two, which are the hardest for caches."""
    exponent = rng.uniform(math.log2(low), math.log2(max(low, high)))
    return int(2 ** (round(exponent) if rng.random() < 0.25 else exponent))


def draw_array(rng: numpy.random.Generator, layout: str) -> tuple[NDArray[Any], int]:
    """Return an array of 30,000 to 4 million elements, and the axis to select along."""
    elements = draw_size(rng, 3e4, 4e6)
    rows = draw_size(rng, 2, 11) if "under 16" in layout else draw_size(rng, 16, elements / 4)
    inner = draw_size(rng, 2, rows / 2)
    shape = (rows // inner, elements // rows, inner) if "middle" in layout else (elements // rows, rows)
    x = (rng.standard_normal(shape, "float32") * 25 + 128).clip(0, 255)
    dtype = numpy.dtype(rng.choice(DTYPES))
    x = (x * 100 if dtype.kind == "i" else x).astype(dtype)
    if layout == "Fortran order":
        return x.T, 1
    if layout == "reversed":
        return (x[::-1, ::-1], 0) if rng.random() < 0.5 else (x.T.copy()[:, ::-1], 1)
    return x, x.ndim - 2


def least_times(calls: list[Callable[[], Any]]) -> list[float]:
    """Return the least CPU time of each call. Each runs twice in its turn, so that it finds its own data in the caches."""
    least = [math.inf] * len(calls)
    for turn in range(8 * len(calls)):
        which = turn // 2 % len(calls)
        start = time.process_time()
        calls[which]()
        least[which] = min(least[which], time.process_time() - start)
    return least


def measure(rng: numpy.random.Generator, layout: str, is_verbose: bool) -> tuple[float, str]:
    x, axis = draw_array(rng, layout)
    k = min(int(rng.choice([1, 2, 3, 5, 10])), x.shape[axis])
    pairs = [(x, axis), (numpy.moveaxis(x, axis, -1).copy(), -1)]
    calls: list[Callable[[], Any]] = [partial(st.topk, array, k, dim) for array, dim in pairs]
    if "tensor" in layout:
        calls = [partial(st.from_numpy(array).topk, k, dim) for array, dim in pairs]
    for found, expected in zip(calls[0](), calls[1](), strict=True):
        numpy.testing.assert_array_equal(numpy.moveaxis(numpy.asarray(found), axis, -1), numpy.asarray(expected))
    strided, contiguous = least_times(calls)
    name = f"{' x '.join(map(str, x.shape))} {x.dtype}, axis {axis}, k = {k}"
    if is_verbose:
        progress(f"{strided / contiguous:.2f} {layout}: {name}, {strided / x.size * 1e9:.2f} ns per element")
    return strided / contiguous, name


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=60, help="for each layout (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--verbose", action="store_true", help="list every case on standard error")
    options = parser.parse_args()
    st.set_num_threads(1)
    rng = numpy.random.default_rng(options.seed)
    table = []
    for layout in LAYOUTS:
        cases = [measure(rng, layout, options.verbose) for _ in range(options.cases)]
        ratios = [ratio for ratio, _ in cases]
        over = sum(ratio > LIMIT for ratio in ratios)
        table.append((layout, len(cases), over, statistics.median(ratios), geometric_mean(ratios), *max(cases)))
    print_table(("Time over contiguous rows", "Cases", f"Over {LIMIT}", "Median", "Geometric mean", "Worst", "Worst case"), table)


if __name__ == "__main__":
    main()
