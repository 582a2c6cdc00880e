# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls that PyTorch rejects, in a form that either library can run. calls.py explains how arguments are stored."""
import collections
from typing import Any

import numpy
from calls import data_of, leaves_of
from canonical import canonical_form
from module_calls import ModuleUnpacker
from rules import FREE_TIES

# form: "function", "in-place" or "module". kind and change: how the sample was changed. error: PyTorch's message.
# expected: PyTorch's arrays for the same values in wide dtypes, or None if no such call exists.
Rejected = collections.namedtuple("Rejected", "form function kind change sample error expected is_random")
Arrays = list[numpy.ndarray]
SEED = 0  # each call starts from it, so the generator's state afterward shows whether the call is random


def _prepared(torch: Any, module: Any, tensors: list[Any], device: str) -> Any:
    """Return a module in the dtype of its inputs if all are wide, with parameters that are the same in both libraries."""
    dtypes = {each.dtype for each in tensors if each.is_floating_point() or each.is_complex()}
    if dtypes in ({torch.float64}, {torch.complex128}):
        module.to(dtypes.pop())
    module.to(device)
    if hasattr(module, "initialize_parameters"):  # a lazy module has none yet
        return module

    with torch.no_grad():
        for name, parameter in module.named_parameters():
            values = numpy.cos(numpy.arange(parameter.numel()) + len(name)) / 2
            parameter.copy_(torch.tensor(values.reshape(tuple(parameter.shape))))
    return module


def results_of(torch: Any, name: str, form: str, function: Any, sample: Any, device: str = "cpu") -> Arrays:
    """Call an operator, or construct a module and call it, and return the results that are unique."""
    unpack = ModuleUnpacker(torch, gradients=False, device=device)
    if form == "module":
        module, inputs = unpack(sample[0]), unpack(sample[1])
        if inputs is None:  # the sample tests only the constructor
            return []
        function = _prepared(torch, module, [tensor for tensor, _ in unpack.tensors], device)
    else:
        function, inputs = unpack(function), unpack(sample)

    torch.manual_seed(SEED)
    results = canonical_form(name)(leaves_of(function(*inputs[0], **inputs[1])))
    results = results[:1] if name in FREE_TIES else results
    return [data_of(each).array if isinstance(each, torch.Tensor) else numpy.asarray(each) for each in results if each is not None]


def agree(found: Arrays, expected: Arrays, tolerance: float) -> bool:
    """Whether the arrays are equal within a tolerance, which is relative to each element and to the largest one."""
    if [each.shape for each in found] != [each.shape for each in expected]:
        return False

    for ours, theirs in zip(found, expected, strict=True):
        is_rounded = ours.dtype.kind == theirs.dtype.kind and ours.dtype.kind in "fc"
        wanted = theirs.astype(ours.dtype) if is_rounded else theirs  # a result may overflow its dtype
        largest = abs(wanted[numpy.isfinite(wanted)].astype(complex)).max(initial=0)
        if not numpy.allclose(ours, wanted, tolerance, tolerance * largest + 1e-6, equal_nan=True):
            return False
    return True
