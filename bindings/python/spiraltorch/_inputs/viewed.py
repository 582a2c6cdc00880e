# SPDX-License-Identifier: AGPL-3.0-or-later
"""Objects that are read through their own __array__, such as Dask's collections, HDF5 datasets and astropy's CCDData; and sequences."""
from __future__ import annotations

import contextlib
from typing import Any

import numpy as np

from .._core import dataframes
from .._core.errors import warn_caller
from .._core.masks import unmasked_array
from . import adapter, arrow, kinds
from .base import Input
from .numpy_inputs import Array


def converted(x: Any, name: str) -> Any:
    """Return x as a NumPy array, which may be masked. Raises ValueError if the conversion has rounded integers."""
    may_be_lazy = hasattr(type(x), "__dask_graph__")
    if may_be_lazy and x.__dask_graph__() is not None:  # x is or wraps a Dask collection, and converting it computes all of it
        warn_caller(f"{name}: is a Dask collection, and will be computed and loaded into memory; spiraltorch.dask and spiraltorch.xarray "
                    "have versions of topk, median and quantile that work chunk by chunk")
    if hasattr(type(x), "magnitude") and isinstance(x.magnitude, np.ma.MaskedArray):  # pint's conversion drops the mask
        return x.magnitude
    array = unmasked_array(x, name) if may_be_lazy else np.asanyarray(x)
    if array.dtype == bool and kinds.is_image(type(x)) and hasattr(x, "__arrow_c_array__"):  # a set bit is stored as 1 or as 255
        with contextlib.suppress(ValueError):  # a large image is not contiguous, and stays boolean
            return arrow.import_chunks(x, name)[0].chunk().data.reshape(array.shape)
    if hasattr(type(x), "to_numpy"):
        array = dataframes.numbers_of(x, array)
    if array.dtype.kind == "f" and array.itemsize <= 8:
        dataframes.check_exact(x, array, name)
    return array


def read(x: Any, name: str) -> Input:
    if kinds.is_sequence(type(x)):
        return adapter.read(list(x), name)
    data = Array(x, name, converted(x, name))
    data.is_table = hasattr(type(x), "columns") and data.ndim == 2
    return data
