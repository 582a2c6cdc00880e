# SPDX-License-Identifier: AGPL-3.0-or-later
"""pandas' Series, Index, DataFrame and extension arrays. Only columns that Arrow backs are read through Arrow: pandas copies the others."""
from __future__ import annotations

from typing import Any

import numpy as np

from .._core import units, wrappers
from .._supported_versions import objection_to_age, require_supported
from . import arrow, arrow_inputs, kinds
from .base import Input, NDArray
from .columns import are_below
from .tables import Table
from .viewed import converted

require_supported("pandas")

_CASTS = {"period": "{name}.dt.to_timestamp()", "interval": "{name}.array.mid"}
_MASKED = ("FloatingArray", "IntegerArray", "BooleanArray")
_WIDE = 32  # columns per block, from which on a view of each takes longer than pandas' join of the blocks


def _is_foreign(storage: object) -> bool:
    """Return whether pandas holds another library's array, which may have a mask or a unit."""
    return type(storage) is not np.ndarray and units.package_of(storage) != "pandas"


class _Column(Input):
    def __init__(self, source: Any, name: str) -> None:
        super().__init__(source, name, (len(source),))
        self._type = source.dtype
        if _is_foreign(storage := getattr(source, "_values", getattr(source, "_ndarray", source))):
            if isinstance(storage, np.ndarray):
                _, self.mask, self.unit, self._path = wrappers.unwrap(source, name)
            else:  # an extension array, such as pint's
                self.unit = units.unit_of(storage)
        if hasattr(self._type, "categories"):
            self.categorical = getattr(source, "array", source).codes, read(self._type.categories, name)
        elif not isinstance(self._type, np.dtype):
            self.cast = _CASTS.get(self._type.name.partition("[")[0], self.cast)
        elif self._type.kind == "O":
            self.cast = "pandas.to_numeric({name}), or pandas.to_datetime({name}) for dates"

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
            return np.asarray(x.to_numpy()), None
        if self.categorical is not None:
            codes, categories = self.categorical
            return categories.values[codes] if categories.shape[0] else np.zeros(len(codes)), codes < 0
        if hasattr(self._type, "tz"):
            return np.asarray(x, f"M8[{self._type.unit}]"), None
        if type(storage := _column_storage(x)) is tuple:
            return storage
        return converted(x, self.name).values, np.asarray(x.isna())


class _DataFrame(Table):
    def __init__(self, source: Any, name: str) -> None:
        super().__init__(source, name, source.shape, source.index, source.columns)
        if any(_is_foreign(block.values) for block in getattr(getattr(source, "_mgr", None), "blocks", ())):
            self.ask_columns()

    def _read_columns(self) -> list[Input]:
        return [read(column, self.name) for _, column in self.source.items()]

    def _load(self) -> tuple[NDArray, NDArray | None]:
        dtypes = set(self.source.dtypes)
        if len(dtypes) == 1 and isinstance(dtypes.pop(), np.dtype):
            return np.asarray(self.source.to_numpy()), None  # which is no copy if pandas holds one block
        return super()._load()


def read(x: Any, name: str) -> Input:
    if x.ndim == 2:
        return _DataFrame(x, name)
    data: Input = _Column(x, name)
    storage: Any = None if isinstance(x.dtype, np.dtype) else getattr(x, "array", x)
    if type(storage).__name__.startswith("Arrow") and hasattr(storage, "__arrow_array__"):
        require_supported("pyarrow")
        data.arrow = arrow.import_chunks(storage.__arrow_array__(), name)
        if data.arrow[0].format not in ("u", "U", "vu"):  # only pandas can give strings values
            data = arrow_inputs.ArrowColumn(data.arrow, name, x)
            data.cast = Input.cast
    data.labels = (x.index if hasattr(type(x), "iloc") else None, *[None] * (data.ndim - 1))
    return data


def _column_storage(x: Any) -> Any:
    storage = x._values if hasattr(type(x), "_values") else getattr(x, "array", x)
    if type(storage) is np.ndarray:
        return storage
    name = type(storage).__name__
    if name in _MASKED and hasattr(storage, "_data") and hasattr(storage, "_mask"):
        return storage._data, storage._mask
    if name in ("DatetimeArray", "TimedeltaArray", "StringArray"):  # the last holds strings if pyarrow is not installed
        return getattr(storage, "_ndarray", None)
    if name == "Categorical" and type(storage.categories).__name__ not in ("IntervalIndex", "PeriodIndex"):  # which the reader declines
        return storage.codes, None, storage.categories
    column: Any = storage.__arrow_array__() if name.startswith("Arrow") and hasattr(storage, "__arrow_array__") else None
    return column if column is not None and column.type.num_fields == 0 else None  # structs would be read as a table


def _frame_columns(x: Any) -> object:
    blocks: Any = getattr(getattr(x, "_mgr", None), "blocks", ())
    if len(blocks) == 1 and type(blocks[0].values) is np.ndarray:
        return blocks[0].values.T
    columns: list[object] = [None] * len(x.columns)
    for block in blocks:
        values = block.values
        if type(values) is not np.ndarray:
            values = [(values._data, values._mask) if type(values).__name__ in _MASKED else getattr(values, "_pa_array", None)]
        for number, column in zip(block.mgr_locs.as_array.tolist(), values, strict=False):
            columns[number] = column
    return columns


def _promotes_exactly(values: Any) -> bool:
    if type(values) is not np.ndarray or values.dtype.kind not in "iuf":
        return False
    return values.dtype.kind == "f" or values.itemsize < 8 or are_below(values, 2**53)


def _frame_storage(x: Any) -> object:
    blocks: Any = getattr(getattr(x, "_mgr", None), "blocks", ())
    is_wide = len(blocks) > 1 and len(x.columns) >= _WIDE * len(blocks) and all(_promotes_exactly(block.values) for block in blocks)
    return x._values if is_wide else _frame_columns(x)


def view_of(cls: type) -> object:
    """The public accessors take longer than the median of a short column. Without these private ones, `read` takes over."""
    if objection_to_age("pyarrow"):  # `read` raises for the columns that it backs
        return None
    view = (_frame_storage, _frame_columns) if hasattr(cls, "columns") else _column_storage
    return view if hasattr(cls, "_values") and kinds.packages_of(cls)[0] == "pandas" else None
