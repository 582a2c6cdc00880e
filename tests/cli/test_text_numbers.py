# SPDX-License-Identifier: AGPL-3.0-or-later
"""Numbers of text by their exact value: integers of 64 bits, fractions among them, sizes and dates, in every form of output."""
import json
import random
from fractions import Fraction

import numpy as np
import pytest
from cli_program import answer, error, run

LARGE = 740245381351497731


def test_integers_that_a_double_rounds():
    text = f"{LARGE}\n{LARGE + 4}\n{LARGE - 2}\n"
    assert run("topk", "-k", 1, "-", input="740245381351497728\n", check=0).out == "0\t0\t0\t740245381351497728\n"
    assert run("topk", "-k", 2, "-", input=text, check=0).out == f"0\t0\t1\t{LARGE + 4}\n0\t1\t0\t{LARGE}\n"
    assert answer("bottomk", "-k", 3, "-", input=text)["values"] == [[LARGE - 2, LARGE, LARGE + 4]]
    assert answer("midk", "-k", 1, "--quiet", "-", input=text)["values"] == [[LARGE]]


@pytest.mark.parametrize("kind", ["topk", "bottomk", "window"])
@pytest.mark.parametrize("k", [5, 2000])
def test_random_integers_and_fractions(kind, k):
    source = random.Random(k)
    words = []
    for _ in range(30_000):
        near = (1 << source.choice([3, 53, 60, 63])) + source.randrange(-40, 40)
        words.append(source.choice([str(near), str(-near), f"{source.randrange(40)}.5"]))
    words = [word if -(1 << 63) <= Fraction(word) else "0" for word in words]
    arguments = ["--lo", 0, "--hi", k] if kind == "window" else ["-k", k]
    order = sorted(range(len(words)), key=lambda index: Fraction(words[index]) * (-1 if kind == "topk" else 1))
    out = run(kind, *arguments, "-", input="\n".join(words), check=0).out
    shown = [line.split("\t")[2:] for line in out.splitlines()]
    assert [int(index) for index, _ in shown] == order[:k]
    assert [Fraction(value) for _, value in shown] == [Fraction(words[index]) for index in order[:k]]


@pytest.mark.parametrize("numbers, dtype, words", [
    ([1, 2, 3], "float64", []),
    ([LARGE, 5, -1], "int64", ["int64"]),
    ([(1 << 64) - 1, 5], "uint64", ["uint64"]),
    ([LARGE, 0.5], "float64", ["rounds 1"]),
    ([(1 << 64) - 1, -5], "float64", ["rounds 1"]),
])
def test_files_hold_the_values_where_they_can(tmp_path, numbers, dtype, words):
    done = run("bottomk", "-k", 3, "-", "-o", tmp_path / "out", input="\n".join(map(str, numbers)), check=0)
    values = np.load(tmp_path / "out.values.npy")
    assert values.dtype == dtype and values.tolist() == [np.dtype(dtype).type(number) for number in sorted(numbers)]
    assert all(word in done.err for word in words) and bool(words) == bool(done.err)


def test_bounds_are_exact():
    text = f"1.5\n{LARGE}\n{LARGE + 1}\n2\n{LARGE + 2}\n"
    assert answer("compact", "--lower", LARGE + 1, "--upper", LARGE + 1, "-", input=text)["indices"] == [[2]]
    assert answer("compact", "--lower", 1.25, "--upper", 1.75, "-", input=text)["values"] == [[1.5]]
    assert answer("compact", "--lower", 2, "-", input=text)["values"] == [[LARGE, LARGE + 1, 2, LARGE + 2]]


def test_sizes_are_shown_as_they_stand():
    text = "4.0K\tlogs\n0\tb\n512\tc\n1MiB\td\n2KB\te\n"
    ask = ["--column", 1, "--units", "--show", 2, "-"]
    assert run("topk", "-k", 3, *ask, input=text, check=0).out == "0\t0\td\t1MiB\n0\t1\tlogs\t4.0K\n0\t2\te\t2KB\n"
    assert answer("compact", "--lower", "1K", "--upper", "4K", *ask, input=text)["values"] == [["4.0K", "2KB"]]
    assert "4.0K" in error("topk", "-k", 1, "--column", 1, "--show", 2, "-", input=text, status=1)


def test_dates():
    text = "when,what\n2024-05-06,a\n2023-12-31T23:59:59Z,b\n2024-05-06T07:00:00+02:00,c\n"
    ask = ["--column", "when", "--type", "date"]
    assert run("topk", "-k", 2, *ask, "--show", "what", "-", input=text, check=0).out == (
        "0\t0\tc\t2024-05-06T07:00:00+02:00\n0\t1\ta\t2024-05-06\n")
    assert answer("compact", "--lower", "2024-01-01", *ask, "-", input=text)["indices"] == [[0, 2]]


def test_missing_cells_and_nan():
    text = "n\n3\n\nNA\nnan\n\\N\n5\n"
    done = run("topk", "-k", 9, "--column", "n", "--json", "-", input=text, check=0)
    found = json.loads(done.out)
    assert found["indices"] == [[4, 0]] and found["values"] == [[5, 3]] and "left out 3 records" in done.err
    done = run("topk", "-k", 9, "--column", "n", "--nan", "greatest", "--json", "-", input=text, check=0)
    found = json.loads(done.out)
    assert found["indices"] == [[2, 4, 0]] and found["values"] == [["nan", 5, 3]] and "left out 2 records" in done.err
    assert "line 4" in error("topk", "-k", 1, "--column", "n", "--missing", "error", "-", input=text, status=1)


@pytest.mark.parametrize("options, wanted, said", [
    (["--missing", "any"], [7, 5, 3, -999], ["left out 4 records", "3 of them", "line 3"]),
    (["--missing", "any", "--null", "broken,unknown"], [7, 5, 3, -999], ["left out 4 records", "1 of them", "line 6"]),
    (["--missing", "any", "--null", "-999,broken,unknown"], [7, 5, 3], ["left out 5 records", "1 of them", "line 6"]),
])
def test_records_without_a_number_are_left_out(options, wanted, said):
    text = "n,what\n3,a\nbroken,b\n5,c\n,d\n7,e,f\nunknown,g\n-999,h\n7,i\n"
    done = run("topk", "-k", 9, "--column", "n", *options, "-", input=text, check=0)
    assert [float(line.split("\t")[3]) for line in done.out.splitlines()] == wanted
    assert all(words in done.err for words in said)
    assert "--missing any" in error("topk", "-k", 1, "--column", "n", "-", input=text, status=1)


def test_the_first_record_that_was_left_out_has_its_line():
    """However far into the file it is, and whatever reads it."""
    text = "n\n" + "1\n" * 300000 + "oops\n2\n"
    for command in (["topk", "-k", 1], ["quantile", "-p", 50], ["compact", "--lower", 2]):
        said = run(*command, "--column", "n", "--missing", "any", "-", input=text, check=0).err
        assert "left out 1 record without a number in n, the first in line 300002" in said


@pytest.mark.parametrize(
    "command", ["topk", "midk -k 1", "quantile", "compact --upper inf", "topk --by k --each mean", "topk --missing error"]
)
@pytest.mark.parametrize("line", ["{},{}", "{} {}", "k={} n={}", '{{"k":"{}","n":"{}"}}'])
@pytest.mark.parametrize("cells", ["1 3", "1ms 3s"])
def test_nan_in_text_is_like_na(command, line, cells):
    def result(marker):
        first, last = cells.split()
        rows = [("k", "n")] * (line[:2] == "{}") + [("a", first), ("a", marker), ("b", marker), ("b", last)]
        done = run(*command.split(), "-c", "n", input="".join(line.format(*row) + "\n" for row in rows))
        return done.returncode, done.out, done.err

    assert result("nan") == result("NaN") == result("-nan") == result("NA")


def test_nan_among_dates_and_json_numbers():
    assert run("quantile", "-p", "max", "--type", "date", input="2024-03-01\nnan\n", check=0).out == "2024-03-01\n"
    assert run("quantile", "-p", "max", "-c", "n", input='{"n":1}\n{"n":NaN}\n{"n":2}\n', check=0).out == "2\n"
