# SPDX-License-Identifier: AGPL-3.0-or-later
"""Rules and tuning results choose the tiles of products, also for tensors that are already on the GPU."""

import os
import subprocess
import sys

# A new process has compiled no kernels, so a new tile shows in their count.
SCRIPT = """
import os, sys
import spiraltorch as st

device = sys.argv[1]
a, b = st.randn(9, 12).to(device), st.randn(12, 10).to(device)
expected, seen = (a @ b).tolist(), {st.plan(9, 10, 12, kind="matmul", device=device).kernel}

def multiply(source):
    plan, before = st.plan(9, 10, 12, kind="matmul", device=device), st.accelerator.counts()
    assert plan.source == source and (a @ b).tolist() == expected
    assert (st.accelerator.counts() - before).kernels == (plan.kernel not in seen)
    seen.add(plan.kernel)
    return plan

os.environ["SPIRAL_HEUR_K"] = "wg: sel(matmul, 256, keep)"
st.reload()
assert multiply("dsl").choice["wg"] == 256 and len(seen) == 2
del os.environ["SPIRAL_HEUR_K"]
st.reload()
if device.startswith("wgpu"):  # the emulators are too slow to tune
    found = st.tune([(9, 10)], [12], kinds=["matmul"], device=device, install=True)
    assert (found.cells, found.wrong) == (1, 0)
    plan = st.plan(9, 10, 12, kind="matmul", device=device)
    assert plan.kernel == found.gains[0].kernel_after
    multiply("table")
"""


def test_products_follow_new_rules_and_tables(device, tmp_path):
    environment = {**os.environ, "SPIRALTORCH_HOME": str(tmp_path / "home")}
    environment["PYTHONPATH"] = os.pathsep.join(os.path.abspath(path) for path in sys.path)
    command = [sys.executable, "-c", SCRIPT, device]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stderr
