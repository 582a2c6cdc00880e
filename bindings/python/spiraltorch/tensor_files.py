# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors and checkpoints in files: .safetensors, which other libraries read, too, PyTorch's .pt and .pth, and NumPy's .npz."""
from __future__ import annotations

import contextlib
import errno
import io
import os
import typing
import zipfile
import zlib

from . import _engine, meaning
from .elements import numpy
from .files import pt_reading, pt_writing, safetensors
from .tensors import Tensor, _wrap

_FORMATS = ("safetensors", "pt", "npz")
_NOT_GIVEN: typing.Any = object()


def _either(name: str, given: typing.Any, torch_name: str, torch_given: typing.Any) -> typing.Any:
    if (given is _NOT_GIVEN) == (torch_given is _NOT_GIVEN):
        raise TypeError(f"{name}: give it once; PyTorch calls it {torch_name}")
    return torch_given if given is _NOT_GIVEN else given


def _format_for(are_tensors: bool, path: typing.Any) -> str:
    if hasattr(path, "write"):
        return "pt"
    ending = os.path.splitext(os.fsdecode(path))[1]
    if ending in (".npz", ".safetensors"):
        return ending[1:]
    return "safetensors" if are_tensors and not (meaning.torch_meaning and ending in (".pt", ".pth")) else "pt"


def _npz_content(tensors: typing.Mapping[str, Tensor]) -> bytes:
    archive = io.BytesIO()
    numpy.savez(archive, **{name: each.numpy() for name, each in tensors.items()})
    return archive.getvalue()


def save(tensors: typing.Any = _NOT_GIVEN, path: typing.Any = _NOT_GIVEN, *, format: typing.Optional[str] = None,
         obj: typing.Any = _NOT_GIVEN, f: typing.Any = _NOT_GIVEN, pickle_protocol: int = 2,
         _use_new_zipfile_serialization: bool = True) -> None:
    """Writes a state_dict or a whole checkpoint to a path, whole or not at all, or to an open file.

    tensors: a dict of tensors by name; for PyTorch's format also numbers, texts, and lists, tuples and dicts of them all. TypeError names
        anything else.
    format: "safetensors", "pt" or "npz". Without it a dict of tensors becomes a .safetensors file under any name but .npz; all else, and
        what goes to an open file, gets PyTorch's format. After as_torch() so does everything that is called .pt or .pth.
    obj, f: PyTorch's names of the first two. Its other options change nothing.
    """
    tensors, path = _either("tensors", tensors, "obj", obj), _either("path", path, "f", f)
    are_tensors = isinstance(tensors, typing.Mapping) and all(isinstance(each, Tensor) for each in tensors.values())
    format = _format_for(are_tensors, path) if format is None else format
    if format not in _FORMATS:
        raise ValueError(f"format: {format!r}; it is one of {', '.join(map(repr, _FORMATS))}")
    if format != "pt" and not are_tensors:
        raise TypeError(f"save: expected a dict of tensors by name for an .{format} file, such as a state_dict; a .pt file takes more")
    if are_tensors and not isinstance(tensors, dict):
        tensors = dict(tensors)
    content = {"safetensors": safetensors.content, "pt": pt_writing.content, "npz": _npz_content}[format](tensors)
    if hasattr(path, "write"):
        left = memoryview(content)
        while len(left):  # a file without a buffer may take a part
            written = path.write(left)
            left = left[len(left) if written is None else written:]
    else:
        _engine.write_file(path, content)


def _read_npz(file: typing.BinaryIO) -> typing.Dict[str, Tensor]:
    loaded = {}
    with numpy.load(file, allow_pickle=False) as archive:
        for name in archive.files:
            try:
                loaded[name] = _wrap(archive[name])
            except TypeError as mistake:
                raise ValueError(f"array {name!r}: {mistake}") from None
    return loaded


def _read_zip(file: typing.BinaryIO, size: int) -> typing.Any:
    first = file.tell()
    try:
        with zipfile.ZipFile(file) as archive:
            if pt_reading.pickle_of(archive) is not None:
                return pt_reading.read_archive(archive, size)
            if not all(name.endswith(".npy") for name in archive.namelist()):
                raise ValueError("it has neither data.pkl nor .npy files alone")
        file.seek(first)
        return _read_npz(file)
    except (zipfile.BadZipFile, zlib.error, EOFError, NotImplementedError, OverflowError) as mistake:
        raise ValueError(f"it is cut off or damaged: {mistake}") from None
    except OSError as mistake:
        if mistake.errno != errno.EINVAL:  # a place before the file's first byte
            raise
        raise ValueError("it is cut off or damaged") from None


def _read(file: typing.BinaryIO, name: str) -> typing.Any:
    if not file.seekable():
        file = io.BytesIO(file.read())
    first = file.tell()
    head = file.read(262)  # which reaches the mark of a tar archive
    size = file.seek(0, os.SEEK_END) - first
    file.seek(first)
    if head[8:9] == b"{":  # the header of a .safetensors file, whose length may look like anything
        what, read = ".safetensors file", safetensors.read
    elif head.startswith(b"version https://git-lfs"):
        raise ValueError(f"{name}: is a pointer of Git LFS, and not the file itself; run git lfs pull")
    elif head[257:] == b"ustar":
        raise ValueError(f"{name}: is a tar archive; unpack it, or where an early PyTorch wrote it, save it again with a later one")
    elif head.startswith(b"\x80"):
        what, read = "file of PyTorch", pt_reading.read_pickles
    elif head.startswith(b"PK") or name.endswith(".npz"):
        what, read = ".npz archive" if name.endswith(".npz") else "file of PyTorch", _read_zip
    else:
        what, read = ".safetensors file", safetensors.read
    try:
        return read(file, size)
    except ValueError as mistake:
        raise ValueError(f"{name}: is no {what} that can be read here: {mistake}") from None


def load(path: typing.Any = _NOT_GIVEN, map_location: typing.Any = None, *, f: typing.Any = _NOT_GIVEN,
         weights_only: typing.Optional[bool] = None, mmap: typing.Optional[bool] = None) -> typing.Any:
    """What save or torch.save wrote, or the tensors of any .safetensors file or .npz archive by name. The content tells which it is.

    Nothing in a file is run, whatever weights_only says: of PyTorch's format tensors, numbers, texts and plain containers are read.
    Tensors lie on the CPU; float16 and bfloat16 become float32, integers int64. ValueError names the file and what is wrong with it.

    path: also an open file. PyTorch calls it f.
    map_location: nothing, or what means the CPU.
    """
    path = _either("path", path, "f", f)
    for place in map_location.values() if isinstance(map_location, dict) else [map_location]:
        if place is not None and not callable(place) and str(place).partition(":")[0] != "cpu":
            raise ValueError(f"map_location: {place!r}; tensors lie on the CPU")
    if isinstance(path, io.TextIOBase):
        raise TypeError('path: is a file that is open for text; open it with "rb"')
    is_open = hasattr(path, "read")
    with contextlib.nullcontext(path) if is_open else open(os.fspath(path), "rb") as file:
        return _read(file, str(getattr(path, "name", "the open file")) if is_open else os.fsdecode(path))
