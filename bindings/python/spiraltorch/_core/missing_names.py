# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes the errors for the parts of PyTorch that are missing say that this is SpiralTorch. ``as_torch()`` installs it.

Only messages change: ``hasattr``, ``importlib.util.find_spec`` and ``except ImportError`` give the same answers as without it.
Python has no hook for a failed import, so both hooks here look at their caller to tell an import from a probe.
"""
from __future__ import annotations

import functools
import opcode
import sys
import types

from .exports import SUPPORTED, not_implemented
from .import_hooks import AfterImport

_REASON = f"this is SpiralTorch, which implements only a part of PyTorch ({SUPPORTED})"
_IMPORT_FROM = opcode.opmap["IMPORT_FROM"]
# The modules that PyTorch has too. A program can reach them as attributes, without an import statement.
_SHARED = frozenset("accelerator amp autograd backends cuda distributed distributions fft func hub linalg mps multiprocessing nn optim "
                    "overrides random return_types serialization sparse special testing utils".split())
_explained: set[types.ModuleType] = set()


class _LastFinder:
    """Raises the error of ``import torch.x`` if no other finder has that module. For ``find_spec``, it returns None."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        search = sys._getframe().f_back
        caller = search.f_back if search is not None else None
        if not name.startswith("torch.") or caller is None or caller.f_code.co_name != "_find_and_load_unlocked":
            return
        later = [each for each in sys.meta_path[sys.meta_path.index(self) + 1:] if hasattr(each, "find_spec")]
        if not any(finder.find_spec(name, path, target) for finder in later):  # type: ignore[arg-type] # passed on as they came
            raise ModuleNotFoundError(f"No module named {name!r}; {_REASON}", name=name)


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
        raise ImportError(f"cannot import name {name!r} from {public_name!r}; {_REASON}", name=public_name)

    vars(module)["__getattr__"] = __getattr__
    vars(module).setdefault("__path__", [])  # many are packages in PyTorch, and no finder is asked below a plain module


def _explain_below(package: str) -> None:
    for name, module in list(sys.modules.items()):
        is_public = name.startswith("torch.") or "._" not in name
        if is_public and f"{name}.".startswith(f"{package}.") and isinstance(module, types.ModuleType):
            explain(module)


def install() -> None:
    """Explain what ``torch`` and its modules lack, now or when they are loaded."""
    sys.meta_path.append(_LastFinder())
    _explain_below("torch")
    for name in _SHARED:
        AfterImport(f"spiraltorch.{name}", functools.partial(_explain_below, f"spiraltorch.{name}"))
