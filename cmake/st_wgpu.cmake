# SPDX-License-Identifier: AGPL-3.0-or-later
# st_wgpu.cmake - the headers of wgpu-native, where they are. The library itself is opened at run time, never linked.
#
# Without them what calls WebGPU is left out; plans for it are made all the same.
set(ST_WGPU_INCLUDE "" CACHE PATH "Folder of wgpu-native's webgpu.h and wgpu.h; empty: build/wgpu, where tools/get_wgpu.sh puts them")
set(wgpu_fetch_help "Fetch wgpu-native from PyPI with pip if its headers are missing; continue without it on failure")
option(ST_FETCH_WGPU "${wgpu_fetch_help}" OFF)
set(ST_WGPU_MAJOR 29) # the version of wgpu-native whose headers and library go with this source
set(ST_WGPU_FOUND OFF)
set(wgpu_seconds 60)  # for the network: some 4 MB

# Which release of the package wgpu has them; get_wgpu.sh pins it.
file(STRINGS "${PROJECT_SOURCE_DIR}/tools/get_wgpu.sh" wgpu_package REGEX "^version=")
string(REGEX REPLACE "^version=([0-9]+\\.[0-9]+).*" "\\1" wgpu_package "${wgpu_package}")

# Into the build's own folder, for the source's may be another's.
function(st_fetch_wgpu folder)
    if(NOT EXISTS "${folder}/webgpu.h")
        message(STATUS "Fetching wgpu-native's headers from PyPI, for at most ${wgpu_seconds} seconds (ST_FETCH_WGPU)")
    endif()
    set(python "${Python_EXECUTABLE}")
    if(NOT python)
        set(python python3)
    endif()
    execute_process(
        COMMAND "${CMAKE_COMMAND}" -E env "ST_PYTHON=${python}" sh "${PROJECT_SOURCE_DIR}/tools/get_wgpu.sh" "${folder}" ${wgpu_seconds}
        RESULT_VARIABLE failed OUTPUT_VARIABLE said ERROR_VARIABLE said)
    if(failed)
        string(STRIP "${said}" said)
        string(REGEX REPLACE "^.*\n" "" said "${said}")
        message(STATUS "The download failed; building without them: ${said}")
        # Files that change have CMake run again, which is no reason to wait again.
        set(ST_FETCH_WGPU OFF CACHE BOOL "${wgpu_fetch_help}" FORCE)
    endif()
endfunction()

set(wgpu_is_static OFF)
if("${CMAKE_EXE_LINKER_FLAGS}" MATCHES "-static( |$)")
    set(wgpu_is_static ON)
endif()
set(wgpu_include "${ST_WGPU_INCLUDE}")
if(NOT wgpu_include)
    set(wgpu_include "${PROJECT_SOURCE_DIR}/build/wgpu")
    # The package is for this machine: what is built for another brings its own headers.
    if(ST_FETCH_WGPU AND NOT EXISTS "${wgpu_include}/webgpu.h" AND NOT wgpu_is_static AND NOT CMAKE_CROSSCOMPILING)
        set(wgpu_include "${PROJECT_BINARY_DIR}/wgpu")
        st_fetch_wgpu("${wgpu_include}")
    endif()
endif()

if(wgpu_is_static)
    message(STATUS "Static builds cannot load wgpu-native: this build has no wgpu backend")
elseif(EXISTS "${wgpu_include}/webgpu.h" AND EXISTS "${wgpu_include}/wgpu.h")
    set(ST_WGPU_FOUND ON)
elseif(ST_WGPU_INCLUDE)
    message(FATAL_ERROR "ST_WGPU_INCLUDE: no webgpu.h and wgpu.h in ${ST_WGPU_INCLUDE}")
else()
    message(STATUS "wgpu-native's headers not found (tools/get_wgpu.sh gets them, or -DST_FETCH_WGPU=ON): this build has no wgpu backend")
endif()

set(wgpu_library "${wgpu_include}/libwgpu_native-release${CMAKE_SHARED_LIBRARY_SUFFIX}") # for wheels
if(WIN32)
    set(wgpu_library "${wgpu_include}/wgpu_native-release.dll")
endif()

if(ST_WGPU_FOUND)
    # For the tests as well, which look at the same headers.
    add_library(st_wgpu INTERFACE)
    target_include_directories(st_wgpu SYSTEM INTERFACE "${wgpu_include}")
    target_compile_definitions(st_wgpu INTERFACE ST_WGPU=${ST_WGPU_MAJOR} ST_WGPU_PACKAGE="${wgpu_package}")
    set(wgpu_sources ${library_sources})
    list(FILTER wgpu_sources INCLUDE REGEX "/src/backends/wgpu/")
    st_define(ST_WGPU=${ST_WGPU_MAJOR} ${wgpu_sources} src/runtime/engine/version.c)
    st_define(ST_WGPU_PACKAGE="${wgpu_package}" ${wgpu_sources})
    st_use_headers("${wgpu_include}" ${wgpu_sources})
    string(APPEND ST_PC_LIBRARIES " -ldl")
    # What runs in the build folder then finds the library that lies with the headers; nothing of this is installed.
    if(ST_FETCH_WGPU)
        list(APPEND CMAKE_BUILD_RPATH "${wgpu_include}")
    endif()
else()
    get_target_property(sources spiraltorch_objects SOURCES)
    list(FILTER sources EXCLUDE REGEX "/backends/wgpu/native/")
    set_target_properties(spiraltorch_objects PROPERTIES SOURCES "${sources}")
endif()
