# SPDX-License-Identifier: AGPL-3.0-or-later
"""When SpiralTorch's outcome of a call counts as PyTorch's."""
import numpy
from calls import Data

# Relative tolerance, and absolute tolerance as a share of the largest expected magnitude (at least 1).
TOLERANCES = {"float16": (1e-2, 1e-2), "bfloat16": (5e-2, 5e-2)}
DEFAULT_TOLERANCE = (1e-3, 1e-4)
UNINITIALIZED = {"empty", "empty_like", "empty_permuted", "empty_strided", "new_empty", "new_empty_strided", "resize_", "resize_as_"}
# PyTorch does not say which of equal elements these pick, unless a sort is asked to be stable.
FREE_TIES = {"argsort", "kthvalue", "median", "mode", "nanmedian", "sort", "topk"}
READ_STRIDES = {"as_strided", "as_strided_copy", "as_strided_scatter", "resize_", "resize_as_"}  # the result depends on the layout
# PyTorch's gradient of these arguments contradicts its own results: it reaches elements that were overwritten.
WRONG_GRADIENTS = {("as_strided_scatter", 0)}
# PyTorch rounds the coordinates or exponentials of these to 16 bits. test_functional.py compares them with the float32 results instead.
INEXACT_HALVES = {"grid_sampler_2d", "grid_sampler_3d", "nn.functional.grid_sample", "nn.functional.soft_margin_loss"}


def is_wrong_in_pytorch(name, case):
    """Whether PyTorch's own result is known to be wrong. tests/python/tensor checks these calls instead."""
    at_poles = name.endswith("polygamma") and "float" not in case.dtype  # it gives large finite numbers at the negative integers
    leaves_out_unwritten = name == "fft.ihfftn" and case.form == "out" and numpy.size(case.sample[1].get("s") or ()) == 1
    return at_poles or leaves_out_unwritten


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


def select_equal_elements(x, ours, theirs):
    """Whether two arrays of indices select equal elements of `x` along some axis, each element at most once."""
    for axis in range(x.ndim):
        first, second = (each if each.ndim == x.ndim else numpy.expand_dims(each, axis) for each in (ours, theirs))
        if first.shape[:axis] + first.shape[axis + 1:] != x.shape[:axis] + x.shape[axis + 1:]:
            continue
        if min(first.min(), second.min()) < 0 or max(first.max(), second.max()) >= x.shape[axis]:
            continue
        is_distinct = numpy.diff(numpy.sort(first, axis), axis=axis).all()
        if is_distinct and numpy.array_equal(numpy.take_along_axis(x, first, axis), numpy.take_along_axis(x, second, axis)):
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
        has_free_ties = name in FREE_TIES and number == (name != "argsort") and not case.sample[1].get("stable")
        if found and not (has_free_ties and select_equal_elements(case.sample[0][0].array, ours.array, theirs.array)):
            return f"value: {found} in result {number}"
    return None


def gradient_difference(name, case, outcome):
    for number, (ours, theirs) in enumerate(zip(outcome.gradients, case.expected.gradients, strict=False)):  # some calls have none
        if ours.shape != theirs.shape:
            return f"gradient shape: {ours.shape} instead of {theirs.shape}"
        defined = numpy.isfinite(theirs)  # elsewhere the function has no derivative
        if (name, number) not in WRONG_GRADIENTS and (found := array_difference(ours[defined], theirs[defined], case.dtype)):
            return f"gradient: {found} for tensor {number}"
    return None


def difference(name, case, outcome, strided):
    """Describe how an outcome differs from the expected one, or return None."""
    expected = case.expected
    if is_wrong_in_pytorch(name, case):
        return None
    if len(outcome.values) != len(expected.values):
        return f"count: {len(outcome.values)} results instead of {len(expected.values)}"
    if case.form != "in-place":
        if outcome.mutates and not expected.mutates:
            return "memory: an argument was modified"
        if not strided and outcome.shares != expected.shares and (outcome.shares or "." not in name):
            return "memory: a view instead of a copy" if outcome.shares else "memory: a copy instead of a view"
    found = value_difference(name, case, outcome)
    if name in INEXACT_HALVES and case.dtype in TOLERANCES and (found or "value").startswith("value"):
        return None
    return found if found or case.is_random or name in UNINITIALIZED else gradient_difference(name, case, outcome)
