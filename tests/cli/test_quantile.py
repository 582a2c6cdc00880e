# SPDX-License-Identifier: AGPL-3.0-or-later
"""quantile beside numpy.quantile: text, arrays, groups, pipes, and rows that are read more than once."""
import json
import subprocess

import numpy as np
import pytest

from cli_program import PROGRAM, answer, error, run

METHODS = ["linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "averaged_inverted_cdf", "closest_observation",
           "interpolated_inverted_cdf", "hazen", "weibull", "median_unbiased", "normal_unbiased"]
# NumPy took another of two elements that are equally near before 2.2; tests/python/interop/test_quantiles.py has a reference of its own.
LIKE_NUMPYS = [method for method in METHODS if method != "closest_observation"]


def lines(values):
    return "".join(f"{value!r}\n" for value in values)


def printed(*arguments, **options):
    done = run("quantile", *arguments, check=0, **options)
    return [line.split("\t") for line in done.out.splitlines()]


def numbers(*arguments, **options):
    return [[float(cell) for cell in line] for line in printed(*arguments, **options)]


# ---- text ----------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("method", LIKE_NUMPYS)
def test_all_methods(method):
    rng = np.random.default_rng(METHODS.index(method))
    for n in (1, 2, 3, 10, 77, 1000):
        x = rng.normal(size=n) if n % 2 else rng.integers(0, 9, n).astype("f8")
        p = [0, 50, 100, 12.5, *np.round(rng.random(5) * 100, 2)]
        found = numbers("-p", ",".join(f"{each!r}" for each in map(float, p)), "--method", method, "-", input=lines(x.tolist()))
        np.testing.assert_array_equal(found, [np.percentile(x, p, method=method)])


def test_what_people_write():
    for text, wanted in (("median", "500.5"), ("p50", "500.5"), ("50%", "500.5"), ("99th", "990.01"), ("P99", "990.01"),
                         ("min, max", "1 1000"), ("0.5%", "5.995"), ("0,1,50", "1 10.99 500.5"), ("0.5,50", "5.995 500.5")):
        assert printed("-p", text, "-", input=lines(range(1, 1001))) == [wanted.split()]


@pytest.mark.parametrize("text, words", [("0.99", ["write 99,", "0.99%"]), ("0.07,1", ["write 7,"]), ("p999", ["0 to 100", "99.9"]),
                                         ("-1", ["0 to 100"]),
                                         ("50,,99", ["empty"]), ("fifty", ["-p 50,95,99"]), ("nan", ["not a percentage"]), ("", ["empty"])])
def test_percentages_that_are_none(text, words):
    said = error("quantile", "-p", text, "-", status=2, input="1\n")
    assert said.startswith("spiraltorch quantile: -p: ")
    assert all(word in said for word in words)


def test_standard_input_needs_no_name():
    assert run("quantile", "-p", 50, input="1\n3\n", check=0).out == "2\n"


def test_usage():
    assert "did you mean 'linear'" in error("quantile", "-p", 5, "--method", "liner", "-", status=2, input="1\n")
    assert "no numbers" in error("quantile", "-p", 5, "-", status=2, input="")


def test_a_table_in_json():
    table = "host,ms\na,4\nb,2\na,3\n"
    assert answer("quantile", "-p", "50,100", "--column", "ms", "-", input=table) == {
        "rows": 1, "method": "linear", "percentiles": [50, 100], "counts": [3], "values": [[3, 4]]}


def test_missing_cells_are_left_out_and_counted():
    done = run("quantile", "-p", 50, "--column", "b", "-", input="a,b\n1,5\n2,\n3,9\n4,NA\n", check=0)
    assert done.out == "7\n"
    assert "left out 2 records" in done.err


def test_nan():
    text = "3\nnan\n1\n2\n"
    assert run("quantile", "-p", "0,50", "-", input=text, check=0).out == "1\t2\n"
    done = run("quantile", "-p", "0,50", "--nan", "propagate", "-", input=text, check=0)
    assert done.out == "nan\tnan\n" and "--nan omit" in done.err
    assert run("quantile", "-p", "0,50", "--nan", "omit", "-", input=text, check=0).out == "1\t2\n"
    assert "index 1 is NaN" in error("quantile", "-p", 50, "--nan", "error", "-", status=1, input=text)
    assert run("quantile", "-p", 50, "--nan", "omit", "-", input="nan\n", check=0).out == "nan\n"


def test_integers_beyond_doubles():
    x = [2**53 + 1, 2**53 + 3, 2**64 - 1, 7, 2**53 + 2]
    assert printed("-p", "0,25,50,75,100", "--method", "lower", "-", input=lines(x)) == [[str(value) for value in sorted(x)]]
    assert printed("-p", "100", "-", input=f"{2**63 - 1}\n{-2**63}\n") == [[str(2**63 - 1)]]
    assert answer("quantile", "-p", "50", "-", input=lines(x))["values"] == [[2**53 + 2]]
    # Half-way between two of them, rounded once.
    assert printed("-p", "50", "-", input=f"{2**53 + 1}\n{2**53 + 3}\n") == [[f"{float(2**53 + 2)!r}".removesuffix(".0")]]


def test_dates():
    dates = "2024-01-01\n2024-01-02\n2024-01-04\n2024-01-04T12:00:00.5Z\n"
    assert printed("-p", "0,50,100", "--type", "date", "-", input=dates) == [["2024-01-01", "2024-01-03", "2024-01-04T12:00:00.5Z"]]
    assert printed("-p", "25", "--type", "date", "-", input="2024-01-01\n2024-01-03\n") == [["2024-01-01T12:00:00Z"]]
    table = "g,t\na,2024-01-01\nb,2024-05-01\na,2024-01-03\n"
    found = printed("-p", "50", "--type", "date", "--by", "g", "--column", "t", "-", input=table)
    assert found == [["a", "2024-01-02"], ["b", "2024-05-01"]]


def test_sizes_come_out_as_numbers():
    assert printed("-p", "0,50", "--units", "-", input="4.0K\n1KB\n1MiB\n") == [["1000", "4096"]]


def test_output_file(tmp_path):
    run("quantile", "-p", "0,50", "-", "-o", tmp_path / "out", input="1\n2\n", check=0)
    np.testing.assert_array_equal(np.load(tmp_path / "out.values.npy"), [1, 1.5])
    done = run("quantile", "-p", "0,100", "-", "-o", tmp_path / "out", input=f"1\n{2**53 + 1}\n", check=0)
    found = np.load(tmp_path / "out.values.npy")
    assert found.dtype == "i8" and found.tolist() == [1, 2**53 + 1] and "int64" in done.err


# ---- groups ----------------------------------------------------------------------------------------------------------------


def grouped(table, by, p, method="linear"):
    """The lines that are wanted: groups in the order of their first line."""
    groups = {}
    for *names, value in table:
        groups.setdefault(tuple(names[:by]), []).append(value)
    return [[*name, *np.percentile(values, p, method=method)] for name, values in groups.items()]


@pytest.mark.parametrize("rows, groups", [(2000, 5), (3000, 2000), (1_200_000, 3), (1_200_000, 5_000)])
def test_groups(rows, groups, tmp_path):
    """Few and many; and more numbers than are held, of which one group has nearly all, or none has many."""
    rng = np.random.default_rng(rows + groups)
    number = np.minimum(rng.integers(0, groups, rows), rng.integers(0, groups, rows) * (2 if groups > 10 else 0))
    values = rng.integers(0, 1000, rows)
    table = [(f"g{a}", v) for a, v in zip(number.tolist(), values.tolist(), strict=True)]
    path = tmp_path / "table.csv"
    path.write_text("host,ms\n" + "".join(f"{name},{value}\n" for name, value in table))
    found = printed("-p", "50,95", "--column", "ms", "--by", "host", path)
    wanted = grouped(table, 1, [50, 95])
    assert [row[0] for row in found] == [row[0] for row in wanted]
    np.testing.assert_allclose([[float(cell) for cell in row[1:]] for row in found], [row[1:] for row in wanted], rtol=1e-15)


def test_groups_of_two_columns():
    table = "a,b,n\nx,1,5\nx,2,6\nx,1,7\n\"y, z\",1,nan\nx,2,\n"
    found = printed("-p", "50", "--by", "a,b", "--column", "n", "--nan", "omit", "-", input=table)
    assert found == [["x", "1", "6"], ["x", "2", "6"], ["y, z", "1", "nan"]]
    found = answer("quantile", "-p", "50", "--by", "a,b", "--column", "n", "--nan", "propagate", "-q", "-", input=table)
    assert found["groups"] == [["x", "1"], ["x", "2"], ["y, z", "1"]]
    assert found["counts"] == [2, 1, 0] and found["values"] == [[6], [6], ["nan"]]
    assert "-o" in error("quantile", "-p", 50, "--by", "a", "--column", "n", "-o", "x", "-", status=2, input=table)


def test_large_integers_in_groups():
    table = f"g,n\na,{2**53 + 1}\nb,1\na,{2**53 + 5}\nb,3\n"
    found = printed("-p", "0,50", "--by", "g", "--column", "n", "-", input=table)
    assert found == [["a", str(2**53 + 1), "9007199254740996"], ["b", "1", "2"]]


# ---- rows that are longer than what is held --------------------------------------------------------------------------------

LONG = 1_300_000  # a million are held
KINDS = {
    "jumbled": lambda rng: rng.permutation(LONG),
    "rising": lambda rng: np.arange(LONG),
    "equal": lambda rng: np.full(LONG, 7),
    "rising steps": lambda rng: np.arange(LONG) // 300_000,
    "later others": lambda rng: np.concatenate([np.zeros(LONG // 2, "i8"), rng.integers(0, 1 << 40, LONG - LONG // 2)]),
    "large": lambda rng: rng.integers(1 << 60, (1 << 60) + (1 << 24), LONG),
    "rising and large": lambda rng: np.arange(LONG) * 2 + (1 << 62) + 1,
}


@pytest.mark.parametrize("kind", KINDS)
def test_long_text(kind, tmp_path):
    x = KINDS[kind](np.random.default_rng(3)).astype("i8")
    path = tmp_path / "long.txt"
    path.write_text("\n".join(map(str, x.tolist())) + "\n")
    p = "0,0.01,50,95,99,99.999,100"
    ranks = np.floor((LONG - 1) * (np.array([float(each) for each in p.split(",")]) / 100)).astype("i8")
    wanted = np.sort(x)[ranks].tolist()
    found = printed("-p", p, "--method", "lower", path)
    # An integer that a double holds is printed as one, from 10^16 on with an exponent.
    assert [int(cell) if cell.isdigit() else int(float(cell)) for cell in found[0]] == wanted
    with open(path, "rb") as file, subprocess.Popen(["cat"], stdin=file, stdout=subprocess.PIPE) as cat:
        assert printed("-p", p, "--method", "lower", "-", stdin=cat.stdout) == found


def test_a_file_that_is_read_again_has_its_header_once(tmp_path):
    path = tmp_path / "rising.csv"
    path.write_text("ms,name\n" + "".join(f"{i},x\n" for i in range(1_200_000)))
    assert printed("-p", "99", "--method", "nearest", "--column", "ms", path) == [[str(round(1_199_999 * 0.99))]]


# ---- arrays ----------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("dtype", ["f2", "f4", "f8", "i1", "u1", "i2", "u2", "i4", "u4", "i8", "u8"])
def test_arrays(dtype, tmp_path):
    rng = np.random.default_rng(11)
    path = tmp_path / "x.npy"
    for shape in ((7,), (5, 6), (3, 4, 5), (1, 1), (2, 0), (0, 3)):
        if dtype[0] == "f":
            x = rng.normal(size=shape).astype(dtype)
        else:
            x = rng.integers(0, 100, shape).astype(dtype)
        np.save(path, x)
        for axis in range(-1, x.ndim - 1):
            if x.shape[axis] == 0:
                continue
            for method in ("linear", "lower"):
                run("quantile", "-p", "50,10", "--method", method, "--axis", axis, path, "-o", tmp_path / "out", check=0)
                found = np.load(tmp_path / "out.values.npy")
                wanted = np.moveaxis(np.percentile(x.astype("f8"), [50, 10], axis=axis, method=method), 0, axis)
                assert found.dtype == (dtype if dtype[0] == "f" or method == "lower" else "f8")
                rtol, atol = {"f2": (2e-3, 1e-3), "f4": (1e-6, 0)}.get(dtype, (1e-15, 0))
                np.testing.assert_allclose(found.astype("f8"), wanted, rtol=rtol, atol=atol)


def test_rows_are_numbered(tmp_path):
    np.save(tmp_path / "x.npy", np.array([[1, 2, 3], [4, 5, 9]], "i2"))
    assert printed("-p", "50,100", tmp_path / "x.npy") == [["0", "2", "3"], ["1", "5", "9"]]
    assert printed("-p", "50", "--axis", 0, tmp_path / "x.npy") == [["0", "2.5"], ["1", "3.5"], ["2", "6"]]
    np.save(tmp_path / "x.npy", np.array([1, np.nan]))
    assert "row 0, index 1 is NaN" in error("quantile", "-p", 50, "--nan", "error", tmp_path / "x.npy", status=1)


@pytest.mark.parametrize("shape, axis", [((1, 2_200_000), 1), ((2_200_000, 2), 0), ((3000, 750), 0)])
def test_arrays_larger_than_what_is_held(shape, axis, tmp_path):
    x = np.random.default_rng(5).integers(-(1 << 62), 1 << 62, shape)
    np.save(tmp_path / "x.npy", x)
    wanted = np.sort(x, axis=axis).take([(shape[axis] - 1) // 2, shape[axis] - 1], axis=axis)
    for source in ("file", "pipe"):
        with open(tmp_path / "x.npy", "rb") as file, subprocess.Popen(["cat"], stdin=file, stdout=subprocess.PIPE) as cat:
            given = {"stdin": cat.stdout} if source == "pipe" else {}
            run("quantile", "-p", "50,100", "--method", "lower", "--axis", axis, "-" if given else tmp_path / "x.npy", "-o",
                tmp_path / "out", check=0, **given)
            cat.stdout.close()
        np.testing.assert_array_equal(np.load(tmp_path / "out.values.npy"), wanted)


def test_raw_binary_through_a_pipe():
    x = np.arange(12, dtype="f4")
    done = subprocess.run([PROGRAM, "quantile", "-p", "50", "--dtype", "f32", "--cols", "4", "-", "--json"], input=x.tobytes(),
                          capture_output=True, check=True)
    assert json.loads(done.stdout)["values"] == [[1.5], [5.5], [9.5]]


def test_json_has_all_digits_and_a_note_on_altered_names():
    text = b"key,n\na,1\nb,1152921504606846976\na\xff,-1152921504606846977\n"
    options = ["quantile", "-p", "max", "-c", "n", "--by", "key"]
    found = answer(*options, "-q", input=text)
    assert found["groups"] == ["a", "b", "a\ufffd"]
    assert str(found["values"]) == str([[1], [2**60], [-(2**60) - 1]])
    assert "not UTF-8" in run(*options, "--json", input=text, check=0).err
