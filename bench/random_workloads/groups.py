# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random statistics by key, of one column, a table or a cube."""
from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np
import pandas as pd
import polars as pl

from random_workloads import parquet
from random_workloads.case import Case, NDArray, to_floats
from random_workloads.inputs import TABLE_DTYPES, Input, draw_container, draw_values, st
from random_workloads.quantile_peers import DirectQuantiles, quantile_functions

CONTAINERS = {"NumPy": 3, "pandas": 4, "polars": 3}
COLUMN_TYPES: dict[str, Callable[..., Any]] = {"NumPy": np.asarray, "pandas": pd.Series, "polars": pl.Series}
TEXT_KEYS = ("text", "long text", "object", "category")
MAX_LEXSORTED = 20_000  # rows. On few, NumPy beats the overhead of data frames


def draw_codes(case: Case, rows: int, groups: int) -> Any:
    """Return the group of each row."""
    order = case.choose_trait("key order", {"random": 4, "skewed": 3, "sorted": 3, "cyclic": 1})
    if order == "cyclic":
        return np.arange(rows) % groups
    if order == "skewed":
        return ((groups + 1) ** case.rng.random(rows)).astype("int64") - 1
    codes = case.rng.integers(0, groups, rows)
    return np.sort(codes) if order == "sorted" else codes


def text_keys(kind: str, container: str, codes: NDArray, groups: int) -> Any:
    template = "/shop/items/{:09d}/details" if kind == "long text" else "u{}"
    names = [template.format(31 * group) for group in range(groups)]
    if kind == "object":
        return COLUMN_TYPES[container](np.array(names, object)[codes], dtype=object)
    if container == "polars":
        return pl.Series(names, dtype=pl.Enum(names) if kind == "category" else None).gather(codes)
    if container == "pandas":
        return pd.Series(pd.array(names, "category" if kind == "category" else "str").take(codes))
    return np.array(names)[codes]


def draw_keys(case: Case, rows: int, container: str) -> list[Any]:
    """Return one or two key columns."""
    groups = case.record("groups", case.log_uniform(2, rows // 3))
    codes = draw_codes(case, rows, groups)
    kinds = {"dense": 4, "int32": 2, "hashed": 3, "date": 2, "float": 1, "pair": 2, "text": 4, "long text": 1}
    if container != "polars":
        kinds["object"] = 2
    if container != "NumPy":
        kinds["category"] = 3
    kind = case.choose_trait("key", kinds)
    if kind in TEXT_KEYS:
        return [text_keys(kind, container, codes, groups)]
    columns: dict[str, Callable[[], list[Any]]] = {
        "dense": lambda: [codes],
        "int32": lambda: [(codes + 1000).astype("int32")],
        "hashed": lambda: [case.rng.integers(0, 2**62, groups)[codes]],
        "date": lambda: [np.datetime64("2020-01-01", "us") + codes.astype("timedelta64[h]")],
        "float": lambda: [codes * 0.25],
        "pair": lambda: [codes // 7, codes % 7 + 2018],
    }
    return [COLUMN_TYPES[container](column) for column in columns[kind]()]


class Keys:
    """Random keys for an input, and how each library groups by them."""

    def __init__(self, case: Case, data: Input) -> None:
        self.data, self.container = data, case.traits["container"]
        self.columns = draw_keys(case, data.length, self.container)
        if case.from_parquet:
            self.columns = [parquet.keys_read_back(case, column) for column in self.columns]
        self.names = [f"key{i}" for i in range(len(self.columns))]
        self.by = self.columns if len(self.columns) > 1 else self.columns[0]
        # On large inputs, pandas wins only if polars has to convert strings.
        converts_strings = case.traits["key"] == "object" or (self.container == "NumPy" and case.traits["key"] in TEXT_KEYS)
        self.suits_pandas = case.elements < 300_000 or converts_strings

    def pandas_columns(self) -> list[Any]:
        return [column.to_pandas() for column in self.columns] if self.container == "polars" else self.columns

    def pandas_groups(self, values: Any = None) -> Any:
        if values is None:
            values = self.data.to_pandas()
        return values.groupby(self.pandas_columns(), sort=False, observed=True)

    def polars_table(self) -> pl.DataFrame:
        """Return the values and the keys. A single column of values is named x."""
        values = self.data.to_polars()
        columns = values.to_dict() if isinstance(values, pl.DataFrame) else {"x": values}
        return pl.DataFrame(columns | dict(zip(self.names, self.columns, strict=True)))

    def polars_aggregate(self, expression: pl.Expr) -> pl.DataFrame:
        """The groups come in any order, which is faster."""
        return self.polars_table().group_by(self.names).agg(expression)

    def lexsort(self, values: NDArray) -> tuple[NDArray, NDArray]:
        """Return the order by key and value, and where each group starts in it."""
        columns = [each if self.container == "NumPy" else each.to_numpy() for each in self.columns]
        columns = [pd.factorize(each)[0] if each.dtype == object else each for each in columns]
        order = np.lexsort((values, *columns))
        is_start = np.zeros(len(order), bool)
        is_start[0] = True
        for column in columns:
            ordered = column[order]
            is_start[1:] |= ordered[1:] != ordered[:-1]
        return order, is_start.nonzero()[0]

    def numpy_quantiles(self, values: NDArray, q: float) -> Any:
        order, starts = self.lexsort(values)
        ordered = values[order]
        ranks = q * np.maximum(np.add.reduceat(~np.isnan(ordered), starts) - 1, 0)
        lower, upper = ordered[starts + ranks.astype(int)], ordered[starts + np.ceil(ranks).astype(int)]
        return lower + ranks % 1 * (upper - lower)


def draw_grouped(case: Case, shape: list[int], nan_chance: float = 0.25) -> tuple[Input, Keys]:
    data = draw_container(case, draw_values(case, shape, 0, TABLE_DTYPES, nan_chance), 0, CONTAINERS)
    return data, Keys(case, data)


def add_statistic(case: Case, data: Input, keys: Keys, statistic: str) -> None:
    x, options = pl.col("x") if data.slices == 1 else pl.all(), {"by": keys.by, "nan": data.nan}

    def in_pandas() -> Any:
        groups = keys.pandas_groups()
        if statistic == "mad":
            return keys.pandas_groups((groups.obj - groups.transform("median")).abs()).median()
        if statistic == "iqr":
            return np.diff(groups.quantile([0.25, 0.75]).to_numpy().reshape(-1, 2))
        return groups.median() if statistic == "median" else groups.quantile(0.95)

    if statistic == "median":
        case.ours, expression = lambda: st.median(data.x, 0, method="linear", **options), x.median()
    elif statistic == "quantile":
        case.ours, expression = lambda: st.quantile(data.x, 0.95, 0, **options), x.quantile(0.95, "linear")
    elif statistic == "mad":
        case.ours, expression = lambda: st.mad(data.x, **options), (x - x.median()).abs().median()
    else:
        case.ours, expression = lambda: st.iqr(data.x, **options), x.quantile(0.75, "linear") - x.quantile(0.25, "linear")
    case.read = lambda result: to_floats(result.values)
    case.add_peer("polars", lambda: keys.polars_aggregate(expression),
                  read=lambda result: np.sort(to_floats(result.drop(keys.names)), 0),
                  read_ours=lambda result: np.sort(to_floats(result.values), 0))
    if keys.suits_pandas or statistic == "median":
        case.add_peer("pandas", in_pandas)
    if statistic in ("median", "quantile") and data.slices == 1 and data.length < MAX_LEXSORTED:
        q = 0.5 if statistic == "median" else 0.95
        case.add_peer("np.lexsort*", lambda: keys.numpy_quantiles(data.to_numpy(), q), np.sort, lambda result: np.sort(case.read(result)))


def statistic_by_key(case: Case) -> None:
    statistic = case.choose_trait("statistic", {"median": 8, "quantile": 3, "mad": 1, "iqr": 1})
    add_statistic(case, *draw_grouped(case, [case.elements]), statistic)


def table_by_key(case: Case) -> None:
    statistic, columns = case.choose_trait("statistic", {"median": 3, "quantile": 1}), case.log_uniform(2, 30)
    add_statistic(case, *draw_grouped(case, [max(case.elements // columns, 30), columns]), statistic)


def cube_by_key(case: Case) -> None:
    """A climatology: the frames of a grid by their month, season or hour. The peers loop over the groups, or reshape the periods."""
    groups, q = case.choose_trait("groups", [4, 12, 24]), case.choose_trait("q", [0.5, 0.5, 0.9])
    length = groups * case.log_uniform(3, min(300, case.elements // (4 * groups)))
    height = case.log_uniform(2, case.elements // length // 2)
    values = draw_values(case, [length, height, max(case.elements // length // height, 2)], 0, TABLE_DTYPES)
    data = draw_container(case, values, 0, {"NumPy": 1})
    key = np.arange(length) % groups
    case.ours, case.read = lambda: st.quantile(data.x, q, 0, by=key, nan=data.nan), lambda result: to_floats(result.values)

    def add(name: str, function: Callable[[NDArray], Any]) -> None:
        def loop() -> NDArray:
            cube = data.to_numpy()
            return np.stack([function(cube[key == group])[0] for group in range(groups)])

        case.add_peer(name.rstrip("*") + "*", loop)

    for name, function in quantile_functions(case, Input(values[::groups], values[::groups], 0, data.has_nan), [q]).items():
        add(name, function)
    periods = values.reshape(-1, groups, *values.shape[1:])
    for name, function in quantile_functions(case, Input(periods, periods, 0, data.has_nan), [q]).items():
        case.add_peer(f"reshape, {name.rstrip('*')}*", partial(lambda of: of(data.to_numpy().reshape(periods.shape))[0], function))


def topk_by_key(case: Case) -> None:
    data, keys = draw_grouped(case, [case.elements], nan_chance=0)
    k = case.choose_trait("k", [1, 3, 3, 5, 10])

    def pandas_heads() -> Any:
        table = pd.DataFrame({"x": data.to_pandas(), **dict(zip(keys.names, keys.pandas_columns(), strict=True))}, copy=False)
        return table.sort_values("x", ascending=False, kind="stable").groupby(keys.names, sort=False, observed=True).head(k).index

    def by_lexsort() -> Any:
        order, starts = keys.lexsort(np.negative(data.to_numpy(), dtype="float64"))
        ranks = np.arange(len(order)) - starts.repeat(np.diff(starts, append=len(order)))
        return order[ranks < k]

    case.ours, case.tolerance = lambda: st.topk(data.x, k, by=keys.by), 0
    case.read = lambda result: np.sort(result.indices[result.indices >= 0])
    case.add_peer("polars", lambda: keys.polars_aggregate(pl.col("x").top_k(k)),
                  read=lambda result: np.sort(to_floats(result["x"].explode())),
                  read_ours=lambda result: np.sort(to_floats(result.values[result.indices >= 0])))
    if k == 1:
        case.add_peer("pandas", lambda: keys.pandas_groups().idxmax(), np.sort)
    elif keys.suits_pandas:
        case.add_peer("pandas", pandas_heads, np.sort)
    if data.length < MAX_LEXSORTED:
        case.add_peer("np.lexsort*", by_lexsort, np.sort)


def rankdata_by_key(case: Case) -> None:
    data, keys = draw_grouped(case, [case.elements])
    case.ours, case.tolerance = lambda: st.rankdata(data.x, by=keys.by, nan=data.nan), 0
    case.add_peer("polars", lambda: keys.polars_table().select(pl.col("x").rank().over(keys.names)))
    if keys.suits_pandas:
        case.add_peer("pandas", lambda: keys.pandas_groups().rank())


def rolling_by_key(case: Case) -> None:
    data, keys = draw_grouped(case, [min(case.elements, 100_000)])
    window = case.choose_trait("window", [3, 7, 30])
    case.ours = lambda: st.rolling_median(data.x, window, by=keys.by, min_count=1)
    case.add_peer("polars", lambda: keys.polars_table().select(pl.col("x").rolling_median(window, min_samples=1).over(keys.names)))
    if case.traits["groups"] < 300:
        case.add_peer("pandas", lambda: keys.pandas_groups().rolling(window, min_periods=1).median(),
                      read=lambda result: to_floats(result.sort_index(level=-1)))


def microseconds(result: Any) -> NDArray:
    return to_floats(np.asarray(result, "timedelta64[us]").view("int64"))


def quantile_of_durations(case: Case) -> None:
    """Half of these calls have keys."""
    values = draw_values(case, [case.elements], dtypes={"int64": 1}).view("timedelta64[us]")
    data, q = draw_container(case, values, 0, CONTAINERS), case.choose_trait("q", [0.5, 0.95])
    case.tolerance = 1  # the libraries round differently
    if not case.record("by key", case.chance(0.5)):
        case.ours, case.read = lambda: st.quantile(data.x, q), microseconds
        case.add_peer("polars", lambda: data.to_polars().quantile(q, "linear"), microseconds)
        case.add_peer("np.quantile", lambda: np.quantile(data.to_numpy(), q), microseconds)
        direct = DirectQuantiles(data, [q], "linear")
        case.add_peer("np.partition*", lambda: direct.by_partition_of_all(data.to_numpy().view("int64")))
        return
    keys = Keys(case, data)
    case.ours, case.read = lambda: st.quantile(data.x, q, by=keys.by), lambda result: microseconds(result.values)
    case.add_peer("polars", lambda: keys.polars_aggregate(pl.col("x").quantile(q, "linear")),
                  read=lambda result: np.sort(microseconds(result["x"])),
                  read_ours=lambda result: np.sort(microseconds(result.values)))
    if keys.suits_pandas:
        case.add_peer("pandas", lambda: keys.pandas_groups().quantile(q), microseconds)
    if data.length < MAX_LEXSORTED:
        case.add_peer("np.lexsort*", lambda: keys.numpy_quantiles(data.to_numpy().view("int64"), q), np.sort,
                      lambda result: np.sort(case.read(result)))
