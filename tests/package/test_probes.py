# SPDX-License-Identifier: AGPL-3.0-or-later
"""The build asks the compiler: it goes on without a library that is installed but unusable, and judges a compiler in one sentence."""
import os
import shutil
import subprocess
import sys

import pytest
from building import run
from project_paths import CC, ROOT

PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(probes C)
list(APPEND CMAKE_MODULE_PATH "{ROOT}/cmake")
find_package(Threads REQUIRED)
include(st_compile)
include(st_probe)
foreach(name IN ITEMS usable foreign_headers unlinkable)
    st_find_optional(${{name}} ${{name}} answer.h "answer()")
    message(STATUS "${{name}}: ${{${{name}}_FOUND}}")
endforeach()
st_find_optional(loaded unlinkable answer.h ANSWER HEADERS_ONLY)
message(STATUS "loaded: ${{loaded_FOUND}}")
file(WRITE "${{PROJECT_BINARY_DIR}}/libraries.txt" "${{usable_LINK_LIBRARIES}}")
"""


def install(folder, name, function):
    """A library with one function, in a directory whose name has a space."""
    prefix = folder / f"the {name}"
    prefix.mkdir(exist_ok=True)
    (prefix / "answer.h").write_text("#define ANSWER 42\nint answer(void);\n", encoding="utf-8")
    (prefix / "answer.c").write_text(f"int {function}(void) {{ return 42; }}\n", encoding="utf-8")
    run(["cc", "-shared", "-fPIC", "answer.c", "-o", f"lib{name}.so"], prefix)
    (folder / f"{name}.pc").write_text(f'Name: {name}\nDescription: test\nVersion: 1\nCflags: -I"{prefix}"\nLibs: -L"{prefix}" -l{name}\n',
                                       encoding="utf-8")
    return prefix


def test_a_library_counts_only_if_it_compiles_and_links(tmp_path):
    def found():
        lines = run(["cmake", "-G", "Ninja", "-B", "build"], tmp_path, PKG_CONFIG_PATH=tmp_path).splitlines()
        return {line.split()[1].rstrip(":") for line in lines if line.endswith(": TRUE") and "Threads" not in line}

    (tmp_path / "CMakeLists.txt").write_text(PROJECT, encoding="utf-8")
    usable = install(tmp_path, "usable", "answer")
    install(tmp_path, "unlinkable", "question")
    foreign = install(tmp_path, "foreign_headers", "answer") / "stdlib.h"
    foreign.write_text("#error another C library\n", encoding="utf-8")
    assert found() == {"usable", "loaded"}
    assert (tmp_path / "build/libraries.txt").read_text(encoding="utf-8") == str(usable / "libusable.so")
    foreign.unlink()
    assert found() == {"usable", "loaded", "foreign_headers"}


@pytest.mark.parametrize(("macros", "is_refused"), [
    ("-D__GNUC__=15", True), ("-D__GNUC__=16", False), ("-D__GNUC__=16 -Werror -DTWICE=1 -DTWICE=2", False),
    ("-D__clang__ -D__clang_major__=21", True), ("-D__clang__ -D__clang_major__=22", False),
    ("-D__clang__ -D__clang_major__=17 -D__apple_build_version__", False),
    ("-D__clang__ -D__clang_major__=16 -D__apple_build_version__ -Dconstexpr=unknown", True)])
def test_only_an_old_compiler_is_refused(tmp_path, macros, is_refused):
    """The build's compiler poses as another through its predefined macros."""
    (tmp_path / "CMakeLists.txt").write_text(
        f'cmake_minimum_required(VERSION 4.4)\nproject(p C)\nset(CMAKE_C_FLAGS "-U__GNUC__ -U__clang__ -U__clang_major__ {macros}")\n'
        f'include("{ROOT}/cmake/st_compiler_check.cmake")\n', encoding="utf-8")
    done = subprocess.run(["cmake", "-G", "Ninja", "-S", tmp_path, "-B", tmp_path / "build", f"-DCMAKE_C_COMPILER={CC}"],
                          capture_output=True, text=True, timeout=900, check=False)
    said = " ".join(done.stderr.split())
    assert (done.returncode != 0) == is_refused == ("is too old: set CC to GCC 16" in said) == ("Without root" in said)


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, CMake's own choice holds")
@pytest.mark.parametrize("named", ["", "cc"])
def test_an_old_default_compiler_is_passed_over_unless_it_is_named(tmp_path, named):
    (tmp_path / "bin").mkdir()
    for name, macros in {"cc": "-U__GNUC__ -U__clang__ -D__GNUC__=15", "clang-22": ""}.items():
        (tmp_path / "bin" / name).write_text(f'#!/bin/sh\nexec {shutil.which(CC)} {macros} "$@"\n', encoding="utf-8")
        (tmp_path / "bin" / name).chmod(0o755)
    (tmp_path / "CMakeLists.txt").write_text(f'cmake_minimum_required(VERSION 4.4)\ninclude("{ROOT}/cmake/st_find_compiler.cmake")\n'
                                             'project(p C)\nmessage(STATUS "chose ${CMAKE_C_COMPILER}.")\n', encoding="utf-8")
    printed = run(["cmake", "-G", "Ninja", "-B", "build"], tmp_path, CC=named, PATH=f"{tmp_path}/bin:{os.environ['PATH']}")
    assert "chose /" in printed and (f"chose {tmp_path}/bin/cc." in printed) == bool(named)


def test_an_old_cmake_is_told_how_to_get_a_newer_one(tmp_path):
    (tmp_path / "old.cmake").write_text(f'set(CMAKE_VERSION 4.3.1)\ninclude("{ROOT}/CMakeLists.txt")\n', encoding="utf-8")
    done = subprocess.run(["cmake", "-P", tmp_path / "old.cmake"], capture_output=True, text=True, timeout=900, check=False)
    assert "CMake 4.3.1 is too old" in done.stderr and "pip install cmake" in " ".join(done.stderr.split())


def test_msvc_gets_one_message_before_anything_else_is_probed(tmp_path):
    """Declares the compiler to CMake instead of running it."""
    toolchain = {"CMAKE_SYSTEM_NAME": "Windows", "CMAKE_C_COMPILER": sys.executable, "CMAKE_C_COMPILER_ID_RUN": "1",
                 "CMAKE_C_COMPILER_FORCED": "1", "CMAKE_C_COMPILER_ID": "MSVC", "CMAKE_C_COMPILER_VERSION": "19.44",
                 "CMAKE_C_STANDARD_COMPUTED_DEFAULT": "90", "CMAKE_C_EXTENSIONS_COMPUTED_DEFAULT": "OFF",
                 "MSVC_C_ARCHITECTURE_ID": "x64", "CMAKE_SIZEOF_VOID_P": "8", "CMAKE_RC_COMPILER": sys.executable}
    (tmp_path / "msvc.cmake").write_text("".join(f'set({name} "{value}")\n' for name, value in toolchain.items()), encoding="utf-8")
    done = subprocess.run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", tmp_path / "build", "--toolchain", tmp_path / "msvc.cmake"],
                          env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, timeout=900, check=False)
    said = " ".join(done.stderr.split())
    assert done.returncode != 0 and said.count("CMake ") == 1 and "MSVC 19.44 cannot build SpiralTorch" in said, said
