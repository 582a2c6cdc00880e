# SPDX-License-Identifier: AGPL-3.0-or-later
"""The libraries that are timed. To add one, write a function that yields its settings for a workload, and list it in OPTIONAL."""

from __future__ import annotations

import functools
import importlib
import importlib.util
import math
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

import torch

import spiraltorch as st
from gpu import peers
from gpu.inputs import beyond_lengths
from gpu.reference import Answer
from gpu.result_files import OURS, PYTORCH, READ
from gpu.timing import Setting
from gpu.workloads import Workload

Lengths = torch.Tensor | None


def _int32_indices(workload: Workload) -> torch.Tensor:
    return torch.empty(workload.rows, workload.k, dtype=torch.int32, device="cuda")


def ours(workload: Workload, lengths: Lengths) -> Iterator[Setting]:
    if workload.is_median:
        yield Setting("median", lambda x: (st.median(x, 1, method="lower"), None))
    elif workload.is_sorted:
        yield Setting("topk", lambda x: st.topk(x, workload.k))
    else:
        out = None, _int32_indices(workload)
        yield Setting("topk", lambda x: st.topk(x, workload.k, sorted=False, lengths=lengths, out=out))


def _pytorch(workload: Workload, lengths: Lengths) -> Iterator[Setting]:
    k = workload.k
    if workload.is_median:
        yield Setting("median", lambda x: (x.median() if workload.rows == 1 else x.median(1).values, None))
        yield Setting("sort", lambda x: (x.sort().values[:, (workload.cols - 1) // 2], None))
    elif lengths is None:
        yield Setting("topk", lambda x: x.topk(k, sorted=workload.is_sorted))
    else:
        mask = beyond_lengths(lengths, workload.cols)  # torch.topk takes no lengths
        yield Setting("topk", lambda x: x.masked_fill(mask, -math.inf).topk(k, sorted=False))

    def by_sorting(x: torch.Tensor) -> Answer:
        values, indices = x.sort(descending=True)
        return values[:, :k], indices[:, :k]

    if k == 1:
        yield Setting("max", lambda x: x.max(1, keepdim=True))
    elif k > 1 and workload.is_sorted and workload.rows * workload.cols <= 1 << 24:  # larger sorts are far slower than torch.topk
        yield Setting("sort", by_sorting)


def _pure_read(workload: Workload, lengths: Lengths) -> Iterator[Setting]:
    if lengths is None:
        read, sink = importlib.import_module("gpu.pure_read").read, torch.empty(1, dtype=torch.int32, device="cuda")
        for block in (2048, 8192):
            yield Setting(f"blocks of {block}", functools.partial(read, sink=sink, block=block))


class Library(NamedTuple):
    name: str
    module: str
    settings: Callable[[Workload, Lengths], Iterator[Setting]]

    def version(self) -> str:
        return str(importlib.import_module(self.module).__version__)


REQUIRED = [Library(OURS, "spiraltorch", ours), Library(PYTORCH, "torch", _pytorch)]
OPTIONAL = [Library(READ, "triton", _pure_read), Library("FlashInfer", "flashinfer", peers.flashinfer),
            Library("SGLang", "sglang", peers.sglang)]


def installed_libraries(without: Collection[str]) -> list[Library]:
    return REQUIRED + [library for library in OPTIONAL if library.name not in without and importlib.util.find_spec(library.module)]
