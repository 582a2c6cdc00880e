#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times unchanged calls of pandas, SciPy, astropy, Bottleneck, xarray and numpy.ma with and without accelerate(), on one thread.

Prints a Markdown table: the speedup on a million random float64 values, and the time that a hook adds on a hundred. The first compares the
least CPU times of interleaved runs, and the second is the median difference of many pairs of runs. Every result is checked.

usage: PYTHONPATH=build/release/python python3 bench/acceleration/accelerated_libraries.py [--tables] [--only TEXT]
"""
from __future__ import annotations

import argparse
import functools
import importlib
import math
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_slower, print_table, print_versions, progress

st = importlib.import_module("spiraltorch")

LARGE, SMALL = 1_000_000, 100


class Case(NamedTuple):
    label: str
    module: str
    prepare: Callable[[Any, np.ndarray], Callable[[], Any]]  # (module, values) to a call, which looks its function up each time


def square(x: np.ndarray) -> np.ndarray:
    return x.reshape(math.isqrt(x.size), -1)


def frames(x: np.ndarray) -> np.ndarray:
    return x.reshape(25, math.isqrt(x.size // 25), -1)


def arrivals(x: np.ndarray) -> np.ndarray:
    """Return a random time for each value, one per second on average."""
    return np.random.default_rng(1).exponential(1e9, x.size).cumsum().astype("i8").view("M8[ns]")


def calling(path: str, convert: Callable[[np.ndarray], Any] = np.asarray, **options: Any) -> Callable[[Any, np.ndarray], Callable[[], Any]]:
    """Return a Case.prepare for module.path(convert(values), **options)."""
    def prepare(module: Any, x: np.ndarray) -> Callable[[], Any]:
        data = convert(x)
        return lambda: getattr(module, path)(data, **options)

    return prepare


def median_of(container: Any, *args: Any) -> Callable[[], Any]:
    return lambda: container.median(*args)


def median_by_bottleneck(xarray: Any, x: np.ndarray) -> Callable[[], Any]:
    array = xarray.DataArray(frames(x))

    def call() -> Any:
        with xarray.set_options(use_bottleneck=True):
            return array.median("dim_0")

    return call


CASES = [
    Case("`Series.median`", "pandas", lambda pd, x: median_of(pd.Series(x))),
    Case("`rolling(101).median`", "pandas", lambda pd, x: pd.Series(x).rolling(101).median),
    Case("`rolling(101).quantile`", "pandas", lambda pd, x: functools.partial(pd.Series(x).rolling(101).quantile, 0.9)),
    Case("`rolling(101).rank`", "pandas", lambda pd, x: pd.Series(x).rolling(101).rank),
    Case('`rolling("101s").median`', "pandas", lambda pd, x: pd.Series(x, arrivals(x)).rolling("101s").median),
    Case("`expanding().median`", "pandas", lambda pd, x: pd.Series(x).expanding().median),
    Case("Bottleneck's `move_median`, window 101", "bottleneck", lambda bn, x: lambda: bn.move_median(x, min(101, x.size))),
    Case("`np.ma.median`, 2 % masked", "numpy.ma", calling("median", lambda x: np.ma.masked_greater(x, 2))),
    Case("`stats.median_abs_deviation`", "scipy.stats", calling("median_abs_deviation")),
    Case("`stats.iqr`", "scipy.stats", calling("iqr")),
    Case("`ndimage.median_filter`, 9x9", "scipy.ndimage", calling("median_filter", square, size=9)),
    Case("`ndimage.median_filter`, 1-D, 101", "scipy.ndimage", calling("median_filter", size=101)),
    Case("`ndimage.percentile_filter`, 9x9", "scipy.ndimage", calling("percentile_filter", square, percentile=25, size=9)),
    Case("`signal.medfilt`, 1-D, 101", "scipy.signal", calling("medfilt", kernel_size=101)),
    Case("`signal.medfilt2d`, 9x9", "scipy.signal", calling("medfilt2d", square, kernel_size=9)),
    Case("astropy's `sigma_clip`", "astropy.stats", calling("sigma_clip")),
    Case("astropy's `sigma_clip`, 25 frames", "astropy.stats", calling("sigma_clip", frames, axis=0)),
    Case("astropy's `sigma_clip`, 25 frames, `mad_std`", "astropy.stats", calling("sigma_clip", frames, axis=0, stdfunc="mad_std")),
    Case("`np.median` of a `Quantity`", "astropy.units", lambda units, x: calling("median", lambda x: x << units.m)(np, x)),
    Case("`bottleneck.median`", "bottleneck", calling("median")),
    Case("`bottleneck.nanmedian`", "bottleneck", calling("nanmedian")),
    Case("`DataArray.median`, 25 frames", "xarray", lambda xarray, x: median_of(xarray.DataArray(frames(x)), "dim_0")),
    Case("`DataArray.median`, 25 frames, `use_bottleneck`", "xarray", median_by_bottleneck),
]


def of_table(call: Callable[[Any], Any], dtype: str = "f8") -> Callable[[Any, np.ndarray], Callable[[], Any]]:
    """Return a Case.prepare for a table with a thousand rows for each `key`, and a column `x` of which 1 % is missing."""
    def prepare(pandas: Any, x: np.ndarray) -> Callable[[], Any]:
        keys = np.random.default_rng(1).integers(0, max(x.size // 1000, 3), x.size)
        table = pandas.DataFrame({"key": keys, "x": np.where(np.arange(x.size) % 100 == 7, np.nan, x)}).astype({"x": dtype})
        return lambda: call(table)

    return prepare


TABLE_CASES = [
    Case("`Series.nlargest(10)`", "pandas", of_table(lambda table: table.x.nlargest(10))),
    Case("`Series.nlargest(10)`, nullable", "pandas", of_table(lambda table: table.x.nlargest(10), "Float64")),
    Case("`DataFrame.nlargest(10)`", "pandas", of_table(lambda table: table.nlargest(10, "x"))),
    Case("`groupby().nlargest(3)`", "pandas", of_table(lambda table: table.groupby("key").x.nlargest(3))),
    Case("`groupby().quantile`", "pandas", of_table(lambda table: table.groupby("key").x.quantile(0.95))),
    Case("`groupby().rolling(20).median`", "pandas", of_table(lambda table: table.groupby("key").x.rolling(20).median())),
    Case("`groupby().rank`, nullable", "pandas", of_table(lambda table: table.groupby("key").x.rank(), "Float64")),
    Case("`groupby().rank`, Arrow", "pandas", of_table(lambda table: table.groupby("key").x.rank(), "float64[pyarrow]")),
    Case("`Series.rank`, nullable", "pandas", of_table(lambda table: table.x.rank(), "Float64")),
    Case("`Series.rank`, Arrow", "pandas", of_table(lambda table: table.x.rank(), "float64[pyarrow]")),
    Case("`Series.median`, nullable", "pandas", of_table(lambda table: table.x.median(), "Float64")),
    Case("`stats.quantile`", "scipy.stats", calling("quantile", p=0.95)),
]


def values_of(result: Any) -> np.ndarray:
    if hasattr(result, "iloc"):
        return np.asarray(result.to_numpy("f8", na_value=np.nan))
    return np.asarray(result.filled(np.nan) if isinstance(result, np.ma.MaskedArray) else result)


def min_time(call: Callable[[], Any], budget: float) -> float:
    """Return the least CPU time of as many calls as fit in `budget` seconds, and at least one."""
    best, end = math.inf, time.thread_time() + budget
    while best == math.inf or time.thread_time() < end:
        start = time.thread_time()
        call()
        best = min(best, time.thread_time() - start)
    return best


def compare(case: Case, size: int, repeats: int, budget: float) -> np.ndarray:
    """Return pairs of seconds per call, without and with accelerate(). Exit if the results differ."""
    call = case.prepare(importlib.import_module(case.module), np.random.default_rng(0).standard_normal(size))
    expected = values_of(call())
    with st.accelerate():
        if not np.allclose(values_of(call()), expected, rtol=1e-12, atol=1e-14, equal_nan=True):
            sys.exit(f"{case.label}: accelerate() changes the result")
    pairs = np.empty((repeats, 2))
    for pair in pairs:
        pair[0] = min_time(call, budget)
        with st.accelerate():
            pair[1] = min_time(call, budget)
    return pairs


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("--repeats", type=int, default=2)
    parser.add_argument("--tables", action="store_true", help="time selections from tables instead")
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the calls whose label contains this text")
    options = parser.parse_args()
    cases = [case for case in (TABLE_CASES if options.tables else CASES) if options.only in case.label]
    repeats = max(options.repeats, 1)
    print_versions(*sorted({case.module.partition(".")[0] for case in cases}))
    st.set_num_threads(1)
    with st.accelerate():  # as under `python -m spiraltorch --accelerate`: some libraries bind the functions of others on import
        for case in cases:
            importlib.import_module(case.module)
    if "xarray" in sys.modules:
        sys.modules["xarray"].set_options(use_numbagg=False)  # whole_programs.py measures that
    table = []
    for case in cases:
        progress(case.label)
        original, accelerated = compare(case, LARGE, repeats, 0.03).min(0)
        before, after = compare(case, SMALL, 30 * repeats, 0.003).T * 1e6
        table.append((case.label, original * 1e3, accelerated * 1e3, original / accelerated, np.median(before),
                      np.median(after - before)))
    print_table(["Call", "Original (ms)", "Accelerated (ms)", "Speedup", "Original on 100 values (µs)", "Added (µs)"], table)
    print_slower((row[0], row[3]) for row in table)


if __name__ == "__main__":
    main()
