# SPDX-License-Identifier: AGPL-3.0-or-later
"""The layouts of oscilloscopes and data loggers: preambles, rows of units, and a sample rate in the header."""
import json
import math

import pytest
from cli_program import error, on_a_terminal, run

VALUES = [round(math.sin(math.pi * i / 10), 6) for i in range(200)]  # 50 Hz at 1000 samples per second


def rows(form):
    return "".join(form.format(i=i, t=i / 1000, v=value) + "\n" for i, value in enumerate(VALUES))


SETTINGS = "".join(f"Setting {i},{i}\n" for i in range(15))
TOA5 = ('"TOA5","Station","CR1000","1031","CR1000.Std.32","CPU:a.CR1","4062","Fast"\n'
        '"TIMESTAMP","CH1","RECORD"\n"TS","mV","RN"\n"","Smp",""\n')
# The text, and the unit of column 2.
FILES = {
    "units": ("X,CH1,\nSecond,Volt,\n" + rows("{t},{v},"), "Volt"),
    "units in brackets": ("t;CH1\n[s];[furlong]\n" + rows("{t};{v}").replace(".", ","), "furlong"),
    "units between spaces": ("# t CH1\n# s m/s2\n" + rows("{t} {v}"), "m/s2"),
    "units in Windows-1252": (("t\tCH1\ns\t\N{DEGREE SIGN}C\n" + rows("{t}\t{v}")).encode("cp1252"), "\N{DEGREE SIGN}C"),
    "no first name": (",CH1\r\nSecond,Volt\r\n" + rows("{t},{v}, \r"), "Volt"),
    "title and units": ("Bench scope\n\nt,CH1\n(s),(mV)\n" + rows("{t},{v}"), "mV"),
    "Rigol": ("X,CH1,Start,Increment,\nSequence,Volt,-1.0e-01,1.000000e-03\n" + rows("{i},{v},"), "Volt"),
    "Tektronix": ("Model,MDO3054\n\nHorizontal Units,s\nVertical Units,V\n" + SETTINGS + ",\nLabel,\nTIME,CH1\n" + rows("{t},{v}"), None),
    "settings per channel": ('"Points =",200,\n"Channel","CH 1","CH 2"\n"Scale =",1,2\n"Time (s)","CH1","CH2"\n' + rows("{t},{v},0"), None),
    "comments": ("#Bench scope\n#Unit: one\n\nTime (s),CH1\n" + rows("{t},{v}"), None),
    "TOA5": (TOA5 + rows('"2024-03-01 10:00:00.{i:03}",{v},{i}'), "mV"),
}


def peak(text, *arguments):
    done = run("fft", "--peaks", 1, "--json", *arguments, "-", input=text, check=0)
    return pytest.approx(json.loads(done.out)["peaks"][0][0]["frequency"], rel=1e-6), done.err


@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("column", [2, "CH1"])
def test_all_commands_find_the_same_table(name, column):
    text, unit = FILES[name]
    frequency, said = peak(text, "-c", column, "--time", 1)
    assert frequency == 50 and said.count("was taken to begin") <= 1
    assert f"CH1 is in {unit}\n" in said if unit else "units" not in said
    assert run("topk", "-k", 1, "-c", column, "-", input=text, check=0).out == "0\t0\t5\t1\n"
    assert run("quantile", "-p", "min", "-c", column, "-", input=text, check=0).out == "-1\n"


@pytest.mark.parametrize("name", ["units", "Tektronix", "comments", "settings per channel"])
def test_the_first_column_by_position(name):
    assert run("quantile", "-p", "min,max", "-c", 1, "-", input=FILES[name][0], check=0).out == "0\t0.199\n"


def test_increment_gives_the_rate():
    text = FILES["Rigol"][0]
    frequency, said = peak(text, "-c", "CH1")
    assert frequency == 50 and "sample rate of 1000 Hz" in said
    assert peak(text.replace(f"\n77,{VALUES[77]},", ""), "-c", "CH1")[0] == 50
    assert peak(text, "-c", "CH1", "--rate", 20)[0] == 1
    assert peak(text, "-c", "CH1", "--time", "none")[0] == 0.05


def test_times_in_another_unit():
    frequency, said = peak("Time,Channel A\n(ms),(V)\n\n" + rows("{i},{v}"), "-c", "Channel A", "--time", "Time")
    assert frequency == 0.05 and "frequencies are per ms" in said


def test_a_terminal_shows_the_names_and_units(tmp_path):
    (tmp_path / "a.csv").write_text("Time,A,B\n(ms),(V),(mV)\n" + rows("{i},{v},{v}"))
    arguments = ["fft", "-q", "-c", "A,B", "--time", "Time", "--peaks", 1, tmp_path / "a.csv"]
    header, first, second = (line.split() for line in on_a_terminal(*arguments).splitlines())
    assert header == ["column", "frequency", "(1/ms)", "period", "(ms)", "amplitude"]
    assert first[:4] == ["A", "(V)", "0.05", "20"] and second[:2] == ["B", "(mV)"]
    assert "ms" not in on_a_terminal(*arguments, "--rate", 1000)
    assert run(*arguments, check=0).out.startswith("0\t0.05\t")


def test_suggested_options_can_be_pasted():
    assert "with --time 'Time (s)' Hz" in peak(FILES["comments"][0], "-c", "CH1")[1]


def test_jitter_is_not_reported_as_lost_rows():
    text = "t,v\n" + "".join(f"{i + i * i % 7 / 50},{value}\n" for i, value in enumerate(VALUES))
    assert "column t has irregular steps of about 1" in peak(text, "-c", "v", "--time", "t")[1]


@pytest.mark.parametrize("text", [rows("{t},{v}"), rows("{i},{v},0"), rows("2024-03-01 10:00:00.{i:03},{v}"), rows("{t}\t{v}")],
                         ids=["fractions", "wider", "dates", "tabs"])
def test_settings_above_samples_without_a_header(text):
    text = "Device,Logger7\nRate,1000\nGain,2\n".replace(",", "\t" if "\t" in text else ",") + text
    done = run("topk", "-k", 1, "-c", 2, input=text, check=0)
    assert done.out == "0\t0\t5\t1\n" and "begin at line 4" in done.err
    assert peak(text, "-c", 2, "--time", 1, "--rate", 1000)[0] == 50


def test_messages_above_a_serial_log():
    text = "Initializing MPU...\nready\n" + rows("10:00:00.{i:03} -> {v}")
    assert run("quantile", "-p", "max", "-c", -1, input=text, check=0).out == "1\n"
    assert "add --skip-lines 1" in error("topk", "-c", 2, input="23,512\n" + rows("{i},{v},0"), status=1)


def test_labeled_records_above_numbered_ones_are_kept():
    text = "age,count\nunknown,1000\n" + rows("{i},{v}")
    done = run("quantile", "-p", "max", "-c", 2, input=text, check=0)
    assert done.out == "1000\n" and "if they are settings, add --skip-lines 2" in done.err
    for arguments in (["-c", "count"], ["-c", 2, "--header", "yes"]):
        for samples in (text, "t,count\nbaseline,1000\n" + rows("{t},{v}")):
            done = run("quantile", "-p", "max", *arguments, input=samples, check=0)
            assert (done.out, done.err) == ("1000\n", "")


def test_settings_beside_the_samples():
    lines = rows(",,,{t},{v},").splitlines(keepends=True)
    lines[:2] = ["Record Length,2.0e+02" + lines[0][1:], "Source,CH1" + lines[1][1:]]
    assert peak("".join(lines), "-c", 5, "--time", 4) == (50, "")


def test_a_title_that_a_spreadsheet_padded():
    done = run("topk", "-k", 1, "-c", 3, "--show", 1, "-", input="Report,,\n,,\nname,city,score\nann,Oslo,7\nbob,Rome,9\n", check=0)
    assert done.out == "0\t0\tbob\t9\n" and "begin at line 3" in done.err


def test_an_unknown_column_lists_the_real_names():
    assert "it has: TIME, CH1" in error("topk", "-k", 1, "-c", "CH9", "-", input=FILES["Tektronix"][0], status=2)
    assert "per line: TIME, CH1;" in error("topk", input=FILES["Tektronix"][0], status=2)
    assert 'it has: #, "Temp, F", RH' in error("topk", "-c", "Temp", input='"#","Temp, F","RH"\n1,70,50\n', status=2)


@pytest.mark.parametrize("text", ["t,v\n1,absent\n2,5\n3,6\n", "name,v\nann,m\nbob,5\ncid,6\n", "t,v\nfirst,other\n2,5\n3,6\n"])
def test_a_bad_first_record_is_not_a_row_of_units(text):
    assert "line 2" in error("topk", "-k", 1, "-c", "v", "-", input=text, status=1)


def test_missing_any_numbers_lines_of_text_as_records():
    assert run("topk", "-k", 1, "-c", 2, "--missing", "any", "-", input=FILES["units"][0], check=0).out == "0\t0\t6\t1\n"
    assert peak(FILES["Rigol"][0], "-c", 2, "--missing", "any")[0] == 50


def test_files_in_different_units(tmp_path):
    for unit in ("V", "mV"):
        (tmp_path / unit).write_text(f"t,x\ns,{unit}\n0,1\n1,2\n")
    assert "column x is in mV, but in V in" in run("topk", "-k", 1, "-c", "x", tmp_path / "V", tmp_path / "mV", check=1).err
    assert run("topk", "-k", 1, "-c", "x", tmp_path / "V", tmp_path / "V", check=0).out == "0\t0\t1\t2\n"


@pytest.mark.parametrize("name", ["units", "Tektronix", "TOA5"])
def test_concatenated_files(name):
    text = FILES[name][0]
    done = run("topk", "-k", 400, "-c", "CH1", "-", input=text + "\N{ZERO WIDTH NO-BREAK SPACE}" + text, check=0)
    assert len(done.out.splitlines()) == 400 and done.err.count("repeat the header") == 1
