# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch tune with budgets of seconds: tables of what was measured, that install and are chosen by; interrupts that lose nothing."""
import fcntl
import json
import os
import signal
import subprocess
import time

import pytest

from cli_program import PROGRAM, SANITIZER, answer, error, run
from patience import require_in_time, wait_until, with_growing_patience

SMALL = ["tune", "--shapes", "1x300,8x1000", "-k", "1,20", "--dtypes", "f32", "--kinds", "topk,midk", "--threads", "1",
         "--budget", "600"]
FIELDS = {"mk", "mkd", "use_2ce", "wg", "kl", "ch", "tile", "ctile", "midk", "bottomk", "tile_cols", "radix", "segments"}


@pytest.fixture
def home(tmp_path):
    """An empty state folder, and a folder to write into."""
    (tmp_path / "out").mkdir()
    return {"SPIRALTORCH_HOME": str(tmp_path / "home")}


def tune(folder, home, *arguments, check=0):
    return run(*arguments, "--out", folder / "out/tuner.json", check=check, env=home, timeout=900)


def table(folder):
    return json.loads((folder / "out/tuner.json").read_text())


ONE_POINT = ["tune", "-k", "2", "--dtypes", "f32", "--kinds", "topk", "--threads", "1", "--device", "cpu", "--shapes"]
FOREIGN = {"rows": 9, "cols_min": 1, "cols_max": 9, "k_max": 9, "sg": True, "mk": 1}
needs_jansson = pytest.mark.skipif(answer("version")["features"]["jansson"] == "no", reason="this build cannot read a table")


@needs_jansson
def test_without_out_results_are_merged(tmp_path, home, monkeypatch):
    monkeypatch.chdir(tmp_path / "out")
    (tmp_path / "out/tuner.json").write_text(json.dumps([FOREIGN | {"trusted": True}]))
    assert "2 entries from earlier runs and 1 grid" in run(*ONE_POINT, "1x300", env=home, check=0).out
    assert answer(*ONE_POINT, "2x300", env=home)["entries"] == 3
    assert [entry["rows"] for entry in table(tmp_path)] == [9, 1, 2] and table(tmp_path)[0]["trusted"]
    run(*ONE_POINT, "3x300", "--out", "tuner.json", env=home, check=0)
    assert [entry["rows"] for entry in table(tmp_path)] == [3]


@needs_jansson
def test_parallel_runs_keep_each_others_entries(tmp_path, home):
    folder, environment = tmp_path / "out", {**os.environ, **home}
    lock = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)  # as another run does while it saves
        with subprocess.Popen([PROGRAM, *ONE_POINT, "1x300"], cwd=folder, env=environment, stdout=subprocess.DEVNULL) as waiting:
            wait_until(lambda: waiting.poll() is not None or (folder / "tuner.json.state").exists())  # saved just before the table
            time.sleep(0.3)
            is_saved_early = (folder / "tuner.json").exists()
            (folder / "tuner.json").write_text(json.dumps([FOREIGN]))
            fcntl.flock(lock, fcntl.LOCK_UN)
    finally:
        os.close(lock)
    assert not is_saved_early and waiting.returncode == 0
    assert [entry["rows"] for entry in table(tmp_path)] == [9, 1]


@needs_jansson
@pytest.mark.parametrize("text", ["", '{"epochs": 3}', json.dumps([FOREIGN | {"comment": "mine"}]), json.dumps([FOREIGN | {"gain": 1}])])
def test_a_file_that_merging_would_harm_is_refused_before_measuring(tmp_path, home, monkeypatch, text):
    monkeypatch.chdir(tmp_path / "out")
    (tmp_path / "out/tuner.json").write_text(text)
    assert "--out" in error(*ONE_POINT, "1x300", env=home, status=1)
    assert os.listdir() == ["tuner.json"] and (tmp_path / "out/tuner.json").read_text() == text


def test_a_table_of_what_was_asked(tmp_path, home):
    done = tune(tmp_path, home, *SMALL, "--json")
    said = json.loads(done.out)
    entries = table(tmp_path)
    assert said["entries"] == len(entries) and said["cells"] == 8 and said["wrong"] == 0
    assert said["finished"] is True and said["installed"] is False
    assert sorted(os.listdir(tmp_path / "out")) == ["tuner.json", "tuner.json.state"]
    assert len(said["gains"]) == 8
    assert len(entries) == 8 and all(message.startswith(("topk f32 ", "midk f32 ")) for message in said["rejected"])
    for entry in entries:
        assert FIELDS <= set(entry) and entry["schema"] == 1 and entry["dtype"] == "f32" and entry["threads"] == 1
        assert entry["kind"] in ("topk", "midk") and entry["backend"] == "cpu" and entry["device"]
        assert len(entry["kernel_hash"]) == 16 and int(entry["kernel_hash"], 16) > 0
        assert entry["exact_dtype"] and entry["contiguous"] and entry["rows_min"] <= entry["rows"] <= entry["rows_max"] < 2 * entry["rows"]
        assert entry["gain"] >= 0 and entry["var_log_ns"] >= 0 and 0 < entry["mean_log_ns"] < 30
    for kind in ("topk", "midk"):
        for rows, cols in ((1, 300), (8, 1000)):
            for k, count in ((1, 1), (3, 0), (20, 1), (50, 0)):
                assert sum(e["kind"] == kind and e["rows"] == rows and e["cols_min"] <= cols <= e["cols_max"] and
                           e["k_min"] <= k <= e["k_max"] for e in entries) == count
    assert "8 entries apply only near" in run("table", tmp_path / "out/tuner.json", env=home).out or "jansson: no" in run("version").out
    assert "tuner.json" in tune(tmp_path, home, *SMALL).out


def test_resuming_a_finished_run(tmp_path, home):
    tune(tmp_path, home, *SMALL)
    before = table(tmp_path)
    said = tune(tmp_path, home, *SMALL, "--resume").out
    assert said.startswith("nothing is left to measure") and "gain (99% interval)" in said and table(tmp_path) == before
    assert "belongs to another run" in tune(tmp_path, home, *SMALL, "-k", 3, "--resume", check=1).err
    assert "nothing is left" not in tune(tmp_path, home, *SMALL, "-k", 3).out
    assert sorted(os.listdir(tmp_path / "out")) == ["tuner.json", "tuner.json.state"]  # a finished checkpoint is replaced


def test_a_long_run_shows_its_largest_gains(tmp_path, home):
    slowed = {**home, "SPIRAL_HEUR_K": "mk: sel(k == 7, bitonic, keep)"}
    said = tune(tmp_path, slowed, "tune", "--shapes", "1x50000", "-k", "1,2,3,4,5,6,7,8,9,10,11,12", "--dtypes", "f32", "--kinds", "topk",
                "--threads", 1).out.splitlines()
    assert said[-12] == "the 10 of 12 grid points with the largest gains:"
    assert any(line.startswith("topk f32 1x50000 k 7, 1 thread") and "bitonic -> " in line for line in said[-10:])


def test_a_long_run_claims_no_gain_that_it_does_not_show(tmp_path, home):
    shapes = ",".join(f"1x{5000 * i}" for i in range(1, 12))  # for k = 1, the default is rarely beaten
    said = tune(tmp_path, home, "tune", "--shapes", shapes, "-k", 1, "--dtypes", "f32", "--kinds", "topk", "--threads", 1).out.splitlines()
    has_gain = any(" stays" not in row and not row.endswith(("no clear gain", "slower")) for row in said[-10:])
    assert said[-12] == ("the 10 of 11 grid points with the largest gains:" if has_gain else "10 of 11 grid points, none with a clear gain:")


def test_unsorted_calls_keep_their_plan(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("installing needs Jansson")
    plan = ["plan", "--kind", "topk", "--rows", 16, "--cols", 512, "-k", 512, "--dtype", "f64", "--threads", 1]
    before = answer(*plan, "--unsorted", env=home)
    tune(tmp_path, home, "tune", "--shapes", "16x512", "-k", 512, "--dtypes", "f64", "--kinds", "topk", "--threads", 1, "--install")
    after = answer(*plan, "--unsorted", env=home)
    assert (after["source"], after["choice"]) == ("fallback", before["choice"]) and answer(*plan, env=home)["source"] == "table"


def test_who_cannot_install_learns_it_first(tmp_path):
    (tmp_path / "file").touch()
    said = error("tune", "--budget", 3600, "--install", "--out", tmp_path / "t.json", status=1, env={"SPIRALTORCH_HOME": str(tmp_path / "file/x")})
    assert "state folder" in said or "jansson" in said
    assert not (tmp_path / "t.json").exists(), "nothing was measured"


def test_an_installed_table_is_chosen_by(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        assert "jansson" in error(*SMALL, "--install", "--out", tmp_path / "t.json", status=1, env=home)
        assert "only by other builds" in tune(tmp_path, home, *SMALL).err
        pytest.skip("this build reads no tables")
    plan = ["plan", "--kind", "topk", "--rows", 8, "--cols", 1000, "-k", 20, "--threads", 1, "--json"]
    assert json.loads(run(*plan, check=0, env=home).out)["source"] == "fallback"
    said = json.loads(tune(tmp_path, home, *SMALL, "--install", "--json").out)
    assert said["installed"] is True
    planned = json.loads(run(*plan, check=0, env=home).out)
    assert planned["source"] == "table"
    entry = next(e for e in table(tmp_path) if e["kind"] == "topk" and e["rows"] == 8 and
                 e["cols_min"] <= 1000 <= e["cols_max"] and e["k_min"] <= 20 <= e["k_max"])
    assert {name: planned["choice"][name] for name in FIELDS} == {name: entry[name] for name in FIELDS}


def test_transforms(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    asked = ["tune", "--kinds", "fft", "--threads", "1", "--budget", "20", "--install", "--json"]
    said = json.loads(tune(tmp_path, home, *asked, "--dtypes", "f64", "--shapes", "64x32,3x1021").out)
    assert said["cells"] == 2 and said["wrong"] == 0 and said["finished"] is True
    assert all(entry["kind"] == "fft" and entry["k_max"] == 0 and entry["mk"] in (1, 2) and entry["mkd"] == 0 for entry in table(tmp_path))
    plan = ["plan", "--kind", "fft", "--rows", 64, "--cols", 32, "--dtype", "f64", "--json"]
    assert json.loads(run(*plan, "--threads", 1, check=0, env=home).out)["source"] == "table"
    assert json.loads(run(*plan, "--threads", 2, check=0, env=home).out)["source"] == "fallback"
    tune(tmp_path, home, *asked, "--dtypes", "f32", "--shapes", "8x8")  # what was found before stays
    assert json.loads(run(*plan, "--threads", 1, check=0, env=home).out)["source"] == "table"
    assert "transforms have" in error(*asked, "--dtypes", "u8", "--shapes", "8x8", status=2, env=home)


def test_a_broken_table_is_told_before_measuring(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    (tmp_path / "home").mkdir()
    for name, content in (("tuner.findings", "none"), ("tuner.json", "[{}]")):
        (tmp_path / "home" / name).write_text(content)
        said = error("tune", "--install", "--out", tmp_path / "t.json", status=1, env=home)
        assert name in said and said.endswith("; remove that file to keep earlier measurements, or use --replace to start over")
    assert not (tmp_path / "t.json").exists()


def test_rules_over_what_was_measured_are_told(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    lists = ["tune", "--shapes", "8x50000,1x300", "-k", 20, "--dtypes", "f32", "--kinds", "topk", "--threads", 1, "--install"]
    assert json.loads(tune(tmp_path, home, *lists, "--json").out)["overruled_cells"] == 0
    (tmp_path / "home/heur.kdsl").write_text("mk: sel(c > 10000, bitonic, keep)\n")
    assert json.loads(tune(tmp_path, home, *lists, "--json").out)["overruled_cells"] == 1
    said = tune(tmp_path, home, *lists).out
    assert "rules override the table at 1 of these 2 grid points, such as topk f32 8x50000 k 20" in said


def test_findings_outlive_a_broken_table(tmp_path, home):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    tune(tmp_path, home, *SMALL, "--install")
    installed = tmp_path / "home/tuner.json"
    installed.write_text(installed.read_text()[:200])
    error("tune", "--install", "--out", tmp_path / "t.json", status=1, env=home)
    installed.unlink()
    said = json.loads(tune(tmp_path, home, "tune", "--shapes", "5x900", "-k", 3, "--dtypes", "f32", "--kinds", "topk", "--threads", 1,
                           "--install", "--json").out)
    assert said["installed_cells"] == 9


def test_runs_add_up(tmp_path, home):
    """Each run measures one shape; all of them are chosen by, and an entry from elsewhere where nothing was measured."""
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    lists = ["-k", "8", "--dtypes", "f32", "--kinds", "topk", "--threads", "1", "--budget", "600", "--install"]
    (tmp_path / "mine.json").write_text('[{"rows": 1, "cols_min": 1, "cols_max": 9999999, "k_max": 99, "sg": true, "mk": 0},'
                                        '{"rows": 1, "cols_min": 1, "cols_max": 9999999, "k_max": 99, "sg": false, "mk": 0}]')
    run("table", tmp_path / "mine.json", "--install", "--trust", check=0, env=home)
    for number, shape in enumerate(("8x300", "8x1000", "8x4096"), 1):
        said = json.loads(tune(tmp_path, home, "tune", "--shapes", shape, *lists, "--json").out)
        assert said["installed"] and said["installed_cells"] == number and said["cells"] == 1
    for rows, cols in ((8, 300), (8, 1000), (8, 4096), (1, 1000)):
        plan = json.loads(run("plan", "--kind", "topk", "--rows", rows, "--cols", cols, "-k", 8, "--threads", 1, "--json", check=0, env=home).out)
        assert "table" in [source["name"] for source in plan["sources"]]
    entries = json.loads((tmp_path / "home/tuner.json").read_text())
    assert sum(entry.get("trusted", False) for entry in entries) == 2 and sum(entry.get("n", 0) > 0 for entry in entries) >= 1
    said = tune(tmp_path, home, "tune", "--shapes", "8x300", *lists, "--replace").out
    assert "from the 1 grid point of all runs" in said
    assert not any(entry.get("trusted") for entry in json.loads((tmp_path / "home/tuner.json").read_text()))


@pytest.mark.skipif(SANITIZER is not None, reason="a grid's cells take too long under a sanitizer")
@with_growing_patience
def test_a_short_budget_covers_everything(tmp_path, home, patience=1):
    done = tune(tmp_path, home, "tune", "--budget", 2 * patience, "--kinds", "bottomk", "--dtypes", "u8", "--threads", 1)
    entries = table(tmp_path)
    require_in_time(entries and max(e["cols_max"] for e in entries) >= 1000 and min(e["k_min"] for e in entries) == 1)
    assert "--resume" in done.out
    said = json.loads(tune(tmp_path, home, "tune", "--budget", 1, "--kinds", "bottomk", "--dtypes", "u8", "--threads", 1,
                           "--resume", "--json").out)
    require_in_time(said["cells"] > len({(e["rows"], e["cols_min"]) for e in entries}) / 4)


@pytest.mark.skipif(SANITIZER is not None, reason="a grid's cells take too long under a sanitizer")
def test_the_budget_ends_a_run(tmp_path, home):
    """On one thread, CPU time is at most the elapsed time, whatever the machine's load."""
    before = os.times().children_user
    tune(tmp_path, home, "tune", "--budget", 1, "--threads", 1, check=None)
    assert os.times().children_user - before < 30


@with_growing_patience
def test_an_interrupt_keeps_what_was_measured(tmp_path, home, patience=1):
    many = [str(shape) for shape in range(3000, 3060)]
    lists = ["--shapes", ",".join(f"64x{cols}" for cols in many), "-k", "1,7,60,200,500,900", "--dtypes", "f64", "--kinds", "midk",
             "--threads", "1"]
    out = tmp_path / "out/tuner.json"
    for earlier in out.parent.iterdir():
        earlier.unlink()
    process = subprocess.Popen([PROGRAM, "tune", *lists, "--out", str(out), "--budget", "600"], stderr=subprocess.PIPE,
                               stdout=subprocess.PIPE, text=True, env={**os.environ, **home})
    try:
        time.sleep(patience * (3 if SANITIZER is None else 15))
        process.send_signal(signal.SIGINT)
        said, complaint = process.communicate(timeout=900)
    finally:
        process.kill()
    require_in_time(process.returncode != -signal.SIGINT and os.listdir(tmp_path / "out"))  # the signal came before the first cell
    assert process.returncode == 130, complaint
    assert said == "" and "--resume" in complaint
    assert os.listdir(tmp_path / "out") == ["tuner.json.state"]
    kept = int(complaint.splitlines()[-1].split(":")[1].split()[0])
    require_in_time(kept > 0)

    said = error("tune", *["topk" if word == "midk" else word for word in lists], "--out", out, "--resume", status=1, env=home)
    assert said.endswith("tuner.json.state belongs to another run: kinds midk there, kinds topk here")
    said = json.loads(run("tune", *lists, "--out", out, "--resume", "--budget", "1", "--json", check=0, env=home, timeout=900).out)
    assert said["cells"] >= kept
    require_in_time(said["cells"] > kept)

    # A run over other lists leaves it alone, has a state of its own, and both go on.
    state = tmp_path / "out/tuner.json.state"
    if b"finished" not in state.read_bytes():  # a fast machine is through by now, and a finished state may be replaced
        content = state.read_bytes()
        run("tune", *SMALL[1:], "--out", out, check=0, env=home)
        assert state.read_bytes() == content and len(os.listdir(tmp_path / "out")) == 3
        others = ["--kinds", "bottomk", "--dtypes", "u8", "--threads", "1", "--budget", "1", "--json", "--out", out]
        before = json.loads(run("tune", *others, check=0, env=home).out)
        after = json.loads(run("tune", *others, "--resume", check=0, env=home).out)
        assert after["cells"] > before["cells"]
        assert state.read_bytes() == content and len(os.listdir(tmp_path / "out")) == 4

    content = bytearray(state.read_bytes())
    content[len(content) // 2] ^= 1
    state.write_bytes(content)
    assert "line" in error("tune", *lists, "--out", out, "--resume", status=1, env=home)


@pytest.mark.parametrize("arguments, status, words", [
    (["--budget", "0"], 2, ["--budget"]),
    (["--shapes", "8"], 2, ["--shapes", "ROWSxCOLS"]),
    (["--shapes", "100000x100000"], 2, ["--shapes", "256 MiB"]),
    (["--shapes", "1x100", "-k", "200"], 2, ["tune: -k: every k exceeds the number of columns"]),
    (["--replace"], 2, ["--replace", "requires --install"]),
    (["--kinds", "window"], 2, ["--kinds", "topk, midk, bottomk"]),
    (["--dtypes", "f31"], 2, ["--dtypes"]),
    (["--threads", "0"], 2, ["--threads"]),
    (["--k", "0"], 2, ["-k"]),
    (["--device", "cuda:0"], 1, ["--device", "cuda:0"]),
    (["--resume", "--out", "none.json"], 1, ["--resume", "none.json.state"]),
    (["extra"], 2, ["extra"]),
])
def test_an_error_names_the_option(arguments, status, words, tmp_path, home):
    said = error("tune", *arguments, status=status, env=home, cwd=tmp_path)
    for word in words:
        assert word in said


def test_what_cannot_be_written_is_an_error(tmp_path, home):
    said = run("tune", "--shapes", "1x100", "-k", "1", "--kinds", "topk", "--dtypes", "f32", "--threads", "1", "--out",
               tmp_path / "no/folder/tuner.json", check=1, env=home).err.splitlines()[-1]
    assert "no/folder" in said
