# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times calls on PyTorch's current stream, which must not be the default stream, since that cannot be captured."""

from __future__ import annotations

import math
import statistics
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import torch

from gpu.reference import Answer

Call = Callable[[torch.Tensor], Answer]
FLUSHED_BYTES = 256 << 20  # several times any GPU's L2 cache
MAX_CALLS = 16  # in a graph
TARGET_US = 1000  # of a graph, or of a run of eager calls
ROUNDS = 5


class Setting(NamedTuple):
    """One way to call a library. `call` queues its work on the current stream."""

    name: str
    call: Call
    is_deterministic: bool = True  # whether the library says that it selects the same elements in every run


def count_inputs(input_bytes: int) -> int:
    """Return how many inputs the calls must rotate through, so that none finds its input in the cache."""
    return min(MAX_CALLS, math.ceil(FLUSHED_BYTES / input_bytes))


def wall_us(run: Callable[[], object]) -> float:
    """Return the time from an idle GPU until it is idle again."""
    torch.cuda.synchronize()
    start = time.perf_counter()
    run()
    torch.cuda.synchronize()
    return (time.perf_counter() - start) * 1e6


class Captured:
    """A graph of several calls, which share the cost of its launch. The last one reads `inputs[0]`."""

    def __init__(self, call: Call, inputs: Sequence[torch.Tensor]) -> None:
        call(inputs[0])  # compiles
        self.call, self.first_us = call, wall_us(lambda: call(inputs[0]))
        count = min(MAX_CALLS, math.ceil(TARGET_US / self.first_us))
        self.inputs = [inputs[i % len(inputs)] for i in reversed(range(count))]
        self.graph = torch.cuda.CUDAGraph()
        self.graph.capture_begin(capture_error_mode="relaxed")
        try:
            for x in self.inputs:
                self._answer = call(x)
        finally:
            self.graph.capture_end()

    def answer(self) -> Answer:
        """Return what the graph writes for `inputs[0]`, over outputs that hold no earlier answer."""
        for output in self._answer:
            if output is not None:
                output.fill_(-7)
        self.graph.replay()
        return self._answer

    def run_eagerly(self) -> None:
        for x in self.inputs:
            self.call(x)


class Clock:
    """Its methods return the median microseconds of one call of each graph. The graphs take turns."""

    def __init__(self) -> None:
        self.filler = torch.ones(FLUSHED_BYTES // 4, device="cuda")
        self.start, self.end = (torch.cuda.Event(enable_timing=True) for _ in range(2))

    def _replay_us(self, captured: Captured) -> float:
        self.filler.sum()  # flushes the cache, and keeps the GPU busy until the host has queued the rest
        self.start.record()
        captured.graph.replay()
        self.end.record()
        self.end.synchronize()
        return float(self.start.elapsed_time(self.end)) * 1000

    def kernel_us(self, graphs: Sequence[Captured]) -> list[float]:
        """The GPU's time, with cold caches."""
        return _medians(graphs, self._replay_us)

    def eager_us(self, graphs: Sequence[Captured]) -> list[float]:
        """The wall time of calls from Python that do not wait for each other, which is the host's time if that is the longer one."""
        return _medians(graphs, lambda captured: wall_us(captured.run_eagerly))


def _medians(graphs: Sequence[Captured], measure: Callable[[Captured], float]) -> list[float]:
    times: list[list[float]] = [[] for _ in graphs]
    for turn in range(ROUNDS):
        for captured, found in zip(graphs, times, strict=True):
            if turn == 0 or captured.first_us < 50 * TARGET_US:  # so slow a call varies little
                found.append(measure(captured) / len(captured.inputs))
    return [statistics.median(found) for found in times]
