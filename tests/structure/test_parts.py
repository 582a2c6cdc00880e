# SPDX-License-Identifier: AGPL-3.0-or-later
"""test.sh builds only the presets that its parts need, and installs PyTorch only for the parts that use it."""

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
    "build_tools.sh": "use_build_tools() { :; }; cmake() { false; }",
    "get_wgpu.sh": "exit 1",
    "get_test_python.sh": f"echo {shlex.quote(sys.executable)}",
    "get_python_peers.sh": "echo peers-environment",
    "variables_to_clear.sh": "",
    "summarize_tests.py": "",
}


@pytest.mark.parametrize(
    ("part", "presets", "has_peers"),
    [("asan", ["asan"], True), ("tsan", ["tsan"], False), ("bare", ["release"], False), ("ci", ["release", "asan"], True)],
)
def test_a_part_builds_and_installs_only_what_it_needs(tmp_path, part: str, presets: list[str], has_peers: bool) -> None:
    shutil.copy(ROOT / "test.sh", tmp_path)
    (tmp_path / "tools").mkdir()
    for name, text in TOOLS.items():
        (tmp_path / "tools" / name).write_text(text + "\n", encoding="utf-8")

    printed = subprocess.run(["sh", tmp_path / "test.sh", part], capture_output=True, text=True, timeout=900, check=True).stdout
    assert re.findall(r"^(\w+): building$", printed, re.M) == presets
    assert ("peers-environment" in printed) == has_peers
