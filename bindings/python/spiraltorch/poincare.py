# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Poincare ball model of hyperbolic space. For curvature -c, points are the vectors x with c |x|^2 < 1.

Inputs are arrays of any library with shape (..., dim), and broadcast against each other. A result has the library of the first input, and
is float64 if any input is. Points on or outside the boundary are treated as points just inside it. add, exp, log, distance and linear are
differentiable for spiraltorch tensors. PyTorch's tensors and the curvature get no gradient, so one that needs it raises TypeError.

An invalid curvature raises ValueError, and a NaN or infinite element raises spiraltorch.Error. The formulas are from Ganea, Becigneul and
Hofmann, Hyperbolic Neural Networks, 2018.

>>> from spiraltorch import poincare
>>> x, y = [0.5, 0.0], [0.0, 0.5]
>>> round(float(poincare.distance(x, y)), 4)
1.6807
>>> poincare.exp(poincare.log(y, x), x).round(6).tolist()
[0.0, 0.5]
"""
from __future__ import annotations

import typing

from . import _engine
from ._core.dtypes import ArrayLike, numpy
from ._hyperbolic.arguments import alike, curvature_of, elements, run
from ._tensor.ops import _POINCARE_LINEAR, _run
from ._tensor.tensor import Tensor

__all__ = ["add", "conformal_factor", "distance", "exp", "gradient", "linear", "log", "midpoint", "project", "transport"]


def project(x: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Project points (..., dim) radially to just inside the ball. Points that are already inside are unchanged."""
    return run("poincare_project", curvature, x)


def add(x: ArrayLike, y: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Return the Moebius sum of x and y: the image of y under the translation that moves the origin to x. Shapes: (..., dim)."""
    return run("poincare_add", curvature, x, y)


def exp(v: ArrayLike, x: ArrayLike | None = None, curvature: float = -1.0) -> typing.Any:
    """Apply the exponential map: follow the geodesic from x (default: the origin) with velocity v for unit time. Shapes: (..., dim)."""
    return run("poincare_exp", curvature, x, v)


def log(y: ArrayLike, x: ArrayLike | None = None, curvature: float = -1.0) -> typing.Any:
    """Apply the logarithmic map, the inverse of exp: the tangent vector at x (default: the origin) toward y. Shapes: (..., dim)."""
    return run("poincare_log", curvature, x, y)


def distance(x: ArrayLike, y: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Return the geodesic distance between the points x and y, (..., dim). The result has shape (...)."""
    return run("poincare_distance", curvature, x, y, per_row=True)


def linear(x: Tensor, weight: Tensor, bias: Tensor | None = None, curvature: float = -1.0) -> Tensor:
    """Apply a hyperbolic linear layer: add(exp(weight @ log(x)), bias), with both maps at the origin.

    x is a tensor of shape (..., inputs), and weight has shape (outputs, inputs). bias is a point of shape (outputs,), or None. Returns a
    tensor of shape (..., outputs).
    """
    return _run(_POINCARE_LINEAR, x, weight, bias, numbers=(curvature_of(curvature),))


def conformal_factor(x: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Return 2 / (1 - c |x|^2), the ratio of hyperbolic to Euclidean length at each point. The result has shape x.shape[:-1]."""
    return run("poincare_conformal_factor", curvature, x, per_row=True)


def transport(v: ArrayLike, x: ArrayLike, y: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Parallel-transport the tangent vector v from x to y along their geodesic, preserving its Riemannian norm. Shapes: (..., dim)."""
    return run("poincare_transport", curvature, x, y, v)


def gradient(g: ArrayLike, x: ArrayLike, curvature: float = -1.0) -> typing.Any:
    """Convert the Euclidean gradient g to the Riemannian gradient at x. Shapes: (..., dim)."""
    return run("poincare_gradient", curvature, x, g)


def midpoint(x: ArrayLike, weights: ArrayLike | None = None, curvature: float = -1.0) -> typing.Any:
    """Return the weighted gyromidpoint, (dim,), of the points x, (n, dim). weights are n non-negative numbers, equal by default.

    Raises ValueError if x is not two-dimensional.
    """
    points = elements(x, kind="float64")
    if points.ndim != 2:
        raise ValueError(f"x: has {points.ndim} axes; a midpoint is of rows of coordinates")
    shares = None if weights is None else elements(weights, "weights", "float64")
    made = numpy.empty(points.shape[1])
    _engine.midpoint(points.shape[0], points.shape[1], curvature_of(curvature), points, shares, made)
    return alike(x, made.astype(elements(x).dtype))
