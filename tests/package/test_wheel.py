# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Python package, as its users get it: the source distribution has what git has and no more, builds without a network, and
gives a wheel that has what it must and no more, installs, finds wgpu-native, and ranks. So does an editable install.

The build backend comes from PyPI, into the cache directory; without a network and without it, the tests are skipped.
"""
import email
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import mock_wgpu
import pytest
from project_paths import CACHE, CC

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TOOLS = CACHE / "build-backend"
PINS = [line for line in (ROOT / "tools/wheels.txt").read_text(encoding="utf-8").split()
        if line.startswith(("deflate==", "scikit-build-core=="))]
VERSION = re.search(r"project\(spiraltorch VERSION ([0-9.]+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8")).group(1)
DISTRIBUTION = f"spiraltorch_c-{VERSION}"
WGPU_NATIVE = ROOT / "build/wgpu/libwgpu_native-release.so"
WGPU_NATIVE_SIZE = 2_800_000  # stripped and compressed
SIZE_LIMIT = int(re.search(r"has_wgpu=ON limit=(\d+)", (ROOT / "tools/build_wheels.sh").read_text(encoding="utf-8")).group(1))
LAVAPIPE = sorted(Path("/usr/share/vulkan/icd.d").glob(f"lvp_icd*{os.uname().machine}.json"))
needs_wgpu = pytest.mark.skipif(not WGPU_NATIVE.is_file(), reason="needs wgpu-native (tools/get_wgpu.sh)")
needs_lavapipe = pytest.mark.skipif(not LAVAPIPE, reason="needs lavapipe (Debian: mesa-vulkan-drivers)")


def run(command, folder=None, **environment):
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("ST_", "PYTHONPATH", "PIP_"))}
    variables |= {"ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none"}
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=1800, cwd=folder,
                          env={**variables, **{name: str(value) for name, value in environment.items()}})
    assert done.returncode == 0, f"{command}\n{done.stdout}\n{done.stderr}"
    return done.stdout


def without_network():
    """Words before a command that take the network from it, where this system allows that; proxies that do not answer, else."""
    if subprocess.run(["unshare", "-r", "-n", "true"], capture_output=True, check=False).returncode == 0:
        return ["unshare", "-r", "-n"]
    return ["env", "http_proxy=http://127.0.0.1:9", "https_proxy=http://127.0.0.1:9"]


def install_backend(interpreter):
    shutil.rmtree(TOOLS, ignore_errors=True)
    made = subprocess.run([sys.executable, "-m", "venv", TOOLS], capture_output=True, text=True, check=False)
    if made.returncode != 0:
        pytest.skip(f"no venv can be made (Debian: python3-venv): {(made.stdout + made.stderr)[-300:]}")

    got = subprocess.run([interpreter, "-m", "pip", "install", "-q", "--disable-pip-version-check", *PINS], capture_output=True,
                         text=True, check=False, timeout=900)
    if got.returncode != 0:
        pytest.skip(f"{PINS} cannot be installed from PyPI: {got.stderr[-300:]}")


@pytest.fixture(scope="module")
def python():
    """An interpreter with pip and the build backend, and nothing of this system's."""
    interpreter, kept = TOOLS / "bin/python", TOOLS / "pins.txt"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "build-backend.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # test_recipes.py runs this fixture at the same time, in another process
        if not kept.is_file() or kept.read_text(encoding="utf-8").split() != PINS:
            install_backend(interpreter)
            kept.write_text("\n".join(PINS), encoding="utf-8")
    return interpreter


@pytest.fixture(scope="module")
def committed():
    """What git has, by name; it may have been changed since."""
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=False)
    if listed.returncode != 0:
        pytest.skip("this is not a git checkout")
    return sorted(name for name in listed.stdout.split("\0") if name and (ROOT / name).is_file())


@pytest.fixture(scope="module")
def sdist(python, committed, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sdist")
    for name in committed:
        (folder / "tree" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / "tree" / name)
    program = "import sys; from scikit_build_core.build import build_sdist; print(build_sdist(sys.argv[1]))"
    run([*without_network(), python, "-c", program, folder / "dist"], folder / "tree")
    return folder / f"dist/{DISTRIBUTION}.tar.gz"


@pytest.fixture(scope="module")
def source(sdist, tmp_path_factory):
    folder = tmp_path_factory.mktemp("source")
    with tarfile.open(sdist) as archive:
        archive.extractall(folder)
    return folder / DISTRIBUTION


@pytest.fixture(scope="module")
def build(python, source, tmp_path_factory):
    """Runs pip on the unpacked source, without a network; what was compiled once serves again.

    The build directory is the same in every run, so that ccache, if CMAKE_C_COMPILER_LAUNCHER names it, can reuse the objects.
    """
    folder = tmp_path_factory.mktemp("build")
    settings = [f"--config-settings=build-dir={source}/build/release", "--config-settings=cmake.build-type=RelWithDebInfo",
                "--config-settings=install.strip=true", "--config-settings=cmake.define.ST_WARNINGS_AS_ERRORS=ON"]
    if (ROOT / "build/wgpu/webgpu.h").is_file():
        shutil.copytree(ROOT / "build/wgpu", source / "build/wgpu")

    def pip(*words, **environment):
        return run([*without_network(), python, "-m", "pip", *words, "--no-index", "--no-deps", "--no-build-isolation", "--no-cache-dir",
                    *settings], folder, CC=CC, CCACHE_BASEDIR=source, **environment)
    return pip


@pytest.fixture(scope="module")
def wheel(python, build, source, tmp_path_factory):
    """Compressed as tools/build_wheels.sh does for a release."""
    folder = tmp_path_factory.mktemp("wheel")
    build("wheel", "-w", folder, source)
    built = next(folder.glob("*.whl"))
    run([python, ROOT / "tools/recompress_wheel.py", built])
    return built


def rank(interpreter, folder):
    said = run([interpreter, HERE / "wheel_smoke.py"], folder, ST_WGPU_LIBRARY="none", SPIRALTORCH_HOME=folder / "state")
    return re.search(r"^\d+ cases on CPython", said)


def venv_of(python, folder):
    run([python, "-m", "venv", "--without-pip", folder])
    return folder / "bin/python"


def test_the_source_distribution_has_what_git_has(sdist, committed):
    with tarfile.open(sdist) as archive:
        names = sorted(name.partition("/")[2] for name in archive.getnames())
    assert names == sorted([name for name in committed if not name.startswith(".ci/")] + ["PKG-INFO"])


def test_what_is_in_the_wheel(wheel, committed):
    assert re.fullmatch(rf"{re.escape(DISTRIBUTION)}-cp311-abi3-linux_\w+\.whl", wheel.name)
    assert wheel.stat().st_size < SIZE_LIMIT - (0 if WGPU_NATIVE.is_file() else WGPU_NATIVE_SIZE)
    info = f"{DISTRIBUTION}.dist-info"
    bundled = {f"spiraltorch/{WGPU_NATIVE.name}", f"{info}/licenses/wgpu-native/LICENSE"} if WGPU_NATIVE.is_file() else set()
    folder = "bindings/python/"
    python_files = {name[len(folder):] for name in committed if name.startswith(folder + "spiraltorch/")}
    assert {Path(name).suffix for name in python_files} <= {".py", ".pyi", ".pxd", ".typed"}
    headers = {f"spiraltorch/{name.removeprefix(folder)}" for name in committed if name.startswith(("include/", folder + "include/"))}
    with zipfile.ZipFile(wheel) as archive:
        names = set(archive.namelist())
        binaries = {"spiraltorch/_engine.abi3.so", f"{DISTRIBUTION}.data/scripts/spiraltorch"}
        records = {f"{info}/{name}" for name in ("METADATA", "WHEEL", "RECORD", "licenses/LICENSE")}
        assert names == python_files | headers | bundled | binaries | records
        assert archive.read(f"{info}/licenses/LICENSE") == (ROOT / "LICENSE").read_bytes()
        metadata = email.message_from_bytes(archive.read(f"{info}/METADATA"))
    assert {"spiraltorch/py.typed", "spiraltorch/__init__.py", "spiraltorch/capi.pxd", "spiraltorch/include/spiraltorch_python.h"} <= names
    assert metadata["License-Expression"] == "AGPL-3.0-or-later" and metadata["Requires-Python"] == ">=3.11"
    pinned = re.search(r"^version=(\d+\.\d+)\.", (ROOT / "tools/get_wgpu.sh").read_text(encoding="utf-8"), re.M).group(1)
    for_models = [f'{each}; extra == "models"'
                  for each in ("numpy>=2.4", "huggingface_hub>=1.3", "tokenizers>=0.22", "jinja2>=3.1.6", "pillow>=12.1")]
    assert metadata.get_all("Requires-Dist") == ['dask[array]>=2026.1; extra == "dask"', 'numpy>=2.4; extra == "dask"',
                                                 'numpy>=2.4; extra == "mesh"', 'pyzmq>=27.1; extra == "mesh"',
                                                 'websockets>=16; extra == "mesh"', *for_models, f'wgpu=={pinned}.*; extra == "wgpu"']


def test_the_module_shows_and_needs_little(wheel, tmp_path):
    """One function and a marker to the outside, so that nothing of it meets what else is loaded, and only the C library from there."""
    with zipfile.ZipFile(wheel) as archive:
        module = archive.extract("spiraltorch/_engine.abi3.so", tmp_path)
    shown = [line.split() for line in run(["nm", "-D", "--defined-only", module]).splitlines()]
    assert [words[-1].partition("@")[0] for words in shown if words[-2] in "TDBRV"] == ["PyInit__engine", "st_python_engine"]
    dynamic = run(["readelf", "--dynamic", module])
    needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", dynamic))
    needed = {library for library in needed if not library.startswith("libhiredis.so.")}
    assert needed <= {"libc.so.6", "libm.so.6", "libjansson.so.4", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
    # Where pip puts NVIDIA's compilers.
    assert re.findall(r"\(RUNPATH\).*\[(.+)\]", dynamic) == ["$ORIGIN/../nvidia/cu13/lib:$ORIGIN/../nvidia/cuda_nvrtc/lib"]


@pytest.fixture(scope="module")
def installed(python, wheel, tmp_path_factory):
    """An interpreter of a fresh venv that has the wheel, and nothing else."""
    folder = tmp_path_factory.mktemp("installed")
    interpreter = venv_of(python, folder / "venv")
    run([python, "-m", "pip", "--python", interpreter, "install", "--no-index", "--no-deps", wheel], folder)
    return interpreter


def test_the_wheel_ranks(installed, tmp_path):
    assert rank(installed, tmp_path)


def test_the_program_comes_along(installed, tmp_path):
    (tmp_path / "times").write_text("3\n9\n4\n", encoding="utf-8")
    for program in ([installed.parent / "spiraltorch"], [installed, "-m", "spiraltorch"]):
        assert run([*program, "topk", "-k", "1", "times"], tmp_path, SPIRALTORCH_HOME=tmp_path / "state") == "0\t0\t1\t9\n"


@needs_wgpu
@needs_lavapipe
def test_the_program_passes_its_check(installed, tmp_path):
    for device in ("cpu", "wgpu:0"):
        run([installed.parent / "spiraltorch", "check", device, "--quick"], tmp_path, SPIRALTORCH_HOME=tmp_path / "state",
            VK_ICD_FILENAMES=LAVAPIPE[0], XDG_RUNTIME_DIR=tmp_path, MESA_SHADER_CACHE_DIR=CACHE / "mesa")


def test_a_namesake_is_named(installed, tmp_path):
    folder = Path(run([installed, "-c", "import spiraltorch; print(spiraltorch.__file__)"], tmp_path).strip()).parents[1]
    program = ("import importlib.metadata, warnings\nwith warnings.catch_warnings(record=True) as caught:\n"
               "    import spiraltorch\nprint(importlib.metadata.version('spiraltorch-c'), [str(each.message) for each in caught])")
    assert run([installed, "-c", program], tmp_path) == f"{VERSION} []\n"
    (folder / "spiraltorch-9.8.dist-info").mkdir()
    try:
        said = run([installed, "-c", program], tmp_path)
    finally:
        (folder / "spiraltorch-9.8.dist-info").rmdir()
    assert "spiraltorch-9.8 is installed" in said and "pip uninstall spiraltorch spiraltorch-c" in said


@needs_wgpu
def test_the_licenses_cover_the_bundled_library(wheel):
    """Rust's panic messages contain the source paths of most crates."""
    with zipfile.ZipFile(wheel) as archive:
        library = archive.read(f"spiraltorch/{WGPU_NATIVE.name}")
        licenses = archive.read(f"{DISTRIBUTION}.dist-info/licenses/wgpu-native/LICENSE").decode()
    crates = {name.decode() for name in re.findall(rb"/(?:index\.crates\.io-\w+|rust/deps)/([\w-]+?)-\d+\.\d", library)}
    assert "naga" in crates and crates <= set(re.findall(r"[\w-]+", licenses))
    assert f"PyPI package wgpu {(WGPU_NATIVE.parent / 'VERSION').read_text(encoding='utf-8').strip()}." in licenses


def site_packages(interpreter):
    return next(interpreter.parents[1].glob("lib/python*/site-packages"))


def select_on_webgpu(interpreter, folder):
    """Python, the installed command and `python -m` each run a selection on lavapipe."""
    environment = {"VK_ICD_FILENAMES": LAVAPIPE[0], "XDG_RUNTIME_DIR": folder, "SPIRALTORCH_HOME": folder / "state",
                   "MESA_SHADER_CACHE_DIR": CACHE / "mesa"}
    program = "import array, spiraltorch as st; print(st.topk(array.array('f', [3, 9, 4]), 1, device='wgpu').indices.tolist())"
    assert run([interpreter, "-c", program], folder, **environment) == "[1]\n"
    (folder / "times").write_text("3\n9\n4\n", encoding="utf-8")
    for command in ([interpreter.parent / "spiraltorch"], [interpreter, "-m", "spiraltorch"]):
        assert run([*command, "topk", "-k", "1", "--device", "wgpu", "times"], folder, **environment) == "0\t0\t1\t9\n"


def reasons_for_no_webgpu(interpreter, folder, **environment):
    """What Python and the installed command say about wgpu:0."""
    environment["SPIRALTORCH_HOME"] = folder / "state"
    program = "import spiraltorch as st; print(next(device.reason for device in st.devices() if device.id == 'wgpu:0'))"
    listed = json.loads(run([interpreter.parent / "spiraltorch", "devices", "--json"], folder, **environment))
    return run([interpreter, "-c", program], folder, **environment), next(each["reason"] for each in listed if each["id"] == "wgpu:0")


@pytest.fixture
def wgpu_package(installed):
    """The library's path in a mock of the package wgpu, which cannot be imported. It is installed during the test."""
    package = site_packages(installed) / "wgpu"
    (package / "resources").mkdir(parents=True)
    (package / "__init__.py").write_text("raise RuntimeError('imported')", encoding="utf-8")
    yield package / "resources" / WGPU_NATIVE.name
    shutil.rmtree(package)


@pytest.fixture
def unbundled(installed, tmp_path):
    """The installation without its own wgpu-native, as from the wheel for glibc 2.17."""
    library = site_packages(installed) / "spiraltorch" / WGPU_NATIVE.name
    shutil.move(library, tmp_path / "removed")
    yield installed
    shutil.move(tmp_path / "removed", library)


@needs_wgpu
@needs_lavapipe
def test_webgpu_works_even_beside_another_version_of_the_wgpu_package(installed, wgpu_package, tmp_path):
    mock_wgpu.build(wgpu_package)
    select_on_webgpu(installed, tmp_path)


@needs_wgpu
@needs_lavapipe
def test_the_extra_provides_webgpu(unbundled, wgpu_package, tmp_path):
    assert all("pip install 'wgpu==" in reason for reason in reasons_for_no_webgpu(unbundled, tmp_path))
    wgpu_package.symlink_to(WGPU_NATIVE)
    select_on_webgpu(unbundled, tmp_path)


@needs_wgpu
def test_a_wrong_version_is_reported_and_not_called(unbundled, wgpu_package, tmp_path):
    mock_wgpu.build(wgpu_package)
    assert all("is version 22.1.0; this build needs 29" in reason for reason in reasons_for_no_webgpu(unbundled, tmp_path))


@needs_wgpu
def test_the_variable_overrides_the_bundled_library(installed, tmp_path):
    library = mock_wgpu.build(tmp_path / "old.so")
    for value, expected in ((library, "is version 22.1.0"), ("none", "ST_WGPU_LIBRARY) is none")):
        assert all(expected in reason for reason in reasons_for_no_webgpu(installed, tmp_path, ST_WGPU_LIBRARY=value))


@needs_wgpu
def test_cpu_calls_load_no_driver(installed, tmp_path):
    program = ("import array, spiraltorch as st\n"
               "def loaded(): return [name for name in ('libwgpu_native', 'libvulkan') if name in open('/proc/self/maps').read()]\n"
               "st.topk(array.array('f', range(9999)), 3); st.topk(bytes(1 << 25), 3, device='cpu'); print(loaded())\n"
               "st.devices(); print(loaded()[0])")
    output = run([installed, "-c", program], tmp_path, SPIRALTORCH_HOME=tmp_path / "state", VK_ICD_FILENAMES=os.devnull)
    assert output == "[]\nlibwgpu_native\n"


def test_an_editable_install_ranks(python, build, source, tmp_path):
    interpreter = venv_of(python, tmp_path / "venv")
    backend = run([python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"]).strip()
    build("--python", interpreter, "install", "--editable", source, PYTHONPATH=backend)
    assert rank(interpreter, tmp_path)
    where = run([interpreter, "-c", "import spiraltorch; print(spiraltorch.__file__)"], tmp_path)
    assert Path(where.strip()) == source / "bindings/python/spiraltorch/__init__.py"
    if WGPU_NATIVE.is_file():
        found = run([interpreter, "-c", "import spiraltorch.wgpu_native as native; print(native.path().decode())"], tmp_path)
        assert Path(found.strip()) == site_packages(interpreter) / "spiraltorch" / WGPU_NATIVE.name
