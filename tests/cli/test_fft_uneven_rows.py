# SPDX-License-Identifier: AGPL-3.0-or-later
"""The outputs of fft that assume even spacing refuse rows that are known to be uneven."""

import json

import numpy as np
import pytest
from cli_program import error, run

ROWS = np.arange(2000)
TONE = np.sin(2 * np.pi * 0.12 * ROWS)  # 120 Hz at 1000 rows a second
A_FIFTH = np.random.default_rng(1).choice(ROWS[1:-1], 400, replace=False)
EVEN_OUTPUTS = pytest.mark.parametrize("output", ["", "--density", "--differint 1", "--peaks 1 --window none"])
RATES = pytest.mark.parametrize("rate", ["--time t", "--rate 1000"])


def table(times, values):
    return "t,x\n" + "".join(f"{time},{value}\n" for time, value in zip(times, values, strict=True))


def without(lost):
    kept = np.delete(ROWS, lost)
    return table(kept / 1000, TONE[kept])


def fft(text, options):
    return json.loads(run("fft", "--json", *options.split(), input=text, check=0).out)


def strongest_density(text, options):
    found = fft(text, f"--density {options}")
    return found["frequencies"][np.argmax(found["densities"][0])]


@EVEN_OUTPUTS
@RATES
@pytest.mark.parametrize("lost", [A_FIFTH, ROWS[7::20], ROWS[500:521]], ids=["a fifth", "a twentieth", "one pause"])
def test_lost_rows_are_refused(output, rate, lost):
    message = error("fft", "-q", "-c", "x", *rate.split(), *output.split(), input=without(lost), status=1)
    assert f"column t shows that {len(lost)} of 2000 rows are lost" in message
    assert "--time t --peaks K" in message and "--time none with --rate" in message


def test_the_ways_out_for_lost_rows():
    assert fft(without(A_FIFTH), "-c x --time t --peaks 1")["peaks"][0][0]["frequency"] == pytest.approx(120)
    working_days = [day for day in range(2800) if day % 7 < 5]
    assert strongest_density(table(working_days, TONE), "-c x --time none --rate 1000") == pytest.approx(120, abs=2)


@pytest.mark.parametrize("per_second", [1000, 1, 0.001], ids=["s", "ms", "us"])
@pytest.mark.parametrize("lost", [A_FIFTH, ROWS[2::5], ROWS[2::10]], ids=["a fifth", "every fifth", "every tenth"])
def test_a_rate_that_fits_the_first_column_confirms_its_gaps(lost, per_second):
    kept = np.delete(ROWS, lost)
    text = table(kept / per_second, TONE[kept])
    assert fft(text, "-c x --rate 1000 --peaks 1")["peaks"][0][0]["frequency"] == pytest.approx(120)
    assert f"{len(lost)} of 2000 rows are lost" in error("fft", "-c", "x", "--rate", 1000, input=text, status=1)


def test_peaks_refuse_gaps_that_the_rate_does_not_confirm():
    assert "--time t --peaks K" in error("fft", "-c", "x", "--rate", 24, "--peaks", 1, input=without(A_FIFTH), status=1)
    assert fft(without(A_FIFTH), "-c x --rate 24 --peaks 1 --time t")["peaks"][0][0]["frequency"] == pytest.approx(0.12 * 24)


def hours(numbers):
    return np.datetime64("2024-06-01T00:00:00") + numbers * np.timedelta64(1, "h")  # no clock is changed in these months


@pytest.mark.parametrize("period", [3, 4, 5, 6])
@pytest.mark.parametrize("rate, stamp", [(24, int), (24, hours), (7, int), (60, int), (12, int), (365.25, int)])
def test_a_regular_loss_is_not_taken_for_rounding_in_any_unit(rate, stamp, period):
    kept = np.delete(ROWS, ROWS[2::period])
    text = table(map(stamp, kept), TONE[kept])
    assert f"{2000 - len(kept)} of 2000 rows are lost" in error("fft", "-c", "x", "--rate", rate, input=text, status=1)
    for time in ["--time t", *([""] if stamp is hours else [])]:
        assert fft(text, f"-c x --rate {rate} --peaks 1 {time}")["peaks"][0][0]["frequency"] == pytest.approx(0.12 * rate, rel=1e-3)


@pytest.mark.parametrize("rate, times", [(815, ROWS * 5 // 4), (48, ROWS * 5 // 4), (19.2, hours(ROWS * 5 // 4))],
                         ids=["a nominal rate", "minutes", "hours"])
def test_rounded_times_fit_a_rate_in_another_unit(rate, times):
    assert strongest_density(table(times, TONE), f"-c x --rate {rate}") == pytest.approx(0.12 * rate, rel=0.02)


@pytest.mark.parametrize("rate, times", [(800, ROWS * 5 // 4), (100, ROWS // 4 * 40 + ROWS % 4)], ids=["rounded", "bursts"])
def test_rows_at_the_mean_rate_are_complete(rate, times):
    text = table(times, TONE)
    assert strongest_density(text, f"-c x --rate {rate}") == pytest.approx(0.12 * rate, rel=0.02)
    assert fft(text, f"-c x --rate {rate} --peaks 1")["peaks"][0][0]["frequency"] == pytest.approx(0.12 * rate)


@RATES
def test_one_percent_may_be_lost(rate):
    assert strongest_density(without(ROWS[500:520]), f"-c x {rate}") == pytest.approx(120, abs=2)


def test_without_a_rate_frequencies_are_per_row():
    assert len(fft(without(A_FIFTH), "-c x")["real"][0]) == 1600


@RATES
@pytest.mark.parametrize("jitter", [0.05, 0.2, 0.45])
def test_jitter_is_no_loss(rate, jitter):
    times = (ROWS + np.random.default_rng(1).uniform(-jitter, jitter, len(ROWS))) / 1000
    assert strongest_density(table(times, TONE), f"-c x {rate}") == pytest.approx(120, abs=3)


def test_months_are_no_loss():
    months = [f"{1850 + row // 12}-{row % 12 + 1:02}-01" for row in ROWS]
    assert strongest_density(table(months, TONE), "-c x --rate 1000") == pytest.approx(120, abs=2)


def series(is_lost, header=""):
    return header + "".join("\n" if is_lost(row) else f"{TONE[row]}\n" for row in ROWS)


@EVEN_OUTPUTS
@pytest.mark.parametrize("first, period", [(3, 10), (2, 3), (1500, 2000)])
def test_an_empty_line_is_a_lost_sample(output, first, period):
    message = error("fft", "-q", *output.split(), input=series(lambda row: row % period == first), status=1)
    assert f"line {first + 2}: follows an empty line" in message and "--missing skip" in message


@pytest.mark.parametrize("period", [10, 3])
def test_empty_lines_keep_their_positions(period):
    text = series(lambda row: row % period == 2)
    assert fft(text, "--rate 1000 --peaks 1")["peaks"][0][0]["frequency"] == pytest.approx(120)
    assert strongest_density(text, "--rate 1000 --missing skip") == pytest.approx(120, abs=2)


@pytest.mark.parametrize("space", ["{}\n\n", "\n{}\n", "{}\r\n\r\n\r\n"], ids=repr)
def test_an_empty_line_after_every_sample_is_spacing(space):
    assert fft("".join(map(space.format, TONE)), "") == fft(series(lambda row: False), "")


def test_empty_lines_around_a_series_are_no_samples():
    assert fft(series(lambda row: False, "\nx\n\n\n") + "\n\n", "-c x") == fft(series(lambda row: False), "")
