# SPDX-License-Identifier: AGPL-3.0-or-later
"""Subclasses of Tensor, and PyTorch's ``__torch_function__`` protocol, with which they intercept operators.

Tensor itself knows nothing of the protocol, so its methods stay fast. Instead, each subclass gets one more base class, whose methods call
`dispatch`. The functions of the operator table look for such arguments only once a subclass exists.
"""
from __future__ import annotations

import functools
import threading
import typing
from collections.abc import Callable, Iterable, Mapping

from .._engine import Error
from .fallback import retry, with_retry
from .ops import Tensor

_Function = Callable[..., typing.Any]

CLASSES: set[type] = set()  # the subclasses that intercept operators
_on_meta: dict[type, type] = {}


class _State(threading.local):
    is_disabled = False


_state = _State()


class DisableTorchFunctionSubclass:
    """Within this block, operators treat instances of subclasses as plain tensors. It applies to the calling thread."""

    def __enter__(self) -> None:
        self._before, _state.is_disabled = _state.is_disabled, True

    def __exit__(self, *_: object) -> None:
        _state.is_disabled = self._before


def disabled_torch_function(func: _Function, types: object, args: Iterable[object] = (),
                            kwargs: Mapping[str, object] | None = None) -> object:
    """Call an operator as for plain tensors. A subclass that has this as its ``__torch_function__`` intercepts nothing."""
    with DisableTorchFunctionSubclass():
        return func(*args, **kwargs or {})


def intercepting(args: Iterable[object]) -> list[typing.Any]:
    """Return one argument of each class that intercepts operators, with subclasses ahead of their bases. Lists and tuples are searched."""
    found: list[typing.Any] = []
    for argument in args:
        for each in argument if isinstance(argument, (list, tuple)) else (argument,):
            if type(each) in CLASSES and not _state.is_disabled and type(each) not in map(type, found):
                found.insert(next((at for at, other in enumerate(found) if isinstance(each, type(other))), len(found)), each)
    return found


def dispatch(function: _Function, candidates: list[typing.Any], args: tuple[object, ...], keywords: Mapping[str, object]) -> typing.Any:
    """Return the first result other than NotImplemented that the ``__torch_function__`` of a candidate gives."""
    types = tuple(map(type, candidates))
    for each in candidates:
        if (result := each.__torch_function__(function, types, args, keywords)) is not NotImplemented:
            return result
    if function.__name__.startswith("__") and function.__name__ not in ("__getitem__", "__setitem__", "__contains__"):
        return NotImplemented  # Python then asks the other operand
    raise TypeError(f"{function.__name__}: the __torch_function__ of {' and '.join(cls.__name__ for cls in types)} returned "
                    "NotImplemented; convert an argument with as_subclass(Tensor)")


def meta_class(cls: type, meta_tensor: type) -> type:
    """Return the class of those instances of a subclass that are on the meta device."""
    if cls not in _on_meta:
        _on_meta[cls] = type(cls.__name__, (cls, meta_tensor), {"__module__": cls.__module__, "_off_meta": cls})
    return _on_meta[cls]


def with_class(x: Tensor, cls: type) -> typing.Any:
    """Make a new tensor an instance of `cls`, which is Tensor or a subclass, and return it."""
    cls = vars(cls).get("_off_meta", cls)
    if x.is_meta and not issubclass(type(x), cls):
        x.__class__ = meta_class(cls, type(x))
    elif not x.is_meta:
        x.__class__ = cls
    return x


def _converted(result: typing.Any, cls: type) -> object:
    if isinstance(result, Tensor):
        return result if isinstance(result, cls) else result.as_subclass(cls)
    if not isinstance(result, (tuple, list)):
        return result
    parts: list[typing.Any] = [_converted(each, cls) for each in result]
    return type(result)(*parts) if hasattr(result, "_fields") else type(result)(parts)


def _intercepted(method: _Function) -> _Function:
    @functools.wraps(method)
    def call(*args: object, **keywords: object) -> object:
        candidates = intercepting((*args, *keywords.values()))
        return dispatch(method, candidates, args, keywords) if candidates else method(*args, **keywords)

    return with_retry(call)


@functools.cache
def _intercepting_base(tensor: typing.Any, names: tuple[str, ...]) -> type:
    class Subclass(tensor):  # type: ignore[misc]
        """The base class that every subclass of Tensor is given."""

        _st_is_plain = True

        @classmethod
        def __torch_function__(cls, func: _Function, types: Iterable[type], args: Iterable[object] = (),
                               kwargs: Mapping[str, object] | None = None) -> object:
            """Call the operator, and return its tensors as instances of this class. Unrelated classes in `types` are not handled."""
            if not all(issubclass(cls, each) for each in types):
                return NotImplemented
            with DisableTorchFunctionSubclass():
                try:
                    return _converted(func(*args, **kwargs or {}), cls)
                except Error as error:  # the methods of Tensor leave the meta device to those of its subclass
                    return _converted(retry(error, func.__name__, func, tuple(args), kwargs or {}), cls)

        def __repr__(self) -> str:
            name = type(self).__name__
            text: str = super().__repr__()
            return name + text.removeprefix("tensor").replace("\n      ", "\n" + " " * len(name))

    for name in names:
        setattr(Subclass, name, _intercepted(getattr(tensor, name)))
    data: typing.Any = tensor.data
    Subclass.data = property(_intercepted(data.__get__), data.fset, doc=data.__doc__)
    return Subclass


def adopt(cls: type, tensor: type, methods: Iterable[str]) -> None:
    """Let a new subclass intercept the named methods of Tensor, and the functions.

    As in PyTorch, subclasses of Parameter do so only if they define ``__torch_function__``.
    """
    handler = getattr(cls, "__torch_function__", None)
    is_exempt = "_st_is_plain" in vars(cls) or (handler is None and getattr(cls, "_st_is_plain", False))
    if is_exempt or handler is disabled_torch_function:
        return
    base = _intercepting_base(tensor, tuple(methods))
    if not issubclass(cls, base):
        bases = cls.__bases__
        cls.__bases__ = tuple(base if each is tensor else each for each in bases) if tensor in bases else (*bases, base)
    CLASSES.add(cls)
