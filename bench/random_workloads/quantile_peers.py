# SPDX-License-Identifier: AGPL-3.0-or-later
"""The fastest ways to compute quantiles of an ndarray without SpiralTorch. Several statistics are built from them."""
from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any

import bottleneck as bn
import numpy as np

from random_workloads.case import Case, NDArray
from random_workloads.inputs import Input, optional_peer, widened

reducers = optional_peer("reducers")

QuantileFunction = Callable[[NDArray], Any]  # the result has one entry per quantile
ROUNDINGS: dict[str, Callable[[Any], Any]] = {"linear": np.asarray, "lower": np.floor, "higher": np.ceil, "nearest": np.rint}
MAX_NAN_SLICES = 300  # np.nanquantile loops over the slices in Python


class DirectQuantiles:
    """Quantiles from np.sort or np.partition, which skip the overhead of np.quantile. The ranks are computed in advance."""

    def __init__(self, data: Input, q: list[float], method: str) -> None:
        self.axis, self.round, self.has_nan = data.axis, ROUNDINGS[method], data.has_nan
        self.axis_first = [0]
        if data.axis is not None:
            self.axis_first = [data.axis, *(other for other in range(data.values.ndim) if other != data.axis)]
        self.q = np.reshape(q, [-1] + [1] * (len(self.axis_first) - 1))
        ranks = self.round(self.q * (data.length - 1))
        self.lower, self.upper = np.floor(ranks).astype(int).ravel(), np.ceil(ranks).astype(int).ravel()
        self.weight = ranks % 1
        self.interpolates = self.weight.any()

    def by_sort(self, array: NDArray) -> Any:
        ordered = np.sort(array, self.axis).transpose(self.axis_first)
        if not self.interpolates:
            return ordered[self.lower]
        return ordered[self.lower] * (1 - self.weight) + ordered[self.upper] * self.weight

    def by_sort_omitting_nan(self, array: NDArray) -> Any:
        ordered = np.sort(array, self.axis).transpose(self.axis_first)
        counts = len(ordered) - np.isnan(ordered).sum(0)
        ranks = self.round(self.q * np.maximum(counts - 1, 0))
        lower = np.take_along_axis(ordered, ranks.astype(int), 0)
        upper = np.take_along_axis(ordered, np.ceil(ranks).astype(int), 0)
        weight = ranks % 1
        return lower * (1 - weight) + upper * weight

    def by_partition(self, array: NDArray) -> Any:
        """For a single quantile."""
        rank = self.upper[0]
        parts = np.partition(array, rank, self.axis).transpose(self.axis_first)
        if not self.interpolates:
            return parts[self.upper]
        return parts[:rank].max(0) * (1 - self.weight) + parts[self.upper] * self.weight

    def by_partition_of_all(self, array: NDArray) -> Any:
        """For a single quantile of a single slice, which needs only scalars."""
        numbers = array[~np.isnan(array)] if self.has_nan else array.flatten("K")
        rank = float(self.round(self.q.item() * (len(numbers) - 1)))
        index = math.ceil(rank)
        numbers.partition(index)
        upper = float(numbers[index])
        return [upper if index == rank else upper - (index - rank) * (upper - float(numbers[:index].max()))]


def library_functions(case: Case, data: Input, q: list[float], method: Any) -> dict[str, QuantileFunction]:
    functions: dict[str, QuantileFunction] = {}
    prefix = "nan" if data.has_nan else ""
    suits_numpy = not data.has_nan or data.slices <= MAX_NAN_SLICES
    has_one_middle = data.length % 2 == 1 and not data.has_nan
    if q == [0.5] and (method == "linear" or has_one_middle):
        bottleneck_median, numpy_median = getattr(bn, f"{prefix}median"), getattr(np, f"{prefix}median")
        may_be_quadratic = data.length >= 20_000 and case.traits["data"] in ("random walk", "prices", "steps")
        if not may_be_quadratic:
            functions["Bottleneck"] = lambda array: [bottleneck_median(widened(array), data.axis)]
        if suits_numpy:
            functions["np.median"] = lambda array: [numpy_median(array, data.axis)]
    elif suits_numpy:
        quantile = getattr(np, f"{prefix}quantile")
        functions["np.quantile"] = lambda array: quantile(array, q, data.axis, method=method)
    return functions


def in_reducers_without_checks(has_nan: bool, q: list[float], method: str) -> QuantileFunction:
    """For a vector of floats in native byte order. With `copy`, only a strided one is copied."""
    suffix = "skip_nan" if has_nan else "valid"
    if q != [0.5]:
        quantile = getattr(reducers.lowlevel, f"quantile_{suffix}")
        return lambda array: quantile(array, q, copy=True)
    median = getattr(reducers.lowlevel, f"lmedian_{suffix}" if method == "lower" else f"median_{suffix}")
    return lambda array: [median(array, copy=True)]


def in_reducers(data: Input, q: list[float], method: str) -> QuantileFunction:
    """For linear quantiles and the lower median. reducers takes only the first or the last axis, and copies what is not in C order."""
    if data.values.ndim == 1 and data.to_numpy().dtype in ("float32", "float64"):
        return in_reducers_without_checks(data.has_nan, q, method)
    prefix = "nan" if data.has_nan else ""
    median = reducers.lmedian if method == "lower" else getattr(reducers, f"{prefix}median")
    quantile = getattr(reducers, f"{prefix}quantile")
    is_median, is_one_slice = q == [0.5], data.slices == 1
    dtype = "float32" if data.values.dtype == "float16" else data.values.dtype.name

    def compute(array: NDArray) -> Any:
        axis = None if is_one_slice else data.axis
        if not array.dtype.isnative or array.dtype.char == "e":
            array = array.astype(dtype)
        if axis is not None and array.ndim == 2 and array.flags.f_contiguous:
            array, axis = array.T, 1 - axis
        elif axis is not None and 0 < axis < array.ndim - 1:
            array, axis = np.moveaxis(array, axis, 0), 0
        return [median(array, axis)] if is_median else quantile(array, q, axis)

    return compute


def quantile_functions(case: Case, data: Input, q: list[float], method: str = "linear") -> dict[str, QuantileFunction]:
    """Return the functions that may be the fastest for arrays like this input, by name."""
    functions = library_functions(case, data, q, method)
    if reducers and (method == "linear" or (method, q) == ("lower", [0.5])):
        functions["reducers"] = in_reducers(data, q, method)
    if method not in ROUNDINGS:
        return functions
    direct = DirectQuantiles(data, q, method)
    functions["np.sort*"] = direct.by_sort_omitting_nan if data.has_nan else direct.by_sort
    if len(q) == 1 and data.slices == 1:
        functions["np.partition*"] = direct.by_partition_of_all
    elif len(q) == 1 and not data.has_nan:
        functions["np.partition*"] = direct.by_partition
    return functions
