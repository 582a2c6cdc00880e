# SPDX-License-Identifier: AGPL-3.0-or-later
"""In-place operations on ``x.grad`` without as_torch().

In that mode ``x.grad`` is a copy, which later backward passes do not change. The copy remembers its origin, and an in-place operation on
it, such as ``x.grad.zero_()``, also stores the result as the gradient of x. That ends once the gradient changes in any other way, so a copy
that is kept as an accumulator never overwrites a newer gradient.

Item assignment changes only the copy, as it did in earlier releases, and warns.
"""
from __future__ import annotations

import functools
import typing
import warnings
import weakref

from .methods import TensorMethods
from .operators import table

if typing.TYPE_CHECKING:
    from .tensor import Tensor

_AUGMENTED = ("__iadd__", "__isub__", "__imul__", "__itruediv__")


class Origin:
    """The tensor whose gradient was copied, and the version of that gradient."""

    __slots__ = ("owner", "version")

    def __init__(self, owner: Tensor) -> None:
        self.owner, self.version = weakref.ref(owner), owner._st_grad_version

    def current_owner(self, copy: Tensor) -> typing.Optional[Tensor]:
        """Return the tensor if `copy` still equals its gradient. Backward passes leave the version alone, so elements are compared too."""
        owner = self.owner()
        gradient: typing.Any = owner._gradient() if owner is not None and owner._st_grad_version == self.version else None
        if gradient is None or _metadata(gradient) != _metadata(copy):
            return None
        return owner if gradient.equal(copy) or ((gradient == copy) | (gradient.isnan() & copy.isnan())).all() else None


def _metadata(x: Tensor) -> typing.Tuple[typing.Any, ...]:
    return x._shape, x._kind, x._device


def write_through(copy: Tensor, write: typing.Callable[[], typing.Any]) -> typing.Any:
    """Call `write`, which changes a copy of a gradient and returns it. If the copy was current, update the gradient too."""
    origin = typing.cast(Origin, copy._st_origin)
    owner = origin.current_owner(copy)
    copy._st_origin = None  # in-place operations call each other
    try:
        result = write()
    finally:
        copy._st_origin = None if owner is None else origin
    if owner is not None and result is copy and _metadata(copy) == _metadata(owner):
        owner.grad = copy
        origin.version = owner._st_grad_version
    return result


def _writing_through(name: str) -> typing.Callable[..., typing.Any]:
    @functools.wraps(table.METHODS[name])
    def in_place(x: Tensor, /, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        method = getattr(TensorMethods, name)  # replaced when the first GPU is opened
        if x._st_origin is None:
            return method(x, *args, **keywords)
        return write_through(x, functools.partial(method, x, *args, **keywords))

    return in_place


@functools.wraps(table.METHODS["__setitem__"])
def _set_item(x: Tensor, index: typing.Any, value: typing.Any) -> None:
    if x._st_origin is not None and x._st_origin.current_owner(x) is not None:
        warnings.warn("item assignment changes only a copy of grad; use a method such as x.grad.masked_fill_(), edit x.grad.clone() and "
                      "assign it to x.grad, or call spiraltorch.as_torch() first", stacklevel=2)
    TensorMethods.__setitem__(x, index, value)


def wrap_methods(subclass: type) -> None:
    """Override the in-place methods in a subclass of TensorMethods. Until a gradient is copied, they do without the cost of a wrapper."""
    if "__setitem__" in vars(subclass):
        return
    wrappers = {name: _writing_through(name) for name in table.METHODS if name in _AUGMENTED or (name[-1] == "_" and name[0] != "_")}
    for name, wrapper in {**wrappers, "__setitem__": _set_item}.items():
        setattr(subclass, name, wrapper)
