# SPDX-License-Identifier: AGPL-3.0-or-later
"""Rolling statistics of any container, in windows by count, by time, within groups or with listed bounds.

Plain arrays with windows by count need no NumPy, so the modules that do are imported on demand.
"""
from __future__ import annotations

import numbers
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from .. import _engine
from .._core.exports import set_module
from .._core.keywords import check_keywords
from .._inputs.entry import implementation
from ..statistics import _LAST_AXIS
from .robust import NORMAL_MAD, divisor_of, either, integer_of, interpolates, only_omit

if TYPE_CHECKING:
    from .._engine import _Closed, _Method
    from .._inputs.base import Input

_MIN_COUNT_ADVICE = ". A window with fewer than min_count numbers still gives NaN; min_count=1 accepts any window with a number"
_EXPANDING = 2**62  # elements


class _Windows(NamedTuple):
    """The arguments that all rolling functions share."""

    window: Any
    min_count: int | None
    min_periods: int | None
    center: bool
    closed: str
    times: Any
    by: Any


def _min_count(windows: _Windows, size: int | None = None) -> int:
    """Return min_count or its alias. `size` is that of windows by count."""
    name, given = ("min_count", windows.min_count) if windows.min_periods is None else ("min_periods", windows.min_periods)
    if windows.min_count not in (None, given):
        raise ValueError("min_count and min_periods are aliases; give one of them")
    count = (size or 1) if given is None else integer_of(given, name, 0)
    if size is not None and count > size:
        raise ValueError(f"{name}: must be between 0 and the window, {size}, got {count}")
    return count


def _axis_of(data: Input, name: str, given: Any) -> int:
    if given is _LAST_AXIS and data.ndim == 2 and data.is_table:
        raise ValueError("dim: is required for a data frame; give dim=0 to move the window down each column, as pandas and polars do, "
                         "or dim=1 to move it along each row")
    if data.ndim == 0:
        raise ValueError("x: has no axis to move a window along")
    return int(implementation("axes_named")(integer_of(given, name, -2**63), name, data.ndim)[0])


def _size(window: Any) -> int:
    """Return the size of windows by count."""
    try:
        return integer_of(window, "window", 1)
    except TypeError:
        from .time_windows import length_of

        if not isinstance(length_of(window), numbers.Real):
            raise TypeError("times: is required if the window is a duration; give each row's time, such as times=series.index") from None
        raise TypeError(f"window: expected an integer number of rows, got {window!r}; or give times") from None


def _listed(windows: _Windows) -> dict[str, Any]:
    import numpy as np

    from .._inputs.adapter import read
    from .._inputs.labels import check_labels

    for name, is_given in {"center": windows.center, "closed": windows.closed != "right", "times": windows.times is not None,
                           "by": windows.by is not None}.items():
        if is_given:
            raise ValueError(f"{name}: does not apply to windows with listed bounds; omit it")
    inputs = [read(each, "window") for each in windows.window]
    bounds = [each.complete() for each in inputs]
    if len(bounds) != 2 or bounds[0].ndim != 1 or bounds[0].shape != bounds[1].shape:
        raise ValueError("window: a tuple must be (starts, ends), two one-dimensional arrays of equal length")
    if any(each.size and each.dtype.kind not in "iu" for each in bounds):
        raise TypeError(f"window: starts and ends must be integers, got {bounds[0].dtype} and {bounds[1].dtype}")
    inputs[0].name, inputs[1].name = "window[0]", "window[1]"
    check_labels(inputs[0], inputs[1], (0,))
    starts, ends = (np.require(each, "i8", ["C", "A"]) for each in bounds)
    return {"starts": starts, "ends": ends, "min_count": _min_count(windows)}


def _timed(windows: _Windows, data: Input, axis: int) -> dict[str, Any]:
    from .._inputs.labels import check_labels
    from .time_windows import place_by_time, read_times

    times = read_times(windows.times)
    if times.shape != (data.shape[axis],):
        raise ValueError(f"times: has the shape {times.shape}; expected one time for each of the {data.shape[axis]} rows")
    check_labels(data, times, (axis,))
    placement = place_by_time(times, windows.window, windows.center, windows.closed)
    return placement | {"center": windows.center, "min_count": _min_count(windows)}


def _placement(windows: _Windows, data: Input | None = None, axis: int = -1) -> dict[str, Any]:
    """Return the engine's arguments that place the windows, apart from groups. data may be None if there are no times."""
    if isinstance(windows.window, tuple):
        return _listed(windows)
    if isinstance(windows.window, str) and windows.window == "expanding":
        if windows.center or windows.times is not None:
            raise ValueError(f"{'center' if windows.center else 'times'}: does not apply to expanding windows; omit it")
        return {"window": _EXPANDING, "closed": windows.closed, "min_count": _min_count(windows)}
    if data is not None and windows.times is not None:
        return _timed(windows, data, axis)
    size = _size(windows.window)
    return {"window": size, "closed": windows.closed, "center": windows.center, "min_count": _min_count(windows, size)}


def _roll_any(x: Any, dim: Any, axis: Any, windows: _Windows, statistic: tuple[Any, ...], kind: Any) -> Any:
    """Run a statistic of the engine. `kind` is that of its results, for Input.wrap."""
    name, given = "dim" if axis is ... else "axis", either(dim, _LAST_AXIS, axis, ("dim", "axis"))
    is_plain = _engine.is_plain(x)
    if windows.times is None and windows.by is None and is_plain:
        return _engine.moving(x, given, statistic, dim_name=name, **_placement(windows))
    data = implementation("read_values")(x, "x", statistic[0] == "mad")
    along = _axis_of(data, name, given)
    data.check_units(along)
    arguments = _placement(windows, data, along)
    if windows.by is not None:
        _, _, groups = implementation("groups_along")(data, along, windows.by, windows.times is not None)
        arguments |= {"groups": groups.rows, "group_count": groups.count}
    if is_plain:
        return _engine.moving(x, along, statistic, **arguments)
    if statistic[0] == "mad" and not data.is_list and data.dtype.kind in "iuMm" and data.dtype.itemsize == 8:
        from .integer_windows import moving_spread

        return data.wrap(moving_spread(data, along, statistic, arguments), kind)
    values = data.numbers()
    if statistic[0] == "rank" and data.is_time:
        values, _ = implementation("as_ordered_floats")(values)
    return data.wrap(_engine.moving(values, along, statistic, **arguments), kind)


def _roll(x: Any, statistic: tuple[Any, ...], kind: str, window: Any, dim: Any, axis: Any, *options: Any) -> Any:
    """The options are the other fields of _Windows."""
    found = _engine.roll(x, statistic, window, () if dim is _LAST_AXIS else (dim,), axis, *options)
    return _roll_any(x, dim, axis, _Windows(window, *options), statistic, kind) if found is None else found


def rolling_quantile(x: Any, q: Any, window: Any, dim: Any = _LAST_AXIS, *, min_count: int | None = None, center: bool = False,
                     method: _Method = "linear", axis: Any = ..., closed: _Closed = "right", times: Any = None, by: Any = None,
                     min_periods: int | None = None, nan: object = "omit") -> Any:
    """The implementation of spiraltorch.rolling_quantile, for the calls that the extension declines."""
    if nan != "omit":
        raise only_omit(nan, _MIN_COUNT_ADVICE)
    kind = "value" if interpolates(method) else "element"
    return _roll_any(x, dim, axis, _Windows(window, min_count, min_periods, center, closed, times, by), ("quantiles", q, method), kind)


def rolling_mad(x: Any, window: Any, dim: int = _LAST_AXIS, *, scale: float | Literal["normal"] = 1.0, min_count: int | None = None,
                center: bool = False, closed: _Closed = "right", times: Any = None, by: Any = None, axis: Any = ...,
                min_periods: int | None = None, nan: Literal["omit"] = "omit", **unknown: object) -> Any:
    """The median absolute deviation of a window that moves along an axis: median(abs(w - median(w))) / scale for each window w.

    scale: a positive number, or "normal" to estimate the standard deviation of normally distributed data, as in SciPy.
    The other arguments are those of rolling_quantile.

    Returns an array of x's library and shape. Floats are computed in double precision and keep their dtype. Integers are computed
    exactly, and give float64. A window whose median is infinite gives NaN. Raises ValueError or TypeError for an invalid scale, and what
    rolling_quantile raises.

    >>> import numpy, spiraltorch
    >>> spiraltorch.rolling_mad(numpy.array([7., 2., 5., 9., 1.]), 3).tolist()
    [nan, nan, 2.0, 3.0, 4.0]
    """
    if unknown:
        check_keywords("rolling_mad", unknown)
    if nan != "omit":
        raise only_omit(nan, _MIN_COUNT_ADVICE)
    return _roll(x, ("mad", divisor_of(scale, NORMAL_MAD)), "spread", window, dim, axis, min_count, min_periods, center, closed, times, by)


def rolling_rank(x: Any, window: Any, dim: int = _LAST_AXIS, *, method: Literal["average", "min", "max"] = "average",
                 ascending: bool = True, pct: bool = False, min_count: int | None = None, center: bool = False, closed: _Closed = "right",
                 times: Any = None, by: Any = None, axis: Any = ..., min_periods: int | None = None,
                 nan: Literal["omit"] = "omit", **unknown: object) -> Any:
    """The rank of each element within its window, from 1, like pandas' rolling(window).rank().

    method: equal values get the mean of their ranks, the lowest or the highest. ascending=False gives the largest value rank 1.
    pct: divide by the number of values in the window. The other arguments are those of rolling_quantile.

    A centered window ranks its own element, whereas pandas ranks the window's last. A window that ends before its element
    (closed="left" or "neither"), or has listed bounds, ranks its last element.

    Returns float64 in an array of x's library and shape, with NaN for NaN. Raises ValueError for an unknown method, and what
    rolling_quantile raises.

    >>> import numpy, spiraltorch
    >>> spiraltorch.rolling_rank(numpy.array([7., 2., 5., 5., 9.]), 3).tolist()
    [nan, nan, 2.0, 2.5, 3.0]
    """
    if unknown:
        check_keywords("rolling_rank", unknown)
    if nan != "omit":
        raise only_omit(nan, _MIN_COUNT_ADVICE)
    return _roll(x, ("rank", method, not ascending, pct), "plain", window, dim, axis, min_count, min_periods, center, closed, times, by)


set_module("spiraltorch", rolling_mad, rolling_rank)
