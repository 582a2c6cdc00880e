# SPDX-License-Identifier: AGPL-3.0-or-later
"""Implicit differentiation at a stationary point, as derived in src/ml/bilevel/implicit.c: A^T u = E_w, dE/dh = E_h - d(r . u)/dh."""
from __future__ import annotations

import functools
import itertools
import math
import operator
import typing

from .._core.dtypes import float64, numpy
from .._tensor.creation import zeros
from .._tensor.tensor import Tensor
from ..zspace import conjugate_gradient
from . import _settling
from .problem import ConvergenceError, Gradients, Problem, Report, added, array_of, length_of

_Vector = typing.Any
_MAX_ITERATIONS, _TERMS = 1000, 100
_MAX_SERIES_RESIDUAL = 1e-3


class Solver(typing.NamedTuple):
    method: str
    tolerance: float | None
    damping: float
    terms: int | None
    guess: _Vector
    rate: typing.Any


class _Product:
    """The vector-Jacobian product of outputs with respect to inputs, plus damping * v. Vectors are all weights, flattened.

    The graph of sum(outputs * v) is recorded once, and v is overwritten in place before each backward pass. So v is on the CPU.
    """

    def __init__(self, outputs: Gradients, inputs: typing.Sequence[Tensor], damping: float, wants_v: bool = False) -> None:
        self.inputs, self.damping = tuple(inputs), damping
        self.v = [zeros(each.shape, dtype=each.dtype).requires_grad_(wants_v) for each in inputs]
        self.numbers = [each._elements().reshape(-1) for each in self.v]
        ends = numpy.cumsum([0] + [each.size for each in self.numbers]).tolist()
        self.parts = [slice(first, end) for first, end in itertools.pairwise(ends)]
        terms = [(output.cpu() * part).sum() for output, part in zip(outputs, self.v, strict=True) if output is not None]
        self.along = functools.reduce(operator.add, terms) if terms else zeros(())

    def by(self, vector: _Vector, inputs: tuple[Tensor, ...], create_graph: bool = False) -> Gradients:
        for numbers, part in zip(self.numbers, self.parts, strict=True):
            numbers[:] = vector[part]
        return list(self.along._differentiate(None, inputs, create_graph, True)) if self.along.requires_grad else [None] * len(inputs)

    def joined(self, found: Gradients, into: _Vector) -> _Vector:
        for each, part in zip(found, self.parts, strict=True):
            if each is not None:
                into[part] += array_of(each).reshape(-1)
        return into

    def __call__(self, vector: _Vector) -> _Vector:
        return self.joined(self.by(vector, self.inputs), self.damping * vector)


def _indefinite(system: _settling.System, solver: Solver, report: Report) -> ConvergenceError:
    what = "the Hessian of the inner loss is not positive definite" if system.matrix is None else "the step has no single fixed point"
    return ConvergenceError(f"{what}, where the inner gradient's norm is {report.slope:.3g}; train longer, or raise damping from "
                            f"{solver.damping:g}", report._replace(residual=1.0, iterations=0, solution=None))


def _solve(system: _settling.System, solver: Solver, tolerance: float, report: Report) -> Report:
    matrix = system.matrix or (lambda z: z)
    try:
        found = conjugate_gradient(lambda v: matrix(system.transposed(v)), matrix(system.b), solver.guess, tolerance=tolerance,
                                   max_iterations=solver.terms or _MAX_ITERATIONS)
    except ValueError as error:
        if "positive definite" not in str(error):
            raise
        raise _indefinite(system, solver, report) from None
    report = report._replace(iterations=found.iterations, residual=found.residual, solution=found.x)
    if not found.converged:
        raise ConvergenceError(f"after {found.iterations} iterations the residual is {found.residual:.3g}, "
                               f"above the tolerance of {tolerance:.3g}; raise terms, tolerance or damping", report)
    return report


def _solve_until_settled(system: _settling.System, solver: Solver, report: Report) -> Report:
    guess = None if solver.guess is None else numpy.asarray(solver.guess, "f8")
    for name, vector in (("outer: its gradient", system.b), ("guess:", guess)):
        if vector is not None and not numpy.isfinite(vector).all():
            raise FloatingPointError(f"{name} is not finite")
    cg = _settling.ConjugateGradient(system, guess, solver.terms or _MAX_ITERATIONS)
    has_settled = cg.solve()
    report = report._replace(iterations=cg.iterations, residual=cg.relative_residual, solution=cg.solution)
    if has_settled or cg.is_truncated_but_accurate():
        return report
    if cg.has_failed and cg.is_indefinite:
        raise _indefinite(system, solver, report)
    advice = "raise terms or damping" if cg.iterations == cg.max_iterations else "raise damping"
    advice += ", standardize the features, " + ("use float64, " if system.precision is _settling.FLOAT32 else "")
    raise ConvergenceError(f"the hypergradient has not settled: after {report.iterations} iterations the residual is "
                           f"{report.residual:.3g}; {advice}or give a tolerance", report)


def _sum_series(system: _settling.System, solver: Solver, rate: float, report: Report) -> Report:
    """Sum the Neumann series u = rate * sum_k (I - rate A^T)^k b. The next term is the residual of u."""
    if not 0 < rate < math.inf:
        raise ValueError(f"rate: {rate}; the Neumann series needs a rate above 0 and below 2 / the Hessian's largest eigenvalue")
    middle = last = term = system.b
    tolerance, first, total = solver.tolerance or 0.0, float(numpy.linalg.norm(term)), numpy.zeros_like(term)
    residual, ratio, count = float(first > 0), 0.0, 0
    while count < (solver.terms or _TERMS) and tolerance < residual < 1e6:
        total, last, term = total + rate * term, term, term - rate * system.transposed(term)
        ratio = float(numpy.linalg.norm(term)) / first / residual
        residual, count = residual * ratio, count + 1
        if count == _TERMS // 2:
            middle = term
    report = report._replace(residual=residual, ratio=ratio, iterations=count, solution=total)
    if not (ratio <= 1 or residual <= tolerance):
        raise ConvergenceError(f"the series grows by {ratio:.4g} a term, to {residual:.3g} after {count}: lower rate, or raise damping "
                               "where the Hessian is not positive definite", report)
    if 0 < tolerance < residual:
        raise ConvergenceError(f"after {count} terms the residual is {residual:.3g}, above the tolerance of {tolerance:.3g}; "
                               f"each term is {ratio:.6g} times the previous one: raise terms", report)
    is_default = solver.terms is None and not tolerance
    if is_default and (residual > _MAX_SERIES_RESIDUAL or not _settling.series_has_settled(system, total, rate, (middle, last, term))):
        raise ConvergenceError(f"the Neumann series has not converged: after {count} terms the residual is {residual:.3g}; raise rate, "
                               'use method "cg", or give terms to truncate the series on purpose', report)
    return report


def gradient(problem: Problem, outer: typing.Callable[..., typing.Any], solver: Solver) -> tuple[Gradients, Report]:
    if not (0 <= solver.damping < math.inf and 0 <= (solver.tolerance or 0) < 1 and (solver.terms is None or solver.terms >= 1)):
        raise ValueError("damping must be at least 0, tolerance in [0, 1), and terms at least 1")
    before = problem.snapshot()
    value, by_weights, by_hyper = problem.outer_gradients(outer, 0)
    residuals = problem.residuals(0, True)
    needs_matrix = problem.step is not None and solver.method == "cg"
    transposed = _Product(residuals, problem.weights, solver.damping, needs_matrix)
    report = Report(value, length_of(residuals))
    # A weight that the inner loss does not train is a constant.
    b = transposed.joined([None if residual is None else each for residual, each in zip(residuals, by_weights, strict=True)],
                          numpy.zeros(transposed.parts[-1].stop))
    if solver.guess is not None and numpy.shape(solver.guess) != b.shape:
        raise ValueError(f"guess: has the shape {numpy.shape(solver.guess)}; give the solution of a report on the same weights")

    def hypergradient(u: _Vector) -> Gradients:
        return added(by_hyper, transposed.by(u, problem.hyper), -1.0)

    def as_arrays(u: _Vector) -> list[_Vector]:
        return [array_of(each).astype("f8") for each in hypergradient(u) if each is not None]

    # A z is the gradient of z . (A^T v) by v.
    matrix = _Product(transposed.by(b, transposed.inputs, True), transposed.v, solver.damping) if needs_matrix else None
    precision = _settling.FLOAT64 if all(each.dtype is float64 for each in problem.weights) else _settling.FLOAT32
    system = _settling.System(transposed, matrix, b, as_arrays, precision)
    if solver.method == "neumann":
        rate = 1 if problem.step is not None else problem.call(solver.rate, "rate", 0) if callable(solver.rate) else solver.rate
        report = _sum_series(system, solver, rate.item() if isinstance(rate, Tensor) else rate, report)
    elif solver.tolerance:
        report = _solve(system, solver, solver.tolerance, report)
    else:
        report = _solve_until_settled(system, solver, report)
    found = hypergradient(report.solution)
    problem.write(before.arrays)  # running statistics
    return found, report
