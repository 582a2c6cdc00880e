# SPDX-License-Identifier: AGPL-3.0-or-later
"""One table as people and spreadsheets save it: the same answer for all, or a message that says what would read it."""
import re

import pytest

from cli_program import error, run

TABLE = 'name,city,score\nann,Oslo,7.25\nbob,"Lyon, Rhone",9.5\ncid,Rome,1234.75\n'
ANSWER = "0\t0\tcid\t1234.75\n0\t1\tbob\t9.5\n"

SAVED = {
    "windows": TABLE.replace("\n", "\r\n"),
    "doubled returns": TABLE.replace("\n", "\r\r\n"),
    "old mac": TABLE.replace("\n", "\r"),
    "mixed line ends": TABLE.replace("\n", "\r\n", 2),
    "mark": "\N{ZERO WIDTH NO-BREAK SPACE}" + TABLE,
    "tabs": TABLE.replace('"Lyon, Rhone"', "Lyon").replace(",", "\t"),
    "semicolons": TABLE.replace('"Lyon, Rhone"', "Lyon# Rhone").replace(",", ";").replace("#", ","),
    "bars": TABLE.replace('"Lyon, Rhone"', "Lyon").replace(",", "|"),
    "spaces after commas": TABLE.replace(",", ", ").replace(' "Lyon,  ', '"Lyon, '),
    "all quoted": '"name","city","score"\n"ann","Oslo","7.25"\n"bob","Lyon, Rhone","9.5"\n"cid","Rome","1234.75"\n',
    "separator line": "sep=,\n" + TABLE,
    "empty lines": TABLE.replace("\n", "\n\n") + "\n",
    "lines of blanks": TABLE.replace("\n", "\n   \n"),
    "thousands": TABLE.replace("1234.75", '"1,234.75"'),
    "commas at the ends": TABLE.replace("\n", ",\n"),
    "capital letters": TABLE.replace("name,city,score", "NAME,CITY,SCORE"),
    "decimal commas": "name;city;score\nann;Oslo;7,25\nbob;Lyon, Rhone;9,5\ncid;Rome;1234,75\n",
    "decimal commas and points": "name;city;score\nann;Oslo;7,25\nbob;Lyon, Rhone;9,5\ncid;Rome;1.234,75\n",
    "decimal commas and hard spaces": "name;city;score\nann;Oslo;7,25\nbob;Lyon, Rhone;9,5\ncid;Rome;1\N{NO-BREAK SPACE}234,75\n",
}

# What the numbers measure, on either side of them.
for how, sign in {"percent": "%s%%", "dollars": "$%s", "euros": "%s \N{EURO SIGN}", "code": "CHF %s", "time": "%sms"}.items():
    SAVED[how] = re.sub(r"(?m)([0-9.]+)$", lambda number, sign=sign: sign % number.group(), TABLE)

TOLD_OF = {
    "title": ("Report,,\n,,\n" + TABLE, "begin at line 3"),
    "remarks": ("# from a logger\n# today\n" + TABLE, "begin at line 3"),
    "two headers": ("Person,,Result\n" + TABLE, "begin at line 2"),
    "rows of commas": (TABLE + ",,\n,,\n", "left out 2 records"),
    "missing": (TABLE + "dee,Bonn,\neve,Kyiv,NA\n", "left out 2 records"),
}

REFUSED = {
    "either": (TABLE.replace("1234.75", '"1,234"'), ["line 4", "1,234", "--thousands ,", "--decimal ,"]),
    "decimal comma": (TABLE.replace("1234.75", '"1234,75"'), ["line 4", "1234,75", "--decimal ,"]),
    "unit": (TABLE.replace("1234.75", "1.2K"), ["line 4", "1.2K", "--units"]),
    "date": (TABLE.replace("1234.75", "2024-05-06"), ["line 4", "2024-05-06", "--type date"]),
    "text": (TABLE.replace("1234.75", "about 7"), ["line 4", "about 7", "field 3 (score)"]),
    "two currencies": (TABLE.replace("7.25", "$7.25").replace("1234.75", "\N{POUND SIGN}1234.75"), ["line 4", "in a different unit"]),
    "a late unit": ("name,city,score\n" + "ann,Oslo,7\n" * 100 + "bob,Rome,$9\n", ["line 102", "$9", "remove its unit"]),
    "thousands of dollars": (TABLE.replace("7.25", "$7.25").replace("1234.75", '"$1,234"'), ["line 4", "$1,234", "--thousands ,"]),
    "comma": (TABLE.replace("1234.75", "1,234"), ["line 4", "4 fields", "has 3"]),
}


@pytest.mark.parametrize("name", SAVED)
def test_the_same_table(name):
    done = run("topk", "-k", 2, "--column", "score", "--show", "name", "-", input=SAVED[name], check=0)
    assert (done.out, done.err) == (ANSWER, "")


def test_decimal_commas_without_a_header():
    text = "7,5;ann;2021-03-04\n1.234,75;cid;2022-01-15\n9,5;bob;2020-11-30\n"
    done = run("topk", "-k", 2, "--column", 1, "--show", 2, "-", input=text, check=0)
    assert (done.out, done.err) == (ANSWER, "")


@pytest.mark.parametrize("name", TOLD_OF)
def test_the_same_table_with_a_word(name):
    text, words = TOLD_OF[name]
    done = run("topk", "-k", 2, "--column", "score", "--show", "name", "-", input=text, check=0)
    assert done.out == ANSWER
    assert words in done.err and done.err.count("\n") == 1


@pytest.mark.parametrize("name", REFUSED)
def test_what_would_read_it(name):
    text, words = REFUSED[name]
    message = error("topk", "-k", 2, "--column", "score", "-", input=text, status=1)
    for word in words:
        assert word in message
