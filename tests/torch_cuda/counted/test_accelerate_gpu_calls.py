# SPDX-License-Identifier: AGPL-3.0-or-later
"""accelerate(gpu=True) and --accelerate-gpu: which calls they take, what those ask of the driver, and the report."""

import gc
import re
import subprocess
import sys

import pytest
from cuda_without_gpu import counts_of, waits

import spiraltorch as st

TAKEN = {
    "topk": lambda x: x.topk(50),
    "topk_largest_k": lambda x: x.topk(2048),
    "topk_shortest_row": lambda x: x[:, :8192].topk(50),
    "topk_first_axis": lambda x: x.view(8192, 8, 8).topk(5, 0),
    "topk_last_position": lambda x: x.view(4, 16, 8192)[:, -1:].topk(5),
    "topk_transposed": lambda x: x.view(4, 16, 8192).mT.topk(5, 1),
    "topk_gradient": lambda x: x.detach().requires_grad_().topk(50),
    "kthvalue": lambda x: x.kthvalue(50),
    "median": lambda x: x.median(),
    "median_along": lambda x: x.median(1),
    "median_of_short_rows": lambda x: x.view(-1, 2).median(),
    "quantile": lambda x: x.quantile(0.3, 1),
    "quantile_of_short_rows": lambda x: x.view(-1, 2).quantile(0.3),
}
SHORT = "the rows have fewer than 8,192 elements"
COPY = "the layout would need a copy"
DECLINED = [
    (lambda x: x.view(4, 8192, 16).topk(5, 1), COPY),
    (lambda x: x.view(4, 8192, 16)[:1].topk(5, 1), COPY),  # as in a larger batch
    (lambda x: x.view(4, 16, 8192)[:, :3].kthvalue(5), COPY),
    (lambda x: x.view(4, 8192, 16).median(-2), COPY),
    (lambda x: x[:, :9000].median(), COPY),
    (lambda x: x.view(4, 8192, 16).quantile(0.3, 1), COPY),
    (lambda x: x[:, :8191].topk(50), SHORT),
    (lambda x: x.topk(2, 0), SHORT),
    (lambda x: x[0, 0].topk(1), "these arguments are not supported"),
    (lambda x: x.kthvalue(2, 0), SHORT),
    (lambda x: x.median(0), SHORT),
    (lambda x: x[0, 0].median(), SHORT),
    (lambda x: x.quantile(0.3, 0), SHORT),
    (lambda x: x.t().topk(2), SHORT),
    (lambda x: x.t().kthvalue(2), SHORT),
    (lambda x: x.topk(2049), "k is over 2,048"),
    (lambda x: x.quantile(x[0, :2], 1), "q is on the device"),
    (lambda x: x.detach().requires_grad_().quantile(0.3, 1), "the input needs a gradient"),
]


@pytest.fixture
def x(torch, set_verdict):  # which starts without a verdict, and with no kernel loaded
    return torch.empty(4, 131072, device="cuda")


def is_ours(call):
    return counts_of(call)["cuLaunchKernel"] > 0


@pytest.mark.parametrize("name", TAKEN)
def test_no_call_waits_allocates_or_transfers(torch, x, name):
    with st.accelerate(gpu=True) as handle:
        counts = counts_of(lambda: TAKEN[name](x))
        with torch.inference_mode(), torch.autocast("cuda"), torch.device("cuda"):
            TAKEN[name](x)
    assert handle.calls == {f"torch.{name.partition('_')[0]} (GPU)": (4, 0)} and counts["cuLaunchKernel"] > 0
    assert waits(counts) == counts["cuMemAlloc_v2"] == counts["bytes_uploaded"] == counts["bytes_downloaded"] == 0


@pytest.mark.parametrize("call, reason", DECLINED)
def test_pytorch_keeps_the_rest_and_the_report_says_why(x, call, reason):
    plain = counts_of(lambda: call(x))
    with st.accelerate(gpu=True, report=True) as handle:
        assert counts_of(lambda: call(x)) == plain
    assert re.search(rf"^passed on: [\d.]+ s in 3 calls of torch\.\w+ \(GPU\): {reason}$", handle.report(), re.M)


def test_short_rows_are_counted_without_a_report_and_in_a_worker(x, monkeypatch):
    tallies, written = st._accelerate.counts, []
    with st.accelerate(gpu=True):
        x.topk(2, 0)
        tallies.reset()  # as after a fork
        x.topk(2, 0)
        assert tallies.by_function(tallies.since({})) == {"torch.topk (GPU)": (0, 1)}
        monkeypatch.setattr(tallies, "on_change", lambda key, tally: written.append(tally[0]))
        x.topk(2, 0)
    assert written == [2]


@pytest.mark.parametrize(
    "call",
    [
        lambda x: x.topk(-1),
        lambda x: x.topk(5, 2),
        lambda x: x.bool().topk(5),
        lambda x: x.kthvalue(0),
        lambda x: x.kthvalue(131073),
        lambda x: x.quantile(1 + 1e-9),
        lambda x: x.half().quantile(0.5),
        lambda x: x.quantile(0.5, interpolation="hazen"),
    ],
)
def test_errors_are_those_of_pytorch(x, call):
    with pytest.raises(Exception) as plain:
        call(x)
    with st.accelerate(gpu=True), pytest.raises(plain.type, match=re.escape(str(plain.value).splitlines()[0])):
        call(x)


def test_cuda_kernels_are_replaced_only_while_a_handle_asks_for_it(torch, x):
    def registrations():
        return [line for line in torch._C._dispatch_dump("aten::topk").splitlines() if "CUDA" in line]

    before = registrations()
    with st.accelerate():
        assert registrations() == before
        first, second = st.accelerate(gpu=True), st.accelerate(gpu=True)
        first.stop()
        assert is_ours(lambda: x.topk(50))
        second.stop()
        assert registrations() == before and not is_ours(lambda: x.topk(50))


@pytest.mark.parametrize("priorities", ["", "cuda,cpu", "cpu"])
@pytest.mark.parametrize("verdict", [None, ("failed",), ("passed",), ("passed", "an older driver")])
def test_only_a_failed_check_keeps_a_gpu_with_pytorch(x, set_verdict, monkeypatch, verdict, priorities):
    monkeypatch.setenv("ST_DEVICE_AUTO_PRIORITIES", priorities)
    set_verdict(*verdict) if verdict else st.reload()
    with st.accelerate(gpu=True) as handle:
        assert is_ours(lambda: x.topk(50)) == (verdict != ("failed",))
    monkeypatch.undo()
    assert ("torch on cuda:0: not accelerated: cuda:0 has failed 'spiraltorch check cuda:0'" in handle.report()) == (verdict == ("failed",))


@pytest.mark.parametrize("priorities, words", [("cuda,cpu", "so auto may pick it"), ("cpu", "so auto skips it")])
def test_the_list_of_devices_tells_of_a_failed_check_that_auto_ignores(set_verdict, monkeypatch, priorities, words):
    monkeypatch.setenv("ST_DEVICE_AUTO_PRIORITIES", priorities)
    set_verdict("failed")
    reason = next(each.reason for each in st.devices() if each.id == "cuda:0")
    monkeypatch.undo()
    assert reason.endswith(f"in ST_DEVICE_AUTO_PRIORITIES, {words}; its last check failed")


def test_pytorch_answers_if_the_engine_cannot_use_the_gpu(x, monkeypatch):
    monkeypatch.setenv("ST_CUDA_LIBRARY", "none")
    st.reload()
    with st.accelerate(gpu=True) as handle:
        assert not is_ours(lambda: x.topk(50))
    monkeypatch.undo()
    assert "torch on cuda:0: not accelerated: device cuda:0 cannot run" in handle.report()


def test_the_report_has_the_time_of_compiling(x):
    with st.accelerate(gpu=True, report=True) as handle:
        for _ in range(3):
            x.topk(50)
    assert re.fullmatch(
        r"torch.topk \(GPU\): 3 of 3 calls accelerated\ncompiling: [\d.]+ s in 1 call of torch.topk \(GPU\)", handle.report()
    )


def test_a_pytorch_without_gpus_is_reported(torch, monkeypatch):
    monkeypatch.setattr(torch.backends.cuda, "is_built", lambda: False)
    with st.accelerate(gpu=True) as handle:
        assert "torch on GPUs: not accelerated: this PyTorch is built for neither CUDA nor ROCm" in handle.report()


@pytest.mark.parametrize("device, name", [("cuda", "torch.topk (GPU)"), ("cpu", "torch.topk")])
def test_the_compiler_does_not_trace_the_hook(torch, x, device, name):
    graphs, x = [], x.to(device)

    @torch.compiler.disable(recursive=False)  # as for PyTorch's own modules, whose callees the compiler still examines
    def skipped(rows):
        return rows.topk(50)

    with st.accelerate(gpu=True) as handle:
        torch.compile(lambda rows: skipped(rows), backend=lambda graph, inputs: graphs.append(graph) or graph)(x)
    assert handle.calls == {name: (1, 0)} and graphs == []


PROGRAM = """
import multiprocessing, torch

def work():
    torch.empty(131072, device="cuda").topk(50)

if __name__ == "__main__":
    worker = multiprocessing.get_context("spawn").Process(target=work)
    worker.start()
    work()
    torch.arange(1000).topk(5)
    worker.join()
"""


def test_the_flag_reaches_a_program_and_its_workers(x, tmp_path):
    (tmp_path / "main.py").write_text(PROGRAM, encoding="utf-8")
    command = [sys.executable, "-m", "spiraltorch", "--accelerate-gpu", "--report", tmp_path / "main.py"]
    report = subprocess.run(command, capture_output=True, text=True, timeout=900, check=True).stderr
    assert "torch.topk (GPU): 2 of 2 calls accelerated" in report and "torch.topk: 1 of 1 calls accelerated" in report
    assert re.search(r"compiling: [\d.]+ s in 2 calls", report)


def test_pytorchs_own_allocator_running_out_counts_too(torch):
    x = torch.empty(1 << 16, 8192, dtype=torch.float16, device="cuda")  # its results need a new segment
    with st.accelerate(gpu=True) as handle:
        torch.cuda.empty_cache()
        torch.cuda.set_per_process_memory_fraction(0.0)
        try:
            with pytest.raises(torch.OutOfMemoryError):
                x.topk(2000)
        finally:
            torch.cuda.set_per_process_memory_fraction(1.0)
        assert not is_ours(lambda: x.topk(2000)) and is_ours(lambda: x.topk(5))
    assert "torch.topk (GPU) of shape [65536, 8192]: not accelerated: the GPU was out of memory in the first call" in handle.report()


def test_varying_shapes_do_not_fill_the_host(torch):
    x = torch.empty(30000, device="cuda")

    def blocks_after(lengths):
        for length in lengths:
            x[:length].topk(1)
        gc.collect()
        return sys.getallocatedblocks()

    with st.accelerate(gpu=True):
        before = blocks_after(range(10000, 15000))
        assert blocks_after(range(15000, 20000)) - before < 2500


@pytest.mark.parametrize("call", [lambda x: x.topk(5, 0), lambda x: x.median(0), lambda x: x.quantile(0.3, 0)])
def test_the_first_axis_takes_far_less_memory_than_a_copy(torch, call):
    x = torch.empty(65536, 1024, device="cuda")
    torch.cuda.reset_peak_memory_stats()
    before = torch.cuda.memory_allocated()
    with st.accelerate(gpu=True):
        assert is_ours(lambda: call(x))
    assert torch.cuda.max_memory_allocated() - before < x.nbytes / 4
