# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft on logs whose times do not rise: the newest row first, or rows out of order."""
import json
from datetime import datetime, timedelta

import numpy as np
import pytest
from cli_program import error, run

ROWS = np.arange(480)
KEPT = ROWS[np.random.default_rng(1).random(480) > 0.05]
NAMED = pytest.mark.parametrize("time", [["--time", "t"], []], ids=["named", "default"])


def stamps(layout, seconds, start=datetime(2024, 1, 29, 20)):
    return [(start + timedelta(seconds=seconds * int(i))).strftime(layout) for i in ROWS]


DATES = stamps("%Y-%m-%d %H:%M", 3600)
TIMES = {
    "numbers": ROWS / 4,
    "dates": DATES,
    "packed": stamps("%Y%m%d%H", 3600),
    "past midnight": stamps("%H:%M:%S", 60),
    "packed past midnight": stamps("%H%M%S", 60),
    "daylight saving time": stamps("%Y-%m-%d %H:%M", 3600, datetime(2024, 3, 25)),
}


def table(times, rows, values=None):
    """By default, a cycle of 20 rows."""
    values = np.sin(2 * np.pi * ROWS / 20) if values is None else values
    return "t,x\n" + "".join(f"{times[i]},{values[i]}\n" for i in rows)


def result(text, *arguments):
    done = run("fft", "-c", "x", "--json", *arguments, "-", input=text, check=0)
    return json.loads(done.out), done.err


def peaks(text, *arguments):
    found, said = result(text, "--peaks", 2, "--rate", 20, *arguments)
    return np.array([(peak["frequency"], peak["amplitude"]) for peak in found["peaks"][0]]), said


@NAMED
@pytest.mark.parametrize("kind", TIMES)
def test_peaks_with_the_newest_row_first(kind, time):
    found, said = peaks(table(TIMES[kind], KEPT[::-1]), *time)
    np.testing.assert_allclose(found, [(1, 1)], rtol=1e-9)
    assert "these times are used" in said and "for frequencies up to 10" in said


def test_a_coarse_clock_with_a_pause():
    rows, times = np.r_[3:205, 297:480], stamps("%Y-%m-%d %H:%M:%S", 0.3)
    rising, falling = (peaks(table(times, order), "--time", "t")[0] for order in (rows, rows[::-1]))
    np.testing.assert_allclose(falling, rising, rtol=1e-6)


def test_an_unknown_packed_layout_is_not_taken_for_lost_rows():
    found, said = peaks(table(900000001 + ROWS // 40 * 100 + ROWS % 40, ROWS[::-1]))
    assert found[0, 0] == pytest.approx(1) and "as a packed date does" in said


@NAMED
@pytest.mark.parametrize("kind", ["numbers", "dates"])
@pytest.mark.parametrize("options", [[1], [0.5], [-1], [1, "--method", "spectral"]], ids=str)
def test_derivatives_run_forward_in_time(kind, time, options):
    arguments = ["--differint", *options, *time]
    rising, said = result(table(TIMES[kind], ROWS), *arguments)
    assert said == ""
    falling, said = result(table(TIMES[kind], ROWS[::-1]), *arguments)
    assert falling["values"][0] == rising["values"][0][::-1]
    assert ("time runs from the last row to the first" in said) == (not time)


@pytest.mark.parametrize("options", [[], ["--density"], ["--order", 0.5], ["--inverse"]], ids=str)
def test_other_outputs_keep_the_order_of_the_rows(options):
    text = table(DATES, ROWS[::-1], ROWS**2)
    assert result(text, "--time", "t", "--rate", 1, *options) == result(text, "--time", "none", "--rate", 1, *options)


def test_time_none_keeps_the_order_of_the_rows():
    assert result(table(ROWS, ROWS[::-1], 3 * ROWS), "--differint", 1, "--time", "none")[0]["values"][0][1:] == pytest.approx([-3] * 479)


@NAMED
@pytest.mark.parametrize("rows", [ROWS, KEPT], ids=["even", "lost"])
def test_plots_are_the_same_for_either_order(tmp_path, time, rows):
    chirp, images = np.sin(ROWS**2 / 400), []
    transform = [] if time and rows is KEPT else ["-o", "c.npy"]  # with a rate, it refuses lost rows
    for order in (rows, rows[::-1]):
        done = run("fft", "-c", "x", *time, "--picture", "a.png", "--spectrogram", "b.png", *transform, "-",
                   input=table(DATES, order, chirp), cwd=tmp_path)
        if "cannot draw plots" in done.err or "not installed" in done.err:
            pytest.skip("this build draws no plots")
        if transform:
            np.testing.assert_allclose(np.load(tmp_path / "c.npy"), np.fft.fft(chirp[order]), atol=1e-10)
        images.append([(tmp_path / name).read_bytes() for name in ("a.png", "b.png")])
    assert images[0] == images[1]


SWAPPED = np.r_[:100, 101, 100, 102:480]
UNUSED = {
    "swapped dates": (DATES, SWAPPED, "line 103: the time in column t repeats, changes direction"),
    "swapped numbers": (ROWS / 4, SWAPPED, "sort the rows by time"),
    "one date": (["2024-03-01"] * 480, ROWS, "sort the rows by time"),
    "unknown clock change": (stamps("%Y-%m-%d %H:%M", 600)[:200] + stamps("%Y-%m-%d %H:%M", 600)[194:], ROWS, "if the clock was set back"),
    "unreadable date": (DATES[:300] + ["soon"] + DATES[301:], ROWS, "line 302"),
    "many missing dates": ([date if i % 4 < 3 else "" for i, date in enumerate(DATES)], ROWS, "does not have one time per sample"),
    "unknown order of day and month": ([f"01/{i % 12 + 1:02}/{1960 + i // 12}" for i in ROWS], ROWS, "--type dmy"),
}


@pytest.mark.parametrize("name", UNUSED)
def test_unused_times_get_a_note(name):
    times, rows, reason = UNUSED[name]
    found, said = peaks(table(times, rows))
    assert "the first column is not used as times, so even spacing is assumed" in said and reason in said
    plain, said = peaks(table(times, rows), "--time", "none")
    assert np.array_equal(found, plain) and said == ""


@NAMED
def test_shuffled_dates_are_an_error(time):
    shuffled = np.random.default_rng(2).permutation(480)
    message = error("fft", "-c", "x", *time, "--peaks", 1, "--quiet", "-", input=table(DATES, shuffled), status=1)
    assert "sort the rows by time" in message and "--time none" in message
    assert peaks(table(DATES, np.sort(shuffled)), *time)[0][0] == pytest.approx([1, 1])
    as_they_stand = table([DATES[i] for i in shuffled], ROWS)
    assert peaks(as_they_stand, "--time", "none")[0][0] == pytest.approx([1, 1])


@pytest.mark.parametrize("first", [ROWS % 24, np.sin(ROWS / 100), ["word"] * 480], ids=["hour of the day", "a wave", "text"])
def test_other_first_columns_get_no_note(first):
    assert peaks(table(first, ROWS))[1] == ""


def test_an_irregular_clock_gets_a_note():
    seconds = np.cumsum(np.random.default_rng(3).integers(5, 30, 480))
    assert "--time t uses them" in peaks(table([f"{s // 3600:02}:{s // 60 % 60:02}:{s % 60:02}" for s in seconds], ROWS))[1]


def test_the_error_for_unsorted_times_advises_sorting():
    message = error("fft", "-c", "x", "--time", "t", "--peaks", 1, "-", input=table(DATES, SWAPPED), status=1)
    assert "line 103" in message and "sort the rows by time" in message and "--rate" not in message


def test_the_note_on_uneven_rows_names_the_highest_frequency():
    assert "up to 0.0001389 Hz (12 per day)" in result(table(DATES, KEPT), "--time", "t", "--peaks", 1)[1]
    assert "up to 2\n" in result(table(ROWS / 4, KEPT), "--time", "t", "--peaks", 1)[1]
