# SPDX-License-Identifier: AGPL-3.0-or-later
"""Resizing, and sampling at arbitrary coordinates.

Both are weighted sums of a few neighbors along each axis. A tap is one such neighbor: its index and its weight for each output position.
"""
from __future__ import annotations

import functools
import itertools
import math
import typing

from ... import _engine
from ..._core.dtypes import dtype, float32, float64, int64, numpy, uint8
from ..._core.errors import ArgumentError, DtypeError
from ..._tensor import functions as T
from ..._tensor.fallback import on_host, to_device
from ..._tensor.operators.narrow_integers import widened
from ..._tensor.operators.primitives import elementwise, positions
from ..._tensor.tensor import Tensor
from .activations import hardtanh
from .arguments import Shape, Sizes, check_axes, functional, one_of, per_axis, rounds_once
from .padding import padded
from .pooling import adaptive_average

_Taps = list[tuple[Tensor, Tensor]]
_Scales = typing.Union[float, list[float], tuple[float, ...], None]

# The number of spatial axes that each mode needs; 0 means any.
_MODES = {"nearest": 0, "nearest-exact": 0, "area": 0, "linear": 1, "bilinear": 2, "trilinear": 3, "bicubic": 2, "lanczos": 2,
          "inter-area": 2}


def _cubic(distance: Tensor, a: float) -> Tensor:
    """Return the cubic convolution kernel of Keys (1981) for distances from 0 to 2."""
    near, far = ((a + 2) * distance - (a + 3)) * distance.square() + 1, a * (((distance - 5) * distance + 8) * distance - 4)
    return near.where(distance <= 1, far)


def _neighbors(at: Tensor, is_cubic: bool) -> _Taps:
    """Return the taps of linear or cubic interpolation at real coordinates. The indices are floats, and may be out of range."""
    left = at.detach().floor()
    part = at - left
    if not is_cubic:
        return [(left, 1 - part), (left + 1, part)]
    return [(left + offset, _cubic(part - offset if offset < 1 else offset - part, -0.75)) for offset in (-1, 0, 1, 2)]


# ---- resizing -----------------------------------------------------------------------------------------------------------


def _normalized(at: Tensor, weights: Tensor, size: int) -> _Taps:
    """Return the rows of two matrices as taps, without the indices that are out of range, and with weights that sum to 1."""
    weights = weights.where((at >= 0) & (at < size), 0)
    return list(zip(at.unbind(), (weights / weights.sum(0)).unbind(), strict=True))


def _antialiased(mode: str, outputs: Tensor, size: int, scale: float) -> _Taps:
    """Return the taps of a filter that is widened by the factor of reduction, as in Pillow."""
    radius, width = {"bilinear": 1, "bicubic": 2, "lanczos": 3}[mode], max(scale, 1.0)
    centers = (outputs + 0.5) * scale
    at = (centers - radius * width + 0.5).floor() + positions(2 * math.ceil(radius * width) + 1, 1)
    distance = ((at + 0.5 - centers) / width).abs()
    if mode == "lanczos":
        weights = distance.sinc() * (distance / radius).sinc()
    else:
        weights = 1 - distance if mode == "bilinear" else _cubic(distance, -0.5)
    return _normalized(at, weights.where(distance < radius, 0), size)


def _by_area(outputs: Tensor, size: int, scale: float, only_shrinks: bool) -> _Taps:
    """Return the taps of OpenCV's INTER_AREA, which weighs each input pixel by its overlap with the output pixel."""
    starts = outputs * scale
    left = starts.floor()
    if only_shrinks:
        at = left + positions(math.ceil(scale) + 1, 1)
        return _normalized(at, ((at + 1).minimum(starts + scale) - at.maximum(starts)).relu(), size)
    part = (outputs + 1 - (left + 1) / scale).relu().frac()
    return [(left, 1 - part), (left + 1, part)]


def _taps(mode: str, size: int, count: int, scale: float, align_corners: bool, antialias: bool, kind: dtype) -> _Taps:
    if "nearest" in mode:  # PyTorch computes these coordinates in float32, which decides the pixels at exact boundaries
        at = (positions(count).to(float32) + (0.5 if mode == "nearest-exact" else 0)) * scale
        return [(at, T.ones_like(at))]
    if mode in ("overlap", "inter-area"):
        return _by_area(positions(count).to(float64), size, scale, mode == "overlap")
    outputs = positions(count).to(kind)
    if align_corners:
        scale = (size - 1) / (count - 1) if count > 1 else 0.0
    if antialias:
        return _antialiased(mode, outputs, size, scale)
    at = outputs * scale if align_corners else (outputs + 0.5) * scale - 0.5
    return _neighbors(at, True) if mode == "bicubic" else _neighbors(at.relu(), False)


@functools.lru_cache(maxsize=64)
def _resizing_plan(mode: str, size: int, count: int, scale: float, align_corners: bool, antialias: bool, kind: dtype,
                   later_axes: int) -> _Taps:
    """Return the taps of one axis, with valid int64 indices, and with weights that broadcast over the later axes."""
    return [(at.to(int64).clamp(0, size - 1), weights.to(kind).reshape(-1, *[1] * later_axes))
            for at, weights in _taps(mode, size, count, scale, align_corners, antialias, kind)]


def _resampled(x: Tensor, dim: int, taps: _Taps) -> Tensor:
    (at, weights), *others = taps
    total = _engine.take(x, dim, (at,))
    total = total * to_device(weights, x._device) if others else total  # a single tap has the weight 1
    for at, weights in others:
        total = elementwise("add_scaled", total, _engine.take(x, dim, (at,)), to_device(weights, x._device))
    return total


@functools.lru_cache(maxsize=1024)  # random crops have hundreds of sizes
def _fixed_point_plan(mode: str, size: int, count: int, scale: float, align_corners: bool,
                      antialias: bool) -> tuple[typing.Any, typing.Any, int]:
    """Return arrays of indices and int16 weights, of shape (count, taps), and the fraction bits. PyTorch resizes bytes with these."""
    taps = _taps(mode, size, count, scale, align_corners, antialias, float64)
    at, weights = (T.stack(each, 1).numpy() for each in zip(*taps, strict=True))
    at = at.astype("int64").clip(0, size - 1)
    if not antialias:  # the taps beyond an edge are rounded together with the edge's own
        weights = (weights[:, None] * (at[:, None] == at[:, :, None])).sum(2) * (numpy.diff(at, prepend=-1) != 0)
    largest = float(weights.max())
    bits = next((bits for bits in range(22) if largest * 2 ** (bits + 1) + 0.5 >= 2 ** 15), 22)
    return at, (weights * 2 ** bits + numpy.sign(weights) / 2).astype("int16"), bits


def _resized_bytes(x: Tensor, mode: str, counts: Shape, scales: list[float], align_corners: bool, antialias: bool) -> Tensor:
    """Resize the rows of uint8 images, and then their columns. Each pass rounds to bytes, as in Pillow."""
    if x.is_meta or not x.numel():
        return x.new_empty(*x._shape[:2], *counts)
    pixels = on_host("interpolate", x).numpy()
    for dim in 3, 2:
        size, count = x._shape[dim], counts[dim - 2]
        if count != size:
            at, weights, bits = _fixed_point_plan(mode, size, count, scales[dim - 2], align_corners, antialias)
            source = numpy.ascontiguousarray(pixels.swapaxes(0, dim))  # so the kernel's inner loop is long
            out = numpy.empty((count, *source.shape[1:]), "uint8")
            _engine.resample_bytes(source, out, size, source.size // size, at, weights, count, at.shape[1], bits)
            pixels = out.swapaxes(0, dim)
    return typing.cast(Tensor, to_device(_engine.borrow(pixels.copy()), x._device))


def _output_sizes(sizes: Shape, size: Sizes | None, scale_factor: _Scales, recomputes: bool) -> tuple[Shape, list[float]]:
    """Return the size of each output axis, and the distance between its elements in input coordinates."""
    if (size is None) == (scale_factor is None) or (recomputes and size is not None):
        raise ArgumentError("size, scale_factor: give exactly one of them, and recompute_scale_factor only with scale_factor")
    if scale_factor is not None:
        factors = list(scale_factor) if isinstance(scale_factor, (tuple, list)) else [scale_factor] * len(sizes)
        if len(factors) != len(sizes):
            raise ArgumentError(f"scale_factor: {scale_factor}; expected one number, or one for each of the {len(sizes)} spatial axes")
        size = [math.floor(each * float(factor)) for each, factor in zip(sizes, factors, strict=True)]
        if not recomputes:
            return per_axis("size", size, len(sizes), 1), [1 / float(factor) for factor in factors]
    counts = per_axis("size", size, len(sizes), 1)
    return counts, [each / count for each, count in zip(sizes, counts, strict=True)]


def _check_mode(x: Tensor, mode: str, align_corners: bool | None, antialias: bool) -> None:
    one_of("mode", mode, *_MODES)
    check_axes("x", x, *((_MODES[mode] + 2,) if _MODES[mode] else (3, 4, 5)))
    if 0 in x._shape[2:]:
        raise ArgumentError(f"x: has shape {x._shape}; its spatial axes must not be empty")
    if align_corners is not None and ("nearest" in mode or "area" in mode):
        raise ArgumentError(f"align_corners: does not apply to the mode {mode!r}; leave it None")
    if mode not in ("bilinear", "bicubic") and antialias != (mode == "lanczos"):
        raise ArgumentError(f"antialias: must be {not antialias} for the mode {mode!r}")
    if "nearest" not in mode and not x.is_floating_point() and not (x.dtype is uint8 and mode in ("bilinear", "bicubic", "lanczos")):
        raise DtypeError(f"x: has {x.dtype}, but the mode {mode!r} needs floating-point numbers; give x.float()")


@functional
@rounds_once
def interpolate(x: Tensor, size: Sizes | None = None, scale_factor: _Scales = None, mode: str = "nearest",
                align_corners: bool | None = None, recompute_scale_factor: bool | None = None, antialias: bool = False) -> Tensor:
    """Resize `x`, of shape (batch, channels, ...) with one to three spatial axes, to `size` or by `scale_factor`.

    `mode` is "nearest", "nearest-exact", "area", "linear" (1-D), "trilinear" (3-D), or for images "bilinear", "bicubic", "lanczos" or
    "inter-area". With `align_corners`, the centers of the corner pixels stay in place instead of their outer edges. `antialias` widens the
    bilinear and bicubic filters when shrinking, and "lanczos" requires it. With `recompute_scale_factor`, coordinates follow the rounded
    output size instead of `scale_factor`. Images may be uint8, except for the two area modes.
    """
    _check_mode(x, mode, align_corners, antialias)
    counts, scales = _output_sizes(x._shape[2:], size, scale_factor, bool(recompute_scale_factor))
    if mode == "area":
        return adaptive_average(x, x.ndim - 2, counts)
    if x.dtype is uint8 and "nearest" not in mode:
        return _resized_bytes(x, mode, counts, scales, bool(align_corners), antialias)
    mode = "overlap" if mode == "inter-area" and min(scales) >= 1 else mode  # OpenCV uses overlaps only if no axis grows
    result, axes = x, list(zip(range(2, x.ndim), x._shape[2:], counts, scales, strict=True))
    # The last axis is the slowest to gather along, so it is resized while the tensor is smallest.
    for dim, length, count, scale in reversed(axes) if counts[-1] > x._shape[-1] else axes:
        if count != length or not ("linear" in mode or antialias):
            taps = _resizing_plan(mode, length, count, scale, bool(align_corners), antialias, x.dtype, x.ndim - 1 - dim)
            result = _resampled(result, dim, taps)
    return x.clone() if result is x else result


@functional
def upsample(x: Tensor, size: Sizes | None = None, scale_factor: _Scales = None, mode: str = "nearest",
             align_corners: bool | None = None) -> Tensor:
    """An older name of ``interpolate``."""
    return interpolate(x, size, scale_factor, mode, align_corners)


@functional
def upsample_nearest(x: Tensor, size: Sizes | None = None, scale_factor: _Scales = None) -> Tensor:
    """An older form of ``interpolate`` with the mode "nearest"."""
    return interpolate(x, size, scale_factor)


@functional
def upsample_bilinear(x: Tensor, size: Sizes | None = None, scale_factor: _Scales = None) -> Tensor:
    """An older form of ``interpolate`` with the mode "bilinear" and ``align_corners=True``."""
    return interpolate(x, size, scale_factor, "bilinear", True)


# ---- sampling -----------------------------------------------------------------------------------------------------------


def _folded(at: Tensor, size: int, padding_mode: str, align_corners: bool) -> Tensor:
    """Move pixel coordinates into the image, as the padding mode says."""
    if padding_mode == "zeros":
        return at
    low, span = (0.0, size - 1) if align_corners else (-0.5, size)
    if padding_mode == "reflection" and span:
        phase = (at - low).abs() % (2 * span)
        at = phase.where(phase < span, 2 * span - phase) + low
    return hardtanh(at, 0, size - 1)


def _grid_taps(coordinates: Tensor, size: int, mode: str, padding_mode: str, align_corners: bool) -> _Taps:
    """Return the taps along one axis, as indices into the input with a border of one zero."""
    at = (coordinates + 1) / 2 * (size - 1) if align_corners else ((coordinates + 1) * size - 1) / 2
    if mode == "bicubic":
        taps = [(_folded(index, size, padding_mode, align_corners), weight) for index, weight in _neighbors(at, True)]
    else:
        at = _folded(at, size, padding_mode, align_corners)
        taps = _neighbors(at, False) if mode == "bilinear" else [(at.detach().round(), T.ones_like(at))]
    return [((index.fmax(index.new_full((), -1)).clamp(max=size) + 1).to(int64), weight) for index, weight in taps]  # fmax removes NaN


@functional
@rounds_once
def grid_sample(x: Tensor, grid: Tensor, mode: str = "bilinear", padding_mode: str = "zeros", align_corners: bool | None = None) -> Tensor:
    """Sample images or volumes at the coordinates in `grid`, where -1 and 1 are the edges of `x`.

    `x` has the shape (batch, channels, height, width), and `grid` (batch, out height, out width, 2) with the horizontal coordinate first.
    Volumes have a depth axis and a third coordinate. `mode` is "bilinear", "nearest" or "bicubic". `padding_mode` is "zeros", "border" or
    "reflection". With `align_corners`, -1 and 1 are the centers of the corner pixels.
    """
    check_axes("x", x, 4, 5)
    one_of("mode", mode, "bilinear", "nearest", "bicubic")
    one_of("padding_mode", padding_mode, "zeros", "border", "reflection")
    sizes, dims = x._shape[2:], x.ndim - 2
    if grid.ndim != x.ndim or (len(grid), grid._shape[-1]) != (len(x), dims) or 0 in sizes:
        raise ArgumentError(f"grid: has shape {grid._shape}; for a non-empty x of shape {x._shape}, expected ({len(x)}, ..., {dims})")
    points = widened(grid).flatten(1, -2).unsqueeze(1)
    axes = [_grid_taps(points[..., dims - 1 - dim], size, mode, padding_mode, bool(align_corners)) for dim, size in enumerate(sizes)]
    planes, total = padded(x, [(1, 1)] * dims).flatten(2), None
    for (at, weights), *others in itertools.product(*axes):
        for (index, weight), size in zip(others, sizes[1:], strict=True):
            at, weights = at * (size + 2) + index, weights * weight
        values = _engine.take_along(planes, 2, at._expand((-1, x._shape[1], -1)))
        total = values * weights if total is None else elementwise("add_scaled", total, values, weights)
    return typing.cast(Tensor, total).reshape(*x._shape[:2], *grid._shape[1:-1])


@functional
@rounds_once
def affine_grid(theta: Tensor, size: typing.Sequence[int], align_corners: bool | None = None) -> Tensor:
    """Return the grid for ``grid_sample`` that applies affine maps `theta`, of shape (batch, 2, 3), or (batch, 3, 4) for volumes.

    `size` is the shape of the output: (batch, channels, height, width), with a depth axis for volumes.
    """
    dims = len(size) - 2
    if dims not in (2, 3) or theta._shape != (size[0], dims, dims + 1) or min(size[2:]) < 1:
        raise ArgumentError(f"theta: has shape {theta._shape}; expected (batch, 2, 3) or (batch, 3, 4), to match the size {tuple(size)}")
    maps = widened(theta).reshape(size[0], *[1] * dims, dims, dims + 1)
    grid = maps[..., dims]
    for axis, count in enumerate(reversed(size[2:])):
        at = (2 * positions(count, axis + 1) + 1 - count).to(maps.dtype) / max(count - 1 if align_corners else count, 1)
        grid = grid + maps[..., axis] * at
    return grid
