# SPDX-License-Identifier: AGPL-3.0-or-later
"""bench/overview.py, topk.py and package_sizes.py: the tables and the chart that they make from known results."""

import os
import pathlib
import subprocess
import sys
import tarfile
import zipfile

import pytest
from project_paths import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import overview
import report
import results
from selection import topk

RESULTS = [overview.make_result("Search", "Win", "data", {"faiss/loop": 9, "index": 0.5, "blas": 4, "faiss/blas": 2}, "OpenBLAS"),
           overview.make_result("Groups", "Loss", "data", {"spiraltorch": 0.005, "polars": 0.0049, "duckdb": 0.01}, "DuckDB", scale=1e3)]


def test_the_speedup_is_over_the_best_setting_of_the_fastest_peer(capsys):
    overview.print_results(RESULTS, [RESULTS[0]._replace(ours=4), RESULTS[1]._replace(ours=2)])
    summary, table, slower = capsys.readouterr().out.strip().split("\n\n")
    assert "0.98 to 4.0 times as fast" in summary
    assert summary.endswith("geometric mean of 2.0. The median speedup over the usual library is 5.0.")
    assert table.splitlines()[2:] == [
        "| Search: Win | data | 0.50 | Faiss 2.00 | 4.00 | 8.00 (OpenBLAS) | 0.50 (4.00 ms, Faiss 2.00) | OpenBLAS 4.00 |",
        "| Groups: Loss | data | 5.00 | polars 4.90 | 0.98 | 2.00 (DuckDB) | 2.45 (2.00 ms, polars 4.90) | DuckDB 10.0 |"]
    assert slower == "A peer is faster in: Search: Win, on all cores (0.50x); Groups: Loss (0.98x)."


def test_the_chart_is_drawn(tmp_path):
    pytest.importorskip("matplotlib")
    overview.draw(RESULTS, "Subtitle", tmp_path / "chart.png")
    assert (tmp_path / "chart.png").read_bytes().startswith(b"\x89PNG")


def test_missing_peers_are_an_error(monkeypatch):
    monkeypatch.delenv("ST_BENCH_WORKER", raising=False)
    monkeypatch.setenv("PATH", str(pathlib.Path(os.environ["SPIRALTORCH"]).parent))
    with pytest.raises(SystemExit, match="non-zero exit status"):
        topk.against_peers("--shapes 2x64 -k 1")


def test_a_peer_without_a_time_gets_a_dash(capsys):
    case = dict(kind="topk", dtype="f32", data="normal", threads=1, rows=2, cols=64, k=8, ratio=1.5, noise=1.02)
    times = dict(spiraltorch=2e6, vqsort=1e6, numpy=8e6, torch=9e6, faiss=None, jax=None)
    topk.print_comparison(results.group_by_case([dict(case, impl=name, ns=ns, version=name) for name, ns in times.items()]))
    output = capsys.readouterr().out
    assert "| 2x64, k = 8 | 1.50 | 2.00 | 1.00 | 8.00 | 9.00 | - | - | 0.50 |" in output
    assert "A peer is faster in: 2x64, k = 8 (0.50x)." in output


def test_sizes_are_those_of_the_current_version(tmp_path):
    def sizes():
        return subprocess.run([sys.executable, ROOT / "bench/package_sizes.py", "--build", tmp_path], capture_output=True, text=True)

    version = report.project_version()
    for folder in ("wheels/dist", "web"):
        (tmp_path / folder).mkdir(parents=True)
    for name in (f"p-{version}-any.whl", "p-0.0.1-any.whl"):
        with zipfile.ZipFile(tmp_path / "wheels/dist" / name, "w") as wheel:
            wheel.writestr("module", bytes(250_000))
    tarfile.open(tmp_path / f"wheels/dist/p-{version}.tar.gz", "w:gz").close()
    assert "run tools/build_web.sh first" in sizes().stderr
    tarfile.open(tmp_path / f"web/p-{version}.tgz", "w:gz").close()
    rows = sizes().stdout.strip().splitlines()[2:]
    assert len(rows) == 3 and rows[0] == f"| `p-{version}-any.whl` | 0.25 | 0.25 |"
