# SPDX-License-Identifier: AGPL-3.0-or-later
"""The functions of the matrix. To add one, add a line to CALLS."""
from collections.abc import Callable
from typing import NamedTuple

import numpy as np

import spiraltorch as st

_RANDOM = np.random.default_rng(0)


def _numbers(*shape):
    integers = _RANDOM.integers(1, 40, shape)
    return integers / 4, integers


def _with_times(*shape):
    floats, integers = _numbers(*shape)
    return floats, integers, np.datetime64("2026-03-01", "ns") + integers * np.timedelta64(10**15 + 1, "ns"), integers.astype("m8[ns]")


# An argument is one array, or several alternatives. While one argument varies, the others have their first alternative.
ROW, MATRIX = _with_times(12), _with_times(6, 4)
NUMBERS, VECTORS, QUERIES = _numbers(12), _numbers(6, 4)[0], _numbers(3, 4)[0]
WEIGHTS = (*_numbers(12), np.arange(12) % 3 > 0)
KEYS = (*(np.resize(each[:3], 12) for each in ROW), np.resize(["b", "a", "ccc"], 12), np.arange(12) % 3 > 0)
LENGTHS, OFFSETS, POSITIONS = np.array([4, 1, 3, 2, 4, 2]), np.array([0, 5, 6, 12]), np.arange(12)
HOURS = (np.arange(12) * 3600 * 10**9).astype("M8[ns]")
CHOSEN = LENGTHS > 1, np.array([4, 0, 2])
IDS = np.arange(6) * 7 + 100, np.array(list("uvwxyz"))


class Call(NamedTuple):
    function: Callable
    arguments: dict
    along: dict  # for each argument whose labels must match the first argument's: (its axis, the axis of the first)


def call(function, along=None, **arguments):
    return Call(function, {name: given if isinstance(given, tuple) else (given,) for name, given in arguments.items()}, along or {})


def _band(x):
    first = np.ravel(st.topk(x, 3, dim=None, nan="last").values)
    return st.band_compact(x, first[2], first[0], -1)


def _sketched(x):
    sketch = st.QuantileSketch()
    sketch.add(x)
    return sketch.quantile([0.1, 0.5], nan="omit")


def _partial(part):
    steps = st.PartialQuantile([0.3], nan="omit")
    bounds = steps.bounds([steps.sample(part)])
    return steps.finish(bounds, [steps.count(part, bounds)])


def _found(index, queries, **options):
    return index.search(queries, 2, **options)


ROWS, COLUMNS = (0, 0), (1, 1)
CALLS = {
    "topk": call(lambda x: st.topk(x, 3, -1, nan="greatest"), x=ROW + MATRIX),
    "topk, smallest": call(lambda x: st.topk(x, 3, 0, False, False, nan="least"), x=ROW + MATRIX),
    "topk, lengths": call(lambda x, lengths: st.topk(x, 2, -1, lengths=lengths, nan="greatest"), {"lengths": ROWS},
                          x=MATRIX, lengths=LENGTHS),
    "top_k": call(lambda x: st.top_k(x, 2, axis=0, mode="smallest", nan="last"), x=ROW + MATRIX),
    "midk": call(lambda x: st.midk(x, 3, 0, nan="greatest"), x=ROW + MATRIX),
    "bottomk": call(lambda x: st.bottomk(x, 3, axis=0), x=ROW + MATRIX),
    "topk2d": call(lambda x: st.topk2d(x, 2, nan="greatest"), x=MATRIX),
    "midk2d": call(lambda x: st.midk2d(x, 2, nan="greatest"), x=MATRIX),
    "bottomk2d": call(lambda x: st.bottomk2d(x, 2), x=MATRIX),
    "rank_window": call(lambda x: st.rank_window(x, 1, 3, -1, descending=True, nan="greatest"), x=ROW + MATRIX),
    "band_compact": call(_band, x=ROW + MATRIX),
    "merge": call(lambda parts, indices: st.merge([(parts, indices)] * 2, 4, offsets=[0, 12]), {"indices": ROWS},
                  parts=ROW, indices=POSITIONS),
    "stream_topk": call(lambda chunks: st.stream_topk([chunks, chunks], 5, nan="last"), chunks=ROW),
    "median": call(lambda x: st.median(x, None, method="lower", nan="propagate"), x=ROW + MATRIX),
    "quantile": call(lambda x: st.quantile(x, [0.3, 1], 0, nan="omit"), x=ROW + MATRIX),
    "quantile, axes": call(lambda x: st.quantile(x, 0.3, (0, 1), nan="omit", keepdim=True), x=MATRIX),
    "median, weights": call(lambda x, weights: st.median(x, weights=weights, nan="omit"), {"weights": ROWS}, x=ROW, weights=WEIGHTS),
    "median, row weights": call(lambda x, weights: st.median(x, 0, weights=weights, nan="propagate"), {"weights": ROWS},
                                x=MATRIX, weights=LENGTHS),
    "median, all weights": call(lambda x, weights: st.median(x, 1, weights=weights, nan="propagate"), {"weights": COLUMNS},
                                x=VECTORS, weights=MATRIX[:2]),
    "median, lengths": call(lambda x, lengths: st.median(x, 1, lengths=lengths, method="lower", nan="propagate"), {"lengths": ROWS},
                            x=MATRIX, lengths=LENGTHS),
    "median, frames": call(lambda x: st.median([x, x, x], 0, method="lower", nan="propagate"), x=ROW + MATRIX),
    "stream_quantile": call(lambda chunks: st.stream_quantile([chunks, chunks], [0.3, 1], nan="omit"), chunks=ROW + MATRIX),
    "trimmed_mean": call(lambda x: st.trimmed_mean(x, 0.2, 0, nan="omit"), x=ROW + MATRIX),
    "rolling_median": call(lambda x: st.rolling_median(x, 3, 0, min_count=2), x=ROW + MATRIX),
    "rolling_quantile": call(lambda x: st.rolling_quantile(x, [0.2, 1], 3, 0, method="lower", min_count=1), x=ROW + MATRIX),
    "rolling_median, times": call(lambda x, times: st.rolling_median(x, "3h", times=times), {"times": ROWS}, x=NUMBERS, times=HOURS),
    "rolling_median, by": call(lambda x, by: st.rolling_median(x, 2, by=by), {"by": ROWS}, x=NUMBERS, by=KEYS),
    "rolling_mad": call(lambda x: st.rolling_mad(x, 3, 0, min_count=2), x=ROW + MATRIX),
    "rolling_rank": call(lambda x: st.rolling_rank(x, 3, 0, min_count=2), x=ROW + MATRIX),
    "rankdata": call(lambda x: st.rankdata(x, 0, nan="omit"), x=ROW + MATRIX),
    "rankdata, by": call(lambda x, by: st.rankdata(x, by=by, nan="least"), {"by": ROWS}, x=ROW, by=KEYS),
    "mad": call(lambda x: st.mad(x, 0, nan="omit"), x=ROW + MATRIX),
    "iqr": call(lambda x: st.iqr(x, 0, nan="omit"), x=ROW + MATRIX),
    "sigma_clip": call(lambda x: st.sigma_clip(x, 1, None), x=NUMBERS + MATRIX[:2]),
    "median_filter": call(lambda x: st.median_filter(x, 3, nan="omit"), x=ROW + MATRIX),
    "quantile_filter": call(lambda x, footprint: st.quantile_filter(x, 0.3, footprint=footprint), x=NUMBERS, footprint=CHOSEN[0]),
    "QuantileSketch": call(_sketched, x=NUMBERS + MATRIX[:2]),
    "PartialQuantile": call(_partial, part=ROW),
    "topk, by": call(lambda x, by: st.topk(x, 2, by=by, nan="greatest"), {"by": ROWS}, x=ROW, by=KEYS),
    "rank_window, by": call(lambda x, by: st.rank_window(x, 1, 2, by=by, nan="greatest"), {"by": ROWS}, x=ROW, by=KEYS[1]),
    "median, by": call(lambda x, by: st.median(x, by=by, nan="omit", method="lower"), {"by": ROWS}, x=ROW, by=KEYS),
    "topk, offsets": call(lambda x, offsets: st.topk(x, 1, offsets=offsets, nan="greatest"), x=ROW, offsets=OFFSETS),
    "median, offsets": call(lambda x, offsets: st.median(x, offsets=offsets, nan="omit", method="lower"), x=ROW, offsets=OFFSETS),
    "quantile, two keys": call(lambda x, by: st.quantile(x, 0.3, by=[by, KEYS[1][::-1]], nan="omit"), {"by": ROWS}, x=ROW, by=KEYS),
    "median, weights by": call(lambda x, by: st.median(x, by=by, weights=WEIGHTS[0], nan="omit"), {"by": ROWS}, x=ROW, by=KEYS),
    "mad, by": call(lambda x, by: st.mad(x, by=by, nan="omit"), {"by": ROWS}, x=ROW, by=KEYS),
    "trimmed_mean, columns by": call(lambda x, by: st.trimmed_mean(x, 0.2, 0, by=by, nan="omit"), {"by": ROWS}, x=MATRIX, by=LENGTHS),
    "median, columns by": call(lambda x, by: st.median(x, 0, by=by, nan="omit", method="lower"), {"by": ROWS}, x=MATRIX, by=LENGTHS),
    "nearest": call(lambda queries, database: st.nearest(queries, database, 2), {"database": COLUMNS}, queries=QUERIES, database=VECTORS),
    "nearest, search": call(lambda database, search: st.nearest(QUERIES, database, 2, search=search), {"search": ROWS},
                            database=VECTORS, search=CHOSEN),
    "within": call(lambda queries, database: st.within(queries, database, 50), {"database": COLUMNS}, queries=QUERIES, database=VECTORS),
    "product_topk": call(lambda x, weights: st.product_topk(x, weights, 2), {"weights": COLUMNS}, x=QUERIES, weights=VECTORS),
    "product_topk, bias": call(lambda weights, bias: st.product_topk(QUERIES, weights, 2, bias), {"bias": ROWS},
                               weights=VECTORS, bias=LENGTHS / 2),
    "Index": call(lambda vectors, queries: _found(st.Index(vectors), queries), {"queries": COLUMNS}, vectors=VECTORS, queries=QUERIES),
    "Index, ids": call(lambda vectors, ids: _found(st.Index(vectors, ids=ids), QUERIES), {"ids": ROWS}, vectors=VECTORS, ids=IDS),
    "Index, search": call(lambda search: _found(st.Index(VECTORS, ids=IDS[0]), QUERIES, search=search), search=IDS[0][:4]),
}
