# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion to a NumPy array for functions that cannot omit masked elements. numpy.asarray would return the data under the mask."""
from __future__ import annotations

from array import ArrayType
from collections.abc import Sequence
from typing import Any

from . import wrappers
from .untracked import untracked_array

_BUFFERS = (ArrayType, memoryview, bytearray)  # sequences of Python integers that have a dtype of their own


def masked_message(name: str, filled: str) -> str:
    """Return the text of the error for masked elements. filled is the expression that replaces them, with {name} for the argument."""
    return f"{name}: is or wraps a masked array with masked elements; give {filled.format(name=name)}"


def unmasked_array(data: Any, name: str, error: type[Exception] = TypeError) -> Any:
    """Returns numpy.asarray(data), with Python integers as int64. Raises `error`, naming the argument `name`, if an element is masked."""
    import numpy  # not at the top: importing spiraltorch does not import NumPy

    if type(data) is numpy.ndarray:
        return data
    if isinstance(data, (list, tuple)):  # stacking drops the masks of the parts
        array = numpy.asarray(data)
        if filled := _filling_of_parts(data, name):
            raise error(masked_message(name, filled))
        return _with_wide_integers(array, data)
    contents = wrappers.unwrap(data, name)
    if _has_masked(contents):
        raise error(masked_message(name, filling(contents.path)))
    return _with_wide_integers(contents.values, data)


def _with_wide_integers(array: Any, data: Any) -> Any:
    """Return NumPy's array of `data`, but as int64 if Python integers made it int32, as they do in a 32-bit Python."""
    return array.astype("int64") if array.dtype.char == "l" and array.itemsize == 4 and _has_python_integer(data) else array


def _has_python_integer(data: Any) -> bool:
    if isinstance(data, Sequence) and not isinstance(data, _BUFFERS):
        return any(map(_has_python_integer, data))
    return isinstance(data, int) and not isinstance(data, bool)


def filling(path: str) -> str:
    """Return the expression that fills the masked array at a path of wrappers.Contents."""
    return f"numpy.ma.filled({path}, ...)"


def filling_of_items(of_item: str) -> str:
    """Return the expression that applies another one to each item of a list."""
    return f"list({of_item.format(name='each')} for each in {{name}})"


def _has_masked(contents: wrappers.Contents) -> bool:
    return contents.mask is not None and bool(contents.mask.any())


def _filling_of_parts(nested: Sequence[Any], name: str) -> str | None:
    """Return the expression that fills the masked parts at any depth of lists and tuples, or None if no element is masked.

    The same walk warns of parts that require a gradient.
    """
    import numpy

    types = set(map(type, nested))
    if types <= {int, float, bool}:
        return None
    if any(hasattr(cls, "requires_grad") for cls in types):
        untracked_array(nested, name)
    suspects = {cls for cls in types if issubclass(cls, (list, tuple)) or wrappers.may_hide_something(cls)}
    for part in nested if suspects else ():
        if isinstance(part, (list, tuple)):
            if filled := _filling_of_parts(part, name):
                return filling_of_items(filled)
        elif type(part) in suspects and part is not numpy.ma.masked:  # which NumPy converts to NaN, with a warning
            if _has_masked(contents := wrappers.unwrap(part, name)):
                return filling_of_items(filling(contents.path))
    return None
