# SPDX-License-Identifier: AGPL-3.0-or-later
"""The gate of the calls that PyTorch rejects: only the listed ones are wrong. run_rejected.py explains the terms."""
import importlib.util
import json
import subprocess
import sys

import pytest

numpy = pytest.importorskip("numpy")
pytest.importorskip("spiraltorch")
import run_rejected  # noqa: E402
from rejected_calls import Rejected  # noqa: E402
from run_rejected import Outcome  # noqa: E402

LISTED_COUNT = 7
MOST_WRONG = 26  # calls; the list names only their operators and dtypes
LEAST_RIGHT = 9600  # so that refusing every call cannot pass


@pytest.mark.skipif(sys.platform != "linux", reason="the recorder forks PyTorch, and limits its memory")
def test_only_the_listed_calls_are_wrong():
    for package in ("torch", "expecttest"):
        if importlib.util.find_spec(package) is None:
            pytest.skip(f"{package} is not installed; tools/get_python_peers.sh creates the reference environment")
    done = subprocess.run([sys.executable, run_rejected.__file__], capture_output=True, text=True, timeout=3000, check=False)
    assert done.returncode == 0, done.stdout + done.stderr

    counts = json.loads(done.stdout.splitlines()[-1])
    assert counts["wrong"] <= MOST_WRONG and counts["right"] >= LEAST_RIGHT


def test_the_list_only_shrinks():
    assert len(run_rejected.listed_differences()) == LISTED_COUNT, "fix the call instead of listing it, or lower the count"


def test_each_listed_difference_has_a_reason():
    for paragraph in run_rejected.DIFFERENCES.read_text(encoding="utf-8").split("\n\n"):
        assert paragraph.startswith("# ")


@pytest.mark.parametrize(("found", "dtype", "verdict"), [
    (2, "float32", "right"), (254, "float32", "wrong"), (254, "int64", "wrong"), (254, "uint8", "narrow"),
])
def test_differences_are_found(found, dtype, verdict):
    case = Rejected("function", None, "dtype", "uint8", None, "", [numpy.array(2.0)], False)
    assert run_rejected.verdict_of("dist", case, [numpy.array(found, dtype)]) == verdict


@pytest.mark.parametrize(("before", "now", "count"), [
    (Outcome("wrong", ["int8"]), Outcome("right", ["int64"]), 0), (Outcome("refused", []), Outcome("refused", []), 0),
    (Outcome("unchecked", ["int8"]), Outcome("refused", []), 1), (Outcome("right", ["int8"]), Outcome("right", ["int64"]), 1),
    (Outcome("wrong", ["int8"]), Outcome("refused", []), 0),
])
def test_new_errors_and_dtypes_are_found(before, now, count):
    assert len(run_rejected.regressions({("dist", 0): before}, {("dist", 0): now})) == count
