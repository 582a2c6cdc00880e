# SPDX-License-Identifier: AGPL-3.0-or-later
"""A unit that was assumed, converted or left unread is told of, wherever in the input it stands."""
import itertools

import pytest
from cli_program import error, run

MANY = 30000


def ranked(text, *arguments):
    """The values of the best three, and what was said."""
    done = run("topk", "-k", 3, *arguments, "-", input=text, check=0)
    return [line.split("\t")[-1] for line in done.out.splitlines()], done.err


@pytest.mark.parametrize("text, arguments, unit", [
    ("t\n900ms\n2\n", [], "ms"),
    ("t\n900ms\n2\n1s\n", [], "seconds"),
    ('n,t\na,900ms\nb,"2"\nc,0\n', ["-c", "t"], "ms"),
    ("a 900ms\nb 2\nc 5ms\n", ["-c", 2], "ms"),
    ("t\n" + "41us\n" * MANY + "2\n", [], "us"),
    ("t\n" + "00:12:30\n" * MANY + "2\n", [], "seconds"),
], ids=range(6))
def test_a_bare_number_beside_spans(text, arguments, unit):
    said = ranked(text, *arguments)[1]
    assert said == f"spiraltorch topk: 1 number without a unit among durations was taken as {unit}\n"


@pytest.mark.parametrize("order", itertools.permutations("ABC"), ids="".join)
def test_files_have_one_unit_in_any_order(tmp_path, order):
    for name, cell in {"A": "900ms", "B": "2s", "C": "7"}.items():
        (tmp_path / name).write_text(cell + "\n")
    paths = [tmp_path / name for name in order]
    unit, wanted = ("ms", "7\t900\t2000\n") if order.index("A") < order.index("B") else ("seconds", "0.9\t2\t7\n")
    done = run("quantile", "-p", "0,50,100", *paths, check=0)
    assert done.out == wanted
    assert f"1 number without a unit among durations was taken as {unit}" in done.err and f"the answer is in {unit}" in done.err


@pytest.mark.parametrize("text, wanted, unit", [
    ("a,41ms\n" * MANY + "b,2s\n", "2000", "ms"),
    ("b,2s\n" + "a,41ms\n" * MANY, "2", "seconds"),
], ids=["last", "first"])
def test_the_unit_of_a_calculation_is_named(text, wanted, unit):
    for command in (["quantile", "-p", "max"], ["bottomk", "-k", 1, "--by", 1, "--each", "sum"]):
        done = run(*command, "-c", 2, "-", input=text, check=0)
        assert done.out.split()[-1] == wanted and f"the answer is in {unit}" in done.err
    assert run("topk", "-k", 1, "-c", 2, "--lines", "-", input=text, check=0).err == ""


@pytest.mark.parametrize("text", ["t\n41ms\n0\n7 ms\n1e1ms\n", "t\n41s\n-2s\n", "t\n41%\n7\n"])
def test_one_unit_needs_no_note(text):
    done = run("quantile", "-p", "max", "-", input=text, check=0)
    assert (done.out, done.err) == ("41\n", "")


@pytest.mark.parametrize("text, arguments, wanted", [
    ("a 900 ms\nb 2 s\nc 3 min\n", [], ["3 min", "2 s", "900 ms"]),
    ("took 900 ms, fine\ntook 2 s in all\n", [], ["2 s", "900 ms"]),
    ("a 900 ms x\nb 2 ms y\n", [], ["900", "2"]),
    ("a 900 min x\nb 2 min y\n", [], ["900", "2"]),
    ("a 900 MB x\nb 2 GB y\n", ["--units"], ["2 GB", "900 MB"]),
    ("a 900 MB x\nb 2 GB y\n", ["--units", "--show", 3], ["2 GB", "900 MB"]),
    ("name size unit\na 900 MB\nbb 2 GB\n", ["--units"], ["2 GB", "900 MB"]),
])
def test_a_unit_that_is_the_next_word(text, arguments, wanted):
    assert ranked(text, "-c", 2, *arguments) == (wanted, "")


def test_another_unit_far_down():
    values, said = ranked("a 41 ms x\n" * MANY + "b 2 s y\n", "-c", 2)
    assert values == ["2000", "41", "41"] and "the answer is in ms" in said


def test_a_zone_that_was_not_read():
    text = "2024-05-06 09:00:00 CEST a\n2024-05-06 08:00:00 UTC b\n"
    assert ranked(text, "-c", 1, "--type", "date") == (["2024-05-06 08:00:00 UTC", "2024-05-06 09:00:00 CEST"], "")
    for doubtful in ("CST", "WEST"):
        assert "the time zone name after 1 time was ignored" in ranked(text.replace("CEST", doubtful), "-c", 1, "--type", "date")[1]
    assert ranked(text.replace("CEST", "INFO"), "-c", 1, "--type", "date")[1] == ""


def test_millicores():
    text = "NAME CPU MEMORY\nweb 250m 12Mi\ndb 2 1Gi\n"
    assert "m was taken as MiB" in ranked(text, "-c", "CPU", "--units")[1]
    assert ranked(text, "-c", "MEMORY", "--units")[1] == ""
    assert ranked("RES\n560m\n1.2g\n9000\n", "--units") == (["1.2g", "560m", "9000"], "")


def test_the_last_word_is_read_as_its_column_is():
    text = ("NAME   READY   RESTARTS     AGE\n"
            "web    1/1     3 (2d ago)   2y4d\n"
            "db     1/1     0            45s\n"
            "job    1/1     1 (5m ago)   7h\n")
    assert ranked(text, "-c", -1) == ranked(text, "-c", "AGE") == (["2y4d", "7h", "45s"], "")


def test_periods_in_line_1():
    values, said = ranked("P1Y\nP2D\nP1D\n")
    assert values == ["P2D", "P1D"] and "line 1 was taken as the header" in said
    assert 'line 2, field 1: "P1M" is not a duration of fixed length' in error("topk", "-k", 3, "-", input="P2D\nP1M\nP1D\n", status=1)
    assert ranked("P2D\nP1M\nP1D\n", "--missing", "any")[0] == ["P2D", "P1D"]
    assert ranked("P95\n2\n1\n") == (["2", "1"], "")


def test_a_span_above_numbers_may_be_a_record():
    assert "line 1 was taken as the header" in ranked("a 900ms\nb 2\n", "-c", 2)[1]
