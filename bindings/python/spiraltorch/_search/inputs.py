# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts the ids and vectors that a search is given. NumPy is not required."""
from __future__ import annotations

import array
import math
import operator
import warnings

from .._core.untracked import untracked_array
from .precision import warn_of_rounding

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any

_TYPECODES = {"float32": "f", "float64": "d", "uint8": "B", "int8": "b"}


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


def warn_of_integer_mask(lists: list[Any], name: str, count: int) -> None:
    """Warn if lists of integer ids look like masks: each has an entry for all `count` vectors, and only zeros and ones."""
    if all(len(ids) >= max(count, 3) and all(0 <= number <= 1 for number in ids) for ids in lists):
        fix = f"scipy.sparse.csr_array({name})" if len(lists) > 1 else f"numpy.flatnonzero({name})"
        warnings.warn(f"{name}: looks like a mask, but integers are read as ids, here only 0 and 1; for a mask, pass {fix}", stacklevel=5)


def lists_per_query(given: Any) -> list[Any] | None:
    """Return the rows of a 2-D array, or the items of a list of collections. Return None for a single list of ids."""
    if getattr(given, "ndim", None) == 2:
        return list(given) or None
    return list(given) if isinstance(given, (list, tuple)) and given and all(map(_is_collection, given)) else None


def _is_collection(given: Any) -> bool:
    return hasattr(given, "__len__") and not isinstance(given, (str, bytes)) and getattr(given, "ndim", 1) > 0


def is_sparse(given: Any) -> bool:
    """Whether an object is one of SciPy's sparse matrices or arrays."""
    return hasattr(given, "tocsr")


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


def _narrow(doubles: array.array[float], name: str, cols: int) -> array.array[float]:
    floats = array.array("f", doubles)
    if not math.isfinite(sum(floats)):
        for at, (narrow, wide) in enumerate(zip(floats, doubles, strict=True)):
            if math.isinf(narrow) and not math.isinf(wide):
                raise ValueError(f"{name}: {wide!r} in vector {at // cols} is too large for float32; give a float64 array")
    warn_of_rounding(doubles, name)
    return floats


def read_list(given: Any, name: str, dtype: str) -> memoryview:
    """Convert a list of numbers, or a list of such lists or of arrays, to a buffer of float32, float64, uint8 or int8."""
    is_matrix = len(given) > 0 and (isinstance(given[0], (list, tuple)) or getattr(given[0], "ndim", 0) > 0)
    rows = untracked_array(given if is_matrix else [given], name)
    flat = _flatten(rows, name, "d" if dtype == "float32" else _TYPECODES[dtype])
    if not flat:
        raise ValueError(f"{name}: is empty; a vector has at least one number")
    if dtype == "float32":
        flat = _narrow(flat, name, len(rows[0]))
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


def list_as_array(given: Any, name: str, metric: str, other: Any) -> Any:
    """Convert a list argument of nearest or within: to float64, or for Hamming distances to bytes with the signedness of `other`."""
    is_signed = str(getattr(other, "dtype", "")).rpartition(".")[2] == "int8"
    return as_array(read_list(given, name, "float64" if metric != "hamming" else "int8" if is_signed else "uint8"))
