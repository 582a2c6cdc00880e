# SPDX-License-Identifier: AGPL-3.0-or-later
# st_bench_peers.cmake - the C++ peers of the benchmark as a shared library for bench/peers/worker.py. It is no part of
# what is installed, and the only C++ here beside the tests' headers: switched on by ST_BUILD_BENCH_PEERS alone.
# The benchmarks that are written in C are built with it.
enable_language(CXX)
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
    pkg_check_modules(HIGHWAY QUIET IMPORTED_TARGET libhwy-contrib libhwy)
endif()
include(CheckCXXCompilerFlag)
check_cxx_compiler_flag(-march=native ST_CXX_HAS_MARCH_NATIVE)

add_executable(service bench/tuning/service.c)
target_link_libraries(service PRIVATE spiraltorch_static st_compile m)

if(ST_BUILD_ML)
    foreach(source IN ITEMS deadlines/deadlines learning/mesh_exchange order_statistics/ranks_or_quantiles)
        get_filename_component(benchmark ${source} NAME)
        add_executable(${benchmark} bench/${source}.c)
        target_link_libraries(${benchmark} PRIVATE spiraltorch_static st_compile m)
    endforeach()
endif()

add_library(spiraltorch_bench_peers MODULE bench/peers/native.cpp cli/bench/bench_crew.c)
target_include_directories(spiraltorch_bench_peers PRIVATE include cli)
target_link_libraries(spiraltorch_bench_peers PRIVATE Threads::Threads)
set_target_properties(spiraltorch_bench_peers PROPERTIES
    CXX_STANDARD 23 CXX_STANDARD_REQUIRED ON CXX_EXTENSIONS OFF CXX_SCAN_FOR_MODULES OFF
    CXX_VISIBILITY_PRESET hidden C_VISIBILITY_PRESET hidden)
# The peers get this machine's instructions, as someone who cares for speed would build them. The crew and the read limit
# are built as the program builds them, so that both processes read in the same way.
target_compile_options(spiraltorch_bench_peers PRIVATE -Wall -Wextra $<$<BOOL:${ST_WARNINGS_AS_ERRORS}>:-Werror>
    $<$<COMPILE_LANGUAGE:CXX>:-O3> $<$<AND:$<COMPILE_LANGUAGE:CXX>,$<BOOL:${ST_CXX_HAS_MARCH_NATIVE}>>:-march=native>)
if(HIGHWAY_FOUND)
    target_compile_definitions(spiraltorch_bench_peers PRIVATE ST_PEERS_HIGHWAY="${HIGHWAY_libhwy-contrib_VERSION}")
    target_link_libraries(spiraltorch_bench_peers PRIVATE PkgConfig::HIGHWAY)
endif()

# The benchmark pages of compiler statistics need these test programs, and the benchmarks are built without the tests.
if(NOT ST_BUILD_TESTS AND NOT ST_BUILD_FUZZ)
    set(text_programs kernel_texts)
    if(ST_BUILD_ML)
        list(APPEND text_programs tensor_texts)
    endif()
    foreach(program IN LISTS text_programs)
        add_executable(${program} tests/nvrtc/${program}.c)
        target_include_directories(${program} PRIVATE ${group_folders})
        target_link_libraries(${program} PRIVATE spiraltorch_static st_compile Threads::Threads m)
    endforeach()
    include(tests/radv/programs.cmake)
endif()
