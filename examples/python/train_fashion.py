# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a classifier on Fashion-MNIST. To run it in PyTorch, change only the imports.
    train_fashion.py [mlp|cnn] [EPOCHS] [SEED]      (Debian: dataset-fashion-mnist)

Environment variables: FASHION is another directory with the four data files, and FASHION_PICTURES is how many of the 60,000 training images
to use.
"""
import gzip
import os
import pathlib
import sys
import typing

import numpy

import spiraltorch as torch
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F
from spiraltorch import optim

BATCH, RATE = 64, 1e-3


def read_set(name: str) -> typing.Tuple[torch.Tensor, torch.Tensor]:
    """Pictures from 0 to 1, n x 1 x 28 x 28, and their labels. The files have headers of 16 and 8 bytes."""
    folder = pathlib.Path(os.environ.get("FASHION", "/usr/share/datasets/fashion-mnist"))
    pixels = numpy.frombuffer(gzip.decompress((folder / f"{name}-images-idx3-ubyte.gz").read_bytes()), "uint8", offset=16)
    labels = numpy.frombuffer(gzip.decompress((folder / f"{name}-labels-idx1-ubyte.gz").read_bytes()), "uint8", offset=8)
    return torch.from_numpy(pixels.reshape(-1, 1, 28, 28).astype("float32") / 255), torch.from_numpy(labels.astype("int64"))


def network(kind: str) -> nn.Module:
    if kind == "mlp":
        return nn.Sequential(nn.Flatten(), nn.Linear(784, 256), nn.ReLU(), nn.Linear(256, 10))
    return nn.Sequential(nn.Conv2d(1, 32, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2), nn.Conv2d(32, 64, 3, padding=1), nn.ReLU(),
                         nn.MaxPool2d(2), nn.Flatten(), nn.Dropout(0.3), nn.Linear(64 * 49, 10))


def accuracy(model: nn.Module, images: torch.Tensor, labels: torch.Tensor) -> float:
    model.eval()
    with torch.no_grad():
        right = sum((model(images[at:at + 1000]).argmax(1) == labels[at:at + 1000]).sum().item() for at in range(0, len(images), 1000))
    model.train()
    return float(right) / len(images)


def main() -> None:
    kind = sys.argv[1] if len(sys.argv) > 1 else "mlp"
    epochs, seed = (int(sys.argv[i]) if len(sys.argv) > i else usual for i, usual in ((2, 5), (3, 1)))
    if kind not in ("mlp", "cnn"):
        sys.exit("usage: train_fashion.py [mlp|cnn] [EPOCHS] [SEED]")
    torch.manual_seed(seed)
    images, labels = read_set("train")
    test = read_set("t10k")
    model = network(kind)
    optimiser = optim.Adam(model.parameters(), lr=RATE)
    count = min(int(os.environ.get("FASHION_PICTURES", "60000")), len(images))
    for epoch in range(1, epochs + 1):
        optimiser.param_groups[0]["lr"] = RATE * (epochs - epoch + 1) / epochs
        order = torch.randperm(count)
        for at in range(0, count - BATCH + 1, BATCH):
            rows = order[at:at + BATCH]
            loss = F.cross_entropy(model(images[rows]), labels[rows])
            optimiser.zero_grad()
            loss.backward()
            optimiser.step()
        print(f"epoch {epoch}: test accuracy {100 * accuracy(model, *test):.1f} %", flush=True)


if __name__ == "__main__":
    main()
