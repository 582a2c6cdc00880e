# SPDX-License-Identifier: AGPL-3.0-or-later
# st_liburing.cmake - liburing's headers, where they are. The library itself is opened at run time, never linked; without it, or where
# the system refuses io_uring, threads read ahead.
option(ST_LIBURING "Read files of patches through io_uring, if liburing's headers are found" ON)
set(ST_LIBURING_FOUND OFF)
# The headers are those of this machine, and a program that is linked statically opens no library.
if(ST_LIBURING AND CMAKE_SYSTEM_NAME STREQUAL "Linux" AND NOT CMAKE_CROSSCOMPILING AND
   NOT "${CMAKE_EXE_LINKER_FLAGS}" MATCHES "-static( |$)")
    find_path(LIBURING_INCLUDE liburing.h)
    if(LIBURING_INCLUDE) # before version 2.2, this function is not inline, and so would need linking
        st_probe(ST_LIBURING_FOUND liburing.h "io_uring_get_sqe((void *)words)" "${LIBURING_INCLUDE}" "")
    endif()
    if(ST_LIBURING_FOUND)
        st_define(ST_LIBURING src/core/io/uring.c src/runtime/engine/version.c)
        st_use_headers("${LIBURING_INCLUDE}" src/core/io/uring.c)
        if(NOT ST_PC_LIBRARIES MATCHES "-ldl")
            string(APPEND ST_PC_LIBRARIES " -ldl")
        endif()
    else()
        message(STATUS "The headers of liburing 2.2 or later were not found: files of patches are read ahead by threads")
    endif()
endif()
