# SPDX-License-Identifier: AGPL-3.0-or-later
"""Rewrites interface.txt, the list of today's public interface, from the headers and from a build of the CLI and the Python package.

usage: PYTHONPATH=build/release/python python3 tests/released/interface.py [OUTPUT]

The list is sorted, and has one line for each entry:

    c HEADER FUNCTION(PARAMETERS) -> TYPE      also each constant, and each field of a struct
    cli COMMAND: OPTION
    python PATH(PARAMETERS)                    a function, or a method without self; a default that is no literal is written as ...
    python PATH(PARAMETERS) class of BASES     a class, with its public and built-in base classes
    python PATH = OTHER_PATH                   a second path of a class or a function
    python PATH                                any other name

A module that needs a package which is not installed keeps its lines.
"""

import ast
import ctypes
import enum
import importlib
import inspect
import pkgutil
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType
from typing import Any

from library import ROOT, said

LIST = Path(__file__).with_name("interface.txt")
HEADER_FOLDERS = ("include/spiraltorch", "mpi/include", "bindings/python/include")
NEED_PACKAGES = tuple(f"spiraltorch.{name}" for name in ("dask", "spark", "torch", "utils.tensorboard", "xarray"))
NOT_PROTOCOLS = {"__class_getitem__", "__getstate__", "__init__", "__init_subclass__", "__new__", "__reduce__", "__setstate__"}
NOT_PROTOCOLS |= {"__buffer__", "__release_buffer__", "__replace__"}  # only newer versions of Python generate these


# ---- C ---------------------------------------------------------------------------------------------------------------


def declarations(header: str) -> Iterator[str]:
    code = re.sub(r"/\*.*?\*/", " ", header, flags=re.S)
    for result, name, parameters in re.findall(r"^ST_\w*API\b([^;]*?)\b(st_\w+)\s*\(([^;]*)\);", code, re.M):
        yield f"{name}({parameters}) -> {result}"

    for name, body in re.findall(r"typedef struct (st_\w+) \{(.*?)\} \1;", code, re.S):
        yield from (f"{name}: {field}" for field in body.split(";") if field.strip())

    for body in re.findall(r"\benum \{(.*?)\}", code, re.S):
        yield from (constant for constant in body.split(",") if re.match(r"\s*ST_\w+\s*(=|$)", constant))


def c_lines() -> Iterator[str]:
    for path in (path for folder in HEADER_FOLDERS for path in (ROOT / folder).glob("*.h")):
        for declaration in declarations(path.read_text(encoding="utf-8")):
            yield f"c {path.name} {' '.join(declaration.split())}"


# ---- the CLI ---------------------------------------------------------------------------------------------------------


def cli_lines(state: Path, command: tuple[str, ...] = ()) -> Iterator[str]:
    page = said(state, *command, "--help")
    if command:
        options = re.findall(r"^ {2,6}((?:-\w, )?--[\w-]+(?: \S+)?)(?=  |$)", page, re.M)
        yield from (f"cli {' '.join(command)}: {option}" for option in options)

    # Subcommands are either listed under "commands:", or given in the usage line as alternatives separated by "|".
    subcommands = []
    if listed := re.search(r"^commands:\n((?: .*\n)+)", page, re.M):
        subcommands = re.findall(r"^  (\w+)", listed[1], re.M)
    elif alternatives := re.match(rf"usage: spiraltorch {' '.join(command)} ([a-z]+(?:\|[a-z]+)+) ", page):
        subcommands = alternatives[1].split("|")
    for name in subcommands:
        yield from cli_lines(state, (*command, name))


# ---- Python ----------------------------------------------------------------------------------------------------------


def public_modules() -> tuple[list[ModuleType], list[str]]:
    """The public modules, those with the shortest paths first, and the names of those that need a missing package."""
    package = importlib.import_module("spiraltorch")
    names = [each.name for each in pkgutil.walk_packages(package.__path__, "spiraltorch.") if "._" not in each.name]
    modules, unavailable = [package], []
    for name in sorted(names, key=lambda name: (name.count("."), name)):
        try:
            modules.append(importlib.import_module(name))
        except ImportError:
            if not name.startswith(NEED_PACKAGES):
                raise
            unavailable.append(name)
    return modules, unavailable


def exports(module: ModuleType) -> dict[str, Any]:
    """The values of a module's public names, by their paths. The package's own __all__ leaves out the tensor runtime."""
    names = module.__all__
    if module.__name__ == "spiraltorch":
        submodules = {each.name for each in pkgutil.iter_modules(module.__path__)}
        names = {*names, *(name for name in dir(module) if not name.startswith("_"))} - submodules - {"annotations"}
    values = {f"{module.__name__}.{name}": getattr(module, name) for name in sorted(names)}
    return {path: value for path, value in values.items() if not inspect.ismodule(value)}


def has_signature(value: Any) -> bool:
    """Functions of ctypes, which are not hashable, have none, and neither do type aliases."""
    return callable(value) and not isinstance(value, ctypes._CFuncPtr) and type(value).__module__ not in ("typing", "types")


def first_paths(modules: list[ModuleType]) -> dict[Any, str]:
    """The public classes and functions, each with its first path."""
    found: dict[Any, str] = {}
    for module in modules:
        for path, value in exports(module).items():
            if has_signature(value):
                found.setdefault(value, path)
    return found


def literal(default: Any) -> Any:
    if default is inspect.Parameter.empty:
        return default
    try:
        return ast.literal_eval(repr(default))
    except (ValueError, SyntaxError):
        return ...


def signature_of(function: Any, has_self: bool = False) -> str:
    """The parameters in parentheses, without annotations. It is empty if Python cannot tell them."""
    try:
        parameters = list(inspect.signature(function).parameters.values())
    except ValueError:
        return ""
    if has_self and parameters and parameters[0].kind < inspect.Parameter.VAR_POSITIONAL:
        del parameters[0]
    plain = [each.replace(annotation=inspect.Parameter.empty, default=literal(each.default)) for each in parameters]
    return str(inspect.Signature(plain)).replace("=Ellipsis", "=...")


def class_lines(path: str, cls: type, paths: dict[Any, str]) -> Iterator[str]:
    """A class, and the members that it does not inherit from a public one."""
    bases = [each for each in cls.__mro__[1:-1] if each in paths or each.__module__ == "builtins"]
    nearest = [paths.get(base, base.__name__) for base in bases if not any(base in other.__mro__[1:] for other in bases)]
    constructor = "" if isinstance(cls, enum.EnumType) else signature_of(cls)  # an enum's differs between versions of Python
    yield f"{path}{constructor} class of {', '.join(nearest) or 'object'}"

    own = {name: value for each in cls.__mro__ if each.__module__.startswith("spiraltorch") for name, value in vars(each).items()}
    for name, value in own.items():
        is_protocol = re.fullmatch(r"__\w+__", name) and callable(value) and name not in NOT_PROTOCOLS and not hasattr(cls, "_fields")
        # Some attributes exist only to raise an AttributeError that explains their absence.
        if (name.startswith("_") and not is_protocol) or not hasattr(cls, name):
            continue
        member, static = getattr(cls, name), inspect.getattr_static(cls, name)
        if any(inspect.getattr_static(base, name, ...) is static for base in bases):
            continue
        if inspect.isroutine(member) and callable(member):
            yield f"{path}.{name}{signature_of(member, not isinstance(static, staticmethod) and not inspect.ismethod(member))}"
        else:
            yield f"{path}.{name}"


def python_lines(listed: list[str]) -> Iterator[str]:
    modules, unavailable = public_modules()
    yield from (line for line in listed if line.startswith(tuple(f"python {name}." for name in unavailable)))

    paths = first_paths(modules)
    for path, value in (item for module in modules for item in exports(module).items()):
        if not has_signature(value):
            yield f"python {path}"
        elif paths[value] != path:
            yield f"python {path} = {paths[value]}"
        elif isinstance(value, type):
            yield from (f"python {line}" for line in class_lines(path, value, paths))
        else:
            yield f"python {path}{signature_of(value)}"


def main(output: Path) -> None:
    listed = LIST.read_text(encoding="utf-8").splitlines()
    with tempfile.TemporaryDirectory() as state:
        lines = {*c_lines(), *cli_lines(Path(state)), *python_lines(listed)}
    output.write_text("".join(f"{line}\n" for line in sorted(lines)), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else LIST)
