# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seeded random calls agree with other libraries, and bench/random_workloads notices when they do not."""
import contextlib
import hashlib
import importlib
import importlib.util
import json
import os
import subprocess
import sys
import types
from unittest import mock

import pytest
from project_paths import ROOT

for peer in ("scipy", "bottleneck", "pandas", "polars", "pyarrow", "torch", "xarray", "astropy"):
    if importlib.util.find_spec(peer) is None:
        pytest.skip(f"{peer} is not installed", allow_module_level=True)

OPTIONAL_PEERS = ("OpenCV", "reducers", "sparse_dot_topn", "np.top_k")  # they depend on what is installed


@pytest.fixture
def bench(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "bench")
    with mock.patch.dict(os.environ):  # the benchmark sets thread counts when it is imported
        importlib.import_module("random_workloads.run")
    return sys.modules["random_workloads"]


@pytest.mark.parametrize(("cases", "from_parquet"), [(400, False), (150, True)])
def test_results_agree_with_the_peers(bench, tmp_path, cases, from_parquet):
    log = tmp_path / "cases.jsonl"
    options = ["--check", "--seed", "7", "--cases", str(cases), "--max-elements", "100000", "--log", log, *["--parquet"] * from_parquet]
    done = subprocess.run([sys.executable, bench.run.__file__, *options], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert f"confirmed {cases} of {cases}" in done.stdout
    calls = {json.loads(line)["traits"]["call"] for line in log.read_text(encoding="utf-8").splitlines()}
    assert calls == {family.__name__ for family in (bench.run.PARQUET_WEIGHTS if from_parquet else bench.run.WEIGHTS)}


def test_parquet_gives_chunks_and_nulls(bench):
    case = bench.case.Case(1, 0, 0, 1_100_000, 1_100_000, from_parquet=True)
    case.traits |= {"dtype": "int32", "nulls": "one"}
    values = bench.inputs.np.arange(case.elements, dtype="f8")
    values[5] = float("nan")
    column = bench.inputs.draw_container(case, values, 0, {"polars": 1}).x
    assert (str(column.dtype), column.null_count()) == ("Int32", 1) and column.n_chunks() > 1


def draw(bench, family, variant=0):
    case = bench.case.Case(seed=1, number=0, variant=variant, min_elements=500, max_elements=500)
    family(case)
    return case


@pytest.mark.filterwarnings("ignore")
def test_the_result_for_other_data_fails(bench):
    for family in bench.run.WEIGHTS:
        case, other = draw(bench, family), draw(bench, family, variant=1)
        assert case.traits == other.traits
        assert not bench.measure.verify(0, case).failure
        case.ours = other.ours
        assert "no peer agrees" in bench.measure.verify(0, case).failure, family.__name__


@pytest.mark.filterwarnings("ignore")
def test_wrong_indices_and_errors_fail(bench):
    case = draw(bench, bench.ordering.sort)
    values, indices = case.ours()
    case.ours = lambda: (values, indices * 0)
    assert bench.measure.verify(0, case).failure == "wrong indices or special values"
    case.ours = lambda: 1 / 0
    assert "ZeroDivisionError" in bench.measure.verify(0, case).failure


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(("q", "result", "is_right"), [
    (0.5, 2, True), (0.5, float("nan"), True), (0.5, 1, False), (0.5, float("inf"), False),
    (0.25, 1.5, True), (0.25, float("nan"), False), (0.75, 2, False),
])
def test_a_quantile_next_to_an_infinity_may_be_the_element(bench, q, result, is_right):
    x = bench.inputs.np.array([1, 2, float("inf")])
    assert bench.drop_in.matches_numpy("quantile", x, [q], None, result) == is_right


def test_the_report_names_the_kind_that_loses(bench, capsys):
    outcomes = []
    for call, dtype, speedup in [("sort", "int64", 0.5), ("sort", "uint8", 4), ("topk", "int64", 2), ("topk", "uint8", 4)] * 3:
        seconds = {bench.measure.OURS: 1.0, "fast": speedup, "slow": 100.0}
        traits = {"call": call, "dtype": dtype}
        outcomes.append(bench.measure.Outcome(len(outcomes), 100, traits, seconds=seconds, cold_speedup=speedup * 0.75))
    bench.summary.print_report(outcomes, worst=1)
    report = capsys.readouterr().out
    assert "A peer is faster on 25.0%" in report and "mean speedup is **2.00**" in report
    assert "standard error of 0.51." in report  # log2 of the speedups is -1, 2, 1, 2, so this is 2 ln(2) sqrt(18 / 11 / 12)
    assert "With the flag" not in report
    assert "With cold caches, the mean is 1.50. Among the 12 calls that take over 100 µs, the worst speedup is 0.50 (case 0)." in report
    assert "Calls of over 1 ms that lose by more than 1.5 times: 0, 4, 8." in report
    assert f"| 0.5 to 1 | 3 | {'█' * 15} |" in report
    assert "| sort, int64 | 3 | 3 | 0.50 | `fast` |\n\n" in report


def test_the_flag_is_compared_with_the_same_call_without_it(bench, monkeypatch, capsys):
    clock = types.SimpleNamespace(now=0.0, step=0.006)

    @contextlib.contextmanager
    def flag():
        clock.step = 0.002
        yield
        clock.step = 0.006

    def call():
        clock.now += clock.step

    def timed(function):
        start = clock.now
        result = function()
        return clock.now - start, result

    monkeypatch.setattr(bench.measure.cores, "timed", timed)
    outcome = bench.measure.Outcome(0, 100, {"call": "flag_pandas"}, seconds={bench.measure.OURS: 0.002, "fast": 0.001}, cold_speedup=1)
    bench.measure.time_flag(outcome, [types.SimpleNamespace(ours=call, around_ours=flag)])
    bench.summary.print_report([outcome], worst=1)

    report = capsys.readouterr().out
    assert "mean speedup is **0.50**.\n" in report
    assert "| flag_pandas, under 3,000 elements | 1 | 0 | 3.00 | 3.00 |" in report


@pytest.mark.filterwarnings("ignore")
def test_the_headline_keeps_its_seed_calls_and_peers(bench):
    """If this fails, the headline can no longer be compared with earlier releases. Put new calls or peers behind an option instead."""
    page = (ROOT / "docs/benchmarks/random-calls.md").read_text(encoding="utf-8")
    assert f"output of: python3 bench/random_workloads/run.py --seed {bench.run.HEADLINE_SEED} -->" in page

    drawn = []
    for number in range(1000):
        case = bench.case.Case(bench.run.HEADLINE_SEED, number, 0, bench.run.MIN_ELEMENTS, 2_000_000)
        if case.elements < 3000:  # larger inputs would take too long to make
            bench.run.complete(case)
            drawn.append((number, case.traits, sorted(name for name in case.peers if not name.startswith(OPTIONAL_PEERS))))
    assert hashlib.sha256(json.dumps(drawn, default=str).encode()).hexdigest()[:16] == "7a9f7fdb137fffcb"
