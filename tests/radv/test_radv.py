# SPDX-License-Identifier: AGPL-3.0-or-later
"""The WebGPU kernels under a real GPU compiler: RADV's, for a GCN and an RDNA chip."""

import os
import pathlib

import compile_amd
import pytest
from gpu_kernels import declared_kernels
from project_paths import BUILD

pytestmark = pytest.mark.skipif(
    compile_amd.RADV is None or os.environ.get("ST_TEST_WGPU") != "llvmpipe", reason="needs RADV and lavapipe (Debian: mesa-vulkan-drivers)"
)

# An array that is too large for registers, and is indexed by data.
SPILLING = """
@group(0) @binding(0) var<storage, read_write> words: array<u32>;
@compute @workgroup_size(64) fn main(@builtin(local_invocation_index) thread: u32) {
    var counts: array<u32, 1024>;
    for (var i = thread; i < words[0]; i += 64u) { counts[words[i] % 1024u] += 1u; }
    words[thread] = counts[words[thread] % 1024u];
}
"""


def test_no_kernel_spills(tmp_path: pathlib.Path) -> None:
    kernels = compile_amd.write_kernels(BUILD, tmp_path)
    assert {name for name, is_handwritten in declared_kernels().items() if not is_handwritten} <= set(kernels)
    kernels["spilling"] = tmp_path / "spilling.wgsl"
    kernels["spilling"].write_text(SPILLING, encoding="utf-8")
    shaders = compile_amd.to_spirv(BUILD, list(kernels.values()))
    for chip in compile_amd.CHIPS:
        results = dict(zip(kernels, compile_amd.compile_for(chip, shaders), strict=True))
        assert [name for name, statistics in results.items() if compile_amd.spills(statistics)] == ["spilling"], chip
        for name, statistics in results.items():  # attention keeps two tiles in registers, and bisection 128 keys
            assert 0 < statistics["VGPRs"] <= (168 if name.startswith(("attention", "bisection")) else 128), (chip, name)
