#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times median filters of 2,000 x 2,000 images, and of other arrays, on one thread, and prints Markdown tables.

Times are the least CPU time of interleaved runs. The peers are SciPy, OpenCV and DIPlib; one that is not installed is skipped.
SciPy and DIPlib are timed on a crop, and their times are scaled to the whole array. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/filters.py [squares] [others] [gaps] [colors] [layouts]
"""
from __future__ import annotations

import argparse
import functools
import importlib
import importlib.util
import math
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import Cell, number, print_table, print_versions

st = importlib.import_module("spiraltorch")

NDArray = np.ndarray[Any, Any]
OURS = "SpiralTorch"
PEERS = {"SciPy": ("scipy", "scipy"), "OpenCV": ("cv2", "opencv-python-headless"), "DIPlib": ("diplib", "diplib")}  # module, distribution
SIDE = 2000
CROP_WORK = 4_000_000  # the elements of a crop times those of a window
CHEAP_SECONDS = 0.02  # faster calls are repeated more often


class Case(NamedTuple):
    name: str
    x: NDArray
    footprint: NDArray
    q: float = 0.5


def is_installed(peer: str) -> bool:
    return importlib.util.find_spec(PEERS[peer][0]) is not None


def noise(shape: tuple[int, ...], dtype: str) -> NDArray:
    random = np.random.default_rng(0)
    return random.random(shape).astype(dtype) if dtype.startswith("float") else random.integers(0, np.iinfo(dtype).max + 1, shape, dtype)


def box(*sizes: int) -> NDArray:
    return np.ones(sizes, bool)


def squares(sizes: list[int]) -> Iterator[Case]:
    for dtype in ("uint8", "uint16", "float32", "float64"):
        x = noise((SIDE, SIDE), dtype)
        yield from (Case(f"{dtype}, {size}x{size}", x, box(size, size)) for size in sizes)


def others() -> Iterator[Case]:
    image, volume, line = noise((1000, 1000), "float32"), noise((100, 100, 100), "float32"), noise((1_000_000,), "float32")
    y, x = np.ogrid[:1000, :1000]
    smooth = (np.sin(y / 70) * np.cos(x / 110) + image / 100).astype("float32")
    yield from (Case(f"smooth image, {size}x{size}", smooth, box(size, size)) for size in (3, 9, 25))
    yield Case("image, 5x5, 10th percentile", image, box(5, 5), 0.1)
    for radius in (2, 10):
        y, x = np.ogrid[-radius : radius + 1, -radius : radius + 1]
        yield Case(f"image, disk of radius {radius}", image, y * y + x * x <= radius * radius)
    for sizes in ((3, 3, 3), (7, 7, 7), (9, 1, 1)):
        yield Case(f"volume, {'x'.join(map(str, sizes))}", volume, box(*sizes))
    yield from (Case(f"signal, {size}", line, box(size)) for size in (5, 101, 10001))


def crop_of(case: Case) -> NDArray:
    """SciPy prepares a table for the borders that grows with the square of the window, so a crop must be several windows wide."""
    if case.x.ndim == 1:
        return case.x
    side = max(round((CROP_WORK / case.footprint.sum()) ** (1 / case.x.ndim)), 3 * max(case.footprint.shape))
    return np.ascontiguousarray(case.x[(slice(side),) * case.x.ndim])


def calls_of(case: Case) -> dict[str, tuple[Callable[[NDArray], Any], NDArray]]:
    """Return each library's function and its input."""
    footprint, crop, side = case.footprint, crop_of(case), len(case.footprint)
    window = {"size": footprint.shape} if footprint.all() else {"footprint": footprint}
    calls: dict[str, tuple[Callable[[NDArray], Any], NDArray]] = {}
    calls[OURS] = lambda x: st.quantile_filter(x, case.q, mode="nearest", **window), case.x
    if is_installed("SciPy"):
        ndimage = importlib.import_module("scipy.ndimage")
        calls["SciPy"] = lambda x: ndimage.percentile_filter(x, 100 * case.q, mode="nearest", **window), crop
    is_square_median = footprint.shape == (side, side) and footprint.all() and case.q == 0.5
    if is_installed("OpenCV") and is_square_median and (case.x.dtype == "uint8" or (side <= 5 and case.x.dtype != "float64")):
        cv2 = importlib.import_module("cv2")
        if not cores.ALL_CORES:
            cv2.setNumThreads(1)
        calls["OpenCV"] = lambda x: cv2.medianBlur(x, side), case.x
    if is_installed("DIPlib") and footprint.all():
        dip = importlib.import_module("diplib")
        if not cores.ALL_CORES:
            dip.SetNumberOfThreads(1)
        kernel = dip.Kernel(list(footprint.shape[::-1]), "rectangular")
        calls["DIPlib"] = lambda x: dip.PercentileFilter(dip.Image(x, None), 100 * case.q, kernel, ["zero order"]), crop
    return calls


def measure(case: Case, repeats: int) -> dict[str, float]:
    """Return each library's seconds for the whole array."""
    calls = calls_of(case)
    best = dict.fromkeys(calls, math.inf)
    for run in range(8 * repeats):
        for name, (function, x) in calls.items():
            if run >= repeats and best[name] > CHEAP_SECONDS:
                continue
            seconds, result = cores.timed(functools.partial(function, x))
            best[name] = min(best[name], seconds)
            # DIPlib rounds the rank of a percentile differently.
            if run == 0 and name != OURS and (name != "DIPlib" or case.q == 0.5) and not np.array_equal(result, calls[OURS][0](x)):
                raise SystemExit(f"{case.name}: the result differs from {name}'s")
    return {name: seconds * case.x.size / calls[name][1].size for name, seconds in best.items()}


def report(cases: Iterator[Case], peers: list[str], repeats: int) -> None:
    times = {case.name: measure(case, repeats) for case in cases}
    speedups = {peer: {name: row[peer] / row[OURS] for name, row in times.items() if peer in row} for peer in peers}
    speedups = {peer: column for peer, column in speedups.items() if column}
    print_table(["Input and window", "Time (ms)", *(f"Speedup over {peer}" for peer in speedups)],
                ([name, 1000 * row[OURS], *(column.get(name) for column in speedups.values())] for name, row in times.items()))
    for peer, column in speedups.items():
        print(f"Speedup over {peer}: from {number(min(column.values()))}x to {number(max(column.values()))}x.")
    print()


def least_seconds(calls: list[Callable[[], Any]], repeats: int) -> list[float]:
    best = [math.inf] * len(calls)
    for _ in range(repeats + 1):
        for i, call in enumerate(calls):
            start = time.process_time()
            call()
            best[i] = min(best[i], time.process_time() - start)
    return best


def check_gaps(x: NDArray, size: int, result: NDArray) -> None:
    """Check the first lines of a filter that omits NaN and truncates its windows."""
    padded = np.pad(x[:4 * size], size // 2, constant_values=np.nan)
    windows = np.sort(np.lib.stride_tricks.sliding_window_view(padded, (size, size)).reshape(4 * size, x.shape[1], -1)[:size])
    wanted = np.take_along_axis(windows, (windows == windows).sum(2, keepdims=True) // 2, 2)[..., 0]
    if not np.array_equal(result[:size], wanted, equal_nan=True):
        raise SystemExit(f"{size}x{size} with gaps: the result differs from a sort's")


def report_gaps(repeats: int) -> None:
    clean, chances = noise((1000, 1000), "float32"), np.random.default_rng(1).random((1000, 1000))
    images = {f"{share:.1%} NaN": np.where(chances < share, np.float32("nan"), clean) for share in (0.001, 0.01, 0.3)}
    rows: list[list[Cell]] = []
    for size in (3, 5, 9, 25):
        omitting = partial(st.median_filter, size=size, nan="omit")
        truncating = partial(omitting, mode="constant", cval=np.nan)
        for image in (clean, *images.values()):
            check_gaps(image, size, truncating(image[:128]))
        calls = [partial(omitting, clean), partial(truncating, clean), *(partial(omitting, image) for image in images.values())]
        first, *rest = least_seconds([*calls], repeats)
        rows.append([f"{size}x{size}", 1000 * first, *(f"{number(each / first)}x" for each in rest)])
    print_table(["Window", "Clean (ms)", "Truncated borders", *images], rows)


def report_colors(repeats: int) -> None:
    rows: list[list[Cell]] = []
    for dtype, size in (("uint8", 3), ("uint8", 5), ("uint8", 7), ("uint8", 15), ("float32", 3), ("float32", 5)):
        image = noise((1000, 1000, 3), dtype)
        planes = np.ascontiguousarray(np.moveaxis(image, 2, 0))
        calls: list[Callable[[], Any]] = [partial(st.median_filter, x, size, mode="nearest", axes=axes)
                                          for x, axes in ((image, (0, 1)), (planes, (1, 2)))]
        if is_installed("OpenCV"):
            cv2 = importlib.import_module("cv2")
            cv2.setNumThreads(1)
            calls.append(partial(cv2.medianBlur, image, size))
        ours, apart, *peers = (call() for call in calls)
        if not all(np.array_equal(ours, other) for other in (np.moveaxis(apart, 0, 2), *peers)):
            raise SystemExit(f"{dtype}, {size}x{size}: the results differ")
        together, by_planes, *by_peers = least_seconds(calls, 3 * repeats)
        rows.append([f"{dtype}, {size}x{size}", 1000 * together, 1000 * by_planes, by_peers[0] / together if by_peers else None])
    print_table(["Input and window", "Time (ms)", "Three planes (ms)", "Speedup over OpenCV"], rows)


def report_layouts(repeats: int) -> None:
    rows: list[list[Cell]] = []
    for dtype, size, colors in (("uint8", 3, 1), ("uint8", 3, 3), ("float32", 3, 1), ("float32", 5, 1), ("float64", 3, 1)):
        image = noise((2048, 1024, colors), dtype)
        views = [image, np.asfortranarray(image), np.fliplr(np.fliplr(image).copy()), np.rot90(np.rot90(image, -1).copy())]
        calls: list[Callable[[], Any]] = [partial(st.median_filter, view, size, axes=(0, 1)) for view in views]
        name = f"{dtype}{' RGB' if colors > 1 else ''}, {size}x{size}"
        if len({call().tobytes() for call in calls}) > 1:
            raise SystemExit(f"{name}: the results differ between layouts")
        first, *rest = least_seconds(calls, 3 * repeats)
        rows.append([name, 1000 * first, *(f"{number(each / first)}x" for each in rest)])
    print_table(["Input and window", "C order (ms)", "Fortran order", "Mirrored", "Rotated"], rows)


def main() -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help="squares, others, gaps, colors or layouts; the default is all")
    parser.add_argument("--sizes", type=int, nargs="+", default=[3, 5, 7, 9, 15, 25, 51], help="odd sides of the square windows")
    parser.add_argument("--repeats", type=int, default=2)
    options = parser.parse_args()
    peers = [peer for peer in PEERS if is_installed(peer)]
    parts: dict[str, Callable[[int], None]] = {"squares": partial(report, squares(options.sizes), peers),
                                               "others": partial(report, others(), peers), "gaps": report_gaps, "colors": report_colors,
                                               "layouts": report_layouts}
    if not set(options.parts) <= set(parts) or options.repeats < 1 or any(size < 3 or size % 2 == 0 for size in options.sizes):
        parser.error(f"the parts are {', '.join(parts)}, --repeats must be at least 1, and --sizes odd and at least 3")
    st.set_num_threads(1)
    st.median_filter(np.zeros(3), 3)  # the first call imports modules
    print_versions(*(PEERS[peer][1] for peer in peers))
    for name in options.parts or parts:
        parts[name](options.repeats)


if __name__ == "__main__":
    main()
