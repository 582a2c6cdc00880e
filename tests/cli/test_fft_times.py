# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft on packed time stamps, clocks and daylight saving time."""
import json
from datetime import datetime, timedelta

import numpy as np
import pytest
from cli_program import error, on_a_terminal, run

ROWS = np.arange(480)
MINUTE, HOUR, DAY = 60, 3600, 86400


def table(times, rows=ROWS):
    """A cycle of 20 rows."""
    return "t,x\n" + "".join(f"{times[i]},{np.sin(2 * np.pi * i / 20)}\n" for i in rows)


def peak(text, *arguments):
    done = run("fft", "-c", "x", "--peaks", 1, "--json", *arguments, "-", input=text, check=0)
    return json.loads(done.out)["peaks"][0][0]["frequency"], done.err


def stamps(start, step, layout):
    return [(start + timedelta(seconds=step * int(i))).strftime(layout) for i in ROWS]


@pytest.mark.parametrize("layout, step, named", [
    ("%Y%m%d", DAY, None), ("%Y%m%d%H", HOUR, None), ("%Y%m%d%H%M", 10 * MINUTE, None), ("%Y%m%d%H%M%S", 1, None),
    ("%G%V", 7 * DAY, "YYYYWW"), ("%Y%j", DAY, "YYYYDDD"), ("%y%m%d", DAY, "YYMMDD"), ("%y%m%d%H", HOUR, "YYMMDDhh"),
    ("%y%m%d%H%M", MINUTE, "YYMMDDhhmm"), ("%y%m%d%H%M%S", 1, "YYMMDDhhmmss"),
    ("%H%M%S", 1, "hhmmss"), ("%H%M%S", 5 * MINUTE + 30, "hhmmss"), ("%H%M%S.%f", 0.5, "hhmmss"), ("%H%M", MINUTE, "hhmm"),
    ("%H%M", 30 * MINUTE, "hhmm"), ("%d%m%Y", DAY, "DDMMYYYY"), ("%m%d%Y", DAY, "MMDDYYYY"),
])
def test_packed_stamps(layout, step, named):
    times = stamps(datetime(2024, 1, 29, 8), step, layout)
    frequency, said = peak(table(times), "--rate", 20)
    assert frequency == pytest.approx(1)
    assert f"was read as {named};" in said if named else said == ""
    assert peak(table(times, ROWS[ROWS % 37 != 5]), "--time", "t")[0] == pytest.approx(1 / (20 * step), rel=1e-6)


@pytest.mark.parametrize("layout, named", [("%H%M%S%f", "hhmmssSSS"), ("%y%m%d%H%M%S%f", "YYMMDDhhmmssSSS"), ("%Y%m%d%H%M%S%f", None)])
def test_stamps_with_milliseconds(layout, named):
    times = [stamp[:-3] for stamp in stamps(datetime(2024, 2, 29, 23, 59, 30), 0.125, layout)]
    frequency, said = peak(table(times), "--time", "t")
    assert frequency == pytest.approx(1 / 2.5)
    assert f"was read as {named};" in said if named else said == ""


def test_dates_that_end_with_the_year_within_one_month():
    times = stamps(datetime(2024, 1, 1), DAY, "%d%m%Y")
    frequency, said = peak(table(times, ROWS[:30]), "--time", "t")
    assert frequency == pytest.approx(1 / (20 * DAY), rel=1e-3) and "read as DDMMYYYY" in said
    assert "read as DDMMYYYY" in peak(table(times, ROWS[:12]), "--time", "t")[1]
    assert "read as MMDDYYYY" in peak(table(times, ROWS[:12]), "--time", "t", "--type", "mdy")[1]


def test_year_and_month_with_a_point():
    frequency, said = peak(table([f"{1980 + i // 12}.{i % 12 + 1:02}" for i in ROWS]), "--time", "t")
    assert frequency == pytest.approx(12 / (20 * 365.25 * DAY), rel=1e-3) and "read as YYYY.MM" in said
    frequency, said = peak(table(1980 + ROWS / 100), "--time", "t")
    assert frequency == pytest.approx(5) and said == ""


@pytest.mark.parametrize("first, step", [(0, 1), (0, 50), (80000, 100), (1701010100, 1), (0, 0.125)])
def test_plain_numbers_with_lost_rows_are_not_stamps(first, step):
    frequency, said = peak(table(first + step * ROWS, ROWS[ROWS % 37 != 5]), "--time", "t")
    assert frequency == pytest.approx(1 / (20 * step)) and "was read as" not in said


def test_a_counter_that_fits_a_layout():
    text = table(ROWS, ROWS[ROWS % 100 < 60])
    assert "--time t --time-as number" in peak(text)[1]
    assert peak(text, "--time", "t", "--time-as", "number")[0] == pytest.approx(0.05)


def test_an_unknown_layout_is_not_taken_for_lost_rows():
    frequency, said = peak(table(900000001 + ROWS // 40 * 100 + ROWS % 40))
    assert frequency == pytest.approx(0.05) and "as a packed date does" in said


def test_a_clock_of_two_parts():
    text = table(stamps(datetime(2024, 1, 1, 8), MINUTE, "%H:%M"))
    frequency, said = peak(text, "--time", "t")
    assert frequency == pytest.approx(1 / 20) and "--time-as hh:mm reads hours" in said
    assert peak(text, "--time", "t", "--time-as", "mm:ss") == (pytest.approx(1 / 20), "")
    night = table(stamps(datetime(2024, 1, 1, 22), MINUTE, "%H:%M"))
    for each in (text, night):
        assert peak(each, "--time", "t", "--time-as", "hh:mm") == (pytest.approx(1 / 1200), "")
    message = error("fft", "-c", "x", "--time", "t", "-", input=night, status=1)
    assert "line 122" in message and "--time-as hh:mm" in message


def test_a_reading_that_does_not_apply():
    for arguments in (["--time-as", "utc"], ["--time", "t", "--time-as", "hh:mm"], ["--time", "t", "--time-as", "utc"]):
        assert "--time-as" in error("fft", "-c", "x", *arguments, "-", input=table(ROWS), status=2)


def local_times(change, jump, step, layout):
    """The clock jumps by `jump` hours when it reaches `change`, in the middle of the log."""
    return [(change + timedelta(seconds=step * (int(i) - 240), hours=jump * int(i >= 240))).strftime(layout) for i in ROWS]


@pytest.mark.parametrize("change, jump", [(datetime(2024, 3, 31, 2), 1), (datetime(2024, 10, 27, 3), -1), (datetime(2023, 3, 12, 2), 1),
                                          (datetime(2023, 11, 5, 2), -1), (datetime(2024, 10, 6, 2), 1)], ids=range(5))
@pytest.mark.parametrize("step, layout", [(HOUR, "%Y%m%d%H"), (10 * MINUTE, "%Y-%m-%d %H:%M")])
def test_daylight_saving_time(change, jump, step, layout):
    times = local_times(change, jump, step, layout)
    frequency, said = peak(table(times), "--rate", 20)
    assert frequency == pytest.approx(1) and f"on {change:%Y-%m-%d}, which was taken as daylight saving time" in said
    assert peak(table(times, ROWS[::-1]), "--time", "t")[0] == pytest.approx(1 / (20 * step), rel=1e-6)


@pytest.mark.parametrize("hours", [3, 4, 6, 24])
@pytest.mark.parametrize("change, jump", [(datetime(2024, 3, 31, 2), 1), (datetime(2024, 10, 27, 3), -1)], ids=["spring", "fall"])
def test_daylight_saving_time_between_distant_rows(change, jump, hours):
    times = local_times(change + timedelta(hours=hours - 1), jump, hours * HOUR, "%Y-%m-%d %H:%M")
    frequency, said = peak(table(times), "--time", "t")
    assert frequency == pytest.approx(1 / (20 * hours * HOUR), rel=1e-6, abs=0) and "daylight saving time" in said


@pytest.mark.parametrize("day, zone, arguments", [(31, "Z", []), (31, "+01:00", []), (31, "", ["--time-as", "utc"]), (30, "", [])])
def test_a_lost_hour_is_not_daylight_saving_time(day, zone, arguments):
    text = table(stamps(datetime(2024, 3, day, 0), HOUR, "%Y-%m-%dT%H:%M" + zone), ROWS[ROWS != 2])
    frequency, said = peak(text, "--time", "t", *arguments)
    assert frequency == pytest.approx(1 / (20 * HOUR), rel=1e-9) and "daylight" not in said


@pytest.mark.parametrize("step, units, period", [
    (1, "(Hz) period (s)", 20), (72 * MINUTE, "(1/day) period (days)", 1), (7 * DAY, "(1/day) period (days)", 140),
    (365.25 * DAY / 20, "(1/year) period (years)", 1),
])
def test_a_terminal_shows_slow_cycles_in_days_or_years(tmp_path, step, units, period):
    (tmp_path / "t.csv").write_text(table(stamps(datetime(2001, 1, 1), step, "%Y-%m-%dT%H:%M:%SZ")))
    ask = ["fft", "-c", "x", "--time", "t", "--peaks", 1, tmp_path / "t.csv"]
    header, row = on_a_terminal(*ask).splitlines()
    assert units in " ".join(header.split()) and list(map(float, row.split())) == pytest.approx([1 / period, period, 1], rel=1e-5)
    assert float(run(*ask, check=0).out.split()[1]) == pytest.approx(20 * step, rel=1e-5)
    assert json.loads(on_a_terminal(*ask, "--json"))["peaks"][0][0]["period"] == pytest.approx(20 * step, rel=1e-5)
    assert on_a_terminal(*ask, "--rate", 20).split() == ["frequency", "period", "amplitude", "1", "1", "1"]


def test_a_density_per_day_has_the_same_integral(tmp_path):
    (tmp_path / "t.csv").write_text(table(stamps(datetime(2001, 1, 1), HOUR, "%Y-%m-%dT%H:%M:%SZ")))
    ask = ["fft", "-c", "x", "--time", "t", "--density", "--segment", 40, tmp_path / "t.csv"]
    header, *rows = on_a_terminal(*ask).splitlines()
    assert "(1/day)" in header and np.loadtxt(rows) == pytest.approx(np.loadtxt(run(*ask).out.splitlines()) * [DAY, 1 / DAY], rel=1e-5)
