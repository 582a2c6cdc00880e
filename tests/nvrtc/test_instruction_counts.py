# SPDX-License-Identifier: AGPL-3.0-or-later
"""The instruction counter of bench/gpu/instructions, and upper bounds for the counts of our kernels."""

import csv
import ctypes
import os
import shutil
import struct
import subprocess
import sys

import pytest

import cuda_without_gpu
from project_paths import ROOT

sys.path.insert(0, str(ROOT / "bench"))

from gpu.instructions import executor

pytestmark = pytest.mark.skipif(shutil.which("g++") is None, reason="g++ is missing")

# For each workload, the most instructions per element, and the most on the integer pipe. A name may end in a kind of data.
BOUNDS = {
    "medians/32768x1024/k0/float32": (45, 20),
    "medians/16384x4096/k0/float32": (40, 20),
    "routing/131072x256/k8/float32": (36, 24),
    "routing/131072x256/k8/float32/sigmoid": (36, 24),
    "routing/131072x128/k8/bfloat16": (32, 20),
    "prefill/4096x4096/k2048/float32": (42, 20),
    "prefill/4096x16384/k2048/float32": (36, 18),
}

# Each thread stores its number, doubled if that is odd. The comments count the instructions that one warp issues.
DOUBLE_IF_ODD = """
    S2R R0, SR_TID.X
    LDC.64 R2, c[0x0][0x210]
    IMAD.WIDE.U32 R2, R0, 0x4, R2
    LOP3.LUT P0, RZ, R0, 0x1, RZ, 0xc0, !PT   # integer pipe
    BSSY B0, `(.joined)
    @!P0 BRA `(.joined)                       # 6 so far
    STL [R1], R0                              # spill; only the odd lanes run these three
    LDL R4, [R1]                              # spill
    IADD3 R0, R0, R4, RZ                      # integer pipe
.joined:
    BSYNC B0                                  # twice, once for each side of the branch
    STG.E desc[UR4][R2.64], R0
    EXIT                                      # 13 in all
"""


def execute(code, words):
    """Run one workgroup with a thread for each word. The code gets the addresses and semicolons of a listing."""
    lines = [line.partition("#")[0].strip() for line in code.strip().splitlines()]
    listing = "\n".join(line if line.endswith(":") else f"/*0000*/ {line} ;" for line in lines)
    buffer = executor.Buffer(ctypes.addressof(words), ctypes.sizeof(words))
    return executor.execute(listing, struct.pack("<Q", buffer.address), [buffer], (1, 1), len(words), 1)


def test_two_warps_counted_by_hand():
    words = (ctypes.c_uint32 * 64)()
    assert execute(DOUBLE_IF_ODD, words) == executor.Counts(instructions=2 * 13, integer_pipe=2 * 2, spill_accesses=2 * 2)
    assert list(words) == [thread << thread % 2 for thread in range(64)]


@pytest.mark.parametrize(("right", "wrong", "message"), [
    ("IADD3", "IDP", "unknown opcode IDP"),
    ("IADD3", "IADD3.SAT", "unknown modifier .SAT of IADD3"),
    ("SR_TID.X", "SR_CLOCKLO", "unknown special register SR_CLOCKLO"),
    ("R0, 0x4, R2", "R0, 0x8, R2", "outside the buffers, in: STG"),
])
def test_code_that_cannot_be_executed_is_an_error(right, wrong, message):
    with pytest.raises(executor.ExecutionError, match=message):
        execute(DOUBLE_IF_ODD.replace(right, wrong), (ctypes.c_uint32 * 32)())


@pytest.fixture(scope="module")
def counts(compiler):
    """The counter's line for each name of BOUNDS. One process counts them all, and fails unless every result is exact."""
    if compiler.disassembler is None:
        pytest.skip("nvdisasm is missing")
    if reason := cuda_without_gpu.obstacle("counting"):
        pytest.skip(reason)

    command = [sys.executable, ROOT / "bench/gpu/instructions/run.py", *BOUNDS]
    done = subprocess.run(command, env=os.environ | cuda_without_gpu.environment("counting"), capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
    return dict(zip(BOUNDS, csv.DictReader(done.stdout.splitlines()), strict=True))


@pytest.mark.parametrize("name", BOUNDS)
def test_kernels_keep_their_bounds(counts, name):
    instructions, integer_pipe = BOUNDS[name]
    assert 0 < float(counts[name]["instructions"]) <= instructions
    assert 0 < float(counts[name]["integer_pipe"]) <= integer_pipe
