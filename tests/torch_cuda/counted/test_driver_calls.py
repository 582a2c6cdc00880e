# SPDX-License-Identifier: AGPL-3.0-or-later
"""What a call on a PyTorch CUDA tensor asks of the driver."""

import os
import subprocess
import sys

import pytest
from cuda_without_gpu import counts_of, waits

import spiraltorch as st


def test_a_long_row_takes_fewer_launches_than_in_pytorch(torch):
    x = torch.empty(1, 131072, device="cuda")
    ours, theirs = counts_of(lambda: st.topk(x, 50)), counts_of(lambda: torch.topk(x, 50))
    assert 1 <= ours["cuLaunchKernel"] <= 2 < theirs["torch_launch"]
    assert ours["torch_launch"] == ours["cuMemAlloc_v2"] == waits(ours) == 0


def test_the_driver_is_not_asked_about_a_tensors_memory(torch):
    """It describes expandable segments, and cudaMallocAsync in a capture, as if they were not the device's."""
    x = torch.empty(1, 131072, device="cuda")
    for call in (lambda: st.topk(x, 50), lambda: st.median(x, 1), lambda: st.merge([st.topk(x, 2), st.topk(x, 1)], 2)):
        assert counts_of(call)["cuPointerGetAttributes"] == 0


def test_waits_and_transfers_are_counted(torch):
    x = torch.empty(1000, device="cuda")
    counts = counts_of(x.cpu)
    assert waits(counts) == 1 and counts["bytes_downloaded"] == 4000


@pytest.mark.parametrize("outer", [2, 4096])
def test_launches_do_not_grow_with_the_outer_axes(torch, outer):
    x = torch.empty(outer, 1000, 3, device="cuda")
    for call in (lambda: st.topk(x, 5, 1), lambda: st.median(x, 1)):
        counts = counts_of(call)
        assert 2 <= counts["cuLaunchKernel"] <= 5 and counts["torch_launch"] == 0


class OfNumba:
    def __init__(self, tensor):
        self.tensor, self.__cuda_array_interface__ = tensor, tensor.__cuda_array_interface__


@pytest.mark.parametrize("library", [lambda tensor: tensor, OfNumba], ids=["torch", "numba"])
def test_a_repeated_call_neither_allocates_nor_waits(torch, library):
    x, lengths = library(torch.empty(8, 5000, 3, device="cuda")), library(torch.empty(8, 3, dtype=torch.int64, device="cuda"))
    indices = library(torch.empty(8, 5, 3, dtype=torch.int32, device="cuda"))
    calls = [lambda: st.topk(x, 5, 1, lengths=lengths), lambda: st.midk(x, 5, 1, out=(None, indices)), lambda: st.quantile(x, [0.1, 0.9]),
             lambda: torch.from_dlpack(st.median(x, 1)), lambda: st.merge([st.topk(x, 2), st.topk(x, 1)], 2)]
    for call in calls:
        counts = counts_of(call)
        assert counts["cuLaunchKernel"] > 0 and counts["cuMemAlloc_v2"] == counts["cuMemFree_v2"] == waits(counts) == 0


def test_a_call_loads_no_vulkan_driver(torch):
    program = """import torch, spiraltorch as st
st.topk(torch.empty(4, 1000, device="cuda"), 5)
print(*{line.split()[-1] for line in open("/proc/self/maps") if "vulkan" in line or "wgpu_native" in line})"""
    variables = {name: value for name, value in os.environ.items() if name != "ST_WGPU_LIBRARY"}
    assert subprocess.check_output([sys.executable, "-c", program], env=variables, text=True).strip() == ""
