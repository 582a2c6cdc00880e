# SPDX-License-Identifier: AGPL-3.0-or-later
"""What networks are made of: modules, with their parameters, and modules within them."""
from __future__ import annotations

import os
import typing

from .. import meaning
from ..elements import dtype_of, numpy
from ..making import zeros_like
from ..tensors import Tensor, _wrap
from .parameter import Parameter

__all__ = ["Module"]

_Named = typing.Iterator[typing.Tuple[str, Tensor]]
_Own = typing.TypeVar("_Own", bound="Module")


class MissingAndUnexpected(typing.NamedTuple):
    """The names that load_state_dict passed over."""

    missing_keys: typing.List[str]
    unexpected_keys: typing.List[str]

    def __repr__(self) -> str:
        return f"missing: {self.missing_keys}, unexpected: {self.unexpected_keys}" if any(self) else "<All keys matched successfully>"


class Module:
    """What has parameters and a ``forward``. Tensors that are parameters, and modules, are found by the attributes they are put in."""

    training = True
    _renamed: typing.Dict[str, str] = {}  # attributes that pickles may have under an earlier name

    def __init__(self) -> None:
        self._buffers: typing.Dict[str, typing.Any] = {}  # by name, whether it is saved

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        vars(self).update({self._renamed.get(name, name): each for name, each in state.items()})

    def forward(self, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        raise NotImplementedError(f"{type(self).__name__} has no forward")

    def __call__(self, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        return self.forward(*arguments, **words)

    def extra_repr(self) -> str:
        """What print shows of a module beside the modules in it."""
        return ""

    def __repr__(self) -> str:
        own, within = self.extra_repr(), [f"({name}): {each!r}" for name, each in self._within()]
        if not within and "\n" not in own:
            return f"{type(self).__name__}({own})"
        lines = "\n".join([own, *within] if own else within).replace("\n", "\n  ")
        return f"{type(self).__name__}(\n  {lines}\n)"

    # ---- what is in it ----

    def register_buffer(self, name: str, tensor: typing.Optional[Tensor], persistent: bool = True) -> None:
        """A tensor that is not trained. It is saved with the module, unless persistent is False."""
        self._buffers[name] = persistent
        setattr(self, name, tensor)

    def register_parameter(self, name: str, param: typing.Optional[Tensor]) -> None:
        setattr(self, name, param)

    def add_module(self, name: str, module: typing.Optional["Module"]) -> None:
        setattr(self, name, module)

    register_module = add_module

    def _within(self) -> typing.List[typing.Tuple[str, "Module"]]:
        return [(name, each) for name, each in vars(self).items() if isinstance(each, Module)]

    def named_children(self) -> typing.Iterator[typing.Tuple[str, "Module"]]:
        """Each once, though it has several names."""
        seen = set()
        for name, each in self._within():
            if id(each) not in seen:
                seen.add(id(each))
                yield name, each

    def children(self) -> typing.Iterator["Module"]:
        return (each for _, each in self.named_children())

    def named_modules(self, memo: typing.Optional[typing.Set["Module"]] = None, prefix: str = "",
                      remove_duplicate: bool = True) -> typing.Iterator[typing.Tuple[str, "Module"]]:
        """This one, called "", and all within it, by the way there: "layers.0"."""
        seen = set() if memo is None else memo
        if self in seen:
            return
        if remove_duplicate:
            seen.add(self)
        yield prefix, self
        for name, each in self._within():
            yield from each.named_modules(seen, f"{prefix}.{name}" if prefix else name, remove_duplicate)

    def modules(self) -> typing.Iterator["Module"]:
        return (each for _, each in self.named_modules())

    def _named(self, prefix: str, wanted: typing.Callable[["Module", str, Tensor], bool], recurse: bool = True) -> _Named:
        for name, each in vars(self).items():
            if isinstance(each, Tensor) and wanted(self, name, each):
                yield prefix + name, each
        for name, child in self._within() if recurse else ():
            yield from child._named(f"{prefix}{name}.", wanted)

    def named_parameters(self, prefix: str = "", recurse: bool = True) -> _Named:
        """Each once, though several modules have it."""
        return _once(self._named(f"{prefix}." if prefix else "", _is_parameter, recurse))

    def parameters(self, recurse: bool = True) -> typing.Iterator[Tensor]:
        return (each for _, each in self.named_parameters("", recurse))

    def named_buffers(self, prefix: str = "", recurse: bool = True) -> _Named:
        return _once(self._named(f"{prefix}." if prefix else "", _is_buffer, recurse))

    def buffers(self, recurse: bool = True) -> typing.Iterator[Tensor]:
        return (each for _, each in self.named_buffers("", recurse))

    # ---- what is saved ----

    def state_dict(self, *, prefix: str = "") -> typing.Dict[str, Tensor]:
        """Parameters and buffers by name; after as_torch() their elements, shared, without a history."""
        return {name: each.data if meaning.torch_meaning else each for name, each in self._named(prefix, _is_saved)}

    def load_state_dict(self, state: typing.Mapping[str, Tensor], strict: bool = True, assign: bool = False) -> MissingAndUnexpected:
        """Copies tensors by name. ValueError, before anything is changed, where one has another shape and, unless strict is False, where
        one is missing or too many. As in PyTorch, num_batches_tracked may be missing, which models in C do not count.

        assign: the module takes the tensors' own memory, in place of copies. Its parameters are new ones then: make optimisers after it.
        """
        if isinstance(state, (str, os.PathLike)):
            raise TypeError(f"state: is a path; give load({os.fspath(state)!r})")
        saved = self._named("", _is_saved) if assign else self.state_dict().items()
        own = {name: each for name, each in saved if name in state or not name.endswith("num_batches_tracked")}
        passed = MissingAndUnexpected([name for name in own if name not in state], [name for name in state if name not in own])
        for name in [*own, *state]:
            if name not in state or name not in own:
                if strict:
                    raise ValueError(f"{name}: is not in the {'state' if name not in state else 'module'}")
            elif tuple(own[name].shape) != tuple(state[name].shape):
                raise ValueError(f"{name}: has shape {tuple(state[name].shape)}; the module's is {tuple(own[name].shape)}")
        given = [(each, state[name]) for name, each in own.items() if name in state]
        if assign:
            self._exchange({id(each): _in_place_of(each, new) for each, new in given})
        else:
            for each, new in given:
                each._write(Ellipsis, numpy.asarray(new))
        return passed

    def _exchange(self, new: typing.Mapping[int, Tensor]) -> None:
        """Tensors for those with these ids, under every name that they have. The caller holds the old ones, or their ids are others'."""
        for module in self.modules():
            for name, each in list(vars(module).items()):
                if id(each) in new and (_is_parameter(module, name, each) or _is_buffer(module, name, each)):
                    setattr(module, name, new[id(each)])

    # ---- what all of it is told ----

    def train(self: _Own, mode: bool = True) -> _Own:
        self.training = mode
        for each in self.children():
            each.train(mode)
        return self

    def eval(self: _Own) -> _Own:
        return self.train(False)

    def requires_grad_(self: _Own, requires_grad: bool = True) -> _Own:
        for each in self.parameters():
            each.requires_grad_(requires_grad)
        return self

    def zero_grad(self, set_to_none: bool = True) -> None:
        """set_to_none: False leaves gradients of 0 where there are some, by which optimisers still make a step."""
        for each in self.parameters():
            each.grad = None if set_to_none or each.grad is None else zeros_like(each)

    def apply(self: _Own, function: typing.Callable[["Module"], typing.Any]) -> _Own:
        """Calls it with each module, those within before the one that they are in."""
        for each in self.children():
            each.apply(function)
        function(self)
        return self

    def to(self: _Own, *given: typing.Any, device: typing.Any = None, dtype: typing.Any = None, non_blocking: bool = False) -> _Own:
        """Tensors of floats get another dtype, and are new ones then, which optimisers go on with. device: the CPU alone."""
        for each in (*given, device):
            if isinstance(each, Tensor):
                dtype = each.dtype
            elif isinstance(each, str) or type(each) is int:
                if str(each).partition(":")[0] != "cpu":
                    raise ValueError(f"device: {each!r}; modules lie on the CPU")
            elif each is not None and not isinstance(each, bool):
                dtype = each
        kind = dtype_of(dtype)
        if kind is not None:
            if not kind.is_floating_point:
                raise TypeError(f"dtype: {kind}; parameters have float32 or float64")
            self._convert(kind)
        return self

    def _convert(self, kind: typing.Any) -> None:
        others = [each for each in (*self.parameters(), *self.buffers()) if each.dtype.is_floating_point and each.dtype is not kind]
        for each in others:
            each._successor = _in_place_of(each, _wrap(each.numpy(), kind))
        self._exchange({id(each): typing.cast(Tensor, each._successor) for each in others})

    def cpu(self: _Own) -> _Own:
        return self

    def cuda(self: _Own, device: typing.Any = None) -> _Own:
        return self.to("cuda")

    def float(self: _Own) -> _Own:
        return self.to(dtype="float32")

    def double(self: _Own) -> _Own:
        return self.to(dtype="float64")


def _in_place_of(old: Tensor, given: typing.Any) -> Tensor:
    """The given elements, as a parameter where the old ones were one."""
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
