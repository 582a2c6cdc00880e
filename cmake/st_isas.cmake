# SPDX-License-Identifier: AGPL-3.0-or-later
# st_isas.cmake - the option ST_ISAS: which instruction sets a build has kernels for. See also src/core/base/dispatch.h.
set(ST_ISAS all CACHE STRING "all, or a list of: native (the best of this machine), portable, sse42, avx2, avx512, neon")

set(architecture_isas portable) # in rising order
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64|amd64)$")
    list(APPEND architecture_isas sse42 avx2 avx512)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "^(aarch64|arm64|ARM64)$")
    list(APPEND architecture_isas neon)
endif()

# Asks the library's own detection, on every configure, since a build folder may have been copied from another machine.
function(st_native_isa result)
    if(CMAKE_CROSSCOMPILING)
        message(FATAL_ERROR "ST_ISAS=native does not apply to a cross build; name the instruction sets, or use all")
    endif()
    set(base "${PROJECT_SOURCE_DIR}/src/core/base")
    set(program "${PROJECT_BINARY_DIR}/probe/native_isa${CMAKE_EXECUTABLE_SUFFIX}")
    try_compile(ST_COMPILES_NATIVE_ISA "${PROJECT_BINARY_DIR}/probe"
        SOURCES "${PROJECT_SOURCE_DIR}/cmake/native_isa.c" "${base}/processor.c" "${base}/cgroups.c" "${base}/fail.c"
        CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${PROJECT_SOURCE_DIR}/include;${PROJECT_SOURCE_DIR}/src/core"
        LINK_LIBRARIES Threads::Threads OUTPUT_VARIABLE log COPY_FILE "${program}")
    if(ST_COMPILES_NATIVE_ISA)
        execute_process(COMMAND "${program}" RESULT_VARIABLE failed OUTPUT_VARIABLE isa)
    endif()
    if(NOT ST_COMPILES_NATIVE_ISA OR failed)
        message(FATAL_ERROR "ST_ISAS=native: the detection failed; name the instruction sets, or use all\n${log}")
    endif()
    set(${result} "${isa}" PARENT_SCOPE)
endfunction()

string(REPLACE "," ";" asked_isas "${ST_ISAS}")
if(asked_isas STREQUAL "all")
    set(asked_isas ${architecture_isas})
elseif("native" IN_LIST asked_isas)
    st_native_isa(native_isa)
    list(TRANSFORM asked_isas REPLACE "^native$" "${native_isa}")
endif()
set(built_isas "")
foreach(isa IN LISTS architecture_isas)
    if(isa IN_LIST asked_isas)
        list(APPEND built_isas ${isa})
        list(REMOVE_ITEM asked_isas ${isa})
    endif()
endforeach()
if(asked_isas OR NOT built_isas)
    list(JOIN architecture_isas ", " names)
    message(FATAL_ERROR "ST_ISAS is \"${ST_ISAS}\"; for ${CMAKE_SYSTEM_PROCESSOR}, use all, or a list of: native, ${names}")
endif()

list(JOIN built_isas ", " names)
st_define(ST_ISAS_TEXT="${names}" src/runtime/engine/version.c)
list(JOIN built_isas " | ST_BIT_" bits)
string(REGEX REPLACE "neon|sse42" simd128 bits "${bits}")
string(TOUPPER "ST_BIT_${bits}" bits)
file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/generated/st_built_isas.h"
    CONTENT "/* Made by cmake/st_isas.cmake. */\n#define ST_BUILT_ISAS (${bits})\n")
target_include_directories(st_compile INTERFACE "${PROJECT_BINARY_DIR}/generated")

# Whether the build needs NAME_<suffix>.c, where `stem` is the path up to NAME. The suffix is an instruction set, or simd128 for both neon
# and sse42. A set without a file of its own uses the next lower set's.
function(st_is_isa_file_needed stem suffix result)
    set(used "")
    set(${result} OFF PARENT_SCOPE)
    foreach(isa IN LISTS architecture_isas)
        if(EXISTS "${stem}_${isa}.c")
            set(used ${isa})
        elseif(isa MATCHES "neon|sse42" AND EXISTS "${stem}_simd128.c")
            set(used simd128)
        endif()
        if(isa IN_LIST built_isas AND used STREQUAL suffix)
            set(${result} ON PARENT_SCOPE)
        endif()
    endforeach()
endfunction()

foreach(source IN LISTS library_sources)
    if(NOT source MATCHES "^(.*)_(portable|simd128|avx2|avx512|neon)(_vnni|_dot)?\\.c$")
        continue()
    endif()
    set(stem "${CMAKE_MATCH_1}")
    set(isa "${CMAKE_MATCH_2}")
    # Short FFTs need the narrowest vectors, and rolling windows avoid AVX2's loop on CPUs whose PDEP is slow.
    if(isa IN_LIST built_isas OR source MATCHES "/(fft|slide)_kernels_portable\\.c$")
        continue()
    elseif(source MATCHES "_avx2_vnni\\.c$" AND "avx512" IN_LIST built_isas) # for CPUs with AVX-VNNI but not AVX512-VNNI
        continue()
    endif()
    st_is_isa_file_needed("${stem}" ${isa} is_needed)
    if(NOT is_needed)
        list(REMOVE_ITEM library_sources "${source}")
    endif()
endforeach()
