# SPDX-License-Identifier: AGPL-3.0-or-later
"""A guess about a table is right, prints a note, or asks for an option."""
import itertools
import unicodedata

import pytest
from cli_program import error, run

MANY = 70000  # more than one block


def counts(text, *arguments, by=1):
    done = run("topk", "-k", 9, "--by", by, "--each", "count", *arguments, "-", input=text, check=0)
    return [(" ".join(cells[2:-1]), int(cells[-1])) for cells in (line.split("\t") for line in done.out.splitlines())], done.err


@pytest.mark.parametrize("text, by, wanted", [
    ("error\nok\nok\nerror\nerror\n", 1, [("error", 3), ("ok", 2)]),
    ("error\r\n404\r\n404\r\n404\r\nerror\r\n", 1, [("404", 3), ("error", 2)]),
    ('ann,Oslo\nbob,Rome\ncid,"Oslo"\n', 2, [("Oslo", 2), ("Rome", 1)]),
    ("GET a\nPUT b\nGET a\n", "1,2", [("GET a", 2), ("PUT b", 1)]),
    ("disk is full\nnet down\ntape full\n", -1, [("full", 2), ("down", 1)]),
    ("error\nwarn\nwarn\n" + "ok\n" * MANY + "error\n", 1, [("ok", MANY), ("error", 2), ("warn", 2)]),
], ids=range(6))
def test_line_1_is_counted_if_its_key_recurs(text, by, wanted):
    assert counts(text, by=by) == counts(text, "--header", "no", by=by) == (wanted, "")


def test_a_late_recurrence_leaves_the_column_without_a_name():
    text = "error\n" + "ok\n" * 200 + "error\n"
    for form in ("--names", "--json"):
        command = ["topk", "-k", 2, "--by", 1, "--each", "count", form, "-"]
        assert run(*command, input=text, check=0).out == run(*command, "--header", "no", input=text, check=0).out


def test_line_1_stays_a_header_otherwise():
    text = "status\nok\nok\n"
    assert counts(text) == ([("ok", 2)], "spiraltorch topk: line 1 was taken as the header; --header no takes it as a record\n")
    assert counts(text, "--quiet") == counts(text, "--header", "yes") == counts(text, by="status") == ([("ok", 2)], "")
    assert counts("host,ms\na,1\na,2\nhost,3\n") == ([("a", 2), ("host", 1)], "")


def test_a_doubtful_header_in_a_later_file(tmp_path):
    (tmp_path / "a").write_text("ok\nok\n")
    assert "line 1 was taken as the header" in counts("warn\nok\n", tmp_path / "a")[1]


@pytest.mark.parametrize("delimiter", "\t,;|")
@pytest.mark.parametrize("header, column", [("no,mV\n", "mV"), ("no,mV\n", 2), ("", 2), ("", -1)])
def test_a_sign_apart_from_its_digits(delimiter, header, column):
    text = (header + "1,+ 0.1\n2,- 0.9\n3,+ 0.3\n").replace(",", delimiter)
    assert run("quantile", "-p", "min,max", "-c", column, "-", input=text, check=0).out == "-0.9\t0.3\n"


def test_a_sign_apart_with_a_decimal_comma():
    assert run("quantile", "-p", "min,max", "-c", 2, "-", input="no;mV\n1;+ 0,1\n2;- 0,9\n", check=0).out == "-0.9\t0.1\n"


def test_signs_between_spaces_get_a_note():
    assert "if they are signs" in run("topk", "-k", 1, "-c", 3, "-", input="1 + 0.1\n2 - 0.9\n", check=0).err
    assert run("topk", "-k", 1, "-c", 3, "-", input="a - 200\nb ann 404\n", check=0).err == ""


def test_bullets_are_not_signs():
    assert "--column" in error("topk", "-k", 1, "-", input="- 3\n- 5\n", status=2)


def test_a_truncated_printout_is_named():
    for dots in ("..", "...", "…", "·"):
        text = f"| id | ms |\n|----|----|\n| a | 1 |\n| b | 2 |\n| {dots} | {dots} |\n| z | 3 |\n"
        said = error("topk", "-k", 1, "-c", "ms", "-", input=text, status=1)
        assert "export the whole table" in said and "--missing any" in said


def test_spaces_do_not_override_a_real_delimiter_silently():
    assert '"< 0.5" is a bound, not a number' in error("topk", "-k", 1, "-c", "ppm", "-", input="id\tppm\na\t< 0.5\nb\t> 9\n", status=1)
    assert '"low" is not a number' in error("topk", "-k", 1, "-c", "level", "-", input="room\tlevel\nlab 1\tlow\nlab 2\thigh\n", status=1)
    assert "different unit" in error("topk", "-k", 1, "-c", 1, "-", input="1 t\ta\n5 kg\tb\n", status=1)
    assert "--delimiter" in run("topk", "-k", 1, "-c", 2, "-", input="a,< 0.5\nb,> 0.1\n", check=0).err
    done = run("quantile", "-p", "max", "-c", 1, "-", input="      3 a\tb\n     12 c\td\n", check=0)  # uniq -c
    assert (done.out, done.err) == ("12\n", "")


PODS = "NAME CPU(cores)\na 250m\nb 2\nc 1500m\n"


@pytest.mark.parametrize("text", [PODS, "a,1.82m\nb,1.75\nc,1.6m\n", "a,1\nb,2\nc,4\nd,250m\n", "a,250m\n" * MANY + "b,2\n"], ids=range(4))
@pytest.mark.parametrize("command", [["topk", "-k", 1], ["quantile", "-p", 50], ["fft"]], ids=lambda command: command[0])
def test_m_beside_bare_numbers_asks_for_an_option(command, text):
    message = error(*command, "-c", 2, "-", input=text, status=1)
    assert "--m-suffix minutes" in message and "--m-suffix milli" in message


@pytest.mark.parametrize("meaning, wanted", [("milli", "0.25\t1.5\t2\n"), ("minutes", "2\t15000\t90000\n"), ("meters", "2\t250\t1500\n")])
def test_the_meaning_of_m(meaning, wanted):
    assert run("quantile", "-p", "0,50,100", "-c", 2, "--m-suffix", meaning, "-", input=PODS, check=0).out == wanted


def test_millicores_are_printed_as_written():
    done = run("topk", "-k", 2, "-c", 2, "--show", 1, "--m-suffix", "milli", "-", input=PODS, check=0)
    assert (done.out, done.err) == ("0\t0\tb\t2\n0\t1\tc\t1500m\n", "")
    assert "--units" in error("topk", "-k", 1, "--m-suffix", "milli", "--units", "-", input="1\n", status=2)


def test_m_alone_is_minutes_with_a_note():
    done = run("quantile", "-p", "max", "-", input="5m\n12m\n", check=0)
    assert done.out == "720\n" and "m was read as minutes" in done.err
    assert "m was read as minutes" in run("fft", "-", input="1.82m\n1.6m\n", check=0).err
    assert run("topk", "-k", 1, "--m-suffix", "minutes", "-", input="5m\n12m\n", check=0).err == ""
    assert run("topk", "-k", 1, "-", input="5m\n30s\n", check=0).err == ""
    assert run("quantile", "-p", 100, "-c", 2, "--m-suffix", "minutes", "-", input="a 1h 5m x\nb 7m y\n", check=0).out == "3900\n"
    assert "taken as seconds" in run("topk", "-k", 1, "-", input="5m\n30s\n7\n", check=0).err


def test_m_and_bare_numbers_in_different_files(tmp_path):
    (tmp_path / "a").write_text("2\n")
    for files in ((tmp_path / "a", "-"), ("-", tmp_path / "a")):
        assert "--m-suffix" in error("topk", "-k", 1, *files, input="250m\n", status=1)
        assert run("quantile", "-p", "0,100", "--m-suffix", "milli", *files, input="250m\n", check=0).out == "0.25\t2\n"


@pytest.mark.parametrize("command", [["topk", "-k", 1], ["midk", "-k", 1], ["topk", "-k", 9, "--each", "sum"], ["quantile", "-p", 50]])
def test_keys_that_differ_by_surrounding_spaces(command):
    def said(first, second, *more):
        done = run(*command, "-c", "n", "--by", "day,host", *more, "-", input=f"day,host,n\nmo,{first},1\nmo,{second},2\n", check=0)
        assert len(done.out.splitlines()) == 2
        return done.err

    assert '"mo,web " and another key differ only by surrounding spaces' in said("web", '"web "')
    assert "surrounding spaces" in said('" web"', '"web\t"') and "surrounding spaces" in said("web\N{NO-BREAK SPACE}", "web")
    assert said(" web", " db") == said("w eb", "web") == said("web", '"web "', "--quiet") == ""
    assert '"mo,Zürich" and another key differ only in Unicode normalization form' in said("Zürich", "Zu\u0308rich")
    assert said("Zürich", "Zo\u0308rich") == said("Zurich", "Zu\u0308rich") == said("Zürich", "Zu\u0308rich", "--quiet") == ""


@pytest.mark.parametrize("key", ["Việt", "йод", "ガス", "서울", "ά", "\N{ANGSTROM SIGN}", "\N{KELVIN SIGN}", "\N{GRINNING FACE}é",
                                 "é" * 200])
def test_keys_that_differ_in_normalization_form(key):
    forms = sorted({key, unicodedata.normalize("NFC", key), unicodedata.normalize("NFD", key)})
    for first, second in itertools.permutations(forms, 2):
        done = run("topk", "--by", "g", "--each", "count", "-", input=f"g,n\n{first},1\nö,2\n{second},3\n", check=0)
        assert len(done.out.splitlines()) == 3 and done.err.count("normalization form") == 1 and done.err.rstrip().isprintable()


def column(*cells):
    return "n\tv\n" + "".join(f"a\t{cell}\n" for cell in cells)


@pytest.mark.parametrize("cell, seconds", [
    ("-1 day, 23:00:00", -3600), ("-1 days +23:00:00", -3600), ("-1 days 23:00:00", -3600), ("-2 days, 0:00:01.500000", -172798.5),
    ("-1 day, 23:59:59.999999", -1e-6), ("-1 days -02:00:00", -93600), ("1 day -02:00:00", 79200), ("1 day, 2:00:00", 93600),
    ("-1-02:00:00", -93600), ("-1d2h", -93600), ("-1:00:00", -3600),
])
def test_the_sign_of_a_duration(cell, seconds):
    assert float(run("quantile", "-p", 50, "-c", "v", "-", input=column(cell), check=0).out) == seconds


@pytest.mark.parametrize("command", [["topk", "-k", 1], ["quantile", "-p", 50]], ids=lambda command: command[0])
def test_a_clock_of_two_parts_gets_a_note(command):
    def said(*cells):
        return run(*command, "-c", "v", "-", input=column(*cells), check=0).err

    assert "08:30 was read as minutes and seconds; write hours and minutes as 08:30:00" in said("08:30", "17:45")
    assert "minutes and seconds" not in said("08:30", "1:17:45") + said("1:23.4", "1:30") + said("08:30:00")


def test_counting_the_first_words_of_phrases():
    text = "New York\nNew Jersey\nNew York\n"
    found, said = counts(text)
    assert found == [("New", 3)] and "split at whitespace" in said and "--by 1- counts whole lines" in said
    assert counts(text, by="1-") == ([("New York", 2), ("New Jersey", 1)], "")
    assert counts(text * 200 + "Boston\n", by="1-") == ([("New York", 400), ("New Jersey", 200), ("Boston", 1)], "")
    assert counts(text, "-d", "blanks") == counts(text, "--quiet") == ([("New", 3)], "")
    assert counts("10.0.0.1 GET /a\n10.0.0.1 GET /b\n") == ([("10.0.0.1", 2)], "")


@pytest.mark.parametrize("cell, cause", [("18 hands", "unsupported unit"), ("175th", "unsupported unit"), ("5'11\"", "such as inches"),
                                         ("<0.5", "a bound")])
def test_an_error_names_why_a_cell_is_not_a_number(cell, cause):
    message = error("topk", "-k", 1, "-c", "v", "-", input=column(cell, cell), status=1)
    assert cause in message and "with a point" not in message


@pytest.mark.parametrize(("zero", "amount"), [(" $-   ", "$9"), ("$ -", "$9"), ("-   €", "9 €"), ("CHF -", "CHF 9")])
def test_the_accounting_zero(zero, amount):
    assert run("bottomk", "-c", "cost", input=f"item,cost\na,{zero}\nb,{amount}\n", check=0).out == "0\t0\t0\t0\n0\t1\t1\t9\n"


@pytest.mark.parametrize("options", [(), ("--missing", "any")])
@pytest.mark.parametrize("amount", ["11'373.94", "CHF 11\u2019373.94"])
def test_swiss_thousands_name_their_option(amount, options):
    text = f"day;balance\n31.03.2019;{amount}\n"
    assert "--thousands \"'\" reads it" in error("topk", "-c", "balance", *options, input=text, status=1)
    assert run("topk", "-c", "balance", "--thousands", "'", input=text, check=0).out == "0\t0\t0\t11373.94\n"


def test_one_column_named_by_a_year():
    assert run("topk", "-k", 1, "-c", 2022, "--show", 1, input="country,2022\nAT,9.8\nBE,5.6\n", check=0).out == "0\t0\tAT\t9.8\n"
    assert "there is no field 5" in error("topk", "-c", 5, input="AT,5\nBE,7\n", status=2)


@pytest.mark.parametrize(("line", "key"), [("2024-03-01 12:00:00,123 INFO GET /a", "/a"), ("[12:00:00,123] a, b /a", "/a"),
                                           ("12:00:00,123|INFO|GET /a", "GET /a"), ("12:00:00,123,GET /a", "GET /a")])
def test_the_comma_before_milliseconds_is_no_delimiter(line, key):
    assert run("topk", "--by", -1, "--each", "count", input=f"{line}\n" * 3, check=0).out == f"0\t0\t{key}\t3\n"


@pytest.mark.parametrize(("line", "is_noted"), [("12:00:00,200 OK,/a", True), ("12:00:00,200 INFO /a", False)])
def test_a_note_if_such_a_log_may_be_csv(line, is_noted):
    assert ("--delimiter , splits lines" in run("topk", "--by", 2, "--each", "count", input=f"{line}\n" * 3, check=0).err) == is_noted


@pytest.mark.parametrize("line", ["{key},{n}", "{n},{key}", "{key}\t{n}", "{n};{key}"])
def test_unquoted_spaces_are_no_part_of_a_key(line):
    keys = ["Oslo", "Oslo ", " Oslo", "  Oslo  ", '"Oslo"', "Rome"] * 3
    text = "".join(line.format(key=key, n=n) + "\n" for key, n in [("city", "n"), *((key, 1) for key in keys)])
    assert counts(text, "-c", "n", by="city") == ([("Oslo", 15), ("Rome", 3)], "")


def test_nor_of_a_whole_line():
    assert counts("New York \nNew York\nLa Paz\n", "--header", "no", by="1-")[0] == [("New York", 2), ("La Paz", 1)]
    assert counts("n,city\n1, Oslo\n2,Oslo \n", by="2-")[0] == [("Oslo", 2)]
