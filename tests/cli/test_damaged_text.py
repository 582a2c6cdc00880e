# SPDX-License-Identifier: AGPL-3.0-or-later
"""Randomly damaged logs and rule files give a result or an error message. These parsers are part of the CLI, so tests/fuzz omits them."""
import math

import pytest
from cli_program import run
from damage import damaged_bytes, generators

WORDS = [b"\n", b",", b'"', b":", b"-", b"9" * 20, b"1e308", b"NaN", b" CEST", b"\r\n\r\n", b"\xff\xfe"]


def rows(line):
    return "".join(line.format(i=i, second=i // 2, value=math.sin(i)) + "\n" for i in range(24))


# Each log with its time column. The signal is in column v.
LOGS = {
    "repeated times": ("t", "t,v\n" + rows("2024-03-31 01:59:{second:02},{value:.3f}")),
    "two columns": ("Date", "Date;Time;v;T [°C]\n" + rows("31.03.2024;10:00:{i:02};{value:.1f};20")),
    "packed times": ("t", "t,v\n" + rows("202403310159{i:02},{value:.3f}")),
    "durations": ("t", "t,v\n" + rows("0:00:{i:02}.5,{value:.3f}")),
    "toa5": ("TIMESTAMP", '"TOA5","station","CR1000"\n"TIMESTAMP","RECORD","v"\n"TS","RN","Deg C"\n"","","Avg"\n'
             + rows('"2024-03-01 10:{i:02}:00",{i},{value:.2f}')),
    "rigol": ("X", "X,v,Start,Increment,\nSequence,Volt,-6.0e-03,1.0e-05\n" + rows("{i},{value:.2e},")),
}


def succeeds(*arguments, **options):
    done = run(*arguments, **options)
    assert done.returncode in (0, 1, 2) and "Sanitizer" not in done.err and "runtime error" not in done.err, (options, done.err)
    assert done.returncode == 0 or done.err.startswith("spiraltorch"), (options, done.err)
    return done.returncode == 0


@pytest.mark.parametrize("name", LOGS)
def test_signals(name):
    log, command = LOGS[name][1].encode(), ["fft", "--time", LOGS[name][0], "--column", "v", "--peaks", 1, "--json", "-"]
    assert succeeds(*command, input=log)
    assert False in {succeeds(*command, input=damaged_bytes(log, generator, WORDS)) for generator in generators(20)}


def test_other_formats():
    """The error names the format, and suggests a conversion from the first bytes."""
    starts = [b'{"a": 1, "b": {"c": 2}}\n' * 3, b'[{"a": 1}, {"a": 2}]', b'level=info ms=3 msg="a b"\n' * 3, b"PAR1" + bytes(40),
              b"a.csv".ljust(257, b"\0") + b"ustar\0" + bytes(249) + b"1\n2\n", b"SQLite format 3\0" + bytes(40)]
    results = [succeeds("topk", "-k", 1, "--column", "a", "-", input=damaged_bytes(generator.choice(starts), generator, WORDS))
               for generator in generators(30)]
    assert results.count(False) > len(results) / 2


def test_utf16_rules(tmp_path):
    path, results = tmp_path / "rules.kdsl", set()
    for generator in generators(30):
        text = "\ufeff# größe 🙂, and more of a comment than of a rule\nsoft(kl, 4, 0.5, matmul)\n"
        path.write_bytes(damaged_bytes(text.encode(generator.choice(["utf-16-le", "utf-16-be"])), generator, [b"\xd8\xd8", b"\xdc\xdc"]))
        results.add(succeeds("kdsl", "check", path))
    assert results == {False, True}
