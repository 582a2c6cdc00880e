# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random medians, quantiles and robust statistics."""
from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import astropy.stats
import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import scipy.stats

from random_workloads.case import Call, Case, NDArray, to_floats
from random_workloads.inputs import Input, along, draw_container, draw_sample, draw_shape, draw_slices, draw_values, st, torch, xr
from random_workloads.quantile_peers import MAX_NAN_SLICES, QuantileFunction, quantile_functions, reducers

USUAL_QUANTILES: list[list[float]] = [[0.95], [0.99], [0.1], [0.025, 0.975], [0.25, 0.5, 0.75], [0.5, 0.9, 0.99, 0.999],
                                      [0, 0.25, 0.5, 0.75, 1]]


def add_composed_peers(case: Case, data: Input, q: list[float], compute: Callable[[QuantileFunction, Call], Any],
                       method: str = "linear") -> None:
    """Add a peer for each way of finding the quantiles that `compute` needs, and of converting the input."""
    for name, function in quantile_functions(case, data, q, method).items():
        for prefix, convert in data.numpy_forms().items():
            if not prefix or name.endswith("*"):  # NumPy's own functions would interpolate in float32
                case.add_peer(prefix + name, partial(compute, function, convert))


def add_quantile_peers(case: Case, data: Input, q: list[float], method: str) -> None:
    add_composed_peers(case, data, q, lambda quantiles, convert: quantiles(convert()), method)
    if data.is_columns and len(q) == 1 and method in ("linear", "lower", "higher"):
        case.add_peer("polars", lambda: data.to_polars().quantile(q[0], method))
    elif data.is_columns and data.values.ndim == 1 and method in ("linear", "lower", "higher", "midpoint"):
        case.add_peer("polars", lambda: data.to_polars().quantile(q, method))
    if data.is_columns and q == [0.5] and method == "linear":
        case.add_peer("polars median", lambda: data.to_polars().median())
    if isinstance(data.x, pa.ChunkedArray) and method in ("linear", "lower", "higher", "midpoint"):
        case.add_peer("PyArrow", lambda: pc.quantile(data.x, q, interpolation=method))


def median(case: Case) -> None:
    data = draw_sample(case, may_have_infinities=True)
    method = case.choose_trait("method", {"linear": 3, "lower": 1})
    case.ours = lambda: st.median(data.x, data.axis, method=method, nan=data.nan)
    add_quantile_peers(case, data, [0.5], method)
    if method == "lower" and data.suits_torch:
        function = torch.nanmedian if data.has_nan else torch.median
        if data.slices == 1:
            case.add_peer("PyTorch", lambda: function(data.to_torch()))
        else:
            case.add_peer("PyTorch", lambda: function(data.to_torch(), data.axis).values)


def quantile(case: Case) -> None:
    data = draw_sample(case, may_have_infinities=True)
    grids = [[i / parts for i in range(1, parts)] for parts in (10, 100, 256) if parts < data.length]
    q = case.choose(USUAL_QUANTILES + grids)
    case.record("quantiles", len(q))
    methods = {"linear": 14, "lower": 1, "higher": 1, "nearest": 1}
    if not data.has_nan or data.slices <= MAX_NAN_SLICES:  # only np.quantile has these
        methods |= {"midpoint": 1, "inverted_cdf": 1, "hazen": 1, "median_unbiased": 1}
    method = case.choose_trait("method", methods)
    argument = q if len(q) > 1 else q[0]
    case.ours = lambda: st.quantile(data.x, argument, data.axis, method=method, nan=data.nan)
    add_quantile_peers(case, data, q, method)


def labeled_quantile(case: Case) -> None:
    """st.xarray returns a DataArray, so the peers must too."""
    shape, axis = draw_shape(case)
    data = draw_container(case, draw_values(case, shape, axis), axis, {"xarray": 1})
    dim, q = data.x.dims[axis], case.choose_trait("q", [0.5, 0.9])
    other_dims = [other for other in data.x.dims if other != dim]
    if q == 0.5:
        case.ours = lambda: st.xarray.median(data.x, dim, skipna=data.has_nan)
        in_xarray, coordinates = partial(data.x.median, dim, skipna=data.has_nan), None
    else:
        case.ours = lambda: st.xarray.quantile(data.x, q, dim, skipna=data.has_nan)
        in_xarray, coordinates = partial(data.x.quantile, q, dim, skipna=data.has_nan), {"quantile": q}
    if not data.has_nan or data.slices <= MAX_NAN_SLICES:
        case.add_peer("xarray", in_xarray)
    add_composed_peers(case, data, [q], lambda quantiles, convert: xr.DataArray(quantiles(convert())[0], coordinates, other_dims))


def quantile_of_several_axes(case: Case) -> None:
    channels, height = case.log_uniform(2, 8), case.log_uniform(4, case.elements ** 0.5)
    image = draw_values(case, [height, max(case.elements // (height * channels), 2), channels], axis=1, nan_chance=0)
    order = case.choose_trait("transpose", [(0, 1, 2), (2, 0, 1), (2, 1, 0)])
    kept_axis = case.choose([None, None, 0, 1, 2])
    axes = case.record("axes", None if kept_axis is None else tuple(axis for axis in range(3) if axis != kept_axis))
    x, q = image.transpose(order), case.choose_trait("q", [0.5, 0.99])

    def by_partition(image: NDArray) -> Any:
        slices = image[None] if kept_axis is None else np.moveaxis(image, order[kept_axis], 0)
        rows = slices.reshape(len(slices), -1)
        rank = int(q * (rows.shape[1] - 1))
        return np.partition(rows, rank)[:, rank]

    case.ours, case.tolerance = lambda: st.quantile(x, q, axes, method="lower"), 0
    case.add_peer("np.quantile", lambda: np.quantile(x, q, axes, method="lower"))
    case.add_peer("np.partition*", partial(by_partition, image))
    if image.itemsize < 4:
        case.add_peer("float32 np.partition*", lambda: by_partition(image.astype("float32")))


def weighted_quantile(case: Case) -> None:
    data, axis = draw_slices(case, nan_chance=0)
    q = case.choose([[0.5], [0.5], [0.05, 0.5, 0.95]])
    case.record("quantiles", len(q))
    shape = (data.length,) if case.record("shared weights", case.chance(0.5)) else data.values.shape
    has_counts = case.choose_trait("weights", ["counts", "floats"]) == "counts"
    weights: NDArray = case.rng.integers(1, 50, shape) if has_counts else case.rng.random(shape)

    def by_argsort() -> Any:
        array = data.to_numpy()
        order = array.argsort(axis, kind="stable" if array.itemsize < 4 else None)
        ordered_weights = weights[order] if weights.ndim == 1 else np.take_along_axis(weights, order, axis)
        sums = ordered_weights.cumsum(axis)
        shares = sums / sums[along(axis, slice(-1, None))]
        if array.ndim == 1:
            return array[order[shares.searchsorted(q)]]
        ranks = [(shares >= share).argmax(axis, keepdims=True) for share in q]
        return [np.take_along_axis(array, np.take_along_axis(order, rank, axis), axis) for rank in ranks]

    case.ours, case.tolerance = lambda: st.quantile(data.x, q, axis, weights=weights, method="inverted_cdf"), 0
    case.add_peer("np.argsort*", by_argsort)
    if data.slices < 2000:
        case.add_peer("np.quantile", lambda: np.quantile(data.to_numpy(), q, axis, weights=weights, method="inverted_cdf"))


def mad(case: Case) -> None:
    data = draw_sample(case)

    def by_two_medians(medians: QuantileFunction, convert: Call) -> Any:
        array = convert()
        dtype = array.dtype if array.dtype.kind == "f" else "float64"
        center = np.asarray(medians(array)[0], dtype)
        if data.axis is not None:
            center = np.expand_dims(center, data.axis)
        return medians(np.abs(array - center))

    case.ours = lambda: st.mad(data.x, data.axis, nan=data.nan)
    add_composed_peers(case, data, [0.5], by_two_medians)


def iqr(case: Case) -> None:
    data = draw_sample(case)
    case.ours = lambda: st.iqr(data.x, data.axis, nan=data.nan)
    add_composed_peers(case, data, [0.75, 0.25], lambda quartiles, convert: np.subtract(*quartiles(convert())))


def trimmed_mean(case: Case) -> None:
    data = draw_sample(case, min_length=5, nan_chance=0)
    proportion = case.choose_trait("proportion", [0.05, 0.1, 0.25])
    trimmed = int(proportion * data.length)
    middle = along(data.axis or 0, slice(trimmed, data.length - trimmed))

    def by_sort(convert: Call) -> Any:
        return np.sort(convert(), data.axis)[middle].mean(data.axis, "float64")

    case.ours = lambda: st.trimmed_mean(data.x, proportion, data.axis)
    case.add_peer("SciPy", lambda: scipy.stats.trim_mean(data.to_numpy(), proportion, data.axis))
    for prefix, convert in data.numpy_forms().items():
        case.add_peer(f"{prefix}np.sort*", partial(by_sort, convert))


def sigma_clip(case: Case) -> None:
    data = draw_sample(case, min_length=5)
    center, spread = case.choose({("median", "std"): 3, ("median", "mad_std"): 1, ("mean", "std"): 1})
    options = {"cenfunc": case.record("cenfunc", center), "stdfunc": case.record("stdfunc", spread)}
    axis = None if data.slices == 1 else data.axis
    sigma = 2.987  # integers can be exactly 3 deviations from the center, and then rounding decides

    def in_astropy() -> Any:
        array = data.to_numpy().astype("float64", copy=False)
        return astropy.stats.sigma_clip(array, sigma, axis=axis, masked=False, return_bounds=True, **options)

    def in_reducers() -> Any:
        array = data.to_numpy()
        if array.dtype != "float32":
            array = array.astype("float64", copy=False)
        settings = {"cenfunc": center, "clip_cen": "mean"} if spread == "std" else {"cenfunc": center, "stdfunc": "mad"}
        if axis is None:
            return reducers.sigclip_mask_1d(array.ravel(), sigma=sigma, **settings)
        return np.moveaxis(reducers.sigclip_mask(np.moveaxis(array, axis, 0), sigma=sigma, **settings), 0, axis)

    def read_mask(rejected: Any) -> NDArray:
        """reducers returns no bounds. An infinity marks a rejected element, so that no tolerance hides a difference."""
        return np.where(np.ravel(rejected) | np.isnan(data.values).ravel(), np.inf, 0)

    def read_bounds(result: Any) -> NDArray:
        return np.array([to_floats(bound) for bound in result[1:]])

    case.ours, case.read = lambda: st.sigma_clip(data.x, sigma, axis, **options), read_bounds
    case.tolerance *= 100  # the bounds come from long sums
    case.add_peer("astropy", in_astropy, read_bounds)
    if reducers:
        case.add_peer("reducers", in_reducers, read_mask, lambda result: read_mask(result[0]))
