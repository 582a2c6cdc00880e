# SPDX-License-Identifier: AGPL-3.0-or-later
"""A column of a TSV file is never split at whitespace, which would rank its first word, such as the day of the month."""
import pytest
from cli_program import answer, error, run

DELIMITERS = ["\t", ",", ", ", " ; "]


def table(delimiter: str, cells: list[str], last_name: str = "depth") -> str:
    rows = [["well", "sampled", last_name], *([f"W{number}", cell, "12"] for number, cell in enumerate(cells))]
    return "".join(delimiter.join(row) + "\n" for row in rows)


@pytest.mark.parametrize("delimiter", DELIMITERS)
@pytest.mark.parametrize("form", ["{} Apr 2026", "{} April 26", "{}. Apr 2026", "2026 Apr {}", "{} Apr 2026 10:00"])
def test_the_error_names_the_option(delimiter: str, form: str) -> None:
    for last_name in ("depth", "2026"):
        text = table(delimiter, [form.format(day) for day in (28, 13, 15)], last_name)
        assert "is a date, not a number; --type date reads it" in error("topk", "-c", "sampled", input=text, status=1)


@pytest.mark.parametrize("cell", ["28 Mai 2026", "28. 4. 2026", "3 août 2026", "28 04 2026", "3. März 2026", "3 févr. 2026", "28 DIC 2026"])
def test_dates_in_other_languages_get_the_error_of_csv(cell: str) -> None:
    tsv, csv = (error("topk", "-c", "sampled", input=table(delimiter, [cell] * 3), status=1) for delimiter in "\t,")
    assert tsv == csv and f'"{cell}" is not a number' in tsv


def test_short_rows() -> None:
    text = "well\tsampled\tdepth\nW1\t28 Apr 2026\nW2\t3 Nov 2026\t30\nW3\t15 Jun 2026\n"
    assert "--type date" in error("topk", "-c", "sampled", input=text, status=1)


def test_the_option_reads_them() -> None:
    text = table("\t", ["28 Apr 2026", "3 Nov 2026", "15 Jun 2026"])
    assert answer("topk", "-k", 1, "-c", "sampled", "--type", "date", input=text)["indices"] == [[1]]


@pytest.mark.parametrize("column", ["sampled", 2])
@pytest.mark.parametrize("cells", [
    ["5 days ago", "2 weeks ago"], ["28 de abril de 2026", "3 de mayo de 2026"], ["5 of 20", "12 of 20"], ["5 / 2048", "12 / 2048"],
    ["5 GPUs 2048", "12 GPUs 2048"], ["5 8 2048", "12 12 2048"], ["1 t", "5 kg"]], ids=str)
def test_words_after_a_number_get_the_error_of_csv(cells: list[str], column: str | int) -> None:
    tsv, csv = (error("topk", "-c", column, input=table(delimiter, cells), status=1) for delimiter in "\t,")
    assert tsv == csv


@pytest.mark.parametrize("count, time", [(1000000000, 0.25), (1, 12345678901)])
def test_the_error_for_go_benchmarks_names_the_delimiter(count: int, time: float) -> None:
    text = f"BenchmarkA-8\t{count:8}\t{time:10} ns/op\nBenchmarkB-8\t    5000\t      1234 ns/op\n"
    assert "--delimiter blanks" in error("topk", "-c", 3, "--header", "no", input=text, status=1)
    assert answer("topk", "-k", 1, "-c", 3, "--delimiter", "blanks", input=text)["values"] == [[max(time, 1234)]]


def test_a_common_unit_is_read() -> None:
    assert run("topk", "-k", 1, "-c", "sampled", input=table("\t", ["5 kg", "12 kg"]), check=0).out == "0\t0\t1\t12\n"


def test_titles_that_are_padded_with_tabs() -> None:
    rows = [("North Gate", "2026-01-13 08:00:00", 1200, "clear"), ("Harbour", "2026-01-13 09:00:00", 950, "ship in port")] * 3
    text = "Air report\t\t\t\n\t\t\t\nstation\tmeasured\tvisitors\tremark\n" + "".join("\t".join(map(str, row)) + "\n" for row in rows)
    assert run("quantile", "-p", "min,max", "-c", "visitors", input=text, check=0).out == "950\t1200\n"


@pytest.mark.parametrize("line", ["\t{}\n", "{}\t\n"], ids=repr)
@pytest.mark.parametrize("header, column", [([], 1), (["x y"], "x")])
def test_tabs_that_only_indent_or_end_the_lines(line: str, header: list[str], column: str | int) -> None:
    text = "".join(map(line.format, [*header, "1 2", "4 5"]))
    assert run("quantile", "-p", "max", "-c", column, input=text, check=0).out == "4\n"
