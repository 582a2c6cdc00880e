# SPDX-License-Identifier: AGPL-3.0-or-later
"""The frequency axis of spectrum plots, and which peaks get markers."""
import numpy as np
import pytest
from cli_program import error, on_a_terminal, run

RATE = 44100
TIME = np.arange(RATE // 2) / RATE
NOISE = np.random.default_rng(0).standard_normal(len(TIME))
NOTE = sum(np.sin(2 * np.pi * 110 * n * TIME) / n for n in range(1, 9)) + 1e-3 * NOISE


def plot(tmp_path, *arguments):
    """The pixels of the plot area and its right margin, and the notes."""
    done = run("fft", "--picture", tmp_path / "x.png", *arguments)
    if "cannot draw plots" in done.err or "not installed" in done.err:
        pytest.skip("this build draws no plots")
    assert done.returncode == 0, done.err
    return pytest.importorskip("matplotlib.image").imread(tmp_path / "x.png")[48:-66, 80:, :3], done.err


def dots(pixels):
    """The pixel columns and rows of the dots. The curve is translucent, and text is thin, so only dots have solid areas."""
    is_solid = np.abs(pixels - [0.12, 0.40, 0.70]).max(2) < 0.006
    is_dot = np.lib.stride_tricks.sliding_window_view(is_solid, (5, 5)).all((2, 3))
    columns = np.flatnonzero(is_dot.any(0))
    columns = columns[np.diff(columns, prepend=-9) > 4]
    return columns + 3, is_dot[:, columns].argmax(0) + 3


def positions(pixels):
    """The horizontal positions of the dots, from 0 to 1."""
    return (dots(pixels)[0] - 10) / 1150


def plot_array(tmp_path, signal, *options):
    np.save(tmp_path / "x.npy", signal)
    return plot(tmp_path, "--rate", RATE, *options, tmp_path / "x.npy")[0]


def markers(tmp_path, signal, *options):
    return positions(plot_array(tmp_path, signal, *options))


def test_the_axis_ends_above_the_last_overtone(tmp_path):
    np.testing.assert_allclose(markers(tmp_path, NOTE), np.arange(1, 6) * 110 / (1.2 * 884), atol=0.01)


def test_a_range_and_a_logarithmic_axis(tmp_path):
    np.testing.assert_allclose(markers(tmp_path, NOTE, "--range", "200:400"), [0.1, 0.65], atol=0.01)
    expected = np.log10(np.arange(1, 6) * 110 / 10) / 3
    np.testing.assert_allclose(markers(tmp_path, NOTE, "--range", "10:10000", "--log-frequency"), expected, atol=0.01)


@pytest.mark.parametrize("options", [[], ["--density"]])
def test_noise_gets_no_markers(tmp_path, options):
    assert len(markers(tmp_path, NOISE, *options)) == 0
    assert len(markers(tmp_path, NOISE + 0.2 * np.sin(2 * np.pi * 15000 * TIME), *options)) == 1


@pytest.mark.parametrize(("window", "is_tap_higher"), [([], True), (["--window", "none"], True), (["--window", "hann"], False)])
def test_the_curve_shows_what_the_search_saw(tmp_path, window, is_tap_higher):
    tap = np.exp(-TIME / 0.025) * np.sin(2 * np.pi * 440 * TIME) + 0.02 * np.sin(2 * np.pi * 100 * TIME)
    pixels = plot_array(tmp_path, tap + 1e-3 * NOISE, "--peaks", 2, "--range", "0:500", *window)
    columns, rows = dots(pixels)
    np.testing.assert_allclose(positions(pixels), [0.2, 0.88], atol=0.01)
    assert (rows[1] < rows[0]) == is_tap_higher


@pytest.mark.parametrize("window", [[], ["--window", "none"], ["--window", "hann"]])
def test_a_dot_is_on_its_curve(tmp_path, window):
    """The window takes 5 dB of this tone, which is too little to switch the window off."""
    pixels = plot_array(tmp_path, np.exp(-TIME / 0.11) * np.sin(2 * np.pi * 441 * TIME), "--peaks", 1, "--range", "400:480", *window)
    [column], [row] = dots(pixels)
    is_blue = pixels[..., 2] - pixels[..., 0] > 0.2
    for side in (-7, 7):
        assert is_blue[row - 8:row + 9, column + side].any()


@pytest.mark.parametrize(("hours", "period", "unit", "seconds"), [(1, 24, "day", 86400), (7 * 24, 365.25 * 24, "year", 365.25 * 86400)])
def test_dated_samples_have_the_unit_of_the_terminal(tmp_path, hours, period, unit, seconds):
    steps = hours * np.arange(1000)
    dates = np.datetime64("2001-01-01T00:00") + steps.astype("m8[h]")
    values = np.sin(2 * np.pi * steps / period)
    (tmp_path / "t.csv").write_text("t,x\n" + "".join(f"{t}Z,{x}\n" for t, x in zip(dates, values, strict=True)))
    arguments = ["-c", "x", "--time", "t", "--peaks", 1, tmp_path / "t.csv"]
    assert f"(1/{unit})" in on_a_terminal("fft", *arguments)

    pixels, said = plot(tmp_path, *arguments, "--range", "0:4")
    assert positions(pixels) == pytest.approx([0.25], abs=0.01) and "--range" not in said
    pixels, said = plot(tmp_path, *arguments, "--range", f"0:{2 / seconds}")
    assert positions(pixels) == pytest.approx([0.5], abs=0.01) and f"was read in Hz; the plot shows cycles per {unit}" in said
    said = plot(tmp_path, *arguments, "--range", f"0:{2 / seconds}", "--spectrogram", tmp_path / "s.png")[1]
    assert said.count("was read in Hz") == 1


def test_a_density_per_day_is_plotted_as_with_that_rate(tmp_path):
    dates = np.datetime64("2001-01-01T00:00") + np.arange(1000).astype("m8[h]")
    (tmp_path / "t.csv").write_text("t,x\n" + "".join(f"{t},{x}\n" for t, x in zip(dates, NOISE, strict=False)))
    images = []
    for unit in (["--time", "t"], ["--rate", 24]):
        plot(tmp_path, "-c", "x", "--density", "--spectrogram", tmp_path / "s.png", *unit, tmp_path / "t.csv")
        images.append([pytest.importorskip("matplotlib.image").imread(tmp_path / name)[40:-40] for name in ("x.png", "s.png")])
    for dated, with_rate in zip(*images, strict=True):  # the same curves and ticks; only the titles differ
        np.testing.assert_allclose(dated, with_rate, atol=0.02)


def test_a_picture_is_png_whatever_its_name(tmp_path):
    done = run("fft", "--picture", tmp_path / "a.svg", "-", input="1\n2\n")
    assert "will be a PNG image" in done.err or "cannot draw plots" in done.err


@pytest.mark.parametrize(("options", "message"), [(["--range", "1:2"], "is for plots"), (["--log-frequency"], "is for plots"),
                                                  (["--range", "5", "--picture", "a.png"], "such as 50:2000"),
                                                  (["--range", "9:3", "--picture", "a.png"], "such as 50:2000")])
def test_errors(tmp_path, options, message):
    assert message in error("fft", *options, "-", input="1\n", status=2, cwd=tmp_path)
