# SPDX-License-Identifier: AGPL-3.0-or-later
"""A small zip archive cannot expand without limit, in Python's reader or in C's, and honest archives still load."""
import bz2
import ctypes
import io
import json
import os
import pickle
import random
import struct
import tracemalloc
import zipfile
import zlib

import numpy
import pytest
from project_paths import BUILD

import spiraltorch as st
from spiraltorch._io import expansion

STORED, DEFLATE, BZIP2, LZMA = zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA
ZSTANDARD = pytest.param(93, marks=pytest.mark.skipif(not hasattr(zipfile, "ZIP_ZSTANDARD"), reason="Zstandard needs Python 3.14"))
METHODS = pytest.mark.parametrize("method", [STORED, DEFLATE, BZIP2, LZMA, ZSTANDARD], ids=["stored", "deflate", "bzip2", "lzma", "zstd"])


def npy_header(shape, code="i1"):
    file = io.BytesIO()
    numpy.lib.format.write_array_header_1_0(file, {"descr": code, "fortran_order": False, "shape": shape})
    return file.getvalue()


def zeros(count):
    return npy_header((count,)) + bytes(count)


def zipped(method, members, **declared):
    """An archive whose central directory has the `declared` attributes for each member."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", method) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
            for attribute, value in declared.items():
                setattr(archive.getinfo(name), attribute, value)
    return file.getvalue()


def peak_of_rejecting(content, words):
    """The peak of traced memory, which includes NumPy's arrays, while a file is rejected."""
    st.load(io.BytesIO(zipped(STORED, {"a.npy": zeros(1)})))  # for the imports
    tracemalloc.start()
    try:
        with pytest.raises(ValueError, match=words):
            st.load(io.BytesIO(content))
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def error_of_c(path):
    """The message of st_model_load, or None if it succeeds."""
    library, model = ctypes.CDLL(str(BUILD / "libspiraltorch.so")), ctypes.c_void_p()
    library.st_last_message.restype = ctypes.c_char_p
    assert library.st_model_create(None, ctypes.c_uint64(1), ctypes.byref(model)) == 0
    message = library.st_last_message().decode() if library.st_model_load(model, os.fsencode(path)) else None
    library.st_model_destroy(model)
    return message


@pytest.fixture
def small_allowance(monkeypatch):
    monkeypatch.setattr(expansion, "ALLOWANCE", 100_000)


@METHODS
def test_honest_archives_load(method):
    arrays = {"a": numpy.arange(3000.0).reshape(30, 100).T, "b": numpy.arange(4, dtype=">i2"), "c": numpy.array(True), "d": numpy.ones(0)}
    members = {}
    for (name, array), version in zip(arrays.items(), [(1, 0), (2, 0), (3, 0), (1, 0)], strict=True):
        numpy.lib.format.write_array(file := io.BytesIO(), array, version)
        members[f"{name}.npy"] = file.getvalue()
    loaded = st.load(io.BytesIO(zipped(method, members)))
    assert [(name, x.tolist()) for name, x in loaded.items()] == [(name, x.tolist()) for name, x in arrays.items()]
    with pytest.raises(ValueError, match="damaged"):
        st.load(io.BytesIO(zipped(method, members, CRC=1)))


def test_zeros_from_savez_compressed_load(tmp_path):
    count = 3 * expansion.ALLOWANCE
    numpy.savez_compressed(tmp_path / "zeros.npz", mask=numpy.zeros(count, bool))
    assert count > 1000 * (tmp_path / "zeros.npz").stat().st_size
    assert st.load(tmp_path / "zeros.npz")["mask"].shape == (count,) and error_of_c(tmp_path / "zeros.npz") is None


def test_the_default_limit():
    assert peak_of_rejecting(zipped(BZIP2, {"a.npy": zeros(17_000_000)}), "64 times its size") < 1e6


@pytest.mark.parametrize("method", [BZIP2, LZMA, ZSTANDARD], ids=["bzip2", "lzma", "zstd"])
def test_the_limit_is_for_all_members_together(method, small_allowance):
    assert len(st.load(io.BytesIO(zipped(method, {"a.npy": zeros(90_000)})))["a"]) == 90_000
    assert peak_of_rejecting(zipped(method, {f"{number}.npy": zeros(90_000) for number in range(5)}), "64 times its size") < 80_000


def test_the_limit_is_for_all_shards_together(small_allowance, tmp_path):
    for name in "ab":
        (tmp_path / name).write_bytes(zipped(BZIP2, {f"{name}.npy": zeros(90_000)}))
    (tmp_path / "index.json").write_text(json.dumps({"weight_map": {"a": "a", "b": "b"}}))
    with pytest.raises(ValueError, match="64 times its size"):
        st.load(tmp_path / "index.json")


@pytest.mark.parametrize("method", [DEFLATE, BZIP2, LZMA, ZSTANDARD], ids=["deflate", "bzip2", "lzma", "zstd"])
@pytest.mark.parametrize("name", ["a.npy", "a/data.pkl"])
def test_no_more_is_decompressed_than_is_declared(method, name):
    assert peak_of_rejecting(zipped(method, {name: zeros(100) + bytes(4_000_000)}, file_size=228), "damaged") < 1e6


@METHODS
@pytest.mark.parametrize("declared", [{}, {"file_size": 1 << 41}, {"file_size": 1 << 41, "compress_size": 1 << 41}], ids=len)
def test_headers_that_declare_too_much(method, declared, tmp_path):
    content = zipped(method, {"a.npy": npy_header((1 << 40,))}, **declared)
    assert peak_of_rejecting(content, "too few|cannot hold|overlaps|times its size") < 1e6
    (tmp_path / "x.npz").write_bytes(content)
    assert "x.npz" in error_of_c(tmp_path / "x.npz")


@pytest.mark.parametrize("member, words", [
    (b"\x93NUMPY\2\0" + struct.pack("<I", 4_000_000) + b" " * 4_000_000, "header of 4000000 bytes"),
    (npy_header((1 << 60,), "V0"), "not numbers"), (npy_header((-1, -4)) + bytes(4), "shape"),
    (b"\x93NUMPY\1\0\4\0{'a(", "header"), (b"\x93NUMPY\4\0", "version")], ids=lambda each: each if isinstance(each, str) else "")
def test_invalid_npy_headers(member, words):
    assert peak_of_rejecting(zipped(DEFLATE, {"a.npy": member}), words) < 1e6


def test_a_compressed_pickle_is_limited():
    assert st.load(io.BytesIO(zipped(DEFLATE, {"a/data.pkl": pickle.dumps([0] * 5000, 2)}))) == [0] * 5000
    assert peak_of_rejecting(zipped(DEFLATE, {"a/data.pkl": b"(" + b"]" * 4_000_000 + b"t."}), "pickle would expand") < 1e6


@pytest.mark.parametrize(
    "start, repeated",
    [
        pytest.param(b"", b"\x8f", id="sets"),
        pytest.param(b"", b"(", id="marks"),
        pytest.param(b"N", b"\x94", id="memo"),
        pytest.param(b"N", b"\x85", id="nested tuples"),
        pytest.param(b"", b"\x8f(" + b"".join(b"K%c" % each for each in range(20)) + b"\x90", id="filled sets"),
        pytest.param(
            b"ctorch._utils\n_rebuild_tensor\nq\0((Vstorage\nctorch\nByteStorage\nV0\nVcpu\nK\1tQK\0))tq\1", b"h\0h\1R", id="tensors"
        ),
    ],
)
def test_the_objects_of_a_pickle_are_limited(monkeypatch, start, repeated):
    monkeypatch.setattr(expansion, "ALLOWANCE", 1 << 17)
    count = 1000 if b"tensor" in start else min(20_000, 40_000 // len(repeated))  # so few tensors fit, but for the engine's records
    program = b"\x80\4" + start + repeated * count + b"."
    assert peak_of_rejecting(zipped(DEFLATE, {"a/data.pkl": program, "a/data/0": b"\0"}), "objects would take") < 1.2e6


@pytest.mark.parametrize("method, protocol", [(zipfile.ZIP_STORED, 2), (zipfile.ZIP_STORED, 4), (DEFLATE, 2), (DEFLATE, 4)])
def test_ordinary_objects_need_no_allowance(monkeypatch, method, protocol):
    monkeypatch.setattr(expansion, "ALLOWANCE", 0)
    history = [{"step": step, "lr": 0.1, "tags": set(), "scores": [], "is_best": False} for step in range(1000)]
    assert st.load(io.BytesIO(zipped(method, {"a/data.pkl": pickle.dumps(history, protocol)}))) == history


def test_a_compressed_npz_array_may_be_widened():
    file = io.BytesIO()
    numpy.savez_compressed(file, a=numpy.zeros(1 << 20, "uint16"))
    assert st.load(io.BytesIO(file.getvalue()))["a"].nbytes == 4 * (2 << 20)


def overlapping(count):
    """An archive in which the extra field of each local header covers the later headers, so that all members have the same bytes."""
    content = zeros(1_000_000)
    packed, headers, directory = zlib.compress(content)[2:-4], b"", b""
    for number in range(count):
        name = f"{number:03}.npy".encode()
        common = struct.pack("<5H3IH", 20, 0, DEFLATE, 0, 0x21, zlib.crc32(content), len(packed), len(content), len(name))
        directory += b"PK\1\2\x14\0" + common + struct.pack("<4H2I", 0, 0, 0, 0, 0, len(headers)) + name
        headers += b"PK\3\4" + common + struct.pack("<H", (count - 1 - number) * (30 + len(name))) + name
    return headers + packed + directory + struct.pack("<4s4H2IH", b"PK\5\6", 0, 0, count, count, len(directory), len(headers + packed), 0)


def test_overlapping_members(tmp_path):
    for count in (1, 20):
        (tmp_path / f"{count}.npz").write_bytes(overlapping(count))
    assert list(st.load(tmp_path / "1.npz")) == ["000"] and error_of_c(tmp_path / "1.npz") is None
    assert peak_of_rejecting(overlapping(20), "overlaps") < 500_000 and "overlaps" in error_of_c(tmp_path / "20.npz")


def test_streams_after_the_first_are_not_decompressed():
    member = zeros(10)
    content = zipped(STORED, {"a.npy": bz2.compress(member) + bz2.compress(bytes(1_000_000)) * 100},
                     compress_type=BZIP2, file_size=len(member), CRC=zlib.crc32(member) ^ 1)
    assert peak_of_rejecting(content, "checksum") < 1e6


@METHODS
def test_altered_archives_give_the_array_or_a_value_error(method):
    whole, draw, errors = zipped(method, {"a.npy": npy_header((50,)) + bytes(range(50))}), random.Random(1), 0
    for _ in range(150):
        altered = bytearray(whole)
        altered[draw.randrange(len(whole))] ^= draw.randrange(1, 256)
        try:
            assert [x.tolist() for x in st.load(io.BytesIO(altered)).values()] in ([list(range(50))], [])
        except ValueError:
            errors += 1
    assert errors > 75
