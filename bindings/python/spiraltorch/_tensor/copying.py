# SPDX-License-Identifier: AGPL-3.0-or-later
"""What ``pickle`` and ``copy`` keep of a tensor besides its elements: its class, attributes, gradient and shared memory."""
from __future__ import annotations

import copy
import sys
import typing

from .._core.errors import DtypeError
from .ops import Tensor

Memo = dict[object, typing.Any]
_INTERNAL = ("_is_parameter", "_is_derived", "_successor")


def is_internal(name: str) -> bool:
    """Return whether a tensor's attribute of this name belongs to this package."""
    return name in _INTERNAL or name.startswith("_st_")


def attributes_of(x: Tensor) -> dict[str, object]:
    """Return the attributes that the program has set."""
    return {name: value for name, value in vars(x).items() if not is_internal(name)}


def overrides(cls: type, method: str) -> bool:
    """Return whether a subclass of Tensor has its own ``__getstate__`` or ``__setstate__``."""
    return getattr(cls, method, None) is not getattr(object, method, None)


def uses_state_methods(cls: type) -> bool:
    """Return whether ``pickle`` and ``copy`` call the ``__getstate__`` or ``__setstate__`` of a subclass."""
    return overrides(cls, "__getstate__") or overrides(cls, "__setstate__")


def state_of(x: typing.Any) -> typing.Any:
    """Return the result of a subclass's ``__getstate__``, or else the attributes."""
    if not overrides(type(x), "__getstate__"):
        return attributes_of(x)
    state = x.__getstate__()
    if type(state) is dict:
        return {name: value for name, value in state.items() if not (isinstance(name, str) and is_internal(name))}
    return state


def attribute_dicts(state: typing.Any) -> list[typing.Any]:
    """Return the dicts of a state in pickle's default form: None, a dict, or a pair of these for ``__dict__`` and ``__slots__``."""
    return [each for each in (state if type(state) is tuple and len(state) == 2 else (state,)) if each is not None]


def set_state(x: typing.Any, state: typing.Any) -> None:
    """Pass a state to a subclass's ``__setstate__``, or else set it as attributes."""
    if overrides(type(x), "__setstate__"):
        x.__setstate__(state)
        return
    for attributes in attribute_dicts(state):
        vars(x).update(attributes)


def layout_of(x: Tensor) -> tuple[object, ...]:
    """Return a key that is equal for two existing tensors if they are the same view of the same memory."""
    return x._device, x._kind, x._storage_span, x._storage_offset, x._shape, x._strides


def check_copyable(x: Tensor) -> None:
    """Raise an error for a tensor that would lose its computation graph."""
    if x.requires_grad and not x.is_leaf and not x._is_derived:
        raise DtypeError("a tensor with a computation graph cannot be copied or pickled; use x.detach()")


def can_name(cls: type) -> bool:
    """Return whether pickle can find this class by its name."""
    named: object = sys.modules.get(cls.__module__)
    for name in cls.__qualname__.split("."):
        named = getattr(named, name, None)
    return named is cls


def pickled_state(x: Tensor, plain: type) -> object:
    """Return the state for a `plain` tensor or parameter that ``__reduce__`` creates. A class that pickle cannot name is left out."""
    cls, attributes = type(x), attributes_of(x) or None
    return (attributes, {"__class__": cls}) if cls not in (plain, x._parameter_types.get(plain)) and can_name(cls) else attributes


def _clone(x: Tensor) -> Tensor:
    """A GPU may have no kernel for the dtype, and copying must not count as a fallback."""
    return x.clone() if x.is_cpu or x.is_meta else x.cpu().to(x.device)


def _copy_elements(x: Tensor, memo: Memo) -> Tensor:
    """Tensors of one dtype that share memory get copies that do. As in PyTorch, a parameter gets only its own elements."""
    if x.is_meta or x._is_parameter or not x.numel() or min(x._strides, default=0) < 0:
        return _clone(x.data)
    key = (x._device, x._kind, x._storage_span)
    if key not in memo:
        memo[key] = _clone(x.data._as_strided((x._storage_span[1] // x.itemsize,), (1,), 0))
    storage: Tensor = memo[key]
    return storage._as_strided(x._shape, x._strides, x._storage_offset).data


def shallow_copy(x: Tensor) -> Tensor:
    """Implement ``__copy__``: the result shares the memory of x, but has no gradient."""
    check_copyable(x)
    result = x._share().requires_grad_(x.requires_grad)
    result.__class__ = type(x)
    if x._is_parameter:
        result._is_parameter = True
    if uses_state_methods(type(x)):
        set_state(result, state_of(x))
    else:
        vars(result).update(attributes_of(x))
    return result


def deep_copy(x: Tensor, memo: Memo) -> Tensor:
    """Implement ``__deepcopy__``."""
    check_copyable(x)
    result = memo[id(x)] = _copy_elements(x, memo).requires_grad_(x.requires_grad)
    result.__class__ = type(x)
    if x._is_parameter:
        result._is_parameter = True
    elif x.requires_grad and x.is_leaf and (gradient := x.grad) is not None:
        result.grad = gradient.data.clone()
    for name, value in attributes_of(x).items():
        known = len(memo)
        try:
            vars(result)[name] = copy.deepcopy(value, memo)  # type: ignore[arg-type] # other keys than ids are allowed
        except Exception:  # __reduce__ may raise anything
            if not x._is_parameter:  # PyTorch copies no attribute of a parameter, so none may cause an error
                raise
            while len(memo) > known:  # the unfinished copies
                memo.popitem()
    return result
