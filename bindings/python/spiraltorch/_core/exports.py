# SPDX-License-Identifier: AGPL-3.0-or-later
"""Public module names for objects that private modules define."""
from __future__ import annotations

import sys


def set_module(module: str, *objects: object) -> None:
    """Make pickle, repr and help name `module` for these classes and functions, so that stored pickles never depend on a private path."""
    for each in objects:
        each.__module__ = module


def keep_old_module(module: str, *objects: object) -> None:
    """Keep the old path of helpers that pickles name but that have no public name, so that earlier releases read new pickles too.

    The path is entered in sys.modules at once, or cloudpickle would take the helpers for unimportable and serialize their code.
    """
    sys.modules.setdefault(module, sys.modules[objects[0].__module__])
    set_module(module, *objects)


def not_implemented(module: object, name: str) -> AttributeError:
    """Return the error for a name that a PyTorch-compatible module lacks."""
    return AttributeError(f"module {getattr(module, '__name__', '')!r} has no attribute {name!r}; if PyTorch has it, SpiralTorch does not "
                          "implement it (see docs/ml/operators.md)", name=name, obj=module)


def alias_submodules(package: str, module: object, names: str) -> None:
    """Make `module` importable under each of `names` in `package`, where PyTorch has one module for each class."""
    for name in names.split():
        sys.modules[f"{package}.{name}"] = module  # type: ignore[assignment]
        setattr(sys.modules[package], name, module)
