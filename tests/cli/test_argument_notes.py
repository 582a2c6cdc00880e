# SPDX-License-Identifier: AGPL-3.0-or-later
"""A number on the command line whose meaning rests on detection gets a note, or is an error if it has two likely readings."""
import json
from pathlib import Path

import pytest
from cli_program import error, run

FAST, SLOW = "path=/a took=412ms\n" * 200 + "path=/a took=600ms\n", "path=/b took=1.5s\n"
PRICES = "station;diesel\nnorth;1,05\nsouth;1,62\nwest;1200,5\n"
DAYS = "day\n13/01/2024\n20/05/2024\n20/07/2024\n"


def kept(text: str, *arguments: object) -> tuple[int, str]:
    """Return how many records compact keeps, and its notes."""
    done = run("compact", *arguments, input=text, check=0)
    return len(done.out.splitlines()), done.err


def test_a_bound_without_a_unit() -> None:
    text = FAST + SLOW
    assert kept(text, "--lower", 500, "-c", "took", "--lines") == (
        2, "spiraltorch compact: --lower 500 was read in ms, the base unit of column took; to state the unit, write it, as in "
           "--lower 500ms\n")
    assert kept(text, "--lower", "500ms", "-c", "took", "--lines") == (2, "")
    assert kept(text, "--lower", 500, "-c", "took", "--lines", "--quiet") == (2, "")
    assert kept(text, "--lower", 0, "--upper", "inf", "-c", "took", "--lines") == (202, "")
    assert kept(text, "--upper", "5e2", "-c", "took", "--lines")[1].count("--upper 5e2 was read in ms") == 1


@pytest.mark.parametrize("text", [SLOW + FAST, "took\n1m30s\n600ms\n412ms\n"], ids=["in the column", "in a cell"])
def test_a_bound_without_a_unit_among_several_units(text: str) -> None:
    message = error("compact", "-q", "--lower", 500, "-c", "took", input=text, status=2)
    assert '--lower: "500" has no unit' in message and "500ms or 500s" in message
    assert kept(text, "--lower", "500ms", "-c", "took") == (2, "") and kept(text, "--lower", "500s", "-c", "took") == (0, "")
    assert kept(text, "--lower", 0, "--upper", "inf", "-c", "took")[1] == ""
    assert run("topk", "--null", -1, "-c", "took", input=text, check=0).out != ""


def test_the_unit_may_come_from_a_later_file(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("took\n0\n")
    (tmp_path / "b.csv").write_text("took\n412ms\n600ms\n")
    count, notes = kept("", "--lower", 500, "-c", "took", tmp_path / "a.csv", tmp_path / "b.csv")
    assert count == 1 and notes.count("--lower 500 was read in ms") == 1


def test_a_bound_with_an_ambiguous_comma() -> None:
    found, note = kept(PRICES, "--lower", "1,125", "-c", "diesel")
    assert found == 2 and "--lower 1,125 was read as 1.125, because a decimal comma was detected; --decimal , states" in note
    assert kept(PRICES, "--lower", "1,125", "-c", "diesel", "--decimal", ",") == (2, "")
    found, note = kept("host;took\na;1,5ms\nb;1200,5ms\n", "--lower", "1,125s", "-c", "took")
    assert found == 1 and "--lower 1,125s was read as 1.125s, because" in note


@pytest.mark.parametrize("text, bound, as_thousands, as_fraction", [
    (PRICES, "1.125", 1, 2), (PRICES, "-1.125", 3, 3), ("host;diesel\na;1,5ms\nb;1200,5ms\n", "1.125ms", 1, 2)])
def test_a_bound_with_an_ambiguous_point(text: str, bound: str, as_thousands: int, as_fraction: int) -> None:
    message = error("compact", "-q", "--lower", bound, "-c", "diesel", input=text, status=2)
    assert f'--lower: "{bound}" can be read in two ways' in message and "with the comma, or add --decimal ," in message
    assert kept(text, "--lower", bound, "-c", "diesel", "--decimal", ",") == (as_thousands, "")
    assert kept(text, "--lower", bound.replace(".", ","), "-c", "diesel")[0] == as_fraction


@pytest.mark.parametrize("cells", ["08:30:00,13:00:00", "8:30 AM,1:00 PM"])
def test_a_time_of_two_parts_among_times_with_hours(cells: str) -> None:
    times = "host,at\n" + "".join(f"a,{cell}\n" for cell in cells.split(","))
    for option in ("--lower", "--null"):
        message = error("compact", "-q", "--upper", "inf", option, "12:00", "-c", "at", input=times, status=2)
        assert f'{option}: "12:00" can be read in two ways; write 12:00:00 for hours and minutes, or 0:12:00' in message
    for bound, count in (("12:00:00", 1), ("0:12:00", 2), ("12:00.5", 2), ("00:00", 2)):
        assert kept(times, "--lower", bound, "-c", "at") == (count, "")


@pytest.mark.parametrize("cells", ["08:30,13:00", "08:30,1:13:00", "08:30.5,13:00.5", "5min,1h"])
def test_a_time_of_two_parts_among_minutes(cells: str) -> None:
    count, notes = kept("host,at\n" + "".join(f"a,{cell}\n" for cell in cells.split(",")), "--lower", "12:00", "-c", "at")
    assert count == 1 and "--lower 12:00 was read as minutes and seconds" in notes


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
    assert "as in 1125e-3" in error(*command, "--null", "1.125", "-c", "diesel", input=PRICES, status=2)
    assert "left out 1 record" in run(*command, "--null", "1125e-3", "-c", "diesel", input=PRICES + "east;1,125\n", check=0).err
    assert "--null" not in run(*command, "--null", "600ms,0,none", "-c", "took", input=FAST, check=0).err


DEPTHS = "well;depth\na;-999,9\nb;9\nc;10,5\n"


@pytest.mark.parametrize("command", [["quantile", "-q"], ["quantile", "--decimal", ","], ["fft"]], ids=str)
@pytest.mark.parametrize("null", ["-999,9", "none,-999,9"])
def test_a_comma_in_null_beside_a_decimal_comma(command: list[str], null: str) -> None:
    message = error(*command, "--null", null, "-c", "depth", input=DEPTHS, status=2)
    assert f'--null: "{null}" can be read in two ways' in message and "-9999e-1, or put a space" in message
    assert run("quantile", "-p", "max", "--null", null, input="1.5\n9\n", check=0).out == "1.5\n"


@pytest.mark.parametrize("nulls, least", [(["-9999e-1"], "9"), (["-9999e-1, 9"], "10.5"), (["none,9"], "-999.9"),
                                          (["-9999e-1", "9"], "10.5")], ids=str)
def test_the_ways_to_write_them(nulls: list[str], least: str) -> None:
    assert run("quantile", "-p", 0, *(f"--null={null}" for null in nulls), "-c", "depth", input=DEPTHS, check=0).out == f"{least}\n"


@pytest.mark.parametrize("cells, unit, median", [("41ms 50ms", "ms", 45.5), ("500ms 2s", "s", 1.25), ("1s 2s", "s", 1.5),
                                                 ("1µs 2µs", "us", 1.5), ("1ns 2ns", "ns", 1.5), ("1min 1h", "s", 1830),
                                                 ("1 2", None, 1.5), ("1% 2%", None, 1.5)])
def test_the_json_of_quantile_has_the_unit_of_durations(cells: str, unit: str | None, median: float) -> None:
    text = "host,took\n" + "".join(f"a,{cell}\n" for cell in cells.split())
    for groups in ([], ["--by", "host"]):
        found = json.loads(run("quantile", "-p", 50, "-c", "took", "--json", *groups, input=text, check=0).out)
        assert found["values"] == [[median]] and found.get("unit") == unit and ("unit" in found) == (unit is not None)
