# SPDX-License-Identifier: AGPL-3.0-or-later
"""``x.grad`` of earlier releases is a copy, which later backward passes do not change.

The copy remembers its origin, and an in-place operation on it, such as ``x.grad.zero_()``, also stores the result as the gradient of x.
That ends once the gradient changes in any other way, so a copy that is kept as an accumulator never overwrites a newer gradient.
"""
from __future__ import annotations

import functools
import typing
import weakref

from .._core import torch_mode
from .._core.overrides import override, replace
from .._tensor.grad_methods import GradMethods
from .._tensor.methods import TensorMethods
from .._tensor.operators import table
from .._tensor.tensor import Tensor

_GRAD, _DATA = vars(GradMethods)["grad"], vars(GradMethods)["data"]
_AUGMENTED = ("__iadd__", "__isub__", "__imul__", "__itruediv__")


class Origin:
    """The tensor whose gradient was copied, and the version of that gradient."""

    __slots__ = ("owner", "version")

    def __init__(self, owner: Tensor) -> None:
        self.owner, self.version = weakref.ref(owner), owner._st_grad_version

    def current_owner(self, copy: Tensor) -> Tensor | None:
        """Return the tensor if `copy` still equals its gradient. Backward passes leave the version alone, so elements are compared too."""
        owner = self.owner()
        is_current = owner is not None and owner._st_grad_version == self.version
        gradient = typing.cast(Tensor, owner._gradient()) if owner is not None and is_current else None
        if gradient is None or _metadata(gradient) != _metadata(copy):
            return None
        return owner if gradient.equal(copy) or ((gradient == copy) | (gradient.isnan() & copy.isnan())).all() else None


def _metadata(x: Tensor) -> tuple[object, ...]:
    return x._shape, x._kind, x._device


def _write_through(copy: Tensor, write: typing.Callable[[], object]) -> object:
    """Call `write`, which changes a copy of a gradient and returns it or None. If the copy was current, update the gradient too."""
    origin = typing.cast(Origin, copy._st_origin)
    owner = origin.current_owner(copy)
    copy._st_origin = None  # in-place operations call each other
    try:
        result = write()
    finally:
        copy._st_origin = None if owner is None else origin
    if owner is not None and (result is copy or result is None) and _metadata(copy) == _metadata(owner):
        owner.grad = copy
        origin.version = owner._st_grad_version
    return result


def _wrap_method(name: str) -> None:
    @functools.wraps(getattr(GradMethods, name))
    def in_place(x: Tensor, /, *args: object, **keywords: object) -> object:
        method = getattr(TensorMethods, name)  # replaced when the first GPU is opened
        if x._st_origin is None:
            return method(x, *args, **keywords)
        return _write_through(x, functools.partial(method, x, *args, **keywords))

    replace(GradMethods, name, in_place)


@functools.cache
def _wrap_methods() -> None:
    """Until a gradient is copied, in-place methods do without the cost of a wrapper."""
    for name in table.METHODS:
        if name in _AUGMENTED or (name[-1] == "_" and name[0] != "_"):
            _wrap_method(name)


def _get_grad(x: Tensor) -> Tensor | None:
    has_graph = GradMethods._has_grad_graphs and getattr(x._share_gradient(), "requires_grad", False)
    if has_graph or x._st_retaining is not None or torch_mode.torch_meaning:  # a class may have copied this property before the switch
        return typing.cast("Tensor | None", _GRAD.fget(x))
    if (gradient := x._gradient()) is None:
        return None
    _wrap_methods()
    copy = gradient._as_copy()
    copy._st_origin = Origin(x)
    return copy


def _set_grad(x: Tensor, gradient: Tensor | None) -> None:
    x._st_grad_version += 1
    is_copied = x._st_retaining is None and not torch_mode.torch_meaning
    _GRAD.fset(x, gradient.data.clone() if is_copied and isinstance(gradient, Tensor) else gradient)


def _get_data(x: Tensor) -> Tensor:
    shared = x._share_unchecked()
    if x._st_origin is not None:
        shared._st_origin = x._st_origin
    return shared


def _set_data(x: Tensor, source: Tensor) -> None:
    if x._st_origin is None:
        _DATA.fset(x, source)
    else:
        _write_through(x, lambda: _DATA.fset(x, source))


@override(GradMethods)
def _st_set_reshaped_data(self: Tensor, source: Tensor) -> None:
    """The gradient is dropped."""
    GradMethods._rebindings += self._set_elements(source)


replace(GradMethods, "_st_gives_zeros", False)  # an optimizer would apply weight decay and momentum to zeros, but skips None
replace(Tensor, "grad", property(_get_grad, _set_grad, doc=_GRAD.__doc__))
replace(Tensor, "_grad", vars(Tensor)["grad"])
replace(Tensor, "data", property(_get_data, _set_data, doc=_DATA.__doc__))
