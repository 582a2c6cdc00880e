# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts values and weights for the library's weighted quantiles."""
from __future__ import annotations

from typing import Any

import numpy as np

from .. import _engine
from .._core.downloads import is_foreign_gpu_array
from .._core.placement import on_host
from .._inputs.adapter import as_vector, read
from .._inputs.base import Input
from .._inputs.columns import Column
from .._inputs.labels import check_labels
from .._inputs.plain import tensor_library
from .group_operations import Groups, Quantiles, Results


def refuse_gpu_arrays(x: Any, weights: Any) -> None:
    """Raise one error for both arguments. That of either would advise a copy, which then fails for the other."""
    if weights is not None and is_foreign_gpu_array(x) and is_foreign_gpu_array(weights):
        error = _engine.Error("weights: weighted quantiles run only on the CPU; give host copies of both x and weights, from the "
                              "method cpu of torch, or get of CuPy")
        error.status, error.message = "ST_E_DEVICE", error.args[0]
        raise error


def read_weights(data: Input, weights: Any, named: Any, axes: tuple[int, ...]) -> Any:
    """Return the weights as an array, after comparing their labels with those of the axes that they run along."""
    if hasattr(weights, "detach") and tensor_library(weights) is not None:  # the quantile is a step function of the weights
        weights = on_host("quantile", weights.detach())
    given = read(weights, "weights")
    given = as_vector(given) if len(axes) == 1 and given.shape != data.shape else given
    along = named if isinstance(named, (tuple, list)) else axes
    check_labels(data, given, range(data.ndim) if given.shape == data.shape else along)
    numbers = given.complete()
    if numbers.dtype.kind not in "fiub" and numbers.dtype.name != "bfloat16":
        raise TypeError(f"weights: has elements of {numbers.dtype}; give numbers, and 0 for missing values")
    return numbers


def check_weights(weights: Any) -> None:
    """The library checks only the weights that it reads, which excludes those of masked elements, nulls and NaT."""
    if weights.size > 0 and not (weights.min() >= 0 and weights.max() < np.inf):
        raise ValueError("weights: has numbers below 0, infinite ones or NaN")


def check_method(method: Any, q: Any) -> None:
    if method not in (None, "inverted_cdf") and not (method == "lower" and np.all(np.equal(q, 0.5))):
        raise ValueError(f"method: {method!r}; weights support only 'inverted_cdf', or the equivalent 'lower' for a median")


def quantiles(rows: Any, q: list[float], weights: Any, nan: Any, device: Any) -> Any:
    """Return the quantiles of 2-D rows, with the shape (quantiles, rows). The float64 weights have one row per row, or one for all."""
    if rows.shape[1] == 0:  # and so no weights
        return _engine.quantile(rows, q, 1, method="inverted_cdf", nan=nan, device=device)
    is_own, has_gradient = isinstance(rows, _engine.Value), getattr(rows, "requires_grad", False)
    numbers = read(on_host("quantile", rows.detach()) if is_own else rows).values
    if numbers.dtype.kind in "Mm":  # NaT is the least int64. It gets no weight, or all of it if it is the result
        is_nat = np.isnat(rows)
        gives_nat = (is_nat.all if nan == "omit" else is_nat.any)(axis=1, keepdims=True)
        return quantiles(rows.view("i8"), q, np.where(gives_nat, is_nat, weights * ~is_nat), nan, device).view(rows.dtype)
    if is_own and numbers.dtype == bool:
        numbers = numbers.astype("i8")
    values = np.empty((len(q), len(rows)), numbers.dtype)
    columns = np.empty(values.shape if has_gradient else 0, "i8")  # the gradient goes to the element that the definition takes
    _engine.weighted_quantiles(numbers, np.broadcast_to(weights, numbers.shape), q, nan, device, values.view("u1"), columns)
    return rows[np.arange(len(rows))[None], columns] if has_gradient else read(rows).wrap(values, "element")


class WeightedQuantiles(Quantiles):
    """Weighted quantiles of each group. There is one weight per key."""

    def __init__(self, q: Any, method: Any, nan: Any, weights: Any) -> None:
        check_method(method, q)
        super().__init__(q, "inverted_cdf", nan)
        self._weights = weights

    def prepare(self, data: Input, axis: int) -> None:
        self._weights = read_weights(data, self._weights, axis, (axis,)).astype("f8", order="C", copy=False)
        if self._weights.shape != (data.shape[axis],):
            raise ValueError(f"weights: has shape {self._weights.shape}; with by, give one weight per key, {(data.shape[axis],)}")
        check_weights(self._weights)

    def _select(self, column: Column, groups: Groups) -> Results:
        slices = column.length // max(len(self._weights), 1)  # a slab has several
        weights = self._weights if slices == 1 else np.tile(self._weights, slices)
        return _engine.group_quantiles(tuple(column.chunks), *groups, *self.options, weights)
