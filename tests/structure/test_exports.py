# SPDX-License-Identifier: AGPL-3.0-or-later
"""The shared library shows the functions of the public headers: all, and nothing else. ST_BUILD names the build."""
import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
BUILD = os.environ.get("ST_BUILD", str(ROOT / "build/release"))

# What glibc 2.17 has as well, in a version that a later one, up to 2.36, replaced.
RENEWED = set("dladdr dlclose dlerror dlopen dlsym exp exp2 fcntl64 fstat64 fstatat64 gai_cancel gai_error gai_suspend getaddrinfo_a hypot log "
              "log2 lstat64 pow pthread_create pthread_join pthread_mutex_trylock pthread_once pthread_sigmask stat64 "
              "__libc_start_main fstat fstatat lstat powf pthread_attr_getstacksize pthread_attr_setstacksize "
              "pthread_condattr_setclock pthread_detach stat".split())


def declared():
    names = set()
    for header in (ROOT / "include/spiraltorch").glob("*.h"):
        code = re.sub(r"/\*.*?\*/", "", header.read_text(encoding="utf-8"), flags=re.S)
        names |= set(re.findall(r"^ST_API\b[^;]*?\b(st_\w+)\s*\(", code, re.M))
    return names


def exported(library):
    """Symbols that others can link with."""
    done = subprocess.run(["nm", "--dynamic", "--defined-only", str(library)],
                          capture_output=True, text=True, check=True, timeout=900)
    return {fields[2] for fields in map(str.split, done.stdout.splitlines())}


def needed(file):
    done = subprocess.run(["readelf", "--dynamic", str(file)], capture_output=True, text=True, check=True, timeout=900)
    return set(re.findall(r"\(NEEDED\).*\[(.+?)\]", done.stdout)), re.findall(r"\(SONAME\).*\[(.+?)\]", done.stdout)


def test_exports_are_the_public_functions():
    names = declared()
    assert len(names) > 40
    shown = exported(Path(BUILD) / "libspiraltorch.so")
    assert shown - names == set(), "shown, but in no public header"
    assert names - shown == set(), "in a public header, but not in the library"


def test_the_library_needs_libc_and_libm_and_what_reads_json_and_redis():
    libraries, _ = needed(Path(BUILD) / "libspiraltorch.so")
    libraries = {library for library in libraries if not re.fullmatch(r"libhiredis\.so\.[\d.]+", library)}
    assert libraries <= {"libc.so.6", "libm.so.6", "libjansson.so.4", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}


def test_the_soname_has_the_minor_version():
    major, minor = re.search(r"project\(spiraltorch VERSION (\d+)\.(\d+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8")).groups()
    for library in [Path(BUILD) / "libspiraltorch.so", *Path(BUILD).glob("mpi/libspiraltorch_mpi.so")]:
        assert needed(library)[1] == [f"{library.name}.{major}.{minor}"]


@pytest.mark.parametrize("file", ["libspiraltorch.so", "spiraltorch"])
def test_no_function_is_needed_that_came_after_glibc_2_17(file):
    """The Python package's wheels are built for that version: tools/build_wheels.sh fails where a function is missing there."""
    done = subprocess.run(["nm", "--dynamic", "--undefined-only", str(Path(BUILD) / file)],
                          capture_output=True, text=True, check=True, timeout=900)
    versions = re.findall(r" U (\w+)@GLIBC_2\.(\d+)", done.stdout)
    assert len(versions) > 40
    assert {name for name, minor in versions if 17 < int(minor) <= 36} - RENEWED == set()


def test_the_program_needs_libc_and_libm_alone():
    libraries, _ = needed(os.environ.get("SPIRALTORCH", str(Path(BUILD) / "spiraltorch")))
    assert libraries <= {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}


def test_inside_names_begin_with_st():
    """In the archive names with external linkage share the caller's program, so they need the prefix too."""
    done = subprocess.run(["nm", "--extern-only", "--defined-only", str(Path(BUILD) / "libspiraltorch.a")],
                          capture_output=True, text=True, check=True, timeout=900)
    names = {line.split()[2] for line in done.stdout.splitlines() if len(line.split()) == 3}
    assert len(names) > 40
    assert {name for name in names if not name.startswith("st_")} == set()


@pytest.mark.parametrize("hidden", [True, False])
def test_a_stray_symbol_is_found(tmp_path, hidden):
    source = tmp_path / "stray.c"
    source.write_text("int st_mine(void) { return 1; }\nint stray(void) { return 2; }\n", encoding="utf-8")
    library = tmp_path / "libstray.so"
    maps = [f"-Wl,--version-script={ROOT / 'cmake/spiraltorch.map'}"] if hidden else []
    subprocess.run(["gcc", "-shared", "-fPIC", *maps, "-o", str(library), str(source)], check=True, timeout=900)
    assert ("stray" in exported(library)) == (not hidden)
    assert "st_mine" in exported(library)
