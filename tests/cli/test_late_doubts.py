# SPDX-License-Identifier: AGPL-3.0-or-later
"""A cell that earns a note or an error on line 2 earns it on any line."""
import random
import re

import pytest
from cli_program import error, run

DATES = ("--type", "date")
# The header, an ordinary line, the doubtful line, words of its note, and options.
CASES = [
    ("id;x", "1;1,5", "2;2.500", "2.500 was read with . as the thousands separator", ()),
    ("id,x", "1,5min", "2,08:30", "08:30 was read as minutes and seconds", ()),
    ("id,x", "1,15ms", "2,08:30", "08:30 was read as minutes and seconds", ()),
    ("id,x", "1,0.0000", "2,1e-400", "1e-400 is beyond the range of float64", ()),
    ("id,x", "1,0e-400", "2,4e-320", "4e-320 is beyond the range of float64", ()),
    ("id x", "1 -Infinity", "2 1E309", "1E309 is beyond the range of float64", ()),
    ("id,x", "1,0", "2,0." + "0" * 330 + "1", "is beyond the range of float64", ()),
    (None, '{"x":0.0000}', '{"x":3e-1200}', "3e-1200 is beyond the range of float64", ()),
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


# The header, an ordinary line, the ambiguous line, words of its error, and the maximum with each option that the error names.
FRACTION = {"--decimal .": "15", "--decimal ,": "2500"}
REFUSED = [
    ("id;x", "1;15", "2;2.500", '"2.500" can be read in two ways', FRACTION),
    ("id;x", "1;15", '2;" +2.500"', '"+2.500" can be read in two ways', FRACTION),
    ("id;x", "1;15 EUR", "2;2.500 EUR", '"2.500 EUR" can be read in two ways', FRACTION),
    ("id\tx", "1,5\t15", "2,5\t2.500", '"2.500" can be read in two ways', FRACTION),
    ("id,x", "1,0.1%", "2,0.3", '"0.3" has no % among percentages', {"--null 0.3": "0.1"}),
    ("", "a=1 x=0.1%", "a=1 x=0.3", '"0.3" has no % among percentages', {"--null 0.3": "0.1"}),
    ("", "a 900 KB b", "a 2 GB b", "has another unit than the first size", {"--units": "2000000000"}),
    ("id x unit", "a 900 KB", "a 2 GB", "has another unit than the first size", {"--units": "2000000000"}),
    ("x name", "900 KB a", "2 GB a", "has another unit than the first size", {"--units": "2000000000"}),
    ("", "a 900 KiB", "a 2 GiB", "has another unit than the first size", {"--units": "2147483648"})]


@pytest.mark.parametrize(("header", "ordinary", "ambiguous", "words", "ways_out"), REFUSED, ids=range(len(REFUSED)))
@pytest.mark.parametrize("position", [1, 100, LINES - 1])
def test_an_ambiguous_cell_is_an_error_on_any_line(tmp_path, header, ordinary, ambiguous, words, ways_out, position):
    lines = [ordinary] * LINES
    lines[position] = ambiguous
    (tmp_path / "t").write_text("\n".join([header, *lines, ""]))
    command = ["quantile", "-p", "max", "-c", "x" if "x" in header + ordinary else 2, "--quiet", "--threads", 3, tmp_path / "t"]
    for more in ([], ["--missing", "any"]):
        message = error(*command, *more, status=1)
        assert f"line {position + 2}," in message and words in message
    for option, maximum in ways_out.items():
        assert option.split()[0] in message and run(*command, *option.split(), check=0).out == maximum + "\n"


@pytest.mark.parametrize(("text", "column", "maximum"), [
    ("n,x\na,2.500\nb,1\n", "x", "2.5"), ("n\tx\na\t2.500\nb\t1\n", "x", "2.5"), ("n;x\na;2.500\nb;0.125\n", "x", "2.5"),
    ("x\n5%\n0\n0.0\n-0.00\n", "x", "5"), ("x\n5%\n30%\n", "x", "30"),
    ("      1 DE\n      2 GB\n      3 US\n", 1, "3"), ("900 KB a\n2 KB b\n", 1, "900")])
def test_a_cell_with_one_likely_reading_needs_no_option(text, column, maximum):
    done = run("quantile", "-p", "max", "-c", column, input=text, check=0)
    assert (done.out, done.err) == (maximum + "\n", "")


def test_a_note_names_its_file_and_obeys_quiet(tmp_path):
    (tmp_path / "a").write_text("x\n1\n")
    (tmp_path / "b").write_text("x\n1e999\n")
    assert "b: line 2: 1e999 is beyond" in run("topk", "-c", "x", "a", "b", cwd=tmp_path, check=0).err
    assert run("topk", "-c", "x", "--quiet", "a", "b", cwd=tmp_path, check=0).err == ""
