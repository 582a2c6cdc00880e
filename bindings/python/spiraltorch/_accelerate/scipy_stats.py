# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of scipy_patch.py for robust statistics and ranks."""
from __future__ import annotations

import functools
import sys
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import bypass, require
from .._select.accepted_arrays import NDArray
from .._select.numpy_functions import check_options, visible_repeats
from .._select.quantile_rules import ORIGINALS
from .._select.rankdata import rankdata
from .._select.robust import NORMAL_MAD
from .._select.rows import axes_of, reduced_shape
from .._select.spreads import Statistic, of_array
from . import layout, nan_warnings
from .hooks import hook, require_finite_sums, require_gain
from .scipy_inputs import NAN_USES, array_of
from .scipy_quantiles import by_weighted_mean, has_known_formula
from .trials import Private, Samples, columns

_MIN_TRIMMED = 256  # the engine is faster below this too, but smaller calls keep SciPy's rounding
_HUGE_SPREAD = 1e30  # around a median whose sum overflows, floats lie further apart
_NOT_FINITE = "a result is not finite"


def _original(sample: NDArray, name: str, has_nan: bool, **options: Any) -> Any:
    if has_nan:
        sample[(0,) * sample.ndim] = np.nan
    return getattr(sys.modules["scipy.stats"], name)(sample, **options)


@functools.lru_cache(256, typed=True)
def _sample_dtype(name: str, dtype: Any, ndim: int, has_nan: bool, **options: Any) -> Any:
    with bypass:
        return _original(np.ones((2,) * ndim, dtype), name, has_nan, **options).dtype


def _result_dtype(name: str, x: NDArray, **options: Any) -> Any:
    """Return the dtype that the installed function gives, or raise its error for these options."""
    dtype = _sample_dtype(name, x.dtype, x.ndim, False, **options)
    if options.get("nan_policy") != "omit" or x.dtype.kind != "f":
        return dtype
    with_nan = _sample_dtype(name, x.dtype, x.ndim, True, **options)
    return with_nan if with_nan != dtype and np.isnan(x.min()) else dtype


def _in_original_order(result: Any, name: str, x: NDArray, **options: Any) -> Any:
    if not layout.has_order(result):
        return result
    if options.get("nan_policy") == "omit" and np.isnan(x.min()):
        return np.ascontiguousarray(result)  # SciPy then loops over the slices
    return layout.like_original(result, _original, x, name=name, has_nan=bool(np.isnan(result.min())), **options)


def _checked(x: Any, axis: Any, keepdims: Any, scale: Any, nan_policy: Any) -> NDArray:
    check_options(axis, keepdims)
    is_scale = scale == "normal" if isinstance(scale, str) else type(scale) in (int, float, np.float64) and abs(scale) > 0
    require(is_scale and nan_policy in NAN_USES, "this scale= or nan_policy= is not supported")
    return array_of(x, keeps_subclass=True)


def _scaled(spread: Any, dtype: Any, scale: Any, normal: float) -> Any:
    require(dtype.kind == "f" and not np.isinf(spread).any(), _NOT_FINITE)  # SciPy has its own results and warnings then
    return (spread.astype(dtype, copy=False) / (normal if scale == "normal" else scale)).astype(dtype, copy=False)


def _dtype_with_nan(name: str, x: NDArray, spread: Any, nan_policy: str, **options: Any) -> Any:
    """Return SciPy's dtype if some slices give NaN, and else None. Also issue its warnings for them.

    SciPy answers a sample of short slices. It loops over them, and the first decides the dtype.
    """
    is_missing = np.isnan(spread)
    count = int(np.count_nonzero(is_missing))
    if count == 0:
        return None
    require(nan_policy != "raise" and spread.size > 1, _NOT_FINITE)  # SciPy treats a single slice differently, and needs no loop for it
    require(not np.isinf([np.fmin.reduce(x, None), np.fmax.reduce(x, None)]).any(), "the input has infinities")

    kind = getattr(sys.modules.get("scipy.stats._axis_nan_policy"), "SmallSampleWarning", RuntimeWarning)
    repeats = visible_repeats(count, kind) if nan_policy == "omit" else 1
    sample = np.full((repeats + 1, 2), np.nan, x.dtype)
    sample[-1 if is_missing.flat[0] else 0] = 1
    original = getattr(sys.modules["scipy.stats"], name)
    return nan_warnings.call_for(nan_warnings.calling_frame(), original, sample, axis=1, nan_policy=nan_policy, **options).dtype


@hook("scipy.stats", "median_abs_deviation", min_size=0)
def _median_abs_deviation(x: Any, axis: Any = 0, center: Any = None, scale: Any = 1.0, nan_policy: Any = "propagate", *,
                          keepdims: Any = False) -> Any:
    require(center is None or center == ORIGINALS["median"], "center is not numpy.median")
    x = _checked(x, axis, keepdims, scale, nan_policy)
    dtype = _result_dtype("median_abs_deviation", x, axis=axis, scale=scale, nan_policy=nan_policy, keepdims=keepdims)
    with np.errstate(all="raise"):
        statistic = Statistic("mad", NAN_USES[nan_policy], rounds_integers=True)
        spread = of_array(statistic, x, axis, keepdims)
        if x.dtype.kind == "f" and ((spread == 0) | (spread > _HUGE_SPREAD)).any():
            require_finite_sums(x, 2)
        result = _scaled(spread, dtype, scale, NORMAL_MAD)
    other = _dtype_with_nan("median_abs_deviation", x, spread, nan_policy, scale=scale)
    if other is not None:
        result = result.astype(other, copy=False)
    return _in_original_order(result, "median_abs_deviation", x, axis=axis, nan_policy=nan_policy, keepdims=keepdims)


def _normal_iqr() -> Any:
    """Return SciPy's own constant, whose last bit and type depend on the version."""
    scales = getattr(sys.modules["scipy.stats._stats_py"], "_scale_conversions", {})
    require("normal" in scales, "this scale= is not supported")
    return scales["normal"]


@hook("scipy.stats", "iqr", min_size=0)
def _iqr(x: Any, axis: Any = None, rng: Any = (25, 75), scale: Any = 1.0, nan_policy: Any = "propagate", interpolation: Any = "linear",
         keepdims: Any = False) -> Any:
    x = _checked(x, axis, keepdims, scale, nan_policy)
    methods = ("linear", "lower", "higher", "midpoint", "nearest") if x.dtype.kind == "f" else ("linear",)  # integers may overflow
    require(interpolation in methods, "this interpolation= is not supported")
    is_pair = type(rng) in (tuple, list) and len(rng) == 2 and all(type(each) in (int, float, np.float64) for each in rng)
    require(is_pair, "this rng= is not supported")
    dtype = _result_dtype("iqr", x, axis=axis, scale=scale, nan_policy=nan_policy, interpolation=interpolation, keepdims=keepdims)
    require(all(0 <= each <= 100 for each in rng), "this rng= is not supported")
    require(has_known_formula(), "this version of SciPy interpolates in an unknown way")
    axes = axes_of(axis, ..., x.ndim)
    with np.errstate(all="raise"):
        first, second = by_weighted_mean(x, np.array(sorted(rng)) / 100, axes, interpolation, NAN_USES[nan_policy], dtype)
        spread = (second - first).reshape(reduced_shape(x.shape, axes, keepdims))
        normal = _normal_iqr() if scale == "normal" else 1.0
        result = _scaled(spread, dtype, scale, normal)

    other = _dtype_with_nan("iqr", x, spread, nan_policy, scale=scale, interpolation=interpolation)
    if other is not None:
        result = result.astype(other, copy=False)
    return _in_original_order(result, "iqr", x, axis=axis, nan_policy=nan_policy, interpolation=interpolation, keepdims=keepdims)


@hook("scipy.stats", "trim_mean", min_size=_MIN_TRIMMED)
def _trim_mean(a: Any, proportiontocut: Any, axis: Any = 0, **options: Any) -> Any:
    check_options(axis, options.get("keepdims", False))
    require(type(axis) is not tuple, "this axis= is not supported")
    require(isinstance(proportiontocut, (int, float)) and 0 <= proportiontocut < 0.5, "this proportiontocut= is not supported")
    is_long_list = type(a) in (list, tuple) and len(a) >= _MIN_TRIMMED
    require_gain(is_long_list or isinstance(getattr(a, "size", None), (int, np.integer)), "this type of input keeps SciPy's rounding")
    x = array_of(a, keeps_subclass=True)
    dtype = _result_dtype("trim_mean", x, proportiontocut=0, axis=axis, **options)
    result = _engine.trimmed_mean(x, proportiontocut, axis, keepdim=options.get("keepdims", False), device="cpu",
                                  nan="omit" if options.get("nan_policy") == "omit" else "propagate")
    require(np.isfinite(result).all(), _NOT_FINITE)  # versions differ in whether they trim NaN
    require_finite_sums(result, x.size // result.size)
    return _in_original_order(result.astype(dtype, copy=False), "trim_mean", x, proportiontocut=0, axis=axis, **options)


# ---- Ranks ----


@functools.lru_cache(256)
def _rank_dtype(dtype: Any, method: str, has_nan: bool, nan_policy: str) -> Any:
    sample = np.array([1, np.nan if has_nan else 1]).astype(dtype)
    with bypass:
        return sys.modules["scipy.stats"].rankdata(sample, method, nan_policy=nan_policy).dtype


@hook("scipy.stats", "rankdata", min_size=0)
def _rankdata(a: Any, method: Any = "average", *, axis: Any = None, nan_policy: Any = "propagate") -> Any:
    require(nan_policy in NAN_USES and (axis is None or type(axis) is int), "this axis= or nan_policy= is not supported")
    x = array_of(a)
    x, axis = (x.ravel(), 0) if axis is None else (x, axis)
    dtype = _rank_dtype(x.dtype, method, x.dtype.kind == "f" and bool(np.isnan(x.min())), nan_policy)
    nan: Any = NAN_USES[nan_policy]
    ranks: NDArray = rankdata(x.swapaxes(axis, -1), -1, method=method, nan=nan)
    ranks = ranks.astype(dtype, copy=False).swapaxes(axis, -1)
    return layout.like_original(ranks, sys.modules["scipy.stats"].rankdata, x, method=method, axis=axis)


def _ranks_and_ties(x: Any, method: Any, return_ties: bool) -> tuple[NDArray, NDArray | None]:
    """Return float64 arrays. The size of a tie stands at its first position in sorted order."""
    require(type(x) is np.ndarray and (method in ("average", "min") or not return_ties), "these arguments are not supported")
    values = array_of(x)
    if not return_ties:
        return rankdata(values, -1, method=method, nan="error"), None
    lowest = rankdata(values, -1, method="min", nan="error")
    places = lowest.astype(np.intp)
    places += np.arange(-1, x.size - 1, x.shape[-1]).reshape(*x.shape[:-1], 1)
    ties = np.bincount(places.ravel(), minlength=x.size).astype("f8")
    return lowest if method == "min" else lowest + (ties[places] - 1) / 2, ties.reshape(x.shape)


def _rank_samples() -> Samples:
    for column in columns():
        values = np.where(column == column, column, column.dtype.type(1))  # the hook takes no NaN
        for x in (values, values.reshape(2, 3, -1)):
            yield from ((x, method) for method in ("average", "min", "max", "dense", "ordinal"))
            yield from ((x, method, {"return_ties": True}) for method in ("average", "min"))


# spearmanr, mannwhitneyu and other tests get their ranks here.
_rank_hook = functools.partial(
    hook, "scipy.stats._stats_py", "_rankdata", name="scipy.stats rank tests", min_size=0,
    private=Private((1, 18), "x, method, return_sorted=False, return_ties=False, xp=None", _rank_samples))


@_rank_hook(before=(1, 18))
def _ranks_of_tests_before_1_18(x: Any, method: Any, return_ties: bool = False, xp: Any = None) -> Any:
    ranks, ties = _ranks_and_ties(x, method, return_ties)
    ranks = ranks.astype("f8" if method == "average" else int, copy=False)
    return (ranks, ties) if return_ties else ranks


@_rank_hook(since=(1, 18))
def _ranks_of_tests(x: Any, method: Any, return_sorted: bool = False, return_ties: bool = False, xp: Any = None) -> Any:
    """SciPy returns the sorted values even if they are not asked for."""
    ranks, ties = _ranks_and_ties(x, method, return_ties)
    dtype = x.dtype if x.dtype.kind == "f" else np.dtype("f8")
    require(x.shape[-1] <= 2 ** np.finfo(dtype).nmant, "SciPy rounds the ranks")
    if ties is not None:
        ties = ties.astype(dtype, copy=False)
    return ranks.astype(dtype, copy=False), None if method == "ordinal" else np.sort(x), ties
