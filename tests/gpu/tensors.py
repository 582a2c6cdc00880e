# SPDX-License-Identifier: AGPL-3.0-or-later
"""The part of run.py that checks and times tensors on a GPU: the primitives, the Python tests, and training steps beside PyTorch."""

import importlib.util
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def succeeds(title, command, environment=None):
    """Print a line for a command, and its output if it fails."""
    try:
        done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=1800, check=False)
    except subprocess.TimeoutExpired:
        print(f"{title}: HANGS")
        return False
    print(f"{title}: passed" if done.returncode == 0 else f"{done.stdout}{done.stderr}\n{title}: FAILED")
    return done.returncode == 0


def torch_has_a_gpu():
    question = "import sys, torch; sys.exit(not (torch.cuda.is_available() or torch.backends.mps.is_available()))"
    return subprocess.run([sys.executable, "-c", question], capture_output=True, check=False).returncode == 0


def check(folder, device, quick):
    """Return whether all answers were right. With `quick`, only the queue and the smallest model are tried."""
    configure = ["cmake", "-S", ROOT, "-B", folder, "-DST_BUILD_PYTHON=ON", f"-DPython_EXECUTABLE={sys.executable}"]
    build = ["cmake", "--build", folder, "-j", str(os.cpu_count() or 1), "--target"]
    if not (succeeds("configuring the Python package", configure) and succeeds("building it", [*build, "spiraltorch_python"])):
        return False
    environment = {**os.environ, "ST_TEST_DEVICE": device, "ST_BUILD": str(folder), "PYTHONPATH": str(folder / "python")}

    passed = True
    if "CMOCKA_LIBRARY-NOTFOUND" in (folder / "CMakeCache.txt").read_text(encoding="utf-8"):
        print("the primitives' tests are skipped: they need cmocka")
    else:
        for name in ["test_queue"] if quick else sorted(path.stem for path in (ROOT / "tests/accelerator").glob("test_*.c")):
            built = succeeds(f"building {name}", [*build, f"accelerator_{name}"])
            passed &= built and succeeds(name, [folder / "tests/accelerator" / name], environment)
    if importlib.util.find_spec("pytest") is None:
        print("the Python tests are skipped: they need pytest")
    elif not quick:
        passed &= succeeds("tests/python/gpu", [sys.executable, "-m", "pytest", "-q", "tests/python/gpu"], environment)

    options = ["--models", "mlp", "--steps", "2"] if quick else ["--peers", "torch"] if torch_has_a_gpu() else []
    timed = subprocess.run([sys.executable, ROOT / "bench/tensors/gpu_training.py", "--device", device, *options], env=environment,
                           check=False)
    return passed and timed.returncode == 0
