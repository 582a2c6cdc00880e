# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tests the package that this interpreter imports, such as an installed wheel, on any system. Needs NumPy and pytest.

    python tests/package/try_installed.py [PYTEST_OPTION...]

Runs the smoke test, the selection tests with the hash of every statistic, and `spiraltorch check cpu`. Stops at the first that fails.
"""
import os
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# Files and tests of tests/python. Those of `search` and `tensor` matter if the caller names these folders too.
LINUX_ONLY = [
    # These use Linux's timers, /proc, signals or C library, or fork a process that has threads.
    "select/test_interrupts.py",
    "select/test_threads_and_memory.py",
    "select/test_libraries.py::test_a_taker_may_be_done_after_the_interpreter",
    "select/test_sketches.py::test_a_signal_leaves_nothing_half_added",
    "tensor/test_checkpoints.py::test_loading_takes_the_memory_of_the_file",
    "tensor/test_freed_memory.py",
    "tensor/test_loader_workers.py",
    "tensor/test_tensor_threads.py::test_the_number_of_threads_applies_to_existing_tensors",
    # These load libspiraltorch.so, which a wheel lacks.
    "tensor/test_archive_limits.py::test_headers_that_declare_too_much",
    "tensor/test_archive_limits.py::test_overlapping_members",
    "tensor/test_archive_limits.py::test_zeros_from_savez_compressed_load",
    "tensor/test_model_files.py",
    # On Windows, a replaced file may keep a name while it is open, and a name in an .npz file cannot have a backslash.
    "search/test_index_store.py::test_merges_bound_the_size_and_the_bytes_written",
    "tensor/test_save_round_trip.py::test_random_objects",
]


def exclusions() -> list[str]:
    if sys.platform == "linux":
        return []
    return [f"{'--deselect' if '::' in name else '--ignore'}=tests/python/{name}" for name in LINUX_ONLY]


def main() -> None:
    steps = [
        ["tests/package/wheel_smoke.py"],
        ["-m", "pytest", "-q", "--hide-optional-packages", "-rfE", "tests/python/select", *exclusions(), *sys.argv[1:]],
        ["-m", "spiraltorch", "check", "cpu"],
    ]
    with tempfile.TemporaryDirectory() as empty:
        # Without ST_BUILD, conftest.py would prefer the package of build/release.
        environment = {**os.environ, "ST_BUILD": empty, "SPIRALTORCH_HOME": empty, "ST_TEST_LONG": "0", "PYTHONUTF8": "1"}
        for step in steps:
            if subprocess.run([sys.executable, *step], cwd=ROOT, env=environment, check=False).returncode != 0:
                sys.exit(f"failed: python {' '.join(step)}")


if __name__ == "__main__":
    main()
