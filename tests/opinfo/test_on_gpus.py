# SPDX-License-Identifier: AGPL-3.0-or-later
"""The tensor operators on the GPU that ST_TEST_DEVICE names: none is wrong, and those in passing_on_gpus.txt need no fallback."""
import importlib.util
import os
import subprocess
import sys

import pytest

pytest.importorskip("numpy")
import run  # noqa: E402

WHOLE_COUNT = 515
# One or two operators for each kind of kernel and view, and one that falls back.
SAMPLE = """
    add amax argmax cat cumsum diagonal expand flip gather index_put linalg.inv matmul pow scatter_add sum tanh unfold where
    nn.functional.batch_norm nn.functional.conv2d nn.functional.cross_entropy nn.functional.layer_norm softmax
""".split()


def check(*arguments):
    device = os.environ.get("ST_TEST_DEVICE") or pytest.skip("ST_TEST_DEVICE names no GPU")
    for package in ("spiraltorch", "torch", "expecttest"):
        if importlib.util.find_spec(package) is None:
            pytest.skip(f"{package} is not installed; tools/get_python_peers.sh creates the reference environment")
    done = subprocess.run([sys.executable, run.__file__, "--device", device, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_sample_of_operators():
    check("--dtypes", "float32", *SAMPLE)


def test_every_operator():
    check()


def test_the_manual_lists_the_fallbacks():
    assert run.GPU_PAGE.read_text(encoding="utf-8") == run.updated_gpu_page(), "run tests/opinfo/run.py --update --device wgpu"


def test_the_list_for_gpus_only_grows():
    assert len(run.passing(run.PASSING_ON_GPUS)) == WHOLE_COUNT, "restore what was removed, or raise the count"
