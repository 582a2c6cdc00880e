# SPDX-License-Identifier: AGPL-3.0-or-later
"""Lists and other sequences: of numbers or times, with None for nulls, or of equally shaped lists or arrays, which form the first axis."""
from __future__ import annotations

import datetime
from collections.abc import Collection, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from .._core import masks, wrappers
from .._core.untracked import untracked_array
from . import kinds, times
from .adapter import read as read_item
from .base import Input, NDArray, ResultKind
from .labels import Alike
from .plain import tensor_library
from .tables import common_dtype, stacked_flags


def _is_array(item: object) -> bool:
    if isinstance(item, (str, bytes)) or getattr(item, "ndim", 1) == 0:
        return False
    cls = type(item)
    return hasattr(cls, "__array__") or kinds.describes_memory(cls) or (hasattr(cls, "__len__") and hasattr(cls, "__getitem__"))


def objects_of(items: Collection[Any]) -> NDArray:
    return np.fromiter(items, object, len(items))


class _Scalars(Input):
    cast = "numpy.array({name}, float)"

    def __init__(self, source: Sequence[Any], name: str) -> None:
        super().__init__(source, name, (len(source),))
        self._items, self._types = source, set(map(type, source))
        if any(map(wrappers.may_hide_something, self._types)):
            self._unpack()

    def _unpack(self) -> None:
        """Take the masks and the units off arrays without axes."""
        alike, items, mask = Alike(self.name, item="item"), list(self._items), np.zeros(len(self._items), bool)
        suspects = set(filter(wrappers.may_hide_something, self._types))
        for number, item in enumerate(self._items):
            if type(item) in suspects and getattr(item, "ndim", None) == 0:
                part = read_item(item, self.name)
                alike.check(part, number)
                mask[number] = part.mask is not None and bool(part.mask)
                items[number] = None if mask[number] else part.values[()]
                self.unit = self.unit if part.unit is None else part.unit
                self._path = part._path if mask[number] else self._path
        self._items, self._types, self.mask = items, set(map(type, items)), mask if mask.any() else None

    def filling(self) -> str:
        return masks.filling_of_items(super().filling())

    def _times(self, items: Sequence[Any], dtype: np.dtype[Any]) -> NDArray:
        scalars = [times.scalar(item, dtype, self.name) for item in items]
        units = {time.dtype for time in scalars}
        if len(units) > 1:
            parts = [np.array([time for time in scalars if time.dtype == unit]) for unit in units]
            common_dtype([read_item(part, self.name) for part in parts], self.name, "items")
        return np.array(scalars)

    def _convert(self, items: Sequence[Any], types: set[type]) -> NDArray:
        for classes, dtype in (((datetime.date, np.datetime64), "M8"), ((datetime.timedelta, np.timedelta64), "m8")):
            if any(issubclass(cls, classes) for cls in types):
                is_uniform = all(issubclass(cls, classes) for cls in types)
                return self._times(items, np.dtype(dtype)) if is_uniform else objects_of(items)
        are_numbers = all(issubclass(cls, (int, float, np.number, np.bool_)) for cls in types)
        if not (are_numbers or all(isinstance(item, (int, float)) or getattr(item, "ndim", 1) == 0 for item in items)):
            return objects_of(items)
        values = np.array(items if are_numbers else untracked_array(items, self.name))
        if values.dtype.kind == "f" and values.itemsize >= 8 and types != {float} and (np.abs(values) >= 2.0**53).any():
            integers = [int(item) for item in items if isinstance(item, (int, np.integer))]
            if len(integers) == len(items) and min(integers) >= 0:
                return np.array(integers, "u8")
            if any(float(item) != item for item in integers):
                raise ValueError(f"{self.name}: has integers that float64 would round beside its other numbers; pass an array of one dtype")
        return values

    def _load(self) -> tuple[NDArray, NDArray | None]:
        null_types = {cls for cls in self._types if cls.__name__ in ("NoneType", "NAType", "NaTType")}
        if not null_types:
            return self._convert(self._items, self._types), None
        nulls = np.array([type(item) in null_types for item in self._items])
        present = self._convert([item for item in self._items if type(item) not in null_types], self._types - null_types)
        values = np.zeros(len(nulls), present.dtype)
        values[~nulls] = present
        return values, nulls if self.mask is None else nulls & ~self.mask


class Stack(Input):
    """Equally shaped arrays ("frames"), which are stacked only on demand. Results are tensors if all are tensors of one library."""

    def __init__(self, source: Sequence[Any], name: str) -> None:
        kinds.check_depth(source, name)
        self.parts = [read_item(item, name) for item in source]
        alike, shape = Alike(name, None, item="frame"), self.parts[0].shape
        super().__init__(source, name, (len(source), *shape))
        for number, part in enumerate(self.parts):
            if part.shape != shape:
                raise ValueError(f"{name}: frame {number} has shape {part.shape}, but frame 0 has {shape}")
            alike.check(part)
            part.check_order()
        self.unit = next((part.unit for part in self.parts if part.unit is not None), None)
        self.dims = next(((None, *part.dims) for part in self.parts if part.dims is not None), None)
        libraries = {tensor_library(item) for item in source}
        self.library: Any = libraries.pop() if len(libraries) == 1 else None
        self.is_masked = any(part.mask is not None for part in self.parts)

    def _load(self) -> tuple[NDArray, NDArray | None]:
        common_dtype(self.parts, self.name, "frames")
        return np.stack([part.values for part in self.parts]), stacked_flags([part.nulls for part in self.parts], self.shape[1:])

    @property
    def is_time(self) -> bool:
        return self.library is None and super().is_time

    @cached_property
    def mask(self) -> NDArray | None:  # type: ignore[override] # a cached property is writable
        return stacked_flags([part.mask for part in self.parts], self.shape[1:])

    @cached_property
    def labels(self) -> Sequence[Any]:
        by_axis = zip(*(part.labels for part in self.parts), strict=True)
        return (None, *(next((each for each in labels if each is not None), None) for labels in by_axis))

    def filling(self) -> str:
        return masks.filling_of_items(next(part.filling() for part in self.parts if part.mask is not None))

    def check_units(self, dim: object) -> None:
        if self.unit is None:
            return
        axes: Any = dim if isinstance(dim, (tuple, list)) else [dim]
        of_parts = [axis - self.ndim if axis in range(self.ndim) else axis for axis in axes]  # from the end, where they are the same
        for part in self.parts:
            part.check_units(of_parts)

    def array(self) -> Any:
        return super().array() if self.library is None else self.library.stack(list(self.source))

    def wrap(self, result: Any, kind: ResultKind = "value", missing: NDArray | None = None) -> Any:
        return super().wrap(result, kind, missing) if self.library is None else self.parts[0].wrap(result, kind, missing)


def read(x: Sequence[Any], name: str) -> Input:
    return Stack(x, name) if len(x) > 0 and _is_array(x[0]) else _Scalars(x, name)
