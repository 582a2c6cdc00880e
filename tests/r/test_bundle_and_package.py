# SPDX-License-Identifier: AGPL-3.0-or-later
"""The source bundle, and the R package that is built on it. Tests named `slow` compile the bundle again or need large packages,
so only `all` runs them."""
import os
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from oldest_gcc import oldest_gcc
from project_paths import BUILD, CC, ROOT

HERE = Path(__file__).parent
MATRIXSTATS = Path("/usr/share/doc/r-cran-matrixstats/tests")
CCACHE = shutil.which("ccache") or ""
LOOSE_ARITHMETIC = "-ffast-math -fno-finite-math-only -funsafe-math-optimizations"
JOBS = f"-j{os.cpu_count()}"


def run(*command, cwd=None, **variables):
    environment = {**os.environ, "MAKEFLAGS": JOBS, **{name: str(value) for name, value in variables.items()}}
    done = subprocess.run([str(word) for word in command], cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, (done.stdout + done.stderr)[-4000:]
    return done.stdout


def need(program):
    if shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")


def write_makevars(folder, compiler, more=""):
    (folder / "Makevars").write_text(f"CC = {CCACHE} {compiler}\n{more}", encoding="utf-8")
    return folder / "Makevars"


def install(tarball, folder, compiler, more="", *options):
    run("tar", "xf", tarball, cwd=folder)
    (folder / "library").mkdir()
    run("R", "CMD", "INSTALL", *options, "-l", "library", "spiraltorch", cwd=folder, R_MAKEVARS_USER=write_makevars(folder, compiler, more))
    return folder


def assert_same_results(bundle, expected, compiler="cc", launcher=(), disabled=("",)):
    """Links every object of the bundle, so that none may need anything else."""
    program = bundle / "check"
    run(compiler, "-Iinclude", HERE / "bundle_check.c", *bundle.rglob("*.o"), "-lm", "-pthread", "-o", program, cwd=bundle)
    for names in disabled:
        assert run(*launcher, program, ST_CPU_DISABLE=names) == expected


@pytest.fixture(scope="module")
def expected(tmp_path_factory):
    program = tmp_path_factory.mktemp("full") / "check"
    run("cc", f"-I{ROOT}/include", HERE / "bundle_check.c", f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-lspiraltorch", "-pthread",
        "-o", program)
    printed = run(program)
    assert "error" not in printed
    return printed


@pytest.fixture(scope="module")
def tarball(tmp_path_factory):
    need("R")
    return Path(run("sh", ROOT / "tools/build_r_package.sh", tmp_path_factory.mktemp("tarball")).strip())


@pytest.fixture(scope="module")
def installed(tarball, tmp_path_factory):
    return install(tarball, tmp_path_factory.mktemp("installed"), CC)


@pytest.fixture(scope="module")
def bundle(installed, tmp_path_factory):
    """A copy of the package's bundle, with the optional files compiled too."""
    whole = shutil.copytree(installed / "spiraltorch/src/bundle", tmp_path_factory.mktemp("whole") / "bundle")
    run("make", f"CC={CCACHE} {CC}", cwd=whole)
    return whole


def test_a_median_without_a_context_links_no_other_library(tmp_path):
    page = (ROOT / "docs/guide/c.md").read_text(encoding="utf-8")
    (tmp_path / "median.c").write_text(re.search(r"```c\n(.*?)```", page, re.S)[1], encoding="utf-8")
    run("cc", f"-I{ROOT}/include", "median.c", BUILD / "libspiraltorch.a", "-lm", "-pthread", "-o", "median", cwd=tmp_path)
    assert run(tmp_path / "median") == "median 4, top 2: 9 5\n"
    assert re.findall(r"st_(?:gpu|redis|zip|json|spiralk|table)_\w+", run("nm", tmp_path / "median")) == []


def test_the_generator_keeps_a_folder_of_other_files(tmp_path):
    (tmp_path / "src").mkdir()
    done = subprocess.run([sys.executable, ROOT / "tools/make_bundle.py", tmp_path], capture_output=True, text=True, check=False)
    assert "is not a bundle" in done.stderr and [path.name for path in tmp_path.iterdir()] == ["src"]


def test_the_package_is_small_and_has_the_version_of_the_library(tarball):
    version = re.search(r"project\(spiraltorch VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8"))[1]
    assert tarball.name == f"spiraltorch_{version}.tar.gz" and tarball.stat().st_size < 5e6
    sources = [path for pattern in ("R/*.R", "src/*.[ch]") for path in (ROOT / "bindings/r").glob(pattern)]
    assert sum(path.read_text(encoding="utf-8").count("\n") for path in sources) <= 1500


def test_the_package_compiles_no_filter_and_no_sampler(installed):
    compiled = {path.parent.name for path in installed.glob("spiraltorch/src/bundle/src/*/*.o")}
    assert "rolling" in compiled and not compiled & {"filters", "sampling"}


def test_the_bundle_gives_the_results_of_the_library(bundle, expected):
    assert_same_results(bundle, expected, disabled=("", "avx512", "avx512,avx2", "avx512,avx2,sse42,neon"))


@pytest.mark.parametrize("compiler", ["gcc-14", "clang-22"])
def test_no_flag_changes_the_results_or_overflows_the_stack(tmp_path, expected, compiler):
    if compiler == "gcc-14":
        compiler = oldest_gcc()
    need(compiler)
    run(sys.executable, ROOT / "tools/make_bundle.py", tmp_path)
    run("make", f"CC={CCACHE} {compiler}", f"CFLAGS=-O0 {LOOSE_ARITHMETIC}", cwd=tmp_path)
    assert_same_results(tmp_path, expected, disabled=("", "avx512,avx2", "avx512,avx2,sse42,neon"))

    # Another build system gets only the pragmas. These files have the sums and conversions that reassociation breaks.
    for source in [*tmp_path.glob("src/robust/robust_kernels_*.c"), *tmp_path.glob("src/cpu/quantiles/quantile_kernels_avx2.c")]:
        flags = ["-Iinclude", "-Isrc", "-std=gnu23", "-O2", *LOOSE_ARITHMETIC.split(), "-ffp-contract=off"]
        run(*CCACHE.split(), compiler, *flags, "-c", source.relative_to(tmp_path), "-o", source.with_suffix(".o"), cwd=tmp_path)
    assert_same_results(tmp_path, expected, disabled=("", "avx512", "avx512,avx2,sse42,neon"))


@pytest.mark.parametrize(("flags", "status", "message"), [("-O0", 0, "compile this kernel file with -O2"), ("-Ofast", 1, "-fno-fast-math")])
def test_other_build_systems_are_told_of_bad_flags(tmp_path, flags, status, message):
    run(sys.executable, ROOT / "tools/make_bundle.py", tmp_path)
    command = [CC, "-Iinclude", "-Isrc", "-std=gnu23", "-Werror", "-fsyntax-only", flags, "src/robust/robust_kernels_portable.c"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == status and message in done.stderr


def test_the_headers_mark_exactly_the_functions_that_the_bundle_lacks(bundle):
    defined = set(re.findall(r" T _?(st_\w+)", run("nm", bundle / "libspiraltorch.a")))
    headers = "".join(path.read_text(encoding="utf-8") for path in bundle.glob("include/*/*.h"))
    declared = re.findall(r"^(ST_NOT_IN_BUNDLE )?ST_API [^(]*?(st_\w+)\(", headers, re.M)
    assert {name for mark, name in declared if mark} == {name for _, name in declared} - defined
    program = "#include <spiraltorch/spiraltorch.h>\nint main(void) { return st_context_reload(0); }\n"
    command = ["cc", "-Iinclude", "-xc", "-S", "-", "-o", "-"]
    done = subprocess.run(command, cwd=bundle, input=program, capture_output=True, text=True, check=True)
    assert "the source bundle lacks this function" in done.stderr


def test_a_bootstrapped_package_stands_alone_and_its_bundle_takes_cflags(tmp_path):
    need("R")
    package = shutil.copytree(ROOT / "bindings/r", tmp_path / "bindings/r", ignore=shutil.ignore_patterns("bundle"))
    (tmp_path / "tools").symlink_to(ROOT / "tools")
    run("Rscript", "bootstrap.R", cwd=package)
    (tmp_path / "tools").unlink()
    run("sh", "configure", cwd=package)
    # Thread-local variables link into a shared library only with -fPIC.
    bundle = package / "src/bundle"
    source = next(path for path in sorted(bundle.glob("src/base/*.c")) if "_Thread_local" in path.read_text(encoding="utf-8"))
    assert "-O2" in run("make", source.with_suffix(".o"), f"CC={CC}", cwd=bundle, CFLAGS="-fPIC")
    run("cc", "-shared", source.with_suffix(".o"), "-o", tmp_path / "plugin.so")


@pytest.mark.parametrize("name", sorted(path.name for path in (ROOT / "bindings/r/tests").glob("*.R")))
def test_the_package(installed, name):
    run("Rscript", name, cwd=installed / "spiraltorch/tests", R_LIBS=installed / "library", ST_TEST_LARGE="")


def run_with_packages(installed, script, *packages):
    for package in packages:
        if not run("Rscript", "--default-packages=base", "-e", f"cat(system.file(package = '{package}'))"):
            pytest.skip(f"the R package {package} is not installed")
    run("Rscript", HERE / script, cwd=installed / "spiraltorch/tests", R_LIBS=installed / "library", TZ="UTC")


def test_classes_of_other_packages(installed):
    run_with_packages(installed, "classes.R", "xts", "lubridate", "bit64")


def test_slow_bioconductor(installed):
    run_with_packages(installed, "bioconductor.R", "sparseMatrixStats", "Biobase")


@pytest.mark.skipif(sys.platform != "linux", reason="counts threads in /proc")
def test_the_thread_limit(installed):
    run_with_packages(installed, "thread_limit.R")


def test_the_manual_prints_what_it_says(installed):
    page = (ROOT / "docs/guide/r.md").read_text(encoding="utf-8")
    code = "".join(re.findall(r"```r\n(.*?)```", page, re.S))
    (installed / "manual.R").write_text(code, encoding="utf-8")
    printed = run("Rscript", installed / "manual.R", R_LIBS=installed / "library")
    assert printed.split() == " ".join(re.findall(r"^#>(.*)", code, re.M)).split()


@pytest.mark.parametrize("suffix", ["", "_subset"])
@pytest.mark.parametrize("name", ["rowMedians", "rowQuantiles", "rowMads", "rowIQRs", "rowRanks"])
def test_slow_matrixstats_suite(installed, name, suffix):
    if not MATRIXSTATS.exists():
        pytest.skip("Debian's r-cran-matrixstats is not installed")
    run("Rscript", HERE / "matrixstats_suite.R", f"{name}{suffix}.R", cwd=MATRIXSTATS, R_LIBS=installed / "library")


def test_slow_cran_check(tarball, tmp_path):
    makevars = write_makevars(tmp_path, CC)
    # An empty local repository stands for CRAN and Bioconductor, so that the check needs no network.
    (tmp_path / "src/contrib").mkdir(parents=True)
    (tmp_path / "src/contrib/PACKAGES").touch()
    repositories = ", ".join(f'{name} = "{tmp_path.as_uri()}"' for name in ("CRAN", "BioCsoft", "BioCann", "BioCexp"))
    (tmp_path / "profile").write_text(f"options(repos = c({repositories}))\n", encoding="utf-8")
    printed = run("R", "CMD", "check", "--as-cran", "--no-manual", tarball, cwd=tmp_path, R_MAKEVARS_USER=makevars,
                  R_PROFILE_USER=tmp_path / "profile", _R_CHECK_CRAN_INCOMING_REMOTE_="false", _R_CHECK_SYSTEM_CLOCK_="false",
                  ST_TEST_LARGE="")
    assert "Status:" in printed and "WARNING" not in printed, printed


def test_slow_clang_with_address_sanitizer(tarball, tmp_path):
    need("clang-22")
    runtime = run("clang-22", f"-print-file-name=libclang_rt.asan-{platform.machine()}.so").strip()
    install(tarball, tmp_path, "clang-22", "CFLAGS = -O1 -Wall -pedantic -Werror -fsanitize=address\n", "--no-test-load")
    for script in (tmp_path / "spiraltorch/tests").glob("*.R"):
        run("Rscript", script, cwd=script.parent, R_LIBS=tmp_path / "library", LD_PRELOAD=runtime, ASAN_OPTIONS="detect_leaks=0",
            ST_TEST_LARGE="")


def test_slow_bundle_for_arm64(tmp_path, expected):
    linker = "aarch64-linux-gnu-gcc"
    for program in ("clang-22", linker, "qemu-aarch64-static"):
        need(program)
    run(sys.executable, ROOT / "tools/make_bundle.py", tmp_path)
    run("make", f"CC={CCACHE} clang-22 --target=aarch64-linux-gnu", "AR=aarch64-linux-gnu-ar", cwd=tmp_path)
    assert_same_results(tmp_path, expected, linker, ("qemu-aarch64-static", "-L", "/usr/aarch64-linux-gnu"))
