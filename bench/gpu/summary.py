#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Prints Markdown tables from a file that run.py wrote, and draws their chart. It needs no GPU."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import Cell, geometric_mean, number, print_table, progress

from gpu import workloads
from gpu.result_files import EXACT, OURS, PYTORCH, READ, WRONG, read_results
from gpu.workloads import Workload

TITLES = {workloads.SAMPLING: "Token sampling", workloads.DECODING: "Sparse attention, decoding",
          workloads.PREFILL: "Sparse attention, prefill", workloads.ROUTING: "Expert routing", workloads.NEIGHBORS: "Nearest neighbors",
          workloads.HUGE_ROW: "One huge row", workloads.MEDIANS: "Medians", workloads.OTHER_DATA: "Other data"}
NOT_IN_HEADLINE = (workloads.MEDIANS, workloads.OTHER_DATA)
LARGE_INPUT_BYTES = 200e6  # below this, the launch is much of a pure read's time
BLUE, ORANGE, GRAY, INK = "#0969da", "#d9730d", "#656d76", "#1f2328"


class Timing(NamedTuple):
    library: str
    setting: str
    is_deterministic: bool
    kernel_us: float
    eager_us: float

    @property
    def is_usual(self) -> bool:
        return self.library == PYTORCH and self.setting in ("topk", "median")


class Result(NamedTuple):
    """The timings of one workload. Its speedups are another library's time divided by SpiralTorch's."""

    workload: Workload
    ours: Timing
    peers: list[Timing]  # whose answers were right, fastest first
    read_us: float | None

    @property
    def usual(self) -> Timing:
        """torch.topk or torch.median."""
        return next(peer for peer in self.peers if peer.is_usual)

    @property
    def over_usual(self) -> float:
        return self.usual.kernel_us / self.ours.kernel_us

    @property
    def over_best(self) -> float:
        return self.peers[0].kernel_us / self.ours.kernel_us

    @property
    def over_deterministic(self) -> float:
        return next(peer.kernel_us for peer in self.peers if peer.is_deterministic) / self.ours.kernel_us


def read_run(path: Path) -> tuple[dict[str, str], list[Result], list[str]]:
    """Return a run's description, its results, and the peers' settings that gave a wrong answer somewhere."""
    description, rows = read_results(path)
    if "gpu" not in description or any("library" not in row for row in rows):
        sys.exit(f"{path} is not a file of bench/gpu/run.py")
    timings: dict[str, list[Timing]] = {}
    wrong = set()
    for row in rows:
        if row["library"] == OURS and row["check"] != EXACT:
            sys.exit(f"{path}: SpiralTorch's answer to {row['workload']} was wrong, so its times mean nothing")
        if row["check"] == WRONG:
            wrong.add(f"{row['library']} ({row['setting']})")
            continue
        timing = Timing(row["library"], row["setting"], row["deterministic"] == "1", float(row["kernel_us"]), float(row["eager_us"]))
        timings.setdefault(row["workload"], []).append(timing)

    results = []
    for name, found in timings.items():
        found.sort(key=lambda timing: timing.kernel_us)
        if not any(timing.is_usual for timing in found):
            progress(f"{name} is left out, because PyTorch has no time for it")
            continue
        results.append(Result(Workload.from_name(name), next(timing for timing in found if timing.library == OURS),
                              [timing for timing in found if timing.library not in (OURS, READ)],
                              next((timing.kernel_us for timing in found if timing.library == READ), None)))
    return description, results, sorted(wrong)


def by_use(results: Sequence[Result]) -> dict[str, list[Result]]:
    groups = {title: [result for result in results if result.workload.use == use] for use, title in TITLES.items()}
    return {title: group for title, group in groups.items() if group}


def describe(workload: Workload) -> str:
    words = [f"{workload.rows:,} x {workload.cols:,}", "" if workload.is_median else f"k = {workload.k:,}", workload.dtype,
             workload.data if workload.use == workloads.OTHER_DATA else "", workload.layout]
    return ", ".join(word for word in words if word not in ("", "float32", "dense"))


def mean_and_worst(speedups: Iterable[float]) -> str:
    found = list(speedups)
    return f"{number(geometric_mean(found))} ({number(min(found))})"


def print_headline(gpu: str, results: Sequence[Result]) -> None:
    over_usual, over_best = [result.over_usual for result in results], [result.over_best for result in results]
    print(f"On {len(results)} top-k workloads on an {gpu}, the geometric mean speedup in GPU time is "
          f"**{number(geometric_mean(over_usual))}** over `torch.topk` ({number(min(over_usual))} at worst), and "
          f"**{number(geometric_mean(over_best))}** over the fastest peer of each ({number(min(over_best))} at worst). "
          f"A peer is faster in {sum(speedup < 1 for speedup in over_best)} of them.\n")


def means_of(group: Sequence[Result]) -> list[Cell]:
    shares = [result.read_us / result.ours.kernel_us for result in group if result.read_us and result.workload.bytes > LARGE_INPUT_BYTES]
    return [len(group), mean_and_worst(result.over_usual for result in group), mean_and_worst(result.over_best for result in group),
            mean_and_worst(result.over_deterministic for result in group),
            mean_and_worst(result.usual.eager_us / result.ours.eager_us for result in group),
            f"{geometric_mean(shares):.0%}" if shares else None]


def print_page(path: Path) -> None:
    """Print the headline, the means of each use, and the times of its best and worst workloads."""
    description, results, wrong = read_run(path)
    if top_k := [result for result in results if result.workload.use not in NOT_IN_HEADLINE]:
        print_headline(description["gpu"], top_k)
    print("These are the mean speedups, with the worst in parentheses:\n")
    print_table(["Use", "Workloads", "Over PyTorch", "Over the fastest peer", "Over the fastest deterministic peer", "Eager, over PyTorch",
                 "Speed of a pure read, above 200 MB"], ([title, *means_of(group)] for title, group in by_use(results).items()))

    print("These are the microseconds of each use's best and worst workload, by the speedup over the fastest peer:\n")
    rows: list[list[Cell]] = []
    for title, group in by_use(results).items():
        group.sort(key=lambda result: -result.over_best)
        for result in [group[0], *group[1:][-1:]]:
            rows.append([title if result is group[0] else "", describe(result.workload), result.ours.kernel_us, result.usual.kernel_us,
                         f"{number(result.peers[0].kernel_us)} {result.peers[0].library}", result.over_best, result.read_us])
    print_table(["Use", "Workload", OURS, PYTORCH, "Fastest peer", "Speedup", "Pure read"], rows)

    if wrong:
        print(f"These settings gave a wrong answer to some workloads, and are left out there: {', '.join(wrong)}.\n")
    peers = sorted({peer.library for result in results for peer in result.peers})
    print(f"Peers: {', '.join(f'{peer} {description[peer]}' for peer in peers)}.\n")
    print(f"Measured with `{description['command']}` on {description['gpu']} (driver {description['driver']}) and {description['cpu']}, "
          f"SpiralTorch {description[OURS]}, {description['date']}.")


def draw(path: Path, chart: Path) -> None:
    """Draw a mark for each workload, and a bar for each use's mean, on a logarithmic axis."""
    from matplotlib.figure import Figure

    description, results, _ = read_run(path)
    groups = by_use(results)
    figure = Figure(figsize=(10.2, 1.3 + 0.5 * len(groups)), dpi=130, layout="constrained")
    axes = figure.add_subplot(xscale="log")
    for y, group in enumerate(groups.values()):
        for offset, color, label, speedups in ((-0.18, BLUE, "the fastest peer", [result.over_best for result in group]),
                                               (0.18, ORANGE, "torch.topk or torch.median", [result.over_usual for result in group])):
            axes.scatter(speedups, [y + offset] * len(group), 26, color, alpha=0.55, linewidths=0, label=None if y else f"over {label}")
            axes.scatter(geometric_mean(speedups), y + offset, 150, INK, marker="|",
                         label=None if y or offset < 0 else "geometric mean")
    low, high = axes.get_xlim()
    ticks = [tick for tick in (0.1, 0.25, 0.5, 1, 2, 4, 10, 25, 50, 100) if low <= tick <= high]
    axes.axvspan(low, 1, color="#f6f8fa", zorder=0)
    axes.axvline(1, color=INK, linewidth=0.9)
    axes.set_xticks(ticks, [f"{tick}x" for tick in ticks], color=GRAY)
    axes.set_yticks(range(len(groups)), list(groups), fontsize=10.5, color=INK)
    axes.set(xlim=(low, high), ylim=(len(groups) - 0.4, -0.6))
    axes.tick_params(which="both", length=0, labelbottom=True)
    axes.minorticks_off()
    axes.grid(axis="x", color="#eaeef2")
    axes.set_axisbelow(True)
    axes.spines[:].set_visible(False)
    axes.legend(loc="lower left", bbox_to_anchor=(0, 1), ncols=3, frameon=False)
    figure.suptitle(f"SpiralTorch's speedup on an {description['gpu']}, for each workload", x=0.01, ha="left", weight="bold", color=INK)
    figure.savefig(chart)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("results", type=Path, metavar="FILE.csv")
    parser.add_argument("--chart", type=Path, metavar="FILE.png", help="draw the chart to this file, which needs matplotlib")
    options = parser.parse_args()
    if not options.results.is_file():
        parser.error(f"{options.results} is not a file; bench/gpu/run.py writes one")
    if options.chart and not options.chart.parent.is_dir():
        parser.error(f"--chart: {options.chart.parent} is not a directory")
    print_page(options.results)
    if options.chart:
        draw(options.results, options.chart)


if __name__ == "__main__":
    main()
