# SPDX-License-Identifier: AGPL-3.0-or-later
"""The one way from a foreign object to a NumPy array: unwrap it layer by layer, and ask the array inside for its mask and its unit.

A wrapper's own __array__ returns bare numbers. xarray, pint, pandas and Dask all drop the mask and the unit there, and they nest: a
DataArray may hold a pint quantity of a Dask array of masked chunks. Importing this module does not import NumPy.
"""
from __future__ import annotations

import functools
import importlib
from collections.abc import Callable
from typing import Any, NamedTuple

from .._supported_versions import require_supported
from . import units


class Contents(NamedTuple):
    """What an object holds."""

    values: Any  # a numpy.ndarray, never of a subclass
    mask: Any  # booleans in the shape of the values, or None if this is no masked array
    unit: Any
    path: str  # the expression for the innermost array, with {name} for the object


@functools.lru_cache(256)
def _way_in(cls: type) -> str | None:
    """Return the attribute that has the next layer, "compute" for a Dask array, or None if the type is no wrapper."""
    packages = {str(base.__module__).partition(".")[0] for base in cls.__mro__}
    if hasattr(cls, "__array_finalize__"):  # a NumPy array is the innermost layer
        return None
    if "xarray" in packages:
        return "data" if hasattr(cls, "data") else None
    if "pandas" in packages:
        require_supported("pandas")
        if cls.__name__ == "NumpyExtensionArray":
            return "_ndarray"
        return "values" if hasattr(cls, "values") and not hasattr(cls, "columns") else None
    if hasattr(cls, "magnitude"):
        return "magnitude"
    return "compute" if hasattr(cls, "__dask_graph__") and hasattr(cls, "map_blocks") else None


def _way_into(x: object) -> str | None:
    cls: type = type(x)
    way = _way_in(cls)
    if way == "values" and units.package_of(getattr(x, "dtype", None)) != "numpy":  # pandas would convert its own array, and warn of that
        return None
    return way


def may_hide_something(cls: type) -> bool:
    """Return whether objects of a type may have a mask or a unit."""
    return _way_in(cls) is not None or hasattr(cls, "mask") or units.is_foreign_array(cls)


def _is_masked_array(x: object) -> bool:
    import numpy as np

    return isinstance(x, np.ndarray) and (isinstance(x, np.ma.MaskedArray) or hasattr(type(x), "unmasked"))  # the latter is astropy's


def _is_layer(inner: object, x: object, attribute: str) -> bool:
    """Return whether an attribute has the elements of x."""
    if attribute in ("values", "_ndarray"):  # pandas converts its own arrays
        return units.is_foreign_array(type(inner))
    if attribute == "magnitude":  # which is also the name of a vector's length
        return hasattr(x, "_REGISTRY") or _is_masked_array(inner)
    return True


def peel(x: Any) -> tuple[Any, Any, str]:
    """Return the innermost object that takes no computation, the first unit on the way, and the path as in Contents."""
    unit, path = units.unit_of(x), "{name}"
    while (attribute := _way_into(x)) and attribute != "compute" and _is_layer(inner := getattr(x, attribute), x, attribute):
        x, path = inner, f"{path}.{attribute}"
        unit = units.unit_of(x) if unit is None else unit
    return x, unit, path


def of_array(array: Any, unit: Any = None, path: str = "{name}") -> Contents:
    """Return the contents of a NumPy array of any subclass. unit and path are those of its wrappers."""
    import numpy as np

    values = np.asarray(array)
    mask: Any = None
    if type(array) is not np.ndarray:
        is_numpys = type(array) is np.ma.MaskedArray
        if (is_numpys or _is_masked_array(array)) and getattr(mask := array.mask, "shape", None) != values.shape:
            mask = np.broadcast_to(mask, values.shape)
        if unit is None and not is_numpys:
            unit = units.unit_of(array)
        if unit is None and getattr(array, "_baseclass", np.ndarray) is not np.ndarray:  # NumPy's masked array of a quantity
            unit = units.unit_of(array.data)
    return Contents(values, mask, unit, path)


def unwrap(x: Any, name: str) -> Contents:
    """Return the contents of anything that NumPy can convert. Raises ValueError if the units of Dask's chunks are incompatible."""
    import numpy as np

    x, unit, path = peel(x)
    if _way_into(x) == "compute":
        return _of_chunks(x, name, unit, path)
    return of_array(x, unit, path) if isinstance(x, np.ndarray) else of_array(np.asanyarray(x), unit, f"numpy.asanyarray({path})")


def _map_nested(function: Callable[[Any], Any], nested: Any, depth: int) -> Any:
    return [_map_nested(function, each, depth - 1) for each in nested] if depth else function(nested)


def _of_chunks(x: Any, name: str, unit: Any, path: str) -> Contents:
    """Compute a Dask array. Its chunks are unwrapped before they are joined: Dask may not know their type, and joining may drop a mask."""
    import numpy as np

    depth, parts = max(x.ndim, 1), []

    def unwrap_chunk(chunk: Any) -> Contents:
        parts.append(unwrap(chunk, name))
        return parts[-1]

    def joined(function: Callable[[Contents], Any]) -> Any:
        finalize, arguments = x.__dask_postcompute__()
        return np.asarray(finalize(_map_nested(function, grid, depth), *arguments))

    compute = importlib.import_module("dask.base").compute_as_if_collection
    grid = _map_nested(unwrap_chunk, compute(type(x), x.__dask_graph__(), x.__dask_keys__()), depth)
    own_unit = next((part.unit for part in parts if part.unit is not None), None)
    masked = next((part for part in parts if part.mask is not None), None)
    if own_unit is None and masked is None:
        return Contents(joined(lambda part: part.values), None, unit, f"{path}.compute()")
    try:
        numbers = {id(part): np.asarray(part.values if part.unit is None else units.convert(part.values, part.unit, own_unit))
                   for part in parts}
    except ValueError as error:
        raise ValueError(f"{name}: has chunks of different units, and {error}") from None
    dtype = np.result_type(*{each.dtype for each in numbers.values()})
    values, mask = joined(lambda part: numbers[id(part)].astype(dtype, copy=False)), None
    if masked is not None:
        mask = joined(lambda part: np.zeros(part.values.shape, bool) if part.mask is None else part.mask)
        if masked.path != "{name}":
            path += f".map_blocks(lambda chunk: {masked.path.format(name='chunk')}, meta=numpy.ma.empty(0))"
    return Contents(values, mask, own_unit if unit is None else unit, f"{path}.compute()")
