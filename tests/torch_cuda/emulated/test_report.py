# SPDX-License-Identifier: AGPL-3.0-or-later
"""python -m spiraltorch --gpu-report on a GPU that computes rightly, and on one that stops at some point."""

import ctypes
import importlib
import re

import pytest
from cuda_without_gpu import DRIVERS

import spiraltorch as st


@pytest.fixture
def report(torch):
    return importlib.import_module("spiraltorch._gpu.report")


@pytest.fixture
def skip_kernels(report, monkeypatch):
    """A function that makes the emulator run no more kernels. The report has only its first case."""
    skip = ctypes.CDLL(str(DRIVERS["emulator"])).simt_skip
    monkeypatch.setattr(report, "_SOFTWARE_CASES", report._SOFTWARE_CASES[:1])
    yield lambda: skip(b"")
    skip(None)


def test_right_results_have_times(torch, report, capsys):
    assert report.main() == 0
    printed = capsys.readouterr().out
    rows = re.findall(r"^\| (\w+) of float32, 2 x 8,192, k = [\d,]+ \| right \| [\d.]+( \| \d+ / \d+ / \d+){2} \|$", printed, re.M)
    assert [name for name, _ in rows] == ["topk", "kthvalue"] and "All results are right." in printed
    assert f"cuda:0, driver software 1, CUDA 12.9, PyTorch {torch.__version__}, SpiralTorch {st.__version__}\n" in printed
    assert re.search(r"^Kernels are compiled by NVRTC 12\.\d+ for sm_\d+\.$", printed, re.M)
    assert "| kthvalue of float32, 256 x 9, k = 5 | right, but the flag left it to PyTorch |" in printed


def test_the_cases_use_more_than_one_kernel_family(report):
    def family(name, dtype, rows, cols, k):
        ranks = {"k": k} if name == "topk" else {"kind": "window", "lo": k - 1, "hi": k}
        return st.plan(rows, cols, dtype=dtype, caps={"backend": "cuda"}, **ranks).choice["mk"]

    assert len({family(*case) for case in report._CASES}) > 1


@pytest.mark.parametrize(
    "last, result", [(1, "eagerly, in a graph"), (2, "in a graph"), (3, "with the flag: on a side stream, eagerly, in a graph")]
)
def test_no_way_of_running_passes_on_the_results_of_an_earlier_one(torch, report, skip_kernels, monkeypatch, capsys, last, result):
    equal, comparisons = torch.equal, []

    def compare(*tensors):
        comparisons.append(tensors)
        if len(comparisons) == 2 * last:  # values and indices
            skip_kernels()
        return equal(*tensors)

    monkeypatch.setattr(torch, "equal", compare)
    assert report.main() == 1 and f"| WRONG {result} |\n\n1 of 1 results are wrong" in capsys.readouterr().out


def test_pytorchs_own_results_do_not_count_for_the_flag(report, skip_kernels, set_verdict, capsys):
    set_verdict("failed")
    assert report.main() == 0
    assert re.search(r"\| right, but the flag left it to PyTorch \| [\d.]+ \| \d+ / - / \d+ \|", capsys.readouterr().out)


def test_it_says_why_a_gpu_cannot_be_used(report, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("ST_NVRTC_LIBRARY", "none")
        st.reload()
        reason = report.obstacle()
    st.reload()
    assert "(ST_NVRTC_LIBRARY) is none" in reason and report.obstacle() == ""
