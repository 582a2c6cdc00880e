# SPDX-License-Identifier: AGPL-3.0-or-later
"""The CLI in a terminal: short help, defaults, tables, completion, and Ctrl-C on a growing pipe."""
import os
import re
import shutil
import signal
import subprocess

import numpy as np
import pytest
from cli_program import PROGRAM, answer, on_a_terminal, run
from test_faults import hold_back, start
from test_usage import COMMANDS, options_of


def assert_one_screen(text):
    lines = text.splitlines()
    assert len(lines) <= 24 and max(map(len, lines)) <= 80, text


@pytest.mark.parametrize("command", [*COMMANDS, "kdsl check", "kdsl eval", "kdsl fit", "kdsl fmt"])
def test_short_help_fits_one_screen_with_examples_first(command):
    text = run(*command.split(), "-h", check=0).out
    assert_one_screen(text)
    assert f"spiraltorch {command}" in text.partition("examples:\n")[2].partition("\n\n")[0]
    assert "options:" not in text.partition("examples:")[0] and text.endswith(f"spiraltorch {command} --help\n")


def test_the_program_alone_prints_the_overview():
    done = run(check=2)
    assert done.out == "" and done.err == run("-h", check=0).out and all(command in done.err for command in COMMANDS)
    assert_one_screen(done.err)


def test_defaults(tmp_path):
    numbers = "".join(f"{i}\n" for i in range(101))
    assert answer("topk", input=numbers)["values"] == [list(range(100, 90, -1))]
    assert answer("quantile", input=numbers)["values"] == [[0, 25, 50, 75, 90, 95, 99, 100]]
    np.save(tmp_path / "x.npy", np.array([[3.0, 1, 2], [0, 5, 4]]))
    for command, first in (("topk", [3, 2, 1]), ("midk", [1, 2, 3]), ("bottomk", [1, 2, 3])):
        assert answer(command, tmp_path / "x.npy")["values"][0] == answer(command, input="3\n1\n2\n")["values"][0] == first
    assert answer("nearest", tmp_path / "x.npy", tmp_path / "x.npy")["indices"] == [[0, 1], [1, 0]]


@pytest.fixture
def table(tmp_path):
    (tmp_path / "t.csv").write_text("name,mass\nplain,0.1 kg\nplain,0.2 kg\n\x1b[31mred,2854.353123456 kg\n")
    return tmp_path / "t.csv"


def test_a_table_has_units_and_no_column_of_zeros(table):
    assert on_a_terminal("topk", "-k", 2, "-c", "mass", "--show", "name", table).splitlines() == [
        "position  name           mass (kg)",
        "       0  ?[31mred  2854.353123456",
        "       1  plain                0.2"]
    for shape, header in (((3,), "position"), ((1, 3), "position"), ((2, 3), "row")):
        np.save(table.with_suffix(".npy"), np.ones(shape))
        assert on_a_terminal("topk", table.with_suffix(".npy")).split()[0] == header


def test_only_a_terminal_gets_rounded_numbers(table):
    arguments = ["quantile", "-p", "50", "-c", "mass", "--by", "name", table]
    assert on_a_terminal(*arguments).split() == ["name", "p50", "(kg)", "plain", "0.15", "?[31mred", "2854.353"]
    assert run(*arguments, check=0).out.split()[1] == "0.15000000000000002"
    counts = on_a_terminal("topk", "-k", 1, "-c", "mass", "--by", "name", "--each", "count", table)
    assert counts.split() == ["position", "name", "value", "0", "plain", "2"]


@pytest.mark.parametrize(("number", "shown"), [("1234567.891", "1234567.89"), ("123456789012", "123456789012"), ("99999.99999", "100000"),
                                               ("1700000000.001", "1700000000"), ("0.000012345678912", "1.234568e-05"), ("-0.25", "-0.25")])
def test_rounding_keeps_the_integer_part(tmp_path, number, shown):
    (tmp_path / "x").write_text(number + "\n")
    assert on_a_terminal("quantile", "-p", 50, tmp_path / "x").split() == ["p50", shown]


@pytest.mark.parametrize("command", ["topk", "quantile", "fft", "devices"])
def test_headers_are_bold_unless_that_is_turned_off(tmp_path, command):
    np.save(tmp_path / "x.npy", np.arange(4.0))
    arguments = [command, *([] if command == "devices" else [tmp_path / "x.npy"])]
    plain = on_a_terminal(*arguments)
    assert on_a_terminal(*arguments, NO_COLOR="") == "\x1b[1m" + plain.replace("\n", "\x1b[0m\n", 1)
    assert on_a_terminal(*arguments, NO_COLOR="", TERM="dumb") == plain and "\x1b" not in plain
    assert max(map(len, plain.splitlines())) <= 100


def test_misleading_output_names_get_a_note(tmp_path):
    assert "out.csv.values.npy" in run("topk", "-o", tmp_path / "out.csv", input="1\n", check=0).err
    assert "will be a NumPy array" in run("fft", "-o", tmp_path / "out.csv", "-", input="1\n2\n", check=0).err
    assert run("topk", "-o", tmp_path / "run.1", input="1\n", check=0).err == ""
    for command in ("topk", "fft"):
        assert run(command, "-q", "-o", tmp_path / "out.csv", input="1\n2\n", check=0).err == ""


def test_a_misleading_picture_name_gets_a_note_unless_quiet(tmp_path):
    arguments, samples = ["fft", "--picture", tmp_path / "a.svg"], "1\n0\n-1\n0\n" * 8
    done = run(*arguments, input=samples)
    if "cannot draw plots" in done.err or "not installed" in done.err:
        pytest.skip("this build draws no plots")
    assert "will be a PNG image" in done.err and "PNG" not in run(*arguments, "-q", input=samples, check=0).err


@pytest.mark.parametrize(("arguments", "expected"), [(["topk", "-k", 1], "0\t0\t1\t30\n"), (["midk", "-k", 1], "0\t0\t2\t20\n"),
                                                     (["quantile", "-p", "max"], "30\n"), (["compact", "--lower", 25], "0\t0\t1\t30\n")])
@pytest.mark.parametrize("writer_ends", [False, True])
def test_ctrl_c_prints_the_result_of_the_complete_lines(arguments, expected, writer_ends):
    done = start(*arguments, "-")
    hold_back(done, b"10\n30\n20\n999")
    done.send_signal(signal.SIGINT)
    if writer_ends:
        done.stdin.close()
    assert done.wait(timeout=900) == 130
    assert done.stdout.read().decode() == expected and b"partial result" in done.stderr.read()
    done.stdin.close()


@pytest.mark.parametrize(("arguments", "line"), [([], "{v}\n"), (["-c", 2, "--time", 1], "{i},{v}\n")], ids=["list", "table"])
def test_ctrl_c_prints_the_spectrum_so_far(arguments, line):
    text = "".join(line.format(i=i, v=(0, 1, 0, -1)[i % 4]) for i in range(64))
    done = start("fft", "--peaks", 1, *arguments)
    hold_back(done, (text + line.format(i=64, v=999).rstrip()).encode())
    done.send_signal(signal.SIGINT)
    assert done.wait(timeout=900) == 130
    assert done.stdout.read() == b"0.25\t4\t1\n" and b"partial result" in done.stderr.read()
    done.stdin.close()


def test_ctrl_c_after_many_blocks():
    done = start("bottomk", "-k", 1)
    hold_back(done, b"12345\n" * 500_000 + b"12")
    done.send_signal(signal.SIGINT)
    assert done.wait(timeout=900) == 130 and done.stdout.read() == b"0\t0\t0\t12345\n"
    done.stdin.close()


def complete(shell, line):
    """The completions that a shell offers at the end of a command line."""
    if not shutil.which(shell):
        pytest.skip(f"{shell} is not installed")
    script = run("completion", shell, check=0).out
    script += {"bash": 'read -ra COMP_WORDS <<<"$LINE"; [[ $LINE == *" " ]] && COMP_WORDS+=(""); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))\n'
                       '_spiraltorch; printf "%s\\n" "${COMPREPLY[@]}"',
               "fish": "complete -C $LINE"}[shell]
    variables = {"LINE": f"spiraltorch {line}", "PATH": os.path.dirname(PROGRAM) + os.pathsep + os.environ["PATH"]}
    done = subprocess.run([shell], input=script, capture_output=True, text=True, check=True, env=os.environ | variables)
    return {found.partition("\t")[0] for found in done.stdout.splitlines()}


@pytest.mark.parametrize("shell", ["bash", "fish"])
def test_completion(shell):
    assert complete(shell, "") == set(COMMANDS)
    assert complete(shell, "topk x.csv --nan l") == {"last", "least"}
    assert complete(shell, "quantile --method n") == {"nearest", "normal_unbiased"}
    assert complete(shell, "kdsl f") == {"fit", "fmt"} and "--rows" in complete(shell, "kdsl eval --r")
    assert complete(shell, "fft --") == options_of("fft")[1]


@pytest.mark.skipif(not shutil.which("zsh"), reason="zsh is not installed")
def test_zsh_completion_passes_every_option_to_arguments():
    script = ("compdef() { :; }; _arguments() { print -l -- $@; }\n" + run("completion", "zsh", check=0).out +
              "words=(spiraltorch fft --); CURRENT=3; _spiraltorch")
    specifications = subprocess.run(["zsh", "-f"], input=script, capture_output=True, text=True, check=True).stdout
    assert set(re.findall(r"^--[\w-]+", specifications, re.M)) == options_of("fft")[1] and ":value:(hann none)" in specifications
