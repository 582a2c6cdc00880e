# SPDX-License-Identifier: AGPL-3.0-or-later
"""pandas' Series, Index, DataFrame and extension arrays. Only columns that Arrow backs are read through Arrow: pandas copies the others."""
from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from . import arrow, arrow_inputs, kinds
from .base import Input, NDArray
from .columns import are_below
from .tables import Table
from .viewed import converted

_CASTS = {"period": "{name}.dt.to_timestamp()", "interval": "{name}.array.mid"}


def _arrow_column(storage: Any) -> object:
    """Return the chunks of an array that Arrow backs, or None. Those of an old PyArrow cannot be exported, so pandas converts them."""
    is_arrow_backed = type(storage).__name__.startswith("Arrow") and hasattr(storage, "__arrow_array__")
    column = storage.__arrow_array__() if is_arrow_backed else None
    return column if column is not None and kinds.exports_arrow(type(column)) else None


def _nullable_dtype(dtype: object) -> Any:
    """Return the NumPy dtype of a nullable numeric or boolean dtype, and None for any other."""
    stored: Any = None if isinstance(dtype, np.dtype) else getattr(dtype, "numpy_dtype", None)
    return stored if stored is not None and stored.kind in "iufb" else None


class _Column(Input):
    def __init__(self, source: Any, name: str) -> None:
        super().__init__(source, name, (len(source),))
        self._type = source.dtype
        if hasattr(self._type, "categories"):
            self.categorical = getattr(source, "array", source).codes, read(self._type.categories, name)
        elif not isinstance(self._type, np.dtype):
            self.cast = _CASTS.get(self._type.name.partition("[")[0], self.cast)
        elif self._type.kind == "O":
            self.cast = "{name}.astype(float), or pandas.to_datetime({name}) for dates"

    @property
    def type_name(self) -> str:
        return str(self._type)

    def check_order(self) -> None:
        if getattr(self._type, "ordered", False) and not self._type.categories.is_monotonic_increasing:
            raise TypeError(f"{self.name}: is an ordered categorical whose order is not that of its values; rank {self.name}.cat.codes, or "
                            f"the values with {self.name}.astype(float)")

    def _load(self) -> tuple[NDArray, NDArray | None]:
        x = self.source
        if isinstance(self._type, np.dtype):
            return x.to_numpy(), None
        if hasattr(self._type, "tz"):
            return np.asarray(x, f"M8[{self._type.unit}]"), None
        if self.categorical is not None:
            codes, categories = self.categorical
            return categories.values[codes] if categories.shape[0] else np.zeros(len(codes)), codes < 0
        if (stored := _nullable_dtype(self._type)) is not None:
            return x.to_numpy(dtype=stored, na_value=stored.type(0)), np.asarray(x.isna())
        return converted(x, self.name), np.asarray(x.isna())


class _DataFrame(Table):
    def is_uniform(self) -> bool:
        return len(getattr(getattr(self.source, "_mgr", None), "blocks", ())) == 1

    def _read_columns(self) -> list[Input]:
        return [read(column, self.name) for _, column in self.source.items()]

    def _load(self) -> tuple[NDArray, NDArray | None]:
        dtypes = set(self.source.dtypes)
        if len(dtypes) == 1 and isinstance(dtypes.pop(), np.dtype):
            return self.source.to_numpy(), None  # which is no copy if pandas holds one block
        return super()._load()


def read(x: Any, name: str) -> Input:
    if x.ndim == 2:
        return _DataFrame(x, name, x.shape, x.index, x.columns)
    data: Input = _Column(x, name)
    if not isinstance(x.dtype, np.dtype) and (column := _arrow_column(getattr(x, "array", x))) is not None:
        data.arrow = arrow.import_chunks(column, name)
        if data.arrow[0].format not in ("u", "U", "vu"):  # only pandas can give strings values
            data = arrow_inputs.ArrowColumn(data.arrow, name, x)
            data.cast = Input.cast
    data.labels = (x.index if hasattr(type(x), "iloc") else None, *[None] * (data.ndim - 1))
    return data


def _column_storage(x: Any) -> object:
    storage = x._values
    if type(storage) is np.ndarray:
        return storage
    if type(storage).__name__ in ("FloatingArray", "IntegerArray"):
        return getattr(storage, "_data", None), getattr(storage, "_mask", None)
    if type(storage).__name__ in ("DatetimeArray", "TimedeltaArray"):
        return getattr(storage, "_ndarray", None)
    column: Any = _arrow_column(storage)
    return None if column is None or column.type.num_fields > 0 else column  # the reader would take structs for a table


def _promotes_exactly(values: NDArray) -> bool:
    """Return whether a block holds numbers that keep their values when pandas joins it with other blocks."""
    if values.dtype.kind in "iu":
        return values.itemsize < 8 or are_below(values, 2**53)
    return bool(values.dtype.kind == "f")


def _frame_storage(x: Any) -> object:
    blocks: Any = getattr(getattr(x, "_mgr", None), "blocks", ())
    for block in blocks:
        if type(block.values) is not np.ndarray or (len(blocks) > 1 and not _promotes_exactly(block.values)):
            return None
    return x._values if blocks else None


def view_of(cls: type) -> Callable[[Any], object] | None:
    """The public accessors take longer than the median of a short column. Without these private ones, `read` takes over."""
    view = _frame_storage if hasattr(cls, "columns") else _column_storage
    return view if hasattr(cls, "_values") and kinds.packages_of(cls)[0] == "pandas" else None
