# SPDX-License-Identifier: AGPL-3.0-or-later
# st_wheel.cmake - flags that keep a wheel small. It contains the library twice: in the extension module and in the CLI.

# Each copy keeps only the functions that it calls. Linux needs no unwind tables, because C++ exceptions never pass through the library.
if(APPLE)
    target_link_options(st_link INTERFACE LINKER:-dead_strip)
else()
    target_compile_options(st_compile INTERFACE -ffunction-sections -fdata-sections)
    target_link_options(st_link INTERFACE LINKER:--gc-sections)
endif()
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
    target_compile_options(st_compile INTERFACE -fno-asynchronous-unwind-tables -fno-unwind-tables)
endif()

# Clang unrolls loops of unknown length, which GCC does not. The kernels that gain from it ask for it with a pragma.
if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
    target_compile_options(st_compile INTERFACE "SHELL:-mllvm -unroll-runtime=false")
endif()
