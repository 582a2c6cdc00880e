# SPDX-License-Identifier: AGPL-3.0-or-later
"""Commas, semicolons and bars in a log's values are not delimiters, and similar CSV files stay CSV."""
import collections
import random

import pytest
from cli_program import run

AGENTS = ["Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/120.0", "curl/8.5.0", r"a \"b\" c, d|e",
          "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)", "AppleWebKit/605 (KHTML, like Gecko) [iPhone14,5]"]
REQUEST = '- - [07/Feb/2024:11:48:51 +0000] "GET {path} HTTP/1.1" 200 {size}'
LOGS = {
    "combined": "{client} " + REQUEST + ' "-" "{agent}"',
    "common": "{client} " + REQUEST,
    "upstreams": "{client} " + REQUEST + ' "-" "{agent}" "10.0.0.1, 10.0.0.2" 0.002, 0.004',
    "forwarded": "{client}, 10.0.0.1 " + REQUEST + ' "-" "{agent}"',
    "syslog": "Jun 14 15:16:01 {client} sshd[7]: failed {size} times, retrying; user=root",
    "log4j": "2024-03-01 12:00:00,123 INFO {client} {agent}",
    "offset": "2024-03-01T12:00:00,123+01:00 INFO {size} {client}",
    "negative offset": "2024-03-01T12:00:00,123456789-05:00 INFO {size} {client}",
    "iis": "2024-03-01 12:00:00 GET {client} Mozilla/5.0+(X11;+Linux)+AppleWebKit/537.36+(KHTML,+like+Gecko) 200 {size}",
    "logfmt": '2024-03-01T12:00:00Z at=info bytes={size} host={client} fwd="192.0.2.9,10.0.0.1"',
}


def counts(text, column):
    done = run("topk", "-k", 1000, "--by", column, "--each", "count", input=text, check=0)
    return {key: int(count) for _, _, key, count in (line.split("\t") for line in done.out.splitlines())}, done.err


@pytest.mark.parametrize("kind", LOGS)
def test_counts_are_those_of_awk(kind):
    choose = random.Random(kind).choice
    for length, variety in ((1, 1), (3, 1), (120, 1), (3, 5), (10, 2), (120, 5)):
        lines = [LOGS[kind].format(client=choose(["192.0.2.7", "2001:db8::1", "a.example.org"]), path=choose(["/a?b=1,2;c", "/"][:variety]),
                                   size=choose([59, 7]), agent=choose(AGENTS[:variety])) for _ in range(length)]
        for column in (1, 4):
            assert counts("\n".join(lines) + "\n", column)[0] == collections.Counter(line.split()[column - 1] for line in lines)


def test_a_numeric_column_that_begins_with_missing_values():
    text = "".join(LOGS["combined"].format(client="192.0.2.7", path="/", size=size, agent=AGENTS[0]) + "\n" for size in ["-"] * 120 + [59])
    assert run("topk", "-k", 1, "-c", 10, input=text, check=0).out == "0\t0\t120\t59\n"


def test_a_malformed_request_does_not_extend_the_last_field_that_it_has():
    lines = [LOGS["combined"].format(client="192.0.2.7", path="/", size=size, agent=AGENTS[0]) for size in (59, 59, 7)]
    lines.append('192.0.2.9 - - [07/Feb/2024:11:48:51 +0000] "-" 400 0 "-" "-"')
    assert counts("\n".join(lines) + "\n", 10)[0] == {"59": 2, "7": 1, '"""-"""': 1}  # the label "-", quoted as in CSV


def test_a_stack_trace_does_not_decide():
    record = '2024-03-01 12:00:00,123 ERROR it failed\nTraceback:\n  File "a.py", line 3, in f\n    g(a, b)\nValueError: a, b\n'
    assert counts(record * 3, 1)[0]["2024-03-01"] == counts(record * 3, 3)[0]["ERROR"] == 3


def test_minus_1_in_the_first_record_is_no_column_name():
    assert counts("192.0.2.7 -1 /a\n192.0.2.9 12 /a\n192.0.2.9 15 /b\n", -1)[0] == {"/a": 2, "/b": 1}


@pytest.mark.parametrize(("line", "delimiter"), [
    (f'192.0.2.7,200,"{AGENTS[0]}"', ","), (f"192.0.2.7;{AGENTS[1]} (a, b);200", ";"), (f"192.0.2.7|{AGENTS[0]}|200", "|"),
    ("2024-03-01 12:00:00,123,GET /a", ","), ("2024-03-01 12:00:00,5 kg", ","), ("12:00,200 OK", ","), ("12:00:00,555-0100 home", ","),
    ("Fri Mar 1 22:58:00 CET 2024, ann, 5", ","), ("7,123 Main Road", ","), ('pipe 5" long,nut 3" wide', ","),
    ("Ann Lee (HR), Bob (IT)", ","), ("2024-03-01 12:00:00,123 | INFO | a, b", "|")])
def test_csv_without_a_header_stays_csv(line, delimiter):
    found, notes = counts(f"{line}\n" * 3, 1)
    assert found == {line.split(delimiter)[0].strip(): 3} and "--delimiter" not in notes


@pytest.mark.parametrize(("line", "key", "option"), [
    ("Jun 14 15:16:01 web1 sshd: failed, retrying", "Jun", "--delimiter ,"),
    ("Meeting on 2024-03-01 in Rome,5", "Meeting on 2024-03-01 in Rome", "--delimiter blanks")])
def test_a_note_if_lines_could_be_either(line, key, option):
    found, notes = counts(f"{line}\n" * 3, 1)
    assert found == {key: 3} and option in notes
