# SPDX-License-Identifier: AGPL-3.0-or-later
"""Decides which tasks of a Dask graph are repeated to read its chunks a second time. dask_passes.py builds the new tasks.

The result of a task that is not repeated is held between the passes. So the aim is to repeat the tasks that carry the input:

- A task that serves one chunk alone is repeated. Data and futures never are.
- A shared task is not repeated if it is a side input, such as weights or the small table of a join.
- Where the input itself passes through shared tasks, as after map_overlap or a repartition that splits, they are repeated too.
- A chunk that comes from a shuffle is kept. A shuffle holds all of its input anyway, and its output may be readable only once.

Example: in `load(i) * cos(latitude)`, the tasks `load(i)` and `*` are repeated, and `cos(latitude)` stays a dependency.
"""
from __future__ import annotations

import importlib
from collections.abc import Collection, Iterable, Mapping
from typing import Any

Key = Any  # a string, or a tuple that starts with one

_SHUFFLE_STEPS = ("group-", "barrier-", "shuffle-barrier-")  # how Dask names keys in shuffles by tasks, on disk and peer-to-peer
_DELAYED_PARTITION = "delayed-container-"  # how dd.from_delayed names its inputs, in versions of Dask with expressions
_FEW = 4  # so many shared results may stay in memory, however few the chunks are


def _name(key: Key) -> str:
    return str(key[0] if isinstance(key, tuple) else key)


def calls_of_layers(graph: Any) -> set[Key]:
    """Return the delayed calls that show in the layers of a HighLevelGraph: each names its own layer, or is in one from to_delayed."""
    layers = [(name, layer) for name, layer in graph.layers.items() if layer.is_materialized()]
    converted = {key for name, layer in layers if _name(name).startswith("delayed-") for key in layer}
    return converted | {name for name, layer in layers if name in layer}


def _is_fused_chain(task: Any, keys: Collection[Key]) -> bool:
    """Return whether Dask has fused a chain of tasks into this task object, as from_dask_array does. One of them may be a delayed call.

    The first argument then has the original tasks by key. Unlike in a blockwise fusion, the last of these keys stays in the graph.
    """
    inner = next(iter(getattr(task, "args", ())), None) if hasattr(task, "dependencies") else None
    return isinstance(inner, dict) and any(key in keys and hasattr(each, "dependencies") for key, each in inner.items())


class Lineage:
    """The tasks that some chunks come from, with their dependencies.

    tasks:      each task by key, with its dependencies before it
    needs:      the direct dependencies of each key
    futures:    for the key of a future, what refers to it in a task
    data:       the keys of constants and futures
    calls:      the keys of the calls of dask.delayed, and of fused tasks that may contain one
    owner:      for each key, the number of the only chunk that it serves, or None if it is shared

    `known_calls` has the keys of calls that the tasks alone may not show.
    """

    def __init__(self, graph: Mapping[Key, Any], chunks: list[Key], known_calls: Collection[Key]) -> None:
        self.chunks = chunks
        self.tasks: dict[Key, Any] = {}
        self.needs: dict[Key, set[Key]] = {}
        self.futures: dict[Key, Any] = {}
        self._read(graph)
        is_task = importlib.import_module("dask.core").istask
        self.data = {key for key, task in self.tasks.items() if key in self.futures or not (self.needs[key] or is_task(task))}
        self.calls = self._delayed_calls(known_calls) - self.data
        self.owner: dict[Key, int | None] = {key: number for number, key in enumerate(chunks)}
        for key in reversed(self.tasks):
            for each in self.needs[key]:
                if self.owner.setdefault(each, self.owner[key]) != self.owner[key]:
                    self.owner[each] = None

    def _read(self, graph: Mapping[Key, Any]) -> None:
        """Fill tasks, needs and futures by a depth-first search. It does not recurse, since a cumulative sum is one long chain."""
        core, task_spec = importlib.import_module("dask.core"), importlib.import_module("dask._task_spec")
        entered: dict[Key, Any] = {}
        stack = list(self.chunks)
        while stack:
            key = stack[-1]
            if key in entered:
                self.tasks.setdefault(stack.pop(), entered[key])
                continue
            task = graph.get(key)
            if key not in graph:
                self.futures.setdefault(key, task_spec.TaskRef(key))
            entered[key] = task
            if isinstance(task, task_spec.GraphNode):
                self.needs[key] = set(task.dependencies)  # keys_in_tasks would leave out futures
            else:
                self.needs[key] = core.keys_in_tasks(graph, [task])
            if key in self.needs[key]:  # a future under its own key
                self.needs[key], self.futures[key] = set(), key
            stack += [each for each in self.needs[key] if each not in entered]

    def ancestors(self, keys: Iterable[Key], ends: Collection[Key] = ()) -> list[Key]:
        """Return the keys and all that they depend on. The search includes the `ends` that it meets, but does not go beyond them."""
        found = list(dict.fromkeys(keys))
        seen = set(found)
        for key in found:  # which grows
            if key not in ends:
                new = self.needs[key] - seen
                seen |= new
                found += new
        return found

    def _delayed_calls(self, known_calls: Collection[Key]) -> set[Key]:
        """The key of a call is a string, unlike that of a chunk. With dask_key_name it may be a tuple too."""
        calls = set()
        for key, task in self.tasks.items():
            if isinstance(key, str) or key in known_calls or _is_fused_chain(task, self.tasks):
                calls.add(key)
            elif _name(key).startswith(_DELAYED_PARTITION):  # the call itself, or an alias of it
                calls |= self.needs[key] if type(task).__name__ == "Alias" else {key}
        return calls

    def not_repeated(self, once: set[Key], readers: set[str]) -> tuple[set[Key], set[Key]]:
        """Return the keys whose results the second pass takes from the first, and those of them that are data or side inputs.

        once:    the calls that must not be repeated
        readers: the names of tasks that read or generate data, even if they have been fused with others that have dependencies
        """
        count = len(self.chunks)
        # A task that serves the first, the middle and the last chunk is taken to serve all. Exact sets would take quadratic space.
        common = set.intersection(*(set(self.ancestors([self.chunks[number]])) for number in (0, count // 2, count - 1)))
        fixed = common | self.data
        needed = self.ancestors(self.chunks, fixed)
        if sum(key in common and key not in self.data for key in needed) > max(count // 2, _FEW):  # an all-to-all exchange
            return set(self.tasks), self.data

        shared = {key for key, owner in self.owner.items() if owner is None} - fixed
        side_inputs = shared.intersection(self.ancestors(self.chunks, fixed | shared))
        has_own_source = {self.owner[key] for key in needed if key not in common and (self.needs[key] <= fixed or _name(key) in readers)}
        if has_own_source >= set(range(count)) and len(side_inputs) <= max(count**0.5, _FEW):
            fixed |= shared

        # Holding the result of a call of one chunk may be cheaper than holding the chunk, unless shared tasks are repeated.
        repeats_shared = not shared <= fixed
        kept: set[Key] = set()
        for key in self.tasks:
            if key not in fixed and (key in once and repeats_shared or
                                     any(each in kept or _name(each).startswith(_SHUFFLE_STEPS) for each in self.needs[key])):
                kept.add(key)
        return fixed | once | kept, fixed
