# SPDX-License-Identifier: AGPL-3.0-or-later
"""bench/selection/sweep.py on a few cells: its filters, its JSON output, and the comparison with another build."""
import json
import pathlib
import subprocess
import sys

import pytest
import spiraltorch
from project_paths import ROOT

PACKAGE_FOLDER = pathlib.Path(spiraltorch.__file__).parents[1]
FEW_CELLS = ["--lengths", "255", "--dtypes", "float32", "--match", "axis=-1", "--peers", "numpy", "--repeats", "1"]


def sweep(*arguments):
    return subprocess.run([sys.executable, ROOT / "bench/selection/sweep.py", *arguments], capture_output=True, text=True, timeout=900)


def test_speedups_are_ratios_of_the_recorded_times(tmp_path):
    done = sweep(*FEW_CELLS, "--baseline", PACKAGE_FOLDER, "--json", tmp_path / "times.json")
    assert done.returncode == 0 and not done.stderr, done.stderr
    cells = json.loads((tmp_path / "times.json").read_text(encoding="utf-8"))["cells"]
    assert [cell["class"] for cell in cells] == ["median-medium", "median-medium", "k1", "topk", "topk", "topk"]
    for cell in cells:
        ours, baseline = cell["times"].pop("spiraltorch"), cell["times"].pop("baseline")
        assert (cell["speedup"], cell["baseline_speedup"]) == (min(cell["times"].values()) / ours, baseline / ours)
    assert "peer times reused" in sweep(*FEW_CELLS, "--classes", "k1", "--peer-times", tmp_path / "times.json").stdout


def test_a_table_has_a_row_for_each_cell():
    """A peer whose result fails the check is reported on standard error."""
    done = sweep("--classes", "unsorted", "median-index", "--lengths", "64", "501", "--dtypes", "float32", "--peers", "numpy", "--table")
    assert done.returncode == 0 and not done.stderr, done.stderr
    names = [line.split(" | ")[0] for line in done.stdout.splitlines() if line.startswith("| ")]
    assert names == ["| Cell", "| unsorted random 4096x64 axis=-1 float32 k=8", "| midk random 523x501 axis=-1 float32 k=1"]


@pytest.mark.parametrize(("arguments", "message"), [(["--lengths", "4"], "no cell matches"),
                                                    (["--peer-times", "missing.json"], "--peer-times"),
                                                    (["--baseline", "missing", *FEW_CELLS], "--baseline")])
def test_bad_options_are_errors(arguments, message):
    done = sweep(*arguments)
    assert done.returncode == 1 and message in done.stderr
