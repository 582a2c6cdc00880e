# SPDX-License-Identifier: AGPL-3.0-or-later
"""Options that say how text is written, and everyday files that need none."""
import pytest
from cli_program import answer, error, run


@pytest.mark.parametrize("text, options, wanted", [
    ("country,2021,2022\nA,10,20\nB,30,5\n", ["--column", "2022", "--show", "country"], "0\t0\tA\t20\n"),
    (";0,00\nann;-1,5\nbob;-5,5\n", ["--column", "-1", "--decimal", ","], "0\t0\t0\t0\n"),
    ("NA,NA,0\n1,2,-5\n2,3,-6\n", ["--column", "3"], "0\t0\t0\t0\n"),
    ("x;y\n1,5;2,5\n3,75;4,5\n", ["--column", "1"], "0\t0\t1\t3.75\n"),
    ("name;score\nann;7\nbob;9\n", ["--column", "score", "--show", "name"], "0\t0\tbob\t9\n"),
    ('7\t5" pipe\n9\t"Mind" the gap\n8\tplain\n', ["--column", "1", "--show", "2"], '0\t0\t"""Mind"" the gap"\t9\n'),
    ("      3 apples\n     12 pears\n", ["--column", "1", "--show", "2"], "0\t0\tpears\t12\n"),
    ('name,score\nann,"1,234.50"\nbob,999\n', ["--column", "score", "--show", "name", "--thousands", ","], "0\t0\tann\t1234.5\n"),
    ("# by a logger\nname,score\nann,7\nbob,9\n", ["--column", "score", "--comment", "#"], "0\t0\t1\t9\n"),
    ("a title\n\nname,score\nann,7\nbob,9\n", ["--column", "score", "--skip-lines", "2"], "0\t0\t1\t9\n"),
    ("1:5\n2:4\n", ["--column", "2", "--delimiter", ":"], "0\t0\t0\t5\n"),
    ("1|5\n2|4\n", ["--column", "2", "--delimiter", "pipe"], "0\t0\t0\t5\n"),
    ("7\n5\n6\n", ["--header", "yes"], "0\t0\t1\t6\n"),
    ("2021,2022\n5,4\n", ["--column", "1", "--header", "no"], "0\t0\t0\t2021\n"),
    ("Filesystem Size Use% Mounted on\nudev 12G 3% /dev\n/dev/sda 252G 31% /\n", ["--column", "Use%", "--show", "4"], "0\t0\t/\t31\n"),
    ("Filesystem Size Use% Mounted on\nudev 12G 3% /dev\n/dev/sda 252G 31% /mnt/my disk\n", ["--column", "Use%", "--show", "mounted on"],
     "0\t0\t/mnt/my disk\t31\n"),
    ("name;sold;share\nx;1.500;2,5\ny;2.250;3,75\nz;900;1\n", ["--column", "sold", "--show", "name"], "0\t0\ty\t2250\n"),
    ("region;sum\nNord;1.234,50 \N{EURO SIGN}\nWest;\nOst;999,00 \N{EURO SIGN}\n", ["--column", "sum"], "0\t0\t0\t1234.5\n"),
    ('10.0.0.1 - - "GET /" 200 -\n10.0.0.2 - - "GET /a" 200 512\n10.0.0.3 - - "GET /b" 200 99\n', ["--column", "7"], "0\t0\t1\t512\n"),
    ("| name | score |\n|------|-------|\n| ann  | 5     |\n| bob  | 7     |\n", ["--column", "score", "--show", "name"],
     "0\t0\tbob\t7\n"),
    (" name | score \n------+-------\n ann  |     5\n bob  |     7\n(2 rows)\n", ["--column", "score", "--show", "name"], "0\t0\tbob\t7\n"),
])
def test_everyday_files(text, options, wanted):
    assert run("topk", "-k", 1, *options, "--quiet", "-", input=text, check=0).out == wanted


@pytest.mark.parametrize("text", [
    ",0\n0,-10\n1,-5\n", ",,0\r\na,x,-10\r\na,y,-5\r\n", '"",0\n"a",-10\n"b",-5\n', '"","0"\n"a","-10"\n"b","-5"\n',
])
def test_the_header_of_an_unnamed_series_gets_a_note(text):
    done = run("topk", "-k", 1, "--column", -1, input=text, check=0)
    assert done.out == "0\t0\t1\t-5\n"
    assert "line 1 was taken as the header; --header no takes it as a record" in done.err


BOXES = """BOX ID   NAME       MEM USE / LIMIT   CPU %   COMMAND   PIDS
3f4e     web        12MiB / 7GiB      0.15%   "ru\N{HORIZONTAL ELLIPSIS}      3
9a8b     db main    512MiB / 7GiB     12.3%             21
77aa     long name  1MiB / 7GiB       5%      ls        100000
"""


@pytest.mark.parametrize("column, wanted", [
    ("PIDS", "0\t0\tlong name\t100000\n0\t1\tdb main\t21\n"), ("CPU %", "0\t0\tdb main\t12.3\n0\t1\tlong name\t5\n")])
def test_columns_that_stand_below_names_with_blanks(column, wanted):
    assert run("topk", "-k", 2, "--column", column, "--show", "NAME", "-", input=BOXES, check=0).out == wanted


def test_a_cell_of_several_words_is_whole():
    """Where its first word stands below the name, too."""
    images = "IMAGE   CREATED        SIZE\nweb     2 years ago    141MB\nalpine  4 months ago   7MB\n"
    assert '"2 years ago" is not a number' in error("topk", "-k", 1, "-c", "CREATED", "-", input=images, status=1)
    cities = "ID  CITY       SIZE\n1   New York   7\n2   Rome       9\n"
    assert run("bottomk", "-k", 1, "-c", "ID", "--show", "CITY", "-", input=cities, check=0).out == "0\t0\tNew York\t1\n"


def test_a_printed_number_may_have_more_behind_it():
    done = run("topk", "-k", 1, "--column", "MEM USE / LIMIT", "--units", "-", input=BOXES, check=0)
    assert done.out == "0\t0\t1\t512MiB / 7GiB\n"
    pods = "NAME   RESTARTS       AGE\nweb    0              3d\ndb     12 (3h ago)    10d\nold    5 days ago     2d\n"
    assert "5 days ago" in error("topk", "-k", 1, "--column", "RESTARTS", "--show", "AGE", "-", input=pods, status=1)
    pods = pods.replace("5 days ago", "5         ")
    assert run("topk", "-k", 1, "--column", "RESTARTS", "--show", "AGE", "-", input=pods, check=0).out == "0\t0\t10d\t12\n"


def test_standard_input_needs_no_dash(tmp_path):
    assert answer("topk", "-k", 1, input="3\n9\n")["values"] == [[9]]
    (tmp_path / "n.txt").write_text("4\n8\n")
    with open(tmp_path / "n.txt", "rb") as file:
        assert answer("compact", "--lower", 5, stdin=file)["indices"] == [[1]]
    assert "INPUT" in error("topk", "-k", 1, status=2)


def test_a_record_that_is_too_long_is_named():
    message = error("topk", "-k", 1, "--column", "price", "-", input="item,price\npen,2\nlamp,1,234\n", status=1)
    assert "line 3" in message and "3 fields" in message and "2" in message


@pytest.mark.parametrize("options, words", [
    (["--delimiter", "ab"], ["--delimiter", "'ab'"]),
    (["--thousands", "x"], ["--thousands"]),
    (["--thousands", ".", "--decimal", "."], ["--thousands", "decimal"]),
    (["--units", "--type", "date"], ["--units", "--type"]),
    (["--comment", ""], ["--comment"]),
    (["--header", "maybe"], ["auto, yes, no"]),
])
def test_options_that_say_nothing(options, words):
    message = error("topk", "-k", 1, *options, "-", input="1\n", status=2)
    assert all(word in message for word in words)


def test_messages_name_options_as_they_are_typed():
    done = run("topk", "-k", 1, "--column", "score", "-", input="a title\nname,score\nann,7\nbob,9\n", check=0)
    assert "--skip-lines" in done.err and "options." not in done.err


def test_options_of_text_are_refused_for_arrays():
    for option in (["--delimiter", ","], ["--lines"], ["--by", "a"], ["--units"]):
        message = error("topk", "-k", 1, "--dtype", "u8", "--cols", 2, *option, "-", input="ab", status=2)
        assert option[0] in message and "raw binary" in message


@pytest.mark.parametrize("text, options, wanted", [
    ("GET /a b 200 7\nGET /c 200 12.5\nPUT 404 9\n", ["--column", "-1", "--show", "1,-1"], "0\t0\tGET\t12.5\t12.5\n"),
    ("GET /a b 7ms\nGET /c 12.5ms\n", ["-c", "-1"], "0\t0\t1\t12.5\n"),
    ("7 x a\n9 y z b\n8 a\n", ["-c", 1, "--by=-1"], "a\t0\t2\t8\nb\t0\t1\t9\n"),
    ("name,n,last\nann,1,3\nbob,2\ncid,9,4\n", ["-c", "-1", "--show", "1", "-q"], "0\t0\tcid\t4\n"),
    ("name,-1,last\nann,5,3\nbob,2,4\n", ["-c", "-1", "--show", "name"], "0\t0\tann\t5\n"),
])
def test_the_last_field(text, options, wanted):
    assert run("topk", "-k", 1, *options, "-", input=text, check=0).out == wanted


def test_a_last_field_that_is_no_number():
    assert "line 2, last field: \"x\"" in error("topk", "-k", 1, "-c", "-1", "-", input="a b 7\na x\n", status=1)
