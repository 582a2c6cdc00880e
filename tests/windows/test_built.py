# SPDX-License-Identifier: AGPL-3.0-or-later
"""rank_check, the kernel tests, the import tables, and the wheel in a Python for Windows."""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from project_paths import CACHE, ROOT

BUILD, PROGRAM, PYTHON = (Path(os.environ[name]) for name in ("ST_TEST_WINDOWS_BUILD", "ST_TEST_WINDOWS", "ST_WINDOWS_PYTHON"))
PINNED = (ROOT / "tests/requirements-quick.txt").read_text(encoding="utf-8")
# The pins for Python 3.11. pip download takes the markers of this system, and so would miss colorama.
PACKAGES = re.findall(r"(?m)^(?:numpy==\S+(?= ; python_full_version < '3.12')|(?:pytest|colorama)==\S+)", PINNED)
KERNEL_TESTS = sorted({path.stem for path in (ROOT / "tests/kernel").glob("test_*.c")} - {"test_huge_rows"})

WITH_NUMPY = """
import subprocess, sys, numpy as np, spiraltorch as st
chance = np.random.default_rng(1)
for kind, most in ((np.int32, 2**31), (np.int_, 2**31), (np.intc, 2**31), (np.int64, 2**63), (np.uint32, 2**32)):
    x = chance.integers(0 if kind is np.uint32 else -most, most, (5, 3000), kind)
    values, indices = st.topk(x, 7)
    assert values.dtype == x.dtype and indices.dtype == np.int64, (values.dtype, indices.dtype)
    assert (values == np.sort(x)[:, :-8:-1]).all() and (np.take_along_axis(x, indices, 1) == values).all()
x = chance.normal(size=(30, 1000))
assert np.allclose(st.fft.rfft(x), np.fft.rfft(x)) and np.allclose(st.quantile(x, 0.5, axis=1), np.median(x, axis=1))
for count in (5000, 3):
    st.Index(np.ones((count, 64), "f4")).save("ä.index")
    index = st.Index.load("ä.index")
    assert len(index) == count
command = [sys.executable, "-m", "spiraltorch", "topk", "-k", "2", "-o", "b"]
assert subprocess.run(command, input=open("x.npy", "rb").read()).returncode == 0  # through a pipe of Windows' own
assert subprocess.run(command + ["missing.npy"]).returncode == 1
"""

# C's long has 32 bits here.
DTYPES_OF_INTEGERS = """
import array, spiraltorch as st
seconds = next(iter(st.utils.data.DataLoader([1_700_000_000, 1_700_000_001], batch_size=2)))
assert (seconds * 1000).tolist() == [1_700_000_000_000, 1_700_000_001_000]
assert st.tensor([1, 2]).dtype == st.int64 and st.tensor(array.array("l", [1])).dtype == st.int32
"""

# A refresh that read the whole file again would see the first vector change.
REFRESH = """
import numpy as np, spiraltorch as st
vectors = np.random.default_rng(0).random((9000, 256), "f4")
st.Index(vectors[:7000]).save("a.index")
writer, reader = st.Index.load("a.index"), st.Index.load("a.index")
writer.add(vectors[7000:])
writer.save()
with open("a.index", "r+b") as file:
    file.seek(file.read().index(vectors[0].tobytes()))
    file.write(bytes(vectors[0].nbytes))
reader.refresh()
assert len(reader) == 9000
assert reader.search(vectors[[0, 8999]], 1).values.tolist() == [[0], [0]]
"""

ON_WEBGPU = """
import numpy as np, spiraltorch as st
x = np.random.default_rng(1).random((20, 500), np.float32)
assert (st.topk(x, 7, device="wgpu").values == np.sort(x)[:, :-8:-1]).all()
with st.accelerator.allow_fallback(False):
    weights = st.tensor(x, device="wgpu", requires_grad=True)
    (weights @ weights.t()).sum().backward()
    assert np.allclose(weights.grad.cpu().numpy(), 2 * x.sum(axis=0), rtol=1e-5)
"""


def test_random_configurations(windows):
    count = os.environ["ST_TEST_WINDOWS_CONFIGS"]
    status, out, err = windows("--configs", count, program=BUILD / "tests/property/rank_check.exe")
    assert status == 0 and f"{count} configurations, 0 failures".encode() in out, (out, err)


def test_results_have_the_recorded_hash(windows):
    recorded = (ROOT / "tests/property/rank_hash.txt").read_text(encoding="utf-8").strip()
    status, out, err = windows("--hash", recorded, program=BUILD / "tests/property/rank_check.exe")
    assert status == 0 and recorded.encode() in out, (out, err)


def use_condas_c_library(windows):
    """Makes programs prefer the ucrtbase.dll beside them to that of wine 8, which lacks complex functions. Returns that of conda."""
    library = PYTHON.with_name("ucrtbase.dll")
    if not library.is_file():
        pytest.skip("needs the ucrtbase.dll of conda-forge's Python for Windows: install micromamba")
    windows.env["WINEDLLOVERRIDES"] += ";ucrtbase=n,b"
    return library


@pytest.mark.parametrize("name", KERNEL_TESTS)
def test_kernels(windows, name):
    if name == "test_fft_kernels":  # its reference calls cexp
        shutil.copy(use_condas_c_library(windows), BUILD / "tests/kernel")
    status, out, err = windows(program=BUILD / f"tests/kernel/{name}.exe")
    assert status == 0 and b"[ RUN      ]" in out, (out, err)


def test_a_dll_that_windows_lacks_is_found(tmp_path):
    (tmp_path / "other.exe").write_bytes(PROGRAM.read_bytes().replace(b"bcrypt.dll", b"libgcc.dll"))
    python = next(CACHE.glob("wheel-tools-*/bin/python"))
    done = subprocess.run([python, ROOT / "tools/check_imports.py", PROGRAM, tmp_path / "other.exe"], capture_output=True, check=False)
    assert (done.returncode, done.stderr.decode()) == (1, f"{tmp_path}/other.exe asks for libgcc.dll, which Windows does not have\n")


def run_all(windows, *commands):
    for program, words in commands:
        status, out, err = windows(*words, program=program)
        assert status == 0, (words, out, err)


def install_wheel(windows):
    """Returns the interpreter of a new virtual environment that has the wheel, NumPy and pytest."""
    if not PYTHON.is_file():
        pytest.skip("no Python for Windows: set ST_WINDOWS_PYTHON, or install micromamba")
    use_condas_c_library(windows)  # NumPy needs its complex functions
    wheels = CACHE / "windows-wheels"
    got = subprocess.run([sys.executable, "-m", "pip", "download", "-q", "--platform", "win_amd64", "--python-version", "3.11",
                          "--only-binary", ":all:", "-d", wheels, *PACKAGES], capture_output=True, timeout=900, check=False)
    if got.returncode != 0:
        pytest.skip("NumPy for Windows cannot be installed from PyPI")
    windows.env["WINEPATH"] = str(PYTHON.parent / "Library/bin")  # where conda keeps OpenSSL and zlib
    python = windows.folder / "Jörg/Scripts/python.exe"
    pip = next(PYTHON.parent.glob("Lib/ensurepip/_bundled/pip-*.whl")) / "pip"  # unpacking it would take most of the time
    run_all(windows, (PYTHON, ["-m", "venv", "--without-pip", "Jörg"]),
            (python, [f"Z:{pip}", "install", "-q", "--no-compile", "--no-index", "-f", f"Z:{PROGRAM.parent}", "-f", f"Z:{wheels}",
                      "spiraltorch-c", *PACKAGES]))
    return python


def test_the_wheel(windows):
    python = install_wheel(windows)
    run_all(windows, (python, [f"Z:{ROOT}/tests/package/wheel_smoke.py", "jansson: 2.14"]), (python, ["-c", WITH_NUMPY]),
            (python, ["-c", DTYPES_OF_INTEGERS]), (python, ["-c", REFRESH]))
    assert np.load(windows.folder / "b.values.npy").tolist() == [9, 7]


def test_the_wheel_passes_the_tests_of_selection_search_and_tensors(windows):
    python = install_wheel(windows)
    status, out, err = windows(f"Z:{ROOT}/tests/package/try_installed.py", "tests/python/search", "tests/python/tensor", program=python)
    assert status == 0, out.decode(errors="replace")[-9000:] + err


def test_the_wheel_on_webgpu(on_lavapipe):
    python = install_wheel(on_lavapipe)
    run_all(on_lavapipe, (python, ["-c", ON_WEBGPU]))
    for program, words in ((python.with_name("spiraltorch.exe"), []), (python, ["-m", "spiraltorch"])):
        status, out, err = on_lavapipe(*words, "topk", "-k", "1", "--device", "wgpu", "x.npy", program=program)
        assert (status, out) == (0, b"0\t0\t1\t9\n"), err
    run_all(on_lavapipe, (python.with_name("spiraltorch.exe"), ["check", "wgpu:0", "--quick"]))
