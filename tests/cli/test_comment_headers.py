# SPDX-License-Identifier: AGPL-3.0-or-later
"""Headers in and below comment lines: W3C logs, Zeek, VCF and long preambles."""
import pytest
from cli_program import error, run

IIS = "#Software: IIS\n#Fields: date cs-uri-stem sc-status time-taken\n2024-01-01 /a,b 200 15\n2024-01-01 /b 500 950\n"
LOGS = {
    "iis": IIS,
    "iis restarted": (IIS + IIS).replace("\n", "\r\n"),
    "quoted": IIS.replace("/b ", '"/b c" '),
    "cloudfront": "#Version: 1.0\n#Fields: date cs-uri-stem sc-status time-taken\n2024-01-01\t/a b\t200\t15\n2024-01-01\t/b\t500\t950\n",
    "exchange": "#Fields: date,cs-uri-stem,sc-status,time-taken\n2024-01-01,/a b,200,15\n2024-01-01,/b,500,950\n",
    "zeek": "#separator \\x09\n#fields\tts\turi\tsc-status\ttime-taken\n#types\ttime\tstring\tcount\tinterval\n"
            "1.5\t/a\t200\t-\n2.5\t/b\t500\t950\n#close\t2024-01-01\n"}


@pytest.mark.parametrize("columns", [("time-taken", "sc-status"), (4, 3)])
@pytest.mark.parametrize("log", LOGS)
def test_a_fields_line_names_the_columns(log, columns):
    done = run("topk", "-k", 1, "-c", columns[0], "--show", columns[1], input=LOGS[log], check=0)
    assert done.out == "0\t0\t500\t950\n"


@pytest.mark.parametrize(("text", "column"), [
    ("#Fields: a;b\n1;2\n3;4\n", 2), ("#Fields: a, b\n1 2\n3 4\n", 2), ("#Fields: a b\n1,2\n3,4\n", 2),
    ("#Fields: a b\n0 1 2\n0 3 4\n", 3), ("#Fields: 2\na,b\n1,2\n3,4\n", "b"), ("#Fields: a,b\na,b\n1,2\n3,4\n", "b"),
    ("##fileformat=VCFv4.2\n##a=b\nCHROM\tPOS\n1\t2\n1\t4\n", "POS")])
def test_a_comment_that_does_not_describe_the_records(text, column):
    assert run("quantile", "-p", "min,max", "-c", column, input=text, check=0).out == "2\t4\n"


def test_changed_fields_are_an_error():
    text = IIS + "#Fields: date cs-uri-stem time-taken sc-status\n2024-01-01 /b 3 200\n"
    assert "line 5: declares other fields than line 2" in error("topk", "-c", "time-taken", input=text, status=1)


def test_an_explicit_comment_prefix_with_positions_has_no_header():
    assert run("topk", "-k", 1, "-c", 4, "--comment", "#", "--lines", input=IIS, check=0).out == "2024-01-01 /b 500 950\n"


@pytest.mark.parametrize("column", ["QUAL", 3])
@pytest.mark.parametrize("contigs", [0, 25, 20_000])
def test_vcf(contigs, column):
    text = "##fileformat=VCFv4.2\n" + '##contig=<ID=1,Description="a, b">\n' * contigs + "#CHROM\tPOS\tQUAL\n1\t10\t.\n2\t20\t30.5\n"
    assert run("topk", "-k", 1, "-c", column, "--show", "CHROM", input=text, check=0).out == "0\t0\t2\t30.5\n"


@pytest.mark.parametrize("header", ["name,ms", "# name,ms"])
def test_a_header_after_many_comments(header):
    done = run("topk", "-k", 1, "-c", "ms", input="# a, remark, here\n" * 300 + header + "\na,5\nb,7\n", check=0)
    assert done.out == "0\t0\t1\t7\n"
    assert "the table was taken to begin at line 301" in done.err


def test_the_error_names_the_option_that_reaches_a_later_header():
    text = "a remark, about ms\n" * 3 + "more, words\n" * 30 + "name,MS\na,5\n"
    assert error("topk", "-c", "ms", input=text, status=2).endswith("line 34 has it: add --skip-lines 33")
    assert run("topk", "-c", "ms", "--skip-lines", 33, input=text, check=0).out == "0\t0\t0\t5\n"


@pytest.mark.parametrize("title", ["", "Report\n", '"A long\nreport"\n\n'])
@pytest.mark.parametrize("header", ['"Year\nend",Sales,Cost', '"Year\n2020",Sales,Cost', 'Year,"Sales\nin\nUSD",Cost',
                                    'Year,"Sales\nnet,USD",Cost', '"Year\tof\nend",Sales,Cost'])
@pytest.mark.parametrize("delimiter", ",;\t:")
def test_a_header_with_line_breaks_stays_whole(title, header, delimiter):
    table = f"{header}\n2020,1,3\n2021,2,4\n".replace(",", delimiter)
    options = ["--delimiter", ":"] if delimiter == ":" else []
    done = run("topk", "-k", 1, "-c", "Cost", "--lines", *options, input=title + table, check=0)
    assert done.out == f"{header}\n2021,2,4\n".replace(",", delimiter)
    assert ("taken to begin" in done.err) == bool(title)


@pytest.mark.parametrize("cell", ["Sales\tnet\nnorth, south", "Sales\n\tnorth, south", "Sales\na, b, c\nnorth, south"])
def test_a_tab_in_a_wrapped_csv_header_shifts_no_column(cell):
    assert run("topk", "-k", 1, "-c", "Cost", input=f'"{cell}",Cost,Tax\n1,2,30\n4,5,6\n', check=0).out == "0\t0\t1\t5\n"


@pytest.mark.parametrize("delimiter", ",;\t")
@pytest.mark.parametrize("remark", ['unit,"', '"Draft'])
@pytest.mark.parametrize("row", range(4))
def test_a_stray_quote_above_a_table_hides_no_rows(delimiter, remark, row):
    rows = [f"""{i},27{'"' * (i == row)},{9 - i}\n""" for i in range(4)]
    text = f"Report\n{remark}\nid,size,cost\n{''.join(rows)}".replace(",", delimiter)
    for column in ("cost", 3):
        assert run("topk", "-k", 1, "-c", column, input=text, check=0).out == "0\t0\t0\t9\n"
