# SPDX-License-Identifier: AGPL-3.0-or-later
"""Replaces attributes of classes and modules with the overrides of ``_legacy``, and puts the originals back.

A reference that was taken earlier does not follow a replacement. So an override replaces a method, an operator's implementation, or a
private helper that its callers look up at each call, but never a function that is imported by name. Programs copy and wrap methods at
import, so the override of a public method calls the original once overrides are off, and a program's own replacement stays in place.
"""
from __future__ import annotations

import functools
import importlib
import typing

_Arguments = typing.ParamSpec("_Arguments")
_Result = typing.TypeVar("_Result")
_INHERITED = object()

_replacements: list[tuple[object, str, object, object]] = []  # owner, name, original and replacement
_requested: list[str] = []
_listeners: list[typing.Callable[[bool], None]] = []
_are_installed = True


class Override(typing.Protocol[_Arguments, _Result]):
    """A function that has replaced another, which it calls as ``__wrapped__``."""

    __wrapped__: typing.Callable[..., _Result]

    def __call__(self, *args: _Arguments.args, **keywords: _Arguments.kwargs) -> _Result: ...


class _Decorator(typing.Protocol):
    def __call__(self, function: typing.Callable[_Arguments, _Result], /) -> Override[_Arguments, _Result]: ...


def load(name: str) -> None:
    """Import a module of ``_legacy``, unless overrides are off. The last line of the module that it overrides calls this."""
    _requested.append(name)
    if _are_installed:
        importlib.import_module(f"spiraltorch._legacy.{name}")


def replace(owner: object, name: str, value: object) -> None:
    """Give an existing attribute another value for as long as overrides are on."""
    getattr(owner, name)  # raises AttributeError if there is nothing to replace
    _replacements.append((owner, name, vars(owner).get(name, _INHERITED), value))
    if _are_installed:
        setattr(owner, name, value)


def replace_method(owner: type, name: str, method: typing.Callable[..., object]) -> None:
    """Like ``replace``, but a reference to the method follows the switch."""
    own = vars(owner).get(name)

    @functools.wraps(getattr(owner, name))
    def call(self: object, /, *args: object, **keywords: object) -> object:
        if _are_installed:
            return method(self, *args, **keywords)
        return own(self, *args, **keywords) if own else getattr(super(owner, self), name)(*args, **keywords)

    replace(owner, name, call)


def override(owner: object, name: str = "") -> _Decorator:
    """Return a decorator that replaces a function of `owner`, by default the one with the same name."""
    def decorate(function: typing.Callable[_Arguments, _Result], /) -> Override[_Arguments, _Result]:
        attribute = name or function.__name__
        functools.update_wrapper(function, getattr(owner, attribute))

        # Programs may hold references to public methods, so these need a wrapper that follows the switch. Private helpers do not.
        if isinstance(owner, type) and not attribute.startswith("_st_"):
            replace_method(owner, attribute, function)
        else:
            replace(owner, attribute, function)
        return typing.cast("Override[_Arguments, _Result]", function)

    return decorate


def override_operator(function: object) -> _Decorator:
    """Return a decorator that replaces the implementation inside a function of the operator table. Its method is a separate object."""
    return override(vars(function)["__wrapped__"], "__wrapped__")


def on_switch(listener: typing.Callable[[bool], None]) -> None:
    """Call ``listener(installed)`` after overrides have been turned on or off."""
    _listeners.append(listener)


def set_installed(installed: bool) -> None:
    """Turn all overrides on or off."""
    global _are_installed
    if installed == _are_installed:
        return

    _are_installed = installed

    # Undo in reverse order, because an attribute may have been replaced more than once.
    for owner, name, original, value in _replacements if installed else reversed(_replacements):
        if vars(owner).get(name, _INHERITED) is not (original if installed else value):  # the program has replaced it
            continue
        if installed or original is not _INHERITED:
            setattr(owner, name, value if installed else original)
        else:
            delattr(owner, name)  # the original was inherited, and becomes visible again

    for listener in _listeners:
        listener(installed)

    # Import the overrides that were requested while they were off.
    for name in _requested if installed else ():
        importlib.import_module(f"spiraltorch._legacy.{name}")
