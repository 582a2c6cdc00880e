# SPDX-License-Identifier: AGPL-3.0-or-later
"""Public module names for objects that private modules define."""
from __future__ import annotations

import sys

from .supported_packages import package_advice

# Selections and statistics that other libraries have under these names, and what to call instead.
_ALTERNATIVES = {name: advice for names, advice in {
    "percentile percentiles quantiles": "spiraltorch.quantile, with q from 0 to 1, or spiraltorch.numpy.percentile",
    "nanpercentile": "spiraltorch.quantile with nan='omit' and q from 0 to 1, or spiraltorch.numpy.nanpercentile",
    "partition argpartition nth_element": "spiraltorch.topk or spiraltorch.rank_window, which return values and indices",
    "nlargest argtopk": "spiraltorch.topk, which returns values and indices",
    "nsmallest bottom_k": "spiraltorch.bottomk",
    "rank nanrankdata": "spiraltorch.rankdata",
    "median_abs_deviation median_absolute_deviation": "spiraltorch.mad",
    "mad_std": "spiraltorch.mad with scale='normal'",
    "sigmaclip": "spiraltorch.sigma_clip",
    "trim_mean": "spiraltorch.trimmed_mean",
    "weighted_median weighted_quantile": "spiraltorch.median or spiraltorch.quantile with weights=",
    "rolling move_median moving_median running_median": "spiraltorch.rolling_median",
    "medfilt medfilt2d medianBlur": "spiraltorch.median_filter",
    "percentile_filter rank_filter": "spiraltorch.quantile_filter, with q from 0 to 1",
    "rolling_percentile": "spiraltorch.rolling_quantile, with q from 0 to 1",
    "knn": "spiraltorch.nearest or spiraltorch.Index",
}.items() for name in names.split()}


def set_module(module: str, *objects: object) -> None:
    """Make pickle, repr and help name `module` for these classes and functions, so that stored pickles never depend on a private path."""
    for each in objects:
        each.__module__ = module


def keep_old_module(module: str, *objects: object) -> None:
    """Give helpers that pickles name, but that have no public name, the path that stored pickles already have.

    The path is entered in sys.modules at once, or cloudpickle would take the helpers for unimportable and serialize their code.
    """
    sys.modules.setdefault(module, sys.modules[objects[0].__module__])
    set_module(module, *objects)


def not_implemented(module: object, name: str) -> AttributeError:
    """Return the error for a name that a PyTorch-compatible module lacks."""
    module_name = getattr(module, "__name__", "")
    if module_name == "spiraltorch" and name in _ALTERNATIVES:
        advice = f"use {_ALTERNATIVES[name]}"
    else:
        advice = f"if PyTorch has it, SpiralTorch does not implement it{package_advice()}"
    return AttributeError(f"module {module_name!r} has no attribute {name!r}; {advice}", name=name, obj=module)


def alias_submodules(package: str, module: object, names: str) -> None:
    """Make `module` importable under each of `names` in `package`, where PyTorch has one module for each class."""
    for name in names.split():
        sys.modules[f"{package}.{name}"] = module  # type: ignore[assignment]
        setattr(sys.modules[package], name, module)
