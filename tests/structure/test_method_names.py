# SPDX-License-Identifier: AGPL-3.0-or-later
"""Only the folder of the GPU's selection methods knows one by name, so a new method changes no other source."""

import re

import pytest
from gpu_kernels import declared_kernels
from project_paths import ROOT

METHODS = ROOT / "src/backends/gpu_plan/methods"
TEXT = "".join(path.read_text(encoding="utf-8") for path in METHODS.glob("*.[ch]"))
NAMES = re.findall(r'st_gpu_method \w+ = \{\s*\.name = "(\w+)"', TEXT)
# The CPU and the rule language have these words too.
SHARED_WORDS = {"bitonic", "radix", "filter", "heap", "kway", "network", "warp_heap", "warp_bitonic"}
WORDS = {*NAMES, *(name for name in declared_kernels() if f'.name = "{name}"' in TEXT)} - SHARED_WORDS
# A header or a symbol of the folder, or a string that ends in a name.
NAMING = re.compile(rf'"gpu_plan/methods/|\bst_gpu_\w+_(?:method|kernel)\b|\bST_GPU_FILTER_|["/](?:{"|".join(WORDS)})(?:_2pass)?"')
# In code that runs selections on GPUs, a family or a strategy names a method too. FFTs and products have their own.
FAMILY = re.compile(r"\bST_MKD?_(?!AUTO|PORTABLE)[A-Z]")
RUNS_SELECTIONS = re.compile(r"src/(backends/(gpu|gpu_plan|simt|wgpu)|ml/primitives/gpu)/|engine/gpu_|cli/check/")


def names_a_method(file: str, text: str) -> bool:
    has_families = RUNS_SELECTIONS.search(file) and not re.search("fft|matmul", file)
    return bool(NAMING.search(text) or (has_families and FAMILY.search(text)))


def test_no_other_file_names_a_method():
    sources = [path for tree in ("src", "cli", "bindings/python/src", "web/src") for path in (ROOT / tree).rglob("*.[ch]")]
    outside = {path.relative_to(ROOT).as_posix(): path for path in sources if path.parent != METHODS}
    assert [file for file, path in outside.items() if names_a_method(file, path.read_text(encoding="utf-8"))] == []


@pytest.mark.parametrize("text", ['#include "gpu_plan/methods/methods.h"', "&st_gpu_radix_method", '"cuda/team_row"', "mk == ST_MK_WARP"])
def test_the_search_finds(text):
    assert names_a_method("src/backends/gpu/select/fit.c", text)


def test_the_table_and_the_manual_have_every_method():
    table = (METHODS / "method_table.c").read_text(encoding="utf-8")
    assert len(NAMES) > 10 and set(re.findall(r"st_gpu_method (\w+) = ", TEXT)) == set(re.findall(r"ROW\((\w+)\)", table))
    page = (ROOT / "docs/tuning/kernel-configuration.md").read_text(encoding="utf-8")
    assert [name for name in NAMES if f"`{name}`" not in page] == []


def test_no_two_files_of_kernels_have_one_name():
    names = [path.name for path in (ROOT / "kernels").rglob("*.*") if path.parent.name != "tensor"]
    assert len(names) == len(set(names))
