# SPDX-License-Identifier: AGPL-3.0-or-later
"""One top-k out of all GPUs of a machine: checked against one GPU's, and what gathering and merging take beside one GPU's share.

    torchrun --standalone --nproc-per-node gpu tests/gpu/gathering.py

Needs PyTorch for CUDA or ROCm, and the package installed. They are to take at most half.
"""
import os

import torch
import torch.distributed as dist
from peers import time_ns

import spiraltorch as st

ROWS, COLS, K = 64, 131072, 64


def main():
    torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
    dist.init_process_group("nccl")
    count, rank = dist.get_world_size(), dist.get_rank()
    whole = torch.randn(ROWS, COLS, generator=torch.Generator().manual_seed(1)).cuda()
    share = COLS // count
    mine = whole[:, rank * share:(rank + 1) * share].contiguous()
    found = st.topk(mine, K)
    gathered = [each.new_empty((count, ROWS, K)) for each in found]

    def gather_and_merge():
        for to, each in zip(gathered, found, strict=True):
            dist.all_gather_into_tensor(to, each)
        return st.merge(zip(*gathered, strict=True), K, offsets=range(0, count * share, share))

    assert all(map(torch.equal, gather_and_merge(), st.topk(whole[:, :count * share], K)))
    alone, together = time_ns(torch, lambda: st.topk(mine, K)), time_ns(torch, gather_and_merge)
    if rank == 0:
        print(f"{count} GPUs: a share takes {alone / 1e3:.1f} us; gathering and merging {together / alone:.2f} of that")
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
