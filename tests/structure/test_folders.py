# SPDX-License-Identifier: AGPL-3.0-or-later
"""Unit tests and Python tests are in their groups' folders. CTest would not run a Python test anywhere else."""
import re

from project_paths import ROOT

TESTS = ROOT / "tests"


def files_outside(part, folders):
    allowed = {TESTS / part / folder for folder in folders}
    return sorted(str(path.relative_to(ROOT)) for path in (TESTS / part).rglob("test_*")
                  if path.suffix in {".c", ".py"} and path.parent not in allowed)


def test_unit_tests_are_in_a_group():
    assert files_outside("unit", ["core", "backends", "runtime", "algorithms", "ml"]) == []


def test_python_tests_are_in_a_folder_that_ctest_runs():
    folders = re.search(r"set\(python_test_folders (.*?)\)", (TESTS / "CMakeLists.txt").read_text(encoding="utf-8"))[1].split()
    assert files_outside("python", [*folders, "interop", "clusters", "gpu", "pretrained"]) == []
