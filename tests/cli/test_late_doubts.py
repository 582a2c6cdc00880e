# SPDX-License-Identifier: AGPL-3.0-or-later
"""A cell that earns a note on line 2 earns it on any line."""
import random
import re

import pytest
from cli_program import run

DATES = ("--type", "date")
# The header, an ordinary line, the doubtful line, words of its note, and options.
CASES = [
    ("id;x", "1;15", "2;2.500", "2.500 was taken as a fraction", ()),
    ("id;x", "1;15", '2;" -2.500"', "-2.500 was taken as a fraction", ()),
    ("id;x", "1;15 EUR", "2;2.500 EUR", "was taken as a fraction", ()),
    ("id;x", "1;1,5", "2;2.500", "2.500 was read with . as the thousands separator", ()),
    ("id,x", "1,15%", "2,0.3", "0.3 appears among percentages", ()),
    ("id,x", "1,5min", "2,08:30", "08:30 was read as minutes and seconds", ()),
    ("id,x", "1,15ms", "2,08:30", "08:30 was read as minutes and seconds", ()),
    ("id,x", "1,0.0000", "2,1e-400", "1e-400 is beyond the range of float64", ()),
    ("id,x", "1,0e-400", "2,4e-320", "4e-320 is beyond the range of float64", ()),
    ("id x", "1 -Infinity", "2 1E309", "1E309 is beyond the range of float64", ()),
    ("id,x", "1,0", "2,0." + "0" * 330 + "1", "is beyond the range of float64", ()),
    (None, '{"x":0.0000}', '{"x":3e-1200}', "3e-1200 is beyond the range of float64", ()),
    (None, "a=1 x=15%", "a=1 x=0.3", "0.3 appears among percentages", ()),
    ("id,x", "1,2000-03-01 10:00:00", "2,Mar  1 22:58:00", "has no year, so 2000 was assumed", DATES),
    ("id,x", "1,2024-03-01", "2,13/06/24", "13/06/24 was read as day, month and year", DATES),
    ("id,x", "1,13.06.2024", "2,1.6.24 10:30", "1.6.24 10:30 was read as day, month and year", DATES),
    (None, "a - 5 b", "a + 7 b", "the + and - before the numbers", ("-c", 3)),
    (None, "a + 5 b", "a - 7 b", "the + and - before the numbers", ("-c", 3))]
LINES = 40_000  # several chunks


@pytest.mark.parametrize(("header", "ordinary", "doubtful", "words", "options"), CASES, ids=range(len(CASES)))
def test_moving_a_line_keeps_its_note(tmp_path, header, ordinary, doubtful, words, options):
    def notes(*positions):
        lines = [ordinary] * LINES
        for position in positions:
            lines[position] = doubtful
        (tmp_path / "t").write_bytes(rng.choice(["\n", "\r\n"]).join([header or "", *lines, ""]).encode())
        columns = () if "-c" in options else ("-c", "x")
        command = rng.choice([("topk",), ("midk", "-k", 1), ("quantile",)])  # the latter two may read twice
        return run(*command, *columns, *options, "--threads", rng.choice([1, 3]), tmp_path / "t", check=0).err

    rng = random.Random(doubtful)
    assert words not in notes()
    for position in (0, 1, 98, 99, 100, rng.randrange(101, LINES), LINES - 1):
        said = notes(position, LINES - 1)
        assert said.count(words) == 1, position
        assert position <= 100 or re.search(rf"line {position + 2}: [^\n]*{re.escape(words)}", said)


def test_a_note_names_its_file_and_obeys_quiet(tmp_path):
    (tmp_path / "a").write_text("x\n1\n")
    (tmp_path / "b").write_text("x\n1e999\n")
    assert "b: line 2: 1e999 is beyond" in run("topk", "-c", "x", "a", "b", cwd=tmp_path, check=0).err
    assert run("topk", "-c", "x", "--quiet", "a", "b", cwd=tmp_path, check=0).err == ""
