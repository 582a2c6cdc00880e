# SPDX-License-Identifier: AGPL-3.0-or-later
# st_compiler_check.cmake - refuses a compiler that cannot build the library, and warns of one that is older than those tested.
# The versions are also in docs/reference/builds.md.
set(compiler "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}")
string(REPLACE "GNU" "GCC" compiler "${compiler}")

# pip comes here, usually with MSVC, if no wheel suits the interpreter.
if(WIN32 AND NOT MINGW)
    message(FATAL_ERROR "${compiler} cannot build SpiralTorch, which needs GNU C and MinGW's C library. Install its wheel, which is for "
        "CPython 3.11 or later on x86-64 and not for free-threaded Python, or build it under WSL. docs/reference/builds.md says how.")
endif()

# The list is empty for a compiler that CMake does not know, which may still work.
if(CMAKE_C_COMPILE_FEATURES AND NOT CMAKE_C_COMPILE_FEATURES MATCHES c_std_17)
    message(FATAL_ERROR "${compiler} lacks C17, which every component needs: set CC to GCC 8, Clang 14 or a later one.")
endif()
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 11)
    message(WARNING "With ${compiler}, only selection is tested, and some kernels are slower: prefer GCC 11 or later.")
elseif(CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 14)
    message(WARNING "${compiler} is not tested: if the build fails, set CC to Clang 14, GCC 11 or a later one.")
endif()
