# SPDX-License-Identifier: AGPL-3.0-or-later
"""The compiled operators behind ``torchvision.io``, implemented with Pillow, which torchvision requires. Call them through that package.

A file's content is a uint8 vector, and an image is uint8 with the shape (channels, height, width). `mode` is the value of an
``ImageReadMode``. Content that cannot be decoded raises RuntimeError.
"""
from __future__ import annotations

import io
import typing
from pathlib import Path

from .. import _engine
from .._core.dtypes import numpy, uint8
from .._core.errors import ArgumentError
from .._tensor import functions as T
from .._tensor.tensor import Tensor
from ._namespace import Namespace

__all__ = ["decode_gif", "decode_image", "decode_jpeg", "decode_png", "decode_webp", "encode_jpeg", "encode_png", "read_file", "write_file"]
__getattr__ = Namespace("image").__getattr__

_MODES = (None, "L", "LA", "RGB", "RGBA")  # Pillow's name for each ImageReadMode
_PNG_BIT_DEPTH = 24  # its offset in the file


def _from_bytes(content: bytes) -> Tensor:
    return T.tensor(numpy.frombuffer(content, "uint8"), dtype=uint8, device="cpu")


def _to_bytes(data: Tensor) -> bytes:
    if data.dtype is not uint8 or data.ndim != 1:
        raise ArgumentError(f"data: has {data.dtype} and the shape {data._shape}; expected a vector of uint8")
    return bytes(data.numpy().tobytes())


def read_file(filename: str) -> Tensor:
    """Return the content of a file. Raises RuntimeError if it cannot be read, as torchvision does."""
    try:
        return _from_bytes(Path(filename).read_bytes())
    except OSError as error:
        raise RuntimeError(str(error)) from error


def write_file(filename: str, data: Tensor) -> None:
    """Write the content of a file."""
    Path(filename).write_bytes(_to_bytes(data))


def _decoded(data: Tensor, formats: list[str], mode: int = 0, applies_exif: bool = False) -> Tensor:
    from PIL import Image, ImageOps, ImageSequence

    content = _to_bytes(data)
    try:
        image = Image.open(io.BytesIO(content), formats=formats)
        if image.format == "PNG" and content[_PNG_BIT_DEPTH] == 16:
            raise NotImplementedError("torch.ops.image.decode_png: a 16-bit image needs uint16, which no tensor has; use Pillow")
        if image.format == "GIF":
            frames = [each.convert("RGB") for each in ImageSequence.Iterator(image)]
        else:
            if image.format in ("JPEG", "MPO") and _MODES[mode] == "L":
                image.draft("L", image.size)  # the stored luminance, instead of one computed from RGB
            target = _MODES[mode] or ("L" if image.mode == "1" else image.mode)
            frame = ImageOps.exif_transpose(image) if applies_exif else image
            frames = [frame if frame.mode == target else frame.convert(target)]
        pixels = numpy.stack([numpy.atleast_3d(numpy.asarray(frame)) for frame in frames])
    except (OSError, SyntaxError) as error:
        raise RuntimeError(f"data: cannot be decoded as {' or '.join(formats)} ({error})") from error
    return typing.cast(Tensor, _engine.borrow(pixels)).permute(0, 3, 1, 2).squeeze(0)


def decode_image(data: Tensor, mode: int, apply_exif_orientation: bool = False) -> Tensor:
    """Decode a JPEG, PNG, WebP or GIF image."""
    return _decoded(data, ["JPEG", "PNG", "WEBP", "GIF"], mode, apply_exif_orientation)


def decode_jpeg(data: Tensor, mode: int, apply_exif_orientation: bool = False) -> Tensor:
    """Decode a JPEG image."""
    return _decoded(data, ["JPEG"], mode, apply_exif_orientation)


def decode_png(data: Tensor, mode: int, apply_exif_orientation: bool = False) -> Tensor:
    """Decode a PNG image of up to 8 bits."""
    return _decoded(data, ["PNG"], mode, apply_exif_orientation)


def decode_webp(data: Tensor, mode: int) -> Tensor:
    """Decode a WebP image."""
    return _decoded(data, ["WEBP"], mode)


def decode_gif(data: Tensor) -> Tensor:
    """Decode a GIF image as RGB. An animation has a leading axis of frames."""
    return _decoded(data, ["GIF"])


def _encoded(image: Tensor, format: str, **options: int) -> Tensor:
    from PIL import Image

    if image.dtype is not uint8 or image.ndim != 3 or len(image) not in (1, 3):
        raise ArgumentError(f"input: has {image.dtype} and the shape {image._shape}; expected uint8 and (1 or 3, height, width)")
    content = io.BytesIO()
    Image.fromarray(image.permute(1, 2, 0).squeeze(2).contiguous().numpy()).save(content, format, **options)
    return _from_bytes(content.getvalue())


def encode_jpeg(data: Tensor, quality: int) -> Tensor:
    """Encode a gray or RGB image as JPEG."""
    return _encoded(data, "JPEG", quality=quality)


def encode_png(data: Tensor, compression_level: int) -> Tensor:
    """Encode a gray or RGB image as PNG."""
    return _encoded(data, "PNG", compress_level=compression_level)
