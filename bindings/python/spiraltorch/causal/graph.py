# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Graph class: adding stages, running them from a thread or an event loop, and per-stage statistics."""
from __future__ import annotations

import numbers
import typing

from .. import _engine
from ._executor import Executor
from ._stages import Stage, describe, sources
from ._tables import milliseconds, table
from .effects import Compare, Effect, Trial, summed_up
from .plans import Plan
from .runs import Answer, PlanState, nanoseconds, signed_nanoseconds, within_outer_stage

__all__ = ["Graph", "Seen"]

_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])
_WAKING_NS = 1_500_000  # event loops wake by whole milliseconds
_MAX_ABANDONED_TASKS = 64  # a canceled task holds no thread, and normally ends at once


class Seen(typing.NamedTuple):
    """The statistics of one stage, as returned by Graph.look.

    effect: its current effect.
    runs: the number of runs that reached it.
    used, left_behind, failed: how often it finished in time, was abandoned, or raised an exception.
    median, slowest: the latency of its last 64 calls, in seconds.
    message: its most recent error.
    """

    effect: float
    runs: int
    used: int
    left_behind: int
    failed: int
    median: float
    slowest: float
    message: str


class Graph:
    """A pipeline of stages. The last stage gives the answer.

    Any number of threads and asyncio tasks may run a graph at once.

    inputs: the names of the arguments of a run.
    skip_threshold: optional stages with less influence are skipped. A stage's influence is its effect plus the effects of the optional
        stages that need it, each weighted by its recent success rate.
    threads: the maximum number of synchronous optional stages in progress across all runs, including abandoned ones. A parallel graph has
        as many again for required stages. If it has several such optional stages, each leaves a quarter of the threads to the others.
    parallel: start each stage as soon as its inputs are ready, and let it wait for a thread while the deadline allows. If False, stages
        run one at a time in the order they were added, and an optional stage that finds no free thread is skipped.
    """

    def __init__(self, *inputs: str, skip_threshold: float = 0.0, threads: int = 8, parallel: bool = False) -> None:
        if not all(isinstance(each, str) and each.isidentifier() for each in inputs) or len({*inputs, "ceiling"}) <= len(inputs):
            raise ValueError(f'inputs: {inputs!r}; give different names of arguments, such as Graph("query", "user"), and not "ceiling"')
        self._core = _engine.causal_create(threads, skip_threshold, _WAKING_NS, parallel)
        self._executor = Executor(self._core, inputs, threads, bool(parallel))
        self._inputs, self._threshold, self._stages = inputs, skip_threshold, self._executor.pipeline.by_name
        self._effects: dict[str, Effect] = {}
        self._is_sealed = False

    def stage(self, *misplaced: typing.NoReturn, must: bool = False, effect: float = 0.0, otherwise: str | None = None,
              expected: float = 0.0, name: str | None = None, stops: bool = False,
              max_abandoned: int | None = None) -> typing.Callable[[_Function], _Function]:
        """Return a decorator that adds a function, synchronous or `async def`, as a stage. The function is returned unchanged.

        The function's parameters name inputs and earlier stages, whose values it must not modify. If an earlier stage was skipped, the
        parameter gets that stage's `otherwise` value, or else its own default. With neither, an optional stage is skipped too, and a
        required stage gets None.

        must: the stage is required, and runs even after the deadline. In a serial graph it runs on the caller's thread.
        effect: how much the answer loses without the stage, in any additive unit.
        otherwise: the input or earlier stage whose value is used if this stage is skipped.
        expected: the estimated latency in seconds, used until the stage has been timed.
        name: the stage's name; by default, the function's.
        stops: raise LeftBehind in a synchronous stage when it is abandoned, instead of letting it run to its end. The exception can come
            between any two statements, so use this only for a stage that holds no lock and updates nothing that is shared.
        max_abandoned: skip the stage while this many abandoned calls of it are still running. The default is 64 for an `async def` stage.
            For a synchronous one it is 1 in a serial graph, and half of `threads` (at least 2) in a parallel graph.

        Raises ValueError for an unknown parameter, a duplicate name, or more than 12 optional stages.
        """
        if misplaced:
            raise TypeError("stage: write @graph.stage(must=True), or @graph.stage(effect=...), with parentheses")
        if not isinstance(effect, numbers.Real):
            raise TypeError(f"effect: {effect!r}; give a number")
        if max_abandoned is not None and must:
            raise ValueError("max_abandoned: a required stage is never abandoned; omit it")
        if max_abandoned is not None and (not isinstance(max_abandoned, numbers.Integral) or max_abandoned < 1):
            raise ValueError(f"max_abandoned: {max_abandoned!r}; give an integer, 1 or more")

        def add(function: _Function) -> _Function:
            called = name or getattr(function, "__name__", None)
            if not called or not isinstance(called, str):
                raise ValueError(f"name: {function!r} has no name; give one as a string")
            stage = describe(function, called, must, otherwise, stops, self._inputs, self._stages)
            if self._is_sealed:
                raise ValueError(f"{called}: stages are added before the first run; make a new graph")
            limit = max_abandoned or (_MAX_ABANDONED_TASKS if stage.is_async and not must else 0)  # 0: the C library's default
            _engine.causal_add(self._core, called, must, effect, nanoseconds(expected, "expected"), sources(stage.needs, self._stages),
                               sources(stage.arguments, self._stages), min(limit, 2**31 - 1))
            self._executor.pipeline.stages.append(stage)
            self._stages[called] = stage
            return function

        return add

    def _last(self) -> str:
        last = next(reversed(self._stages.values()), None)
        if last is None or last.may_be_missing:
            raise ValueError(f"{last.name if last else 'the last stage'} gives the answer: add it with must=True, or with an otherwise")
        return last.name

    def _plan(self, ceiling: int, is_recorded: bool) -> PlanState:
        if not self._is_sealed:
            self._last()
            self._is_sealed = True
        return PlanState(_engine.causal_plan(self._core, ceiling, is_recorded), ceiling)

    def __call__(self, /, *inputs: object, ceiling: float, **named: object) -> Answer:
        """Run the graph with a deadline of `ceiling` seconds, and return an Answer. Exceptions of required stages propagate.

        With a ceiling of 0 or less, only the required stages run, and the answer is late.
        """
        values = self._executor.values(inputs, named)
        return self._executor.run(self._plan(within_outer_stage(signed_nanoseconds(ceiling, "ceiling")), False), values)

    async def start(self, /, *inputs: object, ceiling: float, **named: object) -> Answer:
        """Run the graph in the current event loop with a deadline of `ceiling` seconds, and return an Answer.

        `async def` stages run in that loop. In a serial graph, a synchronous required stage blocks it.
        """
        values = self._executor.values(inputs, named)
        return await self._executor.start(self._plan(within_outer_stage(signed_nanoseconds(ceiling, "ceiling")), False), values)

    def compile(self, ceiling: float) -> Plan:
        """Return the Plan of one run with a deadline of `ceiling` seconds, based on what the graph has learned so far.

        No stages can be added afterward.
        """
        return Plan(self._plan(signed_nanoseconds(ceiling, "ceiling"), True), self._executor)

    def measure(self, queries: typing.Iterable[typing.Any], compare: Compare, *, ceiling: float = 10.0) -> dict[str, Effect]:
        """Measure and set the effect of each optional stage, by running every query with and without it.

        queries: at least two queries; tuples if the graph has several inputs.
        compare: compare(best, other) returns the similarity or distance between the full answer and another one.
        ceiling: the initial ``time_left()`` of each stage, in seconds. No stage is abandoned.

        A stage's effect is the mean change of compare without it, excluding the effects of the stages that depend on it.

        Returns a dict from stage name to Effect. Raises RuntimeError, and sets no effect, if a stage succeeds for fewer than two queries.
        """
        self._last()
        stages, errors, count = list(self._stages.values()), {}, 0
        found: dict[str, list[float]] = {stage.name: [] for stage in stages if not stage.must}
        for query in queries:
            values = self._executor.values((query,) if len(self._inputs) == 1 else query, {})
            trial, count = Trial(stages, values, ceiling), count + 1
            errors.update(trial.errors)
            for name, differences in found.items():
                if (difference := trial.difference(self._stages[name], compare)) is not None:
                    differences.append(difference)
        if count < 2:
            raise ValueError(f"queries: has {count}; an interval needs 2, and a good one several hundred")
        for name, differences in found.items():
            if len(differences) < 2:
                raise RuntimeError(f"{name}: ran for {len(differences)} of {count} queries") from errors.get(name)
        effects = {name: summed_up(differences) for name, differences in found.items()}
        for name, effect in effects.items():
            self.adapt(name, effect.mean)
        self._effects.update(effects)
        return effects

    def _number(self, name: str) -> int:
        if name not in self._stages:
            raise KeyError(f"{name!r} is not a stage; the stages are {', '.join(self._stages)}")
        return self._stages[name].number

    def adapt(self, name: str, effect: float) -> None:
        """Set the effect of a stage. This is safe while runs are in progress. Raises KeyError for an unknown stage."""
        _engine.causal_adapt(self._core, self._number(name), effect)
        self._effects.pop(name, None)

    def look(self, name: str) -> Seen:
        """Return the statistics of a stage over all runs so far. Raises KeyError for an unknown stage."""
        seen = _engine.causal_look(self._core, self._number(name))
        return Seen(*seen[:7], seen[7].decode(errors="ignore"))

    def _row(self, stage: Stage) -> list[str]:
        seen, measured = self.look(stage.name), self._effects.get(stage.name)
        effect = "must" if stage.must else f"{seen.effect:.3g}" + (f" ({measured.low:.3g} to {measured.high:.3g})" if measured else "")
        counts = (seen.used, max(seen.runs - seen.used - seen.left_behind - seen.failed, 0), seen.left_behind, seen.failed)
        is_below = not stage.must and _engine.causal_look(self._core, stage.number)[8] < self._threshold
        note = "; ".join(filter(None, ["below skip_threshold" if is_below else "", repr(seen.message)[1:-1]]))
        return [stage.name, effect, milliseconds(seen.median), milliseconds(seen.slowest), *map(str, counts), note]

    def __str__(self) -> str:
        rows = [["stage", "effect", "median ms", "slowest ms", "used", "not begun", "late", "failed", "last message"],
                *map(self._row, self._stages.values())]
        return f"{table(rows)}\n{self._executor.answers} answers, {self._executor.late_answers} of them late"

    def to_mermaid(self) -> str:
        """Return the graph as a Mermaid flowchart. Optional stages are rounded. A stage can do without an input whose edge is dashed."""
        return _engine.causal_mermaid(self._core).decode()

    def to_dot(self) -> str:
        """Return the same diagram as `to_mermaid` in Graphviz's DOT language."""
        return _engine.causal_dot(self._core).decode()

    def close(self) -> None:
        """Wait for abandoned synchronous stages to end, as happens at interpreter exit. Later runs raise ValueError."""
        self._executor.close()

    async def aclose(self) -> None:
        """Like `close`, but without blocking the event loop. It also waits for the cleanup of canceled `async def` stages."""
        await self._executor.aclose()
