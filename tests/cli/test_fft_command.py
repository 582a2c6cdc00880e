# SPDX-License-Identifier: AGPL-3.0-or-later
"""fft: transforms of arrays and text beside NumPy's, files there and back, the strongest frequencies, and what is refused."""
import json

import numpy as np
import pytest

from cli_program import answer, error, run


def complex_of(found):
    return np.array(found["real"]) + 1j * np.array(found["imaginary"])


@pytest.mark.parametrize("dtype", ["f4", "f8", "c8", "c16", ">c16", "i2", "f2"])
def test_arrays_there_and_back(tmp_path, dtype):
    draw = np.random.default_rng(1)
    x = draw.normal(size=(3, 10, 4)) * 9
    x = (x + 1j * draw.normal(size=x.shape) if "c" in dtype else x).astype(dtype)
    single = dtype in ("f4", "c8")
    np.save(tmp_path / "x.npy", np.asfortranarray(x))
    run("fft", tmp_path / "x.npy", "--axis", 1, "-o", tmp_path / "spectrum.npy", check=0)
    made = np.load(tmp_path / "spectrum.npy")
    assert made.dtype == ("c8" if single else "c16") and made.shape == x.shape
    np.testing.assert_allclose(made, np.fft.fft(x.astype("c16"), axis=1), atol=1e-4 if single else 1e-12)
    run("fft", "--inverse", "--axis", -2, "-", "-o", tmp_path / "back.npy", input=(tmp_path / "spectrum.npy").read_bytes(), check=0)
    np.testing.assert_allclose(np.load(tmp_path / "back.npy"), x.astype("c16"), atol=1e-5 if single else 1e-13)
    run("fft", "--inverse", "--real", "--axis", 1, tmp_path / "spectrum.npy", "-o", tmp_path / "real.npy", check=0)
    assert np.array_equal(np.load(tmp_path / "real.npy"), np.load(tmp_path / "back.npy").real)
    found = answer("fft", "--axis", 1, tmp_path / "x.npy")
    assert found["rows"] == 12
    np.testing.assert_allclose(complex_of(found).reshape(3, 4, 10), made.transpose(0, 2, 1), rtol=1e-6)


def test_orders(tmp_path):
    x = np.cumsum(np.random.default_rng(2).normal(size=50))
    np.save(tmp_path / "x.npy", x)
    half = run("fft", "--differint", 0.5, "--rate", 4, tmp_path / "x.npy", "-o", tmp_path / "half.npy", check=0)
    found = answer("fft", "--differint", 0.5, "--rate", 4, tmp_path / "half.npy")["values"][0]
    assert half.out == "" and np.load(tmp_path / "half.npy").dtype == "f8"
    np.testing.assert_allclose(found[1:], np.diff(x) * 4, atol=1e-10)
    run("fft", "--order", 0.4, tmp_path / "x.npy", "-o", tmp_path / "turned.npy", check=0)
    np.testing.assert_allclose(complex_of(answer("fft", "--order", -0.4, tmp_path / "turned.npy"))[0], x, atol=1e-12)


def test_text_and_frequencies():
    lines = run("fft", "--rate", 8, "-", input="1\n0\n-1\n0\n", check=0).out.splitlines()
    assert [line.split("\t") for line in lines] == [["0", "0", "0"], ["2", "2", "0"], ["-4", "0", "0"], ["-2", "2", "0"]]
    assert run("fft", "-", input="2\n", check=0).out == "0\t2\t0\n"


def test_the_strongest_frequencies(tmp_path):
    days = np.arange(24 * 28) / 24
    x = 12 + 5 * np.cos(2 * np.pi * days + 1) + 2 * np.sin(2 * np.pi * days / 7) + np.cos(4 * np.pi * days)
    rows = "\n".join(f"{day},{number}" for day, number in zip(days.tolist(), x.tolist(), strict=True))
    arguments = ["fft", "--column", "temperature", "--rate", 24, "--peaks"]
    done = run(*arguments, 3, "-", input="day,temperature\n" + rows, check=0)
    assert done.out == "1\t1\t5\n0.1428571\t7\t2\n2\t0.5\t1\n"
    assert len(answer(*arguments, 9, "-", input="day,temperature\n" + rows)["peaks"][0]) == 3  # and not what rounding leaves
    np.save(tmp_path / "x.npy", np.stack([x, 0 * x, x * np.cos(np.pi * np.arange(x.size))], 1))
    columns = run("fft", "--axis", 0, "--peaks", 1, "--rate", 24, "--json", tmp_path / "x.npy", check=0)
    found = json.loads(columns.out)["peaks"]
    assert "no peak in row 1:" in columns.err
    assert [len(row) for row in found] == [1, 0, 1] and abs(found[0][0]["frequency"] - 1) < 1e-12
    assert run(*arguments, 3, "--window", "none", "-", input="day,temperature\n" + rows, check=0).out == done.out
    assert "--axis 0 transforms the columns" in run("fft", tmp_path / "x.npy", "-o", tmp_path / "y.npy", check=0).err
    assert found[2][0]["frequency"] == 12 and abs(found[2][0]["amplitude"] - 12) < 1e-9


@pytest.mark.parametrize("arguments, text, status, words", [
    (["--column", "b", "-"], "a,b\n1,2\n1,\n", 1, ["line 3, field 2 (b)", "missing"]),
    (["-"], "1\n2\nnan\n", 1, ["line 3: nan is not a finite number"]),
    (["--column", "b", "-"], 'a,b\n"x\ny",2\n\n,-1e400\n', 1, ["line 5: -1e400 is not a finite number"]),
    (["-"], "", 1, ["no numbers"]),
    (["-"], "1+2j\n3\n", 1, ["line 1, field 1: \"1+2j\" is a complex number", ".npy"]),
    (["--axis", "1", "-"], "1\n", 2, ["--axis: 1"]),
    (["--rate", "0", "-"], "1\n", 2, ["--rate: '0'", "positive"]),
    (["--rate", "fast", "-"], "1\n", 2, ["--rate: 'fast'"]),
    (["--order", "nan", "-"], "1\n", 2, ["--order: 'nan'"]),
    (["--order", "1", "--differint", "1", "-"], "1\n", 2, ["--order", "--differint"]),
    (["--peaks", "1", "--inverse", "-"], "1\n", 2, ["--peaks", "--inverse"]),
    (["--json", "-o", "x.npy", "-"], "1\n", 2, ["--json", "-o"]),
    (["-o", "", "-"], "1\n", 2, ["-o: '' names no file"]),
    (["-o", "-", "-"], "1\n", 2, ["-o: '-' names no file"]),
    (["-o", "no/such/folder.npy", "-"], "1\n", 1, ["no/such"]),
    ([], None, 2, ["INPUT"]),
])
def test_refusals(arguments, text, status, words, tmp_path):
    message = error("fft", *arguments, input=text, status=status, cwd=tmp_path)
    assert all(word in message for word in words), message
    assert not list(tmp_path.iterdir())


def test_refusals_of_arrays(tmp_path):
    np.save(tmp_path / "c.npy", np.ones((2, 3), "c8"))
    np.save(tmp_path / "n.npy", np.array([[1, 2, 3], [1, np.nan, 3]]))
    np.save(tmp_path / "e.npy", np.ones((2, 0)))
    assert "array.real" in error("fft", "--peaks", 1, tmp_path / "c.npy", status=2)
    assert "row 1, position 1 is nan" in error("fft", "--peaks", 1, tmp_path / "n.npy", status=1)
    assert "no numbers" in error("fft", tmp_path / "e.npy", status=1)
    assert "array.real" in error("topk", "-k", 1, tmp_path / "c.npy", status=1)  # which has no order


def test_broken_rules_are_told():
    rules = {"SPIRAL_HEUR_K": "fft: 3"}
    assert "rules ignored: SPIRAL_HEUR_K:1:1" in run("fft", "-", input="1\n2\n", check=0, env=rules).err
    assert run("fft", "--quiet", "-", input="1\n2\n", check=0, env=rules).err == ""
