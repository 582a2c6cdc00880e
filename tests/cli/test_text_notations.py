# SPDX-License-Identifier: AGPL-3.0-or-later
"""Negative amounts as accountants write them, units that a column shares, and names in several encodings."""
import unicodedata

import pytest
from cli_program import error, run


def column(*cells):
    return "n;v\n" + "".join(f"a;{cell}\n" for cell in cells)


def extremes(text, *arguments):
    done = run("quantile", "-p", "min,max", "-c", "v", *arguments, "-", input=text, check=0)
    return [float(word) for word in done.out.split()], done.err


@pytest.mark.parametrize("cell", ["(1,234.50)", "1234.50-", "1,234.50-", "($1,234.50)", "$(1,234.50)", "$ (1234.5)", "1.234,50-",
                                  "1.234,50- \N{EURO SIGN}", "(1234.5%)", "(1234.5) EUR"])
def test_negative_amounts(cell):
    assert extremes(column(cell, 7)) == ([-1234.5, 7], "")


@pytest.mark.parametrize("cell", ["(-5)", "-5-", "(5-)", "(5", "5)", "()", "((5))", "5--"])
def test_malformed_negative_amounts(cell):
    assert "line 3" in error("topk", "-k", 1, "-c", "v", "-", input=column(7, cell, 8), status=1)


def test_thousands_still_need_the_option():
    assert "--thousands ," in error("topk", "-k", 1, "-c", "v", "-", input=column("(1,234)", 7), status=1)
    assert extremes(column("(1,234)", 7), "--thousands", ",")[0] == [-1234, 7]


@pytest.mark.parametrize("unit", [" kg", "kg", " mV", " km/h", " m/s", " m/s2", " hPa", " K", " g", " W", " lbs", " dBm",
                                  " \N{MICRO SIGN}g/m\N{SUPERSCRIPT THREE}", "\N{DEGREE SIGN}"])
@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_a_shared_unit(unit, encoding):
    text = column(*(f"{number}{unit}" for number in ("5", "-0.25", "1e2")), "NA", 0).encode(encoding)
    found, said = extremes(text)
    assert found == [-0.25, 100] and f"were read in {unit.strip()}, " in said and "durations" not in said


def test_a_list_with_a_unit():
    assert run("topk", "-k", 1, "-", input="5 kg\n12 kg\n", check=0).out == "0\t0\t1\t12\n"


@pytest.mark.parametrize("cells, words", [(["5 kg", "700 g"], "in a different unit"), (["5 kg", "7"], "remove its unit"),
                                          (["5K", "7K"], "--units"), (["1.2g", "9000"], "--units"), (["5 apples"], "unsupported unit")])
def test_units_that_are_not_shared(cells, words):
    assert words in error("topk", "-k", 1, "-c", "v", "-", input=column(*cells), status=1)


def test_durations_and_sizes_take_precedence():
    assert extremes(column("2 h", "3 min"))[0] == [180, 7200]
    assert extremes(column("1g", "2g"), "--units") == ([2**30, 2**31], "")


def encodings(text):
    yield text.encode()
    yield unicodedata.normalize("NFD", text).encode()
    yield text.encode("cp1252")


@pytest.mark.parametrize("form", ["NFC", "NFD"])
def test_column_names(form, tmp_path):
    name = "Größe in \N{EURO SIGN}"
    paths = [tmp_path / str(i) for i in range(3)]
    for path, content in zip(paths, encodings(f"café,{name}\nx,5\n"), strict=True):
        path.write_bytes(content)
    for files in (paths, paths[::-1], paths[1:]):
        arguments = [unicodedata.normalize(form, word) for word in ("-c", name, "--show", "CAFÉ")]
        assert run("topk", "-k", 1, *arguments, *files, check=0).out == "0\t0\tx\t5\n"
    assert f"it has: café, {name}" in error("topk", "-k", 1, "-c", "Grosse", paths[2], status=2)


def test_decompositions_are_those_of_unicode():
    ranges = [(0xc0, 0x250), (0x386, 0x500), (0x1e00, 0x1f00), (0x3041, 0x3100), (0xac00, 0xac40), (0xd790, 0xd7a4)]
    letters = "".join(chr(code) for low, high in ranges for code in range(low, high) if not unicodedata.is_normalized("NFD", chr(code)))
    names = [letters[at:at + 80] for at in range(0, len(letters), 80)]
    text = unicodedata.normalize("NFD", ",".join(names)) + "\n" + ",".join(map(str, range(len(names)))) + "\n"
    for position, name in enumerate(names):
        assert run("quantile", "-p", 50, "-c", name, "-", input=text, check=0).out == f"{position}\n"


def test_node_names(tmp_path):
    for content in encodings("Zürich\t0.1\t0.2\nBern\t0.2\t0.2\n"):
        (tmp_path / "points.tsv").write_bytes(content)
        assert run("embed", "--near", "Zürich", tmp_path / "points.tsv", check=0).out.startswith("Bern\t")
