# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a mixture-of-experts classifier on Fashion-MNIST. A gate scores 16 experts, and routes each image to the top 2.
    train_experts.py [EPOCHS]

See train_fashion.py for the data. gated_experts.py is the same network in PyTorch.
"""
import sys
import typing

import numpy
import train_fashion

import spiraltorch as torch
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F

PIXELS, CLASSES = 28 * 28, 10
EXPERTS, PICKED, HIDDEN = 16, 2, 32
BATCH = 256


def read_set(name: str) -> typing.Tuple[typing.Any, typing.Any]:
    """Return the images, one per row, and their labels."""
    images, labels = train_fashion.read_set(name)
    return images.numpy().reshape(-1, PIXELS), labels.numpy()


class Network(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.gate = nn.Linear(PIXELS, EXPERTS)
        self.wide = nn.Experts(EXPERTS, PIXELS, HIDDEN)
        self.narrow = nn.Experts(EXPERTS, HIDDEN, CLASSES)

    def forward(self, images: torch.Tensor) -> typing.Tuple[torch.Tensor, torch.Tensor]:
        """Return the class scores of each image, and the load-balancing loss (1 if the experts are used evenly, higher otherwise)."""
        scores = self.gate(images)
        best, picked = torch.topk(scores, PICKED)
        answers = self.narrow(self.wide(images, picked).relu(), picked)
        share = torch.tensor(numpy.bincount(picked.numpy().reshape(-1), minlength=EXPERTS) / picked.numel(), dtype=torch.float32)
        return (answers * best.softmax(1).unsqueeze(2)).sum(1), EXPERTS * (share * scores.softmax(1).mean(0)).sum()


def train(model: Network, optimiser: torch.optim.Adam, images: torch.Tensor, labels: torch.Tensor) -> float:
    """One step; returns the loss."""
    answer, unevenness = model(images)
    loss = F.cross_entropy(answer, labels)
    optimiser.zero_grad()
    (loss + 0.01 * unevenness).backward()
    optimiser.step()
    return float(loss.item())


def main() -> None:
    epochs = int(sys.argv[1]) if len(sys.argv) > 1 else 5
    (images, labels), (test_images, test_labels) = read_set("train"), read_set("t10k")
    torch.manual_seed(1)
    model = Network()
    optimiser = torch.optim.Adam(model.parameters(), lr=2e-3)
    for epoch in range(1, epochs + 1):
        optimiser.param_groups[0]["lr"] = 2e-3 * (epochs - epoch + 1) / epochs
        order = torch.randperm(len(images)).numpy()
        losses = [train(model, optimiser, torch.tensor(images[rows]), torch.tensor(labels[rows]))
                  for rows in numpy.array_split(order, len(order) // BATCH)]
        with torch.no_grad():
            right = (model(torch.tensor(test_images))[0].argmax(1).numpy() == test_labels).mean()
        print(f"epoch {epoch}: loss {numpy.mean(losses):.3f}, test accuracy {100 * right:.1f} %", flush=True)


if __name__ == "__main__":
    main()
