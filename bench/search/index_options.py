#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times an index's filters of string ids or, with --device, counts the queries that a GPU proves.

The vectors come from minilm_vectors.py. Times are median milliseconds on one thread, from interleaved runs. All
results are checked against a plain search. Needs NumPy, and the Python package on PYTHONPATH.
"""
import argparse
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table
from search import minilm_vectors
from search.nearest import Search, measure

import spiraltorch as st


def time_filters(rows: Any, queries: Any) -> None:
    names = [f"document-{i}" for i in range(len(rows))]
    index = st.Index(rows, names, metric="dot")
    half = [names[i] for i in np.random.default_rng(1).permutation(len(rows))[:len(rows) // 2]]
    reused = index.filter(half)
    assert index.search(queries, search=half).ids.tolist() == index.search(queries, search=reused).ids.tolist()
    searches: dict[str, Search] = {"none": index.search, "list of ids": lambda query: index.search(query, search=half),
                                   "`Index.filter`": lambda query: index.search(query, search=reused)}
    times = measure(searches, (queries[0],), 99, 2, time.process_time)
    print_table(["Filter", "One query (ms)"], ((name, taken * 1e3) for name, taken in times.items()))


def count_proofs(rows: Any, queries: Any, device: str) -> None:
    metric: Any
    for metric in ("l2", "dot", "cosine"):
        index = st.Index(rows, metric=metric, first_pass=False, device=device)
        started = time.perf_counter()
        found = index.search(queries)
        taken = time.perf_counter() - started
        wanted = st.nearest(queries, rows, 10, metric)
        assert found.ids.tolist() == wanted.indices.tolist() and found.values.tobytes() == wanted.values.tobytes()
        print(f"{metric}: {index.device_stats()['proved']} of {len(queries)} queries proved, in {taken:.2f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--queries", type=int, default=500)
    parser.add_argument("--device", help="such as wgpu:0")
    options = parser.parse_args()
    st.set_num_threads(1)
    rows, queries = minilm_vectors.load("rows", options.rows), minilm_vectors.load("paragraph_queries", options.queries)
    if options.device is None:
        time_filters(rows, queries[:10])
    else:
        count_proofs(rows, queries, options.device)


if __name__ == "__main__":
    main()
