# SPDX-License-Identifier: AGPL-3.0-or-later
"""Ranks within groups and of groups, and numbers that equal the last one."""
import json
import math
import random

import numpy as np
import pytest
from cli_program import answer, error, on_a_terminal, run

LOG = "host,day,ms\nb,1,5\na,1,9\nb,2,7\na,1,9\nb,1,\na,2,3\n"


def ranked(rows, k, by, is_descending, has_ties=False):
    """{group: indices}, in the order in which groups appear; rows: (number, text, text)."""
    groups = {}
    for index, row in enumerate(rows):
        groups.setdefault(tuple(row[column] for column in by), []).append(index)
    found = {}
    for name, indices in groups.items():
        order = sorted(indices, key=lambda index: -rows[index][0] if is_descending else rows[index][0])
        last = rows[order[min(k, len(order)) - 1]][0]
        found[name] = [index for place, index in enumerate(order) if place < k or (has_ties and rows[index][0] == last)]
    return found


def test_the_group_stands_first():
    ask = ["topk", "-k", 1, "--column", "ms", "--quiet"]
    assert run(*ask, "--by", "host", "-", input=LOG, check=0).out == "b\t0\t2\t7\na\t0\t1\t9\n"
    assert run(*ask, "--by", "host,day", "--show", "day", "-", input=LOG, check=0).out == (
        "b\t1\t0\t1\t5\na\t1\t0\t1\t9\nb\t2\t0\t2\t7\na\t2\t0\t2\t3\n")
    assert run(*ask, "--by", "host", "--lines", "-", input=LOG, check=0).out == "host,day,ms\nb,2,7\na,1,9\n"
    assert run("window", "--lo", 1, "--hi", 3, "--column", "ms", "--by", "host", "--quiet", "-", input=LOG, check=0).out == (
        "b\t0\t2\t7\na\t0\t1\t9\na\t1\t3\t9\n")


@pytest.mark.parametrize("kind", ["topk", "bottomk"])
@pytest.mark.parametrize("ties", ["first", "all"])
@pytest.mark.parametrize("by", [(1,), (1, 2)])
def test_many_groups(kind, ties, by):
    """Thousands of groups, some of them longer than what is put in order by insertion."""
    source = random.Random(4)
    rows = [(source.randrange(300), f"g{int(source.paretovariate(0.6)) % 5000}", source.choice("xyz")) for _ in range(40_000)]
    text = "n,a,b\n" + "".join(f"{number},{first},{second}\n" for number, first, second in rows)
    names = ",".join(["", "a", "b"][column] for column in by)
    for k in (1, 40):
        found = answer(kind, "-k", k, "--column", "n", "--by", names, "--ties", ties, "-", input=text)
        wanted = ranked(rows, k, by, kind == "topk", ties == "all")
        groups = [tuple(name) if len(by) > 1 else (name,) for name in found["groups"]]
        assert groups == list(wanted) and found["rows"] == len(wanted)
        assert found["indices"] == list(wanted.values())
        assert found["values"] == [[rows[index][0] for index in indices] for indices in wanted.values()]


@pytest.mark.parametrize("k", [1, 3, 700, 50_000])
def test_ties(k):
    source = random.Random(5)
    rows = [(source.randrange(1 << source.randrange(12)), "") for _ in range(90_000)]
    text = "".join(f"{number}\n" for number, _ in rows)
    for kind in ("topk", "bottomk"):
        assert answer(kind, "-k", k, "--ties", "all", "-", input=text)["indices"] == [
            ranked(rows, k, (1,), kind == "topk", True)[("",)]]


def test_rising_numbers_keep_their_texts():
    """Each number displaces an earlier one, with its text."""
    text = "".join(f"{number},t{number}\n" for number in range(200_000))
    for k in (1, 1000, 150_000):
        found = json.loads(run("topk", "-k", k, "--column", 1, "--show", 2, "--json", "-", input=text, check=0).out)
        assert found["labels"] == [[f"t{199_999 - place}" for place in range(k)]]


def test_the_middle_of_each_group():
    assert run("midk", "-k", 1, "--column", "ms", "--by", "host", "--quiet", "-", input=LOG, check=0).out == "b\t0\t0\t5\na\t0\t1\t9\n"


SALES = "city,price\nRome,0.1\nOslo,1000.5\nRome,0.2\nOslo,234\nBern,\nBern,7\n"


@pytest.mark.parametrize("options, wanted", [
    (["--column", "price", "--each", "sum"], "0\t0\tOslo\t1234.5\n0\t1\tBern\t7\n0\t2\tRome\t0.3\n"),
    (["--column", "price", "--each", "mean"], "0\t0\tOslo\t617.25\n0\t1\tBern\t7\n0\t2\tRome\t0.15\n"),
    (["--column", "price", "--each", "count"], "0\t0\tRome\t2\n0\t1\tOslo\t2\n0\t2\tBern\t1\n"),
    (["--each", "count"], "0\t0\tRome\t2\n0\t1\tOslo\t2\n0\t2\tBern\t2\n"),
    (["--each", "count", "--names"], "row\tposition\tcity\tvalue\n0\t0\tRome\t2\n0\t1\tOslo\t2\n0\t2\tBern\t2\n"),
])
def test_groups_are_ranked(options, wanted):
    assert run("topk", "-k", 3, "--by", "city", *options, "--quiet", "-", input=SALES, check=0).out == wanted


def test_groups_in_other_orders_and_forms():
    ask = ["--column", "price", "--by", "city", "--each", "sum"]
    assert answer("bottomk", "-k", 1, *ask, "--quiet", "-", input=SALES) == {
        "rows": 1, "k": 1, "indices": [[0]], "values": [[0.3]], "labels": [["Rome"]]}
    assert answer("midk", "-k", 1, *ask, "--quiet", "-", input=SALES)["labels"] == [["Bern"]]
    assert answer("window", "--lo", 1, "--hi", 9, *ask, "--quiet", "-", input=SALES)["labels"] == [["Bern", "Oslo"]]
    assert answer("topk", "-k", 1, "--by", "city,price", "--each", "count", "-", input=SALES)["labels"] == [[["Rome", "0.1"]]]
    sizes = "1K a\n1M b\n24 a\n"
    ask = ["-c", 1, "--units", "--by", 2, "--each", "sum"]
    assert run("topk", "-k", 2, *ask, input=sizes, check=0).out == "0\t0\tb\t1048576\n0\t1\ta\t1048\n"


@pytest.mark.parametrize("each, percent", [("p99", 99), ("p99.9", 99.9), ("5%", 5), ("median", 50), ("min", 0), ("max", 100)])
def test_groups_are_ranked_by_a_percentile(each, percent):
    """There are more groups than the running top-k holds before its first cut."""
    source = random.Random(7)
    rows = [(f"g{source.randrange(1500)}", source.uniform(-9, 9)) for _ in range(6000)]
    groups = {}
    for name, value in rows:
        groups.setdefault(name, []).append(value)
    wanted = {name: np.percentile(values, percent) for name, values in groups.items()}
    ascending, names = sorted(wanted, key=wanted.get), [name for name, _ in rows]
    text, middle = "g,n\n" + "".join(f"{name},{value!r}\n" for name, value in rows), (len(groups) - 9) // 2
    for command, best in (("topk", ascending[:-10:-1]), ("bottomk", ascending[:9]), ("midk", ascending[middle:middle + 9])):
        found = answer(command, "-k", 9, "-c", "n", "--by", "g", "--each", each, "-", input=text)
        assert found["labels"] == [best] and found["values"][0] == pytest.approx([wanted[name] for name in best], rel=1e-12)
        assert found["group_counts"] == [[len(groups[name]) for name in best]] and found["indices"] == [list(map(names.index, best))]


def test_a_percentile_is_followed_by_the_count(tmp_path):
    (tmp_path / "s.csv").write_text(SALES)
    ask = ["topk", "-k", 2, "-c", "price", "--by", "city", "--each", "median", tmp_path / "s.csv"]
    assert run(*ask, "--names", check=0).out == "row\tposition\tcity\tvalue\tcount\n0\t0\tOslo\t617.25\t2\n0\t1\tBern\t7\t1\n"
    assert on_a_terminal(*ask).splitlines() == [
        "position  city   price  count",
        "       0  Oslo  617.25      2",
        "       1  Bern       7      1"]


@pytest.mark.parametrize("cells, options, wanted", [
    (["9007199254740993", "1", "9007199254740992"], ["max"], "a 9007199254740993 2 b 9007199254740992 1"),
    (["1", "inf", "-inf"], ["max"], "a inf 2 b -inf 1"),
    (["3", "1", "3"], ["max"], "a 3 2 b 3 1"),
    (["9", "nan", "3"], ["min", "--nan", "last"], "b 3 1 a nan 2"),
    (["1s", "500ms", "2min"], ["median"], "b 120 1 a 0.75 2"),
    (["2024-01-01", "2024-01-02", "2023-05-06"], ["median", "--type", "date"], "a 2024-01-01T12:00:00Z 2 b 2023-05-06 1"),
])
def test_percentiles_of_special_values(cells, options, wanted):
    text = "g,n\na,{}\na,{}\nb,{}\n".format(*cells)
    lines = run("topk", "-c", "n", "--by", "g", "--each", *options, "-", input=text, check=0).out.splitlines()
    assert [field for line in lines for field in line.split("\t")[2:]] == wanted.split()
    assert answer("topk", "-c", "n", "--by", "g", "--each", *options, "-q", "-", input=text)["group_counts"] == [
        [int(count) for count in wanted.split()[2::3]]]


def test_percentiles_of_a_huge_group_of_nan_and_of_nothing():
    ask = ["topk", "-c", "n", "--by", "g", "--each", "p99", "-q", "-"]
    text = "g,n\nb,5\n" + "".join(f"a,{i}\n" for i in range(100)) * 11000
    assert run(*ask, input=text, check=0).out.split()[2:] == ["a", run("quantile", "-p", 99, *ask[1:5], input=text).out.split()[3],
                                                              "1100000", "0", "1", "b", "5", "1"]
    assert "index 1 is NaN" in error(*ask, "--nan", "error", input="g,n\na,1\nb,nan\n", status=1)
    assert answer(*ask, input="g,n\n")["group_counts"] == [[]]


def test_sums_are_exact():
    """Whole ones to 64 bits; others as Python's fsum has them, in 15 digits."""
    source = random.Random(6)
    groups = {"big": [2**62 + 1, 2**61 + 3, -5], "low": [-2**62, -2**62 + 1], "unsigned": [2**63, 2**63 - 1], "small": [0.5, 0.5],
              "none": [1e100, 1, -1e100, 0.25], "even": [2**53, 0.5, 1e-9, 0.5], "inf": [math.inf, 1], "nan": [math.inf, -math.inf]}
    for number in range(300):
        count = source.randrange(1, 60)
        groups[f"g{number}"] = [source.uniform(-1, 1) * 10**source.randrange(-20, 20) for _ in range(count)]
    rows = [(name, value) for name, values in groups.items() for value in values]
    source.shuffle(rows)
    text = "g,n\n" + "".join(f"{name},{value!r}\n" for name, value in rows)
    for each in ("sum", "mean"):
        found = answer("topk", "-k", 999, "-c", "n", "--by", "g", "--each", each, "--nan", "last", "-", input=text)
        values = dict(zip(found["labels"][0], found["values"][0], strict=True))
        wanted = {name: math.fsum(numbers) for name, numbers in groups.items() if name != "nan"}
        if each == "mean":
            wanted = {name: total / len(groups[name]) for name, total in wanted.items()}
        assert len(values) == len(groups) and values["nan"] == "nan" and values["inf"] == "inf"
        for name in wanted.keys() - {"inf"}:
            is_whole = all(float(value).is_integer() and -(2**63) <= value < 2**64 for value in groups[name])
            if each == "sum" or not is_whole:
                assert values[name] == (sum(map(int, groups[name])) if is_whole else float(f"{wanted[name]:.14e}")), name


@pytest.mark.parametrize("options, words", [
    (["--each", "sum"], ["--by"]),
    (["--each", "sum", "--by", "city", "--lines"], ["--lines"]),
    (["--each", "sum", "--by", "city", "--show", "price"], ["--show"]),
    (["--each", "sum", "--by", "city", "-o", "x"], ["-o"]),
    (["--each", "sum", "--by", "city", "--type", "date"], ["--type date", "count"]),
    (["--each", "mode", "--by", "city"], ["sum, mean, count"]),
    (["--each", "medain", "--by", "city"], ["did you mean 'median'"]),
    (["--each", "0.99", "--by", "city"], ["--each", "p99.9"]),
    (["--each", "p50,p99", "--by", "city"], ["--each", "p99.9"]),
    (["--each", "p999", "--by", "city"], ["--each: p999 is outside of 0 to 100"]),
    (["--each", "p99"], ["--by"]),
])
def test_what_ranks_no_groups(options, words):
    message = error("topk", "-k", 1, "--column", "price", *options, "-", input=SALES, status=2)
    assert all(word in message for word in words)


def test_a_sum_beyond_64_bits_is_an_error():
    text = f"g,n\na,{2**63}\na,{2**63}\n"
    assert "'a'" in error("topk", "-k", 1, "-c", "n", "--by", "g", "--each", "sum", "-", input=text, status=1)
    assert answer("topk", "-k", 1, "-c", "n", "--by", "g", "--each", "mean", "-", input=text)["values"] == [[2**63]]
