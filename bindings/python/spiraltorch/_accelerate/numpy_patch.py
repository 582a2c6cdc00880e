# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for NumPy's medians, quantiles, top_k and stable argsort, and the median of masked arrays."""
from __future__ import annotations

import functools
from types import ModuleType
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, require
from .._core.numpy_originals import originals_of
from .._select import numpy_top_k
from .._select.accepted_arrays import NUMBERS_AND_FLOAT16, PLAIN_TYPES, keeping_subclass, wrappers
from .._select.presorted import PRESORTED, looks_presorted
from . import layout
from .hooks import hook, install_hooks, require_gain

_MIN_SORTED = 1024

install = functools.partial(install_hooks, "numpy")


@functools.cache
def _functions() -> ModuleType:
    """Import the implementations at the first call. NumPy is patched during its import, which one of them may have started."""
    from . import numpy_quantiles

    return numpy_quantiles


def _name_if_masked(a: Any = None, *args: Any, **kwargs: Any) -> str | None:
    return "numpy.ma.median" if hasattr(a, "mask") else None  # otherwise it calls numpy.median


@hook("numpy.ma", "median", min_size=1, name_of=_name_if_masked)
def _masked_median(a: Any, *args: Any, **kwargs: Any) -> Any:
    return _functions().masked_median(a, *args, **kwargs)


@hook("numpy", "argsort", min_size=_MIN_SORTED)
def _argsort(a: Any, axis: Any = -1, kind: Any = None, order: Any = None, **options: Any) -> Any:
    """A stable order is unique. That of an unstable sort is not, so it stays with NumPy."""
    require(type(a) in (*PLAIN_TYPES, list, tuple), f"the input's type is {type(a).__name__}")  # others have their own method
    require(kind in ("stable", "mergesort") or options.get("stable") is True, 'the sort is not stable; kind="stable" would be accelerated')
    require(order is None and (axis is None or type(axis) is int), "this order= or axis= is not supported")
    np.zeros(1).argsort(kind=kind, **options)  # which options exist depends on the version
    require(options.keys() <= {"stable"}, "these arguments are not supported")
    values = keeping_subclass(a, "iIlLqQfd")  # NumPy has a radix sort for narrower integers
    values, axis = (values.ravel(), 0) if axis is None else (values, axis)
    require_gain(values.size >= _MIN_SORTED and values.shape[axis] > 1, TOO_SMALL)
    require_gain(not looks_presorted(values, axis), PRESORTED)
    indices = _engine.topk(values, values.shape[axis], axis, False, device="cpu").indices.astype(np.intp, copy=False)
    return indices.view(np.memmap) if type(a) is np.memmap else indices


def _original_top_k(x: Any, part: int, k: int, axis: int, sorted: bool) -> Any:
    return np.top_k(x, k, axis=axis, sorted=sorted)[part]  # type: ignore[attr-defined]


def _top_k(a: Any, k: Any, /, *, axis: Any = -1, mode: Any = "largest", sorted: Any = True) -> Any:
    """NumPy leaves the order of ties, and of unsorted results, unspecified."""
    require(type(a) is not np.memmap, "the input's type is memmap")
    a = keeping_subclass(a, NUMBERS_AND_FLOAT16)
    found = numpy_top_k.by_engine(a, k, axis=axis, mode=mode, sorted=sorted)
    if a.ndim == 1 or k == 0:
        return found
    return tuple(layout.like_original(each, _original_top_k, a, part=part, k=min(k, 2), axis=axis, sorted=bool(sorted))
                 for part, each in enumerate(found))


if hasattr(np, "top_k"):
    hook("numpy", "top_k", min_size=0)(_top_k)


def _reduce(kind: str, name: str, a: Any, /, *args: Any, **kwargs: Any) -> Any:
    function = getattr(_functions(), kind)
    if type(a) in PLAIN_TYPES:
        return function(name, a, *args, **kwargs)
    if type(a) in wrappers and a.dtype.kind == "f":
        require("out" not in kwargs, "out= is given for a subclass")
        return wrappers[type(a)](a, function(name, a.view(np.ndarray), *args, **kwargs))
    return function(name, keeping_subclass(a, NUMBERS_AND_FLOAT16), *args, **kwargs)


for _name in originals_of(np):
    hook("numpy", _name, min_size=0)(functools.partial(_reduce, "median" if _name.endswith("median") else "quantile", _name))
