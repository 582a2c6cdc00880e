# SPDX-License-Identifier: AGPL-3.0-or-later
"""Anything with the Arrow PyCapsule interface, such as the objects of PyArrow, nanoarrow and DuckDB."""
from __future__ import annotations

from typing import Any

import numpy as np

from . import arrow, arrow_values, kinds
from .arrow import Array
from .base import Input, NDArray
from .columns import Column
from .tables import Table

_MIN_CHUNK = 1 << 13


class ArrowColumn(Input):
    """The chunks of one column. A column of variable-length lists has one axis, although its values are a matrix."""

    cast = "{name}.cast('float64')"
    arrow: list[Array]

    def __init__(self, arrays: list[Array], name: str, source: object = None) -> None:
        first = arrays[0]
        self.arrow, self.is_list = arrays, first.is_list and first.extension is None
        self._is_nested = arrow_values.is_nested(first)
        self._column: Column | None = None
        super().__init__(source, name, self.values.shape if self._is_nested else (sum(array.length for array in arrays),))

    def _load(self) -> tuple[NDArray, NDArray | None]:
        if self.is_list or self._is_nested:
            return arrow_values.values_of(self.arrow)
        values, nulls = arrow_values.joined(self.column().chunks)
        return values.view(self.dtype), nulls

    @property
    def dtype(self) -> np.dtype[Any]:
        if self.is_list or self._is_nested:
            return super().dtype
        column = self.column()
        dtype: np.dtype[Any] = column.chunks[0].data.dtype if column.time_dtype is None else column.time_dtype
        return dtype

    def column(self) -> Column:
        if self._is_nested:
            return super().column()
        if self._column is None:
            self._column = Column(arrow_values.decode(self.arrow))
        return self._column

    def check_order(self) -> None:
        first = self.arrow[0]
        if (first.dictionary is not None or first.children) and arrow_values.has_own_order(self.arrow):
            raise TypeError(f"{self.name}: is an ordered dictionary whose order is not that of its values; rank its indices, or decode "
                            "it to rank the values")


class ArrowTable(Table):
    cast = "{name}.cast(schema)"

    def __init__(self, source: object, name: str, structs: list[Array]) -> None:
        self._chunks = arrow.columns_of(structs)
        shape = sum(array.length for array in structs), len(self._chunks)
        super().__init__(source, name, shape, None, [chunks[0].field for chunks in self._chunks])

    def _read_columns(self) -> list[Input]:
        return [ArrowColumn(chunks, self.name) for chunks in self._chunks]


def has_tiny_chunks(rows: int, chunks: int) -> bool:
    """Return whether it is faster to let the library merge the chunks than to visit them in Python."""
    return chunks > 16 and rows < chunks * _MIN_CHUNK


def _without_tiny_chunks(x: Any) -> Any:
    is_chunked = hasattr(type(x), "num_chunks") and hasattr(type(x), "combine_chunks")
    can_merge = is_chunked and has_tiny_chunks(len(x), x.num_chunks) and not hasattr(x.type, "index_type") and x.nbytes < 1 << 30
    return x.combine_chunks() if can_merge else x


def read(x: Any, name: str) -> Input:
    return input_of(x, name, arrow.import_chunks(_without_tiny_chunks(x), name))


def _without_index(x: Any, structs: list[Array]) -> list[Array]:
    """Keep only the fields that a frame lists as its columns. A wrapper of pandas, such as narwhals, exports the row labels after them."""
    columns = getattr(x, "columns", None)
    if not isinstance(columns, list) or len(columns) >= len(structs[0].children):
        return structs
    return [struct._replace(children=struct.children[:len(columns)]) for struct in structs]


def input_of(x: Any, name: str, arrays: list[Array]) -> Input:
    """Return the column or the table whose chunks have been imported from x."""
    if arrays[0].format != "+s" or arrays[0].extension is not None:
        return ArrowColumn(arrays, name, x)
    arrays = _without_index(x, arrays)
    if len(arrays[0].children) == 1 and not hasattr(type(x), "__array__"):  # a query's result, which has no other form of a column
        return ArrowColumn(arrow.columns_of(arrays)[0], name, x)
    return ArrowTable(x, name, arrays)


def view_of(cls: type) -> object:
    """Only columns and tables in memory have a view, because others may not be exported twice."""
    view = (kinds.itself, kinds.itself) if hasattr(cls, "columns") else kinds.itself
    return view if hasattr(cls, "__len__") and kinds.packages_of(cls)[0] in ("pyarrow", "nanoarrow") else None
