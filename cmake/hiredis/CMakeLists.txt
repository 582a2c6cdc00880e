# SPDX-License-Identifier: AGPL-3.0-or-later
# Builds hiredis 0.14, which has only a Makefile, as a static library with a CMake toolchain file. tools/build_wheels.sh uses this, with
# HIREDIS_SOURCE set to the unpacked release.
cmake_minimum_required(VERSION 4.4)
project(hiredis VERSION 0.14.1 LANGUAGES C)

set(sources alloc.c hiredis.c net.c read.c sds.c)
set(headers alloc.h hiredis.h read.h sds.h)
list(TRANSFORM sources PREPEND "${HIREDIS_SOURCE}/")
list(TRANSFORM headers PREPEND "${HIREDIS_SOURCE}/")
add_library(hiredis STATIC ${sources})
set_target_properties(hiredis PROPERTIES C_STANDARD 99 C_VISIBILITY_PRESET hidden)

file(WRITE "${PROJECT_BINARY_DIR}/hiredis.pc"
    "Name: hiredis\nDescription: Redis client\nVersion: ${PROJECT_VERSION}\n"
    "Libs: -L${CMAKE_INSTALL_PREFIX}/lib -lhiredis\nCflags: -I${CMAKE_INSTALL_PREFIX}/include/hiredis\n")
install(TARGETS hiredis ARCHIVE DESTINATION lib)
install(FILES ${headers} DESTINATION include/hiredis)
install(FILES "${PROJECT_BINARY_DIR}/hiredis.pc" DESTINATION lib/pkgconfig)
install(FILES "${HIREDIS_SOURCE}/COPYING" DESTINATION licenses/hiredis)
