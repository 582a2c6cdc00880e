# SPDX-License-Identifier: AGPL-3.0-or-later
"""The process-wide switch that enables PyTorch semantics, for scripts that were written for PyTorch.

>>> import spiraltorch
>>> spiraltorch.as_torch()  # before other imports
>>> import torch
>>> torch is spiraltorch
True
"""
from __future__ import annotations

import importlib
import importlib.abc
import importlib.machinery
import importlib.util
import sys
import types
import typing

from .. import _engine
from . import placement
from .exports import set_module
from .import_hooks import AfterImport

# Read as torch_mode.torch_meaning at each use: a copy that another module made by `from` would not follow the switch.
torch_meaning: bool = False
has_cuda_alias: bool = False
_cuda_alias: typing.Any = None


class _TorchAliasFinder(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """An import hook that makes ``torch.nn`` an alias of ``spiraltorch.nn``, and so on. A copy would have different classes."""

    def __init__(self, distributions: typing.Callable[[typing.Optional[str]], typing.Iterable[typing.Any]]) -> None:
        self._distributions = distributions

    def find_spec(self, fullname: str, path: typing.Any = None,
                  target: typing.Any = None) -> typing.Optional[importlib.machinery.ModuleSpec]:
        if not fullname.startswith("torch.") or not path or importlib.util.find_spec(_own_name(fullname)) is None:
            return None  # the path is empty below a placeholder
        return importlib.machinery.ModuleSpec(fullname, self)

    def find_distributions(self, context: typing.Any = None) -> typing.Iterable[typing.Any]:
        """Answer ``importlib.metadata``, ahead of an installed PyTorch."""
        return self._distributions(getattr(context, "name", None))

    def create_module(self, spec: importlib.machinery.ModuleSpec) -> typing.Optional[types.ModuleType]:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(_own_name(module.__name__))


def _own_name(name: str) -> str:
    return "spiral" + name


class _SwitchInChild:
    """Calls ``as_torch`` in the process that unpickles it. That process has not yet taken over its parent's ``sys.path``."""

    def __init__(self, cuda: typing.Any) -> None:
        self._cuda = None if cuda is None else str(cuda)

    def __reduce__(self) -> typing.Tuple[typing.Any, ...]:
        return exec, (f"import sys; sys.path[:] = {[str(path) for path in sys.path]!r}\n"
                      f"import spiraltorch; spiraltorch.as_torch({self._cuda!r})", {})


def _switch_spawned_children() -> None:
    """Make a child of ``multiprocessing`` that is not forked call ``as_torch`` before it imports the main module."""
    spawn: typing.Any = sys.modules["multiprocessing.spawn"]
    prepare = spawn.get_preparation_data
    spawn.get_preparation_data = lambda name: {**prepare(name), "as_torch": _SwitchInChild(_cuda_alias)}


def as_torch(cuda: typing.Any = None) -> None:
    """Make ``import torch`` import this package, and enable PyTorch semantics where the two libraries differ.

    For example, slices, ``transpose`` and ``detach`` then share memory with their source, and autograd tracks in-place writes. The switch
    applies to the whole process and to those that it starts with ``multiprocessing``. It cannot be undone.

    Libraries such as transformers then find PyTorch 2.16: ``__version__`` and the metadata of "torch" become "2.16.0+spiraltorch.X".
    Installed packages that link against the real PyTorch, such as torchvision, can no longer be imported.

    `cuda` names a GPU, such as "wgpu", that the device "cuda" then stands for. It may be a software adapter.

    Call it before any import of ``torch``. Raises RuntimeError if PyTorch has already been imported, and ValueError for an unknown GPU.
    """
    global _cuda_alias, has_cuda_alias, torch_meaning
    package = sys.modules["spiraltorch"]
    if sys.modules.get("torch", package) is not package:
        raise RuntimeError("PyTorch is imported already; call spiraltorch.as_torch() before anything imports it")
    if cuda is not None:
        placement.call_it_cuda(cuda)
        has_cuda_alias, _cuda_alias = True, cuda
    sys.modules["torch"] = package
    if torch_meaning:
        return
    from . import placeholders, torch_version  # only now, because importlib.metadata is slow to import

    sys.meta_path.insert(0, _TorchAliasFinder(torch_version.find_distributions))
    _engine.set_views()
    torch_meaning = True
    vars(package)["__version__"] = torch_version.VERSION
    torch_version.hide_compiled_packages()
    placeholders.install()
    AfterImport("multiprocessing.spawn", _switch_spawned_children)
    # As after PyTorch's own import. transformers patches torch.nn.init, to protect loaded weights, only if it finds that module here.
    sys.modules.update({name.removeprefix("spiral"): module for name, module in list(sys.modules.items())
                        if name.startswith("spiraltorch.nn.") and "._" not in name})


set_module("spiraltorch", as_torch)
