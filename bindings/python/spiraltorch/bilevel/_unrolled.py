# SPDX-License-Identifier: AGPL-3.0-or-later
"""Backpropagation through training steps, as in src/ml/bilevel/unrolled.c, with a checkpoint every sqrt(T) steps."""
from __future__ import annotations

import math
import operator
import typing

from .._core.dtypes import numpy
from .._core.grad_mode import set_grad_enabled
from .._tensor.functions import where
from .._tensor.random import get_rng_state
from .._tensor.tensor import Tensor
from .problem import Gradients, Problem, Report, Snapshot, added, array_of, back, length_of

_MEMORY, _EPSILON = 0.999, 1e-8  # Adam's
_ADAMW_DECAY = 0.01  # the default of optim.AdamW


class State(typing.NamedTuple):
    """The state before a step. moments has the velocity or first moment of each weight, followed by Adam's second moments."""

    models: Snapshot
    moments: list[Tensor]


def _root(square: Tensor) -> Tensor:
    """A square root whose gradient at 0 is 0 instead of infinite, for weights that never had a gradient."""
    return where(square > 0, where(square > 0, square, 1.0).sqrt(), 0.0)


def _single(setting: object, name: str) -> typing.Any:
    if isinstance(setting, Tensor) and setting.numel() != 1:
        raise ValueError(f"{name}: has the shape {tuple(setting.shape)}; give one number, or a step of your own for one by weight")
    return setting.reshape(()) if isinstance(setting, Tensor) else setting


class Training:
    """SGD, Adam and AdamW steps written with tensor operations, so that they are differentiable."""

    def __init__(self, problem: Problem, optimiser: str, rate: typing.Any, momentum: typing.Any, weight_decay: typing.Any,
                 first_order: bool = False) -> None:
        if optimiser not in ("sgd", "adam", "adamw"):
            raise ValueError(f'optimiser: {optimiser!r}; give "sgd", "adam" or "adamw", or a step of your own')
        if problem.step is not None and (optimiser == "adamw" or weight_decay is not None or first_order):
            raise ValueError('step: defines the whole update, so "adamw", weight_decay and first_order do not apply; give inner instead')
        if isinstance(weight_decay, (int, float)) and not 0 <= weight_decay < math.inf:
            raise ValueError(f"weight_decay: {weight_decay}; expected a finite number of at least 0")
        self.problem, self.first_order = problem, first_order
        self.is_adam, self.is_decoupled = optimiser != "sgd", optimiser == "adamw"
        decay = _ADAMW_DECAY if weight_decay is None and self.is_decoupled else weight_decay
        self.settings = {"rate": rate, "momentum": momentum, "weight_decay": decay}
        self.moments = [] if problem.step is not None else [each.new_zeros(each.shape) for each in problem.weights * (1 + self.is_adam)]

    def is_translation(self) -> bool:
        """Return whether every step only adds a constant to the weights, so that gradients pass through it unchanged."""
        is_fixed = not any(callable(each) or isinstance(each, Tensor) for each in self.settings.values())
        return self.first_order and is_fixed and not self.settings["weight_decay"]

    def state(self) -> State:
        return State(self.problem.snapshot(), self.moments)

    def restore(self, state: State) -> None:
        self.problem.restore(state.models)
        self.moments = state.moments

    def record(self, step: int, moments: list[Tensor], create_graph: bool) -> list[Tensor]:
        """Return the weights after one step, followed by the moments."""
        problem, count = self.problem, len(self.problem.weights)
        if problem.step is not None:
            return list(problem.stepped(step))
        slopes = problem.residuals(step, create_graph and not self.first_order)
        with set_grad_enabled(create_graph):
            rate, momentum, decay = (_single(problem.call(each, name, step) if callable(each) else each, name)
                                     for name, each in self.settings.items())
            if self.is_adam and momentum == 1:
                raise ValueError("momentum: 1 makes Adam's bias correction divide by zero; give a value below 1")
            after = [*problem.weights, *moments]
            for i, slope in enumerate(slopes):
                if slope is None:
                    continue
                if decay is not None and not self.is_decoupled:
                    slope = slope + decay * problem.weights[i]
                move = after[count + i] = momentum * moments[i] + ((1 - momentum) * slope if self.is_adam else slope)
                if self.is_adam:
                    square = after[2 * count + i] = _MEMORY * moments[count + i] + (1 - _MEMORY) * slope * slope
                    move = move / (1 - momentum ** (step + 1)) / (_root(square / (1 - _MEMORY ** (step + 1))) + _EPSILON)
                if self.is_decoupled:
                    move = move + decay * problem.weights[i]
                after[i] = problem.weights[i] - rate * move
        return after

    def advance(self, step: int) -> None:
        after, count = self.record(step, self.moments, False), len(self.problem.weights)
        arrays = [array_of(each).copy() for each in after[:count]]
        if not all(numpy.isfinite(each).all() for each in arrays):
            raise FloatingPointError(f"after step {step} the weights are not finite; lower the rate")
        self.problem.write(arrays)
        self.moments = after[count:]

    def run(self, steps: int | None, last: int | None) -> dict[int, State]:
        """Train, and return checkpoints by step number. They cover the `last` steps, or all steps if last is None."""
        if steps is None or operator.index(steps) < 1:
            raise ValueError(f"steps: {steps}; expected at least 1")
        count = steps if last is None else min(last, steps)
        kept, marks = {}, range(steps - count, steps, math.isqrt(max(count - 1, 0)) + 1)
        for step in range(steps):
            if step in marks:
                kept[step] = self.state()
            self.advance(step)
        return {**kept, steps: self.state()}


def _between(training: Training, kept: dict[int, State], first: int, end: int) -> list[State]:
    states = []
    training.restore(kept[first])
    for step in range(first, end):
        states.append(training.state())
        training.advance(step)
    if any(a.tobytes() != b.tobytes() for a, b in zip(training.problem.snapshot().arrays, kept[end].models.arrays, strict=True)):
        raise ValueError(f"inner: steps {first} to {end - 1} came out differently the second time; choose batches by the step's number, "
                         "the third argument, and give the module itself as weights where it has running statistics")
    return states


def gradient(training: Training, outer: typing.Callable[..., typing.Any], steps: int | None, last: int | None,
             begin: typing.Sequence[Tensor] | None) -> tuple[Gradients, Report]:
    problem, count = training.problem, len(training.problem.weights)
    if last is not None and operator.index(last) < 1:
        raise ValueError(f"last: {last}; expected at least 1, or None for all steps")
    if begin is not None and last is not None and steps is not None and last < steps:
        raise ValueError(f"first, last: backpropagating through {last} of {steps} steps does not reach the first weights; leave one out")
    if begin is not None and [each.shape for each in begin] != [each.shape for each in problem.weights]:
        raise ValueError("first: must have a tensor for each of the weights, in its shape")
    problem.write([array_of(each) for each in begin or ()])
    kept = training.run(steps, 0 if training.is_translation() else last)
    marks = list(kept)
    value, by_state, found = problem.outer_gradients(outer, marks[-1])
    slope, draws = length_of(problem.residuals(marks[-1], False)), get_rng_state()
    by_state += [None] * len(training.moments)
    for first, end in reversed(list(zip(marks, marks[1:], strict=False))):
        for step, state in reversed(list(enumerate(_between(training, kept, first, end), first))):
            training.restore(state)
            moments = [each.data.clone().requires_grad_() for each in state.moments]
            after = training.record(step, moments, True)
            inputs = (*problem.weights, *moments, *problem.hyper)
            slopes = back([None if by is None else each for each, by in zip(after, by_state, strict=True)], inputs, by_state)
            by_state, found = slopes[:len(after)], added(found, slopes[len(after):])
    if begin is not None:
        reached = [None if by is None else each for each, by in zip(begin, by_state, strict=False)]
        found = added(found, back(reached, problem.hyper, by_state[:count]))
    problem.restore(kept[marks[-1]].models._replace(draws=draws))
    states = len(marks) + marks[1] - marks[0] + 2 if len(marks) > 1 else 1
    return found, Report(value, slope, iterations=marks[-1] - marks[0], states=states)
