# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every limit in the manual's table is enforced, and named by its error."""

import pathlib
import zipfile

import pytest
from cli_program import run

MANUAL = pathlib.Path(__file__).parents[2] / "docs" / "reference" / "file-formats.md"
MIB = 1 << 20


def zstd_frame(window_log, text):
    """A frame of RFC 8878 with one raw block."""
    return b"\x28\xb5\x2f\xfd\x00" + bytes([(window_log - 10) << 3]) + (len(text) << 3 | 1).to_bytes(3, "little") + text


def refused_by(command, content):
    def message(path):
        path.write_bytes(content())
        done = run(*command.split(), path, env={"SPIRALTORCH_HOME": str(path.parent)}, timeout=120)
        if "jansson" in done.err or "this build does not read" in done.err:
            pytest.skip("this build lacks the reader")
        assert done.returncode in (1, 2) and done.out == ""
        return done.err

    return message


def refused_by_load(write):
    def message(path):
        package = pytest.importorskip("spiraltorch")
        write(path)
        with pytest.raises(ValueError) as raised:
            package.load(path)
        return str(raised.value)

    return message


def zipped(method, name, content):
    def write(path):
        with zipfile.ZipFile(path, "w", method) as archive:
            archive.writestr(name, content())

    return write


def long_safetensors_header(path):
    size = 100_000_001
    with path.open("wb") as file:
        file.write(size.to_bytes(8, "little") + b"{}")
        file.truncate(8 + size)


def long_findings(path):
    with path.open("wb") as file:
        file.write(b"spiraltorch findings 1\n")
        file.truncate(256 * MIB + 1)
    return run("kdsl", "fit", "--device", "cpu", "--findings", path, "-", input="soft(kl, 2, 0.5, k < 9)\n", check=1).err


def chain(nodes):
    return "".join(f"n{node + 1}\tn{node}\n" for node in range(nodes - 1)).encode()


# The start of each row of the table, a way past its limit, and the words of the error.
LIMITS = {
    "A record of CSV": (refused_by("topk -c v", lambda: b"v,t\n1," + b"x" * (64 * MIB - 1) + b"\n"), f"over {64 * MIB} bytes"),
    "The columns of `--show`": (refused_by("topk -c v --by t --show " + ",".join("t" * 64), lambda: b"v,t\n1,x\n"), "more than 64"),
    "The markers of `--null`": (refused_by("topk" + " --null x" * 65, lambda: b"1\n"), "more than 64"),
    "The window of a zstd": (refused_by("topk", lambda: zstd_frame(32, b"1\n")), "limit of 2 GiB"),
    "The header of a `.npy`": (refused_by("topk", lambda: b"\x93NUMPY\2\0" + (MIB + 1).to_bytes(4, "little")), f"at most {MIB}"),
    "The header of a safetensors": (refused_by_load(long_safetensors_header), "100 MB"),
    "The decompressed contents": (refused_by_load(zipped(zipfile.ZIP_DEFLATED, "a/data.pkl", lambda: bytes(20 * MIB))), "64 times its"),
    "The pickle in": (refused_by_load(zipped(zipfile.ZIP_DEFLATED, "a/data.pkl", lambda: bytes(2 * MIB))), "64 times the file's"),
    "The lists, dicts": (
        refused_by_load(zipped(zipfile.ZIP_DEFLATED, "a/data.pkl", lambda: b"\x80\4" + b"\x8f" * 1_000_000 + b".")),
        "1024 times its size",
    ),
    "The pairs of a node": (refused_by("embed --header no --epochs 1", lambda: chain(14_143)), "100 million pairs; embed a smaller"),
    "A SpiralK program": (refused_by("kdsl check", lambda: b"\n" * (256 * 1024 + 1)), "262144"),
    "A tuning table": (refused_by("table", lambda: b"[]".ljust(8 * MIB + 1)), str(8 * MIB)),
    "Raw tuning results": (long_findings, "256 MiB"),
    "An autotuning log": (refused_by("rewrite --dry-run", lambda: b"\n" * (8 * MIB + 1)), "8 MiB"),
}


def test_every_row_of_the_table_is_tested():
    section = MANUAL.read_text(encoding="utf-8").split("\n## Limits\n")[1].split("\n## ")[0]
    rows = [line for line in section.splitlines() if line.startswith("| ")][1:]
    assert [row[2 : 2 + len(start)] for row, start in zip(rows, LIMITS, strict=True)] == list(LIMITS)


@pytest.mark.parametrize("name", LIMITS)
def test_past_a_limit(name, tmp_path):
    message_of, words = LIMITS[name]
    try:
        assert words in message_of(tmp_path / "input")
    finally:
        (tmp_path / "input").unlink(missing_ok=True)


def test_the_longest_zstd_window_is_read():
    assert run("quantile", "-p", "max", input=zstd_frame(31, b"3\n41\n"), check=0).out == "41\n"


def test_the_longest_log_is_replayed(tmp_path):
    (tmp_path / "log").write_bytes(b"\n" * (8 * MIB - 2) + b"x\n")
    assert "1 line" in run("rewrite", "--dry-run", tmp_path / "log", env={"SPIRALTORCH_HOME": str(tmp_path)}, check=0).err


def test_a_safetensors_header_that_would_not_load_is_not_saved(tmp_path, monkeypatch):
    package = pytest.importorskip("spiraltorch")
    monkeypatch.setattr("spiraltorch._io.safetensors.MAX_HEADER_BYTES", 200)
    with pytest.raises(ValueError, match="100 MB"):
        package.save({"w" * 200: package.zeros(1)}, tmp_path / "long.safetensors")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("options", ["--comment #", "--comment # --skip-lines 1000", "--skip-lines 170000"])
def test_lines_are_numbered_after_more_skipped_ones_than_detection_keeps(options):
    skipped = b"#".ljust(99) + b"\n"
    assert "line 170003," in run("topk", "-c", "ms", *options.split(), input=skipped * 170_000 + b"ms\n3\nx\n", check=1).err
