# SPDX-License-Identifier: AGPL-3.0-or-later
"""The delimiter of a table below a preamble is not a comma if the quotes rule that out."""

import pytest
from cli_program import error, run

TABLE = ['"Datum";"Name";"Betrag"', '"08.12.25";"A";"200"', '"07.12.25";"B";"-12"', '"06.12.25";"C";"-1207"']
PREAMBLES = [['"Girokonto";"DE00"', "", '"Kontostand vom 09.12.2025:";"4.093,32 €"', '""'], ['"Konto";"DE00"', *['"Text"'] * 5]]


@pytest.mark.parametrize("delimiter", ";|\t")
@pytest.mark.parametrize("preamble", PREAMBLES, ids=["balance", "long"])
def test_a_bank_statement(preamble, delimiter):
    text = "\n".join([*preamble, *TABLE, ""]).replace(";", delimiter)
    assert run("quantile", "-p", "min,max", "-c", "Betrag", input=text, check=0).out == "-1207\t200\n"


def test_quotes_that_fit_no_delimiter_are_an_error():
    assert "line 1: text follows a closing quote" in error("quantile", "-c", 1, input='"a"x;"b"\n"1"y;"2"\n', status=1)
