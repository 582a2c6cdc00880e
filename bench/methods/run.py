# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs random calls with every valid method, compares their bytes, and prints each method's worth and the default's regret.

Methods are switched with ST_METHODS (src/core/base/method_switches.h). Times are the least CPU time of interleaved repeats on one thread.
A method wins a call if the fastest choice without it takes over 1.15 times as long. The regret of a call is the default's time over that
of the fastest choice, both timed again. The exit status is 1 if any bytes differ.
"""
from __future__ import annotations

import argparse
import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

import numpy as np
from methods.calls import FAMILIES, Call, draw_call
from report import Cell, geometric_mean, print_table

import spiraltorch as st
from spiraltorch import _engine

# The methods that compete for one step of a call, in the order in which they take it. Each list is followed by a last resort.
RIVALS = {
    "rolling": [["rolling/gapped_times"], ["rolling/gapped_groups"], ["rolling/lane_ranks"], ["rolling/lane_mads"],
                ["rolling/repeating", "rolling/periodic", "rolling/tree", "rolling/networks"]],
    "filters": [["filter/small_median", "filter/folded_network", "filter/network", "filter/tree_lines", "filter/histogram",
                 "filter/pivots"], ["filter/nan_repair", "filter/staged"]],
    "rows": [["quantile/small", "quantile/extremes", "quantile/bucket_filter", "quantile/network", "quantile/sampling", "quantile/window",
              "quantile/buckets"], ["quantile/copied"]],
    "groups": [["keys/dense_pairs"], ["keys/dense", "keys/skewed", "keys/buckets", "keys/stripes"],
               ["groups/gathered_rows", "groups/gathered_columns", "groups/shared_sort"], ["groups/frequent_heaps", "groups/heaps"],
               ["groups/sorted", "groups/ranges"], ["groups/frequent_singles", "groups/heavy_group"], ["groups/batched_ranks"],
               ["groups/batched_quantiles"]],
}
AREAS = {"rolling": ("rolling/",), "filters": ("filter/",), "rows": ("quantile/",), "groups": ("keys/", "groups/")}
NOTICEABLE, SEVERE = 1.15, 1.5
HOPELESS = 2.5  # a choice that takes so many times the default's time is not timed further
SHORT_CALL = 300e-6  # shorter ones are repeated for about so many seconds


@dataclass
class Outcome:
    """The choices of one call are named by their paths. The first is the default's."""

    number: int
    facts: dict[str, Any]
    switches: dict[str, str] = field(default_factory=dict)
    different: list[str] = field(default_factory=list)  # the switches that changed the bytes
    seconds: dict[str, float] = field(default_factory=dict)
    regret: float = 1.0


def traced(switches: str, function: Callable[[], object]) -> list[str]:
    with mock.patch.dict(os.environ, ST_METHODS=switches):
        return str(_engine.trace(function)["paths"]).split()


def result_of(family: str, call: Call, switches: str) -> tuple[str, bytes]:
    """Return the family's paths that the call takes, and its bytes."""
    results: list[Any] = []
    paths = traced(switches, lambda: results.append(call.run()))
    arrays = results[0] if isinstance(results[0], tuple) else results
    return " ".join(sorted(path for path in paths if path.startswith(AREAS[family]))), b"".join(np.asarray(x).tobytes() for x in arrays)


def alternatives(family: str, default: list[str]) -> Iterator[str]:
    for rivals in RIVALS[family]:
        for position, name in enumerate(rivals):
            yield " ".join([*(f"-{earlier}" for earlier in rivals[:position]), f"+{name}"])
        if set(rivals) & set(default):
            yield " ".join(f"-{name}" for name in rivals)
        yield from (f"-{name}" for name in rivals if name in default and len(rivals) > 1)


def compare(family: str, number: int, call: Call) -> Outcome:
    default, wanted = result_of(family, call, "")
    outcome = Outcome(number, call.facts, {default: ""})
    for switches in alternatives(family, default.split()):
        paths, found = result_of(family, call, switches)
        outcome.switches.setdefault(paths, switches)
        if found != wanted:
            outcome.different.append(switches)
    return outcome


def time_once(call: Call, switches: str) -> float:
    times: list[float] = []

    def repeat() -> None:
        while sum(times) < SHORT_CALL:
            cpu_start, start = time.thread_time(), time.perf_counter()
            call.run()
            elapsed, cpu = time.perf_counter() - start, time.thread_time() - cpu_start
            times.append(min(elapsed, max(cpu, SHORT_CALL)))  # a virtual machine's CPU clock can miss a short call

    traced(switches, repeat)
    return min(times)


def time_choices(call: Call, switches: dict[str, str], rounds: int) -> dict[str, float]:
    seconds = {paths: time_once(call, words) for paths, words in switches.items()}
    limit = HOPELESS * next(iter(seconds.values()))
    for paths in [paths for paths in switches if seconds[paths] <= limit] * (rounds - 1):
        seconds[paths] = min(seconds[paths], time_once(call, switches[paths]))
    return seconds


def measure(call: Call, outcome: Outcome) -> None:
    seconds = outcome.seconds = time_choices(call, outcome.switches, 4)
    default, best = next(iter(seconds)), min(seconds, key=seconds.__getitem__)
    if seconds[default] > 1.05 * seconds[best]:  # the least of several noisy times is too low
        again = time_choices(call, {default: "", best: outcome.switches[best]}, 7)
        outcome.regret = max(again[default] / again[best], 1)


def describe(outcome: Outcome) -> str:
    return ", ".join(f"{name}={value}" for name, value in outcome.facts.items() if value is not None)


def print_worth(outcomes: list[Outcome]) -> None:
    rows: list[list[Cell]] = []
    for name in sorted({name for outcome in outcomes for paths in outcome.seconds for name in paths.split()}):
        gains, defaults = [], 0
        for outcome in outcomes:
            using = [seconds for paths, seconds in outcome.seconds.items() if name in paths.split()]
            others = [seconds for paths, seconds in outcome.seconds.items() if name not in paths.split()]
            defaults += name in next(iter(outcome.seconds)).split()
            if using and others:
                gains.append(min(others) / min(using))
        rows.append([f"`{name}`", defaults, len(gains), sum(gain > NOTICEABLE for gain in gains), max(gains, default=None)])
    print_table(["Method", "Default in", "Compared in", "Wins", "Greatest speedup"], rows)


def print_worst(outcomes: list[Outcome], count: int) -> None:
    worst = sorted(outcomes, key=lambda outcome: -outcome.regret)[:count]
    print_table(["Number", "Call", "Regret", "Default", "Fastest"],
                [[one.number, describe(one), one.regret, next(iter(one.seconds)), min(one.seconds, key=one.seconds.__getitem__)]
                 for one in worst])


def regret_row(family: str, outcomes: list[Outcome]) -> list[Any]:
    regrets = [outcome.regret for outcome in outcomes]
    shares = [100 * sum(regret > limit for regret in regrets) / len(regrets) for limit in (NOTICEABLE, SEVERE)]
    return [family, len(regrets), geometric_mean(regrets), *shares, max(regrets)]


def run_family(family: str, options: argparse.Namespace) -> list[Outcome]:
    outcomes = []
    for number in range(options.first, options.first + options.calls):
        call = draw_call(family, options.seed, number)
        outcome = compare(family, number, call)
        for switches in outcome.different:
            print(f"Call {number} of {family} ({describe(outcome)}) gives other bytes with ST_METHODS='{switches}'.")
        if not options.check:
            measure(call, outcome)
        if options.save:
            with options.save.open("a", encoding="utf-8") as file:
                print(json.dumps({"seed": options.seed, **asdict(outcome)}), file=file)
        outcomes.append(outcome)
    return outcomes


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--family", choices=FAMILIES, help="the default is all of them")
    parser.add_argument("--calls", type=int, default=400, help="of each family; the default is %(default)s")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--first", type=int, default=0, help="the number of the first call")
    parser.add_argument("--check", action="store_true", help="only compare the bytes, on all threads")
    parser.add_argument("--summary", action="store_true", help="print only the regrets")
    parser.add_argument("--save", type=Path, help="append each call's times to this file, as JSON Lines")
    options = parser.parse_args(arguments)
    if options.calls < 1:
        parser.error("--calls must be at least 1")
    if not options.check:
        st.set_num_threads(1)
    results = {family: run_family(family, options) for family in ([options.family] if options.family else FAMILIES)}
    for outcomes in results.values() if not options.check and not options.summary else []:
        print_worth(outcomes)
        print_worst(outcomes, 12)
    if not options.check:
        print_table(["Family", "Calls", "Mean regret", f"% over {NOTICEABLE}", f"% over {SEVERE}", "Worst"],
                    [regret_row(family, outcomes) for family, outcomes in results.items()])
    return int(any(outcome.different for outcomes in results.values() for outcome in outcomes))


if __name__ == "__main__":
    sys.exit(main())
