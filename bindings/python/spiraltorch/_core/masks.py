# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion to a NumPy array for functions that cannot omit masked elements. numpy.asarray would return the data under the mask."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from . import wrappers
from .untracked import untracked_array


def masked_message(name: str, filled: str) -> str:
    """Return the text of the error for masked elements. filled is the expression that replaces them, with {name} for the argument."""
    return f"{name}: is or wraps a masked array with masked elements; give {filled.format(name=name)}"


def unmasked_array(data: Any, name: str, error: type[Exception] = TypeError) -> Any:
    """Returns numpy.asarray(data). Raises `error`, naming the argument `name`, if an element is masked."""
    import numpy  # not at the top: importing spiraltorch does not import NumPy

    if type(data) is numpy.ndarray:
        return data
    if isinstance(data, (list, tuple)):  # stacking drops the masks of the parts
        array = numpy.asarray(data)
        if filled := _filling_of_parts(data, name):
            raise error(masked_message(name, filled))
        return array
    contents = wrappers.unwrap(data, name)
    if _has_masked(contents):
        raise error(masked_message(name, filling(contents.path)))
    return contents.values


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
