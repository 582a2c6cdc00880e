# SPDX-License-Identifier: AGPL-3.0-or-later
"""Function forms of Tensor methods, as in PyTorch. Most are the methods themselves."""
from __future__ import annotations

import typing

from .._core.exports import set_module
from .operators.table import FUNCTIONS
from .pointwise import maximum, minimum
from .tensor import Tensor

globals().update(FUNCTIONS)
add, sub, mul, div, neg = Tensor.add, Tensor.sub, Tensor.mul, Tensor.div, Tensor.neg
eq, ne, lt, le, gt, ge = Tensor.eq, Tensor.ne, Tensor.lt, Tensor.le, Tensor.gt, Tensor.ge
mm, bmm, equal, allclose = Tensor.mm, Tensor.bmm, Tensor.equal, Tensor.allclose
flatten, reshape, squeeze, unsqueeze = Tensor.flatten, Tensor.reshape, Tensor.squeeze, Tensor.unsqueeze
transpose, permute, t, numel = Tensor.transpose, Tensor.permute, Tensor.t, Tensor.numel
narrow, chunk, flip, diag, gather = Tensor.narrow, Tensor.chunk, Tensor.flip, Tensor.diag, Tensor.gather
all, any, sum, mean, var, std, norm = Tensor.all, Tensor.any, Tensor.sum, Tensor.mean, Tensor.var, Tensor.std, Tensor.norm
log1p, log_softmax = Tensor.log1p, Tensor.log_softmax


def max(x: Tensor, *given: typing.Any, **words: typing.Any) -> typing.Any:
    """Return the largest element of `x`, values and indices along an axis, or the elementwise maximum. See ``Tensor.max``."""
    return maximum(x, given[0]) if given and isinstance(given[0], Tensor) else x.max(*given, **words)


def min(x: Tensor, *given: typing.Any, **words: typing.Any) -> typing.Any:
    """Return the smallest element of `x`, values and indices along an axis, or the elementwise minimum. See ``Tensor.min``."""
    return minimum(x, given[0]) if given and isinstance(given[0], Tensor) else x.min(*given, **words)


def split(x: Tensor, split_size_or_sections: typing.Any, dim: int = 0) -> typing.Tuple[Tensor, ...]:
    """Split `x` along `dim` into parts of one size, or of the sizes in a list. See ``Tensor.split``."""
    return x.split(split_size_or_sections, dim)


def is_tensor(x: object) -> bool:
    """Return whether `x` is a SpiralTorch tensor."""
    return isinstance(x, Tensor)


set_module("spiraltorch", max, min, split, is_tensor)

# Pickles name the methods above as those of spiraltorch.Tensor, whichever private base class defines them.
for _method in [each for each in globals().values() if getattr(Tensor, getattr(each, "__name__", ""), None) is each and callable(each)]:
    _method.__module__, _method.__qualname__ = "spiraltorch", f"Tensor.{_method.__name__}"
