# SPDX-License-Identifier: AGPL-3.0-or-later
# suites.cmake - the C tests that run in WebAssembly, on the objects of the npm package. A new kernel test needs no entry.

set(wasm_skips "${CMAKE_CURRENT_LIST_DIR}/skipped.txt")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${wasm_skips}")

# st_add_wasm(BUILD SETUP PROGRAMS [options]): links the PROGRAMS in the setup step SETUP, and runs each as web/BUILD/NAME.
function(st_add_wasm build setup programs)
    set(linked)
    foreach(source IN LISTS programs)
        get_filename_component(name "${source}" NAME_WE)
        set(run node tests/wasm/run.mjs build/wasm-tests/${build}/${name}.wasm)
        file(STRINGS "${wasm_skips}" skip REGEX "^(${build}/)?${name} ")
        if(skip)
            string(REGEX REPLACE "^[^ ]+ +" "" reason "${skip}")
            st_add_skipped(web/${build}/${name} "${reason}" ${ARGN})
            continue()
        endif()

        list(APPEND linked ${source})
        if(name STREQUAL "rank_check")
            file(STRINGS "${PROJECT_SOURCE_DIR}/tests/property/rank_hash.txt" hash)
            st_add_test(web/${build}/rank_check COMMAND ${run} --configs 4000 NEEDS ${setup} ${ARGN})
            st_add_test(web/${build}/rank_hash COMMAND ${run} --hash ${hash} NEEDS ${setup} ${ARGN})
        else()
            st_add_test(web/${build}/${name} COMMAND ${run} CMOCKA NEEDS ${setup} ${ARGN})
        endif()
    endforeach()
    st_add_test(setup/${setup} COMMAND sh tests/wasm/build.sh ${build} ${linked} SETUP ${setup} NEEDS zig COST 150)
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/property/rank_hash.txt")
file(GLOB wasm_selection RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/kernel/test_*.c")
list(APPEND wasm_selection rank_check
    tests/unit/core/test_merge.c
    tests/unit/core/test_stream.c
    tests/unit/runtime/test_order_statistics.c
    tests/unit/runtime/test_quantile.c
    tests/unit/runtime/test_small_quantiles.c
    tests/unit/runtime/test_statistic_methods.c)
set(wasm_rolling_and_search
    tests/property/test_first_pass.c
    tests/property/test_nearest_laws.c
    tests/unit/algorithms/test_index.c
    tests/unit/algorithms/test_lane_methods.c
    tests/unit/algorithms/test_moving.c
    tests/unit/algorithms/test_nearest.c
    tests/unit/algorithms/test_regular_windows.c
    tests/unit/algorithms/test_rolling.c
    tests/unit/algorithms/test_shared_rows.c)
set(wasm_fft
    tests/unit/core/test_dft.c
    tests/unit/core/test_exact_roots.c
    tests/unit/core/test_real_lines.c
    tests/unit/core/test_transform_scratch.c
    tests/unit/runtime/test_transforms.c)

st_add_wasm(simd wasm_simd "${wasm_selection};${wasm_rolling_and_search}" SIZE ci)
st_add_wasm(simd wasm_fft "${wasm_fft}")
st_add_wasm(scalar wasm_scalar "${wasm_selection}")
