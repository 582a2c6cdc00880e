# SPDX-License-Identifier: AGPL-3.0-or-later
"""Keeps the computations and the results for an array of JAX on its devices."""
from __future__ import annotations

import functools
import importlib
import itertools
from collections.abc import Callable
from typing import Any

import numpy as np

from ._supported_versions import require_supported

jax: Any = importlib.import_module("jax")
require_supported("jax")
_Spec = tuple[Any, ...]  # for each axis, the axes of the mesh that it is split over, or None


def _spec_of(sharding: Any, ndim: int) -> _Spec:
    return (*sharding.spec, *[None] * ndim)[:ndim]


def _named(mesh: Any, spec: _Spec) -> Any:
    return jax.sharding.NamedSharding(mesh, jax.sharding.PartitionSpec(*spec))


def _kept_spec(spec: _Spec, shape: tuple[int, ...], result: tuple[int, ...]) -> _Spec:
    """Return the spec of a result. An axis stays split if the shapes leave no doubt about the axis of the input that it is."""
    if len(result) == len(shape):
        return tuple(part if size == own else None for part, size, own in zip(spec, shape, result, strict=True))
    matches = [axes for axes in itertools.combinations(range(len(shape)), len(result)) if tuple(shape[axis] for axis in axes) == result]
    return tuple(spec[choices[0]] if len(set(choices)) == 1 else None for choices in zip(*matches, strict=True))


def placed_like(result: Any, x: Any) -> Any:
    """Return a result that was computed on the host, on the devices of x."""
    sharding = x.sharding
    if isinstance(sharding, jax.sharding.NamedSharding):
        return jax.device_put(result, _named(sharding.mesh, _kept_spec(_spec_of(sharding, x.ndim), x.shape, result.shape)))
    if getattr(result, "sharding", None) == sharding:
        return result
    devices = [shard.device for shard in x.addressable_shards]
    return jax.device_put(result, devices[0] if len(devices) == 1 else _named(jax.sharding.Mesh(np.array(devices), ("devices",)), ()))


def known_sharding(x: Any) -> Any:
    """Return the NamedSharding of an array, or None. That of a traced array is known only if its mesh has explicit axes."""
    if isinstance(x, jax.core.Tracer):
        sharding = jax.typeof(x).sharding
        return sharding if sharding.mesh.explicit_axes else None
    return x.sharding if isinstance(x.sharding, jax.sharding.NamedSharding) else None


def with_whole_axes(x: Any, axes: tuple[int, ...]) -> Any:
    """Return x with some of its axes gathered, so that each device has all of their elements."""
    if (sharding := known_sharding(x)) is None:
        return x
    spec = _spec_of(sharding, x.ndim)
    wanted = tuple(None if axis in axes else part for axis, part in enumerate(spec))
    move = jax.sharding.reshard if isinstance(x, jax.core.Tracer) else jax.device_put
    return x if wanted == spec else move(x, _named(sharding.mesh, wanted))


def _on_each_device(function: Callable[..., Any], request: Any, sharding: Any, rows: Any, *per_row: Any) -> Any:
    mesh, batch = sharding.mesh, _spec_of(sharding, rows.ndim)[:-1]
    spec = jax.sharding.PartitionSpec(*batch)
    names = set(mesh.axis_names) - set(mesh.manual_axes) if mesh.manual_axes else set()  # none means all that vmap has left
    mapped = jax.shard_map(functools.partial(function, request), mesh=mesh, in_specs=spec, out_specs=spec, axis_names=names)
    return mapped(rows, *(each if mesh.auto_axes else jax.sharding.reshard(each, _named(mesh, batch)) for each in per_row))


_on_concrete_mesh = jax.jit(_on_each_device, static_argnums=(0, 1, 2))


@functools.partial(jax.jit, static_argnums=(0, 1))
def _on_explicit_mesh(function: Callable[..., Any], request: Any, *arrays: Any) -> Any:
    """vmap hides the sharding of its own axis. So it gets a rule, which adds that axis to the rows."""
    def batched(size: int, are_batched: list[bool], *given: Any) -> tuple[Any, Any]:
        stacked = (each if has_axis else jax.numpy.broadcast_to(each, (size, *each.shape))
                   for each, has_axis in zip(given, are_batched, strict=True))
        found = by_rows(function, request, *stacked)
        return found, jax.tree.map(lambda _: True, found)

    run = jax.custom_batching.custom_vmap(lambda *given: _on_each_device(function, request, known_sharding(given[0]), *given))
    run.def_vmap(batched)
    return run(*arrays)


def by_rows(function: Callable[..., Any], request: Any, rows: Any, *per_row: Any) -> Any:
    """Return function(request, rows, *per_row), which works along the last axis and has no derivative. Each device computes its rows."""
    if (sharding := known_sharding(rows)) is None:
        return function(request, rows, *per_row)
    if isinstance(rows, jax.core.Tracer):
        return _on_explicit_mesh(function, request, rows, *per_row)
    return _on_concrete_mesh(function, request, sharding, rows, *per_row)
