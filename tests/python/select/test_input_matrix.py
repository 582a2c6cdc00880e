# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every container, with every feature, as every argument of every function: the result is that of the plain array, or a listed error."""
import fnmatch
import functools
import re

import numpy as np
import pytest
from matrix_calls import CALLS
from matrix_containers import CONTAINERS, labels

import spiraltorch as st

# Cells that raise although the plain array does not: (container, feature, function, argument), the error, and a part of its message.
LISTED = [
    (("numpy", "slices", "product_topk, bias", "bias"), ValueError, "contiguous in memory"),
    (("*", "empty mask", "Index, *", "[is]*"), TypeError, "is a masked array"),  # ids and search
    (("list", "nulls", "*", "*"), TypeError, "vector 0 is not a list of numbers"),
    (("*", "*", "quantile_filter", "footprint"), ValueError, "has missing values"),
    (("*", "*", "stream_quantile", "chunks"), ValueError, "columns of a data frame would be pooled"),
    (("*", "*", "QuantileSketch*", "x"), ValueError, "columns of a data frame would be pooled"),
]


def outcome(call, **arguments):
    """Return the result of a call, or its error."""
    try:
        return call.function(**{name: alternatives[0] for name, alternatives in call.arguments.items()} | arguments)
    except (TypeError, ValueError, st.Error) as error:
        return error


PLAIN_OUTCOMES = {}


def plain_outcome(function, name, array, plain):
    """`plain` is the array itself, or the one that has NaN for its nulls."""
    key = function, name, id(array), plain is array
    if key not in PLAIN_OUTCOMES:
        PLAIN_OUTCOMES[key] = outcome(CALLS[function], **{name: plain})
    return PLAIN_OUTCOMES[key]


def is_null(value):
    return value is None or value != value


def are_equal(found, expected, is_key=False):
    """Compare values, shapes and dtypes. Keys may be Python objects in place of NumPy's, with None for NaN."""
    if isinstance(expected, (tuple, list)):
        names = getattr(expected, "_fields", [""] * len(expected))
        return len(found) == len(expected) and all(are_equal(ours, theirs, is_key or name in ("keys", "ids"))
                                                   for ours, theirs, name in zip(found, expected, names, strict=True))
    if expected is None or found is None:
        return found is expected
    found, expected = np.asarray(found), np.asarray(expected)  # what lies under a mask is the padding or NaN of plain results
    expected = expected.astype(object) if found.dtype == object and expected.dtype.kind not in "Mm" else expected
    if found.shape != expected.shape or not (is_key or found.dtype == expected.dtype):
        return False
    return all(ours == theirs or (is_null(ours) and is_null(theirs)) for ours, theirs in zip(found.flat, expected.flat, strict=True))


def problem(cell, found, expected):
    if isinstance(expected, Exception):  # the plain array is invalid too, such as weights with NaN
        return None if isinstance(found, Exception) else f"no error, but the plain array gives {expected!r}"
    if not isinstance(found, Exception):
        return None if are_equal(found, expected) else f"{found!r} instead of {expected!r}"
    is_listed = any(all(map(fnmatch.fnmatchcase, cell, pattern)) and isinstance(found, error) and text in str(found)
                    for pattern, error, text in LISTED)
    return None if is_listed else repr(found)


@functools.cache
def cells_by_array():
    """Group the cells by the array that they wrap, so that each container is built once."""
    cells = {}
    for function, call in CALLS.items():
        for name, alternatives in call.arguments.items():
            for array in alternatives:
                cells.setdefault(id(array), (array, []))[1].append((function, name))
    return list(cells.values())


@pytest.mark.parametrize("function", CALLS)
def test_plain_arrays_are_accepted(function):
    for name, alternatives in CALLS[function].arguments.items():
        for array in alternatives:
            assert not isinstance(found := outcome(CALLS[function], **{name: array}), Exception), (name, array.dtype, found)


@pytest.mark.parametrize("container", [pytest.param(name, marks=[pytest.mark.torch] * (name == "torch")) for name in CONTAINERS])
def test_a_container_gives_the_result_of_its_plain_array(container):
    packages, forms = CONTAINERS[container]
    for package in packages:
        pytest.importorskip(package, reason=f"{package} is not installed")
    problems, count = [], 0
    for array, cells in cells_by_array():
        for feature, given, plain in forms(array):
            for function, name in cells:
                cell, count = (container, feature, function, name), count + 1
                if found := problem(cell, outcome(CALLS[function], **{name: given}), plain_outcome(function, name, array, plain)):
                    problems.append(f"{cell}, {array.dtype} {array.shape}: {found}"[:400].replace("\n", ""))
    assert count >= len(CALLS) and not problems, f"{len(problems)} of {count} cells:\n" + "\n".join(problems[:40])


def labelled(library, array, axis, order):
    """Return an array with labels along one axis, which has the name "shared"."""
    names = labels(array.shape[axis])[::order]
    if library.__name__ == "xarray":
        return library.DataArray(array, {"shared": names}, ["shared" if i == axis else f"axis {i}" for i in range(array.ndim)])
    return (library.Series(array) if array.ndim == 1 else library.DataFrame(array)).set_axis(names, axis=axis)


@pytest.mark.parametrize(("ours", "theirs"), [("pandas", "pandas"), ("xarray", "xarray"), ("xarray", "pandas"), ("pandas", "xarray")])
def test_labels_of_companions_must_match(ours, theirs):
    ours, theirs = (pytest.importorskip(name, reason=f"{name} is not installed") for name in (ours, theirs))
    for function, call in CALLS.items():
        first = next(iter(call.arguments))
        for name, (axis, first_axis) in call.along.items():
            x = labelled(ours, call.arguments[first][0], first_axis, 1)
            same, other = (outcome(call, **{first: x, name: labelled(theirs, call.arguments[name][0], axis, order)}) for order in (1, -1))
            assert problem(("", "", function, name), same, outcome(call)) is None, (function, name, same)
            assert isinstance(other, ValueError) and re.search("has other (labels|columns)", str(other)), (function, name, other)
