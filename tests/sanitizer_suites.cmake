# SPDX-License-Identifier: AGPL-3.0-or-later
# sanitizer_suites.cmake - the tests of a build with sanitizers. cmake/st_ctest.cmake documents the functions.
set(asan_options detect_stack_use_after_return=1:allocator_may_return_null=1:max_allocation_size_mb=8192)
set(tsan_options halt_on_error=1:second_deadlock_stack=1)
list(APPEND test_environment ASAN_OPTIONS=${asan_options}:detect_leaks=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
    TSAN_OPTIONS=${tsan_options})
st_wgpu_environment(lavapipe lavapipe) # not SwiftShader, whose own threads race

if(ST_SANITIZE MATCHES "thread")
    foreach(folder IN ITEMS unit kernel property)
        st_add_cmocka(tsan/${folder} ${folder})
    endforeach()
    if(TARGET scaling_model)
        st_add_test(tsan/scaling COMMAND $<TARGET_FILE:scaling_model> compare COST 60)
    endif()
    if(TARGET simt)
        st_add_cmocka(tsan/simt simt ONLY compile_threads)
    endif()
    st_add_rank_check(tsan 400 SHARD 200 COST 60)
    if(lavapipe)
        st_add_cmocka(tsan/wgpu wgpu COST 60 ENV ${lavapipe}
            "TSAN_OPTIONS=${tsan_options}:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/wgpu/driver_races.supp")
    endif()
    st_add_pytest_files(tsan/cli tests/cli/test_*.py ONLY "^test_(faults|compact)$" PYTHON bare COST 60)
    return()
endif()

# These take from 7 seconds to minutes with sanitizers, so `ci` runs them only without.
set(slow batch_kernels bilevel buckets causal_plans causal_recovery columns delimited_laws families filter filter_methods first_pass forks
    fractal_threads gpu_cliffs gpu_memory gpu_program gradients huge_rows images io_fortran io_text kernels keyed_columns keyed_threads
    lane_methods mesh mesh_restarts moving mutation nearest_laws parted_tables quantile_kernels rank_axis ranking_loss regular_windows
    rolling row_sort run_rank run_statistics shared_rows sharing sized_paths sort_avx2 spiralk_format split statistic_recipes stopping
    tuner_survey unison)
list(JOIN slow "|" slow)
foreach(folder IN ITEMS unit kernel property)
    st_add_cmocka(asan/${folder} ${folder} EXCEPT "^test_(${slow})$" SIZE ci)
    st_add_cmocka(asan/${folder} ${folder} ONLY "^test_(${slow})$" COST 30)
endforeach()
st_add_rank_check(asan 300 SIZE ci COST 30)
st_add_rank_check(asan 1200 FIRST 300 SHARD 600 COST 30)
st_add_test(asan/chooser_check COMMAND chooser_check --configs 3000 SIZE ci COST 10)
add_dependencies(ci_tests rank_check chooser_check)
st_add_pytest_files(asan/cli tests/cli/test_*.py EXCEPT "bench_simd128|odd_names|reader_limits")

# Programs that are not built with the sanitizers must load their runtime first.
set(runtimes)
foreach(sanitizer IN ITEMS address:asan undefined:ubsan)
    string(REPLACE ":" ";" sanitizer "${sanitizer}")
    list(POP_FRONT sanitizer option library)
    if(ST_SANITIZE MATCHES "${option}")
        execute_process(COMMAND "${CMAKE_C_COMPILER}" -print-file-name=lib${library}.so OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
        list(APPEND runtimes "${path}")
    endif()
endforeach()
list(JOIN runtimes ":" runtimes)
set(preloading ENV "LD_PRELOAD=${runtimes}" ASAN_OPTIONS=${asan_options}:detect_leaks=0 PYTHONMALLOC=malloc)
st_add_pytest_files(asan/cli tests/cli/test_*.py ONLY bench_simd128 PYTHON system ${preloading})
st_add_pytest_files(asan/cli tests/cli/test_*.py ONLY "odd_names|reader_limits" ${preloading}) # they import the package
if(lavapipe)
    # Preloading keeps the driver mapped: once it is unloaded, its own allocations look like leaks.
    find_library(LAVAPIPE_LIBRARY vulkan_lvp)
    set(on_lavapipe COST 60 ENV ${lavapipe} "LD_PRELOAD=${runtimes}:${LAVAPIPE_LIBRARY}"
        "LSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/wgpu/driver_leaks.supp")
    st_add_cmocka(asan/wgpu wgpu EXCEPT resident ${on_lavapipe})
    # This one measures resident memory, which grows until the quarantine of freed blocks is full.
    st_add_cmocka(asan/wgpu wgpu ONLY resident ${on_lavapipe} ASAN_OPTIONS=${asan_options}:quarantine_size_mb=16)
endif()
if(TARGET spiraltorch_python)
    foreach(folder IN LISTS python_test_folders)
        st_add_pytest_files(asan/python/${folder} tests/python/${folder}/test_*.py ${preloading})
    endforeach()
endif()
