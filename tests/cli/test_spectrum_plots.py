# SPDX-License-Identifier: AGPL-3.0-or-later
"""The frequency axis of spectrum plots, and which peaks get markers."""
import numpy as np
import pytest
from cli_program import error, run

RATE = 44100
TIME = np.arange(RATE // 2) / RATE
NOISE = np.random.default_rng(0).standard_normal(len(TIME))
NOTE = sum(np.sin(2 * np.pi * 110 * n * TIME) / n for n in range(1, 9)) + 1e-3 * NOISE


def markers(tmp_path, signal, *options):
    """The horizontal positions of the dots, from 0 to 1. The curve is translucent, and text is thin, so only dots have solid areas."""
    np.save(tmp_path / "x.npy", signal)
    done = run("fft", "--rate", RATE, "--picture", tmp_path / "x.png", *options, tmp_path / "x.npy")
    if "cannot draw plots" in done.err or "not installed" in done.err:
        pytest.skip("this build draws no plots")
    assert done.returncode == 0, done.err
    pixels = pytest.importorskip("matplotlib.image").imread(tmp_path / "x.png")[48:-66, 80:, :3]
    is_solid = np.abs(pixels - [0.12, 0.40, 0.70]).max(2) < 0.006
    columns = np.flatnonzero(np.lib.stride_tricks.sliding_window_view(is_solid, (5, 5)).all((2, 3)).any(0))
    return (columns[np.diff(columns, prepend=-9) > 4] + 3 - 10) / 1150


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


def test_a_picture_is_png_whatever_its_name(tmp_path):
    done = run("fft", "--picture", tmp_path / "a.svg", "-", input="1\n2\n")
    assert "will be a PNG image" in done.err or "cannot draw plots" in done.err


@pytest.mark.parametrize(("options", "message"), [(["--range", "1:2"], "is for plots"), (["--log-frequency"], "is for plots"),
                                                  (["--range", "5", "--picture", "a.png"], "such as 50:2000"),
                                                  (["--range", "9:3", "--picture", "a.png"], "such as 50:2000")])
def test_errors(tmp_path, options, message):
    assert message in error("fft", *options, "-", input="1\n", status=2, cwd=tmp_path)
