# SPDX-License-Identifier: AGPL-3.0-or-later
""".safetensors files (https://github.com/huggingface/safetensors): 8 bytes with the length of a header in JSON, the header, the numbers.

They are read and not mapped: tensors of published files do not lie at multiples of their elements' size, and a mapped file that another
program shortens ends the process.
"""
from __future__ import annotations

import json
import math
import typing

from ..tensors import Tensor
from . import stored_numbers


def content(tensors: typing.Mapping[str, Tensor]) -> bytes:
    header: typing.Dict[str, typing.Any] = {"__metadata__": {"format": "pt"}}
    parts = [stored_numbers.bytes_of(each) for each in tensors.values()]
    at = 0
    for (name, each), part in zip(tensors.items(), parts, strict=True):
        header[name] = {"dtype": stored_numbers.WRITTEN[each.dtype], "shape": list(each.shape), "data_offsets": [at, at + len(part)]}
        at += len(part)
    text = json.dumps(header, ensure_ascii=False).encode()
    text += b" " * (-len(text) % 8)
    return b"".join([len(text).to_bytes(8, "little"), text, *parts])


def _described(entry: typing.Any, room: int) -> typing.Tuple[str, typing.Tuple[int, ...], int, int]:
    """Kind, shape, first byte and bytes of a tensor, by its entry in the header. room: bytes behind the header."""
    if not isinstance(entry, dict):
        raise ValueError("its entry is no object")
    for key in ("dtype", "shape", "data_offsets"):
        if key not in entry:
            raise ValueError(f"lacks {key!r}")
    kind = entry["dtype"]
    if not isinstance(kind, str) or kind not in stored_numbers.KINDS:
        raise ValueError(f"has dtype {kind!s:.40}; known are {', '.join(stored_numbers.KINDS)}")
    shape, (begin, end) = stored_numbers.counts("shape", entry["shape"]), stored_numbers.counts("data_offsets", entry["data_offsets"])
    if not begin <= end <= room:
        raise ValueError("lies behind the file's end")
    if end - begin != math.prod(shape) * stored_numbers.size_of(kind):
        raise ValueError(f"has {end - begin} bytes, which are not those of {kind} in the shape {shape}")
    return kind, shape, begin, end - begin


def read(file: typing.BinaryIO, size: int) -> typing.Dict[str, Tensor]:
    """The tensors in the next `size` bytes of a file. ValueError says what is wrong with these."""
    length = int.from_bytes(file.read(8), "little")
    if length > size - 8:
        raise ValueError("its header would be longer than the file")
    try:
        header = json.loads(file.read(length))
    except RecursionError:
        raise ValueError("its header is nested too deeply") from None
    if not isinstance(header, dict):
        raise ValueError("its header is no object of JSON")
    header.pop("__metadata__", None)
    first, room = file.tell(), size - 8 - length
    tensors, left = {}, room
    for name, entry in header.items():
        try:
            kind, shape, begin, count = _described(entry, room)
            left -= count
            if left < 0:
                raise ValueError("has bytes of another tensor")
            tensors[name] = stored_numbers.room_for(kind, shape)
            file.seek(first + begin)
            stored_numbers.read_into(file, kind, tensors[name])
        except ValueError as mistake:
            raise ValueError(f"tensor {name!r}: {mistake}") from None
    file.seek(first + room)
    return tensors
