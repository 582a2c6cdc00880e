# SPDX-License-Identifier: AGPL-3.0-or-later
"""When SpiralTorch's outcome of a call counts as PyTorch's."""
import numpy
from calls import Data

HALVES = ("float16", "bfloat16")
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


def array_difference(ours, theirs, dtype, tolerances):
    """Describe the first element that differs, or return None."""
    if theirs.dtype.kind in "fc":
        if ours.tobytes() == theirs.tobytes():
            return None
        alike = tolerances.are_close(ours, theirs, dtype)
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


def value_differences(name, case, outcome, tolerances):
    for number, (ours, theirs) in enumerate(zip(outcome.values, case.expected.values, strict=True)):
        if isinstance(ours, Data) != isinstance(theirs, Data) or (not isinstance(ours, Data) and type(ours) is not type(theirs)):
            yield f"type: {type(ours).__name__} instead of {type(theirs).__name__}"
            continue
        if not isinstance(ours, Data):
            ours, theirs = (Data(numpy.asarray(each), "", False) for each in (ours, theirs))
        if ours.array.shape != theirs.array.shape:
            yield f"shape: {ours.array.shape} instead of {theirs.array.shape}"
            continue
        if ours.dtype != theirs.dtype:
            yield f"dtype: {ours.dtype} instead of {theirs.dtype}"
            continue
        if case.is_random or name in UNINITIALIZED or (name in INEXACT_HALVES and case.dtype in HALVES):
            continue
        found = array_difference(ours.array, theirs.array, theirs.dtype or theirs.array.dtype.name, tolerances)
        has_free_ties = name in FREE_TIES and number == (name != "argsort") and not case.sample[1].get("stable")
        if found and not (has_free_ties and select_equal_elements(case.sample[0][0].array, ours.array, theirs.array)):
            yield f"value: {found} in result {number}"


def gradient_differences(name, case, outcome, tolerances):
    for number, (ours, theirs) in enumerate(zip(outcome.gradients, case.expected.gradients, strict=False)):  # some calls have none
        if ours.shape != theirs.shape:
            yield f"gradient shape: {ours.shape} instead of {theirs.shape}"
            continue
        defined = numpy.isfinite(theirs)  # elsewhere the function has no derivative
        dtype = theirs.dtype.name if theirs.any() else ours.dtype.name  # a missing gradient is recorded as zeros in float64
        if (name, number) not in WRONG_GRADIENTS and (found := array_difference(ours[defined], theirs[defined], dtype, tolerances)):
            yield f"gradient: {found} for tensor {number}"


def difference(name, case, outcome, strided, tolerances):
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
    found = list(value_differences(name, case, outcome, tolerances))  # all are compared, so that `tolerances` sees the largest error
    if not case.is_random and name not in UNINITIALIZED:
        found += gradient_differences(name, case, outcome, tolerances)
    return found[0] if found else None
