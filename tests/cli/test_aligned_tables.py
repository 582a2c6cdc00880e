# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tables that are aligned with spaces: a column is what stands below its name, whatever the other cells hold."""

import gzip
import json
import unicodedata

import pytest
from cli_program import run

NAMES = ["city", "stores", "net sales", "opened", "area"]
ROWS = [
    ["Boston", "12", "900", "2024-05-06 10:00:00", "east"],
    ["New York", "48", "5200", "2023-01-02 09:30:00", "east"],
    ["東京", "", "7100", "2022-11-12 08:00:00", "far east"],
    ["São Paulo", "7", "", "2021-07-08 12:15:00", "south"],
    ["Route 66", "130", "65", "2020-03-04 18:45:00", "west"],
    ["Rome", "9", "400", "2019-09-10 07:00:00", "south"],
]
WIDTHS = {
    "characters": len,
    "terminal": lambda text: sum(1 + (unicodedata.east_asian_width(each) == "W") for each in text),
    "bytes": lambda text: len(text.encode()),
}


def align(lines, sides, gap=2, width=len):
    """`sides` has < or > for each column."""
    widths = [max(map(width, column)) for column in zip(*lines, strict=True)]

    def pad(cell, side, size):
        spaces = " " * (size - width(cell))
        return cell + spaces if side == "<" else spaces + cell

    return "".join((" " * gap).join(map(pad, line, sides, widths)).rstrip() + "\n" for line in lines)


def ranked(text, column, show, *options):
    """The values with their labels, from the largest, and the notes."""
    done = run("topk", "-k", 1000, "-c", column, "--show", show, *options, "--json", input=text, check=0)
    found = json.loads(done.out)
    return list(zip(found["values"][0], found["labels"][0], strict=True)), done.err


def expected(rows, column, show):
    return sorted(((int(row[column]), row[show]) for row in rows if row[column]), key=lambda pair: -pair[0])


@pytest.mark.parametrize("width", WIDTHS)
@pytest.mark.parametrize("gap", [1, 2])
@pytest.mark.parametrize("sides", [">>>>>", "<>><<", "<<<<<"])
@pytest.mark.parametrize("has_index", [False, True])
def test_cells_are_read_below_their_names(sides, gap, width, has_index):
    lines = [NAMES, *ROWS]
    if has_index:
        lines = [[str(at - 1) if at else "", *line] for at, line in enumerate(lines)]
    text = align(lines, "<" * has_index + sides, gap, WIDTHS[width])
    for column, show in [(1, 0), (2, 3), (2, 4)]:
        found, notes = ranked(text, NAMES[column], NAMES[show])
        assert found == expected(ROWS, column, show) and "aligned" not in notes, text
        assert ranked(text, column + 1 + has_index, show + 1 + has_index)[0] == found, text


def test_groups_ranges_and_positions_from_the_end():
    text = align([NAMES, *ROWS], "<>><<")
    sums = run("topk", "-k", 2, "-c", "net sales", "--by", "area", "--each", "sum", input=gzip.compress(text.encode()), check=0)
    assert sums.out == "0\t0\tfar east\t7100\n0\t1\teast\t6100\n"
    assert ranked(text, "stores", "4-")[0][0] == (130, "2020-03-04 18:45:00  west")
    counts = run("topk", "-k", 2, "--by", 1, "--each", "count", input=text, check=0)
    assert (counts.out, counts.err) == ("0\t0\tBoston\t1\n0\t1\tNew York\t1\n", "")
    assert ranked("id  size  city\n1      7  New York\n2      9  Rome\n", -2, "id")[0] == [(9, "2"), (7, "1")]


@pytest.mark.parametrize("width", WIDTHS)
@pytest.mark.parametrize("sides", [">>>>", "<>><", "<<<<"])
def test_rows_beyond_the_first_lines(sides, width):
    rows = [["Rome", str(at % 9), str(at), "south"] for at in range(300)]
    rows += [["Salt Lake City", "48", "5200", "far west"], ["東京 港区", "", "7100", "east"], ["Oslo", "", "800", "north"]]
    text = align([["city", "stores", "sales", "area"], *rows], sides, 2, WIDTHS[width])
    for column, show in [("sales", "city"), (3, 1)]:
        assert ranked(text, column, show) == (expected(rows, 2, 0), "")
    assert ranked(text, "stores", "area")[0] == expected(rows, 1, 3)


@pytest.mark.parametrize("first", ["Rome", "New York"])
@pytest.mark.parametrize("before", [8, 300])
def test_rows_that_are_out_of_line(first, before):
    """With a word for each column they are split into words. With more, they get a note."""
    line = "{:<9}{:>6}{:>6} {}\n".format
    text = line("city", "stores", "sales", "area") + line(first, 1, 2, "east") * before
    found, notes = ranked(text + line("Charlottesville", 3, 40, "east") + "Ely 5 60 west\n", "sales", "city")
    assert (found[:3], notes) == ([(60, "Ely"), (40, "Charlottesville"), (2, first)], "")
    notes = run("topk", "-k", 1, "-c", "sales", input=text + line("Charlotte Amalie", 3, 40, "west"), check=0).err
    assert f"line {before + 2}: has 5 words and is not aligned" in notes


def test_a_table_that_is_not_aligned_is_split_into_words():
    assert ranked("name      id size\nann  293456 1\nbo    4970 8\n", "size", "id")[0] == [(8, "4970"), (1, "293456")]
    assert ranked("value a id\n43      3       4\n504     6     488\n", 1, 2) == ([(504, "6"), (43, "3")], "")
    assert ranked("size      job\n40234      -c\n552  sh -c ls\n6028 -c sh\n", "size", "job")[0][1] == (6028, "-c sh")
    notes = ranked("city stores sales area\nRome 1 2 south\nNew York 3 4 east\n", "sales", "city")[1]
    assert "line 3: has 5 words and is not aligned" in notes


@pytest.mark.parametrize(
    "text, column, show, wanted",
    [
        ("a             id\n871648    run it\n59569 run it\n", "a", "id", [(871648, "run it"), (59569, "run it")]),
        (" name size\n   bk 9425\n      g 7\n      c 640\n", "size", "name", [(9425, "bk"), (640, "c"), (7, "g")]),
        ("cpu    rss   a  job\n39     1       2  sh 12\n2     3   3  sh run it run it\n", 1, 2, [(39, "1"), (2, "3")]),
        ("x size job\n    31 7    sh -c\n     5 87   ls -l\n     2 37 cat\n", 1, 2, [(31, "7"), (5, "87"), (2, "37")]),
        ("cpu name x\n8        14811 927\n7        6762 6612616\n", 1, 2, [(8, "14811"), (7, "6762")]),
    ],
)
def test_gutters_that_are_there_by_chance(text, column, show, wanted):
    assert ranked(text, column, show)[0] == wanted


def test_a_late_row_without_padding_keeps_its_words_unless_its_cells_are_in_line():
    text = "  size job\n" + "     5 sh -c\n" * 120
    assert ranked(text + "981 -c sh\n", "size", "job")[0][0] == (981, "-c sh")
    text = "n name    city\n" + "1 Bo      Oslo\n" * 120
    assert ranked(text + "5 Ann Lee Rome\n", "n", "name")[0][0] == (5, "Ann Lee")


def test_groups_of_digits_are_not_split_into_words():
    text = "id   size  n\n 1  1 234  5\n 2  7 890  6\n 3  2 500  7\n"
    assert '"1 234" is not a number' in run("topk", "-k", 1, "-c", "size", input=text).err


@pytest.mark.parametrize(
    "text, column, show, wanted",
    [
        ("                  temp\n2010/08/17 14:00  73.3\n2010/03/22 21:00  46.0\n", "temp", 1, (73.3, "2010/08/17 14:00")),
        ("                mpg cyl\nMazda RX4      21.0   6\nHornet 4 Drive 21.4   8\n", "cyl", 1, (8, "Hornet 4 Drive")),
        ("symbol       date  price\n  AAPL Aug 1 2005  46.89\n  GOOG Nov 1 2007 693.00\n", "price", "date", (693, "Nov 1 2007")),
        ("   body mass  age\n0       3750    4\n1       3800    2\n", "age", "body mass", (4, "3750")),
        ("Sales\n\ncity      net sales\nNew York       5200\nRome            400\n", "net sales", "city", (5200, "New York")),
        (
            "Filesystem    Size Use% Mounted on\n/dev/disk1    460G  41% /\nmap auto_home    0 100% /my home\n",
            "Use%",
            "Mounted on",
            (100, "/my home"),
        ),
    ],
)
def test_printed_tables(text, column, show, wanted):
    assert ranked(text, column, show)[0][0] == wanted


@pytest.mark.parametrize("sides", ["<<<", "<>>", ">>>"])
@pytest.mark.parametrize("column", [3, -1, "week 2"])
def test_a_number_within_a_name_does_not_make_the_header_a_record(sides, column):
    text = align([["city", "week 1", "week 2"], ["New York", "22", "3"], ["Oslo", "70", "8"], ["San Jose", "5", "9"]], sides)
    assert ranked(text, column, 1)[0] == [(9, "San Jose"), (8, "Oslo"), (3, "New York")]


def test_a_first_line_with_values_stays_a_record():
    assert ranked("Route 66  22\nOslo      70\n", -1, 1)[0] == [(70, "Oslo"), (22, "Route")]
    assert ranked("New York 22\nOslo      3\n", -1, 1)[0] == [(22, "New"), (3, "Oslo")]


@pytest.mark.parametrize("other", ["San Jose", "Oslo"])
def test_a_space_in_a_name_above_spaces_in_cells_gets_a_note_with_positions(other):
    text = align([["home town", "units sold", "price"], ["New York", "31", "153"], [other, "47", "127"]], ">>>")
    assert "fields 1 and 2 were taken as two columns" in ranked(text, 3, 1)[1]
    assert ranked(text, "price", "home town") == ([(153, "New York"), (127, other)], "")


def test_first_words_that_recur_are_no_row_names():
    text = "    city  qty  price\nNew York   31 153.39\nSan Jose   47 127.09\n"
    assert "the first word of each row was taken as its label" in ranked(text, "qty", "city")[1]
    assert ranked(text + "New Bern    9  25.37\n", "qty", "city") == ([(47, "San Jose"), (31, "New York"), (9, "New Bern")], "")


@pytest.mark.parametrize("labels", [["New York", "Oslo"], ["2024-01-01 10:00", "2024-01-01 11:00"], ["0", "1"], ["Rome, GA", "Ely, NV"]])
@pytest.mark.parametrize("name", ["id", "home town"])
def test_the_name_of_an_index_names_the_first_column(labels, name):
    text = align([["", "room", "qty"], [name, "", ""], [labels[0], "Hall 12", "31"], [labels[1], "Hall 7", "47"]], "<>>")
    found, notes = ranked(text, "qty", name)
    assert found == [(47, labels[1]), (31, labels[0])] and notes.endswith(": line 2 was taken as the name of the index\n")
    assert ranked(text, 3, 2)[0] == [(47, "Hall 7"), (31, "Hall 12")]
    assert f'no column "town"; it has: {name}, room, qty' in run("topk", "-k", 1, "-c", "qty", "--show", "town", input=text).err


def test_empty_cells_of_an_index_with_levels_get_a_note():
    text = "               qty\ncity     shop     \nNew York a      31\n         b      47\n"
    found, notes = ranked(text, "qty", "shop")
    assert found == [(47, "b"), (31, "a")] and "not filled" not in notes
    assert "not filled from above" in ranked(text, "qty", "city")[1]


@pytest.mark.parametrize("name", ["city", "the_city_of_the_customer"])
def test_a_series_has_labels_and_numbers(name):
    text = f"{name}\nOslo              2\nRio de Janeiro    1\n"
    for column, show in [(-1, 1), (2, name)]:
        assert ranked(text, column, show) == ([(2, "Oslo"), (1, "Rio de Janeiro")], "")
    assert ranked("cpu rss size\n504 1        7\n", -1, -2)[0] == [(7, "1")]


@pytest.mark.parametrize("sides", ["><>>>", "<<<<<"])
def test_a_date_with_two_spaces_before_its_day_is_one_cell(sides):
    rows = [["1", "init", "16012", "Fri Jan  1 04:09:31 2027", "66064"], ["2", "sh", "0", "Sat Jan  2 05:00:00 2027", "7"]]
    text = align([["PID", "COMMAND", "RSS", "STARTED", "VSZ"], *rows], sides, 1)
    assert ranked(text, "RSS", "STARTED") == (expected(rows, 2, 3), "")
    assert ranked(text, "VSZ", "RSS") == (expected(rows, 4, 2), "")
    assert "\tsh\t" in run("topk", "-k", 1, "-c", "STARTED", "--type", "date", "--show", "COMMAND", input=text, check=0).out


def test_rows_with_a_word_for_each_name_are_split_into_words_if_these_lie_below_it():
    assert ranked("first last  age\nAnn Lee      31\nChristo Pher  7\n", 3, 2) == ([(31, "Lee"), (7, "Pher")], "")
    assert ranked("name     age  shoe size\nAnn Lee   31          5\nBo Chen   27          8\n", "age", 1)[0][0] == (31, "Ann Lee")


def test_a_position_that_was_a_word_in_all_rows_gets_a_note():
    found, notes = ranked("name     age  size\nAnn Lee   31     5\nBo Chen   27     8\n", 3, 1)
    assert found == [(8, "Bo Chen"), (5, "Ann Lee")] and 'taken as "size", not as "age"' in notes


def test_a_number_that_is_a_name_and_another_position_gets_a_note():
    text = ",0,1,2\nann,70.5,7.25,4.5\nbob,68.5,7.75,4.75\n"
    done = run("topk", "-k", 1, "-c", 2, input=text, check=0)
    assert done.out == "0\t0\t1\t4.75\n" and "--column 2 was taken as the name of field 4" in done.err
    assert "--by 2 was taken as the name of field 4" in run("topk", "-k", 1, "-c", 4, "--by", 2, input=text, check=0).err
    assert run("topk", "-k", 1, "-c", 4, input=text, check=0).err == ""
    assert run("topk", "-k", 1, "-c", 2022, input="land,2021,2022\nA,10,20\n", check=0).err == ""


@pytest.mark.parametrize("names", [["age", "pay", "note"], ["age", "note", "pay"], ["note", "age", "pay"]])
@pytest.mark.parametrize("margin", ["", "    "])
def test_an_empty_column_does_not_hide_the_index(names, margin):
    people = [{"age": "21", "pay": "300"}, {"age": "22", "pay": "100"}, {"age": "23", "pay": "200"}]
    text = align([["", *names], *([str(row), *(person.get(name, "") for name in names)] for row, person in enumerate(people))], "<>>>")
    text = "".join(margin + line.ljust(text.index("\n")) + "\n" for line in text.splitlines())  # as pandas pads them
    assert ranked(text, "pay", "age") == ([(300, "21"), (200, "23"), (100, "22")], "")


def test_an_empty_column_may_be_one_space_from_the_name_before_it():
    text = "   pay   age note  id\n0  300  2100        7\n1  100  2200        8\n"
    assert ranked(text, "pay", "id")[0] == [(300, "7"), (100, "8")]


def test_rows_that_are_merely_left_of_their_names_have_no_index():
    assert ranked("     id pay size\n5427 76  30\n5118 22  81\n7940 50  40\n", "pay", "id")[0][0] == (76, "5427")


@pytest.mark.parametrize(("column", "show"), [(2, 1), (2020, 1), (2020, "city"), (-2, "city")])
def test_a_pivot_table_with_years_for_names_has_a_header_of_two_lines(column, show):
    text = "year      2020  2021\ncity                \nNew York    90     5\nParis       30     6\n"
    found, notes = ranked(text, column, show)
    assert found == [(90, "New York"), (30, "Paris")] and "left out" not in notes
    assert ranked(text, 2021, "year")[0] == [(6, "Paris"), (5, "New York")]


def test_the_second_line_of_a_padded_table_is_a_record_unless_an_option_names_it():
    text = "when      won  lost\ncity               \nNew York   90     6\nRome       10    20\n"
    assert run("topk", "-k", 1, "-c", "won", input=text, check=0).out == "0\t0\t1\t90\n"
    assert ranked(text, "lost", "city")[0] == [(20, "Rome"), (6, "New York")]


@pytest.mark.parametrize("first", [("90.0", "95.0"), ("2", "3"), ("2000", "7000"), ("2000.5", "2001.5")])
def test_a_first_record_with_ascending_numbers_stays_above_one_with_empty_cells(first):
    rows = [("Oslo", *first), ("Rome", "", ""), ("Bern", "1", "4"), ("Riga", "0", "9")]
    assert ranked("".join(f"{city}  {a:>6}  {b:>6}\n" for city, a, b in rows), 2, 1)[0][0] == (float(first[0]), "Oslo")


def test_a_pivot_table_whose_header_is_skipped_as_a_title_gets_advice_that_works():
    text = "size      10  20\ncity            \nNew York  90   5\nRome      30   6\nOslo      20   7\nBern      10   8\n"
    assert "line 3 was taken as the header; if it is a pivot table's first row, add --header yes" in ranked(text, 2, 1)[1]
    assert ranked(text, 2, 1, "--header", "yes")[0][:2] == [(90, "New York"), (30, "Rome")]


@pytest.mark.parametrize(("header", "column"), [("", 2), ("city  qty  price\n", "qty")])
def test_a_padded_title_gets_no_note_about_pivot_tables(header, column):
    found, notes = ranked(f"Sales report\nMarch       \n{header}Rome   30      6\nOslo   20      7\nBern   10      8\n", column, 1)
    assert found[0] == (30, "Rome") and "pivot" not in notes


def test_a_first_record_that_is_taken_for_a_header_of_years_gets_advice_that_works():
    text = "Oslo  1990  2020\nRome            \nBern  1950  1999\nRiga  1980  1985\n"
    assert "line 1 was taken as the header; --header no" in ranked(text, 2, 1)[1]
    assert ranked(text, 2, 1, "--header", "no")[0][0] == (1990, "Oslo")


YEARS = "year  2020  2021\ncity            \nOslo    90     5\nRome    30     6\n"
SALES = "city  qty  price\nOslo   90      5\nRome   30      6\n"


@pytest.mark.parametrize(
    ("text", "column", "show", "options"),
    [
        ("      qty  price\ncity            \nOslo   90      5\nRome   30      6\n", 2, 1, ()),
        (YEARS, 2, 1, ("--header", "yes")),
        (YEARS, 2, "city", ()),
        ("Sales\nMarch\n" + SALES, 2, 1, ()),
        ("Sales\nMay  \n" + SALES, 2, 1, ("--header", "yes")),
        ("Sales\nMay  \ncity,qty,price\nOslo,90,5\nRome,30,6\n", 2, 1, ()),
    ],
    ids=["frame", "header given", "index named", "title", "padded title, header given", "padded title, commas"],
)
def test_a_header_that_is_not_in_doubt_gets_no_advice(text, column, show, options):
    found, notes = ranked(text, column, show, *options)
    assert found == [(90, "Oslo"), (30, "Rome")] and "--header" not in notes


def test_a_single_year_above_an_empty_cell_is_a_record():
    assert ranked("Oslo  2020\nRome      \nBern  1999\nRiga  1980\n", 2, 1)[0][0] == (2020, "Oslo")


def test_a_pivot_table_with_unsorted_numbers_for_names_needs_an_option():
    text = "year  2024  2023\nshop            \nx       10    20\ny       30    40\n"
    assert "2023 may be the name of its column" in run("topk", "-c", 3, input=text, check=1).err
    assert ranked(text, 3, 1, "--header", "yes")[0] == [(40, "y"), (20, "x")]


def test_a_pivot_table_with_words_in_its_names_is_read_by_place():
    text = "when      week 1  week 2\ncity                    \nNew York      90       6\nRome          10      20\n"
    assert ranked(text, 3, 1)[0] == [(20, "Rome"), (6, "New York")]


@pytest.mark.parametrize("size", ["10", "100000"])
def test_an_indented_table_without_an_index_has_no_empty_column(size):
    text = f"  size MB  files\n{size:>6}         3\n   200         4\n    30         5\n"
    assert ranked(text, 2, 1)[0] == [(5, "30"), (4, "200"), (3, size)]


@pytest.mark.parametrize("margin", ["", "    "])
@pytest.mark.parametrize("city", ["Rome", "San Jose"])
def test_the_first_words_of_wide_cells_are_no_index(margin, city):
    lines = ["    city  size MB  files", "New York    10         3", f"{city:>8}   200         4", "    Oslo    30         5"]
    assert ranked("".join(f"{margin}{line}\n" for line in lines), 3, 1)[0] == [(5, "Oslo"), (4, city), (3, "New York")]


@pytest.mark.parametrize("label", ["x", " "])
@pytest.mark.parametrize("age", [21, 101])
def test_an_empty_column_counts_with_a_blank_label_and_beside_full_cells(label, age):
    rows = [f"{name}  {age + i:>3}       {400 - 100 * i}   {6 + i}\n" for i, name in enumerate(["w", label, "y", "z"])]
    for column in (4, "pay"):
        assert ranked("".join(["   age note  pay  id\n", *rows]), column, 5)[0][:2] == [(400, "6"), (300, "7")]


def test_a_left_aligned_frame_keeps_a_name_whose_first_word_is_as_wide_as_its_cells():
    rows = [f"{i}  7{i}.5        {i + 1}      700{i}    30{i}  \n" for i in range(4)]
    for column in (4, "target"):
        assert ranked("".join(["   test score  rooms  target  price\n", *rows]), column, 1)[0][0] == (7003, "3")
