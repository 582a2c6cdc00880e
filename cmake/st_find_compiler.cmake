# SPDX-License-Identifier: AGPL-3.0-or-later
# st_find_compiler.cmake - included before project(): if nobody has named a compiler, takes the first supported one on the PATH.
# The system's default may be too old, beside a newer one. tools/build_tools.sh has the same list.
function(st_reject_old_compiler result compiler)
    execute_process(COMMAND "${compiler}" -std=gnu23 -fsyntax-only "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/compiler_probe.c"
        RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
    if(NOT status EQUAL 0)
        set(${result} FALSE PARENT_SCOPE)
    endif()
endfunction()

if(NOT CMAKE_C_COMPILER AND "$ENV{CC}" STREQUAL "" AND NOT CMAKE_TOOLCHAIN_FILE AND "$ENV{CMAKE_TOOLCHAIN_FILE}" STREQUAL ""
   AND NOT CMAKE_SYSTEM_NAME AND CMAKE_HOST_LINUX)
    find_program(supported_compiler NAMES cc gcc-16 gcc clang-22 clang VALIDATOR st_reject_old_compiler NO_CACHE)
    if(supported_compiler)
        set(CMAKE_C_COMPILER "${supported_compiler}" CACHE FILEPATH "C compiler")
    endif()
endif()
