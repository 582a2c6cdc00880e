# SPDX-License-Identifier: AGPL-3.0-or-later
"""Timestamps and durations for functions that compute with floats, and single times as arguments."""
from __future__ import annotations

import datetime
import functools
from fractions import Fraction
from typing import Any

import numpy as np

NDArray = np.ndarray[Any, Any]
NAT = np.iinfo("i8").min
# NumPy's units of fixed length, in seconds.
SECONDS = {"W": Fraction(604800), "D": Fraction(86400), "h": Fraction(3600), "m": Fraction(60),
           **{unit: Fraction(1, 1000**power) for power, unit in enumerate(("s", "ms", "us", "ns", "ps", "fs", "as"))}}
_MAX_TIMEDELTA = datetime.timedelta(microseconds=2**63 - 1)  # NumPy's conversion of a longer one wraps around


@functools.lru_cache(64)
def seconds_per_tick(dtype: np.dtype[Any]) -> Fraction | None:
    """Return the length of one step of a time dtype, or None for months, years and the generic unit."""
    unit, steps = np.datetime_data(dtype)
    return SECONDS[unit] * steps if unit in SECONDS else None


def in_unit_of(time: Any, dtype: np.dtype[Any]) -> Fraction:
    """Return a NumPy time in ticks of another dtype, without the rounding and overflow of a cast. A part of a month or year is 1/2."""
    if time.dtype.kind == "M" and seconds_per_tick(time.dtype) is None:
        time = time.astype("M8[D]")
    ticks, own, other = int(time.astype("i8")), seconds_per_tick(time.dtype), seconds_per_tick(dtype)
    if own is not None and other is not None:
        return ticks * own / other
    floor = time.astype(dtype)
    is_exact = in_unit_of(floor, time.dtype) == ticks if dtype.kind == "M" else floor.astype(time.dtype) == time
    return int(floor.astype("i8")) + Fraction(0 if is_exact else 1, 2)


class Ticks:
    """Times as float64 ticks since the earliest one, with NaN for NaT.

    Floats round a span of more than 2**53 ticks, which is 104 days of nanoseconds. Results then count from the nearest element below
    them, so an element always comes back exactly. With only_order, times that floats cannot tell apart become dense ranks.
    """

    def __init__(self, times: NDArray, name: str, only_order: bool) -> None:
        self.dtype = times.dtype
        is_missing, ticks = np.isnat(times), times.view("i8")
        self._anchors = np.array([ticks.min(initial=np.iinfo("i8").max, where=~is_missing)])
        self.floats: NDArray = np.where(is_missing, np.nan, self._since_first(ticks))
        self._starts: NDArray = np.zeros(1, "f8")  # the float of each anchor
        if np.max(self.floats, initial=0, where=~is_missing) < 2.0**53:
            return
        self._anchors = np.unique(ticks[~is_missing])
        self._starts = self._since_first(self._anchors)
        if not np.diff(self._starts).all():
            if not only_order:
                raise ValueError(f"{name}: has times that are too close together, for their range, to be told apart as float64; cast them "
                                 "to a coarser unit, such as microseconds")
            self._starts = np.arange(len(self._anchors), dtype="f8")
            self.floats = np.where(is_missing, np.nan, np.searchsorted(self._anchors, ticks))

    def _since_first(self, ticks: NDArray) -> NDArray:
        return np.asarray(np.subtract(ticks, self._anchors[0])).view("u8").astype("f8")  # the span may exceed int64

    def _anchored(self, floats: NDArray) -> tuple[NDArray, NDArray]:
        below = np.maximum(np.searchsorted(self._starts, floats, "right") - 1, 0)
        return self._anchors[below], np.rint(floats - self._starts[below])

    def times(self, floats: NDArray) -> NDArray:
        """Convert back. A result beyond the range of the dtype, as a bound of sigma_clip can be, is NaT."""
        anchors, steps = self._anchored(floats)
        is_valid = np.abs(steps) < 2.0**64
        steps = np.where(is_valid, steps, 0)
        half = np.trunc(steps / 2)  # a whole step may exceed int64
        ticks = np.add(np.add(anchors, np.asarray(half, "i8")), np.asarray(steps - half, "i8"))
        has_wrapped = (ticks < anchors) != (steps < 0)
        return np.asarray(np.where(is_valid & ~has_wrapped, ticks, NAT).view(self.dtype))


@functools.lru_cache(64)
def duration_dtype(dtype: np.dtype[Any]) -> np.dtype[Any]:
    return np.dtype(dtype.str.replace("M8", "m8"))


def durations(floats: NDArray, dtype: np.dtype[Any]) -> NDArray:
    """Round numbers of ticks to durations in the unit of a time dtype. NaN and what is out of range become NaT."""
    ticks = np.where(np.abs(floats) < 2.0**63, np.rint(floats), NAT).astype("i8")
    return np.asarray(ticks.view(duration_dtype(dtype)))


def scalar(value: Any, dtype: np.dtype[Any], name: str) -> np.datetime64 | np.timedelta64:
    """Convert one time of NumPy, Python, pandas or PyArrow, or an ISO 8601 string. A timestamp without a zone counts as UTC."""
    time = value.as_py() if hasattr(value, "as_py") else value
    if hasattr(time, "asm8"):  # pandas, whose nanoseconds NumPy would drop
        time = time.asm8
    elif isinstance(time, datetime.datetime) and time.tzinfo is not None:
        time = time.astimezone(datetime.timezone.utc).replace(tzinfo=None)
    elif getattr(time, "shape", None) == ():
        time = np.asarray(time)[()]
    if dtype.kind == "m" and isinstance(time, (np.timedelta64, datetime.timedelta)):
        if isinstance(time, datetime.timedelta) and abs(time) > _MAX_TIMEDELTA:
            raise ValueError(f"{name}: {value!r} does not fit in timedelta64[us]; give a numpy.timedelta64 of a coarser unit")
        return np.timedelta64(time)
    if dtype.kind == "M" and isinstance(time, (np.datetime64, datetime.date, str)):
        try:
            return np.datetime64(time)
        except ValueError:
            raise ValueError(f"{name}: {value!r} is not a date in ISO 8601 format, such as '2026-03-05'") from None
    expected = "a datetime or numpy.datetime64" if dtype.kind == "M" else "a timedelta or numpy.timedelta64"
    raise TypeError(f"{name}: expected {expected} for elements of {dtype}, got {value!r}")
