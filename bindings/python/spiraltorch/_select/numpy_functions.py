# SPDX-License-Identifier: AGPL-3.0-or-later
"""NumPy's medians and quantiles on the engine, for `spiraltorch.numpy` and `accelerate`. A call that must go to NumPy raises Declined."""
from __future__ import annotations

import inspect
import math
import operator
import sys
import warnings
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import DECLINING_ERRORS, Declined, bypass, require
from .accepted_arrays import NUMBERS_AND_FLOAT16, PLAIN_TYPES, NDArray, keeping_subclass
from .quantile_rules import ORIGINALS, Form, Rules, has_same_ranks, model, native
from .rows import axes_of
from .slabs import quantiles_in_slabs

DEFAULT: Any = inspect.signature(ORIGINALS["nanmedian"]).parameters["keepdims"].default

_library_quantile = _engine.library_quantile
_PICKING_METHODS = ("lower", "higher", "nearest", "inverted_cdf", "closest_observation")
_CALLER = 6  # the stack level of the user's code, seen from Function.warn


def check_options(axis: Any, keepdims: Any, out: Any = None) -> None:
    """Decline arguments that the engine does not read as NumPy does."""
    if out is not None:
        raise Declined("out= is given")
    if not (keepdims is DEFAULT or type(keepdims) is bool):
        raise Declined("this keepdims= is not supported")
    if axis is not None and type(axis) is not int:
        axes = axis if type(axis) is tuple and axis else (axis,)
        require(all(type(one) is int or isinstance(one, np.integer) for one in axes), "this axis= is not supported")


def plain_axis(axis: Any, keepdims: Any) -> Any:
    """Check both options, and return the axis as None, an int or a tuple of them."""
    axis = tuple(axis) if type(axis) is list else axis  # as Dask passes them
    check_options(axis, keepdims)
    return axis if axis is None else tuple(map(operator.index, axis)) if type(axis) is tuple else operator.index(axis)


def visible_repeats(count: int, kind: type[Warning] = RuntimeWarning) -> int:
    """Return how many of `count` identical warnings of this kind can have an effect."""
    actions = {action for action, _, category, _, _ in warnings.filters if issubclass(kind, category)}
    has_other_filters = getattr(sys.flags, "context_aware_warnings", False)
    return count if has_other_filters or actions & {"always", "all"} else min(count, 1)


def _plain_q(q: Any) -> tuple[Any, Form]:
    if type(q) in (float, int, np.float64):
        return q, (type(q), np.dtype(type(q)), 0)
    is_known = type(q) in (np.ndarray, np.int64, np.int32)
    require(is_known or not hasattr(type(q), "__array_function__"), "this q= is not supported")
    points = np.asarray(q)
    require(points.dtype.char in "ilqd", "the dtype of q is neither float64 nor an integer")  # NumPy finds ranks in the precision of q
    require(points.ndim <= 1 and points.size > 0 and (points.ndim > 0 or is_known), "this q= is not supported")
    return native(points), (np.ndarray, points.dtype, points.ndim)


def _like(result: Any, example: Any) -> Any:
    array = np.asarray(result, example.dtype)
    return array.view(type(example)) if isinstance(example, np.ndarray) else array[()]


class Function:
    """One of NumPy's functions. A median has the q 0.5 and the method "midpoint".

    marks_overflow: leave slices whose finite neighbors overflow to NumPy, instead of giving the correct number.
    """

    def __init__(self, name: str, marks_overflow: bool = False) -> None:
        self.name, self.rules = name, Rules(name, marks_overflow)
        self.omits_nan, self.is_median = name.startswith("nan"), name.endswith("median")

    def call(self, a: Any, q: Any, axis: Any, out: Any, overwrite_input: Any, method: Any, keepdims: Any,
                 options: dict[str, Any]) -> Any:
        """Return the result, from the engine where possible."""
        try:
            if not options:  # unpacking them would take a tenth of a small call
                return self.answer(a, q, axis, out, method, keepdims, overwrite_input)
            return self.answer(a, q, axis, out, method, keepdims, overwrite_input, **options)
        except DECLINING_ERRORS:
            pass  # so that NumPy's own error does not chain this one
        return self._original(a, q, axis, out, method, overwrite_input=overwrite_input, keepdims=keepdims, **options)

    def _original(self, a: Any, q: Any, axis: Any, out: Any, method: Any, **options: Any) -> Any:
        # NumPy hands its arguments to libraries such as Dask, whose functions lack some. So defaults are left out.
        defaults = {"out": None, "overwrite_input": False, "keepdims": DEFAULT}
        given = {name: each for name, each in (options | {"out": out}).items() if name not in defaults or each is not defaults[name]}
        with bypass:
            if self.is_median:
                return ORIGINALS[self.name](a, axis=axis, **given)
            return ORIGINALS[self.name](a, q, axis=axis, method=method, **given)

    def warn(self, a: NDArray, axis: Any, slices: int) -> None:
        """Warn that this many slices have only NaN."""
        for _ in range(visible_repeats(slices)):
            warnings.warn("All-NaN slice encountered", RuntimeWarning, stacklevel=_CALLER)

    def answer(self, a: Any, q: Any, axis: Any, out: Any, method: Any, keepdims: Any, overwrite_input: Any = False, *,
               weights: Any = None) -> Any:
        """Return the result. If NumPy has to compute it, or to reject the call, raise one of DECLINING_ERRORS."""
        found = None
        if out is None and weights is None:
            found = _library_quantile(self.rules, a, q, axis, method, keepdims is not DEFAULT and keepdims)
            if found is not None and type(found) is not tuple:
                return found
        kind = np.memmap if type(a) is np.memmap else np.ndarray
        a, axis, keepdims = keeping_subclass(a, NUMBERS_AND_FLOAT16), plain_axis(axis, keepdims), keepdims is True
        q, form = _plain_q(q)
        if out is not None:
            require(type(out) in PLAIN_TYPES and out.flags.writeable and weights is None, "this out= is not supported")
            require(not np.may_share_memory(a, out), "out= overlaps the input")
        if weights is not None:
            return self._weighted(kind, a, np.asarray(q), form, axis, method, keepdims, keeping_subclass(weights))
        if not a.dtype.isnative and (overwrite_input or self.omits_nan):  # otherwise NumPy copies the input too
            found = quantiles_in_slabs(self.rules, a, q, axis, method, keepdims)
        return self._complete(found, kind, a, q, form, axis, out, method, keepdims)

    def _complete(self, found: Any, kind: type, a: NDArray, q: Any, form: Form, axis: Any, out: Any, method: Any, keepdims: bool) -> Any:
        """Do what the engine leaves: slices with infinite results, NumPy's irregular types, its warnings and `out`."""
        if found is None:
            found = _library_quantile(self.rules, native(a), q, axis, method, keepdims)
            require(found is not None, "this q=, axis= or method= is not supported")
        result, has_marks = found if type(found) is tuple else (found, False)
        if out is not None:
            require(out.shape == result.shape and (out.dtype.kind == "f" or out.dtype == result.dtype), "this out= is not supported")
            if not self.omits_nan and out.dtype != result.dtype:
                return self._interpolate_into(out, a, q, form, axis, method, keepdims)
        is_missing = np.isnan(result[0] if form[2] else result) if type(found) is tuple else np.False_
        if has_marks:
            self._redo_marked(result, a, q, axis, method)
        starts_missing = bool(is_missing.flat[0])
        if not self.is_median and (starts_missing or kind is np.memmap or not a.dtype.isnative):
            if kind is np.memmap and self.omits_nan:  # if the method picks elements, the type depends on the data
                plain = model(self.name.removeprefix("nan"), kind, a.dtype, a.ndim, axis, keepdims, form, method)
                require(type(plain) is not np.memmap, "the input is a memory map, and the method picks elements")
            result = _like(result, model(self.name, kind, a.dtype, a.ndim, axis, keepdims, form, method, starts_missing=starts_missing))
        if self.omits_nan and (slices := int(np.count_nonzero(is_missing))):
            self.warn(a, axis, slices)
        if out is None:
            return result
        out[...] = result
        return out

    def _has_exact_ranks(self, a: NDArray, form: Form, method: str) -> bool:
        return has_same_ranks(self.name, a.dtype.newbyteorder("="), form, method)

    def _redo_marked(self, result: Any, a: NDArray, q: Any, axis: Any, method: str) -> None:
        """Let NumPy compute the slices that the engine has marked as infinite, with its own results and warnings."""
        axes = axes_of(axis, ..., a.ndim)
        require(len(axes) < a.ndim, "a result is infinite")
        slices = np.moveaxis(a, axes, range(-len(axes), 0))
        results = result.reshape(-1, *slices.shape[:-len(axes)])  # a view
        is_marked = np.isinf(results).any(0)
        rows = slices[is_marked]  # a copy
        results[:, is_marked] = self._original(rows.reshape(len(rows), -1), q, 1, None, method, overwrite_input=True)

    def _interpolate_into(self, out: NDArray, a: NDArray, q: Any, form: Form, axis: Any, method: str, keepdims: bool) -> NDArray:
        """NumPy does a part of its arithmetic in the dtype of `out`. So it gets the neighbors of each quantile as slices of their own."""
        axes = axes_of(axis, ..., a.ndim)
        count, scale = math.prod(a.shape[each] for each in axes), 100 if self.name == "percentile" else 1
        if not self.is_median:
            interpolates = method not in _PICKING_METHODS and (form[1].kind == "f" or scale == 100)
            require(interpolates and self._has_exact_ranks(a, form, method), "this out= is not supported")
        places = _engine.quantile_places(np.divide(q, scale), method, count)
        ranks = [rank / max(count - 1, 1) for below, above, _ in places for rank in (below, above)]
        pairs = _engine.quantile(a, ranks, axes, method="nearest", device="cpu")
        pairs = pairs.astype("f8") if a.dtype.kind != "f" and a.itemsize < 8 else pairs  # whose differences do not overflow
        target = np.asarray(out).squeeze(tuple(each + form[2] for each in axes) if keepdims else ())
        with bypass:
            for i, (below, above, weight) in enumerate(places):
                pair, part = pairs[2 * i:2 * i + 1 + above - below], target[i:i + 1] if form[2] else target
                if self.is_median:
                    ORIGINALS["median"](pair, 0, part)
                else:
                    ORIGINALS["quantile"](pair, weight if form[0] in (int, float) else np.full((1,) * form[2], weight), 0, part)
        return out

    def _weighted(self, kind: type, a: NDArray, q: NDArray, form: Form, axis: Any, method: Any, keepdims: bool, weights: NDArray) -> Any:
        example = model(self.name, kind, a.dtype, a.ndim, axis, keepdims, form, method, weights_ndim=weights.ndim)
        require(self._has_exact_ranks(a, form, method), "this version of NumPy rounds the cumulative weights")
        require(type(axis) is not tuple, "weights= is given with several axes")
        is_shared = axis is not None and not self.omits_nan and weights.shape == (a.shape[axis],)
        require(weights.shape == a.shape or is_shared, "this shape of weights= is not supported")
        least = weights.min()
        require(least >= 0 and np.isfinite(weights.max()), "a weight is negative or not finite")
        require(least > 0 or q.min() > 0, "q is 0, and so is a weight")  # versions differ
        result = _engine.quantile(a, q / 100 if self.name.endswith("percentile") else q, axis, method="inverted_cdf", keepdim=keepdims,
                                  nan="omit" if self.omits_nan else "propagate", device="cpu", weights=weights)
        require(not np.isnan(result).any(), "weights= is given, and a result is NaN")
        return _like(result, example)
