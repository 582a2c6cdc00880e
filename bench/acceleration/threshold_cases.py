# SPDX-License-Identifier: AGPL-3.0-or-later
"""The calls of thresholds.py. Each has one parameter n, such as its number of elements, on which the flag's choice may depend."""
from __future__ import annotations

import functools
import math
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import astropy.stats
import bottleneck
import numpy as np
import pandas as pd
import torch
from scipy import ndimage, signal, stats
from skimage.filters import rank

Data = Callable[..., np.ndarray]  # gives float64 values of one kind, for a shape
Call = Callable[[], Any]

CROSS = ndimage.generate_binary_structure(2, 1)


class Case(NamedTuple):
    hook: str  # its name in the report
    label: str
    prepare: Callable[[Data, int], Call]
    max_n: int
    is_exempt: bool = False  # the original keeps the call although it may be slower


def late(owner: Any, name: str, *args: Any, **options: Any) -> Call:
    """Return a call that looks its function up when it runs, since the flag replaces compiled functions."""
    return lambda: getattr(owner, name)(*args, **options)


def on_values(owner: Any, name: str, *args: Any, convert: Callable[[Any], Any] = np.asarray, **options: Any) -> Callable[[Data, int], Call]:
    """Return a Case.prepare for owner.name(convert(n values), *args, **options)."""
    return lambda data, n: late(owner, name, convert(data(n)), *args, **options)


def as_image(x: np.ndarray) -> np.ndarray:
    """Use the most nearly square shape."""
    height = max(each for each in range(1, math.isqrt(x.size) + 1) if x.size % each == 0)
    return x.reshape(height, -1)


def as_bytes(x: np.ndarray) -> np.ndarray:
    return as_image((x * 30 + 128).clip(0, 255).astype("u1"))


def labels(count: int, groups: int) -> np.ndarray:
    return np.random.default_rng(1).permutation(count) % groups


def runs(count: int, groups: int) -> np.ndarray:
    return np.arange(count) * groups // count


def with_nan(x: np.ndarray, percent: float) -> np.ndarray:
    return np.where(np.random.default_rng(2).random(x.shape) < percent / 100, np.nan, x)


def table_of(columns: np.ndarray) -> Any:
    return pd.Series(columns) if columns.ndim == 1 else pd.DataFrame(columns.T)


def numpy_and_bottleneck() -> Iterator[Case]:
    def along_rows(name: str, data: Data, n: int) -> Call:
        return late(bottleneck, name, data(8192 // n, n), 1)

    yield Case("numpy.argsort", "n values", on_values(np, "argsort", kind="stable"), 20_000)
    yield Case("numpy.argsort", "rows of n", lambda data, n: late(np, "argsort", data(4096 // n, n), kind="stable"), 64)
    for name in ("median", "nanmedian"):
        yield Case(f"bottleneck.{name}", "n values", on_values(bottleneck, name), 20_000)
        yield Case(f"bottleneck.{name}", "rows of n", functools.partial(along_rows, name), 512)
    yield Case("bottleneck.median", "100 x 100, n in 1,000 NaN",
               lambda data, n: late(bottleneck, "median", with_nan(data(100, 100), n / 10), 1), 100)
    yield Case("bottleneck.move_median", "n values", lambda data, n: late(bottleneck, "move_median", data(n), min(n, 21)), 5000)
    yield Case("bottleneck.move_median", "windows of n", lambda data, n: late(bottleneck, "move_median", data(4096), n), 9)


def pytorch() -> Iterator[Case]:
    def sorting(x: np.ndarray, dtype: torch.dtype = torch.float64, stable: bool = False) -> Call:
        return functools.partial(lambda x: x.sort(stable=stable).indices, torch.from_numpy(x).to(dtype))

    def n_rows(length: int, data: Data, n: int) -> Call:
        return sorting(data(n, length), torch.float32)

    def rows_of_n(dtype: torch.dtype, data: Data, n: int) -> Call:
        return sorting(data(40_000 // n, n), dtype)

    yield Case("torch.topk", "1 of n", lambda data, n: functools.partial(lambda x: x.topk(1).values, torch.from_numpy(data(n))), 1000)
    yield Case("torch.kthvalue", "n values",
               lambda data, n: functools.partial(lambda x: x.kthvalue(n // 3 + 1).values, torch.from_numpy(data(n))), 1000)
    yield Case("torch.median", "n values", on_values(torch, "median", convert=torch.from_numpy), 1000)
    yield Case("torch.quantile", "n values", on_values(torch, "quantile", 0.3, convert=torch.from_numpy), 1000)
    yield Case("torch.sort", "stable, n values", lambda data, n: sorting(data(n), stable=True), 5000)
    yield Case("torch.sort", "n values", lambda data, n: sorting(data(n)), 70_000)
    for length in (8, 32, 128):
        yield Case("torch.sort", f"n rows of {length}", functools.partial(n_rows, length), 40_000 // length)
    for dtype in (torch.float64, torch.float16, torch.bfloat16):
        yield Case("torch.sort", f"{dtype}, rows of n", functools.partial(rows_of_n, dtype), 200)
    yield Case("torch.sort", "24 float32 rows of n", lambda data, n: sorting(data(24, n), torch.float32), 8200)


def scipy_statistics() -> Iterator[Case]:
    for name in ("rankdata", "iqr", "median_abs_deviation"):
        yield Case(f"scipy.stats.{name}", "n values", on_values(stats, name), 256)
    yield Case("scipy.stats rank tests", "mannwhitneyu of n",
               lambda data, n: late(stats, "mannwhitneyu", data(n), data(n) + 0.5, method="asymptotic"), 32)
    yield Case("scipy.stats.trim_mean", "n values", on_values(stats, "trim_mean", 0.1), 1000, is_exempt=True)
    yield Case("scipy.stats.trim_mean", "a tensor of n", on_values(stats, "trim_mean", 0.1, convert=torch.from_numpy), 1000, is_exempt=True)
    yield Case("astropy.stats.sigma_clip", "n values", on_values(astropy.stats, "sigma_clip"), 20_000, is_exempt=True)
    if hasattr(stats, "quantile"):
        yield Case("scipy.stats.quantile", "n values", on_values(stats, "quantile", 0.3), 9)
        yield Case("scipy.stats.quantile", "n quantiles", lambda data, n: late(stats, "quantile", data(20_000), np.linspace(0, 1, n)), 1000)


def scipy_groups() -> Iterator[Case]:
    def binned(name: str, statistic: Any, data: Data, n: int) -> Call:
        x, y = np.random.default_rng(1).random((2, n))
        samples = {"": (x,), "_2d": (x, y), "_dd": ([x, y],)}[name.removeprefix("binned_statistic")]
        return functools.partial(lambda values: getattr(stats, name)(*samples, values, statistic).statistic, data(n))

    def by_labels(values: np.ndarray, groups: int) -> Call:
        return late(ndimage, "median", values, labels(values.size, groups), np.arange(groups))

    for name in ("binned_statistic", "binned_statistic_2d", "binned_statistic_dd"):
        yield Case(f"scipy.stats.{name}", "median of n", functools.partial(binned, name, "median"), 10_000)
        yield Case(f"scipy.stats.{name}", "nanmedian of n", functools.partial(binned, name, np.nanmedian), 100)
    yield Case("scipy.ndimage.median", "n values, 10 labels", lambda data, n: by_labels(data(n), min(n, 10)), 10_000)
    yield Case("scipy.ndimage.median", "n for each label", lambda data, n: by_labels(data(10_000), 10_000 // n), 32)


def filters() -> Iterator[Case]:
    for name, arguments in (("median_filter", ()), ("percentile_filter", (30,)), ("rank_filter", (2,)), ("generic_filter", (np.median,))):
        yield Case(f"scipy.ndimage.{name}", "n pixels", on_values(ndimage, name, *arguments, 3, convert=as_image), 100)
        yield Case(f"scipy.ndimage.{name}", "a cross on n", on_values(ndimage, name, *arguments, footprint=CROSS, convert=as_image), 9)
    yield Case("scipy.ndimage.median_filter", "a signal of n", on_values(ndimage, "median_filter", 3), 1000)
    yield Case("scipy.ndimage.median_filter", "a mask of n", on_values(ndimage, "median_filter", 3, convert=lambda x: as_image(x > 0)), 100)
    yield Case("scipy.ndimage.rank_filter", "minimum of n", on_values(ndimage, "rank_filter", 0, 3, convert=as_image), 10_000,
               is_exempt=True)
    yield Case("scipy.signal.medfilt", "n values", on_values(signal, "medfilt"), 1000)
    yield Case("scipy.signal.medfilt2d", "n rows of 4", lambda data, n: late(signal, "medfilt2d", data(n, 4)), 250)
    yield Case("scipy.signal.medfilt2d", "n pixels", on_values(signal, "medfilt2d", convert=as_image), 9)
    for name, options in (("median", {}), ("percentile", {"p0": 0.3})):
        yield Case(f"skimage.filters.rank.{name}", "n pixels", on_values(rank, name, CROSS, convert=as_bytes, **options), 100)


def pandas_columns() -> Iterator[Case]:
    def of_series(method: str, dtype: str, data: Data, n: int) -> Call:
        return late(pd.Series(data(n), dtype=dtype), method)

    for dtype in ("float64", "Float64", "float64[pyarrow]"):
        yield Case("pandas.Series.median", f"n {dtype}", functools.partial(of_series, "median", dtype), 50_000)
        yield Case("pandas.rank", f"n {dtype}", functools.partial(of_series, "rank", dtype), 2000)
    yield Case("pandas.DataFrame.corr", "n rows of 3", lambda data, n: late(table_of(data(3, n)), "corr", "spearman"), 1000)
    yield Case("pandas.DataFrame.corr", "n rows of 4, with NaN",
               lambda data, n: late(table_of(with_nan(data(4, n), 5)), "corr", "spearman"), 5000)


def pandas_groups(method: str, max_rows: int) -> Iterator[Case]:
    def grouped(values: np.ndarray, keys: np.ndarray) -> Call:
        table = table_of(values)
        return lambda: getattr(table.groupby(keys), method)()  # a groupby caches its keys

    name = f"pandas.GroupBy.{method}"
    yield Case(name, "n rows, 10 groups", lambda data, n: grouped(data(n), labels(n, 10)), max_rows)
    yield Case(name, "n rows, 10 runs", lambda data, n: grouped(data(n), runs(n, 10)), max_rows)
    yield Case(name, "n rows of 4, 10 groups", lambda data, n: grouped(data(4, n), labels(n, 10)), max_rows)
    yield Case(name, "n rows for each group", lambda data, n: grouped(data(max_rows), labels(max_rows, max_rows // n)), 100)


def rolled(method: str, values: np.ndarray, window: int = 9, step: int | None = None) -> Call:
    return late(table_of(values).rolling(window, min_periods=1, step=step), method, *[0.3] * (method == "quantile"))


def pandas_windows(method: str) -> Iterator[Case]:
    name = f"pandas.Rolling.{method}"
    yield Case(name, "n rows", lambda data, n: rolled(method, data(n)), 2000)
    yield Case(name, "a frame of n x 1", lambda data, n: rolled(method, data(1, n)), 1000)
    yield Case(name, "n columns of 9", lambda data, n: rolled(method, data(n, 9)), 32)
    yield Case(name, "n columns of 400", lambda data, n: rolled(method, data(n, 400)), 9)


def sparse_windows() -> Iterator[Case]:
    def stepping(window: int, data: Data, n: int) -> Call:
        return rolled("median", data(20_000), window, n)

    for window in (2, 9, 50):
        yield Case("pandas.Rolling.median", f"windows of {window}, a step of n", functools.partial(stepping, window), 2 * window ** 2 + 9)
    yield Case("pandas.Rolling.rank", "windows of 100, n% NaN", lambda data, n: rolled("rank", with_nan(data(20_000), n), 100), 100)
    yield Case("pandas.Rolling.rank", "windows of n, 99% NaN", lambda data, n: rolled("rank", with_nan(data(20_000), 99), n), 100)


CASES = [*numpy_and_bottleneck(), *pytorch(), *scipy_statistics(), *scipy_groups(), *filters(), *pandas_columns(),
         *pandas_groups("median", 50_000), *pandas_groups("quantile", 30_000), *pandas_groups("rank", 5000),
         *pandas_windows("median"), *pandas_windows("quantile"), *pandas_windows("rank"), *sparse_windows()]
