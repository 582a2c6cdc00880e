# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selections and quantiles of the arrays that JAX traces, under jit, vmap and grad, and of those on several devices.

A callback makes the eager call along the last axis, so vmap only adds leading axes. Derivatives gather the tangents of the selected
elements. Arguments are validated while tracing, by the same call on an array without rows.
"""
from __future__ import annotations

import functools
import importlib
import math
import operator
from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np

from . import _engine
from ._jax_devices import by_rows, known_sharding, placed_like, with_whole_axes
from ._select.rows import axes_of, lengths_of, reduced_shape

jax: Any = importlib.import_module("jax")
jnp = jax.numpy
try:
    buffer_callback = importlib.import_module("jax.experimental.buffer_callback").buffer_callback
except (ImportError, AttributeError):
    buffer_callback = None


def _without_rows(x: Any) -> Any:
    return np.empty((0, x.shape[-1]), x.dtype)


def _varying_like(results: Any, *inputs: Any) -> tuple[Any, ...]:
    """Make the results depend on the inputs, by operations that XLA removes.

    Otherwise shard_map takes a callback's results to be equal on all devices, and rejects their derivatives.
    """
    always = jnp.stack([each.ravel()[:0].all() for each in inputs]).all()
    return tuple(jnp.where(always, each, each) for each in results)


def _on_host(function: Callable[..., tuple[Any, ...]], x: Any, *per_row: Any) -> Any:
    """Return the results of function(matrix, *vectors), which takes and returns NumPy arrays with one entry for each row of x."""
    models = function(_without_rows(x))
    results = tuple(jax.ShapeDtypeStruct(x.shape[:-1] + each.shape[1:], jax.dtypes.canonicalize_dtype(each.dtype)) for each in models)

    def compute(x: Any, *per_row: Any) -> tuple[Any, ...]:
        *outer, length = x.shape
        found = function(np.asarray(x).reshape(math.prod(outer), length), *(np.asarray(each).ravel() for each in per_row))
        return tuple(each.reshape(*outer, *each.shape[1:]).astype(result.dtype, copy=False)
                     for each, result in zip(found, results, strict=True))

    def fill(context: Any, outputs: Any, *inputs: Any) -> None:
        for output, found in zip(outputs, compute(*inputs), strict=True):
            np.asarray(output)[...] = found

    with_copies = functools.partial(jax.pure_callback, compute, results, vmap_method="broadcast_all")
    if buffer_callback is None:
        return _varying_like(with_copies(x, *per_row), x, *per_row)
    # XLA's own buffers are host memory only on the CPU, and the platform is not known before the program is lowered.
    found = jax.lax.platform_dependent(x, *per_row, cpu=buffer_callback(fill, results, vmap_method="broadcast_all"), default=with_copies)
    return _varying_like(found, x, *per_row)


def _reject_options(device: Any, **unsupported: Any) -> None:
    if device not in (None, "auto", "cpu"):
        raise ValueError(f"device: {device!r}, but a call that JAX traces runs on the CPU; leave it out")
    for name, value in unsupported.items():
        if value is not None:
            raise ValueError(f"{name}: is not supported while JAX traces x; make this call outside jit, vmap and grad")


def _merge_to_last(x: Any, axes: tuple[int, ...]) -> Any:
    kept = [axis for axis in range(x.ndim) if axis not in axes]
    moved = with_whole_axes(x, axes).transpose((*kept, *axes))
    return moved.reshape(*(x.shape[axis] for axis in kept), math.prod(x.shape[axis] for axis in axes))


# Runs a request, without derivatives. Through jit, repeated calls under grad or vmap alone compile only once.
_run = jax.jit(lambda request, *arrays: _on_host(request.run, *arrays), static_argnums=0)


# ---- Selections ----


class _Selection(NamedTuple):
    function: Callable[..., Any]
    options: tuple[tuple[str, Any], ...]

    def run(self, rows: Any, lengths: Any = None) -> tuple[Any, ...]:
        return tuple(self.function(rows, lengths=lengths, device="cpu", **dict(self.options)))


def _selection_jvp(primals: Any, tangents: Any) -> Any:
    indices = primals[1]
    gathered = jnp.take_along_axis(tangents[0], indices, -1)
    return _with_derivative(*primals), jnp.where(indices >= 0, gathered, 0)  # -1 pads a short row


_with_derivative = jax.custom_jvp(lambda rows, indices, values: values)
_with_derivative.defjvp(jax.jit(_selection_jvp))


def _static_integer(value: Any, name: str) -> int:
    try:
        return operator.index(value)
    except TypeError:
        raise TypeError(f"{name}: expected an integer that JAX does not trace, got {type(value).__name__}; see static_argnums") from None


def _checked_lengths(lengths: Any, shape: tuple[int, ...]) -> Any:
    """Return one length for each row. Only the values of traced lengths are left for the callback to check."""
    axes = (len(shape) - 1,)
    if not any(isinstance(each, jax.core.Tracer) for each in jax.tree.leaves(lengths)):
        return lengths_of(lengths, shape, axes).reshape(shape[:-1])
    traced = jnp.asarray(lengths)
    lengths_of(np.zeros(traced.shape, traced.dtype), shape, axes)
    return traced.reshape(shape[:-1])


def select(x: Any, kind: str, descending: bool, required_ndim: int, *, dim: Any = -1, axis: Any = ..., lengths: Any = None,
           device: Any = None, out: Any = None, **options: Any) -> Any:
    """topk and its relatives, with the arguments of `_select.ranks.select`."""
    _reject_options(device, out=out)
    if required_ndim and x.ndim != required_ndim:
        raise ValueError(f"x: has {x.ndim} axes; this function takes {required_ndim}, rows and columns")
    name, along = ("dim", dim) if axis is ... else ("axis", axis)
    if along is None:
        x, along = _merge_to_last(x, tuple(range(x.ndim))), 0
    elif x.ndim == 0:
        raise ValueError("x: is a single element, which has no axis to rank along; give dim=None")
    rows = _merge_to_last(x, axes_of(_static_integer(along, name), ..., x.ndim))
    options |= {key: _static_integer(options[key], key) for key in ("k", "lo", "hi") if key in options}
    if kind == "window":
        options["descending"] = descending
    request = _Selection(getattr(_engine, "rank_window" if kind == "window" else kind), tuple(options.items()))
    per_row = [] if lengths is None else [_checked_lengths(lengths, rows.shape)]
    values, indices = by_rows(_run, request, jax.lax.stop_gradient(rows), *per_row)
    if jnp.issubdtype(values.dtype, jnp.floating):
        values = _with_derivative(rows, indices, values)
    return _engine.TopK(jnp.moveaxis(values, -1, along), jnp.moveaxis(indices, -1, along))


# ---- Quantiles ----


class _Quantiles(NamedTuple):
    q: tuple[float, ...]
    method: Any
    nan: Any

    def _by_points(self, method: Callable[..., Any], rows: Any, points: Any) -> Any:
        """Run a method with traced quantiles, of which each row has its own copy. Only under vmap can these differ."""
        if len(rows) == 0 or not self.q:
            return method(self, rows)
        points = points.reshape(len(rows), -1)
        if (points == points[0]).all():
            return method(self._replace(q=tuple(points[0].tolist())), rows)
        parts = [method(self._replace(q=tuple(own.tolist())), row[None]) for row, own in zip(rows, points, strict=True)]
        return tuple(map(np.concatenate, zip(*parts, strict=True)))

    def run(self, rows: Any, points: Any = None) -> Any:
        if points is not None:
            return self._by_points(_Quantiles.run, rows, points)
        return (_engine.quantile(rows, self.q, -1, method=self.method, nan=self.nan, device="cpu").T,)

    def neighbors(self, rows: Any, points: Any = None) -> Any:
        """Return the indices and weights of the two elements around each quantile. A result of NaN has the weights 0."""
        if points is not None:
            return self._by_points(_Quantiles.neighbors, rows, points)
        shape, length = (len(rows), len(self.q), 2), rows.shape[1]
        indices, weights = np.zeros(shape, np.int64), np.zeros(shape, rows.dtype)
        counts = length - np.count_nonzero(np.isnan(rows), axis=1)
        for count in np.unique(counts[counts >= (1 if self.nan == "omit" else length)]).tolist():
            is_member = counts == count
            members = rows if is_member.all() else rows[is_member]
            (ranks,) = self.run(np.arange(float(count)))
            for column, rank in enumerate(ranks.tolist()):
                indices[is_member, column] = _engine.rank_window(members, math.floor(rank), math.ceil(rank) + 1, device="cpu").indices
                weights[is_member, column] = 1 - rank % 1, rank % 1
        return indices, weights


def _quantile_jvp(request: _Quantiles, primals: Any, tangents: Any) -> Any:
    indices, weights = by_rows(_neighbors_of_rows, request, *jax.lax.stop_gradient(primals))
    gathered = jnp.take_along_axis(tangents[0][..., None, :], indices, -1)
    gathered = jnp.where(weights > 0, gathered, 0)  # since 0 times an infinite or NaN derivative is NaN
    return _quantiles_of_rows(request, *primals), ((gathered * weights).sum(-1),)


_neighbors_of_rows = jax.jit(lambda request, *arrays: _on_host(request.neighbors, *arrays), static_argnums=0)
_quantiles_of_rows = jax.custom_jvp(lambda request, *arrays: by_rows(_run, request, *arrays), nondiff_argnums=(0,))
_quantiles_of_rows.defjvp(jax.jit(_quantile_jvp, static_argnums=0))


def _reject_derivative(primals: Any, tangents: Any) -> Any:
    raise TypeError("q: has no derivative; pass jax.lax.stop_gradient(q)")


_without_derivative = jax.custom_jvp(lambda q: q)
_without_derivative.defjvp(_reject_derivative)


def _points_of_rows(q: Any, rows: Any) -> list[Any]:
    """Return a traced q as an argument with an entry for each row. The callback checks its values."""
    if not isinstance(q, jax.core.Tracer):
        return []
    if q.ndim > 1:
        raise TypeError("q: has more than one axis; give a number, or a sequence of numbers such as q.ravel()")
    return [jnp.broadcast_to(_without_derivative(q), (*rows.shape[:-1], q.size))]


def quantile(x: Any, q: Any, dim: Any = None, *, method: Any = None, keepdim: Any = False, nan: Any = "propagate", device: Any = None,
             axis: Any = ..., keepdims: Any = ..., **unsupported: Any) -> Any:
    """spiraltorch.quantile."""
    _reject_options(device, **unsupported)
    x = jnp.asarray(x)
    points = np.zeros(q.shape) if isinstance(q, jax.core.Tracer) else np.asarray(q, "f8")
    axes = axes_of(dim, axis, x.ndim)
    rows = _merge_to_last(x, axes)
    request = _Quantiles(tuple(points.ravel().tolist()), method or "linear", nan)
    if rows.shape[-1] == 0:
        (missing,) = request.run(np.empty((1, 0), x.dtype))  # NaN, or the error
        found = rows.sum(-1, keepdims=True) + missing[0]
    else:
        (found,) = _quantiles_of_rows(request, rows, *_points_of_rows(q, rows))
    return jnp.moveaxis(found, -1, 0).reshape((*points.shape, *reduced_shape(x.shape, axes, keepdim if keepdims is ... else keepdims)))


# ---- Arrays on several devices, outside of jit ----


def call_sharded(traced: Callable[..., Any], eager: Callable[..., Any], x: Any, *arguments: Any, **options: Any) -> Any:
    """Run `select` or `quantile` on each device's rows. What only the eager function does, it does with a copy of x on the host."""
    eager_only = ("out", "weights", "lengths") if traced is quantile else ("out",)
    needs_host = options.get("nan") == "error" or options.get("device") not in (None, "auto", "cpu")
    if known_sharding(x) is not None and not needs_host and all(options.get(name) is None for name in eager_only):
        return traced(x, *arguments, **options)
    found = eager(np.asarray(x), *arguments, **options)
    return found if options.get("out") is not None else jax.tree.map(lambda each: placed_like(each, x), found)
