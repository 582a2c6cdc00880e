# SPDX-License-Identifier: AGPL-3.0-or-later
"""The child interpreter that tries a later version of a library. The library is a small one in the place of scikit-image 0.99."""
from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import spiraltorch as st
from spiraltorch._accelerate.verdicts import Verdict

PACKAGE = """
import os, sys, time
__version__ = "0.99.0"
if "spiraltorch_trial" in sys._xoptions:
    print("noise")
    os.chdir(os.path.dirname(__path__[0]))
    with open("children", "a") as log:
        log.write("+")
    while os.path.exists("hold"):
        time.sleep(0.01)
"""
KERNEL = """
import numpy as np

def _median(image, footprint, mask, out, shift_x, shift_y, n_bins):
    padded = np.pad(np.where(1 if mask is None else mask, image.astype(int), -1), 9, constant_values=-1)
    rows, columns = (np.argwhere(footprint) - np.array(footprint.shape) // 2 - (shift_y, shift_x) + 9).T
    for y, x in np.ndindex(image.shape):
        window = sorted(each for each in padded[y + rows, x + columns].tolist() if each >= 0) or [0]
        out[y, x] = window[len(window) // 2]
"""
PROGRAM = """
import os, sys, time, numpy as np, spiraltorch, skimage
from skimage.filters.rank.generic_cy import _median
from spiraltorch._accelerate import counts, verdicts
waits = not os.path.exists("hold")  # decided now, because Windows may show a removed file while the child looks at it
{before}
with spiraltorch.accelerate(report=True) as handle:
    {after}
    while waits and not verdicts.verdict_on("skimage").is_ready():
        time.sleep(0.01)
    out = np.zeros((32, 32, 1), "u1")
    _median(np.ones((32, 32), "u1"), np.ones((3, 3), "u1"), None, out, 0, 0, 256)
    assert out.all()
if os.name == "posix":
    try:
        sys.exit(f"the program has a child: {{os.waitpid(-1, os.WNOHANG)}}")
    except ChildProcessError:
        pass
"""
VERDICT = Path(f"home/trial-{st.__version__}-skimage-0.99.0.json")
ACCELERATED = "1 of 1 calls accelerated"


@pytest.fixture(autouse=True)
def library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SPIRALTORCH_HOME", "home")
    Path("skimage/filters/rank").mkdir(parents=True)
    Path("skimage/__init__.py").write_text(PACKAGE, encoding="utf-8")
    Path("skimage/filters/rank/generic_cy.py").write_text(f"{KERNEL}\ndef _median_3D(image, footprint, mask, out, shift_x, shift_y, "
                                                          "shift_z, n_bins): pass", encoding="utf-8")
    Path("children").touch()
    yield
    Path("hold").unlink(missing_ok=True)


def report(before: str = "", after: str = "") -> str:
    done = subprocess.run([sys.executable, "-c", PROGRAM.format(before=before, after=after)], capture_output=True, text=True, timeout=900)
    assert done.returncode == 0 and not done.stdout, done.stderr
    return done.stderr


def children() -> int:
    return Path("children").stat().st_size


def test_one_child_outlives_its_program_and_serves_the_others() -> None:
    Path("hold").touch()
    assert "its trial is still running" in report()
    assert ACCELERATED in report(after="os.remove('hold'); waits = True")
    os.utime(VERDICT, (0, 0))
    assert ACCELERATED in report() and children() == 1
    assert "another result" in json.loads(VERDICT.read_bytes())["_median_3D"]


def test_a_verdict_that_cannot_be_stored_lasts_for_the_process() -> None:
    Path("home").touch()
    assert ACCELERATED in report("spiraltorch.accelerate().stop()")
    assert "set SPIRALTORCH_HOME to a writable directory" in report("counts.is_worker = True") and children() == 1


def test_the_file_of_a_killed_child_is_replaced() -> None:
    VERDICT.parent.mkdir()
    VERDICT.touch()
    os.utime(VERDICT, (0, 0))
    assert ACCELERATED in report()


def test_the_child_runs_no_script_of_the_user() -> None:
    Path("scripts").mkdir()
    for name in ("numpy", "json", "subprocess"):
        Path(f"scripts/{name}.py").write_text(f"open({os.path.abspath('ran')!r}, 'w')", encoding="utf-8")
    moves = "os.chdir('scripts'); sys.path.insert(0, os.getcwd()); os.environ['PYTHONPATH'] = '.'; verdicts.TRIAL_SECONDS = 100"
    assert ACCELERATED in report(moves) and not Path("ran").exists()


def test_the_child_judges_only_the_version_that_the_program_has_loaded() -> None:
    assert "the trial of skimage 0.98.0 found version 0.99.0 instead" in report("skimage.__version__ = '0.98.0'")


@pytest.mark.parametrize(("name", "value", "reason"), [
    ("frozen", True, "frozen or embedded"), ("orig_argv", [], "frozen or embedded"), ("executable", "uwsgi", "frozen or embedded"),
    ("executable", None, "frozen or embedded"), ("_xoptions", {"spiraltorch_trial": True}, "cannot start"),
    ("executable", "gone/python", "could not start")])
def test_no_child_starts(monkeypatch: pytest.MonkeyPatch, name: str, value: object, reason: str) -> None:
    pytest.importorskip("numpy")  # a library is tried only after its import
    monkeypatch.setattr(sys, name, value, raising=False)
    verdict = Verdict("numpy")
    assert verdict.is_ready() and reason in str(verdict.objection_to("median")) and not list(Path().glob("home/*"))
