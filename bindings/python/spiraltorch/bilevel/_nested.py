# SPDX-License-Identifier: AGPL-3.0-or-later
"""Flattens and rebuilds nested dicts, lists and modules of tensors. A module counts as a dict of its trainable parameters."""
from __future__ import annotations

import collections.abc
import typing

from .._tensor.tensor import Tensor
from ..nn.module import Module

_Path = tuple[typing.Any, ...]


def _has_names(node: object) -> bool:
    return isinstance(node, (Module, collections.abc.Mapping))


def _is_leaf(node: object) -> bool:
    return isinstance(node, (Tensor, str)) or hasattr(node, "__array__") or not isinstance(node, (Module, collections.abc.Iterable))


def _children(node: typing.Any) -> typing.Iterable[tuple[typing.Any, typing.Any]]:
    if isinstance(node, Module):
        return [(name, each) for name, each in node.named_parameters() if each.requires_grad]
    if isinstance(node, collections.abc.Iterator):
        raise TypeError("weights, hyper: an iterator would be used up before the losses get it; give a list, or the module")
    return node.items() if isinstance(node, collections.abc.Mapping) else enumerate(node)


def _walk(node: object, path: _Path = ()) -> typing.Iterator[tuple[_Path, typing.Any]]:
    """Yield every container and leaf, with the keys that lead to it."""
    yield path, node
    for key, child in () if _is_leaf(node) else _children(node):
        yield from _walk(child, (*path, key))


def leaves(tree: object) -> list[typing.Any]:
    """Return everything that is not a container, depth first."""
    return [node for _, node in _walk(tree) if _is_leaf(node)]


def names(tree: object, argument: str = "") -> list[typing.Any] | None:
    """Return the dotted name of each leaf, or None if there is no dict or module.

    Raises ValueError, which names `argument`, if that is given and two names are equal.
    """
    nodes = list(_walk(tree))
    if not any(_has_names(node) for _, node in nodes):
        return None
    found = [path[0] if len(path) == 1 else ".".join(map(str, path)) for path, node in nodes if _is_leaf(node)]
    if argument and len(set(found)) < len(found):
        raise ValueError(f"{argument}: two tensors have the name {max(found, key=found.count)!r}; rename one")
    return found


def buffers(tree: object) -> tuple[Tensor, ...]:
    """Return the dense buffers of all modules. A forward pass cannot write to a sparse one."""
    return tuple(each for _, node in _walk(tree) if isinstance(node, Module) for each in node.buffers() if not each.is_sparse)


def rebuilt(tree: object, values: typing.Iterator[typing.Any]) -> typing.Any:
    """Return dicts and lists in the structure of `tree`, with `values` in place of its leaves."""
    if _is_leaf(tree):
        return next(values)
    children = {key: rebuilt(child, values) for key, child in _children(tree)}
    return children if _has_names(tree) else list(children.values())
