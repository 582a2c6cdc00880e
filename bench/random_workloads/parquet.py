# SPDX-License-Identifier: AGPL-3.0-or-later
"""Columns and tables as the readers of Parquet give them: in chunks, with nulls, and in each library's own memory."""
from __future__ import annotations

import io
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq

from random_workloads.case import Case, NDArray

ROW_GROUPS = {122_880: 2, 262_144: 1, 1_048_576: 2}  # the default rows of DuckDB, polars and PyArrow, and their weights
PANDAS_READERS: dict[str, Callable[..., Any]] = {
    "default": pd.read_parquet,
    "nullable": partial(pd.read_parquet, dtype_backend="numpy_nullable"),
    "pyarrow": partial(pd.read_parquet, dtype_backend="pyarrow"),
}


def with_nulls(case: Case, values: NDArray) -> NDArray:
    """Often return the values with NaN for some nulls, and then integers as float64."""
    share: Any = case.choose({None: 4, "one": 2, 0.03: 3, 0.3: 1, "region": 1})
    if share is None:
        return values
    values = values.astype(values.dtype if values.dtype.kind == "f" else "float64")
    if case.record("nulls", share) == "one":
        values[case.rng.integers(len(values))] = np.nan
    elif share == "region":  # like a column that was added later
        values[:len(values) // 3] = np.nan
    else:
        values[case.rng.random(values.shape, "float32") < share] = np.nan
    return values


def through_file(case: Case, table: pa.Table) -> Any:
    """Write a table to memory, and read it with the case's library."""
    file = io.BytesIO()
    pq.write_table(table, file, row_group_size=case.traits["row group"], compression="none", use_dictionary=False)
    file.seek(0)
    if case.traits["container"] == "pandas":
        return PANDAS_READERS[case.traits["reader"]](file)
    return pl.read_parquet(file) if case.traits["container"] == "polars" else pq.read_table(file)


def read_back(case: Case, values: NDArray, weights: Mapping[str, int]) -> Any:
    """Return the values in one of the containers that `weights` has and that Parquet is read into."""
    readers = {"pandas": 4, "polars": 4, "Arrow": 2}
    if case.choose_trait("container", {name: weight for name, weight in readers.items() if name in weights}) == "pandas":
        case.choose_trait("reader", list(PANDAS_READERS))
    case.choose_trait("row group", ROW_GROUPS)
    dtype = pa.from_numpy_dtype(np.dtype(case.traits["dtype"]))
    columns = [pa.array(column, from_pandas=True).cast(dtype) for column in values.reshape(len(values), -1).T]
    table = through_file(case, pa.table({f"x{i}": column for i, column in enumerate(columns)}))
    return table["x0"] if values.ndim == 1 else table


def keys_read_back(case: Case, keys: Any) -> Any:
    """Return a Series of pandas or polars as the reader of the case's values gives it."""
    column = keys.to_arrow() if isinstance(keys, pl.Series) else pa.array(keys)
    return through_file(case, pa.table({"key": column}))["key"]
