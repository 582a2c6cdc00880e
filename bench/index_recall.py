#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares exact search in st.Index with approximate search in an HNSW graph: time per query against recall, and build time.

FOLDER holds the vectors from minilm_vectors.py. The graphs are built once and cached there, with their build times. The queries are tokens,
like the rows, which is the easier case for a graph. Times are CPU time on one thread, and k is 10.

Requires hnswlib, and matplotlib for --plot.
"""
import argparse
import json
import time
from pathlib import Path
from typing import Any, Callable

import hnswlib
import numpy as np

import spiraltorch as st

K, LINKS, BUILD_EFFORT = 10, 16, 64  # k, and HNSW's M and ef_construction
EFFORTS = (10, 20, 40, 80, 160, 320, 640)
SINGLE_QUERIES = 30


def timed(function: Callable[..., Any], *arguments: Any) -> tuple[Any, float]:
    """Return the result and the seconds of a call."""
    start = time.process_time()
    result = function(*arguments)
    return result, time.process_time() - start


def open_graph(folder: Path, rows: Any) -> tuple[Any, float]:
    """Return the HNSW index of the rows, and the seconds that it took to build."""
    path = folder / f"hnsw_{len(rows)}_{LINKS}_{BUILD_EFFORT}.bin"
    record = path.with_suffix(".json")
    graph = hnswlib.Index("ip", rows.shape[1])
    if record.exists():
        graph.load_index(str(path))
    else:
        graph.init_index(len(rows), LINKS, BUILD_EFFORT, random_seed=0)
        _, seconds = timed(lambda: graph.add_items(rows, num_threads=1))
        graph.save_index(str(path))
        record.write_text(json.dumps(seconds), encoding="utf-8")
    graph.set_num_threads(1)
    return graph, json.loads(record.read_text(encoding="utf-8"))


def measure(folder: Path, rows: Any, queries: Any) -> dict[str, Any]:
    graph, graph_seconds = open_graph(folder, rows)
    index, seconds = timed(lambda: st.Index(rows, metric="dot"))
    exact, batch_seconds = timed(index.search, queries, K)
    single_seconds = np.median([timed(index.search, query, K)[1] for query in queries[:SINGLE_QUERIES]])
    curve = []
    for effort in EFFORTS:
        graph.set_ef(effort)
        (ids, _), taken = timed(graph.knn_query, queries, K)
        # A neighbor that ties with the k-th best counts as correct.
        values = np.einsum("qkd,qd->qk", rows[ids.astype(np.int64)], queries, dtype=np.float64)
        recall = np.mean(values >= exact.values[:, -1:] - 1e-6)
        curve.append({"ef": effort, "recall": float(recall), "ms": 1e3 * taken / len(queries)})
    return {"rows": len(rows), "build_s": seconds, "single_ms": 1e3 * single_seconds, "batch_ms": 1e3 * batch_seconds / len(queries),
            "hnsw_build_s": graph_seconds, "hnsw": curve}


def plot(results: list[dict[str, Any]], path: Path) -> None:
    from matplotlib.figure import Figure
    figure = Figure(figsize=(3.3 * len(results), 3.6), layout="constrained")
    panels = figure.subplots(1, len(results), sharey=True, sharex=True, squeeze=False)[0]
    for axes, result in zip(panels, results, strict=True):
        axes.plot([point["recall"] for point in result["hnsw"]], [point["ms"] for point in result["hnsw"]], ".-", color="0.4",
                  label=f"HNSW, ef {EFFORTS[0]} to {EFFORTS[-1]}")
        axes.plot(1, result["single_ms"], "o", color="C0", label="exact, one query")
        axes.plot(1, result["batch_ms"], "s", color="C1", label="exact, in a batch")
        axes.set_title(f"{result['rows']:,} rows\nbuild: exact {result['build_s']:.2g} s, HNSW {result['hnsw_build_s']:.3g} s", fontsize=10)
        axes.set(xlabel=f"recall@{K}", yscale="log")
        axes.grid(alpha=0.3)
    panels[0].set_ylabel("milliseconds per query")
    panels[0].legend(loc="upper left", fontsize=9)
    figure.savefig(path, dpi=90)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, metavar="FOLDER")
    parser.add_argument("--rows", type=int, nargs="+", default=[10**4, 10**5, 10**6])
    parser.add_argument("--build-only", action="store_true", help="only build and cache the graphs")
    parser.add_argument("--json", type=Path, help="also write the results to this file")
    parser.add_argument("--plot", type=Path, help="write a PNG file")
    options = parser.parse_args()
    st.set_num_threads(1)
    vectors, queries = np.load(options.folder / "rows.npy", mmap_mode="r"), np.load(options.folder / "token_queries.npy")
    if max(options.rows) > len(vectors):
        parser.error(f"--rows: the folder has only {len(vectors)} rows")
    results = []
    for count in options.rows:
        if options.build_only:
            open_graph(options.folder, vectors[:count])
            continue
        results.append(result := measure(options.folder, np.array(vectors[:count]), queries))
        print(f"{count} rows. Exact: build {result['build_s']:.2f} s, {result['single_ms']:.2f} ms for one query, "
              f"{result['batch_ms']:.3f} ms in a batch. HNSW: build {result['hnsw_build_s']:.1f} s")
        for point in result["hnsw"]:
            print(f"    ef {point['ef']:3}: recall {point['recall']:.4f}, {point['ms']:.3f} ms", flush=True)
    if options.json:
        options.json.write_text(json.dumps(results, indent=1), encoding="utf-8")
    if options.plot and results:
        plot(results, options.plot)


if __name__ == "__main__":
    main()
