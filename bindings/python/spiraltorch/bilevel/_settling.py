# SPDX-License-Identifier: AGPL-3.0-or-later
"""The default stopping rule of implicit differentiation: iterate until the hypergradient has settled.

A small residual does not imply an accurate hypergradient if the Hessian is ill-conditioned. src/ml/bilevel/settling.c explains the rule
and its constants, and implements it for C.
"""
from __future__ import annotations

import copy
import math
from collections.abc import Callable
from typing import Any, NamedTuple

from .._core.dtypes import numpy

_Vector = Any
_Map = Callable[[_Vector], _Vector]

_MAX_CHANGE = 0.01
_MAX_TRUNCATION_ERROR = 0.05
_CHECK_ITERATIONS = 1000
_SIGNIFICANT = 1e-3
_REDUCTION = 100
_MAX_REFINEMENTS = 2
_MAX_TRUE_RESIDUAL = 1e-3


class Precision(NamedTuple):
    """The thresholds that depend on the dtype of the weights."""

    required: float  # a solver that never reaches this relative residual has failed
    promising: float  # at a lowered limit on the iterations, a smaller relative residual is worth checking
    goal: float  # the largest relative residual at which the solver stops by itself
    floor: float  # a smaller relative residual may be rounding noise
    noise: float  # a change is rounding noise if it is this fraction of the terms that the hypergradient sums


FLOAT32, FLOAT64 = Precision(1e-3, 0.1, 1e-5, 1e-6, 1e-5), Precision(1e-10, 1e-5, 1e-10, 1e-12, 1e-11)


class System(NamedTuple):
    """The system A^T u = b, and the hypergradient as a function of u, with one array per hyperparameter."""

    transposed: _Map
    matrix: _Map | None  # None if A is symmetric
    b: _Vector
    hypergradient: Callable[[_Vector], list[_Vector]]
    precision: Precision


def _norm(vector: _Vector) -> float:
    return math.sqrt(vector.dot(vector))


def _unit_of(vector: _Vector, norm: float = 0.0) -> float:
    """Return a power of two near the largest magnitude, or near the norm if that is known."""
    return math.ldexp(1.0, math.frexp(norm or abs(vector).max(initial=0))[1] - 1)


def _apply(product: _Map, vector: _Vector, norm: float = 0.0) -> _Vector:
    """Multiply at unit scale, because a small vector would underflow in float32."""
    unit = _unit_of(vector, norm)
    return product(vector / unit) * unit


def _largest(arrays: list[_Vector]) -> _Vector:
    return numpy.array([abs(each).max(initial=0) for each in arrays])


def _agrees(system: System, u: _Vector, now: list[_Vector], before: list[_Vector], noise: float, max_change: float = _MAX_CHANGE) -> bool:
    """Return whether each hyperparameter's gradient `now`, that of u, is close to `before`, or within a fraction `noise` of its terms."""
    change = _largest([a - b for a, b in zip(now, before, strict=True)])
    allowed = max_change * _largest(now)
    if (change <= allowed).all():
        return True
    # A gradient near zero is a sum of terms that cancel. Flipping some of their signs shows how large they are.
    index = numpy.arange(u.size)
    terms = numpy.maximum(*(_largest(system.hypergradient(numpy.where(flips, -u, u))) for flips in (index % 2 == 0, index * 8 % 13 < 6)))
    return bool((change <= allowed + noise * terms).all())


def _has_stalled(residual: _Vector, before: _Vector, scale: _Vector) -> bool:
    """Return whether the solver has made no progress on some element of the residual that is still significant."""
    size = abs(residual)
    return bool(((abs(residual - before) < 0.1 * size) & (size > _SIGNIFICANT * scale)).any())


def series_has_settled(system: System, u: _Vector, rate: float, terms: tuple[_Vector, _Vector, _Vector]) -> bool:
    """Return whether the rest of a Neumann series is negligible. `terms` are the middle term, the last one, and the first one left out."""
    middle, last, left_out = terms
    if _has_stalled(left_out, middle, abs(system.b)):
        return False
    size = _norm(left_out)
    if size <= system.precision.floor * _norm(system.b):
        return True
    ratio = left_out.dot(last) / last.dot(last)
    return bool(rate * size <= _MAX_CHANGE * (1 - ratio) * _norm(u))  # the rest, as a geometric series


class _Checkpoint(NamedTuple):
    gradient: list[_Vector]
    residual: _Vector
    norm: float


class ConjugateGradient:
    """Conjugate gradients, in the form CGLS if A is not symmetric. Its vectors are divided by `unit`, so that |b| is near 1."""

    def __init__(self, system: System, guess: _Vector, max_iterations: int) -> None:
        self.system, self.max_iterations, self.unit = system, max_iterations, _unit_of(system.b)
        self.b = system.b / self.unit
        self.scale, self.b_norm = abs(self.b), _norm(self.b)
        self.u, self.residual = numpy.zeros_like(self.b), self.b
        self.iterations, self.min_gain, self.is_indefinite = 0, math.inf, False
        self.min_norm = self.min_descent = math.inf
        if guess is not None:
            self.u = guess / self.unit
            self.residual = self.true_residual()
            if not abs(self.residual).max() <= 1e3 * self.b_norm:  # zero is a better guess
                self.u, self.residual = numpy.zeros_like(self.b), self.b

    @property
    def solution(self) -> _Vector:
        return self.u * self.unit

    @property
    def relative_residual(self) -> float:
        return _norm(self.residual) / self.b_norm if self.b_norm else 0.0

    @property
    def has_failed(self) -> bool:
        """Whether the residual never became small."""
        return self.min_norm > self.system.precision.required * self.b_norm

    def true_residual(self) -> _Vector:
        return self.b - _apply(self.system.transposed, self.u)

    def _checkpoint(self, norm: float) -> _Checkpoint:
        self.scale = numpy.maximum(self.scale, abs(self.residual))
        return _Checkpoint(self.system.hypergradient(self.solution), self.residual, norm)

    def _has_settled(self, now: _Checkpoint, before: _Checkpoint) -> bool:
        if _has_stalled(now.residual, before.residual, self.scale):
            return False
        return _agrees(self.system, self.solution, now.gradient, before.gradient, self.system.precision.noise)

    def _is_negligible(self, norm: float) -> bool:
        """Return whether a residual of this norm hardly changes u, judging by the directions so far."""
        return norm / self.min_gain <= 1e-4 * _norm(self.u)

    def _is_solved(self, norm: float, noise: float) -> bool:
        """Return whether only noise is left, at a relative residual of at most `noise`. If A is singular, iterating on would ruin u."""
        if norm > noise * self.b_norm:
            return False
        return norm <= 1e-30 or (self._is_negligible(norm) and bool((abs(self.residual) <= _SIGNIFICANT * self.scale).all()))

    def _step(self, direction: _Vector, square: float) -> tuple[_Vector, float]:
        """Take one step, unless the curvature is not positive. Takes and returns the direction and the squared norm of the descent."""
        matrix = self.system.matrix
        descent = self.residual if matrix is None else _apply(matrix, self.residual)
        previous, square = square, float(descent.dot(descent))
        self.min_descent = min(self.min_descent, math.sqrt(square))
        direction = descent + square / previous * direction
        norm = _norm(direction)
        product = _apply(self.system.transposed, direction, norm)
        curvature = float(product.dot(direction if matrix is None else product))
        if not math.isfinite(curvature):
            raise FloatingPointError("the second derivatives of the inner loss, or the derivatives of the step, are not finite")
        self.is_indefinite = curvature <= 0
        if not self.is_indefinite:
            gain = curvature / norm**2
            self.min_gain = min(self.min_gain, gain if matrix is None else math.sqrt(gain))
            self.u += square / curvature * direction
            self.residual = self.residual - square / curvature * product
            self.iterations += 1
        return direction, square

    def _run(self, goal: float) -> bool:
        """Iterate until two checkpoints agree, the later one with a residual norm of at most `goal`. Return whether they did."""
        direction, square = 0.0, 1.0
        before, next_norm = None, goal * _REDUCTION
        while True:
            norm = _norm(self.residual)
            self.min_norm = min(self.min_norm, norm)
            is_last = self.iterations == self.max_iterations
            if self._is_solved(norm, self.system.precision.goal if is_last else self.system.precision.floor):
                return True
            if norm <= next_norm:
                now = self._checkpoint(norm)
                if before is not None and self._has_settled(now, before):
                    return True
                before, next_norm = now, norm / _REDUCTION
            if is_last or self.is_indefinite:
                return before is not None and norm <= before.norm / 10 and self._has_settled(self._checkpoint(norm), before)
            direction, square = self._step(direction, square)

    def solve(self) -> bool:
        """Return whether the hypergradient has settled. Afterwards, `residual` is the true residual."""
        goal, before = self.system.precision.goal * self.b_norm, None
        for _ in range(1 + _MAX_REFINEMENTS):
            has_settled = self._run(goal)
            updated, self.residual = self.residual, self.true_residual()
            if not has_settled:
                return False
            if before is None and self._is_negligible(_norm(self.residual - updated)):
                return True
            now = self.system.hypergradient(self.solution)
            if before is None:
                goal = min(goal, _norm(updated) * _REDUCTION)
            elif _agrees(self.system, self.solution, now, before, 10 * self.system.precision.noise):
                return self.relative_residual <= _MAX_TRUE_RESIDUAL
            before = now
        return False

    def _is_near_solution(self) -> bool:
        """Return whether the residual has become small. If A is not symmetric, that of the normal equations counts."""
        matrix = self.system.matrix
        if matrix is None:
            return self.min_norm <= self.system.precision.promising * self.b_norm
        min_descent = min(self.min_descent, _norm(_apply(matrix, self.residual)))
        return min_descent <= self.system.precision.promising * _norm(_apply(matrix, self.b))

    def is_truncated_but_accurate(self) -> bool:
        """Return whether a lowered limit has stopped ``solve``, with a gradient that further iterations confirm."""
        if self.iterations < self.max_iterations or self.max_iterations >= _CHECK_ITERATIONS or not self._is_near_solution():
            return False
        system, further = self.system, copy.copy(self)
        further.u, further.max_iterations = self.u.copy(), self.max_iterations + _CHECK_ITERATIONS
        return further.solve() and _agrees(system, further.solution, system.hypergradient(further.solution),
                                           system.hypergradient(self.solution), system.precision.noise, _MAX_TRUNCATION_ERROR)
