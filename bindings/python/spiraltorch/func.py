# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calling a module with other parameters, like ``torch.func.functional_call``. For derivatives, use ``autograd``.

>>> import spiraltorch as st
>>> layer = st.nn.Linear(2, 1)
>>> st.func.functional_call(layer, {"weight": st.ones(1, 2), "bias": st.zeros(1)}, st.tensor([[3.0, 4.0]])).tolist()
[[7.0]]
"""
from __future__ import annotations

import collections.abc
import typing
import warnings

from ._tensor.sparse import SparseTensor
from ._tensor.tensor import Tensor
from .nn._registry import holder_of, store_member
from .nn.module import Module

__all__ = ["functional_call"]

_Tensors = typing.Mapping[str, Tensor | None]


class _Slot(typing.NamedTuple):
    """An attribute of a module, with its value before the call."""

    owner: Module
    attribute: str
    original: typing.Any  # a dense or sparse tensor, or None
    is_plain: bool  # whether it is an ordinary attribute, and neither a parameter nor a buffer

    def store(self, tensor: Tensor | None) -> None:
        """Set the attribute. A parameter stays registered, although `tensor` is no ``Parameter``."""
        holder = None if self.is_plain else holder_of(self.owner, self.attribute)
        if holder is None:
            vars(self.owner)[self.attribute] = tensor
        else:
            store_member(self.owner, holder, self.attribute, tensor)


def _slots(module: Module) -> dict[str, _Slot]:
    """Return the attributes that hold a tensor or None, under each of their dotted names."""
    slots = {}
    for prefix, owner in module.named_modules(remove_duplicate=False):
        members = {**owner._parameters, **owner._buffers}
        for name, value in {**members, **vars(owner)}.items():
            if value is None or isinstance(value, (Tensor, SparseTensor)):
                slots[f"{prefix}.{name}" if prefix else name] = _Slot(owner, name, value, name not in members or value is not members[name])
    return slots


def _type_name(value: object) -> str:
    """Return the qualified name of the type, which tells PyTorch's classes from those of the same name here."""
    return f"{type(value).__module__}.{type(value).__name__}".removeprefix("builtins.")


def _merged(dicts: _Tensors | typing.Sequence[_Tensors]) -> dict[str, Tensor | None]:
    merged: dict[str, Tensor | None] = {}
    for each in dicts if isinstance(dicts, collections.abc.Sequence) else [dicts]:
        if not isinstance(each, collections.abc.Mapping):
            raise TypeError(f"parameter_and_buffer_dicts: expected a dict or a sequence of dicts, but got {type(each).__name__}")
        for name, value in each.items():
            if value is not None and not isinstance(value, (Tensor, SparseTensor)):
                raise TypeError(f"parameter_and_buffer_dicts: {name!r} is {_type_name(value)}; expected a spiraltorch tensor")
            if name in merged:
                raise ValueError(f"parameter_and_buffer_dicts: {name!r} is in more than one dict; give it once")
            merged[name] = value
    return merged


def _tied(given: _Tensors, slots: typing.Mapping[str, _Slot]) -> dict[str, Tensor | None]:
    """Return `given` with the other names of each tensor that it replaces."""
    first_names: dict[int, str] = {}
    for name in given:
        if name in slots and slots[name].original is not None:
            first = first_names.setdefault(id(slots[name].original), name)
            if given[first] is not given[name]:
                raise ValueError(f"parameter_and_buffer_dicts: {first!r} and {name!r} are tied, but got different tensors; give one of "
                                 "them, or pass tie_weights=False")
    return {**given, **{name: given[first_names[id(slot.original)]] for name, slot in slots.items() if id(slot.original) in first_names}}


def _check_names(given: _Tensors, slots: typing.Mapping[str, _Slot], strict: bool) -> None:
    unexpected = [name for name in given if name not in slots]
    missing = [name for name, slot in slots.items() if name not in given and isinstance(slot.original, Tensor) and not slot.is_plain]
    if strict and (missing or unexpected):
        raise RuntimeError(f"parameter_and_buffer_dicts: the names differ from the module's (missing: {missing}, unexpected: {unexpected})")
    if unexpected:
        warnings.warn(f"parameter_and_buffer_dicts: the module has no tensors named {unexpected}; they are not used", stacklevel=3)


def functional_call(module: Module, parameter_and_buffer_dicts: _Tensors | typing.Sequence[_Tensors], args: object = None,
                    kwargs: typing.Mapping[str, typing.Any] | None = None, *, tie_weights: bool = True, strict: bool = False) -> typing.Any:
    """Return ``module(*args, **kwargs)``, computed with the given tensors in place of the module's parameters and buffers.

    `parameter_and_buffer_dicts` is a dict by dotted name, or a sequence of such dicts. Gradients flow to its tensors, which may be results
    of other operations. In-place updates, such as those of running statistics, change them too. `args` is a tuple, or a single argument.

    With `tie_weights`, a tensor that has several names is replaced under all of them. A name that the module lacks causes a warning. With
    `strict`, it raises RuntimeError, and so does a parameter or dense buffer that is not given.

    The module is modified during the call, so other threads must not use it. It is restored afterward, also after an error.
    """
    if not isinstance(module, Module):
        raise TypeError(f"module: expected a spiraltorch.nn.Module, but got {_type_name(module)}")
    given, slots = _merged(parameter_and_buffer_dicts), _slots(module)
    given = _tied(given, slots) if tie_weights else given
    _check_names(given, slots, strict)
    used = {name: tensor for name, tensor in given.items() if name in slots}
    try:
        for name, tensor in used.items():
            slots[name].store(tensor)
        result = module(*(() if args is None else args if isinstance(args, tuple) else (args,)), **(kwargs or {}))
        if isinstance(parameter_and_buffer_dicts, dict):  # as in PyTorch, it receives the buffers that the module has reassigned
            for name in used.keys() & parameter_and_buffer_dicts.keys():
                if slots[name].attribute not in slots[name].owner._parameters:
                    parameter_and_buffer_dicts[name] = getattr(slots[name].owner, slots[name].attribute)
        return result
    finally:
        for name in used:
            slots[name].store(slots[name].original)
