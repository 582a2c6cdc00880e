# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks spiraltorch.bilevel.gradient against jaxopt's JIT-compiled implicit differentiation, by conjugate gradient in float64.

Both get the inner problem's solution and the same tolerance. Prints the best time of interleaved runs, and the error relative to NumPy's
dense solution. Requires `pip install jax jaxopt`. Run it under `taskset -c 0` to limit both to one thread.
"""
import sys
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import jax
import jaxopt
import numpy
import report

import spiraltorch as st
from spiraltorch import bilevel

TOLERANCE = 1e-12
_Any = typing.Any


def losses(numbers: _Any, kind: str, data: list[_Any]) -> tuple[_Any, _Any]:
    """The inner and the outer loss, in a library's own operations. Each weight has a penalty."""

    def fit(x: _Any, y: _Any, w: _Any) -> _Any:
        scores = x @ w
        return ((scores - y) ** 2 / 2 if kind == "ridge" else numbers.log(1 + numbers.exp(scores)) - y * scores).mean()

    return (lambda w, h: fit(data[0], data[1], w) + (h * w * w).sum() / 2), (lambda w, h: fit(data[2], data[3], w))


def solved(kind: str, data: list[_Any], h: _Any) -> tuple[_Any, _Any]:
    """The weights at the minimum, by Newton's steps, and the hypergradient."""
    x, y, held_x, held_y = data
    link = (lambda s: s) if kind == "ridge" else (lambda s: 1 / (1 + numpy.exp(-s)))
    w = numpy.zeros(len(h))
    for _ in range(2 if kind == "ridge" else 9):
        p = link(x @ w)
        hessian = (x.T * (1 if kind == "ridge" else p * (1 - p))) @ x / len(y) + numpy.diag(h)
        w = w - numpy.linalg.solve(hessian, x.T @ (p - y) / len(y) + h * w)
    return w, -w * numpy.linalg.solve(hessian, held_x.T @ (link(held_x @ w) - held_y) / len(held_y))


def of_jaxopt(kind: str, data: list[_Any], w: _Any, h: _Any) -> typing.Callable[[], _Any]:
    def gradient(data: list[_Any], w: _Any, h: _Any) -> _Any:
        inner, outer = losses(jax.numpy, kind, data)
        root = jaxopt.implicit_diff.custom_root(jax.grad(inner), solve=lambda a, b: jaxopt.linear_solve.solve_cg(a, b, tol=TOLERANCE))
        return jax.grad(lambda h: outer(root(lambda w, h: w)(w, h), h))(h)

    compiled, arrays = jax.jit(gradient), jax.device_put((data, w, h))
    return lambda: numpy.asarray(compiled(*arrays))


def of_ours(kind: str, data: list[_Any], w: _Any, h: _Any) -> typing.Callable[[], _Any]:
    inner, outer = losses(st, kind, [st.tensor(each) for each in data])
    tensors = [st.tensor(each, requires_grad=True) for each in (w, h)]
    return lambda: bilevel.gradient(inner, outer, tensors[0], tensors[1], tolerance=TOLERANCE)[0].numpy()


def main() -> None:
    jax.config.update("jax_enable_x64", True)
    draw = numpy.random.default_rng(1)
    table = []
    for kind in ("ridge", "logistic"):
        for rows, cols in ((200, 20), (2000, 200), (5000, 784)):
            x, held_x = (draw.normal(size=(rows, cols)) * numpy.logspace(0, -1, cols) for _ in range(2))
            truth, h = draw.normal(size=cols), numpy.full(cols, 0.01)
            data = [x, 1.0 * (x @ truth > draw.normal(size=rows)), held_x, 1.0 * (held_x @ truth > 0)]
            w, right = solved(kind, data, h)
            calls, least = [make(kind, data, w, h) for make in (of_ours, of_jaxopt)], [numpy.inf] * 2
            errors = [numpy.linalg.norm(call() - right) / numpy.linalg.norm(right) for call in calls]
            for turn in range(10):
                start = time.perf_counter()
                calls[turn % 2]()
                least[turn % 2] = min(least[turn % 2], time.perf_counter() - start)
            table.append((f"{kind.capitalize()} regression, {rows:,} x {cols}", least[0] * 1e3, least[1] * 1e3, least[1] / least[0],
                          f"{errors[0]:.0e}", f"{errors[1]:.0e}"))
    report.print_versions("jax", "jaxopt")
    report.print_table(["Problem, examples x features", "SpiralTorch (ms)", "jaxopt (ms)", "Speedup", "Error", "jaxopt's error"], table)
    report.print_summary({row[0]: row[3] for row in table})


if __name__ == "__main__":
    main()
