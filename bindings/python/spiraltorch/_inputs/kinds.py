# SPDX-License-Identifier: AGPL-3.0-or-later
"""Decides which module of this package reads a type. It imports none of the libraries, not even NumPy."""
from __future__ import annotations

import sys
from collections import deque

from .._core.units import is_foreign_array

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any

_MAX_AXES = 64  # as in NumPy

# The package that defines a type or one of its bases, and the module that reads it.
_BY_PACKAGE = {"pandas": "pandas_inputs", "polars": "polars_inputs", "xarray": "xarray_inputs"}

PLAIN = "plain"  # C reads it, or rejects it
VIEWED = "viewed"  # it converts itself to NumPy, or is a sequence; C reads it if it is also a buffer


def packages_of(cls: type) -> list[str]:
    """Return the top-level packages of a type and its bases."""
    return [str(base.__module__).partition(".")[0] for base in cls.__mro__]


def _has(cls: type, *names: str) -> bool:
    return any(hasattr(cls, name) for name in names)


def describes_memory(cls: type) -> bool:
    """Return whether a type has NumPy's array interface, which gives the shape and the dtype of its elements."""
    return _has(cls, "__array_interface__", "__array_struct__")


def is_image(cls: type) -> bool:
    return describes_memory(cls) and "PIL" in packages_of(cls)


def exports_arrow(cls: type) -> bool:
    """Return whether a type is read through Arrow.

    An array's export may be its raw storage: that of a Pillow image is flat, padded and signed. The result of its getdata, an
    ImagingCore, has a method of the same name with another protocol.
    """
    return _has(cls, "__arrow_c_stream__", "__arrow_c_array__") and not describes_memory(cls) and cls.__name__ != "ImagingCore"


def tensor_package(cls: type) -> str | None:
    """Return "torch" or "spiraltorch" for their tensors. Other libraries also have a class named Tensor."""
    packages = packages_of(cls) if hasattr(cls, "permute") else ()
    return next((name for name in ("torch", "spiraltorch") if name in packages), None)


def is_traced(cls: type) -> bool:
    """Return whether this is a tracer of JAX, which has no elements to read."""
    return issubclass(cls, getattr(sys.modules.get("jax.core"), "Tracer", ()))


def is_traced_array(x: object) -> bool:
    return is_traced(type(x))


def is_sharded(x: object) -> bool:
    """Return whether this is a JAX array that is sharded over several devices, and so cannot be exported."""
    sharding = getattr(x, "sharding", None) if isinstance(x, getattr(sys.modules.get("jax"), "Array", ())) else None
    return sharding is not None and len(sharding.device_set) > 1


def _is_input(cls: type) -> bool:
    """Return whether this is an Input, which has been read already."""
    return str(cls.__module__).startswith(__package__)


def selects_float32(x: object) -> bool:
    """Return whether the elements that are selected from its integers of 8 or 16 bits are float32 if it has nulls, as in polars."""
    return bool(getattr(x, "selects_float32", False)) if _is_input(type(x)) else "polars" in packages_of(type(x))


def is_sequence(cls: type) -> bool:
    """Return whether a type has items by position, and no conversion to NumPy."""
    if issubclass(cls, (str, bytes, bytearray, memoryview)):
        return False
    is_other = _has(cls, "keys", "__array__") or describes_memory(cls)
    return hasattr(cls, "__len__") and hasattr(cls, "__getitem__") and not is_other


def check_depth(x: Any, name: str) -> None:
    """Raise TypeError for a sequence whose first item is a sequence at every level, as a row of an AnnData is a matrix again."""
    item = x
    for _ in range(_MAX_AXES + 1):
        try:
            if not is_sequence(type(item)) or len(item) == 0:
                return
            item = item[0]
        except (LookupError, TypeError):  # it can only be iterated over
            return

    raise TypeError(f"{name}: the items of this {type(x).__name__} are sequences at every level, and never numbers; pass the array that it "
                    f"holds, such as {name}.X of an AnnData")


def itself(x: object) -> object:
    """The view of a container that is its own storage."""
    return x


def kind_of(cls: type) -> str:
    """Return the name of the module. The order matters, because containers have several protocols, and some of these lose information."""
    packages = packages_of(cls)
    if _is_input(cls):
        return "adapter"
    if issubclass(cls, (list, tuple, range, deque)):
        return "lists"

    # GPU arrays and PyTorch tensors are read by C. Dask collections convert themselves, but chunked xarray objects keep their labels.
    if _has(cls, "__cuda_array_interface__", "__torch_function__"):
        return PLAIN
    if _has(cls, "__dask_graph__") and "xarray" not in packages:
        return VIEWED
    if _has(cls, "tocsr"):  # a sparse matrix, as in SciPy
        return "sparse_inputs"
    if "astropy" in packages and _has(cls, "itercols"):  # an Astropy table
        return "astropy_inputs"

    # pandas, polars and xarray have their own modules. Any other type with `iloc` is taken to imitate pandas.
    is_viewed = _has(cls, "__array__", "__array_interface__")
    library = next((_BY_PACKAGE[name] for name in packages if name in _BY_PACKAGE), "pandas_inputs" if _has(cls, "iloc") else None)
    if library and is_viewed:
        return library
    if exports_arrow(cls):
        return "arrow_inputs"

    # NumPy subclasses that may carry a mask or a unit, and scalar times, would lose that information if C read them as plain arrays.
    may_have_more = is_foreign_array(cls) or _has(cls, "mask", "unit", "units")
    if "numpy" in packages and (may_have_more or cls.__name__ in ("datetime64", "timedelta64")):
        return "numpy_inputs"

    return VIEWED if (is_viewed or is_sequence(cls)) and not _has(cls, "__dlpack__") else PLAIN
