# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/demo.sh fits one screen, and prints the values that NumPy computes. Its timings are never judged."""

import csv
import os
import re
import shlex
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pytest

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.environ["SPIRALTORCH"]
PLAYERS = Path("/usr/share/scid/data/spelling.ssp")
RELIEF = Path("/usr/share/ferret-vis/data/etopo5.cdf")


@dataclass
class Demo:
    status: int
    text: str
    errors: str
    scratch: Path
    home: Path


def run_demo(folder: Path, cli: str | Path, **variables: str) -> Demo:
    """Run a copy of the script in a path with spaces, with a decimal-comma locale and rules that it must ignore."""
    clone, home = folder / "a clone", folder / "home"
    (clone / "examples").mkdir(parents=True)
    home.mkdir()
    script = shutil.copy(ROOT / "examples/demo.sh", clone / "examples")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("SPIRALTORCH_HOME", "XDG_"))}
    environment.update(HOME=str(home), LC_ALL="de_DE.UTF-8", SPIRAL_HEUR_K="mk: radix", **variables)
    done = subprocess.run(["sh", script, cli], cwd=folder, env=environment, capture_output=True, text=True, timeout=900, check=False)
    return Demo(done.returncode, done.stdout, done.stderr, clone / "build/quickstart", home)


def wrapped_cli(folder: Path, cases: str) -> str:
    """Write a CLI that answers the commands of these `case` branches differently. Return its relative path."""
    path = folder / "wrapped cli"
    path.write_text(f'#!/bin/sh\ncli={shlex.quote(PROGRAM)}\ncase $1 in\n{cases}\n*) exec "$cli" "$@" ;;\nesac\n')
    path.chmod(0o755)
    return path.name


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Demo:
    if not (PLAYERS.exists() and RELIEF.exists()):
        pytest.skip("needs Debian's scid-spell-data and ferret-datasets")
    return run_demo(tmp_path_factory.mktemp("real"), PROGRAM)


@pytest.fixture(scope="module")
def generated(tmp_path_factory: pytest.TempPathFactory) -> Demo:
    """Without the data sets, and with the version line of a build without GPU backends."""
    folder = tmp_path_factory.mktemp("generated")
    return run_demo(folder, wrapped_cli(folder, 'version) "$cli" version; echo "left out: fft, gpu, ml" ;;'), DEMO_DATA="nowhere")


@pytest.fixture(params=["real", "generated"])
def demo(request: pytest.FixtureRequest) -> Demo:
    result: Demo = request.getfixturevalue(request.param)
    assert result.status == 0, result.errors
    return result


def test_it_fits_one_screen_and_leaves_the_home_directory_alone(demo: Demo) -> None:
    lines = demo.text.splitlines()
    assert len(lines) <= 35
    assert [line for line in lines if len(line) > 80 or not line.isprintable()] == []
    assert re.search(r"with (avx512|avx2|neon|portable|\w+128) kernels\. Every timing uses 1 CPU thread", demo.text)
    assert not list(demo.home.iterdir())


def test_percentiles(demo: Demo) -> None:
    groups: dict[str, list[int]] = {}
    with (demo.scratch / re.findall(r"quantile .* (\S+\.csv)", demo.text)[0]).open() as table:
        for name, value in list(csv.reader(table))[1:]:
            groups.setdefault(name, []).append(int(value))
    assert f" of {sum(map(len, groups.values()))} " in demo.text and f"All {len(groups)} groups agree" in demo.text
    shown = re.findall(r"^  (\w+) +p50 (\S+) +p90 (\S+) +p99 (\S+)$", demo.text, re.M)
    assert [row[0] for row in shown] == list(groups)[:2]
    for name, *values in shown:
        assert list(map(float, values)) == pytest.approx(np.percentile(groups[name], [50, 90, 99]), rel=1e-5)


def test_largest_and_median(demo: Demo) -> None:
    ordered = np.sort(np.load(demo.scratch / re.findall(r"topk -k 100 (\S+)", demo.text)[0]))
    largest = ", ".join(str(int(value)) for value in ordered[:-4:-1])
    assert f"Largest: {largest}, ... Median: {int(ordered[(ordered.size - 1) // 2])}." in demo.text
    assert f"median of {ordered.size} " in demo.text


@pytest.mark.parametrize(("file", "baseline"), [("top", "a binary heap"), ("median", "quickselect")])
def test_speedups_are_the_measured_ones(demo: Demo, file: str, baseline: str) -> None:
    rows = [line.split("\t") for line in (demo.scratch / f"bench-{file}.tsv").read_text().splitlines()]
    assert [(row[1], row[7]) for row in rows] == [("cpu", "1")] * 2
    ours, theirs = (float(row[9]) for row in rows)
    assert f"{max(ours, theirs) / min(ours, theirs):.1f} times as {'fast' if ours <= theirs else 'slow'} as {baseline} (" in demo.text


def test_the_explanation_shows_that_the_rule_decides(demo: Demo) -> None:
    lost, won = re.findall(r"^    fallback +score (\S+): .*\n  \* softlogic +score (\S+): .* mkd heap, .*\n +by SPIRAL_HEUR_K:1$",
                           demo.text, re.M)[0]
    assert float(won) > float(lost)


def test_the_rule_changes_the_kernel(demo: Demo) -> None:
    ((default, ruled),) = re.findall(r"replaces (\S+) with (\S+); same answer", demo.text)
    assert ruled.endswith("/heap") and default != ruled


def test_another_answer_with_the_rule_is_an_error(tmp_path: Path) -> None:
    demo = run_demo(tmp_path, wrapped_cli(tmp_path, 'topk) "$cli" "$@"; echo "${SPIRAL_HEUR_K-}" ;;'), DEMO_DATA="nowhere")
    assert demo.status == 1 and "top-rule.tsv" in demo.errors and "same answer" not in demo.text


def test_the_files_hold_the_data_sets(real: Demo) -> None:
    assert "random" not in real.text and "\nNOR,2847\n" in (real.scratch / "chess.csv").read_text()  # Magnus Carlsen
    grid = np.load(real.scratch / "earth.npy").reshape(2161, 4320)
    assert np.ptp(grid[0]) == 0 and 2700 < grid[0, 0] < 2900  # the South Pole
    row, column = np.unravel_index(grid.argmin(), grid.shape)
    assert (round(row / 12 - 90), round(column / 12)) == (11, 142)  # the Challenger Deep
    assert "GPUs: none was found" in real.text


def test_it_says_what_is_missing(generated: Demo) -> None:
    assert generated.text.startswith("Using random data: ")
    assert "GPUs: left out of this quick build; sh ./quickstart.sh all" in generated.text


def test_it_lists_gpus_but_no_software_adapter(tmp_path: Path) -> None:
    listed = r""""$cli" devices --json | sed 's/^\[/[DEVICES/'"""
    device = '{{"id":"{}","backend":"b","name":"{}","available":true,"software":{},"caps":{{}}}},'
    devices = device.format("wgpu:0", "llvmpipe", "true") + device.format("cuda:0", "RTX 4090", "false")
    demo = run_demo(tmp_path, wrapped_cli(tmp_path, f"devices) {listed.replace('DEVICES', devices)} ;;"), DEMO_DATA="nowhere")
    assert "\nGPUs, not used above: cuda:0 (RTX 4090)\n" in demo.text


def test_a_wrong_percentile_is_an_error(tmp_path: Path) -> None:
    demo = run_demo(tmp_path, wrapped_cli(tmp_path, """quantile) "$cli" "$@" | sed '$s/\t/\t1/' ;;"""), DEMO_DATA="nowhere")
    assert demo.status == 1 and "disagree" in demo.errors and "groups agree" not in demo.text


def test_a_missing_cli_is_named(tmp_path: Path) -> None:
    demo = run_demo(tmp_path, "absent")
    assert demo.status == 1 and "no CLI at absent" in demo.errors
