# SPDX-License-Identifier: AGPL-3.0-or-later
"""Installs the build, moves it, and builds an outside project against it: through pkg-config, and through CMake's
find_package, with the shared and the static library. ST_BUILD names the build."""
import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
from building import BUILD, EXPECTED, HERE, OUTSIDE, ROOT, SONAME, VERSION, run


def test_what_is_installed(prefix, library_folder):
    public = {path.name for path in (ROOT / "include/spiraltorch").glob("*.h")}
    assert {path.name for path in (prefix / "include/spiraltorch").iterdir()} == public
    assert (library_folder / "libspiraltorch.a").is_file()
    assert os.readlink(library_folder / "libspiraltorch.so") == SONAME
    assert os.readlink(library_folder / SONAME) == f"libspiraltorch.so.{VERSION}"
    assert (prefix / "share/man/man1/spiraltorch.1").is_file()
    assert VERSION in run([prefix / "bin/spiraltorch", "version"])


@pytest.mark.parametrize("kind", ["shared", "static"])
def test_pkg_config(prefix, library_folder, tmp_path, kind):
    static = ["--static"] if kind == "static" else []
    search = library_folder / "pkgconfig"
    assert run(["pkg-config", "--modversion", "spiraltorch"], PKG_CONFIG_PATH=search).strip() == VERSION
    flags = run(["pkg-config", "--cflags", "--libs", *static, "spiraltorch"], PKG_CONFIG_PATH=search)
    flags = shlex.split(flags)
    if kind == "static":
        flags = [flag if flag != "-lspiraltorch" else "-l:libspiraltorch.a" for flag in flags]
    program = tmp_path / "outside"
    run(["cc", "-std=c17", OUTSIDE, *flags, "-o", program])
    paths = {} if kind == "static" else {"LD_LIBRARY_PATH": library_folder}
    assert run([program], **paths) == EXPECTED


def test_find_package(prefix, tmp_path):
    run(["cmake", "-G", "Ninja", "-S", HERE / "outside", "-B", tmp_path, f"-DCMAKE_PREFIX_PATH={prefix}"])
    run(["cmake", "--build", tmp_path])
    assert run([tmp_path / "outside_default"]) == EXPECTED
    assert run([tmp_path / "outside_static"]) == EXPECTED
    for kind, linked in (("default", True), ("static", False)):
        assert (f"{SONAME}]" in run(["readelf", "--dynamic", tmp_path / f"outside_{kind}"])) == linked


def test_without_a_shared_library_in_folders_of_their_own(tmp_path):
    """Distributions give absolute paths. What is installed was built before, with the same sources."""
    build, library = tmp_path / "build", tmp_path / "the library"
    run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", build, "-DST_BUILD_SHARED=OFF", "-DST_BUILD_TESTS=OFF", "-DST_MPI=OFF",
         f"-DCMAKE_INSTALL_PREFIX={tmp_path / 'prefix'}", f"-DCMAKE_INSTALL_LIBDIR={library}",
         f"-DCMAKE_INSTALL_INCLUDEDIR={tmp_path / 'headers'}"])
    for file in ("libspiraltorch.a", "spiraltorch"):
        shutil.copy(BUILD / file, build / file)
    run(["cmake", "--install", build])
    assert (library / "libspiraltorch.a").is_file() and (tmp_path / "headers/spiraltorch/rank.h").is_file()
    flags = run(["pkg-config", "--cflags", "--libs", "spiraltorch"], PKG_CONFIG_PATH=library / "pkgconfig")
    run(["cc", OUTSIDE, *shlex.split(flags), "-o", tmp_path / "outside"])
    assert run([tmp_path / "outside"]) == EXPECTED
    status, said = configure(tmp_path, tmp_path / "found", f"-Dspiraltorch_DIR={library}/cmake/spiraltorch")
    assert status == 0, said
    run(["cmake", "--build", tmp_path / "found"])
    assert run([tmp_path / "found/outside_default"]) == EXPECTED


def configure(prefix, folder, *options):
    """Configures the outside project where pkg-config is hidden; the exit status, and what CMake said, in one line."""
    done = subprocess.run(["cmake", "-G", "Ninja", "-S", HERE / "outside", "-B", folder, f"-DCMAKE_PREFIX_PATH={prefix}",
                           "-DCMAKE_DISABLE_FIND_PACKAGE_PkgConfig=ON", *options], capture_output=True, text=True, timeout=900, check=False)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def test_find_package_without_pkg_config(prefix, tmp_path):
    status, said = configure(prefix, tmp_path)
    assert status == 0, said
    run(["cmake", "--build", tmp_path])
    assert run([tmp_path / "outside_default"]) == run([tmp_path / "outside_static"]) == EXPECTED


@pytest.mark.parametrize("name", ["jansson", "hiredis"])
def test_who_needs_a_library_is_told(prefix, tmp_path, name):
    """CMake is told to pass by the folder that has it. Programs that link with the shared library do not notice."""
    if f"{name}: no" in run([prefix / "bin/spiraltorch", "version"]):
        pytest.skip(f"this build has no {name}")
    folder = Path(run(["cc", f"-print-file-name=lib{name}.so"]).strip()).resolve().parent
    hidden = [f"-DCMAKE_IGNORE_PATH={folder};{str(folder).removeprefix('/usr')}"]
    status, said = configure(prefix, tmp_path / "shared", *hidden, "-DOUTSIDE_STATIC=OFF", "-DOUTSIDE_COMPONENTS=shared")
    assert status == 0, said
    run(["cmake", "--build", tmp_path / "shared"])
    assert run([tmp_path / "shared/outside_default"]) == EXPECTED
    missing = f"needs the library {name}, which is not installed (Debian: lib{name}-dev)"
    status, said = configure(prefix, tmp_path / "used", *hidden)
    assert status != 0 and missing in said and "CMakeLists.txt" in said
    status, said = configure(prefix, tmp_path / "asked", *hidden, "-DOUTSIDE_STATIC=OFF", "-DOUTSIDE_COMPONENTS=static")
    assert status != 0 and missing in said and "NOT FOUND" in said


def test_a_later_version_serves(prefix, tmp_path):
    """A project that asks for version 0.1 finds whatever comes after it; the name that programs are linked with is checked above."""
    later = tmp_path / "later"
    shutil.copytree(prefix, later, symlinks=True)
    version = next(later.glob("lib/**/spiraltorchConfigVersion.cmake"))
    version.write_text(version.read_text(encoding="utf-8").replace(VERSION, "2.3.0"), encoding="utf-8")
    status, said = configure(later, tmp_path / "build")
    assert status == 0, said
    assert '"2.3.0"' in version.read_text(encoding="utf-8")


def test_another_version_is_refused(prefix, tmp_path):
    listing = tmp_path / "CMakeLists.txt"
    listing.write_text("cmake_minimum_required(VERSION 3.25)\nproject(p C)\nfind_package(spiraltorch 9.0 REQUIRED)\n",
                       encoding="utf-8")
    command = ["cmake", "-G", "Ninja", "-S", tmp_path, "-B", tmp_path / "b", f"-DCMAKE_PREFIX_PATH={prefix}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900)
    assert done.returncode != 0 and VERSION in done.stderr
