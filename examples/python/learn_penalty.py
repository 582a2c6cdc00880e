# SPDX-License-Identifier: AGPL-3.0-or-later
"""Learns the regularization strength of a ridge regression from held-out data, and compares its gradient with the closed form.

With H = X^T X + p I and w = H^-1 X^T y, the held-out loss E has dE/dp = -E'(w) . H^-1 w. NumPy computes the weights, because method "cg"
works with a solution from any solver. The hyperparameter is log p, which keeps the penalty positive.
"""
import numpy

import spiraltorch as st
from spiraltorch import bilevel


def main() -> None:
    draw = numpy.random.default_rng(1)
    truth, x, held_x = draw.normal(size=40), draw.normal(size=(50, 40)), draw.normal(size=(400, 40))
    y, held_y = (each @ truth + 3 * draw.normal(size=len(each)) for each in (x, held_x))

    def training_loss(w: st.Tensor, log_penalty: st.Tensor) -> st.Tensor:
        return (((st.tensor(x) @ w - st.tensor(y)) ** 2).sum() + log_penalty.exp() * (w * w).sum()) / 2

    def held_out_loss(w: st.Tensor, _: st.Tensor) -> st.Tensor:
        return ((st.tensor(held_x) @ w - st.tensor(held_y)) ** 2).mean() / 2

    log_penalty = st.tensor(-1.0, dtype=st.float64, requires_grad=True)
    optimiser = st.optim.SGD([log_penalty], lr=0.3)
    print("round  penalty  held-out loss  gradient     closed form")
    for number in range(21):
        penalty = log_penalty.exp().item()
        hessian = x.T @ x + penalty * numpy.eye(40)
        w = numpy.linalg.solve(hessian, x.T @ y)
        log_penalty.grad, report = bilevel.gradient(training_loss, held_out_loss, st.tensor(w, requires_grad=True), log_penalty)
        closed = -penalty * (held_x.T @ (held_x @ w - held_y) / len(held_y)) @ numpy.linalg.solve(hessian, w)
        if number % 5 == 0:
            print(f"{number:5}  {penalty:7.4f}  {report.outer:13.6f}  {log_penalty.grad.item():11.8f}  {closed:11.8f}")
        optimiser.step()


if __name__ == "__main__":
    main()
