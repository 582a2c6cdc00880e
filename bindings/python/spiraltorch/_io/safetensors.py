# SPDX-License-Identifier: AGPL-3.0-or-later
"""The safetensors format (https://github.com/huggingface/safetensors): an 8-byte header length, a JSON header, then the data.

Files are read rather than memory-mapped, for two reasons. Tensors in published files are not always aligned, and a process crashes if
another one truncates a file that it has mapped.
"""
from __future__ import annotations

import contextlib
import json
import math
import re
import typing

from .._tensor.tensor import Tensor
from . import stored_dtypes

MAX_HEADER_BYTES = 100_000_000  # the format's own limit


def is_valid_name(name: str) -> bool:
    """Whether a tensor can have this name: the header is UTF-8, and one name in it is reserved."""
    return name != "__metadata__" and re.search("[\ud800-\udfff]", name) is None


def content(tensors: typing.Mapping[str, Tensor], metadata: typing.Mapping[str, str] | None = None) -> typing.Iterator[bytes | memoryview]:
    """Yield the bytes of a file with these tensors.

    The header has them in the given order. The data has wider dtypes first, so each tensor is aligned to its element size without padding.
    """
    header: dict[str, typing.Any] = {"__metadata__": {"format": "pt", **(metadata or {})}, **dict.fromkeys(tensors)}
    ordered, at = sorted(tensors.items(), key=lambda item: -item[1].itemsize), 0
    for name, tensor in ordered:
        end = at + tensor.nbytes
        header[name] = {"dtype": stored_dtypes.WRITTEN[tensor.dtype], "shape": list(tensor.shape), "data_offsets": [at, end]}
        at = end
    text = json.dumps(header, ensure_ascii=False).encode()
    text += b" " * (-len(text) % 8)
    if len(text) > MAX_HEADER_BYTES:
        raise ValueError("the names and metadata take over 100 MB, the limit of a safetensors header; save them in several files")
    yield len(text).to_bytes(8, "little") + text
    for _, tensor in ordered:
        yield from stored_dtypes.bytes_of(tensor)


def _described(entry: typing.Any, data_size: int) -> tuple[str, tuple[int, ...], int, int]:
    """Return (dtype, shape, offset, byte count) for a header entry. `data_size` is the number of bytes after the header."""
    if not isinstance(entry, dict):
        raise ValueError("its entry is not a JSON object")
    for key in ("dtype", "shape", "data_offsets"):
        if key not in entry:
            raise ValueError(f"lacks {key!r}")
    kind = entry["dtype"]
    if not isinstance(kind, str) or kind not in stored_dtypes.KINDS:
        raise ValueError(f"has dtype {kind!s:.40}; expected one of {', '.join(stored_dtypes.KINDS)}")
    if not isinstance(entry["data_offsets"], list) or len(entry["data_offsets"]) != 2:
        raise ValueError("its data_offsets are not a pair")
    shape, (begin, end) = stored_dtypes.counts("shape", entry["shape"]), stored_dtypes.counts("data_offsets", entry["data_offsets"])
    if not begin <= end <= data_size:
        raise ValueError("extends past the file's end")
    if end - begin != math.prod(shape) * stored_dtypes.size_of(kind):
        raise ValueError(f"has {end - begin} bytes, which does not match {kind} with the shape {shape}")
    return kind, shape, begin, end - begin


def _object(pairs: list[tuple[str, typing.Any]]) -> dict[str, typing.Any]:
    """A JSON object. Python's parser would keep the last of two members with the same name."""
    members = {}
    for name, value in pairs:
        if name in members:
            raise ValueError(f"its header has the name {name!r:.100} twice")
        members[name] = value
    return members


def _reject_constant(name: str) -> typing.NoReturn:
    raise ValueError(f"its header has {name}, which is not JSON")


def _check_ranges(ranges: typing.Iterable[tuple[int, int, str]], data_size: int) -> None:
    """Every byte after the header must belong to exactly one tensor. ranges: the offset, byte count and name of each."""
    end = 0
    for begin, count, name in sorted(ranges):
        if begin != end:
            raise ValueError(f"tensor {name!r}: {'there is a gap before it' if begin > end else 'it overlaps the one before'}")
        end += count
    if end != data_size:
        raise ValueError(f"{data_size - end} bytes at the end belong to no tensor")


@contextlib.contextmanager
def _naming(name: str) -> typing.Iterator[None]:
    try:
        yield
    except ValueError as error:
        raise ValueError(f"tensor {name!r}: {error}") from None


def read_tensor(file: typing.BinaryIO, kind: str, shape: tuple[int, ...]) -> Tensor:
    """Return the tensor whose elements come next in a file."""
    tensor = stored_dtypes.allocate(kind, shape)
    stored_dtypes.read_into(file, kind, tensor)
    return tensor


def read(file: typing.BinaryIO, size: int, metadata: dict[str, str] | None = None,
         reader: typing.Callable[..., Tensor] = read_tensor) -> dict[str, Tensor]:
    """Return the tensors in the next `size` bytes of a file, and add its metadata to a dict. Raises ValueError if the data is invalid."""
    length = int.from_bytes(file.read(8), "little")
    if length > size - 8:
        raise ValueError("its header would be longer than the file")
    if length > MAX_HEADER_BYTES:
        raise ValueError("its header is over 100 MB, the limit of the format")
    try:
        header = json.loads(file.read(length).decode(), object_pairs_hook=_object, parse_constant=_reject_constant)
    except RecursionError:
        raise ValueError("its header is nested too deeply") from None
    if not isinstance(header, dict):
        raise ValueError("its header is not a JSON object")
    stored = header.pop("__metadata__", None)
    if metadata is not None and isinstance(stored, dict):
        metadata.update(stored)
    first, data_size = file.tell(), size - 8 - length
    entries, tensors = {}, {}
    for name, entry in header.items():
        with _naming(name):
            if not is_valid_name(name):
                raise ValueError("its name is not valid Unicode")
            entries[name] = _described(entry, data_size)
    _check_ranges(((begin, count, name) for name, (_, _, begin, count) in entries.items()), data_size)
    for name, (kind, shape, begin, _) in entries.items():
        with _naming(name):
            file.seek(first + begin)
            tensors[name] = reader(file, kind, shape)
    file.seek(first + data_size)
    return tensors
