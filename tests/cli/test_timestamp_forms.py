# SPDX-License-Identifier: AGPL-3.0-or-later
"""Timestamps as programs and people write them. Python's strftime writes each form, and the CLI must read the same instants."""
import json
import math
import re
from datetime import datetime, timedelta, timezone

import pytest
from cli_program import error, run

# A format, in which {d} is the day without a leading zero, and the zone's offset in hours.
FORMS = [
    ("%Y-%m-%dT%H:%M:%SZ", 0), ("%Y-%m-%d %H:%M:%S.%f", 0), ("%Y-%m-%d %H:%M:%S,000", 0), ("%Y-%m-%d %H:%M:%S:000", 0),
    ("%Y-%m-%dT%H:%M:%S+05:30", 5.5), ("%Y-%m-%d %H:%M:%S -0700", -7), ("%Y/%m/%d %H:%M:%S", 0), ("%Y.%m.%d %H:%M:%S", 0),
    ("%Y:%m:%d %H:%M:%S", 0), ("%Y-%m-%d_%H-%M-%S", 0), ("%Y-%m-%dT%H-%M-%SZ", 0), ("%Y_%m_%d_%H_%M_%S", 0), ("%Y-%m-%d %H.%M.%S", 0),
    ("%Y-%m-%d-%H.%M.%S.%f", 0), ("%Y%m%dT%H%M%SZ", 0), ("%Y%m%d_%H%M%S", 0), ("%Y%m%d-%H%M%S", 0), ("%Y%m%d %H:%M:%S", 0),
    ("%Y%m%d%H%M%S", 0), ("%Y-%b-%d %H:%M:%S", 0), ("%Y-%m-%d %I:%M:%S %p", 0),
    ("%d/%m/%Y %H:%M:%S", 0), ("%d.%m.%Y, %H:%M:%S", 0), ("%d-%m-%Y %H:%M", 0), ("%d/%m/%y %H:%M:%S", 0), ("%d.%m.%y %H:%M", 0),
    ("%m/%d/%Y %I:%M:%S %p", 0), ("%m/%d/%y %I:%M%p", 0), ("%m/%d/%Y, %I:%M:%S\N{NARROW NO-BREAK SPACE}%p", 0), ("%m/%d/%Y  %H:%M", 0),
    ("%H:%M:%S %d/%m/%Y", 0), ("%d-%b-%Y %H:%M:%S", 0), ("%d-%b-%y %I.%M.%S.%f %p", 0), ("%d%b%Y:%H:%M:%S", 0), ("{d} %B %Y %H:%M", 0),
    ("[%d/%b/%Y:%H:%M:%S +0100]", 1), ("%b %d, %Y %I:%M:%S %p", 0), ("%B {d}, %Y at %I:%M %p", 0), ("%A, %B {d}th, %Y %H:%M", 0),
    ("%a %b %d %H:%M:%S %Y", 0), ("%a %b %d %H:%M:%S UTC %Y", 0), ("%a %b %d %I:%M:%S %p CET %Y", 1), ("%a %d %b %Y %I:%M:%S %p EST", -5),
    ("%a %b %d %H:%M:%S +0000 %Y", 0), ("%a %b {d} %H:%M:%S %Y -0800", -8), ("[%a %b %d %H:%M:%S.%f %Y]", 0),
    ("%a, %d %b %Y %H:%M:%S +0200", 2), ("%a, %d %b %Y %H:%M:%S GMT", 0), ("%A, %d-%b-%y %H:%M:%S GMT", 0),
    ("%a %b %d %Y %H:%M:%S GMT+0100 (Central European Standard Time)", 1), ("%Y-%m-%d %H:%M:%S CET", 1), ("%Y-%m-%d %H:%M:%S PDT", -7),
    ("%Y-%m-%d %H:%M:%S ACST", 9.5), ("%Y-%m-%d %H:%M:%S UTC+2", 2), ("%Y-%m-%d %H:%M:%S +0000 UTC", 0),
    ("%Y-%m-%dT%H:%M:%S[UTC]", 0), ("%Y-%m-%d %H:%M:%S +0800 CST", 8), ("%Y-%m-%dT%H:%M:%S+01:00[Europe/Paris]", 1),
]
START, STEP, ROWS = datetime(2024, 3, 14, 22, 58), 420, 160  # passes midnight and noon


def stamps(form, start=START, step=STEP):
    moments = [start + timedelta(seconds=step * i) for i in range(ROWS)]
    return [moment.strftime(form.replace("{d}", str(moment.day))) for moment in moments]


def table(times, header="t,x", quote='"'):
    """A cycle of 20 rows."""
    return header + "\n" + "".join(f"{quote}{time}{quote},{math.sin(math.pi * i / 10)}\n" for i, time in enumerate(times))


def period(text, *arguments, time="t"):
    done = run("fft", "-c", "x", "--time", time, "--peaks", 1, "--json", *arguments, "-", input=text, check=0)
    return pytest.approx(json.loads(done.out)["peaks"][0][0]["period"], rel=1e-6), done.err


def extremes(text, *arguments):
    words = run("quantile", "-p", "min,max", *arguments, "-", input=text, check=0).out.split()
    return [datetime.fromisoformat(word.rstrip("Z")) for word in words]


@pytest.mark.parametrize("form, hours", FORMS, ids=[form for form, _ in FORMS])
def test_a_form(form, hours):
    first = START - timedelta(hours=hours)
    wanted = [first, first + timedelta(seconds=STEP * (ROWS - 1))]
    text = table(stamps(form))
    assert extremes(text, "-c", "t", "--type", "date") == wanted
    assert extremes("\n".join(stamps(form)), "--type", "date") == wanted
    assert period(text)[0] == 20 * STEP


@pytest.mark.parametrize("form, hours", [("%b %d %H:%M:%S", 0), ("%a %b %d %H:%M:%S CET %Y", 1), ("%a, %d %b %Y %H:%M:%S +0200", 2),
                                         ("%Y-%m-%d %H:%M:%S PDT", -7), ("%m/%d/%y %I:%M %p", 0)])
def test_a_timestamp_that_starts_a_log_line(form, hours):
    log = "".join(f"{stamp} 1234 web{i} is up\n" for i, stamp in enumerate(stamps(form)))
    first = START.replace(year=2024 if "%y" in form.lower() else 2000) - timedelta(hours=hours)
    assert extremes(log, "-c", 1, "--type", "date", "-d", "blanks")[0] == first


@pytest.mark.parametrize("form", ["%H:%M:%S", "%H:%M:%S:000", "%I:%M:%S %p", "%I:%M %p"])
def test_times_of_day(form):
    assert period(table(stamps(form))) == (20 * STEP, "")


def test_milliseconds_after_a_colon():
    assert period(table(stamp[:-3] for stamp in stamps("%H:%M:%S:%f", step=0.125))) == (2.5, "")


@pytest.mark.parametrize("start", [datetime(2023, 12, 31, 20), datetime(2023, 2, 28, 20), datetime(2024, 2, 28, 20)], ids=str)
def test_syslog_has_no_year(start):
    times = [re.sub(r"(?<=^... )0", " ", stamp) for stamp in stamps("%b %d %H:%M:%S", start, 900)]
    assert period(table(times)) == (20 * 900, "")
    assert "has no year, so 2000 was assumed" in run("topk", "-k", 1, "-c", "t", "--type", "date", "-", input=table(times), check=0).err


@pytest.mark.parametrize("form", ["%d/%m/%y %H:%M", "%m/%d/%y %H:%M", "%y-%m-%d %H:%M", "%m/%d/%Y %I:%M %p"])
def test_an_order_that_only_later_rows_show(form):
    start = datetime(2024, 3, 1, 8)
    assert period(table(stamps(form, start, 60))) == (1200, "")
    found, said = period(table(stamps(form, start, 600)))
    assert found == 12000 and "--type dmy, mdy or ymd sets the order" in said


def test_an_order_that_stays_ambiguous():
    text = table(f"01/{month:02}/2024" for month in range(2, 13))
    assert "--type dmy or --type mdy" in error("fft", "-c", "x", "--time", "t", "-", input=text, status=1)
    assert "--type ymd" in error("topk", "-k", 1, "--type", "date", "-", input="24-03-01\n", status=1)
    assert extremes("24-03-01\n99-12-31\n", "--type", "ymd") == [datetime(1999, 12, 31), datetime(2024, 3, 1)]
    assert "--type ymd reads the year first" in run("topk", "-k", 1, "--type", "date", "-", input="24/03/01\n", check=0).err


@pytest.mark.parametrize("delimiter", ",;\t ")
def test_a_date_and_a_time_in_two_columns(delimiter):
    text = table(stamps("%d.%m.%Y,%H:%M:%S"), "day,clock,x", "").replace(",", delimiter)
    assert period(text, time="day,clock") == period(text, time="1,2") == (20 * STEP, "")
    assert period(text, time="day") == (20 * STEP, "spiraltorch fft: columns day,clock were read as a date and its time\n")
    assert run("bottomk", "-k", 1, "-c", "day,clock", "--type", "date", "-", input=text, check=0).out == "0\t0\t0\t14.03.2024 22:58:00\n"


def test_two_columns_apart():
    text = 'clock,n,day\n"11:00 PM",1,2024-03-01\n,2,2024-03-01\n1:00 AM,3,2024-03-02\n'
    assert extremes(text, "-c", "day,clock", "--type", "date") == [datetime(2024, 3, 1, 23), datetime(2024, 3, 2, 1)]
    message = error("topk", "-k", 1, "-c", "day,clock", "--type", "date", "-", input=text + "25:00,4,2024-03-02\n", status=1)
    assert "line 5" in message and '"2024-03-02 25:00"' in message


@pytest.mark.parametrize("form", ["%Y-%j %H:%M:%S", "%Hh%Mm%Ss %d.%m.%Y", "%d%m%Y-%H%M%S", "%Y %m %d %H %M %S", "%Y-%m-%d %H:%M:%S CST",
                                  "log_%Y%m%d_%H%M%S.txt", "%Y-%m-%dT%H:%M:%S[Europe/Paris]"])
def test_the_error_suggests_a_format_that_works(form):
    text = table(stamps(form))
    message = error("fft", "-c", "x", "--time", "t", "--peaks", 1, "-", input=text, status=1)
    assert "line 2" in message and re.search("--time-format '(.*)'", message).group(1) == form
    assert ("no fixed offset" in message) == ("CST" in form or "Paris" in form)
    assert period(text, "--time-format", form) == (20 * STEP, "")
    assert extremes(text, "-c", "t", "--time-format", form)[0] == START


@pytest.mark.parametrize("cell, form", [
    ("03/14/24 10:58:00 pm", "%D %r"), ("2024-03-14 23:58 +01:00", "%F %R %z"), ("Thursday 14 March 24  17:58:00 EST", "%A %e %B %y %T %Z"),
    (f"{START.replace(tzinfo=timezone.utc).timestamp():.0f}000", "%s%f"), ("100% 2024074 2258", "100%% %Y%j%n%H%M")])
def test_format_codes(cell, form):
    assert extremes(f"t,x\n{cell},1\n", "-c", "t", "--time-format", form)[0] == START


def test_a_format_without_a_date():
    assert period(table(stamps("%Hh%M")), "--time-format", "%Hh%M") == (20 * STEP, "")


@pytest.mark.parametrize("arguments, status, words", [
    (["--time-format", "%Y-%Q"], 2, '--time-format: "%Q" is not a format code'), (["--time-format", "%"], 2, "is not a format code"),
    (["--time-format", "YYYY-MM-DD"], 2, "has no format code"), (["--time-format", "%F %I:%M"], 2, "needs %p"),
    (["--time-format", "%F", "--type", "dmy"], 2, "leave one of them out"),
    (["--time-format", "%d.%m.%Y"], 1, "does not match --time-format; --time-format '%Y-%m-%d %H:%M'")])
@pytest.mark.parametrize("command", [["topk", "-k", 1, "-c", "t"], ["fft", "-c", "x", "--time", "t"]], ids=["topk", "fft"])
def test_a_wrong_format(command, arguments, status, words):
    assert words in error(*command, *arguments, "-", input=table(stamps("%Y-%m-%d %H:%M")), status=status)


def test_a_format_needs_a_time_column():
    assert "name it with --time" in error("fft", "-c", "x", "--time-format", "%F", "-", input=table(stamps("%F")), status=2)


def test_excel_serial_dates():
    text = table(45365 + i / 24 for i in range(ROWS))
    found, said = period(text)
    assert found == 20 / 24 and "Excel's serial dates" in said
    assert "Excel's serial dates" in error("topk", "-k", 1, "-c", "t", "--type", "date", "-", input=text, status=1)
    assert period(table(45365 + i / 100 for i in range(ROWS))) == (0.2, "")
