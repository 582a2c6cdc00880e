#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks a real GPU: the promises that drivers do not make, random selections against the scalar reference, and tensors.

It times nothing; bench/gpu does that. The exit status is 0 only if every part passed.

Building needs GCC 16 or Clang 22, and CMake 4.4; --prebuilt takes programs from another machine instead.
The tensors' tests need cmocka, pytest and NumPy. CUDA needs NVRTC (PyPI: nvidia-cuda-nvrtc), and HIP needs ROCm.
For wgpu and mps, tools/get_wgpu.sh downloads wgpu-native, unless ST_WGPU_LIBRARY and ST_WGPU_INCLUDE name a copy.
With --quick, ST_CUDA_LIBRARY and ST_NVRTC_LIBRARY may name the emulator of tests/simt.
"""

import argparse
import concurrent.futures
import importlib.util
import json
import os
import pathlib
import random
import re
import shutil
import site
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))
import known_environment  # noqa: E402

PARTS = ("promises", "selections", "memcheck", "racecheck", "primitives", "python")
PRIMITIVES = sorted(path.stem for path in (ROOT / "tests/accelerator").glob("test_*.c"))
# The lines with the counts of rank_check, compute-sanitizer, cmocka and pytest.
SUMMARY = re.compile(r"\d+ configurations, .*|\w+ SUMMARY: .*|\d+ test\(s\) run|\d+ passed.* in .*")


def succeeds(title, command, timeout=1800):
    """Run a command, and print its summary, or all its output if it fails."""
    try:
        done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        print(f"{(error.output or b'').decode(errors='replace')}\n{title}: HANGS")
        return False
    output = done.stdout.decode(errors="replace").strip()
    if done.returncode == 0:
        print(f"{title}: passed", *SUMMARY.findall(output), sep="; ")
    else:
        print(f"{output}\n{title}: FAILED with exit status {done.returncode}")
    return done.returncode == 0


def all_succeed(commands, jobs, timeout=1800):
    """Run the commands of a dict by title, several at a time: compiling their kernels takes far longer than running them."""
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        return all(list(pool.map(lambda item: succeeds(*item, timeout), commands.items())))


def build(given):
    options = ["-DCMAKE_BUILD_TYPE=Release", f"-DST_BUILD_PYTHON={'python' in given.parts}", f"-DPython_EXECUTABLE={sys.executable}"]
    if os.environ.get("ST_WGPU_INCLUDE"):
        options.append(f"-DST_WGPU_INCLUDE={os.environ['ST_WGPU_INCLUDE']}")
    if not succeeds("configuring", ["cmake", "-S", ROOT, "-B", given.build, *options]):
        sys.exit(1)
    targets = ["spiraltorch", "rank_check", "promises"] + ["spiraltorch_python"] * ("python" in given.parts)
    if "primitives" in given.parts:
        if "CMOCKA_LIBRARY-NOTFOUND" in (given.build / "CMakeCache.txt").read_text(encoding="utf-8"):
            sys.exit("the part primitives needs cmocka (Debian: libcmocka-dev); install it, or name the other parts")
        targets += [f"accelerator_{name}" for name in PRIMITIVES]
    if not succeeds("building", ["cmake", "--build", given.build, "-j", str(given.jobs), "--target", *targets], None):
        sys.exit(1)


def find_wgpu():
    """Name the library of build/wgpu to all programs that run from here, unless the environment names another."""
    if not os.environ.get("ST_WGPU_LIBRARY"):
        found = subprocess.run([ROOT / "tools/get_wgpu.sh"], stdout=subprocess.PIPE, text=True, check=False)
        if found.returncode != 0:
            sys.exit("wgpu-native is missing: run tools/get_wgpu.sh on a machine with a network, and copy build/wgpu")
        os.environ["ST_WGPU_LIBRARY"] = found.stdout.splitlines()[-1]


def find_device(given):
    """Print the device, and exit if it does not run or is no GPU."""
    listed = subprocess.run([given.build / "spiraltorch", "devices", "--json"], stdout=subprocess.PIPE, text=True, check=True)
    found = next((entry for entry in json.loads(listed.stdout) if entry["id"] == given.device), None)
    if not found or not found["available"]:
        sys.exit(f"{given.device} is not available: {found['reason'] if found else 'no such device'}")
    if found["software"] and not given.quick:
        sys.exit(f"{given.device} is {found['name']}, a software adapter: no GPU's driver was found (--quick takes it all the same)")
    print(f"{given.device}: {found['name']}, driver {found['driver']}")


def find_sanitizer():
    """Return compute-sanitizer of a toolkit, or of PyPI's nvidia-cuda-sanitizer-api."""
    found = shutil.which("compute-sanitizer", path=os.pathsep.join([os.environ.get("PATH", ""), "/usr/local/cuda/bin"]))
    for folder in [*site.getsitepackages(), site.getusersitepackages()]:
        found = found or next(pathlib.Path(folder).glob("nvidia/**/compute-sanitizer"), None)
    return found


def check_selections(given, title, wrapper=()):
    """Compare random configurations with the scalar reference, bit for bit. Each job has a seed of its own."""
    command = [*wrapper, given.build / "tests/property/rank_check", "--backend", given.device, "--seconds", str(given.seconds),
               "--configs", "20" if given.quick else "20000"]
    seeds = range(given.seed, given.seed + given.jobs)
    return all_succeed({f"{title}, seed {seed}": [*command, "--seed", str(seed)] for seed in seeds}, given.jobs, given.seconds + 120)


def run_part(part, given):
    if part == "promises":
        return succeeds(part, [given.build / "tests/gpu/promises", given.device], 120)
    if part == "selections":
        return check_selections(given, part)
    if part == "primitives":
        names = ["test_queue"] if given.quick else PRIMITIVES
        return all_succeed({name: [given.build / "tests/accelerator" / name] for name in names}, given.jobs)
    if part == "python":
        workers = ["-n", str(given.jobs)] if importlib.util.find_spec("xdist") else []
        tests = "tests/python/gpu/test_gpu_labels.py" if given.quick else "tests/python/gpu"
        return succeeds(tests, [sys.executable, "-m", "pytest", "-q", *workers, tests])
    sanitizer = find_sanitizer()
    if not sanitizer:
        print(f"{part}: FAILED: compute-sanitizer is not installed (PyPI: nvidia-cuda-sanitizer-api)")
        return False
    return check_selections(given, part, [sanitizer, "--tool", part, "--error-exitcode", "9"])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; the default is all but the two sanitizers, "
                        "which need CUDA")
    parser.add_argument("--device", default="wgpu:0", help="an id of 'spiraltorch devices' (default: %(default)s)")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build/gpu", help="the build directory (default: build/gpu)")
    parser.add_argument("--prebuilt", action="store_true", help="the build directory already has the programs, as from another machine")
    parser.add_argument("--seconds", type=int, default=120, help="for each part with random selections (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="of the first job (default: a random one)")
    parser.add_argument("--jobs", type=int, default=min(os.cpu_count() or 1, 16), help="processes at a time (default: %(default)s)")
    parser.add_argument("--quick", action="store_true", help="few cases, also on a software driver: to try the script itself")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"no part is named {unknown.pop()}; choose from {', '.join(PARTS)}")
    given.parts = given.parts or [part for part in PARTS if not part.endswith("check")]
    given.build = given.build.resolve()

    sys.stdout.reconfigure(line_buffering=True)  # what was found stays, however the run ends
    known_environment.apply(device=given.device)
    if given.device.startswith(("wgpu", "mps")):
        find_wgpu()
    if not given.prebuilt:
        build(given)
    with tempfile.TemporaryDirectory() as home:  # the user's rules and tables play no part
        os.environ.update(SPIRALTORCH_HOME=home, ST_TEST_DEVICE=given.device, ST_BUILD=str(given.build))
        find_device(given)
        failed = [part for part in given.parts if not run_part(part, given)]
    print(f"FAILED: {', '.join(failed)}" if failed else "All parts passed.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
