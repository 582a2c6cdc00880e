# SPDX-License-Identifier: AGPL-3.0-or-later
"""The word after a number is its unit if those of most first lines are units of one kind. A line with another is read like a CSV cell."""

import pytest
from cli_program import error, run

MANY = 150  # more lines than detection reads
IPERF = """[  5]   0.00-1.00   sec   112 MBytes   941 Mbits/sec
[  5]   1.00-2.00   sec  1.25 GBytes  1.05 Gbits/sec
[  5]   2.00-3.00   sec   120 KBytes   980 Kbits/sec
[  5]   3.00-4.00   sec  0.00 Bytes  0.00 bits/sec
"""
ALIGNED = "name     x      unit\nan a      900   {}\nbob         2   {}\n"


def largest(text, *options):
    done = run("quantile", "-p", "max", *options, input=text, check=0)
    return done.out.split()[-1], done.err


@pytest.mark.parametrize(
    "text, options, wanted, unit",
    [
        ("a 900 ms\nb 2 s\n", ["-c", -2], "2", "seconds"),
        ("name time unit\na 900 ms\nb 2 s\n", ["-c", "time"], "2", "seconds"),
        ("a 900  ms\nb   2  s\nc 0 errors\n", ["-c", 2], "2", "seconds"),
        (ALIGNED.format("ms", "s"), ["-c", "x"], "2", "seconds"),
        ("a 900 s x\nb 2 h y\n", ["-c", 2, "--m-suffix", "minutes"], "7200", "seconds"),
        ("a 900 ms\nb 2 s\nc 300 ms\nd 5 errors\n", ["-c", 2, "--missing", "any"], "2", "seconds"),
        ("a 9 h\nb 2 d\nc 3 h\nd 1 errors\n", ["-c", 2, "--m-suffix", "minutes", "--missing", "any"], "172800", "seconds"),
        ("d 1 errors\na 3 days x\nb 2 weeks x\nc 5 days x\n", ["-c", 2, "--missing", "any"], "1209600", "seconds"),
        ("a 0 ms x\n" + "b 30 sec x\n" * MANY + "z 1 min x\n", ["-c", 2], "60", "sec"),
        ("a 9 min\nb 2 min\nc 1 h late\n", ["-c", 2], "3600", "seconds"),
        ("a 5ms x\nb 9ms x\nc 2 min y\n", ["-c", 2], "120", "seconds"),
        ("a 900 min x\n" * MANY + "b 2 days y\n", ["-c", 2], "2880", "min"),
        ("a 9 msec x\n" * MANY + "b 0.3 s y\n", ["-c", 2], "300", "msec"),
    ],
    ids=range(13),
)
def test_durations_are_converted(text, options, wanted, unit):
    value, notes = largest(text, *options)
    assert value == wanted and f"the answer is in {unit}," in notes


@pytest.mark.parametrize(
    "text, column, wanted",
    [
        (IPERF, 7, "1050000000"),
        (IPERF, -2, "1050000000"),
        (IPERF, 5, str(5 << 28)),
        ("a 900 K\nb 2 G\n", 2, str(2 << 30)),
        ("a 900 KB\nb 2 GB ok\nc 1 KB\n", 2, "2000000000"),
        ("a 900 kB/s\n" * MANY + "b 16 Mbps\n", 2, "2000000"),
        ("a 900 Mb/s\nb 200 MBps\n", 2, "1600000000"),
        (ALIGNED.format("KiB/s", "MiB/s"), "x", str(2 << 20)),
        ("name,x\na,941 Mbps\nb,1.05 Gbps\n", "x", "1050000000"),
        ("a=1 x=941 Mbps\na=2 x=1.05 Gbps\n", "x", "1050000000"),
        ("900 KB a\n2 GB b\n300 KB c\n0 files found\n", 1, "2000000000"),
    ],
    ids=range(11),
)
def test_sizes_and_rates_need_the_option(text, column, wanted):
    assert "--units compares sizes" in error("quantile", "-q", "-c", column, input=text, status=1)
    assert largest(text, "-c", column, "--units") == (wanted, "")


@pytest.mark.parametrize("first, other", [("mV", "V"), ("g", "kg"), ("m", "km"), ("hPa", "Pa"), ("mg/l", "g/l")])
@pytest.mark.parametrize("count", [1, MANY])
def test_other_units_must_be_converted(first, other, count):
    text = f"a 900 {first}\n" * count + f"b 2 {other}\n"
    for options in ([], ["--missing", "any"]):
        message = error("quantile", "-c", 2, *options, input=text, status=1)
        assert f'line {count + 1}, field 2: "2 {other}" is in a different unit' in message


@pytest.mark.parametrize(
    "first, other, option", [("w", "m", "--m-suffix"), ("s", "m", "--m-suffix"), ("B", "E", "--units"), ("MA", "GA", "convert")]
)
@pytest.mark.parametrize("header", ["", "name age code\n"])
def test_letters_may_be_units_or_labels(first, other, option, header):
    text = f"{header}ann 52 {first}\nbob 45 {other}\neve 31 {other}\n"
    message = error("quantile", "-c", 2, input=text, status=1)
    assert option in message and "--delimiter blanks" in message
    assert largest(text, "-c", 2, "--delimiter", "blanks") == ("52", "")
    assert run("bottomk", "-k", 1, "-c", 2, "--show", 3, "-d", "blanks", input=text, check=0).out == f"0\t0\t{other}\t31\n"


def test_clear_units_count_beside_labels():
    assert largest("a 9 h\n" * MANY + "z 600 min\n", "-c", 2, "--delimiter", "blanks")[0] == "10"
    assert "--units" in error("quantile", "-c", 2, "--delimiter", "blanks", input="a 900 B\n" * MANY + "z 2 MB\n", status=1)
    assert largest("a 9 s\n" * MANY + "z 2 m\n", "-c", 2, "--delimiter", "blanks")[0] == "9"


def test_an_exponent_is_rounded_once():
    assert largest("a 0.5 s\nb 7e2 ms\nc 3 ms\n", "-c", 2)[0] == "0.7"


@pytest.mark.parametrize("first, other", [("m", "w"), ("US", "HR")])
def test_a_later_code_is_not_converted(first, other):
    text = f"a 300 {first}\n" * MANY + f"z 1 {other}\n"
    assert "--delimiter blanks reads labels" in error("quantile", "-c", 2, input=text, status=1)
    assert largest(text, "-c", 2, "--delimiter", "blanks") == ("300", "")


@pytest.mark.parametrize("number", ["0.00012278556823730469", "9.5e-05", ".25"])
@pytest.mark.parametrize("column", [2, -2])
@pytest.mark.parametrize("unit", ["seconds", "s"])
def test_a_duration_is_any_number_and_its_unit(number, column, unit):
    text = f"took 0.5 {unit}\ntook {number} {unit}\ntook 1.25 {unit}\n"
    assert float(run("quantile", "-p", "min", "-c", column, input=text, check=0).out) == float(number)


def test_a_rate_in_logfmt_keeps_its_base():
    assert largest("a=1 x=8 Kbps\na=2 x=4000 B/s\n", "-c", "x", "--units")[0] == "32000"


@pytest.mark.parametrize("count", [2, MANY])
@pytest.mark.parametrize("word", ["months", "errors"])
def test_an_unknown_word_is_not_seconds(count, word):
    message = error("quantile", "-c", 2, input="a 5 weeks ago\nb 20 hours ago\n" * count + f"c 3 {word} ago\n", status=1)
    assert f'"3 {word}"' in message and "--missing any" in message


def test_a_first_unit_of_another_kind():
    text = "sent 3 bytes\ntook 900 ms\ntook 2 s\ntook 300 ms\ntook 400 ms\n"
    assert 'line 1, field 2: "3 bytes" is in a different unit' in error("quantile", "-c", 2, input=text, status=1)


def test_a_later_unit_of_another_kind():
    assert "convert them" in error("quantile", "-c", 2, input="a 900 mV\n" * MANY + "b 2 mA\n", status=1)
    assert "convert them" in error("quantile", "-c", 2, "--m-suffix", "meters", input="a 900 m\n" * MANY + "b 2 h\n", status=1)


@pytest.mark.parametrize(
    "first, other",
    [("KB", "kB"), ("mV", "mV"), ("m", "m"), ("day", "days"), ("Volts", "volt"), ("M", "F"), ("A", "C"), ("GB", "US"), ("MA", "NY")],
)
@pytest.mark.parametrize("count", [1, MANY])
def test_one_unit_and_labels_change_nothing(first, other, count):
    assert largest(f"a 2048.5 {first} x\n" * count + f"b 20 {other} y\n", "-c", 2) == ("2048.5", "")


@pytest.mark.parametrize(
    "text, options",
    [
        ("a 900 mV\n" * MANY + "b 0 V\n", ["-c", 2]),
        ("part,value,unit\na,900,mg\nb,2,kg\n", ["-c", "value"]),
        ("a 900 s\nb 2 m\nc 1 l\n", ["-c", 2]),
        ("a 900 us\nb 45 us\nc 31 uk\nd 20 us\ne 2 hr\n", ["-c", 2]),
        ("a 900\nb 5\nc 4\nd 2 h\ne 3 min\n", ["-c", 2]),
        ("a=1 x=900 bytes\na=2 x=2 bytes\n", ["-c", "x"]),
    ],
    ids=["zero", "csv", "labels", "countries", "few words", "logfmt"],
)
def test_numbers_that_are_read_as_they_are(text, options):
    assert largest(text, *options) == ("900", "")


@pytest.mark.parametrize(
    "units, options, wanted",
    [(("ms", "ms", "s"), [], "0.009"), (("KB", "KB", "KB"), ["--units"], "2000"), (("mV", "V", "mV"), [], "2")],
    ids=["durations", "sizes", "other unit"],
)
@pytest.mark.parametrize("header, column", [("name x unit\n", "x"), ("", -2)])
def test_a_null_marker_needs_no_unit(units, options, wanted, header, column):
    text = header + "a 9 {}\nb -1 {}\nc 2 {}\n".format(*units)
    done = run("quantile", "-p", "min", "-c", column, "--null", "-1", *options, input=text, check=0)
    assert done.out.strip() == wanted and "left out 1 record" in done.err


def test_a_null_marker_with_a_unit_keeps_other_units():
    assert largest("a 1 ms\nb 2 ms\nc 2 s\n", "-c", -2, "--null", "2s")[0] == "0.002"


def test_a_number_with_a_unit_is_no_year():
    assert largest("a 2048 KB\nb 512 KB\n", "-c", 2) == ("2048", "")


@pytest.mark.parametrize("first, other", [("ms", "s"), ("KB", "GB"), ("MA", "GA")])
def test_options_that_make_the_word_a_label(first, other):
    counts, table = f"    900 {first}\n     20 {other}\n", f"a 900 {first}\nb 20 {other}\n"
    for column, shown in ((1, 2), (-2, -1), (1, -1)):
        assert run("topk", "-k", 1, "-c", column, "--show", shown, input=counts, check=0).out == f"0\t0\t{first}\t900\n"
    for column in (2, -2):
        assert run("quantile", "-p", 50, "-c", column, "--by", 3, input=table, check=0).out == f"{first}\t900\n{other}\t20\n"
    assert "900" not in run("topk", "-k", 1, "-c", 2, "--show", 3, input=table).out


def test_files_share_their_unit(tmp_path):
    for unit in ("min", "h", "milliseconds", "s", "KB", "GB", "Mbps", "MBps"):
        (tmp_path / unit).write_text(f"a 8 {unit} x\nb 16 {unit} y\n")
    command = "quantile", "-q", "-p", "max", "-c", 2
    assert run(*command, "min", "h", cwd=tmp_path, check=0).out == "960\n"
    assert run(*command, "milliseconds", "s", cwd=tmp_path, check=0).out == "16000\n"
    assert "--units" in error(*command, "KB", "GB", cwd=tmp_path, status=1)
    assert run(*command, "--units", "Mbps", "MBps", cwd=tmp_path, check=0).out == "128000000\n"
    assert run(*command, "--units", "KB", "Mbps", cwd=tmp_path, check=0).out == "2000000\n"


@pytest.mark.parametrize(
    "unit, word, options",
    [
        ("ms", "errors", []),
        ("ms", "ok", []),
        ("ms", "msgs", []),
        ("ms", "échecs", []),
        ("s", "errors", []),
        ("min", "months", []),
        ("kg", "boxes", []),
        ("GB", "files", []),
        ("KB", "files", ["--units"]),
        ("K", "files", ["--units"]),
        ("KB", "KB?", ["--units"]),
    ],
)
@pytest.mark.parametrize("count", [2, MANY])
def test_a_stray_line_is_no_value(unit, word, options, count):
    text = f"12 {unit} a\n" * count + f"99999 {word} b\n"
    message = error("quantile", "-c", 1, *options, input=text, status=1)
    assert f'line {count + 1}, field 1: "99999 ' in message and "--missing any" in message
    assert largest(text, "-c", 1, "--missing", "any", *options)[0] == largest(f"12 {unit} a\n" * 2, "-c", 1, *options)[0]


def test_a_duration_is_no_size():
    assert '"30 days" is in a different unit' in error("quantile", "-c", 2, input="a 12 KB\nb 15 KB\nc 30 days\n", status=1)


@pytest.mark.parametrize(
    "first, other",
    [("day", "night"), ("hr", "sales"), ("Min", "Robert"), ("min", "max"), ("nl", "de"), ("M", "other"), ("S", "Ssl"), ("s", "xl"),
     ("ms", "ms)."), ("ms", "ms(avg)"), ("ms", "-"), ("ms", "→")],
)  # fmt: skip
@pytest.mark.parametrize("count", [2, MANY])
def test_labels_and_marks_are_no_stray_lines(first, other, count):
    assert largest(f"a 12 {first} x\n" * count + f"b 20 {other} y\n", "-c", 2)[0] == "20"


def test_a_letter_that_the_options_make_a_label_has_no_strays():
    assert largest("a 12 s\nb 15 s\nc 20 large\n", "-c", 2, "--delimiter", "blanks")[0] == "20"


@pytest.mark.parametrize("stray", ["ok", "OK", "x", "-", "7"])
@pytest.mark.parametrize(
    "first, other, options, wanted", [("ms", "s", [], "2"), ("us", "ms", [], "0.002"), ("KB", "GB", ["--units"], "2000000000")]
)
def test_a_short_stray_word_leaves_the_units_on(first, other, options, wanted, stray):
    text = f"a 900 {first}\nb 2 {other}\nc 300 {first}\nd 0.001 {stray}\n"
    assert largest(text, "-c", 2, "--missing", "any", *options)[0] == wanted
    assert run("quantile", "-p", "max", "-c", 2, input=text).out.strip() in ("", wanted)


@pytest.mark.parametrize(
    "first, other, stray, count, advice",
    [("mV", "V", "ok", 2, "convert them"), ("s", "h", "ok", 2, "--m-suffix"), ("s", "h", "x", 20, "--m-suffix")],
)
def test_a_short_stray_word_hides_no_other_unit(first, other, stray, count, advice):
    assert advice in error("quantile", "-c", 2, input=f"a 900 {first}\n" * count + f"b 2 {other}\nc 5 {stray}\n", status=1)


def test_one_code_shows_that_clear_units_are_labels():
    assert largest("a 900 us\n" * 20 + "b 2 hr\nc 5 uk\n", "-c", 2) == ("900", "")


@pytest.mark.parametrize("shown", ["2-", "2", "2,3"])
def test_a_unit_before_a_label_is_kept_if_it_is_shown(shown):
    command = "topk", "-k", 1, "-c", 1, "--show", shown
    assert run(*command, input="900 ms foo\n2 s bar\n", check=0).out.endswith("bar\t2 s\n")
    assert "--units" in error(*command, input="900 KB foo\n2 GB bar\n", status=1)


@pytest.mark.parametrize("counts", ["    900 hours ago\n     20 days ago\n", "900 ms\n20 s\n", "900 ms\n20 s\n5 no unit\n"])
def test_counts_of_words_that_are_units(counts):
    assert run("topk", "-k", 1, "-c", 1, "--show", "2-", input=counts, check=0).out.endswith("\t900\n")


@pytest.mark.parametrize(
    "duration, seconds",
    [
        ("1 min 50 s", "110"),
        ("1 min  5.5 s", "65.5"),
        ("1 min 50s", "110"),
        ("0 min 50 s", "50"),
        ("1 min 60 s", "120"),
        ("1 h 5 m 2 s", "3902"),
        ("1 hour, 5 minutes", "3900"),
        ("1 minute and 5 seconds", "65"),
        ("1 day, 2:00:00", "93600"),
    ],
)
@pytest.mark.parametrize("label", ["", " done"])
@pytest.mark.parametrize("other, count", [(None, 1), ("7 s", 2), ("7 s", MANY), ("7 sec", MANY)])
def test_a_duration_keeps_all_its_parts(duration, seconds, label, other, count):
    text = f"a {other or duration}{label}\n" * count + f"b {duration}{label}\n"
    delimiter = ["-d", "blanks"] if other is None and "," in duration else []  # a comma in every line is CSV
    assert largest(text, "-c", 2, "--header", "no", *delimiter)[0] == seconds


@pytest.mark.parametrize("other, count", [("70 s", 1), ("70 s", MANY), ("70 sec", MANY)])
@pytest.mark.parametrize("duration, seconds", [("1 min 50 s", "110"), ("1 h 2 min and 0 s", "3720")])
def test_a_position_from_the_end_keeps_earlier_parts(duration, seconds, other, count):
    assert largest(f"took {other}\n" * count + f"took {duration}\n", "-c", -2)[0] == seconds


def test_parts_below_a_header_in_logfmt_and_after_letters():
    assert largest("name time unit\na 1 min 50 s\nb 1 min 10 s\n", "-c", "time")[0] == "110"
    assert largest("a=1 t=1 min 50 s b=2\na=2 t=70 s\n", "-c", "t")[0] == "110"
    assert largest("a 1 h x\n" * MANY + "b 2 h 30 m x\n", "-c", 2)[0] == "2.5"


@pytest.mark.parametrize(
    "text, column, wanted",
    [
        ("a 10.5 s 12 ms\nb 11 s 13 ms\n", 2, "11"),
        ("a 10 s 1200 ms\nb 11 s 13 ms\n", 2, "11"),
        ("a 10 s 1 s\nb 11 s 13 ms\n", 2, "11"),
        ("a 10.5 days   3 hours\nb 11 days   4 hours\n", 2, "11"),
        ("name time unit wait unit\na 10 s 12 ms\nb 11 s 13 ms\n", "time", "11"),
        ("a 10 s 12 ms\nb 11 s 13 ms\n", -2, "13"),
        ("a 10.5 s 12 ms\nb 11 s 13 ms\nc - 5 ms\n", -2, "13"),
        ("up 3 days, 14 min, 2 users\nup 3 days, 4:05, 2 users\nup 2 days, 1 min, 2 users\n" + "up 1 day, 2 users\n" * 4, 2, "3"),
        ("a 3 days 4:05 x\nb 2 days 5:10 x\n", 2, "3"),
    ],
    ids=["fraction", "too long", "same unit", "aligned", "header", "from the end", "from the end with a gap", "uptime", "clock"],
)
def test_durations_in_other_columns_are_no_parts(text, column, wanted):
    assert largest(text, "-c", column)[0] == wanted


def test_a_duration_that_is_shown_is_no_part():
    assert run("topk", "-k", 1, "-c", 2, "--show", 4, input="a 10 s 12 ms\nb 11 s 13 ms\n", check=0).out == "0\t0\t13\t11\n"


def test_m_before_seconds_may_be_meters():
    text = "a 100 m 12 s\nb 400 m 50 s\n"
    assert "--m-suffix minutes or --m-suffix meters" in error("quantile", "-c", 2, input=text, status=1)
    assert largest(text, "-c", 2, "--m-suffix", "minutes")[0] == "24050"
    assert largest(text, "-c", 2, "--m-suffix", "meters")[0] == "400"
    assert largest(text, "-c", 2, "--units")[0] == str(400 << 20)


@pytest.mark.parametrize("other", ["4:05", "2 s"])
def test_one_other_column_leaves_the_parts_on(other):
    assert largest(f"a 70 s x y\nb 80 s x y\nc 90 s {other}\nd 1 min 50 s\n", "-c", 2)[0] == "110"


def test_a_position_names_a_part_only_where_it_is_clear():
    assert run("topk", "-k", 1, "-c", 2, "--show", 4, input="a 70 s x y\nb 1 min 50 s\n", check=0).out.endswith("\t1 min 50 s\n")
    assert largest("a x y 5 s\nb 1 min 50 s\n", "-c", 4)[0] == "50"


@pytest.mark.parametrize("column", ["4:05", "12:30:01", "3 s", "2 min 10 s"])
def test_parts_before_another_column_of_times(column):
    assert largest(f"a 70 s {column}\nb 1 min 50 s {column}\n", "-c", 2)[0] == "110"


@pytest.mark.parametrize("width, count, options", [(4, 900, []), (4, 12900, []), (7, 123456789, []), (1, 900, ["-d", "blanks"])])
@pytest.mark.parametrize("unit", ["weeks", "months"])
def test_counts_of_phrases(width, count, options, unit):
    text = f"{count:{width}} seconds ago\n{20:{width}} days ago\n{3:{width}} {unit} ago\n"
    assert run("topk", "-k", 1, "-c", 1, "--show", "2-", *options, input=text, check=0).out == f"0\t0\tseconds ago\t{count}\n"


@pytest.mark.parametrize("width", [4, 7])
@pytest.mark.parametrize("number, unit", [("900", "ms"), ("90.5", "seconds")])
def test_aligned_durations_are_no_counts(width, number, unit):
    text = f"{number:>{width}} {unit} foo\n{2:{width}} min bar\n"
    assert run("topk", "-k", 1, "-c", 1, "--show", "2-", input=text, check=0).out.endswith("bar\t2 min\n")


@pytest.mark.parametrize(
    "text, column, wanted",
    [
        ("a    3 s    12 ms\nb    2 s   900 ms\n", 2, "3"),
        ("a 3 s    12 ms\nb 2 s    -\nc 2 s    -\n", 2, "3"),
        ("a  30 days   12:30:01  ok\nb  12 days   09:10:11  ok\n", 2, "30"),
        ("a 30 days 12 ms\nb 12 days 90 ms\n", 2, "30"),
        ("a 300 ms 12 us\nb 200 ms 900 us\n", 2, "300"),
        ("name total wait\na 3 s 12 ms\nb 2 s 900 ms\n", "total", "3"),
        ("name total wait\na 3 min 12 s\nb 2 min 9 s\n", "total", "3"),
        ("a - 13 ms\nb 10 s 12 ms\nc 11 s 12 ms\n", -2, "13"),
    ],
    ids=["wide gap", "rare", "clock", "days", "microseconds", "header", "header of minutes", "after a missing value"],
)
def test_columns_that_would_fit_as_parts(text, column, wanted):
    assert largest(text, "-c", column)[0] == wanted


@pytest.mark.parametrize("unit, last", [("s", ""), ("sec", ""), ("s", "c 1 s -\n")])
def test_milliseconds_after_seconds_may_be_a_column(unit, last):
    text = f"a 3 {unit} 250 ms x\nb 2 {unit} 900 ms x\n{last}"
    assert "one duration or two columns" in error("quantile", "-c", 2, input=text, status=1)
    assert largest(text, "-c", 2, "--m-suffix", "minutes")[0] == "3.25"
    assert largest(text, "-c", 2, "--delimiter", "blanks")[0] == "3"
    assert run("topk", "-k", 1, "-c", 2, "--show", 4, input=text, check=0).out.endswith("\t3\n")
    assert largest(text + "d 900 ms x\n", "-c", 2)[0] == "3.25"


@pytest.mark.parametrize("duration, seconds", [("1min 50s", "110"), ("1min 50 s", "110"), ("1h 5min 2.5s", "3902.5")])
@pytest.mark.parametrize("other, count", [("1min 2s", 2), ("1min 2s", MANY), ("7s", MANY), ("55 s", 3), ("55 s", MANY)])
def test_parts_after_an_attached_unit(duration, seconds, other, count):
    assert largest(f"{other} a.service\n" * count + f"{duration} b.service\n", "-c", 1)[0] == seconds


@pytest.mark.parametrize("duration, seconds", [("1min 50s", "110"), ("1h 5min 2.5s", "3902.5"), ("1min 5s 250ms", "65.25")])
@pytest.mark.parametrize("other, count", [("1min 2s", 2), ("59s", 2), ("59s", MANY)])
@pytest.mark.parametrize(
    "line, column", [("Wall time: {}\n", -1), ("took {} ok\n", -2), ("took={} ok=1\n", "took"), ("took={}\r\n", "took")]
)
def test_attached_parts_from_the_end_and_in_logfmt(duration, seconds, other, count, line, column):
    assert largest(line.format(other) * count + line.format(duration), "-c", column)[0] == seconds


def test_attached_parts_among_separate_units_from_the_end():
    assert largest("Wall time: 55 s\nWall time: 900 ms\nWall time: 1min 50s\n", "-c", -2)[0] == "110"
    assert largest("a 55 s\nb 3 s\nc 4 s\nd 1 min 50s ok\n", "-c", -2)[0] == "110"


@pytest.mark.parametrize(
    "text, column, shown",
    [
        ("a 2min 5s\nb 7s\n", -1, 1),
        ("2min 5s a\n7s b\n", -2, -1),
        ("took job\n2min 5s a\n7s b\n", -2, -1),
        ("job took\na 2min 5s\nb 7s\n", -1, 1),
    ],
)
def test_a_label_beside_parts_from_the_end(text, column, shown):
    assert run("topk", "-k", 1, "-c", column, "--show", shown, input=text, check=0).out == "0\t0\ta\t2min 5s\n"


@pytest.mark.parametrize("text, best", [("1.5 s\n900.5 ms\n", "s"), ("3 s\n900 ms\n", "ms"), ("0.1 day\n0.5 hour\n", "hour")])
def test_a_shown_unit_is_no_label_if_it_is_a_symbol_after_fractions(text, best):
    assert run("topk", "-k", 1, "-c", 1, "--show", 2, input=text, check=0).out.split("\t")[2] == best


def test_a_named_column_after_a_position_from_the_end():
    assert run("topk", "-k", 1, "-c", -2, "--show", 3, input="a 5min 12s\nb 4min 40s\n", check=0).out == "0\t0\t12s\t5min\n"


@pytest.mark.parametrize(
    "text, options",
    [
        ("a 5min 12s\nb 7s 9s\n", []),
        ("a 5min 12ms\nb 7min 9ms\n", []),
        ("name total wait\na 5min 12s\nb 7min 9s\n", []),
        ("job every took\nlog rotate 5min 12s\ndb backup 7min 9s\n", []),
        ("job every took\nlog rotate 5min 12s\ndb backup 7min 9s\nmanual run - 3s\n", []),
        ("a 5min 12s\nb 7min 9ms\n", []),
        ("a 5min 12s\nb 7min 9s\nc daily 3s\n", ["--delimiter", "blanks"]),
        ("a 5min 12s\nb 7min 9s\n", ["--show", 2]),
        ("a 5min 12s\nb 7min 9s\n", ["--show", -2]),
    ],
)
def test_the_last_of_two_columns_of_durations(text, options):
    assert run("topk", "-k", 1, "-c", -1, *options, input=text, check=0).out.split("\t")[-1] in ("12\n", "12s\n", "12ms\n")


@pytest.mark.parametrize("first, other", [("5min 12ms", "2min 9ms"), ("5min 12s", "2min 90s"), ("5min   12s", "2min   15s")])
def test_columns_after_an_attached_unit(first, other):
    assert largest(f"a {first} x\nb {other} y\n", "-c", 2)[0] == "300"


def test_parts_after_an_attached_unit_in_a_later_file(tmp_path):
    (tmp_path / "a").write_text("55 s a\n50 s b\n")
    (tmp_path / "b").write_text("1min 50s a\n1min 2s b\n")
    assert run("quantile", "-p", "max", "-c", 1, "a", "b", cwd=tmp_path, check=0).out == "110\n"


def test_a_header_shows_whether_parts_follow_an_attached_unit():
    assert largest("name time state\na 30ms x\nb 1min 50s x\n", "-c", "time")[0] == "110"
    assert largest("name time wait state\na 2min 5s x\nb 1min 50s x\n", "-c", "time")[0] == "120"


def test_parts_that_line_up_get_no_note():
    value, notes = largest("1min 2.345s apt.service\n    12.100s snapd.service\n      900ms x.service\n", "-c", 1)
    assert value == "62.345" and "lines up" not in notes


@pytest.mark.parametrize("text", ["a 1,200 ms\nb 900 ms\nc 1 s\n", 'n,t\na,"1,200 ms"\nb,900 ms\nc,1 s\n'])
def test_a_duration_may_have_thousands(text):
    assert largest(text, "-c", 2, "--thousands", ",")[0] == "1.2"
    assert "--thousands ," in error("quantile", "-c", 2, input=text, status=1)


@pytest.mark.parametrize("text", ["a 900 ms\nb 2 s\n", "n,t\na,900 ms\nb,2 s\n"])
def test_the_option_for_sizes_keeps_the_note_on_durations(text):
    value, notes = largest(text, "-c", 2, "--units")
    assert value == "2000" and "the answer is in ms, to which 1 cell was converted" in notes


@pytest.mark.parametrize("text", ["a 8 day\nb 6 day\nc 7 night\n", "c 7 night\na 8 day\nb 0 day\n", "a 8 min\nb 6 min\nc 7 max\n"])
@pytest.mark.parametrize("options", [[], ["-d", "blanks"]])
def test_labels_may_end_the_lines(text, options):
    assert largest(text, "-c", 2, *options) == ("8", "")


@pytest.mark.parametrize("text", ["a 1 day\nb 1 day\nc 7 months\n", "a 1 day\nb 3 days\nc 7 night\n", "a 8 min\nb 6 min\nc 7 errors\n"])
def test_units_that_end_the_lines_still_have_strays(text):
    assert '"7 ' in error("quantile", "-c", 2, input=text, status=1)


@pytest.mark.parametrize(
    "header, rows, options, wanted",
    [
        ("name time {}status", "a 900 ms ok\nb 2 s ok\nc 5 ms bad", "-c time --by status --each max", "ok\t2\t2"),
        ("name time {}status", "a 900 ms ok\nb 2 s ok\nc 5 ms bad", "--by status --each count", "ok\t2"),
        ("name time {}status", "a 9 s all well\nb 2 s bad\nc 1 s", "-c time --show status", "all well\t9"),
        ("name mass {}kind note", "a 9 g x y\nb 2 g z w", "-c mass --show kind", "x\t9"),
        ("name time {}count", "a 900 ms 7\nb 2 s 9", "-c count --show name", "b\t9"),
        ("name time {}count", "a 900 ms 7\nb 2 s 9", "-c time", "1\t2 s"),
        ("name time {}sent lost state", "a 900 ms 7 1 ok\nb 2 s 9 0 ok", "-c lost", "0\t1"),
    ],
    ids=range(7),
)
def test_a_unit_without_a_name_shifts_the_names(header, rows, options, wanted):
    command = "topk", "-k", 1, *options.split()
    assert "no name for the unit after field 2" in error(*command, input=f"{header.format('')}\n{rows}\n", status=1)
    assert run(*command, input=f"{header.format('unit ')}\n{rows}\n", check=0).out == f"0\t0\t{wanted}\n"


@pytest.mark.parametrize(
    "text",
    ["name time state\na 9 ms x\nb 2 s y\n", "name time state\na 9ms x\nb 1min 5s y\n", "name time unit state\na 9 s x\nb 1 min 5 s y\n"],
)
def test_a_position_from_the_end_passes_words_without_names(text):
    command = "topk", "-k", 1, "-c", "time", "--show"
    assert "-1 is the last word" in error(*command, "state", input=text, status=1)
    assert run(*command, -1, input=text, check=0).out.startswith("0\t0\ty\t")


@pytest.mark.parametrize(
    "text, column, shown, wanted",
    [
        ("name time status\na 900 ms ok\nb 2 s ok\n", "time", "name", "b"),
        ("name  time    status\na     900 ms  ok\nb     2 s     bad\n", "time", "status", "bad"),
        ("name time Units note\na 900 ms all well\nb 2 s not so\n", "time", "note", "not so"),
        ("item qty in text\na 5 kg plain white\nb 2 kg salt\n", "qty", "text", "plain white"),
        ("item qty in price text\na 5 kg 3 plain white\nb 2 kg 4 brown rice\n", "price", "text", "brown rice"),
        ("PID S CMD\n1 S sh -c x\n2 S sleep 5\n", "PID", "CMD", "sleep 5"),
        ("id n title\n1 3 days of rain\n2 5 red cars\n3 7 big dogs\n", "n", "title", "big dogs"),
    ],
    ids=range(7),
)
def test_names_that_no_unit_shifts(text, column, shown, wanted):
    assert run("topk", "-k", 1, "-c", column, "--show", shown, input=text, check=0).out.split("\t")[2] == wanted


def test_a_text_that_begins_like_a_power_of_a_unit_shifts_no_name():
    options = "topk", "-k", 1, "-c", "x", "--show", "note"
    assert "s3 upload" in run(*options, input="name x note\na 900 s3 upload\nb 20 s3 fetch\n", check=0).out
    assert "has no name for the unit" in run(*options, input="name x note\na 900 m2 upload\nb 20 m2 fetch\n", check=1).err
