# SPDX-License-Identifier: AGPL-3.0-or-later
"""A printed table gives the cells below a name, or a note says what is in doubt."""

import pytest
from cli_program import error, on_a_terminal, run


def maximum(text, column, *options):
    done = run("quantile", "-p", "max", "-c", column, *options, input=text, check=0)
    return done.out.strip(), done.err


def test_a_number_that_lines_up_but_is_not_ranked_gets_a_note():
    text = "city  half \nOslo  early    32\n      late     90\nRome  early    61\n      late     48\n"
    assert "line 3 has a number that lines up with the ranked column" in maximum(text, 3)[1]
    assert "lines up" not in maximum(text, -1)[1]
    assert maximum("1  22  3\n11111  2  4\n", 3) == ("4", "")


def test_a_position_with_two_meanings_names_both(tmp_path):
    text = "time                 latency  bytes  cpu\n" + "".join(
        f"2026-03-01 08:15:1{n}     {n}0.0   841{n}   8{n}\n" for n in range(1, 6)
    )
    found, note = maximum(text, 3)
    assert found == "8415" and 'taken as "bytes", not as "latency"; --column NAME' in note
    assert maximum(text, 3, "-q") == maximum(text, "bytes") == ("8415", "")
    (tmp_path / "t.txt").write_text(text)
    assert on_a_terminal("topk", "-c", 3, tmp_path / "t.txt").split()[:3] == ["position", "index", "bytes"]
    (tmp_path / "t.txt").write_text("a 1\nb 2\n")
    assert on_a_terminal("topk", "-c", -1, tmp_path / "t.txt").split()[2] == "value"


def test_a_position_that_counts_words_names_the_aligned_column_too():
    text = "id   ms  bytes  city\n" + "".join(f" {n}   1{n}    84{n}  New York\n" for n in range(1, 6))
    found, note = maximum(text, -3)
    assert found == "845" and 'taken as "bytes", not as "ms"' in note


def test_row_names_get_a_note_unless_all_cells_lie_below_their_names():
    frame = "  host  ms\n0  web  87\n1   db  19\n2  api  41\n"
    assert maximum(frame, "ms") == ("87", "")
    for text in ("host,ms\n0,web,87\n1,db,19\n", "host ms\n1 web 87\n2 db 19\n", frame + "3 a 5\n"):
        assert "begin with field 2" in maximum(text, "ms")[1]


@pytest.mark.parametrize("more", [0, 12])
@pytest.mark.parametrize(("column", "wanted"), [("Used", "0"), ("Capacity", "100"), ("iused", "7"), ("ifree", "8"), ("%iused", "47")])
def test_df_of_macos(column, wanted, more):
    text = (
        "Filesystem     512-blocks      Used Available Capacity iused      ifree %iused  Mounted on\n"
        + "/dev/disk3s1s1  900000000  20000000 700000000     3%  400000 3500000000    0%   /\n" * (2 + more)
        + "/dev/disk3s5    900000000 180000000 700000000    21% 1500000 3500000000    0%   /System/Volumes/Data\n"
        + "map auto_home           1         0         2   100%       7          8   47%   /home\n"
    )
    found, notes = maximum(text, column, "--by", "Filesystem")
    assert (found.splitlines()[-1], notes) == (f"map auto_home\t{wanted}", "")


@pytest.mark.parametrize("rows", [5, 12, 150])
def test_row_numbers_are_no_part_of_a_named_column(rows):
    width = len(str(rows))
    text = " " * width + "         day ms\n" + "".join(f"{n:{width}}: 2024-05-0{7 - n % 2} 4{n % 2}\n" for n in range(1, rows + 1))
    assert maximum(text, "ms", "--by", "day") == ("2024-05-06\t41\n2024-05-07\t40", "")
    assert maximum(text, 2, "--by", "day")[0] == "2024-05-06\t41\n2024-05-07\t40"


def wide(cities, columns, place=1):
    lines = [("city", [f"c{n}" for n in range(columns - 1)]), *((city, range(columns - 1)) for city in cities)]
    return "".join("".join(f"{cell:>9}" for cell in [*cells[:place], city, *cells[place:]]) + "\n" for city, cells in lines)


@pytest.mark.parametrize("cities", [["Oslo", "New York", "Rome"], ["New York", "El Paso", "La Paz"]])
def test_spaces_in_cells_are_supported_up_to_128_columns(cities):
    assert maximum(wide(cities, 128), "c2")[0] == "2"
    assert "up to 128 columns" in error("topk", "-c", "c2", input=wide(cities, 129), status=1)
    assert maximum(wide(cities, 129, place=100), "c2") == ("2", "")


def test_a_late_space_in_a_wide_table_gets_a_note():
    assert maximum(wide(["Oslo"] * 120, 130), "c2") == ("2", "")
    assert "line 122: has 131 words" in maximum(wide(["Oslo"] * 120 + ["New York"], 130), "c2")[1]


def test_a_number_that_is_a_name_gets_no_note_on_positions():
    text = "time                 latency  bytes    3\n" + "".join(
        f"2026-03-01 08:15:1{n}     {n}0.0   841{n}   8{n}\n" for n in range(1, 6)
    )
    found, note = maximum(text, 3, "--header", "yes")
    assert found == "85" and "the position in" not in note


def test_a_row_that_is_pushed_out_of_line_gets_no_note():
    text = "host  ms  kb  city\n" + "web   11  22  New York\n" * 12 + "database  33  44  Oslo\n"
    assert maximum(text, "kb") == ("44", "")


def test_only_row_numbers_of_a_named_column_are_split_off():
    text = "          day ms\n" + "".join(f"{n}: 2024-05-06 4{n}\n" for n in range(1, 6))
    assert maximum(text, "ms", "--by", 1)[0].startswith("1: 2024-05-06\t41\n")


def test_an_empty_column_of_a_fixed_width_table_keeps_its_place():
    text = (
        "PORTS   PIDS   LAST SEEN   CREATED             NOMINATED NODE\n"
        "        161    12s         About an hour ago   <none>\n"
        "        130    5m          About an hour ago   <none>\n"
    )
    assert run("topk", "-c", "PIDS", "--show", "PORTS", input=text, check=0).out == "0\t0\t\t161\n0\t1\t\t130\n"
