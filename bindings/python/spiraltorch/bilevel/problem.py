# SPDX-License-Identifier: AGPL-3.0-or-later
"""Validates the weights, hyperparameters and losses of a bilevel problem, and defines its result types."""
from __future__ import annotations

import contextlib
import inspect
import math
import typing

from .._core.dtypes import numpy
from .._core.parameter_names import in_order_of
from .._tensor.backward import grad, listed
from .._tensor.random import get_rng_state, set_rng_state
from .._tensor.tensor import Tensor
from . import _nested

__all__ = ["ConvergenceError", "Report"]

Gradients = list[Tensor | None]


class Report(typing.NamedTuple):
    """Diagnostics that show how reliable a hyperparameter gradient is.

    outer: the outer loss.
    slope: the norm of the inner gradient, or of the change made by one step. "cg" and "neumann" assume that it is near 0.
    residual: the relative residual of their linear system.
    ratio: the norm of the last Neumann term divided by that of the previous term.
    iterations: the number of "cg" iterations, Neumann terms, or steps backpropagated through.
    states: the peak number of copies of the weights and optimizer state that "unrolled" stored.
    solution: the solution of the linear system, to pass as `guess` to the next "cg" call.
    """

    outer: float
    slope: float
    residual: float = 0.0
    ratio: float = 0.0
    iterations: int = 0
    states: int = 0
    solution: typing.Any = None

    def __repr__(self) -> str:
        return "Report(" + ", ".join(f"{name}={getattr(self, name):.6g}" for name in self._fields[:-1]) + ")"


class ConvergenceError(ArithmeticError):
    """Raised if a hyperparameter gradient did not converge. The attribute ``report`` has the diagnostics."""

    def __init__(self, message: str, report: Report | None = None) -> None:
        super().__init__(message)
        self.report = report


class Snapshot(typing.NamedTuple):
    """Copies of the mutable state of a loss: the weights and running statistics (arrays), and the RNG state (draws)."""

    arrays: list[typing.Any]
    draws: Tensor


def array_of(tensor: Tensor) -> typing.Any:
    """Return the elements of a tensor on any device. The array may share the tensor's memory."""
    return (tensor if tensor.is_cpu else tensor.data.cpu())._elements()


def length_of(tensors: typing.Iterable[Tensor | None]) -> float:
    return math.sqrt(sum(float(numpy.square(array_of(each), dtype="f8").sum()) for each in tensors if each is not None))


def back(outputs: typing.Sequence[Tensor | None], inputs: typing.Sequence[Tensor], by: typing.Sequence[Tensor | None],
         create_graph: bool = False) -> Gradients:
    """Call autograd.grad on the outputs that require grad, and retain the graph."""
    used = [(output, seed) for output, seed in zip(outputs, by, strict=True) if output is not None and output.requires_grad]
    if not used:
        return [None] * len(inputs)
    return list(grad([output for output, _ in used], inputs, [seed for _, seed in used], True, create_graph, allow_unused=True))


def _takes_step(function: typing.Callable[..., typing.Any]) -> bool:
    """Return whether the function takes the step number. A third parameter with a default counts only if it is named step."""
    try:
        third = list(inspect.signature(function).parameters.values())[2:3]
    except (TypeError, ValueError):
        return False
    return any(each.kind <= each.POSITIONAL_OR_KEYWORD and (each.default is each.empty or each.name == "step") for each in third)


class Problem:
    def __init__(self, inner: typing.Any, step: object, weights: object, hyper: object) -> None:
        if (inner is None) == (step is None):
            raise ValueError("inner, step: give one of them, the loss to train with or a step of your own")
        self.inner, self.step, self.given = inner, step, (weights, hyper)
        self.weights, self.hyper = listed(_nested.leaves(weights), "weights"), listed(_nested.leaves(hyper), "hyper")
        self.names, self.buffers = _nested.names(weights, "weights"), _nested.buffers(weights)
        self.takes_step: dict[int, bool] = {}
        for name, given, tensors in (("weights", weights, self.weights), ("hyper", hyper, self.hyper)):
            for number, each in enumerate(tensors):
                if not each.requires_grad or (name == "weights" and not each.is_leaf):
                    raise ValueError(f"{name}: {self.name_of(given, number)} is not a leaf that requires grad; give x.requires_grad_()")
        if {id(each) for each in self.weights} & {id(each) for each in self.hyper}:
            raise ValueError("hyper: has a tensor that is among the weights, too; for first weights give `first` tensors of their own")

    def matched(self, given: object, argument: str) -> tuple[Tensor, ...]:
        """Return the tensors of `given` in the order of the weights: by name if both have names, otherwise by position."""
        tensors, names = listed(_nested.leaves(given), argument), _nested.names(given, argument)
        if names is None or self.names is None:
            return tensors
        return tuple(in_order_of(self.names, dict(zip(names, tensors, strict=True)), argument))

    def name_of(self, given: object, number: int) -> str:
        names = _nested.names(given)
        return repr(names[number]) if names else f"number {number}"

    def as_hyper(self, found: Gradients, hint: str) -> typing.Any:
        """Return the gradients in the structure of the hyperparameters. `hint` ends the message for one that has no gradient."""
        hyper = self.given[1]
        for number, each in enumerate(found):
            if each is None:
                raise ValueError(f"hyper: neither loss depends on {self.name_of(hyper, number)}: use it, or leave it out{hint}")
            if not numpy.isfinite(array_of(each)).all():
                raise FloatingPointError(f"hyper: the gradient for {self.name_of(hyper, number)} is not finite")
        return _nested.rebuilt(hyper, iter(found))

    def snapshot(self) -> Snapshot:
        return Snapshot([array_of(each).copy() for each in (*self.weights, *self.buffers)], get_rng_state())

    def write(self, arrays: typing.Sequence[typing.Any]) -> None:
        for each, array in zip((*self.weights, *self.buffers), arrays, strict=False):
            if array_of(each).tobytes() != array.tobytes():  # an unnecessary write would invalidate pending backward passes
                each._write(..., array)

    def restore(self, snapshot: Snapshot) -> None:
        self.write(snapshot.arrays)
        set_rng_state(snapshot.draws)

    @contextlib.contextmanager
    def restoring(self) -> typing.Iterator[None]:
        """Restore the weights, running statistics and RNG state if the block raises."""
        before = self.snapshot()
        try:
            yield
        except BaseException:
            self.restore(before)
            raise

    def call(self, function: typing.Any, name: str, step: int) -> typing.Any:
        before = [array_of(each).tobytes() for each in self.weights]
        if id(function) not in self.takes_step:
            self.takes_step[id(function)] = _takes_step(function)
        made = function(*self.given, step) if self.takes_step[id(function)] else function(*self.given)
        for number, each in enumerate(self.weights):
            if array_of(each).tobytes() != before[number]:
                raise ValueError(f"{name}: changed the trained weight {self.name_of(self.given[0], number)}; only steps move it")
        return made

    def loss(self, function: typing.Callable[..., typing.Any], name: str, step: int) -> Tensor:
        made = self.call(function, name, step)
        if not isinstance(made, Tensor) or made.numel() != 1:
            what = f"the shape {tuple(made.shape)}" if isinstance(made, Tensor) else type(made).__name__
            raise ValueError(f"{name}: gave {what}; it must be a tensor of a single number, such as a mean")
        return made

    def stepped(self, step: int) -> tuple[Tensor, ...]:
        """Return the weights after the caller's step function."""
        made = self.call(self.step, "step", step)
        made = list(made) if isinstance(made, typing.Iterator) else made
        by_name = dict(zip(_nested.names(made, "step's result") or (), _nested.leaves(made), strict=False))
        if self.names and all(name in by_name for name in self.names):
            made = [by_name[name] for name in self.names]  # further entries, such as frozen parameters, are allowed
        after = self.matched(made, "step's result")
        if [each.shape for each in after] != [each.shape for each in self.weights]:
            raise ValueError("step: must give a tensor for each of the weights, in its shape")
        return after

    def residuals(self, step: int, create_graph: bool) -> Gradients:
        """Return what vanishes at convergence: the inner gradient, or weights - step(weights)."""
        if self.step is not None:
            return [weight - after for weight, after in zip(self.weights, self.stepped(step), strict=True)]
        found = back([self.loss(self.inner, "inner", step)], self.weights, [None], create_graph)
        if all(each is None for each in found):
            raise ValueError("inner: depends on none of the weights")
        return found

    def outer_gradients(self, outer: typing.Callable[..., typing.Any], step: int) -> tuple[float, Gradients, Gradients]:
        """Return the outer loss and its partial gradients with respect to the weights and the hyperparameters."""
        loss = self.loss(outer, "outer", step)
        if not math.isfinite(loss.item()):
            raise FloatingPointError(f"outer: the loss is {loss.item()}")
        found = back([loss], (*self.weights, *self.hyper), [None])
        if all(each is None for each in found):
            raise ValueError("outer: depends on neither weights nor hyperparameters; is it detached, or made under no_grad()?")
        return loss.item(), found[:len(self.weights)], found[len(self.weights):]


def added(sums: Gradients, more: Gradients, factor: float = 1.0) -> Gradients:
    return [a if b is None else b * factor if a is None else a + b * factor for a, b in zip(sums, more, strict=True)]
