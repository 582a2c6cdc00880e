# SPDX-License-Identifier: AGPL-3.0-or-later
"""embed_wordnet, from outside: what it learns of the mammals, and that the same seed gives the same bits."""
import math
import os
import pathlib
import struct
import subprocess
import zlib

import pytest

PROGRAM = pathlib.Path(os.environ["ST_BUILD"]) / "examples/embed_wordnet"
WORDNET = pathlib.Path("/usr/share/wordnet/data.noun")

pytestmark = [
    pytest.mark.skipif(not PROGRAM.exists(), reason="embed_wordnet is not built: it needs libpng and FreeType"),
    pytest.mark.skipif(not WORDNET.exists(), reason="WordNet is not installed (Debian: wordnet-base)"),
]


def run(*arguments, check=0):
    done = subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, timeout=900, stdin=subprocess.DEVNULL)
    assert done.returncode == check, (arguments, done.returncode, done.stderr)
    return done


def results(text):
    """{seed: (mean rank, MAP)} of the table."""
    rows = [line.split() for line in text.splitlines()[3:]]
    return {row[0]: (float(row[1]), float(row[2])) for row in rows}


def vectors(path):
    lines = [line.split("\t") for line in path.read_text(encoding="utf-8").splitlines()]
    return {name: [float(element) for element in point] for name, *point in lines}


def distance(u, v):
    gaps = [1 - sum(x * x for x in point) for point in (u, v)]
    return 2 * math.asinh(math.dist(u, v) / math.sqrt(gaps[0] * gaps[1]))


def test_mammals(tmp_path):
    out = tmp_path / "mammals.tsv"
    done = run("--epochs", 100, "--seed", 2, "--out", out)
    assert done.stdout.startswith("1180 nouns, 6540 noun-hypernym pairs")
    rank, precision = results(done.stdout)["2"]
    assert rank < 1.3 and precision > 0.95  # seeds differ by a tenth after so few epochs
    assert done.stderr == ""  # no progress bar but on a terminal

    points = vectors(out)
    assert len(points) == 1180 and all(len(point) == 5 for point in points.values())
    assert "tusker.n.01" not in points and "female_mammal.n.01" not in points
    dog = points["corgi.n.01"]
    assert distance(dog, points["dog.n.01"]) < distance(dog, points["cat.n.01"])


def test_threads_change_no_bit(tmp_path):
    texts = []
    for threads in (1, 2, 5):
        run("--epochs", 25, "--threads", threads, "--root", "carnivore.n.01", "--out", tmp_path / "out")
        texts.append((tmp_path / "out").read_bytes())
    assert texts[0] == texts[1] == texts[2]


def test_flat_space_has_no_room():
    curved, flat = (results(run("--epochs", 40, "--runs", 2, *more).stdout) for more in ([], ["--euclidean"]))
    assert set(curved) == {"1", "2", "mean", "worst"}
    assert curved["worst"][0] == max(curved["1"][0], curved["2"][0]) and curved["worst"][1] <= curved["mean"][1]
    assert flat["mean"][0] > 10 * curved["worst"][0] and flat["mean"][1] < 0.5 * curved["worst"][1]


def test_picture(tmp_path):
    path = tmp_path / "disk.png"
    run("--dim", 2, "--epochs", 30, "--picture", path)
    content, at, pixels = path.read_bytes(), 8, b""
    assert content[:8] == b"\x89PNG\r\n\x1a\n"
    while at < len(content):
        length, kind = struct.unpack(">I4s", content[at : at + 8])
        if kind == b"IHDR":
            width, height = struct.unpack(">II", content[at + 8 : at + 16])
        if kind == b"IDAT":
            pixels += content[at + 8 : at + 8 + length]
        at += 12 + length
    assert len(zlib.decompress(pixels)) == height * (1 + 4 * width)
    assert len(content) > 50000  # more than an empty disk


def test_what_it_refuses(tmp_path):
    assert "--picture" in run("--help").stdout
    assert '"-1" is not an integer from 1' in run("--dim", -1, check=2).stderr
    assert "--dim 2" in run("--picture", "x.png", check=2).stderr
    assert "unrecognized" in run("--dimensions", 5, check=2).stderr
    assert "names are like mammal.n.01" in run("--root", "mammal", check=1).stderr
    assert "wordnet-base" in run("--wordnet", tmp_path, check=1).stderr
    assert "no-folder" in run("--root", "dog.n.01", "--epochs", 1, "--out", tmp_path / "no-folder/x", check=1).stderr
    (tmp_path / "data.noun").write_text("00001740 03 n 01 entity 0 zz @ 1\n")
    (tmp_path / "index.noun").write_text("entity n 1\n")
    assert "names a synset" in run("--wordnet", tmp_path, check=1).stderr
    (tmp_path / "data.noun").write_text("00001740 03 n 01 entity 0 2 @ 1\n")
    assert "not a synset" in run("--wordnet", tmp_path, check=1).stderr
