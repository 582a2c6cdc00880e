# SPDX-License-Identifier: AGPL-3.0-or-later
"""The data of a workload. It is the same in every run."""

from __future__ import annotations

import math
import zlib
from collections.abc import Callable

import torch

from gpu.workloads import Workload


def _logits(normal: torch.Tensor) -> torch.Tensor:
    """Imitate a language model that computes in bfloat16: frequent tokens come first, and 30 tokens stand out."""
    rows, cols = normal.shape
    logits = 2 * normal - 0.8 * torch.arange(1, cols + 1, device=normal.device).log()
    peaks = (cols ** torch.rand(rows, 30, device=normal.device)).long().clamp(max=cols - 1)
    return logits.scatter_add_(1, peaks, 14 * torch.rand(rows, 30, device=normal.device)).bfloat16()


# Each transforms normally distributed rows. Adding 0 turns -0 into +0, which some peers would rank apart.
GENERATORS: dict[str, Callable[[torch.Tensor], torch.Tensor]] = {
    "normal": lambda x: x,
    "logits": _logits,
    "rounded": lambda x: (2 * x).round() / 2 + 0.0,
    "ascending": lambda x: x.sort().values,
    "masked": lambda x: x.masked_fill(torch.rand_like(x) < 0.99, -math.inf),
    "softmax": lambda x: (2 * x).softmax(1),
    "descending": lambda x: x.sort(descending=True).values,
    "constant": lambda x: torch.full_like(x, 1.1),
    "low-bits": lambda x: 1 + 1e-6 * x,
    "sigmoid": lambda x: x.bfloat16().float().sigmoid(),
}


def make_inputs(workload: Workload, count: int, device: str) -> list[torch.Tensor]:
    """Return `count` different inputs, each of shape (rows, cols). A stack is the transpose of a contiguous tensor."""
    torch.manual_seed(zlib.crc32(f"{workload.rows} {workload.cols} {workload.data}".encode()))
    normal = torch.randn(count * workload.rows, workload.cols, device=device)
    inputs = GENERATORS[workload.data](normal).to(getattr(torch, workload.dtype)).split(workload.rows)
    return [x.T.contiguous().T if workload.layout == "stack" else x for x in inputs]


def make_lengths(workload: Workload, device: str) -> torch.Tensor | None:
    """Return the rows' int32 lengths, if they have any. Ragged rows use a quarter to all of their columns."""
    rows, cols = workload.rows, workload.cols
    if workload.layout == "causal":
        return torch.arange(cols - rows + 1, cols + 1, dtype=torch.int32).to(device)
    if workload.layout == "ragged":
        return torch.randint(cols // 4, cols + 1, (rows,), dtype=torch.int32, generator=torch.Generator().manual_seed(1)).to(device)
    return None


def beyond_lengths(lengths: torch.Tensor, cols: int) -> torch.Tensor:
    """Return a mask of the elements that do not belong to their rows."""
    return torch.arange(cols, device=lengths.device) >= lengths[:, None]
