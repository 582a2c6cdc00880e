# SPDX-License-Identifier: AGPL-3.0-or-later
"""Pooling over the last one to three axes.

Averages are separable, so they are taken along one axis after the other. Maxima are found from a table for each axis, which has the input
indices of each window in a row. A window that is cut short repeats one of its indices, which does not change its maximum.
"""
from __future__ import annotations

import inspect
import functools
import math
import typing

from ... import _engine
from ..._core.dtypes import iinfo, int64
from ..._core.errors import ArgumentError
from ..._core.grad_mode import tracks_grad
from ..._tensor import functions as T, ops
from ..._tensor.operators.primitives import MEAN, SET, SUM, computing_dtype, positions
from ..._tensor.tensor import Tensor
from .arguments import FUSED, HALVES, OptionalTensor, Shape, Sizes, check_axes, functional, per_axis, rounds_once
from .padding import Margins, padded

_Stride = typing.Optional[Sizes]
_FEW_WINDOWS = 16  # up to this many are faster to average one by one than to gather


class _Axis(typing.NamedTuple):
    """The windows along one axis."""

    size: int
    kernel: int
    stride: int
    padding: int
    dilation: int
    windows: int

    def starts(self) -> Tensor:
        return positions(self.windows) * self.stride - self.padding


def _options(dims: int, kernel_size: Sizes, stride: _Stride, padding: Sizes) -> tuple[Shape, Shape, Shape]:
    kernel = per_axis("kernel_size", kernel_size, dims, 1)
    has_stride = stride is not None and not (isinstance(stride, (tuple, list)) and not stride)
    return kernel, per_axis("stride", stride, dims, 1) if has_stride else kernel, per_axis("padding", padding, dims)


def _sizes(x: Tensor, dims: int, leading: int = 1) -> Shape:
    if x.ndim < dims + leading or 0 in x._shape[-dims:]:
        raise ArgumentError(f"x: has shape {x._shape}; expected channels, followed by {dims} spatial axes that are not empty")
    return x._shape[-dims:]


def _axes(sizes: Shape, kernels: Shape, strides: Shape, padding: Shape, dilation: Shape, ceil_mode: bool) -> list[_Axis]:
    axes = []
    for size, kernel, step, around, apart in zip(sizes, kernels, strides, padding, dilation, strict=True):
        if 2 * around > kernel:
            raise ArgumentError(f"padding: {padding}; it must be at most half of the window, {kernels}")
        room = size + 2 * around - apart * (kernel - 1) - 1
        count = (-(-room // step) if ceil_mode else room // step) + 1
        if ceil_mode and (count - 1) * step >= size + around:  # no window starts in the padding at the end
            count -= 1
        if count < 1:
            raise ArgumentError(f"kernel_size: {kernels}; the window does not fit the padded input, whose size is {size + 2 * around}")
        axes.append(_Axis(size, kernel, step, around, apart, count))
    return axes


def _output_sizes(x: Tensor, dims: int, output_size: typing.Any) -> list[tuple[int, int]]:
    """Return the input and output size of each axis of an adaptive pooling. None keeps an axis."""
    sizes = _sizes(x, dims)
    if isinstance(output_size, (tuple, list)) and len(output_size) == dims:
        output_size = [size if each is None else each for size, each in zip(sizes, output_size, strict=True)]
    return list(zip(sizes, per_axis("output_size", output_size, dims, 1), strict=True))


def _adaptive_windows(size: int, count: int) -> tuple[Tensor, Tensor]:
    """Return the table of an adaptive pooling, whose rows may run past their windows, and a column with the end of each window."""
    at = positions(count, 1)
    longest = size // count + (0 if size % count == 0 else 2)
    return at * size // count + positions(longest), ((at + 1) * size + count - 1) // count


# ---- averages -----------------------------------------------------------------------------------------------------------


@functools.lru_cache(maxsize=64)
def _averaging_plan(sizes: Shape, kernels: Shape, strides: Shape, padding: Shape, ceil_mode: bool,
                    counts_padding: bool) -> tuple[Margins, typing.Any]:
    """Return the padding that the windows need, if any, and the divisor of their sums, which is a number if they all have the same."""
    margins = []
    divisor: typing.Any = 1
    for dim, axis in enumerate(_axes(sizes, kernels, strides, padding, (1,) * len(sizes), ceil_mode)):
        margins.append((axis.padding, max((axis.windows - 1) * axis.stride + axis.kernel - axis.padding - axis.size, 0)))
        counted = axis.padding if counts_padding else 0
        if max(margins[-1]) <= counted:
            divisor = divisor * axis.kernel
        else:
            starts = axis.starts().reshape(-1, *[1] * (len(sizes) - 1 - dim))
            divisor = divisor * ((starts + axis.kernel).clamp(max=axis.size + counted) - starts.clamp(min=-counted))
    return margins if any(map(any, margins)) else (), divisor


def _average(x: Tensor, dims: int, kernel_size: Sizes, stride: _Stride, padding: Sizes, ceil_mode: bool, count_include_pad: bool,
             divisor_override: int | None = None) -> Tensor:
    if divisor_override == 0:
        raise ArgumentError("divisor_override: 0; give another divisor, or None")
    kernels, strides, around = _options(dims, kernel_size, stride, padding)
    margins, divisor = _averaging_plan(_sizes(x, dims), kernels, strides, around, ceil_mode, count_include_pad)
    total = padded(x, margins) if margins else x
    is_mean = x._kind in ("float32", "float64") and divisor_override is None and type(divisor) is int
    total = total.float() if x._kind in HALVES else total
    for dim in range(dims):
        total = _engine.reduce(MEAN if is_mean else SUM, total._unfold(dim - dims, kernels[dim], strides[dim]), -1, False)
    if is_mean:
        return total
    return total.div(divisor_override or divisor, rounding_mode=None if x.is_floating_point() or x.is_complex() else "trunc").to(x.dtype)


@functional
def avg_pool1d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, ceil_mode: bool = False,
               count_include_pad: bool = True) -> Tensor:
    """Return the mean of each window over the last axis. See ``avg_pool2d``."""
    return _average(x, 1, kernel_size, stride, padding, ceil_mode, count_include_pad)


@functional
def avg_pool2d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, ceil_mode: bool = False,
               count_include_pad: bool = True, divisor_override: int | None = None) -> Tensor:
    """Return the mean of each window over the last two axes. Means of integers are truncated.

    `stride` defaults to `kernel_size`. With `ceil_mode`, the last window may extend past the image. Each sum is divided by
    `divisor_override`, or else by the size of its window, which includes the zero padding if `count_include_pad` is set.
    """
    return _average(x, 2, kernel_size, stride, padding, ceil_mode, count_include_pad, divisor_override)


@functional
def avg_pool3d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, ceil_mode: bool = False,
               count_include_pad: bool = True, divisor_override: int | None = None) -> Tensor:
    """Return the mean of each window over the last three axes. See ``avg_pool2d``."""
    return _average(x, 3, kernel_size, stride, padding, ceil_mode, count_include_pad, divisor_override)


@rounds_once
def adaptive_average(x: Tensor, dims: int, output_size: typing.Any) -> Tensor:
    """Average-pool the last `dims` axes to `output_size`."""
    pairs = _output_sizes(x, dims, output_size)
    if all(count == 1 for _, count in pairs):
        return x.mean(tuple(range(-dims, 0)), True)
    for dim, (size, count) in enumerate(pairs, x.ndim - dims):
        if size % count == 0:
            x = x.unflatten(dim, (count, size // count)).mean(dim + 1)
        elif count <= _FEW_WINDOWS:
            bounds = [(i * size // count, -(-(i + 1) * size // count)) for i in range(count)]
            x = T.cat([x.narrow(dim, start, end - start).mean(dim, True) for start, end in bounds], dim)
        else:
            at, ends = _adaptive_windows(size, count)
            is_inside = (at < ends).reshape(*at._shape, *[1] * (x.ndim - 1 - dim))
            x = _engine.take(x, dim, (at.clamp(max=size - 1),)).where(is_inside, 0).sum(dim + 1) / is_inside.sum(1)
    return x


@functional
def adaptive_avg_pool1d(x: Tensor, output_size: typing.Any) -> Tensor:
    """Average-pool the last axis to `output_size`. See ``adaptive_avg_pool2d``."""
    return adaptive_average(x, 1, output_size)


@functional
def adaptive_avg_pool2d(x: Tensor, output_size: typing.Any) -> Tensor:
    """Average-pool the last two axes to `output_size`, which is an integer or a pair. None in a pair keeps that axis.

    For an axis of length n and output size m, window i covers the indices in [floor(i n / m), ceil((i + 1) n / m)).
    """
    return adaptive_average(x, 2, output_size)


@functional
def adaptive_avg_pool3d(x: Tensor, output_size: typing.Any) -> Tensor:
    """Average-pool the last three axes to `output_size`. See ``adaptive_avg_pool2d``."""
    return adaptive_average(x, 3, output_size)


# ---- maxima -------------------------------------------------------------------------------------------------------------


def _maxima(x: Tensor, tables: typing.Sequence[Tensor]) -> tuple[Tensor, Tensor]:
    """Return the first maximum of each window, and its flat index in the spatial axes.

    Each table has the shape (windows, kernel), or (planes, windows, kernel) if the windows differ from plane to plane.
    """
    dims, at = len(tables), tables[0].mT
    for table, size in zip(tables[1:], x._shape[x.ndim - dims + 1:], strict=True):
        at = (at[..., :, None, :, None] * size + table.mT[..., None, :, None, :]).flatten(-2).flatten(-3, -2)
    planes = x.reshape(math.prod(x._shape[:-dims]), math.prod(x._shape[-dims:]))
    if at.ndim == 2:
        candidates = _engine.take(planes.detach(), 1, (at,))
    else:
        candidates = _engine.take_along(planes.detach(), 1, at.flatten(1)).reshape(at._shape)
    indices = _engine.take_along(at._expand(candidates._shape), 1, candidates.argmax(1, True)).squeeze(1)
    shape = (*x._shape[:-dims], *(table._shape[-2] for table in tables))
    return _engine.take_along(planes._piecewise_linear(), 1, indices).reshape(shape), indices.reshape(shape)


def _max_pool(x: Tensor, dims: int, kernel_size: Sizes, stride: _Stride, padding: Sizes, dilation: Sizes, ceil_mode: bool,
              return_indices: bool) -> typing.Any:
    axes = _axes(_sizes(x, dims, 0), *_options(dims, kernel_size, stride, padding), per_axis("dilation", dilation, dims, 1), ceil_mode)
    first, tables, is_empty = axes[0], [], None
    if dims == 2 and first[1:5] == axes[1][1:5] and first.dilation == 1 and not ceil_mode and not return_indices and x._kind in FUSED:
        return ops._run(ops._MAX_POOL2D, x, integers=(first.kernel, first.stride, first.padding))
    if not (return_indices or ceil_mode or tracks_grad(x) or any(axis.padding or axis.dilation > 1 for axis in axes)):
        for dim, axis in enumerate(axes, x.ndim - dims):  # no index is needed, not even for a gradient
            x = x._unfold(dim, axis.kernel, axis.stride).amax(-1)
        return x
    for dim, axis in enumerate(axes):
        starts = axis.starts().unsqueeze(1)
        at, inside = starts + positions(axis.kernel) * axis.dilation, starts.where(starts >= 0, starts % axis.dilation)
        tables.append(at.where((at >= 0) & (at < axis.size), inside.clamp(max=axis.size - 1)))
        if axis.dilation > axis.size:  # a window can step over the whole input
            misses = (inside >= axis.size).reshape(-1, *[1] * (dims - 1 - dim))
            is_empty = misses if is_empty is None else is_empty | misses
    values, indices = _maxima(x, tables)
    if is_empty is not None:
        values = values.masked_fill(is_empty, -math.inf if x.is_floating_point() else iinfo(x.dtype).min)
    return (values, indices) if return_indices else values


@functional
def max_pool1d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, dilation: Sizes = 1, ceil_mode: bool = False,
               return_indices: bool = False) -> typing.Any:
    """Return the maximum of each window over the last axis. See ``max_pool2d``."""
    return _max_pool(x, 1, kernel_size, stride, padding, dilation, ceil_mode, return_indices)


@functional
def max_pool2d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, dilation: Sizes = 1, ceil_mode: bool = False,
               return_indices: bool = False) -> typing.Any:
    """Return the maximum of each window over the last two axes.

    `stride` defaults to `kernel_size`. With `ceil_mode`, the last window may extend past the image. With `return_indices`, the result is a
    pair: the maxima, and their row-major indices within each image, as ``max_unpool2d`` takes them.
    """
    if type(kernel_size) is int and (stride is None or type(stride) is int) and type(padding) is int and dilation == 1 and \
            not ceil_mode and not return_indices and x._kind in FUSED:
        return ops._run(ops._MAX_POOL2D, x, integers=(kernel_size, stride or kernel_size, padding))
    return _max_pool(x, 2, kernel_size, stride, padding, dilation, ceil_mode, return_indices)


@functional
def max_pool3d(x: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0, dilation: Sizes = 1, ceil_mode: bool = False,
               return_indices: bool = False) -> typing.Any:
    """Return the maximum of each window over the last three axes. See ``max_pool2d``."""
    return _max_pool(x, 3, kernel_size, stride, padding, dilation, ceil_mode, return_indices)


def _adaptive_max(x: Tensor, dims: int, output_size: typing.Any, return_indices: bool) -> typing.Any:
    windows = [_adaptive_windows(size, count) for size, count in _output_sizes(x, dims, output_size)]
    found = _maxima(x, [at.minimum(ends - 1) for at, ends in windows])
    return found if return_indices else found[0]


@functional
def adaptive_max_pool1d(x: Tensor, output_size: typing.Any, return_indices: bool = False) -> typing.Any:
    """Max-pool the last axis to `output_size`. See ``adaptive_max_pool2d``."""
    return _adaptive_max(x, 1, output_size, return_indices)


@functional
def adaptive_max_pool2d(x: Tensor, output_size: typing.Any, return_indices: bool = False) -> typing.Any:
    """Max-pool the last two axes with the windows of ``adaptive_avg_pool2d``. `return_indices` is as in ``max_pool2d``."""
    return _adaptive_max(x, 2, output_size, return_indices)


@functional
def adaptive_max_pool3d(x: Tensor, output_size: typing.Any, return_indices: bool = False) -> typing.Any:
    """Max-pool the last three axes to `output_size`. See ``adaptive_max_pool2d``."""
    return _adaptive_max(x, 3, output_size, return_indices)


def _fractional_max(x: Tensor, dims: int, kernel_size: Sizes, output_size: _Stride, output_ratio: typing.Any, return_indices: bool,
                    samples: OptionalTensor) -> typing.Any:
    check_axes("x", x, dims + 1, dims + 2)
    if (output_size is None) == (output_ratio is None):
        raise ArgumentError("output_size, output_ratio: give exactly one of them")
    sizes, kernels, tables = _sizes(x, dims), per_axis("kernel_size", kernel_size, dims, 1), []
    if output_size is None:
        ratios = output_ratio if isinstance(output_ratio, (tuple, list)) else (output_ratio,) * dims
        output_size = [int(size * ratio) for size, ratio in zip(sizes, ratios, strict=True)]
    planes = math.prod(x._shape[:-dims])
    samples = T.rand(planes, dims, device=x.device) if samples is None else samples.detach().reshape(-1, dims)[:planes]
    for dim, (size, kernel, count) in enumerate(zip(sizes, kernels, per_axis("output_size", output_size, dims, 1), strict=True)):
        if count + kernel - 1 > size:
            raise ArgumentError(f"output_size: {count} windows of {kernel} elements do not fit an axis of {size}")
        shift = samples[:, 1 - dim if dims == 2 else dim, None].to(computing_dtype(samples.dtype))  # PyTorch's 2-D order is (width, height)
        step, at = (size - kernel) / max(count - 1, 1), positions(count)
        starts = (((at + shift) * step).to(int64) - (shift * step).to(int64)).masked_fill(at == count - 1, size - kernel)
        tables.append(starts.unsqueeze(2) + positions(kernel))
    found = _maxima(x, tables)
    return found if return_indices else found[0]


@functional
def fractional_max_pool2d(x: Tensor, kernel_size: Sizes, output_size: _Stride = None, output_ratio: typing.Any = None,
                          return_indices: bool = False, _random_samples: OptionalTensor = None) -> typing.Any:
    """Max-pool the last two axes with randomly spaced windows (Graham, 2014), to `output_size` or by the factor `output_ratio`."""
    return _fractional_max(x, 2, kernel_size, output_size, output_ratio, return_indices, _random_samples)


@functional
def fractional_max_pool3d(x: Tensor, kernel_size: Sizes, output_size: _Stride = None, output_ratio: typing.Any = None,
                          return_indices: bool = False, _random_samples: OptionalTensor = None) -> typing.Any:
    """Max-pool the last three axes with randomly spaced windows. See ``fractional_max_pool2d``."""
    return _fractional_max(x, 3, kernel_size, output_size, output_ratio, return_indices, _random_samples)


def _unpool(x: Tensor, dims: int, indices: Tensor, kernel_size: Sizes, stride: _Stride, padding: Sizes, output_size: _Stride) -> Tensor:
    check_axes("x", x, dims + 1, dims + 2)
    if indices._shape != x._shape:
        raise ArgumentError(f"indices: has shape {indices._shape}, but x has {x._shape}")
    if output_size is None:
        options = zip(x._shape[-dims:], *_options(dims, kernel_size, stride, padding), strict=True)
        output_size = [(size - 1) * step + kernel - 2 * around for size, kernel, step, around in options]
    elif isinstance(output_size, (tuple, list)) and len(output_size) in (dims + 1, dims + 2):
        output_size = output_size[-dims:]
    sizes = per_axis("output_size", output_size, dims)
    planes = x.new_zeros((*x._shape[:-dims], math.prod(sizes)))
    return _engine.put_along(planes, -1, indices.flatten(-dims), x.flatten(-dims), SET, False).unflatten(-1, sizes)


@functional
def max_unpool1d(x: Tensor, indices: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0,
                 output_size: _Stride = None) -> Tensor:
    """Put the maxima of ``max_pool1d`` back at their `indices`. See ``max_unpool2d``."""
    return _unpool(x, 1, indices, kernel_size, stride, padding, output_size)


@functional
def max_unpool2d(x: Tensor, indices: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0,
                 output_size: _Stride = None) -> Tensor:
    """Put the maxima of ``max_pool2d`` back at their `indices`, among zeros. `output_size` defaults to the smallest size that fits."""
    return _unpool(x, 2, indices, kernel_size, stride, padding, output_size)


@functional
def max_unpool3d(x: Tensor, indices: Tensor, kernel_size: Sizes, stride: _Stride = None, padding: Sizes = 0,
                 output_size: _Stride = None) -> Tensor:
    """Put the maxima of ``max_pool3d`` back at their `indices`. See ``max_unpool2d``."""
    return _unpool(x, 3, indices, kernel_size, stride, padding, output_size)


def _power_average(x: Tensor, dims: int, p: float, kernel_size: Sizes, stride: _Stride, ceil_mode: bool) -> Tensor:
    if p == 0:
        raise ArgumentError("norm_type: must not be 0")
    if math.isinf(p):
        sign, max_pool = math.copysign(1, p), (max_pool1d, max_pool2d, max_pool3d)[dims - 1]
        return typing.cast(Tensor, max_pool(x.abs() * sign, kernel_size, stride, 0, 1, ceil_mode) * sign)
    means = (avg_pool1d, avg_pool2d, avg_pool3d)[dims - 1](x**p, kernel_size, stride, 0, ceil_mode)
    sums = means * math.prod(per_axis("kernel_size", kernel_size, dims))
    return (sums.where(sums != 0, 1)**(1 / p)).where(sums != 0, 0 if p > 0 else math.inf)  # a window of zeros gets no gradient


@functional
@rounds_once
def lp_pool1d(x: Tensor, norm_type: float, kernel_size: Sizes, stride: _Stride = None, ceil_mode: bool = False) -> Tensor:
    """Return ``sum(x**norm_type)**(1 / norm_type)`` of each window over the last axis."""
    return _power_average(x, 1, norm_type, kernel_size, stride, ceil_mode)


@functional
@rounds_once
def lp_pool2d(x: Tensor, norm_type: float, kernel_size: Sizes, stride: _Stride = None, ceil_mode: bool = False) -> Tensor:
    """Return ``sum(x**norm_type)**(1 / norm_type)`` of each window over the last two axes."""
    return _power_average(x, 2, norm_type, kernel_size, stride, ceil_mode)


@functional
@rounds_once
def lp_pool3d(x: Tensor, norm_type: float, kernel_size: Sizes, stride: _Stride = None, ceil_mode: bool = False) -> Tensor:
    """Return ``sum(x**norm_type)**(1 / norm_type)`` of each window over the last three axes."""
    return _power_average(x, 3, norm_type, kernel_size, stride, ceil_mode)


def _with_indices(pool: typing.Any) -> typing.Any:
    """Return the variant of a pooling function that ignores `return_indices`, as PyTorch's does."""
    position = list(inspect.signature(pool).parameters).index("return_indices")

    def variant(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        return pool(*args[:position], **{**keywords, "return_indices": True})

    variant.__name__ = variant.__qualname__ = f"{pool.__name__}_with_indices"
    variant.__module__, variant.__doc__ = pool.__module__, f"Return the maxima and the indices of ``{pool.__name__}``."
    return variant


max_pool1d_with_indices = _with_indices(max_pool1d)
max_pool2d_with_indices = _with_indices(max_pool2d)
max_pool3d_with_indices = _with_indices(max_pool3d)
adaptive_max_pool1d_with_indices = _with_indices(adaptive_max_pool1d)
adaptive_max_pool2d_with_indices = _with_indices(adaptive_max_pool2d)
adaptive_max_pool3d_with_indices = _with_indices(adaptive_max_pool3d)
