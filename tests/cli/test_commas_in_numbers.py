# SPDX-License-Identifier: AGPL-3.0-or-later
"""With --decimal , or --thousands , a file of one column stays whole, and a comma-delimited table is still split."""

import random

import pytest
from cli_program import answer, error, run

DECIMAL, THOUSANDS = ["--decimal", ","], ["--thousands", ","]


def spell(value, option):
    """Writes a number with separators of thousands, in the notation that the option names."""
    text = f"{value:,}".removesuffix(".0")
    return text.translate(str.maketrans(",.", ".,")) if option == DECIMAL else text


def ranked(text, *options):
    """The values that topk finds, the greatest first."""
    lines = run("topk", "-k", 1000, *options, "--quiet", input=text, check=0).out.splitlines()
    return [float(line.split("\t")[-1]) for line in lines]


@pytest.mark.parametrize("seed", range(100))
def test_a_drawn_column_stays_whole(seed):
    draw = random.Random(seed)
    option = draw.choice([DECIMAL, THOUSANDS])
    form = draw.choice(["{}", "{}", "{}%", "${}", "{}\N{EURO SIGN}", "{}kg", "{} kg", "{} \N{EURO SIGN}"])
    texts = [(text, ["--missing", "any"]) for text in ["failed", "failed, retry", "timeout, 30s", "Saved Jan 5, 2024"]]
    gap, gap_options = draw.choice([("NA", []), ("-", []), ("?", ["--null", "?"]), *texts])
    header = draw.choice([None, "price", '"price"', "price" if " " in form else "net price"])
    low, high = draw.choice([(4, 400), (4, 40_000), (4_000, 9_000_000)])
    values = [draw.randrange(low, high) / 4 for _ in range(draw.randrange(2, 12))]
    lines = [] if header is None else [header]
    for value in values:
        lines += [form.format(spell(value, option))] + [gap] * draw.choice([0, 0, 1, 2])
    positions = [1] if " " in gap and " " in form else [1, -1]  # if every line has several words, the last column is the last word
    column = draw.choice(positions if header is None else [*positions, header.strip('"')])
    assert ranked("\n".join(lines) + "\n", "--column", column, *option, *gap_options) == sorted(values, reverse=True), lines


@pytest.mark.parametrize("option, last, value", [(DECIMAL, "2,5", 2.5), (THOUSANDS, "2,500", 2500)])
def test_the_first_comma_may_come_late(option, last, value):
    assert ranked("n\n" + "2\n" * 200 + last + "\n", "--column", "n", *option)[0] == value


@pytest.mark.parametrize(
    "text, column",
    [
        ("1,5\ntimeout, 30s\ntimeout, 30s\n2,5\n", 1),
        ("wert\ntimeout, 30s\n1,5\n2,5\n", "wert"),
        ("wert\n1,5\ntimeout,30s\n2,5\n", 1),
        ("1,5\nn,a\nn,a\n2,5\n", 1),
        ("Preis, netto\n1,5\n2,5\n", 1),
        ("# logger 3, channel A\n1,5\n2,5\n", 1),
        ("--,-\n1,5\n--,-\n2,5\n", 1),
        ("1,5\ntimeout, 30s\n2,5\n", -1),
    ],
)
def test_text_with_a_comma_is_no_row_of_a_table(text, column):
    options = ["--column", column, *DECIMAL, "--missing", "any"]
    assert ranked(text, *options) == [2.5, 1.5]
    assert "--delimiter , splits lines at them" in run("topk", "-k", 1, *options, input=text, check=0).err


def test_text_below_a_number_with_a_point_is_no_header():
    assert ranked("2.776\nfailed, retry\n1,5\n", "--column", 1, *DECIMAL, "--missing", "any") == [2776, 1.5]


@pytest.mark.parametrize("header, column", [("", 1), ("price\n", "price")])
def test_a_currency_code_may_touch_its_amount(header, column):
    assert ranked(header + "EUR1,50\nEUR-2,75\nEUR1,99\n", "--column", column, *DECIMAL) == [1.99, 1.5, -2.75]
    assert ranked(header + "IDR1,200,000\nIDR950,000\n", "--column", column, *THOUSANDS) == [1_200_000, 950_000]


def test_a_currency_code_before_a_space_is_no_id():
    assert ranked("EUR 1,50\nNA\nEUR 2,75\n", "--column", -1, *DECIMAL) == [2.75, 1.5]


def test_ids_that_look_like_amounts_get_a_note():
    done = run("topk", "-k", 1, "--column", -1, *DECIMAL, input="SKU100,5\nSKU101,7\n", check=0)
    assert "fields were split at commas, which may be part of the numbers" in done.err


def test_durations_and_sizes_stay_whole():
    assert run("topk", "-k", 1, "--column", 1, *DECIMAL, input="0m1,5s\n0m1,7s\n", check=0).out == "0\t0\t1\t0m1,7s\n"
    assert "--units" in error("topk", "-k", 1, "--column", 1, *DECIMAL, input="1,5K\n2,7M\n", status=1)


def test_a_first_amount_with_several_points_is_no_header():
    assert ranked("1.109.864\N{EURO SIGN}\n842,5\N{EURO SIGN}\n7\N{EURO SIGN}\n", *DECIMAL) == [1109864, 842.5, 7]


def test_a_first_number_with_a_unit_is_no_header_above_much_text():
    assert ranked("9kg\nfailed\nfailed\n5kg\n", "--missing", "any") == [9, 5]


@pytest.mark.parametrize("line, column", [("2,5,3", 1), ("2,5,3", -1), ("8,-", 1), ("2,NA", 1), ("error,", 1)])
def test_one_damaged_line_is_an_error_and_does_not_split_the_others(line, column):
    message = run("topk", "-k", 1, "--column", column, *DECIMAL, input=f"1,5\n{line}\n3,5\n4,5\n", check=1).err
    assert "line 2" in message
    assert "--delimiter , splits lines at them" in message


@pytest.mark.parametrize("form", ["{} kr", "{}kr", "R$ {}", "{} z\N{LATIN SMALL LETTER L WITH STROKE}", "{} per day"])
@pytest.mark.parametrize("header, column", [("", 1), ("", -1), ("price\n", 1), ("price\n", -1), ("price\n", "price")])
def test_amounts_in_an_unknown_unit_are_read_whole_or_refused(form, header, column):
    text = header + "".join(form.format(amount) + "\n" for amount in ["1,50", "2,75"])
    done = run("topk", "-k", 1, "--column", column, *DECIMAL, input=text)
    assert done.out.endswith("\t2.75\n") or (done.out == "" and "is not a number" in done.err), done


@pytest.mark.parametrize("text", ["price\nR$1,50\nR$2,75\n", "price\nR$ 1 234,50\nR$ 2 000,25\n", "price\nRoom 1,25\nRoom 2,30\n"])
def test_the_error_for_an_unknown_unit_in_front_says_how_to_split(text):
    message = run("topk", "-k", 1, "--column", "price", *DECIMAL, input=text, check=1).err
    assert "is not a number" in message and "--delimiter , splits lines at them" in message


def test_a_split_below_prose_gets_a_note():
    done = run("topk", "-k", 1, "--column", -1, *DECIMAL, input="price, net\n1,5\n3,75\n", check=0)
    assert "fields were split at commas, which may be part of the numbers" in done.err


def test_a_number_that_ends_in_a_comma_gets_a_note():
    done = run("topk", "-k", 1, "--column", 1, *DECIMAL, input="1,5\n2,\n3,7\n", check=0)
    assert done.out == "0\t0\t2\t3.7\n"
    assert "--delimiter , splits lines at them" in done.err


def test_bounds_are_no_rows_of_a_table():
    assert ranked("<0,1\n1,5\n<0,1\n3,75\n", "--column", 1, *DECIMAL, "--missing", "any", "--header", "no") == [3.75, 1.5]


@pytest.mark.parametrize("space", [" ", "\N{NO-BREAK SPACE}", "\N{NARROW NO-BREAK SPACE}"])
def test_spaces_may_separate_thousands(space):
    text = "Prix\n1 234,5\n12,25\n3 000\n2 000,5\n".replace(" ", space)
    assert ranked(text, "--column", "Prix", *DECIMAL) == [3000, 2000.5, 1234.5, 12.25]


@pytest.mark.parametrize(
    "text, options",
    [
        ("1,5\n2,7\n", ["--column", 2, *DECIMAL]),
        ("1,5\n2,7\n", ["--column", -2, *DECIMAL]),
        ("1,5\n2,7\n", ["--column", 1, "--show", 2, *DECIMAL]),
        ("1,5\n2,7\n", ["--column", 1, "--by", 2, *DECIMAL]),
        ("1,500,200\n2,700,100\n", ["--column", 3, *THOUSANDS]),
        ("1,5\n2,7\n", ["--column", 1, *THOUSANDS]),
        ("1,2,3\n7,3,4\n", ["--column", 1, *DECIMAL]),
        ("1,2kg,3\n7,3kg,4\n", ["--column", 1, *DECIMAL]),
        ("1,ann\n2,bob\n", ["--column", 1, *DECIMAL]),
        ("1,500\n2,700\n", ["--column", -1, "--by", 1, *THOUSANDS]),
        ("1,5\n2,7\n", ["--column", 1, "--show", -1, *DECIMAL]),
        ("t,Sensor 1\n1,500\n2,600\n3,700\n4\n", ["--column", -1, *THOUSANDS]),
        ("2022,2023\n100,200\n300,400\n", ["--column", -1, "--header", "yes", *DECIMAL]),
        ("1,500\n2,\n3,700\n", ["--column", -1, *THOUSANDS]),
        ("1,5\n2,NA\n3,7\n", ["--column", -1, *DECIMAL]),
        ("1,500\n2,-\n3,700\n", ["--column", -1, *DECIMAL]),
        ("1,500\n2,-\n3,-\n", ["--column", 1, *THOUSANDS]),
        ("1,5\n2,-3\n3,-7\n", ["--column", 1, *DECIMAL]),
        ("1,100\n2, 80\n3, 70\n4, 85\n", ["--column", 1, *DECIMAL]),
        ("id, price\n1,500\n2,700\n", ["--column", -1, *THOUSANDS]),
        ("# stock\nINV-100,500\nINV-101,700\n", ["--column", -1, *THOUSANDS]),
        ("Sales\nmonth,sales\n1,200\n2,210\n", ["--column", "sales", "--missing", "any", *THOUSANDS]),
        ("1,500\n3,700\n4,400\n,\n", ["--column", -1, *THOUSANDS]),
        ("price\nann,5\nbob,7\n", ["--column", "price", *DECIMAL]),
        ("1,5\n2,ann\n3,bob\n", ["--column", 1, *DECIMAL]),
        ("1,500\n2,failed\n3,700\n4,800\n", ["--column", -1, "--missing", "any", *THOUSANDS]),
        ("1,5\n2,-3\n3,7\n4,8\n", ["--column", -1, *DECIMAL]),
        ("INV-100,500\nINV-101,900\n", ["--column", -1, *THOUSANDS]),
        ("SKU100,5\nSKU101,7\n", ["--column", -1, *DECIMAL]),
        ("1,3m20s\n2,2m15s\n", ["--column", 1, *DECIMAL]),
        ("1,120\n2,13\n3,98\n", ["--column", -1, *THOUSANDS]),
        ("USA,331\nCAN,138\n", ["--column", -1, *DECIMAL]),
        ("EUR,897\nEUR,198\n", ["--column", -1, *DECIMAL]),
        ('"Weight, kg",count\n70,120\n80,135\n', ["--column", 1, *DECIMAL]),
        ("FY 2023,2024\n1,500\n2,750\n", ["--column", 2024, *DECIMAL]),
        ("1,5,ann\n2,7,bob\n", ["--column", 1, *DECIMAL]),
        ("a1,5\na2,7\n", ["--column", -1, *DECIMAL]),
        ("a,b\n1,5\n2\n3,7\n", ["--column", 1, *DECIMAL]),
        ("Report\na,b\n1,5\n2,4\n3,7\n", ["--column", 1, "--missing", "any", *DECIMAL]),
        ("Report\n\na,b\n1,5\n2,4\n3,7\n", ["--column", -1, *DECIMAL]),
    ],
)
def test_a_table_is_still_split(text, options):
    assert ranked(text, *options) == ranked(text, *options, "--delimiter", ",")


@pytest.mark.parametrize("text", ["a;b;c\n1;2;3\n4;5\n6;7\n8,0\n", "1 ann\n4 bob\n6 eve\n8\n", "a b\n1 200\n4 500\n6\n8 700\n"])
def test_a_table_with_short_lines_keeps_its_delimiter(text):
    assert ranked(text, "--column", 1, *DECIMAL) == [8, 6, 4, 1]


def test_a_table_with_a_space_after_each_comma_is_still_split():
    text = "when, n\n2024-03-01, 5\n2024-03-04, 7\n"
    assert run("topk", "-k", 1, "--column", 1, "--type", "date", *THOUSANDS, input=text, check=0).out == "0\t0\t1\t2024-03-04\n"
    assert '"ann" is not a number' in error("topk", "-k", 1, "--column", 1, *DECIMAL, input="name, score\nann, 5\n", status=1)


def test_rows_below_a_plain_number_are_a_table():
    assert "has 2 fields" in error("topk", "-k", 1, "--column", 1, *DECIMAL, input="7\n2,ann\n3,bob\n4\n", status=1)


SIGNAL = "1,5\n2,7\n3,5\n4,1\n"


def test_fft_keeps_its_only_column_whole():
    assert answer("fft", "--column", 1, *DECIMAL, input=SIGNAL) == answer("fft", "--column", 1, input=SIGNAL.replace(",", "."))


@pytest.mark.parametrize("options", [["--column", "1,2"], ["--column", -1, "--time", 1]])
def test_fft_splits_for_a_second_column(options):
    assert run("fft", *options, *DECIMAL, input=SIGNAL, check=0).out == run("fft", *options, input=SIGNAL, check=0).out


def test_fft_splits_for_the_two_names_of_the_header():
    assert "field 2 (b)" in run("fft", "--column", "a,b", *DECIMAL, input="a,b\n" + SIGNAL + "5\n", check=1).err


@pytest.mark.parametrize("header", ["", "when\n"])
def test_a_list_of_dates_with_commas_may_have_missing_values(header):
    text = header + "Mar 1, 2024\nNA\nNA\nMar 3, 2024\n"
    assert run("topk", "-k", 1, "--type", "date", "--quiet", input=text, check=0).out == "0\t0\t3\tMar 3, 2024\n"
