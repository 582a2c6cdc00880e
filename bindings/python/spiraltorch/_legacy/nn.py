# SPDX-License-Identifier: AGPL-3.0-or-later
"""Modules of earlier releases: their members, containers, default arguments and attributes."""
from __future__ import annotations

import typing
import weakref

from .._core.overrides import override, replace, replace_method
from .._tensor.legacy_args import legacy_order
from .._tensor.tensor import Tensor
from ..nn import _registry, containers, conv, module as _module
from ..nn._operators import attention, class_losses, normalization
from ..nn._operators.arguments import Sizes
from ..nn._registry import Registry, _Members
from ..nn._state_dict import Serializable, in_place_of
from ..nn.containers import ModuleDict, ModuleList, Sequential
from ..nn.module import Module
from ..nn.multihead import MultiheadAttention
from ..nn.parameter import is_lazy
from ..nn.pooling import _MaxPoolNd
from ..nn.utils import convert_parameters
from . import initializers  # noqa: F401

# ---- members ------------------------------------------------------------------------------------------------------------

replace(_module, "_initializing_class", lambda module, layer: layer)  # a subclass's reset_parameters is not called
replace(convert_parameters, "_give", lambda parameter, elements: parameter._write(Ellipsis, elements))
_state_dicts: weakref.WeakValueDictionary[int, dict[str, typing.Any]] = weakref.WeakValueDictionary()


@override(Serializable)
def _save_to_state_dict(self: Module, destination: dict[str, object], prefix: str, keep_vars: bool) -> None:
    _save_to_state_dict.__wrapped__(self, destination, prefix, True)
    if isinstance(destination, dict) and type(destination) is not dict:  # a plain dict has no weak references
        _state_dicts[id(destination)] = destination


@override(_module)
def _start_training(module: Module) -> None:
    """A mode that the class or the instance has already is kept."""
    if type(module).training is True:
        vars(module).setdefault("training", True)


@override(Module)
def _apply(self: Module, *args: object, **keywords: object) -> Module:
    """An existing state dict has the parameters themselves, but keeps their old elements if they change dtype."""
    is_outermost = _module._converted.get(None) is None
    entries = [(state, key, x) for state in _state_dicts.values() for key, x in state.items() if _is_parameter(x)] if is_outermost else []
    before = {id(x): (x, x._share()) for _, _, x in entries if not is_lazy(x)}
    result = _apply.__wrapped__(self, *args, **keywords)
    kept = {id(x): in_place_of(x, old) for x, old in before.values() if old.dtype is not x.dtype}
    for state, key, x in entries:
        if id(x) in kept:
            state[key] = kept[id(x)]
    return result


@override(_registry)
def adopt_edits(module: Registry) -> None:
    """Editing ``__dict__`` adds, replaces or removes members. ``checked`` has its keys and the ids of its values, without such edits."""
    modules, own = typing.cast(_Members, module._modules), module.__dict__
    if modules.checked == ([*own], [*map(id, own.values())]):
        return
    members = {**module._parameters, **module._buffers, **modules}
    for name in members.keys() - own.keys():
        Registry.__delattr__(module, name)
    for name, value in list(own.items()):
        is_edited = value is not members[name] if name in members else isinstance(value, Registry) or _is_parameter(value)
        if is_edited and name not in _registry._CONTAINERS:
            _registry._store_attribute(module, name, value)
    modules.checked = ([*own], [*map(id, own.values())])


def _is_parameter(value: object) -> bool:
    return isinstance(value, Tensor) and value._is_parameter


@override(_Members, "__setitem__")
def _set_member(self: _Members, name: str, value: object) -> None:
    attributes = self._attributes()
    if name not in attributes and (checked := getattr(attributes.get("_modules"), "checked", None)):
        checked[0].append(name)
        checked[1].append(id(value))
    if isinstance(value, Tensor):
        value._as_original()  # the last write to a buffer is not lost, even if nothing reads it
    _set_member.__wrapped__(self, name, value)


# ---- containers: None is no entry, and slices are numbered from 0 -------------------------------------------------------

replace(containers, "_is_entry", lambda module: module is not None)
replace(Sequential, "_st_fill", lambda self, modules: self.extend(modules))
replace_method(Sequential, "__getitem__", ModuleList.__getitem__)
override(ModuleDict, "keys")(lambda self: list(containers._entries(self)))


@override(containers)
def _entries(container: Module) -> dict[str, Module]:
    adopt_edits(container)
    return {name: module for name, module in container._modules.items() if module is not None}


# ---- layers -------------------------------------------------------------------------------------------------------------

replace(attention, "_first_position", lambda queries, keys: keys - queries)
replace(normalization, "_DEFAULT_EPSILON", 1e-6)
replace(class_losses, "_warn_of_negative_labels", lambda target, ignore_index: None)
replace(MultiheadAttention, "_st_needs_weights", False)
replace_method(MultiheadAttention, "__init__", legacy_order(4, "batch_first")(MultiheadAttention.__init__))
replace_method(MultiheadAttention, "forward", legacy_order(4, "attn_mask need_weights is_causal")(MultiheadAttention.forward))


@override(conv)
def _stored(dims: int, **sizes: Sizes | str) -> list[Sizes | str]:
    """2-D layers keep an integer for equal sizes."""
    return [conv._collapsed(each) if dims == 2 else each for each in _stored.__wrapped__(dims, **sizes)]


@override(_MaxPoolNd, "__init__")
def _create_pooling(self: _MaxPoolNd, kernel_size: Sizes, stride: Sizes | None = None, *args: object, **keywords: object) -> None:
    _create_pooling.__wrapped__(self, kernel_size, stride, *args, **keywords)
    vars(self).update(stride=stride, _st_is_stride_assigned=False)


@override(_MaxPoolNd, "__setattr__")
def _set_pooling_attribute(self: _MaxPoolNd, name: str, value: object) -> None:
    """A default stride of None is fixed when ``kernel_size`` is assigned. It still follows the former name, ``size``."""
    own = vars(self)
    is_assigned = own.get("_st_is_stride_assigned", own.get("_is_stride_assigned"))  # 0.3.0 pickled it without the prefix
    if name == "kernel_size" and own.get("stride", 0) is None and not is_assigned:
        self.stride = self.kernel_size
    elif name == "stride":
        own["_st_is_stride_assigned"] = True
    super(_MaxPoolNd, self).__setattr__(name, value)
