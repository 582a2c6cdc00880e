# SPDX-License-Identifier: AGPL-3.0-or-later
# coverage_suites.cmake - the tests whose coverage is measured, and its report. cmake/st_ctest.cmake documents the functions.

# Counters are atomic, because gcov derives branches that never ran from lost counts. Nothing is inlined, so that each branch of the source
# counts once, not once per caller whose constants make it unreachable. The SIMD kernels would be too slow for either.
set(counted_sources ${library_sources})
list(FILTER counted_sources EXCLUDE REGEX "_(portable|simd128|avx2|avx512|neon)(_vnni|_dot)?\\.c$")
set_property(SOURCE ${counted_sources} DIRECTORY "${PROJECT_SOURCE_DIR}" APPEND PROPERTY COMPILE_OPTIONS
    -fprofile-update=prefer-atomic -fno-inline -Dalways_inline=unused)

add_custom_target(coverage_tests)
add_dependencies(coverage_tests rank_check chooser_check)
st_add_test(setup/counters COMMAND find "${PROJECT_BINARY_DIR}" -name *.gcda -delete SETUP counters)
foreach(folder IN ITEMS unit kernel property)
    st_add_cmocka(coverage/${folder} ${folder} EXCEPT huge_rows NEEDS counters)
    get_property(programs DIRECTORY PROPERTY cmocka_programs_${folder})
    list(TRANSFORM programs PREPEND ${folder}_)
    add_dependencies(coverage_tests ${programs})
endforeach()
st_add_rank_check(coverage 4000 SHARD 2000 NEEDS counters)
st_add_test(coverage/chooser_check COMMAND chooser_check --configs 2000 NEEDS counters)

get_property(measured_tests DIRECTORY PROPERTY TESTS)
st_add_test(coverage/selection_branches
    COMMAND "${system_python}" tools/report_coverage.py --output "${test_reports}/coverage.txt" "${PROJECT_BINARY_DIR}")
set_tests_properties(coverage/selection_branches PROPERTIES DEPENDS "${measured_tests}")
