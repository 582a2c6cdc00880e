# SPDX-License-Identifier: AGPL-3.0-or-later
"""``python -m spiraltorch --gpu-report``. Unlike ``check``, it takes a program's own path: PyTorch's tensors, streams and graphs."""

from __future__ import annotations

import functools
import importlib
import operator
import sys
import time
from collections.abc import Callable
from typing import Any

from .. import _engine
from .._accelerate.switch import accelerate
from .views import _device_of

torch: Any = importlib.import_module("torch")

# The function, dtype, rows, columns and k. They are few, because most need kernels of their own, which take seconds to compile.
_CASES = [
    ("topk", "float32", 1, 151936, 50),
    ("topk", "bfloat16", 64, 151936, 50),
    ("topk", "float32", 80, 32768, 2048),
    ("topk", "float32", 1024, 8192, 16),
    ("topk", "float32", 256, 131072, 512),
    ("kthvalue", "float32", 1, 2097152, 1048576),
    ("kthvalue", "float32", 1024, 8192, 4096),
    ("kthvalue", "float32", 65536, 9, 5),  # short rows have another kernel family
]
_SOFTWARE_CASES = [("topk", "float32", 2, 8192, 50), ("kthvalue", "float32", 2, 8192, 4096), ("kthvalue", "float32", 256, 9, 5)]


def _wrong_modes(call: Callable[[Any], Any], host: Any, wanted: list[Any]) -> str:
    """Return the ways of running a call in which it gives a wrong result, or ""."""

    def is_right(result: Any) -> bool:
        found = [each.cpu().view(len(host), -1) for each in result]
        for each in result:  # or the next call could pass by getting this memory and writing nothing
            each.copy_(torch.full(each.shape, -1, dtype=each.dtype))
        return all(map(torch.equal, found, wanted))

    source, x, graph = host.cuda(), torch.zeros_like(host).cuda(), torch.cuda.CUDAGraph()
    with torch.cuda.stream(torch.cuda.Stream()):
        outcomes = {"on a side stream": is_right(call(x.copy_(source)))}
    outcomes["eagerly"] = is_right(call(x))
    with torch.cuda.graph(graph):
        captured = call(x)
    graph.replay()
    outcomes["in a graph"] = is_right(captured)
    return ", ".join(mode for mode, outcome in outcomes.items() if not outcome)


def _seconds(run: Callable[[], object]) -> float:
    torch.cuda.synchronize()
    start = time.perf_counter()
    run()
    torch.cuda.synchronize()
    return time.perf_counter() - start


def _microseconds(call: Callable[[Any], Any], x: Any, repeats: int) -> list[str]:
    """Return the time of a call, eagerly and in a graph, which leaves the host out. It is the best of `repeats` runs of as many calls."""
    graph, run = torch.cuda.CUDAGraph(), lambda: [call(x)[0].shape for _ in range(repeats)]  # it keeps no result
    run()
    with torch.cuda.graph(graph):
        run()
    return [f"{min(_seconds(each) for _ in range(repeats)) / repeats * 1e6:.0f}" for each in (run, graph.replay)]


def _cells(name: str, dtype: str, rows: int, cols: int, k: int, repeats: int) -> list[str]:
    """Return the result of a case, and unless it is wrong, its times. The reference is a stable sort on the CPU."""
    host = torch.randn(rows, cols, generator=torch.Generator().manual_seed(k)).bfloat16().to(getattr(torch, dtype))  # with ties
    x, is_top, theirs = host.cuda(), name == "topk", operator.methodcaller(name, k)
    wanted = [each[:, :k] if is_top else each[:, k - 1 : k] for each in host.sort(dim=1, descending=is_top, stable=True)]
    ours = functools.partial(_engine.topk, k=k) if is_top else functools.partial(_engine.rank_window, lo=k - 1, hi=k)
    first_seconds = _seconds(lambda: ours(x))
    if modes := _wrong_modes(ours, host, wanted):
        return [f"WRONG {modes}"]
    with accelerate(gpu=True) as handle:
        modes = _wrong_modes(theirs, host, wanted)
        is_taken = [calls.passed_on for function, calls in handle.calls.items() if function.endswith("(GPU)")] == [0]
        if is_taken and modes:
            return [f"WRONG with the flag: {modes}"]
        with_flag = _microseconds(theirs, x, repeats) if is_taken else ["-", "-"]
    times = zip(_microseconds(ours, x, repeats), with_flag, _microseconds(theirs, x, repeats), strict=True)
    return ["right" if is_taken else "right, but the flag left it to PyTorch", f"{first_seconds:.1f}", *map(" / ".join, times)]


def _current_device() -> str:
    return _device_of(torch.empty(1, device="cuda"))


def obstacle() -> str:
    """Return why there can be no report on PyTorch's current GPU, or ""."""
    if torch is sys.modules["spiraltorch"] or not torch.cuda.is_available():  # --install-as-torch makes them one
        return "there is no PyTorch that finds a CUDA or ROCm GPU"

    device = _current_device()
    try:
        _engine._gpu_compiler(device)
    except (ValueError, _engine.Error) as error:
        listed = [each["reason"] for each in _engine._gpu_devices() if each["id"] == device and not each["available"]]
        reason = listed[0] if listed else getattr(error, "message", error)  # the error would also advise naming another device
        return f"PyTorch's GPU, {torch.cuda.get_device_name()}, cannot be used ({reason})"
    return ""


def main() -> int:
    """Print the report as Markdown, row by row, in case a later one crashes. There must be no `obstacle`. Returns the exit status."""
    device, failures = _current_device(), 0
    gpu = next(each for each in _engine._gpu_devices() if each["id"] == device)
    cases, repeats = (_SOFTWARE_CASES, 1) if gpu["software"] else (_CASES, 10)
    print(f"## GPU report: {torch.cuda.get_device_name()}\n")
    print(f"{device}, driver {gpu['driver']}, PyTorch {torch.__version__}, SpiralTorch {_engine.__version__}")
    print(f"Kernels are compiled by {_engine._gpu_compiler(device)}.")
    print("Microseconds per call are those of SpiralTorch / PyTorch with --accelerate-gpu / PyTorch alone.\n")
    print("| call | result | first call, s | eager, us | in a graph, us |\n|---|---|--:|--:|--:|", flush=True)
    for case in cases:
        try:
            _engine._gpu_state(device)  # says why a GPU was lost, where a call would only ask for a copy on the host
            cells = _cells(*case, repeats)
        except (MemoryError, RuntimeError, ValueError) as error:  # the other rows are still wanted
            cells = ["FAILED: " + " ".join(str(error).split())]
        failures += not cells[0].startswith("right")
        print("| {} of {}, {:,} x {:,}, k = {:,} |".format(*case), " | ".join(cells), "|", flush=True)
    print(f"\n{failures} of {len(cases)} results are wrong or missing." if failures else "\nAll results are right.")
    print('Nothing was sent anywhere. Please paste this into a "GPU report" issue.')
    return 1 if failures else 0
