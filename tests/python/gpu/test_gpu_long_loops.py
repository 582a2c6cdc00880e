# SPDX-License-Identifier: AGPL-3.0-or-later
"""Lavapipe ends long loops early. Default plans must answer all the same. Each test is a new process, which has seen no cut loop yet."""

import os
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.environ.get("ST_TEST_WGPU") != "llvmpipe", reason="needs lavapipe")]

SHORT_ROWS = """
import sys, numpy as np, spiraltorch as st
rising = np.arange(4096)
crowded = np.where(rising % 2047 == 0, 2**40 * (rising - 2000), 2**23 + rising)  # outliers put the rest into one bucket
x = np.array([rising, -rising, 0 * rising, rising % 2, crowded, crowded[::-1]], sys.argv[1])
tensor = st.tensor(x).to("wgpu")
assert st.explain(tensor, 4096).choice["wg"] == 4
for k in 1024, 4096:
    for call in st.topk, st.midk:
        assert call(tensor, k).indices.tolist() == call(x, k, device="cpu").indices.tolist()
"""

LONG_ROW = """
import os, numpy as np
os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # the plan depends on the number of cores
import spiraltorch as st
x = np.random.default_rng(0).standard_normal(1 << 22, dtype="f4")
assert np.array_equal(st.topk(x, 4096, device="wgpu").indices, st.topk(x, 4096, device="cpu").indices)
"""


def run(*arguments: str, **variables: str) -> None:
    environment = {**os.environ, "ST_WGPU_LIMITS": "", "ST_SELF_CHECK": "0", **variables}
    done = subprocess.run([sys.executable, "-c", *arguments], env=environment, capture_output=True, text=True, timeout=1800, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.usefixtures("device")
@pytest.mark.parametrize("dtype", ["float32", "int64"])
def test_a_tensor_needs_no_retry_with_four_lanes(dtype: str) -> None:
    run(SHORT_ROWS, dtype, LP_NATIVE_VECTOR_WIDTH="128")


@pytest.mark.usefixtures("device")
def test_the_retry_answers_for_a_long_row_of_an_array() -> None:
    run(LONG_ROW)
