# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hashes the results of every statistic on fixed data. All systems must give the hashes of statistic_hashes.txt.

After adding a statistic, or correcting a result:

    python3 tests/package/statistic_hashes.py >tests/package/statistic_hashes.txt
"""
from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

import numpy as np

import spiraltorch as st

DTYPES = ["float16", "float32", "float64", "uint8", "int16", "int32", "int64"]
SHAPES = [(131, 9), (19, 300), (3, 33_001)]  # short, medium and long rows take different kernels
QUANTILES = [0.01, 0.3, 0.5, 0.99]
PERCENTILES = [percent / 100 for percent in range(101)]


def random_integers(count: int) -> Any:
    """Return the same int64 values everywhere. NumPy's generators may change between its versions."""
    return np.frombuffer(hashlib.shake_128(str(count).encode()).digest(8 * count), "<i8")


@cache
def matrix(dtype: str, shape: tuple[int, int]) -> Any:
    """Return an input whose second row has ties, and whose third has NaN if the dtype can."""
    integers = random_integers(shape[0] * shape[1]).reshape(shape)
    is_float = dtype.startswith("float")
    x = ((integers >> 11) / 2.0**45 if is_float else integers).astype(dtype)

    x[1] = integers[1] % 5
    if is_float:
        x[2, ::7] = np.nan
    return x


def keys(x: Any) -> Any:
    return random_integers(x.size + 1)[1:] % 37


def sketch(x: Any) -> Any:
    summary = st.QuantileSketch()
    summary.add(x[0])
    return summary.quantile(QUANTILES)


STATISTICS: dict[str, Callable[[Any], Any]] = {
    "topk": lambda x: [st.topk(x, k) for k in (1, 5, x.shape[1])],
    "topk/columns": lambda x: st.topk(x, 2, dim=0),
    "topk/groups": lambda x: st.topk(x.ravel(), 3, by=keys(x)),
    "bottomk": lambda x: st.bottomk(x, 5),
    "midk": lambda x: st.midk(x, 3),
    "rank_window": lambda x: st.rank_window(x, 2, 7),
    "band_compact": lambda x: st.band_compact(x, 1, 50),
    "stream_topk": lambda x: st.stream_topk(list(x), 5),
    "median": lambda x: [st.median(x, axis=axis, method="lower") for axis in (0, 1)],
    "median/groups": lambda x: st.median(x.ravel(), by=keys(x), method="lower", nan="omit"),
    "quantile": lambda x: [st.quantile(x, q, axis=1, nan="omit") for q in (QUANTILES, PERCENTILES)],
    "quantile/weights": lambda x: st.quantile(x, QUANTILES, axis=1, method="inverted_cdf", weights=keys(x).reshape(x.shape)),
    "stream_quantile": lambda x: st.stream_quantile(lambda: iter(x), QUANTILES, nan="omit"),
    "QuantileSketch": sketch,
    "rankdata": lambda x: [st.rankdata(x, axis=1, method=method, nan="omit") for method in ("average", "dense", "ordinal")],
    "rankdata/groups": lambda x: st.rankdata(x.ravel(), by=keys(x), nan="omit"),
    "rolling_median": lambda x: [st.rolling_median(x, window, min_count=1) for window in (5, 100)],
    "rolling_quantile": lambda x: st.rolling_quantile(x, 0.3, 30, min_count=1),
    "rolling_mad": lambda x: st.rolling_mad(x, 21, min_count=1),
    "rolling_rank": lambda x: st.rolling_rank(x, 21, min_count=1),
    "median_filter": lambda x: [st.median_filter(x[:, :300], size) for size in (3, 5, 15)],
    "quantile_filter": lambda x: st.quantile_filter(x[:, :300], 0.3, 7, nan="omit"),
    "mad": lambda x: st.mad(x, axis=1, nan="omit"),
    "iqr": lambda x: st.iqr(x, axis=1, nan="omit"),
    "trimmed_mean": lambda x: st.trimmed_mean(x, 0.2, axis=1, nan="omit"),
    "sigma_clip": lambda x: st.sigma_clip(x, 1.5, axis=1),
}


def result_bytes(result: Any) -> Iterator[bytes]:
    if isinstance(result, tuple | list):
        for part in result:
            yield from result_bytes(part)
    elif result is not None:
        array = np.array(result)
        if array.dtype.kind == "f":
            array[np.isnan(array)] = np.nan  # a computed NaN has a different sign on x86 and on ARM
        yield array.tobytes()


def hash_of(name: str) -> str:
    results = [STATISTICS[name](matrix(dtype, shape)) for dtype in DTYPES for shape in SHAPES]
    return hashlib.sha256(b"".join(result_bytes(results))).hexdigest()[:16]


if __name__ == "__main__":
    for statistic in STATISTICS:
        print(statistic, hash_of(statistic))
