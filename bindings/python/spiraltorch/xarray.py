# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantiles, median and top-k of an xarray DataArray along named dimensions. Chunked arrays stay lazy, and may have any chunks.

>>> import xarray, spiraltorch as st
>>> heat = xarray.DataArray([21.0, 35.5, 28.0], {"time": [10, 11, 12]})
>>> st.xarray.topk(heat, 2, "time").time.values.tolist()
[11, 12]
"""
from __future__ import annotations

import importlib
import inspect
from typing import TYPE_CHECKING, Any

import numpy as np

from . import _engine
from ._core import units
from ._supported_versions import require_supported

if TYPE_CHECKING:
    from ._core.dtypes import ArrayLike

xr: Any = importlib.import_module("xarray")
require_supported("xarray")
_indexing: Any = importlib.import_module("xarray.core.indexing")

__all__ = ["median", "quantile", "topk"]

# Beyond these limits, converting a whole array to float64 is faster than interpolating in a second step.
_MIN_UNCONVERTED, _MIN_LENGTH, _MAX_QUANTILES = 20_000, 200, 4

# xarray's private constructors are many times faster than its public interface, which serves any later version that lacks them.
_HAS_FAST_PATHS = (
    all(hasattr(xr.DataArray, name) for name in ("_coords", "_indexes", "_replace", "_replace_maybe_drop_dims"))
    and all("fastpath" in inspect.signature(cls.__init__).parameters for cls in (xr.DataArray, xr.Variable)))


def _library(array: object) -> Any:
    """Return the module that handles the array's data: the engine, or spiraltorch.dask if it is chunked."""
    if not isinstance(array, xr.DataArray):
        raise TypeError(f"array: expected an xarray DataArray, got {type(array)}; for a Dataset, give one variable or use Dataset.map")
    # From Python 3.12 on, xarray overlooks the chunks of a quantity of pint, which forwards that attribute to its Dask array.
    stored = getattr(array.variable, "_data", None)
    is_in_memory = type(stored) is np.ndarray or getattr(stored, "chunks", array.chunks) is None
    return _engine if is_in_memory else importlib.import_module(".dask", __package__)


def _bare(data: Any) -> tuple[Any, Any]:
    """Return the data and its unit, or None. A quantity of pint is unwrapped, since it may hold a Dask array."""
    unit = None if type(data) is np.ndarray else units.unit_of(data)
    return (data.magnitude if units.package_of(data) == "pint" else data), unit


def _variable(dims: Any, data: Any, attrs: Any = None, encoding: Any = None) -> Any:
    """Return a Variable. Only times need xarray's conversions, to the units that it supports."""
    data = np.asarray(data) if isinstance(data, np.generic) else data
    if _HAS_FAST_PATHS and data.dtype.kind in "fiu":
        return xr.Variable(dims, data, attrs, encoding, fastpath=True)
    return xr.Variable(dims, data, attrs, encoding)


def _validated(array: Any, variable: Any, remaining: Any, keeps_scalars: bool) -> Any:
    """Return a DataArray with the name of array and its coordinates along the remaining dimensions, using xarray's public interface."""
    dropped = [name for name, each in array.coords.items() if set(each.dims) - set(remaining) or not (keeps_scalars or each.ndim)]
    return type(array)(variable, array.drop_vars(dropped).coords, name=array.name)


def _labeled(array: Any, variable: Any, added: dict[Any, Any], keeps_scalars: bool = True) -> Any:
    """Like _validated, but faster, and with added coordinates. Their names must not conflict with the others."""
    if not _HAS_FAST_PATHS:
        return _validated(array, variable, variable.dims, keeps_scalars).assign_coords(added)
    kept = array._replace_maybe_drop_dims(variable) if array._coords else array
    coordinates = {name: each.copy(deep=False) for name, each in kept._coords.items() if keeps_scalars or each.ndim > 0}
    indexes = {name: each for name, each in kept._indexes.items() if name in coordinates}
    return type(array)(variable, coordinates | added, name=array.name, indexes=indexes, fastpath=True)


def _float64_quantiles(library: Any, data: Any, q: Any, axes: Any, method: str, nan: str) -> Any:
    """Return the quantiles of data.astype(float64). Of long slices without NaN, only the neighbors of each quantile are converted."""
    if type(data) is np.ndarray and data.size >= _MIN_UNCONVERTED and data.dtype.char in "bBhHiIlLqQf" and data.ndim < 8:
        length = data.size if axes is None else int(np.take(data.shape, axes).prod())
        if length >= _MIN_LENGTH and np.size(q) <= _MAX_QUANTILES and not (data.dtype.kind == "f" and np.isnan(data.min())):
            places = _engine.quantile_places(q, method, length)
            shares = [rank / (length - 1) for below, above, _ in places for rank in (below, above)]
            ends = _engine.quantile(data, shares, axes, method="nearest").astype("f8")
            found = [_engine.quantile(ends[2 * i:2 * i + 2], weight, 0) for i, (_, _, weight) in enumerate(places)]
            return np.stack(found) if isinstance(q, list) else found[0]
    return library.quantile(data.astype("f8", copy=False), q, axes, method=method, nan=nan)


def _reduced(array: Any, q: float | list[float], dim: Any, method: str, skipna: bool | None, keep_attrs: bool | None,
             in_float64: bool) -> Any:
    """Return the quantiles as a Variable. DataArray.reduce would take many times as long as they do for a small array."""
    library, variable = _library(array), array.variable
    (data, unit), axes, dims = _bare(variable.data), None, []
    if dim is not None and dim is not ...:
        numbers = variable.get_axis_num(dim)
        numbers = numbers if isinstance(numbers, tuple) else (numbers,)
        axes = numbers[0] if len(numbers) == 1 else numbers
        dims = [name for number, name in enumerate(variable.dims) if number not in numbers]
    is_time = data.dtype.kind in "Mm"
    skips = not is_time if skipna is None else skipna  # chunks that are declared as integers may be floats
    nan = "omit" if skips else "propagate"
    if data.dtype.kind == "b" or (in_float64 and not is_time):
        found = _float64_quantiles(library, data, q, axes, method, nan)
    else:
        found = library.quantile(data, q, axes, method=method, nan=nan)
    found = units.with_unit(found, unit)
    if keep_attrs is None and variable.attrs:
        keep_attrs = xr.get_options()["keep_attrs"] is not False
    return _variable(["quantile", *dims] if isinstance(q, list) else dims, found, variable.attrs if keep_attrs else None)


def quantile(array: Any, q: ArrayLike, dim: Any = None, *, method: str = "linear", keep_attrs: bool | None = None,
             skipna: bool | None = None) -> Any:
    """Compute exact quantiles, like DataArray.quantile.

    dim: a dimension name, several names, or None for all.
    skipna: by default, NaN is skipped and NaT is not. True skips both, and False neither.

    Returns a float64 or datetime DataArray with a "quantile" coordinate, which is the first dimension if q is a sequence. Raises ValueError
    for an unknown dimension, and the errors of spiraltorch.quantile.
    """
    _library(array)
    points = np.array(units.fractions(q), "f8")
    if points.size == 0 or points.ndim > 1:
        raise ValueError(f"q: has shape {points.shape}; give a number, or a nonempty sequence")
    found = _reduced(array, points.tolist(), dim, method, skipna, keep_attrs, in_float64=True)
    # xarray's quantile drops scalar coordinates, unlike its median.
    if not _HAS_FAST_PATHS or "quantile" in array.dims or "quantile" in array._coords:
        return _validated(array, found, found.dims[points.ndim:], keeps_scalars=False).assign_coords(quantile=points)
    if points.ndim == 0:
        return _labeled(array, found, {"quantile": _variable((), points)}, keeps_scalars=False)
    index = importlib.import_module("xarray.indexes").PandasIndex(points, "quantile")
    result = _labeled(array, found, index.create_variables(), keeps_scalars=False)
    result._indexes["quantile"] = index
    return result


def median(array: object, dim: object = None, *, skipna: bool | None = None, keep_attrs: bool | None = None) -> Any:
    """Compute the exact median, like DataArray.median. For an even count it is the mean of the two middle elements.

    Returns a DataArray; floating-point input keeps its dtype. Arguments and errors are as for quantile.
    """
    return _labeled(array, _reduced(array, 0.5, dim, "linear", skipna, keep_attrs, in_float64=False), {})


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
    data, unit = _bare(coordinate.data)
    own = xr.Variable(coordinate.dims, data) if hasattr(data, "chunks") else xr.Variable(coordinate.dims, np.asarray(data)).chunk(-1)
    taken = xr.apply_ufunc(_at, own, places, input_core_dims=[[dim], ["rank"]], output_core_dims=[["rank"]],
                           dask="parallelized", output_dtypes=[own.dtype], dask_gufunc_kwargs={"allow_rechunk": True})
    order = list(dict.fromkeys(new for old in coordinate.dims for new in (places.dims if old == dim else [old])))
    return xr.Variable(order, units.with_unit(taken.transpose(*order).data, unit), coordinate.attrs)


def _are_plain(array: Any, coordinates: dict[Any, Any]) -> bool:
    """Return whether NumPy's indexing of the data and of some coordinates gives what isel does, which takes far longer."""
    if not _HAS_FAST_PATHS or type(array.data) is not np.ndarray or not array.dtype.isnative:
        return False
    if any(type(index).__name__ != "PandasIndex" for index in array._indexes.values()):
        return False
    return all(each.ndim == 1 and isinstance(each.dtype, np.dtype) and each.dtype.kind in "fiuMm" and type(each.data) is np.ndarray
               for each in coordinates.values())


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
    data, unit = _bare(array.data)
    values, indices = library.topk(data, k, axis, largest, nan="last")
    along = {name: each for name, each in array.coords.variables.items() if dim in each.dims}
    if _are_plain(array, along):
        taken = {name: _variable(dims, each.values[indices], each.attrs, each.encoding) for name, each in along.items()}
        indexes = {name: each for name, each in array._indexes.items() if name not in along}
        coordinates = {name: taken[name] if name in taken else each.copy(deep=False) for name, each in array._coords.items()}
        return array._replace(_variable(dims, values, array.attrs, array.encoding), coordinates, indexes=indexes)
    places = xr.Variable(dims, indices)
    if places.ndim > 1:
        plain = {name: xr.Variable(each.dims, each.values, each.attrs) for name, each in along.items()
                 if not isinstance(each.dtype, np.dtype)}
        array, along = array.assign_coords(plain), along | plain
    if library is _engine:
        return array.isel({dim: places})
    selected = {name: _select_lazily(each, dim, places) for name, each in along.items()}
    return _labeled(array, _variable(dims, units.with_unit(values, unit), array.attrs), selected)
