# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion of pandas, polars and pyarrow columns.

NumPy turns integer columns into floats or objects if they have missing values, or if the table also has columns of other dtypes.
"""
from __future__ import annotations

import typing


def _integers(column: object) -> bool:
    """Return whether a column's dtype is an integer type, or a categorical type with integer categories."""
    categories = getattr(column, "categories", None)
    return "int" in str(getattr(categories, "dtype", column)).lower()


def _columns(given: object, axes: int) -> list[typing.Any]:
    """Return the dtypes of a table's columns. A Series or a pyarrow array counts as one column."""
    if axes == 1:
        return [getattr(given, "dtype", getattr(given, "type", None))]
    return list(getattr(given, "dtypes", getattr(getattr(given, "schema", None), "types", ())))


def numbers_of(given: typing.Any, view: typing.Any) -> typing.Any:
    """Return NumPy's view of a table, as float64 if the conversion has made float32 of integers."""
    if view.dtype == "float32" and view.ndim in (1, 2) and (types := _columns(given, view.ndim)) and all(map(_integers, types)):
        return view.astype("float64")  # polars makes float32 of small integers with nulls
    return view


def has_nullable_column(given: object, axes: int) -> bool:
    """Whether a pandas object has a column whose missing value is pandas.NA."""
    return any(repr(getattr(column, "na_value", None)) == "<NA>" for column in _columns(given, axes))


def check_exact(given: typing.Any, view: typing.Any, name: str) -> None:
    """Raise ValueError if the conversion to floats may have rounded integers, because they would then be ranked incorrectly."""
    columns = _columns(given, view.ndim) if view.ndim in (1, 2) else []
    exact = 2.0 ** {2: 11, 4: 24, 8: 53}[view.itemsize]
    for i, column in enumerate(columns):
        if not _integers(column):
            continue
        numbers = view if view.ndim == 1 else view[:, i]
        if (abs(numbers) >= exact).any():
            raise ValueError(f"{name}: its {column} became {view.dtype} in NumPy, because of missing values or other columns, "
                             f"which rounds integers from 2**{int(exact).bit_length() - 1} on; drop or fill the missing values "
                             f"({name}.dropna() in pandas, {name}.drop_nulls() in polars), and pass columns of one dtype")
