# SPDX-License-Identifier: AGPL-3.0-or-later
"""The computation graph of one call of a checkpointed function, and how the graph of a second call takes its place.

The first call's graph is freed, except for its survivors: the values that the program still holds, and those that they depend on. Each
value has a twin in the second call. The twin of a survivor passes its gradient to the survivor, which so gets the whole of it:

    first call:     x -> a -> b -> y        a forward hook stores a, so a survives, and b and y are freed
    second call:    x -> a' -> b' -> y'     the backward pass runs from y' to a', and goes on from a to x

A value that only has hooks does not survive. Its twin runs them.
"""
from __future__ import annotations

import collections
import typing

from .._engine import Value
from .hooks import Hooks
from .recomputation import Run


class _Node(typing.NamedTuple):
    """A value that the call made. It is known by a key, which no other living value has."""

    number: int  # increases in the order of creation
    signature: tuple[str | None, int, int, tuple[int, ...]]  # the operation, the output's number or -1, the dtype and the shape
    inputs: list[int]
    hooks: Hooks | None


def _hooks_of(value: Value) -> Hooks:
    return typing.cast(Hooks, value._node()[3] or value._hooks(Hooks))


class CallGraph:
    """The values that `root` depends on and that are newer than `start`, and its sources: the older values that these read.

    ``values`` holds all of them, until ``free`` leaves the sources and the survivors.
    """

    def __init__(self, root: Value, start: Value, run: Run) -> None:
        since, self.root = start._node()[0], root._key
        self.values: dict[int, Value] = {}
        self.nodes: dict[int, _Node] = {}
        waiting = [root]
        while waiting:
            value = waiting.pop()
            if (key := value._key) in self.values:
                continue
            self.values[key] = value
            number, signature, inputs, hooks = value._node()
            if number > since:
                if key in run.nested:  # the survivors of a checkpoint inside this call may differ from call to call
                    inputs = inputs[:run.nested[key][1]]
                self.nodes[key] = _Node(number, signature, [each._key for each in inputs], hooks)
                waiting += inputs
        self.sources = [key for key in self.values if key not in self.nodes]
        self.survivors: list[int] = []
        self.has_hooks = any(node.hooks is not None for node in self.nodes.values())

    def free(self) -> None:
        """Release the values that nothing else holds. Newer ones go first, because each holds its inputs."""
        outputs: dict[int, list[int]] = collections.defaultdict(list)
        for key, node in sorted(self.nodes.items(), key=lambda item: -item[1].number):
            operation, output = node.signature[:2]
            if output >= 0:  # the outputs of a Function stay or go together, so that its backward gets all their gradients at once
                outputs[node.inputs[0]].append(key)
                continue
            siblings = outputs.pop(key, ())
            is_held = self.values[key]._holders > 1 + len(siblings) or any(self.values[each]._holders > 1 for each in siblings)

            # A backward pass reaches a hook only on its way to a source, or to a survivor.
            if is_held or (operation is None and self.has_hooks):
                self.survivors += siblings or (key,)
                if siblings:
                    del self.values[key]
            else:
                for each in (*siblings, key):
                    del self.values[each]

    def find_twins(self, second: CallGraph) -> dict[int, int] | None:
        """Return the key of each value's twin, or None if the graphs differ.

        A source is its own twin. So is a survivor that the second call reads instead of computing it, such as a lazy parameter.
        """
        twins: dict[int, int] = {}
        waiting = [(self.root, second.root)]
        while waiting:
            key, twin = waiting.pop()
            if key in twins:
                if twins[key] != twin:
                    return None
                continue
            twins[key] = twin
            node, other = self.nodes.get(key), second.nodes.get(twin)
            if other is None:
                if key != twin or key not in self.values:
                    return None
            elif node is None or node.signature != other.signature or len(node.inputs) != len(other.inputs):
                return None
            else:
                waiting += zip(node.inputs, other.inputs, strict=True)
        return twins if len(set(twins.values())) == len(twins) else None

    def graft(self, second: CallGraph, twins: dict[int, int]) -> None:
        """Make the twins of survivors pass their gradients on to them, and give other twins the hooks of the first call."""
        for key, twin in twins.items():
            if twin not in second.nodes:
                continue
            hooks, twin_hooks = self.nodes[key].hooks, second.nodes[twin].hooks
            if key in self.values:
                second.values[twin]._redirect(self.values[key])
                if twin_hooks is not None:
                    _hooks_of(self.values[key]).replace_twin(twin_hooks)
            elif hooks is not None:
                _hooks_of(second.values[twin]).on_gradient = hooks.on_gradient
