# SPDX-License-Identifier: AGPL-3.0-or-later
"""Nearest-neighbor search on Fashion-MNIST with a deadline, under increasing load. It retrieves by thumbnails, then reranks by full images.
    search_by_deadline.py [CEILING_MS] [SECONDS]      (Debian: dataset-fashion-mnist)

Quality is recall@10: the fraction of the 10 true nearest neighbors in an answer.
"""
import functools
import sys
import time
import typing
from concurrent.futures import ThreadPoolExecutor

import numpy
from train_fashion import read_set

import spiraltorch as st
from spiraltorch import causal

K, CANDIDATES, QUERIES = 10, 5000, 200
Array = typing.Any
Search = typing.Callable[[Array], Array]


def small(pictures: Array) -> Array:
    return pictures.reshape(-1, 4, 7, 4, 7).mean((2, 4)).reshape(-1, 16)


def alike(best: Array, other: Array) -> float:
    return len(set(best[:K].tolist()) & set(other[:K].tolist())) / K


def call_often(search: Search, queries: Array, truth: Array, end: float, caller: int) -> typing.List[typing.Tuple[float, float]]:
    """Seconds and quality of each answer."""
    answers: typing.List[typing.Tuple[float, float]] = []
    while (start := time.monotonic()) < end:
        number = (17 * caller + len(answers)) % QUERIES
        best = search(queries[number])
        answers.append((time.monotonic() - start, alike(truth[number], best)))
    return answers


def main() -> None:
    ceiling, seconds = (float(sys.argv[1]) if len(sys.argv) > 1 else 30) / 1000, float(sys.argv[2]) if len(sys.argv) > 2 else 3
    whole, queries = (read_set(name)[0].numpy().reshape(-1, 784) for name in ("train", "t10k"))
    thumbnails, truth = small(whole), numpy.asarray(st.nearest(queries[:QUERIES], whole, K).indices)
    st.set_num_threads(1)  # the callers provide the parallelism, and an abandoned call would occupy the pool
    graph = causal.Graph("query", threads=2, parallel=True)

    @graph.stage(must=True)
    def found(query: Array) -> Array:
        return numpy.asarray(st.nearest(small(query), thumbnails, CANDIDATES).indices)[0]

    @graph.stage(otherwise="found")
    def reranked(query: Array, found: Array) -> Array:
        return found[numpy.asarray(st.nearest(query[None], whole[found], K).indices)[0]]

    graph.measure(queries[QUERIES:QUERIES + 50], alike)
    ways: typing.Dict[str, Search] = {"all stages": lambda query: reranked(query, found(query)),
                                      "the graph": lambda query: graph(query, ceiling=ceiling).value}
    print("callers  way         on time  p99 ms  quality  answers/s")
    for callers in (1, 2, 4, 8, 16):
        for name, search in ways.items():
            with ThreadPoolExecutor(callers) as pool:
                calling = functools.partial(call_often, search, queries, truth, time.monotonic() + seconds)
                times, quality = numpy.concatenate([each for each in pool.map(calling, range(callers)) if each]).T
            print(f"{callers:7}  {name:10}  {100 * (times <= ceiling).mean():5.1f} %  {1000 * numpy.quantile(times, 0.99):6.1f}  "
                  f"{quality.mean():7.2f}  {len(times) / seconds:9.0f}")
    print(f"\n{graph}")


if __name__ == "__main__":
    main()
