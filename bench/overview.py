#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the workloads of the README's chart on one thread, draws the chart, and prints a summary and a table in Markdown.

A second process measures them on all cores, for one column of the table.

The timing and verification are those of topk.py, medians.py, windows.py, filters.py, groups.py and index_search.py.
`sh bench/compare.sh --overview` installs the peers and runs this script.
"""
import argparse
import importlib
import itertools
import json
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
                       **{name: name for name in (OURS, "pandas", "SciPy", "OpenCV", "DIPlib")}}
# `spiraltorch bench` reports the other versions.
DISTRIBUTIONS = ["bottleneck", "diplib", "duckdb", "opencv-python-headless", "pandas", "polars", "scipy", "simsimd", "usearch"]
SELECTIONS = [("Top-k", "LLM logits, top 50", 64, 128_256, 50), ("Top-k", "Expert routing, top 8", 16_384, 256, 8),
              ("Top-k", "Pruning, top 25%", 256, 4096, 1024), ("Medians", "Each row, with its index", 1000, 4096, 1)]
BLUE, GRAY, INK = "#1f6feb", "#57606a", "#1f2328"


class Result(NamedTuple):
    """The times of one workload in milliseconds. `peers` has the fastest first."""

    topic: str
    name: str
    data: str
    ours: float
    peers: list[tuple[str, float]]

    @property
    def speedup(self) -> float:
        return self.peers[0][1] / self.ours


def make_result(topic: str, name: str, data: str, times: dict[str, float], scale: float = 1) -> Result:
    """Keep the best time of each library. The keys of `times` are a library's name or "library/setting"."""
    best: dict[str, float] = {}
    for key, time in sorted(times.items(), key=lambda item: item[1]):
        best.setdefault(LABELS[key.partition("/")[0]], time * scale)
    progress(f"Measured: {topic}, {name}")
    return Result(topic, name, data, best.pop(OURS), list(best.items()))


def selections(versions: set[str]) -> Iterator[Result]:
    for topic, name, rows, cols, k in SELECTIONS:
        kind, peers = ("topk", [*topk.PEERS, "partial_sort", "heap"]) if topic == "Top-k" else ("midk", ["vqsort", "numpy", "torch"])
        request = f"--kinds {kind} --shapes {rows}x{cols} -k {k} --threads {cores.COUNT if cores.ALL_CORES else 1}"
        records = topk.run_bench(f"{request} --reps 15 --against nth_element,{','.join(peers)}")
        versions.update(topk.peer_versions(records))
        yield make_result(topic, name, f"{rows:,} x {cols:,} float32", topk.milliseconds({record["impl"]: record for record in records}))


def stacks_and_windows() -> Iterator[Result]:
    import numpy as np
    from order_statistics import medians

    random = np.random.default_rng(0)
    frames = random.standard_normal((25, 500, 500), dtype=np.float32)
    frames[random.random(frames.shape) < 0.05] = np.nan
    times = medians.measure(medians.stack_case("stack", frames), repeats=7)
    yield make_result("Medians", "Image stack with NaN", "25 x 500 x 500 float32", times, scale=1e3)
    times = medians.measure(medians.rolling_case("noise", random.standard_normal(1_000_000), 101), repeats=7)
    yield make_result("Rolling windows", "Median, window of 101", "1,000,000 float64", times, scale=1e3)


def time_windows_and_filters() -> Iterator[Result]:
    from order_statistics import filters, windows

    times = windows.measure(windows.times(windows.make_columns(1_000_000), 100), repeats=5)
    yield make_result("Rolling windows", "Median, window of 100 s", "1,000,000 float64, irregular times", times, scale=1e3)
    times = filters.measure(filters.Case("image", filters.noise((2000, 2000), "uint8"), filters.box(5, 5)), repeats=3)
    yield make_result("Filters", "Median, 5 x 5", "2,000 x 2,000 uint8", times, scale=1e3)


def groups_by_key() -> Iterator[Result]:
    from order_statistics import groups

    for name, prefix, count, kind, keys in (("Top 3 per key", "top 3", 100_000, "short strings", "string keys"),
                                            ("Median per key", "median", 1000, "integers", "integer keys")):
        case = next(case for case in groups.key_cases(count, kind) if case.name.startswith(prefix))
        data = f"{groups.ROWS / 1e6:g}M rows, {count:,} {keys}"
        yield make_result("Groups", name, data, groups.measure(case, repeats=7), scale=1e3)


def searches(versions: set[str]) -> Iterator[Result]:
    from search import index_search, minilm_vectors
    from search.nearest import blas_kernels

    rows, queries = minilm_vectors.load("rows", 200_000), minilm_vectors.load("paragraph_queries", 1000)
    calls = index_search.our_searches(rows) | index_search.peer_searches(rows, [8, 16])
    del calls[index_search.FULL_SCAN]
    versions.update(blas_kernels())
    for name, count in (("Nearest 10, one query", 1), ("Nearest 10, 100 queries", 100)):
        times = index_search.measure(calls, queries, count, rounds=15, seconds=2)
        yield make_result("Exact search", name, "{:,} x {} embeddings".format(*rows.shape), times)


def ratio(speedup: float) -> str:
    """One decimal, unless that would hide a loss."""
    return f"{speedup:.1f}" if speedup >= 1 else number(speedup)


def print_results(results: list[Result], on_all_cores: list[Result]) -> None:
    """The first paragraph is also the README's summary."""
    speedups = [result.speedup for result in results]
    print(f"On these {len(results)} workloads, SpiralTorch is {ratio(min(speedups))} to {ratio(max(speedups))} times as fast as the "
          f"fastest peer, with a geometric mean of {ratio(geometric_mean(speedups))}.\n")
    rows = []
    for result, parallel in zip(results, on_all_cores, strict=True):
        best, *others = (f"{peer} {number(time)}" for peer, time in result.peers)
        all_cores = f"{number(parallel.speedup)} ({number(parallel.ours)} ms, {parallel.peers[0][0]} {number(parallel.peers[0][1])})"
        rows.append((f"{result.topic}: {result.name}", result.data, result.ours, best, result.speedup, all_cores, ", ".join(others)))
    print_table(["Workload", "Data", "SpiralTorch, ms", "Fastest peer, ms", "Speedup", f"Speedup on all {cores.COUNT} cores",
                 "Other peers, ms"], rows)
    print_slower({f"{result.topic}: {result.name}{suffix}": result.speedup
                  for measured, suffix in ((results, ""), (on_all_cores, ", on all cores")) for result in measured})


def measure_on_all_cores() -> list[Result]:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "times.json")
        subprocess.run([sys.executable, __file__, cores.OPTION, "--json", path], check=True)
        return [Result(**fields) for fields in json.loads(path.read_text(encoding="utf-8"))]


def draw(results: list[Result], subtitle: str, path: Path) -> None:
    """Draw one bar per workload, grouped by topic, on a logarithmic axis. Bars start at a speedup of 1, so a loss points left."""
    from matplotlib.figure import Figure

    figure = Figure(figsize=(9, 1 + 0.5 * len(results)), dpi=160)
    axes = figure.add_axes((0.41, 0.02, 0.39, 0.85), xscale="log")
    columns = axes.get_yaxis_transform()  # x is a fraction of the axes' width, and y is a row
    axes.set_axis_off()
    y = 0.0
    for topic, members in itertools.groupby(results, lambda result: result.topic):
        axes.plot([-1.02, 1.48], [y - 0.62] * 2, transform=columns, color="#d0d7de", linewidth=0.8, clip_on=False)
        axes.text(-1.02, y, topic.replace(" ", "\n"), transform=columns, va="center", fontsize=11, fontweight="bold", color=INK)
        for result in members:
            axes.text(-0.74, y - 0.16, result.name, transform=columns, va="center", fontsize=11, color=INK)
            axes.text(-0.74, y + 0.24, result.data, transform=columns, va="center", fontsize=9, color=GRAY)
            axes.barh(y, result.speedup - 1, left=1, height=0.6, color=BLUE if result.speedup >= 1 else GRAY)
            axes.text(1.05 * max(result.speedup, 1), y, f"{ratio(result.speedup)}x", va="center", fontsize=11, fontweight="bold", color=INK)
            for offset, library, time, color in ((-0.16, OURS, result.ours, BLUE), (0.24, *result.peers[0], GRAY)):
                label = f"{library} {number(time)} ms"
                axes.text(1.48, y + offset, label, transform=columns, ha="right", va="center", fontsize=10, color=color)
            y += 1
        y += 0.25
    speedups = [1, *(result.speedup for result in results)]
    for tick in (tick for tick in (1, 2, 5, 10, 20, 50) if tick <= 1.2 * max(speedups)):
        axes.plot([tick, tick], [-0.62, y - 0.7], color=INK if tick == 1 else "#eaeef2", linewidth=0.9, zorder=2 if tick == 1 else 0)
        axes.text(tick, y - 0.6, f"{tick}x", va="top", ha="center", fontsize=9, color=GRAY)
    axes.set(xlim=(0.97 * min(speedups), 1.7 * max(speedups)), ylim=(y - 0.2, -0.7))
    figure.text(0.012, 0.95, "SpiralTorch's speedup over the fastest peer", fontsize=14, fontweight="bold", color=INK)
    figure.text(0.012, 0.905, subtitle, fontsize=10, color=GRAY)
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
    results = [*selections(versions), *stacks_and_windows(), *time_windows_and_filters(), *groups_by_key(), *searches(versions)]
    if on_all_cores:
        print_results(results, on_all_cores)
        print_versions(*DISTRIBUTIONS, others=sorted(versions))
    if options.json:
        options.json.write_text(json.dumps([result._asdict() for result in results], indent=1) + "\n", encoding="utf-8")
    if options.chart:
        draw(results, f"One thread of {describe_processor()}. Logarithmic scale; longer is better.", options.chart)


if __name__ == "__main__":
    main()
