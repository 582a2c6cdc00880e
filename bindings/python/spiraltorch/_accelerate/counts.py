# SPDX-License-Identifier: AGPL-3.0-or-later
"""The calls of each patched function, why some were passed on and what those cost, and which functions could not be patched."""
from __future__ import annotations

import contextlib
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple


class Calls(NamedTuple):
    """The calls of one function that the engine answered, and those that were passed on to the original."""

    accelerated: int
    passed_on: int


Key = tuple[str, str]  # the function, and the reason for passing calls on, ACCELERATED or COMPILING
Tallies = dict[Key, tuple[int, float]]  # the number of calls, and their seconds in the original
ACCELERATED = ""
COMPILING = "compiling"  # accelerated calls that compiled or loaded GPU kernels, and the seconds of that

_totals: dict[Key, list[Any]] = {}
objections: dict[str, str] = {}  # the reason, for each function that the active handles have left as it is
is_timing = False
is_worker = False
_announced: set[str] = set()  # libraries
on_change: Callable[[Key, list[Any]], None] | None = None  # gets the changed tally itself. An objection is a tally without calls.


def tally_of(name: str, reason: str) -> list[Any]:
    """Return the list [calls, seconds], which is never replaced. While on_change is None, a caller may add to it."""
    return _totals.setdefault((name, reason), [0, 0.0])


def add(name: str, reason: str = ACCELERATED, calls: int = 1, seconds: float = 0.0) -> None:
    """Count calls."""
    key = name, reason
    tally = _totals.get(key) or tally_of(name, reason)
    tally[0] += calls
    tally[1] += seconds
    if on_change is not None:
        on_change(key, tally)


def reset() -> None:
    """Forget all calls."""
    for tally in list(_totals.values()):
        tally[:] = 0, 0.0


def add_objection(name: str, reason: str) -> None:
    """Record that a function has not been patched."""
    objections[name] = reason
    if on_change is not None:
        on_change((name, reason), [0, 0.0])


def stay_off(library: str, name: str, reason: str) -> None:
    """Record that a hook is off, and say so once for each library. It is not a warning, because test suites turn those into errors."""
    add_objection(name, reason)
    if library in _announced or is_worker or sys.stderr is None:
        return
    _announced.add(library)
    with contextlib.suppress(OSError, ValueError):  # the stream is closed
        print(f"spiraltorch: {name} is not accelerated: {reason}. The report lists all such functions.", file=sys.stderr)


def pass_on(name: str, reason: str) -> Callable[[], None] | None:
    """Count a call that goes to the original. If calls are timed, return a function to call after the original, which does that."""
    if not is_timing:
        add(name, reason)
        return None
    start = time.perf_counter()
    return lambda: add(name, reason, 1, time.perf_counter() - start)


def since(earlier: Tallies) -> Tallies:
    """Return what has been added after an earlier result of ``since({})``."""
    pairs = ((key, now, earlier.get(key, (0, 0.0))) for key, now in _totals.copy().items())
    return {key: (now[0] - then[0], now[1] - then[1]) for key, now, then in pairs if now[0] > then[0]}


def by_function(counted: Tallies) -> dict[str, Calls]:
    """Add up the tallies of each function."""
    sums: dict[str, list[int]] = {}
    for (name, reason), (calls, _) in sorted(counted.items()):
        if reason != COMPILING:
            sums.setdefault(name, [0, 0])[reason != ACCELERATED] += calls
    return {name: Calls(*pair) for name, pair in sums.items()}


def describe_times(counted: Tallies) -> list[str]:
    """Return a line for each function and reason, the longest time first."""
    rows = [(seconds, calls, name, reason) for (name, reason), (calls, seconds) in counted.items() if reason != ACCELERATED]
    lines = []
    for seconds, calls, name, reason in sorted(rows, reverse=True):
        cost = f"{seconds:.3f} s in {calls:,} call{'s' * (calls > 1)} of {name}"
        lines.append(f"compiling: {cost}" if reason == COMPILING else f"passed on: {cost}: {reason}")
    return lines
