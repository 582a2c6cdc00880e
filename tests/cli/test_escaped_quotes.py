# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quotes that are escaped by a backslash, and valid CSV that only looks like that."""
import csv
import io
import json
import random

import pytest
from cli_program import error, run


def titles(path, text, *options):
    path.write_bytes(text.encode())
    done = run("bottomk", "-k", 3000, "--column", "n", "--show", "title", "--json", *options, path, check=0)
    assert done.err == ""
    return [label if isinstance(label, str) else label[0] for label in json.loads(done.out)["labels"][0]]


def escaped(title):
    return '"' + title.replace("\\", "\\\\").replace('"', '\\"') + '"'


def random_titles(count):
    draw = random.Random(1)
    return ["a" * 100 * (i % 3) + "".join(draw.choices('""\\\\,\t\n a', k=draw.randrange(1, 6))) for i in range(count)]


@pytest.mark.parametrize("delimiter, line_end", [(",", "\n"), (";", "\r\n"), ("\t", "\n"), (", ", "\n")])
@pytest.mark.parametrize("title", ['a 27" screen', '27"', '27", black', '"', '""', '{"a":"b","c":""}', 'say "hi"\nto\tC:\\'])
def test_the_first_escape_may_come_anywhere(tmp_path, title, delimiter, line_end):
    filler = [("7", "x" * 200, "9")] * 1500
    for rows in ([("1", escaped(title), "0"), *filler, *filler], [*filler, ("1", escaped(title), "0"), *filler]):
        text = "".join(delimiter.join(row) + line_end for row in [("id", "title", "n"), *rows])
        assert titles(tmp_path / "a.csv", text, "--threads", 2)[0] == title


@pytest.mark.parametrize("threads", [1, 3])
def test_random_titles_round_trip(tmp_path, threads):
    wanted = ['a "b" c', *random_titles(2999)]
    text = "title,other,n\n" + "".join(f"{escaped(title)},{escaped(wanted[-n])},{n}\n" for n, title in enumerate(wanted))
    assert titles(tmp_path / "escaped.csv", text, "--threads", threads) == wanted
    doubled = io.StringIO()
    csv.writer(doubled).writerows([("title", "other", "n"), *((title, wanted[-n], n) for n, title in enumerate(wanted))])
    assert titles(tmp_path / "doubled.csv", doubled.getvalue(), "--threads", threads) == wanted


@pytest.mark.parametrize("text, title", [
    ('title,to,n\n"C:\\dir\\","D:\\",1\n', "C:\\dir\\"),
    ('title,size,n\n"C:\\dir\\",27",1\n', "C:\\dir\\"),
    ('title\tsize\tn\n"C:\\dir\\"\t27"\t1\n', "C:\\dir\\"),
    ('title,n\n"\\\\host\\share",1\n', "\\\\host\\share"),
    ('title,n\n"MySQL\'s \\"two\\\nlines\\"",1', 'MySQL\'s "two\nlines"'),
    ('title,size,n\n"\\\\host\\share","a 27\\" screen",1\n', "\\\\host\\share"),
    ('title,n\n"copy \\"\\\\host\\share\\" here",1\n', 'copy "\\\\host\\share" here'),
    ('"size in \\"",title,n\n3,a,1\n', "a"),
    ('"title" "n"\n"R\'s 27\\" 4 K" 1\n', "R's 27\" 4 K"),
    ('"title" "to" "n"\n"C:\\a b\\" "x" 1\n', "C:\\a b\\"),
])
def test_backslashes_of_other_writers(tmp_path, text, title):
    assert titles(tmp_path / "a.csv", text) == [title]


def test_a_quote_that_is_neither_doubled_nor_escaped_is_an_error():
    assert "line 3: text follows a closing quote" in error("topk", "-c", "n", input='t,n\n"a\\"b",1\n"a"b",2\n', status=1)
