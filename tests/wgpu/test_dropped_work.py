# SPDX-License-Identifier: AGPL-3.0-or-later
"""Whole calls on a driver that drops work or runs out of memory. A lost device stays lost, so each run is a new process."""

import os
import pathlib
import subprocess
import sys
import textwrap

import pytest
from mock_drivers import LOSING, losing, needs_mock_drivers

pytestmark = needs_mock_drivers

PRELUDE = f"""
import ctypes, sys, numpy as np, spiraltorch as st
class Losing(ctypes.Structure):  # losing_driver.h
    _fields_ = [(name, ctypes.c_int64) for name in ("drop", "reset", "tells_polls", "stalls", "max_bytes", "bytes")]
driver = Losing.in_dll(ctypes.CDLL({str(LOSING)!r}), "st_test_losing")
"""

# The run before the drop leaves another answer in the pooled buffers.
DROP = """
first, second = np.random.default_rng(0).normal(size=(2, 64, 16)).astype("f4")
run(first, "wgpu:0")
driver.drop = int(sys.argv[1])
try:
    np.testing.assert_allclose(run(second, "wgpu:0"), run(second, "cpu"), atol=1e-4)
    print("right" if driver.drop == 0 else "intact")
except st.Error as error:
    assert "dropped work" in str(error), error
    print("raised")
"""

CALLS = {
    "topk": "def run(x, device): return st.topk(x, 3, device=device).values",
    "fft": "def run(x, device): return st.fft.fft(x, device=device)",
    "search": "def run(x, device): return st.nearest(x[:8] + 0.5, x, 3, device=device).indices",
    "training": """
        def run(x, device):
            weights = st.tensor(x[:16], device=device, requires_grad=True)
            (st.tensor(x, device=device) @ weights).square().mean().backward()
            st.optim.SGD([weights], lr=0.1).step()
            return weights.detach().cpu().numpy()
    """,
}


def python(folder: pathlib.Path, code: str, *arguments: str) -> str:
    command = [sys.executable, "-c", PRELUDE + code, *arguments]
    done = subprocess.run(command, env={**os.environ, **losing(folder)}, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.parametrize("call", CALLS)
def test_each_command_buffer_is_dropped_in_turn(tmp_path, call):
    outcomes = []
    while "intact" not in outcomes:
        outcomes.append(python(tmp_path, textwrap.dedent(CALLS[call]) + DROP, str(len(outcomes) + 1)))
    assert outcomes.count("raised") >= 3, outcomes  # the uploads, a pass and the copies


def test_a_full_gpu_keeps_its_tensors(tmp_path):
    code = """
        weights, batch = st.tensor([1.0, 2.0, 3.0], device="wgpu:0"), st.ones(2 << 20)
        assert (weights + 1).tolist() == [2, 3, 4]
        driver.max_bytes, batches = driver.bytes, []
        for make in (lambda: batch.to("wgpu:0"), lambda: st.empty(2 << 20, device="wgpu:0")):  # the second needs no staging
            try:
                while True:
                    batches.append(make())
            except MemoryError:
                assert len(batches) > 2 and (weights + 1).tolist() == [2, 3, 4]
        batches.clear()  # they are cached now: the next tensor reuses one, and its upload needs the memory of another
        print((batch * 2).to("wgpu:0")[-1].item(), (weights + 1).tolist())
    """
    assert python(tmp_path, textwrap.dedent(code)) == "2.0 [2.0, 3.0, 4.0]"
