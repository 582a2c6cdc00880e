# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares SlowRuleWarning, which rests on the cost model, with the clock. Prints a Markdown table, and the wrong verdicts below it.

Two programs of hard statements that were written for GPUs run on a grid of CPU requests. A warning is false if the call takes less than
twice as long as under no rules. It is missed if the call takes over 8 times as long. Times are the best of interleaved runs.
"""

import argparse
import itertools
import os
import sys
import tempfile
import time
import warnings
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table

import spiraltorch as st

PROGRAMS = {
    "two passes": {
        "SPIRAL_HEUR_K": "u2: (c > 32768) || (k > 128); ch: sel(c > 16384, 8192, 0)",
        "SPIRAL_HEUR_MIDK": "wg: sel(c > 32768, 256, 128); tile: sel(c > 65536, 4096, 2048)",
    },
    "a family for each k": {
        "SPIRAL_HEUR_K": """
            mk: sel(sg && (k <= 128), 2, sel(k <= 2048, 1, 0)); mkd: sel(mk == 2, 4, sel(mk == 1, 1, 3))
            tile: sel(log2(c) > 15, 2048, sel(log2(c) > 13, 1024, sel(log2(c) > 12, 512, 256))); ctile: sel(tile >= 1024, tile / 2, tile)
            soft(mk, 2, 0.25, sg && (k <= 128)); soft(mk, 1, 0.2, (k > 128) && (k <= 2048))
            soft(tile, 2048, 0.2, log2(c) > 15); soft(tile, 1024, 0.15, (log2(c) > 13) && (log2(c) <= 15))"""
    },
}
SHAPES = [(256, 512), (64, 1024), (16, 4096), (8, 8192), (8, 32768), (2, 65536), (1, 1 << 18), (1, 1 << 20)]
K = [8, 64, 256, 1024, 2048, 4096]
FALSE_BELOW, MISSED_ABOVE = 2, 8
ROUNDS, RUNS = 2, 3


class Verdict(NamedTuple):
    request: str
    slowdown: float
    has_warned: bool


def best_time(program: dict[str, str], kind: str, x: np.ndarray[Any, Any], k: int) -> tuple[float, bool]:
    """Return the least wall time of a call in a new context, and whether it warned."""
    os.environ.update(program)
    st.reload()
    for name in program:
        del os.environ[name]

    times: list[float] = []
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        while len(times) < RUNS and sum(times) < 0.02:
            start = time.perf_counter()
            getattr(st, kind)(x, k, device="cpu")
            times.append(time.perf_counter() - start)
    return min(times), any(each.category is st.SlowRuleWarning for each in caught)


def judge(program: dict[str, str]) -> list[Verdict]:
    verdicts = []
    for (rows, cols), dtype in itertools.product(SHAPES, ["float32", "float64"]):
        x = np.random.default_rng(0).random((rows, cols)).astype(dtype)
        for kind, k in itertools.product(["topk", "midk"], [k for k in K if k <= cols // 2]):
            ruled, default = zip(*[(best_time(program, kind, x, k), best_time({}, kind, x, k)) for _ in range(ROUNDS)], strict=True)
            verdicts.append(Verdict(f"{kind} {dtype} {rows} x {cols}, k = {k}", min(ruled)[0] / min(default)[0], ruled[0][1]))
    return verdicts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--threads", type=int, default=1)
    os.environ["ST_NUM_THREADS"] = str(parser.parse_args().threads)

    rows: list[list[str]] = []
    wrong: list[Verdict] = []
    with tempfile.TemporaryDirectory() as home:
        os.environ["SPIRALTORCH_HOME"] = home
        for name, program in PROGRAMS.items():
            verdicts = judge(program)
            false = [each for each in verdicts if each.has_warned and each.slowdown < FALSE_BELOW]
            missed = [each for each in verdicts if not each.has_warned and each.slowdown > MISSED_ABOVE]
            rows.append([name, *map(str, [len(verdicts), sum(each.has_warned for each in verdicts), len(false), len(missed)])])
            wrong += false + missed

    print_table(["Program", "Requests", "Warnings", "False", "Missed"], rows)
    for each in wrong:
        print(f"- {'False' if each.has_warned else 'Missed'}: {each.request} takes {each.slowdown:.1f} times as long.")


if __name__ == "__main__":
    main()
