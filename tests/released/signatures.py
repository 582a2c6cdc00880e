# SPDX-License-Identifier: AGPL-3.0-or-later
"""The format of a release's python.txt, and the rules for what may change afterwards.

Each line is `KIND DOTTED.NAME(DETAILS)`:

    module       an import path; the optional packages that it needs
    exports      a module's __all__
    name         anything else that must stay importable
    alias        a second path of a public class; its public path
    function     its parameters; a default that is not a literal is written as ...
    class        its public members
    tuple        the fields of a named tuple
    bases        the public and built-in classes that a class derives from
    constructor  the parameters of a class
    method       its parameters, without self
"""
import ast
import enum
import inspect
import re

KEYWORDS = (inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
POSITIONS = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
VARIADIC = {inspect.Parameter.VAR_POSITIONAL: POSITIONS, inspect.Parameter.VAR_KEYWORD: KEYWORDS}
EMPTY = inspect.Parameter.empty


def parsed(line):
    """The kind, name and details of a line."""
    return re.fullmatch(r"(\w+) ([\w.]+)\((.*)\)", line).groups()


def literal(default):
    try:
        return default if default is EMPTY else ast.literal_eval(repr(default))
    except (ValueError, SyntaxError):
        return ...


def signature_of(function, skip=0):
    """The parameters without annotations and without the first `skip` positional ones; None if Python cannot tell."""
    try:
        found = list(inspect.signature(function).parameters.values())
    except ValueError:
        return None
    kept = [each.replace(annotation=EMPTY, default=literal(each.default))
            for at, each in enumerate(found) if at >= skip or each.kind not in POSITIONS]
    return str(inspect.Signature(kept))[1:-1].replace("=Ellipsis", "=...")


def method_signature(owner, name):
    is_bound = isinstance(inspect.getattr_static(owner, name), staticmethod) or inspect.ismethod(getattr(owner, name))
    return signature_of(getattr(owner, name), skip=0 if is_bound else 1)


def parameters(details):
    return inspect.signature(eval(f"lambda {details}: None")).parameters


def broken_calls(old, new):
    """Why a call that fits the old parameters may not fit the new ones, or may mean something else."""
    old, new = parameters(old), parameters(new)
    found = []
    old_order, new_order = ([name for name, each in of.items() if each.kind in POSITIONS] for of in (old, new))
    renamed = {was: now for was, now in zip(old_order, new_order, strict=False) if old[was].kind not in KEYWORDS and now not in old}
    if new_order[:len(old_order)] != [renamed.get(name, name) for name in old_order]:
        found.append(f"by position: {old_order}, now {new_order}")
    added = [each for name, each in new.items() if name not in old and name not in renamed.values()]
    for name, was in old.items():
        now = new.get(renamed.get(name, name))
        if was.kind in VARIADIC:  # it may be renamed, or replaced by the parameters that it stood for
            if now is None and not any(each.kind in (was.kind, *VARIADIC[was.kind]) for each in added):
                found.append(f"{was} is gone")
        elif now is None:
            found.append(f"{name} is gone")
        elif was.kind in KEYWORDS and now.kind not in KEYWORDS:
            found.append(f"{name} is no keyword any more")
        elif was.default is not EMPTY and now.default is EMPTY:
            found.append(f"{name} is needed")
        elif was.default not in (EMPTY, ...) and now.default is not ... and repr(now.default) != repr(was.default):
            found.append(f"{name} was {was.default!r} by default, and is {now.default!r}")
    return found + [f"{each.name} is needed" for each in added if each.default is EMPTY and each.kind not in VARIADIC]


def complaints(line, find):
    """How today's package differs from a line. find: gives the object for a dotted name, or raises AttributeError."""
    kind, name, details = parsed(line)
    words = details.split(", ") if details else []
    try:
        thing = find(name)
    except AttributeError:
        return [f"{name} is gone"]
    if kind in ("class", "tuple", "bases", "constructor") and not isinstance(thing, type):
        return [f"{name} is no longer a class"]
    if kind == "constructor" and isinstance(thing, enum.EnumType):  # its signature is Python's own, and differs between versions
        return []
    if kind in ("function", "constructor", "method"):
        owner, _, member = name.rpartition(".")
        now = None if not callable(thing) else method_signature(find(owner), member) if kind == "method" else signature_of(thing)
        return [f"{name} has no signature"] if now is None else [f"{name}: {why}" for why in broken_calls(details, now)]
    if kind == "tuple":  # callers unpack it, so it cannot grow
        return [] if list(thing._fields) == words else [f"{name} was ({details}), and is {thing._fields}"]
    if kind == "class":
        has = {*dir(thing), *getattr(thing, "__annotations__", {})}  # dir() of an enum omits attributes that are not members
        return [f"{name} has no {word} any more" for word in words if word not in has and not hasattr(thing, word)]
    if kind == "exports":
        return [f"{name} no longer exports {word}" for word in words if word not in getattr(thing, "__all__", dir(thing))]
    if kind == "bases":
        return [f"{name} no longer derives from {word}" for word in words if not issubclass(thing, find(word))]
    if kind == "alias":
        return [] if thing is find(details) else [f"{name} is no longer {details}"]
    return []
