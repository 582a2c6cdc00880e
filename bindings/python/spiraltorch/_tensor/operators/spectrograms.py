# SPDX-License-Identifier: AGPL-3.0-or-later
"""The short-time Fourier transform of tensors, its inverse, and windows for it."""
from __future__ import annotations

import math
import typing

from ..._core import dtypes
from ..._core.dtypes import dtype_of, float64
from ..._core.errors import ArgumentError, DtypeError
from ..creation import arange, check_placement, finish
from ..ops import Tensor
from .complex_numbers import view_as_real
from .fourier import FFT, IFFT, IRFFT, RFFT, resized, transform
from .joining import cat
from .narrow_integers import widened
from .primitives import COMPLEX, positions
from .table import op


def _window(shape: typing.Callable[[Tensor], Tensor], length: int, periodic: bool, dtype: typing.Any = None, requires_grad: bool = False,
            device: typing.Any = None, **placement: typing.Any) -> Tensor:
    """Sample a function that is defined from 0 to 1. A periodic window leaves out the end point."""
    kind = dtype_of(dtype) or dtypes.default_float
    if length < 0 or not kind.is_floating_point:
        raise ArgumentError(f"a window needs a length of at least 0 and a floating-point dtype, but got {length} and {kind}")
    gpu = check_placement(device, placement)

    steps = arange(length, dtype=float64)  # on the CPU, because GPUs have no float64
    window = shape(steps / (length if periodic else length - 1)) if length > 1 else steps + 1
    return finish(window.to(kind), requires_grad, gpu)


def _cosines(*weights: float) -> typing.Callable[[Tensor], Tensor]:
    return lambda t: typing.cast("Tensor", sum(weight * (2 * math.pi * order * t).cos() for order, weight in enumerate(weights)))


@op(method=False)
def hann_window(window_length: int, periodic: bool = True, **options: typing.Any) -> Tensor:
    """Return a Hann window: `periodic` for spectra, or symmetric for filter design. `options` are those of ``zeros``."""
    return _window(_cosines(0.5, -0.5), window_length, periodic, **options)


@op(method=False)
def hamming_window(window_length: int, periodic: bool = True, alpha: float = 0.54, beta: float = 0.46, **options: typing.Any) -> Tensor:
    """Return the Hamming window ``alpha - beta * cos(2 * pi * t)``. See ``hann_window`` for the other arguments."""
    return _window(_cosines(alpha, -beta), window_length, periodic, **options)


@op(method=False)
def blackman_window(window_length: int, periodic: bool = True, **options: typing.Any) -> Tensor:
    """Return a Blackman window. See ``hann_window`` for the arguments."""
    return _window(_cosines(0.42, -0.5, 0.08), window_length, periodic, **options)


@op(method=False)
def bartlett_window(window_length: int, periodic: bool = True, **options: typing.Any) -> Tensor:
    """Return a triangular window. See ``hann_window`` for the arguments."""
    return _window(lambda t: 1 - (2 * t - 1).abs(), window_length, periodic, **options)


def _framing(x: Tensor, n_fft: int, hop_length: int | None, win_length: int | None, window: Tensor | None) -> tuple[int, Tensor]:
    """Return the hop, and the window in the middle of a frame."""
    hop, length = n_fft // 4 if hop_length is None else hop_length, n_fft if win_length is None else win_length
    if hop < 1 or not 0 < length <= n_fft:
        raise ArgumentError(f"expected hop_length >= 1 and 0 < win_length <= n_fft, but they are {hop}, {length} and {n_fft}")
    window = x.real.new_ones(length) if window is None else window
    if window._shape != (length,):
        raise ArgumentError(f"window: has the shape {window._shape}, but win_length is {length}")
    return hop, resized(cat([window.new_zeros((n_fft - length) // 2), window]), 0, n_fft)


def _padded(x: Tensor, count: int, mode: str) -> Tensor:
    """Extend the last axis by `count` elements on both sides."""
    size = x._shape[-1]
    if mode == "constant":
        zeros = x.new_zeros(*x._shape[:-1], count)
        return cat([zeros, x, zeros], -1)
    if mode not in ("reflect", "replicate", "circular"):
        raise ArgumentError(f'pad_mode: {mode!r}; expected "reflect", "constant", "replicate" or "circular"')
    if mode == "reflect" and count >= size:
        raise ArgumentError(f'pad_mode: "reflect" needs more than n_fft // 2 = {count} samples, but there are {size}; use "constant"')
    at = positions(size + 2 * count) - count
    at = at % size if mode == "circular" else at.clamp(0, size - 1) if mode == "replicate" else size - 1 - (size - 1 - at.abs()).abs()
    return x.index_select(-1, at)


@op()
def stft(x: Tensor, n_fft: int, hop_length: int | None = None, win_length: int | None = None,
         window: Tensor | None = None, center: bool = True, pad_mode: str = "reflect", normalized: bool = False,
         onesided: bool | None = None, return_complex: bool | None = None) -> Tensor:
    """Return the spectra of overlapping frames of a signal, or of a batch of them, with the shape ([batch,] frequencies, frames).

    Frames have `n_fft` samples, start `hop_length` apart (by default a quarter of a frame), and are multiplied by `window`, which has
    `win_length` samples. With `center`, the signal is first padded by half a frame on both sides. `normalized` divides by sqrt(n_fft).
    `onesided`, the default for real input, omits the negative frequencies. If `return_complex` is False, a last axis holds both parts.
    """
    if x.ndim not in (1, 2):
        raise ArgumentError(f"stft: needs a signal or a batch of them, but the shape is {x._shape}")
    hop, window = _framing(x, n_fft, hop_length, win_length, window)
    x = _padded(x, n_fft // 2, pad_mode) if center else x
    if n_fft > x._shape[-1]:
        raise ArgumentError(f"n_fft: {n_fft} is more than the {x._shape[-1]} samples of the signal")
    frames = x._unfold(x.ndim - 1, n_fft, hop) * widened(window)
    is_onesided = frames._kind not in COMPLEX if onesided is None else onesided
    result = transform(RFFT if is_onesided else FFT, frames, None, -1, "ortho" if normalized else None).mT
    return view_as_real(result) if return_complex is False else result


@op()
def istft(x: Tensor, n_fft: int, hop_length: int | None = None, win_length: int | None = None,
          window: Tensor | None = None, center: bool = True, normalized: bool = False, onesided: bool | None = None,
          length: int | None = None, return_complex: bool = False) -> Tensor:
    """Return the signal whose ``stft`` with these arguments is closest to `x`, truncated or zero-padded to `length` if that is given.

    Raises ValueError if the windows leave a sample uncovered.
    """
    if x._kind not in COMPLEX or x.ndim not in (2, 3):
        raise DtypeError(f"istft: needs complex spectra of the shape ([batch,] frequencies, frames), not {x.dtype} of shape {x._shape}")
    is_onesided = x._shape[-2] != n_fft if onesided is None else onesided
    if x._shape[-2] != (n_fft // 2 + 1 if is_onesided else n_fft) or (is_onesided and return_complex):
        raise ArgumentError(f"istft: {x._shape[-2]} frequencies do not fit n_fft={n_fft}, onesided={onesided} and {return_complex=}")
    hop, window = _framing(x, n_fft, hop_length, win_length, window)
    frames = transform(IFFT if return_complex else IRFFT, x.mT, n_fft, -1, "ortho" if normalized else None) * window
    count, start = x._shape[-1], n_fft // 2 if center else 0
    at, total = (positions(count, 1) * hop + positions(n_fft)).flatten(), n_fft + hop * (count - 1)
    kept = slice(start, total - start if length is None else start + length)
    signal = frames.new_zeros(*x._shape[:-2], total).index_add(-1, at, frames.flatten(-2))[..., kept]
    envelope = window.new_zeros(total).index_add(0, at, window.square().repeat(count))[kept]
    if (envelope.abs() < 1e-11).any():
        raise ArgumentError("window: the frames leave samples uncovered; use a smaller hop_length, or center=True")
    return signal / envelope if length is None else resized(signal / envelope, signal.ndim - 1, length)
