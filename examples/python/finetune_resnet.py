#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Fine-tunes an ImageNet-pretrained ResNet-18 on a few Fashion-MNIST images, without PyTorch.

The model, 47 MB, is downloaded once. Needs: pip install numpy huggingface_hub, and spiraltorch. The data comes from Debian's
dataset-fashion-mnist, or from the directory in the environment variable FASHION.
"""
import argparse

import spiraltorch as torch
from spiraltorch import nn
from train_fashion import read_set

BATCH = 32


def prepared(pictures: torch.Tensor, size: int) -> torch.Tensor:
    """Upscale 28 x 28 grayscale images to three channels, normalized with roughly ImageNet's mean and standard deviation."""
    places = torch.arange(size) * 28 // size
    return torch.cat([(pictures[:, :, places][:, :, :, places] - 0.45) / 0.225] * 3, 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pictures", type=int, default=4000, help="the number of training images, each used once")
    parser.add_argument("--test-pictures", type=int, default=1000)
    parser.add_argument("--size", type=int, default=56, help="the image size after upscaling, in pixels")
    parser.add_argument("--save", metavar="FILE", help="where the weights go, such as fashion.safetensors")
    given = parser.parse_args()
    torch.manual_seed(1)
    model = torch.models.load("timm/resnet18.a1_in1k").train()
    model.fc = nn.Linear(model.num_features, 10)
    optimiser = torch.optim.AdamW(model.parameters())
    pictures, labels = (each[:given.pictures].split(BATCH) for each in read_set("train"))
    for step, (batch, kinds) in enumerate(zip(pictures, labels, strict=True)):
        optimiser.param_groups[0]["lr"] = 2e-3 * (1 - step / len(labels))
        loss = nn.functional.cross_entropy(model(prepared(batch, given.size)), kinds)
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
        print(f"\rstep {step + 1} of {len(labels)}: loss {loss.item():.2f}", end="", flush=True)
    model.eval()
    tests, truths = (each[:given.test_pictures] for each in read_set("t10k"))
    with torch.no_grad():
        named = torch.cat([model(prepared(batch, given.size)).argmax(1) for batch in tests.split(100)])
    print(f"\naccuracy {100 * (named == truths).float().mean().item():.1f} % on {len(truths)} test images")
    if given.save:
        torch.save(model.state_dict(), given.save)


if __name__ == "__main__":
    main()
