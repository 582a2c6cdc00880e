# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds mislabeled Fashion-MNIST images by learning a weight for each training example.
    clean_labels.py [SEED] [PICTURE.png] [small]      small: 2,500 images of 14 x 14

Half of 5,000 images get the label of the next class, and the weights are learned from 500 correctly labeled ones. The optional plot, drawn
with matplotlib, shows the images with the lowest weights and their given labels. See train_fashion.py for the data.
"""
import sys

from train_fashion import read_set

import spiraltorch as st
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F
from spiraltorch import bilevel

PENALTY, ROUNDS = 0.01, 20
NAMES = "T-shirt trousers pullover dress coat sandal shirt sneaker bag boot".split()


def draw(path: str, pictures: st.Tensor, labels: st.Tensor, trust: st.Tensor) -> None:
    from matplotlib.figure import Figure

    figure = Figure(figsize=(12, 5), layout="tight")
    for axes, number in zip(figure.subplots(4, 12).flat, (-trust).topk(48).indices.tolist(), strict=True):
        axes.imshow(pictures[number, 0].numpy(), cmap="gray_r")
        axes.set_title(NAMES[int(labels[number])] + "?", fontsize=11)
        axes.axis("off")
    figure.savefig(path)


def main() -> None:
    st.manual_seed(int(sys.argv[1]) if len(sys.argv) > 1 else 1)
    count, step = (2500, 2) if sys.argv[3:] == ["small"] else (5000, 1)
    (pictures, labels), (test, test_labels) = read_set("train"), read_set("t10k")
    order = st.randperm(len(labels))[:count + 500]
    pictures, labels = pictures[order], labels[order]
    is_wrong = st.arange(count) % 2 == 0
    given = st.where(is_wrong, (labels[:count] + 1) % 10, labels[:count])
    rows, test = (each.reshape(-1, 28 // step, step, 28 // step, step).mean((2, 4)).flatten(1) - 0.3 for each in (pictures, test))
    rows, test = rows * step, test * step  # the same norm as full-size images
    noisy, right = rows[:count], rows[count:]

    def training_loss(model: nn.Module, trust: st.Tensor) -> st.Tensor:
        size = sum((each * each).sum() for each in model.parameters())
        return (F.cross_entropy(model(noisy), given, reduction="none") * trust.sigmoid()).mean() + PENALTY / 2 * size

    def right_loss(model: nn.Module, _: st.Tensor) -> st.Tensor:
        return F.cross_entropy(model(right), labels[count:])

    model, trust = nn.Linear(rows.shape[1], 10), st.zeros(count, requires_grad=True)
    optimiser, guess = st.optim.Adam([trust], lr=0.5, eps=1e-12), None  # one example in thousands has a small gradient
    for number in range(ROUNDS + 1):
        bilevel.train(training_loss, model, trust, 50 if number else 150, rate=0.3)
        if number % 5 == 0:
            print(f"round {number}: test accuracy {100 * (model(test).argmax(1) == test_labels).float().mean().item():.1f} %")
        if number < ROUNDS:
            trust.grad, report = bilevel.gradient(training_loss, right_loss, model, trust, tolerance=0.01, guess=guess)
            guess = report.solution
            optimiser.step()
    found = trust.detach() < 0
    print(f"{found.sum().item()} labels flagged as wrong: F1 {2 * (found & is_wrong).sum().item() / (found.sum().item() + count / 2):.3f}")
    draw(sys.argv[2] if len(sys.argv) > 2 else "distrusted.png", pictures, given, trust.detach())


if __name__ == "__main__":
    main()
