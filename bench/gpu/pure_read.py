# SPDX-License-Identifier: AGPL-3.0-or-later
"""A kernel that only reads its input: the least that an exact selection must do. It is written in Triton, which comes with PyTorch."""

import torch
import triton
import triton.language as tl


@triton.jit  # type: ignore[untyped-decorator]
def _read_block(words: tl.tensor, count: int, sink: tl.tensor, block: tl.constexpr) -> None:
    positions = tl.program_id(0).to(tl.int64) * block + tl.arange(0, block)
    largest = tl.max(tl.load(words + positions, mask=positions < count, other=0))
    tl.store(sink, largest, mask=largest == 0x7FC12345)  # no input has this NaN, but the compiler must keep the loads


def read(x: torch.Tensor, sink: torch.Tensor, block: int) -> tuple[None, None]:
    """Read the memory of a dense tensor, in blocks of `block` 32-bit words. `sink` is an int32 tensor, which is not written."""
    words = x.as_strided((x.numel(),), (1,)).view(torch.int32)
    _read_block[(triton.cdiv(len(words), block),)](words, len(words), sink, block=block, num_warps=block // 512)
    return None, None
