# SPDX-License-Identifier: AGPL-3.0-or-later
"""Plain `sh ./test.sh` leaves out only tests that `ci` runs, and shows progress without a terminal."""
import fnmatch
import os
import re
import subprocess
import sys

from project_paths import BUILD, ROOT

LEFT_OUT = re.findall(r"^\w.*", (ROOT / "tests/not_quick.txt").read_text(encoding="utf-8"), re.M)


def entries_with_label(label: str) -> set[str]:
    """Reads CTest's file, because a second ctest in the build would overwrite the log of the running one."""
    text = (BUILD / "tests/CTestTestfile.cmake").read_text(encoding="utf-8")
    entries = re.findall(r'^set_tests_properties\(\W*([\w/-]+).* LABELS "([^"]*)"', text, re.M)
    return {name for name, labels in entries if label in labels.split(";")}


def test_listed_programs_move_to_ci() -> None:
    in_ci = entries_with_label("ci")
    skipped_parts = {name.removesuffix("/programs") for name in in_ci}  # this machine lacks their drivers
    listed = {name for name in LEFT_OUT if "::" not in name and name.partition("/")[0] not in skipped_parts}
    assert listed and listed <= (in_ci & entries_with_label("medium")) - entries_with_label("quick")


def test_listed_patterns_match_a_function() -> None:
    for file, pattern in (line.split("::") for line in LEFT_OUT if "::" in line):
        functions = re.findall(r"^def (test_\w+)", (ROOT / "tests" / file).read_text(encoding="utf-8"), re.M)
        assert fnmatch.filter(functions, pattern), f"{file}::{pattern}"


def test_a_listed_function_is_left_out_with_all_its_parameters() -> None:
    def collected(is_quick: str) -> str:
        return subprocess.run([sys.executable, "-m", "pytest", "--collect-only", "--verbosity=-1", "tests/released/test_python_objects.py"],
                              cwd=ROOT, env=os.environ | {"ST_TEST_QUICK": is_quick}, capture_output=True, text=True, timeout=900).stdout

    assert "::test_stored_pickles[" in collected("0") and "::test_stored_pickles[" not in collected("1")


def test_progress_is_printed_in_lines() -> None:
    output = "[1/2] Checking\n[10/40] Building\n1/2/3\nsrc/a.c: warning\n   Start 7: unit/a\n 20/40 Test #7: unit/a\n[40/40] Linking\n"
    done = subprocess.run(["sh", "-c", ". tools/progress.sh && report_progress did"], cwd=ROOT, input=output, capture_output=True,
                          text=True, check=True, timeout=900)
    assert re.sub(r" \(\d+ s\)", "", done.stdout) == "did 10 of 40\ndid 20 of 40\ndid 40 of 40\n"
