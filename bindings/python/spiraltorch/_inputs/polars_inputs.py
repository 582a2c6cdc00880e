# SPDX-License-Identifier: AGPL-3.0-or-later
"""polars' Series and DataFrame."""
from __future__ import annotations

import operator
from typing import Any

import numpy as np

from .._supported_versions import require_supported
from . import arrow, arrow_inputs
from .base import Input, NDArray
from .tables import Table

require_supported("polars")

_CAST = "{name}.cast(polars.Float64)"
_MAX_EXPORTED_COLUMNS, _MIN_EXPORTED_ROWS = 24, 512
_NUMBERS = {"Float32", "Float64", "Int8", "Int16", "Int32", "Int64", "UInt8", "UInt16", "UInt32", "UInt64"}


class _Objects(Input):
    """A Series of Python objects, whose Arrow export holds their addresses, and never releases them."""

    cast = "{name}.map_elements(float)"

    def _load(self) -> tuple[NDArray, NDArray]:
        return np.fromiter(self.source.to_list(), object, len(self.source)), np.array(self.source.is_null().to_list(), bool)


def _read_series(x: Any, name: str) -> Input:
    if type(x.dtype).__name__ == "Object":
        return _Objects(x, name, x.shape)
    x = x.rechunk() if arrow_inputs.has_tiny_chunks(len(x), x.n_chunks()) else x
    data = arrow_inputs.input_of(x, name, arrow.import_chunks(x, name))
    data.selects_float32, data.cast = True, _CAST
    return data


class _DataFrame(Table):
    selects_float32, cast = True, _CAST

    def _read_columns(self) -> list[Input]:
        return [_read_series(column, self.name) for column in self.source.get_columns()]


def read(x: Any, name: str) -> Input:
    return _DataFrame(x, name, x.shape, None, x.columns) if hasattr(type(x), "columns") else _read_series(x, name)


def _series_storage(x: Any) -> object:
    """The export to Arrow takes longer than the median of a short column. polars' private view serves one chunk without nulls."""
    name, inner = type(x.dtype).__name__, getattr(x, "_s", x)
    has_view = name in _NUMBERS and hasattr(inner, "to_numpy_view") and x.null_count() == 0 and x.n_chunks() == 1
    if has_view and (view := inner.to_numpy_view()) is not None:
        return view
    return None if name == "Object" else x


def _frame_storage(x: Any) -> object:
    """The export of many columns takes longer than polars' own conversion. It would also merge the frame's chunks in place."""
    types = {cls.__name__ for cls in set(map(type, x.dtypes))}
    if x.width > _MAX_EXPORTED_COLUMNS and len(types) == 1 and types <= _NUMBERS:
        matrix = x.to_numpy()
        if matrix.dtype.kind != "f" or types <= {"Float32", "Float64"}:  # nulls have not made floats of integers
            return matrix
    return None if "Object" in types else x.clone()


def _frame_columns(x: Any) -> object:
    """Columns with long chunks are exported one by one, which keeps those. A frame of one column is that column, as a query's result is."""
    if (x.width > _MAX_EXPORTED_COLUMNS and x.height < _MIN_EXPORTED_ROWS) or x.height < _MIN_EXPORTED_ROWS * (x.n_chunks() - 1):
        return _frame_storage(x)
    are_numbers = x.width > 1 and set(map(operator.attrgetter("__class__.__name__"), x.dtypes)) <= _NUMBERS
    return getattr(x, "_df", x).get_columns() if are_numbers else None


def view_of(cls: type) -> object:
    return (_frame_storage, _frame_columns) if hasattr(cls, "columns") else _series_storage
