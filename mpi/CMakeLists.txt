# SPDX-License-Identifier: AGPL-3.0-or-later
# Rank-K over the processes of an MPI program: a library of its own, so that the core needs no MPI.
# It is built with the rest; or alone, by cmake -S mpi, against an installed SpiralTorch and whichever MPI a cluster has.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
    cmake_minimum_required(VERSION 4.4)
    project(spiraltorch_mpi LANGUAGES C DESCRIPTION "Exact, deterministic Rank-K selection")
    include(GNUInstallDirs)
    if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
        set(CMAKE_BUILD_TYPE Release CACHE STRING "Build type" FORCE)
    endif()
    set(CMAKE_C_STANDARD 23)
    set(CMAKE_C_VISIBILITY_PRESET hidden)
    set(CMAKE_POSITION_INDEPENDENT_CODE ON)
    find_package(spiraltorch 0.2 REQUIRED)
    find_package(MPI REQUIRED COMPONENTS C)
    find_package(Threads REQUIRED)
    include(../cmake/st_pkg_config.cmake)
    add_library(st_compile INTERFACE)
    set(PROJECT_VERSION ${spiraltorch_VERSION})
    set(ST_INSTALL ON)
    if(TARGET spiraltorch::shared)
        set(usual_kind shared)
    endif()
endif()

file(GLOB mpi_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.c")
if(usual_kind STREQUAL "shared")
    add_library(spiraltorch_mpi SHARED ${mpi_sources})
    include("${CMAKE_CURRENT_LIST_DIR}/../cmake/st_soname.cmake")
    st_set_soname(spiraltorch_mpi ${PROJECT_VERSION})
else()
    add_library(spiraltorch_mpi STATIC ${mpi_sources})
endif()
add_library(spiraltorch::mpi ALIAS spiraltorch_mpi)
# It opens no WebGPU library. With that folder in its path, a build that another configuration changed in part could not be installed.
set_target_properties(spiraltorch_mpi PROPERTIES EXPORT_NAME mpi BUILD_RPATH "")
target_include_directories(spiraltorch_mpi PUBLIC
    "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>" "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")
target_link_libraries(spiraltorch_mpi PUBLIC spiraltorch::spiraltorch MPI::MPI_C PRIVATE $<BUILD_INTERFACE:st_compile> Threads::Threads)

if(NOT ST_INSTALL)
    return()
endif()
install(FILES include/spiraltorch_mpi.h DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(TARGETS spiraltorch_mpi EXPORT spiraltorch_mpi_targets
    ARCHIVE DESTINATION "${CMAKE_INSTALL_LIBDIR}"
    LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}")
install(EXPORT spiraltorch_mpi_targets NAMESPACE spiraltorch:: DESTINATION "${CMAKE_INSTALL_LIBDIR}/cmake/spiraltorch")
st_install_pkg_config(spiraltorch_mpi.pc)
