# SPDX-License-Identifier: AGPL-3.0-or-later
"""The inputs of the walks. They are cut from two fixed pools of random numbers, so that the rungs of a ladder have like data."""
import functools
import math
from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

NOISE = np.random.default_rng(0).standard_normal(1 << 22)
UNIFORM = np.random.default_rng(1).random(1 << 22)

PATTERNS: dict[str, Callable[[Array], Array]] = {
    "noise": lambda x: x,
    "skewed": lambda x: np.exp(x) - 2,
    "drifting": lambda x: np.cumsum(x, 1) / math.sqrt(x.shape[1]),
    "rising": lambda x: np.cumsum(abs(x), 1) * (6 / x.shape[1]) - 3,
    "falling": lambda x: 3 - np.cumsum(abs(x), 1) * (6 / x.shape[1]),
    "seasonal": lambda x: np.sin(np.arange(x.shape[1]) * (2 * np.pi / 24)) + 0.1 * x,
    "few values": lambda x: np.round(2 * x) / 2,
    "mostly zero": lambda x: np.where(x > 1.3, x, 0),
}
# The scale and the offset that bring a pattern into the range of each integer dtype.
INTEGERS = {"uint8": (30, 128), "int16": (3000, 0), "uint16": (3000, 20_000), "int32": (1e6, 0), "int64": (1e6, 0)}
SITES = 5


@functools.lru_cache(2)
def matrix(rows: int, length: int, dtype: str, pattern: str, nans: float, layout: str) -> Array:
    """Return rows x length values. The layout "columns" is a table's axis 0, and "spaced" one of its columns, or a color channel."""
    x = PATTERNS[pattern](NOISE[:rows * length].reshape(rows, length))
    if dtype in INTEGERS:
        scale, offset = INTEGERS[dtype]
        x = np.clip(x * scale + offset, np.iinfo(dtype).min, np.iinfo(dtype).max)
    x = x.astype(dtype)
    if nans:
        x[UNIFORM[:x.size].reshape(x.shape) < nans] = np.nan

    if layout == "spaced":
        return np.repeat(x, 4, axis=1)[:, ::4]
    return np.asfortranarray(x) if layout == "columns" else x


@functools.lru_cache(2)
def keys(groups: int, length: int, order: str) -> Array:
    """Return the keys of groups with this mean length."""
    share = UNIFORM[-groups * length:]
    codes = (groups * (share**3 if order == "skewed" else share)).astype("int64")
    if order == "sorted":
        return np.sort(codes)
    return codes * 1_000_003 if order == "sparse" else codes


@functools.lru_cache(4)
def points(count: int, columns: int, dtype: str, cloud: str, are_queries: bool) -> Array:
    first = len(NOISE) // 2 if are_queries else 0
    x: Array = NOISE[first:first + count * columns].reshape(count, columns)
    if cloud == "sorted" and not are_queries:
        x = x[np.argsort(x[:, 0])]
    elif cloud in ("clusters", "far sites"):
        centers = NOISE[-SITES * columns:].reshape(SITES, columns) * (10 if cloud == "clusters" else 1e6)
        x = x + centers[(UNIFORM[first:first + count] * SITES).astype(int)]
    elif cloud == "grid":
        x = np.round(x * 8)
    return x.astype(dtype)


def fractions(count: int) -> Array:
    """Return evenly spread quantiles, which include those of every smaller count."""
    return np.sort((0.5137 + 0.618034 * np.arange(count)) % 1)


def weights_for(x: Array) -> Array:
    return UNIFORM[:x.size].reshape(x.shape)


def times(length: int, has_long_gaps: bool) -> Array:
    """Return ascending times, of which a tenth follow a gap."""
    return np.cumsum(1 + (UNIFORM[:length] < 0.1) * (31 if has_long_gaps else 1))
