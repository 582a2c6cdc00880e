# SPDX-License-Identifier: AGPL-3.0-or-later
"""midk, and windows far from both ends, of text: exact numbers, ties, groups, pipes, and rows that are longer than what is held."""
import fractions
import random
import sys

import numpy as np
import pytest

from cli_program import answer, error, order, run, window_of


def exact(cell):
    return fractions.Fraction(cell)


def ranked(cells, descending=False):
    """Positions in the order that is wanted: by exact value, and equal ones as they stand in the file."""
    return sorted(range(len(cells)), key=lambda at: (-exact(cells[at]) if descending else exact(cells[at]), at))


def mixed(count, seed):
    """Integers beyond 2^53 that differ by one, fractions and small numbers, each several times."""
    draw = random.Random(seed)
    return [draw.choice([str(2**53 + draw.randrange(6)), f"{draw.randrange(8)}.5", str(-(2**60) - draw.randrange(4)),
                         str(draw.randrange(5))]) for _ in range(count)]


@pytest.mark.parametrize("count", [1, 2, 7, 60, 3000])
def test_the_middle_is_exact(count):
    cells = mixed(count, count)
    for k in (1, 2, 5, count):
        k = min(k, count)
        lo = (count - k) // 2
        found = answer("midk", "-k", k, "-", input="\n".join(cells) + "\n")
        assert found["indices"] == [ranked(cells)[lo:lo + k]]
        assert [fractions.Fraction(value) for value in found["values"][0]] == [exact(cells[at]) for at in ranked(cells)[lo:lo + k]]


def test_more_than_there_are():
    assert run("midk", "-k", 9, "-", input="3\n1\n", check=0).out == "0\t0\t1\t1\n0\t1\t0\t3\n"


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="in-memory files need Linux")
def test_a_short_pipe_needs_no_folder_for_temporary_files():
    assert run("midk", "-k", 1, "-", input="5\n1\n2\n", env={"TMPDIR": "/nonexistent"}, check=0).out == "0\t0\t2\t2\n"


@pytest.mark.parametrize("nan", ["greatest", "least", "last"])
def test_nan(nan):
    rng = np.random.default_rng(4)
    x = rng.integers(0, 5, 40).astype("f8")
    x[rng.random(40) < 0.3] = np.nan
    for k in (1, 6, 30):
        lo, hi, _ = window_of("midk", 40, k)
        found = answer("midk", "-k", k, "--nan", nan, "-", input="\n".join(map(str, x)) + "\n")
        assert found["indices"] == [order(x, False, nan)[lo:hi]]
    assert "is NaN" in error("midk", "-k", 1, "--nan", "error", "-", input="1\nnan\n", status=1)


def test_groups():
    draw = random.Random(8)
    cells = mixed(900, 5)
    hosts = [f"h{min(draw.randrange(9), draw.randrange(40))}" for _ in cells]
    table = "host,n,word\n" + "".join(f"{host},{cell},w{at}\n" for at, (host, cell) in enumerate(zip(hosts, cells, strict=True)))
    found = run("midk", "-k", 2, "--column", "n", "--by", "host", "--show", "word", "-", input=table, check=0).out
    wanted = []
    for host in dict.fromkeys(hosts):
        own = [at for at, name in enumerate(hosts) if name == host]
        places = [own[at] for at in ranked([cells[at] for at in own])]
        k = min(2, len(own))
        lo = (len(own) - k) // 2
        wanted += [[host, str(i), f"w{at}"] for i, at in enumerate(places[lo:lo + k])]
    assert [line.split("\t")[:3] for line in found.splitlines()] == wanted


LONG = 1_300_000  # a million are held


@pytest.mark.parametrize("piped", [False, True])
def test_long_text(tmp_path, piped):
    x = np.random.default_rng(1).integers(0, 1000, LONG)
    path = tmp_path / "n.csv"
    path.write_text("n,word\n" + "".join(f"{value},w{at}\n" for at, value in enumerate(x.tolist())))
    places = np.argsort(x, kind="stable")
    down = np.argsort(-x, kind="stable")
    given = {"input": path.read_bytes()} if piped else {}
    name = "-" if piped else path
    for arguments, wanted in ((["midk", "-k", 3], places[(LONG - 3) // 2:][:3]),
                              (["window", "--lo", 200_000, "--hi", 200_004], places[200_000:200_004]),
                              (["window", "--lo", 900_000, "--hi", 900_300, "--descending"], down[900_000:900_300]),
                              (["window", "--lo", LONG - 2, "--hi", LONG + 5], places[LONG - 2:])):
        found = answer(*arguments, "--column", "n", "--show", "word", name, **given)
        assert found["indices"] == [wanted.tolist()]
        assert found["labels"] == [[f"w{at}" for at in wanted]]
    lines = run("midk", "-k", 1, "--column", "n", "--lines", name, check=0, **given).out
    assert lines == f"n,word\n{x[places[(LONG - 1) // 2]]},w{places[(LONG - 1) // 2]}\n"


def test_ties_of_a_window_far_from_both_ends(tmp_path):
    path = tmp_path / "n.txt"
    path.write_text("".join(f"{value // 3}\n" for value in range(600_000)))
    found = answer("window", "--lo", 300_000, "--hi", 300_001, "--ties", "all", path)
    assert found["indices"] == [[300_000, 300_001, 300_002]]
