# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random calls of each family of methods. A family, a seed and a number give the same call on every machine."""
from __future__ import annotations

import functools
import math
import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np

import spiraltorch as st

NOISE_SIZE = 1 << 22
STEP_LENGTH = 500
SHARES_OF_NAN = {"rare NaN": 0.001, "5% NaN": 0.05}
NOISE_OF_CYCLES = {"clean cycle": 0.001, "seasonal": 0.1, "noisy cycle": 0.4}
QUANTILES = [[0.5], [0.5], [0.5], [0.99], [0, 1], [0.25, 0.5, 0.75], [0.05, 0.25, 0.5, 0.75, 0.95], np.arange(1, 10) / 10,
             np.arange(1, 100) / 100]


@dataclass
class Call:
    facts: dict[str, Any]
    run: Callable[[], Any]  # returns an array, or a tuple of arrays
    series: np.ndarray | None = None  # the rows of a rolling quantile


@functools.cache
def noise() -> np.ndarray:
    return np.random.default_rng(0).standard_normal(NOISE_SIZE)


class Draw(random.Random):
    def between(self, low: int, high: int) -> int:
        """Return an integer whose logarithm is uniform."""
        return round(low * math.pow(high / low, self.random()))

    def word(self, words: str) -> str:
        return self.choice(words.split(", "))

    def arrays(self) -> np.random.Generator:
        return np.random.default_rng(self.getrandbits(32))

    def data(self, shape: tuple[int, ...], dtype: str, kind: str, period: int = 1) -> np.ndarray:
        size = math.prod(shape)
        first = self.randrange(NOISE_SIZE - size)
        x = noise()[first:first + size].copy()
        if kind == "smooth":
            x = functools.reduce(np.cumsum, range(len(shape)), x.reshape(shape)).ravel() / math.sqrt(size)
        elif kind == "mostly zero":
            x[self.arrays().random(size) < 0.95] = 0
        elif kind == "steps":
            x = np.repeat(x[:size // STEP_LENGTH + 1], STEP_LENGTH)[:size]
        elif kind in NOISE_OF_CYCLES:
            x = np.sin(np.arange(size) * 2 * np.pi / period) + x * NOISE_OF_CYCLES[kind]
        elif kind in SHARES_OF_NAN and dtype[0] == "f":
            x[self.arrays().random(size) < SHARES_OF_NAN[kind]] = np.nan
        if dtype[0] != "f":
            x = np.clip(x * 30 + 128, 0, 255) if dtype == "u1" else x * 3000
        return x.astype(dtype).reshape(shape)


def other_windows(draw: Draw) -> Call:
    """Ranks and deviations, and windows within groups or over times with holes."""
    statistic, bounds = draw.choice([("rank", "columns"), ("mad", "columns"), ("median", "groups"), ("median", "times")])
    dtype, kind, window = draw.word("f8, f8, f4, i8"), draw.word("noise, smooth, 5% NaN"), draw.between(3, 1000)
    length = max(draw.between(1000, 100_000), 3 * window)
    x, options = draw.data((length,), dtype, kind), {}
    if bounds == "groups":
        options["by"] = draw.arrays().integers(draw.between(2, 100), size=length)
    elif bounds == "times":
        options["times"] = np.cumsum(1 + (draw.arrays().random(length) < 0.1))
    function = getattr(st, f"rolling_{statistic}")
    return Call(dict(statistic=statistic, bounds=bounds, dtype=dtype, length=length, window=window, data=kind),
                lambda: function(x, window, min_count=1, **options))


def rolling(draw: Draw) -> Call:
    if draw.random() < 0.1:
        return other_windows(draw)
    dtype, window = draw.word("f8, f8, f8, f4, f4, i8, i4, i2, u1"), draw.between(3, 3000)
    kind = draw.word("noise, noise, smooth, smooth, 5% NaN, mostly zero, steps, seasonal, clean cycle, noisy cycle")
    q = draw.choice([[0.5], [0.5], [0.9], [0.25, 0.5, 0.75]])
    min_count = 1 if kind in SHARES_OF_NAN else draw.choice([window, 1])
    length = max(draw.between(100, 100_000), 3 * window)
    series = min(draw.choice([1, draw.between(2, 1000)]), max(300_000 // length, 2))
    axis = draw.choice([0, 0, 1]) if series > 1 else 1
    by_row = draw.data((series * length,), dtype, kind, window).reshape(series, length)
    x = by_row if axis == 1 else by_row.T.copy()
    return Call(dict(dtype=dtype, series=series, length=length, axis=axis, window=window, q=q, min_count=min_count, data=kind),
                lambda: st.rolling_quantile(x, q, window, dim=axis, min_count=min_count), by_row)


def filters(draw: Draw) -> Call:
    dtype, kind = draw.word("u1, i2, f4, f4, f8"), draw.word("noise, smooth, smooth, rare NaN, 5% NaN")
    form = draw.word("box, box, box, disk, line")
    side = draw.between(3, 3000 if form == "line" else 55) | 1
    shape = (draw.between(10_000, 200_000),) if form == "line" else (draw.between(120, 500), draw.between(120, 500))
    x, offsets = draw.data(shape, dtype, kind), np.arange(side) - side // 2
    window: dict[str, Any] = {"footprint": offsets[:, None] ** 2 + offsets**2 <= (side // 2) ** 2} if form == "disk" else {"size": side}
    return Call(dict(dtype=dtype, shape=shape, form=form, side=side, data=kind), lambda: st.median_filter(x, nan="omit", **window))


def rows(draw: Draw) -> Call:
    dtype, kind = draw.word("f8, f8, f4, f4, i8, i2, u1"), draw.word("noise, noise, smooth, 5% NaN, mostly zero")
    length, axis, q = draw.between(5, 2_000_000), draw.choice([0, 1, 1]), np.array(draw.choice(QUANTILES), float)
    count = max(draw.between(100, 400_000) // length, 1) if draw.random() < 0.9 else 1
    x = draw.data((count * length,), dtype, kind).reshape(count, length)
    x = x if axis == 1 else x.T.copy()
    return Call(dict(dtype=dtype, rows=count, length=length, axis=axis, quantiles=len(q), first=q[0], data=kind),
                lambda: st.quantile(x, q, axis, nan="omit"))


def groups(draw: Draw) -> Call:
    kind = draw.word("column, top, table, frame")
    length, width = (draw.between(1000, 1_500_000), 1) if kind in ("column", "top") else (draw.between(300, 30_000), draw.between(4, 60))
    distinct, law = draw.between(5, length // 2), draw.word("uniform, uniform, uniform, zipf, zipf, zipf, sorted, pairs")
    is_sparse, k = draw.random() < 0.5, draw.choice([3, 3, 20]) if kind == "top" else None
    keys = draw.arrays().integers(distinct, size=length)
    if law == "zipf":
        keys = (float(distinct * 20) ** draw.arrays().random(length) ** 2).astype("i8")
    elif law == "sorted":
        keys.sort()
    spread = 0x9E3779B97F if is_sparse else 1
    by = [keys % 4, keys // 4 * spread] if law == "pairs" else keys * spread
    x = noise()[:length] if width == 1 else noise()[:length * width].reshape((length, width), order="C" if kind == "table" else "F")
    facts = dict(kind=kind, length=length, width=width, keys=distinct, law=law, sparse=is_sparse, k=k)
    if k is not None:
        return Call(facts, lambda: tuple(st.topk(x, k, by=by)))
    return Call(facts, lambda: st.quantile(x, 0.5, 0, by=by).values)


FAMILIES = {family.__name__: family for family in (rolling, filters, rows, groups)}


def draw_call(family: str, seed: int, number: int) -> Call:
    return FAMILIES[family](Draw(f"{family} {seed} {number}"))
