# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes the errors for the parts of PyTorch that are missing say that this is SpiralTorch. ``as_torch()`` installs it.

``hasattr``, ``importlib.util.find_spec`` and ``except ImportError`` still tell what is missing. Installed packages that need the real
PyTorch look missing too. Python has no hook for a failed import, so the hooks here look at their caller to tell an import from a probe.
"""
from __future__ import annotations

import functools
import importlib.machinery
import importlib.util
import opcode
import os
import sys
import types

from .exports import not_implemented
from .import_hooks import AfterImport
from .supported_packages import package_advice

_REASON = "this is SpiralTorch, which implements only a part of PyTorch"
_IMPORT_FROM = opcode.opmap["IMPORT_FROM"]
# The modules that PyTorch has too. A program can reach them as attributes, without an import statement.
_SHARED = frozenset("accelerator amp autograd backends cuda distributed distributions fft func hub linalg mps multiprocessing nn optim "
                    "overrides random return_types serialization sparse special testing utils".split())
# Packages with extension modules that link against libtorch. Importing one without it raises an error or crashes the process.
# torchvision is not among them: it loads its extension through ``torch.ops.load_library``, which substitutes operators of this package.
_COMPILED_AGAINST_PYTORCH = ("torchaudio", "torchcodec", "torchao", "torchtext", "xformers")
_hidden: set[str] = set()  # those of them that are installed
_explained: set[types.ModuleType] = set()


def _is_import() -> bool:
    """Whether the finder that calls this was asked by an import, and not by ``find_spec``."""
    search = sys._getframe(1).f_back
    return search is not None and search.f_back is not None and search.f_back.f_code.co_name == "_find_and_load_unlocked"


def _no_module(name: str) -> ModuleNotFoundError:
    return ModuleNotFoundError(f"No module named {name!r}; {_REASON}{package_advice()}", name=name)


def _find_unless_hidden(finder: importlib.machinery.FileFinder, name: str, target: types.ModuleType | None = None) -> object:
    return None if name in _hidden else type(finder).find_spec(finder, name, target)


class _FirstFinder:
    """Raises the error for importing a hidden package. For ``find_spec``, it makes the finder of the package's folder overlook it."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if (package := name.partition(".")[0]) not in _hidden:
            return
        if _is_import():  # of a submodule, if the package itself was the first to import torch
            raise _no_module(package)
        importlib.machinery.PathFinder.find_spec(name)  # fills the cache, which a program may have cleared
        for finder in list(sys.path_importer_cache.values()):
            if isinstance(finder, importlib.machinery.FileFinder) and finder.find_spec(name) is not None:
                vars(finder)["find_spec"] = functools.partial(_find_unless_hidden, finder)


class _LastFinder:
    """Raises the error of ``import torch.x`` or ``import torchaudio`` if no other finder has it. For ``find_spec``, it returns None."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if not (name.startswith("torch.") or name in _COMPILED_AGAINST_PYTORCH) or not _is_import():
            return
        later = [each for each in sys.meta_path[sys.meta_path.index(self) + 1:] if hasattr(each, "find_spec")]
        if not any(finder.find_spec(name, path, target) for finder in later):  # type: ignore[arg-type] # passed on as they came
            raise _no_module(name)


def explain(module: types.ModuleType) -> None:
    """Give a module the errors for its missing attributes and submodules."""
    if module in _explained:
        return
    _explained.add(module)
    load = vars(module).get("__getattr__")

    def __getattr__(name: str) -> object:
        try:
            if load is None:
                raise not_implemented(module, name)
            return load(name)
        except AttributeError as error:
            caller = sys._getframe().f_back
            is_import = caller is not None and caller.f_code.co_code[caller.f_lasti] == _IMPORT_FROM
            if not is_import or error.name not in (None, name) or f"{module.__name__}.{name}" in sys.modules:  # the last: a circular import
                raise
        # `from module import name` would replace an AttributeError with a message of its own.
        public_name = module.__name__.removeprefix("spiral")
        raise ImportError(f"cannot import name {name!r} from {public_name!r}; {_REASON}{package_advice()}", name=public_name)

    vars(module)["__getattr__"] = __getattr__
    vars(module).setdefault("__path__", [])  # many are packages in PyTorch, and no finder is asked below a plain module


def _explain_below(package: str) -> None:
    for name, module in list(sys.modules.items()):
        is_public = name.startswith("torch.") or "._" not in name
        if is_public and f"{name}.".startswith(f"{package}.") and isinstance(module, types.ModuleType):
            explain(module)


def _hide_compiled_packages() -> None:
    """Make the installed packages that need the real PyTorch look absent. One of the same name in pure Python stays."""
    for name in _COMPILED_AGAINST_PYTORCH:
        spec = getattr(sys.modules[name], "__spec__", None) if name in sys.modules else importlib.util.find_spec(name)
        folders = spec.submodule_search_locations or () if spec is not None else ()
        if any(file.endswith((".so", ".pyd", ".dylib", ".dll")) for folder in folders for _, _, files in os.walk(folder) for file in files):
            if not _hidden:
                sys.meta_path.insert(0, _FirstFinder())
            _hidden.add(name)
            if name not in sys.modules and importlib.util.find_spec(name) is not None:  # another finder has it, as if it is editable
                sys.modules[name] = None  # type: ignore[assignment] # find_spec then returns None, and import raises ModuleNotFoundError


def install() -> None:
    """Explain what ``torch`` and its modules lack, now or when they are loaded."""
    _hide_compiled_packages()
    sys.meta_path.append(_LastFinder())
    _explain_below("torch")
    for name in _SHARED:
        AfterImport(f"spiraltorch.{name}", functools.partial(_explain_below, f"spiraltorch.{name}"))
