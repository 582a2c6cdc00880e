# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds the user's code in a Dask task. It may be random or consume its source, unlike Dask's own readers and operations.

Running a task again to compare the results would not be safe, because that could take the next rows of a cursor.
"""
from __future__ import annotations

import gc
import operator
import sys
import types
from typing import Any

import numpy as np

# The modules whose objects may contain the user's, and further ones whose code can be repeated.
_WRAPPERS = ("builtins.", "collections.", "functools.", "toolz.", "cytoolz.", "dask.", "dask_expr.", "xarray.", "spiraltorch.")
_REPEATABLE = (*_WRAPPERS, "_operator.", "operator.", "_io.", "io.", "numpy.", "pandas.", "pyarrow.", "fsspec.", "zarr.", "h5py.",
               "netCDF4.", "h5netcdf.", "scipy.io.")
_PASSIVE_BASES = ("fsspec.", "datetime.", "enum.", "distributed.")  # of file systems, time zones, constants and locks
_STATEFUL_MODULES = ("numpy.random.", "pandas.io.sql.", "dask.dataframe.io.sql.")
_STATEFUL_FUNCTIONS = ("sample", "pop", "popleft")
_PLAIN = {str, int, float, bool, bytes, type(None), slice, types.ModuleType}


def _is_passive(item: Any) -> bool:
    """Return whether an object that is not callable has neither methods of the user, nor a position as an open file has."""
    kind = type(item)
    if hasattr(kind, "__next__") or isinstance(item, (np.random.BitGenerator, np.random.Generator, np.random.RandomState)):
        return False
    return (_is_repeatable(kind) or f"{kind.__module__}".partition(".")[0] in sys.stdlib_module_names
            or any(f"{base.__module__}.".startswith(_PASSIVE_BASES) for base in kind.__mro__))


def _is_method_of_chunks(name: str) -> bool:
    pandas = sys.modules.get("pandas")
    kinds = [np.ndarray, pandas.DataFrame, pandas.Series, pandas.Index] if pandas else [np.ndarray]
    return any(hasattr(kind, name) for kind in kinds)


def _is_repeatable(item: Any) -> bool:
    """Judge an object without its contents."""
    if isinstance(item, type):  # Dask passes the classes of numpy.random together with a seed
        return f"{item.__module__}.".startswith(_REPEATABLE)
    if not callable(item):
        return _is_passive(item)
    if isinstance(item, operator.methodcaller):  # which hides the method's name
        return False
    if isinstance(item, types.FunctionType):
        module = f"{item.__globals__.get('__name__')}."  # which functools.wraps does not replace
    else:
        module = f"{getattr(item, '__module__', None) or type(getattr(item, '__self__', item)).__module__}."
    name = str(getattr(item, "method", None) or getattr(item, "__name__", ""))  # the first is for dask.utils.M
    if isinstance(item, sys.modules["dask.utils"].methodcaller) and not _is_method_of_chunks(name):
        return False  # its object may be hidden in a future
    if name in _STATEFUL_FUNCTIONS and module != "dask.dataframe.methods." or name.endswith("(vectorized)"):
        return False  # Dask's own `sample` has a seed, and numpy.frompyfunc hides its function
    return module.startswith(_REPEATABLE) and not module.startswith(_STATEFUL_MODULES)


def has_user_code(task: Any, cleared: set[int]) -> bool:
    """Return whether a task, in any of Dask's formats, refers to a function or a source that is not known to be repeatable.

    cleared: the ids of live objects that have none. They are skipped, and the task's objects are added if it has none either.
    """
    stack, seen = [task], set()
    while stack:
        item = stack.pop()
        if type(item) in _PLAIN or id(item) in cleared or id(item) in seen:
            continue
        seen.add(id(item))
        if not _is_repeatable(item):
            return True
        if isinstance(item, types.FunctionType):
            stack.append(item.__closure__)
        elif isinstance(item, np.vectorize) or f"{type(item).__module__}.".startswith(_WRAPPERS) and not isinstance(item, type):
            stack += gc.get_referents(item)
    cleared |= seen
    return False
