# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion of arrays to the pictures that TensorBoard shows."""
from __future__ import annotations

import io
import typing

import numpy

if typing.TYPE_CHECKING:  # before version 2.20, tensorboard does not install Pillow, which only images need
    from PIL import Image

Array: typing.TypeAlias = typing.Any


def as_batch(argument: str, images: Array, dataformats: str) -> Array:
    """Return uint8 images of shape (N, H, W, C), with at least three channels. Other dtypes have the range 0 to 1."""
    images, axes = numpy.asarray(images), dataformats.upper()
    if len(axes) != images.ndim or len(set(axes)) != len(axes) or not {"H", "W"} <= set(axes) <= set("NHWC"):
        raise ValueError(f"{argument}: has the shape {images.shape}, but dataformats is {dataformats!r}; name each axis with N, C, H or W")
    missing = "".join(sorted(set("NHWC") - set(axes)))
    images = images.reshape(images.shape + (1,) * len(missing)).transpose([(axes + missing).index(axis) for axis in "NHWC"])
    if images.shape[3] not in (1, 3, 4):
        raise ValueError(f"{argument}: has {images.shape[3]} channels with dataformats={dataformats!r}; expected 1, 3 or 4")
    if images.dtype != numpy.uint8:
        images = (images.astype(numpy.float32) * 255).clip(0, 255).astype(numpy.uint8)
    return images.repeat(3, 3) if images.shape[3] == 1 else images


def grid(batch: Array, columns: int = 8) -> Image.Image:
    """Return one picture with the images of ``as_batch`` in rows."""
    from PIL import Image

    count, height, width, channels = batch.shape
    columns = min(columns, count)
    cells = numpy.pad(batch, ((0, -count % columns), (0, 0), (0, 0), (0, 0))).reshape(-1, columns, height, width, channels)
    return Image.fromarray(cells.swapaxes(1, 2).reshape(-1, columns * width, channels))


def encoded(picture: Image.Image, kind: str = "PNG", **options: typing.Any) -> bytes:
    """Return the contents of an image file."""
    file = io.BytesIO()
    picture.save(file, kind, **options)
    return file.getvalue()
