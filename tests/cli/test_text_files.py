# SPDX-License-Identifier: AGPL-3.0-or-later
"""Several files of text as one table."""
import gzip
import subprocess

import numpy as np
import pytest
from cli_program import PROGRAM, answer, error, run
from test_memory import measure

FILES = {"a.csv": b"name,score\nann,7\nbob,9\n", "b.csv": b"score;city;name\n8,5;Oslo;cid\n12;Rome;dee\n", "empty.csv": b"",
         "c.csv.gz": gzip.compress(b"score\tname\n\teve\n10\tfay\n"), "bad.csv": b"name,score\ngus,x\nhal,3\n",
         "other.csv": b"name,points\nida,1\n", "bare.csv": b"jon,5\nkim,4\n", "same.csv": b"name,score\nlea,8\n"}


@pytest.fixture
def files(tmp_path, monkeypatch):
    for name, content in FILES.items():
        (tmp_path / name).write_bytes(content)
    monkeypatch.chdir(tmp_path)


ALL = ["a.csv", "empty.csv", "b.csv", "c.csv.gz"]


def test_each_file_is_read_in_its_own_way(files):
    wanted = [("dee", "b.csv", 12), ("fay", "c.csv.gz", 10), ("bob", "a.csv", 9), ("cid", "b.csv", 8.5), ("ann", "a.csv", 7)]
    lines = "".join(f"0\t{place}\t{name}\t{file}\t{score}\n" for place, (name, file, score) in enumerate(wanted))
    for by_position in (["-c", "score", "--show", "name,file"], ["-c", 2, "--show", "1,file"]):
        assert run("topk", "-k", 9, *by_position, "--quiet", *ALL, check=0).out == lines
    assert answer("topk", "-k", 9, "-c", "score", "--quiet", *ALL)["indices"] == [[3, 5, 1, 2, 0]]
    assert answer("compact", "--lower", 9, "-c", "score", "--quiet", *ALL)["indices"] == [[1, 3, 5]]


def test_files_that_are_read_more_than_once(files):
    assert run("midk", "-k", 1, "-c", "score", "--show", "name", "-q", *ALL, check=0).out == "0\t0\tbob\t9\n"
    assert run("midk", "-k", 1, "-c", "score", "--by", "file", "-q", *ALL, check=0).out == (
        "a.csv\t0\t0\t7\nb.csv\t0\t2\t8.5\nc.csv.gz\t0\t5\t10\n")
    assert run("quantile", "-p", "50,max", "-c", "score", "-q", *ALL, check=0).out == "9\t12\n"
    assert run("topk", "-k", 1, "-c", "score", "--by", "file", "--each", "sum", "-q", *ALL, check=0).out == "0\t0\tb.csv\t20.5\n"


@pytest.mark.parametrize("command", [["topk", "-k", 2], ["midk", "-k", 2], ["quantile", "-p", 50]])
def test_standard_input_is_one_of_them(files, command):
    ask = [*command, "-c", "score"]
    wanted = run(*ask, "a.csv", "b.csv", "same.csv", check=0).out
    assert run(*ask, "a.csv", "-", "same.csv", input=FILES["b.csv"], check=0).out == wanted
    assert run(*ask, "-", "b.csv", "same.csv", input=FILES["a.csv"], check=0).out == wanted
    assert "once" in error(*ask, "-", "-", input=FILES["a.csv"], status=2)


def test_pipes_with_paths(files):
    line = f"{PROGRAM} topk -k 3 -c score --show name <(cat a.csv) <(cat b.csv) - <same.csv"
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True, timeout=900, check=True)
    assert done.stdout == "0\t0\tdee\t12\n0\t1\tbob\t9\n0\t2\tcid\t8.5\n"


def test_a_column_may_be_called_file(tmp_path):
    (tmp_path / "list.csv").write_text("file,size\nx.txt,5\n")
    assert run("topk", "-k", 1, "-c", "size", "--show", "file", tmp_path / "list.csv", check=0).out == "0\t0\tx.txt\t5\n"


def test_whole_records_need_one_header(files):
    ask = ["topk", "-k", 2, "-c", "score", "--lines"]
    assert run(*ask, "a.csv", "same.csv", check=0).out == "name,score\nbob,9\nlea,8\n"
    assert "b.csv" in error(*ask, "a.csv", "b.csv", status=1)


def test_what_is_no_part_of_the_table(files):
    ask = ["topk", "-k", 1, "-c", "score"]
    assert "other.csv" in error(*ask, "a.csv", "other.csv", status=2)
    assert "bare.csv" in error(*ask, "a.csv", "bare.csv", status=2)
    assert "bare.csv" in error("topk", "-k", 1, "-c", 2, "a.csv", "bare.csv", status=2)
    assert "gone.csv" in error(*ask, "a.csv", "gone.csv", status=1)
    assert "bad.csv, line 2" in error(*ask, "a.csv", "bad.csv", status=1)
    assert "line 2 of bad.csv" in run(*ask, "--missing", "any", "a.csv", "bad.csv", "same.csv", check=0).err
    np.save("x.npy", np.arange(4.0))
    assert "x.npy" in error("topk", "-k", 1, "x.npy", "x.npy", status=2)
    assert "raw binary" in error("topk", "-k", 1, "--dtype", "u8", "--cols", 1, "a.csv", "b.csv", status=2)


def test_many_files_take_the_memory_of_one(tmp_path):
    block = "".join(f"{number}\n" for number in range(200_000))
    paths = [tmp_path / f"{number}.txt" for number in range(40)]
    for path in paths:
        path.write_text(block)
    assert measure("topk", "-k", 1, *paths, limit=32_000_000) == "0\t0\t199999\t199999\n"
