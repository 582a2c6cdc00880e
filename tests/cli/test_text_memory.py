# SPDX-License-Identifier: AGPL-3.0-or-later
"""Memory for the winners and for the groups, not for the file."""
import pytest
from test_memory import measure

LINES, BLOCKS = 20_000, 160


@pytest.fixture(scope="module")
def table(tmp_path_factory):
    """92 MB: each block has the same rising numbers."""
    path = tmp_path_factory.mktemp("table") / "table.csv"
    block = "".join(f"{number},host{number},a text that belongs to {number}\n" for number in range(LINES)).encode()
    with open(path, "wb") as file:
        file.write(b"ms,host,note\n")
        for _ in range(BLOCKS):
            file.write(block)
    assert path.stat().st_size > 92_000_000
    yield path
    path.unlink()


def test_whole_records_of_a_long_file(table):
    out = measure("topk", "-k", 3, "--column", "ms", "--lines", table, limit=32_000_000)
    assert out == "ms,host,note\n" + 3 * f"{LINES - 1},host{LINES - 1},a text that belongs to {LINES - 1}\n"


def test_many_groups(table):
    """20,000 groups of 160 records, of which 3 are kept with a field: 600 bytes each at most, beside what any file takes."""
    out = measure("topk", "-k", 3, "--column", "ms", "--by", "host", "--show", "note", table, limit=32_000_000 + 600 * LINES)
    lines = out.splitlines()
    assert len(lines) == 3 * LINES and lines[-1] == f"host{LINES - 1}\t2\ta text that belongs to {LINES - 1}\t{LINES - 1}"


def test_many_groups_that_are_added_up(table):
    out = measure("topk", "-k", 2, "--column", "ms", "--by", "host", "--each", "sum", table, limit=32_000_000 + 300 * LINES)
    assert out == "".join(f"0\t{place}\thost{LINES - 1 - place}\t{(LINES - 1 - place) * BLOCKS}\n" for place in range(2))


@pytest.mark.parametrize(
    "line, options", [(b"       \r\n", []), (b"# remark\n", ["--comment", "#"]), (b"a,b,c,d,\n", ["--skip-lines", 9_000_000])]
)
def test_skipped_lines(tmp_path, line, options):
    (tmp_path / "table").write_bytes(line * 9_000_000 + b"ms\n3\n1\n2\n")
    assert measure("midk", "-k", 1, "--column", "ms", *options, tmp_path / "table", limit=48_000_000) == "0\t0\t2\t2\n"
    (tmp_path / "table").unlink()
