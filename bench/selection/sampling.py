#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks st.sample with top-p against one read of the logits and the usual sort-based method, on one thread.

Prints the best CPU time in milliseconds, for 16 rows of 128,000 logits from several distributions. Only the sort of the usual method
is timed: PyTorch's and NumPy's, of which the faster counts. PyTorch is optional. Requires spiraltorch on PYTHONPATH.
"""
import argparse
import importlib.util
import os
import sys
import time
from functools import partial
from pathlib import Path
from typing import Any, Callable

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import print_summary, print_table, print_versions

ROWS, TOKENS = 16, 128_000


def least(run: Callable[[], Any], rounds: int) -> float:
    """Milliseconds of the fastest round."""
    times = []
    for _ in range(rounds):
        begun = time.process_time()
        run()
        times.append(time.process_time() - begun)
    return min(times) * 1e3


def shapes(np: Any) -> dict[str, Any]:
    """Logits like those of a language model, of which few tokens are likely, and flatter ones."""
    random = np.random.default_rng(0)

    def by_rank(exponent: float) -> Any:
        return np.stack([random.permutation(-exponent * np.log(np.arange(1, TOKENS + 1))) for _ in range(ROWS)])

    found = {"normal, std 4": random.normal(0, 4, (ROWS, TOKENS)), "Zipf, exponent 1.5": by_rank(1.5),
             "Zipf, exponent 1.1": by_rank(1.1), "normal, std 1": random.normal(0, 1, (ROWS, TOKENS)),
             "uniform in 0 to 0.1": random.random((ROWS, TOKENS)) * 0.1}
    return {name: logits.astype(np.float32) for name, logits in found.items()}


def sorts(np: Any) -> dict[str, Callable[[Any], Any]]:
    """Return the sort of every installed peer, by the name of its distribution."""
    found = {"numpy": np.argsort}
    if importlib.util.find_spec("torch"):
        import torch
        torch.set_num_threads(1)
        found["torch"] = lambda logits: torch.sort(torch.from_numpy(logits), descending=True)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--top-p", type=float, default=0.9)
    parser.add_argument("--rounds", type=int, default=50)
    options = parser.parse_args()
    for name in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "ST_NUM_THREADS"):
        os.environ[name] = "1"  # before the libraries load
    import numpy as np

    import spiraltorch as st
    peers, table, speedups = sorts(np), [], {}
    print_versions(*peers)
    for name, logits in shapes(np).items():
        kept = st.candidates(logits, top_p=options.top_p).counts.mean()
        read = least(logits.view(np.uint32).max, options.rounds)
        sample = least(partial(st.sample, logits, top_p=options.top_p, seed=1), options.rounds)
        by_sort = [least(partial(sort, logits), 2) for sort in peers.values()]
        speedups[name] = min(by_sort) / sample
        table.append((name, round(kept), read, sample, *by_sort, speedups[name]))
    print_table(["Logits", "Tokens kept per row", "One read (ms)", "`st.sample` (ms)", *(f"{name} sort (ms)" for name in peers), "Speedup"],
                table)
    print_summary(speedups)


if __name__ == "__main__":
    main()
