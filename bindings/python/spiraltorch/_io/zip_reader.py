# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads the members of a zip archive in memory that their declared sizes bound (see PKWARE's APPNOTE.TXT, 4.3 and 5.8).

``check_layout`` makes the central directory trustworthy: members do not overlap, and none declares more than its bytes can hold. Callers
can then limit the declared sizes before anything is decompressed, and ``open_member`` never decompresses more than was declared.
"""
from __future__ import annotations

import collections
import contextlib
import copy
import importlib
import io
import struct
import typing
import zipfile
import zlib

_MAX_RATIOS = {zipfile.ZIP_STORED: 1, zipfile.ZIP_DEFLATED: 1032}  # in deflate, a match of 258 bytes takes at least 2 bits
_LOCAL_HEADER_BYTES = 30
_ENCRYPTED = 0x41  # flag bits
_Stream = tuple[io.BufferedIOBase, type[Exception]]  # decompressed bytes, and the error for damaged ones


def check_layout(archive: zipfile.ZipFile) -> None:
    """Raise ValueError if a name occurs twice, members overlap, or a declared size is impossible."""
    for name, count in collections.Counter(archive.namelist()).items():
        if count > 1:
            raise ValueError(f"it has the name {name!r:.100} twice")
    end = archive.start_dir
    for entry in sorted(archive.infolist(), key=lambda entry: entry.header_offset, reverse=True):
        if entry.header_offset + _LOCAL_HEADER_BYTES + entry.compress_size > end:
            raise ValueError(f"{entry.filename!r:.100} overlaps what follows it in the archive")
        end = entry.header_offset
        ratio = _MAX_RATIOS.get(entry.compress_type)
        if ratio is not None and entry.file_size > ratio * entry.compress_size:
            raise ValueError(f"{entry.filename!r:.100} declares {entry.file_size} bytes, which its {entry.compress_size} cannot hold")


def _lzma_stream(compressed: typing.IO[bytes], size: int) -> _Stream:
    import lzma  # optional in builds of Python

    header = compressed.read(9)
    if len(header) < 9 or header[2:4] != b"\5\0":
        raise zlib.error("its LZMA header is invalid")
    packed, dictionary = struct.unpack("<BI", header[4:])  # packed is (pb * 5 + lp) * 9 + lc
    options = {"id": lzma.FILTER_LZMA1, "lc": packed % 9, "lp": packed // 9 % 5, "pb": packed // 45, "dict_size": min(dictionary, size)}
    try:
        return lzma.LZMAFile(compressed, format=lzma.FORMAT_RAW, filters=[options]), lzma.LZMAError
    except lzma.LZMAError as error:
        raise zlib.error(str(error)) from None


def _bzip2_stream(compressed: typing.IO[bytes], size: int) -> _Stream:
    import bz2  # optional in builds of Python

    return bz2.BZ2File(compressed), OSError


def _zstandard_stream(compressed: typing.IO[bytes], size: int) -> _Stream:
    zstd = importlib.import_module("compression.zstd")  # optional, and new in Python 3.14
    return zstd.ZstdFile(compressed), zstd.ZstdError


_STREAMS = {zipfile.ZIP_BZIP2: _bzip2_stream, zipfile.ZIP_LZMA: _lzma_stream}
if hasattr(zipfile, "ZIP_ZSTANDARD"):
    _STREAMS[zipfile.ZIP_ZSTANDARD] = _zstandard_stream


class _BoundedMember(io.RawIOBase):
    """A bzip2, LZMA or Zstandard member. zipfile decompresses each block of these whole, and a block of 4 KB may hold gigabytes."""

    def __init__(self, compressed: typing.IO[bytes], entry: zipfile.ZipInfo) -> None:
        self._stream, self._error = _STREAMS[entry.compress_type](compressed, entry.file_size)
        self._entry, self._position, self._checksum = entry, 0, 0

    def tell(self) -> int:
        return self._position

    def readinto(self, buffer: typing.Any) -> int:
        try:
            data = self._stream.read(min(len(buffer), self._entry.file_size - self._position))
        except self._error as error:
            raise zlib.error(str(error)) from None
        self._position, self._checksum = self._position + len(data), zlib.crc32(data, self._checksum)
        if self._position == self._entry.file_size and self._checksum != getattr(self._entry, "CRC", self._checksum):
            raise zlib.error("its checksum does not match")
        buffer[:len(data)] = data
        return len(data)


@contextlib.contextmanager
def open_member(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> typing.Iterator[typing.IO[bytes]]:
    """Yield an open member, whose checksum is verified when its end is read. Always pass a size to its ``read``.

    Raises ValueError if the member is encrypted or damaged, or if its compression method is not supported.
    """
    if entry.compress_type not in (*_MAX_RATIOS, *_STREAMS) or entry.flag_bits & _ENCRYPTED:
        raise ValueError(f"{entry.filename!r:.100} is encrypted, or compressed with a method that this Python does not support")
    try:
        if entry.compress_type in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
            with archive.open(entry) as file:
                yield file
            return
        raw = copy.copy(entry)
        raw.compress_type, raw.file_size = zipfile.ZIP_STORED, entry.compress_size
        if hasattr(raw, "CRC"):  # it is that of the decompressed bytes
            del raw.CRC
        with archive.open(raw) as compressed, _BoundedMember(compressed, entry) as member:
            yield typing.cast(typing.IO[bytes], member)
    except (zlib.error, EOFError) as error:
        raise ValueError(f"{entry.filename!r:.100} is damaged: {error}") from None
