# SPDX-License-Identifier: AGPL-3.0-or-later
"""Text in the ranked column changes no delimiter, spaces may pad quoted fields, and an overlong line is rejected wherever it is."""
import resource

import pytest
from cli_program import error, run


def extremes(lines, column, *options):
    return run("quantile", "-p", "0,100", f"--column={column}", *options, input="\n".join(lines) + "\n")


@pytest.mark.parametrize("every", [200, 3, -3])
@pytest.mark.parametrize("header, row, text", [
    (None, "RTX {n} Pro,{cell}", "timeout"),
    (None, "RTX {n} Pro 16 GB,{cell}", "504 Gateway Timeout"),
    (None, "Model {n} 2024,{cell}", "timeout"),
    (None, "GPU {n} v2 ; {cell} ; ok", "[N/A]"),
    (None, "RTX {n} Pro\t{cell}", "not sold"),
    ("Our prices\nExported by the shop\n\nname,price", "RTX {n} Pro,{cell}", "timeout"),
    ("# Exported: 2024-07-03\n# Source: shop\nproduct name,price", "RTX {n} Pro,{cell}", "timeout"),
    ("product name,price", "RTX {n} Pro,{cell}", "sold out"),
])
def test_text_cells_change_no_delimiter(header, row, text, every):
    is_text = [0 < n < 199 and (n == 50 or (n % every == 0) == (every > 0)) for n in range(200)]
    lines = [header] * bool(header) + [row.format(n=n, cell=text if is_text[n] else 1000 + n) for n in range(200)]
    assert extremes(lines, 2, "--missing", "any").out == "1000\t1199\n"
    strict = extremes(lines, 2)
    assert text.split()[0] in strict.err and strict.out == ""


def test_one_text_cell_does_not_tip_the_count_of_values():
    assert extremes([f"GPU {n} v2,{'504 Gateway Timeout' if n == 50 else 1000 + n}" for n in range(200)], 2, "--missing", "any").out == \
        "1000\t1199\n"


def test_a_text_cell_does_not_give_its_first_word():
    lines = [f"{'504 Gateway Timeout' if n % 3 == 1 else 100 + n} | web" for n in range(30)]
    assert extremes(lines, 1, "--missing", "any").out == "100\t129\n"


@pytest.mark.parametrize("column", ["power.draw [W]", 4])
@pytest.mark.parametrize("first_reading", [5, 150])
def test_a_column_below_a_header_is_read_from_that_column(column, first_reading):
    lines = ["name, utilization.gpu [%], memory.used [MiB], power.draw [W]"]
    lines += [f"GPU A, 15 %, {4000 + n} MiB, {'[N/A]' if n < first_reading or n % 5 == 1 else n}" for n in range(200)]
    assert extremes(lines, column, "--missing", "any").out == f"{first_reading}\t199\n"


def test_a_named_column_is_not_read_from_a_word_of_another_name():
    lines = ["price each,price"] + [f"{n} {n},{'9x' if n % 2 else 1000 + n}" for n in range(101)]
    assert extremes(lines, "price", "--missing", "any").out == "1000\t1100\n"


@pytest.mark.parametrize("cell", ["NA", "timeout"])
def test_whitespace_gets_a_note_if_the_column_has_hardly_any_numbers(cell):
    done = extremes([f"RTX {n} Pro,{1000 if n == 50 and cell != 'NA' else cell}" for n in range(100)], 2)
    assert done.out == "0\t99\n" and "fields were split at whitespace" in done.err


@pytest.mark.parametrize("row, options, wanted", [
    ("web1 {n} 10:00:01,{n:03}", [], "1\t99\n"),
    ("web1 {n} 10:00:01,{n:06}", [], "1\t99\n"),
    ("web1 {n} 7 2000,{n}", ["--decimal", ","], "1\t99\n"),
    ("10:00:01,{n:03} {n} INFO", [], "1\t99\n"),
    ("web1 {n} 7 {n},5", [], "1\t99\n"),
    ("web1 {n},5 ok", ["--decimal", ","], "1.5\t99.5\n"),
    ("web1 {n},050", ["--thousands", ","], "1050\t99050\n"),
    ("web1 {n} ap,db", [], "1\t99\n"),
])
@pytest.mark.parametrize("has_prose", [False, True])
def test_whitespace_files_with_one_comma_in_each_line(row, options, wanted, has_prose):
    lines = [row.format(n=n) + " slow" * (n % 4 == 0) for n in range(1, 100)]
    lines[50:50] = ["lost contact, retrying"] * has_prose
    done = extremes(lines, 2, "--missing", "any", *options)
    assert done.out == wanted and "split" not in done.err


@pytest.mark.parametrize("row, wanted, note", [
    ("Model {n} 2000,{price}", "1\t99\n", "split at whitespace; --delimiter , splits"),
    ("Model {n} 2000,5", "1\t99\n", "split at whitespace; --delimiter , splits"),
    ("Model {n} 20,{price}", "1\t99\n", "split at whitespace; --delimiter , splits"),
    ("Model {n} 20,{n}", "1\t99\n", "split at whitespace; --delimiter , splits"),
    ("{n} {n} {n}, {price}", "1001\t1099\n", 'split at ","; --delimiter blanks splits'),
    ("web1 {n_or_text} 10:00:01,{n:03}", "1\t99\n", 'split at ","; --delimiter blanks splits'),
])
def test_a_choice_between_two_columns_of_numbers_gets_a_note(row, wanted, note):
    lines = [row.format(n=n, price=1000 + n, n_or_text="error" if n % 3 == 2 else 500 + n) for n in range(1, 100)]
    done = extremes(lines, 2, "--missing", "any")
    assert done.out == wanted and note in done.err


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize("delimiter", [" ; ", "  ,", " | "])
def test_spaces_may_follow_a_closing_quote(delimiter, line_end):
    rows = [['"site"', '"state"', '"ms" '], ['"north"', '"open; a,b"', "4"], ['"so""uth"', '"open; a,b"', '"5" '],
            ['"east"', '"shut"', "6"]]
    text = "".join(delimiter.join(row) + line_end for row in rows)
    assert run("topk", "-k", 1, "--by", "state", "--each", "count", input=text).out == "0\t0\topen; a,b\t2\n"
    assert run("topk", "-k", 2, "-c", "ms", "--show", 1, input=text).out == '0\t0\teast\t6\n0\t1\tso"uth\t5\n'


def test_spaces_may_follow_an_escaped_field():
    assert run("topk", "-k", 1, "-c", 2, "--show", 1, input='"a\\"b" ; 14\n"c" ; 4\n').out == '0\t0\ta"b\t14\n'


@pytest.mark.parametrize("before, options, line", [("", [], 1), ("\ntitle\n", ["--skip-lines", 2], 3)])
def test_an_overlong_first_line_is_rejected_without_splitting_it(before, options, line, tmp_path):
    (tmp_path / "long.csv").write_text(before + "41.5," * 14_000_000 + "\n1\n")
    message = error("quantile", "-p", 50, "-c", 1, *options, tmp_path / "long.csv", status=1,
                    preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (8, 8)))
    assert f"line {line}: is over 67108864 bytes" in message
