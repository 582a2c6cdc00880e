# SPDX-License-Identifier: AGPL-3.0-or-later
"""Whole builds, as users make them, with conda-forge's newest GCC and Clang.

conda's compilers have a C library of their own, so they cannot use most libraries of this system, although pkg-config reports them.
"""
import datetime
import os
import platform
import re
import shutil
import subprocess
import sys

import pytest
from building import run
from project_paths import CACHE, CC, ROOT

CONDA = next(filter(None, map(shutil.which, ["micromamba", "mamba", "conda"])), None)
PIP_COMMAND = "'pip install .'"


def install(name, packages):
    """Installs packages of conda-forge into a folder of the cache directory, and renews them each month."""
    if CONDA is None or platform.machine() != "x86_64":
        pytest.skip("needs micromamba, mamba or conda, on x86-64")
    folder = CACHE / "compilers" / name
    stamp, wanted = folder / "installed", f"{packages} {datetime.date.today():%Y-%m}"
    if not stamp.is_file() or stamp.read_text(encoding="utf-8") != wanted:
        shutil.rmtree(folder, ignore_errors=True)
        run([CONDA, "create", "-q", "-y", "-p", folder, "--override-channels", "-c", "conda-forge", *packages])
        stamp.write_text(wanted, encoding="utf-8")
    return folder


@pytest.fixture
def tree(tmp_path):
    """A copy of the sources, without what earlier builds downloaded."""
    return shutil.copytree(ROOT, tmp_path / "tree", ignore=lambda folder, _: {".git", "build", "env"} if folder == str(ROOT) else set())


def build(command, tree, compiler):
    """Paths in the tree are the same in every run, so that ccache, if CMAKE_C_COMPILER_LAUNCHER names it, can reuse the objects."""
    environment = {**os.environ, "CC": str(compiler), "CCACHE_BASEDIR": str(tree), "PYTHONPATH": ""}
    done = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-9000:] + done.stderr[-9000:]


@pytest.mark.parametrize("name", ["gcc", "clang"])
def test_pip_install(name, tree, tmp_path):
    compiler = install(name, [name]) / "bin" / name
    run([sys.executable, "-m", "venv", tmp_path / "env"])
    python = tmp_path / "env/bin/python"
    is_offline = name == "clang"  # as if the download of wgpu-native had failed
    build([python, "-m", "pip", "install", ".", "--config-settings=build-dir=build/wheel",
           f"--config-settings=cmake.define.ST_FETCH_WGPU={not is_offline}"], tree, compiler)

    def output(*arguments, **variables):
        environment = {**os.environ, "PYTHONPATH": "", "SPIRALTORCH_HOME": str(tmp_path / "state"), **variables}
        return subprocess.run([python, *arguments], cwd=tmp_path, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=900, check=False).stdout

    # The one line also shows that neither the import nor a call on the CPU mentions what the build left out.
    assert re.fullmatch(r"\d+ cases on CPython .*\n", output(ROOT / "tests/package/wheel_smoke.py"))
    run([tmp_path / "env/bin/spiraltorch", "check", "cpu", "--quick"], SPIRALTORCH_HOME=tmp_path / "state")

    select = "import spiraltorch as st; st.topk(b'abc', 1, device={!r})"
    features = output("-m", "spiraltorch", "version")
    assert ("wgpu: no" in features) == is_offline
    if is_offline:
        error = output("-c", select.format("wgpu")).splitlines()[-1]
        assert "wgpu-native" in error and PIP_COMMAND in error and "-DST_FETCH_WGPU=ON" in error
    if "hiredis: no" in features:  # such a build connects to nothing
        warning = output("-c", select.format("cpu"), ST_REDIS_URL="redis://127.0.0.1")
        assert "libhiredis-dev" in warning and PIP_COMMAND in warning


def test_the_c_tests_pass_with_cmocka_2(tree):
    """Debian has version 1, but Homebrew and conda-forge do not."""
    prefix = install("cmocka", ["cmocka>=2"])
    build(["cmake", "--preset", "release", "-DST_WARNINGS_AS_ERRORS=ON", f"-DCMOCKA_INCLUDE={prefix}/include",
           f"-DCMOCKA_LIBRARY={prefix}/lib/libcmocka.so"], tree, CC)
    build(["cmake", "--build", "--preset", "release"], tree, CC)
    assert str(prefix) in (tree / "build/release/compile_commands.json").read_text(encoding="utf-8")
    build(["ctest", "--test-dir", "build/release", "-L", "^(unit|kernel)$", "-L", "^cmocka$", f"-j{os.cpu_count()}", "--no-tests=error",
           "--output-on-failure"], tree, CC)


def test_the_tests_pass_without_optional_libraries(tree):
    """CMake builds the tests by default if it finds cmocka. The copied tree has no wgpu-native. Without optimization, every call stays."""
    without = [f"-DST_{name}=OFF" for name in ("HIREDIS", "JANSSON", "LIBURING", "MPI", "PICTURE", "UNPACK")]
    build(["cmake", "-G", "Ninja", "-B", "build", "-DCMAKE_BUILD_TYPE=None", "-DST_ISAS=portable", "-DST_WARNINGS_AS_ERRORS=ON",
           f"-DST_TEST_PYTHON={sys.executable}", *without], tree, CC)
    build(["cmake", "--build", "build"], tree, CC)

    assert "wgpu: no" in run([tree / "build/spiraltorch", "version"])
    assert (tree / "build/tests/unit/test_devices").is_file(), "needs cmocka (Debian: libcmocka-dev)"

    build(["ctest", "--test-dir", "build", "-L", "^(unit|cli)$", "-L", "^quick$", f"-j{os.cpu_count()}", "--no-tests=error",
           "--output-on-failure"], tree, CC)
