# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes functions of other libraries try the engine first.

A Python function stays the same object, and gets another body from `prologue.py`. A compiled one is replaced by a wrapper.

A library's file declares its hooks with `hook`. A hook has the original's parameters, or some of them, and raises Declined, with
the reason, for a call that it leaves to the original. `_select/accepted_arrays.py` decides which inputs it takes.
"""
from __future__ import annotations

import contextlib
import functools
import inspect
import math
import operator
import pkgutil
import re
import sys
import types
from collections.abc import Callable, Iterator, Sized
from typing import Any, TypeVar

import numpy as np

from .. import _engine
from .._core.declined import DECLINING_ERRORS, TOO_SMALL, Declined, bypass, reason_of
from .._core.import_hooks import AfterImport
from .._supported_versions import Version, version_of
from . import counts, trials
from .prologue import Attempt, code_with_prologue
from .trials import Private

_Function = TypeVar("_Function", bound=Callable[..., Any])

_GREATEST = {char: float(np.finfo(char).max) for char in "efd"}

declared: list[_Hook] = []  # of all libraries whose files have been imported
_ignores_cost = False
_wrappers: dict[int, _Wrapper] = {}  # those that are installed, by the id of their original


def require_gain(is_faster: object, reason: str) -> None:
    """Decline a call for which the engine is not faster."""
    if not (is_faster or _ignores_cost or bypass.depth):  # only trial calls run a hook inside bypass
        raise Declined(reason)


def require_finite_sums(means: Any, terms: int) -> None:
    """Decline if a sum of `terms` such floats may overflow, as that of a raster's no-data values does. The original then has infinities."""
    if means.dtype.char in _GREATEST:
        greatest = np.fmax.reduce(np.abs(np.asarray(means)), None) if means.ndim else abs(means)
        if float(greatest) * terms > _GREATEST[means.dtype.char]:
            raise Declined("a sum overflows")


def rebind_imported_names() -> None:
    """Give the wrappers to modules that have already run ``from bottleneck import median``. A library keeps its own functions."""
    for name, module in sys.modules.copy().items():
        names = vars(module) if type(module) is types.ModuleType else {}
        for key, value in names.copy().items():
            wrapper = _wrappers.get(id(value))
            if wrapper is not None and name.partition(".")[0] not in (re.split("[.:]", wrapper._path)[0], "spiraltorch"):
                names[key] = wrapper


@contextlib.contextmanager
def ignoring_cost() -> Iterator[None]:
    """Make hooks take calls even if the original is faster or a trial is running, so that tests with small arrays reach them."""
    global _ignores_cost
    previous, _ignores_cost = _ignores_cost, True
    try:
        yield
    finally:
        _ignores_cost = previous


class _Wrapper:
    """Stands in for a function whose body cannot be exchanged. It equals the original, and pickles as its public name."""

    # Calls go straight to C. A method here would add a frame, to which the original's warnings would then point.
    __call__ = property(operator.attrgetter("_call"))

    def __init__(self, original: Callable[..., Any], attempt: Attempt, path: str) -> None:
        self._original, self._path = original, path
        self._call = functools.partial(_engine.attempt_or_call, attempt, original)
        functools.update_wrapper(self, original)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        is_bound = instance is not None and hasattr(type(self._original), "__get__")  # built-in functions do not become methods
        return types.MethodType(self, instance) if is_bound else self

    def __eq__(self, other: object) -> bool:
        return other is self or self._original == other

    def __hash__(self) -> int:
        return hash(self._original)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)

    def __reduce__(self) -> tuple[Callable[[str], Any], tuple[str]]:
        return pkgutil.resolve_name, (self._path,)  # loads without SpiralTorch

    def __repr__(self) -> str:
        return f"<{self._path.replace(':', '.')}, accelerated by SpiralTorch>"


def size_of(data: Any, max_depth: int = 8) -> int:
    """Return about how many elements NumPy would make of an array, a tensor, an image or nested lists, without converting them."""
    size = getattr(data, "size", None)
    if isinstance(size, (int, np.integer)):
        return int(size)

    shape = size if type(size) is tuple else getattr(data, "shape", None)  # a Pillow image has its width and height as size
    if isinstance(shape, tuple):
        return math.prod(length for length in shape if type(length) is int)  # a lazy array may not know all
    if type(data) in (list, tuple) and data and max_depth > 0:
        return len(data) * size_of(data[0], max_depth - 1)
    return len(data) if isinstance(data, Sized) else 1


def _is_being_compiled() -> bool:
    """Return whether torch.compile is tracing this call. It can translate NumPy's functions, but not the engine's."""
    compiler = sys.modules.get("torch.compiler")
    return compiler is not None and hasattr(compiler, "is_dynamo_compiling") and compiler.is_dynamo_compiling()


def _is_substitute(function: Any, module: str, name: str) -> bool:
    """Return whether the program has put something else under this name, such as a mock, its own function, or nanmedian for median."""
    # The globals tell where a function was defined, while functools.wraps copies __module__.
    home = function.__globals__.get("__name__", "") if type(function) is types.FunctionType else module
    return home.partition(".")[0] != module.partition(".")[0] or getattr(function, "__name__", None) != name


class _Hook:
    """One function of a library, and the function that tries to answer its calls."""

    def __init__(self, function: Callable[..., Any], module: str, attribute: str, name: str, min_size: int, size: Callable[[Any], int],
                 private: Private | None, name_of: Callable[..., str | None] | None, versions: tuple[Version, Version | None]) -> None:
        self._function, self._module, self._attribute, self._name = function, module, attribute, name
        self._min_size, self._size, self._private, self._name_of = min_size, size, private, name_of
        self._library, self._versions = module.partition(".")[0], versions
        self._is_installed = self._is_later_version = False
        self._objection: str | None = None
        self._awaited: Any = None  # the Verdict, until a call has read it
        self._new_code = functools.cache(lambda function, code: code_with_prologue(function, self._attempt))

    @functools.cached_property
    def _first_parameter(self) -> str:
        return next(iter(inspect.signature(self._function).parameters))

    def _attempt(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> tuple[Any] | Callable[[], None] | None:
        """Return the result in a tuple, or else what to call after the original."""
        if _is_being_compiled() or not self._is_installed or bypass.depth:  # a program may keep a wrapper after its removal
            return None
        name = self._name
        try:
            if self._name_of is not None:
                if (purpose := self._name_of(*args, **kwargs)) is None:
                    return None
                name = purpose
            if self._min_size and not _ignores_cost and self._size(args[0] if args else kwargs.get(self._first_parameter)) < self._min_size:
                return counts.pass_on(name, TOO_SMALL)
            if (verdict := self._awaited) is not None and not _ignores_cost:
                if not verdict.is_ready():
                    return counts.pass_on(name, f"this {self._library} is new, and its trial is still running")
                self._objection, self._awaited = verdict.objection_to(self._attribute), None
                if self._objection is not None:
                    counts.stay_off(self._library, self._name, self._objection)
            if self._objection is not None:
                return None
            result = self._function(*args, **kwargs)
        except DECLINING_ERRORS as error:
            return counts.pass_on(name, reason_of(error))
        except (AttributeError, KeyError):
            if not self._is_later_version:
                raise
            return counts.pass_on(name, f"the internals of {self._library} have changed")
        counts.add(name)
        return (result,)

    def _check(self, private: Private, original: Callable[..., Any]) -> None:
        self._is_later_version = version_of(self._library) > private.newest
        self._objection = trials.objection_to_version(private, self._library, self._attribute, original)
        if self._is_later_version and self._objection is None:
            from .verdicts import verdict_on  # its imports would slow down every start

            self._awaited = verdict_on(self._library)

    def exists(self) -> bool:
        """Return whether the hook is meant for the installed version."""
        version, (since, before) = version_of(self._library), self._versions
        return since <= version and (before is None or version < before)

    def _replace(self, undo: contextlib.ExitStack) -> None:
        if not self.exists():
            return
        *owners, name = self._attribute.split(".")
        try:
            owner = functools.reduce(getattr, owners, sys.modules[self._module])
            original = getattr(owner, name)
        except AttributeError:
            counts.stay_off(self._library, self._name, f"{self._module} has no {self._attribute}")
            return
        if _is_substitute(original, self._module, name):
            counts.add_objection(self._name, f"the program has replaced {self._attribute}")
            return
        if self._private is not None and self._objection is None:
            self._check(self._private, original)
        if self._objection is not None:
            counts.stay_off(self._library, self._name, self._objection)
            return
        is_inherited = isinstance(owner, type) and name not in vars(owner)
        if is_inherited or not self._exchange_body(original, undo):  # other classes share an inherited body
            self._wrap(owner, name, is_inherited, undo)
        self._is_installed = True
        undo.callback(setattr, self, "_is_installed", False)

    def _exchange_body(self, original: Any, undo: contextlib.ExitStack) -> bool:
        """Return False if the function has no Python source."""
        function = getattr(original, "_implementation", original)  # what NumPy calls unless __array_function__ takes the call
        if type(function) is not types.FunctionType or (new_code := self._new_code(function, function.__code__)) is None:
            return False
        old_code, function.__code__ = function.__code__, new_code

        @undo.callback
        def restore() -> None:
            if function.__code__ is new_code:
                function.__code__ = old_code

        return True

    def _wrap(self, owner: Any, name: str, is_inherited: bool, undo: contextlib.ExitStack) -> None:
        original = getattr(owner, name)
        wrapper = _Wrapper(original, self._attempt, f"{self._module}:{self._attribute}")
        setattr(owner, name, wrapper)
        _wrappers[id(original)] = wrapper

        @undo.callback
        def restore() -> None:
            _wrappers.pop(id(original), None)
            if vars(owner).get(name) is not wrapper:  # the program has put its own there
                return
            if is_inherited:
                delattr(owner, name)
            else:
                setattr(owner, name, original)


def hook(module: str, attribute: str, *, min_size: int, name: str | None = None, size: Callable[[Any], int] = size_of,
         private: Private | None = None, name_of: Callable[..., str | None] | None = None, since: Version = (),
         before: Version | None = None) -> Callable[[_Function], _Function]:
    """Return a decorator that declares a hook for `attribute` of `module`, such as "Series.median" of "pandas".

    min_size: calls go straight to the original if size(first argument) is less.
    name: what the report calls the function; by default, its full name.
    private: required for a function that is not public.
    name_of: for a function with several purposes, gets the arguments, and returns the name to count under, or None to ignore the call.
    since, before: the hook does not exist for other versions of the library, which lack the function or have another hook for it.
    """
    def declare(function: _Function) -> _Function:
        declared.append(_Hook(function, module, attribute, name or f"{module}.{attribute}", min_size, size, private, name_of,
                              (since, before)))
        return function

    return declare


def install_hooks(library: str) -> Callable[[], None]:
    """Install each hook of an imported package as soon as its module is loaded, and return the function that removes them."""
    undo = contextlib.ExitStack()
    for each in declared:
        if each._library == library:
            undo.callback(AfterImport(each._module, functools.partial(each._replace, undo)).cancel)
    return undo.close
