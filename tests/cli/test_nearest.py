# SPDX-License-Identifier: AGPL-3.0-or-later
"""nearest: the answer of the library for a database that comes in blocks, of files and pipes, and what is refused."""
import signal
import subprocess
import time

import numpy as np
import pytest

from cli_program import PROGRAM, answer, error, run
from project_paths import ROOT


@pytest.fixture(name="vectors")
def make_vectors(tmp_path):
    """Of 37 numbers, so that rows lie across blocks; whole numbers, so that sums are exact."""
    random = np.random.default_rng(1)
    database = random.integers(-9, 10, (30_000, 37)).astype("f4")
    queries = database[[3, 29_999, 7_085]] + 1
    np.save(tmp_path / "database.npy", database)
    np.save(tmp_path / "queries.npy", queries)
    return tmp_path, queries, database


def expected(queries, database, k):
    distances = ((queries[:, None].astype("f8") - database[None]) ** 2).sum(-1)
    order = np.argsort(distances, axis=1, kind="stable")[:, :k]
    return order.tolist(), np.take_along_axis(distances, order, 1).tolist()


def test_files_and_pipes(vectors):
    folder, queries, database = vectors
    indices, values = expected(queries, database, 5)
    paths = [folder / "queries.npy", folder / "database.npy"]
    assert answer("nearest", "-k", 5, *paths) == {"rows": 3, "k": 5, "indices": indices, "values": values}
    assert answer("nearest", "-k", 5, paths[0], "-", input=paths[1].read_bytes())["indices"] == indices
    run("nearest", "-k", 5, *paths, "-o", folder / "found", "--threads", 1, check=0)
    assert np.load(folder / "found.indices.npy").tolist() == indices and np.load(folder / "found.values.npy").tolist() == values
    for ours, theirs in ("f8", "i1"), ("i1", "f8"), ("f4", "f8"), ("i8", "f4"), ("f4", "i8"), ("i8", "i8"):
        np.save(folder / "q.npy", queries.astype(ours))
        np.save(folder / "d.npy", database.astype(theirs))
        assert answer("nearest", "-k", 5, folder / "q.npy", folder / "d.npy")["indices"] == indices
    lines = run("nearest", "-k", 5, *paths, check=0).out.splitlines()
    assert lines[5].split("\t")[:3] == ["1", "0", str(indices[1][0])]


@pytest.mark.parametrize("rows", [9, 50_000, 130_001])
def test_many_queries_get_larger_blocks(tmp_path, rows):
    """The points lie on a line in random order, so each query's nearest row is known."""
    random = np.random.default_rng(2)
    database, wanted = random.permutation(rows)[:, None] * np.ones(3), random.integers(rows, size=50_000)
    np.save(tmp_path / "database.npy", database)
    np.save(tmp_path / "queries.npy", database[wanted] + 0.25)
    run("nearest", "-k", 1, tmp_path / "queries.npy", tmp_path / "database.npy", "-o", tmp_path / "found", check=0)
    assert np.array_equal(np.load(tmp_path / "found.indices.npy")[:, 0], wanted)


@pytest.mark.long
def test_an_interrupt_does_not_wait_for_a_large_block(tmp_path):
    """The one block would take a quarter of an hour. A signal that comes before it must end the command too."""
    path = tmp_path / "noise.npy"
    np.save(path, np.random.default_rng(3).integers(256, size=(1_000_000, 32), dtype="u1"))
    with subprocess.Popen([PROGRAM, "nearest", "-k", "2", "--threads", "1", path, path, "-o", tmp_path / "found"]) as process:
        try:
            time.sleep(1)
            process.terminate()
            assert process.wait(timeout=120) == -signal.SIGTERM
        finally:
            process.kill()
    assert list(tmp_path.iterdir()) == [path]


# Made by release 0.2, and to be read by all later ones: for cosine, first (1, 0), (0, 1) and (1, 1) as "x", "y" and "both\tof them", and
# five times (-1, -1); then (2, 0) in place of "x", and without "y".
INDEX = ROOT / "tests/released/2/notes.index"


def test_an_index(tmp_path):
    queries, half = tmp_path / "queries.npy", 0.5**0.5
    np.save(queries, np.array([[3, 0], [0, 3]], "f4"))
    assert answer("nearest", "-k", 2, queries, INDEX) == {
        "rows": 2, "k": 2, "indices": [["x", "both\tof them"], ["both\tof them", "x"]], "values": [[1, half], [half, 0]]}
    lines = run("nearest", "-k", 2, queries, INDEX, check=0).out.splitlines()
    assert [line.split("\t")[2] for line in lines] == ["x", "both of them", "both of them", "x"]
    assert "has 7 vectors" in error("nearest", "-k", 8, queries, INDEX, status=2)
    assert "is an index for cosine" in error("nearest", "-k", 1, "--metric", "dot", queries, INDEX, status=2)
    assert "leave it out" in error("nearest", "-k", 1, "-o", tmp_path / "found", queries, INDEX, status=2)


def test_raw_binary_and_similarity(vectors):
    folder, queries, database = vectors
    queries.tofile(folder / "q.raw")
    database.tofile(folder / "d.raw")
    best = answer("nearest", "-k", 1, "--metric", "dot", "--dtype", "f32", "--cols", 37, folder / "q.raw", folder / "d.raw")
    assert best["values"] == (queries @ database.T).max(axis=1, keepdims=True).tolist()


def test_headers_are_no_raw_binary(tmp_path):
    raw, array, command = tmp_path / "q.f32", tmp_path / "d.npy", ["nearest", "-k", 1, "--dtype", "f32", "--cols"]
    np.array([4, 5], "f4").tofile(raw)
    np.save(array, np.arange(8.0).reshape(4, 2))
    assert answer(*command, 2, raw, array)["indices"] == [[2]]
    assert answer(*command, 2, raw, "-", input=array.read_bytes())["indices"] == [[2]]
    assert answer(*command, 2, array, raw)["values"] == [[32], [8], [0], [8]]
    assert answer(*command, 2, raw, INDEX)["indices"] == [["both\tof them"]]
    assert "with vectors of 2 numbers" in error(*command, 1, raw, array, status=2)
    assert "standard input is an index" in error(*command, 2, raw, "-", input=INDEX.read_bytes(), status=1)
    assert "is an index" in error(*command, 2, INDEX, raw, status=1)


def test_refusals(vectors):
    folder, queries, database = vectors
    paths = [folder / "queries.npy", folder / "database.npy"]
    np.save(folder / "wide.npy", np.zeros((4, 5), "f4"))
    np.save(folder / "long.npy", np.zeros((4, 37), "i8"))
    for arguments, status, words in (
        (["-k", 30_001, *paths], 2, ["-k: 30001", "30000 rows"]),
        (["-k", 1, paths[0]], 2, ["DATABASE", "usage"]),
        (["-k", 1, paths[0], folder / "wide.npy"], 1, ["37 numbers", "of 5"]),
        (["-k", 1, "-", "-"], 2, ["both standard input"]),
        (["-k", 1, "--metric", "hamming", *[folder / "long.npy"] * 2], 1, ["dtype i64", "packbits"]),
        (["-k", 1, paths[0], folder / "no"], 1, ["no: "]),
        (["-k", 1, "--metric", "l3", *paths], 2, ["--metric: 'l3'"]),
        (["-k", 1, "--cols", 3, *paths], 2, ["--dtype"]),
    ):
        line = error("nearest", *arguments, status=status)
        assert all(word in line for word in words), line


@pytest.mark.parametrize("dtype", ["i8", "u8"])
def test_64_bit_integers_are_searched_unless_they_would_be_rounded(tmp_path, dtype):
    exact, rounded = tmp_path / "exact.npy", tmp_path / "rounded.npy"
    np.save(exact, np.array([[2**53], [2**53 - 1], [2**62]], dtype))
    assert answer("nearest", "-k", 1, exact, exact)["indices"] == [[0], [1], [2]]
    for number in (2**53 + 1, np.iinfo(dtype).max):
        np.save(rounded, np.array([[0]] * 2500 + [[number]], dtype))
        for paths in ((exact, rounded), (rounded, exact)):
            assert "rounded.npy has an integer beyond 2^53" in error("nearest", "-k", 1, *paths, status=1)


def test_a_missing_neighbor_has_no_line(tmp_path):
    points = tmp_path / "points.npy"
    np.save(points, np.array([[0.0], [np.nan], [2.0]]))
    assert run("nearest", points, points).stdout == b"0\t0\t0\t0\n0\t1\t2\t4\n2\t0\t2\t0\n2\t1\t0\t4\n"
    assert answer("nearest", points, points)["indices"] == [[0, 2, -1], [-1, -1, -1], [2, 0, -1]]


def test_hamming(tmp_path):
    np.save(tmp_path / "bits.npy", np.array([[0, 0], [255, 1], [3, 0]], "u1"))
    found = answer("nearest", "-k", 2, "--metric", "hamming", tmp_path / "bits.npy", tmp_path / "bits.npy")
    assert found["indices"] == [[0, 2], [1, 2], [2, 0]] and found["values"] == [[0, 2], [0, 7], [0, 2]]


@pytest.mark.parametrize("k", [[], ["-k", 1]], ids=["default", "given"])
def test_an_empty_database_is_named(tmp_path, k):
    np.save(tmp_path / "queries.npy", np.ones((1, 3), "f4"))
    np.save(tmp_path / "empty.npy", np.ones((0, 3), "f4"))
    for database in (tmp_path / "empty.npy", ROOT / "tests/cli/empty.index"):
        assert f"{database.name} has no vectors" in error("nearest", *k, tmp_path / "queries.npy", database, status=1)
