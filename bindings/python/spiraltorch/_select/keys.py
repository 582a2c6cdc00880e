# SPDX-License-Identifier: AGPL-3.0-or-later
"""The argument by=: one column of keys, a table, or a list of columns."""
from __future__ import annotations

import array
from collections.abc import Sequence
from typing import Any

import numpy as np

from .. import _engine
from .._inputs import factors, kinds
from .._inputs.adapter import as_vector, read
from .._inputs.base import Input, NDArray
from .._inputs.labels import check_labels

_Source = Input | Sequence[object]  # a list of scalars is not converted, so that each key keeps its type


def _is_column(item: object) -> bool:
    """Return whether an item of a list is a column of keys. Scalars and tuples are keys."""
    if isinstance(item, (int, float, str, bytes, tuple, range)) or getattr(item, "ndim", 1) == 0:
        return False
    cls = type(item)
    is_array = hasattr(cls, "__array__") or hasattr(cls, "__dlpack__") or hasattr(cls, "tolist")
    is_exported = kinds.exports_arrow(cls) or kinds.describes_memory(cls)
    return isinstance(item, Input) or _is_list_like(item) or is_exported or (is_array and hasattr(cls, "__len__"))


def _is_list_like(column: object) -> bool:
    """Return whether this is a sequence of Python objects, such as a deque. NumPy would give them all one type, and so merge keys."""
    is_typed = isinstance(column, (range, array.array)) or kinds.exports_arrow(type(column))
    return isinstance(column, Sequence) and kinds.is_sequence(type(column)) and not is_typed


def _read(column: Any, name: str) -> _Source:
    if isinstance(column, (str, bytes)):
        raise TypeError(f"{name}: expected a column of keys, got the string {column!r}; pass table[{column!r}]")
    if isinstance(column, (list, tuple)):
        return column
    if _is_list_like(column):
        return list(column)
    if isinstance(column, (int, float, Sequence)) and not kinds.exports_arrow(type(column)):  # such as a range or an array.array
        return read(np.asanyarray(column), name)
    return as_vector(read(column.detach() if hasattr(column, "detach") else column, name))


class Keys:
    """The columns of by=. An Arrow stream is read once, when this is created."""

    def __init__(self, by: object) -> None:
        items = by if isinstance(by, (list, tuple)) else ()
        self._is_list = len(items) > 0 and (_is_column(items[0]) or _is_column(items[-1]))
        if self._is_list:
            self._sources = {f"by[{number}]": _read(item, f"by[{number}]") for number, item in enumerate(items)}
        else:
            self._sources = {"by": _read(by, "by")}
        self._inputs = [source for source in self._sources.values() if isinstance(source, Input)]

    @property
    def dimension(self) -> object:
        """The name of the xarray dimension that the keys run along, or None."""
        return next((each.dims[0] for each in self._inputs if each.dims), None)

    def check_labels(self, x: Input, axis: int) -> None:
        """Raise ValueError if the labels of two columns differ, or differ from those of an axis of x."""
        for column in self._inputs:
            if column.ndim == 1 + column.is_table:
                check_labels(x, column, (axis,))

    def factorize(self) -> tuple[Any, NDArray]:
        """Return the distinct keys in order of first appearance, and an int32 code for each row. A list gives one array per column."""
        parts = [factors.of_input(source) if isinstance(source, Input) else factors.of_list(source, name)
                 for name, source in self._sources.items()]
        for name, part in zip(self._sources, parts, strict=True):
            if len(part.codes) != len(parts[0].codes):
                raise ValueError(f"{name}: has {len(part.codes)} keys, but by[0] has {len(parts[0].codes)}")
        keys, codes = _engine.combine_keys(parts)
        return keys if self._is_list else keys[0], codes
