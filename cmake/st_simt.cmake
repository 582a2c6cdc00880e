# SPDX-License-Identifier: AGPL-3.0-or-later
# st_simt.cmake - CUDA. Its driver and its compiler are opened at run time, so nothing of NVIDIA's is needed here.
set(ST_SIMT_FOUND OFF)
if("${CMAKE_EXE_LINKER_FLAGS}" MATCHES "-static( |$)" OR NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
    message(STATUS "Static and non-Linux builds cannot load the CUDA driver: this build has no cuda backend")
    get_target_property(sources spiraltorch_objects SOURCES)
    list(FILTER sources EXCLUDE REGEX "/backends/simt/native/")
    set_target_properties(spiraltorch_objects PROPERTIES SOURCES "${sources}")
else()
    set(ST_SIMT_FOUND ON)
    st_define(ST_SIMT src/backends/simt/simt_backend.c src/backends/simt/simt_probe.c
        src/runtime/engine/gpu_merge.c src/runtime/engine/simt_interop.c src/runtime/engine/version.c)
    if(NOT ST_PC_LIBRARIES MATCHES "-ldl")
        string(APPEND ST_PC_LIBRARIES " -ldl")
    endif()
endif()
