# SPDX-License-Identifier: AGPL-3.0-or-later
"""The cells of sweep.py: medians and top-k over row lengths, dtypes, axes, strides and data distributions."""
from __future__ import annotations

import zlib
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

ELEMENTS = 1 << 18
LENGTHS = (3, 5, 9, 16, 25, 64, 101, 255, 1001, 16385, ELEMENTS + 1)
CLASSES = {
    "median-short": "median, rows of 3 to 9",
    "median-medium": "median, rows of 16 to 255",
    "median-long": "median, longer rows",
    "large-k-64": "k at least n/2, 64-bit",
    "large-k": "k at least n/2, up to 32-bit",
    "k1": "k = 1",
    "topk-tiny": "top-k, rows of 3 to 5",
    "topk": "other top-k",
    "common": "common top-k calls",
    "unsorted": "unsorted top-k",
    "median-index": "median with its index",
    "structured": "structured data",
}
DISTRIBUTIONS = ("ascending", "descending", "ties", "constant", "relu", "nan", "masked", "walk")
LAYOUTS = ("step2", "reversed", "column")
STRUCTURES = ("scaled", "border", "saturated", "periodic")
DATA = ("random", *DISTRIBUTIONS, *LAYOUTS, *STRUCTURES)
IMAGE_HEIGHT = 400


class Cell(NamedTuple):
    """One measurement. `operation` is "median", "nanmedian", "midk", "topk" or "unsorted"; k is 0 for the first two."""

    operation: str
    data: str
    shape: tuple[int, ...]
    axis: int
    dtype: str
    k: int = 0
    named_group: str = ""  # a key of CLASSES; by default, the shape decides

    @property
    def length(self) -> int:
        return self.shape[self.axis]

    @property
    def name(self) -> str:
        shape = "x".join(map(str, self.shape))
        return f"{self.operation} {self.data} {shape} axis={self.axis} {self.dtype}" + (f" k={self.k}" if self.k else "")

    @property
    def group(self) -> str:
        """The cell's key in CLASSES."""
        if self.named_group:
            return self.named_group
        if self.operation != "topk":
            return "median-short" if self.length <= 9 else "median-medium" if self.length <= 255 else "median-long"
        if self.k == 1:
            return "k1"
        if self.length > 512 and 3 * self.k >= self.length:
            return "large-k-64" if self.dtype.endswith("64") else "large-k"
        return "topk-tiny" if self.length <= 5 else "topk"


def rows_of(length: int) -> tuple[int, int]:
    return max(ELEMENTS // length, 1), length


def by_length() -> Iterator[Cell]:
    for n in LENGTHS:
        rows = rows_of(n)[0]
        for dtype in ("float32", "float64", "int64", "uint16", "uint8"):
            for axis, shape in ((-1, (rows, n)), (0, (n, rows))):
                if axis == 0 and (rows == 1 or dtype == "int64"):
                    continue
                yield Cell("median", "random", shape, axis, dtype)
                if dtype.startswith("float"):
                    yield Cell("nanmedian", "nan", shape, axis, dtype)
                if dtype != "uint16":
                    ks = sorted({1, 2 if n < 64 else 10, n // 2, n})
                    yield from (Cell("topk", "random", shape, axis, dtype, k) for k in ks if axis == -1 or k <= 10)


def by_dtype() -> Iterator[Cell]:
    for dtype in ("float16", "int8", "int16", "uint16", "int32", "uint32", "uint64"):
        for n in (16, 1001, ELEMENTS + 1):
            yield Cell("median", "random", rows_of(n), -1, dtype)
            yield from (Cell("topk", "random", rows_of(n), -1, dtype, k) for k in (1, 8, n))


def by_distribution() -> Iterator[Cell]:
    for data in DISTRIBUTIONS:
        for dtype in ("float32", "float64"):
            for n in (33, 1001, ELEMENTS + 1):
                if data != "nan":
                    yield Cell("median", data, rows_of(n), -1, dtype)
                yield from (Cell("topk", data, rows_of(n), -1, dtype, k) for k in (1, 10, n // 2))


def by_layout() -> Iterator[Cell]:
    for dtype in ("float32", "float64"):
        for data, shape in zip(LAYOUTS, ((256, 1001), (256, 1001), (1, ELEMENTS + 1)), strict=True):
            yield Cell("median", data, shape, -1, dtype)
            yield from (Cell("topk", data, shape, -1, dtype, k) for k in (1, 10))
        for block in ((8, 21, 48, 48), (512, 101, 3)):
            yield Cell("median", "random", block, 1, dtype)
            yield from (Cell("topk", "random", block, 1, dtype, k) for k in (1, 5))


def by_use() -> Iterator[Cell]:
    """Routing among experts, sampling tokens, pruning and sorting. Sizes just above a power of two show the cost of padding."""
    def rows(group: str, operation: str, n: int, k: int, dtype: str = "float32") -> Cell:
        return Cell(operation, "random", rows_of(n), -1, dtype, k, group)

    yield rows("common", "topk", 256, 8, "float64")
    for n, k in ((256, 8), (257, 8), (1024, 8), (1025, 8), (4096, 1024), (4097, 1025), (4096, 4096), (4097, 4097)):
        yield rows("common", "topk", n, k)
    yield Cell("topk", "random", (64, 128_256), -1, "float32", 50, "common")
    yield rows("unsorted", "unsorted", 256, 8, "float64")
    for n, k in ((256, 8), (8, 4), (64, 8), (1024, 8), (4096, 1024), (4096, 3072), (ELEMENTS + 1, ELEMENTS // 2)):
        yield rows("unsorted", "unsorted", n, k)
    yield from (rows("median-index", "midk", n, 1) for n in (33, 501, 1025, 4096, ELEMENTS + 1))
    yield rows("median-index", "midk", 501, 1, "float64")


def by_structure() -> Iterator[Cell]:
    """Data that misleads a sample with fixed positions, or a threshold from the previous row."""
    for operation, n, k in (("topk", 256, 8), ("topk", 1024, 8), ("topk", 4096, 64), ("median", 501, 0)):
        yield Cell(operation, "scaled", rows_of(n), -1, "float32", k, "structured")
    yield from (Cell("topk", "border", (1, IMAGE_HEIGHT * width), -1, "float64", 5000, "structured") for width in (1856, 1920))
    yield from (Cell("topk", "saturated", (2, 128_000), -1, dtype, 50, "structured") for dtype in ("float32", "float64"))
    yield Cell("median", "periodic", (1, 593_920), -1, "float32", 0, "structured")


CELLS = (*by_length(), *by_dtype(), *by_distribution(), *by_layout(), *by_use(), *by_structure())


def random_array(rng: np.random.Generator, shape: tuple[int, ...], dtype: str) -> np.ndarray:
    """Standard normal floats, or integers that are uniform over the whole dtype."""
    if dtype.startswith("float"):
        return rng.standard_normal(shape).astype(dtype)
    limits = np.iinfo(dtype)
    return np.asarray(rng.integers(limits.min, limits.max, shape, dtype=np.dtype(dtype)))


def dark_bordered_image(noise: np.ndarray) -> np.ndarray:
    """A flattened image that brightens from top to bottom. Its first 64 columns are black."""
    pixels = 1 + np.linspace(0, 1, IMAGE_HEIGHT)[:, None] + 0.01 * noise.reshape(IMAGE_HEIGHT, -1)
    pixels[:, :64] = 0
    return np.asarray(pixels.reshape(noise.shape))


def make_input(cell: Cell) -> np.ndarray:
    """The cell's array. It depends on the cell alone, so filters and other processes get the same data."""
    rng = np.random.default_rng(zlib.crc32(cell.name.encode()))
    if cell.data == "step2":
        return random_array(rng, (cell.shape[0], 2 * cell.length), cell.dtype)[:, ::2]
    if cell.data == "column":
        return random_array(rng, (cell.length, 4), cell.dtype)[None, :, 1]
    x = random_array(rng, cell.shape, cell.dtype)
    shapers = {
        "random": lambda: x,
        "reversed": lambda: x[:, ::-1],
        "ascending": lambda: np.sort(x),
        "descending": lambda: np.sort(x)[:, ::-1].copy(),
        "ties": lambda: rng.integers(0, 4, x.shape).astype(x.dtype),
        "constant": lambda: np.ones_like(x),
        "relu": lambda: np.maximum(x - 1, 0),
        "nan": lambda: np.where(rng.random(x.shape) < 0.1, np.nan, x),
        "masked": lambda: np.where(rng.random(x.shape) < 0.9, -np.inf, x),
        "walk": lambda: np.cumsum(x, -1),
        "scaled": lambda: x * rng.uniform(1, 5, (len(x), 1)) + rng.uniform(0, 10, (len(x), 1)),
        "border": lambda: dark_bordered_image(x),
        "saturated": lambda: np.where(np.arange(cell.length) < 0.55 * cell.length, x, 9),
        "periodic": lambda: x + 10 * (np.arange(cell.length) % 36 < 18),
    }
    return np.asarray(shapers[cell.data](), dtype=cell.dtype)
