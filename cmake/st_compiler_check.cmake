# SPDX-License-Identifier: AGPL-3.0-or-later
# st_compiler_check.cmake - refuses a compiler that cannot build the library, or is older than Debian 12's.
# The versions are also in docs/reference/builds.md.
set(compiler "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}")
string(REPLACE "GNU" "GCC" compiler "${compiler}")

# pip comes here, usually with MSVC, if no wheel suits the interpreter.
if(WIN32 AND NOT MINGW)
    message(FATAL_ERROR "${compiler} cannot build SpiralTorch, which needs GNU C and MinGW's C library. Install its wheel, which is for "
        "CPython 3.11 or later on x86-64 and not for free-threaded Python, or build it under WSL. docs/reference/builds.md says how.")
endif()

# Any other compiler, such as Apple's Clang with its own version numbers, may still work.
if((CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 12)
   OR (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 14))
    message(FATAL_ERROR "${compiler} is too old: set CC to GCC 12, Clang 14 or a later one, such as conda-forge's gcc.")
endif()
