# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of all layers and models: parameters, buffers, submodules and checkpoints."""
from __future__ import annotations

import inspect
import os
import typing
import warnings

from .._core import placement, torch_mode
from .._core.devices import or_default
from .._core.dtypes import dtype_of
from .._core.masks import unmasked_array
from .._tensor.creation import zeros_like
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from .parameter import Parameter

__all__ = ["Module"]

_Named = typing.Iterator[typing.Tuple[str, Tensor]]
_State = typing.Mapping[str, typing.Any]
_Own = typing.TypeVar("_Own", bound="Module")
_EXTRA_STATE = "_extra_state"  # PyTorch's key for the result of get_extra_state


class MissingAndUnexpected(typing.NamedTuple):
    """The result of ``load_state_dict``: the keys that the state lacks, and the keys that the module does not have."""

    missing_keys: typing.List[str]
    unexpected_keys: typing.List[str]

    def __repr__(self) -> str:
        return f"missing: {self.missing_keys}, unexpected: {self.unexpected_keys}" if any(self) else "<All keys matched successfully>"


class _Visited:
    """A set of modules by identity: a subclass that defines __eq__ may be unhashable, or equal to another module."""

    def __init__(self) -> None:
        self._by_id: typing.Dict[int, Module] = {}

    def __contains__(self, module: Module) -> bool:
        return id(module) in self._by_id

    def add(self, module: Module) -> None:
        self._by_id[id(module)] = module


def _alias(old: str, new: str) -> property:
    """An attribute's former name. A subclass can still use that name for a submodule or tensor of its own."""
    def read(module: Module) -> typing.Any:
        return vars(module)[old] if old in vars(module) else getattr(module, new)

    def write(module: Module, value: typing.Any) -> None:
        vars(module)[old if old in vars(module) or isinstance(value, (Module, Tensor)) else new] = value

    return property(read, write, doc=f"The former name of ``{new}``.")


class Module:
    """The base class of layers and models, like ``torch.nn.Module``.

    Define ``forward`` in a subclass. Parameters and submodules are registered by assigning them to attributes. Forward and backward hooks
    are not supported.
    """

    training = True
    _renamed: typing.Dict[str, str] = {}  # former names of attributes, which code and pickles may still use

    def __init_subclass__(cls, **options: typing.Any) -> None:
        super().__init_subclass__(**options)
        for old, new in vars(cls).get("_renamed", {}).items():
            setattr(cls, old, _alias(old, new))

    def __init__(self) -> None:
        self._buffers: typing.Dict[str, typing.Any] = {}  # by name, whether it is saved

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        renamed = {old: new for old, new in self._renamed.items() if new not in state}
        vars(self).update({renamed.get(name, name): each for name, each in state.items()})

    def forward(self, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        """Run the forward pass. Each subclass defines this method, and calling the module calls it."""
        raise NotImplementedError(f"{type(self).__name__} has no forward")

    def __call__(self, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        return self.forward(*arguments, **words)

    def extra_repr(self) -> str:
        """Return the text that ``repr`` shows for this module's own settings."""
        return ""

    def __repr__(self) -> str:
        own, within = self.extra_repr(), [f"({name}): {each!r}" for name, each in self._within()]
        if not within and "\n" not in own:
            return f"{type(self).__name__}({own})"
        lines = "\n".join([own, *within] if own else within).replace("\n", "\n  ")
        return f"{type(self).__name__}(\n  {lines}\n)"

    # ---- parameters, buffers and submodules ----

    def register_buffer(self, name: str, tensor: typing.Optional[Tensor], persistent: bool = True) -> None:
        """Add a tensor attribute that is not trained. It is part of ``state_dict`` unless `persistent` is False."""
        self._buffers[name] = persistent
        setattr(self, name, tensor)

    def register_parameter(self, name: str, param: typing.Optional[Tensor]) -> None:
        """Add a ``Parameter``, or None, as the attribute `name`."""
        setattr(self, name, param)

    def add_module(self, name: str, module: typing.Optional["Module"]) -> None:
        """Add a submodule, or None, as the attribute `name`. ``register_module`` is an alias."""
        setattr(self, name, module)

    register_module = add_module

    def _within(self) -> typing.List[typing.Tuple[str, "Module"]]:
        return [(name, each) for name, each in vars(self).items() if isinstance(each, Module)]

    def named_children(self) -> typing.Iterator[typing.Tuple[str, "Module"]]:
        """Yield (name, module) for the direct submodules. A module with several names is yielded once."""
        seen = set()
        for name, each in self._within():
            if id(each) not in seen:
                seen.add(id(each))
                yield name, each

    def children(self) -> typing.Iterator["Module"]:
        """Yield each direct submodule once."""
        return (each for _, each in self.named_children())

    def named_modules(self, memo: typing.Optional[typing.Set["Module"]] = None, prefix: str = "",
                      remove_duplicate: bool = True) -> typing.Iterator[typing.Tuple[str, "Module"]]:
        """Yield (name, module) for this module and all descendants. Names are dotted paths, such as "layers.0".

        This module's own name is `prefix`. A shared module is yielded once, unless `remove_duplicate` is False.
        """
        seen: typing.Any = _Visited() if memo is None else memo
        if self in seen:
            return
        if remove_duplicate:
            seen.add(self)
        yield prefix, self
        for name, each in self._within():
            yield from each.named_modules(seen, f"{prefix}.{name}" if prefix else name, remove_duplicate)

    def modules(self) -> typing.Iterator["Module"]:
        """Yield this module and each of its descendants once."""
        return (each for _, each in self.named_modules())

    def _named(self, prefix: str, wanted: typing.Callable[["Module", str, Tensor], bool], recurse: bool = True) -> _Named:
        for name, each in vars(self).items():
            if isinstance(each, Tensor) and wanted(self, name, each):
                yield prefix + name, each
        for name, child in self._within() if recurse else ():
            yield from child._named(f"{prefix}{name}.", wanted)

    def named_parameters(self, prefix: str = "", recurse: bool = True) -> _Named:
        """Yield (name, parameter) pairs, including those of submodules if `recurse` is True. Shared ones appear once."""
        return _once(self._named(f"{prefix}." if prefix else "", _is_parameter, recurse))

    def parameters(self, recurse: bool = True) -> typing.Iterator[Tensor]:
        """Yield each parameter once, including those of submodules if `recurse` is True."""
        return (each for _, each in self.named_parameters("", recurse))

    def named_buffers(self, prefix: str = "", recurse: bool = True) -> _Named:
        """Yield (name, buffer) pairs, including those of submodules if `recurse` is True. Shared ones appear once."""
        return _once(self._named(f"{prefix}." if prefix else "", _is_buffer, recurse))

    def buffers(self, recurse: bool = True) -> typing.Iterator[Tensor]:
        """Yield each buffer once, including those of submodules if `recurse` is True."""
        return (each for _, each in self.named_buffers("", recurse))

    # ---- checkpoints ----

    def get_extra_state(self) -> typing.Any:
        """Override this and ``set_extra_state`` to put an object into ``state_dict``, under the key "_extra_state"."""
        raise NotImplementedError(f"{type(self).__name__} has no get_extra_state")

    def set_extra_state(self, state: typing.Any) -> None:
        """Override this to receive from ``load_state_dict`` what ``get_extra_state`` returned."""
        raise NotImplementedError(f"{type(self).__name__} has no set_extra_state")

    def state_dict(self, destination: typing.Optional[typing.Dict[str, Tensor]] = None, prefix: str = "",
                   keep_vars: bool = False) -> typing.Dict[str, Tensor]:
        """Return a dict of the parameters, persistent buffers and extra state. Each child's ``state_dict`` adds its entries.

        `destination` is a dict to fill, and `prefix` is prepended to every key. By default, the values are the parameters themselves. After
        ``as_torch()``, they are detached tensors that share the parameters' memory, unless `keep_vars` is True.
        """
        state = {} if destination is None else destination
        for name, each in self._named(prefix, _is_saved, recurse=False):
            state[name] = each.data if torch_mode.torch_meaning and not keep_vars else each
        if _overrides(self, "get_extra_state"):
            state[prefix + _EXTRA_STATE] = self.get_extra_state()
        _warn_of_hook(self, "_save_to_state_dict", "state_dict")
        for name, child in self._within():
            _add_child_state(child, state, f"{prefix}{name}.", keep_vars)
        return state

    def load_state_dict(self, state: typing.Mapping[str, Tensor], strict: bool = True, assign: bool = False) -> MissingAndUnexpected:
        """Copy parameters and buffers from `state` by name. Returns the missing and the unexpected keys.

        A shape mismatch raises ValueError before anything changes. So does a missing or unexpected key, unless `strict` is False.
        ``num_batches_tracked`` may always be missing, because models saved from C do not have it.

        With `assign`, the module shares the memory of the given tensors instead of copying them. This replaces its parameters with new
        objects, so create the optimizer afterward.

        A child that overrides both ``state_dict`` and ``load_state_dict`` loads its own entries, after all others have been checked.
        ``set_extra_state`` is called last. Missing extra state, as in older checkpoints, is only a warning, even if `strict` is True.
        """
        if isinstance(state, (str, os.PathLike)):
            raise TypeError(f"state: is a path; give load({os.fspath(state)!r})")
        delegated = list(_self_loading_children(self, state, ""))
        prefixes = tuple(prefix for prefix, _, _ in delegated)
        modules = _without(dict(_prefixed_modules(self, "")), prefixes)
        extras = {prefix + _EXTRA_STATE: each for prefix, each in modules.items()
                  if _overrides(each, "get_extra_state") or _overrides(each, "set_extra_state")}
        state, tensors = _without(state, prefixes), _without(dict(self._named("", _is_saved)), prefixes)
        is_customized = any(_overrides(each, "state_dict") for each in modules.values())
        saved = _without(self.state_dict(), prefixes) if is_customized else tensors
        saved = {name: each for name, each in saved.items() if name not in extras}
        own = {**saved, **tensors}  # an override may save copies, and writing to those would change nothing
        missing = _missing(saved, state) if _missing(tensors, state) else []  # all parameters and buffers are always enough
        passed = MissingAndUnexpected(missing, [name for name in state if name not in own and name not in extras])
        if strict and any(passed):
            raise ValueError(f"{[*passed[0], *passed[1]][0]}: is not in the {'state' if passed.missing_keys else 'module'}")
        given = {name: each for name, each in own.items() if name in state and isinstance(each, Tensor)}
        for name, each in given.items():
            if tuple(each.shape) != tuple(state[name].shape):
                raise ValueError(f"{name}: has shape {tuple(state[name].shape)}; the module's is {tuple(each.shape)}")
        for module in modules.values():
            _warn_of_hook(module, "_load_from_state_dict", "load_state_dict")
        for prefix, child, entries in delegated:
            result = child.load_state_dict(entries, **_accepted(child.load_state_dict, strict=strict, assign=assign))
            for names, more in zip(passed, result or (), strict=False):
                names.extend(prefix + name for name in more)
        if assign:
            self._exchange({id(each): _in_place_of(each, state[name]) for name, each in given.items() if name in tensors})
        for name, each in given.items():
            if not (assign and name in tensors):
                source = state[name]
                each._write(Ellipsis, source.data if isinstance(source, Tensor) else unmasked_array(source, "state"))
        passed.missing_keys.extend(_load_extra_state(extras, state, strict))
        return passed

    def _exchange(self, new: typing.Mapping[int, Tensor]) -> None:
        """Replace each tensor whose id is a key of `new`. The caller must keep the old tensors alive, so that ids stay unique."""
        for module in self.modules():
            for name, each in list(vars(module).items()):
                if id(each) in new and (_is_parameter(module, name, each) or _is_buffer(module, name, each)):
                    setattr(module, name, new[id(each)])

    # ---- modes and conversions ----

    def train(self: _Own, mode: bool = True) -> _Own:
        """Put this module and its descendants in training mode, or in evaluation mode if `mode` is False. Returns this module."""
        self.training = mode
        for each in self.children():
            each.train(mode)
        return self

    def eval(self: _Own) -> _Own:
        """Put this module and its descendants in evaluation mode, which affects dropout and batch norm. Returns this module."""
        return self.train(False)

    def requires_grad_(self: _Own, requires_grad: bool = True) -> _Own:
        """Set ``requires_grad`` of all parameters, and return this module."""
        for each in self.parameters():
            each.requires_grad_(requires_grad)
        return self

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Set the gradients of all parameters to None. If `set_to_none` is False, set existing gradients to zeros instead."""
        for each in self.parameters():
            each.grad = None if set_to_none or each.grad is None else zeros_like(each)

    def apply(self: _Own, function: typing.Callable[["Module"], typing.Any]) -> _Own:
        """Call `function` on every descendant and then on this module, children before their parent. Returns this module."""
        for each in self.children():
            each.apply(function)
        function(self)
        return self

    def to(self: _Own, *given: typing.Any, device: typing.Any = None, dtype: typing.Any = None, non_blocking: bool = False) -> _Own:
        """Move the parameters and buffers to a device, convert the floating-point ones to a dtype, or both. Returns this module.

        Parameters that only move stay the same objects. Unlike in PyTorch, converted ones are new objects. Existing optimizers switch to
        them automatically. An unknown device raises ValueError.
        """
        for each in given:
            if isinstance(each, Tensor):
                device, dtype = each.device, each.dtype
            elif isinstance(each, str) or type(each) is int:
                device = each
            elif each is not None and not isinstance(each, bool):
                dtype = each
        kind = dtype_of(dtype)
        if kind is not None and not kind.is_floating_point:
            raise TypeError(f"dtype: {kind}; parameters have float32 or float64")
        placement.resolve(device)
        if kind is not None or device is not None:
            self._apply(lambda x: x.to(device=device, dtype=kind if x.dtype.is_floating_point else None))
        return self

    def _apply(self: _Own, fn: typing.Callable[[Tensor], Tensor], recurse: bool = True) -> _Own:
        """Replace the elements of each parameter and buffer with ``fn`` of them. A subclass can override this to convert other tensors."""
        for child in _outermost_overriding(self, "_apply") if recurse else ():
            child._apply(fn)
        replaced = []
        for each in (*self.parameters(recurse), *self.buffers(recurse)):
            new = fn(old := each.data)
            if new.dtype is not old.dtype or new.shape != old.shape:
                each._successor = _in_place_of(each, new)
                replaced.append(each)
            elif new is not old:
                each.data = new
        self._exchange({id(each): typing.cast(Tensor, each._successor) for each in replaced})
        return self

    def cpu(self: _Own) -> _Own:
        """Move the parameters and buffers to the CPU, and return this module."""
        return self.to("cpu")

    def _place(self, device: typing.Any) -> None:
        """Move a new layer to the `device` that its constructor was given, or else to the default device."""
        self.to(or_default(device))

    def cuda(self: _Own, device: typing.Any = None) -> _Own:
        """Move the parameters and buffers to a CUDA device, and return this module. Raises ValueError if there is no such device."""
        return self.to("cuda" if device is None else device)

    def float(self: _Own) -> _Own:
        """Convert the floating-point parameters and buffers to float32, and return this module."""
        return self.to(dtype="float32")

    def double(self: _Own) -> _Own:
        """Convert the floating-point parameters and buffers to float64, and return this module."""
        return self.to(dtype="float64")

    def half(self: _Own) -> _Own:
        """Convert the floating-point parameters and buffers to float16, and return this module."""
        return self.to(dtype="float16")

    def bfloat16(self: _Own) -> _Own:
        """Convert the floating-point parameters and buffers to bfloat16, and return this module."""
        return self.to(dtype="bfloat16")


def _overrides(module: Module, method: str) -> bool:
    return getattr(getattr(module, method), "__func__", None) is not getattr(Module, method)


def _outermost_overriding(module: Module, method: str) -> typing.Iterator[Module]:
    for child in module.children():
        yield from [child] if _overrides(child, method) else _outermost_overriding(child, method)


def _prefixed_modules(module: Module, prefix: str) -> typing.Iterator[typing.Tuple[str, Module]]:
    """Yield a module and its descendants with every prefix that they have in a state_dict."""
    yield prefix, module
    for name, child in module._within():
        yield from _prefixed_modules(child, f"{prefix}{name}.")


def _warn_of_hook(module: Module, hook: str, method: str) -> None:
    """Warn if a module defines one of PyTorch's private serialization methods."""
    if hasattr(type(module), hook):
        warnings.warn(f"{type(module).__name__}.{hook} is not called; override {method}, or use get_extra_state and set_extra_state",
                      stacklevel=3)


def _load_extra_state(modules: typing.Mapping[str, Module], state: _State, strict: bool) -> typing.List[str]:
    """Call set_extra_state of the modules, which are given by their key in `state`. Returns the missing keys."""
    missing = []
    for name, module in modules.items():
        if not _overrides(module, "set_extra_state"):
            continue
        if name in state:
            module.set_extra_state(state[name])
            continue
        missing.append(name)
        if strict:
            warnings.warn(f"{name}: is not in the state, so {type(module).__name__} keeps its current extra state", stacklevel=3)
    return missing


def _accepted(method: typing.Callable[..., typing.Any], **keywords: typing.Any) -> typing.Dict[str, typing.Any]:
    """Return the keyword arguments that an overriding method has parameters for."""
    parameters = inspect.signature(method).parameters
    takes_all = any(each.kind is each.VAR_KEYWORD for each in parameters.values())
    return {name: value for name, value in keywords.items() if takes_all or name in parameters}


def _add_child_state(child: Module, state: typing.Dict[str, Tensor], prefix: str, keep_vars: bool) -> None:
    """Add a child's entries to `state`. An override may fill `destination`, as in PyTorch, or return a dict of its own."""
    if not _overrides(child, "state_dict"):
        child.state_dict(state, prefix, keep_vars)
        return
    keywords, count = _accepted(child.state_dict, destination=state, prefix=prefix, keep_vars=keep_vars), len(state)
    entries = child.state_dict(**keywords)
    if len(state) == count and entries is not None and entries is not state:
        has_prefix = "prefix" in keywords and all(name.startswith(prefix) for name in entries)
        state.update({name if has_prefix else prefix + name: each for name, each in entries.items()})


def _self_loading_children(module: Module, state: _State, prefix: str) -> typing.Iterator[typing.Tuple[str, Module, _State]]:
    """Yield the prefix, the module and the entries of each outermost descendant that has a checkpoint format of its own."""
    for name, child in module._within():
        path = f"{prefix}{name}."
        if not (_overrides(child, "state_dict") and _overrides(child, "load_state_dict")):
            yield from _self_loading_children(child, state, path)
            continue
        entries = {key[len(path):]: each for key, each in state.items() if str(key).startswith(path)}
        is_plain = set(entries) == set(dict(child._named("", _is_saved))) != set(child.state_dict())  # saved without the override
        if entries and not is_plain:
            yield path, child, entries


def _without(state: _State, prefixes: typing.Tuple[str, ...]) -> _State:
    return {name: each for name, each in state.items() if not str(name).startswith(prefixes)}


def _missing(wanted: _State, state: _State) -> typing.List[str]:
    return [name for name in wanted if name not in state and not name.endswith("num_batches_tracked")]


def _in_place_of(old: Tensor, given: typing.Any) -> Tensor:
    """Return `given` as a replacement for `old`, with the same parameter and requires_grad flags."""
    is_alike = isinstance(given, Tensor) and given.dtype.is_floating_point == old.dtype.is_floating_point
    new: Tensor = given.data.contiguous() if is_alike else _wrap(given, old.dtype)
    new._is_parameter = old._is_parameter
    return new.requires_grad_(old.requires_grad)


def _is_parameter(module: Module, name: str, tensor: Tensor) -> bool:
    return isinstance(tensor, Parameter)


def _is_buffer(module: Module, name: str, tensor: Tensor) -> bool:
    return name in module._buffers and not isinstance(tensor, Parameter)


def _is_saved(module: Module, name: str, tensor: Tensor) -> bool:
    return isinstance(tensor, Parameter) or module._buffers.get(name, False) is not False


def _once(named: _Named) -> _Named:
    seen = set()
    for name, each in named:
        if id(each) not in seen:
            seen.add(id(each))
            yield name, each
