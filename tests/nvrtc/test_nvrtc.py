# SPDX-License-Identifier: AGPL-3.0-or-later
"""Kernels for CUDA through NVIDIA's own compiler: they keep to their registers, and the filter passes elements by quickly."""
import subprocess

import pytest

import compile_kernels
from project_paths import BUILD, ROOT

TEXTS = BUILD / "tests/nvrtc/kernel_texts"
MOST_INSTRUCTIONS = 13  # for an element that the sweep of a long row passes over


@pytest.fixture(scope="module")
def texts(tmp_path_factory):
    folder = tmp_path_factory.mktemp("texts")
    subprocess.run([TEXTS, folder, "300", "1"], check=True)
    return sorted(folder.iterdir())


def test_short_rows(compiler, texts):
    text = next(path for path in texts if "team_row" in path.stem).read_text(encoding="utf-8")
    kernel = compiler.compile(text, "sm_90")
    assert kernel.spilled == 0 and kernel.registers <= compile_kernels.MOST_REGISTERS, kernel.log


def test_the_filter_of_long_16_bit_rows(compiler, texts):
    sources = (path.read_text(encoding="utf-8") for path in texts if path.stem.endswith("filter-16"))
    kernel = compiler.compile(next(text for text in sources if "UNROLL = 16u" in text and "RESIDENT_THREADS = 1024u" in text), "sm_80")
    assert kernel.registers <= compile_kernels.MOST_REGISTERS and kernel.spilled <= 96, kernel.log
    if compiler.disassembler:
        assert compile_kernels.instructions_of(compiler, kernel, 16) <= 9


def test_a_composed_kernel(compiler, texts):
    path = next(path for path in texts if path.stem.endswith("-32"))
    assert compiler.compile(path.read_text(encoding="utf-8"), "sm_90").cubin.startswith(b"\x7fELF")


@pytest.fixture(scope="module")
def kinds(tmp_path_factory):
    folder = tmp_path_factory.mktemp("kinds")
    subprocess.run([TEXTS, folder, "kinds"], check=True)
    return sorted(folder.iterdir())


def test_one_kernel_of_each_kind_compiles(compiler, kinds):
    assert len(kinds) > 20
    for path in kinds:
        assert compiler.compile(path.read_text(encoding="utf-8"), "sm_90").cubin.startswith(b"\x7fELF"), path.name


@pytest.mark.parametrize("architecture", ["sm_80", "sm_90"])
def test_the_filter_of_a_full_device(compiler, kinds, architecture):
    path = next(path for path in kinds if path.stem.endswith("filter-32"))
    kernel = compiler.compile(path.read_text(encoding="utf-8"), architecture)
    assert kernel.registers <= compile_kernels.MOST_REGISTERS and kernel.spilled <= 320, kernel.log  # stored and loaded
    if compiler.disassembler:
        assert compile_kernels.instructions_of(compiler, kernel, 32) <= MOST_INSTRUCTIONS


@pytest.mark.parametrize("name", ["network", "sort_count", "sort_scan", "sort_scatter", "wide_digits", "wide_windows", "wide_collect",
                                  "interpolate", "held_row", "held_ranks", "team_row", "reduction", "strided_copy", "bisection"])
def test_medians_and_sorts_do_not_spill(compiler, kinds, name):
    paths = [path for path in kinds if path.stem.split("-")[1] == name]
    assert {compiler.compile(path.read_text(encoding="utf-8"), "sm_90").spilled for path in paths} == {0}


def test_pascal(older_compiler, texts):
    """The compiler takes __grid_constant__ from Volta on."""
    path = next(path for path in texts if "team_row" in path.stem)
    assert older_compiler.compile(path.read_text(encoding="utf-8"), "sm_61").registers <= compile_kernels.MOST_REGISTERS


def test_only_new_compilers_get_warp_reductions(compiler, older_compiler):
    """NVRTC 13.0 gives a conditional REDUX the wrong predicate."""
    if compiler.disassembler is None:
        pytest.skip("nvdisasm is missing")
    text = "#define ST_LANES 32u\n" + (ROOT / "kernels/simt/wgsl.h").read_text(encoding="utf-8")
    text += 'extern "C" __global__ void least(unsigned *x) { x[threadIdx.x] = wgsl::subgroupMin(x[threadIdx.x]); }'
    assert ["REDUX.MIN" in compiler.listing(each.compile(text, "sm_90")) for each in (compiler, older_compiler)] == [True, False]


def test_what_does_not_compile_is_said(compiler):
    with pytest.raises(ValueError, match="error"):
        compiler.compile("extern \"C\" __global__ void st_main() { nothing(); }", "sm_90")
