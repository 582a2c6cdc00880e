# SPDX-License-Identifier: AGPL-3.0-or-later
"""With default options, an implicit hypergradient agrees with the closed form of ridge regression, or the call raises."""
import contextlib
import warnings

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import bilevel

SIZE = 8
ROTATION = np.linalg.qr(np.random.default_rng(0).normal(size=(SIZE, SIZE)))[0]
FEATURES = {
    "standardized": lambda z: z,
    "mixed units": lambda z: z * np.logspace(-1, 3, SIZE),
    "two groups of units": lambda z: z * np.repeat([1e5, 0.1], SIZE // 2),
    "one small feature": lambda z: z * np.array([1] + [1e6] * (SIZE - 1)),
    "correlated": lambda z: z * np.logspace(0, 3, SIZE) @ ROTATION,
    "not centered": lambda z: z + 300,
}
EXTREME_FEATURES = {"nearly collinear": lambda z: z * np.logspace(0, 6, SIZE) @ ROTATION, "far from centered": lambda z: z + 1e5}


class Ridge:
    """The hyperparameters are one "penalty", "penalties" for each weight, or weights of the "examples"."""

    def __init__(self, features, hyper="penalty", dtype="f4", penalty=0.1):
        random = np.random.default_rng(2)
        z = random.normal(size=(60, SIZE))
        x, y = (FEATURES | EXTREME_FEATURES)[features](z), z @ random.normal(size=SIZE) + random.normal(size=60)
        x, y = x.astype(dtype).astype("f8"), y.astype(dtype).astype("f8")
        inverse = np.linalg.pinv(np.vstack([x[:40], penalty**0.5 * np.eye(SIZE)]))
        self.w = (inverse[:, :40] @ y[:40]).astype(dtype)
        u = inverse @ (inverse.T @ (2 * x[40:].T @ (x[40:] @ self.w - y[40:])))
        self.expected = {"penalty": -u @ self.w, "penalties": -u * self.w, "examples": -(x[:40] @ u) * (x[:40] @ self.w - y[:40])}[hyper]
        self.h = np.full(self.expected.shape, 1 if hyper == "examples" else penalty, dtype)
        self.x, self.y, self.hyper, self.penalty = st.tensor(x.astype(dtype)), st.tensor(y.astype(dtype)), hyper, penalty
        self.rate = float(0.5 / np.linalg.norm(x[:40], 2) ** 2)

    def inner(self, w, h):
        errors = (self.x[:40] @ w - self.y[:40]) ** 2
        return (h * errors).sum() + self.penalty * (w * w).sum() if self.hyper == "examples" else errors.sum() + (h * w * w).sum()

    def outer(self, w, h):
        return ((self.x[40:] @ w - self.y[40:]) ** 2).sum()

    def step(self, w, h):
        return w - self.rate * st.autograd.grad(self.inner(w, h), w, create_graph=True)[0]

    def gradient(self, inner=None, outer=None, **options):
        found, self.report = bilevel.gradient(None if "step" in options else inner or self.inner, outer or self.outer,
                                              st.tensor(self.w).requires_grad_(), st.tensor(self.h).requires_grad_(), **options)
        return found.numpy().astype("f8")

    def error(self, found):
        return np.linalg.norm(found - self.expected) / np.linalg.norm(self.expected)


@pytest.mark.parametrize("dtype", ["f4", "f8"])
@pytest.mark.parametrize("hyper", ["penalty", "penalties", "examples"])
@pytest.mark.parametrize("features", FEATURES)
def test_unscaled_features(features, hyper, dtype):
    ridge = Ridge(features, hyper, dtype)
    assert ridge.error(ridge.gradient()) < (1e-2 if dtype == "f4" else 1e-7)


@pytest.mark.parametrize("features", ["standardized", "mixed units", "not centered"])
def test_a_gradient_of_zero_has_settled(features):
    ridge = Ridge(features)
    found = ridge.gradient(outer=lambda w, h: ridge.outer(w, h) - float(ridge.expected) * h)
    assert abs(found) < 1e-2 * abs(ridge.expected)
    assert ridge.gradient(outer=lambda w, h: 0 * (w.sum() + h)) == 0 and ridge.report.iterations == 0


@pytest.mark.parametrize("inner_scale, outer_scale", [(1e-25, 1e-25), (1e20, 1e20), (1e-10, 1e10), (1e10, 1e-10)])
def test_scaled_losses(inner_scale, outer_scale):
    ridge = Ridge("mixed units")
    found = ridge.gradient(lambda w, h: ridge.inner(w, h) * inner_scale, lambda w, h: ridge.outer(w, h) * outer_scale)
    assert ridge.error(found / outer_scale) < 1e-2


def test_a_guess_from_another_penalty_is_corrected():
    earlier, ridge = Ridge("two groups of units", penalty=0.05), Ridge("two groups of units")
    earlier.gradient()
    for guess in (earlier.report.solution, np.full(SIZE, 1e200)):
        assert ridge.error(ridge.gradient(guess=guess)) < 1e-2


@pytest.mark.parametrize("hyper", ["penalty", "examples"])
@pytest.mark.parametrize("features", [*FEATURES, *EXTREME_FEATURES])
@pytest.mark.parametrize("method", ["cg", "step", "neumann"])
def test_a_wrong_gradient_is_reported(method, features, hyper):
    ridge = Ridge(features, hyper)
    options = {"cg": {}, "step": {"step": ridge.step, "terms": 200}, "neumann": {"method": "neumann", "rate": ridge.rate}}[method]
    try:
        assert ridge.error(ridge.gradient(**options)) < 0.05
    except bilevel.ConvergenceError:
        assert features != "standardized"


@pytest.mark.parametrize("hyper", ["penalty", "penalties", "examples"])
@pytest.mark.parametrize("penalty", [1e-3, 100])
def test_a_residual_that_rounding_has_falsified_is_noticed(hyper, penalty):
    """The residual that the solver updates becomes small, but the true one does not."""
    ridge = Ridge("nearly collinear", hyper, penalty=penalty)
    with contextlib.suppress(bilevel.ConvergenceError):
        assert ridge.error(ridge.gradient()) < 0.05


def test_an_unsettled_gradient_raises_even_with_a_small_residual():
    ridge = Ridge("two groups of units")
    with pytest.raises(bilevel.ConvergenceError, match="has not settled: after 4 iterations .* raise terms") as caught:
        ridge.gradient(terms=4)
    assert caught.value.report.residual < 1e-3
    with pytest.raises(bilevel.ConvergenceError, match="has not settled: after 1 iterations"):
        ridge.gradient(terms=1)


@pytest.mark.parametrize("largest_unit", [3, 5, 7, 10, 15, 20])
def test_float64_needs_no_more_terms_than_for_a_residual_of_1e_10(largest_unit, monkeypatch):
    monkeypatch.setitem(FEATURES, "graded", lambda z: z * np.geomspace(1, largest_unit, SIZE))
    ridge = Ridge("graded", dtype="f8")
    ridge.gradient(tolerance=1e-10)
    assert ridge.error(ridge.gradient(terms=ridge.report.iterations)) < 1e-7


def test_a_tolerance_only_bounds_the_residual():
    ridge = Ridge("two groups of units")
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert ridge.error(ridge.gradient(tolerance=1e-3)) > 0.5 and ridge.report.residual <= 1e-3 and ridge.report.iterations == 4


@pytest.mark.parametrize("features, classes", [(1, 2), (2, 3), (10, 4)])
def test_softmax_with_a_free_bias_has_a_singular_hessian(features, classes):
    random = np.random.default_rng(0)
    x, labels, w = random.normal(size=(60, features)), st.tensor(random.integers(classes, size=60)), random.normal(size=(features, classes))

    def gradient(dtype, **options):
        def loss(weights, rows):
            return st.nn.functional.cross_entropy(st.tensor(x[rows], dtype=dtype) @ weights[0] + weights[1], labels[rows])

        weights = [st.tensor(each, dtype=dtype, requires_grad=True) for each in (w / 4, np.zeros(classes))]
        return bilevel.gradient(lambda w, h: loss(w, slice(30)) + h * (w[0] ** 2).sum(), lambda w, h: loss(w, slice(30, 60)), weights,
                                st.tensor(0.05, dtype=dtype, requires_grad=True), **options)[0].item()

    assert gradient(st.float32) == pytest.approx(gradient(st.float64, tolerance=1e-10), rel=1e-4)


@pytest.mark.parametrize("uses_step", [False, True])
@pytest.mark.parametrize("largest_unit", [1, 1.5, 2])
def test_an_accurate_gradient_needs_no_more_terms_than_for_a_residual_of_1e_3(largest_unit, uses_step, monkeypatch):
    monkeypatch.setitem(FEATURES, "graded", lambda z: z * np.geomspace(1, largest_unit, SIZE))
    ridge = Ridge("graded")
    options = {"step": ridge.step} if uses_step else {}
    ridge.gradient(tolerance=1e-3, **options)
    terms = ridge.report.iterations
    assert ridge.error(ridge.gradient(terms=terms, **options)) < 1e-2 and ridge.report.iterations == terms
