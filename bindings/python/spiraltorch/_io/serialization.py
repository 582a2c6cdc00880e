# SPDX-License-Identifier: AGPL-3.0-or-later
"""Saving and loading tensors and checkpoints: safetensors, PyTorch's .pt and .pth, and NumPy's .npz."""
from __future__ import annotations

import collections
import contextlib
import errno
import functools
import io
import os
import typing
import zipfile
import zlib

from .. import _engine
from .._core import placement, torch_mode
from .._core.exports import set_module
from .._tensor.fallback import map_tensors, to_device
from .._tensor.tensor import Tensor
from . import npz, safetensors, shards, torch_load, torch_save

_FORMATS = ("safetensors", "pt", "npz")
_NOT_GIVEN: typing.Any = object()


def _either(name: str, given: typing.Any, torch_name: str, torch_given: typing.Any) -> typing.Any:
    if (given is _NOT_GIVEN) == (torch_given is _NOT_GIVEN):
        raise TypeError(f"{name}: give it once; PyTorch calls it {torch_name}")
    return torch_given if given is _NOT_GIVEN else given


def _misfit(saved: typing.Any, format: str) -> typing.Optional[Exception]:
    """Return the error that explains why a .safetensors or .npz file cannot store `saved`, or None if it can."""
    if not isinstance(saved, dict) or not all(isinstance(each, Tensor) for each in saved.values()):
        return TypeError(f"save: expected a dict of tensors by name for an .{format} file, such as a state_dict; a .pt file takes more")
    for key in saved:
        if not isinstance(key, str):
            return TypeError(f"save: the key {key!r:.60} is not a string, as the names in an .{format} file are; use a .pt file")
        if not (npz if format == "npz" else safetensors).is_valid_name(key):
            return ValueError(f"save: a tensor in an .{format} file cannot have the name {key!r:.60}; rename it, or use a .pt file")
        if saved[key].is_meta:
            return TypeError(f"save: {key!r:.60} is on the meta device, and has no elements to store")
        if saved[key].dtype.name == ("bfloat16" if format == "npz" else "complex128"):
            return TypeError(f"save: {key!r:.60} has {saved[key].dtype}, which an .{format} file cannot store; use a .pt file")
    return None


def _format_for(saved: typing.Any, path: typing.Any) -> str:
    if hasattr(path, "write"):
        return "pt"
    ending = os.path.splitext(os.fsdecode(path))[1]
    if ending in (".npz", ".safetensors"):
        return ending[1:]
    return "pt" if _misfit(saved, "safetensors") or (torch_mode.torch_meaning and ending in (".pt", ".pth")) else "safetensors"


def save(tensors: typing.Any = _NOT_GIVEN, path: typing.Any = _NOT_GIVEN, *, format: typing.Optional[str] = None,
         obj: typing.Any = _NOT_GIVEN, f: typing.Any = _NOT_GIVEN, pickle_protocol: int = 2,
         _use_new_zipfile_serialization: bool = True, metadata: typing.Optional[typing.Mapping[str, str]] = None) -> None:
    """Save a ``state_dict`` or a whole checkpoint to a path, atomically, or to an open binary file.

    `tensors` is a dict of tensors by name. PyTorch's format also stores numbers, strings, and nested lists, tuples, sets and dicts. After
    ``as_torch()``, it stores anything that can be pickled, such as arrays and modules; ``load`` then needs ``weights_only=False``.

    The file is written piece by piece, so saving takes little memory. `metadata` is a dict of strings for the header of a safetensors file.

    `format` is "safetensors", "pt" or "npz". By default, the extensions .safetensors and .npz select their format. With any other
    extension, a dict of tensors is saved as safetensors if its keys are valid there. Other objects, and anything written to an open file,
    use PyTorch's format. After ``as_torch()``, the extensions .pt and .pth always select PyTorch's format.

    If ``load`` could not return equal keys and values, TypeError or ValueError is raised before anything is written. NumPy scalars load as
    Python numbers, and a frozenset as a set. Subclasses of containers, strings and numbers load as their base types.

    `obj` and `f` are PyTorch's names for `tensors` and `path`. `pickle_protocol` applies only to the objects that need Python's
    pickler. The format is always PyTorch's current one.
    """
    tensors, path = _either("tensors", tensors, "obj", obj), _either("path", path, "f", f)
    if isinstance(tensors, typing.Mapping) and not isinstance(tensors, dict):
        tensors = dict(tensors)
    format = _format_for(tensors, path) if format is None else format
    if format not in _FORMATS:
        raise ValueError(f"format: {format!r}; expected one of {', '.join(map(repr, _FORMATS))}")
    if format != "pt" and (error := _misfit(tensors, format)):
        raise error
    if metadata is not None and format != "safetensors":
        raise ValueError(f"metadata: only a .safetensors file has a place for it, but the format is {format!r}")
    if metadata is not None and not all(isinstance(text, str) for item in metadata.items() for text in item):
        raise TypeError("metadata: its keys and values must be strings")
    parts = torch_save.content(tensors, pickle_protocol) if format == "pt" else npz.content(tensors) if format == "npz" else \
        safetensors.content(tensors, metadata)
    if not hasattr(path, "write"):
        _engine.write_file(path, parts)
        return
    for part in parts:
        left = memoryview(part)
        while len(left):  # a file without a buffer may take a part
            written = path.write(left)
            left = left[len(left) if written is None else written:]


def _read_zip(file: typing.BinaryIO, size: int, is_trusted: bool) -> typing.Any:
    try:
        with zipfile.ZipFile(file) as archive:
            for name, count in collections.Counter(archive.namelist()).items():
                if count > 1:
                    raise ValueError(f"it has the name {name!r:.100} twice")
            return npz.read(archive) if torch_load.pickle_of(archive) is None else torch_load.read_archive(archive, size, is_trusted)
    except (zipfile.BadZipFile, zlib.error, EOFError, NotImplementedError, OverflowError) as mistake:
        raise ValueError(f"it is truncated or damaged: {mistake}") from None
    except OSError as mistake:
        if mistake.errno != errno.EINVAL:  # EINVAL: a seek to a negative offset
            raise
        raise ValueError("it is truncated or damaged") from None


def _read_shards(file: typing.BinaryIO, size: int, name: str, is_trusted: bool, metadata: typing.Dict[str, typing.Any]) -> typing.Any:
    def load_shard(shard: str) -> typing.Any:
        if not os.path.isfile(name):
            raise ValueError("its shards cannot be found from an open file; give its path")
        with open(os.path.join(os.path.dirname(name), shard), "rb") as opened:
            return _read(opened, shard, is_trusted, {}, is_shard=True)

    tensors, stored = shards.read(file.read(size), load_shard)
    metadata.update(stored)
    return tensors


def _read(file: typing.BinaryIO, name: str, is_trusted: bool, metadata: typing.Dict[str, typing.Any], is_shard: bool = False) -> typing.Any:
    if not file.seekable():
        file = io.BytesIO(file.read())
    first = file.tell()
    head = file.read(262)  # which reaches the mark of a tar archive
    size = file.seek(0, os.SEEK_END) - first
    file.seek(first)
    read_safetensors = functools.partial(safetensors.read, metadata=metadata)
    read: typing.Callable[[typing.BinaryIO, int], typing.Any]
    if head.lstrip().startswith(b"{") and b"\0" not in head[:8] and not is_shard:
        what, read = "index of shards", functools.partial(_read_shards, name=name, is_trusted=is_trusted, metadata=metadata)
    elif head[8:9] == b"{":  # the header of a .safetensors file, whose length may look like anything
        what, read = ".safetensors file", read_safetensors
    elif head.startswith(b"version https://git-lfs"):
        raise ValueError(f"{name}: is a Git LFS pointer, not the file itself; run git lfs pull")
    elif head[257:] == b"ustar" and not head.startswith(b"PK\x03\x04"):
        raise ValueError(f"{name}: is a tar archive; unpack it, or if an early PyTorch wrote it, save it again with a later version")
    elif head.startswith(b"\x80"):
        what, read = "PyTorch file", functools.partial(torch_load.read_pickles, is_trusted=is_trusted)
    elif head.startswith(b"PK") or name.endswith(".npz"):
        what, read = ".npz archive" if name.endswith(".npz") else "PyTorch file", functools.partial(_read_zip, is_trusted=is_trusted)
    else:
        what, read = ".safetensors file", read_safetensors
    try:
        return read(file, size)
    except ValueError as mistake:
        raise ValueError(f"{name}: is not a readable {what}: {mistake}") from None


def _move(gpu: str, x: Tensor) -> Tensor:
    if gpu == "meta":
        result = x._to_meta().requires_grad_(x.requires_grad)
        result._is_parameter = x._is_parameter
        return result
    x.data = to_device(x.data, gpu)
    return x


def load(path: typing.Any = _NOT_GIVEN, map_location: typing.Any = None, *, f: typing.Any = _NOT_GIVEN,
         weights_only: typing.Optional[bool] = None, mmap: typing.Optional[bool] = None, return_metadata: bool = False) -> typing.Any:
    """Load a file from ``save`` or ``torch.save``, or any .safetensors or .npz file. The format is detected from the content.

    `path` can also be an open binary file, or the index of a sharded checkpoint, such as model.safetensors.index.json. `f` is PyTorch's
    name for it. float8 becomes float32. Without ``as_torch()``, so do float16 and bfloat16, and all integer types become int64.

    Only tensors, numbers, strings and plain containers are loaded from PyTorch's format, and no code in the file is run. There are two
    exceptions. ``serialization.add_safe_globals`` allows single classes. ``weights_only=False`` after ``as_torch()`` loads any object, and
    runs whatever code the file names. `mmap` is ignored.

    With `return_metadata`, the result is a pair. Its second item is the metadata of a safetensors file or an index, or else an empty dict.

    Files do not record devices, so tensors are loaded on the CPU. `map_location` moves them: it is a device, or a dict whose entry for
    "cpu" is one. A function in its place is not called.

    Raises ValueError if the file is invalid, or if `map_location` names an unknown device.
    """
    path = _either("path", path, "f", f)
    places = map_location if isinstance(map_location, dict) else {"cpu": None if callable(map_location) else map_location}
    gpu = {name: placement.resolve(each, "map_location") for name, each in places.items()}.get("cpu")
    if isinstance(path, io.TextIOBase):
        raise TypeError('path: is a file opened in text mode; open it with "rb"')
    is_open = hasattr(path, "read")
    metadata: typing.Dict[str, typing.Any] = {}
    with contextlib.nullcontext(path) if is_open else open(os.fspath(path), "rb") as file:
        name = str(getattr(path, "name", "the open file")) if is_open else os.fsdecode(path)
        loaded = _read(file, name, weights_only is False and torch_mode.torch_meaning, metadata)
    if gpu is not None:
        loaded = loaded.to(placement.name_of(gpu)) if hasattr(loaded, "state_dict") else map_tensors(functools.partial(_move, gpu), loaded)
    return (loaded, metadata) if return_metadata else loaded


set_module("spiraltorch", save, load)
