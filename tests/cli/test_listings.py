# SPDX-License-Identifier: AGPL-3.0-or-later
"""Logs, listings and counts, whose fields blanks part: marks within a value part nothing, and text may follow a number."""
import pytest
from cli_program import error, run

LOG = "web1 38.00 10:00:01,523\nweb2 87.90 10:00:01,456\n"
STAMPS = "2023-10-12T06:53:53,123Z a\n2023-10-12T06:53:53,900Z b\n"
COUNTS = "12 /a\n35 /b\n7\n9 /c d\n"
FILES = "10 my file.txt\n20 another file.txt\n"


@pytest.mark.parametrize("text, arguments, wanted", [
    (LOG, ["--column", 2, "--show", 1], "0\t0\tweb2\t87.9\n"),
    (STAMPS, ["--column", 1, "--type", "date", "--lines"], "2023-10-12T06:53:53,900Z b\n"),
    ("      1 ap,db\n      2 eu,web\n      3 us,db\n", ["--column", 1], "0\t0\t2\t3\n"),
    ("   2282 \n      7 !=\n", ["--column", 1], "0\t0\t0\t2282\n"),
    ("web1 1,200\nweb2 9,100\nweb3 12,050\n", ["--column", 2, "--thousands", ",", "--lines"], "web3 12,050\n"),
    ("7 a\tb\n9 c d\n", ["--column", 1], "0\t0\t1\t9\n"),
    (COUNTS, ["--column", 1, "--show", 2], "0\t0\t/b\t35\n"),
    ("a b 1\na b 2\na b 3\nx\n", ["--column", 3], "0\t0\t2\t3\n"),
    (FILES, ["--column", 1, "--show", 2], "0\t0\tanother file.txt\t20\n"),
    (FILES + "5 a.txt\n", ["--column", 1, "--show", 2], "0\t0\tanother file.txt\t20\n"),
    ('1.2.3.4 200 "0.120"\n1.2.3.5 200 "2.500"\n', ["--column", 3, "--show", 1], "0\t0\t1.2.3.5\t2.5\n"),
    ("7 GET /a\n", ["--column", 1, "--show", 2], "0\t0\tGET /a\t7\n"),
    ("7 GET /a\n", ["--column", 1, "--show", "2,3"], "0\t0\tGET\t/a\t7\n"),
    ("7 web 3 a\n8 db 4 b\n", ["--column", 1, "--show", 2], "0\t0\tdb\t8\n"),
    ("total 48\n-rw-r--r-- 1 ann ann 512 Dec 20 a\n-rw-r--r-- 3 ann ann 96 Dec 21 b c\n", ["--column", 2, "--show", "8-"],
     "0\t0\tb c\t3\n"),
    ("web 2024-05-06 10:00\ndb 2024-05-06 11:30\n", ["--column", 2, "--type", "date"], "0\t0\t1\t2024-05-06 11:30\n"),
    ("web 500 K\ndb 7 M\n", ["--column", 2, "--units"], "0\t0\t1\t7 M\n"),
])
def test_listings(text, arguments, wanted):
    assert run("topk", "-k", 1, *arguments, "--quiet", "-", input=text, check=0).out == wanted


def test_a_comma_within_a_number_is_asked_about():
    assert "--thousands" in error("topk", "-k", 1, "--column", 2, "-", input="web1 1,200\nweb2 9,100\nweb3 12,050\n", status=1)


def test_a_separator_that_could_be_either_is_told_of():
    done = run("topk", "-k", 1, "--column", 2, "-", input="a 7 x,5\nb 8 y,6\n", check=0)
    assert "--delimiter" in done.err


@pytest.mark.parametrize("text, wanted", [
    ("n,a,b,c\n1,x,\"y, z\",\n2,u,v,w\n", "u,v,w"), ("1 x  y z\n2 u  v w\n", "u  v w"), ("n;2-\n1;x\n2;y\n", "y")])
def test_the_rest_of_a_record(text, wanted):
    """As it stands, unless a column is called so."""
    assert run("topk", "-k", 1, "--column", 1, "--show", "2-", "-", input=text, check=0).out == f"0\t0\t{wanted}\t2\n"
    assert run("topk", "-k", 1, "--column", 1, "--by", "2-", "-", input=text, check=0).out.endswith(f"\n{wanted}\t0\t1\t2\n")


@pytest.mark.parametrize("text, arguments, wanted", [
    ("n;v;w\na;1,234;3,5\nb;999;2,5\n", ["--column", "v", "--thousands", ","], "0\t0\ta\t1234\n"),
    ("n;v;w\na;1.358e-01;3,5\nb;2;2,5\n", ["--column", "v"], "0\t0\tb\t2\n"),
    ("n;v;w\na;1.358e-01;3,5\nb;0,5;2,5\n", ["--column", "v"], "0\t0\tb\t0.5\n"),
    ('"n", "v"\n2015, 345\n2016, 1200\n', ["--column", "v"], "0\t0\t2016\t1200\n"),
    ('"r0"\t"two\nlines"\t"85"\n"r1"\t"x"\t"7"\n', ["--column", 3], "0\t0\tr0\t85\n"),
])
def test_tables(text, arguments, wanted):
    assert run("topk", "-k", 1, *arguments, "--show", 1, "-", input=text, check=0).out == wanted


def test_a_number_above_numbers_is_ranked():
    """Whatever the other columns have."""
    text = "server1,85,unknown,unknown\nserver2,7,3,4\nserver3,9,4,4\n"
    done = run("quantile", "-p", "max", "--column", 2, "-", input=text, check=0)
    assert done.out == "85\n" and "--header yes" in done.err


@pytest.mark.parametrize("text, words", [
    ("18446744073709551616\n18446744073709551617\n", "2 integers are beyond 64 bits"),
    ("2\n250min\n", "1 number without a unit among durations was taken as seconds"),
])
def test_numbers_that_compare_unlike_they_read(text, words):
    assert words in run("topk", "-k", 1, "-", input=text, check=0).err
    assert run("topk", "-k", 1, "-", input=text.splitlines()[0], check=0).err == ""


@pytest.mark.parametrize("text, column, wanted", [
    ("took 500\nretrying\ntook 7\ntook 9\n", -1, [500, 9, 7]),
    ("took 500\nretrying\nwaiting\nstill waiting\nfailed\ntook 7\n", 2, [500, 7]),
    ("got 5\nretry 1, waiting\ngot 7\n", 2, [7, 5]),
    ("total 0\ncrw-rw-rw- 1 root root 1, 3 Dec 20 null\ndrwxr-xr-x 2 root root 40 Dec 20 shm\nlrwxrwxrwx 1 root root 13 Dec 20 fd\n", 5,
     [40, 13]),
    ("name,street\nann,Route 66\nbob,Main Road\n", -1, []),
])
def test_lines_without_a_number_are_left_out(text, column, wanted):
    done = run("topk", "-k", 3, "-c", column, "--missing", "any", "-", input=text, check=0)
    assert [int(line.split("\t")[3]) for line in done.out.splitlines()] == wanted and "left out" in done.err
