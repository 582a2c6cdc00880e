# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compiles a Python function again, with a prologue that offers each call to a hook. ``def median(a, axis=None): BODY`` becomes:

    def median(a, axis=None):
        outcome = hook(((a,), (axis,), {}))
        if outcome.__class__ is ().__class__:
            return outcome[0]
        try:
            BODY
        finally:
            if outcome is not None:
                outcome()

Assigned to ``__code__``, this keeps the function's identity, signature and line numbers. A body that merely called a copy of the original
would add a stack frame, and warnings that are meant for the caller would name the library instead.
"""
from __future__ import annotations

import __future__

import ast
import collections
import inspect
import itertools
import linecache
import tokenize
from collections.abc import Callable
from types import CodeType, FunctionType
from typing import Any

# Gets args and kwargs. Returns the result in a tuple, or else what to call after the original, if anything.
Attempt = Callable[[tuple[Any, ...], dict[str, Any]], tuple[Any] | Callable[[], None] | None]

OUTCOME = "_spiraltorch_outcome"  # the prologue's only variable

# It names no built-in, because the function or its module may shadow them.
_TEMPLATE = """
{outcome} = {call}
if {outcome}.__class__ is ().__class__:
    return {outcome}[0]
try:
    pass
finally:
    if {outcome} is not None:
        {outcome}()
"""
_serial_numbers = itertools.count()


def _parse(function: FunctionType) -> ast.FunctionDef | None:
    """Return the definition, at its lines and columns in the file. Parsing the whole file would slow down imports."""
    code = function.__code__
    lines = linecache.getlines(code.co_filename, function.__globals__)
    source = "".join(inspect.getblock(lines[code.co_firstlineno - 1:]))
    header = "if True:\n" if source[:1].isspace() else ""
    padding = "\n" * (code.co_firstlineno - 1 - bool(header))
    return next((node for node in ast.walk(ast.parse(header + padding + source)) if isinstance(node, ast.FunctionDef)), None)


def _inner_code(code: CodeType, name: str) -> CodeType:
    return next(each for each in code.co_consts if isinstance(each, CodeType) and each.co_name == name)


def _compile(definition: ast.FunctionDef, original: CodeType) -> CodeType:
    """Compile a definition inside a function that supplies the free variables of the original. Nothing is executed."""
    module: Any = ast.parse(f"def enclosing({', '.join(original.co_freevars)}): global {definition.name}")
    module.body[0].body.append(definition)
    flags = original.co_flags & __future__.annotations.compiler_flag
    enclosing = _inner_code(compile(module, original.co_filename, "exec", flags, dont_inherit=True), "enclosing")
    return _inner_code(enclosing, definition.name).replace(co_qualname=original.co_qualname, co_flags=original.co_flags)


def _fingerprint(code: CodeType) -> tuple[Any, ...]:
    """Return what tells versions of a function apart. The bytecode will not do, because it depends on the imports of the module."""
    constants = [_fingerprint(each) if isinstance(each, CodeType) else each for each in code.co_consts]
    return code.co_name, code.co_names, code.co_varnames, code.co_freevars, constants


class _Offer:
    """Passes a call to `attempt`, without the arguments that have their default."""

    def __init__(self, attempt: Attempt, defaults: dict[str, Any]) -> None:
        self._attempt = attempt
        self._optional = [(index, name, default) for index, (name, default) in enumerate(defaults.items())]

    def __call__(self, call: tuple[tuple[Any, ...], tuple[Any, ...], dict[str, Any]]) -> Any:
        args, values, kwargs = call
        for index, name, default in self._optional:
            if values[index] is not default:
                kwargs[name] = values[index]
        return self._attempt(args, kwargs)

    def __reduce__(self) -> tuple[Any, ...]:
        """cloudpickle sends a function's globals along with its code. The copy declines every call, and loads without SpiralTorch."""
        return getattr, (collections.deque(maxlen=0), "append")  # discards its argument, and returns None


def _link(function: FunctionType, parameters: ast.arguments, attempt: Attempt) -> str:
    """Make `attempt` reachable from the function, and return the source of the call."""
    positional = [each.arg for each in parameters.posonlyargs + parameters.args]
    defaults = dict(function.__kwdefaults__ or {})
    if parameters.vararg:
        positional.append(f"*{parameters.vararg.arg}")
    else:
        defaults |= {positional.pop(): value for value in reversed(function.__defaults__ or ())}
    keywords = [f"{each.arg!r}: {each.arg}" for each in parameters.kwonlyargs if each.arg not in defaults]
    if parameters.kwarg:
        keywords.append(f"**{parameters.kwarg.arg}")
    # The name stays after the original code is back, since another thread may just have entered the prologue.
    hook = f"_spiraltorch_hook_{next(_serial_numbers)}"
    function.__globals__[hook] = _Offer(attempt, defaults)
    args, values = ("".join(f"{name}, " for name in names) for names in (positional, defaults))
    return f"{hook}((({args}), ({values}), {{{', '.join(keywords)}}}))"


def code_with_prologue(function: FunctionType, attempt: Attempt) -> CodeType | None:
    """Return the new code, or None if the source is missing or has changed since the import."""
    original = function.__code__
    try:
        definition = _parse(function)
        if definition is None or _fingerprint(_compile(definition, original)) != _fingerprint(original):
            return None
    except (SyntaxError, tokenize.TokenError, StopIteration):  # the last for ``def f[T]``, whose code is nested one level deeper
        return None
    prologue: Any = ast.parse(_TEMPLATE.format(outcome=OUTCOME, call=_link(function, definition.args, attempt)))
    for node in ast.walk(prologue):
        vars(node).update(lineno=definition.lineno, end_lineno=definition.lineno, col_offset=0, end_col_offset=0)
    docstring = definition.body[:1] if ast.get_docstring(definition, clean=False) is not None else []
    prologue.body[-1].body = definition.body
    definition.body = docstring + prologue.body
    return _compile(definition, original)
