# SPDX-License-Identifier: AGPL-3.0-or-later
"""Replaces the median and quantile functions in NumPy's namespace."""
from __future__ import annotations

import functools
import pkgutil
from collections.abc import Callable
from typing import Any

import numpy as np

from .._select.numpy_functions import ORIGINALS, try_engine
from . import counts


class _Replacement:
    """Stands in for a function of NumPy.

    It equals the original and has its hash, because libraries that implement ``__array_function__`` keep tables of NumPy's functions. They
    may fill them with replacements, while NumPy passes the originals. Once removed, it only calls the original.
    """

    def __init__(self, name: str) -> None:
        self._name, self._original, self._counter = name, ORIGINALS[name], counts.counter(f"numpy.{name}")
        functools.update_wrapper(self, self._original)

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        result = self._try_engine(args, kwargs)
        return self._original(*args, **kwargs) if result is None else result

    def _try_engine(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        if not _is_installed:
            return None
        result = try_engine(self._name, args, kwargs)
        self._counter[result is None] += 1
        return result

    def __eq__(self, other: object) -> bool:
        return other is self or other is self._original

    def __hash__(self) -> int:
        return hash(self._original)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)

    def __reduce__(self) -> Any:
        return pkgutil.resolve_name, (f"numpy:{self._name}",)  # loads without SpiralTorch

    def __repr__(self) -> str:
        return f"<numpy.{self._name}, accelerated by SpiralTorch>"


_replacements = {name: _Replacement(name) for name in ORIGINALS}
_is_installed = False


def install() -> Callable[[], None]:
    """Patch NumPy, and return the function that undoes it."""
    global _is_installed
    previous = {name: getattr(np, name) for name in ORIGINALS}
    vars(np).update(_replacements)
    _is_installed = True

    def remove() -> None:
        global _is_installed
        vars(np).update(previous)
        _is_installed = False

    return remove
