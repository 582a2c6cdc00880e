# SPDX-License-Identifier: AGPL-3.0-or-later
"""Where a module keeps its parameters, buffers and submodules, and how attribute access finds them.

As in PyTorch, they are the entries of the dicts ``_parameters``, ``_buffers`` and ``_modules``, which other code may edit directly. Earlier
releases kept them in ``__dict__``, which allowed three things that PyTorch does not. They still work:

- A module need not call ``Module.__init__``. The dicts are created on first use, and adopt whatever an old pickle put in ``__dict__``.
- A member may have the name of a class attribute. It is then in ``__dict__`` too, because ``__getattr__`` would never be called.
- Any value may be assigned to the name of a member. It becomes a plain attribute, and None keeps the member's position in its dict.
"""
from __future__ import annotations

import collections
import typing

from .._tensor.sparse import SparseTensor
from .._tensor.tensor import Tensor
from .parameter import Buffer, Parameter

if typing.TYPE_CHECKING:
    from .module import Module

_REGISTRIES = ("_parameters", "_buffers", "_modules")
_HOOK_TABLES = ("_forward_pre_hooks", "_forward_pre_hooks_with_kwargs", "_forward_hooks", "_forward_hooks_with_kwargs",
                "_forward_hooks_always_called", "_backward_pre_hooks", "_backward_hooks", "_state_dict_pre_hooks", "_state_dict_hooks",
                "_load_state_dict_pre_hooks", "_load_state_dict_post_hooks")
_CONTAINERS: typing.Dict[str, type] = {**dict.fromkeys(_REGISTRIES, dict), "_non_persistent_buffers_set": set,
                                       **dict.fromkeys(_HOOK_TABLES, collections.OrderedDict)}
_ABSENT: typing.Any = object()


class _Member:
    """A parameter or buffer of the layer, or None if it has none of this name."""

    def __init__(self, default: typing.Any) -> None:
        self._default = default

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, module: typing.Optional[Registry], owner: type) -> typing.Any:
        if module is None:
            return self
        if self._name in (parameters := module._parameters):
            return parameters[self._name]
        for registry in module._buffers, module._modules:
            if self._name in registry:
                return registry[self._name]
        if self._default is _ABSENT:
            raise AttributeError(f"{owner.__name__!r} object has no attribute {self._name!r}")
        return self._default


def member(default: typing.Any = _ABSENT) -> typing.Any:
    """Declare a parameter or buffer in a class body. Reading it is then faster than through ``__getattr__``, and it can have a default."""
    return _Member(default)


class _FormerName(property):
    """An attribute's former name. A subclass can still use that name for a submodule or tensor of its own."""


def _former_name(old: str, new: str) -> property:
    def read(module: Registry) -> typing.Any:
        return vars(module)[old] if old in vars(module) else getattr(module, new)

    def write(module: Registry, value: typing.Any) -> None:
        vars(module)[old if old in vars(module) or isinstance(value, (Registry, Tensor)) else new] = value

    return _FormerName(read, write, doc=f"The former name of ``{new}``.")


class Registry:
    """The lowest base class of Module."""

    _parameters: typing.Dict[str, typing.Optional[Tensor]]
    _buffers: typing.Dict[str, typing.Optional[Tensor]]
    _modules: typing.Dict[str, typing.Any]
    _non_persistent_buffers_set: typing.Set[str]
    _renamed: typing.Dict[str, str] = {}  # former names of attributes, which code and pickles may still use

    def __init_subclass__(cls, **options: typing.Any) -> None:
        super().__init_subclass__(**options)
        for old, new in vars(cls).get("_renamed", {}).items():
            setattr(cls, old, _former_name(old, new))

    def _create_containers(self) -> None:
        """Create the containers that are missing. The first time, register the members that are in ``__dict__``."""
        own = vars(self)
        is_new = "_parameters" not in own
        is_saved = own.pop("_buffers", {}) if is_new else {}  # earlier releases mapped a buffer's name to this flag
        attributes = list(own.items()) if is_new else []
        own.update({name: container() for name, container in _CONTAINERS.items() if name not in own})
        for name, value in attributes:
            if isinstance(value, (Parameter, Registry)):
                self._register("_modules" if isinstance(value, Registry) else "_parameters", name, value)
            elif name in is_saved:
                Registry.register_buffer(self, name, value, is_saved[name] is not False)

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        own, renamed = vars(self), {old: new for old, new in self._renamed.items() if new not in state}
        if "_parameters" not in state:
            own.pop("_parameters", None)
        # Without copies of the containers, assigning to the result of copy.copy would change the original.
        own.update({renamed.get(name, name): value.copy() if name in _CONTAINERS else value for name, value in state.items()})
        self._create_containers()

    def __getattr__(self, name: str) -> typing.Any:
        if name in _CONTAINERS:
            self._create_containers()
            return vars(self)[name]
        if name in (modules := self._modules):
            return modules[name]
        for registry in self._parameters, self._buffers:
            if name in registry:
                return registry[name]
        return object.__getattribute__(self, name)  # raises the original error, which may come from inside a property

    def __setattr__(self, name: str, value: typing.Any) -> None:
        declared = getattr(type(self), name, None)
        if name in _CONTAINERS:
            self._create_containers()
            vars(self)[name] = value
        elif type(declared) is not _FormerName and hasattr(declared, "__set__") and getattr(declared, "fset", True):
            object.__setattr__(self, name, value)
        elif isinstance(value, Parameter):
            self.register_parameter(name, value)
        elif isinstance(value, Registry):
            self._register("_modules", name, value)
        elif isinstance(value, Buffer):
            self.register_buffer(name, typing.cast(Tensor, value), vars(value)["persistent"])
        elif name in self._buffers and isinstance(value, SparseTensor):
            self.register_buffer(name, typing.cast(Tensor, value))
        elif name in self._buffers and isinstance(value, Tensor):
            self._register("_buffers", name, value)
        else:
            holder = self._holder_of(name)
            if holder is not None:
                self._register(holder, name, None)
            if holder is None or value is not None:
                object.__setattr__(self, name, value)

    def __delattr__(self, name: str) -> None:
        holder = self._holder_of(name)
        if holder is None:
            object.__delattr__(self, name)
            return
        del vars(self)[holder][name]
        vars(self).pop(name, None)
        self._non_persistent_buffers_set.discard(name)

    def __dir__(self) -> typing.List[str]:
        names = {*super().__dir__(), *self._parameters, *self._buffers, *self._modules}
        return sorted(name for name in names if not name[:1].isdigit())

    def _holder_of(self, name: str) -> typing.Optional[str]:
        """Return the name of the dict that has a member."""
        if name in self._parameters:
            return "_parameters"
        return "_buffers" if name in self._buffers else "_modules" if name in self._modules else None

    def _register(self, holder: str, name: str, value: typing.Any) -> None:
        """Store a member in the dict called `holder`, in place of any other attribute of that name."""
        if not isinstance(name, str):
            raise TypeError(f"name: expected a string, but got {type(name).__name__}")
        if self._holder_of(name) not in (None, holder):
            Registry.__delattr__(self, name)
        own, declared = vars(self), getattr(type(self), name, _ABSENT)
        own[holder][name] = value
        if declared is _ABSENT or type(declared) in (property, _Member):
            own.pop(name, None)
        else:
            own[name] = value

    def register_parameter(self, name: str, param: typing.Optional[Tensor]) -> None:
        """Add a ``Parameter``, or None, as the attribute `name`."""
        if param is None or isinstance(param, Parameter):
            self._register("_parameters", name, param)
        else:
            setattr(self, name, param)

    def register_buffer(self, name: str, tensor: typing.Optional[Tensor], persistent: bool = True) -> None:
        """Add a tensor attribute that is not trained. It is part of ``state_dict`` unless it is sparse or `persistent` is False."""
        is_tensor, persistent = isinstance(tensor, (Tensor, SparseTensor)), persistent and not isinstance(tensor, SparseTensor)
        self._register("_buffers", name, tensor if is_tensor else None)
        (self._non_persistent_buffers_set.discard if persistent else self._non_persistent_buffers_set.add)(name)
        if not is_tensor:
            setattr(self, name, tensor)

    def add_module(self, name: str, module: typing.Optional[Module]) -> None:
        """Add a submodule, or None, as the attribute `name`."""
        if module is None or isinstance(module, Registry):
            self._register("_modules", name, module)
        else:
            setattr(self, name, module)

    def register_module(self, name: str, module: typing.Optional[Module]) -> None:
        """An alias of ``add_module``."""
        self.add_module(name, module)

    def _submodules(self) -> typing.List[typing.Tuple[str, Module]]:
        """Return the direct submodules under all of their names."""
        return [(name, module) for name, module in self._modules.items() if module is not None]
