# SPDX-License-Identifier: AGPL-3.0-or-later
"""Fourier transforms of tensors, with gradients. ``spiraltorch.fft`` calls them for tensors, and the engine's FFT computes them.

A GPU queues the transforms of its own tensors, through ``st_value_fft``. All others run as those of NumPy arrays do, which caches their
plans, and lets ``device`` name where they are computed.
"""
from __future__ import annotations

import typing

from ... import _engine
from ..._core.dtypes import DTYPES
from ..._core.errors import ArgumentBoundsError, ArgumentError, DtypeError
from .. import ops
from ..fallback import on_host
from ..function import Function
from ..ops import Tensor
from .joining import cat
from .primitives import COMPLEX, computing_dtype, float_dtype, integers, positions

FFT, IFFT, RFFT, IRFFT, HFFT, IHFFT = range(6)  # as fourier.c numbers them
_OPPOSITE_NORMS = {None: "forward", "backward": "forward", "forward": "backward", "ortho": "ortho"}
_NORMS = {None: 0, "backward": 0, "ortho": 1, "forward": 2}  # as fft.h numbers them
_Integers = tuple[int, ...]
_Where = tuple[int, str | None]  # the number of threads, or 0 for the default, and the device that computes


def resized(x: Tensor, axis: int, length: int) -> Tensor:
    """Return x, truncated or followed by zeros so that the non-negative `axis` has this length."""
    missing = length - x._shape[axis]
    if missing <= 0:
        return x.narrow(axis, 0, length) if missing else x
    return cat([x, x.new_zeros(*x._shape[:axis], missing, *x._shape[axis + 1:])], axis)


def _is_queued(x: Tensor, device: object) -> bool:
    """Return whether x is in single precision on a GPU, and `device` lets that GPU transform it."""
    if x._device in (None, "meta") or x._kind not in ("float32", "complex64"):
        return False
    return device is None or (isinstance(device, str) and device in ("auto", x._device, str(x._device).removesuffix(":0")))


class _HostTransform(Function):
    """FFT, IFFT, RFFT or IRFFT in host memory, of a tensor whose axes already have the sizes that the transform reads.

    A transform is linear, so its backward pass is its adjoint: the transform in the other direction, with the same scale factor.
    """

    @staticmethod
    def forward(ctx: typing.Any, x: Tensor, kind: int, lengths: _Integers, axes: _Integers, norm: str | None, where: _Where) -> Tensor:
        ctx.adjoint, ctx.kind, ctx.is_real = (lengths, axes, _OPPOSITE_NORMS[norm], where), kind, x._kind not in COMPLEX
        array = _engine.fourier(kind, on_host("fft", x).numpy(), lengths, axes, norm, False, where[0], 0, 1, where[1], None)
        return ops._wrap(array, DTYPES[array.dtype.name]).to(x.device)

    @staticmethod
    def backward(ctx: typing.Any, gradient: Tensor) -> tuple[Tensor | None, ...]:
        (*_, length), (*_, axis), *_ = ctx.adjoint
        if ctx.kind == IRFFT:  # each frequency between 0 and Nyquist's also stands for its negative
            frequencies = positions(length // 2 + 1, gradient.ndim - 1 - axis)
            result = _HostTransform.apply(gradient, RFFT, *ctx.adjoint) * (1 + (2 * frequencies % length != 0))
        else:
            result = _HostTransform.apply(resized(gradient, axis, length), FFT if ctx.kind == IFFT else IFFT, *ctx.adjoint)
        return result.real if ctx.is_real else result, None, None, None, None, None


def transform(kind: int, x: Tensor, lengths: typing.Any, axes: typing.Any, norm: str | None, where: _Where | None = None) -> Tensor:
    """Transform x over `axes`, by default all or the last len(lengths). A length of -1 or None means that of x.

    Half-precision and integer tensors are transformed in float32. Without `where`, the device of x computes.
    """
    if norm not in _OPPOSITE_NORMS:
        raise ArgumentError(f'norm: {norm!r}; expected "backward", "ortho" or "forward"')
    if kind in (HFFT, IHFFT):
        others = (lengths, axes, _OPPOSITE_NORMS[norm], where)
        return transform(IRFFT, x.conj(), *others) if kind == HFFT else transform(RFFT, x, *others).conj()
    if kind == RFFT and x._kind in COMPLEX:
        raise DtypeError("x must be a real tensor; fft and ifft take complex numbers")
    given = None if lengths is None else integers(lengths)
    along = tuple(map(x._axis, range(-(x.ndim if given is None else len(given)), 0) if axes is None else integers(axes)))
    if len(set(along)) < len(along) or (given is not None and len(given) != len(along)) or (along and not x.ndim):
        raise ArgumentBoundsError(f"dim: {axes}; expected different axes of the shape {x._shape}, one for each of the lengths {lengths}")
    x = x.to(computing_dtype(float_dtype(x)))
    x = x + 0j if x._kind not in COMPLEX and (kind == IRFFT or not along) else x
    if not along:
        return x.clone()
    wanted = []
    for axis, length in zip(along, given or [-1] * len(along), strict=True):
        is_halved = kind == IRFFT and axis == along[-1]
        wanted.append(length if length != -1 else 2 * (x._shape[axis] - 1) if is_halved else x._shape[axis])
        if wanted[-1] < 1:
            raise ArgumentError(f"the transform along axis {axis} would have the length {wanted[-1]}; it must be at least 1")
        x = resized(x, axis, wanted[-1] // 2 + 1 if is_halved else wanted[-1])

    threads, device = where or (0, None)
    if _is_queued(x, device):
        return _engine.fft(x, kind in (RFFT, IRFFT), kind in (IFFT, IRFFT), _NORMS[norm], along, wanted[-1], threads)
    return typing.cast("Tensor", _HostTransform.apply(x, kind, tuple(wanted), along, norm, where or (0, "cpu")))
