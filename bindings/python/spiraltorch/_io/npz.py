# SPDX-License-Identifier: AGPL-3.0-or-later
"""NumPy's .npz files: zip archives with a member NAME.npy for each array.

numpy.savez takes names as keywords, so it cannot write "file" or "allow_pickle", and numpy.load confuses "a.npy" with "a".
"""
from __future__ import annotations

import functools
import io
import re
import typing
import zipfile

from .._core.dtypes import numpy
from .._tensor.creation import tensor
from .._tensor.tensor import Tensor
from . import stored_dtypes, zip_writer

_SUFFIX = ".npy"


def is_valid_name(name: str) -> bool:
    """Whether a zip archive keeps this name unchanged. Its length in UTF-8 is a 16-bit field."""
    member = name + _SUFFIX
    return re.search("[\ud800-\udfff]", name) is None and zipfile.ZipInfo(member).filename == member and len(member.encode()) < 1 << 16


def _npy(tensor: Tensor) -> zip_writer.Parts:
    header, code = io.BytesIO(), numpy.dtype(tensor._kind).str
    numpy.lib.format.write_array_header_1_0(header, {"descr": code, "fortran_order": False, "shape": tensor._shape})
    yield header.getvalue()
    yield from stored_dtypes.bytes_of(tensor)


def content(tensors: typing.Mapping[str, Tensor]) -> zip_writer.Parts:
    """Yield the bytes of an .npz file with these tensors."""
    return zip_writer.archive((name + _SUFFIX, functools.partial(_npy, tensor)) for name, tensor in tensors.items())


def read(archive: zipfile.ZipFile) -> typing.Dict[str, Tensor]:
    """Return the arrays as tensors by name. Raises ValueError or BadZipFile if the archive is invalid."""
    if not all(member.endswith(_SUFFIX) for member in archive.namelist()):
        raise ValueError("it has no data.pkl, and not all of its members are .npy files")
    tensors = {}
    for member in archive.namelist():
        name = member.removesuffix(_SUFFIX)
        with archive.open(member) as file:
            try:
                array = numpy.lib.format.read_array(file, allow_pickle=False)
                tensors[name] = tensor(array, dtype=array.dtype if array.dtype.kind == "c" else None)
            except (TypeError, ValueError) as error:
                raise ValueError(f"array {name!r}: {error}") from None
    return tensors
