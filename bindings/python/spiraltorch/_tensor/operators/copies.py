# SPDX-License-Identifier: AGPL-3.0-or-later
"""The ``*_copy`` functions, which are view operators followed by a copy, and the methods that copy in a Python function's results."""
from __future__ import annotations

import typing

from ..._core.placement import downloaded
from .. import views
from ..memory_order import row_major_copy
from ..ops import Tensor
from . import complex_numbers, shapes  # noqa: F401 - they declare the views
from .table import FUNCTIONS, METHODS, op


def _declare_copy(name: str) -> None:
    view = FUNCTIONS.get(name) or METHODS[name]

    def copy(x: Tensor, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        result = view(x, *args, **keywords)
        return tuple(map(row_major_copy, result)) if isinstance(result, tuple) else row_major_copy(result)

    copy.__doc__ = f"Like ``{name}``, but the result is always a contiguous copy."
    op(f"{name}_copy", method=name == "narrow")(copy)


for _name in ("as_strided diagonal expand narrow permute select split split_with_sizes squeeze t transpose unbind unfold unsqueeze view "
              "view_as_complex view_as_real").split():
    _declare_copy(_name)


@op(method=False)
def alias_copy(x: Tensor) -> Tensor:
    """Return a contiguous copy."""
    return row_major_copy(x)


@op(function=False)
def apply_(x: Tensor, callable: typing.Callable[[typing.Any], typing.Any]) -> Tensor:
    """Replace each element with the result of a Python function for it, and return this tensor. This is slow, and not differentiable."""
    elements = views.distinct(x) if x._overlaps else x
    map_(elements, elements, lambda value, _: callable(value))
    return x


@op(function=False)
def map_(x: Tensor, tensor: Tensor, callable: typing.Callable[[typing.Any, typing.Any], typing.Any]) -> Tensor:
    """Like ``apply_``, for a function that also receives the corresponding element of `tensor`, which is broadcast."""
    if x.requires_grad or tensor.requires_grad:
        raise RuntimeError("a Python function of the elements is not differentiable, but the tensor requires a gradient; use x.detach()")
    results = list(map(callable, *(downloaded("apply_ or map_", each).flatten().tolist() for each in (x, tensor.expand_as(x)))))
    return x.copy_(x.new_tensor(results).reshape(x._shape))
