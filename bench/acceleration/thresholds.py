#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks the rules by which accelerate() leaves a call to the original because that is faster.

Each call of threshold_cases.py has a parameter n. Bisection finds every n at which the flag's choice, or its reason, changes. The call is
timed on each side of those, at 1, 2 and 9, and at the largest n, on random, tied and sorted data. There are three ways to run it: without
the flag, with it, and with hooks that ignore their cost. The flag should take at most twice the time of the faster other way, plus 30 µs.

Prints each case's point that is closest to that limit. Times are the least CPU times of interleaved runs on one thread, and every result
is checked. It is an error if a CPU hook that declines for cost has no case, or if no case meets one of its rules.

usage: PYTHONPATH=build/release/python python3 bench/acceleration/thresholds.py [--only TEXT] [--all]
"""
from __future__ import annotations

import argparse
import ast
import contextlib
import functools
import inspect
import itertools
import math
import sys
import time
import warnings
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple
from unittest import mock

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
import torch
from acceleration.threshold_cases import CASES, Call, Case
from report import print_table, print_versions, progress

import spiraltorch as st
from spiraltorch._accelerate import counts, hooks, torch_patch, torch_sort

KINDS = ("random", "tied", "sorted")
MAX_RATIO, SPARE_SECONDS = 2, 30e-6
ROUNDS, ROUNDS_IF_SLOW = 2, 8
MAX_RUNS, ROUND_SECONDS = 6, 2e-3  # of one call in one round

Rule = tuple[str, int]  # the module and the line of a call of require_gain


class Point(NamedTuple):
    kind: str
    n: int
    call: Call
    is_taken: bool


class Times(NamedTuple):
    """In seconds."""

    original: float
    flag: float
    engine: float

    @property
    def share_of_limit(self) -> float:
        return self.flag / (MAX_RATIO * min(self.original, self.engine) + SPARE_SECONDS)


def data_of(kind: str, *shape: int) -> np.ndarray:
    """Tied data have about a dozen distinct values, and sorted data ascend along the last axis."""
    x = np.random.default_rng(0).normal(size=shape)
    if kind == "tied":
        return (2 * x).round()
    return np.sort(x) if kind == "sorted" else x


# ---- Which hooks and rules need a case ----


def asks_for_gain(function: Any) -> bool:
    """Return whether a hook calls require_gain, itself or through other functions of the patches."""
    if isinstance(function, functools.partial):
        return asks_for_gain(function.func)
    if not (inspect.isfunction(function) and function.__module__.startswith("spiraltorch._accelerate.")):
        return False
    called = [each for each in inspect.getclosurevars(function).globals.values() if each is not function]
    return function is hooks.require_gain or any(map(asks_for_gain, called))


def hooks_without_a_case(cases: Iterable[Case]) -> list[str]:
    st.accelerate().stop()  # which declares the hooks
    names = {each._name for each in hooks.declared if each.exists() and (each._min_size > 1 or asks_for_gain(each._function))}
    names |= {f"torch.{name.partition('.')[0]}" for name in (*torch_patch._OPERATORS, "sort")}
    return sorted(names - {case.hook for case in cases})


def modules_with_rules() -> list[ModuleType]:
    patches = (module for name, module in sys.modules.items() if name.startswith("spiraltorch._accelerate."))
    return [module for module in patches if module is not hooks and hasattr(module, "require_gain")]


def all_rules() -> set[Rule]:
    return {(module.__name__, node.lineno) for module in modules_with_rules() for node in ast.walk(ast.parse(inspect.getsource(module)))
            if isinstance(node, ast.Call) and getattr(node.func, "id", None) == "require_gain"}


@contextlib.contextmanager
def recording_rules(met: set[Rule]) -> Iterator[None]:
    """Add each rule that declines a call to `met`."""
    def require_gain(is_faster: object, reason: str) -> None:
        if not is_faster:
            caller = sys._getframe(1)
            met.add((caller.f_globals["__name__"], caller.f_lineno))
        hooks.require_gain(is_faster, reason)

    with contextlib.ExitStack() as stack:
        for module in modules_with_rules():
            stack.enter_context(mock.patch.object(module, "require_gain", require_gain))
        yield


# ---- Finding the thresholds ----


def points_of(case: Case, kind: str) -> list[Point]:
    """Return the calls to time. The flag must be on."""
    prepare = functools.partial(case.prepare, functools.partial(data_of, kind))

    @functools.cache
    def reasons_at(n: int) -> set[str]:
        call, before = prepare(n), counts.since({})
        call()
        return {reason for name, reason in counts.since(before) if name == case.hook}

    chosen = {1, 2, 9, case.max_n}
    ladder = sorted(chosen | {n for n in (8 ** power for power in range(2, 7)) if n < case.max_n})
    for low, end in itertools.pairwise(ladder):
        while reasons_at(low) != reasons_at(end):
            high = end
            while high - low > 1:
                middle = (low + high) // 2
                low, high = (middle, high) if reasons_at(middle) == reasons_at(low) else (low, middle)
            chosen |= {low, high}
            low = high
    if not any(map(reasons_at, chosen)):
        sys.exit(f"the case '{case.label}' does not call {case.hook}")
    return [Point(kind, n, prepare(n), counts.ACCELERATED in reasons_at(n)) for n in sorted(chosen)]


# ---- Timing ----


@contextlib.contextmanager
def on_engine() -> Iterator[None]:
    """Turn the flag on without its thresholds. PyTorch's kernels have their own."""
    any_length = dict.fromkeys(torch_sort._MAX_UNSTABLE_LENGTHS, sys.maxsize)
    any_size: dict[str, Any] = {name: 0 for name in vars(torch_sort) if name.startswith("MIN_")}
    with (mock.patch.multiple(torch_sort, **any_size), mock.patch.dict(torch_sort._MAX_UNSTABLE_LENGTHS, any_length),
          mock.patch.object(torch_patch, "MAX_SMALL", 0), hooks.ignoring_cost(), st.accelerate()):
        yield


WAYS: list[Callable[[], Any]] = [contextlib.nullcontext, st.accelerate, on_engine]  # in the order of Times


def check_results(case: Case, points: list[Point]) -> None:
    results = []
    for way in WAYS:
        with way():
            results.append([np.asarray(point.call(), "f8") for point in points])
    for point, expected, *others in zip(points, *results, strict=True):
        for found in others:
            np.testing.assert_allclose(found, expected, 0, 1e-12 * case.is_exempt, err_msg=f"{case[:2]}, {point[:2]}")


def least_seconds(call: Call) -> float:
    runs: list[float] = []
    while len(runs) < MAX_RUNS and sum(runs) < ROUND_SECONDS:
        start = time.process_time()
        call()
        runs.append(time.process_time() - start)
    return min(runs)


def measure(points: list[Point]) -> list[Times]:
    """Points that are over the limit get more rounds, since noise only adds time."""
    best = np.full((len(points), len(WAYS)), math.inf)
    for done in range(ROUNDS_IF_SLOW):
        pending = [row for row in range(len(points)) if done < ROUNDS or Times(*best[row]).share_of_limit > 1]
        for column, way in enumerate(WAYS if pending else ()):
            with way():
                for row in pending:
                    best[row, column] = min(best[row, column], least_seconds(points[row].call))
    return [Times(*row) for row in best.tolist()]


def print_results(results: list[tuple[Case, list[Point], list[Times]]], shows_all: bool) -> None:
    rows, total, slow = [], 0, []
    for case, points, times in results:
        pairs = list(zip(points, times, strict=True))
        for point, each in pairs if shows_all else [max(pairs, key=lambda pair: pair[1].share_of_limit)]:
            rows.append([f"`{case.hook}`, {case.label}" + " (exempt)" * case.is_exempt, point.kind, point.n,
                         "engine" if point.is_taken else "original", *(1e6 * seconds for seconds in each), each.share_of_limit])
        if not case.is_exempt:
            total += len(pairs)
            slow += [f"{case.hook}, {case.label}, {point.kind}, n = {point.n}" for point, each in pairs if each.share_of_limit > 1]
    print_table(["Call", "Data", "n", "Choice", "Original (µs)", "Flag (µs)", "Engine (µs)", "Share of the limit"], rows)
    print(f"{len(slow)} of {total:,} points are over the limit.", *slow, sep="\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the hooks whose names contain this")
    parser.add_argument("--all", action="store_true", help="print every point")
    options = parser.parse_args()

    if missing := hooks_without_a_case(CASES):
        sys.exit(f"these hooks decline for cost, and need a case in threshold_cases.py: {', '.join(missing)}")
    cases = [case for case in CASES if options.only in case.hook]
    if not cases:
        parser.error(f"--only: no hook's name contains {options.only!r}")

    st.set_num_threads(1)
    torch.set_num_threads(1)
    warnings.simplefilter("ignore")  # of kernels that are longer than the smallest inputs
    print_versions("numpy", "bottleneck", "torch", "scipy", "astropy", "scikit-image", "pandas")
    results = []
    met: set[Rule] = set()
    for case in cases:
        progress(f"{case.hook}, {case.label}")
        with st.accelerate(), recording_rules(met):
            points = [point for kind in KINDS for point in points_of(case, kind)]
        check_results(case, points)
        results.append((case, points, measure(points)))
    print_results(results, options.all)

    if not options.only and (unmet := all_rules() - met):
        sys.exit(f"no case meets these rules: {', '.join(f'{module}:{line}' for module, line in sorted(unmet))}")


if __name__ == "__main__":
    main()
