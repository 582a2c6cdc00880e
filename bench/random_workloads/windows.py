# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random rolling statistics, over a number of elements or a span of time."""
from __future__ import annotations

from typing import Any

import bottleneck as bn
import numpy as np
import pandas as pd
import polars as pl
from numpy.lib.stride_tricks import sliding_window_view

from random_workloads.case import Call, Case, NDArray, to_floats
from random_workloads.inputs import MAX_TABLE_COLUMNS, TABLE_DTYPES, Input, along, draw_container, draw_slices, draw_values, st, widened

Q = 0.9  # of rolling quantiles
SHORT_WINDOWS, LONG_WINDOWS = [3, 5, 7, 10, 20, 30, 51, 100], [252, 1000, 10_000]
MAX_WORK = 20_000_000  # elements times the window's size, for peers that visit every window


def our_call(statistic: str, x: Any, window: int | str, axis: int, **options: Any) -> Call:
    if statistic == "quantile":
        return lambda: st.rolling_quantile(x, Q, window, axis, **options)
    function = getattr(st, f"rolling_{statistic}")
    return lambda: function(x, window, axis, **options)


def pandas_statistic(windows: Any, statistic: str) -> Any:
    return windows.quantile(Q) if statistic == "quantile" else getattr(windows, statistic)()


def polars_expression(columns: Any, statistic: str, window: int | str, **options: Any) -> Any:
    if statistic == "quantile":
        options |= {"quantile": Q, "interpolation": "linear"}
    suffix = "_by" if "by" in options else ""
    return getattr(columns, f"rolling_{statistic}{suffix}")(window_size=window, **options)


def add_data_frame_peers(case: Case, data: Input, axis: int, statistic: str, window: int, min_count: int) -> None:
    def columns() -> Input:
        if data.is_columns:
            return data
        table = np.moveaxis(data.to_numpy(), axis, 0).reshape(data.length, -1)
        return Input(table, table, 0, data.has_nan)

    def read_ours(result: Any) -> NDArray:
        return np.moveaxis(to_floats(result), axis, 0)

    def in_polars() -> Any:
        return pl.DataFrame(columns().to_polars()).select(polars_expression(pl.all(), statistic, window, min_samples=min_count))

    def in_pandas() -> Any:
        return pandas_statistic(columns().to_pandas().rolling(window, min_periods=min_count), statistic)

    if data.slices <= MAX_TABLE_COLUMNS:
        case.add_peer("polars", in_polars, read_ours=read_ours)
    if not case.peers or ("Bottleneck" not in case.peers and case.elements < 100_000):
        case.add_peer("pandas", in_pandas, read_ours=read_ours)


def quantile_of_windows(windows: NDArray, q: float) -> Any:
    rank, weight = divmod(q * (windows.shape[-1] - 1), 1)
    ordered = np.sort(windows)
    lower = ordered[..., int(rank)]
    return lower + np.float64(weight) * (ordered[..., int(rank) + 1] - lower) if weight else lower


def rolling(case: Case) -> None:
    statistic = case.choose_trait("statistic", {"median": 3, "quantile": 1, "rank": 1})
    min_length = 20
    if statistic != "median":  # the peers are slow, above all on many slices
        case.elements = min(case.elements, 500_000)
        min_length = max(min_length, case.elements // 1000)
    data, axis = draw_slices(case, min_length, TABLE_DTYPES)
    window = case.record("window", min(case.choose(SHORT_WINDOWS + LONG_WINDOWS), data.length // 2))
    min_count = 1 if data.has_nan else window
    case.ours = our_call(statistic, data.x, window, axis, min_count=min_count)
    if statistic == "median":
        case.add_peer("Bottleneck", lambda: bn.move_median(widened(data.to_numpy()), window, min_count, axis))
    elif statistic == "rank":
        case.tolerance = 1e-3  # Bottleneck scales ranks to the range from -1 to 1
        if window < 300 and not data.has_nan:
            case.add_peer("Bottleneck", lambda: bn.move_rank(widened(data.to_numpy()), window, axis=axis),
                          read=lambda scaled: (scaled + 1.0) * (window - 1) / 2 + 1)
    elif not data.has_nan and case.elements * window <= MAX_WORK:
        case.add_peer("np.sort*", lambda: quantile_of_windows(sliding_window_view(widened(data.to_numpy()), window, axis), Q),
                      read_ours=lambda result: to_floats(result)[along(axis, slice(window - 1, None))])
    add_data_frame_peers(case, data, axis, statistic, window, min_count)


def rolling_mad(case: Case) -> None:
    window = case.choose(SHORT_WINDOWS)
    case.elements = min(case.elements, 4_000_000 // window)  # the peer copies every window
    data, axis = draw_slices(case, 20, TABLE_DTYPES, nan_chance=0)
    window = case.record("window", min(window, data.length // 2))
    full_windows = along(axis, slice(window - 1, None))

    def deviations() -> Any:
        array = widened(data.to_numpy())
        centers = bn.move_median(array, window, axis=axis)[full_windows]
        return np.abs(sliding_window_view(array, window, axis) - centers[..., None])

    case.ours = our_call("mad", data.x, window, axis)
    case.read = lambda result: to_floats(result)[full_windows]
    case.add_peer("Bottleneck*", lambda: bn.median(deviations(), -1))
    case.add_peer("np.sort*", lambda: quantile_of_windows(deviations(), 0.5))


def draw_times(case: Case) -> Any:
    """Return increasing timestamps, about one per second."""
    spacing = case.choose_trait("times", ["regular", "random", "bursts"])
    seconds: NDArray = np.ones(case.elements)
    if spacing == "random":
        seconds = case.rng.exponential(1, case.elements)
    elif spacing == "bursts":
        seconds = case.rng.lognormal(-2, 2, case.elements)
    return np.datetime64("2024-01-01", "us") + np.ceil(1e6 * seconds).cumsum().astype("timedelta64[us]")


def rolling_by_time(case: Case) -> None:
    statistic = case.choose_trait("statistic", {"median": 4, "quantile": 2, "rank": 1})
    data = draw_container(case, draw_values(case, [min(case.elements, 400_000)], dtypes=TABLE_DTYPES), 0)
    times, window = draw_times(case), case.choose_trait("window", ["3s", "10s", "60s", "300s", "3600s"])

    def in_polars() -> Any:
        table = pl.DataFrame({"x": data.to_polars(), "time": times})
        return table.select(polars_expression(pl.col("x"), statistic, window, by="time"))

    case.ours = our_call(statistic, data.x, window, 0, times=times)
    if statistic == "rank":
        case.tolerance = 0
    case.add_peer("polars", in_polars)
    if case.elements < 100_000 or data.has_nan:
        case.add_peer("pandas", lambda: pandas_statistic(pd.Series(data.to_numpy(), times, copy=False).rolling(window), statistic))
