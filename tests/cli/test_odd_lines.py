# SPDX-License-Identifier: AGPL-3.0-or-later
"""One odd line changes no delimiter, shifted fields get a note, and a timestamp stays out of the next column."""
import pytest
from cli_program import run

# A line's fields, their delimiter, the ranked column, and its value for n = 30.
TABLES = [
    (["{n},75", "meter {n}", "ok"], ";", 1, "30.75"),
    (["{n},75", "meter"], ";", 1, "30.75"),
    (["{n},75", "1,5", "2,5", "ok"], "|", 1, "30.75"),
    (["{n},75", "meter"], "\t", 1, "30.75"),
    (["{n},75", "1,5", "7"], " ", 1, "30.75"),
    (["Doe, Jo", "{n},75", "ok"], ";", 2, "30.75"),
    (["1", '"box of 600 rolls"', "{n}.5", "ok"], ",", 3, "30.5"),
    (["1", "box of 600 rolls", "{n}.5", "ok"], ",", 3, "30.5"),
    (["a;700;b", "{n}", "4", "5"], ",", 2, "30"),
]


@pytest.mark.parametrize("at", [0, 1, 29])
@pytest.mark.parametrize("fields, delimiter, column, wanted", TABLES)
def test_one_odd_line_changes_no_delimiter(fields, delimiter, column, wanted, at):
    endings = [[], ["7", "8"], ["7", ""], ['"a "b" c"'], ['"open'], ["a,b"], ["a\tb"]]
    for ending in endings:
        lines = [delimiter.join(fields).format(n=n) for n in range(2, 31)]
        lines.insert(at, delimiter.join(fields[:-1] + ending).format(n=1))
        done = run("quantile", "-p", "max", "--column", column, input="\n".join(lines) + "\n")
        may_fail = at == 0 or ending != [] or delimiter != ";"
        assert done.out == wanted + "\n" or (may_fail and done.out == "" and done.err != ""), (lines[at], done.err)


@pytest.mark.parametrize("before", [0, 20, 30000])
@pytest.mark.parametrize("header, usual, odd, note", [
    ("town,people,remark\n", "Ely,900,", "York,1,200,", "4 fields instead of 3"),
    ("", "Ely,900,", "York,1,200,", "4 fields instead of 3"),
    ("town,people,area\n", "Ely,900,59", "York1200,34", "2 fields instead of 3"),
    ("town,people,area\n", "Ely,900,59,", "York1200,34,", "3 fields instead of 4"),
    ("town\tpeople\tarea\n", "Ely\t900\t59", "York\t120034", "2 fields instead of 3"),
])
def test_a_line_of_another_width_gets_one_note(header, usual, odd, note, before):
    text = header + f"{usual}\n" * before + f"{odd}\n" * 2 + f"{usual}\n" * 20
    said = run("quantile", "--column", 2, input=text, check=0).err
    assert f"line {before + 1 + bool(header)}: has {note}" in said and said.count("instead of") == 1
    assert run("quantile", "--column", 2, input=header + f"{usual}\n" * 20, check=0).err == ""


@pytest.mark.parametrize("text", [
    "30,75;a\n1,5 box no 2\n2,5;c\n",
    "30,75;a\n1,5\n2,5;c\n3,5\n4,5;e\n",
    "30,75;Doe, Jo\n1,5;Doe, Al;x\n2,5;Roe, Jo\n3,5;Roe, Al;x\n4,5;Poe, Ed\n",
])
def test_most_lines_decide_that_commas_are_decimal(text):
    done = run("quantile", "-p", "max", "--column", 1, "--missing", "any", input=text, check=0)
    assert done.out == "30.75\n" and "--delimiter" in done.err


def test_a_header_keeps_commas_that_may_be_decimal_with_a_note():
    done = run("quantile", "-p", "max", "--column", 1, input="id,parts\n30,75;2\n1,5;3\n", check=0)
    assert done.out == "30\n" and "may be part of the numbers" in done.err


@pytest.mark.parametrize("text, column", [
    ('7 a,b\n9 c,d\n30 ["e","f"]\n', 1),
    ("2026-01-05 10:00\t30\tx\nend\n2026-01-05 11:00\t9\ty\n", 2),
])
def test_whitespace_reads_an_irregular_file_only_if_it_finds_the_column(text, column):
    assert run("quantile", "-p", "max", "--column", column, input=text, check=0).out == "30\n"


def test_a_list_of_keys_is_counted_with_a_note():
    done = run("topk", "-k", 1, "--by", 1, "--each", "count", input="red;blue\nred;blue\nred;tan;blue\nred;blue\n", check=0)
    assert done.out == "0\t0\tred;blue\t3\n" and "--delimiter" in done.err


def test_whitespace_in_every_line_wins_over_a_comma_in_most():
    assert run("topk", "-k", 1, "--by", 1, "--each", "count", input="3 kg\n3 web,db\n3 db,web\n", check=0).out == "0\t0\t3\t3\n"


def test_an_optional_last_field_gets_no_note():
    assert run("quantile", "-c", "n", input="a,n,remark\n" + "x,1\ny,2,late\n" * 9, check=0).err == ""


def test_an_extra_word_in_a_table_of_numbers_gets_a_note():
    assert "line 7: has 4 fields instead of 3" in run("quantile", "-c", "y", input="x y z\n" + "1 900 3\n" * 5 + "2 1 200 3\n", check=0).err


@pytest.mark.parametrize("before", [3, 3000])
@pytest.mark.parametrize("usual, odd", [
    ("192.0.2.1", "192.0.2.1, 198.51.100.7"),
    ("2001:db8::1, ::1", "2001:db8::1"),
    ("-", "192.0.2.1, unknown"),
    ("[::1]:80", "unknown, [::1]:80"),
])
def test_a_list_of_forwarded_addresses_gets_a_note(usual, odd, before):
    rest = ' - - [05/Jan/2026:06:00:00 +0000] "GET /a HTTP/1.1" 200 7850 "-" "curl/8"\n'
    text = (usual + rest) * before + odd + rest
    for command in (["quantile", "--column", 10], ["topk", "--by", 9, "--each", "count"]):
        assert run(*command, input=text, check=0).err.count("a list of addresses varies") == 1
    assert run("quantile", "--column", -3, input=text, check=0).err == ""


@pytest.mark.parametrize("header, separator, values, column, hour, has_note", [
    ("time celsius n\n", "T", ["-12", "-11"], "celsius", "06", False),
    ("day time celsius n\n", " ", ["-12", "-12"], "celsius", "06", False),
    ("", " ", ["-0700", "-0700"], 3, "06", False),
    ("", "T", ["-12", "-11"], -2, "06", False),
    ("time celsius n\n", "T", ["-12", "5"], "n", "06", False),
    ("time celsius n\n", "T", ["-12", "-12"], "n", "06", True),
    ("", "T", ["-12", "-11"], 3, "06", True),
    ("", "T", ["-10", "-10"], 3, "16", True),
    ("", "T", ["+1075", "+1010"], 3, "06", False),
    ("", "T", ["-1260", "-1260"], 3, "06", False),
    ("time tz n\n", "T", ["-1000", "-1000"], "n", "16", True),
    ("", " ", ["-0700", "-0700"], 4, "13", False),
    ("", " ", ["-03", "-03"], 4, "09", False),
    ("time z n\n", "T", ["+01:00", "CET"], "n", "05", False),
])
def test_a_number_after_a_time(header, separator, values, column, hour, has_note):
    text = header + "".join(f"2026-01-05{separator}06:10:00 {value} 7\n" for value in values)
    done = run("quantile", "-p", 50, "--column", column, "--by", 1, "--bucket", "1h", input=text, check=0)
    assert [line.split("\t")[0] for line in done.out.splitlines()] == [f"2026-01-05T{hour}:00:00Z"]
    assert ("after the time was read as" in done.err) == has_note


@pytest.mark.parametrize("header", ["time celsius\n", ""])
def test_a_ranked_time_ends_before_the_next_column(header):
    text = header + "2026-01-05T06:00:00 -12\n2026-01-05T06:20:00 -11\n2026-01-05T06:40:00 -9\n"
    assert run("quantile", "-p", "max", "--column", 1, "--type", "date", input=text, check=0).out == "2026-01-05T06:40:00Z\n"


def test_a_ranked_number_is_not_the_year_of_a_syslog_time():
    done = run("quantile", "-p", 50, "-c", 4, "--by", 1, "--bucket", "1h", input="Jan  5 06:00:00 1990\nJan  5 06:10:00 2030\n", check=0)
    assert done.out == "2000-01-05T06:00:00Z\t2010\n"


def test_a_tsv_file_whose_first_line_is_the_shortest_is_refused():
    command, text = ("quantile", "-p", "max", "--column", 2), "1\t7\n2\t30\ta b\n3\t9\tc d\n"
    assert "specify the delimiter" in run(*command, input=text, check=1).err
    assert run(*command, "--delimiter", "blanks", input=text, check=0).out == "30\n"
