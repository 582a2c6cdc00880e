# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a top-k sparse autoencoder, which reconstructs each image from 32 of 8,192 features.
    train_autoencoder.py [EPOCHS]

Each step finds the 32 strongest features of an image without storing all scores, and updates only those features.
"""
import sys

import numpy
from train_experts import PIXELS, read_set

import spiraltorch as torch
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F

FEATURES, CHOSEN = 8192, 32
BATCH = 256


class Autoencoder(nn.Module):
    """What a feature looks for, and what it draws: at first the same."""

    def __init__(self) -> None:
        super().__init__()
        sought = torch.randn(FEATURES, PIXELS).numpy()
        sought /= numpy.sqrt((sought**2).sum(1, keepdims=True))
        self.encoder, self.decoder = nn.Parameter(torch.tensor(sought)), nn.Parameter(torch.tensor(sought))
        self.bias, self.middle = nn.Parameter(torch.zeros(FEATURES)), nn.Parameter(torch.zeros(PIXELS))

    def forward(self, images: torch.Tensor) -> torch.Tensor:
        strengths, chosen = torch.product_topk(images - self.middle, self.encoder, CHOSEN, self.bias)
        drawn = F.embedding_bag(chosen, self.decoder, mode="sum", per_sample_weights=strengths.relu())
        result: torch.Tensor = drawn + self.middle
        return result


def train(model: Autoencoder, optimiser: torch.optim.SparseAdam, images: torch.Tensor) -> float:
    """One step; returns the loss."""
    loss = F.mse_loss(model(images), images)
    optimiser.zero_grad()
    loss.backward()
    optimiser.step()
    return float(loss.item())


def main() -> None:
    epochs = int(sys.argv[1]) if len(sys.argv) > 1 else 2
    images, _ = read_set("train")
    torch.manual_seed(1)
    model = Autoencoder()
    optimiser = torch.optim.SparseAdam(model.parameters())
    spread = images.var(0).mean()
    for epoch in range(1, epochs + 1):
        order = torch.randperm(len(images)).numpy()
        losses = [train(model, optimiser, torch.tensor(images[rows])) for rows in numpy.array_split(order, len(order) // BATCH)]
        print(f"epoch {epoch}: {CHOSEN} of {FEATURES} features explain {100 * (1 - numpy.mean(losses[-50:]) / spread):.1f} % "
              "of the variance", flush=True)


if __name__ == "__main__":
    main()
