#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times an index's filters of string ids or, with --device, counts the queries that a GPU proves.

The vectors are those that minilm_vectors.py writes to DIRECTORY. Times are median milliseconds on one thread, from interleaved runs. All
results are checked against a plain search. Needs NumPy, and the Python package on PYTHONPATH.
"""
import argparse
import time
from pathlib import Path
from typing import Any

import numpy as np
from nearest import Search, measure

import spiraltorch as st


def time_filters(rows: Any, queries: Any) -> None:
    names = [f"document-{i}" for i in range(len(rows))]
    index = st.Index(rows, names, metric="dot")
    half = [names[i] for i in np.random.default_rng(1).permutation(len(rows))[:len(rows) // 2]]
    reused = index.filter(half)
    assert index.search(queries, search=half).ids.tolist() == index.search(queries, search=reused).ids.tolist()
    searches: dict[str, Search] = {"no filter": index.search, "list": lambda query: index.search(query, search=half),
                                   "Index.filter": lambda query: index.search(query, search=reused)}
    times = measure(searches, (queries[0],), 99, 2, time.process_time)
    print(f"{len(half)} of {len(rows)} ids, one query:", *(f"{name} {taken * 1e3:.1f}," for name, taken in times.items()))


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
    parser.add_argument("directory", type=Path)
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--queries", type=int, default=500)
    parser.add_argument("--device", help="such as wgpu:0")
    options = parser.parse_args()
    st.set_num_threads(1)
    rows = np.load(options.directory / "rows.npy", mmap_mode="r")[:options.rows]
    queries = np.load(options.directory / "paragraph_queries.npy")[:options.queries]
    if options.device is None:
        time_filters(rows, queries[:10])
    else:
        count_proofs(rows, queries, options.device)


if __name__ == "__main__":
    main()
