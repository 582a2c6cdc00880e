# SPDX-License-Identifier: AGPL-3.0-or-later
"""Data frames and Arrow tables, which are matrices with a label for each column."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from .._core import units
from .base import Input, NDArray, fits, fits_unit


def common_dtype(parts: Sequence[Input], name: str, what: str) -> np.dtype[Any]:
    """Return the dtype that holds the elements of all parts. Raises TypeError if there is none, and ValueError if it changes values."""
    dtypes = {part.dtype for part in parts}
    if len(dtypes) <= 1:
        return dtypes.pop() if dtypes else np.dtype("f8")
    if not any(all(dtype.kind in kinds for dtype in dtypes) for kinds in ("biuf", "M", "m")):
        found = " and ".join(sorted({part.type_name for part in parts}))
        raise TypeError(f"{name}: has {what} of {found}, which cannot be ranked together; select or cast them to one dtype")
    common: np.dtype[Any] = np.result_type(*dtypes)
    for part in parts:
        if common.kind == "f" and part.dtype.kind in "iu" and not fits(part.values, common, part.nulls):
            raise ValueError(f"{name}: its {part.type_name} became {common} beside the other {what}, which rounds integers from "
                             f"2**{np.finfo(common).nmant + 1} on; pass {what} of one dtype")
        if common.kind in "Mm" and not fits_unit(part.values, common, part.nulls):
            raise ValueError(f"{name}: has {part.type_name} outside the range of {common}, the dtype of all {what} together; cast them "
                             "to one coarser unit")
    return common


def stacked_flags(flags: Sequence[NDArray | None], shape: tuple[int, ...], axis: int = 0) -> NDArray | None:
    """Stack the nulls or the masks of parts of one shape. Return None if no part has any."""
    if all(each is None for each in flags):
        return None
    return np.stack([np.zeros(shape, bool) if each is None else each for each in flags], axis)


def _has_numbers(column: Input) -> bool:
    try:
        return column.dtype.kind in "biuf"
    except TypeError:
        return False


class Table(Input):
    """A subclass implements _read_columns."""

    is_table = True

    def __init__(self, source: Any, name: str, shape: tuple[int, int], row_labels: Any, column_labels: Any) -> None:
        super().__init__(source, name, shape)
        self.labels = row_labels, column_labels
        self._columns: list[Input] | None = None

    def _read_columns(self) -> list[Input]:
        raise NotImplementedError

    def columns(self) -> list[Input]:
        if self._columns is None:
            self._columns = self._read_columns()
        return self._columns

    def ask_columns(self) -> None:
        """Take the mask and the unit from the columns. Only a table whose columns can have them needs to call this."""
        self.unit = next((column.unit for column in self.columns() if column.unit is not None), None)
        self.mask = stacked_flags([column.mask for column in self.columns()], self.shape[:1], 1)

    def check_units(self, dim: object) -> None:
        if self.unit is not None and any(axis in (None, 1, -1) for axis in (dim if isinstance(dim, (tuple, list)) else [dim])):
            self.check_one_unit()

    def check_one_unit(self) -> None:
        for column in self.columns():
            if column.unit is not None and not units.are_same(self.unit, column.unit):
                raise ValueError(f"{self.name}: has columns in {units.name_of(self.unit)} and {units.name_of(column.unit)}; convert them "
                                 "to one unit, or pass each by itself")

    def filling(self) -> str:
        return "{name} with numpy.ma.filled(column, ...) in place of each masked column"

    def _common_dtype(self) -> np.dtype[Any]:
        try:
            return common_dtype(self.columns(), self.name, "columns")
        except TypeError as error:
            labels = range(self.shape[1]) if self.labels[1] is None else self.labels[1]
            others = [label for label, column in zip(labels, self.columns(), strict=False) if not _has_numbers(column)]
            if not others:
                raise
            raise TypeError(f"{error}. The first column without numbers is {others[0]!r}") from None

    def _load(self) -> tuple[NDArray, NDArray | None]:
        columns = self.columns()
        if any(column.is_list or column.ndim != 1 for column in columns):
            raise TypeError(f"{self.name}: has a column of lists or structs; pass that column by itself")
        values = np.empty(self.shape, self._common_dtype(), order="F")
        nulls = stacked_flags([column.nulls for column in columns], self.shape[:1])
        for number, column in enumerate(columns):
            column.check_order()
            values[:, number] = column.values
        return values, None if nulls is None else nulls.T
