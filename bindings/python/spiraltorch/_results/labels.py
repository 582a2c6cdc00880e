# SPDX-License-Identifier: AGPL-3.0-or-later
"""What a Grouped remembers of its call: names and types, but no columns. Importing this module does not import NumPy."""
from __future__ import annotations

import functools
import operator
from typing import Any

from .._inputs.kinds import exports_arrow

# In place of True for a table that is a MultiIndex. Its keys are tuples even if it has one level, unlike those of a frame.
LEVELS = "levels"


@functools.lru_cache(256)
def _kind_of(cls: type) -> str:
    packages = [str(base.__module__).partition(".")[0] for base in cls.__mro__]
    library = next((name for name in packages if name in ("pandas", "polars", "pyarrow", "xarray")), "other")
    if library == "pandas" and cls.__name__ == "MultiIndex":
        return "levels"
    has_columns = hasattr(cls, "schema") if library == "pyarrow" else not callable(getattr(cls, "columns", len))
    if has_columns or hasattr(cls, "itercols"):
        return f"{library} table"
    if library != "other" and hasattr(cls, "null_count" if library in ("polars", "pyarrow") else "dtype"):
        return library
    return "opaque" if exports_arrow(cls) else "array"


def attach(result: Any, is_ranks: bool, q: Any, axis: Any, x: Any, by: Any) -> Any:
    """Make a Grouped remember the arguments of its call, and return it. Small calls pay for this, so it has no helpers.

    An argument is remembered as (name, dtype, has nulls, is a table), where a table has a sequence for each of the first three. The dtype
    is Ellipsis if only an Arrow export could tell it. src/select/grouped_labels.c handles calls on plain NumPy arrays.
    """
    sources: list[tuple[Any, Any, Any, bool | str]] = []
    for each in (x, *by) if type(result.keys) is tuple else (x, by):
        kind = _kind_of(type(each))  # type: ignore[arg-type] # types are hashable
        if kind == "pandas":
            sources.append((getattr(each, "name", None), each.dtype, True, False))
        elif kind == "polars":
            sources.append((each.name or None, each.dtype, each.null_count(), False))
        elif kind == "pyarrow":
            sources.append((getattr(each, "_name", None), each.type, each.null_count, False))
        elif kind == "pandas table" and not sources and axis in (1, -1):
            sources.append((each.index, None, None, True))
        elif kind == "pandas table":
            get_dtypes = getattr(getattr(each, "_mgr", None), "get_dtypes", None)  # the public property takes as long as a small call
            sources.append((each.columns, get_dtypes() if get_dtypes else list(each.dtypes), None, True))
        elif kind == "levels":
            sources.append((list(each.names), list(each.dtypes), None, LEVELS))
        elif kind.endswith("table") and not sources and axis in (1, -1):
            sources.append((None, None, True, False))
        elif kind == "polars table":
            sources.append((each.columns, each.dtypes, each.null_count().row(0) if sources else None, True))
        elif kind == "pyarrow table":
            nulls = list(map(operator.attrgetter("null_count"), getattr(each, "columns", ()))) if sources else None
            sources.append((each.schema.names, each.schema.types, nulls or None, True))
        elif kind == "other table":
            sources.append((list(each.columns), [...] * len(each.columns) if hasattr(each, "__arrow_c_stream__") else None, None, True))
        elif kind == "xarray" and each.ndim == 2 and not sources:
            if axis is None:  # then the keys name the dimension
                axis = each.dims.index(next(key.dims[0] for key in (by if type(result.keys) is tuple else [by]) if hasattr(key, "dims")))
            other = each.dims[1 - axis % 2]
            sources.append((each.get_index(other) if hasattr(each, "get_index") else range(each.sizes[other]), None, None, True))
        else:
            sources.append((getattr(each, "name", None), getattr(each, "dtype", ... if kind == "opaque" else None), False, False))
    result._st_labels = is_ranks, q, axis, sources[0], sources[1:]
    return result
