# SPDX-License-Identifier: AGPL-3.0-or-later
"""test.sh builds only the presets that its parts need, and installs PyTorch only for the parts that use it."""

import os
import re
import shlex
import shutil
import subprocess
import sys

import pytest
from project_paths import ROOT

# Stubs of the scripts in tools/, so that nothing is installed or built.
TOOLS = {
    "install_deps.sh": 'echo "installing $*"',
    "cache.sh": "ST_CACHE=cache",
    "progress.sh": "report_progress() { cat; }",
    "build_tools.sh": "use_build_tools() { :; }; cmake() { echo \"configuring with ${CC:-}\"; false; }",
    "get_gcc.sh": "echo /gcc",
    "get_wgpu.sh": "exit 1",
    "get_test_python.sh": f"echo {shlex.quote(sys.executable)}",
    "get_python_peers.sh": "echo peers-environment",
    "variables_to_clear.sh": "",
    "summarize_tests.py": "",
}


def output_of(folder, part, **variables):
    shutil.copy(ROOT / "test.sh", folder)
    (folder / "tools").mkdir()
    for name, text in TOOLS.items():
        (folder / "tools" / name).write_text(text + "\n", encoding="utf-8")
    return subprocess.run(["sh", folder / "test.sh", part], env=os.environ | variables, capture_output=True, text=True, timeout=900,
                          check=True).stdout


@pytest.mark.parametrize(("compiler", "for_sanitizers"), [("echo clang", "/gcc/cc"), ("echo gcc", "echo gcc")])
def test_sanitizers_get_gcc(tmp_path, compiler, for_sanitizers) -> None:
    assert re.findall("configuring with (.*)", output_of(tmp_path, "ci", CC=compiler)) == [compiler, for_sanitizers]


@pytest.mark.parametrize(
    ("part", "presets", "has_peers"),
    [("asan", ["asan"], True), ("tsan", ["tsan"], False), ("bare", ["release"], False), ("ci", ["release", "asan"], True)],
)
def test_a_part_builds_and_installs_only_what_it_needs(tmp_path, part: str, presets: list[str], has_peers: bool) -> None:
    printed = output_of(tmp_path, part)
    assert re.findall(r"^(\w+): building$", printed, re.M) == presets
    assert ("peers-environment" in printed) == has_peers
