# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft on what instruments record: tones between steps and under a drift, lost rows, several columns, sound, densities and pictures."""
import datetime
import io
import json
import struct
import wave

import numpy as np
import pytest

from cli_program import answer, error, run

TURN = 2 * np.pi


def table(**columns):
    return ",".join(columns) + "\n" + "".join(",".join(map(str, row)) + "\n" for row in zip(*map(list, columns.values()), strict=True))


def peaks(*arguments, text=None, row=0):
    """Frequencies and amplitudes of a row, and what was said beside them."""
    done = run("fft", "--json", *arguments, *(["-"] if text is not None else []), input=text, check=0)
    return np.array([(peak["frequency"], peak["amplitude"]) for peak in json.loads(done.out)["peaks"][row]]), done.err


def test_a_weak_tone_beside_one_between_two_steps():
    t = np.arange(1000) / 1000
    text = table(x=10 * np.sin(TURN * 49.5 * t) + 0.2 * np.sin(TURN * 60 * t + 2))
    np.testing.assert_allclose(peaks("--rate", 1000, "--peaks", 5, text=text)[0], [(49.5, 10), (60, 0.2)], rtol=1e-10)
    np.testing.assert_allclose(peaks("--rate", 1000, "--peaks", 1, text=text)[0], [(49.5, 10)], rtol=1e-10)
    plain = peaks("--rate", 1000, "--peaks", 1, "--window", "none", text=text)[0][0]
    assert plain[0] in (49, 50) and 6.3 < plain[1] < 6.5


@pytest.mark.parametrize("scale", [1, 1e-200, 1e200])
def test_a_cycle_under_a_drift(scale):
    hours = np.arange(672)
    found = peaks("--rate", 24, "--peaks", 3, text=table(x=scale * (0.1 * hours + np.sin(TURN * hours / 24))))[0]
    np.testing.assert_allclose(found, [(1, scale)], rtol=1e-9)


def test_random_signals_with_lost_rows():
    draw = np.random.default_rng(5)
    for _ in range(200):
        n = int(draw.integers(300, 3001))
        cycles = draw.uniform(6, n / 2 - 6, 2)
        if abs(cycles[1] - cycles[0]) < 4 or draw.random() < 0.3:
            cycles[1] = cycles[0] + (4 if cycles[0] < n / 4 else -4) * draw.uniform(1, 1.5)
        sizes, t = np.array([1, 50 ** -draw.uniform(0.02, 1)]), np.sort(draw.permutation(n)[:n - n // 20])
        x = sizes @ np.sin(TURN * (np.outer(cycles, t) / n + draw.random((2, 1)))) + draw.normal() * 20 * t / n + 3
        found = peaks("-c", "x", "--peaks", 2, text=table(t=t, x=x))[0]
        np.testing.assert_allclose(found * (n, 1), np.stack([cycles, sizes], 1), rtol=1e-6)


def test_many_tones_and_noise(tmp_path):
    draw = np.random.default_rng(6)
    cycles, sizes = 20.3 + 37.37 * draw.permutation(80), 1.03 ** -np.arange(80)
    x = sizes @ np.cos(TURN * (np.outer(cycles, np.arange(8192) / 8192) + draw.random((80, 1)))) + draw.normal(size=8192) * 0.01
    np.save(tmp_path / "x.npy", x.astype("f4"))
    found = peaks("--rate", 8192, "--peaks", 10**9, tmp_path / "x.npy")[0]
    order = np.argsort(found[:80, 0])
    np.testing.assert_allclose(found[order, 0], np.sort(cycles), atol=0.1)
    np.testing.assert_allclose(found[order, 1], sizes[np.argsort(cycles)], rtol=0.05)
    assert 500 < len(found) < 2048 and found[80, 1] < 0.02 and (np.diff(np.sort(found[:, 0])) >= 1).all()


def test_short_lines_have_plain_peaks():
    assert peaks("--peaks", 2, text="1\n0\n-1\n0\n")[0].tolist() == [[0.25, 1]]
    assert peaks("--peaks", 2, text="7\n" * 100)[0].size == 0


KEPT = np.flatnonzero(np.random.default_rng(7).random(1000) > 0.05)
START = datetime.datetime(2024, 2, 29, 23, 59, 59, 500000)
TIMES = {"seconds": KEPT / 1000, "since 1970": [f"{1700000000 + i / 1000:.3f}" for i in KEPT],
         "dates": [(START + datetime.timedelta(milliseconds=int(i))).isoformat(timespec="milliseconds") for i in KEPT]}


@pytest.mark.parametrize("kind", TIMES)
def test_lost_rows(kind):
    text = table(t=TIMES[kind], x=np.sin(TURN * 0.12 * KEPT))
    for arguments, frequency in ((["--time", "t"], 120), (["--rate", 1000], 120), ([], 0.12), (["--time", 1, "--rate", 10], 1.2)):
        found, said = peaks("-c", "x", "--peaks", 1, *arguments, text=text)
        np.testing.assert_allclose(found, [(frequency, 1)], rtol=1e-5)
        assert f"column t has {KEPT.size} times over {KEPT[-1] - KEPT[0] + 1} steps" in said and "these times are used" in said
    found, said = peaks("-c", "x", "--peaks", 1, "--rate", 1000, "--time", "none", text=text)
    assert found[0, 0] > 123 and said == ""
    done = run("fft", "-c", "x", "-", input=text, check=0)
    assert "even spacing is assumed" in done.err and done.out == run("fft", "-c", "x", "--time", "none", "-", input=text, check=0).out


def test_times_that_are_irregular_fall_or_pause():
    draw = np.random.default_rng(8)
    for t in (np.sort(draw.uniform(0, 10, 2000)), np.arange(2000)[::-1] / 200, np.r_[0:1000, 9000:10000] / 200):
        found = peaks("-c", "x", "--time", "t", "--peaks", 1, text=table(x=3 * np.cos(TURN * 17.31 * t + 1), t=t))[0]
        np.testing.assert_allclose(found, [(17.31, 3)], rtol=1e-8)


def test_times_as_loggers_write_them():
    rows, few = np.arange(4000), np.flatnonzero(np.random.default_rng(3).random(4000) > 0.6)
    moments = [datetime.datetime(2024, 1, 31, 23, 30) + datetime.timedelta(seconds=int(i)) for i in rows]
    for times, places, rate in (([f"{i / 400:.3f}" for i in rows], rows, 400), ([f"{i / 800:.3f}" for i in rows], rows, 800),
                                (few / 100, few, 100), ([each.strftime("%Y%m%d%H%M%S") for each in moments], rows, 1),
                                ([each.strftime("%H:%M:%S") for each in moments], rows, 1)):
        found = peaks("-c", "x", "--time", "t", "--peaks", 3, text=table(t=times, x=np.sin(TURN * 0.4 * places)))[0]
        np.testing.assert_allclose(found, [(0.4 * rate, 1)], rtol=2e-4)
    assert "add --time t" in peaks("-c", "x", "--peaks", 1, text=table(t=few, x=np.sin(few)))[1]
    text = "t;x\n" + "".join(f"{i / 1000:.6E};{np.sin(TURN * 0.05 * i):.6E}\n" for i in range(500)).replace(".", ",")
    np.testing.assert_allclose(peaks("-c", "x", "--time", "t", "--peaks", 1, text=text)[0], [(50, 1)], rtol=1e-6)


def test_a_drift_that_bends_makes_no_tones_far_from_it():
    t = np.arange(4000) / 1000
    found = peaks("--rate", 1000, "--peaks", 8, text=table(x=5 * np.exp(-t) + 0.1 * np.sin(TURN * 50 * t)))[0]
    np.testing.assert_allclose(found[(found[:, 0] > 5) & (found[:, 1] > 1e-4)], [(50, 0.1)], rtol=0.02)


def test_first_columns_that_change_nothing():
    days = [datetime.date(2023, 1, 1) + datetime.timedelta(i) for i in range(700)]
    x = np.sin(TURN * np.arange(700) / 7.3)
    alone = answer("fft", "--rate", 7, "--peaks", 1, "-", input=table(x=x))
    for first in (range(700), days, [day.strftime("%Y%m%d") for day in days], np.arange(700) ** 2, ["a"] * 700, x):
        assert answer("fft", "-c", "x", "--rate", 7, "--peaks", 1, "-", input=table(first=first, x=x)) == alone
    months = [f"{2000 + i // 12}-{i % 12 + 1:02}-01" for i in range(240)]
    found = peaks("-c", "x", "--rate", 12, "--peaks", 1, text=table(month=months, x=np.sin(TURN * np.arange(240) / 12)))[0]
    np.testing.assert_allclose(found, [(1, 1)], rtol=2e-3)  # months are not equally long


def test_a_row_for_each_column(tmp_path):
    t = np.arange(200)
    waves = {name: np.sin(TURN * t * cycles / 200) for name, cycles in (("x", 10), ("y", 20), ('"x,y"', 30), ("z", 40))}
    (tmp_path / "log.csv").write_text(table(t=t, **waves))
    for columns, expected in (("z,y,x", [40, 20, 10]), ("x,y", [30]), ("x,y,z", [30, 40]), ("2,-1", [10, 40]), ("y, x", [20, 10])):
        found = answer("fft", "-c", columns, "--rate", 200, "--peaks", 1, tmp_path / "log.csv")["peaks"]
        assert [round(row[0]["frequency"], 6) for row in found] == expected
    run("fft", "-c", "x,z", "-", "-o", tmp_path / "out.npy", input=(tmp_path / "log.csv").read_text(), check=0)
    np.testing.assert_allclose(np.load(tmp_path / "out.npy"), np.fft.fft([waves["x"], waves["z"]]), atol=1e-11)
    assert 'no column "w"' in error("fft", "-c", "x,w", tmp_path / "log.csv", status=2)


def sound(samples, width, rate=8000):
    """A file by Python's own writer, of whole numbers with a column for each channel."""
    file = io.BytesIO()
    with wave.open(file, "wb") as out:
        out.setparams((samples.shape[1], width, rate, 0, "NONE", ""))
        out.writeframes((samples + (128 if width == 1 else 0)).astype("<i8").view("u1").reshape(-1, 8)[:, :width].tobytes())
    return file.getvalue()


def riff(kind, channels, width, samples, size=None, order="<"):
    """The same by hand: in the extensible format, and behind a chunk of odd size."""
    header = struct.pack(order + "HHIIHHHHII12x", 0xfffe, channels, 8000, 0, channels * width, 8 * width, 22, 8 * width, 0, kind)
    chunks = [(b"LIST", 3, b"abc\0"), (b"fmt ", len(header), header), (b"data", len(samples) if size is None else size, samples)]
    return (b"RIFF" if order == "<" else b"RIFX") + bytes(4) + b"WAVE" + b"".join(a + struct.pack(order + "I", b) + c for a, b, c in chunks)


def samples_of(content):
    return np.array(answer("fft", "--differint", 0, "-", input=content)["values"]).T


@pytest.mark.parametrize("width", [1, 2, 3, 4])
def test_sound_of_whole_numbers(width, tmp_path):
    half = 2 ** (8 * width - 1)
    samples = np.array([[-half, 0], [half - 1, -1], [1, half // 2]])
    assert np.array_equal(samples_of(sound(samples, width)), samples / half)
    tones = np.round(half / 2 * np.sin(TURN * np.outer(np.arange(4000) / 8000, [440.5, 1234])))
    (tmp_path / "a.wav").write_bytes(sound(tones, width))
    for row, frequency in enumerate([440.5, 1234]):
        np.testing.assert_allclose(peaks("--peaks", 1, tmp_path / "a.wav", row=row)[0], [(frequency, 0.5)], rtol=1e-3)


def test_sound_of_other_kinds():
    x = np.array([[0.5, -2], [0.25, 0], [1, 3]])
    for order, width, size in (("<", 4, None), ("<", 8, 0), (">", 4, 0xffffffff)):
        assert np.array_equal(samples_of(riff(3, 2, width, x.astype(f"{order}f{width}").tobytes(), size, order)), x)
    assert "using the 2 frames" in run("fft", "-", input=riff(1, 1, 2, bytes(5), 100), check=0).err
    for content, words in ((riff(7, 1, 1, b"ab"), "compressed"), (riff(1, 0, 2, b"ab"), "no channels"), (riff(3, 1, 2, b"ab"), "neither"),
                           (riff(1, 1, 2, b""), "no numbers"), (sound(np.ones((4, 1)), 4).replace(b"\4\0 \0", b"\4\0\20\0"), "do not fit"),
                           (riff(1, 1, 2, b"ab")[:40], "truncated")):
        assert words in error("fft", "-", input=content, status=1)
    assert ".wav file" in error("fft", "-c", 1, "-", input=riff(1, 1, 2, b"ab"), status=2)


@pytest.mark.parametrize("n, segment", [(5000, None), (100, None), (999, 101)])
def test_density(n, segment, tmp_path):
    welch = pytest.importorskip("scipy.signal").welch
    x = np.random.default_rng(9).normal(size=(n, 3)) + 5
    np.save(tmp_path / "x.npy", x)
    arguments = ["fft", "--density", "--axis", 0, "--rate", 50, tmp_path / "x.npy", *(["--segment", segment] if segment else [])]
    frequencies, expected = welch(x, 50, nperseg=min(segment or 256, n), axis=0)
    found = answer(*arguments)
    np.testing.assert_allclose(found["frequencies"], frequencies, rtol=1e-14)
    np.testing.assert_allclose(found["densities"], expected.T, rtol=1e-9)
    run(*arguments, "-o", tmp_path / "out.npy", check=0)
    np.testing.assert_allclose(np.load(tmp_path / "out.npy"), expected, rtol=1e-9)
    assert run(*arguments, check=0).out.splitlines()[1].split("\t") == ["0", repr(found["frequencies"][1]), repr(found["densities"][0][1])]


def test_spectral_derivatives():
    t = np.arange(1000) / 1000
    found = answer("fft", "--differint", -1, "--method", "spectral", "--rate", 1000, "-", input=table(a=9.81 + np.cos(TURN * 50 * t)))
    np.testing.assert_allclose(found["values"][0], np.sin(TURN * 50 * t) / (TURN * 50), atol=1e-14)


def pixels_of(path):
    return pytest.importorskip("matplotlib.image").imread(path)[..., :3]


def test_pictures(tmp_path):
    t = np.arange(16000) / 8000
    (tmp_path / "a.wav").write_bytes(sound(np.round(9000 * np.sin(TURN * np.where(t < 1, 1000, 3000) * t) * (1 + (t < 1)))[:, None], 2))
    done = run("fft", "--picture", tmp_path / "a.png", "--spectrogram", tmp_path / "b.png", tmp_path / "a.wav")
    if "cannot draw plots" in done.err or "not installed" in done.err:
        pytest.skip("this build draws no plots")
    assert (done.returncode, done.out) == (0, "")
    area = pixels_of(tmp_path / "a.png")[48:-66, 90:-40]
    highest = np.argmax(area[..., 2] - area[..., 0] > 0.3, axis=0)
    assert abs(np.argmin(np.where(highest > 0, highest, 999)) / area.shape[1] - 0.25) < 0.04  # the name of the peak at 1000 Hz
    area = pixels_of(tmp_path / "b.png")[48:-66, 90:-130].sum(2)
    np.testing.assert_allclose(4000 - area[:, [200, 900]].argmax(0) / area.shape[0] * 4000, [1000, 3000], atol=40)
    for text in ("1\n", "0\n" * 50, "1e150\n-1e150\n" * 20):
        for more in ([], ["--density"]):
            run("fft", "--picture", tmp_path / "a.png", "--spectrogram", tmp_path / "b.png", *more, "-", input=text, check=0)


@pytest.mark.parametrize("arguments, text, status, words", [
    (["-c", "x", "--time", "t"], "t,x\n1,1\n2,1\n2,1\n", 1, ["line 4", "column t repeats"]),
    (["-c", "x", "--time", "t"], "t,x\n1,1\n2,1\n3,1\n1e9,1\n", 1, ["spans 999999999 steps"]),
    (["-c", "x", "--time", "t"], "t,x\n1,1\n,1\n", 1, ["line 3", "missing"]),
    (["-c", "x", "--time", "when"], "t,x\n1,1\n", 2, ["--time", 'no column "when"']),
    (["--time", "t"], "t\n1\n", 2, ["--time", "--column"]),
    (["-c", "x,t", "--axis", "0"], "t,x\n1,1\n", 2, ["--axis"]),
    (["--window", "none"], "1\n", 2, ["--window", "--peaks"]),
    (["--method", "spectral"], "1\n", 2, ["--method", "--differint"]),
    (["--segment", "8"], "1\n", 2, ["--segment", "--density"]),
    (["--density", "--peaks", "1"], "1\n", 2, ["--peaks", "--density"]),
    (["--picture", "a.png", "--inverse"], "1\n", 2, ["--picture", "--inverse"]),
    (["--picture", "no/such/a.png"], "1\n", 1, ["no/such/a.png"]),
])
def test_refusals(arguments, text, status, words, tmp_path):
    message = error("fft", *arguments, "-", input=text, status=status, cwd=tmp_path)
    assert all(word in message for word in words), message
    assert not list(tmp_path.iterdir())
