#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compresses a wheel again, in place, with libdeflate. Its optimal parser writes the same format as zlib in about 3.5 % fewer bytes.

usage: tools/recompress_wheel.py WHEEL

zipfile cannot store data that is already compressed, so this writes the records of PKWARE's APPNOTE.TXT, section 4.3, itself.
"""
import struct
import sys
import zipfile
from pathlib import Path

import deflate

LEVEL = 10  # the first with the optimal parser; higher levels gain under 0.1 %
VERSION = 20  # the ZIP version that introduced deflate
UTF8_NAMES = 1 << 11


def recompress(archive: zipfile.ZipFile) -> bytes:
    members, directory = bytearray(), bytearray()
    for info in archive.infolist():
        name, compressed = info.filename.encode(), deflate.deflate_compress(archive.read(info), LEVEL)
        year, month, day, hour, minute, second = info.date_time
        time, date = hour << 11 | minute << 5 | second // 2, (year - 1980) << 9 | month << 5 | day
        common = struct.pack("<5H3I2H", VERSION, UTF8_NAMES, zipfile.ZIP_DEFLATED, time, date, info.CRC, len(compressed), info.file_size,
                             len(name), 0)
        attributes = struct.pack("<3H2I", 0, 0, info.internal_attr, info.external_attr, len(members))
        directory += b"PK\1\2" + bytes([VERSION, info.create_system]) + common + attributes + name
        members += b"PK\3\4" + common + name + compressed
    count = len(archive.infolist())
    return bytes(members + directory + b"PK\5\6" + struct.pack("<4H2IH", 0, 0, count, count, len(directory), len(members), 0))


if __name__ == "__main__":
    if len(sys.argv) != 2 or not zipfile.is_zipfile(sys.argv[1]):
        sys.exit(__doc__)
    with zipfile.ZipFile(sys.argv[1]) as wheel:
        contents = recompress(wheel)
    Path(sys.argv[1]).write_bytes(contents)
