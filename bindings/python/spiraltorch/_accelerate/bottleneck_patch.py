# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for Bottleneck's medians, which xarray and pandas call too."""
from __future__ import annotations

import contextlib
import functools
import operator
import sys
import types
from collections.abc import Callable
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import require
from .._inputs.base import native
from .._select.accepted_arrays import dropping_subclass
from .._select.quantile_rules import medians_of
from .._select.slabs import moving_medians_in_slabs, require_memory, require_window_memory
from . import layout
from .hooks import hook, install_hooks, require_gain

_MIN_REDUCED, _MIN_MOVED = 2048, 512

# Where libraries keep the functions of Bottleneck that they have looked up at their import: a module, and a path of attributes in it.
_HOLDERS = (("pandas.core.nanops", "nanmedian"), ("astropy.stats.nanfunctions", "bn_funcs"),
            ("xarray.computation.rolling", "Rolling.median"), ("xarray.core.rolling", "Rolling.median"))

# Bottleneck's own dtypes, and the medians from which on its sum of the middle two overflows or rounds. It leaves other dtypes to NumPy.
_LIMITS = {np.dtype("f8"): 2.0 ** 1023, np.dtype("f4"): 2.0 ** 127, np.dtype("i8"): 2.0 ** 52, np.dtype("i4"): 2.0 ** 30}


def _looks_sorted(a: Any, axis: int | None) -> bool:
    """Return whether slices are long, and the first one ascends in its middle. Bottleneck's quickselect then moves nothing."""
    line = a.flat if axis is None else a.swapaxes(axis, -1)[(0,) * (a.ndim - 1)]
    if len(line) < 128:
        return False
    run = line[len(line) // 2:len(line) // 2 + 32]
    return bool((run[:-1] < run[1:]).all())


def _looks_full_of_nan(a: Any, axis: int | None) -> bool:
    """Return whether a sample suggests that most slices have a NaN. Bottleneck's median leaves a slice at its first one."""
    sample = a.flat[::a.size // 251 | 1]
    return bool(np.count_nonzero(sample != sample) * (a.size if axis is None else a.shape[axis]) >= len(sample))


def _median(nan: str, a: Any, axis: Any = None) -> Any:
    values = dropping_subclass(a)
    require(values.dtype in _LIMITS, "Bottleneck leaves this dtype to NumPy")
    require(axis is None or type(axis) is int, "this axis= is not supported")
    require_gain(not _looks_sorted(values, axis), "the input is sorted")
    require_gain(nan == "omit" or not _looks_full_of_nan(values, axis), "most slices have NaN")
    result = medians_of(values, axis, omits_nan=nan == "omit")
    require(not (abs(result) >= _LIMITS[values.dtype]).any(), "a result is huge")
    return result if result.ndim else float(result)


hook("bottleneck", "median", min_size=_MIN_REDUCED)(functools.partial(_median, "propagate"))
hook("bottleneck", "nanmedian", min_size=_MIN_REDUCED)(functools.partial(_median, "omit"))


def _moving_medians(a: Any, size: int, min_count: Any, axis: Any) -> Any:
    require_window_memory(size, a)
    has_one_middle = size % 2 == 1 and min_count in (None, size)
    if has_one_middle or a.itemsize < 8 or (a.dtype.kind != "f" and max(int(a.max()), -int(a.min())) < 2**52):  # the midpoint is exact
        return _engine.rolling_quantile(a, 0.5, size, axis, min_count=min_count)
    if size == 2 or a.shape[axis] < 32:  # sorting networks are the fastest here, and they lack the rounding below
        return moving_medians_in_slabs(a, size, min_count, axis)
    require_memory(0 if a.dtype.kind == "f" else a.nbytes, a)
    # Bottleneck rounds and overflows as pandas does.
    return _engine.moving(a.astype("f8", copy=False), axis, ("quantiles", 0.5, "midpoint", True), min_count or size, window=size)


@hook("bottleneck", "move_median", min_size=_MIN_MOVED)
def _move_median(a: Any, window: Any, min_count: Any = None, axis: Any = -1) -> Any:
    values = dropping_subclass(a)
    require(window <= values.shape[axis] and (min_count is None or 1 <= min_count <= window), "this window= or min_count= is not supported")
    require_gain(window > 1, "the window has one element")
    result = _moving_medians(native(values), operator.index(window), min_count, axis)
    result = layout.like_original(result, sys.modules["bottleneck"].move_median, values, window=min(window, 2), axis=axis)
    return result.astype(values.dtype, copy=False) if values.dtype.kind == "f" else result


def _current(function: Any) -> Any:
    """Return what Bottleneck now has for one of its functions, which is that function or its wrapper. Anything else stays."""
    name = getattr(function, "__name__", None)
    current = getattr(sys.modules["bottleneck"], name) if name in ("median", "nanmedian", "move_median") else function
    return current if current == function else function


def _rebind(holder: Any, depth: int = 4) -> None:
    """Update the functions in a decorated function's closures, or in a dictionary of partial functions."""
    if depth < 0:
        return
    if type(holder) is dict:
        for each in holder.values():
            _rebind(each, depth - 1)
    elif type(holder) is functools.partial:
        state = holder.func, tuple(map(_current, holder.args)), holder.keywords, vars(holder)
        holder.__setstate__(state)  # type: ignore[attr-defined] # the only way to change its arguments
    elif type(holder) is types.FunctionType:
        for cell in holder.__closure__ or ():
            cell.cell_contents = _current(cell.cell_contents)
            _rebind(cell.cell_contents, depth - 1)


def _rebind_holders() -> None:
    for module, path in _HOLDERS:
        with contextlib.suppress(KeyError, AttributeError, ValueError):  # it is not imported, or another version has other internals
            _rebind(operator.attrgetter(path)(sys.modules[module]))


def install() -> Callable[[], None]:
    """Install the hooks, also in libraries that were imported earlier, and return the function that removes them."""
    undo = contextlib.ExitStack()
    undo.callback(_rebind_holders)  # which runs last
    undo.callback(install_hooks("bottleneck"))
    _rebind_holders()
    return undo.close
