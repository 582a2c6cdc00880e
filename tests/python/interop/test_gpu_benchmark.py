# SPDX-License-Identifier: AGPL-3.0-or-later
"""The parts of bench/gpu that need no GPU: its check of answers, on CPU tensors, and its summary."""

import dataclasses
import importlib
import sys

import pytest
from project_paths import ROOT

import spiraltorch as st

torch = pytest.importorskip("torch")
sys.path.insert(0, str(ROOT / "bench"))
inputs, reference, result_files, summary, workloads = (
    importlib.import_module(f"gpu.{name}") for name in ("inputs", "reference", "result_files", "summary", "workloads"))

ROW = torch.tensor([[1.0, 5.0, 3.0, 5.0, 3.0, 0.0]])


def check(use, values, indices, length=None, k=3):
    lengths = None if length is None else torch.tensor([length], dtype=torch.int32)
    right = reference.Reference(workloads.Workload(use, 1, 6, k), ROW, lengths)
    return right.check(*(None if each is None else torch.tensor([each]) for each in (values, indices)))


@pytest.mark.parametrize("values, indices, verdict", [
    ([5.0, 5.0, 3.0], [1, 3, 2], "exact"),
    ([5.0, 5.0, 3.0], [3, 1, 2], "ties"),
    ([5.0, 5.0, 3.0], [1, 3, 4], "ties"),
    ([5.0, 5.0, 3.0], [1, 1, 2], "WRONG"),
    ([5.0, 3.0, 5.0], [1, 2, 3], "WRONG"),
    ([5.0, 5.0, 1.0], [1, 3, 0], "WRONG"),
    ([5.0, 5.0, 4.0], [1, 3, 2], "WRONG"),
    ([5.0, 5.0, 3.0], [1, 3, 6], "WRONG"),
    ([5.0, 5.0], [1, 3], "WRONG"),
    (None, [1, 3, 2], "WRONG"),
])
def test_sorted_answers(values, indices, verdict):
    assert check("sampling", values, indices) == verdict


@pytest.mark.parametrize("indices, length, verdict", [
    ([2, 3, 1], None, "exact"),
    ([4, 3, 1], None, "ties"),
    ([0, 3, 1], None, "WRONG"),
    ([0, 1, 2], 3, "exact"),
    ([1, 2, 3], 3, "WRONG"),
    ([1, 0, -1], 2, "exact"),
    ([1, 0, 5], 2, "exact"),
    ([1, -1, -1], 2, "WRONG"),
    ([1, 0, -7], 2, "WRONG"),
    ([1, 0, 6], 2, "WRONG"),
])
def test_unsorted_answers(indices, length, verdict):
    assert check("decoding", None, indices, length) == verdict


def test_a_filler_is_no_masked_element():
    right = reference.Reference(workloads.Workload("decoding", 1, 3, 2), torch.tensor([[1.0, -torch.inf, -torch.inf]]), None)
    assert [right.check(None, torch.tensor([[0, last]])) for last in (1, 2, -1)] == ["exact", "ties", "WRONG"]


def test_the_median_is_the_lower_one():
    right = reference.Reference(workloads.Workload("medians", 1, 4, 0), torch.tensor([[4.0, 1.0, 2.0, 3.0]]), None)
    assert [right.check(torch.tensor([value]), None) for value in (2.0, 2.5, 3.0)] == ["exact", "WRONG", "WRONG"]


def test_every_kind_of_workload_is_exact_on_the_cpu(monkeypatch):
    monkeypatch.setattr(reference, "SORTED_AT_ONCE", 100)  # several blocks, and rows in parts
    every = workloads.ALL
    assert [workloads.Workload.from_name(each.name) for each in set(every)] == list(set(every)) and len(set(every)) == len(every)
    for workload in {dataclasses.replace(each, rows=5, cols=cols, k=min(each.k, 20)) for each in every for cols in (22, 330)}:
        x, lengths = inputs.make_inputs(workload, 2, "cpu")[0], inputs.make_lengths(workload, "cpu")
        if workload.is_median:
            answer = st.median(x, 1, method="lower"), None
        else:
            answer = st.topk(x, workload.k, sorted=workload.is_sorted, lengths=lengths)
        assert reference.Reference(workload, x, lengths).check(*answer) == "exact", workload.name


def write_run(path, our_check="exact"):
    description = {"command": "run.py", "date": "D", "gpu": "X", "driver": "1", "cpu": "Y", "SpiralTorch": "1", "PyTorch": "2", "P": "3"}
    columns = ["workload", "library", "setting", "deterministic", "check", "kernel_us", "eager_us"]
    with result_files.open_results(path, description, columns) as write_row:
        for use, usual, peer in (("sampling", 20.0, 5.0), ("routing", 80.0, 45.0), ("medians", 900.0, 900.0)):
            name = workloads.Workload(use, 1000, 100000, 0 if use == "medians" else 8).name
            write_row(name, "SpiralTorch", "topk", 1, our_check, 10.0, 10.0)
            write_row(name, "PyTorch", "topk", 1, "ties", usual, 30.0)
            write_row(name, "P", "good", 0, "ties", peer, peer)
            write_row(name, "P", "bad", 1, "WRONG", 1.0, 1.0)
            write_row(name, "pure read", "blocks", 1, "", 2.0, 2.0)


def test_the_summary_leaves_out_wrong_peers_and_the_pure_read(tmp_path, capsys):
    write_run(tmp_path / "run.csv")
    summary.print_page(tmp_path / "run.csv")
    page = capsys.readouterr().out
    assert "On 2 top-k workloads" in page and "A peer is faster in 1 of them" in page
    assert "**4.00** over `torch.topk` (2.00 at worst), and **1.50** over the fastest peer of each (0.50 at worst)" in page
    assert "| Token sampling | 1 | 2.00 (2.00) | 0.50 (0.50) | 2.00 (2.00) | 3.00 (3.00) | 20% |" in page
    assert "left out there: P (bad)." in page


@pytest.mark.parametrize("our_check", ["WRONG", "ties"])
def test_a_run_with_an_inexact_answer_of_ours_has_no_summary(tmp_path, our_check):
    write_run(tmp_path / "run.csv", our_check)
    with pytest.raises(SystemExit, match="SpiralTorch's answer to sampling/"):
        summary.print_page(tmp_path / "run.csv")


def test_a_workload_without_pytorch_is_left_out(tmp_path, capsys):
    write_run(path := tmp_path / "run.csv")
    path.write_text(path.read_text(encoding="utf-8").replace("PyTorch,topk,1,ties,20.00", "PyTorch,topk,1,WRONG,20.00"), encoding="utf-8")
    summary.print_page(path)
    page, notes = capsys.readouterr()
    assert "On 1 top-k workloads" in page and "is left out, because PyTorch has no time" in notes


def test_the_file_of_another_script_is_named(tmp_path):
    with result_files.open_results(tmp_path / "plans.csv", {"gpu": "X"}, ["kind"]) as write_row:
        write_row("topk")
    with pytest.raises(SystemExit, match="plans.csv is not a file of bench/gpu/run.py"):
        summary.print_page(tmp_path / "plans.csv")
