# SPDX-License-Identifier: AGPL-3.0-or-later
"""Objects that are unwrapped or convert themselves, such as Dask's collections, pint's quantities and HDF5 datasets; and sequences."""
from __future__ import annotations

import contextlib
import numbers
from typing import Any

from .._core import dataframes, wrappers
from .._core.errors import warn_caller
from . import adapter, arrow, kinds
from .base import Input
from .numpy_inputs import Array
from .tables import Table


def converted(x: Any, name: str) -> wrappers.Contents:
    """Return what x holds. Raises ValueError if the conversion has rounded integers."""
    if hasattr(type(x), "__dask_graph__") and x.__dask_graph__() is not None:  # x is or wraps a Dask collection
        warn_caller(f"{name}: is a Dask collection, and will be computed and loaded into memory; spiraltorch.dask and spiraltorch.xarray "
                    "have versions of topk, median and quantile that work chunk by chunk")
    contents = wrappers.unwrap(x, name)
    array = contents.values
    if array.dtype == bool and kinds.is_image(type(x)) and hasattr(x, "__arrow_c_array__"):  # a set bit is stored as 1 or as 255
        with contextlib.suppress(ValueError):  # a large image is not contiguous, and stays boolean
            array = arrow.import_chunks(x, name)[0].chunk().data.reshape(array.shape)
    if hasattr(type(x), "to_numpy"):
        array = dataframes.numbers_of(x, array)
    if array.dtype.kind == "f" and array.itemsize <= 8:
        dataframes.check_exact(x, array, name)
    return contents if array is contents.values else contents._replace(values=array)


class _ByColumn(Table):
    """A table whose items are its columns, such as that of a Hugging Face dataset."""

    def __init__(self, source: Any, name: str, shape: tuple[int, int], columns: list[Input]) -> None:
        super().__init__(source, name, shape, None, None)
        self._columns = columns
        self.ask_columns()


def _declared_shape(x: object) -> tuple[int, ...] | None:
    shape = getattr(x, "shape", None)
    is_known = isinstance(shape, (tuple, list)) and all(isinstance(size, numbers.Integral) for size in shape)
    return tuple(map(int, shape)) if is_known and shape else None


def _agrees(found: tuple[int, ...], declared: tuple[int, ...]) -> bool:
    """An object may declare only its outer axes, or only those of an item. A column may have numbers as its items."""
    if 0 in found or declared in (found[:len(declared)], found[1:]):
        return True
    return declared[:len(found)] == found and set(declared[len(found):]) == {1}


def _read_sequence(x: Any, name: str) -> Input:
    kinds.check_depth(x, name)  # before all items are made
    data, declared = adapter.read(list(x), name), _declared_shape(x)
    if declared is None:
        return data
    if len(declared) == 2 and data.shape == declared[::-1]:
        items: list[Input] = vars(data)["parts"]
        is_square_table = hasattr(x, "num_columns") and items[0].arrow is not None  # Arrow has no rows
        if declared[0] != declared[1] or is_square_table:
            return _ByColumn(x, name, (declared[0], declared[1]), items)
    if not _agrees(data.shape, declared):
        raise adapter.LayoutError(data, type(x), declared)
    return data


def read(x: Any, name: str) -> Input:
    if kinds.is_sequence(type(x)):
        return _read_sequence(x, name)
    data = Array(x, name, converted(x, name))
    data.is_table = hasattr(type(x), "columns") and data.ndim == 2
    declared = None if hasattr(type(x), "__dask_graph__") else _declared_shape(x)  # Dask's shape may have to be computed, or be a guess
    if declared is not None and declared != data.shape and sorted(declared) == sorted(data.shape):
        raise adapter.LayoutError(data, type(x), declared)
    return data
