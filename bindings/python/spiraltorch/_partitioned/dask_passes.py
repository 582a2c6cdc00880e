# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Dask tasks that pass twice over the chunks of an array or the partitions of a table.

A small input is kept between the passes, and a large one is computed again, as dask_lineage.py decides. The size of a table is not known in
advance, so each partition is kept if it is within its equal share of the limit. Unless the user has set the limit, each process also has a
reserve for larger partitions, so that a small but skewed table is read once, and delayed calls are never repeated. dask_spill.py holds what
is not repeated.

Tasks are written as tuples, which all versions of Dask accept. Repeated tasks are hidden in a _Recipe, since Dask would otherwise run them
once and hold their results. Its own `bind` cannot be used, because it does not rewrite the task objects of current versions.
"""
from __future__ import annotations

import dataclasses
import functools
import importlib
import math
import uuid
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any

import numpy as np

from .dask_lineage import Key, Lineage
from .dask_spill import cluster_worker, estimated_bytes, hold, read

SETTING = "spiraltorch.kept-bytes"
_DEFAULT_KEPT_BYTES = 10**9
_WORKER_SHARE = 0.125  # of a worker's memory, for the reserve. A quarter brought workers of 1 GB close to spilling.
_PLACEMENT = ("resources", "workers", "allow_other_workers", "retries")  # the annotations that a repeated task needs too

Step = Callable[..., Any]


def _kept_bytes() -> float | None:
    """Return the user's setting, or None. Raises ValueError if it is not a size."""
    dask = importlib.import_module("dask")
    given = dask.config.get(SETTING, None)
    if given is None:
        return None
    try:
        size = float(dask.utils.parse_bytes(given) if isinstance(given, str) else given)
    except (TypeError, ValueError):
        size = math.nan
    if isinstance(given, bool) or not size >= 0:
        raise ValueError(f"{SETTING}: {given!r} is not a size; set a number of bytes, or a string such as '4 GB'")
    return size


def new_name(prefix: str) -> str:
    return f"{prefix}-{uuid.uuid4().hex}"


def new_keys(prefix: str, count: int) -> list[Key]:
    """Dask orders equal tasks by their keys as strings. With leading zeros, it finishes neighboring chunks together and holds fewer."""
    name = new_name(prefix)
    return [(name, str(number).zfill(len(str(count)))) for number in range(count)]


def with_layer(graph: Any, name: str, tasks: dict[Key, Any], inputs: Iterable[str], annotations: dict[str, Any] | None = None) -> Any:
    """Return a HighLevelGraph with one more layer. inputs: the layers whose keys it uses, which Dask then does not fuse away."""
    graphs = importlib.import_module("dask.highlevelgraph")
    layer = graphs.MaterializedLayer(tasks, annotations or None)
    return graphs.HighLevelGraph({**graph.layers, name: layer}, {**graph.dependencies, name: set(inputs)})


# ---- What the workers run ----


class _Skipped:
    """The class itself is the result of a repeated task that turned out not to be needed."""


@dataclasses.dataclass(frozen=True, eq=False, repr=False)
class _Recipe:
    """Tasks that compute `key` from the results of `inputs`."""

    tasks: dict[Key, Any]
    key: Key
    inputs: list[Key]

    def run(self, *values: Any) -> Any:
        if any(each is _Skipped for each in values):
            return _Skipped
        dask = importlib.import_module("dask")
        given = {key: (dask.core.literal(read(value)),) for key, value in zip(self.inputs, values, strict=True)}
        return dask.get(self.tasks | given, self.key)


def _is_small_view(array: Any) -> bool:
    return isinstance(array, np.ndarray) and isinstance(array.base, np.ndarray) and array.base.nbytes > 2 * array.nbytes


@functools.lru_cache(64)
def _reserved(_name: str) -> dict[int, int]:
    """Return the bytes of each chunk of one call that this process has taken into its reserve."""
    return {}


def _reserve(key: Key, size: int, limit: float) -> bool:
    """Take a chunk into this process's reserve, and return whether it has fitted. Computing the same chunk again takes no more."""
    if (worker := cluster_worker()) is not None:
        limit = min(limit, _WORKER_SHARE * (worker.memory_manager.memory_limit or math.inf))
    name, number = key
    sizes = _reserved(name)
    if sum(sizes.values()) + size <= limit:
        sizes[number] = size
    return number in sizes


def _keep(store: Step, key: Key, share: float, reserve: float, chunk: Any, *sources: Any) -> Any:
    """Return the chunk if it is small, and otherwise a list of the results that it will be computed from, which is mostly empty."""
    size = estimated_bytes(chunk)
    if size > max(share, sum(map(estimated_bytes, sources))) and not _reserve(key, size, reserve):
        return list(map(store, sources))
    arrays = [chunk]
    if hasattr(chunk, "columns"):
        arrays = [column.to_numpy() for _, column in chunk.items() if isinstance(column.dtype, np.dtype)]
    return store(chunk.copy() if any(map(_is_small_view, arrays)) else chunk)  # a view of one column would hold a whole table


def _first(step: Step, chunk: Any, *_held: Any) -> Any:
    """The unused arguments make the scheduler keep, drop or write values now. It could otherwise hold them until the second pass."""
    return step(chunk)


def _second(step: Step, recipe: _Recipe | None, bounds: Any, kept: Any, *inputs: Any) -> Any:
    if bounds is None:
        return None
    return step(recipe.run(*kept, *inputs) if recipe is not None and isinstance(kept, list) else read(kept), bounds)


def _start(has_bounds: list[bool], is_dropped: list[bool]) -> Any:
    return None if any(has_bounds) and any(is_dropped) else _Skipped


def _exists(bounds: Any) -> bool:
    return bounds is not None


def _is_dropped(kept: Any) -> bool:
    return isinstance(kept, list)


# ---- The graph ----


class TwoPasses:
    """Writes the tasks of both passes over some chunks.

    graph:       a HighLevelGraph with the chunks, whose blockwise layers are already fused
    known_calls: as for Lineage
    size:        the bytes of all chunks, or NaN if that is not known

    Raises ValueError if the setting is not a size.
    """

    def __init__(self, graph: Any, chunks: list[Key], known_calls: Collection[Key], size: float) -> None:
        setting = _kept_bytes()
        limit = _DEFAULT_KEPT_BYTES if setting is None else setting
        self._name = new_name("kept")
        self.hold = functools.partial(hold, self._name, limit)  # for all that waits in this call
        self._lineage = lineage = Lineage(importlib.import_module("dask.utils").ensure_dict(graph), chunks, known_calls)
        self._once = lineage.calls if setting is None else set()
        self._reserve = limit if setting is None and math.isnan(size) else 0
        readers = {layer.output for layer in graph.layers.values() if getattr(layer, "io_deps", None)}
        self._fixed, self._in_place = lineage.not_repeated(self._once, readers)
        self._share = limit / len(chunks) if math.isnan(size) else 0.0
        if size <= limit:
            self._share = math.inf
        self._kept: list[Any] = []  # for each chunk, what stands for it between the passes
        self._sources: list[list[Key]] = []  # the calls of that chunk alone that run once
        self.annotations = {name: value for layer in graph.layers.values() for name, value in (layer.annotations or {}).items()
                            if name in _PLACEMENT and not callable(value)}

    def _reference(self, key: Key) -> Any:
        return self._lineage.futures.get(key, key)

    def first(self, step: Step, keys: Sequence[Key]) -> dict[Key, Any]:
        """Return tasks that store step(chunk) under each of the keys, and those that hold what the second pass will need."""
        lineage = self._lineage
        tasks: dict[Key, Any] = {}
        for number, (key, chunk) in enumerate(zip(keys, lineage.chunks, strict=True)):
            sources = []
            if self._once and lineage.owner[chunk] is not None:
                sources = [each for each in lineage.ancestors([chunk], self._fixed) if each in self._once and lineage.owner[each] == number]
            self._sources.append(sources)

            holders = []
            share = math.inf if chunk in self._fixed else self._share
            if chunk in self._in_place or not (share > 0 or sources):
                self._kept.append(self._reference(chunk) if chunk in self._fixed else [])
            else:
                kept = (self._name, number)
                tasks[kept] = (functools.partial(_keep, self.hold, kept, share, self._reserve), chunk, *sources)
                self._kept.append(kept)
                holders.append(kept)
            tasks[key] = (functools.partial(_first, step), self._reference(chunk), *holders)
        return tasks

    def second(self, step: Step, keys: Sequence[Key], bounds: Sequence[Key]) -> dict[Key, Any]:
        """Return tasks that store step(chunk, its bounds) under each of the keys, or None if the bounds are None. Call `first` before."""
        lineage = self._lineage
        dropped = {number: chunk for number, chunk in enumerate(lineage.chunks) if chunk not in self._fixed and self._share < math.inf}
        repeated = [key for key in lineage.ancestors(dropped.values(), self._fixed) if key not in self._fixed]
        tasks, copies = {}, {}
        if any(lineage.owner[key] is None for key in repeated):
            suffix = new_name("")  # Dask orders and queues tasks by the rest of their keys
            copies = {key: (f"{key[0]}{suffix}", *key[1:]) if isinstance(key, tuple) else f"{key}{suffix}" for key in repeated}
            tasks = self._copied(copies, bounds, [self._kept[number] for number in dropped])
        for number, (key, chunk, own_bounds) in enumerate(zip(keys, lineage.chunks, bounds, strict=True)):
            recipe, inputs = None, []
            if number in dropped and copies:
                recipe, inputs = _Recipe({}, chunk, [chunk]), [copies[chunk]]
            elif number in dropped:
                needed, sources = lineage.ancestors([chunk], self._fixed), self._sources[number]
                others = [each for each in needed if each in self._fixed and each not in sources]
                recipe = _Recipe({each: lineage.tasks[each] for each in needed if each not in self._fixed}, chunk, sources + others)
                inputs = list(map(self._reference, others))
            tasks[key] = (functools.partial(_second, step, recipe), own_bounds, self._kept[number], *inputs)
        return tasks

    def _copied(self, copies: dict[Key, Key], bounds: Sequence[Key], kept: list[Any]) -> dict[Key, Any]:
        """Return tasks that repeat others one by one, under the keys in `copies`, once the bounds are known and if a chunk was dropped."""
        start = new_name("second-pass")
        has_bounds = {(start, 0, number): (_exists, key) for number, key in enumerate(dict.fromkeys(bounds))}
        is_dropped = {(start, 1, number): (_is_dropped, key) for number, key in enumerate(kept) if key}
        answers: list[Any] = list(is_dropped) or [True]  # without tasks that keep them, all chunks are dropped
        tasks: dict[Key, Any] = {**has_bounds, **is_dropped, start: (_start, list(has_bounds), answers)}
        for key, copy in copies.items():
            inputs = list(self._lineage.needs[key])
            references = [copies[each] if each in copies else self._reference(each) for each in inputs]
            if not any(each in copies for each in inputs):
                inputs, references = [*inputs, start], [*references, start]
            tasks[copy] = (_Recipe({key: self._lineage.tasks[key]}, key, inputs).run, *references)
        return tasks
