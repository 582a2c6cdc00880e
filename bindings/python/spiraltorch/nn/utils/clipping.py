# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradient clipping."""
from __future__ import annotations

import math
import typing

from ... import _engine
from ..._core import placement
from ..._core.dtypes import complex128, float32, float64
from ..._tensor import linked_grads
from ..._tensor.operators.joining import stack
from ..._tensor.operators.primitives import COMPLEX, computing_dtype
from ..._tensor.ops import _wrap
from ..._tensor.tensor import Tensor

__all__ = ["clip_grad_norm_", "clip_grad_value_", "clip_grads_with_norm_", "get_total_norm"]

_Tensors = typing.Union[Tensor, typing.Iterable[Tensor]]


def _tuple_of(tensors: _Tensors) -> tuple[Tensor, ...]:
    return (tensors,) if isinstance(tensors, Tensor) else tuple(tensors)


def _fit_kernel(params: tuple[Tensor, ...]) -> bool:
    """The kernel takes no halves or complex numbers, and does not see a gradient whose shape differs from its parameter's."""
    if linked_grads.entries and any(linked_grads.refresh(each) is not None for each in params):  # it would not write them back
        return False
    if Tensor._has_reshaped_grads and any(isinstance(each, Tensor) and each._st_has_reshaped_grad() for each in params):
        return False
    return all(getattr(each, "itemsize", 4) > 2 and getattr(each, "_kind", None) not in COMPLEX for each in params)


def clip_grad_norm_(parameters: _Tensors, max_norm: float, norm_type: float = 2.0, error_if_nonfinite: bool = False,
                    foreach: bool | None = None) -> Tensor:
    """Scale the gradients in place so that their total norm is at most `max_norm`. Returns the norm before clipping.

    The norm is that of all gradients concatenated into one vector, in which a complex element counts with its magnitude. With
    `error_if_nonfinite`, a NaN or infinite norm raises RuntimeError and leaves the gradients unchanged. Unlike in PyTorch, the result is
    always on the CPU. `foreach` is ignored.
    """
    params = _tuple_of(parameters)
    max_norm, norm_type = float(max_norm), float(norm_type)
    if norm_type == 2 and not error_if_nonfinite and _fit_kernel(params):
        if placement.opened and any(getattr(each, "_device", None) and each.itemsize > 4 for each in params):
            placement.warn_of_host_work("a norm in 64 bits")  # the engine downloads such gradients
        return _wrap(_engine.limit_gradients(params, max_norm), float32)
    norm = _total_norm([gradient for parameter in params if (gradient := parameter.grad) is not None], norm_type, error_if_nonfinite)
    clip_grads_with_norm_(params, max_norm, norm)
    return _wrap(norm, float32)


def _magnitudes(x: Tensor) -> Tensor:
    """Return a real tensor with the norms of a complex one. Only complex64 on a GPU stays there, and in single precision."""
    x = x.data.reshape(-1)  # the parts need one more axis
    if x._kind == "complex64" and not x.is_cpu:
        return x.abs()
    return typing.cast(Tensor, placement.downloaded("a norm in 64 bits", x).to(complex128).abs())


def _total_norm(tensors: typing.Sequence[Tensor], norm_type: float, error_if_nonfinite: bool) -> float:
    tensors = [_magnitudes(tensor) if tensor._kind in COMPLEX else tensor for tensor in tensors]
    tensors = [placement.downloaded("a norm in 64 bits", tensor.data) if tensor.itemsize > 4 else tensor for tensor in tensors]
    norms = [_wrap(tensor.numpy(), float64).norm(norm_type).item() for tensor in tensors if tensor.is_cpu]
    for device in dict.fromkeys(tensor.device for tensor in tensors if not tensor.is_cpu):  # each GPU is waited for once
        resident = (tensor.data.to(computing_dtype(tensor.dtype)) for tensor in tensors if tensor.device == device)
        each = stack([tensor.norm(norm_type) for tensor in resident])
        norms += each.tolist() if norm_type == 0 else [each.norm(norm_type).item()]  # a count of counts cannot be nested
    norm = _wrap(norms, float64).norm(norm_type).item() if norms else 0.0
    if math.isinf(norm) and norm_type < math.inf and not all(tensor.is_cpu for tensor in tensors):
        if math.isfinite(_total_norm([tensor for tensor in tensors if tensor.numel()], math.inf, False)):  # float32 has overflowed
            norm = _total_norm([placement.downloaded("a norm in 64 bits", tensor.data) for tensor in tensors], norm_type, False)
    if error_if_nonfinite and not math.isfinite(norm):
        raise RuntimeError(f"parameters: the norm of their gradients is {norm}; nothing was changed")
    return float(norm)


def get_total_norm(tensors: _Tensors, norm_type: float = 2.0, error_if_nonfinite: bool = False, foreach: bool | None = None) -> Tensor:
    """Return the norm of all tensors concatenated into one vector. See ``clip_grad_norm_``."""
    return _wrap(_total_norm(_tuple_of(tensors), float(norm_type), error_if_nonfinite), float32)


def clip_grads_with_norm_(parameters: _Tensors, max_norm: float, total_norm: Tensor | float, foreach: bool | None = None) -> None:
    """Scale the gradients, whose norm is `total_norm`, so that it is at most `max_norm`. `foreach` is ignored."""
    factor = float(max_norm) / (float(total_norm) + 1e-6)
    for parameter in _tuple_of(parameters) if not factor >= 1 else ():
        if (gradient := parameter._st_own_grad()) is not None:
            gradient.mul_(factor)


def clip_grad_value_(parameters: _Tensors, clip_value: float, foreach: bool | None = None) -> None:
    """Clamp each element of the gradients to within `clip_value` of 0. `foreach` is ignored."""
    for parameter in _tuple_of(parameters):
        if (gradient := parameter._st_own_grad()) is not None:
            clip_value = float(clip_value)  # a GPU tensor is read once
            gradient.clamp_(-clip_value, clip_value)
