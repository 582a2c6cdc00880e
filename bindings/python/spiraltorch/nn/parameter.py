# SPDX-License-Identifier: AGPL-3.0-or-later
"""Parameters and buffers: the tensors that a module registers when they are assigned to its attributes."""
from __future__ import annotations

import contextlib
import contextvars
import typing

from .._core import dtypes
from .._core.devices import DeviceLike, or_default
from .._core.dtypes import DTypeLike, dtype_of
from .._tensor.creation import zeros
from .._tensor.ops import _empty
from .._tensor.subclasses import CLASSES, meta_class, with_class
from .._tensor.tensor import MetaTensor, Tensor
from . import init

__all__ = ["Buffer", "Parameter", "UninitializedBuffer", "UninitializedParameter", "is_lazy"]

_are_unset = contextvars.ContextVar("parameters are not drawn", default=False)


class _Marked(type):
    """The metaclass of Parameter and Buffer, whose instances are any tensors with a flag. Subclasses have instances of their own."""

    def __instancecheck__(cls, instance: object) -> bool:
        flag = vars(cls).get("_flag")
        return super().__instancecheck__(instance) if flag is None else isinstance(instance, Tensor) and getattr(instance, flag, False)


def _marked_copy(cls: type, flag: str, data: Tensor | None, requires_grad: bool) -> typing.Any:
    if data is not None and not isinstance(data, Tensor):
        raise TypeError(f"data: expected a tensor, but got {type(data).__name__}; convert it with tensor(...)")
    cls = vars(cls).get("_off_meta", cls)  # libraries replace a meta parameter with type(old)(new)
    tensor = zeros(0) if data is None else data._share() if type(data) in CLASSES else data.detach()
    if "_flag" not in vars(cls):
        with_class(tensor, cls)
    setattr(tensor, flag, True)
    tensor.requires_grad = requires_grad
    return tensor


class Parameter(Tensor, metaclass=_Marked):
    """Mark a tensor as trainable, so that a module registers it when it is assigned to an attribute.

    The result shares the memory of `data`.
    """

    _flag = "_is_parameter"
    _st_is_parameter_type = _st_is_plain = True

    def __new__(cls, data: Tensor | None = None, requires_grad: bool = True) -> typing.Any:
        return _marked_copy(cls, "_is_parameter", data, requires_grad)


Tensor._parameter_types.update({Tensor: Parameter, MetaTensor: meta_class(Parameter, MetaTensor)})


class Buffer(Tensor, metaclass=_Marked):
    """Mark a tensor as a buffer, so that assigning it to an attribute of a module calls ``register_buffer``. See ``Parameter``."""

    _flag = "_is_buffer"
    _st_is_plain = True

    def __new__(cls, data: Tensor | None = None, *, persistent: bool = True) -> typing.Any:
        buffer = _marked_copy(cls, "_is_buffer", data, getattr(data, "requires_grad", False))
        buffer.persistent = persistent
        return buffer


class _Uninitialized(Tensor):
    """A tensor of a lazy module, which has a dtype and a device but no shape yet."""

    _st_is_plain = True

    def materialize(self, shape: typing.Sequence[int], device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        """Turn this object into an ordinary parameter or buffer of zeros."""
        self._take(zeros(shape, dtype=dtype or self.dtype, device=device or self.device))
        is_parameter = self._is_parameter
        self.__class__ = MetaTensor if self.is_meta else Tensor  # type: ignore[assignment] # the classes have the same layout
        self._is_parameter = is_parameter  # updates the type

    def _take(self, elements: Tensor) -> None:
        if elements.is_meta != self.is_meta:
            raise RuntimeError("an uninitialized tensor cannot move to or from the meta device; run a forward pass of its module first")
        self.data = elements

    @property
    def shape(self) -> typing.NoReturn:
        raise RuntimeError("an uninitialized tensor has no shape; run a forward pass of its lazy module first")

    def __repr__(self) -> str:
        return f"<{type(self).__name__}>"


class UninitializedParameter(_Uninitialized, Parameter):
    """A parameter whose shape a lazy module infers from its first input."""

    def __new__(cls, requires_grad: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> typing.Any:
        return _marked_copy(cls, "_is_parameter", zeros(0, dtype=dtype, device=or_default(device)), requires_grad)

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.requires_grad, str(self.device), self.dtype)


class UninitializedBuffer(_Uninitialized, Buffer):
    """A buffer whose shape a lazy module infers from its first input."""

    persistent: bool

    def __new__(cls, requires_grad: bool = False, device: DeviceLike = None, dtype: DTypeLike = None,
                persistent: bool = True) -> typing.Any:
        buffer = _marked_copy(cls, "_is_buffer", zeros(0, dtype=dtype, device=or_default(device)), requires_grad)
        buffer.persistent = persistent
        return buffer

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.requires_grad, str(self.device), self.dtype, self.persistent)


def is_lazy(param: object) -> bool:
    """Return whether `param` is an uninitialized parameter or buffer."""
    return isinstance(param, _Uninitialized)


@contextlib.contextmanager
def unset_parameters() -> typing.Iterator[None]:
    """Skip the random initialization of layers that this thread creates, for a caller that will assign every parameter."""
    before = _are_unset.set(True)
    try:
        yield
    finally:
        _are_unset.reset(before)


def are_parameters_unset() -> bool:
    """Return whether the caller is inside ``unset_parameters``."""
    return _are_unset.get()


def empty(shape: typing.Sequence[int], device: DeviceLike = None, dtype: DTypeLike = None) -> typing.Any:
    """Return a parameter that is yet to be initialized, on `device` or else on the default device."""
    device = or_default(device)
    is_untouched = _are_unset.get() and device in (None, "cpu")
    kind = dtype_of(dtype) or dtypes.default_float
    tensor = _empty(tuple(shape), kind) if is_untouched else zeros(tuple(shape), dtype=kind, device=device)
    tensor._is_parameter = True
    return tensor.requires_grad_()


def normal(shape: typing.Sequence[int], dtype: DTypeLike = None) -> typing.Any:
    """Return a parameter with samples from the standard normal distribution."""
    parameter = empty(shape, None, dtype)
    return parameter if _are_unset.get() else init.normal_(parameter)


def uniform(shape: typing.Sequence[int], spread: float, dtype: DTypeLike = None) -> typing.Any:
    """Return a parameter with uniform samples between -spread and spread."""
    parameter = empty(shape, None, dtype)
    return parameter if _are_unset.get() else init.uniform_(parameter, -spread, spread)
