#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times small, rolling and weighted medians, robust statistics, medians of image stacks and sigma clipping on one thread.

A speedup is the best peer's time divided by SpiralTorch's. Times are the least CPU time of interleaved runs. Every result is checked.
The peers are NumPy, Bottleneck, reducers, SciPy, polars, scikit-learn and astropy.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/medians.py [small] [rolling] [weighted] [robust] [stacks] [clipping]
"""
from __future__ import annotations

import argparse
import collections
import importlib
import pathlib
import runpy
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import number, print_summary, print_table, print_versions
from selection.sweep import HOPELESS, OURS, sample
from selection.sweep_peers import sorted_nanmedian

st = importlib.import_module("spiraltorch")

PEERS = {"small": ["numpy", "bottleneck", "reducers"], "rolling": ["bottleneck", "scipy", "polars"], "weighted": ["numpy", "scikit-learn"],
         "robust": ["scipy"], "stacks": ["numpy", "bottleneck", "reducers"],
         "clipping": ["astropy", "bottleneck"]}  # astropy can use Bottleneck
EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples" / "python" / "sigma_clip.py"


class Case(NamedTuple):
    row: str
    column: str
    calls: dict[str, Callable[[], Any]]


def small_case(x: np.ndarray) -> Case:
    bottleneck, reducers = importlib.import_module("bottleneck"), importlib.import_module("reducers")
    calls = {OURS: lambda: st.median(x), "numpy": lambda: np.median(x), "bottleneck": lambda: bottleneck.median(x),
             "reducers": lambda: reducers.lowlevel.median_valid(x)}
    return Case(x.dtype.name, f"{len(x):,} elements", calls)


def small() -> Iterator[Case]:
    random = np.random.default_rng(0)
    for size in (5, 101, 1001, 10001):
        yield small_case(random.standard_normal(size))


def rolling_case(name: str, x: np.ndarray, window: int) -> Case:
    bottleneck, ndimage = importlib.import_module("bottleneck"), importlib.import_module("scipy.ndimage")
    series, has_nan = importlib.import_module("polars").Series(x, nan_to_null=True), np.isnan(x).any()
    count = 1 if has_nan else window
    calls = {OURS: lambda: st.rolling_median(x, window, min_count=count)[window:],
             "bottleneck": lambda: bottleneck.move_median(x, window, count)[window:],
             "polars": lambda: series.rolling_median(window, min_samples=count)[window:]}
    if not has_nan:  # which SciPy cannot omit
        calls["scipy"] = lambda: ndimage.median_filter(x, window, origin=window // 2)[window:]
    return Case(name, f"window {window}", calls)


def rolling() -> Iterator[Case]:
    random = np.random.default_rng(0)
    noise = random.standard_normal(200_000)
    data = {"noise": noise, "random walk": noise.cumsum(), "10 values": random.integers(0, 10, len(noise)), "ascending": np.sort(noise),
            "10% NaN": np.where(random.random(len(noise)) < 0.1, np.nan, noise)}
    for dtype in ("float32", "float64"):
        for name, x in data.items():
            for window in (5, 21, 101, 1001, 10001):
                yield rolling_case(f"{name}, {dtype}", x.astype(dtype), window)
        for window in (5, 21, 101, 1001, 10001):  # heaps are at their best if the period is close to the window
            phase = np.arange(len(noise)) / (window + 1 + window // 50)
            yield rolling_case(f"sawtooth, {dtype}", (phase % 1 + noise / 1e4).astype(dtype), window)
            yield rolling_case(f"sine, {dtype}", (np.sin(2 * np.pi * np.arange(len(noise)) / window) + noise / 1e3).astype(dtype), window)


def weighted_case(name: str, x: np.ndarray, weights: np.ndarray) -> Case:
    percentile = importlib.import_module("sklearn.utils.stats")._weighted_percentile
    calls = {OURS: lambda: st.median(x, weights=weights), "scikit-learn": lambda: percentile(x, weights, 50),
             "numpy": lambda: np.quantile(x, 0.5, weights=weights, method="inverted_cdf")}
    return Case(name, f"{len(x):,} elements", calls)


def weighted() -> Iterator[Case]:
    random = np.random.default_rng(0)
    for size in (100_000, 2_000_000):
        x = random.standard_normal(size)
        yield weighted_case("uniform weights", x, random.random(size))
        yield weighted_case("counts", x, random.integers(1, 10, size).astype("f8"))
        yield weighted_case("Pareto weights", x, random.pareto(1, size))
        yield weighted_case("all weights 0.1", x, np.full(size, 0.1))


def robust_cases(name: str, x: np.ndarray, axis: int) -> Iterator[Case]:
    stats = importlib.import_module("scipy.stats")
    yield Case(name, "`trimmed_mean`", {OURS: lambda: st.trimmed_mean(x, 0.1, axis), "scipy": lambda: stats.trim_mean(x, 0.1, axis)})
    yield Case(name, "`mad`", {OURS: lambda: st.mad(x, axis), "scipy": lambda: stats.median_abs_deviation(x, axis)})
    yield Case(name, "`iqr`", {OURS: lambda: st.iqr(x, axis), "scipy": lambda: stats.iqr(x, axis)})


def robust() -> Iterator[Case]:
    x = np.random.default_rng(0).standard_normal(1_000_000)
    yield from robust_cases("1,000,000 float64", x, 0)
    yield from robust_cases("1,000,000 uint8", (x * 30 + 128).clip(0, 255).astype("u1"), 0)
    yield from robust_cases("1,000 rows of 1,000 float64", x.reshape(1000, -1), 1)
    yield from robust_cases("40,000 columns of 25 float32", x.astype("f4").reshape(25, -1), 0)


def stack_case(name: str, frames: Any) -> Case:
    bottleneck, reducers = importlib.import_module("bottleneck"), importlib.import_module("reducers")
    native = frames[0].dtype.newbyteorder("=")  # Bottleneck is fast only for one array in native byte order
    peers = {"numpy": lambda: np.nanmedian(frames, 0), "bottleneck": lambda: bottleneck.nanmedian(np.asarray(frames, native.name), 0)}
    if np.ma.isMaskedArray(frames):
        peers = {"numpy": lambda: np.ma.median(frames, 0), "bottleneck": lambda: bottleneck.nanmedian(frames.filled(np.nan), 0)}
    peers["reducers"] = lambda: reducers.nanmedian(np.asarray(np.ma.filled(frames, np.nan), native.name), 0)
    peers["numpy/sort"] = lambda: sorted_nanmedian(np.ma.filled(frames, np.nan), 0)
    return Case(name, f"{len(frames)} frames", {OURS: lambda: st.median(frames, 0, method="linear", nan="omit"), **peers})


def stacks() -> Iterator[Case]:
    random = np.random.default_rng(0)
    for count in (3, 5, 10, 25, 100):
        x = random.standard_normal((count, 4000 // count, 500))
        x[random.random(x.shape) < 0.05] = np.nan
        yield stack_case("float32", x.astype("f4"))
        yield stack_case("float64", x)
        yield stack_case("float32, big-endian", x.astype(">f4"))
        yield stack_case("float32, list", list(x.astype("f4")))
        yield stack_case("float32, masked", np.ma.array(np.nan_to_num(x.astype("f4")), mask=np.isnan(x)))


def clipping_case(example: dict[str, Any], stack: np.ndarray) -> Case:
    peer = importlib.import_module("astropy.stats").sigma_clip
    calls = {OURS: lambda: example["sigma_clip"](stack),
             "astropy": lambda: peer(stack, axis=0, stdfunc="mad_std", maxiters=3, masked=False)}
    return Case("float32", f"{len(stack)} frames", calls)


def clipping() -> Iterator[Case]:
    example = runpy.run_path(str(EXAMPLE))
    for count in (10, 25, 100):
        yield clipping_case(example, example["simulate"](count, 128)[1])


def as_floats(result: Any) -> np.ndarray:
    return np.ma.filled(result, np.nan) if np.ma.isMaskedArray(result) else np.asarray(result)


def measure(case: Case, repeats: int) -> dict[str, float]:
    ours = as_floats(case.calls[OURS]())
    for name, call in case.calls.items():
        if not np.allclose(as_floats(call()), ours, rtol=1e-5, atol=1e-6, equal_nan=True):
            sys.exit(f"{case.row}, {case.column}: {name} has another result")
    seconds_of = (lambda call: cores.timed(call)[0]) if cores.ALL_CORES else sample
    times = {name: seconds_of(call) for name, call in case.calls.items()}
    for _ in range(repeats - 1):
        limit = HOPELESS * min(time for name, time in times.items() if name != OURS)
        times |= {name: min(time, seconds_of(case.calls[name])) for name, time in times.items() if name == OURS or time <= limit}
    return times


def duration(seconds: float) -> str:
    return f"{number(seconds * 1e6)} µs" if seconds < 1e-4 else f"{number(seconds * 1e3)} ms"


def report(cases: Iterator[Case], options: argparse.Namespace) -> None:
    cells: dict[str, dict[str, str]] = {}
    speedups, winners = {}, collections.Counter[str]()
    for case in cases:
        times = measure(case, options.repeats)
        ours = times.pop(OURS)
        best = min(times, key=times.__getitem__)
        winners[best] += 1
        speedups[f"{case.row}, {case.column}"] = speedup = times[best] / ours
        cells.setdefault(case.row, {})[case.column] = f"{number(speedup)}x ({duration(ours)})"
    if not options.summary:
        print_table(["Input", *next(iter(cells.values()))], ([row, *values.values()] for row, values in cells.items()))
    print(f"Best peer: {', '.join(f'{name} in {count} of {len(speedups)} cases' for name, count in winners.most_common())}.")
    print_summary(speedups)


def main() -> None:
    parts = {part.__name__: part for part in (small, rolling, weighted, robust, stacks, clipping)}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; the default is all")
    parser.add_argument("--repeats", type=int, default=4)
    parser.add_argument("--summary", action="store_true", help="omit the tables")
    options = parser.parse_args()
    if not set(options.parts) <= set(parts) or options.repeats < 1:
        parser.error(f"the parts are {', '.join(parts)}, and --repeats must be at least 1")
    warnings.simplefilter("ignore")  # the peers warn about NaN
    st.set_num_threads(1)
    for name in options.parts or parts:
        if len(options.parts) != 1:
            print(f"## {name.capitalize()}\n")
        print_versions(*PEERS[name])
        report(parts[name](), options)


if __name__ == "__main__":
    main()
