# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts the ids and vectors that a search is given. NumPy is not required."""
from __future__ import annotations

import array
import operator
from collections.abc import Mapping

from .. import _engine
from .._core.untracked import untracked_array

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any

_TYPECODES = {"float64": "d", "uint8": "B", "int8": "b"}
_HELD_BY_FLOAT32 = {"float32", "float16", "bfloat16", "int8", "uint8", "int16", "uint16"}

# float32 moves only numbers above 32,768 by this much. Weights stay far below that, but coordinates, dates and counts do not.
PRODUCT_TOLERANCE = 0.001


def _number_of(given: Any, name: str) -> int:
    if isinstance(given, bool) or type(given).__name__ == "bool_":
        raise TypeError(f"{name}: {given!r} is not an id; give ids, not a boolean mask")
    if isinstance(given, list):
        raise TypeError(f"{name}: a list is not an id; give one flat list of ids")
    try:
        return operator.index(given)
    except TypeError:
        raise TypeError(f"{name}: {given!r} is not an id; ids are integers or strings") from None


def read_ids(given: Any, name: str, skips_none: bool = False) -> Any:
    """Convert ids to a list of str or an int64 buffer. A single id counts as a list of one. skips_none drops None padding."""
    if isinstance(given, (bytes, bytearray)):
        raise TypeError(f"{name}: bytes are not ids; decode them to text, or give a list of integers")
    if isinstance(given, Mapping):
        raise TypeError(f"{name}: is a dict, whose values would be ignored; give a list of the ids that you mean, such as its keys(), or "
                        "in a search one list for each query")
    if is_sparse(given):
        raise TypeError(f"{name}: is a sparse matrix; give a list of ids")
    kind = getattr(getattr(given, "dtype", None), "kind", None)
    if kind in ("i", "u") and given.ndim == 1 and not (kind == "u" and given.size and int(given.max()) >> 63):
        return given.astype("int64", order="C")
    if isinstance(given, array.array) and given.typecode == "q":
        return given
    if hasattr(given, "tolist"):
        given = given.tolist()
    if isinstance(given, str) or not hasattr(given, "__iter__"):
        given = [given]
    else:
        given = [one for one in given if one is not None or not skips_none]
    text = next((one for one in given if isinstance(one, str)), None)
    if text is not None:
        for one in given:
            if not isinstance(one, str):
                raise TypeError(f"{name}: {one!r} is not a string, but {text!r} is; give ids of one kind")
        return given
    numbers = [_number_of(one, name) for one in given]
    try:
        return array.array("q", numbers)
    except OverflowError:
        raise ValueError(f'{name}: {max(numbers, key=abs)} is outside int64; for unsigned 64-bit hashes, give '
                         f'numpy.asarray({name}, "uint64").view("int64")') from None


def lists_per_query(given: Any) -> list[Any] | None:
    """Return the rows of a 2-D array, or the items of a list of collections. Return None for a single list of ids."""
    if getattr(given, "ndim", None) == 2:
        return list(given) or None
    return list(given) if isinstance(given, (list, tuple)) and given and all(map(_is_collection, given)) else None


def _is_collection(given: Any) -> bool:
    return hasattr(given, "__len__") and not isinstance(given, (str, bytes)) and getattr(given, "ndim", 1) > 0


def is_sparse(given: Any) -> bool:
    """Whether an object is one of SciPy's sparse matrices or arrays, or a sparse tensor."""
    return hasattr(given, "tocsr") or "torch.sparse_" in str(getattr(given, "layout", ""))


def _dtype_name(given: Any) -> str:
    return str(getattr(given, "dtype", "")).rpartition(".")[2]


def _flatten(rows: Any, name: str, typecode: str) -> array.array[Any]:
    flat = array.array(typecode)
    for number, row in enumerate(rows):
        try:
            flat.fromlist(row.tolist() if hasattr(row, "tolist") else list(row) if isinstance(row, tuple) else row)
        except (TypeError, OverflowError) as error:
            expected = "numbers" if typecode == "d" else f"integers from {'0 to 255' if typecode == 'B' else '-128 to 127'}, of 8 bits each"
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"{name}: vector {number} is not a list of {expected} ({error})") from None
        if len(row) != len(rows[0]):
            raise ValueError(f"{name}: vector {number} has {len(row)} numbers, and vector 0 has {len(rows[0])}")
    return flat


def _refuse_rounded_integers(rows: Any, name: str) -> None:
    for number, row in enumerate(rows):
        for item in row.tolist() if hasattr(row, "tolist") else row:
            item = item.tolist() if hasattr(item, "tolist") else item
            if isinstance(item, int) and float(item) != item:
                raise ValueError(f"{name}: vector {number} has an integer beyond 2**53, which a search in float64 would round; subtract a "
                                 "common offset, or convert it with float() to accept that")


def _is_matrix(given: Any) -> bool:
    return len(given) > 0 and (isinstance(given[0], (list, tuple)) or getattr(given[0], "ndim", 0) > 0)


def has_narrow_arrays(given: Any) -> bool:
    """Whether a list has only arrays whose dtypes float32 holds exactly."""
    if not _is_matrix(given):
        return False
    one_of_each = {getattr(row, "dtype", None): row for row in given}  # naming a dtype is slow
    return all(_dtype_name(row) in _HELD_BY_FLOAT32 for row in one_of_each.values())


def read_list(given: Any, name: str, dtype: str, tolerance: float | None = None) -> memoryview:
    """Convert a list of numbers, or a list of such lists or of arrays, to a buffer of float64, uint8 or int8.

    With a tolerance, each float64 vector is rounded to float32 if that moves no number by more. If all are, the buffer has float32.
    """
    is_matrix = _is_matrix(given)
    rows = untracked_array(given if is_matrix else [given], name)
    flat = _flatten(rows, name, _TYPECODES[dtype])
    if not flat:
        raise ValueError(f"{name}: is empty; a vector has at least one number")
    if dtype == "float64" and _engine.has_huge_numbers(flat):
        _refuse_rounded_integers(rows, name)
    if tolerance is not None:
        floats = array.array("f", [0]) * len(flat)
        flat = floats if _engine.narrow_vectors(flat, floats, len(rows[0]), tolerance) else flat
    view: Any = memoryview(flat).cast("B")
    result: memoryview = view.cast(flat.typecode, (len(rows), len(rows[0])) if is_matrix else (len(flat),))
    return result


def as_array(found: Any) -> Any:
    """Convert to a NumPy array if NumPy is installed."""
    try:
        import numpy
    except ImportError:
        return found
    return numpy.asarray(found)


def has_float32(given: Any) -> bool:
    """Whether an array or a buffer has float32 elements."""
    return _dtype_name(given) == "float32" or getattr(given, "typecode", getattr(given, "format", None)) == "f"


def narrowed(doubles: Any, tolerance: float) -> Any:
    """Return the float32 form of a result of list_as_array, or None if that would move a number by more than the tolerance."""
    view = memoryview(doubles)
    flat = array.array("d", view.tobytes())
    floats = array.array("f", [0]) * len(flat)
    if not _engine.narrow_vectors(flat, floats, len(flat), tolerance):
        return None
    raw: Any = memoryview(floats).cast("B")
    return as_array(raw.cast("f", view.shape))


def list_as_array(given: Any, name: str, metric: str, other: Any) -> Any:
    """Convert a list argument of nearest or within: to float64, or for Hamming distances to bytes with the signedness of `other`."""
    is_signed = _dtype_name(other) == "int8"
    return as_array(read_list(given, name, "float64" if metric != "hamming" else "int8" if is_signed else "uint8"))
