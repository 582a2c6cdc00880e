#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the workloads of the README's chart on one thread, draws the chart, and prints a summary and a table in Markdown.

Each workload is compared with the fastest peer, and with the library that most people would use for it. A second process measures them on
all cores, for one column of the table.

The peers and the verification are those of the scripts in selection/, order_statistics/ and search/.
`sh bench/compare.sh --overview` installs the peers and runs this script.
"""
import argparse
import importlib
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import cores
from report import describe_processor, geometric_mean, number, print_slower, print_table, print_versions, progress
from selection import topk

OURS = "SpiralTorch"
LABELS = topk.PEERS | {"spiraltorch": OURS, "index": OURS, "nth_element": "std::nth_element", "partial_sort": "std::partial_sort",
                       "heap": "binary heap", "bottleneck": "Bottleneck", "scipy": "SciPy", "polars": "polars", "duckdb": "DuckDB",
                       "blas": "OpenBLAS", "panorama": "Faiss Panorama", "simsimd": "SimSIMD", "usearch": "USearch",
                       **{name: name for name in (OURS, "pandas", "SciPy", "OpenCV", "DIPlib", "Bottleneck", "reducers")}}
# `spiraltorch bench` reports the other versions.
DISTRIBUTIONS = ["bottleneck", "diplib", "duckdb", "opencv-python-headless", "pandas", "polars", "reducers", "scipy", "simsimd", "usearch"]
BLUE, ORANGE, GRAY, INK = "#1f6feb", "#bc4c00", "#57606a", "#1f2328"
BARS_START, BARS_END = 0.505, 0.7  # as fractions of the chart's width
TICKS = 1, 2, 5, 10, 20, 50  # a mark beyond the last one becomes an arrow


class Result(NamedTuple):
    """The times of one workload in milliseconds. `peers` has the fastest first, and includes the `usual` library."""

    topic: str
    name: str
    data: str
    ours: float
    peers: list[tuple[str, float]]
    usual: str

    @property
    def speedup(self) -> float:
        return self.peers[0][1] / self.ours

    @property
    def speedup_over_usual(self) -> float:
        return dict(self.peers)[self.usual] / self.ours


def make_result(topic: str, name: str, data: str, times: dict[str, float], usual: str, *, scale: float = 1) -> Result:
    """Keep the best time of each library. The keys of `times` are a library's name or "library/setting"."""
    best: dict[str, float] = {}
    for key, time in sorted(times.items(), key=lambda item: item[1]):
        best.setdefault(LABELS[key.partition("/")[0]], time * scale)
    progress(f"Measured: {topic}, {name}")
    return Result(topic, name, data, best.pop(OURS), list(best.items()), usual)


def from_c(topic: str, name: str, rows: int, cols: int, k: int, versions: set[str]) -> Result:
    kind, peers = ("topk", [*topk.PEERS, "partial_sort", "heap"]) if topic == "Top-k" else ("midk", ["vqsort", "numpy", "torch"])
    request = f"--kinds {kind} --shapes {rows}x{cols} -k {k} --threads {cores.COUNT if cores.ALL_CORES else 1}"
    records = topk.run_bench(f"{request} --reps 15 --against nth_element,{','.join(peers)}")
    versions.update(topk.peer_versions(records))
    times = topk.milliseconds({record["impl"]: record for record in records})
    return make_result(topic, name, f"{rows:,} x {cols:,} float32", times, "PyTorch")


def from_python(topic: str, name: str, operation: str, rows: int, cols: int, dtype: str, k: int = 0) -> Result:
    """Time a cell of the sweep, for the operations that `spiraltorch bench` lacks. Highway joins the sweep's peers."""
    from selection import sweep, sweep_cells, sweep_peers

    cell = sweep_cells.Cell(operation, "random", (rows, cols), -1, dtype, k)
    x, threads = sweep_cells.make_input(cell), cores.COUNT if cores.ALL_CORES else 1
    calls = {OURS: sweep.our_call(cell, x)}
    for library in sweep.LIBRARIES:
        calls |= {f"{library}/{method}": call for method, call in sweep_peers.peer_calls(cell, x, [library]).items()}
    calls |= sweep_peers.highway_calls(cell, x, Path(os.environ["ST_BUILD"], "libspiraltorch_bench_peers.so"), threads)
    sweep_peers.optional("torch").set_num_threads(threads)
    is_right = sweep_peers.checker(cell, x)
    if wrong := [method for method, call in calls.items() if not is_right(call())]:
        sys.exit(f"{cell.name}: wrong results from {', '.join(wrong)}")
    rounds = [{method: cores.timed(call)[0] for method, call in calls.items()} for _ in range(9)]
    times = {method: min(each[method] for each in rounds) for method in calls}
    data = f"{rows:,} x {cols:,} {dtype}".removeprefix("1 x ")
    return make_result(topic, name, data, times, "NumPy" if operation == "median" else "PyTorch", scale=1e3)


def selections(versions: set[str]) -> Iterator[Result]:
    yield from_c("Top-k", "LLM logits, top 50", 64, 128_256, 50, versions)
    yield from_c("Top-k", "Expert routing, top 8", 16_384, 256, 8, versions)
    yield from_python("Top-k", "Expert routing, unsorted", "unsorted", 16_384, 256, "float32", 8)
    yield from_c("Top-k", "Pruning, top 25%", 256, 4096, 1024, versions)
    yield from_python("Medians", "One array", "median", 1, 1_000_001, "float64")
    yield from_python("Medians", "Each row", "median", 4000, 1001, "float64")
    yield from_c("Medians", "Each row, with its index", 1000, 4096, 1, versions)


def stacks_and_windows() -> Iterator[Result]:
    import numpy as np
    import pandas as pd
    from order_statistics import medians

    random = np.random.default_rng(0)
    frames = random.standard_normal((25, 500, 500), dtype=np.float32)
    frames[random.random(frames.shape) < 0.05] = np.nan
    times = medians.measure(medians.stack_case("stack", frames), repeats=7)
    yield make_result("Medians", "Image stack with NaN", "25 x 500 x 500 float32", times, "NumPy", scale=1e3)
    noise = random.standard_normal(1_000_000)
    case, series = medians.rolling_case("noise", noise, 101), pd.Series(noise)
    case.calls["pandas"] = lambda: series.rolling(101).median()[101:]
    yield make_result("Rolling", "Median, window of 101", "1,000,000 float64", medians.measure(case, repeats=7), "pandas", scale=1e3)


def time_windows_and_filters() -> Iterator[Result]:
    from order_statistics import filters, windows

    times = windows.measure(windows.times(windows.make_columns(1_000_000), 100), repeats=5)
    yield make_result("Rolling", "Median, window of 100 s", "1,000,000 float64 with times", times, "pandas", scale=1e3)
    times = filters.measure(filters.Case("image", filters.noise((2000, 2000), "uint8"), filters.box(5, 5)), repeats=3)
    yield make_result("Filters", "Median, 5 x 5", "2,000 x 2,000 uint8", times, "SciPy", scale=1e3)


def average_ranks() -> Iterator[Result]:
    import numpy as np
    from order_statistics import ranks

    times = ranks.measure(ranks.along_rows(np.random.default_rng(0).standard_normal((1, 1_000_000))), repeats=5)
    yield make_result("Ranks", "Average ranks", "1,000,000 float64", times, "pandas", scale=1e3)


def groups_by_key() -> Iterator[Result]:
    from order_statistics import groups

    for name, prefix, count, kind, keys in (("Top 3 per key", "top 3", 100_000, "short strings", "string keys"),
                                            ("Median per key", "median", 1000, "integers", "integer keys")):
        case = next(case for case in groups.key_cases(count, kind, has_pandas=True) if case.name.startswith(prefix))
        data = f"{groups.ROWS / 1e6:g}M rows, {count:,} {keys}"
        yield make_result("Groups", name, data, groups.measure(case, repeats=7), "pandas", scale=1e3)


def searches(versions: set[str]) -> Iterator[Result]:
    import torch
    from search import index_search, minilm_vectors
    from search.nearest import blas_kernels

    rows, queries = minilm_vectors.load("rows", 200_000), minilm_vectors.load("paragraph_queries", 1000)
    calls = index_search.our_searches(rows) | index_search.peer_searches(rows, [8, 16])
    del calls[index_search.FULL_SCAN]
    torch.set_num_threads(cores.COUNT if cores.ALL_CORES else 1)
    tensor = torch.tensor(rows)
    calls["torch"] = lambda batch: (torch.from_numpy(batch) @ tensor.T).topk(index_search.K).indices.numpy()
    versions.update(blas_kernels())
    for name, count in (("Exact top 10, one query", 1), ("Exact top 10, 100 queries", 100)):
        times = index_search.measure(calls, queries, count, rounds=15, seconds=2)
        yield make_result("Search", name, "{:,} x {} embeddings".format(*rows.shape), times, "PyTorch")


def ratio(speedup: float) -> str:
    """One decimal, unless that would hide a loss, or make a fourth digit."""
    return f"{speedup:.1f}" if 1 <= speedup < 100 else number(speedup)


def print_results(results: list[Result], on_all_cores: list[Result]) -> None:
    """The first paragraph is also the README's summary."""
    speedups, over_usual = [result.speedup for result in results], [result.speedup_over_usual for result in results]
    print(f"On these {len(results)} workloads, SpiralTorch is {ratio(min(speedups))} to {ratio(max(speedups))} times as fast as the "
          f"fastest peer, with a geometric mean of {ratio(geometric_mean(speedups))}. The median speedup over the usual library is "
          f"{ratio(statistics.median(over_usual))}.\n")
    rows = []
    for result, parallel in zip(results, on_all_cores, strict=True):
        best, *others = (f"{peer} {number(time)}" for peer, time in result.peers)
        all_cores = f"{number(parallel.speedup)} ({number(parallel.ours)} ms, {parallel.peers[0][0]} {number(parallel.peers[0][1])})"
        rows.append((f"{result.topic}: {result.name}", result.data, result.ours, best, result.speedup,
                     f"{number(result.speedup_over_usual)} ({result.usual})", all_cores, ", ".join(others)))
    print_table(["Workload", "Data", "SpiralTorch, ms", "Fastest peer, ms", "Speedup", "Over the usual library",
                 f"Speedup on all {cores.COUNT} cores", "Other peers, ms"], rows)
    print_slower({f"{result.topic}: {result.name}{suffix}": result.speedup
                  for measured, suffix in ((results, ""), (on_all_cores, ", on all cores")) for result in measured})


def measure_on_all_cores() -> list[Result]:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "times.json")
        subprocess.run([sys.executable, __file__, cores.OPTION, "--json", path], check=True)
        return [Result(**fields) for fields in json.loads(path.read_text(encoding="utf-8"))]


def draw(results: list[Result], subtitle: str, path: Path) -> None:
    """Draw a bar and a mark per workload, grouped by topic, on a logarithmic axis. Bars start at a speedup of 1, so a loss points left."""
    from matplotlib.figure import Figure

    # One line per workload, so that the chart fits a README's first screen with text as large as the page's.
    height = 0.85 + 0.25 * len(results)
    figure = Figure(figsize=(10.2, height), dpi=150)
    axes = figure.add_axes((0, 0, 1, 1 - 0.55 / height), xscale="log")
    columns = axes.get_yaxis_transform()  # x is a fraction of the figure's width, and y is a row
    axes.set_axis_off()
    y = 0.0
    for topic, members in itertools.groupby(results, lambda result: result.topic):
        axes.plot([0.01, 0.99], [y - 0.56] * 2, transform=columns, color="#d0d7de", linewidth=0.8)
        axes.text(0.01, y, topic, transform=columns, va="center", fontsize=10.5, fontweight="bold", color=INK)
        for result in members:
            axes.text(0.092, y, result.name, transform=columns, va="center", fontsize=10.5, color=INK)
            axes.text(0.29, y, result.data, transform=columns, va="center", fontsize=9, color=GRAY)
            axes.barh(y, min(result.speedup, TICKS[-1]) - 1, left=1, height=0.68, color=BLUE if result.speedup >= 1 else GRAY)
            is_beyond = result.speedup_over_usual > TICKS[-1]
            axes.plot(min(result.speedup_over_usual, TICKS[-1]), y, ">" if is_beyond else "D", color=ORANGE, markeredgecolor="white")
            for x, speedup, peer, color in ((0.762, result.speedup, result.peers[0][0], BLUE),
                                            (0.927, result.speedup_over_usual, result.usual, ORANGE)):
                axes.text(x, y, f"{ratio(speedup)}x", transform=columns, ha="right", va="center", fontsize=10.5, weight="bold", color=color)
                axes.text(x + 0.006, y, peer, transform=columns, va="center", fontsize=9.5, color=GRAY)
            y += 1
        y += 0.12
    for tick in TICKS:
        axes.plot([tick, tick], [-0.56, y - 0.6], color=INK if tick == 1 else "#eaeef2", linewidth=0.9, zorder=2 if tick == 1 else 0)
        axes.text(tick, y - 0.45, f"{tick}x", va="top", ha="center", fontsize=9, color=GRAY)
    low = min(1, *(result.speedup for result in results))
    span = (TICKS[-1] / low) ** (1 / (BARS_END - BARS_START))  # the ratio between the figure's right and left edges
    axes.set(xlim=(low / span**BARS_START, low * span**(1 - BARS_START)), ylim=(y + 0.4, -0.6))
    figure.text(0.01, 1 - 0.26 / height, "SpiralTorch's speedup", fontsize=13, fontweight="bold", color=INK)
    figure.text(0.01, 1 - 0.47 / height, subtitle, fontsize=9.5, color=GRAY)
    for x, heading, color in ((0.722, "■ Fastest peer", BLUE), (0.877, "◆ Usual library", ORANGE)):
        figure.text(x, 1 - 0.47 / height, heading, fontsize=9.5, fontweight="bold", color=color)
    figure.savefig(path)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--chart", type=Path, metavar="FILE.png", help="draw the chart to this file")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the times to this file")
    parser.add_argument(cores.OPTION, action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    for path in (options.chart, options.json):
        if path and not path.parent.is_dir():
            parser.error(f"{path.parent} is not a directory")
    on_all_cores = [] if cores.ALL_CORES else measure_on_all_cores()
    if not cores.ALL_CORES:
        importlib.import_module("spiraltorch").set_num_threads(1)
    warnings.simplefilter("ignore", RuntimeWarning)  # the peers warn about NaN

    versions: set[str] = set()
    results = [*selections(versions), *stacks_and_windows(), *time_windows_and_filters(), *average_ranks(), *groups_by_key(),
               *searches(versions)]
    if on_all_cores:
        print_results(results, on_all_cores)
        print_versions(*DISTRIBUTIONS, others=sorted(versions))
    if options.json:
        options.json.write_text(json.dumps([result._asdict() for result in results], indent=1) + "\n", encoding="utf-8")
    if options.chart:
        draw(results, f"One thread of {describe_processor()}, warm caches. Logarithmic scale.", options.chart)


if __name__ == "__main__":
    main()
