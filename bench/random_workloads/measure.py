# SPDX-License-Identifier: AGPL-3.0-or-later
"""Verifies a case against its peers, and times it."""
from __future__ import annotations

import contextlib
import functools
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import cores
import numpy as np
import polars as pl

from random_workloads.case import Call, Case, NDArray

OURS = "SpiralTorch"
BATCH_SECONDS = 0.001  # shorter calls are timed in batches
MIN_ROUNDS, MAX_ROUNDS = 2, 6
CASE_SECONDS = 0.08  # no optional round starts after this time
COLD_ROUNDS, EVICTING_BYTES = 2, 64 << 20
COLD_SECONDS = 0.0005  # more than cold caches add to a short call, so a peer that trails by less may still win
CONTENDER = 1.6  # a peer drops out if it takes this many times as long as the best


@dataclass
class Outcome:
    number: int
    elements: int
    traits: dict[str, Any]
    failure: str = ""  # why our result does not count
    seconds: dict[str, float] = field(default_factory=dict)  # ours, and those of the peers that agree
    excluded: dict[str, str] = field(default_factory=dict)  # the other peers, with the reason
    cold_speedup: float = 0.0  # of a single call after other work has filled the caches
    flag_speedup: float = 0.0  # of a call under --accelerate over the same call without it; 0 for other calls

    @property
    def best_peer(self) -> str:
        return min((name for name in self.seconds if name != OURS), key=self.seconds.__getitem__)

    @property
    def speedup(self) -> float:
        return self.seconds[self.best_peer] / self.seconds[OURS]


def agree(ours: Any, theirs: Any, tolerance: float, has_infinities: bool = False) -> bool:
    """Shapes are not compared, because the libraries keep different axes of length 1. Their interpolation with infinities may give NaN."""
    ours, theirs = np.ravel(ours), np.ravel(theirs)
    if has_infinities and ours.size == theirs.size:
        theirs = np.where(np.isnan(theirs), ours, theirs)
    return bool(ours.size == theirs.size and np.allclose(ours, theirs, rtol=0, atol=tolerance, equal_nan=True))


def verify(number: int, case: Case) -> Outcome:
    """Call every library once. The case fails unless a peer confirms our result."""
    outcome = Outcome(number, case.elements, case.traits)
    try:
        with case.around_ours():
            outcome.seconds[OURS], ours = cores.timed(case.ours)
    except Exception as error:
        outcome.failure = f"raised {error!r}"
        return outcome
    for name, peer in case.peers.items():
        try:
            seconds, theirs = cores.timed(peer.call)
        except (Exception, pl.exceptions.PanicException) as error:
            outcome.excluded[name] = f"raised {error!r:.200}"
            continue
        read_ours = peer.read_ours or case.read
        if agree(read_ours(ours), peer.read(theirs), case.tolerance, "infinities" in case.traits):
            outcome.seconds[name] = seconds
        else:
            outcome.excluded[name] = "has another result"
    if len(outcome.excluded) == len(case.peers):
        outcome.failure = f"no peer agrees: {outcome.excluded}"
    elif not case.is_valid(ours):
        outcome.failure = "wrong indices or special values"
    return outcome


def time_batch(calls: Sequence[Call], first: int, expected_seconds: float) -> float:
    """Return the seconds per call, going through the variants from `first` on."""
    count = max(1, int(BATCH_SECONDS / max(expected_seconds, 5e-6)))
    batch = [calls[(first + i) % len(calls)] for i in range(count)]
    if expected_seconds < BATCH_SECONDS:
        calls[(first - 1) % len(calls)]()  # the previous library has evicted this one's code from the caches

    def run() -> None:
        for call in batch:
            call()

    return cores.timed(run)[0] / count


def around(name: str, case: Case) -> contextlib.AbstractContextManager[Any]:
    return case.around_ours() if name == OURS else contextlib.nullcontext()


def refine_times(outcome: Outcome, variants: Sequence[Case]) -> None:
    """Lower a verified outcome's times to the best of several interleaved rounds. Peers that are far behind drop out."""
    best, elapsed = outcome.seconds, 0.0
    for round_number in range(MAX_ROUNDS):
        if round_number >= MIN_ROUNDS and elapsed > CASE_SECONDS:
            return
        limit = CONTENDER * best[outcome.best_peer]
        if round_number == 0:
            limit += 0.003  # the times so far are those of cold calls
        for name in best:
            if name != OURS and best[name] > limit:
                continue
            calls = [case.ours if name == OURS else case.peers[name].call for case in variants]
            with around(name, variants[0]):
                seconds = time_batch(calls, round_number, best[name])
            best[name] = min(best[name], seconds)
            elapsed += seconds


@functools.cache
def other_data() -> NDArray:
    return np.ones(EVICTING_BYTES, "uint8")


def time_cold(outcome: Outcome, case: Case) -> None:
    """Time single calls of the contenders, each after a pass over other data has evicted its input and its code."""
    limit = CONTENDER * outcome.seconds[outcome.best_peer] + COLD_SECONDS
    best = {name: np.inf for name, seconds in outcome.seconds.items() if name == OURS or seconds <= limit}
    for _ in range(COLD_ROUNDS):
        for name, seconds in best.items():
            with around(name, case):
                other_data().max()
                best[name] = min(seconds, cores.timed(case.ours if name == OURS else case.peers[name].call)[0])
    ours = best.pop(OURS)
    outcome.cold_speedup = min(best.values()) / ours


def time_after_switch(calls: Sequence[Call], first: int) -> float:
    """Return the seconds per call. Switching the flag resets Python's caches of methods, which a real program pays for only once."""
    seconds = cores.timed(calls[first % len(calls)])[0]
    return seconds if seconds > CASE_SECONDS else time_batch(calls, first + 1, seconds)


def time_flag(outcome: Outcome, variants: Sequence[Case]) -> None:
    """Time a call that runs under --accelerate against the same call without the flag, in interleaved rounds."""
    calls = [case.ours for case in variants]
    with_flag: list[float] = []
    without_flag: list[float] = []

    for round_number in range(MAX_ROUNDS):
        if round_number >= MIN_ROUNDS and sum(with_flag + without_flag) > CASE_SECONDS:
            break
        with variants[0].around_ours():
            with_flag.append(time_after_switch(calls, round_number))
        without_flag.append(time_after_switch(calls, round_number))

    outcome.flag_speedup = min(without_flag) / min(with_flag)
