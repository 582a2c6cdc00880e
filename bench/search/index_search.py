#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks exact search in st.Index against other exact searches, on the real embeddings of minilm_vectors.py.

The metric is the dot product, and k is 10. Prints medians of interleaved runs, in milliseconds of CPU time on one thread. Each peer's
neighbors are checked against ours. The speedup is over the fastest peer.

Peers that are not installed are skipped: pip install faiss-cpu usearch simsimd threadpoolctl.

Faiss's OpenBLAS can misjudge the processor and run several times slower. Its kernel is printed; set OPENBLAS_CORETYPE if that is wrong.

With --worst-cases, compares the int8 first pass with a full scan on synthetic data that defeats its bound.
With --within, compares radius searches of one query with Faiss's.
"""
import argparse
import functools
import importlib.util
import json
import statistics
import sys
import time
from pathlib import Path
from typing import Any, Callable

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import number, print_summary, print_table, print_versions
from search import minilm_vectors
from search.nearest import blas_kernels, with_faiss_blas

import spiraltorch as st

K = 10
OURS, FULL_SCAN, PANORAMA = "index", "no first pass", "panorama"
TITLES = {OURS: "`Index`", FULL_SCAN: "`first_pass=False`", "blas": "NumPy", "faiss": "Faiss", PANORAMA: "Panorama", "simsimd": "SimSIMD",
          "usearch": "USearch"}
DISTRIBUTIONS = {"blas": "numpy", "faiss": "faiss-cpu", "simsimd": "simsimd", "usearch": "usearch"}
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
    searches: dict[str, Search] = {f"faiss/{setting}": with_faiss_blas(lambda queries: flat.search(queries, K)[1], setting == "blas")
                                   for setting in ("loop", "blas")}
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
    threads = cores.COUNT if cores.ALL_CORES else 1
    searches: dict[str, Search] = {"blas": lambda queries: np.concatenate(
        [best_of_scores(queries[first:first + 250] @ rows.T) for first in range(0, len(queries), 250)])}
    if importlib.util.find_spec("faiss"):
        searches |= faiss_searches(rows, levels)
    if importlib.util.find_spec("simsimd"):
        import simsimd
        searches["simsimd"] = lambda queries: best_of_scores(simsimd.cdist(queries, rows, "dot", threads=threads, out_dtype="float32"))
    if importlib.util.find_spec("usearch"):
        from usearch.index import MetricKind, search
        searches["usearch"] = lambda queries: search(rows, queries, K, MetricKind.IP, exact=True, threads=threads).keys
    return searches


def measure(searches: dict[str, Search], queries: Any, count: int, rounds: int, seconds: float) -> dict[str, float]:
    """Return each search's milliseconds for `count` queries. Rounds use different queries, and a search stops after `seconds`."""
    times: dict[str, list[float]] = {name: [] for name in searches}
    for turn in range(rounds):
        batch, wanted = np.roll(queries, -turn * count, axis=0)[:count], None
        for name, search in searches.items():
            if sum(times[name]) > seconds:
                continue
            taken, found = cores.timed(functools.partial(search, batch))
            ids = np.reshape(found, (count, -1))
            times[name].append(taken)
            wanted = ids if wanted is None else wanted
            shared = np.mean([np.isin(theirs, ours) for theirs, ours in zip(ids, wanted, strict=True)])
            if shared < (1 if name == FULL_SCAN else 0.9):  # peers round in float32, and break ties differently
                sys.exit(f"{name}: only {shared:.1%} of its neighbors are ours")
    return {name: 1e3 * statistics.median(taken) for name, taken in times.items()}


def compare_with_peers(options: argparse.Namespace) -> list[dict[str, Any]]:
    rows, queries = minilm_vectors.load("rows", options.rows), minilm_vectors.load("paragraph_queries", 1000)
    results, table = [], []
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
        speedup = min(taken for name, taken in best.items() if name not in (OURS, FULL_SCAN)) / best[OURS]
        results.append({"rows": len(rows), "queries": count, "ms": best, "speedup": speedup, "scaled from 16 queries": sorted(scaled)})
        names, timed = [name for name in TITLES if name in best], {name.partition("/")[0] for name in times}
        table.append((count, *(best[name] if name in timed else f"{number(best[name])}\\*" for name in names), speedup))
    print_versions(*(DISTRIBUTIONS[name] for name in names if name in DISTRIBUTIONS), others=blas_kernels())
    print_table(["Queries", *(f"{TITLES[name]} (ms)" for name in names), "Speedup"], table)
    print_summary((f"batch of {result['queries']:,}", result["speedup"]) for result in results)
    return results


def compare_radius_searches(options: argparse.Namespace) -> list[dict[str, Any]]:
    import faiss
    rows, queries = minilm_vectors.load("rows", options.rows), minilm_vectors.load("paragraph_queries", options.rounds)
    coded, plain, flat = st.Index(rows, metric="dot"), st.Index(rows, metric="dot", first_pass=False), faiss.IndexFlatIP(rows.shape[1])
    flat.add(rows)
    searches: dict[str, Callable[[Any, float], Any]] = {
        OURS: lambda query, radius: coded.within(query, radius).ids, FULL_SCAN: lambda query, radius: plain.within(query, radius).ids,
        "faiss": with_faiss_blas(lambda query, radius: flat.range_search(query[None], radius)[2], False)}
    results: list[dict[str, Any]] = []
    for hits in (100, 1000, 10_000):
        times: dict[str, list[float]] = {name: [] for name in searches}
        for query in queries:
            radius, found = float(coded.search(query, hits).values[-1]), {}
            for name, search in searches.items():
                start = time.process_time()
                found[name] = search(query, radius)
                times[name].append(time.process_time() - start)
            if not np.array_equal(found[OURS], found[FULL_SCAN]) or len(np.setxor1d(found[OURS], found["faiss"])) > hits / 10:
                sys.exit(f"the searches for {hits} hits disagree")
        medians = {name: 1e3 * statistics.median(taken) for name, taken in times.items()}
        results.append({"rows": len(rows), "hits": hits, "ms": medians, "speedup": medians["faiss"] / medians[OURS]})
    print_versions("faiss-cpu")
    print_table(["Hits", *(f"{TITLES[name]} (ms)" for name in searches), "Speedup"],
                [(result["hits"], *result["ms"].values(), result["speedup"]) for result in results])
    return results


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


def compare_worst_cases(options: argparse.Namespace) -> list[dict[str, Any]]:
    random = np.random.default_rng(1)
    results: list[dict[str, Any]] = []
    table = []
    for kind in ("2 clumps", "10 clumps", "50 clumps", "one wide column", "sorted", "tiny"):
        searches = our_searches(hard_vectors(kind, options.rows, random), "l2")
        queries = hard_vectors(kind, 2000, random) if kind != "sorted" else random.standard_normal((2000, 384), dtype=np.float32)
        for count in options.queries:
            times = measure(searches, queries, count, options.rounds, options.seconds)
            results.append({"data": kind, "rows": options.rows, "queries": count, "ms": times, "speedup": times[FULL_SCAN] / times[OURS]})
        table.append((kind, *(result["speedup"] for result in results if result["data"] == kind)))
    print_table(["Data", *(f"Batch of {count:,}" for count in options.queries)], table)
    worst = min(results, key=lambda result: result["speedup"])
    print(f"In the worst case ({worst['data']}, batch of {worst['queries']:,}), the search takes {number(1 / worst['speedup'])} times",
          "as long as a full scan.\n")
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--worst-cases", action="store_true")
    modes.add_argument("--within", action="store_true")
    parser.add_argument("--rows", type=int, default=200_000)
    parser.add_argument("--queries", type=int, nargs="+", default=[1, 4, 16, 1000], help="batch sizes, up to 1000")
    parser.add_argument("--levels", type=int, nargs="+", default=[8, 16], help="settings to try for Panorama")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=0.5, help="CPU time after which a search gets no further round")
    parser.add_argument("--json", type=Path, help="also write the results to this file")
    options = parser.parse_args()
    if not all(1 <= count <= 1000 for count in options.queries):
        parser.error("--queries: must be between 1 and 1000")
    st.set_num_threads(1)
    results = (compare_worst_cases if options.worst_cases else compare_radius_searches if options.within else compare_with_peers)(options)
    if options.json:
        options.json.write_text(json.dumps({"results": results}, indent=1), encoding="utf-8")


if __name__ == "__main__":
    main()
