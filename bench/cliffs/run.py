# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds cliffs: calls that take over twice as long as the same call with one size made larger. They show a misplaced threshold.

Each walk draws a random call, and lowers one of its sizes step by step. Times are the least CPU time of interleaved repeats on one
thread. Each cliff is listed on standard error. The table groups the costliest cliff of each walk by the fast paths in which its two calls
differ. It needs only NumPy, and about three minutes.
"""
import argparse
import collections
import json
import math
import re
import sys
import time
import warnings
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

import spiraltorch as st
from cliffs.walks import Call, Walk, draw_walk
from report import Cell, print_table, progress
from spiraltorch import _engine

MIN_RATIO, MIN_LOSS = 2.0, 20e-6  # a cliff exceeds both
SUSPECT = 1.15  # a first time that is within this factor of a cliff is measured again
ROUNDS = 7  # of interleaved repeats, which confirm a cliff
WALK_SECONDS = 3.0  # a walk stops descending after so much CPU time


@dataclass(frozen=True)
class Cliff:
    """Two rungs of a walk, with their times in seconds and the fast paths that they take."""

    number: int
    name: str
    walked: str
    facts: str
    smaller: int
    larger: int
    slow: float
    fast: float
    slow_paths: list[str]
    fast_paths: list[str]

    @property
    def loss(self) -> float:
        return self.slow - self.fast

    @property
    def ratio(self) -> float:
        return self.slow / self.fast

    def __str__(self) -> str:
        return (f"{self.number}: {self.name}, {self.walked} {self.smaller:,} takes {self.slow * 1e6:,.0f} us, "
                f"but {self.larger:,} takes {self.fast * 1e6:,.0f} us; {self.facts}")


def seconds(call: Call) -> float:
    """Return the least CPU time of up to three calls. The first of a short call warms the caches."""
    times: list[float] = []
    while len(times) < 3 and sum(times) < 2e-3:
        start = time.process_time()
        call()
        times.append(time.process_time() - start)
    return max(min(times), 1e-9)  # a coarse clock can miss a short call


def is_cliff(slow: float, fast: float) -> bool:
    return slow > MIN_RATIO * fast and slow > fast + MIN_LOSS


def confirm(smaller: Call, larger: Call) -> tuple[float, float] | None:
    """Return the least times of both, or None. Load only adds time, so a false alarm needs every repeat of the smaller to be delayed."""
    slow = fast = math.inf
    for done in range(1, ROUNDS + 1):
        slow, fast = min(slow, seconds(smaller)), min(fast, seconds(larger))
        if done >= 2 and not is_cliff(slow, fast):
            return None
        if done >= 3 and slow > 0.01 and slow > 1.5 * MIN_RATIO * fast:
            break  # beyond any noise, and costly to repeat
    return slow, fast


def paths_of(call: Call) -> list[str]:
    return sorted(str(_engine.trace(call)["paths"]).split())


def descend(number: int, walk: Walk, shows_ladder: bool) -> Iterator[Cliff]:
    """Yield each rung that is confirmed to be a cliff below the fastest of the larger ones."""
    end = time.process_time() + WALK_SECONDS
    best_time, best_rung = math.inf, 0
    best_call: Call = list  # replaced at the first rung, which cannot be a cliff
    for rung in reversed(walk.rungs):
        call = walk.call_at(rung)
        taken = seconds(call)
        if shows_ladder:
            progress(f"{rung:>10,} {taken * 1e6:>12,.0f} us  {' '.join(paths_of(call))}")

        if is_cliff(SUSPECT * taken, best_time) and (times := confirm(call, best_call)):
            yield Cliff(number, walk.name, walk.walked, walk.describe(), rung, best_rung, *times, paths_of(call), paths_of(best_call))
        if taken < best_time:
            best_time, best_rung, best_call = taken, rung, call
        if time.process_time() > end:
            return


def print_kinds(cliffs: list[Cliff]) -> None:
    kinds = collections.defaultdict(list)
    for cliff in cliffs:
        only_slow = " ".join(path for path in cliff.slow_paths if path not in cliff.fast_paths)
        only_fast = " ".join(path for path in cliff.fast_paths if path not in cliff.slow_paths)
        kinds[cliff.name, only_slow, only_fast].append(cliff)

    rows: list[list[Cell]] = []
    for kind, found in sorted(kinds.items(), key=lambda item: -sum(cliff.loss for cliff in item[1])):
        rows.append([*kind, len(found), sum(cliff.loss for cliff in found) * 1e3, max(cliff.ratio for cliff in found)])
    print_table(["Function", "Paths of only the smaller call", "Of only the larger", "Walks", "ms lost", "Worst ratio"], rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--walks", type=int, default=6000, help="the default is %(default)s")
    parser.add_argument("--only", type=int, nargs="+", help="the numbers of the walks to run; a single one prints its ladder")
    parser.add_argument("--match", default="", help="a regular expression for the functions' names")
    parser.add_argument("--save", type=Path, help="append every cliff to this file, as JSON Lines")
    options = parser.parse_args()
    st.set_num_threads(1)
    warnings.filterwarnings("ignore", "All-NaN slice")

    walks, costliest = 0, []
    for number in options.only or range(options.walks):
        walk = draw_walk(options.seed, number)
        if not re.search(options.match, walk.name):
            continue
        walks += 1
        cliffs = list(descend(number, walk, len(options.only or ()) == 1))
        for cliff in cliffs:
            progress(str(cliff))
            if options.save:
                with options.save.open("a", encoding="utf-8") as file:
                    print(json.dumps(asdict(cliff)), file=file)
        if cliffs:
            costliest.append(max(cliffs, key=lambda cliff: cliff.loss))
    if walks == 0:
        parser.error("no walk is left; raise --walks, or change --match")

    print(f"With seed {options.seed}, {len(costliest)} of {walks:,} walks have a cliff.\n")
    if costliest:
        losses = [cliff.loss * 1e3 for cliff in costliest]
        print(f"The greatest loss is {max(losses):.1f} ms, and {sum(loss > 1 for loss in losses)} walks lose over 1 ms.\n")
        print_kinds(costliest)


if __name__ == "__main__":
    main()
