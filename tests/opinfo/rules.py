# SPDX-License-Identifier: AGPL-3.0-or-later
"""When SpiralTorch's outcome of a call counts as PyTorch's."""
import numpy
from calls import Data

# Relative tolerance, and absolute tolerance as a share of the largest expected magnitude (at least 1).
TOLERANCES = {"float16": (1e-2, 1e-2), "bfloat16": (5e-2, 5e-2)}
DEFAULT_TOLERANCE = (1e-3, 1e-4)
UNINITIALIZED = {"empty", "empty_like", "empty_permuted", "empty_strided", "new_empty", "new_empty_strided", "resize_", "resize_as_"}
FREE_TIES = {"kthvalue", "median", "mode", "nanmedian", "topk"}  # PyTorch does not say which of equal elements it picks
READ_STRIDES = {"as_strided", "as_strided_copy", "as_strided_scatter", "resize_", "resize_as_"}  # the result depends on the layout


def array_difference(ours, theirs, dtype):
    """Describe the first element that differs, or return None."""
    if theirs.dtype.kind in "fc":
        relative, absolute = TOLERANCES.get(dtype, DEFAULT_TOLERANCE)
        if ours.tobytes() == theirs.tobytes():
            return None
        scale = float(numpy.abs(theirs[numpy.isfinite(theirs)]).max(initial=1))
        alike = numpy.isclose(ours, theirs, relative, absolute * scale, equal_nan=True)
    else:
        alike = numpy.asarray(ours == theirs)
    return None if alike.all() else f"{ours[~alike].flat[0]} instead of {theirs[~alike].flat[0]}"


def points_at_values(x, values, indices):
    """Whether `indices` selects `values` from `x` along some axis."""
    for axis in range(x.ndim):
        at, wanted = (each if each.ndim == x.ndim else numpy.expand_dims(each, axis) for each in (indices, values))
        fits = at.shape[:axis] + at.shape[axis + 1:] == x.shape[:axis] + x.shape[axis + 1:] and ((at >= 0) & (at < x.shape[axis])).all()
        if fits and numpy.array_equal(numpy.take_along_axis(x, at, axis), wanted):
            return True
    return False


def value_difference(name, case, outcome):
    for number, (ours, theirs) in enumerate(zip(outcome.values, case.expected.values, strict=True)):
        if isinstance(ours, Data) != isinstance(theirs, Data) or (not isinstance(ours, Data) and type(ours) is not type(theirs)):
            return f"type: {type(ours).__name__} instead of {type(theirs).__name__}"
        if not isinstance(ours, Data):
            ours, theirs = (Data(numpy.asarray(each), "", False) for each in (ours, theirs))
        if ours.array.shape != theirs.array.shape:
            return f"shape: {ours.array.shape} instead of {theirs.array.shape}"
        if ours.dtype != theirs.dtype:
            return f"dtype: {ours.dtype} instead of {theirs.dtype}"
        if case.is_random or name in UNINITIALIZED:
            continue
        found = array_difference(ours.array, theirs.array, theirs.dtype if theirs.dtype in TOLERANCES else case.dtype)
        if found and not (number == 1 and name in FREE_TIES and points_at_values(case.sample[0][0].array, outcome.values[0].array,
                                                                                 ours.array)):
            return f"value: {found} in result {number}"
    return None


def gradient_difference(case, outcome):
    for number, (ours, theirs) in enumerate(zip(outcome.gradients, case.expected.gradients, strict=False)):  # some calls have none
        if ours.shape != theirs.shape:
            return f"gradient shape: {ours.shape} instead of {theirs.shape}"
        defined = numpy.isfinite(theirs)  # elsewhere the function has no derivative
        if found := array_difference(ours[defined], theirs[defined], case.dtype):
            return f"gradient: {found} for tensor {number}"
    return None


def difference(name, case, outcome, strided):
    """Describe how an outcome differs from the expected one, or return None."""
    expected = case.expected
    if len(outcome.values) != len(expected.values):
        return f"count: {len(outcome.values)} results instead of {len(expected.values)}"
    if case.form != "in-place":
        if outcome.mutates and not expected.mutates:
            return "memory: an argument was modified"
        if not strided and outcome.shares != expected.shares and (outcome.shares or "." not in name):
            return "memory: a view instead of a copy" if outcome.shares else "memory: a copy instead of a view"
    found = value_difference(name, case, outcome)
    return found if found or case.is_random or name in UNINITIALIZED else gradient_difference(case, outcome)
