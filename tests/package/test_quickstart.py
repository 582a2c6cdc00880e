# SPDX-License-Identifier: AGPL-3.0-or-later
"""quickstart.sh says what is true: the devices, this machine's largest packages, and a plausible accuracy."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="module")
def printed():
    environment = {name: value for name, value in os.environ.items() if name != "ST_WGPU_LIBRARY"}
    done = subprocess.run(["sh", ROOT / "quickstart.sh"], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          stdin=subprocess.DEVNULL, text=True, timeout=800)
    assert done.returncode == 0, done.stdout
    return done.stdout


def shown(printed, command):
    """What is printed below the first command that has these words."""
    for piece in printed.split("\n$ ")[1:]:
        head, _, body = piece.partition("\n")
        if command in head:
            return body.partition("\n\n# ")[0]
    raise AssertionError(f"no {command} in:\n{printed}")


def test_devices(printed):
    lines = shown(printed, "spiraltorch devices").splitlines()
    assert any(re.match(r"cpu +.* yes ", line) for line in lines)
    for device in ("wgpu:0", "cuda:0", "hip:0", "mps:0"):
        assert any(line.startswith(device) for line in lines)


def test_webgpu_is_in_the_build(printed):
    """Its line has a device, or says what is missing on this machine: the library is found where the build has it."""
    listed = next(line for line in shown(printed, "spiraltorch devices").splitlines() if line.startswith("wgpu:0"))
    if "wgpu-native's headers were missing" in listed:
        pytest.skip("quickstart.sh could not fetch wgpu-native")
    assert "libwgpu_native" not in listed and (" yes " in listed or "driver" in listed), listed


def test_packages(printed):
    command = ["dpkg-query", "-W", "-f", "${Installed-Size}\t${Package}\n"]
    listed = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
    sizes = [(int(size), name) for size, name in (line.split("\t") for line in listed) if size]
    expected = sorted(sizes, key=lambda item: -item[0])[:5]  # stable: equal sizes in the list's order
    rows = [line.split("\t") for line in shown(printed, "dpkg-query").strip().splitlines()]
    assert [(int(row[3]), row[2]) for row in rows] == expected
    assert [row[1] for row in rows] == [str(position) for position in range(5)]


def test_neighbours(printed):
    body = shown(printed, "knn_fashion")
    accuracy = re.search(r"accuracy: +([0-9.]+)", body)
    assert 0.84 < float(accuracy.group(1)) < 0.87
    assert re.search(r"the 10 nearest of 1000 images among 60000 in [0-9]+ ms", body)


def test_plan(printed):
    body = shown(printed, "spiraltorch plan")
    assert "bottomk of 32 x 60000 f32, k 10" in body and re.search(r"kernel +cpu/", body)


def test_the_selection_is_timed_and_tuned(printed):
    timed = [line.split("\t")[0] for line in shown(printed, "spiraltorch bench").splitlines() if "\t" in line]
    assert timed[-3:] == ["spiraltorch", "qsort", "heap"]
    assert re.search(r"^bottomk f32 32x60000 k 1000\b", shown(printed, "spiraltorch tune"), re.M)


def test_the_ctypes_bridge_finds_the_library(printed):
    """The example of docs/ml/hyperbolic.md, without site-packages or ST_LIBRARY."""
    # The build folder is shared with other tests, so the library may be there even if the script does not build it.
    assert re.search(r"--target .*\bspiraltorch_shared\b", (ROOT / "quickstart.sh").read_text(encoding="utf-8"))
    page = (ROOT / "docs/ml/hyperbolic.md").read_text(encoding="utf-8")
    example = next(block for block in re.findall(r"^```python\n(.*?)^```", page, re.M | re.S) if "PurePythonBridge()" in block)
    environment = {name: value for name, value in os.environ.items() if name != "ST_LIBRARY"}
    done = subprocess.run([sys.executable, "-S", "-B", "-c", example], cwd=ROOT, env=environment, capture_output=True, text=True,
                          timeout=60)
    assert done.returncode == 0, done.stderr
    assert float(re.search(r"gradient norm (\S+)", done.stdout).group(1)) > 0
