#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares exact search in st.Index with approximate search in an HNSW graph: time per query against recall, and build time.

The vectors come from minilm_vectors.py. The queries are tokens, like the rows, which is the easier case for a graph. One graph grows
through all sizes. Times are CPU time on one thread, and k is 10.

Requires hnswlib, and matplotlib for --plot.
"""
import argparse
import sys
import time
from pathlib import Path
from typing import Any, Callable

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import hnswlib
import numpy as np
from report import Cell, print_slower, print_table, print_versions, progress
from search import minilm_vectors

import spiraltorch as st

K, LINKS, BUILD_EFFORT = 10, 16, 64  # k, and HNSW's M and ef_construction
EFFORTS = (10, 20, 40, 80, 160, 320, 640)
SINGLE_QUERIES = 30
RECALLS = (0.97, 0.99)


def timed(function: Callable[..., Any], *arguments: Any) -> tuple[Any, float]:
    """Return the result and the seconds of a call."""
    start = time.process_time()
    result = function(*arguments)
    return result, time.process_time() - start


def measure(graph: Any, graph_seconds: float, rows: Any, queries: Any) -> dict[str, Any]:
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


def ms_at_recall(curve: list[dict[str, Any]], recall: float) -> float | None:
    """Interpolate the graph's time per query. Return None if no setting reaches the recall."""
    recalls = np.maximum.accumulate([point["recall"] for point in curve])
    return float(np.exp(np.interp(recall, recalls, np.log([point["ms"] for point in curve])))) if recalls[-1] >= recall else None


def break_even(extra_build_s: float, exact_ms: float, graph_ms: float | None) -> Cell:
    """Return the number of queries after which the graph has repaid its longer build, to two digits."""
    if graph_ms is None or graph_ms >= exact_ms:
        return "never"
    return int(float(f"{max(extra_build_s, 0) * 1e3 / (exact_ms - graph_ms):.2g}"))


def report(results: list[dict[str, Any]]) -> None:
    times, repaid = [], []
    speedups: dict[str, float] = {}
    for result in results:
        graph = {recall: ms_at_recall(result["hnsw"], recall) for recall in RECALLS}
        exact = {"one query": result["single_ms"], "in a batch": result["batch_ms"]}
        times.append((result["rows"], result["build_s"], *exact.values(), result["hnsw_build_s"], *graph.values()))
        extra_build_s = result["hnsw_build_s"] - result["build_s"]
        repaid.append((result["rows"], *(break_even(extra_build_s, ours, theirs) for ours in exact.values() for theirs in graph.values())))
        speedups |= {f"{result['rows']:,} rows, {mode}, {recall:.0%} recall": theirs / ours
                     for mode, ours in exact.items() for recall, theirs in graph.items() if theirs is not None}
    print_versions("hnswlib")
    print_table(["Rows", "Exact build (s)", "One query (ms)", "Per query in a batch (ms)", "HNSW build (s)",
                 *(f"At {recall:.0%} recall (ms)" for recall in RECALLS)], times)
    print_slower(speedups, limit=len(speedups))
    print("HNSW repays its longer build after this many queries:\n")
    print_table(["Rows", *(f"{mode}, {recall:.0%} recall" for mode in ("Single queries", "Batches") for recall in RECALLS)], repaid)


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
    parser.add_argument("--rows", type=int, nargs="+", default=[10_000, 100_000, 500_000])
    parser.add_argument("--plot", type=Path, help="write a PNG file")
    options = parser.parse_args()
    st.set_num_threads(1)
    vectors, queries = minilm_vectors.load("rows", max(options.rows)), minilm_vectors.load("token_queries", 1000)
    graph, graph_seconds = hnswlib.Index("ip", vectors.shape[1]), 0.0
    graph.init_index(len(vectors), LINKS, BUILD_EFFORT, random_seed=0)
    graph.set_num_threads(1)
    results = []
    for count in sorted(set(options.rows)):
        progress(f"growing the graph to {count:,} rows")
        graph_seconds += timed(graph.add_items, vectors[graph.get_current_count():count])[1]
        results.append(measure(graph, graph_seconds, vectors[:count], queries))
    report(results)
    if options.plot:
        plot(results, options.plot)


if __name__ == "__main__":
    main()
