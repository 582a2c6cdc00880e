# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts the times and the duration of a time window to integers of one unit. All arithmetic is exact."""
from __future__ import annotations

import datetime
import math
import re
from fractions import Fraction
from typing import Any

import numpy as np

from .._inputs.times import NAT, SECONDS, seconds_per_tick

# The spellings of NumPy's units in pandas and polars. Case matters: "M" and "MS" are months.
_UNITS = {spelling: unit for unit, spellings in {
    "W": "W w week weeks", "D": "D d day days", "h": "h H hr hour hours", "m": "min m T minute minutes", "s": "s S sec second seconds",
    "ms": "ms L millisecond milliseconds", "us": "us \u00b5s U microsecond microseconds", "ns": "ns N nanosecond nanoseconds",
}.items() for spelling in spellings.split()}
_TERM = re.compile(r" *(\d+\.?\d*|\.\d+) *([^\W\d]+) *")
_FIX = "give a fixed duration such as '5min', '1h30min' or '30D'"


def _parse(text: str) -> Fraction:
    terms = "1" + text if text in _UNITS else text
    found = _TERM.findall(terms)
    if not found or _TERM.sub("", terms) or any(unit not in _UNITS for _, unit in found):
        raise ValueError(f"window: {text!r} is neither 'expanding' nor a duration of fixed length; {_FIX}")
    return sum((Fraction(number) * SECONDS[_UNITS[unit]] for number, unit in found), Fraction(0))


def seconds_of(window: Any) -> Fraction | None:
    """Return the length of a duration, or None if `window` is of no such type."""
    if isinstance(window, str):
        return _parse(window)
    if hasattr(window, "to_timedelta64"):  # of pandas, with nanoseconds
        window = window.to_timedelta64()
    if isinstance(window, datetime.timedelta):
        return Fraction(window // datetime.timedelta(microseconds=1), 10**6)
    if isinstance(window, np.timedelta64):
        if (tick := seconds_per_tick(window.dtype)) is None or np.isnat(window):
            raise ValueError(f"window: {window!r} has no fixed length; {_FIX}")
        return int(window.astype("i8")) * tick
    if hasattr(type(window), "nanos"):  # an offset of pandas
        try:
            return Fraction(window.nanos, 10**9)
        except ValueError:
            raise ValueError(f"window: {window!r} has no fixed length; {_FIX}") from None
    return None


def _ticks_of_times(times: np.ndarray[Any, Any]) -> tuple[np.ndarray[Any, Any], Fraction]:
    if times.dtype.kind == "M" and seconds_per_tick(times.dtype) is None:
        times = times.astype("M8[D]")
    if (tick := seconds_per_tick(times.dtype)) is None:
        raise TypeError(f"times: {times.dtype} has no fixed unit; convert it to days or a smaller unit")
    ticks = times.view("i8")
    if len(ticks) and ticks.min() == NAT:
        raise ValueError(f"times: row {ticks.argmin()} is NaT; drop the rows that have no time")
    return ticks, tick


def in_ticks(times: np.ndarray[Any, Any], window: int | Fraction, center: bool, closed: str) -> tuple[np.ndarray[Any, Any], int, str]:
    """Return int64 times, and the integer window and the `closed` that select the same rows. A Fraction is a duration in seconds."""
    if times.dtype.kind not in "iuMm":
        raise TypeError(f"times: expected timestamps, durations or integers, got {times.dtype}; parse text with astype('datetime64[us]'), "
                        "and round floats to a small unit, as in (seconds * 1e6).round().astype('timedelta64[us]')")
    if times.dtype.kind in "iu":
        if isinstance(window, Fraction):
            raise TypeError("window: is a duration, but times are integers; give an integer in their unit, or convert them to datetime64")
        shifted = times.view("i8") ^ np.iinfo("i8").min if times.dtype == np.uint64 else times  # only differences matter
        return np.require(shifted, "i8", ["C", "A"]), window, closed
    if not isinstance(window, Fraction):
        raise TypeError(f"window: is an integer, but times are {times.dtype}; {_FIX}, or omit times to count rows")
    ticks, tick = _ticks_of_times(times)
    length = window / tick
    if length.denominator > 1 and center:  # no time lies on an end, as with any odd length
        length = Fraction(2 * math.floor(length / 2) + 1)
    elif length.denominator > 1:  # no time lies on the left end
        closed = {"both": "right", "left": "neither"}.get(closed, closed)
    if math.ceil(length) >= 2**63:
        raise ValueError(f"window: is too long for times of {times.dtype}; use window='expanding', or times of a larger unit")
    return np.require(ticks, requirements=["C", "A"]), math.ceil(length), closed
