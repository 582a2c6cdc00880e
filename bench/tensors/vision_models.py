# SPDX-License-Identifier: AGPL-3.0-or-later
"""ResNet-18 (He et al., 2015) and a U-Net (Ronneberger et al., 2015) for training.py. `torch` is either library.

Each function returns the network, the shape of a batch, and the number of classes.
"""
from __future__ import annotations

import typing


def _normalized(nn: typing.Any, inputs: int, outputs: int, size: int, stride: int = 1) -> list[typing.Any]:
    return [nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False), nn.BatchNorm2d(outputs)]


def resnet(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    nn = torch.nn
    module: typing.Any = nn.Module

    class Block(module):  # type: ignore[misc]
        def __init__(self, inputs: int, outputs: int) -> None:
            super().__init__()
            stride = outputs // inputs
            self.layers = nn.Sequential(*_normalized(nn, inputs, outputs, 3, stride), nn.ReLU(), *_normalized(nn, outputs, outputs, 3))
            self.shortcut = nn.Sequential(*_normalized(nn, inputs, outputs, 1, stride)) if stride > 1 else nn.Identity()

        def forward(self, x: typing.Any) -> typing.Any:
            return (self.layers(x) + self.shortcut(x)).relu()

    widths = (64, 64, 64, 128, 128, 256, 256, 512, 512)
    stem = [*_normalized(nn, 3, 64, 7, 2), nn.ReLU(), nn.MaxPool2d(3, 2, 1)]
    head = [nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(512, 1000)]
    return nn.Sequential(*stem, *map(Block, widths, widths[1:]), *head), (4, 3, 224, 224), 1000


def unet(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    """With padding and batch norm, as it is usually trained, and 64 to 1,024 channels."""
    nn = torch.nn
    module: typing.Any = nn.Module

    def twice(inputs: int, outputs: int) -> typing.Any:
        return nn.Sequential(*_normalized(nn, inputs, outputs, 3), nn.ReLU(), *_normalized(nn, outputs, outputs, 3), nn.ReLU())

    class Level(module):  # type: ignore[misc]
        def __init__(self, inputs: int, width: int) -> None:
            super().__init__()
            inner = Level(width, 2 * width) if width < 512 else twice(width, 2 * width)
            self.down, self.up = twice(inputs, width), twice(2 * width, width)
            self.inner = nn.Sequential(nn.MaxPool2d(2), inner, nn.ConvTranspose2d(2 * width, width, 2, 2))

        def forward(self, x: typing.Any) -> typing.Any:
            skipped = self.down(x)
            return self.up(torch.cat([skipped, self.inner(skipped)], 1))

    return nn.Sequential(Level(3, 64), nn.Conv2d(64, 21, 1)), (1, 3, 96, 96), 21
