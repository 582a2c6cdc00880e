# SPDX-License-Identifier: AGPL-3.0-or-later
"""What Windows has of its own: paths, files that others hold, the state folder, Ctrl-C."""
import io
import os
import signal
import time

import numpy as np
import pytest


def wait_for(condition):
    end = time.monotonic() + 900
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.05)


def best(path):
    return np.load(f"{path}.values.npy").tolist()


@pytest.mark.parametrize("form", ["Größe/日本語/b", "Größe\\日本語\\b", "{here}\\Größe/日本語\\b",
                                  "C:Größe\\日本語\\b", "{rooted}\\Größe\\日本語\\b"])
def test_scripts_slashes_and_drives(windows, form):
    (windows.folder / "Größe/日本語").mkdir(parents=True)
    prefix = form.format(here=windows.path, rooted=windows.path[2:])
    assert windows("topk", "-k", "2", "x.npy", "-o", prefix)[0] == 0
    assert best(windows.folder / "Größe/日本語/b") == [9, 7]
    assert windows("bottomk", "-k", "1", prefix + ".values.npy")[1].split()[-1] == b"7"


def test_a_drive_without_a_slash(windows):
    assert windows("topk", "-k", "2", "C:x.npy", "-o", "C:b")[0] == 0
    assert windows.names() == ["b.indices.npy", "b.values.npy", "x.npy"]


def test_more_than_260_characters(windows):
    deep = "/".join(["d" * 90] * 4)
    (windows.folder / deep).mkdir(parents=True)
    assert windows("topk", "-k", "2", "x.npy", "-o", deep + "/b")[0] == 0
    assert best(windows.folder / deep / "b") == [9, 7]
    assert windows("topk", "-k", "1", f"{windows.path}/{deep}/b.values.npy")[0] == 0


@pytest.mark.parametrize(("prefix", "reason"), [("CON", "for devices"), ("nul", "for devices"), ("Com1.a", "for devices"),
                                                ("a:b:c", "allows none"), ("a?", "allows none")])
def test_names_that_no_file_can_have(windows, prefix, reason):
    status, _, err = windows("topk", "-k", "2", "x.npy", "-o", prefix)
    assert status == 1 and reason in err and prefix in err
    assert windows.names() == ["x.npy"]


def test_a_device_as_input_and_a_dot_at_the_end(windows):
    assert "for devices" in windows("topk", "-k", "2", "con.csv")[2]
    assert "at its end" in windows("fft", "x.npy", "-o", "y.npy.")[2]


def test_an_output_takes_the_place_of_the_input(windows):
    assert windows("fft", "x.npy", "-o", "x.npy")[0] == 0
    assert np.load(windows.folder / "x.npy")[0] == 20 and windows.names() == ["x.npy"]


def test_an_output_that_another_program_holds(windows):
    """It is the second of two, and the first is not written either."""
    held, python = windows.folder / "b.indices.npy", os.environ["ST_WINDOWS_PYTHON"]
    if not os.path.isfile(python):
        pytest.skip("no Python for Windows")
    held.write_bytes(b"old")
    holder = windows.start("-c", "file = open('b.indices.npy'); print(flush=True); input()", program=python)
    holder.stdout.readline()
    status, _, err = windows("topk", "-k", "2", "x.npy", "-o", "b")
    assert status == 1 and "another program holds it open" in err
    assert held.read_bytes() == b"old" and windows.names() == ["b.indices.npy", "x.npy"]
    holder.communicate(b"\r\n", timeout=900)
    assert windows("topk", "-k", "2", "x.npy", "-o", "b")[0] == 0
    assert best(windows.folder / "b") == [9, 7]


def begin_to_write(windows):
    """A run that has its outputs open, under other names, and waits for the last of its rows."""
    rows = io.BytesIO()
    np.save(rows, np.ones((2000, 1000), np.float32))
    run = windows.start("topk", "-k", "2", "-", "--format", "npy", "-o", "b")
    run.stdin.write(rows.getvalue()[:-4])
    run.stdin.flush()
    wait_for(lambda: len(windows.names()) == 3)
    return run


def test_leftovers_go_once_their_run_is_dead(windows):
    run = begin_to_write(windows)
    begun = set(windows.names())
    assert windows("topk", "-k", "2", "x.npy", "-o", "b")[0] == 0
    assert begun < set(windows.names())
    run.kill()
    run.communicate()
    assert windows("topk", "-k", "2", "x.npy", "-o", "b")[0] == 0
    assert windows.names() == ["b.indices.npy", "b.values.npy", "x.npy"]


@pytest.mark.skipif(os.name == "nt", reason="on Windows, Python cannot send Ctrl-C to a single process")
def test_ctrl_c_ends_a_waiting_read(windows):
    run = begin_to_write(windows)
    run.send_signal(signal.SIGINT)  # wine makes Ctrl-C of it
    assert run.wait(timeout=900) == 130
    run.communicate()
    assert windows.names() == ["x.npy"]


def test_a_reader_that_leaves_is_no_error(windows):
    np.save(windows.folder / "x.npy", np.arange(1e6))
    run = windows.start("topk", "-k", "1000000", "x.npy")
    run.stdout.read(10)
    run.stdout.close()
    assert (run.stderr.read(), run.wait(timeout=900)) == (b"", 0)


@pytest.mark.parametrize(("variable", "folder"), [("USERPROFILE", "Jörg 日/.spiraltorch"), ("SPIRALTORCH_HOME", "Jörg 日")])
def test_the_state_folder(windows, variable, folder):
    (windows.folder / "Jörg 日").mkdir()
    (windows.folder / "t.json").write_text('[{"rows": 8, "cols_min": 1, "cols_max": 99, "k_max": 8, "sg": true, "mk": 1}]')
    del windows.env["SPIRALTORCH_HOME"]
    windows.env["ST_PROGRAM"] = windows.program  # wine sets USERPROFILE anew for the first process
    status, _, err = windows("/c", f"set {variable}={windows.path}\\Jörg 日&& %ST_PROGRAM% table t.json --install", program="cmd")
    assert status == 0, err
    assert (windows.folder / folder / "tuner.json").is_file()


@pytest.mark.parametrize(("words", "said"), [("topk -k 1 x.npy --device cuda:0", "need Linux"),
                                             ("bench --shapes 1x9 -k 1 --worker python", "not supported on Windows")])
def test_what_is_left_out_says_so(windows, words, said):
    status, _, err = windows(*words.split())
    assert status == 1 and said in err
