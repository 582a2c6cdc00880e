# SPDX-License-Identifier: AGPL-3.0-or-later
"""A call runs on its tensor's device, also if that is not the current one. PyTorch for ROCm calls its devices cuda too."""

import os
import subprocess
import sys

import pytest
from cuda_without_gpu import DRIVERS

PROGRAM = """
import sys, torch
backend = sys.argv[1]
torch.version.hip = "6.4" if backend == "hip" else None
import spiraltorch as st

x = torch.arange(8192.0).to("cuda:1")
with st.accelerate(gpu=True):
    found = st.topk(x, 2).indices, x.topk(2).indices
print(st.explain(x, 2).device, torch.cuda.current_device(), *(f"{each.device} {each.tolist()}" for each in found))
"""


@pytest.mark.parametrize("backend", ["cuda", "hip"])
def test_a_second_device(torch, tmp_path, backend):
    settings = {"ST_SIMT_DEVICES": "2", "SPIRALTORCH_HOME": str(tmp_path), f"ST_{backend.upper()}_LIBRARY": str(DRIVERS["emulator"])}
    done = subprocess.run([sys.executable, "-c", PROGRAM, backend], env=os.environ | settings, capture_output=True, text=True, timeout=900)
    assert done.stdout == f"{backend}:1 0 cuda:1 [8191, 8190] cuda:1 [8191, 8190]\n", done.stderr


def test_a_garbage_size_cannot_exhaust_the_hosts_memory(torch):
    with pytest.raises(torch.OutOfMemoryError):
        torch.empty(2**28 + 1, dtype=torch.uint8, device="cuda")
