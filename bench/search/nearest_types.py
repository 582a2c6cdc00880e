#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks st.nearest on float32, float16, int8 and packed bits, against the full scans of Faiss, USearch and SimSIMD.

Prints the median CPU time of each in milliseconds on one thread, from interleaved runs, and the speedup over the fastest peer. The k-th
distance of every peer is first checked against ours. SimSIMD only computes distances, so st.topk selects for it.

Needs the Python package on PYTHONPATH, and: pip install numpy faiss-cpu usearch simsimd threadpoolctl.
"""
import argparse
import os
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

for variable in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "ST_NUM_THREADS"):
    os.environ[variable] = "1"  # before the libraries load

import faiss  # noqa: E402
import numpy as np  # noqa: E402
import simsimd  # noqa: E402
import usearch.index  # noqa: E402
from report import print_summary, print_table, print_versions  # noqa: E402
from search.nearest import Search, blas_kernels, measure_with_faiss, numbers  # noqa: E402

import spiraltorch as st  # noqa: E402

K = 10
FEW_QUERIES = [1, 4, 16]
BIT_QUERIES = [*FEW_QUERIES, 128]


def make_vectors(random: Any, kind: str, rows: int, cols: int) -> Any:
    vectors = random.standard_normal((rows, cols), dtype=np.float32)
    if kind == "bits":
        return np.packbits(vectors > 0, axis=1)
    return (vectors * 30).clip(-127, 127).astype(kind) if kind == "int8" else vectors.astype(kind, copy=False)


def faiss_search(kind: str, metric: str, database: Any) -> Search:
    """Return a search of Faiss's flat index for this kind of vector."""
    if kind == "bits":
        binary = faiss.IndexBinaryFlat(8 * database.shape[1])
        binary.add(database)
        return lambda queries: binary.search(queries, K)[0]
    number = faiss.METRIC_L2 if metric == "l2" else faiss.METRIC_INNER_PRODUCT
    if kind == "float32":
        return lambda queries: faiss.knn(queries, database, K, number)[0]
    quantizer = faiss.ScalarQuantizer.QT_fp16 if kind == "float16" else faiss.ScalarQuantizer.QT_8bit_direct_signed
    index = faiss.IndexScalarQuantizer(database.shape[1], quantizer, number)
    index.add(database.astype("float32"))
    return lambda queries: index.search(queries.astype("float32"), K)[0]


def make_searches(kind: str, metric: Any, database: Any) -> dict[str, Search]:
    """Functions that return the K best values of each query."""
    name = {"l2": "sqeuclidean", "dot": "dot", "hamming": "hamming"}[metric]
    kinds = usearch.index.MetricKind
    their_metric = {"l2": kinds.L2sq, "dot": kinds.IP, "hamming": kinds.Hamming}[metric]

    def by_simsimd(queries: Any) -> Any:
        distances = simsimd.cdist(queries, database, name, threads=1, **({"dtype": "bin8"} if kind == "bits" else {}))
        return st.topk(np.asarray(distances), K, largest=metric == "dot").values

    def by_usearch(queries: Any) -> Any:
        distances = usearch.index.search(database, queries, K, their_metric, exact=True, threads=1).distances.reshape(-1, K)
        return 1 - distances if metric == "dot" else distances

    return {"SpiralTorch": lambda queries: st.nearest(queries, database, K, metric).values, "faiss": faiss_search(kind, metric, database),
            "SimSIMD": by_simsimd, "USearch": by_usearch}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--cols", type=int, default=384, help="elements of a vector of numbers")
    parser.add_argument("--bits", type=numbers, default=[64, 256, 1024], help="the widths of packed bits, as multiples of 8")
    parser.add_argument("--queries", type=numbers, help="default: 1,4,16, and for bits also 128")
    parser.add_argument("--types", type=lambda text: text.split(","), default=["float32", "float16", "int8", "bits"])
    parser.add_argument("--metric", choices=["l2", "dot"], default="dot", help="bits always use hamming")
    parser.add_argument("--seconds", type=float, default=1, help="after which no other round of a case begins")
    options = parser.parse_args()
    print_versions("faiss-cpu", "simsimd", "usearch", others=blas_kernels())
    table, speedups = [], {}
    random = np.random.default_rng(1)
    cases = [(kind, cols) for kind in options.types for cols in (options.bits if kind == "bits" else [options.cols])]
    for kind, cols in cases:
        metric = "hamming" if kind == "bits" else options.metric
        name = f"{cols:,} {kind}"
        searches = make_searches(kind, metric, make_vectors(random, kind, options.rows, cols))
        for count in options.queries or (BIT_QUERIES if kind == "bits" else FEW_QUERIES):
            queries = make_vectors(random, kind, count, cols)
            expected = searches["SpiralTorch"](queries)
            for peer, search in searches.items():
                if not np.allclose(search(queries), expected, rtol=0 if kind == "bits" else 1e-2):
                    sys.exit(f"{name}: {peer} finds other distances")
            ours, *theirs = measure_with_faiss(searches, (queries,), 99, options.seconds, time.process_time).values()
            speedups[f"{name}, batch of {count}"] = speedup = min(theirs) / ours
            table.append((name, count, *(taken * 1e3 for taken in (ours, *theirs)), speedup))
    print_table(["Vector", "Queries", "SpiralTorch (ms)", "Faiss (ms)", "SimSIMD (ms)", "USearch (ms)", "Speedup"], table)
    print_summary(speedups)


if __name__ == "__main__":
    main()
