#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the default plan beside plans that rules force, for the workloads of run.py and for random shapes.

The planner's rates are fitted to these times. The exit status is 1 if two plans give different answers.
"""

from __future__ import annotations

import dataclasses
import functools
import os
import random
import statistics
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import torch
from report import number, progress

import spiraltorch as st
from gpu import preparation, workloads
from gpu.inputs import make_inputs
from gpu.reference import Answer
from gpu.result_files import open_results
from gpu.timing import Captured, Clock, count_inputs
from gpu.workloads import Workload

FIELDS = ["mk", "mkd", "use_2ce", "wg", "kl", "tile", "ctile"]
COLUMNS = ["kind", "dtype", "sorted", "rows", "cols", "k", "default", *FIELDS, "kernel_us"]
MAX_ELEMENTS = 1 << 27
HOPELESS = 5  # a plan that is estimated to take this many times as long as the default is not compiled
RULES = [
    "",
    *(f"mk: 1; mkd: 6; u2: 0; wg: {wg}; tile: {16 * wg}; ctile: {8 * wg}" for wg in (32, 64, 128, 256, 512)),
    *(f"mk: 1; mkd: 6; u2: 1; wg: {wg}; tile: {16 * wg}; ctile: {8 * wg}" for wg in (256, 512)),
    *(f"mk: 2; mkd: 4; u2: {two}; wg: {wg}" for two, wg in ((0, 128), (0, 256), (1, 256))),
    *(f"mk: 0; mkd: 3; u2: 0; wg: {wg}" for wg in (128, 1024)),
    *(f"mk: 3; mkd: 0; u2: {two}; wg: {wg}" for two in (0, 1) for wg in (256, 1024)),
]


def random_workloads(count: int, seed: int) -> Iterator[Workload]:
    draw = random.Random(seed)
    for _ in range(count):
        cols = round(2 ** draw.uniform(3, 22))
        rows = max(round(2 ** draw.uniform(14, 26.5)) // cols, 1)
        use = draw.choice([workloads.NEIGHBORS] * 3 + [workloads.PREFILL, workloads.MEDIANS])
        k = 0 if use == workloads.MEDIANS else round(min(cols / 2, 8192) ** draw.random())
        yield Workload(use, rows, cols, k, draw.choice(["float32", "float32", "bfloat16"]))


def use_rule(rule: str) -> None:
    if os.environ.get("SPIRAL_HEUR_K") != rule:
        os.environ["SPIRAL_HEUR_K"] = rule
        warnings.simplefilter("ignore", st.SlowRuleWarning)
        st.reload()


def plan_of(case: Workload) -> Any:
    return st.plan(case.rows, case.cols, max(case.k, 1), kind="midk" if case.is_median else "topk", dtype=case.dtype,
                   sorted=case.is_sorted, device=preparation.our_device())


def select(case: Workload, x: torch.Tensor) -> Answer:
    return st.midk(x, 1) if case.is_median else st.topk(x, case.k, sorted=case.is_sorted)


def list_trials(cases: list[Workload]) -> list[tuple[str, Workload]]:
    """Return each rule with each case for which it gives a new and plausible plan, ordered by rule."""
    trials, known = [], set()
    default_ns: dict[Workload, float] = {}
    for rule in RULES:
        use_rule(rule)
        for case in cases:
            plan = plan_of(case)
            key = case, *(plan.choice[field] for field in FIELDS)
            is_as_ruled = not rule or rule.startswith(f"mk: {plan.choice['mk']};")
            if is_as_ruled and key not in known and plan.predicted_ns <= HOPELESS * default_ns.setdefault(case, plan.predicted_ns):
                known.add(key)
                trials.append((rule, case))
    return trials


def run_once(trial: tuple[str, Workload]) -> None:
    rule, case = trial
    use_rule(rule)
    select(case, make_inputs(case, 1, "cuda")[0])


def main() -> int:
    parser = preparation.make_parser(__doc__)
    parser.add_argument("--random", type=int, metavar="N", help="random shapes beside those cases (default: 60, or 0 with --only)")
    parser.add_argument("--seed", type=int, default=1, help="of the random shapes (default: %(default)s)")
    listed = [dataclasses.replace(case, data="normal") for case in workloads.ALL
              if case.layout == "dense" and case.use != workloads.OTHER_DATA and case.rows * case.cols <= MAX_ELEMENTS]
    options, names = preparation.read_options(parser, (case.name for case in listed))
    if options.random is None:
        options.random = 0 if options.only else 60
    description = preparation.start_gpu(options)
    trials = list_trials([*map(Workload.from_name, names), *random_workloads(options.random, options.seed)])
    preparation.compile_in_parallel(run_once, trials)

    clock, wrong = Clock(), 0
    answers: dict[Workload, torch.Tensor] = {}
    times: dict[Workload, list[float]] = {}
    with open_results(options.out, description, COLUMNS) as write_row:
        for count, (rule, case) in enumerate(trials, 1):
            progress(f"[{count}/{len(trials)}] {case.name} {rule}")
            use_rule(rule)
            graph = Captured(functools.partial(select, case), make_inputs(case, count_inputs(case.bytes), "cuda"))
            indices = graph.answer()[1]
            assert indices is not None
            if not torch.equal(answers.setdefault(case, indices.clone()), indices):
                progress("  WRONG: its indices differ from those of the default plan")
                wrong += 1
            plan, (kernel_us,) = plan_of(case), clock.kernel_us([graph])
            times.setdefault(case, []).append(kernel_us)
            write_row("midk" if case.is_median else "topk", case.dtype, int(case.is_sorted), case.rows, case.cols, max(case.k, 1),
                      int(not rule), *(plan.choice[field] for field in FIELDS), kernel_us)
            del graph
            torch.cuda.empty_cache()  # each graph has a memory pool of its own

    regrets = [found[0] / min(found) for found in times.values()]
    print(f"In {len(regrets)} cases, the default plan takes {number(statistics.geometric_mean(regrets))} times as long as the best one "
          f"on average, and {number(max(regrets))} at worst.")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
