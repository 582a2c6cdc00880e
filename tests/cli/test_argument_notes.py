# SPDX-License-Identifier: AGPL-3.0-or-later
"""If the meaning of a number on the command line rests on what was detected in the input, a note says how it was read."""
import json
from pathlib import Path

import pytest
from cli_program import run

FAST, SLOW = "path=/a took=412ms\n" * 200 + "path=/a took=600ms\n", "path=/b took=1.5s\n"
PRICES = "station;diesel\nnorth;1,05\nsouth;1,62\nwest;1200,5\n"
DAYS = "day\n13/01/2024\n20/05/2024\n20/07/2024\n"


def kept(text: str, *arguments: object) -> tuple[int, str]:
    """Return how many records compact keeps, and its notes."""
    done = run("compact", *arguments, input=text, check=0)
    return len(done.out.splitlines()), done.err


@pytest.mark.parametrize("text, count, unit, stated", [(FAST + SLOW, 2, "ms", "500ms"), (SLOW + FAST, 0, "seconds", "500s")],
                         ids=["ms", "seconds"])
def test_a_bound_without_a_unit(text: str, count: int, unit: str, stated: str) -> None:
    assert kept(text, "--lower", 500, "-c", "took", "--lines") == (
        count, f"spiraltorch compact: --lower 500 was read in {unit}, the base unit of column took; to state the unit, write it, as in "
               f"--lower {stated}\n")
    assert kept(text, "--lower", stated, "-c", "took", "--lines") == (count, "")
    assert kept(text, "--lower", 500, "-c", "took", "--lines", "--quiet") == (count, "")
    assert kept(text, "--lower", 0, "--upper", "inf", "-c", "took", "--lines") == (202, "")
    assert kept(text, "--upper", "5e2", "-c", "took", "--lines")[1].count(f"--upper 5e2 was read in {unit}") == 1


def test_the_unit_may_come_from_a_later_file(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("took\n0\n")
    (tmp_path / "b.csv").write_text("took\n412ms\n600ms\n")
    count, notes = kept("", "--lower", 500, "-c", "took", tmp_path / "a.csv", tmp_path / "b.csv")
    assert count == 1 and notes.count("--lower 500 was read in ms") == 1


@pytest.mark.parametrize("bound, count, reading", [("1.125", 1, "1125"), ("1,125", 2, "1.125"), ("-1.125", 3, "-1125")])
def test_a_bound_with_an_ambiguous_separator(bound: str, count: int, reading: str) -> None:
    found, note = kept(PRICES, "--lower", bound, "-c", "diesel")
    assert found == count and f"--lower {bound} was read as {reading}, because a decimal comma was detected; --decimal , states" in note
    assert kept(PRICES, "--lower", bound, "-c", "diesel", "--decimal", ",") == (count, "")


@pytest.mark.parametrize("bound, count, reading", [("1,125s", 1, "1.125s"), ("1.125ms", 1, "1125ms")])
def test_the_reading_keeps_the_unit_of_the_bound(bound: str, count: int, reading: str) -> None:
    found, note = kept("host;took\na;1,5ms\nb;1200,5ms\n", "--lower", bound, "-c", "took")
    assert found == count and f"--lower {bound} was read as {reading}, because" in note


def test_a_time_of_two_parts() -> None:
    times = "host,at\na,08:30:00\nb,13:00:00\n"
    assert kept(times, "--lower", "12:00", "-c", "at") == (
        2, "spiraltorch compact: --lower 12:00 was read as minutes and seconds; write hours and minutes as 12:00:00\n")
    for bound, count in (("12:00:00", 1), ("0:12:00", 2), ("12:00.5", 2), ("00:00", 2)):
        assert kept(times, "--lower", bound, "-c", "at") == (count, "")


@pytest.mark.parametrize("bound, count", [("1,5", 2), ("0,125", 3), ("1125", 1), ("1.125,5", 1), ("1,1250", 2), ("1000,125", 1),
                                          ("1.125e0", 2), ("1.000.000", 0)])
def test_a_bound_with_one_meaning_gets_no_note(bound: str, count: int) -> None:
    assert kept(PRICES, "--lower", bound, "-c", "diesel") == (count, "")


def test_a_bound_that_needs_no_guess_gets_no_note() -> None:
    assert kept("x\n1.05\n1.62\n", "--lower", "1.125") == (1, "")
    assert kept(PRICES, "--lower", "1,125", "-c", "diesel", "--thousands", " ") == (2, "")
    assert kept("x\n5%\n7%\n", "--lower", 6) == (1, "")
    assert kept("x\n1K\n2K\n", "--lower", 2000, "--units") == (1, "")


def test_a_date_in_a_detected_order() -> None:
    count, note = kept(DAYS, "--lower", "05/06/2024", "--type", "date")
    assert count == 1 and "--lower 05/06/2024 was read as 2024-06-05" in note and "--type dmy" in note
    for bound, kind in (("05/06/2024", "dmy"), ("2024-06-05", "date"), ("13/06/2024", "date"), ("06/06/2024", "date")):
        assert kept(DAYS, "--lower", bound, "--type", kind) == (1, "")


@pytest.mark.parametrize("command", [["topk", "-k", 1], ["quantile"], ["compact", "--lower", 0], ["midk", "-k", 1]], ids=str)
def test_the_numbers_of_null(command: list[object]) -> None:
    assert run(*command, "--null", "none, 600", "-c", "took", input=FAST, check=0).err.count("--null 600 was read in ms") == 1
    assert "--null 1.125 was read as 1125" in run(*command, "--null", "1.125", "-c", "diesel", input=PRICES, check=0).err
    assert "--null" not in run(*command, "--null", "600ms,0,none", "-c", "took", input=FAST, check=0).err


@pytest.mark.parametrize("null, least, has_note", [("-999,9", "-999.9", True), ("none,-999,9", "-999.9", True), ("-9999e-1", "9", False),
                                                   ("-9999e-1, 9", "10.5", False), ("none,9", "-999.9", False)])
def test_a_comma_in_null_separates_values(null: str, least: str, has_note: bool) -> None:
    done = run("quantile", "-p", 0, "--null", null, "-c", "depth", input="well;depth\na;-999,9\nb;9\nc;10,5\n", check=0)
    assert done.out == f"{least}\n" and (f"--null {null} was split" in done.err) == has_note
    assert "was split" not in run("quantile", "--null", null, input="1.5\n9\n", check=0).err


@pytest.mark.parametrize("cells, unit, median", [("41ms 50ms", "ms", 45.5), ("500ms 2s", "s", 1.25), ("1s 2s", "s", 1.5),
                                                 ("1µs 2µs", "us", 1.5), ("1ns 2ns", "ns", 1.5), ("1min 1h", "s", 1830),
                                                 ("1 2", None, 1.5), ("1% 2%", None, 1.5)])
def test_the_json_of_quantile_has_the_unit_of_durations(cells: str, unit: str | None, median: float) -> None:
    text = "host,took\n" + "".join(f"a,{cell}\n" for cell in cells.split())
    for groups in ([], ["--by", "host"]):
        found = json.loads(run("quantile", "-p", 50, "-c", "took", "--json", *groups, input=text, check=0).out)
        assert found["values"] == [[median]] and found.get("unit") == unit and ("unit" in found) == (unit is not None)
