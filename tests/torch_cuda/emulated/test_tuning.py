# SPDX-License-Identifier: AGPL-3.0-or-later
"""`tune` and Self-Rewrite on CUDA tensors, with an emulated GPU whose clock favors radix selection."""

import ctypes
import json
import subprocess
import sys
import time
import types

import cuda_without_gpu
import pytest

import spiraltorch as st


@pytest.fixture
def home(torch, tmp_path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SPIRALTORCH_HOME", str(tmp_path))
        patch.setenv("ST_SIMT_CLOCK", "radix")
        patch.chdir(tmp_path)
        st.reload()
        yield patch
    st.reload()


@pytest.fixture
def call(torch):
    x, lengths = torch.randn(2, 300, generator=torch.Generator().manual_seed(0)), torch.tensor([150, 100], dtype=torch.int32)
    expected = st.topk(x, 8, sorted=False, lengths=lengths)
    return types.SimpleNamespace(on_host=x, x=x.cuda(), options={"sorted": False, "lengths": lengths.cuda()}, expected=expected)


def emulator():
    return ctypes.CDLL(str(cuda_without_gpu.DRIVERS["emulator"]))


def run(torch, call):
    """Make the call, check its result, and return the name of its first kernel."""
    counts = ctypes.create_string_buffer(1 << 16)  # simt_counts: the number of launches, and then the first one's name
    torch.cuda.current_stream().synchronize()
    emulator().simt_take_counts(counts)
    found = st.topk(call.x, 8, **call.options)
    assert found.indices.cpu().equal(call.expected.indices) and found.values.cpu().equal(call.expected.values)
    emulator().simt_take_counts(counts)
    return counts.raw[8:72].partition(b"\0")[0].decode()


def test_tune_takes_what_the_call_takes(torch, home, call, tmp_path):
    assert "radix" not in run(torch, call)
    found = st.tune(data=call.x, k=[8], install=True, budget=3600, **call.options)
    assert (found.gains[0].verdict, found.wrong) == ("faster", 0) and 1.6 < found.gains[0].speedup < 2.5
    assert call.x.cpu().equal(call.on_host)
    assert [entry["device"] for entry in json.loads((tmp_path / "tuner.json").read_text())] == ["SIMT software GPU unsorted lengths"]
    assert "radix" in run(torch, call) and "radix" in st.explain(call.x, 8, **call.options).kernel
    assert st.explain(call.x, 8, sorted=False).source == st.explain(call.x, 8, lengths=call.options["lengths"]).source == "fallback"


def test_untried_candidates_have_not_lost(torch, home, call):
    home.setenv("ST_SIMT_CLOCK", run(torch, call).removeprefix("st_"))  # the default is the fastest
    found = st.tune(data=call.x, k=8, budget=1e-9, **call.options)
    assert "candidates were not tried, for lack of time; tune again with a larger budget than budget=1e-09" in found.report
    assert not any("tried" in message for message in found.rejected)
    assert found.gains[0].verdict == "unclear" and found.report.endswith("undecided: not all candidates were tried")


def test_tune_reads_any_cuda_array(torch, call):
    from spiraltorch.tuning import _on_host

    interface = {"shape": (100, 2), "typestr": "<f4", "strides": (-12, 1200), "data": (call.x.data_ptr() + 299 * 4, True), "version": 3}
    copy, device, _ = _on_host(types.SimpleNamespace(__cuda_array_interface__=interface), "data")
    assert device == "cuda:0" and (copy == call.on_host.numpy()[:, ::-3].T).all()
    halves = call.on_host.bfloat16()
    copy, _, dtype = _on_host(halves.cuda(), "data")
    assert dtype == "bfloat16" and (copy.view("int16") == halves.view(torch.int16).numpy()).all()
    with pytest.raises(ValueError, match="device: is 'cpu', but data is on cuda:0"):
        st.tune(data=call.x, k=[8], device="cpu")


def test_self_rewrite_swaps_the_cached_plan(torch, home, call, tmp_path):
    (tmp_path / "heur.kdsl").write_text("soft(mk, bitonic, 9, topk)\n")
    home.setenv("ST_SELF_REWRITE", "1")
    st.reload()
    assert "bitonic" in run(torch, call)
    compilations, deadline, streak = emulator().simt_costly_calls(b"Compile"), time.monotonic() + 600, 0
    while streak < 10:
        streak = streak + 1 if "radix" in run(torch, call) else 0
        assert time.monotonic() < deadline
    assert emulator().simt_costly_calls(b"Compile") == compilations
    home.setenv("ST_SELF_REWRITE", "0")
    st.reload()
    assert "radix" in run(torch, call)


def test_the_learners_thread_ends_before_the_process_exits(torch, home):
    program = """
import atexit, os, time

def count_threads():
    return len(os.listdir("/proc/self/task"))

@atexit.register  # first, so that it runs last
def report():
    deadline = time.monotonic() + 20  # the kernel lists a joined thread a little longer
    while count_threads() >= busy and time.monotonic() < deadline:
        time.sleep(0.01)
    print(busy - count_threads())

import spiraltorch as st
st._engine._gpu_memory("cuda:0", 4, None)
busy = count_threads()
"""
    home.setenv("ST_SELF_REWRITE", "1")
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout == "1\n"
