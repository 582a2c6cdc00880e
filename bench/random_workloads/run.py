#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Draws ordinary calls at random, verifies their results, times them against the best peer, and prints a Markdown report.

With the same seed and range of sizes, a case number always gives the same call on the same data. The exit status is 1 if a call raises an
error or no peer confirms its result. docs/benchmarks/random-calls.md describes the method.
"""
from __future__ import annotations

import argparse
import dataclasses
import gc
import json
import sys
import warnings
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores  # first, because it sets the libraries' thread counts
import numpy as np
import pyarrow as pa
from report import print_versions, progress

from random_workloads import drop_in, filters, groups, ordering, quantile_peers, reductions, windows
from random_workloads.case import Case
from random_workloads.inputs import st, torch, xr
from random_workloads.measure import Outcome, refine_times, time_cold, time_flag, verify
from random_workloads.summary import labels, print_report

# The headline keeps this seed, these weights and its peers from release to release, so that its changes are those of the library.
HEADLINE_SEED = 9002027
WEIGHTS = {
    ordering.topk: 12, ordering.sort: 4, ordering.rankdata: 8, ordering.sparse_topk: 3,
    reductions.median: 11, reductions.quantile: 10, reductions.labeled_quantile: 3, reductions.quantile_of_several_axes: 3,
    reductions.weighted_quantile: 3, reductions.mad: 4, reductions.iqr: 3, reductions.trimmed_mean: 3, reductions.sigma_clip: 3,
    windows.rolling: 8, windows.rolling_mad: 1, windows.rolling_by_time: 3,
    filters.median_filter: 8, filters.median_filter_with_nan: 2,
    groups.statistic_by_key: 9, groups.table_by_key: 3, groups.topk_by_key: 4, groups.rankdata_by_key: 2, groups.rolling_by_key: 1,
    groups.quantile_of_durations: 2, groups.cube_by_key: 2,
    drop_in.numpy_quantile: 10, drop_in.numpy_top_k: 2, drop_in.flag_numpy_quantile: 4, drop_in.flag_pandas: 4,
}
PARQUET_WEIGHTS = {
    reductions.median: 12, reductions.quantile: 12, ordering.column_topk: 10, ordering.topk: 2, ordering.sort: 2, ordering.rankdata: 2,
    reductions.mad: 2, reductions.iqr: 2, reductions.trimmed_mean: 1, windows.rolling: 2,
    groups.statistic_by_key: 5, groups.table_by_key: 1, groups.topk_by_key: 3, groups.rankdata_by_key: 1, drop_in.flag_pandas: 6,
}
NAMES = [family.__name__ for family in WEIGHTS | PARQUET_WEIGHTS]
PEERS = ["numpy", "scipy", "bottleneck", "pandas", "polars", "pyarrow", "torch", "xarray", "astropy"]
OPTIONAL_PEERS = {"opencv-python-headless": filters.cv2, "sparse_dot_topn": ordering.sparse_dot_topn, "reducers": quantile_peers.reducers}
MIN_ELEMENTS = 100
WARM_UP_CASES = 200

# Small cases rotate through inputs with this many elements in total, so that the branch predictor cannot learn one.
ROTATED_ELEMENTS, MAX_VARIANTS = 30_000, 12


def draw_family(case: Case) -> Callable[[Case], None]:
    return case.choose(PARQUET_WEIGHTS if case.from_parquet else WEIGHTS)


def complete(case: Case) -> Case:
    family = draw_family(case)
    case.record("call", family.__name__)
    family(case)
    return case


def configure_libraries() -> None:
    warnings.simplefilter("ignore")  # peers warn about slices that have only NaN, and about read-only arrays
    xr.set_options(use_numbagg=False)  # it compiles for seconds, and has its own threads
    if not cores.ALL_CORES:
        st.set_num_threads(1)
        torch.set_num_threads(1)
        pa.set_cpu_count(1)
        if filters.cv2:
            filters.cv2.setNumThreads(1)


def warm_up() -> None:
    """Bring the process into the state of a program that has run for a while."""
    for number in range(WARM_UP_CASES):  # first calls import modules
        verify(number, complete(Case(0, number, 0, MIN_ELEMENTS, MIN_ELEMENTS)))
    np.empty(30 << 20, "uint8")  # once it has freed a block of this size, glibc reuses such blocks instead of mapping new ones


def run_case(number: int, new_case: Callable[[int], Case], is_timed: bool) -> Outcome:
    """`new_case` takes the number of a variant."""
    case = complete(new_case(0))
    outcome = verify(number, case)
    if outcome.failure:
        progress(f"Case {number} ({', '.join(labels(outcome))}): {outcome.failure}")
    elif is_timed:
        count = min(MAX_VARIANTS, ROTATED_ELEMENTS // case.elements)
        variants = [case, *(complete(new_case(variant)) for variant in range(1, count))]
        refine_times(outcome, variants)
        time_cold(outcome, case)
        if case.around_ours is st.accelerate:
            time_flag(outcome, variants)
    return outcome


def run_cases(options: argparse.Namespace) -> Iterator[Outcome]:
    gc.freeze()
    gc.disable()  # a collection would count toward the time of whichever call triggers it
    for number in options.only or range(options.cases):
        new_case = partial(Case, options.seed, number, min_elements=options.min_elements, max_elements=options.max_elements,
                           from_parquet=options.parquet)
        if draw_family(new_case(0)).__name__ not in options.functions:
            continue
        outcome = run_case(number, new_case, is_timed=not options.check)
        if options.log:
            print(json.dumps(dataclasses.asdict(outcome)), file=options.log, flush=True)
        gc.collect(0)
        yield outcome


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--seed", type=int, default=HEADLINE_SEED, help="default: %(default)s, the seed of the published results")
    numbers = parser.add_mutually_exclusive_group()
    numbers.add_argument("--cases", type=int, default=1000, help="how many calls to draw (default: %(default)s)")
    numbers.add_argument("--only", type=int, nargs="+", default=[], metavar="CASE", help="run these case numbers")
    parser.add_argument("--functions", nargs="+", choices=NAMES, default=NAMES, metavar="NAME", help="keep only these: %(choices)s")
    parser.add_argument("--min-elements", type=int, default=MIN_ELEMENTS, metavar="N", help="approximate (default: %(default)s)")
    parser.add_argument("--max-elements", type=int, metavar="N", help="approximate (default: 2000000, or 10000000 with --parquet)")
    parser.add_argument("--parquet", action="store_true", help="columns and tables read back from Parquet, with chunks and nulls")
    parser.add_argument(cores.OPTION, action="store_true", help="wall time with default thread counts, not CPU time on one thread")
    parser.add_argument("--check", action="store_true", help="only compare the results")
    parser.add_argument("--worst", type=int, default=5, metavar="N", help="how many of the worst calls to list (default: %(default)s)")
    parser.add_argument("--log", type=argparse.FileType("a"), metavar="FILE", help="append each case to this file as a line of JSON")
    options = parser.parse_args()
    if options.max_elements is None:
        options.max_elements = 10_000_000 if options.parquet else 2_000_000
    if min(options.seed, options.worst, *options.only) < 0:
        parser.error("--seed, --worst and --only must not be negative")
    if not MIN_ELEMENTS <= options.min_elements <= options.max_elements:
        parser.error(f"--min-elements must be from {MIN_ELEMENTS} to --max-elements")
    return options


def main() -> None:
    options = parse_options()
    configure_libraries()
    if not options.check:
        warm_up()
    outcomes = list(run_cases(options))
    if not outcomes:
        sys.exit("no case was drawn; raise --cases, or name more --functions")
    verified = [outcome for outcome in outcomes if not outcome.failure]
    if verified and not options.check:
        print_report(verified, options.worst)
    excluded = sum(bool(outcome.excluded) for outcome in verified)
    print(f"Peers confirmed {len(verified):,} of {len(outcomes):,} results. In {excluded} of these, another peer failed or disagreed.")
    installed = [name for name, module in OPTIONAL_PEERS.items() if module]
    print_versions(*PEERS, *installed, others=[f"but not {name}" for name in OPTIONAL_PEERS if name not in installed])
    sys.exit(len(verified) < len(outcomes))


if __name__ == "__main__":
    main()
