#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks st_nearest against Faiss, scikit-learn and PyTorch, with the same vectors and thread count, in interleaved runs.

Prints the median time of each in milliseconds, and the speedup over the fastest alternative. Single-threaded runs use CPU time, which other
processes affect least. As a baseline, it also times the matrix product in NumPy's BLAS.
Results are first checked against Faiss. For few queries, Faiss runs both with and without BLAS, and the faster counts.

Libraries that are not installed are skipped: pip install numpy faiss-cpu scikit-learn torch.
"""
import argparse
import ctypes
import importlib.util
import os
import statistics
import sys
import time
from pathlib import Path
from typing import Any, Callable

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import print_summary, print_table, print_versions

ROOT = Path(__file__).resolve().parents[2]
Search = Callable[..., Any]
BLOCK = 1000  # queries whose distances PyTorch and the product alone hold at a time
FEW_QUERIES = 20  # from here on, Faiss is always faster with BLAS
DISTRIBUTIONS = {"faiss": "faiss-cpu", "scikit-learn": "scikit-learn", "torch": "torch"}


class Request(ctypes.Structure):
    """st_nearest_request of include/spiraltorch/nearest.h."""
    _fields_ = [("struct_size", ctypes.c_uint32), *((name, ctypes.c_int32) for name in ("dtype", "metric", "threads")),
                *((name, ctypes.c_int64) for name in ("queries", "rows", "cols", "k", "query_stride", "query_col_stride", "row_stride",
                                                      "col_stride")),
                ("search", ctypes.c_void_p), ("search_count", ctypes.c_int64), ("leave_out", ctypes.c_void_p),
                ("leave_out_count", ctypes.c_int64)]


class Vectors(ctypes.Structure):
    """st_index_vectors of include/spiraltorch/index.h."""
    _fields_ = [("struct_size", ctypes.c_uint32), ("dtype", ctypes.c_int32),
                *((name, ctypes.c_int64) for name in ("count", "cols", "stride", "col_stride")),
                *((name, ctypes.c_void_p) for name in ("elements", "ids", "names")), ("replaces", ctypes.c_int32)]


class Options(ctypes.Structure):
    """st_index_options of the same."""
    _fields_ = [("struct_size", ctypes.c_uint32), ("metric", ctypes.c_int32), ("path", ctypes.c_char_p), ("checks", ctypes.c_int32),
                ("no_first_pass", ctypes.c_int64), ("creates", ctypes.c_int64), ("stops", ctypes.c_void_p), ("user", ctypes.c_void_p)]


METRICS = ["l2", "dot", "cosine"]


class Library:
    """The library by way of ctypes, as a C program calls it."""

    def __init__(self, np: Any) -> None:
        self.np = np
        build = Path(os.environ.get("ST_BUILD", ROOT / "build/release"))
        self.calls = ctypes.CDLL(str(build / "libspiraltorch.so"))
        self.calls.st_last_message.restype = ctypes.c_char_p
        self.context = ctypes.c_void_p()
        self.check(self.calls.st_context_create(None, ctypes.byref(self.context)))

    def check(self, status: int) -> None:
        if status != 0:
            sys.exit(f"the library says: {self.calls.st_last_message().decode()}")

    def search(self, queries: Any, database: Any, k: int, threads: int) -> Any:
        np = self.np
        request = Request()
        self.calls.st_nearest_request_init(ctypes.byref(request), *map(ctypes.c_int64, (*queries.shape[:1], *database.shape, k)))
        request.threads = threads
        indices, values = np.empty((len(queries), k), np.int64), np.empty((len(queries), k))
        self.check(self.calls.st_nearest(self.context, ctypes.byref(request), *(ctypes.c_void_p(array.ctypes.data) for array in
                                                                                (queries, database, indices, values))))
        return indices

    def make_index(self, database: Any, metric: int) -> ctypes.c_void_p:
        index = ctypes.c_void_p()
        self.check(self.calls.st_index_open(self.context, ctypes.byref(Options(ctypes.sizeof(Options), metric)), ctypes.byref(index)))
        vectors = Vectors(ctypes.sizeof(Vectors), 1, *database.shape, elements=database.ctypes.data)
        self.check(self.calls.st_index_add(index, ctypes.byref(vectors), None))
        return index

    def search_index(self, index: ctypes.c_void_p, queries: Any, k: int, only: Any) -> Any:
        request, ids, values = Request(), self.np.empty((len(queries), k), self.np.int64), self.np.empty((len(queries), k))
        self.calls.st_nearest_request_init(ctypes.byref(request), *map(ctypes.c_int64, (len(queries), 0, queries.shape[1], k)))
        if only is not None:
            request.search, request.search_count = only.ctypes.data, len(only)
        self.check(self.calls.st_index_search(None, index, ctypes.byref(request), *(ctypes.c_void_p(array.ctypes.data) for array in
                                                                                    (queries, ids, values))))
        return ids


def with_faiss_blas(search: Search, enabled: bool) -> Search:
    """Return a Faiss search that always or never uses BLAS. By default, Faiss uses its much slower loops even for many queries."""
    import faiss

    def run(*arguments: Any) -> Any:
        faiss.cvar.distance_compute_blas_threshold = 0 if enabled else 2**30
        return search(*arguments)

    return run


def blas_kernels() -> list[str]:
    """Name the kernels of the loaded OpenBLAS libraries, which run several times slower if they misjudge the processor."""
    if not importlib.util.find_spec("threadpoolctl"):
        return []
    import threadpoolctl
    kernels = {pool["architecture"] for pool in threadpoolctl.threadpool_info() if pool["internal_api"] == "openblas"}
    return [f"OpenBLAS kernels for {' and '.join(sorted(kernels))}"] if kernels else []


def peers(np: Any, threads: int, only: list[str] | None) -> dict[str, Search]:
    """A search by each peer that is wanted and installed, held to as many threads."""
    found: dict[str, Search] = {}

    def want(name: str) -> None:
        if only is not None and name not in only:
            raise ImportError(name)

    try:
        want("faiss")
        import faiss
        faiss.omp_set_num_threads(threads)
        found["faiss"] = lambda queries, database, k: faiss.knn(queries, database, k)[1]
    except ImportError:
        pass
    try:
        want("scikit-learn")
        from sklearn.neighbors import NearestNeighbors
        found["scikit-learn"] = lambda queries, database, k: NearestNeighbors(n_neighbors=k, algorithm="brute").fit(
            database).kneighbors(queries, return_distance=False)
    except ImportError:
        pass
    try:
        want("torch")
        import torch
        torch.set_num_threads(threads)

        def by_torch(queries: Any, database: Any, k: int) -> Any:
            rows = torch.from_numpy(database)
            blocks = torch.from_numpy(queries).split(BLOCK)
            return np.concatenate([torch.cdist(block, rows).topk(k, largest=False).indices.numpy() for block in blocks])

        found["torch"] = by_torch
    except ImportError:
        pass
    return found


def product_alone(np: Any) -> Search:
    """The product by BLAS, without any selection."""
    out: list[Any] = []

    def run(queries: Any, database: Any, _k: int) -> None:
        if not out or out[0].shape != (min(BLOCK, len(queries)), len(database)):
            out[:] = [np.empty((min(BLOCK, len(queries)), len(database)), np.float32)]
        for first in range(0, len(queries), BLOCK):
            np.matmul(queries[first:first + BLOCK], database.T, out=out[0])

    return run


def measure(searches: dict[str, Search], arguments: tuple[Any, ...], rounds: int, seconds: float,
            clock: Callable[[], float]) -> dict[str, float]:
    """Seconds of each search, in turns; what takes long is done less often."""
    times: dict[str, list[float]] = {name: [] for name in searches}
    started = time.monotonic()
    for turn in range(rounds + 1):
        for name, search in searches.items():
            begun = clock()
            search(*arguments)
            took = clock() - begun
            if turn > 0 or took > seconds / len(searches) / 3:  # the first turn warms up, unless it is long itself
                times[name].append(took)
        if time.monotonic() - started > seconds and all(times.values()):
            break
    return {name: statistics.median(taken) for name, taken in times.items()}


def measure_with_faiss(searches: dict[str, Search], arguments: tuple[Any, ...], rounds: int, seconds: float,
                       clock: Callable[[], float]) -> dict[str, float]:
    """Like `measure`, with the search "faiss" at its best setting. The first argument holds the queries."""
    if "faiss" not in searches:
        return measure(searches, arguments, rounds, seconds, clock)
    settings = {"faiss": with_faiss_blas(searches["faiss"], True)}
    if len(arguments[0]) < FEW_QUERIES:
        settings["faiss loop"] = with_faiss_blas(searches["faiss"], False)
    times = measure(searches | settings, arguments, rounds, seconds, clock)
    times["faiss"] = min(times["faiss"], times.pop("faiss loop", times["faiss"]))
    return times


def compare_indexes(np: Any, library: Library, rows: int, cols: int, rounds: int, seconds: float) -> None:
    """Compare an index with Faiss's, for all ids and for half of them. Faiss has no cosine metric, so it gets normalized vectors."""
    import faiss
    faiss.omp_set_num_threads(1)
    random = np.random.default_rng(1)
    database = random.standard_normal((rows, cols), dtype=np.float32)
    half = np.sort(random.permutation(rows)[:rows // 2])
    bitmap = np.packbits(np.isin(np.arange(rows), half), bitorder="little")
    chosen = faiss.SearchParameters(sel=faiss.IDSelectorBitmap(bitmap))
    table, speedups = [], {}
    for number, metric in enumerate(METRICS):
        scale = np.linalg.norm(database, axis=1, keepdims=True) if metric == "cosine" else 1
        theirs = faiss.IndexFlatL2(cols) if metric == "l2" else faiss.IndexFlatIP(cols)
        theirs.add(database / np.float32(scale))
        ours = library.make_index(database, number)
        for count in (1, 100):
            queries = random.standard_normal((count, cols), dtype=np.float32)
            for ids, only in (("all", None), ("half", half)):
                searches: dict[str, Search] = {
                    "ours": lambda queries, only, k, ours=ours: library.search_index(ours, queries, k, only),
                    "faiss": lambda queries, only, k, theirs=theirs: theirs.search(queries, k, params=None if only is None else chosen)[1]}
                same = np.mean(searches["ours"](queries, only, 10) == with_faiss_blas(searches["faiss"], True)(queries, only, 10))
                if same < 0.99:
                    sys.exit(f"{metric}: only {same:.1%} of the neighbors are Faiss's")
                times = measure_with_faiss(searches, (queries, only, 10), rounds, seconds, time.process_time)
                speedups[f"{metric}, batch of {count}, {ids} ids"] = speedup = times["faiss"] / times["ours"]
                table.append((f"`{metric}`", count, ids, times["ours"] * 1e3, times["faiss"] * 1e3, speedup))
    print_versions("faiss-cpu", others=blas_kernels())
    print_table(["Metric", "Queries", "Ids searched", "SpiralTorch (ms)", "Faiss (ms)", "Speedup"], table)
    print_summary(speedups)


def numbers(text: str) -> list[int]:
    return [int(part) for part in text.split(",")]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=100000)
    parser.add_argument("--cols", type=numbers, default=[16, 64, 128, 768])
    parser.add_argument("--queries", type=numbers, default=[1, 100, 10000])
    parser.add_argument("-k", type=numbers, default=[1, 10, 100])
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=99)
    parser.add_argument("--seconds", type=float, default=2, help="after which no other round of a case begins")
    parser.add_argument("--index", action="store_true", help="time st_index and Faiss's flat index instead: 384 columns, one thread")
    parser.add_argument("--only", type=lambda text: text.split(","), help="peers to compare with; default: all that are installed")
    options = parser.parse_args()
    options.threads = 1 if options.index else options.threads
    for name in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "ST_NUM_THREADS"):
        os.environ[name] = str(options.threads)  # before the libraries load
    import numpy as np
    library = Library(np)
    if options.index:
        return compare_indexes(np, library, options.rows, 384, options.rounds, options.seconds)
    searches = {"spiraltorch": lambda queries, database, k: library.search(queries, database, k, options.threads)}
    others = peers(np, options.threads, options.only)
    searches |= others
    searches["baseline"] = product_alone(np)
    clock = time.process_time if options.threads == 1 else time.perf_counter
    table, speedups = [], {}
    random = np.random.default_rng(1)
    for cols in options.cols:
        database = random.standard_normal((options.rows, cols), dtype=np.float32)
        for count in options.queries:
            queries = random.standard_normal((count, cols), dtype=np.float32)
            for k in options.k:
                few = queries[:100]
                if "faiss" in others:
                    expected = with_faiss_blas(others["faiss"], True)(few, database, k)
                    same = np.mean(library.search(few, database, k, options.threads) == expected)
                    if same < 0.99:
                        sys.exit(f"cols {cols}, k {k}: only {same:.1%} of the neighbors are Faiss's")
                searches["baseline"](queries, database, k)  # so that allocating its output is not timed
                times = measure_with_faiss(searches, (queries, database, k), options.rounds, options.seconds, clock)
                speedup = min(times[name] for name in others) / times["spiraltorch"] if others else None
                table.append((cols, count, k, *(times[name] * 1e3 for name in searches), speedup))
                if speedup is not None:
                    speedups[f"{cols} dimensions, batch of {count:,}, k = {k}"] = speedup
    print_versions(*(DISTRIBUTIONS[name] for name in others), "numpy", others=blas_kernels())
    print_table(["Dimensions", "Queries", "k", *(f"{name} (ms)" for name in searches), "Speedup"], table)
    if speedups:
        print_summary(speedups)


if __name__ == "__main__":
    main()
