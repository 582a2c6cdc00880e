# SPDX-License-Identifier: AGPL-3.0-or-later
"""Whole records and several columns: what comes out of a table is a table, and no file steers a terminal."""
import json

import pytest
from cli_program import error, on_a_terminal, run

TABLE = 'name,city,score\nann,Oslo,7\nbob,"New\nYork, NY",9\n\ncid,Rome,NA\ndee,"say ""hi""",8\n'
SCORE = ["--column", "score", "--quiet"]


def test_records_come_as_they_stand():
    assert run("topk", "-k", 2, *SCORE, "--lines", "-", input=TABLE, check=0).out == (
        'name,city,score\nbob,"New\nYork, NY",9\ndee,"say ""hi""",8\n')
    assert run("bottomk", "-k", 2, *SCORE, "--lines", "--unsorted", "-", input=TABLE, check=0).out == (
        'name,city,score\nann,Oslo,7\ndee,"say ""hi""",8\n')
    assert run("compact", "--upper", 7, *SCORE, "--lines", "-", input=TABLE, check=0).out == "name,city,score\nann,Oslo,7\n"
    assert run("midk", "-k", 1, *SCORE, "--lines", "-", input=TABLE, check=0).out == 'name,city,score\ndee,"say ""hi""",8\n'


@pytest.mark.parametrize("text, wanted", [
    (b"a\tb\r\n1\tx\r\n2\ty", b"a\tb\r\n2\ty\r\n"),
    (b"a;b\n1;\xe9\n2;\xe8\x1b[31m\n", b"a;b\n2;\xe8\x1b[31m\n"),
    (b" 3 apples\n12 pears\n", b"12 pears\n"),
])
def test_a_pipe_gets_the_bytes_of_the_file(text, wanted):
    assert run("topk", "-k", 1, "--column", 1, "--lines", "--quiet", "-", input=text, check=0).stdout == wanted


def test_the_answer_can_be_ranked_again():
    first = run("topk", "-k", 2, *SCORE, "--lines", "-", input=TABLE, check=0).stdout
    assert run("bottomk", "-k", 1, *SCORE, "--show", "name", "-", input=first, check=0).out == "0\t0\tdee\t8\n"


def test_a_table_without_winners_is_its_header():
    assert run("compact", "--lower", 100, *SCORE, "--lines", "-", input=TABLE, check=0).out == "name,city,score\n"


def test_several_columns():
    out = run("topk", "-k", 2, *SCORE, "--show", "city,name", "-", input=TABLE, check=0).out
    assert out == '0\t0\tNew York, NY\tbob\t9\n0\t1\tsay "hi"\tdee\t8\n'
    found = json.loads(run("topk", "-k", 1, *SCORE, "--show", "city,name", "--json", "-", input=TABLE, check=0).out)
    assert found["labels"] == [[["New\nYork, NY", "bob"]]]


@pytest.mark.parametrize("command, wanted", [
    (["topk", "-k", 1], "row\tposition\tindex\tvalue\n0\t0\t1\t9\n"),
    (["topk", "-k", 1, "--show", "name"], "row\tposition\tname\tvalue\n0\t0\tbob\t9\n"),
    (["topk", "-k", 1, "--by", "name"], "name\tposition\tindex\tvalue\nann\t0\t0\t7\nbob\t0\t1\t9\ndee\t0\t3\t8\n"),
    (["compact", "--lower", 10], "row\tposition\tindex\tvalue\n"),
    (["quantile", "-p", "50,max"], "p50\tp100\n8\t9\n"),
])
def test_names_above_lines(command, wanted):
    assert run(*command, *SCORE, "--names", "-", input=TABLE, check=0).out == wanted
    assert run(*command, *SCORE, "-", input=TABLE, check=0).out == wanted.partition("\n")[2]
    assert "--json" in error(*command, *SCORE, "--names", "--json", "-", input=TABLE, status=2)


def test_names_above_the_lines_of_an_array():
    raw = ["--dtype", "u8", "--cols", 2, "--names", "-"]
    assert run("topk", "-k", 1, *raw, input=b"\1\2", check=0).out == "row\tposition\tindex\tvalue\n0\t0\t1\t2\n"
    assert run("compact", "--lower", 9, *raw, input=b"\1\2", check=0).out == "row\tposition\tindex\tvalue\n"


def test_records_in_json():
    found = json.loads(run("topk", "-k", 1, *SCORE, "--lines", "--json", "-", input=TABLE, check=0).out)
    assert found == {"rows": 1, "k": 1, "indices": [[1]], "values": [[9]], "header": "name,city,score",
                     "lines": [['bob,"New\nYork, NY",9']]}


def test_json_says_what_is_no_utf8():
    done = run("topk", "-k", 1, "--column", 1, "--show", 2, "--json", "-", input=b"1,caf\xe9\n", check=0)
    assert json.loads(done.out)["labels"] == [["caf\N{REPLACEMENT CHARACTER}"]]
    assert "not UTF-8" in done.err


def test_a_terminal_is_not_steered(tmp_path):
    path = tmp_path / "t.csv"
    path.write_bytes("name,n\n\x1b[2Jred\u0085\u202e,2\ncaf\u00e9,1\n".encode() + b"\xe9,0\n")
    lines = on_a_terminal("topk", "-k", 3, "--column", "n", "--lines", path)
    assert lines == "name,n\n?[2Jred??,2\ncaf\u00e9,1\n?,0\n"
    table = on_a_terminal("topk", "-k", 3, "--column", "n", "--show", "name", path)
    assert table.splitlines() == ["position  name       n", "       0  ?[2Jred??  2",
                                  "       1  caf\u00e9       1", "       2  ?          0"]


@pytest.mark.parametrize("more, words", [
    (["--lines", "--show", "name"], ["--lines", "--show"]),
    (["--lines", "-o", "out"], ["--lines", "-o"]),
    (["--by", "name", "-o", "out"], ["--by", "-o"]),
])
def test_what_does_not_go_together(more, words):
    message = error("topk", "-k", 1, "--column", "score", *more, "-", input=TABLE, status=2)
    assert all(word in message for word in words)
