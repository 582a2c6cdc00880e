# SPDX-License-Identifier: AGPL-3.0-or-later
"""Cumulative reductions, differences and numerical integrals along an axis."""
from __future__ import annotations

import typing

from ... import _engine
from ..._core.errors import ArgumentError, DtypeError
from ..._engine import TopK
from ..ops import Tensor
from .joining import cat
from .narrow_integers import widened
from .primitives import ARGMAX, ARGMIN, HALVES, LOGSUMEXP, PROD, SUM, Dims, Number, Tensors, along, computing_dtype, integers, promoted
from .table import op


def _scan(kind: int, x: Tensor, dim: int, dtype: typing.Any = None) -> Tensor:
    rows, axis = along(x if dtype is None else x.to(dtype), dim)
    result = _engine.scan(kind, rows, axis, False)
    result = result if dtype is None else result.to(dtype)
    return result if x._shape else result.reshape(())


@op(inplace=True)
def cumsum(x: Tensor, dim: int, *, dtype: typing.Any = None) -> Tensor:
    """Return the cumulative sums along `dim`. Bools and integers give int64, unless `dtype` says otherwise."""
    return _scan(SUM, x, dim, dtype)


@op(inplace=True)
def cumprod(x: Tensor, dim: int, *, dtype: typing.Any = None) -> Tensor:
    """Return the cumulative products along `dim`. Bools and integers give int64, unless `dtype` says otherwise."""
    return _scan(PROD, x, dim, dtype)


@op()
def logcumsumexp(x: Tensor, dim: int) -> Tensor:
    """Return ``log(cumsum(exp(x)))`` along `dim`, without intermediate overflow."""
    return _scan(LOGSUMEXP, x, dim)


@op()
def cummax(x: Tensor, dim: int) -> TopK[Tensor]:
    """Return the running maxima along `dim`, and their indices. Ties go to the highest index."""
    indices = _scan(ARGMAX, x, dim)
    return TopK(x.gather(dim, indices), indices)


@op()
def cummin(x: Tensor, dim: int) -> TopK[Tensor]:
    """Return the running minima along `dim`, and their indices. Ties go to the highest index."""
    indices = _scan(ARGMIN, x, dim)
    return TopK(x.gather(dim, indices), indices)


def _part(x: Tensor, axis: int, start: int | None, stop: int | None) -> Tensor:
    return x[(slice(None),) * axis + (slice(start, stop),)]


@op()
def diff(x: Tensor, n: int = 1, dim: int = -1, prepend: Tensor | None = None, append: Tensor | None = None) -> Tensor:
    """Return the n-th differences of neighbors along `dim`, after joining `prepend`, `x` and `append`. Bools give exclusive or."""
    if n < 0 or not x._shape:
        raise ArgumentError(f"diff: needs n >= 0 and at least one axis, but got n={n} and {x.ndim} axes")
    if n == 0:
        return x.clone()
    axis = x._axis(dim)
    if prepend is not None or append is not None:
        x = cat([each for each in (prepend, x, append) if each is not None], axis)
    for _ in range(n):
        later, earlier = _part(x, axis, 1, None), _part(x, axis, None, -1)
        x = later != earlier if x._kind == "bool" else later - earlier
    return x


def _trapezoids(y: Tensor, x: Tensor | None, dx: Number | None, dim: int) -> tuple[Tensor, int]:
    """Return twice the area of each interval, and the axis of the intervals, counted from the end."""
    if x is not None and dx is not None:
        raise TypeError("dx: give either the coordinates x or their spacing dx")
    if "bool" in (y._kind, getattr(x, "_kind", "")):
        raise DtypeError("y, x: sums and differences of bools are logical, so they cannot be integrated; convert them with float()")
    axis = y._axis(dim)
    sides = _part(y, axis, 1, None) + _part(y, axis, None, -1)
    if x is None:
        return sides * (1 if dx is None else dx), axis - y.ndim
    if x.ndim == 1:
        x = x.reshape(x.numel(), *[1] * (y.ndim - axis - 1))
    elif x.ndim > y.ndim:
        raise ArgumentError(f"x: has {x.ndim} axes, but y has only {y.ndim}")
    return sides * x.reshape((1,) * (y.ndim - x.ndim) + x._shape).diff(dim=axis), axis - y.ndim


@op("trapezoid trapz", method=False)
def trapezoid(y: Tensor, x: Tensor | None = None, *, dx: Number | None = None, dim: int = -1) -> Tensor:
    """Integrate `y` along `dim` by the trapezoidal rule. The samples are at the coordinates `x`, or `dx` apart (by default 1)."""
    areas, axis = _trapezoids(y, x, dx, dim)
    return areas.sum(axis) / 2


@op(method=False)
def cumulative_trapezoid(y: Tensor, x: Tensor | None = None, *, dx: Number | None = None, dim: int = -1) -> Tensor:
    """Return the running integral of `y` along `dim`. See ``trapezoid``."""
    areas, axis = _trapezoids(y, x, dx, dim)
    return areas.cumsum(axis) / 2


def _derivative(y: Tensor, axis: int, spacing: typing.Any, edge_order: int) -> Tensor:
    """Differentiate the parabola through each three neighbors, from the slopes of the two intervals between them."""
    count = y._shape[axis]
    if count <= edge_order:
        raise ArgumentError(f"gradient: axis {axis} has {count} elements, but edge_order={edge_order} needs at least {edge_order + 1}")
    if y._kind == "uint8":  # beside other dtypes, PyTorch accepts narrow coordinates, and wraps around
        spacing = widened(spacing)
    y = y * 1.0
    if y._kind in HALVES:  # round only once, because the slopes nearly cancel
        if not isinstance(spacing, Tensor):
            return _derivative(y.float(), axis, spacing, edge_order).to(y.dtype)
        return _derivative(y.float(), axis, spacing.to(computing_dtype(spacing.dtype)), edge_order).to(promoted(y, spacing))
    steps = spacing.diff() if isinstance(spacing, Tensor) and spacing.ndim else y.real.new_ones(count - 1) * spacing
    steps = steps.reshape([count - 1 if each == axis else 1 for each in range(y.ndim)])
    slopes = y.diff(dim=axis) / steps
    before, after = _part(steps, axis, None, -1), _part(steps, axis, 1, None)
    curvature = slopes.diff(dim=axis) / (before + after)
    first, last = _part(slopes, axis, None, 1), _part(slopes, axis, -1, None)
    if edge_order == 2:
        first = first - _part(curvature * before, axis, None, 1)
        last = last + _part(curvature * after, axis, -1, None)
    return cat([first, _part(slopes, axis, None, -1) + curvature * before, last], axis)


@op(method=False)
def gradient(x: Tensor, *, spacing: typing.Any = None, dim: Dims = None, edge_order: int = 1) -> Tensors:
    """Estimate the derivative along each axis in `dim` by central differences, and by one-sided ones at the edges.

    `spacing` is one distance, or a list with a distance or a vector of coordinates for each axis.
    """
    if edge_order not in (1, 2):
        raise ArgumentError(f"edge_order: {edge_order}; expected 1 or 2")
    axes = range(x.ndim) if dim is None else [x._axis(each) for each in integers(dim)]
    spacings = spacing if isinstance(spacing, (tuple, list)) else [1 if spacing is None else spacing] * len(axes)
    if len(spacings) != len(axes):
        raise ArgumentError(f"spacing: has {len(spacings)} entries for {len(axes)} axes")
    return tuple(_derivative(x, axis, each, edge_order) for axis, each in zip(axes, spacings, strict=True))
