#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times the top 100 unseen items of each user on one thread, compared with implicit, and prints a Markdown table.

A speedup is the peer's time divided by SpiralTorch's. Times are the least CPU time of interleaved runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/search/recommend.py
"""
from __future__ import annotations

import argparse
import importlib
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_summary, print_table, print_versions
from selection.sparse_products import random_matrix
from selection.sweep import sample

st = importlib.import_module("spiraltorch")

K, USERS, ITEMS, FACTORS, SEEN, SIMILAR = 100, 1_000, 90_000, 64, 20, 100
Calls = tuple[Callable[[], Any], Callable[[], Any]]  # both return the scores, SpiralTorch's first


def of_factors(has_history: Any) -> Calls:
    """Return the calls for a matrix factorization. Users without history have factors of zeros, and have seen nothing."""
    random = np.random.default_rng(0)
    model = importlib.import_module("implicit.cpu.als").AlternatingLeastSquares(FACTORS, num_threads=1)
    users = model.user_factors = random.standard_normal((USERS, FACTORS), "float32") * has_history[:, None]
    items = model.item_factors = random.standard_normal((ITEMS, FACTORS), "float32")
    seen = random_matrix(USERS, ITEMS, SEEN, "float32", 1).multiply(has_history[:, None]).tocsr()
    seen.eliminate_zeros()
    return lambda: st.nearest(users, items, K, "dot", leave_out=seen).values, lambda: model.recommend(np.arange(USERS), seen, K)[1]


def of_similarities() -> Calls:
    """Return the calls for a sparse matrix of item similarities."""
    model = importlib.import_module("implicit.nearest_neighbours").ItemItemRecommender(SIMILAR, num_threads=1)
    seen = random_matrix(USERS, ITEMS, SEEN, "float64", 1)
    similarity = model.similarity = random_matrix(ITEMS, ITEMS, SIMILAR, "float64", 2)
    model.scorer = importlib.import_module("implicit._nearest_neighbours").NearestNeighboursScorer(similarity)
    return lambda: st.sparse_topk(seen, similarity, K, leave_out=seen).values, lambda: model.recommend(np.arange(USERS), seen, K)[1]


def measure(calls: Calls, repeats: int) -> tuple[float, float]:
    """Return the seconds of SpiralTorch and of the peer."""
    if not np.allclose(calls[0](), calls[1](), rtol=1e-5):
        sys.exit("implicit has another result")
    ours, theirs = np.min([[sample(call) for call in calls] for _ in range(repeats)], axis=0)
    return ours, theirs


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("--repeats", type=int, default=5)
    repeats = max(parser.parse_args().repeats, 1)
    print_versions("implicit")
    importlib.import_module("implicit")  # so that its BLAS is limited too
    importlib.import_module("threadpoolctl").threadpool_limits(1)
    st.set_num_threads(1)
    cases = {f"{FACTORS} factors": of_factors(np.ones(USERS, bool)),
             f"{FACTORS} factors, half of the users without history": of_factors(np.arange(USERS) % 2 == 0),
             f"{SIMILAR} similar items for each item": of_similarities()}
    times = {name: measure(calls, repeats) for name, calls in cases.items()}
    print_table([f"{USERS:,} users and {ITEMS:,} items", "SpiralTorch (ms)", "implicit (ms)", "Speedup"],
                [(name, ours * 1e3, theirs * 1e3, theirs / ours) for name, (ours, theirs) in times.items()])
    print_summary({name: theirs / ours for name, (ours, theirs) in times.items()})


if __name__ == "__main__":
    main()
