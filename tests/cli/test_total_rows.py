# SPDX-License-Identifier: AGPL-3.0-or-later
"""A last or largest row that looks like a total is an error if it can change the result, unless --total says what it is."""

import pytest
from cli_program import error, run

ROWS = "shop,zone,sales\nnorth,a,10\nsouth,a,30\nwest,b,20\n"
TOTAL = "Total,,60\n"


def printed(command, text, *more):
    return run(*command.split(), "-c", "sales", *more, input=text, check=0).out


@pytest.mark.parametrize(
    "command",
    [
        "topk -k 1",
        "topk -k 1 --lines",
        "bottomk -k 4",
        "midk -k 1",
        "window --lo 1 --hi 2 --descending",
        "quantile",
        "compact --lower 25 --json",
        "topk -k 1 --by zone --each sum",
        "midk -k 1 --by shop --each max",
        "fft",
    ],
)
def test_the_error_and_both_ways_out(command):
    done = run(*command.split(), "-c", "sales", "--quiet", input=ROWS + TOTAL, check=1)
    assert 'standard input, line 5: "Total,,60" looks like a total; --total skip' in done.err and "--total keep" in done.err
    assert printed(command, ROWS + TOTAL, "--total", "skip") == printed(command, ROWS)
    assert printed(command, ROWS + TOTAL, "--total", "keep") == printed(command, ROWS + "Tesco,,60\n").replace("Tesco", "Total")


@pytest.mark.parametrize(
    "text, column",
    [
        ("  3 a.c\n  4 b.c\n  7 total\n", 1),
        ("a....... 3\nTotal... 3\n", 2),
        ("4.0K\tlogs\n4.0K\ttotal\n", 1),
        ('shop;n\na;3\n"Grand Total:";3\n\nSource: us;\n', 2),
        ("| shop | n |\n|---|---|\n| a | 3 |\n| **Sum** | 3 |\n", 2),
        ("shop,n\n" + "a,1\n" * 70_000 + "TOTAL,70000\n" + "b,\n" * 70_000, 2),
    ],
    ids=["wc", "dots", "du", "footnote", "markdown", "many blocks"],
)
def test_forms_of_totals(text, column):
    assert "looks like a total" in error("quantile", "-q", "-c", column, "--units", input=text, status=1)


@pytest.mark.parametrize(
    "command, text",
    [
        ("bottomk -k 3", ROWS + TOTAL),
        ("window --lo 1 --hi 2", ROWS + TOTAL),
        ("compact --upper 59", ROWS + TOTAL),
        ("quantile --by zone", ROWS + TOTAL),
        ("topk --by shop", ROWS + TOTAL),
        ("midk -k 1 --by zone", ROWS + TOTAL),
        ("bottomk -k 1 --by zone", ROWS + "Total,b,60\n"),
        ("bottomk -k 2 --by zone --each sum", ROWS + TOTAL),
        ("quantile --by sex", "geo,sex,sales\nDE,M,4\nDE,Total,9\nFR,M,3\nFR,Total,7\n"),
        ("quantile", "shop,sales\nTotal,1\nShell,2\nEni,3\n"),
        ("quantile", "shop,sales\nTotal,1\n"),
        ("quantile", "shop,sales\na,1\n" + "Total,1\n" + "b,1\n" * 70_000),
        *(("quantile", f"shop,sales\na,1\n{name},2\n") for name in ("sum.c", "/api/total", "row_sum", "sum2", "total loss", "Grand")),
        ("quantile", '{"total":3,"sales":5}\n{"total":4,"sales":7}\n'),
    ],
    ids=lambda each: each[-20:],
)
def test_no_error_if_no_total_changes_the_result(command, text):
    assert printed(command, text) == printed(command, text, "--total", "keep") != ""


@pytest.mark.parametrize("command", ["quantile --by zone", "topk -k 1 --by zone", "bottomk -k 1 --by zone --each sum"])
def test_a_total_in_a_group_of_other_records(command):
    assert "looks like a total" in error(*command.split(), "-c", "sales", input=ROWS + "Total,b,60\n", status=1)


def test_a_total_in_a_group_whose_other_records_are_many_blocks_earlier():
    text = ROWS + "east,a,1\n" * 200_000
    assert "looks like a total" in error("quantile", "--by", "zone", "-c", "sales", input=text + "Total,b,60\n", status=1)
    assert printed("quantile -p 50 --by zone", text + "Total,c,60\n") == "a\t1\nb\t20\nc\t60\n"


def test_a_word_in_a_list_is_no_total():
    assert run("topk", "-k", 1, "--by", 1, "--each", "count", input="sum\nof\nsum\n", check=0).out == "0\t0\tsum\t2\n"


def test_skip_leaves_out_every_total_and_keeps_the_indices():
    text = "shop,sales\na,1\nSubtotal,1\nb,5\nSubtotal,5\nTotal,6\n"
    done = run("topk", "-c", "sales", "--total", "skip", input=text, check=0)
    assert (done.out, done.err) == ("0\t0\t2\t5\n0\t1\t0\t1\n", "spiraltorch topk: left out 3 rows that look like totals\n")
    assert printed("fft", text, "--total", "skip") == printed("fft", "sales\n1\n5\n")


def test_each_file_may_end_in_a_total(tmp_path):
    for name, text in (("a", ROWS + TOTAL), ("b", ROWS), ("c", ROWS + TOTAL)):
        (tmp_path / name).write_text(text)
    for command in ("topk -k 1", "quantile"):
        assert "a, line 5" in error(*command.split(), "-c", "sales", "a", "b", cwd=tmp_path, status=1)
    assert run("quantile", "-p", 50, "-c", "sales", "--by", "zone", "a", "b", "c", cwd=tmp_path, check=0).out == "a\t20\nb\t20\n\t60\n"


def test_nothing_is_written_after_the_error(tmp_path):
    error("compact", "--lower", 0, "-c", "sales", "-o", tmp_path / "kept", input=ROWS + TOTAL, status=1)
    assert not list(tmp_path.iterdir())


HEADER, PARTS = ROWS.split("\n", 1)
FIRST = f"{HEADER}\n{TOTAL}{PARTS}"
WIDE = "shop,zone,sales,notes\n" + "".join(f"{{{i}}}," + "- " * 40_000 + "\n" for i in range(5))  # each block has a row or two


@pytest.mark.parametrize("command", ["topk -k 1", "midk -k 1", "quantile", "compact --lower 25 --json", "topk -k 1 --by zone --each sum"])
@pytest.mark.parametrize("text, line", [(FIRST, 2), (ROWS + TOTAL + "per day,a,2\n", 5)], ids=["first", "inner"])
def test_the_largest_row(command, text, line):
    assert f'line {line}: "Total,,60" looks like a total' in run(*command.split(), "-c", "sales", input=text, check=1).err
    assert printed(command, text, "--total", "keep") == printed(command, text.replace("Total", "Tesco"))


@pytest.mark.parametrize(
    "command, text",
    [
        ("bottomk -k 1", "shop,sales\nTotal,-60\na,-10\nb,-50\n"),
        ("quantile", "shop,sales\n" + "a,1\n" * 99 + "Total,99\nb,500\n"),
        ("quantile --by zone", FIRST.replace("Total,,", "Total,b,")),
        ("quantile", WIDE.format("a,a,1", "b,a,2", "c,a,3", "Total,,9", "d,a,3")),
        ("quantile --by zone", WIDE.format("Total,b,9", "a,a,1", "b,a,2", "c,a,3", "d,b,3")),
    ],
    ids=["negative", "record 100", "in a group", "later block", "group joined in a later block"],
)
def test_forms_of_largest_totals(command, text):
    assert "looks like a total" in error(*command.split(), "-c", "sales", input=text, status=1)


@pytest.mark.parametrize(
    "command, text",
    [
        ("bottomk -k 3", FIRST),
        ("quantile --by zone", FIRST),
        ("quantile --by sex", "geo,sex,sales\nDE,Total,9\nDE,M,4\nFR,Total,7\nFR,M,3\n"),
        ("quantile", "operation,sales\nmean,12\nsum,9\nmax,7\n"),
        ("quantile", "shop,sales\n" + "a,1\n" * 100 + "Total,100\nb,1\n"),
        ("quantile", WIDE.format("Total,,9", "a,a,1", "b,a,2", "c,a,3", "d,a,30")),
        ("quantile --by sex", WIDE.format("DE,Total,9", "a,a,1", "b,a,2", "FR,Total,3", "d,a,3").replace("zone", "sex")),
    ],
    ids=["not selected", "own group", "group of totals", "smaller", "record 101", "larger in a later block", "totals in a later block"],
)
def test_any_other_row_is_data(command, text):
    assert printed(command, text) == printed(command, text, "--total", "keep") != ""


def test_each_file_may_begin_with_a_total(tmp_path):
    for name, text in (("a", ROWS.replace("30", "300")), ("b", FIRST), ("c", FIRST)):
        (tmp_path / name).write_text(text)
    assert "b, line 2" in error("quantile", "-c", "sales", "a", "b", cwd=tmp_path, status=1)
    assert run("quantile", "-p", 50, "-c", "sales", "--by", "zone", "b", "c", cwd=tmp_path, check=0).out == "\t60\na\t20\nb\t20\n"
