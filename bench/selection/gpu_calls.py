# SPDX-License-Identifier: AGPL-3.0-or-later
"""Host CPU time and launches of calls on CUDA tensors, beside PyTorch's, on a driver that runs nothing and counts its calls.

usage: python tests/support/cuda_without_gpu.py counting bench/selection/gpu_calls.py

It needs PyTorch for CUDA 13, and the targets runtime_shim and counting_driver. A real driver adds microseconds to each launch.
"""

import contextlib
import functools
import time
import timeit
from collections.abc import Callable

import torch
from cuda_without_gpu import counts_of

import spiraltorch as st
import spiraltorch.torch

Call = Callable[[], object]
ROUNDS, CALLS = 15, 200


def cases() -> list[tuple[str, Call, Call]]:
    """Return the name of each case, our call and PyTorch's."""
    row, short, cube = (torch.empty(shape, device="cuda") for shape in [(1, 131072), (16, 256), (4096, 1000, 3)])
    values, indices = torch.topk(row, 50)
    narrow, lengths = torch.empty_like(indices, dtype=torch.int32), torch.empty(1, dtype=torch.int32, device="cuda")
    select = torch.ops.spiraltorch.select

    def top_50() -> object:
        return torch.topk(row, 50)

    return [
        ("top 50 of 1 x 131,072", lambda: st.topk(row, 50), top_50),
        ("with `out=`", lambda: st.topk(row, 50, out=(values, indices)), lambda: torch.topk(row, 50, out=(values, indices))),
        ("int32 indices alone", lambda: st.topk(row, 50, out=(None, narrow)), top_50),
        ("with int32 `lengths`", lambda: st.topk(row, 50, lengths=lengths), top_50),
        ("through `torch.ops`", lambda: select(row, 0, 50, 1, True, True, "greatest", None), top_50),
        ("median of 1 x 131,072", lambda: st.median(row, 1), lambda: torch.median(row, 1)),
        ("0.9 quantile of 1 x 131,072", lambda: st.quantile(row, 0.9, 1), lambda: torch.quantile(row, 0.9, 1)),
        ("top 8 of 16 x 256", lambda: st.topk(short, 8), lambda: torch.topk(short, 8)),
        ("top 5 of 4,096 x 1,000 x 3, axis 1", lambda: st.topk(cube, 5, 1), lambda: torch.topk(cube, 5, 1)),
    ]


def unchanged_calls() -> list[tuple[str, Call]]:
    """Return the name of each call of PyTorch that is measured with and without accelerate(gpu=True)."""
    row, short = torch.empty(1, 131072, device="cuda"), torch.empty(16, 256, device="cuda")
    return [
        ("`--accelerate-gpu`: `topk` of 1 x 131,072", lambda: torch.topk(row, 50)),
        ("its `kthvalue`", lambda: torch.kthvalue(row, 50)),
        ("its `median`, with an index", lambda: torch.median(row, 1)),
        ("its `quantile`", lambda: torch.quantile(row, 0.9, 1)),
        ("`topk` of 16 x 256, passed on", lambda: torch.topk(short, 8)),
        ("its `kthvalue`, passed on", lambda: torch.kthvalue(short, 8)),
        ("its whole `median`, passed on", lambda: torch.median(short)),
        ("its `quantile`, passed on", lambda: torch.quantile(short, 0.9, 1)),
    ]


def launches(call: Call) -> int:
    counts = counts_of(call)
    return sum(counts[name] for name in ("cuLaunchKernel", "torch_launch", "torch_memset"))


def measure(call: Call, is_accelerated: bool = False) -> tuple[float, int]:
    """Return the microseconds and launches of a repeated call."""
    with st.accelerate(gpu=True) if is_accelerated else contextlib.nullcontext():
        count = launches(call)
        return timeit.timeit(call, timer=time.thread_time, number=CALLS) / CALLS * 1e6, count


def main() -> None:
    every = [(name, functools.partial(measure, ours), theirs) for name, ours, theirs in cases()]
    every += [(name, functools.partial(measure, call, True), call) for name, call in unchanged_calls()]
    print(f"SpiralTorch {st.__version__}, PyTorch {torch.__version__}\n")
    print("| call | host µs | PyTorch | launches | PyTorch |\n|---|--:|--:|--:|--:|")
    for name, measure_ours, theirs in every:
        rounds = [(measure_ours(), measure(theirs)) for _ in range(ROUNDS)]
        (our_time, our_count), (their_time, their_count) = map(min, zip(*rounds, strict=True))
        print(f"| {name} | {our_time:.1f} | {their_time:.1f} | {our_count} | {their_count} |")


if __name__ == "__main__":
    main()
