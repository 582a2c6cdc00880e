# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft on logs with blemishes: each costs at most one sample, which keeps its position, and prints a note."""
import json

import numpy as np
import pytest
from cli_program import error, run

VALUES = np.sin(2 * np.pi * 0.13 * np.arange(240))
CLOCK = [f"2024-03-01 10:{i // 60:02}:{i % 60:02}" for i in range(240)]


def log(changes=None, times=CLOCK, values=VALUES):
    """A table whose rows can be replaced. In a replacement, {t} and {v} are the row's cells."""
    rows = enumerate(zip(times, values, strict=True))
    return "t,v\n" + "".join((changes or {}).get(i, "{t},{v}\n").format(t=t, v=v) for i, (t, v) in rows)


def peak(text, *arguments, row=0, rel=1e-7):
    done = run("fft", "--peaks", 1, "--json", *arguments, "-", input=text, check=0)
    found = json.loads(done.out)["peaks"][row][0]
    return pytest.approx((found["frequency"], found["amplitude"]), rel=rel), done.err


BLEMISHES = {
    "empty cell": ({50: "{t},\n"}, "1 of 240 rows has no number in column v (row 51)"),
    "first cell": ({0: "{t},NA\n"}, "(row 1)"),
    "NaN": ({50: '{t},"NAN"\n', 51: "{t},nan\n"}, "2 of 240 rows have no number in column v (first: row 51)"),
    "empty row": ({50: ",\n"}, "(row 51)"),
    "every third": (dict.fromkeys(range(1, 240, 3), "{t},\n"), "80 of 240 rows"),
    "cut in the time": ({239: "2024-03-01 10:0"}, "at the end are dropped"),
    "cut to a valid time": ({239: "2024-03-01\n"}, "at the end are dropped"),
    "cut in the number": ({239: "{t},1.5e"}, "at the end are dropped"),
    "cut in quotes": ({239: '"2024-03'}, "at the end are dropped"),
    "cut by a restart": ({50: "2024-03-01 1\nt,v\n"}, "(row 51)"),
    "repeated header": ({50: "t,v\n{t},{v}\n"}, "lines that repeat the header were skipped"),
}


@pytest.mark.parametrize("name", BLEMISHES)
@pytest.mark.parametrize("time", [["--time", "t"], [], ["--time", "none"]], ids=["named", "default", "none"])
def test_a_blemish(name, time):
    changes, note = BLEMISHES[name]
    found, said = peak(log(changes), "-c", "v", *time)
    assert found == (0.13, 1) and said.count(note) == 1


@pytest.mark.parametrize("times", [CLOCK, range(240), [stamp[11:].replace(":", "") for stamp in CLOCK]], ids=["dates", "numbers", "packed"])
@pytest.mark.parametrize("time", [["--time", "t"], []], ids=["named", "default"])
def test_a_doubled_row_and_a_missing_time(times, time):
    found, said = peak(log({50: "{t},{v}\n" * 2, 70: ",{v}\n", 90: "{t},\n", 110: ""}, times), "-c", "v", *time)
    assert found == (0.13, 1) and "dropped 1 doubled row" in said and "interpolated 1 missing time" in said


@pytest.mark.parametrize("gap", ["", '""', "NaN"])
def test_a_list_without_times(gap):
    cells = [*map(str, VALUES)]
    cells[50] = cells[170] = gap
    found, said = peak("\n".join(cells) + "\n")
    assert found == (0.13, 1) and "2 of 240 rows have no number" in said


def test_empty_lines_that_are_not_samples():
    assert peak("".join(f"{value}\n\n" for value in VALUES)) == ((0.13, 1), "")
    assert peak("".join(f"{value}\n" for value in VALUES) + "\n\n") == ((0.13, 1), "")


def test_columns_that_lose_different_rows():
    text = "a,b\n" + "".join(f"{'' if i == 9 else value},{'' if i == 99 else 2 * value}\n" for i, value in enumerate(VALUES))
    for row in range(2):
        found, said = peak(text, "-c", "a,b", row=row)
        assert found == (0.13, row + 1) and "column a (row 10)" in said and "column b (row 100)" in said
    assert "no numbers to transform in column b" in error("fft", "--peaks", 1, "-c", "a,b", "-", input="a,b\n1,\n2,\n", status=1)


def test_missing_and_null():
    text = log({50: "{t},error\n"})
    assert "--missing any" in error("fft", "--peaks", 1, "-c", "v", "-", input=text, status=1)
    for arguments in (["--missing", "any"], ["--null", "error"]):
        assert peak(text, "-c", "v", "--time", "t", *arguments)[0] == (0.13, 1)
    assert "line 52" in error("fft", "--peaks", 1, "-c", "v", "--missing", "error", "-", input=log({50: "{t},\n"}), status=1)


def test_a_sentinel():
    text = log({50: "{t},-9999\n"})
    assert "-9999 in column v dominates the spectrum; if it marks a missing value, add --null -9999" in peak(text, "-c", "v")[1]
    found, said = peak(text, "-c", "v", "--null", -9999)
    assert found == (0.13, 1) and "dominates" not in said
    assert peak("0\n" * 99 + "1\n")[1] == ""  # an impulse


@pytest.mark.parametrize("output", [[], ["--density"], ["--peaks", 1, "--window", "none"]], ids=["transform", "density", "plain"])
def test_outputs_that_take_rows_as_they_stand(output):
    command = ["fft", "-c", "v", *output, "-"]
    values = np.round(VALUES * 64)
    filled = run(*command, input=log({50: f"{{t}},{(values[49] + values[51]) / 2}\n"}, values=values), check=0).out
    for changes in ({50: "{t},\n"}, {50: "{t},NaN\n"}):
        message = error(*command, input=log(changes), status=1)
        assert "line 52" in message and "--missing skip" in message
        done = run(*command, "--missing", "skip", input=log(changes, values=values), check=0)
        assert done.out == filled and "interpolated linearly" in done.err
    assert "--missing skip drops doubled rows" in error(*command, "--time", "t", input=log({50: "{t},{v}\n" * 2}), status=1)


@pytest.mark.parametrize("rate", [10, 2.5, 1.25])
@pytest.mark.parametrize("order", [1, -1], ids=["rising", "falling"])
def test_timestamps_coarser_than_the_rate(rate, order):
    rows = np.arange(3, 1203)[::order]
    times = [f"2024-03-01 10:{int(i / rate) // 60:02}:{int(i / rate) % 60:02}" for i in rows]
    found, said = peak(log(times=times, values=np.sin(2 * np.pi * 0.13 * rows)), "-c", "v", "--time", "t", rel=2e-3)
    assert found == (0.13 * rate, 1) and "at their mean rate" in said


def test_coarse_timestamps_keep_a_pause():
    rows = np.r_[3:505, 1207:1800]
    found, said = peak(log(times=rows // 10, values=np.sin(2 * np.pi * 0.13 * rows)), "-c", "v", "--time", "t")
    assert found == (1.3, 1) and "mean rate of 10 per unit" in said


def test_a_first_column_of_group_numbers_is_not_a_clock():
    assert peak(log(times=np.arange(240) // 7), "-c", "v") == ((0.13, 1), "")
