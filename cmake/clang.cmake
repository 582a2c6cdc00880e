# SPDX-License-Identifier: AGPL-3.0-or-later
# clang.cmake - toolchain file: Debian's Clang 22, or else the default Clang.
find_program(ST_CLANG NAMES clang-22 clang REQUIRED)
set(CMAKE_C_COMPILER "${ST_CLANG}")
