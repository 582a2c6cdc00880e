# SPDX-License-Identifier: AGPL-3.0-or-later
"""Command lines that are probably not what the user meant get a note, or an error with the next step."""

import pathlib

import numpy as np
import pytest
from cli_program import error, run

TABLE = "c,i,v\na,x,1\na,y,2\nb,x,4\n"
PLAN = "plan --kind topk --rows 1 --cols 9 -k 1"
INDEX = pathlib.Path(__file__).parent.parent / "python" / "search" / "version_1.index"


@pytest.mark.parametrize(
    "command, repeated, once",
    [
        ("topk -k 9 -c v --each sum", "--by c --by i", "--by c,i"),
        ("quantile -c v", "--by c --by=i", "--by c,i"),
        ("quantile -c v", "-p 50 --percentiles=90,0 -p99", "-p 50,90,0,99"),
        ("topk -c v", "--null 1 --null 4", "--null 1,4"),
        ("topk -c v", "--show c --show i", "--show c,i"),
        ("topk", "-c i -c v", "-c v"),
        ("topk -c v", "-k 1 -k 2", "-k 2"),
        ("topk -c v", "--ties all --ties first", "--ties first"),
        (PLAN + " --device cpu", "--rows 3 --rows 2", "--rows 2"),
    ],
)
def test_a_repeated_list_adds_up_and_otherwise_the_last_value_wins(command, repeated, once):
    found, expected = (run(*command.split(), *options.split(), input=TABLE, check=0) for options in (repeated, once))
    assert (found.out, found.err) == (expected.out, expected.err)


def test_words_above_numbers_are_a_header_unless_overridden():
    command, text = ("quantile", "-p", 50, "-c", 2, "--missing", "error"), "a,timeout\nb,5\nc,7\n"
    done = run(*command, input=text, check=0)
    assert (done.out, done.err) == ("6\n", "")
    assert "line 1" in error(*command, "--header", "no", input=text, status=1)


def test_a_number_in_place_of_an_input(tmp_path):
    (tmp_path / "t.csv").write_text(TABLE)
    message = error("quantile", "-q", 0.5, "-c", "v", "t.csv", cwd=tmp_path, status=1)
    assert "0.5: no such file" in message and "-p 50" in message and "-q means --quiet" in message
    assert "with -p" in error("quantile", "-c", "v", "t.csv", "50,99", cwd=tmp_path, status=1)
    assert "with -k" in error("topk", 2, "-c", "v", "t.csv", cwd=tmp_path, status=1)
    (tmp_path / "0.5").write_text(TABLE)
    assert run("quantile", "-q", 0.5, "-c", "v", "-p", 50, cwd=tmp_path, check=0).out == "2\n"


@pytest.mark.parametrize("command", ["tune", "bench", "plan"])
def test_text_in_place_of_an_array(command, tmp_path):
    (tmp_path / "t.csv").write_text(TABLE)
    message = error(command, "t.csv", "-k", 1, cwd=tmp_path, status=1)
    assert f"t.csv: is not a .npy file; {command} takes" in message and "numpy.save(" in message


def test_an_index_in_place_of_the_queries(tmp_path):
    np.save(tmp_path / "q.npy", np.ones((1, 2), "f4"))
    assert "swap the arguments" in error("nearest", INDEX, tmp_path / "q.npy", status=1)
    assert "save the query vectors" in error("nearest", INDEX, INDEX, status=1)


@pytest.mark.parametrize("command", ["topk -c v", "quantile -c v", "fft -c v", PLAN, "tune"])
def test_a_backends_name_means_its_first_device(command, tmp_path):
    options = {"input": TABLE, "env": {"ST_CUDA_LIBRARY": "none"}, "cwd": tmp_path, "status": 1}
    assert "cuda:0 cannot run" in error(*command.split(), "--device", "cuda", **options)
