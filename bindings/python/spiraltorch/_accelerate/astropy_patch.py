# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for astropy's sigma clipping and medians of quantities."""
from __future__ import annotations

import contextlib
import itertools
import math
import operator
import sys
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from .._core.declined import TOO_SMALL, bypass, require
from .._core.import_hooks import AfterImport
from .._select.accepted_arrays import keeping_subclass, wrappers
from .._select.clipping import Outcome, Rule, clip
from .._select.rows import axes_of
from .._select.slabs import require_memory
from . import layout
from .hooks import hook, install_hooks, require_gain, size_of
from .trials import Private, Samples, columns, crossed

_MIN_CLIPPED = 16384  # the engine is faster below this too, but smaller calls keep astropy's rounding


def _rule(clipper: Any, is_cumulative: bool) -> Rule:
    require(type(clipper) is sys.modules["astropy.stats"].SigmaClip, "SigmaClip is subclassed")
    require(not clipper.grow, "grow= is given")
    sigmas = clipper.sigma_lower, clipper.sigma_upper
    iterations = 0 if clipper.maxiters == math.inf else operator.index(clipper.maxiters)
    require(clipper.cenfunc in ("median", "mean") and clipper.stdfunc in ("std", "mad_std"), "cenfunc or stdfunc is not a string")
    is_positive = clipper.maxiters > 0 and all(isinstance(each, (int, float)) and 0 < each < math.inf for each in sigmas)
    require(is_positive, "sigma or maxiters is not a positive number")
    return Rule(*sigmas, iterations, clipper.cenfunc == "mean", clipper.stdfunc == "mad_std", is_cumulative)


def _excess_bytes(x: Any, rule: Rule, hidden: int) -> int:
    """Without an axis, the engine keeps one or two float64 copies. astropy keeps about two in the dtype of floats, and more of integers."""
    is_copied = bool(hidden) or not (x.dtype.isnative and x.flags.forc)
    our_bytes = 8 * (1 + rule.uses_mad) + is_copied * x.itemsize
    their_copies = 1.5 if rule.is_cumulative and not is_copied else 2
    return int(x.size * our_bytes - x.nbytes * (their_copies + rule.uses_mad)) if x.dtype.kind == "f" else 0


def _original_part(x: Any, axis: Any, part: str) -> Any:
    result, lower, _ = sys.modules["astropy.stats"].SigmaClip()(x, axis, return_bounds=True)
    return result.mask if part == "mask" else lower


def _in_original_order(found: Outcome, values: Any, axis: Any) -> Outcome:
    axis = tuple(axis) if type(axis) is list else axis
    return found._replace(**{part: layout.like_original(getattr(found, part), _original_part, values, axis=axis, part=part)
                             for part in ("mask", "lower", "upper")})


def _along_axes(data: Any, found: Outcome, masked: bool, copy: bool) -> tuple[Any, Any, Any]:
    result = data if type(data) is np.memmap else data.view(np.ndarray)
    if masked:
        result = np.ma.array(result, mask=found.mask, copy=copy)
    else:
        result = result.astype("f4") if data.dtype.kind != "f" else result.copy() if copy else result
        result[found.mask] = np.nan
    return result, found.lower, found.upper


def _as_a_whole(data: Any, found: Outcome, masked: bool, copy: bool, rule: Rule) -> tuple[Any, Any, Any]:
    if masked:
        result = np.ma.masked_invalid(data, copy=copy)
        result.mask |= found.mask
    else:
        result = np.ma.getdata(data)[np.logical_not(found.mask, out=found.mask)]
    one = data.dtype.type(1) if data.dtype.kind == "f" else np.float64(1)  # here, astropy computes in the dtype of the data
    return result, type(one * rule.sigma_lower)(found.lower), type(one * rule.sigma_upper)(found.upper)


def _clipped_inputs() -> Iterator[Any]:
    for column in columns(size=32):
        if column.dtype.kind == "f" or column.max() < 100:
            values = column.reshape(2, 16)
            yield from (values, np.ma.masked_where(values == values[0, 5], values), values << sys.modules["astropy.units"].m)


def _samples() -> Samples:
    """Only bounds that are free of rounding errors are compared. No value lies within such an error of another bound."""
    rules = itertools.product(("median", "mean"), ("std", "mad_std"), (((1.37, 1.37), 1), ((2.11, 1.63), None)))
    sigma_clip = sys.modules["astropy.stats"].SigmaClip
    clippers = [sigma_clip(3, *sigmas, maxiters, center, spread) for center, spread, (sigmas, maxiters) in rules]
    for data, clipper, axis, masked, copy in crossed(_clipped_inputs(), clippers, (None, 1, (0, 1)), (True, False), (True, False)):
        yield clipper, data, axis, masked, False, copy
    exact, values = sigma_clip(1.5, maxiters=3, stdfunc="mad_std"), np.array([[3, 1, 4, 1, 5, 9, 2, 6, 50], [-40, 3, 5, 8, 9, 7, 9, 3, 2]])
    yield from itertools.product([exact], (values, values / 1, np.ma.masked_equal(values / 2, 3)), (None, 1), (True, False), [True])


# The method is public, and sigma_clip and sigma_clipped_stats call it. But the hook also has to keep the object's private state.
@hook("astropy.stats", "SigmaClip.__call__", name="astropy.stats.sigma_clip", min_size=0,
      private=Private((8, 0), "self, data, axis=None, masked=True, return_bounds=False, copy=True", _samples))
def _sigma_clip(self: Any, data: Any, axis: Any = None, masked: Any = True, return_bounds: Any = False, copy: Any = True) -> Any:
    require_gain(size_of(data) >= _MIN_CLIPPED, TOO_SMALL)
    is_quantity, has_mask = type(data) is sys.modules["astropy.units"].Quantity, type(data) is np.ma.MaskedArray
    require(isinstance(data, np.ndarray), f"the input's type is {type(data).__name__}")
    values = keeping_subclass(data.view(np.ndarray) if is_quantity else np.ma.getdata(data) if has_mask else data)
    rule = _rule(self, axis is None and not masked)
    require(type(copy) is bool and (masked or copy or data.dtype.kind == "f"), "this copy= is not supported")
    hidden = int(np.count_nonzero(data.mask)) if has_mask else 0
    require(hidden < data.size, "all elements are masked")
    require_memory(_excess_bytes(values, rule, hidden) if axis is None else 0, values)
    found = clip(np.where(data.mask, np.nan, values) if hidden else values, axes_of(axis, ..., data.ndim), rule)
    require(axis is not None or np.isfinite((found.lower, found.upper)).all(), "a bound is not finite")
    if found.non_finite > hidden:
        with bypass:
            type(self)()(np.array([0, np.nan]), axis=None if axis is None else 0)  # for its warning
    if axis is not None:
        found = _in_original_order(found, values, axis)
    result, lower, upper = _as_a_whole(data, found, masked, copy, rule) if axis is None else _along_axes(data, found, masked, copy)
    if is_quantity:
        result, lower, upper = result if axis is None else result << data.unit, lower << data.unit, upper << data.unit
    if axis is None:
        self._min_value, self._max_value, self._niterations = lower, upper, found.iterations
    return (result, lower, upper) if return_bounds else result


def _add_quantities() -> None:
    wrappers[sys.modules["astropy.units"].Quantity] = lambda quantity, result: result << quantity.unit


def install() -> Callable[[], None]:
    """Install the hooks, and return the function that removes them."""
    undo = contextlib.ExitStack()
    undo.callback(install_hooks("astropy"))
    undo.callback(AfterImport("astropy.units", _add_quantities).cancel)
    return undo.close
