# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantiles, median and top-k of an xarray DataArray along named dimensions. Chunked arrays stay lazy, and need no rechunking.

>>> import xarray, spiraltorch as st
>>> heat = xarray.DataArray([21.0, 35.5, 28.0], {"time": [10, 11, 12]})
>>> st.xarray.topk(heat, 2, "time").time.values.tolist()
[11, 12]
"""
from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any

import numpy as np

from . import _engine

if TYPE_CHECKING:
    from ._core.dtypes import ArrayLike

xr: Any = importlib.import_module("xarray")
_indexing: Any = importlib.import_module("xarray.core.indexing")

__all__ = ["median", "quantile", "topk"]


def _library(array: object) -> Any:
    """Return the module that handles the array's data: the engine, or spiraltorch.dask if it is chunked."""
    if not isinstance(array, xr.DataArray):
        raise TypeError(f"array: expected an xarray DataArray, got {type(array)}; for a Dataset, give one variable or use Dataset.map")
    return _engine if array.chunks is None else importlib.import_module(".dask", __package__)


def _like(array: Any, data: Any, coordinates: Any, dims: Any) -> Any:
    """A DataArray with the name and attributes of array. Older xarray's constructor would rebuild the indexes with other dtypes."""
    key = object()
    made = coordinates.to_dataset().assign({key: xr.Variable(dims, data, array.attrs)})[key]
    made.name = array.name
    return made


def _reduced(array: Any, q: ArrayLike, dim: Any, method: str, skipna: bool | None, keep_attrs: bool | None) -> tuple[Any, Any]:
    """Return the quantiles (q first), and a DataArray of the first quantile with the coordinates and attributes of a reduction."""
    library, found = _library(array), []

    def of_data(data: Any, axis: object = None) -> Any:
        axes = axis[0] if isinstance(axis, tuple) and len(axis) == 1 else axis
        skips = data.dtype.kind in "fiu" if skipna is None else skipna  # chunks that are declared as integers may be floats
        numbers = data.astype("f8") if data.dtype.kind == "b" else data
        found.append(library.quantile(numbers, q, axes, method=method, nan="omit" if skips else "propagate"))
        return found[0][0]

    first = array.reduce(of_data, dim, keep_attrs=keep_attrs)
    first.name = array.name
    return found[0], first


def quantile(array: Any, q: ArrayLike, dim: Any = None, *, method: str = "linear", keep_attrs: bool | None = None,
             skipna: bool | None = None) -> Any:
    """Compute exact quantiles, like DataArray.quantile.

    dim: a dimension name, several names, or None for all.
    skipna: by default, NaN is skipped and NaT is not. True skips both, and False neither.

    Returns a float64 or datetime DataArray with a "quantile" coordinate, which is the first dimension if q is a sequence. Raises ValueError
    for an unknown dimension, and the errors of spiraltorch.quantile.
    """
    _library(array)
    points = np.asarray(q, "f8")
    if points.size == 0 or points.ndim > 1:
        raise ValueError(f"q: has shape {points.shape}; give a number, or a nonempty sequence")
    numbers = array if array.dtype.kind in "Mm" else array.copy(deep=False, data=array.data.astype("f8", copy=False))
    found, first = _reduced(numbers, points.reshape(-1).tolist(), dim, method, skipna, keep_attrs)
    first = first.drop_vars([name for name, each in first.coords.items() if each.ndim == 0])  # as xarray's quantile does, and no mean
    if points.ndim == 0:
        return first.assign_coords(quantile=points)
    return _like(first, found, first.coords, ("quantile", *first.dims)).assign_coords(quantile=points)


def median(array: object, dim: object = None, *, skipna: bool | None = None, keep_attrs: bool | None = None) -> Any:
    """Compute the exact median, like DataArray.median. For an even count it is the mean of the two middle elements.

    Returns a DataArray; floating-point input keeps its dtype. Arguments and errors are as for quantile.
    """
    return _reduced(array, [0.5], dim, "linear", skipna, keep_attrs)[1]


def _at(coordinate: Any, places: Any) -> Any:
    return np.take_along_axis(coordinate.reshape((1,) * (places.ndim - coordinate.ndim) + coordinate.shape), places, -1)


class _DeferredCoordinate(xr.backends.BackendArray):  # type: ignore[misc]
    """coordinate[places], computed when xarray loads it, for a pandas extension dtype, which a Dask array cannot hold."""

    def __init__(self, coordinate: Any, places: Any) -> None:
        self._coordinate, self._places = coordinate.to_base_variable(), places
        self.shape, self.dtype = places.shape, coordinate.dtype

    def __getitem__(self, key: Any) -> Any:
        places = self._places.compute()[key.tuple]
        selected = self._coordinate[xr.Variable(["rank"] * places.ndim, places)]
        return selected.compute()._data  # .data would unwrap it, and xarray turns a bare DatetimeArray into objects


def _select_lazily(coordinate: Any, dim: Any, places: Any) -> Any:
    """coordinate.isel({dim: places}) for chunked places, which isel itself would compute. Both are Variables."""
    if not isinstance(coordinate.dtype, np.dtype):
        deferred = _indexing.LazilyIndexedArray(_DeferredCoordinate(coordinate, places.data))
        return xr.Variable(places.dims, _indexing.MemoryCachedArray(deferred), coordinate.attrs)
    own = coordinate if coordinate.chunks is not None else xr.Variable(coordinate.dims, np.asarray(coordinate.values)).chunk(-1)
    taken = xr.apply_ufunc(_at, own, places, input_core_dims=[[dim], ["rank"]], output_core_dims=[["rank"]],
                           dask="parallelized", output_dtypes=[own.dtype], dask_gufunc_kwargs={"allow_rechunk": True})
    order = list(dict.fromkeys(new for old in coordinate.dims for new in (places.dims if old == dim else [old])))
    return xr.Variable(order, taken.transpose(*order).data, coordinate.attrs)


def topk(array: Any, k: int, dim: Any, largest: bool = True) -> Any:
    """Select the k largest (or smallest) elements along a dimension. Ties keep their order, and NaN comes last.

    Returns array.isel of the selected indices, with dim replaced by a dimension "rank". Coordinates along dim identify each element. Their
    pandas extension dtypes, such as a time zone, are kept only in a one-dimensional result, which is a limit of xarray.

    Raises ValueError if the array has no dimension dim, already has "rank", or has fewer than k elements along dim.
    """
    library = _library(array)
    axis = array.get_axis_num(dim)
    if not isinstance(axis, int) or "rank" in array.dims or "rank" in array.coords:
        raise ValueError("dim: is the name of one dimension, and the array must not have one that is called rank")
    dims = [*array.dims[:axis], "rank", *array.dims[axis + 1:]]
    values, indices = library.topk(array.data, k, axis, largest, nan="last")
    places = xr.Variable(dims, indices)
    along = {name: each.variable for name, each in array.coords.items() if dim in each.dims}
    if places.ndim > 1:
        plain = {name: xr.Variable(each.dims, each.values, each.attrs) for name, each in along.items()
                 if not isinstance(each.dtype, np.dtype)}
        array, along = array.assign_coords(plain), along | plain
    if array.chunks is None:
        return array.isel({dim: places})
    selected = {name: _select_lazily(each, dim, places) for name, each in along.items()}
    return _like(array, values, array.drop_vars(list(along)).coords, dims).assign_coords(selected)
