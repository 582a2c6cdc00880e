# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tables that state their columns, with bars or with the gaps of a rule."""

import pytest
from cli_program import answer, error, run

ROWS = [("New York", 2021, 87), ("Rome", "", 19), ("Rome", 2024, 41)]
BORDER, GAPS = "+-----------+------+----+\n", "=========  ====  ==\n"
TOP, MIDDLE, BOTTOM = "┌───────────┬──────┬────┐\n", "├───────────┼──────┼────┤\n", "└───────────┴──────┴────┘\n"
BARS, BOX, SPACES = "| {:9} | {:4} | {:2} |\n", "│ {:9} │ {:4} │ {:2} │\n", "{:9}  {:4}  {:2}\n"
# The format of a line, and what stands above the names, below them, and below the rows.
FORMS = {
    "markdown": (BARS, "", "|:----------|-----:|---:|\n", ""),
    "typed markdown": ("|{}|{}|{}|\n", "", "| -- | -- | -- |\n", ""),
    "psql": (" {:9} | {:4} | {:2}\n", "", "-----------+------+----\n", "(3 rows)\n"),
    "mysql": (BARS, BORDER, BORDER, BORDER + "3 rows in set (0.00 sec)\n"),
    "grid": (BARS + BORDER, BORDER, "", ""),
    "sacct": ("{:>9} {:4} {:2}\n", "", "--------- ---- --\n", ""),
    "rst": (SPACES, GAPS, GAPS, GAPS),
    "sqlite3": (BOX, TOP, MIDDLE, BOTTOM),
    "duckdb": (BOX, TOP, BOX.format("varchar", "int", "i8") + MIDDLE, MIDDLE + "│ 3 rows      3 columns │\n" + BOTTOM),
    "polars": (
        "│ {:9} ┆ {:4} ┆ {:2} │\n",
        "shape: (3, 3)\n" + TOP,
        "│ --- ┆ --- ┆ --- │\n│ str ┆ i64 ┆ i64 │\n╞═════╪═════╪═════╡\n",
        BOTTOM,
    ),
}


def draw(form, rows=ROWS, names=("home town", "year", "ms")):
    line, above, below, footer = FORMS[form]
    return above + line.format(*names) + below + "".join(line.format(*row) for row in rows) + footer


def ranked(text, *options):
    found = answer("topk", "-k", 3, *options, input=text)
    return list(zip(found["labels"][0], found["values"][0], strict=True))


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize("form", FORMS)
def test_names_give_their_cells_without_a_note(form, line_end):
    text = draw(form).replace("\n", line_end)
    assert ranked(text, "-c", "ms", "--show", "home town", "--missing", "error") == [("New York", 87), ("Rome", 41), ("Rome", 19)]
    assert ranked(text, "--by", "home town", "--each", "count") == [("Rome", 2), ("New York", 1)]
    assert error("topk", "-c", "cpu", input=text, status=2).endswith("it has: home town, year, ms")


@pytest.mark.parametrize("form", FORMS)
def test_rows_beyond_the_first_lines(form):
    text = draw(form, [("Rome", 2020, 1)] * 300 + [("São Paulo", "", 99)])
    assert ranked(text, "-c", "ms", "--show", "home town")[0] == ("São Paulo", 99)
    assert answer("quantile", "-p", 50, "-c", "ms", input=text)["counts"] == [301]


@pytest.mark.parametrize("form", ["markdown", "grid", "sacct", "sqlite3"])
def test_a_rule_is_no_lost_sample(form):
    rows = [("Rome", at % 3, at % 4) for at in range(16)]
    plain = "year,ms\n" + "".join(f"{year},{ms}\n" for _, year, ms in rows)
    assert run("fft", "-c", "ms", "-", input=draw(form, rows), check=0).out == run("fft", "-c", "ms", "-", input=plain, check=0).out


@pytest.mark.parametrize("form", ["markdown", "psql", "mysql", "sacct", "sqlite3"])
def test_dashes_and_counts_within_a_row_are_data(form):
    text = draw(form, [("3 rows", 1, 2), ("--", "--", "--"), ("3 rows", 1, 2)])
    assert ranked(text, "--by", "home town", "--each", "count") == [("3 rows", 2), ("--", 1)]


SELECTIONS = [
    *(f"-c {column}{more}" for column in ("city", "year", "ms", 1, 2, 3, 4, 5, -1, -2, -3, -4) for more in ("", " --missing any")),
    *(f"-c ms {option} {column}" for option in ("--by", "--show") for column in ("city", "year", "ms", 1, 2, 3, 4, -1, -2, -3, -4)),
]


@pytest.mark.parametrize("selection", SELECTIONS)
@pytest.mark.parametrize("first_city", ["Oslo", "New York"])
def test_a_drawn_table_reads_as_csv(first_city, selection):
    def result(text):
        done = run("topk", "-k", 2, *selection.split(), input=text)
        return done.returncode, done.out

    names, rows = ("city", "year", "ms"), [(first_city, 2021, 87), ("Rome", 2024, 19), ("Bern", 2022, 41), ("Rome", 2023, 30)]
    expected = result("".join("{},{},{}\n".format(*row) for row in [names, *rows]))
    forms = ["markdown", "psql", "mysql", "grid", "rst", "sqlite3"]
    assert {form: result(draw(form, rows, names)) for form in forms} == dict.fromkeys(forms, expected)


@pytest.mark.parametrize("form", ["markdown", "mysql", "sqlite3"])
def test_messages_count_no_borders(form):
    assert error("topk", "-c", 4, input=draw(form), status=2).endswith("has 3: home town, year, ms")
    assert "field 1 (home town)" in error("topk", "-c", 1, input=draw(form), status=1)
    assert '"ms", 2 and 3;' in error("topk", "-c", "ms", input=draw(form, names=("city", "ms", "ms")), status=2)


@pytest.mark.parametrize("form", ["markdown", "psql", "mysql", "rst", "sqlite3"])
def test_positions_count_the_visible_columns(form):
    text = draw(form, [("Oslo", 2021, 87), ("Rome", 2024, 19)], ("city", "year", "ms"))
    assert ranked(text, "-c", 2, "--show", 1) == [("Rome", 2024), ("Oslo", 2021)]
    assert ranked(text, "-c", -1, "--show", -3)[0] == ("Oslo", 87)


@pytest.mark.parametrize("text", ["| v |\n|---|\n| 1 |\n| 5 |\n", "┌───┐\n│ v │\n├───┤\n│ 1 │\n│ 5 │\n└───┘\n"], ids=["bars", "box"])
def test_a_single_column_needs_no_option(text):
    assert run("topk", "--names", input=text, check=0).out == run("topk", "--names", input="v\n1\n5\n", check=0).out


def test_a_position_whose_first_cells_are_empty():
    text = draw("markdown", [("Rome", "", 1)] * 120 + [("Oslo", 2024, 2)])
    assert run("quantile", "-p", "max", "-c", 2, input=text, check=0).out == "2024\n"


@pytest.mark.parametrize(
    ("text", "column", "values"),
    [
        ("city  ms\nOslo   5\nRome  NA\n----  --\nBern   7\n", 2, [7, 5]),
        ("city ms\n---- --\nAmsterdam 5\nRome 7\n", "ms", [7, 5]),
        ("----  --\nOslo   5\nRome   7\n----  --\n", 2, [7, 5]),
        ("+---+---+\n| 5 | a |\n+---+---+\n| 7 | b |\n+---+---+\n", 1, [7, 5]),
        ('ms,text\n5,"see\n| ms | b |\n|---|---|\n| 1 | 2 |\n| 3 | 4 |"\n7,x\n', "ms", [7, 5]),
        ("# Results\n\n" + draw("markdown"), "ms", [87, 41, 19]),
    ],
    ids=["late rule", "underlined names", "no header", "grid without header", "within CSV", "title"],
)
def test_a_rule_hides_no_record(text, column, values):
    assert answer("topk", "-k", 9, "-c", column, "-q", input=text)["values"] == [values]


@pytest.mark.parametrize(("text", "column"), [("a|9\n---|---\nb|2\nc|3\n", 2), ("| a | 9 |\n|---|---|\n| b | 2 |\n| c | 3 |\n", 2)])
def test_a_number_above_the_rule_is_a_name_with_a_note(text, column):
    options = ["quantile", "-p", "max", "-c", column]
    done = run(*options, input=text, check=0)
    assert done.out == "3\n" and "line 1 was taken as the header; --header no" in done.err
    assert run(*options, "--header", "no", input=text, check=0).out == "9\n"
    assert "taken as the header" not in run(*options, "--header", "yes", input=text, check=0).err


def test_a_rule_without_gaps_is_no_group():
    assert ranked("  State\n-------\nRUNNING\nRUNNING\n", "--by", "State", "--each", "count") == [("RUNNING", 2)]
    assert "line 2" in error("topk", "-c", "ms", "--missing", "error", input="ms\n---\n5\n", status=1)


@pytest.mark.parametrize(("form", "bar"), [("markdown", "|"), ("sqlite3", "│")])
def test_a_bar_within_a_cell_is_reported(form, bar):
    text = draw(form, [*ROWS, (f"a {bar} b", 2020, 5)])
    assert "wrong columns" in run("topk", "-c", "ms", input=text).err


def test_a_rule_that_only_underlines_the_names_does_not_cut_the_cells():
    text = "ms Name  City\n-- ----  ----\n 5 Christopher New York\n 7 Alexandra La Paz\n"
    assert ranked(text, "-c", "ms", "--show", "Name", "-q") == [("Alexandra", 7), ("Christopher", 5)]


def test_the_inner_bars_of_psql_are_no_columns():
    text = draw("psql", [("Rome", 2020 + at, at) for at in range(10)], ("city", "year", "ms"))
    assert ranked(text, "-c", 3, "--show", 1)[0] == ("Rome", 9)


def test_a_remark_is_part_of_its_cell():
    text = "n      id city\n------ -- ----\n12 new  1 Oslo\n7       2 Rome\n"
    assert '"12 new" is not a number' in error("topk", "-c", "n", input=text, status=1)


def test_tabs_after_a_rule_are_no_columns():
    assert ranked("a    b\n---  ---" + " \t" * 3000 + "\nx y  2\nz    4\n", "-c", "b", "--show", "a") == [("z", 4), ("x y", 2)]


@pytest.mark.parametrize("name", ["rowan", "3 rowers"])
def test_a_short_row_is_not_taken_for_the_count_of_rows(name):
    text = f"who | ms | note\n---|---|---\nann | 1 | x\n{name} | 9\nbob | 2 | y\n"
    assert ranked(text, "-c", "ms", "--show", "who", "-q")[0] == (name, 9)


def test_the_count_below_a_single_column_is_no_record():
    assert answer("topk", "-k", 2, "-c", "ms", input=" ms\n----\n  5\n  7\n(2 rows)\n")["values"] == [[7, 5]]


@pytest.mark.parametrize("text", ["a\n++++\n+++\n+++\n", "a|b\n+++|---\n+++|+\n+|+\n", "a    b\n---  -\n+++\n+    2\n+++  4\n"])
def test_grades_of_plus_signs_are_no_rule(text):
    assert ranked(text, "--by", "a", "--each", "count", "-q")[0] == ("+++", 2)


def test_the_last_position_is_a_whole_cell():
    assert ranked("ms cmd\n-- ---\n 5 a b c\n 6 d e f\n", "-c", 1, "--show", -1) == [("d e f", 6), ("a b c", 5)]


def test_a_rule_beyond_the_limits_leaves_the_words():
    rows = [[f"c{n}" for n in range(2000)], ["------"] * 2000, range(2000)]
    text = "".join(" ".join(f"{cell:<6}" for cell in row) + "\n" for row in rows)
    assert ranked(text, "-c", "c0", "--show", "c1") == [("1", 0)]


@pytest.mark.parametrize("line_end", ["\n", " \r\n"])
@pytest.mark.parametrize("form", ["markdown", "typed markdown", "psql", "mysql", "sqlite3", "polars"])
def test_the_rest_of_a_row_has_no_border(form, line_end):
    text = draw(form, [(87, 1, "up"), (19, 2, ""), (41, 3, "up")], ("ms", "year", "st")).replace("\n", line_end)
    assert ranked(text, "-c", "ms", "--show", "3-") == [("up", 87), ("up", 41), ("", 19)]
    assert ranked(text, "-c", "ms", "--by", "3-", "--each", "sum") == [("up", 128), ("", 19)]
    first, _ = ranked(text, "-c", "ms", "--show", "2-")[0]
    assert first.replace(" ", "") in ("1|up", "1│up", "1┆up")


def test_a_box_beyond_the_limits_is_refused_if_cells_have_spaces():
    rows = [["city    ", *(f"c{n:<4}" for n in range(200))], ["New York", *(f"{n:<5}" for n in range(200))]]
    names, row = ("│ " + " │ ".join(cells) + " │\n" for cells in rows)
    assert run("topk", "-c", "c199", input=names + MIDDLE + row * 20, check=2).out == ""


@pytest.mark.parametrize(
    ("text", "options", "wanted"),
    [
        ("name in|out\n---- ------\na 1\na 2\n", ["--by", 1, "--header", "yes"], ("a", 2)),
        (TOP + "│ a │ x │\n│ b │ x │\n│ c │ y │\n" + BOTTOM, ["--by", "x"], ("x", 1)),
        ("a    b\n---  -\nx    1\nx    1\n", ["--by", 1, "-d", ","], ("x    1", 2)),
        ("a|b,c,d\n---\n" + "x|y,z,1\n" * 24, ["--by", 1], ("x|y", 24)),
    ],
    ids=["bar in a name", "only a border", "given delimiter", "CSV"],
)
def test_a_rule_that_states_nothing(text, options, wanted):
    assert ranked(text, *options, "--each", "count", "-q")[0] == wanted


def test_a_rule_without_a_table():
    assert run("topk", input="---\n", check=0).out == ""
    assert "it has: city, ms" in error("topk", "-c", "cpu", input="city  ms\nOslo   5\n----  --\nall    5\n", status=2)
