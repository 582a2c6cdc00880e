# SPDX-License-Identifier: AGPL-3.0-or-later
"""The entry of the adapter for Python code."""
from __future__ import annotations

import functools
import importlib
from collections.abc import Callable
from typing import Any, cast

import numpy as np

from .. import _engine
from . import kinds, plain
from .base import Input, NDArray, ResultKind


@functools.lru_cache(256)
def _reader(cls: type) -> Callable[[object, str], Input]:
    kind = "numpy_inputs" if issubclass(cls, (np.ndarray, np.generic, int, float)) else kinds.kind_of(cls)
    reader: Callable[[object, str], Input] = importlib.import_module(f".{kind}", __package__).read
    if kind != kinds.VIEWED:
        return reader
    return lambda x, name: plain.read(x, name) if _engine.is_plain(x) else reader(x, name)


def read(x: object, name: str = "x") -> Input:
    """Return the Input of any container; an Input is returned as it is. name is that of the argument, for error messages.

    An Arrow stream is consumed. Raises TypeError for an object that is no array. Dtypes are checked only when the elements are used.
    """
    return x if isinstance(x, Input) else _reader(type(x))(x, name)  # type: ignore[arg-type] # types are hashable


class LayoutError(TypeError):
    """An object's elements are not arranged as its own `shape` says. `data` is the Input as it was read."""

    def __init__(self, data: Input, cls: type, declared: tuple[int, ...]) -> None:
        super().__init__(f"{data.name}: this {cls.__name__} has the shape {declared}, but its elements come in the shape {data.shape}; "
                         "convert it to a NumPy array of the right shape")
        self.data = data

    def __reduce__(self) -> tuple[Any, ...]:
        return TypeError, self.args


def read_reduced(x: object, is_whole: bool, name: str = "x", dim: object = None) -> Input:
    """Like `read`, for a reduction along dim. If that takes the whole input at once, the arrangement of the elements does not matter."""
    try:
        data = read(x, name)
    except LayoutError as error:
        if not is_whole:
            raise
        return error.data
    data.check_units(dim)
    return data


def as_vector(data: Input) -> Input:
    """Return the pixels of a one-channel image in row order, for arguments that must have one axis. Other inputs stay as they are."""
    cls: type = type(data.source)
    if not (data.ndim == 2 and kinds.is_image(cls)):
        return data
    pixels = read(data.values.ravel(), data.name)
    pixels.image_shape = data.shape
    return pixels


class Numbers(Input):
    """An array from the extension's reader. The labels and the unit of its container are looked up only if they are needed."""

    values = dtype = nulls = cast(Any, None)  # attributes, in place of the slower properties
    is_numbers, is_time = True, False
    dims = property(lambda self: read(self.source).dims if hasattr(type(self.source), "dims") else None)
    is_table = property(lambda self: self.ndim == 2 and read(self.source).is_table)
    labels = property(lambda self: read(self.source).labels)
    unit = property(lambda self: read(self.source).unit)

    def __init__(self, source: object, name: str, values: NDArray) -> None:
        super().__init__(source, name, values.shape)
        self.values, self.dtype = values, values.dtype

    def numbers(self) -> Any:
        return self.values

    array = complete = numbers

    def wrap(self, result: Any, kind: ResultKind = "value", missing: NDArray | None = None) -> Any:
        return result if result.ndim else result[()]


def read_values(x: object, name: str = "x", keeps_integers: bool = False, max_copied: int = 0) -> Input:
    """Like `read`, but faster: nulls may have become NaN, and a table one matrix. src/arrays/reader.h describes the options."""
    values = _engine.read_values(x, keeps_integers, max_copied)
    return read(x, name) if values is None or values.dtype.kind in "Mm" else Numbers(x, name, values)
