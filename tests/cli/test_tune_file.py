# SPDX-License-Identifier: AGPL-3.0-or-later
"""tune, bench and plan on a .npy file. The only timings relied on are those of a kernel that is tens of times too slow."""
import json
import struct

import numpy as np
import pytest
from cli_program import answer, error, run, to_bf16
from patience import require_in_time, with_growing_patience

SLOW = {"SPIRAL_HEUR_K": "mk: bitonic"}


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path / "home"))
    np.save("data.npy", np.random.default_rng(0).normal(size=(1, 1 << 17)).astype("f4"))
    return tmp_path


@with_growing_patience
def test_a_slow_rule_shows_as_a_gain(home, patience=1):
    said = answer("tune", "data.npy", "-k", 8, "--budget", 4 * patience, env=SLOW)
    require_in_time(any(each["verdict"] == "faster" for each in said["gains"]))  # the budget has to suffice for a verdict
    (gain,) = said["gains"]
    assert (gain["kind"], gain["dtype"], gain["rows"], gain["cols"], gain["k"]) == ("topk", "f32", 1, 1 << 17, 8)
    assert gain["verdict"] == "faster" and "bitonic" in gain["before"]["kernel"] and "bitonic" not in gain["after"]["kernel"]
    assert 1 < gain["low"] <= gain["speedup"] <= gain["high"]
    assert gain["speedup"] == pytest.approx(gain["before"]["ns"] / gain["after"]["ns"])
    entry = json.loads((home / "tuner.json").read_text())[0]
    is_for_own_shape = said["changed"] == 1 and entry["gain"] == 0
    assert said["gain"] > 1 if is_for_own_shape else said["gain"] == pytest.approx(np.exp(entry["gain"]), rel=1e-3)
    assert said["gain"] < gain["speedup"]  # relative to the fallback
    assert not (home / "tuner.json.state").exists()
    text = run("tune", "data.npy", "-k", 8, check=0, env=SLOW).out
    assert "rules select a slower plan" in text and "applies to all data of this shape" in text
    assert text.splitlines()[-2].split() == ["request", "before", "after", "kernel", "gain", "(99%", "interval)"]


def test_a_new_process_runs_the_installed_winner(home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    (gain,) = answer("tune", "data.npy", "-k", 8, "--install")["gains"]
    plan = answer("plan", "data.npy", "-k", 8)
    assert (plan["source"], plan["choice"]) == ("table", gain["after"]["choice"])
    assert answer("tune", "data.npy", "-k", 8)["gains"][0]["before"]["choice"] == plan["choice"]


@pytest.mark.parametrize(("axis", "shape"), [(0, (35, 3)), (1, (21, 5)), (-1, (15, 7))])
def test_axes(home, axis, shape):
    values = np.random.default_rng(1).normal(size=(3, 5, 7))
    values[1, 2, 3] = np.nan
    np.save("cube.npy", values)
    plan = answer("plan", "cube.npy", "-k", 2, "--axis", axis)
    assert (plan["kind"], plan["dtype"], plan["rows"], plan["cols"]) == ("topk", "f64", *shape)
    gains = answer("tune", "cube.npy", "-k", "1,2", "--axis", axis, "--kinds", "midk")["gains"]
    assert sorted((gain["kind"], gain["rows"], gain["cols"], gain["k"]) for gain in gains) == [("midk", *shape, 1), ("midk", *shape, 2)]
    done = run("bench", "cube.npy", "-k", 2, "--axis", axis, "--reps", 1, "--threads", 1, "--json", check=0)
    assert {(row["rows"], row["cols"], row["dtype"], row["data"]) for row in json.loads(done.out)} == {(*shape, "f64", "file")}
    assert ("contiguous" in done.err) == (axis != -1)


def test_bfloat16(home):
    np.save("half.npy", to_bf16(np.arange(300)))
    assert answer("tune", "half.npy", "-k", 3, "--dtypes", "bf16")["gains"][0]["dtype"] == "bf16"


def test_the_plot(home):
    done = run("tune", "data.npy", "-k", "1,8", "--picture", "gain.png")
    if "cannot draw plots" in done.err or "libpng" in done.err:
        pytest.skip("this build draws no plots")
    image = (home / "gain.png").read_bytes()
    assert done.returncode == 0 and image[1:4] == b"PNG" and struct.unpack(">II", image[16:24]) == (1280, 64 + 2 * 104)


@pytest.mark.parametrize(("arguments", "status", "words"), [
    (["tune", "data.npy"], 2, "-k: missing"),
    (["tune", "data.npy", "-k", "8,999999"], 2, "-k: 999999 is more than the 131072 elements"),
    (["tune", "data.npy", "-k", 8, "--shapes", "1x9"], 2, "--shapes: cannot be combined with a FILE"),
    (["tune", "data.npy", "-k", 8, "--resume"], 2, "--resume: cannot be combined with a FILE"),
    (["tune", "data.npy", "-k", 8, "--dtypes", "f64"], 2, "--dtypes: data.npy holds f32, not f64"),
    (["tune", "data.npy", "-k", 8, "--kinds", "topk,fft"], 2, "--kinds: the time of an FFT"),
    (["tune", "data.npy", "--kinds", "fft"], 2, "--kinds: the time of an FFT"),
    (["tune", "data.npy", "-k", 8, "--out", "data.npy"], 2, "--out: would overwrite the data"),
    (["tune", "data.npy", "-k", 8, "--picture", "data.npy"], 2, "--picture: would overwrite the data"),
    (["tune", "data.npy", "-k", 8, "--picture", "tuner.json"], 2, "--picture: would overwrite the table"),
    (["tune", "data.npy", "-k", 8, "--axis", 2], 2, "--axis: 2 is out of range"),
    (["tune", "data.npy", "-k", 8, "--picture", "-"], 2, "--picture"),
    (["tune", "--axis", 0], 2, "--axis: needs a FILE"),
    (["tune", "empty.npy", "-k", 1], 1, "empty.npy: has no elements"),
    (["tune", "missing.npy", "-k", 1], 1, "missing.npy"),
    (["bench", "data.npy", "-k", 8, "--data", "few"], 2, "--data: cannot be combined with a FILE"),
    (["plan", "data.npy", "-k", 999999], 2, "-k: 999999 is more than the 131072 elements along the axis of data.npy"),
    (["plan", "data.npy", "-k", 8, "--rows", 3], 2, "--rows: cannot be combined with a FILE"),
])
def test_errors(home, arguments, status, words):
    np.save("empty.npy", np.zeros((3, 0)))
    assert words in error(*arguments, status=status)
    assert not (home / "tuner.json").exists() and np.load("data.npy").shape == (1, 1 << 17)
