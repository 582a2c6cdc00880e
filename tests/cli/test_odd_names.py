# SPDX-License-Identifier: AGPL-3.0-or-later
"""Odd names survive every command that prints names: a reader of TSV gets them back, and a terminal gets no control characters."""

import csv
import io
import json

import numpy as np
import pytest
from cli_program import on_a_terminal, run

NAMES = [
    '"Heroes"',
    "Heroes",
    '"To be or not to b',
    '12" mix',
    '"',
    "=1+1",
    "a\tb",
    "Rock\r\nand roll",
    '"quoted\nand broken',
    "\x1b[31mred\x07",
    "\u202eright to left\x9b",
    "Zoë 日本",
    "Terms of use\n" + "All rights reserved. " * 15 + "Page one",
]
IN_A_PIPE = [name.translate(str.maketrans("\t\r\n", "   ")) for name in NAMES]
ON_A_TERMINAL = [name.translate(str.maketrans("\x1b\x07\u202e\x9b", "????")) for name in IN_A_PIPE]

# Each command, and the field of its output that has the names.
COMMANDS = {
    "topk -k 99 -c n --show name songs.csv": 2,
    "bottomk -k 99 -c n --show name songs.csv": 2,
    "midk -k 99 -c n --show name songs.csv": 2,
    "window --lo 0 --hi 99 -c n --show name songs.csv": 2,
    "compact --lower 0 -c n --show name songs.csv": 2,
    "topk -k 1 -c n --by name songs.csv": 0,
    "topk -k 99 -c n --by name --each sum songs.csv": 2,
    "quantile -c n --by name songs.csv": 0,
    "nearest -k 13 query.npy songs.index": 2,
    "embed --near music -k 99 points.tsv": 0,
}


def write_csv(path, rows):
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows(rows)


def read_tsv(text):
    return list(csv.reader(io.StringIO(text, newline=""), delimiter="\t", strict=True))


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_csv(tmp_path / "songs.csv", [("name", "n"), *((name, number) for number, name in enumerate(NAMES))])
    write_csv(tmp_path / "pairs.csv", [(name, "music") for name in NAMES])


def prepare(command):
    if command.startswith("nearest"):
        package = pytest.importorskip("spiraltorch")
        package.Index(np.eye(len(NAMES), dtype="f4"), ids=NAMES).save("songs.index")
        np.save("query.npy", np.ones((1, len(NAMES)), "f4"))
    if command.startswith("embed"):
        run("embed", "pairs.csv", "--header", "no", "--epochs", 2, "-o", "points.tsv", check=0)
    return command.split()


@pytest.mark.parametrize("command", COMMANDS)
def test_a_pipe_gives_the_names_back(command):
    printed = run(*prepare(command), check=0).out
    assert len(printed.split("\n")) == len(NAMES) + 1
    assert sorted(row[COMMANDS[command]] for row in read_tsv(printed)) == sorted(IN_A_PIPE)

    again = run("topk", "-k", 99, "--by", COMMANDS[command] + 1, "--each", "count", "--header", "no", "--json", input=printed, check=0)
    assert sorted(json.loads(again.out)["labels"][0]) == sorted(IN_A_PIPE)


@pytest.mark.parametrize("command", [*COMMANDS, "embed pairs.csv --header no --epochs 2"])
def test_a_terminal_gets_no_control_characters(command):
    shown = on_a_terminal(*prepare(command))
    assert all(name in shown for name in ON_A_TERMINAL)
    assert all(character.isprintable() for character in shown.replace("\n", "").replace("\t", ""))


@pytest.mark.parametrize("command", ["embed pairs.csv --header no --epochs 2 --format word2vec", "topk -k 99 -c n --lines songs.csv"])
def test_nor_does_it_in_other_formats(command):
    shown = on_a_terminal(*command.split())
    assert "?[31mred?" in shown and all(character.isprintable() for character in shown.replace("\n", "").replace("\t", ""))


def test_the_names_of_columns(tmp_path):
    write_csv(tmp_path / "signals.csv", [('"x', "\u202ey\x1b"), *((row % 3, row % 5) for row in range(40))])
    for command in ("topk -c 2 --show 1", "quantile -c 2 --by 1"):
        assert '"x' in read_tsv(run(*command.split(), "--names", "signals.csv", check=0).out)[0]
    shown = on_a_terminal("fft", "-c", "1,2", "--peaks", 1, "signals.csv")
    assert '"x' in shown and shown.replace("\n", "").isprintable()


def test_saved_embeddings_keep_whole_names(tmp_path):
    prepare("embed")
    saved = (tmp_path / "points.tsv").read_bytes().decode()
    assert saved == run("embed", "pairs.csv", "--header", "no", "--epochs", 2, check=0).out
    assert sorted(row[0] for row in read_tsv(saved)) == sorted([*NAMES, "music"])


def test_whole_records_are_verbatim(tmp_path):
    assert run("bottomk", "-k", 99, "-c", "n", "--lines", "songs.csv", check=0).stdout == (tmp_path / "songs.csv").read_bytes()
