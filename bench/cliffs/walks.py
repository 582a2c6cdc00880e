# SPDX-License-Identifier: AGPL-3.0-or-later
"""Draws walks: a random call, and a ladder of values for one of its sizes. A seed and a number give the same walk on every machine."""
import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

import spiraltorch as st
from cliffs.inputs import INTEGERS, PATTERNS, Array, fractions, keys, matrix, points, times, weights_for

Call = Callable[[], Any]

STEP = 2**0.5  # between the rungs of a ladder
MIN_RUNGS = 6
MAX_SIZES = {"k": 1 << 16, "quantiles": 300, "window": 5000, "size": 41}
ODD_SIZES = ("window", "size")  # an even one has two middle elements, which is more work
LOGITS = ("sample", "candidates")  # these take only floats without NaN


@dataclass(frozen=True)
class Facts:
    """What a call is made of. A size of 0 or an empty string does not apply to it."""

    rows: int = 0  # or groups, or queries
    length: int = 0  # of a row, the mean one of a group, or the database's
    k: int = 0
    quantiles: int = 0
    window: int = 0
    size: int = 0
    columns: int = 0
    dtype: str = ""
    pattern: str = ""
    layout: str = ""
    keys: str = ""
    cloud: str = ""
    nans: float = 0
    omit: bool = False
    flag: bool = False  # chooses between two options of a function

    @property
    def nan(self) -> Any:
        return {"nan": "omit"} if self.omit else {}

    @property
    def q(self) -> Array:
        return fractions(self.quantiles)

    @property
    def footprint(self) -> tuple[int, int]:
        return min(self.size, self.rows | 1), self.size

    def resized(self, name: str, value: Any) -> "Facts":
        return replace(self, **{name: value})


class Function(NamedTuple):
    sizes: str  # its own, besides rows and length
    max_elements: float
    bind: Callable[..., Call]  # takes the inputs and the facts


def sketch(x: Array, q: Array) -> Any:
    counts = st.QuantileSketch()
    counts.add(x)
    return counts.quantile(q, nan="omit")


def low_window(x: Array, c: Facts) -> Call:
    first = (c.length - c.k) // 10
    return partial(st.rank_window, x, first, first + c.k)


def small_radius(c: Facts) -> float:
    """Return a squared radius that has few matches."""
    return 0.0 if c.cloud == "grid" else float(1e-3 ** (2 / c.columns) * c.columns / 4)


ROWS = {
    "topk": Function("k", 2e6, lambda x, c: partial(st.topk, x, c.k, sorted=c.flag, **c.nan)),
    "bottomk": Function("k", 2e6, lambda x, c: partial(st.bottomk, x, c.k, **c.nan)),
    "midk": Function("k", 1e6, lambda x, c: partial(st.midk, x, c.k)),
    "rank_window": Function("k", 1e6, low_window),
    "band_compact": Function("", 1e6, lambda x, c: partial(st.band_compact, x, 1, 100)),
    "stream_topk": Function("k", 1e6, lambda x, c: partial(st.stream_topk, list(x[:64]), c.k, **c.nan)),
    "median": Function("", 4e6, lambda x, c: partial(st.median, x, 1, method="linear" if c.flag else "lower", **c.nan)),
    "quantile": Function("quantiles", 4e6, lambda x, c: partial(st.quantile, x, c.q, 1, **c.nan)),
    "numpy.nanquantile": Function("quantiles", 2e6, lambda x, c: partial(st.numpy.nanquantile, x, c.q, 1)),
    "weighted quantile": Function("quantiles", 3e5, lambda x, c: partial(st.quantile, x, c.q, 1, weights=weights_for(x), **c.nan)),
    "stream_quantile": Function("quantiles", 5e5, lambda x, c: partial(st.stream_quantile, list(x[:64]), c.q, **c.nan)),
    "QuantileSketch": Function("quantiles", 5e5, lambda x, c: partial(sketch, x, c.q)),
    "rankdata": Function("", 5e5, lambda x, c: partial(st.rankdata, x, 1, method="average" if c.flag else "ordinal", **c.nan)),
    "mad": Function("", 2e6, lambda x, c: partial(st.mad, x, 1, **c.nan)),
    "iqr": Function("", 2e6, lambda x, c: partial(st.iqr, x, 1, **c.nan)),
    "trimmed_mean": Function("", 1e6, lambda x, c: partial(st.trimmed_mean, x, 0.1, 1, **c.nan)),
    "sigma_clip": Function("", 5e5, lambda x, c: partial(st.sigma_clip, x, 3, 1, maxiters=2, stdfunc="std" if c.flag else "mad_std")),
    "rolling_median": Function("window", 3e5, lambda x, c: partial(st.rolling_median, x, c.window, min_count=1, center=c.flag)),
    "rolling_quantile": Function("window quantiles", 2e5, lambda x, c: partial(st.rolling_quantile, x, c.q, c.window, min_count=1)),
    "rolling_mad": Function("window", 1e5, lambda x, c: partial(st.rolling_mad, x, c.window, min_count=1)),
    "rolling_rank": Function("window", 1e5, lambda x, c: partial(st.rolling_rank, x, c.window, min_count=1)),
    "rolling_median by time": Function("window", 1e5, lambda x, c: partial(st.rolling_median, x, c.window, times=times(c.length, c.flag))),
    "median_filter": Function("size", 2e5, lambda x, c: partial(st.median_filter, x, c.footprint, **c.nan)),
    "quantile_filter": Function("size", 2e5, lambda x, c: partial(st.quantile_filter, x, 0.2, c.footprint, **c.nan)),
    "sample": Function("k", 1e6, lambda x, c: partial(st.sample, x, top_k=c.k, top_p=0.9 if c.flag else 1.0, seed=1)),
    "candidates": Function("k", 5e5, lambda x, c: partial(st.candidates, x, top_k=c.k, top_p=0.9 if c.flag else 1.0)),
}
GROUPS = {
    "topk": Function("k", 5e5, lambda x, c: partial(st.topk, x, c.k, **c.nan)),
    "median": Function("", 1e6, lambda x, c: partial(st.median, x, **c.nan)),
    "quantile": Function("quantiles", 5e5, lambda x, c: partial(st.quantile, x, c.q, **c.nan)),
    "mad": Function("", 5e5, lambda x, c: partial(st.mad, x, **c.nan)),
    "iqr": Function("", 5e5, lambda x, c: partial(st.iqr, x, **c.nan)),
    "trimmed_mean": Function("", 5e5, lambda x, c: partial(st.trimmed_mean, x, 0.1, **c.nan)),
    "rankdata": Function("", 3e5, lambda x, c: partial(st.rankdata, x, **c.nan)),
    "sigma_clip": Function("", 3e5, lambda x, c: partial(st.sigma_clip, x, maxiters=2)),
    "rolling_median": Function("window", 2e5, lambda x, c: partial(st.rolling_median, x, c.window, min_count=1)),
}
SEARCH = {
    "nearest": Function("k", 3e8, lambda queries, x, c: partial(st.nearest, queries, x, c.k)),
    "nearest by cosine": Function("k", 1e7, lambda queries, x, c: partial(st.nearest, queries, x, c.k, "cosine")),
    "within": Function("", 1e8, lambda queries, x, c: partial(st.within, queries, x, small_radius(c))),
    "Index.search": Function("k", 1e7, lambda queries, x, c: partial(st.Index(x, metric="l2").search, queries, c.k)),
    "product_topk": Function("k", 1e7, lambda queries, x, c: partial(st.product_topk, queries, x, c.k)),
}
# Walks take these in turn. The functions with the most methods come more than once.
TURNS = [*((ROWS, name) for name in [*ROWS, "topk", "quantile", "quantile"]), *((GROUPS, name) for name in GROUPS),
         *((SEARCH, name) for name in [*SEARCH, "nearest"])]


@dataclass(frozen=True)
class Walk:
    name: str
    function: Function
    facts: Facts
    walked: str  # the name of the size
    rungs: list[int]  # its values, ascending

    def call_at(self, rung: int) -> Call:
        c = self.facts.resized(self.walked, rung)
        if c.cloud:
            queries = points(c.rows, c.columns, c.dtype, c.cloud, True)
            return self.function.bind(queries, points(c.length, c.columns, c.dtype, c.cloud, False), c)
        if c.keys:
            x = matrix(1, c.rows * c.length, c.dtype, c.pattern, c.nans, c.layout)[0]
            by_key: Callable[..., Any] = self.function.bind(x, c)
            return partial(by_key, by=keys(c.rows, c.length, c.keys))
        return self.function.bind(matrix(c.rows, c.length, c.dtype, c.pattern, c.nans, c.layout), c)

    def describe(self) -> str:
        return " ".join(f"{name}={value}" for name, value in vars(self.facts).items() if value and name != self.walked)


def is_valid(c: Facts, max_elements: int) -> bool:
    """Return whether a call is within the limits. A window leaves most results full, and the results are not many more than the input."""
    if c.rows * c.length > max_elements or c.k > c.length or max(c.window, c.size) > c.length / 3:
        return False
    if c.cloud:
        return c.length <= 100_000 and c.rows <= 20_000 and c.rows * c.k <= 100_000 and c.length * c.columns <= 2e6
    return max(c.quantiles, 1) * c.rows * (c.length if c.window else 1) <= max_elements


def between(draw: random.Random, low: float, high: float) -> int:
    """Draw evenly on a log scale."""
    return round(low * float((high / low) ** draw.random()))


def draw_points(draw: random.Random) -> Facts:
    return Facts(flag=draw.random() < 0.5, dtype=draw.choice(["float32", "float64"]), columns=draw.choice([1, 2, 3, 3, 6, 16, 64]),
                 cloud=draw.choice(["noise", "noise", "sorted", "clusters", "far sites", "grid"]))


def draw_values(draw: random.Random, are_logits: bool) -> Facts:
    dtypes = ["float32", "float64"] * 4 + ["float16"] + ([] if are_logits else list(INTEGERS))
    c = Facts(flag=draw.random() < 0.5, dtype=draw.choice(dtypes), pattern=draw.choice(["noise"] * 3 + list(PATTERNS)),
              layout=draw.choice(["rows", "rows", "columns", "spaced"]))
    nans = draw.choice([0, 0, 0.001, 0.2]) * (c.dtype not in INTEGERS and not are_logits)
    return replace(c, nans=nans, omit=nans > 0 or draw.random() < 0.2)


def draw_ladder(draw: random.Random, walked: str) -> list[int]:
    """Return 1 to 7, and a geometric series with a random phase, so that no threshold always falls between the same two rungs."""
    phase = STEP ** draw.random()
    rungs = {int(phase * STEP**power) for power in range(46)} | set(range(1, 8))
    if walked in ODD_SIZES:
        rungs = {rung | 1 for rung in rungs if rung > 1}
    return sorted(rung for rung in rungs if rung <= MAX_SIZES.get(walked, rung))


def draw_walk(seed: int, number: int) -> Walk:
    draw = random.Random(f"{seed} {number}")
    family, name = TURNS[number % len(TURNS)]
    function = family[name]
    max_elements = between(draw, function.max_elements / 10, function.max_elements)
    c = draw_points(draw) if family is SEARCH else draw_values(draw, name in LOGITS)
    max_elements //= 1 + c.columns // 8
    if family is GROUPS:
        c = replace(c, keys=draw.choice(["shuffled", "shuffled", "sorted", "skewed", "sparse"]), layout="rows")
        name += " by key"

    walked = draw.choice(["length", "rows", *function.sizes.split() * 2])
    while True:
        elements = between(draw, max_elements / 30, max_elements)
        rows = 1 if family is ROWS and draw.random() < 0.3 else between(draw, 1, min(30_000, elements / 3))
        c = replace(c, rows=rows, length=between(draw, 3, elements / 8) if walked == "rows" else elements // rows)
        for size in function.sizes.split():
            c = c.resized(size, between(draw, 1, MAX_SIZES[size] ** draw.choice([0.4, 1])) + (2 if size in ODD_SIZES else 0))

        rungs = [rung for rung in draw_ladder(draw, walked) if is_valid(c.resized(walked, rung), max_elements)]
        if len(rungs) >= MIN_RUNGS:
            return Walk(name, function, c, walked, rungs)
