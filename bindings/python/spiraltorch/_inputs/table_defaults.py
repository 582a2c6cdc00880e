# SPDX-License-Identifier: AGPL-3.0-or-later
"""What an argument means if a call leaves it out, by the type of its input. src/select/table_defaults.c caches and applies this.

A table is a column or frame of pandas, polars, Arrow, DuckDB or Dask, or a DataArray. Its nulls, NaN and NaT are missing values.
"""
from __future__ import annotations

import importlib
import sys

from . import kinds
from .entry import has_numpy

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any

LEFT_OUT: Any = ...  # the default of dim, for which None means all axes

# What a function does with its input, as in table_defaults.h. MIDDLE is midk, whose ranks would count missing values.
SELECTION, STATISTIC, MIDDLE = range(3)

# `nan` for each of these.
_FOR_ARRAYS = "greatest", "propagate", "greatest"
_FOR_TABLES = "last", "omit", "error"


def _may_be_frame(cls: type, kind: str) -> bool:
    if kind == "arrow_inputs" and (not hasattr(cls, "type") or hasattr(cls, "field")):  # of PyArrow's arrays, only structs have fields
        return True
    return kind == "astropy_inputs" or (kind != kinds.PLAIN and hasattr(cls, "columns"))


def _struct_test(cls: type, kind: str) -> tuple[str, type] | None:
    """For a class of columns that may hold structs, return the attribute that has the dtype, and the class of struct dtypes."""
    if kind == "polars_inputs":
        return "dtype", sys.modules["polars"].Struct
    if kind == "arrow_inputs" and hasattr(cls, "num_chunks") and "pyarrow" in kinds.packages_of(cls):
        return "type", sys.modules["pyarrow"].StructType
    return None


def defaults_of(cls: type) -> tuple[object, ...]:
    """Return `nan` for each use, the median's `method`, whether a list's items decide these, and whether to call checked_frame.

    The last is a bool, or the result of _struct_test, because a column of structs is read as a frame of its fields.
    """
    kind = kinds.kind_of(cls)
    if kind in ("lists", "adapter"):
        return *_FOR_ARRAYS, "linear", kind == "lists", False

    may_be_frame = _may_be_frame(cls, kind)
    is_column = kind in ("pandas_inputs", "polars_inputs", "arrow_inputs", "xarray_inputs") or hasattr(cls, "to_dask_array")
    is_table = is_column or (may_be_frame and kind != "astropy_inputs")  # astropy's columns are arrays, which have masks instead
    method = "lower" if kinds.tensor_package(cls) else "linear"
    return *(_FOR_TABLES if is_table else _FOR_ARRAYS), method, False, may_be_frame or _struct_test(cls, kind) or False


def _column_count(x: Any) -> int | None:
    """Return the number of columns if x declares it, 0 for a column that is no frame, and otherwise None."""
    cls = type(x)
    if hasattr(cls, "columns") or hasattr(cls, "itercols"):
        return len(x.columns) if not hasattr(cls, "to_dask_array") or x.ndim == 2 else 0
    if hasattr(cls, "read_next_batch"):
        return len(x.schema)
    return 0 if getattr(x, "n_children", None) == 0 else None


def checked_frame(x: Any, use: int) -> Any:
    """Raise ValueError if x is a frame that needs dim. Return x, or its Input if it had to be read, which consumes an Arrow stream."""
    count = _column_count(x)
    if count is None and has_numpy():
        x = importlib.import_module(".adapter", __package__).read(x)
        count = x.shape[1] if x.is_table else 0
    elif count == 1 and not hasattr(type(x), "__array__") and kinds.exports_arrow(type(x)):
        count = 0  # a query's result, which is read as that column

    if (count or 0) > (1 if use == STATISTIC else 0):
        raise ValueError("dim: is required for a data frame; give dim=0 for each column, dim=1 for each row, or dim=None for all cells. "
                         "top_k names it axis")
    return x


def check_one_column(data: Any) -> None:
    """Raise ValueError for the Input of a frame with several columns, in a function that has no dim."""
    if data.is_table and data.shape[1] > 1:
        raise ValueError(f"{data.name}: the columns of a data frame would be pooled; pass one column, or convert the frame with "
                         "to_numpy() to take all its cells")
