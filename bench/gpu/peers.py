# SPDX-License-Identifier: AGPL-3.0-or-later
"""The settings of the optional peers. All are timed, because their own heuristics do not always pick their fastest kernel."""

from __future__ import annotations

import functools
import importlib
import os
from collections.abc import Iterator

import torch

from gpu.reference import Answer
from gpu.timing import Setting
from gpu.workloads import Workload


def _full_lengths(workload: Workload) -> torch.Tensor:
    return torch.full((workload.rows,), workload.cols, dtype=torch.int32, device="cuda")


def flashinfer(workload: Workload, lengths: torch.Tensor | None) -> Iterator[Setting]:
    """Longer rows are left out: only its multi-CTA kernel takes them, which spins until all blocks of a row are resident."""
    if workload.is_median or workload.cols > 1 << 21:
        return
    module, k = importlib.import_module("flashinfer"), workload.k
    ends = _full_lengths(workload) if lengths is None else lengths
    offsets = torch.zeros_like(ends)

    def setting(algorithm: str, **options: int) -> Setting:
        def call(x: torch.Tensor) -> Answer:
            os.environ.pop("FLASHINFER_TOPK_ALGO", None)
            if algorithm != "auto":
                os.environ["FLASHINFER_TOPK_ALGO"] = algorithm
            if not workload.is_sorted:
                return None, module.top_k_ragged_transform(x, offsets, ends, k, **options)
            values, indices = module.top_k(x, k, sorted=True, **options)
            return values, indices

        return Setting(" ".join([algorithm, *options]), call, is_deterministic=bool(options))

    for algorithm in ("auto", "filtered", "multi_cta"):
        yield from (setting(algorithm), setting(algorithm, deterministic=True))
    yield setting("filtered", tie_break=1)  # ties go to the lowest index, as in SpiralTorch
    if not workload.is_sorted:  # it uses these kernels only for unsorted results
        yield from (setting("cub"), setting("cub", tie_break=1))
        if k == 512 and workload.dtype == "float32":
            yield setting("sampled")


def _topk_v2(workload: Workload, lengths: torch.Tensor | None) -> Iterator[Setting]:
    module = importlib.import_module("sglang.kernels.ops.attention.dsv4.topk")
    ends = _full_lengths(workload) if lengths is None else lengths
    offsets, out, plan = torch.zeros_like(ends), ends.new_empty(workload.rows, workload.k), module.plan_topk_v2(ends)
    torch.cuda.synchronize()  # its kernel reads the plan before it waits for earlier kernels

    def paged(x: torch.Tensor, deterministic: bool) -> Answer:
        module.topk_transform_paged_v2(x, ends, None, out, 1, plan, deterministic=deterministic)
        return None, out

    def ragged(x: torch.Tensor, deterministic: bool) -> Answer:
        module.topk_transform_ragged_v2(x, ends, out_offsets=offsets, out_indices=out, deterministic=deterministic)
        return None, out

    for call in (ragged, paged) if workload.dtype == "float32" else (ragged,):
        yield Setting(f"topk_v2 {call.__name__}", functools.partial(call, deterministic=False), is_deterministic=False)
        yield Setting(f"topk_v2 {call.__name__} deterministic", functools.partial(call, deterministic=True))


def sglang(workload: Workload, lengths: torch.Tensor | None) -> Iterator[Setting]:
    """It has a kernel for sparse attention, one for routing, and a copy of DeepSelect."""
    k, is_sorted_bfloat16 = workload.k, workload.is_sorted and workload.dtype == "bfloat16"
    if not workload.is_sorted:
        yield from _topk_v2(workload, lengths)
    if 0 < k <= 32 and workload.cols <= 1024:
        yield Setting("gate_topk", functools.partial(importlib.import_module("sglang.kernels.ops.moe.gate_topk").gate_topk, k=k))
    if 0 < k <= 4096 and k % 8 == 0 and workload.cols % 64 == 0 and workload.cols < 1 << 23 and not is_sorted_bfloat16:
        topk = importlib.import_module("sglang.kernels.ops.attention.deep_select").topk
        options = {"sorted": True, "return_value": True} if workload.is_sorted else {"end": lengths, "idx_oob_fill_value": -1}
        yield Setting("DeepSelect", lambda x: topk(x, k, **options), is_deterministic=False)
