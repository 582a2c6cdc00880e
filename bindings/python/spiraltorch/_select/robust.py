# SPDX-License-Identifier: AGPL-3.0-or-later
"""`mad`, `iqr` and `sigma_clip`: their arguments and documentation. NumPy is imported only when they are called."""
from __future__ import annotations

import array
import math
import numbers
import operator
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from .. import _engine
from .._core import units
from .._core.exports import set_module
from .._core.keywords import check_keywords
from .._inputs.entry import implementation
from .._inputs.table_defaults import LEFT_OUT, STATISTIC
from .._results.labels import attach

if TYPE_CHECKING:
    from .._engine import _Method, _NanUse

NORMAL_MAD = 0.6744897501960817  # the upper quartile of the standard normal distribution
NORMAL_IQR = 2 * NORMAL_MAD


class Clipped(NamedTuple):
    """The result of `sigma_clip`: which elements were rejected, and the bounds of each slice."""

    mask: Any
    lower: Any
    upper: Any


def _keeps(keepdim: bool, keepdims: Any) -> bool:
    if keepdim and keepdims is not ...:
        raise TypeError("keepdims: is another name for keepdim; give one of them")
    return bool(keepdim if keepdims is ... else keepdims)


def named_dim(dim: Any, axis: Any) -> tuple[Any, str]:
    """Return either dim (PyTorch's name) or axis (NumPy's), and its name."""
    dim = None if dim is LEFT_OUT else dim
    if dim is not None and axis is not ...:
        raise TypeError("axis: is another name for dim; give one of them")
    return (dim, "dim") if axis is ... else (axis, "axis")


def either(value: Any, default: Any, other: Any, names: tuple[str, str]) -> Any:
    """Return an argument that has two names, and may be given by both if they agree. The default of the second is Ellipsis."""
    if other is not ... and value is not default and value != other:
        raise ValueError(f"{names[1]}: is another name for {names[0]}; they are aliases, so pass one of them")
    return value if other is ... else other


def integer_of(value: Any, name: str, minimum: int = 0, bits: int = 63) -> int:
    """Validate an integer argument, which must be less than 2**bits."""
    try:
        number = operator.index(value)
    except TypeError:
        raise TypeError(f"{name}: expected an integer, got {value!r}") from None
    if not minimum <= number < 1 << bits:
        raise ValueError(f"{name}: must be {f'at least {minimum}' if number < minimum else f'less than 2**{bits}'}, got {number}")
    return number


def divisor_of(scale: float | str, normal: float) -> float:
    """Validate the argument `scale`, and return it as a number."""
    if isinstance(scale, str) and scale == "normal":
        return normal
    if not isinstance(scale, (float, str, numbers.Real)):
        raise TypeError(f"scale: expected a number or 'normal', got {type(scale).__name__}")
    if isinstance(scale, str) or not 0 < scale < math.inf:
        raise ValueError(f"scale: expected a positive number or 'normal', got {scale!r}")
    return float(scale)


def only_omit(nan: object, advice: str = "") -> ValueError:
    """Return the error for another `nan` than "omit" in a function that has no other policy."""
    return ValueError(f"nan: got {nan!r}, but this function always omits NaN; pass 'omit', or leave it out{advice}")


def interpolates(method: _Method) -> bool:
    """Return whether a quantile method can give a value between two elements."""
    return not isinstance(_engine.quantile(array.array("b", [0]), 0.5, method=method), int)


def _spread(statistic: tuple[Any, ...], x: Any, dim: Any, axis: Any, keepdim: bool, keepdims: Any, by: Any) -> Any:
    """statistic has the fields of spreads.Statistic."""
    keepdim = bool(keepdim) if keepdims is ... else _keeps(keepdim, keepdims)
    dim = None if dim is LEFT_OUT else dim
    if statistic[1] not in ("propagate", "omit", "error"):
        raise ValueError(f"nan: expected 'propagate', 'omit' or 'error', got {statistic[1]!r}")
    found = _engine.robust_statistic(x, statistic, *named_dim(dim, axis), keepdim, by) if by is None or axis is ... else None
    if found is None:
        found = implementation("spread_of")(statistic, x, dim, axis, keepdim, by)
    if by is not None:
        attach(found, False, None, dim if axis is ... else axis, x, by)
    return found


def mad(x: Any, dim: int | Sequence[int] | None = LEFT_OUT, keepdim: bool = False, *, scale: float | Literal["normal"] = 1.0,
        nan: _NanUse | None = None, axis: Any = ..., keepdims: Any = ..., by: Any = None, **unknown: object) -> Any:
    """The median absolute deviation from the median, like scipy.stats.median_abs_deviation.

    x, dim (or axis), keepdim (or keepdims), nan, by: as in quantile. By default, all elements count, where SciPy takes axis 0. Both medians
        are the mean of the middle two if the count is even.
    scale: divides the result. "normal" is 0.6745, which estimates the standard deviation of normal data, like astropy's mad_std.

    Returns an array of x's library and dtype; float64 for integers, and durations for timestamps. It has no gradient. Raises ValueError for
    an invalid scale, and what quantile raises.

    >>> import numpy, spiraltorch
    >>> spiraltorch.mad(numpy.array([[1, 2, 4, 7, 1000], [5, 5, 5, 6, 9]]), dim=1).tolist()
    [3.0, 0.0]
    """
    if unknown:
        check_keywords("mad", unknown)
    x, nan = _engine.apply_defaults(x, STATISTIC, dim is axis is LEFT_OUT and by is None, nan)
    statistic = "mad", nan, "linear", (0.5, 0.5), False, 0.0, divisor_of(scale, NORMAL_MAD)
    return _spread(statistic, x, dim, axis, keepdim, keepdims, by)


def iqr(x: Any, dim: int | Sequence[int] | None = LEFT_OUT, keepdim: bool = False, *, q: Sequence[float] = (0.25, 0.75),
        scale: float | Literal["normal"] = 1.0, method: _Method = "linear", nan: _NanUse | None = None, axis: Any = ...,
        keepdims: Any = ..., by: Any = None, **unknown: object) -> Any:
    """The interquartile range, or the distance between two other quantiles, like scipy.stats.iqr.

    x, dim (or axis), keepdim (or keepdims), method, nan, by: as in quantile.
    q: two quantiles from 0 to 1, in either order.
    scale: divides the result. "normal" is 1.349, with which the default q estimates the standard deviation of normal data.

    Returns an array of x's library and dtype; float64 for integers, and durations for timestamps. It has no gradient. Raises ValueError for
    an invalid q or scale, and what quantile raises.

    >>> import numpy, spiraltorch
    >>> float(spiraltorch.iqr(numpy.array([1, 2, 4, 7, 1000])))
    5.0
    """
    if unknown:
        check_keywords("iqr", unknown)
    try:
        low, high = q
        if type(low) is not float or type(high) is not float:
            low, high = map(float, units.fractions((low, high)))
    except (TypeError, ValueError):
        raise ValueError(f"q: expected two quantiles, such as (0.25, 0.75), got {q!r}") from None
    x, nan = _engine.apply_defaults(x, STATISTIC, dim is axis is LEFT_OUT and by is None, nan)
    statistic = "iqr", nan, method, (low, high) if low < high else (high, low), False, 0.0, divisor_of(scale, NORMAL_IQR)
    return _spread(statistic, x, dim, axis, keepdim, keepdims, by)


def _sigma(value: float, name: str) -> float:
    if not isinstance(value, (float, int, numbers.Real)):
        raise TypeError(f"{name}: expected a number, got {type(value).__name__}")
    if not value > 0:
        raise ValueError(f"{name}: must be positive, got {value}")
    return float(value)


def _iterations(maxiters: int | None) -> int:
    try:
        count = 0 if maxiters is None else operator.index(maxiters)
    except TypeError:
        raise TypeError(f"maxiters: expected an integer, or None for no limit, got {maxiters!r}") from None
    if maxiters is not None and count < 1:
        raise ValueError(f"maxiters: must be at least 1, or None for no limit, got {count}")
    return min(count, 2 ** 63 - 1)


def _is_second(value: str, name: str, words: tuple[str, str]) -> bool:
    if not isinstance(value, str) or value not in words:
        raise ValueError(f"{name}: expected {words[0]!r} or {words[1]!r}, got {value!r}")
    return value == words[1]


def sigma_clip(x: Any, sigma: float = 3.0, dim: int | Sequence[int] | None = LEFT_OUT, *, sigma_lower: float | None = None,
               sigma_upper: float | None = None, maxiters: int | None = 5, cenfunc: Literal["median", "mean"] = "median",
               stdfunc: Literal["std", "mad_std"] = "std", keepdim: bool = False, axis: Any = ..., keepdims: Any = ...,
               by: Any = None, nan: Literal["omit"] = "omit", **unknown: object) -> Clipped:
    """Find the outliers along one or more axes, like astropy.stats.sigma_clip.

    Each slice starts with its finite, unmasked elements. An iteration rejects those that are more than sigma spreads from their center.
    This repeats until it rejects nothing, or maxiters times; None is no limit. Arithmetic is in float64, so subtract an offset from
    integers above 2^53.

    x, dim (or axis): as in quantile. keepdim (or keepdims): the bounds keep the reduced axes, so that they broadcast against x.
    sigma_lower, sigma_upper: replace sigma below or above the center.
    cenfunc: the center, "median" or "mean". stdfunc: the spread, "std", or "mad_std" for mad(scale="normal").
    by: as in quantile. Each group is clipped separately, and lower and upper are Grouped(keys, values, None).
    nan: only "omit", so that the keywords of quantile can be passed here too.

    Returns Clipped(mask, lower, upper), arrays of x's library. mask has the shape of x, and is True for elements that are outside the last
    bounds, missing or infinite. The bounds are float64, or times if x has times, and NaN for a slice without numbers. A time beyond the
    range of its dtype is NaT. Raises ValueError or TypeError for an invalid argument.

    >>> import numpy, spiraltorch
    >>> spiraltorch.sigma_clip(numpy.array([10, 11, 9, 10, 12, 500]), stdfunc="mad_std").mask.tolist()
    [False, False, False, False, False, True]
    """
    if unknown:
        check_keywords("sigma_clip", unknown)
    if nan != "omit":
        raise only_omit(nan)
    x, _ = _engine.apply_defaults(x, STATISTIC, dim is axis is LEFT_OUT and by is None, nan)
    dim = None if dim is LEFT_OUT else dim
    sigma = _sigma(sigma, "sigma")
    # The fields of clipping.Rule, whose module imports NumPy.
    rule = (sigma if sigma_lower is None else _sigma(sigma_lower, "sigma_lower"),
            sigma if sigma_upper is None else _sigma(sigma_upper, "sigma_upper"), _iterations(maxiters),
            _is_second(cenfunc, "cenfunc", ("median", "mean")), _is_second(stdfunc, "stdfunc", ("std", "mad_std")), False)
    keepdim = _keeps(keepdim, keepdims)
    if by is None:
        found = _engine.clip_axes(x, rule, *named_dim(dim, axis), keepdim)
    else:
        found = _engine.clip_by_key(x, rule, dim, by) if axis is ... and not keepdim else None
    clipped = Clipped._make(found[:3] if found else implementation("clip_input")(x, dim, axis, keepdim, rule, by))
    if by is not None:
        clipped.upper._st_labels = attach(clipped.lower, False, None, dim if axis is ... else axis, x, by)._st_labels
    return clipped


set_module("spiraltorch", Clipped, iqr, mad, sigma_clip)
