# SPDX-License-Identifier: AGPL-3.0-or-later
# st_compiler_check.cmake - refuses a compiler that is not supported.
# The versions are in compiler_probe.c, and also in docs/reference/builds.md.
set(compiler "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}")
string(REPLACE "GNU" "GCC" compiler "${compiler}")

# pip comes here, usually with MSVC, if no wheel suits the interpreter.
if(WIN32 AND NOT MINGW)
    message(FATAL_ERROR "${compiler} cannot build SpiralTorch, which needs GNU C and MinGW's C library. Install its wheel, which is for "
        "CPython 3.11 or later on x86-64 and not for free-threaded Python, or build it under WSL. docs/reference/builds.md says how.")
endif()

block()
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    try_compile(is_supported SOURCES "${CMAKE_CURRENT_LIST_DIR}/compiler_probe.c" COMPILE_DEFINITIONS -std=gnu23 -w NO_CACHE)
    if(NOT is_supported)
        # CMake does not wrap an indented line, so the commands can be pasted.
        message(FATAL_ERROR "${compiler} is too old: set CC to GCC 16, Clang 22 or a current Xcode's Clang, and run cmake with --fresh, "
            "or pip again. Debian has clang-22. Without root, get micromamba (https://mamba.readthedocs.io), and run:\n"
            " micromamba create -p ~/gcc -c conda-forge gcc && export CC=~/gcc/bin/gcc")
    endif()
endblock()
