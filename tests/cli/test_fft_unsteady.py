# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft --peaks on signals that are not one steady tone: envelopes, aliases, close and slow tones, and large offsets."""
import json

import numpy as np
import pytest
from cli_program import run

TURN = 2 * np.pi
TIME = np.arange(1000) / 1000


def peaks_of_rows(tmp_path, rows, k, *options):
    """For each row, its peaks as (cycles in the record, amplitude); and the notes."""
    np.save(tmp_path / "x.npy", rows)
    done = run("fft", "--json", "--rate", np.shape(rows)[-1], "--peaks", k, *options, tmp_path / "x.npy", check=0)
    return [np.array([(peak["frequency"], peak["amplitude"]) for peak in row]) for row in json.loads(done.out)["peaks"]], done.err


def first_peak(t, x):
    text = "t,x\n" + "".join(f"{a!r},{b!r}\n" for a, b in zip(t.tolist(), x.tolist(), strict=True))
    done = run("fft", "-c", "x", "--time", "t", "--time-as", "number", "--peaks", 1, "--json", "-", input=text, check=0)
    peak = json.loads(done.out)["peaks"][0][0]
    return peak["frequency"], peak["amplitude"]


def least_squares(t, x, frequencies):
    """For each frequency: how much a sinusoid lowers the sum of squares that a line leaves, and its amplitude."""
    line = np.linalg.qr(np.stack([np.ones(len(t)), t - t.mean()], 1))[0]
    angles = TURN * np.outer(frequencies, t)
    waves = np.stack([np.cos(angles), np.sin(angles)], 1)
    waves -= waves @ line @ line.T
    products = waves @ (x - x.mean())
    weights = np.linalg.solve(waves @ waves.transpose(0, 2, 1), products[..., None])[..., 0]
    return (weights * products).sum(1), np.hypot(*weights.T)


def draw_envelope(draw, u):
    width, center = draw.uniform(0.05, 0.5), draw.choice([0, 1, draw.random()])
    distance = abs(u - center) / width
    return [np.ones_like(u), np.exp(-distance), np.exp(-distance**2), distance < 1][draw.integers(4)]


def draw_times(draw, n):
    rows = np.arange(n)
    lost, paused = rows[draw.random(n) > 0.2], rows[abs(rows / n - 0.5) > draw.uniform(0.05, 0.3)]
    return [rows, lost, paused, lost + draw.uniform(-0.2, 0.2, len(lost))][draw.integers(4)].astype(float)


def test_the_first_peak_is_that_of_a_brute_force_search():
    draw = np.random.default_rng(11)
    shares, sizes = [], []
    for _ in range(150):
        n = int(draw.integers(100, 260))
        t = draw_times(draw, n)
        x = 10 ** draw.uniform(0, 6) + draw.normal() * t / n + draw.normal(0, 0.01, len(t))
        for amplitude in (1, draw.uniform(0.02, 0.5)):
            x += amplitude * draw_envelope(draw, t / n) * np.sin(TURN * (draw.uniform(0.03, 0.45) * t + draw.random()))

        order = draw.choice([1, -1])
        frequency, amplitude = first_peak(t[::order], x[::order])
        gains, amplitudes = least_squares(t, x, np.r_[frequency, np.arange(1, n / 2 - 1, 1 / 8) / n])
        shares.append(gains[0] / gains.max())
        sizes.append(abs(np.log(amplitude / amplitudes[0])))

    # An envelope may pass for a few steady tones, which then lie on either side of the best single one.
    assert min(shares) > 0.7 and np.quantile(shares, 0.1) > 0.98
    assert max(sizes) < np.log(1.5) and np.quantile(sizes, 0.9) < np.log(1.05)


def test_a_decaying_tone_has_its_mean_amplitude(tmp_path):
    lifetimes = np.geomspace(0.02, 1, 20)
    rows = np.exp(-TIME / lifetimes[:, None]) * np.sin(TURN * 140.3 * TIME)
    for order in (1, -1):
        found = np.array([row[0] for row in peaks_of_rows(tmp_path, rows[:, ::order], 3)[0]])
        np.testing.assert_allclose(found[:, 0], 140.3, atol=0.3)
        np.testing.assert_allclose(found[:, 1], lifetimes * (1 - np.exp(-1 / lifetimes)), rtol=0.05)


@pytest.mark.parametrize("onset", [0, 0.1, 0.3, 0.5])
def test_the_flanks_of_a_struck_tone_do_not_displace_its_partials(tmp_path, onset):
    partials, amplitudes = np.array([70.3, 181.7, 290.1, 412.6]), np.array([1, 0.5, 0.2, 0.1])
    envelopes = (onset <= TIME) * np.exp(-np.geomspace(1, 15, 12)[:, None] * (TIME - onset))
    rows = envelopes * (amplitudes @ np.sin(TURN * np.outer(partials, TIME - onset)))
    found = np.array(peaks_of_rows(tmp_path, rows, 4)[0])
    np.testing.assert_allclose(found[..., 0], [partials] * 12, atol=1)
    np.testing.assert_allclose(found[..., 1], np.outer(envelopes.mean(1), amplitudes), rtol=0.25)


def test_weak_steady_tones_between_strong_ones_are_no_flanks(tmp_path):
    draw = np.random.default_rng(17)
    cycles = 20 + 2.5 * np.arange(12)
    rows = [10 ** draw.uniform(-1.5, 0, 12) @ np.sin(TURN * (np.outer(cycles, TIME) + draw.random((12, 1)))) for _ in range(10)]
    np.testing.assert_allclose([np.sort(row[:, 0]) for row in peaks_of_rows(tmp_path, rows, 12)[0]], [cycles] * 10, atol=0.4)


def draw_tones(draw, count, distance):
    """The cycles of steady tones at least `distance` apart, and their sum with amplitudes that spread over 50 dB."""
    cycles = np.sort(draw.uniform(5, 495 - distance * count, count)) + distance * np.arange(count)
    return cycles, 10 ** draw.uniform(-2.5, 0, count) @ np.sin(TURN * (np.outer(cycles, TIME) + draw.random((count, 1))))


@pytest.mark.parametrize("count", [30, 60])
def test_sidelobes_do_not_displace_the_weakest_of_many_steady_tones(tmp_path, count):
    draw = np.random.default_rng(19)
    cycles, rows = zip(*(draw_tones(draw, count, 3) for _ in range(20)), strict=True)
    np.testing.assert_allclose([np.sort(row[:, 0]) for row in peaks_of_rows(tmp_path, np.array(rows), count)[0]], cycles, atol=0.3)


@pytest.mark.parametrize("distance", [0.4, 0.8])
def test_sidelobes_of_an_unresolved_pair_among_many_tones_are_not_listed(tmp_path, distance):
    draw = np.random.default_rng(20)
    resolved = 20.3 + 37.37 * np.arange(12)
    cycles, amplitudes = np.r_[resolved, resolved[9] + distance], np.r_[[1] * 9, 0.3, 0.01, 0.01, 0.15]
    rows = amplitudes @ np.sin(TURN * (np.outer(cycles, TIME) + draw.random((20, 13, 1))))
    found = np.array(peaks_of_rows(tmp_path, rows, 12)[0])
    assert abs(found[..., :1] - cycles).min(-1).max() < 1

    # The pair may take two places, and a false peak beside it.
    for row in peaks_of_rows(tmp_path, rows, 13)[0]:
        assert abs(row[:, :1] - resolved[10:]).min(0).max() < 0.1


def test_the_flank_of_a_decaying_note_is_not_listed_among_its_many_partials(tmp_path):
    harmonics = np.arange(1, 25)
    note = harmonics**-1.5 @ np.sin(TURN * np.outer(17.3 * harmonics, TIME)) * np.exp(-3 * TIME)
    found = peaks_of_rows(tmp_path, note, 24)[0][0][:, 0]
    assert not np.any((found > 19) & (found < 33))
    assert abs(found[:, None] - [380.6, 397.9]).min(0).max() < 0.5


def test_peaks_are_listed_after_unlisted_tones_have_used_up_the_fits(tmp_path):
    rows = np.exp(-np.geomspace(3, 30, 10)[:, None] * TIME) + np.random.default_rng(21).normal(0, 1e-5, (10, 1000))
    assert [len(row) for row in peaks_of_rows(tmp_path, rows, 20)[0]] == [20] * 10


def test_a_struck_tone_does_not_hide_a_weak_neighbor_of_a_steady_one(tmp_path):
    steady = np.sin(TURN * 50.5 * TIME) + 0.002 * np.sin(TURN * 58.3 * TIME)
    found = peaks_of_rows(tmp_path, steady + 0.2 * np.exp(-10 * TIME) * np.sin(TURN * 400 * TIME), 3)[0][0]
    np.testing.assert_allclose(found[:, 0], [50.5, 400, 58.3], atol=0.1)


@pytest.mark.parametrize("decay", [1, 3])
@pytest.mark.parametrize("count", [4, 16, 30])
def test_the_leakage_of_a_decaying_tone_does_not_displace_weak_steady_ones(tmp_path, decay, count):
    draw = np.random.default_rng(22)
    cycles = np.sort(draw.uniform(8, 400 - 3 * count, (20, count))) + 3 * np.arange(count)
    weak = [10 ** draw.uniform(-3, -1, count) @ np.sin(TURN * (np.outer(row, TIME) + draw.random((count, 1)))) for row in cycles]
    rows = weak + (1 + decay) * np.exp(-decay * TIME) * np.sin(TURN * 460.3 * TIME)
    found = np.array(peaks_of_rows(tmp_path, rows, count + 1)[0])
    assert np.mean(abs(found[..., :1] - cycles[:, None]).min(1) < 0.5) > 0.96


@pytest.mark.parametrize("distance", [2.5, 3.5, 8])
def test_a_decaying_tone_does_not_hide_close_neighbors_of_steady_ones(tmp_path, distance):
    strong = np.array([50.5, 171.2, 290.8])
    cycles, amplitudes = np.r_[strong, strong + distance], np.repeat([0.5, 0.004], 3)
    steady = amplitudes @ np.sin(TURN * (np.outer(cycles, TIME) + np.random.default_rng(23).random((10, 6, 1))))
    found = np.array(peaks_of_rows(tmp_path, steady + 3 * np.exp(-3 * TIME) * np.sin(TURN * 460.3 * TIME), 7)[0])
    assert np.mean(abs(found[..., :1] - cycles).min(1) < 0.5) > 0.96


def test_peaks_of_noise_on_a_flank_do_not_displace_the_modes_of_a_drum(tmp_path):
    draw = np.random.default_rng(24)
    cycles = 30.3 + 38.7 * np.arange(12)
    modes = 10 ** draw.uniform(-1.3, 0, (20, 12, 1)) * np.exp(-draw.uniform(2, 10, (20, 12, 1)) * TIME)
    rows = (modes * np.sin(TURN * np.outer(cycles, TIME))).sum(1) + draw.normal(0, 0.003, (20, 1000))
    found = np.array(peaks_of_rows(tmp_path, rows, 12)[0])
    assert np.mean(abs(found[..., :1] - cycles).min(1) < 3) > 0.96


def test_the_sidelobes_of_notes_in_sequence_do_not_displace_weaker_notes(tmp_path):
    cycles, amplitudes = np.array([421, 71, 280, 334, 139, 195]), np.array([0.9, 0.4, 0.9, 1, 0.4, 1])
    ages = TIME - np.arange(6)[:, None] / 6
    notes = amplitudes @ ((ages >= 0) * np.exp(-12 * ages) * np.sin(TURN * np.outer(cycles, TIME)))
    found = peaks_of_rows(tmp_path, notes, 6)[0][0]
    np.testing.assert_allclose(np.sort(found[:, 0]), np.sort(cycles), atol=1)


@pytest.mark.parametrize("distance", [3.3, 7.8])
def test_a_faint_decaying_tone_does_not_hide_a_neighbor_of_a_steady_one(tmp_path, distance):
    steady = np.sin(TURN * 50.5 * TIME) + np.geomspace(0.002, 0.015, 10)[:, None] * np.sin(TURN * (50.5 + distance) * TIME)
    for decay in (4, 7, 10):
        found = np.array(peaks_of_rows(tmp_path, steady + 0.2 * np.exp(-decay * TIME) * np.sin(TURN * 400 * TIME), 3)[0])
        np.testing.assert_allclose(np.sort(found[..., 0]), [[50.5, 50.5 + distance, 400]] * 10, atol=0.5)


def test_the_main_lobe_of_a_swell_is_not_listed_twice(tmp_path):
    draw = np.random.default_rng(25)
    cycles = 30.3 + 44.7 * np.arange(10)
    tones = 10 ** draw.uniform(-1.5, 0, (30, 10)) @ np.sin(TURN * np.outer(cycles, TIME))
    rows = tones * np.exp(-(((TIME - draw.random((30, 1))) / draw.uniform(0.1, 0.4, (30, 1))) ** 2))
    found = np.array(peaks_of_rows(tmp_path, rows, 10)[0])
    assert np.mean(abs(found[..., :1] - cycles).min(1) < 1.5) > 0.98


def test_gliding_tones_are_no_stronger_than_their_spectrum(tmp_path):
    glides = np.linspace(3, 12, 40)[:, None]
    rising = np.exp(-2 * TIME) * np.sin(TURN * (200 + glides * TIME) * TIME)
    falling = np.exp(-TIME) * np.sin(TURN * (140 * TIME - np.linspace(2, 12, 40)[:, None] * np.exp(-3 * TIME)))  # as a drum's pitch
    rows = np.r_[rising, falling]
    found = np.array([row[0, 1] for row in peaks_of_rows(tmp_path, rows, 3)[0]])
    np.testing.assert_allclose(found, abs(np.fft.rfft(rows, 16000)).max(1) / 500, rtol=0.06)


def test_a_tone_in_the_middle_has_its_mean_amplitude(tmp_path):
    gates = abs(TIME - 0.5) < np.linspace(0.03, 0.48, 60)[:, None]
    found = np.array([row[0] for row in peaks_of_rows(tmp_path, gates * np.sin(TURN * 140.3 * TIME), 3)[0]])
    np.testing.assert_allclose(found[:, 0], 140.3, atol=0.3)
    np.testing.assert_allclose(found[:, 1], gates.mean(1), rtol=0.15)


def test_a_named_window_discounts_the_ends(tmp_path):
    tap = np.exp(-TIME / 0.05) * np.sin(TURN * 140 * TIME) + 0.01 * np.sin(TURN * 50 * TIME)
    for options, expected in (([], (140, 0.05)), (["--window", "none"], (140, 0.05)), (["--window", "hann"], (50, 0.01))):
        np.testing.assert_allclose(peaks_of_rows(tmp_path, tap, 1, *options)[0][0], [expected], rtol=0.1)


def test_later_peaks_of_a_click_do_not_outgrow_the_first(tmp_path):
    t = np.arange(2000) / 1000
    click = np.exp(-((t - 1) / 0.0015) ** 2) * np.sin(TURN * 250 * t) + 0.002 * np.random.default_rng(1).normal(size=2000)
    few, many = (peaks_of_rows(tmp_path, click, k)[0][0] for k in (3, 400))
    assert len(many) > 100 and many[0, 1] < 1.11 * few[0, 1]
    assert few[0, 1] == pytest.approx(abs(np.fft.rfft(click, 16000)).max() / 1000, rel=0.02)


def test_nightly_samples_do_not_give_an_alias():
    draw = np.random.default_rng(12)
    for _ in range(10):
        nights = draw.choice(180, 40, replace=False)
        t = np.sort((nights[:, None] + draw.uniform(-0.1, 0.1, (40, 1)) + 0.02 * np.arange(3)).ravel())
        true = draw.uniform(1.2, 4)
        assert first_peak(t, np.sin(TURN * true * t + 1) + draw.normal(0, 0.3, t.size))[0] == pytest.approx(true, abs=2e-3)


def test_two_short_recordings_far_apart_give_the_right_fringe():
    t = np.r_[0:100, 3000:3100].astype(float)
    for true in np.random.default_rng(13).uniform(0.05, 0.45, 10):
        assert first_peak(t, np.sin(TURN * true * t + 1)) == pytest.approx((true, 1), rel=1e-9)


@pytest.mark.parametrize("distance", [0.7, 1.05, 1.3])
@pytest.mark.parametrize("weaker", [0.4, 0.8])
def test_close_steady_tones(tmp_path, distance, weaker):
    draw = np.random.default_rng(14)
    cycles = draw.uniform(20, 400, (24, 1)) + [0, distance]
    rows = [[1, weaker] @ np.sin(TURN * (np.outer(pair, TIME) + draw.random((2, 1)))) for pair in cycles]
    for found, pair in zip(peaks_of_rows(tmp_path, rows, 2)[0], cycles, strict=True):
        np.testing.assert_allclose(found, [(pair[0], 1), (pair[1], weaker)][:1 + (distance > 1)], rtol=1e-8)


@pytest.mark.parametrize("cycles", [0.75, 1, 1.5, 2, 498.6, 499.4])
def test_steady_tones_at_both_ends_of_the_spectrum(tmp_path, cycles):
    found, said = peaks_of_rows(tmp_path, np.sin(TURN * (cycles * TIME + np.arange(8)[:, None] / 16)) + 3 * TIME, 2)
    np.testing.assert_allclose(found, [[(cycles, 1)]] * 8, rtol=1e-7)
    assert ("a peak in row 0 and 7 more has under two cycles" in said) == (cycles < 2)


def test_a_noisy_tone_of_under_one_cycle(tmp_path):
    draw = np.random.default_rng(18)
    cycles = draw.uniform(0.6, 0.85, 100)
    rows = np.sin(TURN * (np.outer(cycles, TIME) + draw.random((100, 1)))) + draw.normal(0, 0.3, (100, 1000))
    found = np.array([row[0, 0] for row in peaks_of_rows(tmp_path, rows, 1)[0]])
    assert np.median(abs(found - cycles)) < 0.07


def test_one_year_of_temperatures(tmp_path):
    angles = TURN * (np.arange(365) / 365 + np.arange(12)[:, None] / 12)
    rows = 12 - 10 * np.cos(angles) + 2 * np.cos(2 * angles + 2.4) + np.random.default_rng(15).normal(0, 2, angles.shape)
    np.testing.assert_allclose([row[0] for row in peaks_of_rows(tmp_path, rows, 1)[0]], [(1, 10)] * 12, rtol=0.3)


def test_a_weak_tone_on_a_bend_is_no_flank(tmp_path):
    cycles = np.arange(11, 24, 0.5)
    rows = 5 * np.exp(-30 * TIME) + 0.01 * np.sin(TURN * np.outer(cycles, TIME))
    for found, true in zip(peaks_of_rows(tmp_path, rows, 5)[0], cycles, strict=True):
        assert abs(found[:, 0] - true).min() < 1


def test_a_bend_is_no_larger_than_the_signal(tmp_path):
    rows = np.array([TIME**2, TIME**3, np.exp(-3 * TIME), np.sqrt(TIME)]) + np.random.default_rng(16).normal(0, 0.02, (4, 1000))
    found, said = peaks_of_rows(tmp_path, rows, 3)
    assert max(row[0, 1] for row in found) < 0.25 and "may be drift" in said


@pytest.mark.parametrize("window", [[], ["--window", "hann"], ["--window", "none"]])
@pytest.mark.parametrize("dtype, amplitude", [("f4", 0.5), ("f4", 0.05), ("f8", 1e-9)])
def test_a_small_wave_on_a_large_offset(tmp_path, window, dtype, amplitude):
    found, said = peaks_of_rows(tmp_path, (101325 + amplitude * np.sin(TURN * 53 * TIME)).astype(dtype), 5, *window)
    np.testing.assert_allclose(found[0], [(53, amplitude)], rtol=0.02)  # and none of the harmonics that rounding makes
    assert said == ""


@pytest.mark.parametrize("window", [[], ["--window", "hann"], ["--window", "none"]])
def test_no_peak_gets_a_note(tmp_path, window):
    last_bit = np.where(np.arange(1000) % 20 < 10, np.float32(101325), np.nextafter(np.float32(101325), np.float32(0)))
    for row, dtype in ((last_bit, "float32"), (np.full(1000, 0.1), "float64"), (np.zeros(5), "float64")):
        found, said = peaks_of_rows(tmp_path, row, 1, *window)
        assert found[0].size == 0 and f"no peak: no oscillation exceeds the rounding error of {dtype}" in said
    assert "no peak in column b:" in run("fft", "-c", "a,b", "--peaks", 1, *window, "-", input="a,b\n" + "1,2\n0,2\n" * 20, check=0).err
