# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tells the engine how another library rounds its quantiles. NumPy's rules differ between versions, so tiny calls find them out."""
from __future__ import annotations

import contextlib
import enum
import functools
import re
import sys
import warnings
from collections.abc import Callable
from typing import Any, NamedTuple, cast

import numpy as np

from .. import _engine
from .._core.declined import Declined, bypass
from .._core.numpy_originals import originals_of
from .rows import axes_of

ORIGINALS = originals_of(np)

_IGNORE_NAN_WARNING = "ignore", re.compile("All-NaN slice encountered"), RuntimeWarning, None, 0
_FLOAT64, _INT64 = np.dtype("f8"), np.dtype("i8")
Form = tuple[type, Any, int]  # of q: its type, dtype and number of axes
Q_FORMS: list[Form] = [(float, _FLOAT64, 0), (int, _INT64, 0), (np.ndarray, _FLOAT64, 0), (np.ndarray, _INT64, 0),
                       (np.ndarray, _FLOAT64, 1), (np.ndarray, _INT64, 1), (np.float64, _FLOAT64, 0)]  # as library_quantiles.c numbers them


class Arithmetic(enum.IntEnum):
    """How two neighbors are combined; see library_formulas.h."""

    FROM_NEARER = 0
    MEAN = 1
    WEIGHTED_MEAN = 2
    FROM_LOWER = 3


class Rule(NamedTuple):
    """The first argument of `_engine.library_quantile`."""

    arithmetic: Arithmetic
    method: str
    is_widened: bool = False  # narrower floats give float64
    has_narrow_ranks: bool = False  # q and the ranks are rounded to the dtype of the data, as in SciPy
    scale: int = 1  # divides q
    omits_nan: bool = False
    marks_overflow: bool = True


def quantiles_by(rule: Rule, a: Any, q: Any, axes: tuple[int, ...]) -> Any:
    """Return the quantiles of an accepted array, for a float or a float64 vector q. Decline if the library would meet infinities."""
    found = _engine.library_quantile(rule, native(a), q, axes, rule.method, False)
    if found is None:
        raise Declined("this q= or method= is not supported, or the library rounds the number of elements")
    result, has_marks = found if type(found) is tuple else (found, False)
    if has_marks:
        raise Declined("a result is infinite")
    return result


def medians_of(a: Any, axis: Any, omits_nan: bool) -> Any:
    """Return the means of the middle two; float64 for integers. Decline if one is infinite, or if the sum of the two overflows."""
    return quantiles_by(Rule(Arithmetic.MEAN, "midpoint", omits_nan=omits_nan), a, 0.5, axes_of(axis, ..., a.ndim))


def middle_quantiles(max_count: int) -> tuple[float, float]:
    """Return the quantiles whose nearest elements are the middle two, for any number of elements up to `max_count`.

    They serve where the engine takes no Rule: in groups and windows, and where the library itself computes the mean.
    """
    return 0.5 - 0.25 / max_count, 0.5 + 0.25 / max_count


def native(a: Any) -> Any:
    """Return the array, or a copy in native byte order."""
    return a if a.dtype.isnative else a.astype(a.dtype.newbyteorder("="))


def q_like(value: float, q_type: type, q_dtype: Any, q_ndim: int) -> Any:
    """Return `value` in the form of the caller's q, on which NumPy's rules depend."""
    return q_type(value) if q_type in (int, float, np.float64) else np.full((1,) * q_ndim, value, q_dtype)


@functools.lru_cache(256)
def has_same_ranks(name: str, dtype: Any, form: Form, method: Any) -> bool:
    """Return whether the installed NumPy computes ranks as the engine does: in float64, and by the same formula for `method`."""
    original, scale = ORIGINALS[name], 100 if name.endswith("percentile") else 1
    only_extremes = form[1].kind == "i" and scale == 1
    x = np.array([1, 9, 25, 49, 81, 121], dtype)  # its quartiles are ties, which versions break differently
    with bypass, np.errstate(all="ignore"):
        for q in (0, 1) if only_extremes else (0, 0.25, 0.5, 0.75, 1):
            theirs = np.ravel(original(x, q_like(q * scale, *form), method=method))[0]
            if abs(float(theirs) - float(_engine.quantile(x, q, method=method, device="cpu"))) > 0.5:
                return False
        if dtype.kind != "f" or dtype.itemsize == 8 or only_extremes:
            return True
        q = 99 if scale == 100 else 0.99
        fraction = original(np.arange(-989, 11, dtype=dtype), q_like(q, *form)).item()  # of the rank, with all its digits
    return bool(abs(q / scale * 999 - 989 - fraction) < 0.02 * float(np.finfo(dtype).eps))


def _without_nan_warning(call: Callable[[], Any]) -> Any:
    """If catch_warnings overlaps that of another thread, its filters stay for good. So add one filter in place, and remove it again."""
    if getattr(sys.flags, "context_aware_warnings", False):  # each thread has its own filters
        with warnings.catch_warnings(action="ignore"):
            return call()
    filters = cast("list[Any]", warnings.filters)
    filters.insert(0, _IGNORE_NAN_WARNING)
    try:
        return call()
    finally:
        with contextlib.suppress(ValueError):  # another thread has reset the filters
            filters.remove(_IGNORE_NAN_WARNING)


@functools.lru_cache(256)
def model(name: str, kind: type, dtype: Any, ndim: int, axis: Any, keepdims: bool, form: Form, method: str, *, starts_missing: bool = False,
          weights_ndim: int | None = None) -> Any:
    """Return NumPy's result for a tiny call of the same kind. Its type and dtype can depend on whether the first slice has only NaN."""
    options = {} if weights_ndim is None else {"weights": np.ones((1,) * weights_ndim)}
    x: Any = np.full((1,) * ndim, np.nan if starts_missing else 1, dtype).view(kind)
    call = functools.partial(ORIGINALS[name], x, q_like(0, *form), axis, method=method, keepdims=keepdims, **options)
    with bypass:
        return _without_nan_warning(call) if starts_missing else call()


class Rules(dict[tuple[Any, int, int, int, str], Rule | None]):
    """The rules of one of NumPy's functions, by the keys of `_engine.library_quantile`. None leaves a kind of call to NumPy."""

    def __init__(self, name: str, marks_overflow: bool) -> None:
        self._name = name
        self._median = Rule(Arithmetic.MEAN, "midpoint", omits_nan=name.startswith("nan"), marks_overflow=marks_overflow)

    def __missing__(self, key: tuple[Any, int, int, int, str]) -> Rule | None:
        dtype, ndim, reduced, form, method = key
        rule = self[key] = self._median if self._name.endswith("median") else self._find(dtype, ndim, reduced, Q_FORMS[form], method)
        return rule

    def _find(self, dtype: Any, ndim: int, reduced: int, form: Form, method: str) -> Rule | None:
        result = model(self._name, np.ndarray, dtype, ndim, tuple(range(reduced)), False, form, method).dtype
        if not has_same_ranks(self._name, dtype, form, method) or result not in (dtype, _FLOAT64):
            return None
        scale = 100 if self._name.endswith("percentile") else 1
        if result.kind != "f" and form[1].kind == "i" and scale == 1:  # the minimum or the maximum, which stay integers
            method = "lower"
        return self._median._replace(arithmetic=Arithmetic.FROM_NEARER, method=method, is_widened=result != dtype, scale=scale)
