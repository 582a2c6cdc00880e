# SPDX-License-Identifier: AGPL-3.0-or-later
"""Inputs as people have them: compressed, in archives, in UTF-16; damaged ones; and files of other kinds, which are named."""
import bz2
import gzip
import io
import lzma
import shutil
import sqlite3
import subprocess
import zipfile
import zlib

import numpy as np
import pytest

from cli_program import SANITIZER, answer, error, run

TABLE = "name,score\nann,7\nbob,9\ncéd,8\n"
BEST = "0\t0\tbob\t9\n0\t1\tcéd\t8\n"
BY_SCORE = ["-k", 2, "--column", "score", "--show", "name"]
ARRAY = np.random.default_rng(3).normal(size=(40, 3000)).astype("f4")

needs_libraries = pytest.mark.skipif(answer("version")["features"]["gzip"] == "no", reason="this build cannot decompress files")
pytestmark = needs_libraries


def pack(name, data):
    if name == "gz":
        return gzip.compress(data)
    done = subprocess.run(["zstd", "-q", "-c"], input=data, capture_output=True, check=True)
    return done.stdout


def npy(array):
    file = io.BytesIO()
    np.save(file, array)
    return file.getvalue()


PACKERS = ["gz", pytest.param("zst", marks=pytest.mark.skipif(shutil.which("zstd") is None, reason="zstd is not installed"))]


@pytest.mark.parametrize("packer", PACKERS)
@pytest.mark.parametrize("name", ["in.csv", "in"])
def test_packed_text(tmp_path, packer, name):
    """By its bytes, and not by its name; from a pipe too."""
    data = pack(packer, TABLE.encode())
    (tmp_path / name).write_bytes(data)
    assert run("topk", *BY_SCORE, tmp_path / name, check=0).out == BEST
    assert run("topk", *BY_SCORE, "-", input=data, check=0).out == BEST


@pytest.mark.parametrize("packer", PACKERS)
def test_packed_text_is_read_again(tmp_path, packer):
    """midk reads a file several times, of more bytes than any buffer has."""
    values = np.random.default_rng(1).permutation(300_000)
    (tmp_path / "in").write_bytes(pack(packer, "\n".join(map(str, values)).encode()))
    found = [line.split("\t") for line in run("midk", "-k", 3, tmp_path / "in", check=0).out.splitlines()]
    assert [int(line[3]) for line in found] == [149_998, 149_999, 150_000]
    assert all(values[int(line[2])] == int(line[3]) for line in found)


@pytest.mark.parametrize("packer", PACKERS)
def test_packed_arrays(tmp_path, packer):
    (tmp_path / "plain.npy").write_bytes(npy(ARRAY))
    data = pack(packer, npy(ARRAY))
    (tmp_path / "in.npy.x").write_bytes(data)
    for options in (["-k", 4], ["-k", 4, "--axis", 0]):
        wanted = run("topk", *options, tmp_path / "plain.npy", check=0).out
        assert run("topk", *options, tmp_path / "in.npy.x", check=0).out == wanted
        assert run("topk", "--format", "npy", *options, "-", input=data, check=0).out == wanted
    if packer == "gz":  # shows its first bytes early
        assert run("topk", "-k", 4, "--axis", 0, "-", input=data, check=0).out == wanted


def test_several_files_in_one_gz(tmp_path):
    """As logs are joined with cat, in pieces that part a line; and with the zeros that a tape leaves."""
    data = TABLE.encode()
    (tmp_path / "in").write_bytes(gzip.compress(data[:13]) + gzip.compress(data[13:]) + bytes(3000))
    assert run("topk", *BY_SCORE, tmp_path / "in", check=0).out == BEST


def test_damaged_gz_is_no_data(tmp_path):
    whole = gzip.compress("\n".join(map(str, range(100_000))).encode())
    file = tmp_path / "in.gz"
    for cut in (1, 4, 9, 1000, len(whole) - 20):
        file.write_bytes(whole[:-cut])
        assert "truncated" in error("topk", "-k", 1, file, status=1)
    for at in (len(whole) - 5, len(whole) // 2):
        file.write_bytes(whole[:at] + bytes([whole[at] ^ 255]) + whole[at + 1:])
        said = error("topk", "-k", 1, file, status=1)
        assert "in.gz" in said and "damaged" in said
    file.write_bytes(whole + b"more")
    assert "damaged" in error("topk", "-k", 1, file, status=1)


def test_damaged_packed_arrays_are_no_data(tmp_path):
    """Their sum stands behind the last element."""
    whole = gzip.compress(npy(ARRAY))
    (tmp_path / "in").write_bytes(whole[:-5] + bytes([whole[-5] ^ 1]) + whole[-4:])
    assert "damaged" in error("topk", "-k", 1, tmp_path / "in", status=1)
    (tmp_path / "in").write_bytes(whole[:-1])
    assert "truncated" in error("topk", "-k", 1, tmp_path / "in", status=1)


@pytest.mark.skipif(SANITIZER is not None, reason="a sanitizer distorts memory use")
def test_a_bomb_takes_no_memory(tmp_path):
    """200 MB of one line after another, out of 200 kB."""
    packer = zlib.compressobj(9, zlib.DEFLATED, 31)
    block = b"1\n" * 500_000
    (tmp_path / "in.gz").write_bytes(b"".join(packer.compress(block) for _ in range(200)) + packer.flush())
    done = run("topk", "-k", 1, tmp_path / "in.gz", check=0, preexec_fn=limit_memory)
    assert done.out == "0\t0\t0\t1\n"


def limit_memory():
    import resource
    resource.setrlimit(resource.RLIMIT_DATA, (150 << 20, 150 << 20))


@pytest.mark.parametrize("code", ["utf-16-le", "utf-16-be"])
def test_utf16(tmp_path, code):
    """It needs its byte-order mark. What comes out is UTF-8, characters beyond 16 bits too."""
    text = TABLE.replace("bob", "b\N{PILE OF POO}b").replace("\n", "\r\n")
    assert "UTF-16 without a byte-order mark" in error("topk", *BY_SCORE, "-", input=text.encode(code), status=1)
    data = ("\ufeff" + text).encode(code)
    (tmp_path / "in.csv").write_bytes(data)
    wanted = BEST.replace("bob", "b\N{PILE OF POO}b")
    assert run("topk", *BY_SCORE, tmp_path / "in.csv", check=0).out == wanted
    assert run("topk", *BY_SCORE, "-", input=data, check=0).out == wanted
    assert run("topk", *BY_SCORE, "-", input=gzip.compress(data), check=0).out == wanted


def test_utf16_is_read_again(tmp_path):
    """Across the blocks that it is turned in."""
    values = np.random.default_rng(2).permutation(200_000)
    (tmp_path / "in").write_bytes("\n".join(f"é{value},{value}" for value in values).encode("utf-16"))
    found = run("midk", "-k", 1, "--column", 2, "--show", 1, tmp_path / "in", check=0).out
    assert found == "0\t0\té99999\t99999\n"


def test_utf16_that_is_cut(tmp_path):
    data = TABLE.replace("céd,8\n", "céd,\N{PILE OF POO}").encode("utf-16")
    for cut in (1, 2, 3):
        (tmp_path / "in").write_bytes(data[:-cut])
        assert "ends within a character" in error("topk", *BY_SCORE, tmp_path / "in", status=1)


def test_latin1_is_passed_on(tmp_path):
    (tmp_path / "in").write_bytes(TABLE.encode("latin-1"))
    assert run("topk", *BY_SCORE, tmp_path / "in", check=0).stdout == BEST.encode("latin-1")


@pytest.mark.parametrize("save", [np.savez, np.savez_compressed])
def test_arrays_of_npz(tmp_path, save):
    save(tmp_path / "in.npz", a=ARRAY, b=-ARRAY)
    np.save(tmp_path / "b.npy", -ARRAY)
    wanted = run("topk", "-k", 3, tmp_path / "b.npy", check=0).out
    assert run("topk", "-k", 3, f"{tmp_path}/in.npz:b", check=0).out == wanted
    assert run("topk", "-k", 3, f"{tmp_path}/in.npz:b.npy", check=0).out == wanted
    assert run("topk", "-k", 3, "--axis", 0, f"{tmp_path}/in.npz:b", check=0).out == \
        run("topk", "-k", 3, "--axis", 0, tmp_path / "b.npy", check=0).out
    assert error("topk", "-k", 3, tmp_path / "in.npz", status=2).endswith(":NAME: a, b")
    assert error("topk", "-k", 3, f"{tmp_path}/in.npz:c", status=2).endswith('no file "c", but: a, b')
    assert "cannot be read from a pipe" in error("topk", "-k", 3, "-", input=(tmp_path / "in.npz").read_bytes(), status=1)
    save(tmp_path / "one.npz", -ARRAY)  # needs no name
    assert run("topk", "-k", 3, tmp_path / "one.npz", check=0).out == wanted


def test_a_table_in_a_zip(tmp_path):
    for method in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        with zipfile.ZipFile(tmp_path / "in.zip", "w", method) as archive:
            archive.writestr("folder/", "")
            archive.writestr("folder/in.csv", TABLE)
            archive.comment = b"PK\5\6 is no end here"
        assert run("topk", *BY_SCORE, tmp_path / "in.zip", check=0).out == BEST


def test_a_wide_zip(tmp_path):
    """Numbers of 64 bits, as archives have that are written to a pipe or are large."""
    with zipfile.ZipFile(tmp_path / "in.npz", "w") as archive:
        with archive.open("x.npy", "w", force_zip64=True) as file:
            file.write(npy(ARRAY))
    np.save(tmp_path / "x.npy", ARRAY)
    assert run("topk", "-k", 3, tmp_path / "in.npz", check=0).out == run("topk", "-k", 3, tmp_path / "x.npy", check=0).out


def test_damaged_archives(tmp_path):
    np.savez_compressed(tmp_path / "in.npz", ARRAY)
    whole = (tmp_path / "in.npz").read_bytes()
    for data in (whole[:-1], whole[:-30], whole[:1000], whole[:20_000] + bytes([whole[20_000] ^ 1]) + whole[20_001:]):
        (tmp_path / "in.npz").write_bytes(data)
        assert "damaged" in error("topk", "-k", 1, tmp_path / "in.npz", status=1)


def test_other_kinds_are_named(tmp_path):
    with zipfile.ZipFile(tmp_path / "in.xlsx", "w") as archive:
        archive.writestr("[Content_Types].xml", "<Types/>")
        archive.writestr("xl/workbook.xml", "<workbook/>")
    with zipfile.ZipFile(tmp_path / "in.ods", "w") as archive:
        archive.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        archive.writestr("content.xml", "<x/>")
    with sqlite3.connect(tmp_path / "in.sqlite") as database:
        database.execute("CREATE TABLE t (x)")
    database.close()
    for name, data in {"in.parquet": b"PAR1\x15\x04\x15\x10" + bytes(60), "in.arrow": b"ARROW1\0\0" + bytes(60),
                       "in.xls": bytes.fromhex("d0cf11e0a1b11ae1") + bytes(500), "in.h5": b"\x89HDF\r\n\x1a\n" + bytes(90),
                       "in.bz2": bz2.compress(TABLE.encode()), "in.xz": lzma.compress(TABLE.encode())}.items():
        (tmp_path / name).write_bytes(data)
    for name, what, command in [("xlsx", "Excel", "read_excel"), ("ods", "OpenDocument", "read_excel"), ("sqlite", "SQLite", "sqlite3 "),
                                ("parquet", "Parquet", "read_parquet"), ("arrow", "Arrow", "read_feather"), ("xls", "Excel", "read_excel"),
                                ("h5", "HDF5", "h5py"), ("bz2", "bzip2", "bzip2 -dc"), ("xz", "xz", "xz -dc")]:
        said = error("topk", *BY_SCORE, tmp_path / f"in.{name}", status=1)
        assert what in said and command in said


@pytest.mark.parametrize("text, command", [
    ('[\n  {"name": "ann", "score": 7},\n  {"name": "bob", "score": 9}\n]\n', "read_json('FILE')"),
    ('{\n  "name": ["ann"],\n  "score": [7]\n}\n', "read_json('FILE')"),
])
def test_json_that_cannot_be_read_gets_a_hint(text, command):
    for options in (["--column", "score"], ["--column", 1], []):
        said = error("topk", "-k", 1, *options, "-", input=text, status=1)
        assert "JSON" in said and command in said


def test_what_begins_like_json_may_be_a_table():
    text = '{"score":7:}\n{"score":9:}\n'
    assert run("topk", "-k", 1, "--column", 2, "-d", ":", "-", input=text, check=0).out == "0\t0\t1\t9\n"


def test_a_header_may_begin_like_another_kind(tmp_path):
    (tmp_path / "in.csv").write_text("PAR1,score\n3,4\n", encoding="utf-8")
    assert run("topk", "-k", 1, "--column", "score", "--show", "PAR1", tmp_path / "in.csv", check=0).out == "0\t0\t3\t4\n"


def test_raw_data_may_begin_like_a_packed_file(tmp_path):
    data = gzip.compress(bytes(100))[:16]
    (tmp_path / "in").write_bytes(data)
    found = run("topk", "-k", 1, "--dtype", "u8", "--cols", 16, tmp_path / "in", check=0).out
    assert found == f"0\t0\t{data.index(max(data))}\t{max(data)}\n"
