# SPDX-License-Identifier: AGPL-3.0-or-later
"""Flattening of nested containers into a list of leaves and a structure, like ``torch.utils._pytree``, which many libraries import.

>>> leaves, spec = tree_flatten({"a": [1, 2], "b": 3})
>>> tree_unflatten([10 * leaf for leaf in leaves], spec)
{'a': [10, 20], 'b': 30}
"""
from __future__ import annotations

import collections
import dataclasses
import typing
from collections.abc import Callable, Iterable, Iterator

PyTree: typing.TypeAlias = typing.Any
Context: typing.TypeAlias = typing.Any
_Flatten = Callable[[PyTree], tuple[list[PyTree], Context]]
_Unflatten = Callable[[Iterable[PyTree], Context], PyTree]
_IsLeaf = typing.Optional[Callable[[PyTree], bool]]


class NodeDef(typing.NamedTuple):
    """How to take a type of container apart into children and a context, and how to put it together again."""

    type: object
    flatten_fn: _Flatten
    unflatten_fn: _Unflatten
    flatten_with_keys_fn: _Flatten | None


@dataclasses.dataclass(frozen=True)
class MappingKey:
    """The key of a child in a mapping."""

    key: object


SUPPORTED_NODES: dict[object, NodeDef] = {}


def register_pytree_node(cls: object, flatten_fn: _Flatten, unflatten_fn: _Unflatten, *, serialized_type_name: str | None = None,
                         to_dumpable_context: object = None, from_dumpable_context: object = None,
                         flatten_with_keys_fn: _Flatten | None = None) -> None:
    """Make instances of exactly this class containers. The options for serialization serve only ``torch.export``, which is absent."""
    if cls in SUPPORTED_NODES:
        raise ValueError(f"cls: {cls} is already registered as pytree node")
    SUPPORTED_NODES[cls] = NodeDef(cls, flatten_fn, unflatten_fn, flatten_with_keys_fn)


def _dict_flatten(d: dict[object, PyTree]) -> tuple[list[PyTree], Context]:
    return list(d.values()), list(d)


def _dict_flatten_with_keys(d: dict[object, PyTree]) -> tuple[list[PyTree], Context]:
    return [(MappingKey(key), value) for key, value in d.items()], list(d)


def _dict_unflatten(values: Iterable[PyTree], context: Context) -> dict[object, PyTree]:
    return dict(zip(context, values, strict=True))


register_pytree_node(tuple, lambda node: (list(node), None), lambda values, _: tuple(values))
register_pytree_node(list, lambda node: (list(node), None), lambda values, _: list(values))
register_pytree_node(dict, _dict_flatten, _dict_unflatten, flatten_with_keys_fn=_dict_flatten_with_keys)
register_pytree_node(collections.namedtuple, lambda node: (list(node), type(node)), lambda values, cls: cls(*values))
register_pytree_node(collections.deque, lambda node: (list(node), node.maxlen), collections.deque)
register_pytree_node(collections.OrderedDict, _dict_flatten, lambda values, keys: collections.OrderedDict(_dict_unflatten(values, keys)))
register_pytree_node(collections.defaultdict, lambda node: (list(node.values()), [node.default_factory, list(node)]),
                     lambda values, context: collections.defaultdict(context[0], _dict_unflatten(values, context[1])))


def _get_node_type(tree: PyTree) -> object:
    """All named tuples share one entry, unless their class has its own."""
    is_named = isinstance(tree, tuple) and hasattr(tree, "_fields") and type(tree) not in SUPPORTED_NODES
    return collections.namedtuple if is_named else type(tree)


def tree_is_leaf(tree: PyTree, is_leaf: _IsLeaf = None) -> bool:
    """Return whether `tree` is not a registered container, or `is_leaf` accepts it."""
    return (is_leaf is not None and is_leaf(tree)) or _get_node_type(tree) not in SUPPORTED_NODES


_is_leaf = tree_is_leaf


@dataclasses.dataclass
class TreeSpec:
    """The structure of a tree without its leaves. The `type` of a leaf is None."""

    type: object
    context: Context
    children_specs: list[TreeSpec]

    def __post_init__(self) -> None:
        self.num_children = len(self.children_specs)
        self.num_leaves: int = 1 if self.is_leaf() else sum(child.num_leaves for child in self.children_specs)

    def is_leaf(self) -> bool:
        """Return whether this is the structure of a single leaf."""
        return self.type is None

    def flatten_up_to(self, tree: PyTree) -> list[PyTree]:
        """Return the parts of `tree` that are where this structure has leaves. Raises ValueError if `tree` lacks this structure."""
        if self.is_leaf():
            return [tree]
        if self.type is dict and type(tree) is dict and set(tree) == set(self.context):
            tree = {key: tree[key] for key in self.context}
        children, context = SUPPORTED_NODES[self.type].flatten_fn(tree) if _get_node_type(tree) is self.type else (None, None)
        if children is None or len(children) != self.num_children or context != self.context:
            raise ValueError(f"tree: a {type(tree).__name__} differs in its type, length or keys from the same node of the first tree")
        return [part for spec, child in zip(self.children_specs, children, strict=True) for part in spec.flatten_up_to(child)]

    def unflatten(self, leaves: Iterable[PyTree]) -> PyTree:
        """Return the tree with this structure and these leaves. Raises ValueError for a wrong number of them."""
        given = list(leaves)
        if len(given) != self.num_leaves:
            raise ValueError(f"leaves: has {len(given)} items, but the structure has {self.num_leaves} leaves")
        return self._build(iter(given))

    def _build(self, leaves: Iterator[PyTree]) -> PyTree:
        if self.is_leaf():
            return next(leaves)
        return SUPPORTED_NODES[self.type].unflatten_fn([child._build(leaves) for child in self.children_specs], self.context)


class _LeafSpecType(type):
    def __call__(cls) -> TreeSpec:
        return TreeSpec(None, None, [])

    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, TreeSpec) and instance.is_leaf()


class LeafSpec(metaclass=_LeafSpecType):
    """The structure of a single leaf, which is a ``TreeSpec``."""


def _collect(node: PyTree, leaves: list[PyTree], is_leaf: _IsLeaf) -> TreeSpec:
    if tree_is_leaf(node, is_leaf):
        leaves.append(node)
        return TreeSpec(None, None, [])
    children, context = SUPPORTED_NODES[_get_node_type(node)].flatten_fn(node)
    return TreeSpec(_get_node_type(node), context, [_collect(child, leaves, is_leaf) for child in children])


def tree_flatten(tree: PyTree, is_leaf: _IsLeaf = None) -> tuple[list[PyTree], TreeSpec]:
    """Return the leaves of `tree`, depth first, and its structure."""
    leaves: list[PyTree] = []
    return leaves, _collect(tree, leaves, is_leaf)


def tree_unflatten(leaves: Iterable[PyTree], treespec: TreeSpec) -> PyTree:
    """The inverse of ``tree_flatten``."""
    return treespec.unflatten(leaves)


def tree_leaves(tree: PyTree, is_leaf: _IsLeaf = None) -> list[PyTree]:
    """Return the leaves of `tree`, depth first."""
    return tree_flatten(tree, is_leaf)[0]


def tree_structure(tree: PyTree, is_leaf: _IsLeaf = None) -> TreeSpec:
    """Return the structure of `tree`."""
    return tree_flatten(tree, is_leaf)[1]


def tree_map(func: Callable[..., PyTree], tree: PyTree, *rests: PyTree, is_leaf: _IsLeaf = None) -> PyTree:
    """Return a tree with `func` of each leaf. Further trees of the same structure give further arguments."""
    leaves, spec = tree_flatten(tree, is_leaf)
    return spec.unflatten(map(func, leaves, *map(spec.flatten_up_to, rests)))


def tree_map_only(types: type | tuple[type, ...] | Callable[[PyTree], bool], func: Callable[[PyTree], PyTree], tree: PyTree,
                  is_leaf: _IsLeaf = None) -> PyTree:
    """Like ``tree_map``, for the leaves that have one of the types or satisfy a predicate. The others stay."""
    def is_chosen(leaf: PyTree) -> bool:
        return types(leaf) if callable(types) and not isinstance(types, type) else isinstance(leaf, types)

    return tree_map(lambda leaf: func(leaf) if is_chosen(leaf) else leaf, tree, is_leaf=is_leaf)
