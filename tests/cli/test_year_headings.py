# SPDX-License-Identifier: AGPL-3.0-or-later
"""A year that may head its column is an error, whose advice gives either reading."""

import re

import pytest
from cli_program import error, run

ROWS = "North,55,60\nSouth,71,70\nWest,38,41\n"


def largest(text, column, *options):
    return run("quantile", "-p", "max", "-c", column, *options, input=text, check=0).out.strip()


@pytest.mark.parametrize(
    "text, column, options",
    [
        (",1991,1996\n" + ROWS, 2, []),
        (",1996,1991\nNorth,5,55\nSouth,7,71\n", -1, []),
        ("state,1991\nNorth,55\nSouth,71\n", 2, []),
        ('"state"; "1991";2001 GDP\nNorth;55;1\nSouth;71;2\n', 2, []),
        ("state 1991\nNorth 55\nSouth 71\n", -1, []),
        ("Households,,\n,,\nRegion,1991,1992\n" + ROWS, 2, []),
        ("Households,,\n,,\nRegion,1991,1992\n" + ROWS, 2, ["--header", "yes"]),
        ("Region,People,\n,1991,1992\n" + ROWS, 2, []),
        (",1991,1996\n" + ROWS + "East,-2000,1\n", 2, ["--missing", "any"]),
    ],
    ids=range(9),
)
def test_the_error_and_both_ways_out(text, column, options):
    message = error("quantile", "-c", column, *options, input=text, status=1)
    assert "1991 may be the name of its column" in message
    as_name, as_value = re.findall(r"--skip-lines \d+ --header \w+", message)
    assert (largest(text, column, *as_name.split()), largest(text, column, *as_value.split())) == ("71", "1991")


@pytest.mark.parametrize(
    "text, column, wanted",
    [
        ("2048\tlogs\n512\tnotes\n96\tmusic\n", 1, "2048"),
        ("2048 logs\n512 notes\n96 music\n", -2, "2048"),
        ("ann,1987\nbob,1990\neve,7\nsam,1950\n", 2, "1990"),
        ("ann,1987\n", 2, "1987"),
        ("ann,1987.5\nbob,40\n", 2, "1987.5"),
        ("ann,1700\nbob,40\n", 2, "1700"),
        ("name,score\nann,2015\nbob,40\n", 2, "2015"),
        ("name,score\n,2015\nbob,40\n", "score", "2015"),
        ("note,score\n,2015\n,40\n", 2, "2015"),
        ('"score"\n"ann" 2015\n"bob" 40\n', "score", "2015"),
        ("2024-05-01,1850\n2024-05-02,1720\n2024-05-03,2310\n", 2, "2310"),
        ("1,1999\n2,350\n", 2, "1999"),
        ("web,12%,2048\ndb,5%,512\n", 3, "2048"),
        ("web,12ms,2048\ndb,5ms,512\n", 3, "2048"),
        (",1991,1996\n" + ROWS, 1991, "71"),
        ("region,2019,2020\n" + ROWS, 2, "71"),
    ],
    ids=range(16),
)
def test_no_error_if_the_year_is_settled(text, column, wanted):
    done = run("quantile", "-p", "max", "-c", column, input=text, check=0)
    assert done.out.strip() == wanted and "was taken as a record" not in done.err
