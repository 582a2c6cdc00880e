#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks exact search in st.Index against other exact searches, on the real embeddings that minilm_vectors.py writes to FOLDER.

The metric is the dot product, and k is 10. Prints medians of interleaved runs, in milliseconds of CPU time on one thread. Each peer's
neighbors are checked against ours. The speedup is over the fastest full scan, which excludes Panorama.

Peers that are not installed are skipped: pip install faiss-cpu usearch simsimd threadpoolctl.

Faiss's OpenBLAS can misjudge the processor and run several times slower. Its kernel is printed; set OPENBLAS_CORETYPE if that is wrong.

With --worst-cases, compares the int8 first pass with a full scan on synthetic data that defeats its bound. FOLDER is not needed then.
"""
import argparse
import importlib.metadata
import importlib.util
import json
import os
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Callable

os.environ["OPENBLAS_NUM_THREADS"] = os.environ["OMP_NUM_THREADS"] = "1"  # before the libraries load

import numpy as np

import spiraltorch as st

K = 10
OURS, FULL_SCAN, PANORAMA = "index", "no first pass", "panorama"
Search = Callable[[Any], Any]


def our_searches(rows: Any, metric: Any = "dot", k: int = K) -> dict[str, Search]:
    coded, plain = st.Index(rows, metric=metric), st.Index(rows, metric=metric, first_pass=False)
    return {OURS: lambda queries: coded.search(queries, k).ids, FULL_SCAN: lambda queries: plain.search(queries, k).ids}


def best_of_scores(scores: Any) -> Any:
    """Select with our top-k, so that a peer's time is that of its scores."""
    return st.topk(np.asarray(scores), K).indices


def faiss_searches(rows: Any, levels: list[int]) -> dict[str, Search]:
    import faiss
    cols = rows.shape[1]
    flat = faiss.IndexFlatIP(cols)
    flat.add(rows)

    def search_flat(queries: Any, blas_threshold: int) -> Any:
        faiss.cvar.distance_compute_blas_threshold = blas_threshold
        return flat.search(queries, K)[1]

    searches: dict[str, Search] = {"faiss/loop": lambda queries: search_flat(queries, 2**30),
                                   "faiss/blas": lambda queries: search_flat(queries, 0)}
    # Panorama needs the energy in the first columns. The rotation is not centered, which would change dot products.
    sample = rows[::10].astype(np.float64)
    rotation = np.ascontiguousarray(np.linalg.eigh(sample.T @ sample)[1][:, ::-1], np.float32)
    rotated = rows @ rotation
    for count in levels:
        index = faiss.IndexFlatIPPanorama(cols, count, 512)
        index.add(rotated)
        searches[f"{PANORAMA}/{count}"] = lambda queries, index=index: index.search(queries @ rotation, K)[1]  # type: ignore[misc]
    return searches


def peer_searches(rows: Any, levels: list[int]) -> dict[str, Search]:
    """Return searches named peer/setting. A peer's time is that of its best setting."""
    searches: dict[str, Search] = {"blas": lambda queries: np.concatenate(
        [best_of_scores(queries[first:first + 250] @ rows.T) for first in range(0, len(queries), 250)])}
    if importlib.util.find_spec("faiss"):
        searches |= faiss_searches(rows, levels)
    if importlib.util.find_spec("simsimd"):
        import simsimd
        searches["simsimd"] = lambda queries: best_of_scores(simsimd.cdist(queries, rows, "dot", threads=1, out_dtype="float32"))
    if importlib.util.find_spec("usearch"):
        from usearch.index import MetricKind, search
        searches["usearch"] = lambda queries: search(rows, queries, K, MetricKind.IP, exact=True, threads=1).keys
    return searches


def describe_setup() -> dict[str, str]:
    packages = {"numpy": "numpy", "faiss": "faiss-cpu", "usearch": "usearch", "simsimd": "simsimd"}
    setup = {name: importlib.metadata.version(package) for name, package in packages.items() if importlib.util.find_spec(name)}
    if importlib.util.find_spec("threadpoolctl"):
        import threadpoolctl
        setup |= {pool["prefix"]: pool["architecture"] for pool in threadpoolctl.threadpool_info() if "architecture" in pool}
    return setup | {"ST_CPU_DISABLE": os.environ.get("ST_CPU_DISABLE", "")}


def measure(searches: dict[str, Search], queries: Any, count: int, rounds: int, seconds: float) -> dict[str, float]:
    """Return each search's milliseconds for `count` queries. Rounds use different queries, and a search stops after `seconds`."""
    times: dict[str, list[float]] = {name: [] for name in searches}
    for turn in range(rounds):
        batch, wanted = np.roll(queries, -turn * count, axis=0)[:count], None
        for name, search in searches.items():
            if sum(times[name]) > seconds:
                continue
            start = time.process_time()
            ids = np.reshape(search(batch), (count, -1))
            times[name].append(time.process_time() - start)
            wanted = ids if wanted is None else wanted
            shared = np.mean([np.isin(theirs, ours) for theirs, ours in zip(ids, wanted, strict=True)])
            if shared < (1 if name == FULL_SCAN else 0.9):  # peers round in float32, and break ties differently
                sys.exit(f"{name}: only {shared:.1%} of its neighbors are ours")
    return {name: 1e3 * statistics.median(taken) for name, taken in times.items()}


def compare_with_peers(options: argparse.Namespace) -> Iterator[dict[str, Any]]:
    rows = np.array(np.load(options.folder / "rows.npy", mmap_mode="r")[:options.rows])
    queries = np.load(options.folder / "paragraph_queries.npy")
    searches = our_searches(rows) | peer_searches(rows, options.levels)
    for count in options.queries:
        # The others scan the rows once per query, so a large batch takes them as long as its parts.
        batched = {name: search for name, search in searches.items() if count <= 100 or name in (OURS, FULL_SCAN, "blas", "faiss/blas")}
        times = measure(batched, queries, count, options.rounds, options.seconds)
        scaled = measure({name: search for name, search in searches.items() if name not in batched}, queries, 16, 1, 0)
        best: dict[str, float] = {}
        for name, taken in (times | {name: taken * count / 16 for name, taken in scaled.items()}).items():
            peer = name.partition("/")[0]
            best[peer] = min(taken, best.get(peer, taken))
        full_scan = min(taken for name, taken in best.items() if name not in (OURS, FULL_SCAN, PANORAMA))
        yield {"rows": len(rows), "queries": count, "ms": best, "speedup": full_scan / best[OURS], "scaled from 16 queries": sorted(scaled)}


def hard_vectors(kind: str, count: int, random: Any) -> Any:
    noise = random.standard_normal((count, 384), dtype=np.float32)
    if kind == "tiny":
        return noise * np.float32(1e-25)
    if kind == "sorted":  # each row is nearer to the origin than all before it
        return noise * np.geomspace(1e3, 1, count, dtype=np.float32)[:, None]
    if kind == "one wide column":
        noise[:, 0] = 3000 * np.sign(noise[:, 0])
        return noise
    clumps = np.random.default_rng(0).standard_normal((int(kind.split()[0]), 384), dtype=np.float32)
    return clumps[random.integers(len(clumps), size=count)] + np.float32(0.05) * noise


def compare_worst_cases(options: argparse.Namespace) -> Iterator[dict[str, Any]]:
    random = np.random.default_rng(1)
    for kind in ("2 clumps", "10 clumps", "50 clumps", "one wide column", "sorted", "tiny"):
        searches = our_searches(hard_vectors(kind, options.rows, random), "l2")
        queries = hard_vectors(kind, 2000, random) if kind != "sorted" else random.standard_normal((2000, 384), dtype=np.float32)
        for count in options.queries:
            times = measure(searches, queries, count, options.rounds, options.seconds)
            yield {"data": kind, "rows": options.rows, "queries": count, "ms": times, "speedup": times[FULL_SCAN] / times[OURS]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, nargs="?", metavar="FOLDER")
    parser.add_argument("--worst-cases", action="store_true")
    parser.add_argument("--rows", type=int, default=200_000)
    parser.add_argument("--queries", type=int, nargs="+", default=[1, 4, 16, 1000], help="batch sizes, up to 1000")
    parser.add_argument("--levels", type=int, nargs="+", default=[8, 16], help="settings to try for Panorama")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=0.5, help="CPU time after which a search gets no further round")
    parser.add_argument("--json", type=Path, help="also write the results to this file")
    options = parser.parse_args()
    if (options.folder is None) != options.worst_cases:
        parser.error("give either FOLDER or --worst-cases")
    if not all(1 <= count <= 1000 for count in options.queries):
        parser.error("--queries: each must be between 1 and 1000")
    st.set_num_threads(1)
    results = []
    for result in compare_worst_cases(options) if options.worst_cases else compare_with_peers(options):
        results.append(result)
        times = ", ".join(f"{name} {taken:.2f}" for name, taken in result["ms"].items())
        print(f"{result.get('data', 'MiniLM')}, {result['queries']} queries: {times}; speedup {result['speedup']:.2f}", flush=True)
    setup = describe_setup()
    print(setup)
    if options.json:
        options.json.write_text(json.dumps({"setup": setup, "results": results}, indent=1), encoding="utf-8")


if __name__ == "__main__":
    main()
